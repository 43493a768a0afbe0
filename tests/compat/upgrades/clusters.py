"""Three replicas that begin with the last release's program, and a client on each of them that keeps writing."""
import itertools
import pathlib
import shutil
import threading
import time

from harness import PORT, beside, reserve_network
from replicas import KvReplica, LineReplica, expect, finish, kind, repeat, soon

REPLICAS = (1, 2, 3)


class Cluster:
    """The subclasses add what differs between the node and kv_server. The released program always gets `released_options`."""

    def __init__(self, released, released_options):
        self.options_of = {released: released_options}
        self.network, self.running, self.is_loaded = reserve_network(), {}, True
        self.acknowledged = dict.fromkeys(REPLICAS, 0)
        for replica in REPLICAS:
            self.run(released, replica, "--init", "--members", *(f"{each}={self.address(each)}" for each in REPLICAS))
            self.running[replica] = self.start(replica, released)

    def run(self, program, replica, *options, fails=False):
        """Runs a command on the directory of a replica that is stopped."""
        return finish(*self.command(program), "--id", replica, "--dir", f"data{replica}", *options, fails=fails)

    def expect_refusal(self, program, replica):
        """The program must refuse to start, and leave the directory as it is. Returns its message."""
        def files():
            return {path: path.read_bytes() for path in pathlib.Path(f"data{replica}").rglob("*") if path.is_file()}
        before = files()
        refused = self.start(replica, program)
        soon("the program has ended", refused.has_ended)
        expect("it has reported a failure", refused.process.returncode > 0, True)
        expect("the directory is unchanged", files() == before, True)
        return refused.said()

    def await_version(self, version):
        soon("the cluster versions", lambda: {each.status().get("cluster_version") for each in self.running.values()}, {version})

    def begin_load(self):
        self.write_once(1)
        self.clients = [beside(self.write, replica) for replica in REPLICAS]
        self.await_writes(30)

    def end_load(self):
        self.is_loaded = False
        for client in self.clients:
            client.join()

    def await_writes(self, count, replicas=REPLICAS):
        def total():
            return sum(self.acknowledged[replica] for replica in replicas)
        wanted = total() + count
        soon(f"the writes on {replicas} go on", lambda: total() >= wanted)

    def take_down(self, replica, end):
        """`end` is "stop" or "kill"."""
        getattr(self.running.pop(replica), end)()

    def bring_up(self, replica, program, *options):
        self.running[replica] = self.start(replica, program, *options)
        self.await_writes(4, [replica])

    def replace(self, replica, program, end, *options):
        """The others compact their logs meanwhile, so the replica usually needs a snapshot."""
        self.take_down(replica, end)
        self.await_writes(60)
        self.bring_up(replica, program, *options)

    def lead(self, replica, follower, newcomer):
        """The node also uses `follower`, and adds a member that runs the program `newcomer`."""
        def transfer():  # kv_server takes this command only on its leader.
            return any(each.admin("transfer", replica)[0] == 0 for each in self.running.values())
        soon(f"a transfer to {replica}", transfer)
        for each in self.running:
            self.await_writes(4, [each])


