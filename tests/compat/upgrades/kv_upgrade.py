"""A cluster of kv_server is upgraded from an earlier release one replica at a time, under writes and scripts on all replicas.
Each release leads the other release, takes its forwarded writes, and sends it snapshots. Replicas can go back while a member
runs the released program, or while --cluster-version-max holds the version. No acknowledged write may be lost.

Then the latest cluster version comes into force. If the release has that version, the whole cluster goes back once more.
Otherwise the released program is refused: at its start, as a peer, and with a later backup. An earlier backup is the way back.

Usage: kv_upgrade.py COMMIT RELEASED PRESENT, in an empty directory.
"""
import itertools
import json
import os
import pathlib
import subprocess
import sys
import time

from harness import PORT, TIMEOUT, beside, reserve_network
from releases import LATEST, RELEASES
from resp import ask_once, insist
from service import expect, files_of, finish, log_format, soon, started

FORMATS = RELEASES[sys.argv[1]]
VERSION_RISES = FORMATS.kv < LATEST.kv
RELEASED, PRESENT = map(os.path.abspath, sys.argv[2:])
REPLICAS = (1, 2, 3)
NETWORK = reserve_network()
UNKNOWN = 4  # An exit status of --admin.
HELD = ("--cluster-version-max", FORMATS.kv)
APPENDS = [("APPEND",), ("EVAL", "return redis.call('append', KEYS[1], ARGV[1])", "1")]


def endpoint(replica):
    return f"{NETWORK}.{replica}", PORT


def address(replica):
    return f"{NETWORK}.{replica}:{PORT}@{PORT + 1}"


def options_of(replica):
    return ("--id", replica, "--dir", f"data{replica}", "--bind", f"{NETWORK}.{replica}", "--secret-file", "secret",
            "--forward-writes", "--election-timeout", 1000, "--snapshot-every", 20)


def admin(replica, *words):
    """The exit status of --admin, and its JSON."""
    ended = subprocess.run([PRESENT, "--dir", f"data{replica}", "--admin", *map(str, words), "--json"], capture_output=True,
                           timeout=2 * TIMEOUT)
    return ended.returncode, json.loads(ended.stdout)


def ask_leader(*words, if_repeated=None):
    """Only the leader takes such a command. The other replicas answer "not done".
    A change can take effect although its outcome was unknown. Its repetition is then refused with the text `if_repeated`."""
    statuses = set()

    def is_done(replica):
        status, said = admin(replica, *words)
        statuses.add(status)
        return status == 0 or (UNKNOWN in statuses and if_repeated is not None and if_repeated in said["detail"])

    soon(f"--admin {words}", lambda: any(map(is_done, REPLICAS)))


def cluster_versions():
    return {admin(replica, "status")[1].get("cluster_version") for replica in REPLICAS}


def log_formats():
    return {log_format(f"data{replica}") for replica in REPLICAS}


def stop(process):
    process.terminate()
    expect("the exit status", process.wait(TIMEOUT), 0)


def kill(process):
    process.kill()
    process.wait()


class Cluster:
    """A client on each replica appends words that are all different. So a lost or repeated write shows."""

    def __init__(self):
        self.running, self.replies, self.is_loaded = {}, {}, True
        pathlib.Path("secret").write_text("no secret, but a test's key\n")
        for replica in REPLICAS:
            finish(RELEASED, *options_of(replica), "--init", "--bootstrap", *(f"{each}={address(each)}" for each in REPLICAS))
            self.start(replica, RELEASED)
        self.clients = [beside(self.write, replica) for replica in REPLICAS]
        self.await_writes(30)
        soon("the cluster versions of the release", cluster_versions, {FORMATS.kv})

    def write(self, replica):
        for number in itertools.takewhile(lambda _: self.is_loaded, itertools.count()):
            word = f"{replica}.{number},"
            self.replies[word] = ask_once(endpoint(replica), *APPENDS[number % 2], "words", word)
            time.sleep(0.02)

    def acknowledged(self, prefix=""):
        return sum(word.startswith(prefix) and reply.startswith(":") for word, reply in self.replies.copy().items())

    def await_writes(self, count, prefix=""):
        wanted = self.acknowledged(prefix) + count
        soon(f"writes {prefix} go on", lambda: self.acknowledged(prefix) >= wanted)

    def start(self, replica, program, *options):
        with open(f"data{replica}.log", "a") as log:
            self.running[replica] = subprocess.Popen([program, *map(str, options_of(replica) + options)], stdout=log, stderr=log)
        started.append(self.running[replica])

    def bring_up(self, replica, program, *options):
        self.start(replica, program, *options)
        self.await_writes(4, prefix=f"{replica}.")

    def replace(self, replica, program, end, *options):
        """The others cut their logs meanwhile, so the replica usually needs a snapshot."""
        end(self.running.pop(replica))
        self.await_writes(60)
        self.bring_up(replica, program, *options)

    def lead(self, replica):
        ask_leader("transfer", replica)
        for each in self.running:
            self.await_writes(4, prefix=f"{each}.")

    def check_words(self):
        """Ends the load, and returns the value that the clients have written."""
        self.is_loaded = False
        for client in self.clients:
            client.join()
        for replica in REPLICAS:  # These follow the writes that have timed out.
            expect("a last write", insist(endpoint(replica), "SET", "end", "end"), "+OK")
        value = insist(endpoint(1), "GET", "words")
        expect("replicas that differ", [each for each in REPLICAS if insist(endpoint(each), "GET", "words") != value], [])
        words = [word + "," for word in value.split(",")[:-1]]
        ends = dict(zip(words, itertools.accumulate(map(len, words))))
        expect("the number of different words", len(ends), len(words))
        for word, reply in self.replies.items():
            if reply.startswith(("-CLUSTERDOWN", "-TRYAGAIN")):
                expect(f"{word} was applied after {reply}", word in ends, False)
            elif not reply.startswith("-UNKNOWN"):
                expect(f"the reply to {word}", reply, f":{ends.get(word)}")
        return value


