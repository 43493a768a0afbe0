"""The highest cluster versions and the log format of each release, by its commit."""
from typing import NamedTuple


class Formats(NamedTuple):
    node: int
    kv: int
    log: str


RELEASES = {
    "b6e482b": Formats(node=3, kv=2, log="little_raft log 1"),
    "5d483cbf": Formats(node=4, kv=3, log="little_raft log 2"),
    "d482a2f5": Formats(node=5, kv=3, log="little_raft log 2"),
    "5abe8a9c": Formats(node=5, kv=3, log="little_raft log 2"),
    "2e70b164": Formats(node=5, kv=3, log="little_raft log 2"),
}
LATEST = Formats(node=5, kv=3, log="little_raft log 2")
VERSION_WITH_SEQUENCE_NUMBERS = 5
