"""Checks the archives of programs/bank.cpp and notes.cpp."""
import os
import time

from releases import MINIMUM
from replicas import HttpReplica, expect, soon
from stored.directories import alone, copies_of, copy_of, expected, inspect, replica_directories, restored


def numbered(sequence):
    return {"Client-Id": "steady", "Sequence-Number": str(sequence)}


class Bank:
    NETWORK, PORT = "127.91.22", 24410  # The archives have these addresses.

    def __init__(self, stored):
        self.retries, self.reads = stored["retries"], dict(stored["reads"])

    def check(self, bank):
        for *request, first in self.retries:
            expect(f"a retry of {request[0]} with {request[2]} in {bank.name}", bank.ask(*request), first)
        for path, wanted in self.reads.items():
            expect(f"{path} in {bank.name}", bank.ask(f"GET {path}"), [200, wanted])

    def write(self, bank, sequence):
        reads = self.reads
        new = {"number": len(reads["/receipts"]) + 1, "balance": sequence, "note_bytes": 0}
        expect("a payment", bank.ask("POST /accounts/steady", {"amount": 1}, numbered(sequence)), [200, new])
        reads |= {"/receipts": [*reads["/receipts"], new], "/accounts": reads["/accounts"] | {"steady": sequence}}


class Notes:
    NETWORK, PORT = "127.91.23", 24510

    def __init__(self, stored):
        self.retries, self.state, self.count = stored["retries"], dict(stored["state"]), stored["count"]

    @staticmethod
    def add(notes, user, text, headers={}):
        return notes.ask("POST /notes/plan", {"text": text}, {"X-User": user} | headers)

    def check(self, notes):
        for *request, first in self.retries:
            expect(f"a retry of {request} in {notes.name}", self.add(notes, *request), first)
        for user in ("ann", "bob"):
            expect(f"the notes of {user} in {notes.name}", notes.ask("GET /notes", None, {"X-User": user}), self.state[user])
        expect(f"the ballast in {notes.name}", notes.ask("GET /ballast", None, {"X-User": "ann"}), [200, self.state["ballast"]])

    def write(self, notes, sequence):
        self.count += 1
        expect("a new note", self.add(notes, "bob", "new", numbered(sequence)), [201, {"number": self.count, "user": "bob"}])
        self.state["bob"] = [200, [*self.state["bob"][1], [self.count, "plan:new"]]]


def leftovers(directory):
    """The retained log, interrupted snapshot transfers and earlier checkpoints."""
    return [*directory.glob("kept/*"), *directory.glob("snapshot.received*"), *list(directory.glob("checkpoint-*"))[1:]]


def check(program, stored, directories, lease=0):
    """Everything is there, each retry gets its first answer, and a client continues. All that still holds after another start."""
    state = (Bank if "reads" in stored else Notes)(stored)
    earliest_leader = time.monotonic() + lease
    for sequence in (2, 3):
        services = [HttpReplica(program, path, f"{state.NETWORK}.{replica}", state.PORT + 1, "--id", replica)
                    for replica, path in directories.items()]
        for service in services:
            service.await_ready(MINIMUM.node)
            expect("the stored lease has expired", time.monotonic() > earliest_leader, True)
            state.check(service)
        state.write(service, sequence)
        if len(services) > 1:
            service.administer("verify")
        if len(services) > 1 or isinstance(state, Notes):
            soon("obsolete files", lambda: [file for path in directories.values() for file in leftovers(path)], [])
        for service in services:
            service.stop()


def single(program):
    stored, directory = expected(), replica_directories()[1]
    inspect(program, directory, stored.get("identity", ""))
    check(program, stored, alone(program, 1, directory))
    if (directory / "state").exists():
        check(program, stored, {1: copy_of(directory, "lost", "state")})
    if (directory / "state/CURRENT").exists():  # A power loss has cut RocksDB's write-ahead log.
        torn = copy_of(directory, "torn")
        log = max(torn.glob("state/*.log"))
        os.truncate(log, log.stat().st_size // 2)
        check(program, stored, {1: torn})
    check(program, stored, {1: directory})


def cluster(program, lease=0):
    """Replica 3 lags."""
    stored, directories = expected(), replica_directories()
    for replica, directory in directories.items():
        check(program, stored["lagging" if replica == 3 else "all"], alone(program, replica, directory))
    if (directories[2] / "state").exists():
        check(program, stored["all"], alone(program, 2, copy_of(directories[2], "lost", "state")))
    else:  # An operator may delete the retained log.
        check(program, stored["all"], copies_of(directories, "bare", "kept"))
    check(program, stored["all"], directories, lease)


def backup(program):
    stored = expected()
    service = Bank if "reads" in stored else Notes
    check(program, stored, restored(program, "backup", f"{service.NETWORK}.9:{service.PORT}"))
