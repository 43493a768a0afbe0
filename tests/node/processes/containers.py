#!/usr/bin/env python3
"""What a replica needs in a container, with real processes."""
# Labels: no_sanitizers
import os
import pathlib
import signal
import socket
import subprocess
import sys

from cluster import SERVICE, Replica
from harness import PORT, TIMEOUT, Process, beside
from processes import ends, main, offline

SCRIPT = os.path.abspath(__file__)


def test_own_flags(c):
    alone = c.members([1])
    assert c.start(1, alone).ask("flags") == "hello 80 false"
    c[1].stop()
    assert c.start(1, ["--port=0", *alone, "--loud", "--greeting", "good day"]).ask("flags") == "good day 0 true"
    for line, text in {"--port 65536": "at most 65535", "--port x": "positive integer", "--loud 1": "not take a value",
                       "--greeting": "exactly one value", "--greetings x": "unknown option --greetings"}.items():
        ends(Replica(line.split()), 2, text)
    usage = offline(1, "--help")
    assert "  --port N                    where they connect\n" in usage and "--members" in usage and "WORDS_DIR" in usage


def test_environment(c):
    variables = {"WORDS_ID": "1", "WORDS_DIR": "data1", "WORDS_MEMBERS": f"1={c.address(1)},", "WORDS_SECRET_FILE": "secret",
                 "WORDS_GREETING": "good day", "WORDS_PORT": "81", "WORDS_LOUD": "true", "WORDS_JOIN": "0", "WORDS_BIND": "",
                 "WORDS_SNAPSHOT_EVERY": "0", "WORDS_ALONE": "1", "WORDS_INIT": "1", "WORDS_OF_SOMETHING_ELSE": "x",
                 "WORDS_ACCEPT_CHANGED_TYPES": "only for the program"}
    replica = Replica(["--port", "82"], variables)
    assert replica.insist("append word") == "1" and replica.ask("flags") == "good day 82 true"
    pathlib.Path("short").write_text("short\n")
    ends(Replica([], variables | {"WORDS_SECRET_FILE": "absent"}), 1, "--secret-file absent: No such file")
    ends(Replica([], variables | {"WORDS_SECRET_FILE": "short"}), 1, "16 bytes")
    for name, value, text in (("WORDS_LOUD", "yes", "WORDS_LOUD must be 1"), ("WORDS_ID", "one", "--id must be a positive"),
                              ("WORDS_LEASE_DRIFT", "500", "must be below")):
        ends(Replica([], variables | {name: value}), 2, text)


def test_service_links(c):
    """The variables that Kubernetes sets for a Service named words."""
    link = "tcp://127.0.0.1:81"
    arguments = ["--id", "1", "--dir", "data1", *c.members([1])]
    for variables, more, flags, warnings in (({"WORDS_PORT": link}, [], "hello 80 false", 1),
                                             ({"WORDS_PORT": link}, ["--port", "82"], "hello 82 false", 0),
                                             ({"WORDS_GREETING": link}, [], f"{link} 80 false", 0)):
        replica = Replica([*arguments, *more], variables)
        assert replica.ask("flags") == flags
        replica.stop()
        assert replica.log.count(f"={link}, because it is the address") == warnings, replica.log


def test_process_one(c):
    """SIGTERM ends process 1 of a container, although the program has not called wait()."""
    unshare = ["unshare", "--map-root-user", "--pid", "--fork", "--kill-child"]
    if subprocess.run([*unshare, "true"]).returncode != 0:
        return print("skipped: there are no namespaces")
    with Process([*unshare, SERVICE, "--id=1", "--dir=data1", *c.members([1])]) as outer:
        try:
            outer.write_line("tag flags")
            assert outer.read_line().startswith("tag hello")
            replica = pathlib.Path(f"/proc/{outer.pid}/task/{outer.pid}/children").read_text()
            os.kill(int(replica), signal.SIGTERM)
            assert outer.wait(TIMEOUT) == 128 + signal.SIGTERM
        finally:
            outer.kill()


def test_published_ports(c):
    """The others reach each replica through a proxy, at another host and port than it listens on."""
    def publish(i, listener):
        while True:
            near = listener.accept()[0]
            try:
                far = socket.create_connection((f"{c.network}.{100 + i}", PORT + i))
            except OSError:
                near.close()
                continue
            beside(c.carry, near, far, None)
            beside(c.carry, far, near, None)

    for i in 1, 2, 3:
        beside(publish, i, socket.create_server((f"{c.network}.{i}", PORT)))
        how = c.members((1, 2)) if i < 3 else ["--join", "--address", c.address(i)]
        c.start(i, [*how, "--bind", f"{c.network}.{100 + i}:{PORT + i}"])
    c[1].insist(f"add 3 {c.address(3)}")
    assert c[3].insist("append word") == "1"
    for wrong in "localhost:7000", "127.0.0.1:0", "127.0.0.1:65536", "[::1]", ":7000":
        ends(c.start(4, [*c.members([4]), "--bind", wrong]), 2, "--bind takes an IP address")


def test_names_of_both_families(c):
    """A replica that has a name listens on all interfaces, so this runs in a network of its own."""
    if "OWN_NETWORK" not in os.environ:
        unshare = ["unshare", "-rn", "sh", "-c", 'ip link set lo up && ip address show lo | grep -q ::1 && exec "$@"', "sh"]
        if subprocess.run([*unshare, "true"]).returncode != 0:
            return print("skipped: there are no namespaces, or no IPv6")
        return subprocess.run([*unshare, sys.executable, SCRIPT, sys.argv[1]], env={**os.environ, "OWN_NETWORK": "1"}, check=True)
    members = ["--members", f"1=six.test:{PORT + 1}", f"2=127.0.0.1_127.0.0.2:{PORT + 2}", f"3=[::1]:{PORT + 3}"]
    c.start(1, members)
    c.start(2, members)
    c.start(3, [*members, "--bind", f"[::1]:{PORT + 3}"]).insist("append word")
    ends(c.start(1, members, "other"), 1, f"cannot listen on *:{PORT + 1}: Address already in use")


if __name__ == "__main__":
    main(globals())
