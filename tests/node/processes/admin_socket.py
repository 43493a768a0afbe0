#!/usr/bin/env python3
"""--admin, as an operator and a script use it."""
# Labels: long_with_sanitizers
import json
import os
import pathlib
import re
import shutil
import socket
import stat
import subprocess

from cluster import NEVER, SERVICE, admin, status_of
from harness import TIMEOUT, Process, beside, wait_until
from processes import main, offline


def wait_until_ready(directory):
    wait_until(lambda: admin(directory, "status", status=None).returncode == 0, "it is ready")


def insist(i, *words):
    """Repeats a command that was not done, or whose outcome is unknown."""
    ran = wait_until(lambda: [ran for ran in [admin(f"data{i}", *words, status=None)] if ran.returncode < 3], f"{words} ends")[0]
    assert ran.returncode == 0, ran.stderr
    return ran


def await_waiting(choose_replica, words, status, reason):
    """Repeats a command that times out, until it has said why it waits. A stalled replica has no time to say that."""
    def has_said_why():
        ran = admin(f"data{choose_replica()}", *words, status=None)
        assert ran.returncode in (3, 4), ran
        return ran.returncode == status and f"waiting: {reason}" in ran.stderr and ran

    return wait_until(has_said_why, f"{words} waits because {reason}")


def test_admin_commands(c):
    def roles():
        return {member["id"]: member["role"] for member in status_of(2)["members"]}

    def table_after_transfer():
        """A leader refuses a transfer to a stalled replica, and an election can follow a transfer."""
        if admin("data1", "transfer", 2, status=None).returncode != 0:
            return None
        table = insist(2, "status").stdout
        return re.search(rf"^2 +{c.address(2)} +leader +this replica +\d+$", table, re.MULTILINE) and table

    c.be_patient()
    c.election_timeout = "1000"
    c.start_all()
    c[1].insist("append word")
    table = wait_until(table_after_transfer, "replica 2 shows that it leads")
    assert table.startswith("replica 2 of cluster 'node': ready\n")

    c.start(4, ["--join", "--address", c.address(4)])
    wait_until(lambda: "not a member yet" in admin("data4", "status", status=3).stdout, "it says why it is not ready")
    assert insist(3, "add", 4, c.address(4), "learner").stdout == "ok\n"
    wait_until(lambda: roles().get(4) == "learner", "the status shows the learner")
    assert json.loads(insist(3, "add", 4, c.address(4), "--json").stdout) == {"outcome": "done", "detail": ""}
    insist(4, "remove", 1)
    wait_until(lambda: list(roles()) == [2, 3, 4], "the status shows the removal")
    assert "no member has that id" in admin("data2", "transfer", 9, status=1).stderr
    assert json.loads(admin("data2", "add", 5, "nowhere", "--json", status=1).stdout)["outcome"] == "refused"

    os.mkdir("else where")  # A file's name is relative to the shell, not to the replica.
    assert "warning" not in admin("../data3", "backup", "a backup", cwd="else where").stderr
    assert "must stay stopped" in offline(9, "--address", c.address(9), "--restore", "else where/a backup")
    assert c.start(9, []).insist("list") == "word"


def test_admin_says_why_it_waits(c):
    c.election_timeout = "1000"
    c.start_all()
    ran = await_waiting(c.leader, ["add", 4, c.address(4)], 4, f"replica 4 is not connected at {c.address(4)}")
    assert "outcome unknown" in ran.stderr and ran.stdout == ""
    c[2].kill()
    c[3].kill()
    wait_until(lambda: status_of(1)["leader"] is None, "no leader is known")
    await_waiting(lambda: 1, ["remove", 4], 3, "no leader is known")


def test_admin_names_the_cause_within_its_own_timeout(c):
    c.change_timeout = NEVER
    for i in 1, 2:
        c.start(i, c.members([i])).insist("append word")

    def detail():
        ran = admin("data1", "add", 2, c.address(2), "--json", "--change-timeout", 1000, status=None)
        assert ran.returncode in (3, 4), ran
        return json.loads(ran.stdout)["detail"]

    wait_until(lambda: "this is another cluster" in detail(), "the outcome names the cause")
    c[1].says("the call to add replica 2 did not succeed")
    c[2].says("two clusters are running")


