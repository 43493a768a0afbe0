#!/usr/bin/env python3
"""Accidents of operators and of users' code, with real processes, and the ways back."""
# Labels: long_with_sanitizers
import itertools
import os
import pathlib
import re
import shutil
import socket
import subprocess

from cluster import BROKEN_DISK, NEVER, SERVICE, status_of
from harness import PORT, TIMEOUT, wait_until
from processes import ends, filled, last_segment, main, offline


def inspect(i, status=0):
    ran = subprocess.run([SERVICE, "--dir", f"data{i}", "--inspect"], capture_output=True, text=True, timeout=TIMEOUT)
    assert ran.returncode == status, ran.stdout + ran.stderr
    return dict(line.split(": ", 1) for line in ran.stdout.splitlines())


def contents(i):
    directory = pathlib.Path(f"data{i}")
    return {str(path.relative_to(directory)): path.read_bytes() for path in directory.rglob("*") if path.is_file()}


def lone_replica(c, words):
    c.be_patient()
    c.start(1, c.members([1])).insist("length")
    for word in words:
        c[1].insist("append " + word)
    return c[1].insist("list")


def test_wiped_sole_member(c):
    lone_replica(c, ["first"])
    c[1].says("will create a second, empty cluster")
    for i in 2, 3:
        c.join(i, by=1)
    c[3].insist("length")
    c[3].kill()
    c[1].insist("append second")
    for i in 1, 2:
        c[i].kill()
    shutil.rmtree("data1")
    usual, c.election_timeout = c.election_timeout, NEVER
    c.timeout = "300"
    c.start(1, c.members([1]))
    wait_until(lambda: "no leader is known" in c[1].ask("length"), "it has its mark")
    c.election_timeout = usual
    c.be_patient()
    c.start(3, [])
    c[1].says("this replica is not participating")
    assert "second" in c.start(2, []).insist("list")


def test_init(c):
    ends(c.start(1, [*c.members([1]), "2=192.0.2.1:7000"]), 2, "once with --init")
    assert not os.path.exists("data1/replica")
    ends(c.start(1, ["--init"]), 2, "needs --members or --join")
    for i in 1, 2, 3:
        assert "is initialized" in offline(i, "--init", *c.members())
    ends(c.start(2, [], directory="data1"), 1, "belongs to replica 1")
    c.start_all([])
    c.stop_all()
    assert "--init" not in c[1].log
    ends(c.start(1, ["--init", *c.members()]), 1, "there is already data in")
    shutil.rmtree("data1")
    ends(c.start(1, []), 2, "there is nothing in")
    assert re.fullmatch(r"little_raft \d+\.\d+\.\d+\n", offline(1, "--version"))


def test_inspect(c):
    lone_replica(c, "x" * 40)
    wait_until(lambda: status_of(1)["snapshot_index"] > 0, "there is a snapshot")
    c[1].insist("append x")  # Its sync comes after the log is compacted. Until then, a missing snapshot is not damage.
    c[1].insist("list")  # The status can lag behind the reply to the last request.
    term, last, identity = map(c[1].status, ("term", "applied", "identity"))
    assert inspect(1, status=1) == {}, "it is in use"
    c[1].kill()
    last_name = last_segment(1).name
    with open(f"data1/{last_name}", "ab") as segment:
        segment.write(b"a torn write")
    before = contents(1)
    found = inspect(1)
    assert contents(1) == before
    assert found["last entry"] == f"term {term}, index {last}" != found["snapshot"] != "none"
    assert (found["identity"], found["members"], found["damage"]) == (identity, f"1={c.address(1)}", "none")
    assert "torn" in found["at the next start"]
    for name in "replica", "snapshot", "raft.index", last_name:
        path = pathlib.Path("data1", name)
        path.write_bytes(b"damage" + before[name][6:])
        assert name in inspect(1, status=1)["damage"]
        path.unlink()
        assert name in inspect(1, status=1)["damage"]
        path.write_bytes(before[name])
    pathlib.Path("data1/types").write_text("damage")
    assert "types" in inspect(1, status=1)["damage"]


def test_missing_snapshot(c):
    lone_replica(c, "x" * 40)
    wait_until(lambda: os.path.exists("data1/snapshot"), "there is a snapshot")
    c[1].stop()
    shutil.copy("data1/snapshot", "older")
    lone_replica(c, "x" * 120)
    wait_until(lambda: status_of(1)["snapshot_index"] > 120, "there is a later snapshot")
    c[1].insist("append x")  # Its sync comes after the log is cut.
    c[1].stop()
    shutil.copy("older", "data1/snapshot")
    ends(c.start(1, []), 1, "data1/snapshot is older than the log")
    os.unlink("data1/snapshot")
    for how in [], ["--alone"]:
        ends(c.start(1, how), 1, "data1/snapshot is missing")
    assert "data1/snapshot is missing" in inspect(1, status=1)["damage"]


def test_restore_on_full_disk(c):
    words = lone_replica(c, ["x" * 4000] * 3)
    c[1].insist("backup kept")
    c[1].kill()
    shutil.rmtree("data1")
    restore = ["--restore", "kept", "--address", c.address(1)]
    assert subprocess.call(["prlimit", "--fsize=5000", SERVICE, "--id=1", "--dir=data1", *restore]) == 1
    assert "snapshot.new" not in contents(1)
    ends(c.start(1, c.members([1])), 1, "did not finish")
    offline(1, *restore)
    assert c.start(1, []).insist("list") == words


