"""Checks the archives of the manual's auction, and of the example stores."""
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
