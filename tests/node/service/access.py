"""Callers, the change of the shared token, and the origins of pages."""
import os
import pathlib
import subprocess

from harness import TIMEOUT
from served import PROGRAM, REPLICAS, Link, ask, main, message, restart, start, start_three, stop_all

PAGE = "Origin: https://app.test"


def bearer(name):
    return f"Authorization: Bearer secret-of-{name}"


def token_file(name):
    pathlib.Path(name).write_text(f"secret-of-{name}")
    return name


def failed_start(*flags):
    ended = subprocess.run([*PROGRAM, *flags], capture_output=True, text=True, timeout=TIMEOUT)
    return ended.returncode, ended.stderr


def test_no_client_sets_the_caller():
    status, text = failed_start("--signs")
    assert status == 1 and "'/batch' takes a caller" in text
    os.environ["LEDGER_CALLERS"] = "1"
    start("--signs")
    signed = {"user": "ann", "text": None}
    for line in ("POST /sign", "GET /sign", "GET /signs"):
        assert ask(line, "", bearer("ann")) == ask(line, "", "x-user: ann") == (200, signed)
    assert ask('GET /batch?items=[1,{"Signature":{}}]', "", bearer("ann")) == (200, {"items": [1, {"Signature": signed}]})
    for line, body in [("POST /sign", {"user": "bob"}), ("POST /sign?user=bob", ""), ("GET /signs?user=bob", ""),
                       ('GET /batch?items=[{"Signature":{"user":"bob"}}]', "")]:
        status, failure = ask(line, body, bearer("ann"))
        assert status == 400 and "/user holds the caller" in failure["error"]


def test_route_that_would_miss_the_caller_is_refused():
    os.environ["LEDGER_CALLERS"] = "1"
    for kind in ("command", "read", "watch"):
        status, text = failed_start("--hidden-caller", kind)
        assert status == 1 and "'/letter' cannot fill in a caller field within Letter" in text, kind


def test_credentials_stay_secret():
    os.environ["LEDGER_CALLERS"] = "1"
    start("--signs", "--describe", "/api")
    tokens = [[f"Authorization: Bearer secret-{word}", "X-User: secret-same"] for word in ("unknown", "malformed", "same")]
    for fields in ([], [bearer("")], [bearer("\xff")], ["X-User: ann", "X-User: bob"], *tokens):
        for line in ("POST /sign", "GET /replicas", "GET /api", "GET /nothing"):
            link = Link(message(line, "", "Content-Length: 100", *fields))  # The body never comes.
            status, failure = link.response()
            assert (status, link.fields["WWW-Authenticate"]) == (401, 'Bearer realm="service"') and "secret-" not in str(failure)
    assert ask("GET /note", "", "Authorization: Bearer secret-unlisted") == ask("GET /note")
    assert ask("POST /sign", "", bearer("annabel"), "Idempotency-Key: 1")[0] == 200
    assert ask("GET /accounts/broken", "", bearer("annabel"))[0] == 500
    stop_all()
    written = b"".join(file.read_bytes() for file in pathlib.Path().rglob("*") if file.is_file())
    assert b"annabel" in written and b" failed: " in written and b"secret-" not in written


def test_caller_function_chooses_the_status():
    os.environ["LEDGER_CALLERS"] = "1"
    start()
    for status, kind, header in [(401, "refused", "WWW-Authenticate"), (403, "refused", None),
                                 (429, "not_done", "Retry-After"), (503, "not_done", "Retry-After")]:
        link = Link(message("POST /accounts/ann?amount=1", "", f"Authorization: Bearer status-{status}"))
        found, failure = link.response()
        assert (found, failure["kind"], failure["error"]) == (status, kind, "as asked")
        assert {"WWW-Authenticate", "Retry-After"} & set(link.fields) == {header} - {None}
    assert ask("GET /note", "", "Authorization: Bearer status-200")[0] == 401
    assert ask("GET /accounts/ann", "", bearer("ann")) == (200, 0)


def test_retries_count_for_each_caller():
    os.environ["LEDGER_CALLERS"] = "1"
    for _ in range(2):
        start_three("--signs")
        for at in REPLICAS:
            for user, key in [("ann", "k"), ("bob", "k"), ("an", "nk")]:
                for fields in ([f"Idempotency-Key: {key}"], [f"Client-Id: {key}", "Sequence-Number: 1"]):
                    response = ask("POST /sign", {"text": "first"}, bearer(user), *fields, at=at)
                    assert response == (200, {"user": user, "text": "first"})
                    assert ask("POST /sign", {"text": "other"}, bearer(user), *fields, at=at)[0] == 422
        stop_all()


def test_callers_behind_a_gateway():
    os.environ["LEDGER_CALLERS"] = "1"
    pathlib.Path("token").write_text("token-of-the-gateway")
    start("--signs", "--token-file", "token")
    token, user = "Authorization: Bearer token-of-the-gateway", "X-User: ann"
    for fields, status in [([token], 401), ([user], 401), ([token, user], 200), ([token, user, PAGE], 403)]:
        assert ask("POST /sign", "", *fields)[0] == status


