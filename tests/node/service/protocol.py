"""Routes, statuses, and the rules of HTTP."""
import contextlib
import email.utils
import json
import socket
import subprocess
import time

from harness import TIMEOUT, beside, wait_until
from served import PROGRAM, Link, ask, main, message, metrics, start

PAY, ONE = "POST /accounts/ann", '{"amount": 1}'
CHUNKED = "Transfer-Encoding: chunked"


def test_routes():
    start()
    assert ask("PUT /accounts/%C3%A9%2F+?note=1+%2B%261&") == (201, {"note": "1 +&1"})
    assert ask("PUT /accounts/7?note=null") == (201, {"note": "null"})
    assert ask("POST /accounts/7?amount=5") == ask("GET /accounts/7") == (200, 5)
    assert ask("GET /accounts/all") == (200, {"7": 5, "ann": 0, "é/+": 0})
    rejection = {"error": "Overdrawn", "kind": "rejected", "reason": "Overdrawn", "answer": {"balance": 5}}
    assert ask("POST /accounts/7?amount=-6", {"account": "7", "amount": -6}) == (409, rejection)
    assert ask("POST /choose?status=204") == (204, None)
    for line, status, kind in [("POST /choose?status=503", 500, "unknown"), ("POST /accounts/bob?amount=1", 422, "threw"),
                               ("GET /accounts/bob", 404, "refused"), ("GET /accounts/wrong", 400, "refused"),
                               ("GET /accounts/broken", 500, "unknown"), ("GET /changes/bob", 404, "refused")]:
        got, body = ask(line)
        assert (got, body["kind"]) == (status, kind), line
    counts = metrics()
    assert counts['http_requests_total{route="POST /accounts/{account}",status="409"}'] == 1
    assert counts['http_request_seconds_bucket{route="GET /accounts/{account}",le="+Inf"}'] == 4
    assert counts["own_metric"] == 1


def test_documents():
    start()
    for content in ({"id": "other", "content": {}}, [["a", 1]], [], {}, "text", 1.5, None):
        assert ask("PUT /documents/7?revision=2", json.dumps(content)) == (200, {"id": 7, "revision": 2, "content": content})
    for query, body, words in [("", "", "body is missing"), ("?content=1", "", "no parameter named content"),
                               ("", "{", "not valid JSON")]:
        status, failure = ask(f"PUT /documents/7{query}", body)
        assert status == 400 and words in failure["error"]


def test_description():
    start("--describe", "/api", "--route", "/Note")
    assert ask("GET /openapi.json")[0] == 404
    description = ask("GET /api")[1]
    paths = description["paths"]
    assert description["info"] == {"title": "ledger", "version": "7"} and "/api" not in paths
    names = [operation["operationId"] for methods in paths.values() for operation in methods.values()]
    assert len(set(names)) == len(names) and "putAccountsByAccount" in names
    (shared,) = [path for path in paths if path.startswith("/documents/")]  # Its two routes name the parameter differently.
    for method, in_query in [("put", "revision"), ("get", "above")]:
        places = {each["in"]: each["name"] for each in paths[shared][method]["parameters"] if "in" in each}
        assert shared == f"/documents/{{{places['path']}}}" and places["query"] == in_query
    assert set(paths["/choose"]["post"]["responses"]) == {"200", "201", "2XX", "default"}


def test_wrong_routes():
    for route in ["/accounts/{above}", "/replicas", "/{unknown}", "/x{account}", "/{account}/{account}", "x", "/([0-9]+)"]:
        ended = subprocess.run([*PROGRAM, "--route", route], capture_output=True, text=True, timeout=TIMEOUT)
        assert ended.returncode == 1 and "the route" in ended.stderr, route


