#!/usr/bin/env python3
"""Uses examples/service_starter as a new user does: in a copy outside the repository, with the commands of its README.md.

Usage: service_starter.py BUILD, which is a CMake build with the node's libraries. See tests/build/prebuilt.
"""
import concurrent.futures
import contextlib
import http.client
import http.server
import importlib
import json
import os
import pathlib
import re
import shutil
import signal
import ssl
import subprocess
import sys
import threading

import yaml
from harness import TIMEOUT, Process, beside, reserve_network, run, scratch_directory, wait_until
from starter import ROOT, enter_copy, shell

STARTER = ROOT / "examples/service_starter"
README = (STARTER / "README.md").read_text()
DEPLOYMENT = ROOT / "examples/deployment"
NETWORK = reserve_network()
TOKEN = "a-token-for-this-test"


def blocks(language):
    return re.findall(rf"^```{language}\n(.*?)^```$", README, re.MULTILINE | re.DOTALL)


def new_client(urls, **options):
    return importlib.import_module("client").Client(urls, TOKEN, **options)


def start(name, arguments):
    return Process(["build/jobs", *arguments], stderr=open(f"{name}.log", "a"))


def status_of(directory):
    """None unless the replica is ready."""
    done = subprocess.run(["build/jobs", "--dir", directory, "--admin", "status"], capture_output=True, text=True)
    return done.stdout if done.returncode == 0 else None


def builds_and_passes_its_tests():
    build, test = blocks("bash")
    shell(build)
    shell("cmake --build build -j 1 --target little_raft_node_testing")  # Each step has a time limit.
    assert "100% tests passed" in shell(test)
    steps = yaml.safe_load(pathlib.Path(".github/workflows/test.yml").read_text())["jobs"]["test"]["steps"]
    assert "100% tests passed" in shell("\n".join(step["run"] for step in steps if step.get("name") in ("Build", "Test")))


def its_test_notices_a_new_required_field():
    copy = pathlib.Path("openapi.json")
    current = copy.read_text()
    earlier = json.loads(current)
    earlier["paths"]["/add"]["post"].pop("requestBody")
    copy.write_text(json.dumps(earlier))
    assert "POST /add now requires 'task'" in shell("! ctest --test-dir build -R interface --output-on-failure")
    shell(re.search(r"`(python3 interface_test.py .*?)`", README)[1])
    assert copy.read_text() == current


def one_command_starts_three_replicas():
    host = f"{NETWORK}.9"
    for first_id in (1, 3, 5):  # Each run finds the data of the earlier runs.
        if first_id == 5:
            shutil.rmtree("data/1")
        replicas = Process(["./run"], env=os.environ | {"HOST": host})
        assert replicas.read_line().startswith("Three replicas run")
        assert json.loads(shell(replicas.read_line() + " --silent")) == {"id": first_id, "task": "hello"}
        assert "'waiting'" in run([sys.executable, "-c", blocks("python")[0].replace("127.0.0.1", host)])
        assert "run already" in shell(f"! HOST={host} ./run")
        replicas.send_signal(signal.SIGTERM)
        replicas.wait(TIMEOUT)
        assert not status_of("data/1")


class Hosts:
    """Three replicas with the command line of the manual's systemd unit."""

    def __init__(self):
        pathlib.Path("secret").write_text("a secret of this test's replicas")
        run(["build/jobs", "--dir", "host1", "--init", "--id", "1", "--members", f"1={NETWORK}.1:7000"])
        self.processes = {}
        for n in (1, 2, 3):
            self.start(n)

    def start(self, n):
        line = re.search(r"^ExecStart=\S+ (.*)", (DEPLOYMENT / "locks.service").read_text(), re.MULTILINE)[1]
        names = {"/var/lib/locks": f"host{n}", "%H": f"{NETWORK}.{n}", "/etc/locks/secret": "secret"}
        for old, new in (names | {host: f"{NETWORK}.{i}" for i, host in enumerate(["alpha", "beta", "gamma"], 1)}).items():
            line = line.replace(old, new)
        self.processes[n] = start(f"host{n}", [*line.split(), "--host", f"{NETWORK}.{n}", "--token-file", "token"])
        wait_until(lambda: status_of(f"host{n}"), f"replica {n} is ready")

    def leader(self):
        pattern = rf"{NETWORK}\.(\d):7000 +leader"
        return int(wait_until(lambda: re.search(pattern, status_of("host1") or ""), "a replica leads")[1])


