#!/usr/bin/env python3
"""Checks that each layer of the test kit, of the node and of kv_server includes only itself and the layers before it."""
import re
import sys
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
KIT, NODE, KV = ROOT / "tests/testing/little_raft_testing", ROOT / "examples/node/little_raft/node", ROOT / "examples/kv"
INCLUDE_PATH = [ROOT / "examples/node", ROOT / "examples/addons", KIT.parent, ROOT]


def stack(directory: Path, names: str) -> list[Path]:
    """Lowest first. A layer is a directory or a single file, and the layer "." has the remaining files of `directory`."""
    return [directory / name for name in names.split()]


CLUSTER = stack(NODE / "cluster", "environment.hpp loop_signals.hpp outcome.hpp health membership snapshots leadership .")
PARTS = stack(NODE, "util domain codec storage transport") + CLUSTER + stack(NODE, "operations")
ENGINE = stack(NODE / "engine", """calls/time_slice.hpp state snapshots state_keeper.hpp peer_messages.hpp engine_context.hpp
                                   calls checks versions machine.hpp setup.hpp admin . loop.hpp host""")
TESTING = stack(NODE / "testing", "common subject environment schedules world steps machine_checks records test_cluster .")
KIT_FOR_NODE = stack(KIT, "util values")
STACKS = {
    KIT: KIT_FOR_NODE + stack(KIT, "model components invariants simulator report search handler ."),
    NODE: PARTS + stack(NODE, "api adapters") + ENGINE + stack(NODE, "service") + KIT_FOR_NODE + TESTING,
    KV: PARTS + stack(KV, "base store lua machine legacy net config server"),
}
BELOW_ALL = {ROOT / "little_raft.hpp", *(ROOT / f"examples/addons/little_raft_{name}.hpp" for name in ("names", "sessions"))}


def includes_of(header: Path) -> Iterator[Path]:
    """Those of this project."""
    for name in re.findall(r'^\s*#\s*include\s*["<](.+?)[">]', header.read_text(), re.M):
        places = [folder / name for folder in (header.parent, *INCLUDE_PATH)]
        yield from [place.resolve() for place in places if place.is_file()][:1]


def layer_of(header: Path) -> Path:
    if header.parent == NODE / "testing/laws":  # The world owns the laws that inspect it.
        return NODE / "testing/world"
    return header if header in CLUSTER + ENGINE else header.parent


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
