"""A cluster of service.cpp is upgraded from an earlier release one replica at a time, while each replica that runs takes
writes. Each version leads the other, fences and fires timers for it, and lets it join. With
--cluster-version-max, replicas go back after all have been upgraded. No write may fail, each is applied once and with the
same context everywhere, and neither the answers' digests nor verify() may raise an alarm.

Then the latest cluster version comes into force. If the release has that version, the whole cluster goes back once more.
Otherwise the released program is refused, at its start and as a peer. In both cases, the released program restores a backup.

Usage: rolling_upgrade.py COMMIT RELEASED PRESENT journal|table HOST, in an empty directory.
"""
import pathlib
import shutil
import sys

from cluster import COMMON, REPLICAS, Cluster
from releases import LATEST, RELEASES
from service import Service, expect, files_of, finish, log_format, soon

commit, released, present, machine, host = sys.argv[1:]
formats = RELEASES[commit]
cluster = Cluster(formats, released, machine, host)
running, answers, numbers = cluster.running, cluster.answers, cluster.numbers
address, ask, replace = cluster.address, cluster.ask, cluster.replace


def lead(replica, follower, joins):
    soon("a transfer", lambda: running[follower].admin("transfer", replica)[0], 0)
    soon("the leader's work begins", lambda: ask(replica, "leadership") != "none")
    n = next(numbers)
    answers[n] = ask(replica, f"fenced {n}")
    if machine == "journal":
        answers[-n] = ask(follower, f"arm {n}")
        soon("the timer fires", lambda: ask(follower, "list").count(f" {n}/timer/"), 1)
    new = Service(joins, machine, "data4", "--address", address(4), "--auto-join", address(follower), *COMMON).await_ready()
    n = next(numbers)
    answers[n] = new.ask(f"put {n}")
    soon("a removal", lambda: running[follower].admin("remove", new.status()["id"])[0], 0)
    new.stop()
    shutil.rmtree("data4")
    expect("verify()", ask(follower, "verify"), "same")
    cluster.await_writes(30)
    expect("divergences", cluster.statuses("diverged_from"), [[], [], []])


def log_formats():
    return {log_format(f"data{replica}") for replica in REPLICAS}


def expect_formats_of_release():
    expect("the cluster versions", cluster.statuses("cluster_version"), [formats.node] * 3)
    expect("the formats of the logs", log_formats(), {formats.log})


def mixed_cluster():
    """A member with the released program holds the cluster version back, without any option."""
    replace(1, present, Service.stop)
    lead(2, follower=1, joins=present)
    lead(1, follower=3, joins=released)
    expect_formats_of_release()
    replace(1, released, Service.kill)


def held_upgrade():
    """The released program opens a log that the present program has closed, and a log that it left in a crash."""
    held = ("--cluster-version-max", formats.node)
    replace(1, present, Service.kill, *held)
    replace(2, present, Service.kill, *held)
    replace(3, present, Service.stop, *held)
    lead(3, follower=2, joins=released)
    expect_formats_of_release()
    replace(3, released, Service.stop)
    replace(2, released, Service.kill)


def whole_upgrade():
    for replica in REPLICAS:
        replace(replica, present, Service.stop)
    soon("the cluster versions", lambda: cluster.statuses("cluster_version"), [LATEST.node] * 3)
    soon("the formats of the logs", log_formats, {LATEST.log})
    cluster.await_writes(30)


def whole_downgrade():
    for replica, end in zip(REPLICAS, (Service.stop, Service.kill, Service.stop)):
        replace(replica, released, end)
    expect_formats_of_release()
    replace(1, present, Service.stop)  # For the backup.


def refusal_at_start():
    cluster.take_down(3, Service.kill)
    before = files_of("data3")
    said = finish(released, "--machine", machine, "--id", 3, "--dir", "data3", *COMMON, status=1)
    expect(f"'{said}' names the reason", f"needs cluster version {LATEST.node}" in said, True)
    expect("the refused program has left the directory as it was", files_of("data3") == before, True)
    cluster.bring_up(3, present)


def refusal_at_handshake():
    newcomer = Service(released, machine, "data5", "--id", 5, "--join", "--address", address(5), *COMMON)
    soon("a learner is added", lambda: running[1].admin("add", 5, address(5), "learner")[0], 0)
    soon("a member says why", lambda: f"{address(5)}: its version is too old" in pathlib.Path("data1.log").read_text())
    expect("the newcomer's log index", newcomer.status()["log_index"], 0)
    soon("the learner is removed", lambda: running[1].admin("remove", 5)[0], 0)
    newcomer.stop()


def way_back(lines):
    """The machine declares no version, and the clients use nothing that the release lacks. So the backup needs nothing new."""
    cluster.backup(1, "backup")
    cluster.stop()
    cluster.restore(released, "backup", "data9")
    restored = cluster.start(9, released).await_ready()
    expect("the restored lines", restored.lines(), lines)
    expect("a write after the restore", restored.ask("put 7").split("/")[0], "7")
    restored.stop()


afterwards = [whole_downgrade] if formats.node == LATEST.node else [refusal_at_start, refusal_at_handshake]
for step in (mixed_cluster, held_upgrade, whole_upgrade, *afterwards):
    step()
way_back(cluster.check_lines(of_no_command="/timer/"))
print(f"holds: {len(answers)} writes to the {machine} during an upgrade, each once")
