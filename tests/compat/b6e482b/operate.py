"""Uses and operates service.cpp as the guide of commit b6e482b tells it. Each function says what it covers.

Usage: operate.py PROGRAM journal|table HOST, in an empty directory.
"""
import json
import pathlib
import re
import shutil
import sys
import time
import urllib.error
import urllib.request

from service import Service, expect, finish, kind, soon

program, machine, host = sys.argv[1:]
base = {"journal": 15200, "table": 15230}[machine]
for name in ("old", "new"):
    pathlib.Path(name).write_text(f"no secret, but a test's {name} key\n")
nodes, lines = {}, []

METRICS = """ready leader leader_known term cluster_version elections_started_total loop_blocked_seconds log_index
    commit_index applied_index commands_total member_connected member_votes member_match_index diverged_members
    snapshot_index snapshot_failures snapshots_sent_total syncs_total usual_sync_seconds sync_wait_seconds
    sync_seconds_bucket commit_seconds_bucket apply_seconds_bucket""".split()
FIELDS = """id cluster identity cluster_version version ready problem term leader log_index commit_index applied_index
    snapshot_index members diverged_from members_change snapshots events""".split()


def address(replica):
    return f"{host}:{base + replica}"


def offline(directory, *options, status=0):
    return finish(program, "--machine", machine, "--dir", directory, *options, status=status)


def start(replica, *options, **how):
    """Replica 3 has gone further than the others in a change of the secret."""
    first, second = ("new", "old") if replica == 3 else ("old", "new")
    nodes[replica] = Service(program, machine, f"data{replica}", "--id", replica, "--secret-file", first, "--also-secret-file",
                             second, "--snapshot-every", 10, "--log-bytes-max", 1 << 20, "--lease-drift", 50,
                             "--http", address(10 + replica), *options, **how)
    return nodes[replica]


def get(replica, path):
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{address(10 + replica)}{path}",
                                                                               timeout=30) as page:
            return page.status, page.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, ""
    except OSError:
        return None, ""


def write(replica, line):
    lines.append(nodes[replica].ask(line))
    expect(f"'{line}' is answered with '{lines[-1]}'", kind(lines[-1]), "done")
    return lines[-1]


def lead(replica):
    soon("a transfer", lambda: nodes[1].admin("transfer", replica)[0], 0)
    soon("the leader's work begins", lambda: nodes[replica].ask("leadership") != "none")


def agree():
    for replica, node in nodes.items():
        expect(f"the lines of replica {replica}", node.lines(), lines)


def first_start():
    """--init; the program's own flags and the environment; probes, a local read and --admin without a majority."""
    offline("empty", "--id", 1, "--address", address(1), status="failure")
    for replica in (1, 2, 3):
        offline(f"data{replica}", "--id", replica, "--init", "--members", *(f"{each}={address(each)}" for each in (1, 2, 3)))
    expect("--admin where no replica runs",
           json.loads(offline("data1", "--admin", "status", "--json", status=3))["outcome"], "not_done")
    offline("data1", "--admin", "nonsense", status=2)
    start(1, "--port", 80, "--pause", 7, "--names", "a", "b",
          environment={"JOURNAL_LOUD": "1", "JOURNAL_PORT": "81", "JOURNAL_SIZE": "9"})
    expect("the flags", nodes[1].ask("flags"), "1 80 9 7 2 a b")
    soon("/live and /ready", lambda: (get(1, "/live")[0], get(1, "/ready")[0]), (200, 503))
    expect("status, while it is not ready", nodes[1].admin("status")[0], 3)
    expect("the flags' defaults", start(2).ask("flags"), "0 1 2 3 0")
    start(3)
    for node in nodes.values():
        node.await_ready()


