#!/usr/bin/env python3
"""Tests with real processes: processes.py NAME runs test_NAME."""
# Labels: long_with_sanitizers
import contextlib
import os
import pathlib
import random
import resource
import shutil
import signal
import socket
import ssl
import subprocess
import sys

from cluster import SERVICE, Cluster, Replica
from harness import PORT, TIMEOUT, Process, scratch_directory, WaitedInVain, wait_until
from history import Operation, Workload, check


def ends(replica, status, text):
    assert replica.exit_status() == status and text in replica.log, f"{status}, '{text}' expected:\n{replica.log}"


def filled(c):
    """A cluster with snapshots and logs; returns the workload."""
    c.start_all()
    with Workload(c) as load:
        wait_until(lambda: all(os.path.exists(f"data{i}/snapshot") for i in c), "all have snapshots")
    return load


def with_lasting_leader(test):
    """Gives the test a cluster whose leader is replica 1, with the word "first". The test needs that leader to stay.
    A leader steps down after a stall of an election timeout. If the test then waits in vain, it begins again.
    Any other failure counts."""
    def repeated(c):
        for _ in range(4):
            leader = c.start_with_one_candidate()
            try:
                leader.insist("append first")
                for i in 2, 3:
                    c[i].insist("length")
                return test(c)
            except WaitedInVain as failure:
                if "stepped_down" not in leader.log:
                    raise
                print(f"The leader has stepped down, and the test has {failure}")
            c.discard()
        raise AssertionError("the leader has stepped down in each attempt")

    return repeated


def offline(i, *arguments):
    return subprocess.check_output([SERVICE, "--id", str(i), "--dir", f"data{i}", *arguments], text=True, timeout=TIMEOUT)


def test_control(_):
    """The check of histories notices each kind of wrong one."""
    a, b = Operation("a", 1, 2, "1"), Operation("b", 3, 4, "2")
    check([a, b, Operation(None, 3, 5, "1")], "ab")
    for history, final in (([a], "aa"), ([a, b], "a"), ([a, b._replace(answer="error no")], "ab"),
                           ([a, Operation(None, 3, 4, "0")], "a"), ([a, b, Operation(None, 1, 2, "2")], "ab"),
                           ([a._replace(answer="2"), b._replace(answer="error maybe")], "ba")):
        with contextlib.suppress(AssertionError):
            check(history, final)
            sys.exit(f"passes: {history}")


def test_kills(c):  # Labels: slow
    c.start_all()
    with Workload(c) as load:
        for _ in range(2):
            for end in Replica.kill, Replica.stop:
                end(c[i := c.leader()])
                load.goes_on(without=[i])
                c.start(i)
                load.goes_on()
            for i in c.leader(), random.randint(1, 3):
                c[i].process.send_signal(signal.SIGSTOP)
                load.goes_on(without=[i])
                c[i].process.send_signal(signal.SIGCONT)
                load.goes_on()
            for i in c:
                c[i].kill()
            c.start_all([])


def last_segment(i):
    return max(pathlib.Path(f"data{i}").glob("raft.*[0-9]"), key=lambda path: int(path.suffix[1:]))


def start_on_broken_disks(c, *controls):
    c.broken_disks = True
    for i in 1, 2, 3:
        os.mkdir(f"control{i}")
        for name in "direct", *controls:
            pathlib.Path(f"control{i}/{name}").touch()
    c.start_all()


def appends_directly(i):
    return os.path.getsize(f"control{i}/direct") > 0


def system_has_direct_appends():
    kind = subprocess.check_output(["stat", "--file-system", "--format=%T", "."], text=True).strip()
    return kind in ("ext2/ext3", "xfs") and os.path.exists("/proc/sys/fs/aio-nr")


def test_power(c):
    start_on_broken_disks(c)
    lose_power_under_load(c, until=lambda: all(map(appends_directly, c)) or not system_has_direct_appends())


def test_power_without_direct_appends(c):
    start_on_broken_disks(c, "no_direct")
    lose_power_under_load(c)
    assert not any(map(appends_directly, c))


def test_power_where_direct_appends_are_not_synced(c):
    start_on_broken_disks(c, "no_flags")
    lose_power_under_load(c)


