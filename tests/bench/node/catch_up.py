"""The part of `large` in which absent and new replicas catch up, while clients overwrite the database."""
import time

from large_cluster import DATABASE_ENTRY_BYTES, TIMEOUT, Cluster, Table, fill
from link import Link
from replicas import Failure, leader_first

WRITTEN_A_SECOND = 5e6
FAST_LINK, SLOW_LINK = 1e9 / 8, 100e6 / 8
SENT_PER_WRITTEN_MAX = 1.3
# The formula of node_operations.md, for a leader that sends a snapshot to one replica.
LEADER_MIB_MAX = 6 * 64 + 32 + 32


class CatchUpRun:
    def __init__(self, cluster: Cluster, table: Table) -> None:
        self.cluster, self.table = cluster, table
        self.links = {number: Link(cluster.address(number), cluster.address(10 + number), SLOW_LINK if number == 4 else FAST_LINK)
                      for number in (1, 2, 3, 4)}
        for link in self.links.values():
            cluster.callback(link.close)

    def start(self, number: int, *arguments: str) -> None:
        self.cluster.start(number, "--bind", self.links[number].bind, *arguments)

    def leader(self) -> int:
        first = leader_first(list(self.cluster.replicas.values()))[0]
        return next(number for number, replica in self.cluster.replicas.items() if replica is first)

    def progress(self, name: str) -> list[int]:
        return [progress[name] for progress in self.cluster.ask_all("progress")]

    def write_on(self, number: int) -> None:
        self.cluster.ask_all("pause")
        self.cluster.ask_all("report")
        self.cluster.replicas[number].ask(f"overwrite {WRITTEN_A_SECOND / DATABASE_ENTRY_BYTES}")

    def await_level(self) -> None:
        deadline = time.monotonic() + TIMEOUT
        while time.monotonic() < deadline:
            committed = max(self.progress("committed"))
            time.sleep(0.2)
            if min(self.progress("applied")) >= committed:
                return
        raise Failure("a replica does not catch up")

    def show_failures(self) -> None:
        self.table.row_of_incidents("failed requests", sum(report["errors"] for report in self.cluster.ask_all("report")))

    def absence(self, title: str, number: int, seconds: int) -> None:
        print(title, flush=True)
        self.write_on(number % 3 + 1)
        left, passed = time.monotonic(), self.links[number].bytes_passed
        self.cluster.replicas.pop(number).stop()
        transfers = sum(self.progress("transfers"))
        time.sleep(seconds)
        self.table.row("largest kept log, MB", max(self.progress("kept_bytes")) / 1e6)
        back = time.monotonic()
        self.start(number)
        self.await_level()
        level = time.monotonic()
        self.table.row("seconds until it is level", level - back)
        self.table.row("bytes sent for each byte written",
                       (self.links[number].bytes_passed - passed) / ((level - left) * WRITTEN_A_SECOND), SENT_PER_WRITTEN_MAX)
        self.table.row("snapshots sent", sum(self.progress("transfers")) - transfers, 0)
        self.show_failures()

    def addition(self) -> None:
        print("A fourth replica is added on a link of 100 Mbit/s", flush=True)
        self.write_on(self.leader())
        leader = self.cluster.replicas[self.leader()]
        leader.forget_peak()
        began, transfers = time.monotonic(), sum(self.progress("transfers"))
        self.start(4, "--join", "--address", self.cluster.address(4))
        if (outcome := leader.ask(f"admin add 4 {self.cluster.address(4)}")) != "ok":
            raise Failure(outcome)
        self.await_level()
        self.table.row("seconds until it is level", time.monotonic() - began)
        self.table.row("snapshots sent", sum(self.progress("transfers")) - transfers, 1)
        self.table.row("peak memory of the leader, with RocksDB, MiB", leader.peak_mib(), LEADER_MIB_MAX)
        self.show_failures()


def measure_catch_up(cluster: Cluster, table: Table) -> None:
    run = CatchUpRun(cluster, table)
    for number in 1, 2, 3:
        run.start(number, "--members", *(f"{member}={cluster.address(member)}" for member in (1, 2, 3)))
    fill(cluster, table)
    for seconds in 10, 60:
        run.absence(f"A follower is away for {seconds} s", run.leader() % 3 + 1, seconds)
    for number in 1, 2, 3:
        run.absence(f"A rolling restart: replica {number} is away for 15 s", number, 15)
    run.addition()
    cluster.ask_all("pause")
    table.row("different states", len(set(cluster.ask_all("sample"))), 1)
