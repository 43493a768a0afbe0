"""Replicas of ledger.cpp, and raw connections to them. A script's arguments are the name of a test and the program."""
import contextlib
import http.client
import json
import os
import pathlib
import re
import resource
import signal
import socket
import subprocess
import sys
import time

import harness
from harness import Process, reserve_network, scratch_directory, wait_until

HOST = f"{reserve_network()}.1"
PROGRAM = [sys.argv[2], "--dir", "data", "--id", "1", "--members", f"1={HOST}:7000", "--host", HOST, "--http", f"{HOST}:8080"]
REPLICAS = (1, 2, 3)
started = []


def with_patience(flags):
    """A slow host must not reach a timeout that the test has not chosen."""
    return [*flags, *(word for flag in ("--timeout", "--client-timeout") if flag not in flags for word in (flag, "600000"))]


def start(*flags, **options):
    started.append(Process([*PROGRAM, *with_patience(flags)], stderr=open("ledger.log", "w"), **options))
    wait_until(lambda: "clients are served" in pathlib.Path("ledger.log").read_text(), "it listens")
    wait_until(lambda: subprocess.run([*PROGRAM, "--admin", "status"], capture_output=True).returncode == 0, "it is ready")
    return started[-1]


def wait_until_ready(at):
    wait_until(lambda: "clients are served" in pathlib.Path(f"ledger{at}.log").read_text(), "it listens")
    wait_until(lambda: metrics(at)["ready"], "it is ready")


def start_three(*flags):
    members = [f"{at}={HOST}:{6999 + at}" for at in REPLICAS]
    for at in REPLICAS:
        started.append(Process([PROGRAM[0], "--dir", f"data{at}", "--id", str(at), "--members", *members, "--host", HOST,
                                "--port", str(7999 + at), "--http", f"{HOST}:{8079 + at}", "--election-timeout", "2000",
                                *with_patience(flags)], stderr=open(f"ledger{at}.log", "w")))
    for at in REPLICAS:
        wait_until_ready(at)
    return dict(zip(REPLICAS, started[-3:]))


def restart(process, command):
    """Returns the new process of one of three replicas, once it is ready."""
    at = int(command[command.index("--id") + 1])
    process.terminate()
    assert process.wait(harness.TIMEOUT) == 0
    started.append(Process(command, stderr=open(f"ledger{at}.log", "w")))
    wait_until_ready(at)
    return started[-1]


def stop_all():
    for process in started:
        process.terminate()
    while started:
        assert started.pop().wait(harness.TIMEOUT) == 0  # Sanitizers report by this status.


@contextlib.contextmanager
def frozen(processes):
    for process in processes:
        process.send_signal(signal.SIGSTOP)
        os.waitpid(process.pid, os.WUNTRACED)
    try:
        yield
    finally:
        for process in processes:
            process.send_signal(signal.SIGCONT)


def message(line, body="", *fields):
    body = body if isinstance(body, str) else json.dumps(body)
    length = [f"Content-Length: {len(body)}"] if body else []
    return "\r\n".join([f"{line} HTTP/1.1", "Host: localhost", *length, *fields, "", body])


class Link:
    def __init__(self, text="", at=1, is_narrow=False):
        self.socket = socket.socket()
        if is_narrow:  # Otherwise the kernel takes megabytes for a client on loopback that does not read.
            self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1400)
        self.socket.settimeout(harness.TIMEOUT)
        self.socket.connect((HOST, 7999 + at))
        self.input = self.socket.makefile("rb")
        self.send(text)

    def send(self, text):
        self.sent, self.sent_at = text, time.monotonic()
        self.socket.sendall(text.encode("latin-1"))
        return self

    def response(self, has_body=True):
        if not (line := self.input.readline()):
            raise ConnectionError("the connection has ended without a response")
        status = int(line.split()[1])
        self.fields = http.client.parse_headers(self.input)
        size = int(self.fields.get("Content-Length", 0)) * has_body
        return status, json.loads(self.input.read(size)) if size else None

    def outcome_or_retry(self, has_body):
        """Returns a final response, or sends the last text again, as the guide tells clients."""
        status, body = self.response(has_body)
        may_retry = status == 503 or status == 504 and re.search("(?i)idempotency-key|client-id", self.sent)
        if not may_retry or self.fields["Connection"] == "close" or body and body["reason"] == "stopping":
            return status, body
        self.send(self.sent)
        return None

    def outcome(self):
        return outcomes([self])[0]

    def seconds(self):
        return time.monotonic() - self.sent_at

    def has_ended(self):
        return self.input.read() == b""

    def close(self):
        self.input.close()
        self.socket.close()


def outcomes(links, has_body=True):
    final = {}

    def has_progress():
        before = len(final)
        for link in links:
            if link not in final and (response := link.outcome_or_retry(has_body)):
                final[link] = response
        return len(final) > before

    while len(final) < len(links):
        wait_until(has_progress, "a further request is served")
    return [final[link] for link in links]


def ask(*parts, at=1):
    return Link(message(*parts), at).outcome()


def metrics(at=1):
    connection = http.client.HTTPConnection(HOST, 8079 + at, timeout=harness.TIMEOUT)
    connection.request("GET", "/metrics")
    text = connection.getresponse().read().decode()
    return {name: float(value) for name, value in re.findall(r"^(?:little_raft_)?(\w.*) (\S+)$", text, re.MULTILINE)}


def main(names):
    resource.setrlimit(resource.RLIMIT_NOFILE, 2 * resource.getrlimit(resource.RLIMIT_NOFILE)[1:])
    with scratch_directory():
        names[f"test_{sys.argv[1]}"]()
        stop_all()
