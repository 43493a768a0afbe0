#!/usr/bin/env python3
"""Checks that each folder of the node and of kv_server includes only itself and the folders before it."""
import re
import sys
from collections.abc import Iterator
from pathlib import Path

EXAMPLES = Path(__file__).resolve().parents[2] / "examples"
NODE, KV = EXAMPLES / "node/little_raft/node", EXAMPLES / "kv"
PARTS = [NODE / name for name in "util codec storage transport cluster operations".split()]
STACKS = {
    NODE: PARTS + [NODE / "api", NODE / "engine", NODE / "testing"],
    KV: PARTS + [KV / name for name in "base store lua machine legacy net config server".split()],
}
BELOW_ALL = {EXAMPLES.parent / "little_raft.hpp", EXAMPLES / "node/little_raft_node/sessions.hpp",
             EXAMPLES.parent / "tests/testing/random.hpp", EXAMPLES.parent / "tests/testing/list_shrinker.hpp"}


def includes_of(header: Path) -> Iterator[Path]:
    """Those of this project."""
    for name in re.findall(r'^\s*#\s*include\s*["<](.+?)[">]', header.read_text(), re.M):
        places = [folder / name for folder in (header.parent, EXAMPLES / "node", EXAMPLES.parent)]
        yield from [place.resolve() for place in places if place.is_file()][:1]


def layer_of(header: Path) -> Path:
    """The groups of the engine are folders within its layer."""
    return NODE / "engine" if header.is_relative_to(NODE / "engine") else header.parent


def mistakes_in(root: Path, layers: list[Path]) -> Iterator[str]:
    for header in sorted(root.rglob("*.hpp")):
        if layer_of(header) not in layers:
            yield f"{header} is in no layer"
            continue
        allowed = layers[: layers.index(layer_of(header)) + 1]
        for included in includes_of(header):
            if layer_of(included) not in allowed and included not in BELOW_ALL:
                yield f"{header} includes {included}, which is in no lower layer"


if __name__ == "__main__":
    sys.exit("\n".join(line for root, layers in STACKS.items() for line in mistakes_in(root, layers)) or None)
