"""Upgrades a cluster from the last release one replica at a time, under load, and rolls it back. Each release leads the other,
takes its forwarded writes, sends it snapshots, and opens directories that the other has closed or left in a crash.

Usage: rolling_upgrade.py memory|sqlite|adapter|held_adapter|rocksdb|kv RELEASED_PROGRAM PRESENT_PROGRAM
"""
import os
import sys

from harness import scratch_directory
from releases import LATEST, MINIMUM, RELEASED
from replicas import expect
from upgrades.clusters import REPLICAS, start_cluster, version_of

SUBJECT = sys.argv[1]
OLD, NEW = map(os.path.abspath, sys.argv[2:])
IS_HELD = SUBJECT == "held_adapter"  # The old program holds the lowest cluster version, whose rules differ too.
IS_ON_ADAPTER = SUBJECT in ("adapter", "held_adapter", "rocksdb")
OLD_VERSION, NEW_VERSION = version_of(SUBJECT, MINIMUM if IS_HELD else RELEASED), version_of(SUBJECT, LATEST)


def expect_rules(cluster, version):
    """The ledgers on an adapter tell by which cluster version's rules they have applied their first line and their last."""
    if IS_ON_ADAPTER:
        cluster.await_writes(4, [3])
        expect("the rules of the first line and of the last", cluster.ask(3, "rest"), f"{OLD_VERSION} {version}")


def mixed_cluster(cluster):
    """A member with the old program holds the cluster version back, although the new program has no option for that."""
    cluster.replace(1, NEW, "stop")
    cluster.lead(2, follower=1, newcomer=NEW)
    cluster.lead(1, follower=3, newcomer=OLD)
    cluster.replace(2, OLD, "stop")
    cluster.await_version(OLD_VERSION)


def retries_across_releases(cluster):
    """Each release recognizes retries and reused keys from the digests that the other has logged, or saved in a snapshot."""
    if SUBJECT == "kv":
        return
    writes = cluster.write_both_ways(1) + cluster.write_both_ways(2)
    for program in (OLD, NEW):
        for replica in (1, 2):
            cluster.expect_retries(writes, replica)
            cluster.running[replica].administer("snapshot")
        cluster.replace(1, program, "stop")
        cluster.expect_retries(writes, 1)


def held_upgrade_and_rollback(cluster):
    for replica, end in zip(REPLICAS, ("kill", "kill", "stop")):
        cluster.replace(replica, NEW, end, "--cluster-version-max", OLD_VERSION)
    cluster.lead(3, follower=2, newcomer=OLD)
    cluster.await_version(OLD_VERSION)
    expect_rules(cluster, OLD_VERSION)
    cluster.running[3].administer("backup", os.path.abspath("backup"))
    for replica, end in zip(REPLICAS, ("stop", "kill", "stop")):
        cluster.replace(replica, OLD, end)


def final_upgrade(cluster):
    """Once a new cluster version is active, the old program is refused."""
    for replica in REPLICAS:
        cluster.replace(replica, NEW, "stop")
    cluster.await_version(NEW_VERSION)
    if SUBJECT != "kv":
        writes = cluster.write_both_ways(1)
        cluster.replace(2, NEW, "kill")
        cluster.expect_retries(writes, 2)
    if NEW_VERSION > OLD_VERSION:
        cluster.take_down(3, "kill")
        said = cluster.expect_refusal(OLD, 3)
        expect(f"'{said}' names the reason", f"cluster version {NEW_VERSION}" in said, True)
        cluster.bring_up(3, NEW)
    expect_rules(cluster, NEW_VERSION)


def rollback_by_restore(cluster, state):
    """The old program restores the backup that the new one took while the version was held."""
    for replica in REPLICAS:
        cluster.take_down(replica, "stop")
    cluster.run(OLD, 9, "--address", cluster.address(9), "--restore", "backup")
    restored = cluster.state_of(cluster.start(9, OLD).await_ready(OLD_VERSION))
    expect("the backup has the writes before it", len(restored) >= 300, True)
    expect("the restored state", restored, state[:len(restored)])


with scratch_directory():
    cluster = start_cluster(SUBJECT, OLD, ("--cluster-version-max", OLD_VERSION) if IS_HELD else ())
    cluster.await_version(OLD_VERSION)
    cluster.begin_load()
    for step in (mixed_cluster, retries_across_releases, held_upgrade_and_rollback, final_upgrade):
        step(cluster)
    rollback_by_restore(cluster, cluster.check_writes())