def expect_formats_of_release():
    soon("the cluster versions", cluster_versions, {FORMATS.kv})
    expect("the formats of the logs", log_formats(), {FORMATS.log})


def backup(replica, file):
    soon("a backup", lambda: admin(replica, "backup", os.path.abspath(file))[0], 0)


def mixed_cluster(cluster):
    """A member with the released program holds the cluster version back, without any option."""
    cluster.replace(1, PRESENT, stop)
    cluster.lead(2)
    cluster.lead(1)
    cluster.replace(2, RELEASED, stop)
    expect_formats_of_release()
    cluster.replace(1, RELEASED, kill)


def held_upgrade(cluster):
    """The released program opens a log that the present program has closed, and a log that it left in a crash."""
    for replica in REPLICAS:
        cluster.replace(replica, PRESENT, kill, *HELD)
    cluster.lead(3)
    expect_formats_of_release()
    backup(3, "before")
    cluster.replace(3, RELEASED, stop)
    cluster.replace(2, RELEASED, kill)


def whole_upgrade(cluster):
    for replica in REPLICAS:
        cluster.replace(replica, PRESENT, stop)
    soon("the cluster versions", cluster_versions, {LATEST.kv})
    soon("the formats of the logs", log_formats, {LATEST.log})


def whole_downgrade(cluster):
    for replica, end in zip(REPLICAS, (stop, kill, stop)):
        cluster.replace(replica, RELEASED, end)
    expect_formats_of_release()
    cluster.replace(1, PRESENT, stop)  # For the backup.


def expect_refusal(*arguments):
    said = finish(RELEASED, *arguments, status=1)
    expect(f"'{said}' names the reason", f"needs cluster version {LATEST.kv}" in said, True)


def refusal_at_start(cluster):
    kill(cluster.running.pop(3))
    before = files_of("data3")
    expect_refusal(*options_of(3))
    expect("the refused program has left the directory as it was", files_of("data3") == before, True)
    cluster.bring_up(3, PRESENT)


def refusal_at_handshake(cluster):
    cluster.start(5, RELEASED, "--join", "--address", address(5))
    ask_leader("add", 5, address(5), "learner", if_repeated="it is a member already")
    logs = [pathlib.Path(f"data{replica}.log") for replica in REPLICAS]
    soon("a member says why", lambda: any("its version is too old for this cluster" in log.read_text() for log in logs))
    soon("the newcomer's log index", lambda: admin(5, "status")[1].get("log_index"), 0)
    ask_leader("remove", 5, if_repeated="no member has that id")
    kill(cluster.running.pop(5))


def way_back(cluster, words):
    backup(1, "after")
    for replica in REPLICAS:
        stop(cluster.running.pop(replica))
    restore = (*options_of(9), "--address", address(9), "--restore")
    if VERSION_RISES:
        expect_refusal(*restore, "after")
    finish(RELEASED, *restore, "before" if VERSION_RISES else "after")
    cluster.start(9, RELEASED)
    restored = insist(endpoint(9), "GET", "words")
    expect("the restored words are the first words", restored.count(",") >= 30 and words.startswith(restored), True)


def main():
    cluster = Cluster()
    afterwards = [refusal_at_start, refusal_at_handshake] if VERSION_RISES else [whole_downgrade]
    for step in (mixed_cluster, held_upgrade, whole_upgrade, *afterwards):
        step(cluster)
    way_back(cluster, cluster.check_words())
    print(f"holds: {cluster.acknowledged()} writes to kv_server during an upgrade, each once")


if __name__ == "__main__":
    main()