def test_change_of_the_token():
    status, text = failed_start("--also-token-file", token_file("tomorrow"))
    assert status == 2 and "needs --token-file" in text
    assert failed_start("--token-file", token_file("yesterday"), "--also-token-file", "missing")[0] == 1
    replicas, balance = start_three("--token-file", "yesterday"), 0
    commands = {at: process.args for at, process in replicas.items()}
    for used, first, further in [("yesterday", "yesterday", ["--also-token-file", "tomorrow"]), ("tomorrow", "tomorrow", [])]:
        for restarted in REPLICAS:
            command = [first if word == "yesterday" else word for word in commands[restarted]]
            replicas[restarted] = restart(replicas[restarted], command + further)
            balance += 1
            for at in REPLICAS:
                response = ask("POST /accounts/ann?amount=1", "", bearer(used), f"Idempotency-Key: {balance}", at=at)
                assert response == (200, balance)
                assert ask("GET /note", "", bearer("somebody"), at=at)[0] == 401
    assert ask("GET /note", "", bearer("yesterday"))[0] == 401
    assert ask("POST /accounts/ann?amount=1", "", bearer("tomorrow"), "Idempotency-Key: 1") == (200, 1)


def test_allowed_origins():
    def seen_by_page(line, *fields):
        link = Link(message(line, "", *fields))
        return link.response()[0], link.fields["Access-Control-Allow-Origin"]

    for wrong in ("*", "null", "app.test", "https://app.test/", "https://*.test", "https://app.test:443", "http://a.test,"):
        status, text = failed_start("--allow-origin", wrong)
        assert status == 2 and "expects origins" in text and not os.path.exists("data"), wrong
    for flags, without_token, from_elsewhere in [((), 200, 403), (("--token-file", token_file("everybody")), 401, 401)]:
        start("--allow-origin", "http://[::1]:3000", "http://b.test,https://App.test", *flags)
        for status, line, *fields in [(204, "OPTIONS /note", "Access-Control-Request-Method: PUT"), (without_token, "GET /note"),
                                      (200, "POST /accounts/ann?amount=1", bearer("everybody")),
                                      (404, "GET /nothing", bearer("everybody")), (412, "PUT /note", "If-Match: *"),
                                      (413, "PUT /note", "Content-Length: 99999999")]:
            assert seen_by_page(line, *fields, PAGE, "Sec-Fetch-Site: cross-site") == (status, "https://app.test")
        for other in ("http://app.test", "https://app.test:8443", "https://app.test.b.test", "null", ""):
            for method in ("OPTIONS", "POST"):
                assert seen_by_page(f"{method} /accounts/ann?amount=1", f"Origin: {other}") == (from_elsewhere, None)
        stop_all()


def test_credentials_need_tls_beyond_loopback():
    def refusal(*flags):
        """The token's file is missing, so that a start which passes the check ends before it listens."""
        return failed_start("--token-file", "missing", *flags)[1]

    PROGRAM[PROGRAM.index("--host") + 1] = "0.0.0.0"
    assert "--allow-plain-http" in refusal()
    for flags in (["--allow-plain-http"], ["--https-cert", "tls.crt", "--https-key", "tls.key"]):
        assert "missing" in refusal(*flags)
    assert "needs --token-file" in failed_start("--allow-plain-http")[1]
    os.environ["LEDGER_CALLERS"] = "1"
    status, text = failed_start()
    assert status == 2 and "--allow-plain-http" in text and not os.path.exists("data")


def test_other_hosts_need_credentials():
    def ask_for(host, line, *fields):
        return Link(message(line, "", *fields).replace("Host: localhost", f"Host: {host}")).outcome()

    for wrong in ("*.test", "https://a.test", "a.test:8000", "a.test,"):
        status, text = failed_start("--allow-host", wrong)
        assert status == 2 and "expects names" in text, wrong
    start("--allow-host", "a.test,b.test", "--allow-origin", "https://app.test:8443", "--advertise", "http://own.test:1/api")
    for host in ("LocalHost:8000", "127.0.0.1", "192.0.2.1:80", "[::1]", "[::1]:8000", "A.test:1",
                 "b.test", "app.test", "own.test"):
        assert ask_for(host, "GET /note")[0] == 200, host
    for host in ("other.test:8000", "localhost.other.test", "127.0.0.1.other.test", "x.a.test"):
        for line in ("GET /note", "GET /replicas", "POST /accounts/ann?amount=1"):
            status, failure = ask_for(host, line, f"Origin: http://{host}", "X-Forwarded-Host: localhost")
            assert status == 403 and f"'{host}' unless --allow-host" in failure["error"], host
    assert ask_for("localhost", "GET http://other.test/note")[0] == 403
    assert ask_for("other.test", "GET HTTP://a.test:1/note")[0] == 200
    assert Link("GET /note HTTP/1.0\r\n\r\n").outcome()[0] == 200, "a health check may send no Host"
    assert ask("GET /accounts/ann") == (200, 0)
    stop_all()
    start("--token-file", token_file("everybody"))
    assert ask_for("other.test", "GET /note", bearer("everybody"))[0] == 200
    stop_all()
    os.environ["LEDGER_CALLERS"] = "1"
    start()
    assert ask_for("other.test", "GET /note", bearer("ann"))[0] == 200


def test_own_flag_wins():
    os.environ["LEDGER_OWN_FLAG"] = "1"
    start("--allow-origin", "https://app.test")
    assert ask("GET /note", "", PAGE)[0] == 403


def test_own_variables_stay_with_the_program():
    os.environ["LEDGER_ALSO_TOKEN_FILE"] = "missing"
    for value, flags, status in [("*", [], 403), (",", [], 403), ("https://app.test", [], 403),
                                 ("*", ["--allow-origin=https://app.test"], 200)]:
        os.environ["LEDGER_ALLOW_ORIGIN"] = value
        start(*flags)
        assert ask("GET /note", "", PAGE)[0] == status
        assert "--also-token-file only from the command line" in pathlib.Path("ledger.log").read_text()
        stop_all()


if __name__ == "__main__":
    main(globals())
