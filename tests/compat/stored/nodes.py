"""Checks the archives of the programs that use programs/terminal.hpp."""
import time

from harness import reserve_network
from releases import MINIMUM
from replicas import LineReplica, expect, finish, kind, repeat, soon
from stored.directories import alone, copies_of, copy_of, expect_membership, expected, inspect, replica_directories, restored

NETWORK, PORT = "127.91.21", 14810  # The addresses in the archives of `receipts`.
FIELD_WITH_COMMAND_NUMBER = {4: 1, 6: 2, 7: 3}  # By the number of fields in a line.


def machine(program, name):
    return program[0], "--machine", name


def start(program, directories, *options):
    return {replica: LineReplica(program, path, "--id", replica, *options) for replica, path in directories.items()}


def outcome(answer):
    """The kind and the reason of an error, or the answer."""
    return " ".join(answer.split()[1:3]) if answer.startswith("error ") else answer


class State:
    """What the replicas must have: the archive's expected values, followed by the test's own writes."""

    def __init__(self, stored):
        self.lines = list(stored["lines"]) if "lines" in stored else stored["list"].split()
        self.keys, self.clients = dict(stored.get("keys", {})), dict(stored.get("clients", {}))
        self.keys_without_answers = stored.get("keys_without_answers", ())
        rest = stored.get("rest", "").split()
        # A timer is N@MICROSECONDS. The timer -1 has been skipped by a recovery.
        self.overdue = [word for word in rest if "@" in word and word[0] != "-" and int(word.split("@")[1]) < time.time() * 1e6]
        self.rest = [word for word in rest if word not in self.overdue]

    def await_timers(self, node):
        for timer in self.overdue:
            line = repeat(node.lines, lambda lines: len(lines) > len(self.lines))[len(self.lines):][:1]
            expect(f"the overdue timer in {node.name}", "".join(line).split("/")[:2], [timer.split("@")[0], "timer"])
            self.lines += line
        self.overdue = []

    def expect_retry(self, node, first, *key):
        n = 999 if first == "threw" else first.split("/")[0]  # The archives do not say which command threw.
        again = node.ask(" ".join(map(str, ("note" if "/note/" in first else "put", n, *key))))
        if key[0] not in self.keys_without_answers or kind(again) != "unknown":
            expect(f"a retry with {key} in {node.name}", "threw" if kind(again) == "threw" else again, first)

    def check(self, node):
        self.await_timers(node)
        for key, first in self.keys.items():
            self.expect_retry(node, first, key)
        for client, (sequence, first) in self.clients.items():
            self.expect_retry(node, first, client, sequence)
            if sequence > 1:
                late = node.ask(f"put 999 {client} {sequence - 1}")
                expect(f"an old number of {client}", outcome(late), "unknown old_sequence")
        expect("an unknown client", outcome(node.ask("put 999 stranger 2")), "unknown forgotten_client")
        expect(f"the lines in {node.name}", node.lines(), self.lines)
        if self.rest:
            expect(f"the rest of the state in {node.name}", node.ask("rest").split(), self.rest)

    def put(self, node, n, *key):
        line = node.ask(" ".join(map(str, ("put", n, *key))))
        fields = line.split("/")
        expect("a write", fields[0], str(n))
        if field := FIELD_WITH_COMMAND_NUMBER.get(len(fields)):
            expect("its command number is new", int(fields[field]) > int(self.lines[-1].split("/")[field]), True)
        if "colours" in self.rest:
            self.rest.insert(self.rest.index("timers"), f"c{n}")
        self.lines.append(line)
        return line

    def write(self, node, n):
        """One command with an idempotency key, and one with a sequence number. Some archives already have that client."""
        self.keys[f"new{n}"] = self.put(node, n, f"new{n}")
        sequence = self.clients.get("both", [0])[0] + 1
        self.clients["both"] = sequence, self.put(node, n + 1, "both", sequence)


