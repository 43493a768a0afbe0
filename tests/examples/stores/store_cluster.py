"""Three replicas of an example store as processes, under a steady load of writes."""
import collections
import contextlib
import itertools
import random
import threading
import time

from harness import PORT, Process, beside, reserve_network, wait_until

IDS = 1, 2, 3


class Cluster:
    """A client on each replica appends words that are all different. So a lost or repeated command shows."""

    def __init__(self, program):
        self.program = program
        network = reserve_network()
        self.members = [f"{i}={network}.{i}:{PORT}" for i in IDS]
        self.processes, self.locks = {}, {i: threading.Lock() for i in IDS}
        self.answers, self.answered = {}, collections.Counter(dict.fromkeys(IDS, 0))
        for i in IDS:
            self.start(i)
        for number in range(16):  # So that checkpoints and transfers take a while.
            self.insist(1, f"put ballast{number} {random.randbytes(1 << 16).hex()}")
        self.writes = True
        self.clients = [beside(self.write, i) for i in IDS]

    def start(self, i, program=None, *options):
        with open(f"{i}.log", "a") as log, self.locks[i]:
            self.processes[i] = Process([program or self.program, f"--id={i}", f"--dir=data{i}", "--snapshot-every=40",
                                         "--timeout=1500", "--election-timeout=300", *options, "--members", *self.members],
                                        stderr=log, bufsize=-1)

    def kill(self, i):
        self.processes[i].kill_group()

    def ask(self, i, line):
        with self.locks[i], contextlib.suppress(BrokenPipeError):
            self.processes[i].write_line(line)
            if (answer := self.processes[i].stdout.readline().decode()).endswith("\n"):
                return answer[:-1]
        return "error: the process has ended"

    def insist(self, i, line):
        return wait_until(lambda: [a for a in [self.ask(i, line)] if not a.startswith("error")], f"replica {i} answers")[0]

    def write(self, i):
        for number in itertools.takewhile(lambda _: self.writes, itertools.count()):
            word = f"{i}.{number},"
            answer = self.answers[word] = self.ask(i, f"append words {word}")
            self.answered[i] += answer.isdigit()
            time.sleep(0.01 if answer.isdigit() else 0.05)

    def leave_behind(self, i):
        """It is down until the others have cut their logs."""
        self.kill(i)
        for other in set(IDS) - {i}:  # A leader keeps its log for a follower to which it has sent a snapshot.
            self.insist(other, f"transfer {other}")
        self.await_writes(60)

    def await_writes(self, count):
        enough = self.answered.total() + count
        wait_until(lambda: self.answered.total() >= enough, "the writes go on")

    def check(self):
        self.writes = False
        for client in self.clients:
            client.join()
        for i in IDS:  # A command that has timed out cannot take effect after a later command of its replica.
            self.insist(i, "put end end")
        values = [self.insist(i, "get words") for i in IDS]
        assert len(set(values)) == 1, "the replicas differ"
        words = [word + "," for word in values[0].split(",")[:-1]]
        # Version 2 of sqlite_store puts a space before a word.
        ends = dict(zip(map(str.lstrip, words), itertools.accumulate(map(len, words))))
        assert len(ends) == len(words), "a command was applied twice"
        assert set(ends) <= set(self.answers)
        for word, answer in self.answers.items():
            assert not answer.isdigit() or ends.get(word) == int(answer), f"{word} had the answer {answer}"
            assert "not done" not in answer or word not in ends, f"{word} was applied after '{answer}'"
        assert self.answered.total() > 100
        for number in range(16):
            assert len({self.insist(i, f"get ballast{number}") for i in IDS} - {""}) == 1
