"""Upgrades a cluster that 0.7.0 holds below the minimum cluster version. The present program must refuse that option, raise
the version although a member still has it, and tell that member's operator what to do.

Usage: held_upgrade.py memory|kv RELEASED_PROGRAM PRESENT_PROGRAM
"""
import os
import re
import sys

from harness import scratch_directory
from releases import MINIMUM
from replicas import kind, soon
from upgrades.clusters import start_cluster, version_of

SUBJECT = sys.argv[1]
OLD, NEW = map(os.path.abspath, sys.argv[2:])
VERSION = version_of(SUBJECT, MINIMUM)
HELD = ("--cluster-version-max", VERSION - 1)


def has_advice(log):
    return any("--cluster-version-max" in line and re.search(rf"(version|least) {VERSION}\b", line) for line in log.splitlines())


def check_old_leader(cluster):
    """A leader on 0.7.0 waits for the held member, so an upgraded follower must say why its commands fail."""
    cluster.take_down(1, "stop")
    cluster.running[1] = cluster.start(1, OLD).await_ready(1)
    cluster.take_down(2, "stop")
    soon("a transfer to 1", lambda: cluster.running[1].admin("transfer", 1)[0] == 0)
    cluster.running[2] = cluster.start(2, NEW)
    advice = f"below cluster version {VERSION}"
    soon("the follower has logged what to do", lambda: advice in cluster.running[2].said())
    answer = cluster.ask(2, "put 0")
    assert kind(answer) == "not_done" and advice in answer, answer


with scratch_directory():
    cluster = start_cluster(SUBJECT, OLD, *HELD)
    cluster.await_version(VERSION - 1)
    cluster.write_once(1)
    if SUBJECT != "kv":  # Only the node's followers propose commands.
        check_old_leader(cluster)
    held = cluster.running.pop(3)
    for replica in (1, 2):
        cluster.take_down(replica, "stop")
        said = cluster.expect_refusal(NEW, replica, *HELD)
        assert has_advice(said), said
    for replica in (1, 2):
        cluster.running[replica] = cluster.start(replica, NEW)
    cluster.await_version(VERSION)
    cluster.write_once(2)
    soon("the held replica has logged what to do", lambda: has_advice(held.said()))
    soon("an upgraded replica has logged what to do", lambda: any(has_advice(each.said()) for each in cluster.running.values()))
    assert held.status()["cluster_version"] < VERSION

    held.stop()
    cluster.running[3] = cluster.start(3, OLD).await_ready(VERSION)
    cluster.begin_load()
    cluster.check_writes()
