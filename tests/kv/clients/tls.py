"""Clients over TLS; ../clients.cpp runs this.

    tls.py CERTIFICATES STRANGERS PORT...    directories of two authorities; all replicas but the first want a certificate
"""
import socket
import ssl
import sys

import redis

HOST = "127.0.0.1"
own, strangers = sys.argv[1:3]
ports = [int(port) for port in sys.argv[3:]]
TLS = {"ssl": True, "ssl_ca_certs": own + "ca.pem"}


def certified(by):
    return {**TLS, "ssl_certfile": by + "client.pem", "ssl_keyfile": by + "client.key"}


def answers(port, options):
    try:
        return redis.Redis(HOST, port, **options).ping()
    except (redis.ConnectionError, redis.InvalidResponse):
        return False


kinds = [{}, TLS, certified(strangers), certified(own)]
assert [answers(ports[0], options) for options in kinds] == [False, True, True, True]
assert [answers(ports[1], options) for options in kinds] == [False, False, False, True]
assert redis.Redis(HOST, ports[1], **certified(own)).info()["client_tls_failures"] >= 3

client = redis.RedisCluster(HOST, ports[0], **certified(own))
large = bytes(range(256)) * 8_000
assert client.set("large", large)
pipeline = client.pipeline()
for i in range(10):
    pipeline.set("n", i).get("large")
assert pipeline.execute() == [True, large] * 10

# Either side may end TLS in good order, and a session can be resumed.
context = ssl.create_default_context(cafile=own + "ca.pem")
context.load_cert_chain(own + "client.pem", own + "client.key")


def connect(**options):
    plain = socket.create_connection((HOST, ports[1]), timeout=30)
    return context.wrap_socket(plain, server_hostname="localhost", suppress_ragged_eofs=False, **options)


first = connect()
first.sendall(b"GET n\r\nQUIT\r\n")
assert first.makefile("rb").read() == b"$1\r\n9\r\n+OK\r\n"
second = connect(session=first.session)
assert second.session_reused
assert second.unwrap().recv(1) == b""
