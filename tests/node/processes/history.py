"""Clients that append and read, and the check of what they were told."""
import collections
import itertools
import math
import time

from harness import beside, wait_until

Operation = collections.namedtuple("Operation", "word began ended answer")  # A read has no word.


def check(history, final):
    """Exactly once, and linearizable. Each word is unique, so the final list is the only order to try."""
    place = {word: number for number, word in enumerate(final, 1)}
    assert len(place) == len(final), "a command took effect twice"
    assert set(place) <= {o.word for o in history if not o.answer.startswith("error no")}, "a refused command took effect"
    order = []
    for o in history:
        if not o.answer.startswith("error"):
            assert place.get(o.word) == int(o.answer) if o.word else int(o.answer) <= len(final), f"lost: {o}"
            order.append((int(o.answer), not o.word, o.began, o.ended))
        elif o.word in place:
            order.append((place[o.word], False, o.began, math.inf))
    now = 0
    for length, _, began, ended in sorted(order):
        now = max(now, began)
        assert now <= ended, f"not linearizable at length {length}"


class Workload:
    """Two writers and a reader on each replica, for the time of a `with`, which ends with the check."""

    def __init__(self, cluster, ids=(1, 2, 3), pause=0.01):
        self.cluster, self.ids, self.history, self.numbers = cluster, ids, [], itertools.count()
        self.written, self.pause = collections.Counter(), pause

    def __enter__(self):
        self.running = True
        self.clients = [beside(self.client, i, writes) for i in self.ids for writes in (True, True, False)]
        self.goes_on()
        return self

    def client(self, i, writes):
        while self.running:
            if replica := self.cluster.get(i):
                word = f"word-{next(self.numbers)}" if writes else None
                began = time.monotonic_ns()
                answer = replica.ask(f"append {word}" if writes else "length")
                self.history.append(Operation(word, began, time.monotonic_ns(), answer))
                self.written[i] += writes and answer.isdigit()
            time.sleep(self.pause)

    def goes_on(self, without=()):
        goal = {i: self.written[i] + 25 for i in self.cluster if i not in without}
        wait_until(lambda: all(self.written[i] >= goal[i] for i in goal), f"writes go on at {list(goal)}")

    def __exit__(self, failure, *_):
        if failure:
            self.running = False
            return
        self.goes_on()
        assert all(client.is_alive() for client in self.clients), "a call had no end"
        self.running = False
        for client in self.clients:
            client.join()
        for replica in self.cluster.values():  # A command that has timed out cannot take effect after a later command.
            word, began = f"word-{next(self.numbers)}", time.monotonic_ns()
            answer = replica.insist(f"append {word}")
            self.history.append(Operation(word, began, time.monotonic_ns(), answer))
        for replica in self.cluster.values():
            self.final = replica.insist("list").split()
            check(self.history, self.final)
