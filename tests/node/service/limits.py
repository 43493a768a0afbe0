"""Many, large and slow clients. Beyond each limit, memory stays bounded, and other clients are served."""
import pathlib
import re
import resource

from harness import wait_until
from served import Link, ask, main, message, metrics, start

PAY = "POST /accounts/ann?amount=1"


def is_sanitized(service):
    return re.search(rb"__[at]san_init", pathlib.Path(service.args[0]).read_bytes())


def require_memory_below(service, mebibytes):
    peak = int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{service.pid}/status").read_text())[1]) // 1024
    print(f"the peak of memory is {peak} MiB")
    assert peak < mebibytes or is_sanitized(service)


def test_ten_thousand_connections():
    if resource.getrlimit(resource.RLIMIT_NOFILE)[0] < 14_000:
        return print("skipped: there are too few file descriptors")
    service = start("--timeout", "60000")
    half = 500 if is_sanitized(service) else 5000
    polls = [Link(message(f"GET /changes/ann?above={half - 1}")) for _ in range(half)]
    payers = [Link() for _ in range(half)]
    wait_until(lambda: metrics()["http_connections"] == 2 * half, "all are connected")
    for link in payers:
        link.send(message(PAY))
    assert sorted(link.response() for link in payers) == [(200, count + 1) for count in range(half)]
    assert [link.response() for link in polls] == [(200, half)] * half
    require_memory_below(service, 200)


def test_too_many_connections():
    start(preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (256, 256)))
    links = [Link() for _ in range(400)]
    status, body = ask(PAY)
    assert (status, body["kind"], body["reason"]) == (503, "not_done", "overloaded")
    assert links[0].send(message(PAY)).response() == (200, 1)
    links[0].close()
    wait_until(lambda: ask(PAY) == (200, 2), "a connection is free")


def test_sum_of_bodies():
    service = start()
    ask("PUT /accounts/bob", {"note": "x" * 10_000})
    large = message(PAY, " " * 1_000_000 + "{}")
    links = [Link(large[:-1]) for _ in range(200)]
    assert links[-1].response()[0] == Link(message(PAY, "", "A: " + "b" * 10_000)[:-2]).response()[0] == 503
    assert Link(message(PAY, "", "Transfer-Encoding: chunked") + "8000\r\n" + " " * 20_000).response()[0] == 503
    assert ask(PAY) == (200, 1) and ask("GET /note")[0] == 200
    assert links[0].send("}").response() == (200, 2)
    require_memory_below(service, 150)
    for link in links:
        link.close()
    wait_until(lambda: metrics()["http_buffered_bytes"] == 0, "the memory is free")
    assert Link(large).response() == (200, 3)


def test_sum_of_responses():
    start("--body-bytes-max", "16000000", "--client-timeout", "600000", "--timeout", "60000")
    note, opening = "x" * 12_000_000, message("PUT /accounts/bob", "", "Idempotency-Key: k")
    assert ask("PUT /accounts/bob", {"note": note}, "Idempotency-Key: k")[0] == 201
    stalled = []
    while (link := Link(message("GET /note"))).response(has_body=False)[0] == 200:
        stalled.append(link)
        assert len(stalled) < 8
    assert Link(opening).response()[1]["kind"] == "unknown"
    assert ask(PAY) == (200, 1)
    stalled[0].close()
    wait_until(lambda: ask("GET /note") == (200, note), "there is memory again")


def test_many_large_reads():
    service = start("--timeout", "60000")
    ask("PUT /accounts/bob", {"note": "x" * 1_000_000})
    links = [Link(message("HEAD /note")) for _ in range(20 if is_sanitized(service) else 100)]
    assert {link.response(has_body=False)[0] for link in links} == {200}
    require_memory_below(service, 80)


def test_slow_clients():
    start("--client-timeout", "1000")
    poll, idle = Link(message("GET /changes/ann?above=0")), Link()
    slow = [Link("GET /no"), Link(message(PAY, "{}")[:-1])]
    ask("PUT /accounts/bob", {"note": "x" * 100_000})
    deaf = Link(message("GET /note") * 500)
    assert [link.response()[0] for link in slow] == [408, 408] and idle.has_ended()
    wait_until(lambda: metrics()["http_connections"] == 1, "only the long poll is left")
    assert ask(PAY) == poll.response() == (200, 1)
    deaf.close()


if __name__ == "__main__":
    main(globals())
