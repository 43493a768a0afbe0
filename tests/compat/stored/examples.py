"""Checks the archives of the manual's auction, of programs/book.cpp, and of the example stores."""
import shutil

from harness import PORT, reserve_network
from releases import MINIMUM
from replicas import LineReplica, expect, finish
from stored.directories import copy_of, expected, restored


def auction(program, members):
    bids = expected()
    starts = [members, members, "sessions"] if members == "fixed" else [members, members]
    for mode in starts:  # The later starts have the bid that the first has added.
        said = finish(*program, mode, *bids)
        expect("the bids on both replicas", said.splitlines(), [f"{item} {amount}" for item, amount in bids.items()] * 2)
        bids["new"] = 7


def auction_without_own_snapshot(program):
    """The storage has a copy of the snapshot that the state machine has saved."""
    shutil.rmtree("replica1/state")
    auction(program, "fixed")


def tutorial(program):
    """The first start replaces the snapshots, and the second reads the new ones. The retried bid is too low by now."""
    stored = expected()
    bids = [f"{item} {amount}" for item, amount in stored["highest"].items()]
    for snapshots in ("unmarked", "marked"):
        said = finish(*program, *stored["retry"]).splitlines()
        expect("the snapshots, the retry and the bids", said, [snapshots] * 3 + ["accepted"] + bids * 3)


def book(program):
    """Another replica's id is refused, and so are types that would misread the log or the snapshot."""
    for name, stored in expected().items():
        def run(*requests):
            return finish(*program, name, name, 5, *requests).splitlines()

        finish(*program, name, copy_of(name, "other_id"), 6, "list", fails=True)
        for other in ("other_log", "other_snapshot") if name == "typed" else ():
            finish(*program, other, copy_of(name, other), 5, fails=True)
        lines, (requests, answers) = stored["lines"], zip(*stored["requests"])
        for client in (stored["sessions"] + 1, stored["sessions"] + 2):
            expect(f"the answers in {name}", run(*requests), list(answers))
            expect(f"the lines in {name}", run("list")[0].split()[1:], lines)
            lines = [*lines, f"{len(lines) + 1}/ann/1"]
            expect("a new client", run("open 100", f"deposit {client} 1 1", "snapshot"), [str(client), lines[-1], "ok"])


def store(program):
    """The replica is opened as it is, without its database, and from its backup."""
    from_backup = restored(program, "backup", f"{reserve_network()}.9:{PORT}")
    for replica, directory in ((1, copy_of("1", "lost", "state")), (1, "1"), *from_backup.items()):
        values = expected()
        for _ in range(2):
            node = LineReplica(program, directory, "--id", replica, "--timeout", 30000).await_ready(MINIMUM.node)
            expect(f"the values in {directory}", {key: node.ask(f"get {key}") for key in values}, values)
            values["both"] += "new"
            expect("a write", node.ask("append both new"), str(len(values["both"])))
            node.kill()
