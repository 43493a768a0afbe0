"""A cluster of service.cpp is upgraded from commit b6e482b one replica at a time, while each replica that runs takes
writes with keys. Each version leads the other, fences and fires timers for it, and lets it join. With
--cluster-version-max, one goes back after all have been upgraded. No write may fail, each is applied once and with the
same context everywhere, and neither the answers' digests nor verify() may raise an alarm.

Usage: rolling_upgrade.py RELEASED PRESENT journal|table HOST, in an empty directory.
"""
import itertools
import pathlib
import shutil
import sys
import threading
import time

from service import Service, expect, finish, kind, soon

released, present, machine, host = sys.argv[1:]
pathlib.Path("secret").write_text("no secret, but a test's key\n")
running, answers, numbers = {}, {}, itertools.count(1)
locks = {replica: threading.Lock() for replica in (1, 2, 3)}
common = ("--secret-file", "secret", "--snapshot-every", 20, "--log-bytes-max", 4000)  # So the log is cut soon.


def address(replica):
    return f"{host}:{15260 + replica}"


def write(replica):
    while True:
        with locks[replica]:
            if replica in running:
                n = next(numbers)
                answers[n] = running[replica].ask(f"put {n} key{n}")
        time.sleep(0.03)


def ask(replica, line):
    with locks[replica]:
        return running[replica].ask(line)


def await_writes(count):
    wanted = len(answers) + count
    soon("writes go on", lambda: len(answers) >= wanted)
    expect("writes that failed", [said for said in list(answers.values()) if kind(said) != "done"], [])


def start(replica, program, *options):
    return Service(program, machine, f"data{replica}", "--id", replica, *common, *options)


def replace(replica, program, end, *options):
    with locks[replica]:
        end(running.pop(replica))
    await_writes(60)
    running[replica] = start(replica, program, *options).await_ready()
    again = ask(replica, "put 1 key1")
    if machine == "journal" or kind(again) != "unknown":
        expect(f"a retry on replica {replica}", again, answers[1])


def lead(replica, follower, joins):
    soon("a transfer", lambda: running[follower].admin("transfer", replica)[0], 0)
    soon("the leader's work begins", lambda: ask(replica, "leadership") != "none")
    n = next(numbers)
    answers[n] = ask(replica, f"fenced {n}")
    if machine == "journal":
        answers[-n] = ask(follower, f"arm {n} 100")
        soon("the timer fires", lambda: ask(follower, "list").count(f" {n}/timer/"), 1)
    new = Service(joins, machine, "data4", "--address", address(4), "--auto-join", address(follower), *common).await_ready()
    n = next(numbers)
    answers[n] = new.ask(f"put {n}")
    soon("a removal", lambda: running[follower].admin("remove", new.status()["id"])[0], 0)
    new.stop()
    shutil.rmtree("data4")
    said = ask(follower, "verify")
    expect(f"verify() says '{said}', which is an alarm or an error", "other=" in said or "same=" not in said, False)
    await_writes(30)
    for each, service in running.items():
        expect(f"those from which replica {each} has diverged", service.status()["diverged_from"], [])


for replica in locks:
    finish(released, "--machine", machine, "--id", replica, "--dir", f"data{replica}", "--init", "--members",
           *(f"{each}={address(each)}" for each in locks))
    running[replica] = start(replica, released)
for replica in locks:
    running[replica].await_ready()
for replica in locks:
    threading.Thread(target=write, args=[replica], daemon=True).start()
await_writes(50)
held = ("--cluster-version-max", 3)
replace(1, present, Service.stop)
lead(2, follower=1, joins=present)
lead(1, follower=3, joins=released)
replace(1, present, Service.kill, *held)
replace(2, present, Service.kill, *held)
replace(3, present, Service.stop, *held)
lead(3, follower=2, joins=released)
replace(3, released, Service.stop)
for replica in locks:
    replace(replica, present, Service.stop)
await_writes(30)
for lock in locks.values():
    lock.acquire()
await_writes(0)
lines = running[1].lines()
expect("the lines", [line for line in lines if "/timer/" not in line],
       sorted(answers.values(), key=lambda line: int(line.split("/")[2])))
for replica, service in running.items():
    expect(f"the lines of replica {replica}", service.lines(), lines)
soon("verify()", lambda: running[2].admin("verify")[0], 0)
for service in running.values():
    service.stop()
print(f"holds: {len(answers)} writes to the {machine} during an upgrade, each once")
