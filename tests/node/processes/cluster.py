"""Replicas of service.cpp as processes, on addresses of loopback that belong to this test."""
import contextlib
import itertools
import json
import os
import pathlib
import queue
import re
import shutil
import socket
import subprocess
import threading
import time

from harness import PORT, TIMEOUT, Process, beside, reserve_network, wait_until

SERVICE, BROKEN_DISK = os.environ["NODE_SERVICE"], os.environ["BROKEN_DISK"]
NEVER = "600000"  # An election timeout that no test reaches.


def admin(directory, *words, status=0, **options):
    """With a status of None, any is fine."""
    ran = subprocess.run([SERVICE, "--dir", directory, "--admin", *map(str, words)], capture_output=True, text=True,
                         timeout=TIMEOUT, **options)
    assert status in (None, ran.returncode), f"{words} ended with {ran.returncode}:\n{ran.stdout}{ran.stderr}"
    return ran


def status_of(i):
    """While the loop is stalled, this is an earlier status, as are the metrics. So wait for a change."""
    return json.loads(admin(f"data{i}", "status", "--json", status=None).stdout)


class Replica:
    def __init__(self, arguments, environment=None):
        self.process = Process([SERVICE, *arguments], bufsize=-1, stderr=subprocess.PIPE,
                               env={**os.environ, **(environment or {})})
        self.log, self.waiting, self.tags, self.gone = "", {}, itertools.count(), False
        self.lock = threading.Lock()
        self.readers = [beside(self.read_answers), beside(self.read_log)]

    def read_answers(self):
        for line in self.process.stdout:
            if line.endswith(b"\n"):
                tag, _, answer = line.decode().strip().partition(" ")
                self.waiting.pop(tag).put(answer)
        with self.lock:
            self.gone = True
            for box in self.waiting.values():
                box.put("error maybe: the process ended")

    def read_log(self):
        for line in self.process.stderr:
            self.log += line.decode()

    def ask(self, line):
        with self.lock:
            if self.gone or self.process.stdin.closed:
                return "error no: there is no process"
            tag = str(next(self.tags))
            box = self.waiting[tag] = queue.SimpleQueue()
            with contextlib.suppress(BrokenPipeError):
                self.process.write_line(f"{tag} {line}")
        return box.get(timeout=2 * TIMEOUT)

    def insist(self, line):
        """For what may be repeated. An append gets a long timeout, because a repetition could add its word twice."""
        line = re.sub("^append ", "append-patiently ", line)
        return wait_until(lambda: [a for a in [self.ask(line)] if not a.startswith("error")], f"'{line}' works")[0]

    def status(self, name):
        return re.search(f"{name} ([^,]*)", self.ask("status"))[1]

    def says(self, text):
        wait_until(lambda: text in self.log, f"the log says '{text}'")

    def exit_status(self):
        with self.lock:
            self.process.stdin.close()
        status = self.process.wait(TIMEOUT)
        for reader in self.readers:
            reader.join()
        return status

    def kill(self):
        self.process.kill()
        assert self.exit_status() == -9, "it had ended by itself"

    def stop(self):
        """SIGTERM, once the program is in Node::wait."""
        with self.lock:
            self.process.stdin.close()
        status = pathlib.Path(f"/proc/{self.process.pid}/status")
        wait_until(lambda: int(re.search(r"SigCgt:\s*(\w+)", status.read_text())[1], 16) >> 14 & 1, "it takes SIGTERM")
        self.process.terminate()
        assert self.exit_status() == 0


class Cluster(dict):
    """The latest process of each id. The data are in the current directory."""

    def __init__(self):
        self.network = reserve_network()
        self.all, self.broken_disks, self.proxied = [], False, False
        self.broken_directory = None  # An absolute path, whose disk breaks instead of the data directory's.
        self.cut, self.overheard = set(), bytearray()
        self.forgotten_before = 0  # Older connections stay open, and nothing passes on them.
        self.election_timeout, self.timeout, self.change_timeout = "300", "1500", "3000"
        self.trust = ["--secret-file", "secret"]
        pathlib.Path("secret").write_text("the secret of this test\n")

    def be_patient(self):
        """For a test in which no call is meant to time out. It applies to replicas that start later."""
        self.timeout = self.change_timeout = "20000"

    def address(self, number):
        return f"{self.network}.{number}:{PORT}"

    def members(self, ids=(1, 2, 3)):
        return ["--members", *(f"{i}={self.address(i)}" for i in ids)]

    def start(self, i, how=None, directory=None):
        directory = os.path.abspath(directory or f"data{i}")
        arguments = ["--id", str(i), "--dir", directory, *self.trust, "--snapshot-every", "30", "--timeout", self.timeout,
                     "--change-timeout", self.change_timeout, "--election-timeout", self.election_timeout,
                     *(self.members() if how is None else how)]
        if self.proxied:
            arguments += ["--bind", f"{self.network}.{100 + i}"]
        os.makedirs(f"control{i}", exist_ok=True)
        disk = {"LD_PRELOAD": BROKEN_DISK, "KV_BROKEN_DISK": self.broken_directory or directory,
                "KV_BROKEN_DISK_CONTROL": f"control{i}"}
        self[i] = Replica(arguments, disk if self.broken_disks else None)
        self.all.append(self[i])
        return self[i]

    def start_all(self, how=None):
        for i in 1, 2, 3:
            self.start(i, how)
        for i in 1, 2, 3:
            self[i].insist("length")

    def start_with_one_candidate(self):
        """Only replica 1 starts an election, however slow the machine is. Returns that replica."""
        self.election_timeout = NEVER
        for i in 2, 3:
            self.start(i)
        self.election_timeout = "1000"
        leader = self.start(1)
        self.election_timeout = NEVER
        return leader

    def discard(self):
        """Ends all processes, and removes their data."""
        for replica in self.all:
            replica.process.kill()
            replica.exit_status()
        self.clear()
        for directory in filter(pathlib.Path.is_dir, list(pathlib.Path().iterdir())):
            shutil.rmtree(directory)

    def await_acknowledgement(self, leader, follower):
        """Until the leader knows that the follower has stored what it has applied. A follower may apply an entry first."""
        applied = int(self[follower].status("applied"))

        def is_acknowledged():
            status = status_of(leader)
            lag = next(member["lag"] for member in status["members"] if member["id"] == follower)
            return lag is not None and status["log_index"] - lag >= applied

        wait_until(is_acknowledged, f"replica {follower} has acknowledged entry {applied}")

    def stop_all(self):
        for replica in self.values():
            replica.stop()

    def join(self, i, by):
        self.start(i, ["--join", "--address", self.address(i)])
        self[by].insist(f"add {i} {self.address(i)}")

    def leader(self):
        return wait_until(lambda: [i for i in self if f"leader {i}," in self[i].ask("status")], "one leads")[0]

    def use_proxies(self):
        """Nothing passes on a connection while (dialer, acceptor) is in `cut`."""
        self.proxied = True
        for i in 1, 2, 3:
            beside(self.proxy, i, socket.create_server((f"{self.network}.{i}", PORT)))

    def proxy(self, to, listener):
        while True:
            near, (host, _) = listener.accept()
            try:
                far = socket.create_connection((f"{self.network}.{100 + to}", PORT))
            except OSError:
                near.close()
                continue
            for source, sink in (near, far), (far, near):
                sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                beside(self.carry, source, sink, (int(host.split(".")[3]) - 100, to))

    def carry(self, source, sink, link):
        began = time.monotonic()
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                while link in self.cut:
                    time.sleep(0.02)
                self.overheard += data
                if began > self.forgotten_before:
                    sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)