def check(program, stored, directories, *options, absent=None):
    """Everything is there, each retry gets its first answer, and writes succeed. All that still holds after another start,
    which includes the replica that was `absent` from the first."""
    state = State(stored)
    for n, left_out in ((1000, absent), (2000, None)):
        nodes = start(program, {replica: path for replica, path in directories.items() if replica != left_out}, *options)
        for node in nodes.values():
            state.check(node.await_ready(MINIMUM.node))
            if len(directories) > 1:
                expect_membership(node.status(), stored)
        state.write(node, n)
        if len(nodes) > 2:
            node.administer("verify")
            if 3 not in directories:
                expect("adding a removed id", node.admin("add", 3, f"{NETWORK}.3:{PORT}", "learner")[0] != 0, True)
        for node in nodes.values():
            node.stop()


def check_alone(program, stored, replica, directory, *options):
    inspect(program, directory, stored["identity"] if "identity" in stored else stored["status"][0])
    check(program, stored, alone(program, replica, directory), *options)


def with_defaults(stored):
    """Fills in what the expected values of some releases leave out."""
    if "clients" in stored and "members" not in stored:
        return stored | {"members": {str(replica): f"{NETWORK}.{replica}:{PORT}" for replica in (1, 2, 4)}}
    if stored.get("rest") == "none":  # Release 0.2.0 did not store the answers of an on-disk state machine.
        return stored | {"keys_without_answers": list(stored["keys"])}
    return stored


def cluster(program, *options, unfit=None):
    """`unfit` is a state machine that must be refused, because of the stored types or the stored version."""
    stored, directories = with_defaults(expected()), replica_directories()
    for replica, directory in directories.items():
        check_alone(program, stored, replica, directory, *options)
        if unfit:
            finish(*machine(program, unfit), "--id", replica, "--dir", copy_of(directory, "unfit"), fails=True)
    if (directories[1] / "state").exists():
        check(program, stored, copies_of(directories, "lost", "state"), *options)
    for answers in ("answers", "client_answers"):
        if all((directory / answers).exists() for directory in directories.values()):
            copies = copies_of(directories, answers)
            for copy in copies.values():
                (copy / answers).rename(copy / f"{answers}.old")  # A replica does this when the file is full.
            check(program, stored, copies, *options)
    check(program, stored, directories, *options)


def held_cluster(program, *options):
    """The cluster version must rise without waiting for an absent member. Replica 1 was the last leader."""
    for absent in (1, 3):
        check(program, expected(), copies_of(replica_directories(), f"without{absent}"), *options, absent=absent)
    cluster(program, *options)


def full_log(program):
    """While snapshots still fail and a member is absent, the version must rise, so that deletions are accepted."""
    limit = ("--log-bytes-max", 4000)
    nodes = start(machine(program, "failing_table"), copies_of({1: "1", 2: "2"}, "failing"), *limit)
    soon("a write to the full log", lambda: outcome(nodes[1].ask("put 0")), "not_done no_room")
    soon("a command with frees_room", lambda: kind(nodes[1].ask("fill 1")), "done")
    for node in nodes.values():
        soon(f"{node.name} is at the minimum version", lambda: node.status()["cluster_version"] >= MINIMUM.node)
    for node in nodes.values():
        node.kill()
    # With this limit, the log is so long that even those commands are refused until a snapshot succeeds.
    check(program, expected(), copies_of(replica_directories(), "overfull"), "--log-bytes-max", 500, absent=3)
    held_cluster(program, *limit)


def restore(program, backup, fails=False):
    return restored(program, backup, f"{reserve_network()}.9:{PORT}", fails)


def backup(program, unfit=None):
    if unfit:
        restore(machine(program, unfit), "backup", fails=True)
    check(program, with_defaults(expected()), restore(program, "backup"))


def backups_of_two_versions(program):
    stored = expected()
    check(program, stored["second"], restore(program, "second"))
    first = restore(program, "first")
    check(program, stored["first"], first, "--hold-version", 1)
    node = start(program, first)[9].await_ready(MINIMUM.node)
    node.admin("release-version")
    soon("the migration of the first backup", lambda: node.ask("rest").split()[0], "schema=2")
    expect("its lines, without the four writes and the migration", node.lines()[:-5], stored["first"]["lines"])
    node.stop()
    if program[-1] == "second":
        restore(machine(program, "first"), "second", fails=True)
        check(machine(program, "first"), stored["first"], restore(machine(program, "first"), "first"))


