#!/usr/bin/env python3
"""--http: metrics, probes, and clients that misbehave."""
import contextlib
import http.client
import json
import os
import pathlib
import re
import resource
import socket
import time

from admin_socket import insist, wait_until_ready
from cluster import admin, status_of
from harness import PORT, TIMEOUT, beside, wait_until
from processes import ends, main
from rotation import DAY, FILES, issue, make_authority, put_in_force

HTTP_PORT = PORT + 1


def start(c, i, how=None):
    return c.start(i, [*(c.members() if how is None else how), "--http", f"{c.network}.{i}:{HTTP_PORT}"])


def start_all(c, more=()):
    for i in 1, 2, 3:
        start(c, i, [*c.members(), *more])
    for i in 1, 2, 3:
        c[i].insist("length")


def get(c, i, path, method="GET", **headers):
    """The status and the body."""
    with contextlib.closing(http.client.HTTPConnection(f"{c.network}.{i}", HTTP_PORT, timeout=TIMEOUT)) as connection:
        connection.request(method, path, headers=headers)
        response = connection.getresponse()
        return response.status, response.read().decode()


def metrics(c, i):
    lines = [line.removeprefix("little_raft_").split() for line in get(c, i, "/metrics")[1].splitlines() if line[0] != "#"]
    return {name: float(value) for name, value in lines}


def metrics_once(c, holds, what):
    """The first scrape of replica 1 for which `holds` is true."""
    return wait_until(lambda: [m for m in [metrics(c, 1)] if holds(m)], what)[0]


def metrics_at_rest(c):
    applied = int(c[1].status("applied"))
    return metrics_once(c, lambda m: m["applied_index"] == m["log_index"] >= applied and m["ready"], "the metrics are current")


def connect(c, i):
    return socket.create_connection((f"{c.network}.{i}", HTTP_PORT), TIMEOUT)


def test_http_metrics(c):
    c.be_patient()
    c.broken_disks, c.election_timeout = True, "2000"
    start(c, 1, c.members([1])).insist("length")
    before = metrics_at_rest(c)
    for _ in range(5):
        assert c[1].ask("append private-word").isdigit()
    after = metrics_at_rest(c)
    assert after["commands_total"] == 5 and after["leader"] == after["ready"] == 1
    entries = after["applied_index"] - before["applied_index"]
    assert entries >= 5
    for name in "commit", "apply":
        assert after[f"{name}_seconds_count"] - before[f"{name}_seconds_count"] == entries
    assert not any("private-word" in get(c, 1, path)[1] for path in ("/metrics", "/status", "/history"))

    pathlib.Path("control1/hang").touch()
    writer = beside(c[1].ask, "append slow")
    wait_until(lambda: metrics(c, 1)["sync_wait_seconds"] > 0.5, "a sync hangs")
    os.remove("control1/hang")
    writer.join()
    c[1].insist("length")
    slow = metrics_at_rest(c)
    for name in "sync", "commit":
        assert slow[f"{name}_seconds_sum"] - after[f"{name}_seconds_sum"] > 0.5
        assert slow[f'{name}_seconds_bucket{{le="0.5"}}'] < slow[f"{name}_seconds_count"]


def flood(c, what):
    """Returns when replica 1 refuses calls, and has measured their wait."""
    before = metrics(c, 1)["overload_refusals_total"]
    assert c[1].ask("flood " + what) == "ok"
    wait_until(lambda: metrics(c, 1)["overload_refusals_total"] > before, "calls are refused")
    wait_until(lambda: metrics(c, 1)["expected_wait_seconds"] > 0.1, "calls wait")


def test_overload_is_shown_and_admin_works(c):
    c.election_timeout = "1000"
    start(c, 1, c.members([1])).insist("append word")
    assert status_of(1)["overload"] == {"refusals": 0, "expected_wait": 0} and "overload" not in c[1].log
    flood(c, "commands")
    c[1].says("warning overloaded: this replica is refusing calls")
    assert re.search(r"^expected wait \d+ ms, calls refused .* [1-9]\d*$", admin("data1", "status", status=None).stdout,
                     re.MULTILINE)
    wait_until(lambda: any(sample["refusals"] for sample in json.loads(get(c, 1, "/history")[1])), "the plot has refusals")
    wait_until(lambda: get(c, 1, "/ready")[0] == 200, "it is ready")
    insist(1, "backup", "backup")
    wait_until(lambda: metrics(c, 1)["backup_last_success_timestamp_seconds"] > 0, "the metrics show the backup")
    insist(1, "verify")
    c[1].ask("flood nothing")
    c[1].says("info the overload has ended")
    wait_until(lambda: status_of(1)["overload"]["expected_wait"] == 0, "nothing waits")


