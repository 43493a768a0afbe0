"""Whether this version opens what commit b6e482b, which is version 0.2.0, has stored.

The archives lie beside this script. None may be made anew to make it pass. In each of those with directories, replica 4
replaces 3 in the log after the snapshot, and replica 2 led and was killed.
- journal-data-v3: three directories of service.cpp at cluster version 3. Snapshot and log have contexts,
  keys, a key whose command threw, fenced commands of which one was refused, verify(), and timers that have fired. Two
  timers are pending: one is overdue by now, and one is not.
- table-data-v3: the same service with its machine on SQLite, without timers and exceptions. Each database is ahead of its
  checkpoint. Replica 4 has the snapshot that it was sent. Each is also opened after its database has been lost.
- kv-data-v3: three directories of kv_server at cluster version 2. Snapshot and log have forwarded writes, transactions,
  and scripts that need that version's rules. One has just enough steps; another has just too few, and must fail again.
- journal-backup-v3, table-backup-v3, kv-backup-v3: a backup of each; the first two with their file of types.
Replicas would mend each other, so a copy of each directory is also opened by itself, with --alone.

Usage: stored_data.py KV_SERVER SERVICE
"""
import atexit
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time

from harness import try_to_reserve, wait_until
from resp import insist
from service import Service, end_all, expect, finish, kind, soon, started

HERE = pathlib.Path(__file__).resolve().parent
SERVER, SERVICE = map(os.path.abspath, sys.argv[1:])
REPLICAS = (1, 2, 4)  # The logs say where on loopback they are.
NETWORK, KV_PORT = "127.91.20", 15302


def expected(home):
    return json.loads((home / "expected.json").read_text())


def copy_of(home, replica, name):
    return shutil.copytree(home / str(replica), home / f"{name}{replica}")


def inspect(home, replica, *program):
    said = finish(*program, "--id", replica, "--dir", home / str(replica), "--inspect")
    expect(f"missing in '{said}'", [each for each in (expected(home)["identity"], "damage: none") if each not in said], [])


def check_nodes(home, machine, directories):
    """All is there, no key is applied again, a write is taken, and all that holds after another start."""
    stored = expected(home)
    lines, rest = stored["lines"], stored["rest"].split()
    overdue = [timer for timer in rest if "@" in timer and int(timer.split("@")[1]) < time.time() * 1e6]
    rest = [word for word in rest if word not in overdue]
    for n in (1000, 1001):
        nodes = {replica: Service(SERVICE, machine, path, "--id", replica) for replica, path in directories.items()}
        for replica, node in nodes.items():
            name = directories[replica].name
            for timer in overdue:
                lines.append(node.ask(f"watch {len(lines) + 1} 30000"))
                expect(f"the overdue timer in {name}", lines[-1].split("/")[:2], [timer.split("@")[0], "timer"])
            overdue = []
            for key, first in stored["keys"].items():
                again = node.ask(f"put 999 {key}")
                if machine == "journal" or kind(again) != "unknown":  # Either way it is not applied.
                    expect(f"a retry with {key} in {name}", again if kind(again) == "done" else kind(again), first)
            expect(f"the lines in {name}", node.lines(), lines)
            expect(f"the other members in {name}", node.ask("rest").split(), rest)
            status = node.await_ready().status()
            if len(nodes) > 1:
                expect("the identity", status["identity"], stored["identity"])
                expect("the members", {str(each["id"]): each["address"] for each in status["members"]}, stored["members"])
        lines.append(node.ask(f"put {n} key{n}"))
        expect("a write", lines[-1].split("/")[:2], [str(n), f"c{n}"])
        if machine == "journal":
            rest.insert(rest.index("timers"), f"c{n}")
        if len(nodes) > 1:
            soon("--admin verify", lambda: node.admin("verify")[0], 0)
            expect("a used id is taken again", node.ask(f"add 3 {NETWORK}.3:15309 learner") == "ok", False)
        for node in nodes.values():
            node.stop()


def node_data(home, machine):
    program = (SERVICE, "--machine", machine)
    for replica in REPLICAS:
        inspect(home, replica, *program)
        if machine == "journal":  # Its file of types still counts.
            finish(program[0], "--machine", "changed", "--id", replica, "--dir", copy_of(home, replica, "changed"),
                   status="failure")
        copy = copy_of(home, replica, "alone")
        finish(*program, "--id", replica, "--dir", copy, "--alone")
        check_nodes(home, machine, {replica: copy})
    clusters = [{replica: home / str(replica) for replica in REPLICAS}]
    if machine == "table":
        clusters.append({replica: copy_of(home, replica, "rebuilt") for replica in REPLICAS})
        for path in clusters[-1].values():
            shutil.rmtree(path / "state")
    for directories in clusters:
        check_nodes(home, machine, directories)


