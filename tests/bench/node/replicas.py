"""Three processes of a measured program on loopback, and their orders (see load.hpp)."""
import contextlib
import ctypes
import json
import os
import random
import select
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, TypeVar

from programs import OUT, progress

Command = Sequence[str | Path]
T = TypeVar("T")
ATTEMPTS = 3


class Failure(Exception):
    """A run has no result."""


class Disturbed(Failure):
    """The cause need not be a defect of the node. The host may have stalled, or Canonical's raft has failed."""


def repeat_if_disturbed(measure: Callable[[], T]) -> T:
    """A failure of every attempt counts as a defect."""
    for _ in range(ATTEMPTS - 1):
        try:
            return measure()
        except Disturbed as failure:
            progress(f"This run is repeated: {failure}")
    return measure()


@dataclass(frozen=True)
class Load:
    kind: str
    outstanding: int
    size: int
    round_trip_ms: int = 0


class Replica:
    def __init__(self, process: "subprocess.Popen[bytes]", timeout: float, is_peer: bool = False) -> None:
        self.process = process
        self.timeout = timeout
        self.failure = Disturbed if is_peer else Failure  # For a process that ends or hangs.

    def ask(self, order: str) -> Any:
        self.send(order)
        return self.response_to(order)

    def send(self, order: str) -> None:
        assert self.process.stdin
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.write(order.encode() + b"\n")

    def response_to(self, order: str) -> Any:
        assert self.process.stdout
        if not select.select([self.process.stdout], [], [], self.timeout)[0]:
            raise self.failure(f"no response to '{order}' in {self.timeout:.0f} s")
        line = self.process.stdout.readline()
        if not line:
            raise self.failure(f"a replica ended during '{order}'")
        return json.loads(line)

    def run(self, load: Load, seconds: float = 1e6, commands: int = 2**62) -> dict[str, float]:
        result: dict[str, float] = self.ask(f"load {load.kind} {load.outstanding} {load.size} {seconds} {commands}")
        if result["errors"]:
            raise Disturbed(f"{result['errors']} requests failed")
        return result

    def stop(self) -> None:
        assert self.process.stdin
        self.process.stdin.close()
        try:
            self.process.wait(self.timeout)
        except subprocess.TimeoutExpired as error:
            raise Failure("a replica did not stop") from error

    def processor_seconds(self) -> float:
        self.require_running()
        clock = ctypes.c_int()
        ctypes.CDLL(None).clock_getcpuclockid(self.process.pid, ctypes.byref(clock))
        return time.clock_gettime(clock.value)

    def peak_mib(self) -> float:
        self.require_running()
        status = Path(f"/proc/{self.process.pid}/status").read_text()
        return int(status.split("VmHWM:")[1].split()[0]) / 1024

    def forget_peak(self) -> None:
        Path(f"/proc/{self.process.pid}/clear_refs").write_text("5")

    def require_running(self) -> None:
        if self.process.poll() is not None:
            raise self.failure(f"a replica ended with status {self.process.returncode}")


def own_host() -> str:
    """An address on loopback that no other run has."""
    pid = os.getpid()
    return f"127.{128 + (pid >> 16)}.{pid >> 8 & 255}.{pid & 255}"


def random_host() -> str:
    """One of eight million addresses on loopback, so that a run can have several clusters with the same ports."""
    return f"127.{random.randrange(1, 128)}.{random.randrange(256)}.{random.randrange(1, 255)}"


def leader_first(replicas: list[Replica]) -> list[Replica]:
    deadline = time.monotonic() + replicas[0].timeout
    while time.monotonic() < deadline:
        for replica in replicas:
            if replica.ask("leads"):
                return [replica, *(other for other in replicas if other is not replica)]
        time.sleep(0.1)
    raise Failure("no leader was elected")


@contextlib.contextmanager
def cluster(program: Command, more: str, timeout: float, relay: Path | None = None,
            round_trip_ms: int = 0, is_peer: bool = False) -> Iterator[list[Replica]]:
    """Yields the replicas of a new cluster, the leader first. Each order must end within `timeout` seconds."""
    host = random_host()
    bind = random_host() if round_trip_ms else host
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with contextlib.ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=OUT)))
        log = stack.enter_context((directory / "log").open("a"))

        def start(*command: str | Path) -> "subprocess.Popen[bytes]":
            process = stack.enter_context(
                subprocess.Popen(command, bufsize=0, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log))
            stack.callback(process.kill)
            return process

        if relay and round_trip_ms:
            start(relay, host, bind, str(round_trip_ms))
        replicas = []
        for name in "123":
            (directory / name).mkdir()
            replicas.append(Replica(start(*program, name, directory / name, host, bind, more), timeout, is_peer))
        try:
            yield leader_first(replicas)
        except Failure as failure:
            last_lines = (directory / "log").read_text(errors="replace").splitlines()[-10:]
            has_crashed = not is_peer and any(replica.process.poll() for replica in replicas)
            raise (Failure if has_crashed else type(failure))("\n    ".join([str(failure), *last_lines])) from failure