def serves_through_kills_and_a_replacement(hosts):
    added, errors, is_over = [], [], threading.Event()

    def add_jobs(name):
        client = new_client([f"http://{NETWORK}.1:8000"])
        try:
            while not is_over.wait(0.005):
                added.append(client.command("/add", {"task": f"{name} {len(added)}"}))
        except Exception as error:
            errors.append(error)

    def make_progress():
        wanted = len(added) + 30
        wait_until(lambda: errors or len(added) > wanted, "jobs are added")

    wait_until(lambda: len(new_client([f"http://{NETWORK}.1:8000"]).read("/replicas")) == 3, "all replicas are known")
    workers = [beside(add_jobs, name) for name in "abcd"]
    for is_replaced in (False, False, True):
        make_progress()
        victim = 1 if is_replaced else hosts.leader()
        hosts.processes[victim].kill_group()
        make_progress()
        if is_replaced:
            shutil.rmtree(f"host{victim}")
        hosts.start(victim)
    is_over.set()
    for worker in workers:
        worker.join()
    assert not errors, errors
    client = new_client([f"http://{NETWORK}.1:8000"])
    assert client.read("/counts") == {"waiting": len(added), "taken": 0}
    assert sorted(job["id"] for job in added) == list(range(1, len(added) + 1))