class NodeCluster(Cluster):
    """A cluster of programs/ledger.cpp. Its clients alternate between idempotency keys and sequence numbers. They pause while
    their replica is down, and none of their writes may fail."""

    def __init__(self, machine, *arguments):
        self.machine, self.answers, self.numbers, self.last_numbered = machine, {}, itertools.count(1), {}
        self.locks = {replica: threading.RLock() for replica in REPLICAS}
        pathlib.Path("secret").write_text("no secret, but a test's key\n")
        super().__init__(*arguments)

    def address(self, replica):
        return f"{self.network}.{replica}:{PORT}"

    def command(self, program):
        return program, "--machine", self.machine

    def start(self, replica, program, *options):
        identity = () if "--auto-join" in options else ("--id", replica)
        return LineReplica(self.command(program), f"data{replica}", *identity, "--secret-file", "secret",
                           "--snapshot-every", 20, "--log-bytes-max", 4000, *self.options_of.get(program, ()), *options)

    def ask(self, replica, line):
        with self.locks[replica]:
            return self.running[replica].ask(line)

    def write_once(self, replica):
        n = next(self.numbers)
        self.answers[n] = self.ask(replica, f"put {n} key{n}")
        expect("a write", kind(self.answers[n]), "done")

    def write(self, replica):
        sequences, is_numbered = itertools.count(1), itertools.cycle([False, True])
        while self.is_loaded:
            with self.locks[replica]:
                if replica in self.running:
                    n = next(self.numbers)
                    request = f"put {n} key{n}"
                    if next(is_numbered):
                        request = f"put {n} client{replica} {next(sequences)}"
                        self.last_numbered[replica] = n, request
                    self.answers[n] = self.ask(replica, request)
                    self.acknowledged[replica] += 1
            time.sleep(0.03)

    def await_writes(self, *arguments):
        super().await_writes(*arguments)
        expect("writes that failed", [answer for answer in list(self.answers.values()) if kind(answer) != "done"], [])

    def take_down(self, replica, end):
        with self.locks[replica]:
            super().take_down(replica, end)

    def bring_up(self, replica, program, *options):
        node = self.start(replica, program, *options).await_ready(1)
        if replica in self.last_numbered:
            n, request = self.last_numbered[replica]
            expect(f"a retry with a sequence number on replica {replica}", node.ask(request), self.answers[n])
        expect(f"a retry with a key on replica {replica}", node.ask("put 1 key1"), self.answers[1])
        self.running[replica] = node

    def expect_retries(self, writes, replica):
        """`writes` are results of write_both_ways(). Another command with the same key must be refused."""
        for n, key in writes:
            expect(f"a retry with {key} on replica {replica}", self.ask(replica, f"put {n} {key}"), self.answers[n])
            answer = self.ask(replica, f"put {-n} {key}")
            expect(f"another command with {key} on replica {replica}", answer.split()[:3], ["error", "refused", "key_reused"])

    def write_both_ways(self, replica):
        """Writes with a new idempotency key, and as a new client."""
        first, second = next(self.numbers), next(self.numbers)
        writes = [(first, f"key{first}"), (second, f"single{second} 1")]
        for n, key in writes:
            self.answers[n] = self.ask(replica, f"put {n} {key}")
        return writes

    def lead(self, leader, follower, newcomer):
        """The leader also fences a command, fires a follower's timer, and lets a replica join."""
        super().lead(leader, follower, newcomer)
        n = next(self.numbers)
        self.answers[n] = repeat(lambda: self.ask(leader, f"fenced {n}"), lambda answer: kind(answer) != "not_done")
        self.answers[-n] = self.ask(follower, f"arm {n}")
        soon("the timer has fired", lambda: self.ask(follower, "list").count(f" {n}/timer/"), 1)
        new = self.start(4, newcomer, "--address", self.address(4), "--auto-join", self.address(follower)).await_ready(1)
        n = next(self.numbers)
        self.answers[n] = new.ask(f"put {n}")
        self.running[follower].administer("remove", new.status()["id"])
        new.stop()
        shutil.rmtree("data4")
        self.running[follower].administer("verify")

    def state_of(self, node):
        return [line for line in node.lines() if line.split("/")[1] not in ("timer", "upgrade")]

    def check_writes(self):
        """Each write was applied once, with the same context everywhere. Returns the state."""
        self.end_load()
        lines = sorted(self.answers.values(), key=lambda line: int(line.split("/")[3]))
        self.running[2].administer("verify")
        for node in self.running.values():
            expect(f"the lines of {node.name}", self.state_of(node), lines)
            expect(f"the divergences of {node.name}", node.status()["diverged_from"], [])
        return lines


class KvCluster(Cluster):
    """Its clients append words that are all different, with commands and with scripts, so a lost or repeated write shows."""
    APPENDS = [("APPEND",), ("EVAL", "return redis.call('append', KEYS[1], ARGV[1])", "1")]

    def __init__(self, *arguments):
        self.replies, self.numbers = {}, itertools.count()
        super().__init__(*arguments)

    def address(self, replica):
        return f"{self.network}.{replica}:{PORT}@{PORT + 1}"

    def command(self, program):
        return [program]

    def start(self, replica, program, *options):
        return KvReplica([program], f"data{replica}", f"{self.network}.{replica}", PORT, "--id", replica,
                         "--snapshot-every", 20, *self.options_of.get(program, ()), *options)

    def write_once(self, replica):
        expect("a write", self.running[replica].ask("SET", "once", "once"), "+OK")

    def write(self, replica):
        server = self.running[replica]  # Only its address is used, so the client also writes while the replica is replaced.
        for append in itertools.takewhile(lambda _: self.is_loaded, itertools.cycle(self.APPENDS)):
            word = f"{next(self.numbers)},"
            self.replies[word] = server.ask_once((*append, "words", word))
            self.acknowledged[replica] += self.replies[word].startswith(":")
            time.sleep(0.02)

    def state_of(self, server):
        return [word + "," for word in server.ask("GET", "words").split(",")[:-1]]

    def check_writes(self):
        """Each acknowledged write was applied once, and no refused write was applied. Returns the state."""
        self.end_load()
        for replica in REPLICAS:  # A write that has timed out cannot be applied after these.
            self.write_once(replica)
        words = self.state_of(self.running[1])
        for server in self.running.values():
            expect(f"the words of {server.name}", self.state_of(server), words)
        ends = dict(zip(words, itertools.accumulate(map(len, words))))
        expect("the number of different words", len(ends), len(words))
        for word, reply in self.replies.items():
            if reply.startswith(KvReplica.NOT_DONE):
                expect(f"{word} was applied after {reply}", word in ends, False)
            elif not reply.startswith(KvReplica.UNKNOWN):
                expect(f"the reply to {word}", reply, f":{ends.get(word)}")
        return words


def start_cluster(subject, *arguments):
    if subject == "kv":
        return KvCluster(*arguments)
    machines = {"memory": "second", "sqlite": "table", "adapter": "adapter", "held_adapter": "adapter", "rocksdb": "rocksdb"}
    return NodeCluster(machines[subject], *arguments)


def version_of(subject, versions):
    return versions.kv if subject == "kv" else versions.node
