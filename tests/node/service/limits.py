"""Many, large and slow clients. Beyond each limit, memory stays bounded, and other clients are served."""
# Labels: long_with_sanitizers
import pathlib
import re
import resource
import select

import harness
from harness import wait_until
from served import Link, ask, frozen, main, message, metrics, outcomes, start

harness.TIMEOUT = 300  # A sanitized service on a crowded host needs minutes for 50 MB of JSON.
PAY = "POST /accounts/ann?amount=1"
LARGE = message(PAY, " " * 1_000_000 + "{}")


def is_sanitized(service):
    return re.search(rb"__[at]san_init", pathlib.Path(service.args[0]).read_bytes())


def require_memory_below(service, mebibytes):
    peak = int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{service.pid}/status").read_text())[1]) // 1024
    print(f"the peak of memory is {peak} MiB")
    assert peak < mebibytes or is_sanitized(service)


def test_ten_thousand_connections():
    if resource.getrlimit(resource.RLIMIT_NOFILE)[0] < 14_000:
        return print("skipped: there are too few file descriptors")
    service = start()
    half = 500 if is_sanitized(service) else 5000
    polls = [Link(message(f"GET /changes/ann?above={half - 1}")) for _ in range(half)]
    payers = [Link() for _ in range(half)]
    wait_until(lambda: metrics()["http_connections"] == 2 * half, "all are connected")
    for link in payers:
        link.send(message(PAY))
    assert sorted(outcomes(payers)) == [(200, count + 1) for count in range(half)]
    assert outcomes(polls) == [(200, half)] * half
    require_memory_below(service, 200)


def test_too_many_connections():
    start(preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (256, 256)))
    links = [Link() for _ in range(400)]
    status, body = ask(PAY)
    assert (status, body["kind"], body["reason"]) == (503, "not_done", "overloaded")
    assert links[0].send(message(PAY)).response() == (200, 1)
    links[0].close()
    wait_until(lambda: ask(PAY) == (200, 2), "a connection is free")


def test_announced_bodies_take_no_memory():
    start()
    links = [Link(LARGE[:5000]) for _ in range(200)]
    wait_until(lambda: metrics()["http_buffered_bytes"] == 200 * 5000, "the beginnings have arrived")
    assert Link(LARGE).response() == (200, 1)
    assert links[-1].send(LARGE[5000:]).response() == (200, 2)


def test_sum_of_bodies():
    service = start()
    ask("PUT /accounts/bob", {"note": "x" * 10_000})
    links = []
    while len(links) * len(LARGE) < 32 << 20:
        links.append(Link(LARGE[:-1]))
        wait_until(lambda: metrics()["http_buffered_bytes"] == len(links) * len(LARGE[:-1]), "the body has arrived")
    refused = [Link(LARGE[:-1]) for _ in range(170)]
    assert {link.response()[0] for link in refused} == {503}
    assert Link(message(PAY, "", "A: " + "b" * 10_000)[:-2]).response()[0] == 503
    assert Link(message(PAY, "", "Transfer-Encoding: chunked") + "8000\r\n" + " " * 20_000).response()[0] == 503
    assert ask(PAY) == (200, 1) and ask("GET /note")[0] == 200
    assert links[0].send("}").response() == (200, 2)
    require_memory_below(service, 150)
    for link in links:
        link.close()
    wait_until(lambda: metrics()["http_buffered_bytes"] == 0, "the memory is free")
    assert Link(LARGE).response() == (200, 3)


def test_half_arrived_bodies_do_not_block_each_other():
    start()
    links = [Link() for _ in range(50)]
    for at in range(0, len(LARGE), 100_000):
        for link in links:
            link.send(LARGE[at:at + 100_000])
    statuses = [link.response()[0] for link in links]
    assert set(statuses) <= {200, 503}
    assert sum(link.fields["Connection"] != "close" for link in links) >= 32  # These bodies were read to their ends.


def test_sum_of_responses():
    start("--body-bytes-max", "16000000")
    note, opening = "x" * 12_000_000, message("PUT /accounts/bob", "", "Idempotency-Key: k")
    assert ask("PUT /accounts/bob", {"note": note})[0] == 201
    stalled = [Link(message("GET /note")) for _ in range(5)]
    assert {link.response(has_body=False)[0] for link in stalled} == {200}
    patient = Link(message("GET /note"))
    assert Link(message("GET /note", "", "Prefer: wait=1")).response()[0] == 503
    stalled.append(Link(opening))
    assert stalled[-1].response(has_body=False)[0] == 201  # Reads have left room for this answer.
    assert Link(opening).response()[1]["kind"] == "unknown"
    assert ask(PAY) == ask("GET /accounts/ann") == (200, 1)
    for link in stalled[:2]:
        link.close()
    assert patient.response() == (200, note)


def test_many_large_reads():
    service = start()
    for _ in range(100):
        ask("GET /note")  # The route has seen only small results.
    ask("PUT /accounts/bob", {"note": "x" * 1_000_000})
    links = [Link() for _ in range(20 if is_sanitized(service) else 100)]
    wait_until(lambda: metrics()["http_connections"] == len(links), "all are connected")
    with frozen([service]):
        for link in links:
            link.send(message("HEAD /note"))
    assert set(outcomes(links, has_body=False)) == {(200, None)}
    require_memory_below(service, 80)


def test_many_large_polls_wake_together():
    service, note = start(), "x" * 1_000_000
    polls = {}
    for _ in range(60 if is_sanitized(service) else 130):
        link = Link(message("GET /notes/ann?above=0"), is_narrow=True)
        polls[link.socket] = link
    assert ask("GET /notes/ann") == (200, "")
    assert ask("PUT /accounts/bob", {"note": note})[0] == 201 and ask(PAY) == (200, 1)
    wait_until(lambda: metrics()["http_buffered_bytes"] >= 48 << 20, "the responses fill their memory")
    assert Link(LARGE).response() == (200, 2)
    while polls:
        for ready in wait_until(lambda: select.select(polls, [], [], 0)[0], "a further poll is served"):
            assert polls.pop(ready).response() == (200, note)
    require_memory_below(service, 120)


def test_slow_clients():
    start("--client-timeout", "1000")
    poll, idle = Link(message("GET /changes/ann?above=0")), Link()
    slow = [Link("GET /no"), Link(message(PAY, "{}")[:-1])]
    wait_until(lambda: ask("PUT /accounts/bob", {"note": "x" * 100_000})[0] == 201, "a request arrives in time")
    deaf = Link(message("GET /note") * 500)
    assert [link.response()[0] for link in slow] == [408, 408] and idle.has_ended()
    wait_until(lambda: metrics()["http_connections"] == 1, "only the long poll is left")
    assert ask(PAY) == poll.outcome() == (200, 1)
    deaf.close()


if __name__ == "__main__":
    main(globals())