def test_overloaded_replica_becomes_ready(c):
    # Local reads can overload only a replica that has the cluster's initial state.
    for i in 1, 2:
        start(c, i, c.members([1, 2]))
    c[1].insist("append word")
    for i in 2, 1:
        c[i].stop()
    start(c, 1, c.members([1, 2])).ask("status")
    flood(c, "reads")
    assert get(c, 1, "/ready")[0] == 503
    start(c, 2, c.members([1, 2]))
    wait_until(lambda: get(c, 1, "/ready")[0] == 200, "it is ready")


def user_metrics(c, how, is_up):
    """Sets the hook of replica 1, and returns a scrape after its effect. A loaded machine can make any hook late."""
    assert c[1].ask("metrics " + how) == "ok"
    return metrics_once(c, lambda m: m["user_metrics_up"] == is_up, "the hook is called")


def test_user_metrics(c):
    c.be_patient()
    start(c, 1, c.members([1])).insist("length")
    assert "user_metrics_up" not in metrics(c, 1)
    assert user_metrics(c, "throws", is_up=0)["term"] >= 1
    c[1].says("the application's metrics are omitted, because its hook")
    assert "private" not in get(c, 1, "/status")[1]
    assert "fine" not in user_metrics(c, "invalid", is_up=0)
    for count in 1, 2:
        assert c[1].ask("append word") == str(count)
        assert user_metrics(c, "words", is_up=1)["words_stored"] == count
    c[1].stop()


def test_user_metrics_hang(c):
    c.be_patient()
    start(c, 1, c.members([1])).insist("length")
    hold = pathlib.Path("hold")
    hold.touch()
    assert user_metrics(c, "held", is_up=0)["term"] >= 1
    c[1].says("its hook did not return within 1 s")
    assert get(c, 1, "/live")[0] == 200 and c[1].ask("append word") == "1"
    wait_until_ready("data1")
    hold.unlink()
    assert user_metrics(c, "held", is_up=1)["released"] == 1

    hold.touch()
    wait_until(lambda: metrics(c, 1)["user_metrics_up"] == 0, "the hook hangs again")
    stopper = beside(c[1].stop)
    c[1].says("this replica has stopped")
    hold.unlink()
    stopper.join()
    assert c[1].exit_status() == 0 and "the hook outlasts the replica" in c[1].log


def test_http_probes(c):
    start(c, 1).says("the status page is at")
    assert get(c, 1, "/live") == (200, "ok\n")
    assert get(c, 1, "/ready")[0] == 503
    wait_until(lambda: get(c, 1, "/ready") == (503, "this replica is waiting for all members of the new cluster to start\n"),
               "it says why")
    for i in 2, 3:
        start(c, i)
    c[1].insist("transfer 1")
    wait_until(lambda: get(c, 1, "/ready") == (200, "ok\n"), "it is ready")
    c[3].kill()
    wait_until(lambda: json.loads(get(c, 1, "/status")[1])["members"][2]["state"] == "not connected", "it shows the dead")
    c[2].kill()
    wait_until(lambda: get(c, 1, "/ready") == (503, "no leader is known\n"), "it is not ready")
    assert get(c, 1, "/live")[0] == 200


def test_http_on_loopback_refuses_other_hosts(c):
    start(c, 1, [*c.members([1]), "--allow-host", "a.test,b.test", "--advertise", "https://own.test/api"]).insist("length")
    wait_until(lambda: get(c, 1, "/ready")[0] == 200, "it is ready")
    for host in "LocalHost:1", "[::1]", "192.0.2.1:80", "B.test:1", "own.test":
        assert get(c, 1, "/status", Host=host)[0] == get(c, 1, f"http://{host}/status", Host="other.test")[0] == 200, host
    for path in "/", "/status", "/history", "/page.js", "/status?/live":
        status, text = get(c, 1, path, host="other.test")
        assert status == 403 and "--allow-host" in text, path
        assert get(c, 1, f"http://other.test{path}", "HEAD", Host="localhost") == (403, ""), path
    for path in "/live", "/ready", "/metrics?a=b":
        assert get(c, 1, path, Host="other.test")[0] == get(c, 1, f"http://other.test{path}")[0] == 200, path


def test_http_after_a_fault(c):
    start(c, 1, c.members([1])).insist("length")
    c[1].ask("append-patiently too-large")
    c[1].says("out of memory: std::bad_alloc")
    assert c[1].log.index("with more memory") < c[1].log.index("--skip")
    wait_until(lambda: get(c, 1, "/live")[0] == 503, "it is not live")
    assert get(c, 1, "/ready")[0] == 503
    status = get(c, 1, "/status")[1]
    assert "this replica has stopped (see the log for details)" in status and "bad_alloc" not in status