def test_power_through_the_page_cache(c):
    os.environ["LITTLE_RAFT_DIRECT_IO"] = "0"
    start_on_broken_disks(c)
    lose_power_under_load(c)
    assert not any(map(appends_directly, c))


def lose_power_under_load(c, until=lambda: True):
    undone = 0
    with Workload(c) as load:
        wait_until(until, "the replicas append in the intended way")
        for hangs, kept in (False, "0"), (True, "0"), (False, "0.5"), (True, "0.5"):
            # While the syncs hang, writes pile up that must not be acknowledged.
            if hangs:
                for i in c:
                    pathlib.Path(f"control{i}/hang").touch()
                wait_until(lambda: any(pathlib.Path().glob("control*/undo.*")), "something is not synced")
                assert c[1].ask("append unsynced" + kept).startswith("error")
                load.history.append(Operation("unsynced" + kept, 0, 0, "error maybe"))
            for i in c:
                c[i].kill()
            for i in c:
                pathlib.Path(f"control{i}/hang").unlink(missing_ok=True)
                undone += int(subprocess.check_output([SERVICE, "lose-power", f"data{i}", f"control{i}", kept]))
            c.start_all()
            load.goes_on()
    assert undone > 0


def test_disk_fills(c):
    c.start_all()
    with Workload(c) as load:
        for step in 0, 1:
            i = (c.leader() + step - 1) % 3 + 1
            size = min(os.path.getsize(last_segment(i)), 1 << 20) + 100
            resource.prlimit(c[i].process.pid, resource.RLIMIT_FSIZE, (size, size))
            c[i].says("File too large")
            ends(c[i], 1, "cannot write")
            load.goes_on(without=[i])
            c.start(i)
            load.goes_on()


def test_disk_fails(c):
    c.broken_disks = True
    c.start_all()
    with Workload(c) as load:
        for what in "fail", "fail_directories":
            i = c.leader()
            pathlib.Path(f"control{i}/{what}").touch()
            c[i].says("Input/output error")
            ends(c[i], 1, "cannot sync")
            load.goes_on(without=[i])
            os.remove(f"control{i}/{what}")
            c.start(i)
            load.goes_on()


def test_partitions(c):
    c.use_proxies()
    c.start_all()
    with Workload(c) as load:
        for inward, outward in (True, True), (True, False), (False, True):
            for step in 0, 1:
                i = (c.leader() + step - 1) % 3 + 1
                c.cut = {(j, i) for j in c if inward} | {(i, j) for j in c if outward}
                load.goes_on(without=[i])
                if inward and outward:
                    assert c[i].ask("length").startswith("error no")
                c.cut = set()
                load.goes_on()
    assert len(c.overheard) > 10000 and b"word-1" not in c.overheard, "the traffic is not encrypted"


def test_members(c):
    c.start_all()
    with Workload(c, ids=(1, 2, 3, 4)) as load:
        c.join(4, by=c.leader() % 3 + 1)
        c[2].insist("transfer 1")
        for i, by in (1, 4), (2, 2):  # The leader, and one that asks for it itself.
            c[by].insist(f"remove {i}")
            c.pop(i).stop()
            load.goes_on()
        answer = wait_until(lambda: [a for a in [c[3].ask(f"add 5 {c.address(5)}")] if "not done" not in a], "a leader is asked")
        assert "outcome unknown" in answer[0]
        c[3].insist(f"add 5 {c.address(5)} learner")
        for line, why in ((f"add 1 {c.address(1)}", "a former member"), (f"add 6 {c.address(3)}", "has that address"),
                          ("add 6 nowhere", "host:port"), ("remove 9", "no member has"), ("transfer 5", "is a learner")):
            for i in c:
                wait_until(lambda: why in c[i].ask(line), f"'{line}' is refused")
        c[4].insist("remove 5")
    assert sorted(c[4].status("members").split()) == c.members((3, 4))[1:]


def test_addresses(c):
    load = filled(c)
    c.stop_all()
    c.start(1, ["--address", c.address(11)]).says("the other members expect it at " + c.address(1))
    c[1].stop()
    ends(c.start(1, ["--move", f"7={c.address(7)}"]), 1, "not know of a member 7")
    for i in c:
        offline(i, "--move", *(f"{j}={c.address(10 + j)}" for j in c))
    c.start_all([])
    with load:
        assert c.address(12) in c[1].status("members")


