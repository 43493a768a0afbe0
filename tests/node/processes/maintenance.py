#!/usr/bin/env python3
"""The commands of the guide's "Maintenance without downtime", as they stand there, on a cluster under load."""
import os
import pathlib
import re
import shutil
import sys

from cluster import SERVICE, Replica, status_of
from harness import Process, wait_until
from history import Workload
from processes import main

GUIDE = pathlib.Path(__file__).resolve().parents[3] / "examples/guide/node_operations.md"
# The shell asks this test for what a supervisor does, and reads its commands and the test's replies from its input.
SUPERVISOR = """
set -euo pipefail
exec 3>&1 >>shell.log 2>&1
start() { echo start "$@" >&3; read -r; }
stop() { echo stop "$@" >&3; read -r; }
"""


class Operator:
    def __init__(self, cluster):
        self.cluster = cluster
        self.steps = dict(re.findall(r"^##+ ([^\n]*)\n(?:(?!^##).)*?^```bash\n(.*?)^```", GUIDE.read_text(), re.M | re.S))
        os.symlink(SERVICE, "service")
        self.shell = Process(["bash"])
        self.shell.write_line(SUPERVISOR + f"address() {{ echo {cluster.address('$1')}; }}")

    def follow(self, heading):
        print(heading, file=sys.stderr)
        self.shell.write_line("{\n" + self.steps.pop(heading) + "echo done >&3\n}")
        while (line := self.shell.read_line()) != "done":
            assert line, "a command has failed"
            verb, i, *options = line.split()
            if verb == "stop":
                self.cluster[int(i)].stop()
            else:
                self.cluster[int(i)] = Replica(["--id", i, "--dir", f"data{i}", "--snapshot-every", "200", *options])
                self.cluster.all.append(self.cluster[int(i)])
            self.shell.write_line("")


def test_maintenance(c):
    operator = Operator(c)
    operator.follow("Maintenance without downtime")
    operator.follow("Begin with three")
    with Workload(c, range(1, 7), pause=0.05) as load:
        operator.follow("Grow to five")
        load.goes_on()
        c.pop(2).kill()
        shutil.rmtree("data2")
        operator.follow("Replace a lost disk")
        load.goes_on()
        operator.follow("Renew the certificates")
        wait_until(lambda: all("was read again" in replica.log for replica in c.values()), "all have the new certificate")
        for heading in "Restart one at a time", "Change the secret":
            operator.follow(heading)
            load.goes_on()
    assert not operator.steps, "the guide has commands that this does not run"
    assert len(c.all) == 6 + 4 * 5
    voters = [member["id"] for member in status_of(1)["members"] if member["role"] != "learner"]
    assert voters == [1, 3, 4, 5, 6]


if __name__ == "__main__":
    main(globals())