def test_http_hides_why_calls_failed(c):
    c.be_patient()
    start(c, 1, c.members([1])).insist("length")
    admin("data1", "backup", "missing/backup", status=1)
    admin("data1", "add", 2, c.address(1), status=1)
    for event in "a backup failed", "the call to add replica 2 did not succeed":
        c[1].says(event + ": ")
        wait_until(lambda: event + " (see the log for details)" in get(c, 1, "/status")[1], "the status hides the cause")


def test_http_options(c):
    for wrong in "0", "65536", "name:80", ":80":
        ends(c.start(1, [*c.members([1]), "--http", wrong]), 2, "--http expects")
    with socket.create_server((f"{c.network}.1", HTTP_PORT)):
        ends(start(c, 1, c.members([1])), 1, f"cannot listen on {c.network}.1:{HTTP_PORT}")
    with socket.socket() as reservation:
        reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reservation.bind(("127.0.0.1", 0))
        port = reservation.getsockname()[1]
        c.start(1, [*c.members([1]), "--http", str(port)]).says(f"http://127.0.0.1:{port}/")
        socket.create_connection(("127.0.0.1", port)).close()
        with socket.socket() as elsewhere:
            assert elsewhere.connect_ex((f"{c.network}.1", port)) != 0


def test_http_serves_what_the_status_page_loads(c):
    start(c, 1, c.members([1])).insist("length")
    page = get(c, 1, "/")[1]
    for name, part in (("page.css", "color"), ("page.js", "fetch(")):
        status, body = get(c, 1, "/" + name)
        assert f'"{name}"' in page and status == 200 and part in body


def test_http_bad_requests(c):
    # Threads get as little with `ulimit -s unlimited`.
    resource.setrlimit(resource.RLIMIT_STACK, (2 << 20, resource.getrlimit(resource.RLIMIT_STACK)[1]))
    start(c, 1, c.members([1])).insist("length")
    assert get(c, 1, "/other")[0] == 404 and get(c, 1, "/metrics", "POST")[0] == 405
    assert get(c, 1, "/live?from=probe", "HEAD") == (200, "")
    assert get(c, 1, "/live", Range="bytes=" + "-," * 4050 + "-") == (200, "ok\n")
    assert get(c, 1, "/", **{"Range": "bytes=0-,0-,0-", "Accept-Encoding": "br, gzip"}) == get(c, 1, "/")
    for request in (b"\r\n\r\n", b"\xff\0\r\n\r\n", b"GET /\r\n\r\n", b"x" * 16384, b"GET /" + b"a" * 9000 + b" HTTP/1.1\r\n\r\n",
                    b"GET / HTTP/1.1\r\nRange: bytes=".ljust(16384, b"0"), b"GET /?" + b"a" * 8000 + b" HTTP/9\r\n\r\n",
                    b"POST / HTTP/1.1\r\nContent-Length: 99999999999\r\n\r\n"):
        with connect(c, 1) as client:
            client.sendall(request)
            assert client.makefile("rb").read().startswith(b"HTTP/1.1 4"), request[:50]
    assert get(c, 1, "/live")[0] == 200
    c[1].stop()


def test_http_slow_clients(c):
    """They hold their connections while a command and a probe go through, so neither has waited for their timeout."""
    c.be_patient()
    start(c, 1, c.members([1]))
    c[1].insist("append early")
    length = int(c[1].insist("length"))
    descriptors = len(os.listdir(f"/proc/{c[1].process.pid}/fd"))
    with contextlib.ExitStack() as clients:
        for _ in range(300):
            last = clients.enter_context(connect(c, 1))
            last.sendall(b"GET /live HTTP/1.1\r\nHost: ")
        assert get(c, 1, "/live")[0] == 200
        assert c[1].ask("append word") == str(length + 1)
        assert len(os.listdir(f"/proc/{c[1].process.pid}/fd")) < descriptors + 70
        last.sendall(b"x\r\n\r\n")
        assert last.makefile("rb").read().startswith(b"HTTP/1.1 200")
        assert clients.enter_context(connect(c, 1)).recv(1) == b"", "a silent client is hung up on"
        clients.enter_context(connect(c, 1)).sendall(b"GET")
        c[1].stop()


def test_certificate_expiry_metric(c):
    name = "certificate_expiry_timestamp_seconds"
    start(c, 2, c.members([2])).insist("length")
    assert name not in metrics(c, 2)
    began = int(time.time())
    make_authority("ours", days=20)
    put_in_force(issue("first", "ours", until=10 * DAY))
    c.trust = FILES
    start(c, 1, c.members([1])).insist("length")
    assert began <= metrics(c, 1)[name] - 10 * DAY <= time.time()
    put_in_force(issue("second", "ours", until=30 * DAY))
    wait_until(lambda: began <= metrics(c, 1)[name] - 20 * DAY <= time.time(), "it shows the end of the authority")


if __name__ == "__main__":
    main(globals())
