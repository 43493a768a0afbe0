"""Checks the archives of kv_server. `network` and `port` are where the stored membership says that the replicas are."""
from harness import PORT, reserve_network
from releases import MINIMUM
from replicas import KvReplica, expect
from stored.directories import alone, copies_of, expect_membership, expected, inspect, replica_directories, restored


def check(program, network, port, directories, absent=None):
    """Each key has its value and its expiry time, and a write succeeds. All that still holds after another start, which
    includes the replica that was `absent` from the first."""
    stored = expected()
    keys = stored["keys"]
    for new, left_out in (("new", absent), ("newer", None)):
        servers = [KvReplica(program, path, f"{network}.{replica}", port, "--id", replica)
                   for replica, path in directories.items() if replica != left_out]
        expect("a write", servers[0].await_ready(MINIMUM.kv).ask("SET", new, "one"), "+OK")
        keys[new] = ["one", ":-1"]
        for server in servers:
            server.await_ready(MINIMUM.kv)
            expect(f"keys that differ in {server.name}", set(server.ask("KEYS", "*")) ^ set(keys), set())
            for key, wanted in keys.items():
                expect(f"{key} in {server.name}", [server.ask("GET", key), server.ask("PEXPIRETIME", key)], wanted)
            for digest, wanted in stored["scripts"].items():
                expect("a loaded script", server.ask("EVALSHA", digest, "0"), wanted)
            if len(directories) > 1:
                expect_membership(server.status(), stored)
        for server in servers:
            server.stop()


def cluster(program, network, port):
    stored, directories = expected(), replica_directories()
    for replica, directory in directories.items():
        if "identity" in stored:
            inspect((*program, "--id", replica), directory, stored["identity"])
        check(program, network, port, alone(program, replica, directory))
    check(program, network, port, directories)


def held_cluster(program, network, port):
    """The cluster version must rise without waiting for an absent member. Replica 1 was the last leader."""
    for absent in (1, 3):
        check(program, network, port, copies_of(replica_directories(), f"without{absent}"), absent)
    cluster(program, network, port)


def backup(program):
    network = reserve_network()
    check(program, network, PORT, restored(program, "backup", f"{network}.9:{PORT}@{PORT + 1}"))


def first_release(program, network, port):
    """The expected keys and values are in hexadecimal. The second start reads what the first has imported."""
    keys = {bytes.fromhex(key).decode("latin-1"): bytes.fromhex(value).decode("latin-1") for key, value in expected().items()}
    for new in ("new", "newer"):
        servers = [KvReplica(program, path, f"{network}.{replica}", port, "--id", replica, "--join",
                             "--address", f"{network}.{replica}:{port}@{port + 10000}")
                   for replica, path in replica_directories().items()]
        expect("a write", servers[0].await_ready(MINIMUM.kv).ask("SET", new, "one"), "+OK")
        keys[new] = "one"
        for server in servers:
            expect(f"the number of keys in {server.name}", server.ask("DBSIZE"), f":{len(keys)}")
            for key, value in keys.items():
                expect(f"{key!r} in {server.name}", server.ask("GET", key), value)
                expect(f"{key!r} in {server.name} expires", server.ask("TTL", key) != ":-1", key.endswith("expires in 2100"))
        for server in servers:
            server.stop()
