"""The processes that the tests in this directory run, and their clients. A `program` is the first words of a command."""
import http.client
import json
import pathlib
import socket
import subprocess
import time

from harness import TIMEOUT, Process


def expect(what, found, wanted):
    if found == wanted:
        return
    if isinstance(found, list) and isinstance(wanted, list) and len(wanted) > 5:
        same = next((i for i, pair in enumerate(zip(found, wanted)) if pair[0] != pair[1]), min(len(found), len(wanted)))
        what, found, wanted = f"{what}, after {same} equal items", found[same:], wanted[same:]
    raise AssertionError(f"{what}: {str(found)[:300]}, but should be {str(wanted)[:300]}")


def repeat(find, is_final):
    """Returns the first result that is final, or the last one when the time is up."""
    end = time.monotonic() + TIMEOUT
    while not is_final(found := find()) and time.monotonic() < end:
        time.sleep(0.05)
    return found


def soon(what, find, wanted=True):
    expect(what, repeat(find, lambda found: found == wanted), wanted)


def finish(*command, fails=False):
    """Runs a command that ends by itself, and returns its output. A crash does not count as an expected failure."""
    ended = subprocess.run(list(map(str, command)), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=TIMEOUT)
    said = ended.stdout + ended.stderr
    assert ended.returncode > 0 if fails else ended.returncode == 0, f"{command} ended with {ended.returncode}: {said}"
    return said


def kind(answer):
    """The kind of an error from programs/terminal.hpp, or "done"."""
    return answer.split()[1] if answer.startswith("error ") else "done" if answer[0] in "-0123456789" else answer


class Replica:
    """A process of a node or of kv_server."""

    def __init__(self, program, directory, *options):
        self.name, self.command = str(directory), [*map(str, program), "--dir", str(directory)]
        self.log = pathlib.Path(f"{directory}.log")
        with self.log.open("a") as log:
            self.log_start = log.tell()
            self.process = Process([*self.command, *map(str, options)], stderr=log, bufsize=-1)

    def said(self):
        """What this process has logged."""
        return self.log.read_bytes()[self.log_start:].decode(errors="replace")

    def admin(self, *words):
        """The exit status of --admin, and its JSON."""
        command = [*self.command, "--admin", *map(str, words), "--json"]
        ended = subprocess.run(command, capture_output=True, text=True, timeout=2 * TIMEOUT)
        return ended.returncode, json.loads(ended.stdout)

    def administer(self, *words):
        """Repeats the command until it succeeds."""
        soon(f"the exit status of --admin {words} on {self.name}", lambda: self.admin(*words)[0], 0)

    def status(self):
        return self.admin("status")[1]

    def has_ended(self):
        return self.process.poll() is not None

    def await_ready(self, version):
        """Waits until the replica is ready, at that cluster version or a later one."""
        def is_ready(status):
            return status.get("ready") and status["cluster_version"] >= version
        status = repeat(self.status, lambda status: is_ready(status) or self.has_ended())
        assert is_ready(status), f"{self.name} is not ready at cluster version {version}: {str(status)[:300]}"
        return self

    def stop(self):
        self.process.terminate()
        expect(f"the exit status of {self.name}", self.process.wait(TIMEOUT), 0)

    def kill(self):
        self.process.kill_group()


class LineReplica(Replica):
    """It answers each line of input with a line."""

    def ask(self, line):
        self.process.write_line(line)
        return self.process.read_line()

    def lines(self):
        first, *lines = self.ask("list").split()
        assert first == "lines", f"{self.name} answers {first} {' '.join(lines)}"
        return lines

    def stop(self):
        self.process.stdin.close()
        expect(f"the exit status of {self.name}", self.process.wait(TIMEOUT), 0)


class HttpReplica(Replica):
    def __init__(self, program, directory, host, port, *options):
        super().__init__(program, directory, "--host", host, "--port", port, *options)
        self.address = host, port

    def ask_once(self, request, body=None, headers={}):
        """The request is "METHOD PATH". The status 0 means that there was no response."""
        connection = http.client.HTTPConnection(*self.address, timeout=TIMEOUT)
        try:
            connection.request(*request.split(), None if body is None else json.dumps(body).encode(), headers)
            response = connection.getresponse()
            text = response.read()
            return response.status, json.loads(text) if text else "no body"
        except (OSError, http.client.HTTPException) as error:
            return 0, {"kind": repr(error)}
        finally:
            connection.close()

    def ask(self, *request):
        """Returns the status and the result. For a failure, it returns the status, the kind, the reason and any answer."""
        status, body = repeat(lambda: self.ask_once(*request), lambda response: response[0] not in (0, 503, 504))
        if status < 400 and status != 0:
            return [status, body]
        return [status, body.get("kind"), body.get("reason"), *([body["answer"]] if body.get("kind") == "rejected" else [])]


def read_reply(stream):
    line = stream.readline().decode("latin-1").rstrip("\r\n")
    if not line:
        raise ConnectionError("the connection was closed")
    if line in ("$-1", "*-1"):
        return None
    if line.startswith("*"):
        return [read_reply(stream) for _ in range(int(line[1:]))]
    return stream.read(int(line[1:]) + 2)[:-2].decode("latin-1") if line.startswith("$") else line


class KvReplica(Replica):
    """Commands and replies are text in Latin-1."""
    NOT_DONE, UNKNOWN = ("-CLUSTERDOWN", "-TRYAGAIN"), "-UNKNOWN"

    def __init__(self, program, directory, host, port, *options):
        secret = pathlib.Path("secret")
        if not secret.exists():
            secret.write_text("no secret, but a test's key\n")
        super().__init__(program, directory, "--bind", host, "--secret-file", secret, "--forward-writes",
                         "--election-timeout", 1000, *options)
        self.address = host, port

    def ask_once(self, *commands):
        """Sends the commands on one connection, and returns the last reply."""
        request = "".join(f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words) for words in commands)
        try:
            with socket.create_connection(self.address, TIMEOUT) as connection, connection.makefile("rb") as stream:
                connection.sendall(request.encode("latin-1"))
                return [read_reply(stream) for _ in commands][-1]
        except OSError as error:
            return f"{self.UNKNOWN} {error}"

    def ask(self, *words):
        """Waits for a leader. The command may be applied twice."""
        return repeat(lambda: self.ask_once(words),
                      lambda reply: not str(reply).startswith((*self.NOT_DONE, self.UNKNOWN)) or self.has_ended())