def test_wiped(c):
    load = filled(c)
    identity = c[3].status("identity")
    c.stop_all()
    os.rename("data1", "old1")
    shutil.rmtree("data2")
    ends(c.start(1, []), 2, "there is nothing in")
    for replica in [c.start(1), c.start(2)]:
        replica.says("waiting for members 3")
    assert c[1].ask("append never").startswith("error no")
    c.start(3)
    for i in 1, 2:
        c[i].says("this replica is not participating")
    assert "has lost its disk" in c[2].ask("append never")
    c.stop_all()
    ends(c.start(2, ["--alone"]), 1, "has no log")
    for _ in range(2):
        assert "MAY BE LOST" in offline(3, "--alone")
    assert c.start(3).insist("list").split() == load.final
    assert c[3].status("identity") != identity
    c.start(1, directory="old1").says("this is another cluster with the same name")
    c[1].kill()
    for i in 1, 2:
        shutil.rmtree(f"data{i}")
        c.join(i, by=3)
    with load:
        pass


def test_all_wiped(c):
    filled(c)
    identity = c[1].status("identity")
    c.stop_all()
    for i in c:
        shutil.rmtree(f"data{i}")
    c.start_all()
    assert c[1].insist("length") == "0" and c[1].status("identity") != identity


@with_lasting_leader
def test_older_copy(c):
    """Only a leader that has stayed can notice."""
    def append_words():
        for _ in range(40):
            c[2].insist("append word")

    append_words()
    wait_until(lambda: os.path.exists("data2/snapshot"), "there is a snapshot")
    c[2].kill()
    shutil.copytree("data2", "older", ignore=shutil.ignore_patterns("admin.sock"))
    c.start(2)
    append_words()
    c.await_acknowledgement(leader=1, follower=2)
    c[2].kill()
    c.start(2, directory="older")
    c[2].says("its disk was rolled back")
    c[1].says("replica 2 is not participating")


def test_backup(c):
    c.be_patient()
    load = filled(c)
    c[c.leader() % 3 + 1].insist("backup kept")
    assert "outside the replica's data directory" in c[1].ask("backup data1/snapshot")
    wait_until(lambda: "No such file" in c[1].ask("backup nowhere/kept"), "it says why it failed")
    c.stop_all()
    restore = ["--address", c.address(1), "--restore"]
    ends(c.start(1, [*restore, "kept"]), 1, "there is already data in")
    shutil.rmtree("data1")
    pathlib.Path("torn").write_bytes(pathlib.Path("kept").read_bytes()[:-1])
    ends(c.start(1, [*restore, "torn"]), 1, "torn is damaged")
    ends(c.start(1, [*restore, "absent"]), 1, "there is no file")
    offline(1, *restore, "kept")
    assert c.start(1, []).insist("list").split() == load.final
    shutil.copy("data1/snapshot", "data2/snapshot")
    ends(c.start(2), 1, "snapshot belongs to another cluster")


def test_copied(c):
    load = filled(c)
    ends(Replica(["--id", "1", "--dir", "data1"]), 1, "in use by another process")
    c[1].stop()
    shutil.copytree("data1", "copy")
    ends(Replica(["--id", "2", "--dir", "copy"]), 1, "belongs to replica 1")
    ends(c.start(1, ["--cluster", "other"]), 1, "of cluster 'node'")
    twin = c.start(1, ["--address", c.address(9)], "copy")
    c.start(1)
    c[2].says("two processes are running as replica 1")
    twin.kill()
    os.remove("copy/snapshot")
    ends(Replica(["--id", "1", "--dir", "copy"]), 1, "a gap between the state and the log")
    with load:
        pass