def node_backup(home, machine):
    restore = ("--id", 9, "--address", f"{NETWORK}.9:15300", "--restore", home / "backup")
    if machine == "journal":
        finish(SERVICE, "--machine", "changed", "--dir", home / "changed", *restore, status="failure")
    finish(SERVICE, "--machine", machine, "--dir", home / "9", *restore)
    check_nodes(home, machine, {9: home / "9"})


def ask(replica, *words):
    return insist((f"{NETWORK}.{replica}", KV_PORT), *words)


def start_server(home, replica, directory, *options):
    if not (home / "secret").exists():  # Another replica may be reading it.
        (home / "secret").write_text("no secret, but a test's key\n")
    process = subprocess.Popen([SERVER, "--id", str(replica), "--dir", directory, "--secret-file", home / "secret",
                                "--bind", f"{NETWORK}.{replica}", "--forward-writes", "--election-timeout", "1000",
                                "--log-file", f"{directory}.log", *options])
    started.append(process)
    return process


def server_status(directory):
    return json.loads(subprocess.run([SERVER, "--dir", directory, "--admin", "status", "--json"], capture_output=True).stdout)


def check_servers(home, directories):
    """As check_nodes. A key is compared with its value and its time."""
    stored = expected(home)
    keys = stored["keys"]
    for new in ("new", "newer"):
        processes = [start_server(home, replica, path) for replica, path in directories.items()]
        expect("a write", ask(min(directories), "SET", new, "one"), "+OK")
        keys[new] = ["one", ":-1"]
        for replica, path in directories.items():
            expect(f"keys that differ in {path.name}", sorted(set(ask(replica, "KEYS", "*")) ^ set(keys)), [])
            for key, wanted in keys.items():
                expect(f"{key} in {path.name}", [ask(replica, "GET", key), ask(replica, "PEXPIRETIME", key)], wanted)
            for digest, wanted in stored["scripts"].items():
                expect("a loaded script", ask(replica, "EVALSHA", digest, "0"), wanted)
            status = server_status(path)
            expect("the cluster version is 2 or later", status["cluster_version"] >= 2, True)
            if len(directories) > 1:
                expect("the identity", status["identity"], stored["identity"])
                expect("the members", {str(each["id"]): each["address"] for each in status["members"]}, stored["members"])
        for process in processes:
            process.terminate()
        expect("the exit status", {process.wait(60) for process in processes}, {0})


def kv_data(home, _):
    for replica in REPLICAS:
        inspect(home, replica, SERVER)
        copy = copy_of(home, replica, "alone")
        finish(SERVER, "--id", replica, "--dir", copy, "--alone")
        check_servers(home, {replica: copy})
    check_servers(home, {replica: home / str(replica) for replica in REPLICAS})


def kv_backup(home, _):
    finish(SERVER, "--id", 9, "--dir", home / "9", "--address", f"{NETWORK}.9:{KV_PORT}@{KV_PORT + 1}",
           "--restore", home / "backup")
    check_servers(home, {9: home / "9"})


def main():
    checks = {"journal-data-v3": node_data, "journal-backup-v3": node_backup, "table-data-v3": node_data,
              "table-backup-v3": node_backup, "kv-data-v3": kv_data, "kv-backup-v3": kv_backup}
    wait_until(lambda: try_to_reserve(NETWORK), "no other run uses the addresses")
    scratch, good = pathlib.Path(tempfile.mkdtemp()), 0
    atexit.register(lambda: (end_all(), shutil.rmtree(scratch)))
    for name in checks:
        with tarfile.open(HERE / f"{name}.tar.gz") as archive:
            archive.extractall(scratch)
        try:
            checks[name](scratch / name, name.split("-")[0])
            good += 1
        except (AssertionError, KeyError, OSError, ValueError, subprocess.SubprocessError) as wrong:
            end_all()
            print(f"--- {name}: {wrong}")
            for log in sorted((scratch / name).glob("*.log")):
                print(f"{log.name}:", *log.read_text().splitlines()[-3:], sep="\n    ")
    print(f"{good} of {len(checks)} archives of commit b6e482b open, whole")
    return 0 if good == len(checks) else 1


if __name__ == "__main__":
    sys.exit(main())