def alarms(program):
    stored = expected()
    inspect(program, "diverged")
    for name, replica, report in (("diverged", 1, stored["diverged"]["report"]), ("rolled_back", 2, "disk=lost")):
        recovered = alone(program, replica, name)
        for _ in range(2):  # The alarm outlasts a restart.
            node = start(program, {replica: name})[replica]
            soon(f"the alarms of {name}", lambda: sorted(node.ask("report").split()), sorted(report.split()))
            node.stop()
        check(program, stored[name], recovered)
    check(program, stored["recovered"], {5: "recovered"})


def check_stored_hold(program, lines):
    for _ in range(2):
        node = start(program, {4: "held"})[4].await_ready(MINIMUM.node)
        expect("the lines under the hold", node.lines(), lines)
        time.sleep(3)  # Without the hold, the leader raises the version at once.
        lines = [*lines, node.ask("put 1")]
        expect("the version of a write", lines[-1].split("/")[:3], ["1", "put", "1"])
        node.stop()
    node = start(program, {4: "held"})[4].await_ready(MINIMUM.node)
    node.admin("release-version")
    soon("the migration", lambda: node.ask("rest").split()[0], "schema=2")
    node.stop()


def check_first_start(program):
    placed = copy_of("new", "placed")
    (placed / "state").mkdir(exist_ok=True)
    (placed / "state/notes.txt").write_text("This file is not replicated.\n")
    finish(*program, "--id", 5, "--dir", placed, fails=True)
    node = start(program, {5: "new"})[5].await_ready(MINIMUM.node)
    expect("the first write", kind(node.ask("put 1")), "done")
    node.stop()


def marks(program):
    """Replica 3 is outvoted, and `recovered` is a copy of replica 2 after --alone."""
    stored = expected()
    check_stored_hold(program, stored["held"])
    check_first_start(machine(program, "table"))

    node = start(machine(program, "wrong_second"), {3: copy_of("3", "wrong")})[3]
    soon("the mark of the outvoted replica", lambda: node.ask("outvoted"), "yes")
    node.stop()

    old = start(program, {1: "1", 3: "3"})
    soon("the mark, after a replay with the majority's results", lambda: old[3].ask("outvoted"), "no")
    for node in old.values():
        expect(f"the lines in {node.name}", node.await_ready(MINIMUM.node).lines(), stored["lines"])
    recovered = start(program, {2: "recovered"})[2]
    soon("the recovered replica's refusal while its old cluster runs", lambda: kind(recovered.ask("list")), "not_done")
    for node in old.values():
        node.stop()
    soon("the lines of the recovered replica", lambda: recovered.ask("list").split(), ["lines", *stored["lines"]])
    expect("a write", kind(recovered.ask("put 1")), "done")
    recovered.stop()


def imported(program):
    """The imported lines are in no log, and must still reach a new member."""
    for name, stored in expected().items():
        program, address = machine(program, name.split("-")[0]), f"{NETWORK}.2:{PORT}"
        check_alone(program, stored, 1, name)
        first = start(program, {1: copy_of(name, "grown")})[1].await_ready(MINIMUM.node)
        second = LineReplica(program, f"added-{name}", "--id", 2, "--join", "--address", address)
        expect("adding a member", first.admin("add", 2, address)[0], 0)
        expect(f"the lines of {second.name}", second.lines(), stored["lines"])
        for node in (second, first):
            node.stop()
        check(program, stored, {1: name})


def imported_backups(program):
    for name, stored in expected().items():
        check(machine(program, name), stored, restore(machine(program, name), name))


def contradicted(program):
    """Replica 1 does not participate while the others elect leaders and write, and afterwards it still has its writes."""
    stored = expected()
    for n in (1, 2):
        nodes = start(program, {2: "2", 3: "3"}) | start(program, {1: "1"}, "--timeout", 1000)
        expect("the others' lines", nodes[2].lines()[:len(stored["others"])], stored["others"])
        expect("a write of the others", kind(nodes[3].ask(f"put {n}")), "done")
        time.sleep(2)  # A leader has time to overwrite its log, if it is going to.
        expect("the status", nodes[1].ask("report"), "stands_aside is_contradicted")
        expect("a write on that replica", outcome(nodes[1].ask("put 0")), "not_done takes_no_part")
        for node in nodes.values():
            node.stop()
    check_alone(program, stored, 1, "1")
