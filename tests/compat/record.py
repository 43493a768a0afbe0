"""Records one of the archives that 0.7.0 wrote for these tests, and serves as a model for recording a later release.

Usage: PYTHONPATH=tests/support python3 tests/compat/record.py ARCHIVE PROGRAM, where PROGRAM is built with that release.
"""
import json
import pathlib
import sys
import tarfile

from harness import scratch_directory
from replicas import KvReplica, LineReplica, expect, kind, soon

NETWORK = "127.91.25"


def founders(addresses):
    return "--members", *(f"{replica}={address}" for replica, address in addresses.items())


def await_cluster(replicas, version):
    """Makes replica 1 the leader, and returns the identity and the members."""
    for replica in replicas:
        expect("the cluster version", replica.await_ready(version).status()["cluster_version"], version)
    soon("the leader", lambda: [replica.admin("transfer", 1) for replica in replicas] and replicas[0].status()["leader"], 1)
    status = replicas[0].status()
    return {"identity": status["identity"], "members": {each["id"]: each["address"] for each in status["members"]}}


def node(program, version, port, machine="", is_full=False):
    addresses = {replica: f"{NETWORK}.{replica}:{port}" for replica in (1, 2, 3)}
    options = ("--machine", machine) if machine else ()
    options += ("--cluster-version-max", version, *(("--log-bytes-max", 4000) if is_full else ()), *founders(addresses))
    nodes = [LineReplica([program], replica, "--id", replica, *options) for replica in addresses]
    stored, keys = await_cluster(nodes, version), {}
    if version >= 4:
        soon("the migration", lambda: nodes[0].ask("rest").split()[0], "schema=2")

    def write(replica, line):
        expect(line, kind(answer := replica.ask(line)), "done")
        return answer

    for first in (100, 200):  # The first commands end up in the snapshots, and the others in the logs.
        for n, replica in enumerate(nodes * 2, first):
            write(replica, f"put {n}")
            if version >= 3:
                keys[f"key{n}"] = write(replica, f"{'note' if version >= 4 else 'put'} {n + 10} key{n}")
        if version >= 3:
            write(nodes[0], f"fenced {first + 20}")
            write(nodes[1], f"arm {first}")
            soon("the timer", lambda: any(line.startswith(f"{first}/timer/") for line in nodes[0].lines()))
        if version >= 3 and not is_full:
            nodes[0].administer("verify")
        for replica in nodes if first == 100 and not is_full else ():
            replica.administer("snapshot")
    if is_full:
        for _ in range(30):
            write(nodes[0], "fill 1000")
        for replica in nodes:
            expect("a write to the full log", replica.ask("put 0").split()[:3], ["error", "not_done", "no_room"])
            expect("the snapshot", replica.status()["snapshot_index"], 0)
    elif version >= 3:
        write(nodes[0], "arm 20000")  # It is overdue when the archive is opened.
    stored |= {"lines": [replica.lines() for replica in nodes][0], "keys": keys}
    return nodes, stored | ({"rest": nodes[0].ask("rest")} if machine else {})


def kv(program, version):
    addresses = {replica: f"{NETWORK}.{replica}:14900@14901" for replica in (1, 2, 3)}
    servers = [KvReplica([program], replica, f"{NETWORK}.{replica}", 14900, "--id", replica, "--cluster-version-max", version,
                         "--snapshot-every", 60, *founders(addresses)) for replica in addresses]
    stored, scripts = await_cluster(servers, version), {}
    script = "redis.setresp(3) " * (version >= 2) + "return redis.call('set', KEYS[1], type(redis.call('get', 'none')))"
    for part in ("snapshot", "log"):
        expect("a write", servers[1].ask("SET", f"{part}:expires", "\0\xff", "PXAT", "7258118400123"), "+OK")
        expect("a script", servers[2].ask("EVAL", script, "1", f"{part}:script"), "+OK")
        transaction = ("MULTI",), ("INCR", "count"), ("APPEND", f"{part}:transaction", part), ("EXEC",)
        expect("a transaction", len(servers[0].ask_once(*transaction)), 2)
        scripts[servers[0].ask("SCRIPT", "LOAD", f"return '{part}'")] = part
        if part == "snapshot":
            servers[0].ask_once(*[("INCR", "count")] * 50)
            soon("the snapshots", lambda: servers[0].ask("INCR", "count") and all(s.status()["snapshot_index"] for s in servers))
    keys = {key: [each.ask("GET", key), each.ask("PEXPIRETIME", key)] for each in servers for key in each.ask("KEYS", "*")}
    return servers, stored | {"keys": keys, "scripts": scripts}


def store(program, port):
    replica = LineReplica([program], 1, "--id", 1, *founders({1: f"{NETWORK}.1:{port}"})).await_ready(5)
    for part in ("snapshot", "log"):
        for line in (f"put {part} in the {part}", f"append both {part},", f"put position {part}",
                     "put erased soon", "erase erased"):
            expect(line, kind(replica.ask(line)), "done")
        replica.administer(*(["snapshot"] if part == "snapshot" else ["backup", pathlib.Path("backup").resolve()]))
    return [replica], {key: replica.ask(f"get {key}") for key in ("snapshot", "log", "both", "position", "erased")}


# Tests that run at the same time need different ports.
RECIPES = {
    "held-1-v8": (node, 1, 14910),  # These two use programs/all_types.cpp,
    "held-2-v8": (node, 2, 14910),
    "held-3-v8": (node, 3, 14920, "first"),  # and these programs/ledger.cpp.
    "held-4-v8": (node, 4, 14920, "second"),
    "held-4-table-v8": (node, 4, 14920, "table"),
    "held-4-full-v8": (node, 4, 14920, "failing_table", True),
    "kv-held-1-v8": (kv, 1),
    "kv-held-2-v8": (kv, 2),
    "rocks-store-v8": (store, 14930),
    "sqlite-store-v8": (store, 14940),  # examples/sqlite_store/main.cpp, with the class Store of store.hpp as its state machine.
}


def main(name, program):
    target, program = pathlib.Path(__file__).resolve().parent / f"archives/{name}.tar.gz", pathlib.Path(program).resolve()
    record, *arguments = RECIPES[name]
    with scratch_directory() as home:
        replicas, stored = record(program, *arguments)
        for replica in replicas:
            replica.kill()
        pathlib.Path("expected.json").write_text(json.dumps(stored, indent=1))
        with tarfile.open(target, "x:gz") as archive:
            for path in sorted(home.iterdir()):
                if path.suffix != ".log":
                    archive.add(path, f"{name}/{path.name}")


if __name__ == "__main__":
    main(*sys.argv[1:])
