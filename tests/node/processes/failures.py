#!/usr/bin/env python3
"""Shortages that pass, and disks, connections and logs that hang."""
# Labels: long_with_sanitizers
import contextlib
import os
import pathlib
import resource
import time

from cluster import SERVICE
from harness import TIMEOUT, Process, wait_until
from processes import filled, main


@contextlib.contextmanager
def limited(replica, what, most):
    usual = resource.prlimit(replica.process.pid, what)
    resource.prlimit(replica.process.pid, what, (most, usual[1]))
    yield
    resource.prlimit(replica.process.pid, what, usual)


def test_hung_disk(c):
    c.broken_disks = True
    c.start_all()
    sick = c.leader()
    other = c[sick % 3 + 1]
    pathlib.Path(f"control{sick}/hang").touch()
    other.insist("append first")
    c[sick].says("is the disk hanging")
    wait_until(lambda: c.leader() != sick, "another one leads")
    length = other.insist("append second")
    os.remove(f"control{sick}/hang")
    assert c[sick].insist("length") == length


def test_leader_without_descriptors(c):  # Labels: no_ubsan
    c.start_all()
    for i in c:
        c[i].insist("append early")
    sick = c.leader()
    with limited(c[sick], resource.RLIMIT_NOFILE, 3):
        for _ in range(40):
            c[sick].insist("append word")
        c[sick].says("Too many open files")
        wait_until(lambda: c.leader() != sick, "it hands over")
    wait_until(lambda: os.path.exists(f"data{sick}/snapshot"), "a later snapshot succeeds")
    c.stop_all()


def test_connections_that_carry_nothing(c):
    c.use_proxies()
    c.start_all()
    c.forgotten_before = time.monotonic()
    c[1].says("no data is getting through")
    c[1].insist("append word")


def test_log_reader_stalls(c):
    _, writer = os.pipe2(os.O_NONBLOCK)
    with contextlib.suppress(BlockingIOError):
        for _ in range(1000):
            os.write(writer, bytes(4096))
    os.set_blocking(writer, True)
    with Process([SERVICE, "--id=1", "--dir=data1", f"--bootstrap=1={c.address(1)}"], stderr=writer) as process:
        try:
            process.write_line("tag append-patiently word")
            assert process.stdout.readline() == b"tag 1\n"
            process.write_line("tag exit")
            assert process.wait(TIMEOUT) == 0
        finally:
            process.kill()


def test_removed_while_away(c):
    filled(c)
    c[3].kill()
    c[1].insist("remove 3")
    for _ in range(70):
        c[1].insist("append word")
    for i in 1, 2:
        c[i].stop()
        c.start(i).insist("length")
    c.start(3).says("replica 3 was removed")
    assert "this replica was removed" in c[3].ask("length")


def test_removal_beside_a_dead_member(c):
    c.start_all()
    leader = c.leader()
    live, dead = (i for i in c if i != leader)
    c[dead].kill()
    wait_until(lambda: "follower_silent" in c[leader].log + c[live].log, "a leader reports the silence")
    c[live].insist("append word")  # The dead member lacks this entry, so no leader can take it for a voter that keeps up.
    wait_until(lambda: f"replica {dead} is not responding" in c[live].ask(f"remove {live}"), "the answer names it")
    c[live].insist("append word")


if __name__ == "__main__":
    main(globals())
