"""A cluster of service.cpp can go back to commit de9d032 until its cluster version rises, and refuses that program afterwards.

Usage: version_gate.py RELEASED PRESENT HOST
"""
import pathlib
import sys
import time

from harness import TIMEOUT, scratch_directory
from service import Service, expect

released, present, host = sys.argv[1:]
MEMBERS = ["--members", *(f"{each}={host}:{16110 + each}" for each in (1, 2, 3))]
running, written = {}, []


def write(replica):
    written.append(len(written) + 1)
    expect(f"a write on replica {replica}", running[replica].ask(f"put {written[-1]}"), str(written[-1]))


def restart(replica, program, *options):
    running.pop(replica).stop()
    running[replica] = Service(program, replica, f"data{replica}", *options)
    write(replica)


def await_text(file, text):
    end = time.monotonic() + TIMEOUT
    while text.encode() not in pathlib.Path(file).read_bytes():
        expect(f"{file} has '{text}' in time", time.monotonic() < end, True)
        time.sleep(0.05)


with scratch_directory():
    for replica in (1, 2, 3):
        running[replica] = Service(present, replica, f"data{replica}", *MEMBERS, *["--cluster-version-max", "1"] * (replica == 3))
    for replica in (1, 2, 3):
        write(replica)
    restart(1, released)
    restart(3, present)
    restart(2, released)
    restart(2, present)
    restart(1, present)
    for replica in (1, 2, 3):
        await_text(f"data{replica}/replica", "little_raft replica 2")

    running.pop(3).stop()
    expect("the earlier program's exit status", Service(released, 3, "data3").wait(TIMEOUT), 1)
    await_text("data3.log", "is of another version of this program")
    running[3] = Service(present, 3, "data3")
    write(3)

    newcomer = Service(released, 4, "data4", "--join", "--address", f"{host}:16114")
    expect("add", running[1].ask(f"add 4 {host}:16114 learner"), "ok")
    await_text("data1.log", "its version is too old for this cluster")
    newcomer.stop()

    expect("backup", running[1].ask("backup kept"), "ok")
    for service in running.values():
        service.stop()
    restore = Service(released, 1, "restored", "--restore", "kept", "--address", f"{host}:16111")
    expect("the exit status of --restore", restore.wait(TIMEOUT), 0)
    restored = Service(released, 1, "restored")
    expect("the restored state", restored.ask("list"), " ".join(map(str, [0, *written])))
    restored.stop()
