"""kv_run.py COMMAND...: starts the cluster of examples/kv/run, types the commands that it prints, and presses Ctrl-C."""
import pathlib
import signal
import sys

from harness import TIMEOUT, Process, run, wait_until


def check(script: Process) -> None:
    greeting = script.read_line()
    assert greeting.startswith("Three replicas run"), greeting
    write, read, status, transfer = (script.read_line().strip().partition("  ")[0].split() for _ in range(4))
    replicas = script.read_line().removeprefix("Their processes: ").partition(".")[0].split()
    assert len(replicas) == 3
    assert f"replica {transfer[-1]} leads" not in greeting, "a transfer to the leader is refused"
    wait_until(lambda: run(write) == "OK\n", "the write is acknowledged")
    wait_until(lambda: run(read) == f"{write[-1]}\n", "another replica has the value")
    assert "leader" in run(status)
    wait_until(lambda: run(transfer).startswith("OK"), "the chosen replica leads")
    script.send_signal(signal.SIGINT)
    assert script.wait(TIMEOUT) == 130
    assert not any(pathlib.Path("/proc", replica).exists() for replica in replicas)


def main() -> None:
    signal.signal(signal.SIGINT, signal.default_int_handler)  # A job in the background would pass on an ignored SIGINT.
    script = Process(sys.argv[1:])
    try:
        check(script)
    finally:
        script.kill_group()


if __name__ == "__main__":
    main()
