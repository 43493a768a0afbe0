#!/usr/bin/env python3
"""Replicas whose directories are restored from earlier copies, with real processes."""
# Labels: long_with_sanitizers
import shutil

from accidents import inspect
from cluster import Replica
from harness import wait_until
from processes import ends, main, offline, with_lasting_leader

TOLD = "this replica is not participating: its disk was rolled back"


def copy_directory(i):
    shutil.copytree(f"data{i}", "image", ignore=shutil.ignore_patterns("admin.sock"))


def restore_directory(i):
    shutil.rmtree(f"data{i}")
    shutil.copytree("image", f"data{i}")


def roll_back(c, start):
    """Replica 2 loses an entry that it has acknowledged. Returns all words."""
    c.await_acknowledgement(leader=1, follower=2)
    c[2].kill()
    copy_directory(2)
    start().insist("append second")
    words = c[2].insist("list")
    c.await_acknowledgement(leader=1, follower=2)
    c[2].kill()
    restore_directory(2)
    start().says(TOLD)
    return words


@with_lasting_leader
def test_rolled_back_replica_does_not_vote(c):
    words = roll_back(c, lambda: c.start(2))
    assert "has lost its disk" in c[2].ask("append never")
    c[3].says("replica 2 is not participating")
    c[2].kill()
    restore_directory(2)  # That removes the mark, but the leader remembers.
    c.start(2).says(TOLD)

    c.election_timeout = "100"
    for i in c:
        c[i].kill()
    assert "it had acknowledged entry" in inspect(2)["went back in time"]
    assert "went back in time" not in inspect(3)
    c.start(2).says(TOLD)
    c.start(3).says("replica 2 is not participating")
    c[3].says("election_lost")
    assert c[3].ask("append never").startswith("error no")
    c.election_timeout = "1000"
    assert c.start(1).insist("list").startswith(words)


@with_lasting_leader
def test_rolled_back_replica_is_replaced(c):
    words = roll_back(c, lambda: c.start(2))
    for command in "remove 2", f"--id 4 --join --address {c.address(2)}", f"add 4 {c.address(2)}":
        c[2].says(command)
    c[1].insist("remove 2")
    c[2].stop()
    joining = ["--join", "--address", c.address(2)]
    ends(c.start(4, joining, directory="data2"), 1, "belongs to replica 2")
    shutil.rmtree("data2")
    c.start(4, joining, directory="data2")
    c[1].insist(f"add 4 {c.address(2)}")
    assert c[4].insist("list").startswith(words)


@with_lasting_leader
def test_rolled_back_replica_joins_by_itself(c):
    def start():
        c[2] = Replica(["--dir", "data2", *c.trust, "--address", c.address(2), "--auto-join", c.address(1),
                        "--timeout", "1500", "--election-timeout", c.election_timeout])
        c.all.append(c[2])
        return c[2]

    words = roll_back(c, start)
    c[2].says("It will then join with a new id")
    c[2].stop()
    shutil.rmtree("data2")
    successor = start().status("replica")
    wanted = sorted([f"1={c.address(1)}", f"3={c.address(3)}", f"{successor}={c.address(2)}"])
    wait_until(lambda: sorted(c[1].status("members").split()) == wanted, "the successor votes")
    assert c[2].insist("list").startswith(words)


@with_lasting_leader
def test_rolled_back_replica_goes_on_alone(c):
    roll_back(c, lambda: c.start(2))
    for i in c:
        c[i].kill()
    offline(2, "--move", f"2={c.address(12)}")
    assert "The log was replayed" in offline(2, "--replay")
    assert "went back in time" in inspect(2)
    assert "MAY BE LOST" in offline(2, "--alone")
    assert "went back in time" not in inspect(2)
    c.election_timeout = "300"
    assert set(c.start(2, []).insist("list").split()) == {"first"}


if __name__ == "__main__":
    main(globals())