def test_queries():
    start()
    for query, value in [("ids=1&ids=2&ids=1", [1, 2, 1]), ("ids=1", [1]), ("ids=[1,2]", [1, 2]), ("tags=1", ["1"]),
                         ("tags=a,b&tags=[1]", ["a,b", "[1]"]), ("done=True", True), ("done=False", False), ("done=1", True),
                         ('tags=["a"', ['["a"'])]:
        assert ask(f"GET /filter?{query}")[1][query.split("=")[0]] == value, query
    for query, words in [("ids=1&ids=x", "/ids/1 must"), ("ids=[1", "/ids/0 must"), ("done=maybe", "true or false")]:
        assert words in ask(f"GET /filter?{query}")[1]["error"], query


def test_bad_input():
    start()
    for status, words, *parts in [
            (400, "parse error", PAY, "{\xff"), (400, "JSON object", PAY, "[]"), (400, "/amount is missing", PAY),
            (400, "zero byte", PAY, ONE + "\0x"), (400, "nested", PAY, "[" * 100_000), (400, "/x is unknown", PAY + "?x", ONE),
            (400, "more than once", PAY + "?amount=2", ONE), (400, "more than once", PAY + "?amount=1&amount=2"),
            (400, "an integer", PAY + "?amount=1%00x"),
            (400, "hexadecimal", "GET /accounts/%4"), (400, "UTF-8", "PUT /accounts/%ff"),
            (400, "not have a body", "GET /note", "{}"),
            (400, "unknown", "GET /note?x=1"), (400, "unknown", "GET /replicas?x=1"), (404, "POST /accounts/", "POST /accounts/"),
            (400, "more than once", PAY + "?account=bob", ONE), (405, "GET, HEAD, POST, PUT", "DELETE /accounts/ann"),
            (400, "Sequence-Number", PAY, ONE, "Client-Id: a", "Sequence-Number: 1x"),
            (400, "Client-Id", PAY, ONE, "Sequence-Number: 1"),
            (400, "255 bytes", PAY, ONE, "Client-Id: " + "a" * 256, "Sequence-Number: 1"),
            (400, "empty", PAY, ONE, "Idempotency-Key:"), (400, "empty", PAY, ONE, 'Idempotency-Key: ""'),
            (400, "empty", PAY, ONE, "Idempotency-Key: ''"), (400, "Client-Id", PAY, ONE, 'Client-Id: ""', "Sequence-Number: 1"),
            (400, "UTF-8", PAY, ONE.encode("utf-16").decode("latin-1")), (400, "user name", "GET http://localhost:1@a.test/note"),
            (400, "cannot be combined", PAY, ONE, "Client-Id: a", "Sequence-Number: 1", "Idempotency-Key: k"),
            (400, "more than once", PAY, ONE, "Idempotency-Key: a", "Idempotency-Key: b"),
            (412, "condition", PAY, ONE, 'If-Match: "a"'),
            (409, "forgotten", PAY, ONE, "Client-Id: a", "Sequence-Number: 2"),
            (415, "Encoding", PAY, ONE, "Content-Encoding: gzip"),
            (417, "100-continue", PAY, ONE, "Expect: more"), (413, "too large", PAY, " " * 2**23),
            (403, "cross-origin", PAY, ONE, "Sec-Fetch-Site: cross-site"),
            (403, "cross-origin", PAY, ONE, "Origin: http://a.test"),
            (414, "URL", "GET /" + "x" * 20_000), (431, "header", PAY, ONE, *["A: b"] * 3000)]:
        got, body = ask(*parts)
        assert got == status and words in body["error"], (parts[0][:50], status, words, got, body)
    assert ask("GET /accounts/all") == (200, {"ann": 0})


