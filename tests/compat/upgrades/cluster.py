"""Three replicas that begin with the program of an earlier release. Each replica that runs takes writes with keys. If the release
has sequence numbers, every second write has a sequence number instead."""
import itertools
import pathlib
import threading
import time

from releases import VERSION_WITH_SEQUENCE_NUMBERS
from service import Service, expect, finish, kind, soon

REPLICAS = (1, 2, 3)
COMMON = ("--secret-file", "secret", "--snapshot-every", 20, "--log-bytes-max", 4000)  # So the log is cut soon.


class Cluster:
    def __init__(self, formats, released, machine, host):
        self.has_sequence_numbers = formats.node >= VERSION_WITH_SEQUENCE_NUMBERS
        self.last_request_of_client = {}
        self.machine, self.host = machine, host
        self.running, self.answers, self.numbers = {}, {}, itertools.count(1)
        self.locks = {replica: threading.Lock() for replica in REPLICAS}
        pathlib.Path("secret").write_text("no secret, but a test's key\n")
        for replica in REPLICAS:
            finish(released, "--machine", machine, "--id", replica, "--dir", f"data{replica}", "--init", "--members",
                   *(f"{each}={self.address(each)}" for each in REPLICAS))
            self.running[replica] = self.start(replica, released)
        for replica in REPLICAS:
            self.running[replica].await_ready()
        soon("the cluster versions of the release", lambda: self.statuses("cluster_version"), [formats.node] * 3)
        for replica in REPLICAS:
            threading.Thread(target=self.write, args=[replica], daemon=True).start()
        self.await_writes(50)

    def address(self, replica):
        return f"{self.host}:{15260 + replica}"

    def write(self, replica):
        sequences, takes_sequence = itertools.count(1), itertools.cycle([False, self.has_sequence_numbers])
        while True:
            with self.locks[replica]:
                if replica in self.running:
                    n = next(self.numbers)
                    request = f"put {n} key{n}"
                    if next(takes_sequence):
                        request = f"put {n} client{replica} {next(sequences)}"
                        self.last_request_of_client[replica] = n, request
                    self.answers[n] = self.running[replica].ask(request)
            time.sleep(0.03)

    def ask(self, replica, line):
        with self.locks[replica]:
            return self.running[replica].ask(line)

    def await_writes(self, count):
        wanted = len(self.answers) + count
        soon("writes go on", lambda: len(self.answers) >= wanted)
        expect("writes that failed", [said for said in list(self.answers.values()) if kind(said) != "done"], [])

    def start(self, replica, program, *options):
        return Service(program, self.machine, f"data{replica}", "--id", replica, *COMMON, *options)

    def take_down(self, replica, end):
        with self.locks[replica]:
            end(self.running.pop(replica))

    def bring_up(self, replica, program, *options):
        service = self.start(replica, program, *options).await_ready()
        if replica in self.last_request_of_client:  # That client has paused while its replica was down.
            n, request = self.last_request_of_client[replica]
            expect(f"a retry with a sequence number on replica {replica}", service.ask(request), self.answers[n])
        self.running[replica] = service
        again = self.ask(replica, "put 1 key1")
        if self.machine == "journal" or kind(again) != "unknown":
            expect(f"a retry on replica {replica}", again, self.answers[1])

    def replace(self, replica, program, end, *options):
        """The others cut their logs meanwhile, so the replica usually needs a snapshot."""
        self.take_down(replica, end)
        self.await_writes(60)
        self.bring_up(replica, program, *options)

    def statuses(self, field):
        return [service.status()[field] for service in self.running.values()]

    def check_lines(self, of_no_command):
        """Ends the load, and returns the lines. Those that contain `of_no_command` were not an answer."""
        for lock in self.locks.values():
            lock.acquire()
        self.await_writes(0)
        lines = self.running[1].lines()
        expect("the lines", [line for line in lines if of_no_command not in line],
               sorted(self.answers.values(), key=lambda line: int(line.split("/")[2])))
        for replica, service in self.running.items():
            expect(f"the lines of replica {replica}", service.lines(), lines)
        soon("verify()", lambda: self.running[2].admin("verify")[0], 0)
        expect("divergences", self.statuses("diverged_from"), [[], [], []])
        return lines

    def backup(self, replica, file):
        soon("a backup", lambda: self.running[replica].admin("backup", file)[0], 0)

    def stop(self):
        for service in self.running.values():
            service.stop()

    def restore(self, program, file, directory, status=0):
        """Returns what --restore has printed."""
        return finish(program, "--machine", self.machine, "--id", 9, "--dir", directory, "--address", self.address(9),
                      "--restore", file, status=status)