def request(path, body, headers={}, method="POST"):
    connection = http.client.HTTPConnection(f"{NETWORK}.2:8000", timeout=TIMEOUT)
    connection.request(method, path, body, {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"} | headers)
    response = connection.getresponse()
    return response.status, json.loads(response.read())


def error_of(call, *arguments):
    try:
        call(*arguments)
    except importlib.import_module("client").ServiceError as error:
        return error
    raise AssertionError("the call has succeeded")


def an_unfinished_job_returns(_):
    client = new_client([f"http://{NETWORK}.2:8000"])
    job = client.command("/take", {"seconds": 1})
    wait_until(lambda: client.read("/work")["taken"] == 0, "the job has returned")
    assert client.read(f"/jobs/{job['id']}") == job
    error = error_of(client.command, "/finish", {"id": job["id"]})
    assert (error.status, error.kind, error.reason) == (404, "rejected", "NotTaken")


class FakeServer(http.server.BaseHTTPRequestHandler):
    def reply(self, status, body):
        self.send_response(status)
        self.end_headers()
        self.wfile.write(body)

    @classmethod
    def start(cls, host):
        server = http.server.ThreadingHTTPServer((host, 8000), cls)
        beside(server.serve_forever)
        return server


def the_client_works_behind_a_proxy():
    script, paths = [], []

    class Proxy(FakeServer):
        def do_GET(self):
            self.reply(200, json.dumps([f"http://{NETWORK}.7:8001"]).encode())

        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            paths.append(self.path)
            self.reply(*script.pop(0)) if script else self.rfile.read()

    Proxy.start(f"{NETWORK}.7")
    urls = [f"http://{NETWORK}.7:8000/api"]
    client = new_client(urls)
    script += [(502, b'{"message": "no upstream"}'), (504, b"<html>"), (201, b"7"), (413, b"<html>"), (502, b""), (403, b"[]")]
    assert client.command("/add") == 7
    error = error_of(client.command, "/add")
    assert "413" in str(error) and error.kind == "refused"
    assert error_of(client.command, "/add").kind == "unknown"
    assert paths == ["/api/add"] * 6 and client._urls == urls
    assert error_of(new_client(urls, timeout=2).command, "/add").kind == "unknown"


def the_client_works_after_an_interrupted_call():
    class Replica(FakeServer):
        def do_GET(self):
            self.reply(200, b"[]")

        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            if self.path == "/lost":
                signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)
                self.rfile.read()
            elif self.headers["Sequence-Number"] == "1":
                self.reply(200, b"7")
            else:
                self.reply(409, b'{"error": "", "kind": "unknown", "reason": "forgotten_client"}')

    Replica.start(f"{NETWORK}.10")
    signal.signal(signal.SIGUSR1, signal.default_int_handler)
    client = new_client([f"http://{NETWORK}.10:8000"])
    with contextlib.suppress(KeyboardInterrupt):
        client.command("/lost")
        raise AssertionError("the call was not interrupted")
    assert client.command("/add") == 7


def threads_of_one_client_share_the_replicas_that_it_discovers():
    urls, both_have_arrived = [f"http://{NETWORK}.11:8000"], threading.Barrier(2)

    class Replica(FakeServer):
        def do_GET(self):
            if self.path == "/together":
                both_have_arrived.wait(TIMEOUT)
            self.reply(200, json.dumps(urls).encode())

    def read_in_two_threads():
        with concurrent.futures.ThreadPoolExecutor(2) as threads:
            assert list(threads.map(client.read, ["/together"] * 2)) == [urls] * 2

    old, client = Replica.start(f"{NETWORK}.11"), new_client(urls)
    read_in_two_threads()
    Replica.start(f"{NETWORK}.12")
    urls.append(f"http://{NETWORK}.12:8000")
    client.read("/alone")
    old.shutdown()
    old.server_close()
    read_in_two_threads()


def answers_a_retry_as_the_first_time(_):
    answers = [request("/add", '{"task": "once"}', {"Client-Id": "b", "Sequence-Number": number}) for number in "1121"]
    assert answers[0] == answers[1] != answers[2]
    assert answers[3][0] == 409 and answers[3][1]["reason"] == "old_sequence"
    status, failure = request("/add", '{"task": "another"}', {"Client-Id": "b", "Sequence-Number": "2"})
    assert (status, failure["kind"], failure["reason"]) == (422, "refused", "key_reused")
    client = new_client([f"http://{NETWORK}.2:8000"])
    client.read("/counts")
    client._idle[0]._sequence = 7  # As if the cluster had forgotten this client.
    assert client.command("/add", {"task": "anew"})["id"] == answers[2][1]["id"] + 1


def forked_clients_get_their_own_answers(_):
    client = new_client([f"http://{NETWORK}.2:8000"])
    client.command("/add", {"task": "before"})
    if (child := os.fork()) == 0:
        os._exit(client.command("/add", {"task": "child"})["task"] != "child")
    assert os.waitpid(child, 0)[1] == 0
    assert client.command("/add", {"task": "parent"})["task"] == "parent"


def threads_of_one_client_get_their_own_answers(_):
    client, tasks = new_client([f"http://{NETWORK}.2:8000"]), [f"task {number}" for number in range(200)]
    with concurrent.futures.ThreadPoolExecutor(8) as threads:
        jobs = list(threads.map(lambda task: client.command("/add", {"task": task}), tasks))
        assert [job["task"] for job in jobs] == tasks
        assert list(threads.map(lambda job: client.read(f"/jobs/{job['id']}"), jobs)) == jobs


def runs_as_a_pod_with_tls():
    host = f"{NETWORK}.8"
    os.mkdir("tls")
    shell(f"""openssl req -x509 -newkey ed25519 -nodes -subj /CN=jobs -addext subjectAltName=IP:{host} \
        -keyout tls/tls.key -out tls/tls.crt && cp tls/tls.crt tls/ca.crt""")
    manifests = [found for file in DEPLOYMENT.glob("locks*.yaml") for found in yaml.safe_load_all(file.read_text())]
    lines = {}
    for manifest in (found for found in manifests if found["kind"] in ("Job", "StatefulSet")):
        line = " ".join(manifest["spec"]["template"]["spec"]["containers"][0]["command"][1:])
        line = re.sub(r"(\S+\.)?locks(?=:)|\[\$\(POD_IP\)\]", lambda found: "1=" * found[0].startswith("1=") + host, line)
        lines[manifest["kind"]] = line.replace("/data/replica", "pod").replace("/tls/", "tls/").split()
    run(["build/jobs", *lines["Job"]])
    assert "needs --token-file" in shell(f"! build/jobs {' '.join(lines['StatefulSet'])} --host 0.0.0.0")
    pod = start("pod", [*lines["StatefulSet"], "--host", host, "--token-file", "token",
                        "--https-cert", "tls/tls.crt", "--https-key", "tls/tls.key"])
    client = new_client([f"https://{host}:8000"], tls=ssl.create_default_context(cafile="tls/ca.crt"))
    assert client.command("/take") is None
    assert client.read("/replicas") == [f"https://{host}:8000"]
    wait_until(lambda: subprocess.run(["curl", "-sf", f"http://{host}:8080/ready"], capture_output=True).returncode == 0, "ready")
    client.close()
    pod.terminate()
    assert pod.wait(TIMEOUT) == 0


def main():
    launcher = [f"{ROOT}/tests/build/prebuilt", os.path.abspath(sys.argv[1]), shutil.which("ccache")]
    os.environ["CMAKE_CXX_COMPILER_LAUNCHER"] = ";".join(filter(None, launcher))
    with scratch_directory() as home:
        enter_copy(STARTER, home, "clang++-22")
        sys.path.insert(0, os.getcwd())
        pathlib.Path("token").write_text(TOKEN + "\n")
        checks = [builds_and_passes_its_tests, its_test_notices_a_new_required_field, one_command_starts_three_replicas,
                  runs_as_a_pod_with_tls, the_client_works_behind_a_proxy, the_client_works_after_an_interrupted_call,
                  threads_of_one_client_share_the_replicas_that_it_discovers]
        on_hosts = [serves_through_kills_and_a_replacement, an_unfinished_job_returns, answers_a_retry_as_the_first_time,
                    forked_clients_get_their_own_answers, threads_of_one_client_get_their_own_answers]
        for check in checks:
            print(check.__name__, flush=True)
            check()
        hosts = Hosts()
        for check in on_hosts:
            print(check.__name__, flush=True)
            check(hosts)
    print("starter: {0} of {0} checks pass".format(len(checks + on_hosts)))


if __name__ == "__main__":
    main()
