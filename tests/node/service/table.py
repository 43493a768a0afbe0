"""Each kind of route, with each option and each retry header, at a follower of three replicas, in each state of the cluster."""
# Labels: long_with_sanitizers
import contextlib
import itertools
import os
import select
import shutil
import signal
import sys
import time
import uuid
from concurrent.futures import ThreadPoolExecutor

from harness import has_own_mounts, run, wait_until
from served import REPLICAS, Link, ask, frozen, main, message, metrics, outcomes, start_three, stop_all

METHODS = ("POST", "PUT", "PATCH", "DELETE")
RETRIES = ("none", "key", "number")
# The options of ledger.cpp, and how a healthy follower refuses a command with each option.
OPTIONS = {"plain": None, "frees_room": None, "patient": None, "hasty": None, "needs_version": (400, "needs_version"),
           "only_while_leading": (503, "term_is_over"), "in_term": (503, "term_is_over")}
ACCEPTED = [option for option, refusal in OPTIONS.items() if not refusal]
SECONDS = 2  # The --timeout of the replicas. A hasty route has 1 s, and a patient route has ten minutes.
TIMED = ("--timeout", str(1000 * SECONDS))
LATE = ("timeout", "no_leader")


class Disturbed(Exception):
    """A slow host has delayed a request, or has changed the leader. The row begins again, with a new account."""


def undisturbed(response):
    status, body = response
    if status in (503, 504) and (body is None or body["reason"] in (*LATE, "overloaded")):
        raise Disturbed(response)
    return response


def for_each(check, *columns):
    def holds(row):
        try:
            check(*row)
            return True
        except Disturbed as why:
            print(f"{check.__name__}{row} was disturbed: {why}")
            return False
        except AssertionError as error:
            error.add_note(f"in the row {row}")
            raise

    with ThreadPoolExecutor(24) as pool:
        list(pool.map(lambda row: wait_until(lambda: holds(row), f"{check.__name__}{row} holds"), itertools.product(*columns)))


def find_roles():
    """The term, its leader, and a follower."""
    def look():
        reports = {at: metrics(at) for at in REPLICAS}
        term = max(report["term"] for report in reports.values())
        return [(term, at, at % 3 + 1) for at, report in reports.items() if report["leader"] and report["term"] == term]

    return wait_until(look, "a replica leads")[0]


class Client:
    """It has an account of its own, so the balance tells how often its commands were applied."""

    def __init__(self, method="POST", option="plain", retry="key"):
        self.method, self.option, self.retry, self.name = method, option, retry, uuid.uuid4().hex
        assert ask(f"PUT /accounts/{self.name}", "", "Idempotency-Key: 1")[0] == 201

    def fields(self, number=1):
        """All clients use the same keys, because a key counts for one method and path."""
        return {"none": [], "key": [f"idempotency-key: {number}"],
                "number": [f"Client-Id: {self.name}", f"Sequence-Number: {number}"]}[self.retry]

    def payment(self, amount, number=1):
        return f"{self.method} /{self.option}/{self.name}", {"amount": amount}, *self.fields(number)

    def pay(self, at, amount, number=1):
        return undisturbed(Link(message(*self.payment(amount, number)), at).response())

    def balance(self):
        return ask(f"GET /accounts/{self.name}")[1]


