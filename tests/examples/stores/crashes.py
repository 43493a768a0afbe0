#!/usr/bin/env python3
"""crashes.py PROGRAM NAME runs test_NAME: three replicas of a store under writes, with kills or full disks.

PROGRAM is rocks_store or sqlite_store. With the suffix _split, it is the variant whose appends write several times.
"""
import contextlib
import fnmatch
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import sys
import time

from harness import PORT, TIMEOUT, Process, has_own_mounts, reserve_network, scratch_directory, wait_until
from store_cluster import IDS, Cluster

PROGRAM = os.path.abspath(sys.argv[1])
SKIPPED = 77
# For each store: what it logs on a full disk, and a path that exists only while its database makes a checkpoint.
FULL, WITHIN_CHECKPOINT = {
    # Debian builds RocksDB with assertions, and one of them ends the process after a failed write.
    "rocks_store": (re.compile(b"No space left|waiting for free disk space|AssertFalseAndGetStatusForPrevError"),
                    "checkpoint*.tmp"),
    "sqlite_store": (re.compile(b"No space left|waiting for free disk space|database or disk is full|disk I/O error"),
                     "checkpoint*.tmp/*/store.db"),
}[os.path.basename(PROGRAM).removesuffix("_split")]


def stops_within(c, i, pattern):
    """Whether the replica could be stopped while it has such a file, before it has caught up and taken a few snapshots."""
    process, directory, enough = c.processes[i], f"data{i}", c.answered[i] + 80

    def has_file():
        paths = [f"{folder}/{name}" for folder, folders, files in os.walk(directory) for name in folders + files]
        return bool(fnmatch.filter(paths, f"{directory}/{pattern}"))

    end = time.monotonic() + TIMEOUT
    while c.answered[i] < enough and time.monotonic() < end:
        if has_file():
            process.send_signal(signal.SIGSTOP)
            if has_file():
                return True
            process.send_signal(signal.SIGCONT)
        time.sleep(random.uniform(0, 0.001))
    return False


def test_commands():
    store = Process([PROGRAM, "--id=1", "--dir=data", f"--members=1={reserve_network()}.1:{PORT}"])
    for line, answer in [("put position a b", "3"), ("append position c", "4"), ("get position", "a bc"),
                         ("erase position", "0"), ("get position", ""), ("append new x", "1"),
                         ("put new\0key y\0z", "3"), ("get new\0key", "y\0z"), ("get new", "x"), ("get absent", "")]:
        store.write_line(line)
        assert store.read_line() == answer, line
    for line in "put key", "erase", "get two keys", "sing":
        store.write_line(line)
        assert store.read_line().startswith("error: try"), line


def test_kills():
    c = Cluster(PROGRAM)
    # Within the database's checkpoint, the node's snapshot, a transfer, and the replacement of the database.
    for pattern in WITHIN_CHECKPOINT, "snapshot.new", "snapshot.received.*", "state.incomplete":
        def is_caught(i=random.choice(IDS)):
            c.leave_behind(i)
            c.start(i)
            caught = stops_within(c, i, pattern)
            c.kill(i)
            c.start(i)
            c.insist(i, "get end")
            return caught
        assert any(is_caught() for _ in range(30)), f"no replica was killed while it had {pattern}"
    for _ in range(8):
        time.sleep(random.uniform(0, 0.7))
        victims = random.sample(IDS, random.choice([1, 1, 2, 3]))
        for i in victims:
            assert c.processes[i].poll() is None, f"replica {i} has ended by itself"
            c.kill(i)
        for i in victims:
            c.start(i)
    c.check()


def test_entries_that_the_database_lacks_need_room_after_a_restart():
    network = reserve_network()

    def start(i):
        return Process([PROGRAM, f"--id={i}", f"--dir=data{i}", "--timeout=30000",
                        "--members", f"1={network}.1:{PORT}", f"2={network}.2:{PORT}"])

    def wanted_megabytes():
        alone = start(1)  # Without a majority, it applies nothing.
        status = [PROGRAM, "--dir=data1", "--admin", "status"]
        found = wait_until(lambda: re.search(rb"threshold is (\S+) MB", subprocess.run(status, capture_output=True).stdout),
                           "it has a status")
        alone.kill_group()
        return float(found[1])

    first, second = start(1), start(2)
    for _ in range(50):
        first.write_line("put key " + "x" * 100_000)
        assert first.read_line() == "100000"
    first.write_line("backup saved")  # RocksDB flushes for its checkpoint.
    assert first.read_line() == "ok"
    first.kill_group()
    second.kill_group()
    with_database = wanted_megabytes()
    shutil.rmtree("data1/state")
    assert wanted_megabytes() > with_database + 5