def commands():
    """Each way to submit; NodeApplyContext; keys; NodeCodec; watches; read_local."""
    began = time.time()
    for n in range(1, 31):
        write(n % 3 + 1, f"{('put', 'then', 'await', 'put')[n % 4]} {n} key{n}")
    agree()
    _, _, numbers, _, clusters, times = zip(*(line.split("/") for line in lines))
    expect("the numbers rise", list(map(int, numbers)), sorted(set(map(int, numbers))))
    expect("the contexts' cluster", set(clusters), {nodes[2].status()["identity"]})
    expect("times that are not the clock's", [each for each in times if not began - 60 < int(each) / 1e6 < time.time() + 60], [])
    for verb in ("put", "then", "await"):
        expect("another command with a used key", nodes[1].ask(f"{verb} 99 key7"), lines[6])
        expect("a key of 256 bytes", kind(nodes[1].ask(f"{verb} 99 {'k' * 256}")), "refused")
        expect("a command whose encode throws", kind(nodes[1].ask(f"{verb} 0")), "refused")
    write(1, f"put 31 {'k' * 255}")
    expect("a watch that times out", kind(nodes[2].ask(f"watch {len(lines) + 1} 100")), "not_done")
    nodes[2].tell(f"watch {len(lines) + 1} 60000")
    expect("a watch", write(3, "put 32"), nodes[2].hear())
    expect("a local read", nodes[2].lines("local"), lines)


def fencing():
    """while_leading and in_term."""
    lead(1)
    expect("the term and cluster of the work",
           nodes[1].ask("leadership").split("/"), write(1, "fenced 40 fenced").split("/")[3:5])
    lead(2)
    soon("the old leader's work", lambda: nodes[1].ask("leadership"), "none")
    expect("a command of a term that is over", kind(nodes[1].ask("fenced 41")), "refused")
    expect("a retry of that term", nodes[1].ask("fenced 40 fenced"), lines[-1])


def timers():
    """A timer fires once and not early, also if its leader dies. An exception is an answer, which its key keeps."""
    expect("a command that throws, and its retry", [kind(nodes[1].ask(f"put {n} threw")) for n in (-1, 1)], ["threw"] * 2)
    write(1, "arm 50 100000000")
    armed = write(1, "arm 51 1500")
    nodes[2].kill()
    fired = write(3, f"watch {len(lines) + 1} 60000")
    expect("the timer", fired.split("/")[:2], ["51", "timer"])
    expect("it was due", int(fired.split("/")[5]) - int(armed.split("/")[5]) >= 1_500_000, True)
    start(2).await_ready()
    expect("the timers that are left", re.findall(r"(\d+)@", nodes[2].ask("rest")), ["50"])


def database():
    """A restart applies only what the database lacks; a kill repeats nothing; a lost database is rebuilt."""
    agree()
    nodes[3].stop()
    write(1, "put 50")
    expect("the lines", start(3).lines(), lines)
    expect("the commands that a restart has applied", re.search(r"applied=(\d+)", nodes[3].ask("report"))[1], "1")
    nodes[2].kill()
    nodes[3].kill()
    shutil.rmtree("data3/state")
    start(2), start(3)
    write(2, "put 51")


def monitoring():
    """The HTTP port, the names of metrics and the fields of the status; --admin."""
    agree()
    lead(1)
    soon("the pages", lambda: {get(1, path)[0] for path in ("/", "/live", "/ready", "/history")}, {200})
    text = get(1, "/metrics")[1]
    expect("missing metrics", [name for name in METRICS if not re.search(rf"^little_raft_{name}[ {{]", text, re.M)], [])
    for line in ("ready 1", "leader 1", "diverged_members 0", 'member_votes{member="3"} 1'):
        expect(f"the metrics have '{line}'", f"\nlittle_raft_{line}\n" in text, True)
    for status in (json.loads(get(1, "/status")[1]), nodes[1].status()):
        expect("missing fields", set(FIELDS) - set(status), set())
        expect("the status", [status[field] for field in ("id", "cluster", "ready", "leader", "diverged_from", "members_change")],
               [1, "node", True, 1, [], False])
        expect("the members", sorted((each["id"], each["address"], each["role"], type(each["state"]), type(each["connected"]),
                                      type(each["lag"])) for each in status["members"]),
               [(each, address(each), "leader" if each == 1 else "follower", str, bool, int) for each in (1, 2, 3)])
        expect("missing fields of an event", {"time", "level", "text"} - set(status["events"][0]), set())
    expect("the lag, on a follower", {each["lag"] for each in nodes[2].status()["members"]}, {None})
    for words, wanted in ((("backup", "backup"), (0, "done")), (("transfer", 9), (1, "refused"))):
        status, result = nodes[2].admin(*words)
        expect(f"--admin {words[0]}", (status, result["outcome"], type(result["detail"])), (*wanted, str))
    soon("--admin verify", lambda: nodes[3].admin("verify")[0], 0)
    soon("verify()", lambda: sorted(nodes[2].ask("verify").replace(" partial", "").split()),
         ["agree", "same=1", "same=2", "same=3"])


