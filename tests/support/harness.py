"""Processes, addresses and waiting, for all tests in Python."""
import contextlib
import os
import pathlib
import select
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any, TypeVar

T = TypeVar("T")
Command = Sequence[str | pathlib.Path]
TIMEOUT = 60  # Seconds. It only bounds how long a broken program makes a test wait.
PORT = 7430

_started: list["Process"] = []
_reservations: list[socket.socket] = []


class WaitedInVain(AssertionError):
    pass


def wait_until(condition: Callable[[], T], what: str) -> T:
    end = time.monotonic() + TIMEOUT
    while not (result := condition()):
        if time.monotonic() >= end:
            raise WaitedInVain(f"waited in vain until {what}")
        time.sleep(0.02)
    return result


def beside(work: Callable[..., object], *arguments: object) -> threading.Thread:
    thread = threading.Thread(target=work, args=arguments, daemon=True)
    thread.start()
    return thread


def try_to_reserve(network: str) -> bool:
    """Keeps other tests away from the loopback addresses NETWORK.*, until this one ends."""
    try:
        _reservations.append(socket.create_server((f"{network}.254", PORT)))
    except OSError:
        return False
    return True


def reserve_network() -> str:
    """The first three numbers of addresses that no other test uses."""
    return next(filter(try_to_reserve, (f"127.92.{number}" for number in range(250))))


class Process(subprocess.Popen[bytes]):
    """A program with pipes for input and output. scratch_directory() ends it, and all that it has started."""

    def __init__(self, command: Command, **options: Any) -> None:
        pipes: dict[str, Any] = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "bufsize": 0}
        super().__init__(command, process_group=0, **(pipes | options))
        _started.append(self)

    def write_line(self, line: str) -> None:
        assert self.stdin
        rest = line.encode() + b"\n"
        while rest:  # A signal can cut a long write short.
            rest = rest[os.write(self.stdin.fileno(), rest):]

    def read_line(self) -> str:
        assert self.stdout and select.select([self.stdout], [], [], 2 * TIMEOUT)[0], "nothing is printed"
        return self.stdout.readline().decode().rstrip()

    def kill_group(self) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.pid, signal.SIGKILL)
        self.wait()


def run(command: Command, **options: Any) -> str:
    """What it prints, errors too. It must succeed, and leaves no process behind."""
    with tempfile.TemporaryFile("w+") as output:
        process = Process(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, **options)
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(5 * TIMEOUT)
        process.kill_group()
        output.seek(0)
        printed = output.read()
    assert process.returncode == 0, f"{command[0]} ended with {process.returncode}\n{printed}"
    return printed


def has_own_mounts(flags: str = "-rm") -> bool:
    """Restarts the script in a namespace where it may mount small disks. Returns False if the system does not allow that."""
    if "OWN_MOUNTS" in os.environ:
        return True
    # A system may grant the namespace, and then refuse to mount in it.
    probe = ["unshare", flags, "mount", "-t", "tmpfs", "tmpfs", tempfile.gettempdir()]
    if subprocess.run(probe, timeout=TIMEOUT).returncode == 0:
        os.execvpe("unshare", ["unshare", flags, sys.executable, *sys.argv], {**os.environ, "OWN_MOUNTS": "1"})
    print("skipped: there are no namespaces of users, to mount a small disk")
    return False


@contextlib.contextmanager
def scratch_directory() -> Iterator[pathlib.Path]:
    """The working directory of a test. After a failure it shows the ends of the files *.log there."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("told to stop"))
    with tempfile.TemporaryDirectory() as name, contextlib.chdir(name):
        home = pathlib.Path(name)
        try:
            yield home
        except BaseException:
            for log in sorted(home.rglob("*.log")):
                print(f"--- {log.relative_to(home)}\n{log.read_text(errors='replace')[-1500:]}")
            raise
        finally:
            for process in _started:
                if process.poll() is None:
                    process.kill_group()