def test_command_lines(c):
    one = f"1={c.address(1)}"
    for line, text in {"": "--id is required", "--id 1": "--dir is required", "--id x": "positive integer",
                       "1": "is not an option", "--id -1": "positive integer", "--id 1 --id 2": "given more than once",
                       "--dir": "exactly one value"}.items():
        ends(Replica(line.split()), 2, text)
    for line, text in {
        "--member": "unknown option --member", "--members": "requires ID=HOST:PORT",
        f"--members {one[2:]}": "expects ID=HOST:PORT",
        "--members 1=localhost": "host:port", "--members 1=localhost:65536": "host:port", "--join": "needs --address",
        f"--members {one},{one}": "listed more than once", f"--members {one} 2{one}": "two members have the address",
        f"--members 2{one}": "does not include replica 1", f"--members {one} --join": "cannot be combined",
        "--lease-drift 500": "must be below", "--snapshot-every 0 --heartbeat 500": "must be below",
        "--heartbeat 500": "must be below", "--timeout 5s": "positive integer", "--timeout 99999999999999": "at most one day",
        "--allow-host a.test:80": "expects names",
        "--tls-ca short": "given together", "--alone=no": "not take a value", "--restore x": "needs --address",
        f"--members {one} --bind here": "takes an IP address",
    }.items():
        ends(Replica(["--id=1", "--dir", "data1", *line.split()]), 2, text)
    ends(Replica(["--id=1", "--dir", "data1", "--members", f"1={c.address(254)}"]), 1, "Address already in use")
    assert "--members" in offline(1, "--help")
    c.start(1, c.members((1, 2)))
    c.start(2)
    c[1].says("2 (started with a different member list)")
    assert c[1].ask("append never").startswith("error no")
    c.stop_all()
    c.start_all()


def test_events_without_a_reader(c):
    reader, writer = os.pipe()
    os.close(reader)
    for count, how in enumerate([{"stderr": writer}, {"preexec_fn": lambda: os.close(2)}], 1):
        with Process([SERVICE, "--id=1", "--dir=data1", *c.members([1])], **how) as process:
            try:
                process.stdin.write(b"tag append-patiently word\n")
                assert process.stdout.readline() == b"tag %d\n" % count
                assert os.readlink(f"/proc/{process.pid}/fd/2").startswith(("pipe:", "/dev/null"))
            finally:
                process.kill()


def test_hostile(c):
    c.start_all()
    target = (f"{c.network}.{c.leader()}", PORT)
    with Workload(c):
        silent = [socket.create_connection(target, TIMEOUT) for _ in range(20)]
        for front in [b"", b"\xff" * 4, b"GET / HTTP/1.1\r\n", b"\x16\x03\x01\x00\x40\x01"] * 20:
            with socket.create_connection(target, TIMEOUT) as stranger, contextlib.suppress(ConnectionError):
                stranger.sendall(front + random.randbytes(random.choice([0, 3, 100, 50000])))
        with contextlib.suppress(ssl.SSLError, ConnectionError):
            ssl._create_unverified_context().wrap_socket(socket.create_connection(target, TIMEOUT))
            sys.exit("TLS without the key succeeds")
        assert all(connection.recv(1) == b"" for connection in silent)
        c[3].kill()
        pathlib.Path("wrong").write_text("the secret of somebody else")
        c.trust[1] = "wrong"
        c.start(3).says("do both replicas have the same secret?")
        assert c[3].ask("length").startswith("error no")
        c[3].kill()
        pathlib.Path("edited").write_bytes("the secret of this test \r\n".encode("utf-8-sig"))
        c.trust[1] = "edited"
        c.start(3)


def make_certificate(name):
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=" + name,
                    "-keyout", name + ".key", "-out", name], check=True, capture_output=True)


def test_certificates(c):
    def trust(name):
        make_certificate(name)
        c.trust = ["--tls-ca", name, "--tls-cert", name, "--tls-key", name + ".key"]

    trust("ours")
    filled(c)
    c[3].kill()
    trust("theirs")
    c.start(3)
    c[1].says("certificate was rejected")
    assert c[3].ask("length").startswith("error no")


def test_certificate_is_no_secret(c):
    """A server with a certificate, and without the key, is not talked to."""
    make_certificate("own")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("own", "own.key")
    with socket.create_server((f"{c.network}.2", PORT)) as listener:
        listener.settimeout(TIMEOUT)
        c.start(1)
        with contextlib.suppress(ssl.SSLError, ConnectionError):
            context.wrap_socket(listener.accept()[0], server_side=True)
            sys.exit("TLS without the key succeeds")
    c[1].says("certificate was rejected")


def main(tests):
    random.seed(1)
    with scratch_directory():
        cluster = Cluster()
        try:
            tests["test_" + sys.argv[1]](cluster)
        except BaseException:
            for replica in cluster.all[-6:]:
                print("---", *replica.process.args[1:5], "\n" + replica.log[-1500:])
            raise


if __name__ == "__main__":
    main(globals())