def auto_join():
    """--auto-join, and again after a lost disk."""
    ids = []
    for _ in range(2):
        new = Service(program, machine, "data4", "--address", address(4), "--auto-join", f"{address(5)},{address(2)}",
                      environment={"JOURNAL_SECRET_FILE": "old"}).await_ready()
        ids.append(new.status()["id"])
        expect("the digits of its id", len(str(ids[-1])), 12)
        expect("its lines", new.lines(), lines)
        expect("the members", sorted(each["id"] for each in new.status()["members"]), [1, 2, 3, ids[-1]])
        new.kill()
        shutil.rmtree("data4")
    expect("it took a new id", ids[0] != ids[1], True)
    soon("--admin remove", lambda: nodes[1].admin("remove", ids[1])[0], 0)


def divergence():
    """A replica that differs is found by its answers and by verify(), and keeps serving."""
    nodes[3].stop()
    start(3, "--mistake", "!").await_ready()
    lead(1)
    write(1, "put 60")
    soon("the answers differ", lambda: "answers=3" in nodes[1].ask("report"))
    soon("verify() names it", lambda: {"disagree", "same=1", "same=2", "other=3"} - set(nodes[1].ask("verify").split()), set())
    expect("the states differ", "state=3" in nodes[1].ask("report"), True)
    expect("--admin verify", nodes[1].admin("verify")[0], 1)
    expect("diverged_from", nodes[1].status()["diverged_from"], [3])
    expect("the metric", "\nlittle_raft_diverged_members 1\n" in get(1, "/metrics")[1], True)
    expect("/ready", get(1, "/ready")[0], 200)


def recovery():
    """--inspect; ReplicaFault, --replay and --skip; the check of stored types; a local read without a majority."""
    identity = nodes[1].status()["identity"]
    nodes.pop(3).kill()
    nodes.pop(2).kill()
    expect("a local read without a majority", nodes[1].lines("local"), lines)
    nodes.pop(1).stop()
    said = offline("data1", "--inspect")
    wanted = ("^replica: 1 of cluster 'node'", f"^identity: {identity}", f"^members: .*2={address(2)}", "^snapshot: ",
              r"^last entry: term \d+, index \d+", "^damage: none")
    expect(f"missing in '{said}'", [each for each in wanted if not re.search(each, said, re.M)], [])
    damaged = shutil.copytree("data1", pathlib.Path("damaged"), ignore=shutil.ignore_patterns("admin.sock"))
    (damaged / "snapshot").write_bytes((damaged / "snapshot").read_bytes()[:-1])
    offline(damaged, "--inspect", status=1)

    offline("data1", "--id", 1, "--alone")
    start(1).await_ready()
    nodes[1].ask("put -2")
    soon("the fault names the command", lambda: bool(re.search(r"fault=.*\d+\.\d+\.\d+", nodes[1].ask("report"))))
    name = re.search(r"fault=.*?(\d+\.\d+\.\d+)", nodes[1].ask("report"))[1]
    nodes[1].stop(status=1)
    expect("--replay names it", name in offline("data1", "--id", 1, "--replay", status="failure"), True)
    offline("data1", "--id", 1, "--replay", "--skip", name)
    offline("data1", "--id", 1, "--alone", "--skip", name)
    start(1).await_ready()
    write(1, "put 70")
    agree()
    nodes.pop(1).stop()
    if machine == "journal":
        changed = (program, "--machine", "changed", "--id", 1, "--dir", "data1")
        finish(*changed, status="failure")
        finish(*changed, "--accept-changed-types")


def held_back():
    """--cluster-version-max: what needs version 3 is not done before."""
    offline("data6", "--id", 6, "--init", "--members", f"6={address(6)}")
    start(6, "--cluster-version-max", 2, "--timeout", 1000, "--change-timeout", 1000)
    soon("the cluster version", lambda: nodes[6].status().get("cluster_version"), 2)
    expect("a command and verify()", [kind(nodes[6].ask(line)) for line in ("put 1", "verify")], ["not_done"] * 2)
    nodes[6].stop()
    expect("a command", kind(start(6).await_ready().ask("put 1")), "done")
    nodes[6].stop()


for step in (first_start, commands, fencing, timers if machine == "journal" else database, monitoring, auto_join,
             divergence, recovery, held_back):
    step()
print(f"holds: the {machine} works as the guide of commit b6e482b says")