def test_unclear_framing_ends_the_connection():
    start()
    chunks, hidden = message(PAY, "", CHUNKED), message(PAY, ONE)
    for status, text in [
            (400, message(PAY, ONE, CHUNKED)), (400, message(PAY, "", CHUNKED, "Content-Length: 5")), (400, chunks + "x\r\n"),
            (400, message(PAY, ONE, "Content-Length: 1")), (400, message(PAY, "", "Transfer-Encoding: gzip")),
            (501, message(PAY, "", "Transfer-Encoding: gzip, chunked")), (400, chunks.replace("1.1", "1.0") + "0\r\n\r\n"),
            (400, f"{chunks}d\r\n{ONE}\r\n0\r\nIdempotency-Key: k\r\n\r\n"), (413, chunks + f"1000\r\n{' ' * 4096}\r\n" * 300),
            (400, chunks + "1;" + "x" * 20_000), (400, "GET /note HTTP/1.1\r\n\r\n"), (400, "GET /note HTTP/1.1\n\n"),
            (400, "\x16\x03"), (400, message(PAY + "?amount=1", "", CHUNKED) + "0\r\nA: b\r\n\r\n"),
            (404, message("POST /nothing", hidden))]:
        link = Link(text + hidden)
        assert link.response()[0] == status and link.has_ended(), text[:150]
    assert ask("GET /accounts/ann") == (200, 0)


def test_ordinary_requests():
    start()
    link = Link(message(PAY, ONE) + "\r\n" + message("HEAD /accounts/ann") + message("GET http://localhost/accounts/ann"))
    assert link.response() == (200, 1)
    assert link.response(has_body=False)[0] == 200 and link.fields["Content-Length"] == "2"
    assert link.response() == (200, 1) and link.fields["Cache-Control"] == "no-store"
    date = email.utils.parsedate_to_datetime(link.fields["Date"])
    assert abs(date.timestamp() - time.time()) < TIMEOUT and email.utils.format_datetime(date, usegmt=True) == link.fields["Date"]
    assert link.send(message("POST /note")).response()[0] == 405 and link.fields["Allow"] == "GET, HEAD"
    assert link.send(message(PAY, "", CHUNKED, "Expect: 100-continue")).response()[0] == 100
    assert link.send(f"1;a=b\r\n \r\nd\r\n{ONE}\r\n0\r\n\r\n").response() == (200, 2)
    link.send(message(PAY, ONE)).socket.shutdown(socket.SHUT_WR)
    assert link.response() == (200, 3) and link.has_ended()
    for text in ("GET /note HTTP/1.0\r\n\r\n", message("GET /note", "", "Connection: close")):
        link = Link(text)
        assert link.response() == (200, "") and link.has_ended()


def test_poll_of_a_client_that_leaves():
    start()
    link = Link(message("GET /changes/ann?above=1", "", "A: " + "b" * 10_000))
    wait_until(lambda: metrics()["http_buffered_bytes"] > 0, "the poll waits")
    link.close()
    wait_until(lambda: metrics()["http_buffered_bytes"] == 0, "the poll is gone")


def test_stop_answers_the_requests_under_way():
    service = start("--election-timeout", "10000")  # It also sets how long a stopping replica finishes its commands.
    poll, idle, slow = Link(message("GET /changes/ann?above=99999999")), Link(), Link(message(PAY, ONE)[:-1])
    statuses = []

    def pay(link):
        with contextlib.suppress(ConnectionError):  # A stopping replica closes the connection of a slow client.
            while link.fields["Connection"] != "close":
                statuses.append(link.send(message(PAY, ONE)).response()[0])

    links = [Link(message(PAY, ONE)) for _ in range(20)]
    statuses += [link.response()[0] for link in links]
    payers = [beside(pay, link) for link in links]
    wait_until(lambda: len(statuses) > 200, "commands are answered")
    service.terminate()
    assert poll.response()[1]["reason"] == "stopping" and idle.has_ended()
    assert slow.send("}").response()[0] == 503
    for payer in payers:
        payer.join()
    service.wait(TIMEOUT)
    start()
    assert set(statuses) <= {200, 503} and ask("GET /accounts/ann") == (200, statuses.count(200))


if __name__ == "__main__":
    main(globals())
