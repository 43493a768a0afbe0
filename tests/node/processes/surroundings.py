#!/usr/bin/env python3
"""A replica under a supervisor, in a sandbox, beside silent peers, and with special files as targets of a backup."""
# Labels: long_with_sanitizers
import ctypes
import os
import pathlib
import signal
import socket
import struct
import time

from cluster import SERVICE
from harness import PORT, TIMEOUT, Process
from processes import main, offline


def test_hangup(c):
    replica = c.start(1, c.members([1]))
    replica.insist("length")
    replica.process.send_signal(signal.SIGHUP)
    assert replica.insist("append word") == "1"
    replica.stop()


def test_confined(c):
    """Landlock lets the replica open no directory but its own."""
    create_ruleset, add_rule, restrict_self, no_new_privileges = 444, 445, 446, 38
    read_directory, path_beneath = 8, 1
    libc = ctypes.CDLL(None)
    ruleset = libc.syscall(create_ruleset, struct.pack("Q", read_directory), 8, 0)
    if ruleset < 0:
        return print("skipped: there is no Landlock")
    os.mkdir("data1")
    rule = struct.pack("=Qi", read_directory, os.open("data1", os.O_PATH))
    assert libc.syscall(add_rule, ruleset, path_beneath, rule, 0) == 0

    def confine():
        assert libc.prctl(no_new_privileges, 1, 0, 0, 0) == 0
        assert libc.syscall(restrict_self, ruleset, 0) == 0

    with Process([SERVICE, "--id=1", "--dir=data1", *c.members([1])], preexec_fn=confine) as process:
        try:
            process.write_line("tag append-patiently word")
            assert process.read_line() == "tag 1"
        finally:
            process.kill()


def test_silent_peers(c):
    """Replica 2 accepts connections and says nothing. Replica 3 has a full backlog, so it drops them."""
    c.election_timeout = "600"
    with socket.create_server((f"{c.network}.2", PORT)), socket.create_server((f"{c.network}.3", PORT), backlog=0) as full, \
            socket.create_connection(full.getsockname()):
        replica = c.start(1)
        replica.ask("flags")
        began = time.monotonic()
        with socket.create_connection((f"{c.network}.1", PORT), TIMEOUT) as silent:
            assert silent.recv(1) == b""
        assert time.monotonic() - began >= 2.4
        replica.says(f"{c.address(2)}: it accepted the connection, but the handshake timed out after 2400 ms")
        replica.says(f"{c.address(3)}: connecting timed out after 2400 ms")


def test_backup_targets(c):
    c.be_patient()
    replica = c.start(1, c.members([1]))
    replica.insist("append word")
    precious = pathlib.Path("precious")
    precious.write_text("untouched")
    kinds = {"a symbolic link": lambda path: os.symlink(precious, path), "a pipe": os.mkfifo, "a directory": os.mkdir}
    for number, (kind, make) in enumerate(kinds.items()):
        for suffix in "", ".new", ".types", ".types.new":
            target = f"backup{number}_{len(suffix)}"
            make(target + suffix)
            before = os.lstat(target + suffix), os.listdir()
            assert f"{target}{suffix} is {kind}" in replica.ask(f"backup {target}")
            assert (os.lstat(target + suffix), os.listdir()) == before

    os.link(precious, "kept.new")
    os.link(precious, "kept.types.new")
    os.mkdir("data1/backups")
    assert "outside the replica's data directory" in replica.ask("backup data1/backups/kept")
    for target in "kept", "kept", "data1/../beside":
        assert replica.ask(f"backup {target}") == "ok"
        assert os.stat(target).st_mode & 0o777 == 0o600
    assert precious.read_text() == "untouched"


def test_offline_commands_as_root(c):
    c.be_patient()
    c.start(1, c.members([1])).insist("append word")
    c[1].insist("backup backup")  # Only root can read this file.
    c[1].stop()
    owner = (65534, 65534)
    try:
        for directory in "data2", "data3":
            os.mkdir(directory)
            os.chown(directory, *owner)
    except OSError:
        print("skipped: there is no right to give files to another user")
        return
    for i, *words in ((3, "--init", *c.members([3])), (2, "--restore", "backup", "--address", c.address(2)), (2, "--replay"),
                      (2, "--alone"), (2, "--move", f"2={c.address(4)}"), (2, "--inspect")):
        offline(i, *words)
        assert {(file.stat().st_uid, file.stat().st_gid) for file in pathlib.Path(f"data{i}").rglob("*")} == {owner}, words


if __name__ == "__main__":
    main(globals())
