"""One replica of ledger.cpp, and raw connections to it. A script's arguments are the name of a test and the program."""
import http.client
import json
import pathlib
import re
import resource
import socket
import subprocess
import sys

from harness import TIMEOUT, Process, reserve_network, scratch_directory, wait_until

HOST = f"{reserve_network()}.1"
PROGRAM = [sys.argv[2], "--dir", "data", "--id", "1", "--members", f"1={HOST}:7000", "--host", HOST, "--http", f"{HOST}:8080"]
started = []


def start(*flags, **options):
    started.append(Process([*PROGRAM, *flags], stderr=open("ledger.log", "w"), **options))
    wait_until(lambda: "clients are served" in pathlib.Path("ledger.log").read_text(), "it listens")
    wait_until(lambda: subprocess.run([*PROGRAM, "--admin", "status"], capture_output=True).returncode == 0, "it is ready")
    return started[-1]


def message(line, body="", *fields):
    body = body if isinstance(body, str) else json.dumps(body)
    length = [f"Content-Length: {len(body)}"] if body else []
    return "\r\n".join([f"{line} HTTP/1.1", "Host: ledger", *length, *fields, "", body])


class Link:
    def __init__(self, text=""):
        self.socket = socket.create_connection((HOST, 8000), TIMEOUT)
        self.input = self.socket.makefile("rb")
        self.send(text)

    def send(self, text):
        self.socket.sendall(text.encode("latin-1"))
        return self

    def response(self, has_body=True):
        status = int(self.input.readline().split()[1])
        self.fields = http.client.parse_headers(self.input)
        size = int(self.fields.get("Content-Length", 0)) * has_body
        return status, json.loads(self.input.read(size)) if size else None

    def has_ended(self):
        return self.input.read() == b""

    def close(self):
        self.input.close()
        self.socket.close()


def ask(*parts):
    return Link(message(*parts)).response()


def metrics():
    connection = http.client.HTTPConnection(HOST, 8080, timeout=TIMEOUT)
    connection.request("GET", "/metrics")
    text = connection.getresponse().read().decode()
    return {name: float(value) for name, value in re.findall(r"^(?:little_raft_)?(\w.*) (\S+)$", text, re.MULTILINE)}


def main(names):
    resource.setrlimit(resource.RLIMIT_NOFILE, 2 * resource.getrlimit(resource.RLIMIT_NOFILE)[1:])
    with scratch_directory():
        names[f"test_{sys.argv[1]}"]()
        for process in started:
            process.terminate()
            assert process.wait(TIMEOUT) == 0  # Sanitizers report by this status.
