"""Checks the archives of programs/shop.cpp.

Their `requests` are retries, which must get the first answer, and other commands with the same keys, which must be refused.
"""
import lzma
import pathlib

from releases import MINIMUM
from replicas import HttpReplica, LineReplica, expect, finish
from stored.directories import alone, copy_of, expected, inspect, restored

NETWORK, PORT = "127.91.26", 24710  # The archives have these addresses.
MOVED = {"command": ("count", "spare"), "enumerator": ("small", "large"), "result": ("number", "total"),
         "state": ("ordered", "touched")}


def shop(program, machine):
    return "env", f"SHOP_AS={machine}", *program


def check(program, machine, directories):
    """Each request gets its answer, everything is there, and a write succeeds. All that still holds after another start."""
    stored, [(replica, directory)] = expected(), directories.items()
    if "http" in stored:
        service = HttpReplica(shop(program, "service"), directory, f"{NETWORK}.{replica}", PORT + 1, "--id", replica)
        service.await_ready(MINIMUM.node)
        for *request, wanted in stored["http"]:
            expect(f"{request[0]} with {request[2]} in {directory}", service.ask(*request), wanted)
        service.stop()
    lines = stored["lines"]
    for write, answer, after in stored["writes"]:
        node = LineReplica(shop(program, machine), directory, "--id", replica).await_ready(MINIMUM.node)
        for request, wanted in stored["requests"]:
            expect(f"'{request}' in {directory}", node.ask(request), wanted)
        expect(f"the lines in {directory}", node.lines(), lines)
        expect(f"'{write}' in {directory}", node.ask(write), answer)
        expect(f"the lines after it in {directory}", node.lines(), lines := after)
        node.stop()


def expect_refusals(program, options_of):
    """A program in which a field or an enumerator has moved must be refused, with a message that names it."""
    for moved, names in MOVED.items():
        said = finish(*shop(program, f"moved_{moved}"), *options_of(moved), fails=True)
        expect(f"'{said}' names what has moved", any(name in said for name in names), True)


def single(program, machine):
    inspect(shop(program, machine), "1", expected()["identity"])
    if machine == "shop":
        expect_refusals(program, lambda moved: ("--id", 1, "--dir", copy_of("1", moved)))
        for moved in MOVED:  # The snapshot has the names too.
            finish(*shop(program, f"moved_{moved}"), "--id", 1, "--dir", copy_of("1", f"bare-{moved}", "types"), fails=True)
    else:
        check(program, machine, {1: copy_of("1", "lost", "state", "answers*")})
    check(program, machine, alone(shop(program, machine), 1, "1"))
    check(program, machine, {1: "1"})


def backup(program, machine):
    address = f"{NETWORK}.9:{PORT}"
    if machine == "shop":
        expect_refusals(program, lambda moved: ("--id", 9, "--dir", moved, "--address", address, "--restore", "backup"))
    check(program, machine, restored(shop(program, machine), "backup", address))


def evicted(program):
    """The writes have no key, because a new key would end the 15 minutes for which the digests are kept."""
    pathlib.Path("9/snapshot").write_bytes(lzma.decompress(pathlib.Path("snapshot.xz").read_bytes()))
    check(program, "shop", {9: "9"})