def test_table_of_commands():
    def is_applied(method, option, retry):
        client, (_, leader, follower) = Client(method, option, retry), find_roles()
        assert client.pay(follower, 1) == (200, 1)
        if retry == "none":
            balances = [11, 21]
            assert [client.pay(at, 10) for at in (follower, leader)] == [(200, balance) for balance in balances]
        else:  # At each replica, a retry gets the first answer, and other arguments are refused.
            balances = [1, 1]
            for at in (follower, leader):
                status, body = client.pay(at, 10)
                assert (status, body["kind"], body["reason"]) == (422, "refused", "key_reused")
                assert client.pay(at, 1) == (200, 1)
        status, body = client.pay(follower, -100, number=2)
        assert (status, body["kind"], body["answer"]) == (409, "rejected", {"balance": balances[1]})
        assert client.pay(follower, -100, number=2) == (status, body)
        if retry == "number":
            status, body = client.pay(follower, 1)
            assert (status, body["reason"]) == (409, "old_sequence")
        assert client.pay(follower, 100, number=3) == (200, balances[1] + 100)
        if retry == "key":
            client.method = METHODS[METHODS.index(method) - 1]
            assert client.pay(follower, 100, number=3) == (200, 201)
        if retry != "none":
            kept.append((client, client.balance()))

    def is_refused(method, option, retry):
        client, (term, leader, follower) = Client(method, option, retry), find_roles()
        status, body = client.pay(follower, 1)
        balance, later = client.balance(), [client.pay(at, 1)[0] for at in (leader, follower)]
        if find_roles()[0] != term:
            raise Disturbed("the leader has changed")
        assert status == OPTIONS[option][0] and OPTIONS[option][1] in str(body) and balance == 0, body
        if option == "only_while_leading" and later[0] == 503:
            raise Disturbed("the leader does not serve yet")
        assert later == ([200, 503 if retry == "none" else 200] if option == "only_while_leading" else [status, status])
        assert client.balance() == (1 if option == "only_while_leading" else 0)

    kept = []
    start_three(*TIMED)
    for_each(is_refused, METHODS, [option for option in OPTIONS if option not in ACCEPTED], RETRIES)
    for_each(is_applied, METHODS, ACCEPTED, RETRIES)
    stop_all()
    start_three()
    for client, balance in kept:
        client.name = f"%{ord(client.name[0]):x}{client.name[1:]}" if client.retry == "key" else client.name  # The same path.
        assert ask(*client.payment(100, number=3)) == (200, balance) and client.balance() == balance


def test_table_of_reads():
    def get(client, line, *fields):
        return Link(message(line.format(client.name), "", *client.fields(), *fields), find_roles()[2])

    def is_current(method, path, retry):
        client = Client(retry=retry)
        for number, balance in enumerate((9, 18), 1):  # A read ignores the retry headers.
            assert client.pay(find_roles()[1], 9, number) == (200, balance)
            link = get(client, f"{method} {path}")
            assert undisturbed(link.response(method == "GET")) == (200, balance if method == "GET" else None)
            assert int(link.fields["Content-Length"]) == len(f"{balance}\n")

    def waits_in_vain(poll, retry):
        (path, preference, seconds), client = poll, Client(retry=retry)
        link = get(client, f"GET {path}/{{}}?above=0", f"Prefer: {preference}")
        assert undisturbed(link.response()) == (204, None) and link.seconds() > seconds - 0.5

    def wakes(seconds, retry):
        client = Client(retry=retry)
        link = get(client, "GET /changes/{}?above=1")
        assert client.pay(find_roles()[1], 1) == (200, 1)
        time.sleep(seconds)
        assert client.pay(find_roles()[1], 1, number=2) == undisturbed(link.response()) == (200, 2)

    start_three(*TIMED)
    for_each(is_current, ("GET", "HEAD"), ("/accounts/{}", "/changes/{}?above=0"), RETRIES)
    # The thresholds are --timeout, and the 5 s after which a poll renews its watch. A brief poll takes 3 s.
    for_each(waits_in_vain, [("/changes", "wait=0", 0), ("/changes", 'respond-async, Wait = "1"', 1), ("/changes", "wait=8", 8),
                             ("/brief", "respond-async", 3), ("/brief", "wait=600", 3)], RETRIES)
    for_each(wakes, (0, SECONDS + 1, 6), RETRIES)


def test_long_poll_gets_the_whole_timeout_when_it_wakes():
    """The polls have waited for longer than --timeout when they wake, and the leader is slow to confirm their reads."""
    def wakes():
        client, (_, leader, follower) = Client(), find_roles()
        polls = [Link(message(f"GET /changes/{client.name}?above=0"), follower) for _ in range(3)]
        time.sleep(SECONDS + 1)
        if select.select([poll.socket for poll in polls], [], [], 0)[0]:
            raise Disturbed("a poll has ended early")
        with frozen([replicas[follower]]):
            assert client.pay(leader, 1) == (200, 1)
            time.sleep(0.2)  # The commit reaches the follower's socket.
            with frozen([replicas[leader]]):
                woken_at = time.monotonic()
                replicas[follower].send_signal(signal.SIGCONT)
                time.sleep(0.3)
        for poll in polls:
            response = poll.response()
            if time.monotonic() - woken_at > SECONDS - 0.5:
                undisturbed(response)
            assert response == (200, 1), response

    replicas = start_three(*TIMED)
    for_each(wakes)


