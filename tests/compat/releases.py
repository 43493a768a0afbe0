"""The cluster versions that the tests expect."""
from typing import NamedTuple


class Versions(NamedTuple):
    node: int
    kv: int


MINIMUM = Versions(node=5, kv=3)  # The present code raises older clusters to these.
RELEASED = Versions(node=6, kv=3)  # The highest of the last release, which the file last_release names.
LATEST = Versions(node=7, kv=3)
