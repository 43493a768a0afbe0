"""redis-py as its users call it; ../clients.cpp runs this, and the same for other clients.

    redis_py.py plain LEADER FOLLOWER    ports on this machine; prints the client's version
    redis_py.py cluster PORT...
    redis_py.py failover KEY PORT...     counts in that key until there is one called `over`; prints the longest pause
    redis_py.py locks KEY PORT...        adds under a lock and after WATCH until then; counts its rounds in that key
    redis_py.py follower KEY PORT        counts in that key until then, without cluster mode and without an error

It fails where the server does not answer as Redis does.
"""
import os
import pathlib
import sys
import time

if "WITHOUT_HIREDIS" in os.environ:
    sys.modules["hiredis"] = None

import redis
from redis.cluster import ClusterNode, RedisCluster

HOST = "127.0.0.1"

# Before version 4.4.0, a cluster's client fails for good when the leader dies, since it cannot copy itself.
RedisCluster.__deepcopy__ = lambda self, memo: self


def use(client, pipeline):
    assert client.ping()
    assert client.set("{py}a", b"\x00\r\n\xff") is True
    assert client.get("{py}a") == b"\x00\r\n\xff"
    assert client.get("{py}nothing") is None
    assert client.set("{py}a", 1, nx=True) is None
    assert client.set("{py}n", 41, ex=100) is True
    assert client.incr("{py}n") == 42
    assert 0 < client.ttl("{py}n") <= 100
    assert client.delete("{py}n") == 1
    for i in range(100):
        pipeline.set(f"py{i}", i)
    assert pipeline.execute() == [True] * 100
    assert client.mget("{py}a", "{py}nothing") == [b"\x00\r\n\xff", None]
    assert len(set(client.scan_iter("py*", count=20))) == 100
    with client.lock("{py}lock", timeout=100) as lock:
        assert lock.owned() and lock.extend(100) and client.ttl("{py}lock") > 100 and lock.reacquire()
        assert not client.lock("{py}lock").acquire(blocking=False)
    assert not lock.locked()


def plain(leader, follower):
    client = redis.Redis(HOST, leader, client_name="tester")
    use(client, client.pipeline(transaction=False))
    assert client.pipeline().set("{py}t", 1).incr("{py}t").get("{py}t").execute() == [True, 2, b"2"]
    assert client.register_script("return redis.call('get', KEYS[1]) * ARGV[1]")(["{py}t"], [21]) == 42
    assert client.client_getname() == "tester"
    assert client.client_id() > 0
    info = client.info()
    assert info["role"] == "master"
    assert info["cluster_enabled"] == 1
    assert info["used_cpu_user"] >= 0
    assert client.config_get("maxmemory") == {"maxmemory": "0"}
    assert "get" in client.command()
    other = redis.Redis(HOST, follower)
    assert other.info()["role"] == "slave"
    assert other.get("py1") == b"1"
    try:
        other.set("py1", 2)
        raise AssertionError("a follower took a write")
    except redis.ResponseError as error:
        assert str(error).startswith("MOVED "), error
    print(redis.__version__)


def connect(ports, **options):
    return RedisCluster(startup_nodes=[ClusterNode(HOST, port) for port in ports], **options)


def cluster(*ports):
    client = connect(ports)
    use(client, client.pipeline())
    assert client.cluster_info(target_nodes=RedisCluster.RANDOM)["cluster_state"] == "ok"
    assert len(client.cluster_nodes()) == len(ports)
    assert len(client.get_replicas()) == len(ports) - 1
    reader = connect(ports, read_from_replicas=True)
    assert all(reader.get("py1") == b"1" for _ in range(10))


def failover(key, *ports):
    client = connect(ports)
    over, errors, pause, last = None, 0, 0, time.monotonic()
    while not over:
        try:
            client.incr(key)
            over = client.get("over")
            pause, last = max(pause, time.monotonic() - last), time.monotonic()
        except redis.RedisError:
            errors += 1
        time.sleep(0.02)
    print(f"{pause:.1f} s, {errors} errors")


GUARDED = (pathlib.Path(__file__).parent / "guarded.lua").read_text()


def locks(key, *ports):
    def add(pipe):
        value = int(pipe.get("{n}watched") or 0)
        pipe.multi()
        pipe.set("{n}watched", value + 1).incr("{n}watched witness").incr(key)

    client, over = connect(ports), None
    while not over:
        try:
            with client.lock("{n}lock", timeout=2, sleep=0.01) as lock:
                value = int(client.get("{n}locked") or 0)
                client.eval(GUARDED, 4, "{n}lock", "{n}locked", "{n}locked witness", "{n}writer", lock.local.token, value + 1)
            leader = client.get_node_from_key(key)  # This version has transactions only for one server.
            redis.Redis(leader.host, leader.port).transaction(add, "{n}watched")
            over = client.get("over")
        except redis.RedisError as error:
            print(repr(error), flush=True)
        time.sleep(0.02)


def follower(key, port):
    client, count = redis.Redis(HOST, port), 0
    add = client.register_script("return redis.call('incr', KEYS[1])")
    while not client.get("over"):
        with client.lock(f"{key} lock", timeout=100):
            assert client.incr(key) == count + 1
            assert add([key]) == count + 2
            assert client.transaction(lambda pipe: (pipe.multi(), pipe.incr(key)), key) == [count + 3]
        count += 3


words = [int(word) if word.isdigit() else word for word in sys.argv[2:]]
{"plain": plain, "cluster": cluster, "failover": failover, "locks": locks, "follower": follower}[sys.argv[1]](*words)