def interrupted(original, *arguments):
    """Runs a recovery on a copy of `original`, and loses power at one sync after the other."""
    for sync in itertools.count(1):
        shutil.rmtree("data1")
        shutil.copytree(original, "data1")
        disk = {"LD_PRELOAD": BROKEN_DISK, "KV_BROKEN_DISK": os.path.abspath("data1"),
                "KV_BROKEN_DISK_CONTROL": "control1", "KV_BROKEN_DISK_LAST_SYNC": str(sync)}
        status = subprocess.call([SERVICE, "--id=1", "--dir=data1", *arguments], env={**os.environ, **disk})
        if status == 0:
            assert sync > 5
            return
        assert status == -9
        subprocess.check_call([SERVICE, "lose-power", "data1", "control1", "0"])
        yield


def test_interrupted_recoveries(c):  # Labels: slow
    c.election_timeout = "60"
    words = lone_replica(c, "x" * 40)
    c[1].insist("backup kept")
    c[1].stop()
    shutil.copytree("data1", "original")
    os.mkdir("empty")

    def serves_all():
        assert c.start(1, c.members([1])).insist("list") == words
        c[1].says("is at " + c[1].status("members").removeprefix("1="))
        c[1].kill()

    for recovery in ["--alone", "--address", c.address(2)], ["--move", f"1={c.address(2)}"]:
        for _ in interrupted("original", *recovery):
            serves_all()
    restore = ["--restore", "kept", "--address", c.address(1)]
    for _ in interrupted("empty", *restore):
        if not os.path.exists("data1/snapshot"):
            if os.path.exists("data1/replica"):
                ends(c.start(1, c.members([1])), 1, "did not finish")
            offline(1, *restore)
        serves_all()


def test_first_command_line_after_move(c):
    filled(c)
    c.stop_all()
    for i in c:
        offline(i, "--move", *(f"{j}={c.address(10 + j)}" for j in c))
    c.start_all()
    c[1].says("is at " + c.address(11))
    c.stop_all()
    offline(1, "--alone", *c.members())
    assert inspect(1)["members"] == f"1={c.address(11)}"


def test_move_to_another_members_address(c):
    c.start_all()
    c[1].kill()
    ends(c.start(1, ["--move", f"1={c.address(2)}"]), 1, "two members would have")
    offline(1, "--move", f"1={c.address(2)}", f"2={c.address(1)}")


def test_replay_of_a_foreign_snapshot(c):
    lone_replica(c, ["first"])
    c[1].insist("backup kept")
    c[1].kill()
    offline(2, "--restore", "kept", "--address", c.address(2))
    shutil.copy("data2/snapshot", "data1")
    ends(c.start(1, ["--replay"]), 1, "belongs to another cluster")


def test_deleted_directory(c):
    lone_replica(c, ["first"])
    shutil.rmtree("data1")
    assert c[1].ask("append second").startswith("error")
    ends(c[1], 1, "was deleted")


def test_deleted_lock_file(c):
    lone_replica(c, ["first"])
    first = c[1]
    os.unlink("data1/lock")
    ends(c.start(1, []), 1, "is in use by another process")
    first.kill()


def test_command_that_fails_everywhere(c):
    words = lone_replica(c, ["a", "b"])
    assert c[1].ask("append too-large").startswith("error maybe")
    ends(c[1], 1, "--alone --skip")
    name = re.search(r"--skip ([\d.]+)", c[1].log)[1]
    for how in [], ["--alone"]:
        ends(c.start(1, how), 1, "--skip " + name)
    ends(c.start(1, ["--skip", name]), 2, "needs --alone")
    ends(c.start(1, ["--alone", "--skip", "7"]), 2, "expects the name of a command")
    ends(c.start(1, ["--alone", "--skip", name, "--skip", "9.9.9"]), 1, "has no command 9.9.9")
    offline(1, "--alone", "--skip", name)
    assert c.start(1, []).insist("list") == words


def test_command_that_crashes(c):
    words = lone_replica(c, ["a", "b"])
    c[1].ask("append crash")
    assert c[1].exit_status() == -9
    ends(c.start(1, ["--replay"]), -9, "applying command")
    name = c[1].log.split()[-1]
    assert "The log was replayed" in offline(1, "--replay", "--skip", name)
    offline(1, "--alone", "--skip", name)
    assert c.start(1, []).insist("list") == words


def test_blocked_loop(c):
    lone_replica(c, [])
    c[1].process.write_line("tag block")
    c[1].says("the event loop of replica 1 has been blocked")


def test_exit_with_a_global_node(c):
    filled(c)
    for i in sorted(c, key=c.leader().__ne__):
        c[i].ask("exit")
        assert c[i].exit_status() == 0 and "critical" not in c[i].log


def test_silent_address_of_a_name(c):
    silent, real = f"{c.network}.9", f"{c.network}.2"
    members = ["--members", f"1={c.address(1)}", f"2={silent}_{real}:{PORT}"]
    # With a full backlog it answers no further connection.
    with socket.create_server((silent, PORT), backlog=0), socket.create_connection((silent, PORT)):
        c.start(2, [*members, "--bind", real])
        assert c.start(1, members).insist("length") == "0"


if __name__ == "__main__":
    main(globals())