def check_without_a_majority(flags, commands, reads):
    """A row has an option or a path, a preference, and the seconds that the request must wait."""
    def fail(parts, preference, seconds):
        def attempt():
            link = Link(message(*parts, f"Prefer: {preference}"), follower)
            status, body = link.response()
            assert (status, body["kind"]) in ((503, "not_done"), (504, "unknown")), (parts, body)
            if body["reason"] == "overloaded":
                return None
            assert body["reason"] in LATE and link.seconds() > seconds - 0.5, (parts, preference, body)
            return status

        return wait_until(attempt, f"{parts} times out")

    replicas = start_three(*flags)
    rows = [(Client(method, option, retry), rest)
            for method, retry, (option, *rest) in itertools.product(METHODS, RETRIES, commands)]
    follower = find_roles()[2]
    with frozen([replicas[at] for at in REPLICAS if at != follower]), ThreadPoolExecutor(100) as pool:
        failing = [pool.submit(fail, client.payment(1), *rest) for client, rest in rows]
        hurried = [Link(message("GET /accounts/ann", "", "Prefer: wait=1"), follower) for _ in range(300)]
        assert {link.response()[0] for link in hurried} == {503}
        crowd = [Link(message("GET /accounts/ann"), follower) for _ in range(300)]  # Only 256 reads can be under way.
        assert Link(message("GET /replicas"), follower).response()[0] == 200
        assert set(pool.map(lambda row: fail((f"GET {row[0]}", ""), *row[1:]), reads)) == {503}
        statuses = [each.result() for each in failing]
    assert set(outcomes(crowd)) == {(200, 0)}
    for (client, _), status in zip(rows, statuses):
        assert client.balance() in ((0,) if status == 503 else (0, 1))
        if client.retry != "none":
            assert ask(*client.payment(1), at=follower) == (200, 1) and client.balance() == 1


def test_table_beyond_the_timeout():
    check_without_a_majority(
        TIMED, [("plain", "", SECONDS), ("frees_room", "wait=600", SECONDS), ("patient", "wait=4", 4)],
        itertools.product(("/accounts/ann", "/changes/ann"), ("", "wait=600"), [SECONDS]))


def test_table_within_the_timeout():
    check_without_a_majority(
        (), [("plain", "wait=2", 2), ("hasty", "", 1), ("hasty", "wait=600", 1), ("patient", "wait=0", 1)],
        itertools.product(("/accounts/ann", "/changes/ann"), ("wait=0", "wait=1"), [1]))


def test_table_with_full_disks():
    def is_full():
        for at in REPLICAS:
            with open(f"data{at}/filler", "ab") as filler:
                filler.write(bytes(max(0, shutil.disk_usage(f"data{at}").free - (6 << 20))))
        return all("no_room" in str(Link(message("POST /accounts/ann?amount=1"), at).response()) for at in REPLICAS)

    with contextlib.ExitStack() as mounts:
        for at in REPLICAS:
            os.mkdir(f"data{at}")
            run(["mount", "-t", "tmpfs", "-o", "size=32m", "tmpfs", f"data{at}"])
            mounts.callback(run, ["umount", "--lazy", f"data{at}"])
        start_three()
        clients = [Client(*row) for row in itertools.product(METHODS, ACCEPTED, RETRIES)]
        wait_until(is_full, "ordinary commands are refused")
        follower = find_roles()[2]
        for client in clients:
            if client.option == "frees_room":
                assert ask(*client.payment(1), at=follower) == (200, 1)
            else:
                wait_until(lambda: "no_room" in str(Link(message(*client.payment(1)), follower).response()), "it is refused")
            assert client.balance() == (1 if client.option == "frees_room" else 0)
        stop_all()


if __name__ == "__main__":
    if sys.argv[1] != "table_with_full_disks" or has_own_mounts():
        main(globals())
