#!/usr/bin/env python3
"""Checks that each layer of the node, of its engine and of kv_server includes only itself and the layers before it."""
import re
import sys
from collections.abc import Iterator
from pathlib import Path

EXAMPLES = Path(__file__).resolve().parents[2] / "examples"
NODE, KV = EXAMPLES / "node/little_raft/node", EXAMPLES / "kv"
PARTS = [NODE / name for name in "util domain codec storage transport cluster operations".split()]
# The layer "." has the remaining files of the folder.
ENGINE = [NODE / "engine" / name for name in """calls/time_slice.hpp state snapshots state_keeper.hpp peer_messages.hpp
          engine_context.hpp calls checks versions machine.hpp setup.hpp . offline.hpp loop.hpp engine_impl.hpp""".split()]
TESTING = [NODE / "testing" / name
           for name in "common subject environment schedules world steps machine_checks records test_cluster .".split()]
STACKS = {
    NODE: PARTS + [NODE / "api", NODE / "adapters", *ENGINE, NODE / "service", *TESTING],
    KV: PARTS + [KV / name for name in "base store lua machine legacy net config server".split()],
}
BELOW_ALL = {EXAMPLES.parent / "little_raft.hpp", EXAMPLES / "node/little_raft_node/sessions.hpp",
             *(EXAMPLES.parent / f"tests/testing/{name}.hpp" for name in ("alternatives", "list_shrinker", "random"))}


def includes_of(header: Path) -> Iterator[Path]:
    """Those of this project."""
    for name in re.findall(r'^\s*#\s*include\s*["<](.+?)[">]', header.read_text(), re.M):
        places = [folder / name for folder in (header.parent, EXAMPLES / "node", EXAMPLES.parent)]
        yield from [place.resolve() for place in places if place.is_file()][:1]


def layer_of(header: Path) -> Path:
    if header.parent == NODE / "testing/laws":  # The world owns the laws that inspect it.
        return NODE / "testing/world"
    return header if header in ENGINE else header.parent


def mistakes_in(root: Path, layers: list[Path]) -> Iterator[str]:
    for header in sorted(root.rglob("*.hpp")):
        if layer_of(header) not in layers:
            yield f"{header} is in no layer"
            continue
        allowed = layers[: layers.index(layer_of(header)) + 1]
        for included in includes_of(header):
            if included not in BELOW_ALL and layer_of(included) not in allowed:
                yield f"{header} includes {included}, which is in no lower layer"


if __name__ == "__main__":
    sys.exit("\n".join(line for root, layers in STACKS.items() for line in mistakes_in(root, layers)) or None)
