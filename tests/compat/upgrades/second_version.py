"""A cluster of commit b6e482b goes straight to a program that declares version 2, one replica at a time and under load.
Its data and its backup count as version 1: old commands keep their results, and the migration runs once. Until the version
rises, a replica can go back. Afterwards the way back is a backup from before.

Usage: second_version.py COMMIT RELEASED SECOND journal|table HOST, in an empty directory.
"""
import itertools
import sys

from cluster import Cluster
from releases import RELEASES
from service import Service, expect, soon

commit, released, second, machine, host = sys.argv[1:]


def rules(lines):
    """The rules by which the lines were made, in their order. A migration is listed each time that it ran."""
    colours = [line.split("/")[1] for line in lines]
    runs = itertools.groupby(colour if colour in ("migrated", "new") else "old" for colour in colours)
    return [rule for rule, run in runs for _ in (run if rule == "migrated" else [rule])]


def restored(program, directory):
    cluster.restore(program, "before", directory)
    return Service(program, machine, directory, "--id", 9).await_ready()


cluster = Cluster(RELEASES[commit], released, machine, host)
cluster.replace(1, second, Service.kill)
soon("a transfer", lambda: cluster.running[1].admin("transfer", 1)[0], 0)
cluster.replace(2, second, Service.stop)
cluster.replace(2, released, Service.kill)
cluster.backup(3, "before")
cluster.replace(2, second, Service.stop)
cluster.take_down(3, Service.kill)
expect("the versions while a member has not been upgraded", cluster.statuses("node_version"), [1, 1])
cluster.bring_up(3, second)
soon("the versions", lambda: cluster.statuses("node_version"), [2, 2, 2])
cluster.await_writes(10)
lines = cluster.check_lines(of_no_command="/migrated/")
expect("the rules", rules(lines), ["old", "migrated", "new"])
cluster.backup(1, "after")
cluster.stop()

said = cluster.restore(released, "after", "refused", status=1)
expect(f"'{said}' names the reason", "needs cluster version 4" in said, True)

service = restored(released, "data8")
old_lines = service.lines()
expect("the lines of the earlier backup", (len(old_lines) >= 50, old_lines), (True, lines[:len(old_lines)]))
service.stop()

service = restored(second, "data9")
soon("the version after a restore", lambda: service.status()["node_version"], 2)
service.ask("put 7")
expect("the restored lines", service.lines()[:-2], old_lines)
expect("the rules after a restore", rules(service.lines()), ["old", "migrated", "new"])
service.stop()
print(f"holds: the {machine} goes from commit b6e482b to a version 2 under {len(cluster.answers)} writes")
