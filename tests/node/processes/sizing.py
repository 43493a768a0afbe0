#!/usr/bin/env python3
"""The formulas of guide/node_operations.md."""
import pathlib
import re

from harness import wait_until
from room import MIB, main_with_own_mounts, start, volumes

GUIDE = (pathlib.Path(__file__).resolve().parents[3] / "examples/guide/node_operations.md").read_text()


def by_formula(row, snapshot, log_limit):
    formula = re.search(rf"^\| {row}[^|]*\| `(?:(\d) \* S \+ )?(\d) \* L \+ (\d+) MiB`", GUIDE, re.MULTILINE)
    snapshots, logs, rest = (int(number or 0) for number in formula.groups())
    return snapshots * snapshot + logs * log_limit + rest * MIB


def memory(replica, field):
    status = pathlib.Path(f"/proc/{replica.process.pid}/status").read_text()
    return 1024 * int(re.search(rf"{field}:\s*(\d+)", status)[1])


def test_sizing(c):
    state, log_limit = 10 * MIB, 32 * MIB
    with volumes([1], by_formula("disk", state, log_limit)):
        replica = start(c, 1, [1], f"--log-bytes-max={log_limit}")
        for _ in range(100):
            replica.insist("append " + "x" * (state // 100))
        for _ in range(4 * log_limit // 100_000):
            assert replica.ask("pad") == "100"
        peak = memory(replica, "VmHWM")
        assert peak <= state + by_formula("memory", state, log_limit), f"{peak / MIB} MiB"
        assert "little room" not in replica.log
        replica.stop()


def test_memory_of_a_recovered_log_is_returned(c):
    stored, log_limit = 64 * MIB, 4 * MIB
    with volumes([1], by_formula("disk", 0, stored)):
        replica = start(c, 1, [1], f"--log-bytes-max={2 * stored}")
        for _ in range(stored // 100_000):
            replica.insist("pad")
        replica.kill()
        replica = start(c, 1, [1], f"--log-bytes-max={log_limit}")
        replica.insist("pad")
        assert memory(replica, "VmHWM") > stored
        wait_until(lambda: memory(replica, "VmRSS") <= by_formula("memory", 0, log_limit), "the memory is returned")
        replica.stop()


if __name__ == "__main__":
    main_with_own_mounts(globals())
