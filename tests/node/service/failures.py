"""What clients and operators are told when the service fails."""
import contextlib
import os
import pathlib

from harness import TIMEOUT, wait_until
from served import Link, ask, main, message, metrics, start, started


def logged(words):
    return [line for line in pathlib.Path("ledger.log").read_text().splitlines() if words in line]


def test_failures_are_counted_and_logged():
    start()
    counter, counts = 'http_requests_total{{route="{}",status="{}"}}'.format, metrics()
    for route in ("none", "POST /choose", "GET /note"):
        assert {counts[counter(route, status)] for status in (500, 503, 504)} == {0}
    for _ in range(20):
        status, body = ask("GET /accounts/broken%0Asecond")
        assert status == 500 and "/var" not in body["error"]
    assert metrics()[counter("GET /accounts/{account}", 500)] == 20
    assert ask("GET /odd?kind=0")[0] == 500
    wait_until(lambda: logged("GET /odd"), "the failure of another route is logged")
    assert 0 < len(logged(r"GET /accounts/{account} failed: cannot read /var/broken\x0asecond")) < 10


def test_results_that_cannot_be_sent():
    start()
    for kind, words in enumerate(["/text is not valid UTF-8", "a key is not valid UTF-8", "see the replica's log"]):
        for reason, *parts in [("other", f"GET /odd?kind={kind}"), ("answer_is_gone", "POST /odd", {"kind": kind})]:
            status, body = ask(*parts)
            assert (status, body["kind"], body["reason"]) == (500, "unknown", reason) and words in body["error"], body
    for line, body in [("POST /odd", {"kind": 3}), ("GET /odd?kind=3", "")]:
        status, body = ask(line, body)
        assert status == 400 and "not an enumerator" in body["error"]


def test_enum_without_its_own_name_is_not_sent():
    start()
    status, body = ask("GET /speed")
    assert status == 500 and "the value 2 of Speed" in body["error"]


def test_exception_of_apply_goes_only_to_the_log():
    start()
    for _ in range(2):  # The retry gets the stored exception.
        status, body = ask("POST /accounts/nobody?amount=1", "", "Idempotency-Key: 1")
        assert (status, body["kind"]) == (422, "threw")
        assert body["error"] == "the command failed with an exception; see the replica's log"
    wait_until(lambda: logged("POST /accounts/{account} failed: apply threw: map::at"), "the log has the text")
    status, body = ask("POST /accounts/nobody?amount=2", "", "Idempotency-Key: 1")
    assert (status, body["reason"]) == (422, "key_reused") and "different" in body["error"]


def test_exception_of_apply_hides_no_other_cause():
    start()
    assert [ask(f"POST /choose?status={status}")[0] for status in (-1, 503)] == [422, 500]
    wait_until(lambda: logged("a negative status") and logged("must be 2xx or 4xx"), "the log has both causes")


def test_fault_names_no_file():
    service = start()
    poll = Link(message("GET /changes/ann?above=99999999"))
    assert ask("GET /changes/ann") == (200, 0)
    os.rename("data", "moved")

    def has_failed():
        with contextlib.suppress(ConnectionError):  # The replica may find the fault by itself.
            assert "data" not in str(ask("POST /accounts/ann?amount=1"))
        return logged("has stopped")

    wait_until(has_failed, "a write fails")
    assert poll.response()[1]["error"] == "not done: this replica is stopping"
    assert service.wait(TIMEOUT) != 0 and "data" in logged("has stopped")[0]
    started.remove(service)


if __name__ == "__main__":
    main(globals())
