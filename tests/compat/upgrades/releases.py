"""The highest cluster versions and the log format of each release, by its commit."""
from typing import NamedTuple


class Formats(NamedTuple):
    node: int
    kv: int
    log: str


RELEASES = {
    "0a364e9f": Formats(node=5, kv=3, log="little_raft log 2"),
}
LATEST = Formats(node=5, kv=3, log="little_raft log 2")
VERSION_WITH_SEQUENCE_NUMBERS = 5