@contextlib.contextmanager
def filling_disk(directory, room):
    """Leaves so much room, and yields a function that takes some more of it."""
    with open(f"{directory}/filler", "ab", buffering=0) as filler:
        def take_room():
            with contextlib.suppress(OSError):
                return filler.write(bytes(20_000))

        while take_room():
            pass
        filler.truncate(max(0, filler.tell() - room))
        yield take_room
    os.remove(filler.name)


def test_full_disks():
    os.mkdir("data3")
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64m", "tmpfs", "data3"], check=True)
    try:
        c = Cluster(PROGRAM)
        log = pathlib.Path("3.log")
        # A snapshot takes 2 MiB. So it is a flush, a checkpoint, a transfer or a restore that fails.
        for is_behind, room in (False, 0), (False, 200_000), (True, 0), (True, 1 << 20):
            if is_behind:
                c.leave_behind(3)
            known = log.stat().st_size
            with filling_disk("data3", random.randint(room, room + room // 4)) as take_room:
                def has_failed():
                    take_room()
                    return FULL.search(log.read_bytes(), known)

                if is_behind:
                    c.start(3)
                wait_until(has_failed, "it meets the full disk")
            c.kill(3)
            c.start(3)
            c.insist(3, "append more x")
            # The snapshot that the replica counts on must be good too, whatever has failed since it was saved.
            c.kill(3)
            shutil.rmtree("data3/state")
            c.start(3)
            c.insist(3, "append more x")
        c.check()
    finally:
        subprocess.run(["umount", "--lazy", "data3"], check=True)


def test_full_disk_of_a_single_replica():
    """Another program leaves less room than the database has buffered, then no room, and then room for small snapshots."""
    def start():
        with open("1.log", "a") as log:
            return Process([PROGRAM, "--id=1", "--dir=data/1", f"--members=1={address}"], stderr=log, bufsize=-1)

    def ask(line):
        store.write_line(line)
        return store.read_line()

    def serves_for(seconds, deletes):
        for _ in range(10 * seconds):
            if deletes:
                assert ask(f"erase key{kept.pop()}") == "0"
            assert ask("get key0") == value
            time.sleep(0.1)

    def rebuilds():
        nonlocal store
        store.kill_group()
        shutil.rmtree("data/1/state")
        store = start()
        return all(ask(f"get key{number}") == (value if number in kept else "") for number in range(200))

    os.mkdir("data")
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=128m", "tmpfs", "data"], check=True)
    try:
        address, value, kept = f"{reserve_network()}.1:{PORT}", random.randbytes(25_000).hex(), list(range(200))
        store = start()
        for number in kept:
            assert ask(f"put key{number} {value}") == str(len(value))
        for room in 5_000_000, 0, 6_000_000:
            # The filler takes all the space for a moment, and a replica that measured it then would reject deletions too.
            store.send_signal(signal.SIGSTOP)
            os.waitpid(store.pid, os.WUNTRACED)
            with filling_disk("data", room):
                store.send_signal(signal.SIGCONT)
                serves_for(3, deletes=room > 0)
            wait_until(lambda: ask("append more x").isdigit(), "writes work again")
            assert ask("snapshot") == "ok"
            assert rebuilds()
    finally:
        subprocess.run(["umount", "--lazy", "data"], check=True)


if __name__ == "__main__":
    if sys.argv[2].startswith("full_disk") and not has_own_mounts():
        sys.exit(SKIPPED)
    random.seed(os.environ.get("LITTLE_RAFT_SEED", "1"))
    with scratch_directory():
        globals()["test_" + sys.argv[2]]()