def test_admin_verify(c):
    c.start_all()
    c[1].insist("append word")
    assert "the state is the same on replicas 1, 2, 3" in insist(1, "verify").stdout
    assert status_of(1)["diverged_from"] == []
    c[3].kill()
    wait_until(lambda: "replica 3 was not compared" in admin("data1", "verify", status=3).stderr, "it names the dead")
    c[1].insist("append process-id")
    differs = "the same on replica 1, and differs on replica 2"
    wait_until(lambda: differs in (ran := admin("data1", "verify", status=None)).stderr and ran.returncode == 1, "it fails")
    wait_until(lambda: status_of(1)["diverged_from"] == [2], "the status shows it")
    assert "this replica has diverged from replica 2" in admin("data1", "status", status=None).stdout


def test_admin_shows_a_backup(c):
    c.be_patient()
    c.broken_disks, c.broken_directory = True, os.path.abspath("backups")
    c.start(1, c.members([1])).insist("append word")
    wait_until_ready("data1")
    os.mkdir("backups")
    pathlib.Path("control1/hang").touch()
    backup = Process([SERVICE, "--dir", "data1", "--admin", "backup", "backups/file"], stderr=subprocess.STDOUT)
    assert any("waiting: writing a backup" in line for line in iter(backup.read_line, ""))
    assert [work["activity"] for work in status_of(1)["snapshots"]] == ["backup"]
    os.remove("control1/hang")
    assert backup.wait(TIMEOUT) == 0


def test_admin_with_a_blocked_loop(c):
    c.start(1, c.members([1])).insist("length")
    beside(c[1].ask, "block")
    wait_until(lambda: "the event loop has been blocked" in status_of(1)["problem"], "the status says so")


def test_status_of_a_starting_replica(c):
    c.start(1, c.members([1])).insist("length")
    c[1].kill()
    assert "starting" not in admin("data1", "status", status=3).stderr
    c.broken_disks = True
    pathlib.Path("control1/hang").touch()
    c.start(1, [])
    wait_until(lambda: "is starting" in admin("data1", "status", status=3).stderr, "the status says so")
    os.remove("control1/hang")
    c[1].insist("length")


def test_admin_socket_file(c):
    directory = "/".join(["long" * 25] * 4)
    path = pathlib.Path(directory, "admin.sock")
    assert "no replica is responding" in admin(directory, "status", status=3).stderr
    os.umask(0)
    c.start(1, c.members([1]), directory).insist("length")
    assert path.stat().st_mode == stat.S_IFSOCK | 0o600
    wait_until_ready(directory)
    assert c.start(2, c.members([2]), directory).exit_status() == 1
    wait_until_ready(directory)  # The second process has left the socket alone.

    c[1].kill()
    assert json.loads(admin(directory, "remove", 1, "--json", status=3).stdout)["outcome"] == "not_done"
    c.start(1, [], directory).insist("length")
    wait_until_ready(directory)
    c[1].stop()
    assert not path.exists()

    path.mkdir()
    c.start(1, [], directory).insist("length")
    c[1].says("--admin will not work")
    shutil.rmtree(path)


def test_admin_mistakes(c):
    c.be_patient()
    c.start(1, c.members([1])).insist("length")
    assert "--admin requires a value" in admin("data1", status=2).stderr
    for words in ["add", 2], ["remove", 0], ["remove", "x"], ["backup", ""], ["status", "now"], ["stop"]:
        assert "--admin takes" in admin("data1", *words, status=2).stderr
    assert "unknown option --learner" in admin("data1", "add", 2, c.address(2), "--learner", status=2).stderr
    admin("data1", "backup", "file", "--id", 1, "--loud", "--secret-file", "unreadable")  # As in a replica's command line.
    for request in b"\0\0", b"text\0stop\0\0", b"x" * 16384:
        with socket.socket(socket.AF_UNIX) as client:
            client.settimeout(TIMEOUT)
            client.connect("data1/admin.sock")
            client.sendall(request)
            assert client.makefile("rb").read() == b"pthe replica does not support that command\nx2\n"
    wait_until_ready("data1")


if __name__ == "__main__":
    main(globals())
