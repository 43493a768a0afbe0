"""A process of service.cpp, for the scripts beside this one and stored_data.py."""
import atexit
import json
import os
import pathlib
import select
import subprocess
import time

started = []


@atexit.register
def end_all():
    for process in started:
        process.kill()
        process.wait()


def expect(what, found, wanted):
    if found == wanted:
        return
    if isinstance(found, list) and isinstance(wanted, list) and len(wanted) > 5:
        same = next((i for i, pair in enumerate(zip(found, wanted)) if pair[0] != pair[1]), min(len(found), len(wanted)))
        what, found, wanted = f"{what}, after {same} equal items", found[same:], wanted[same:]
    raise AssertionError(f"{what}: {str(found)[:300]}, and should be {str(wanted)[:300]}")


def soon(what, find, wanted=True):
    end = time.monotonic() + 90
    while (found := find()) != wanted and time.monotonic() < end:
        time.sleep(0.1)
    expect(what, found, wanted)


def kind(answer):
    """That of a NodeError, or "done"."""
    return "done" if "/" in answer.split()[0] else answer.split()[1] if answer.startswith("error ") else answer


def finish(*command, status=0):
    """Runs a command that ends by itself, and returns what it has printed."""
    ended = subprocess.run(list(map(str, command)), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=600)
    said = ended.stdout + ended.stderr
    if (ended.returncode <= 0) if status == "failure" else (ended.returncode != status):
        raise AssertionError(f"{' '.join(map(str, command[1:]))[-200:]} ended with {ended.returncode}, "
                             f"and should with {status}: {said[:2000]}")
    return said


def files_of(directory):
    return {path: path.read_bytes() for path in pathlib.Path(directory).rglob("*") if path.is_file()}


def log_format(directory):
    return pathlib.Path(directory, "raft.index").read_bytes().split(b"\n")[0].decode()


class Service:
    def __init__(self, program, machine, directory, *options, environment={}):
        self.command = [str(program), "--machine", machine, "--dir", str(directory)]
        with open(f"{directory}.log", "a") as log:
            self.process = subprocess.Popen([*self.command, *map(str, options)], env=os.environ | environment,
                                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True)
        started.append(self.process)

    def tell(self, line):
        print(line, file=self.process.stdin, flush=True)

    def hear(self):
        if not select.select([self.process.stdout], [], [], 90)[0]:
            return "no answer"
        return self.process.stdout.readline().strip() or f"it has ended with {self.process.wait()}"

    def ask(self, line):
        self.tell(line)
        return self.hear()

    def lines(self, verb="list"):
        said = self.ask(verb)
        return said.split()[1:] if said[0].isdigit() else [said]

    def admin(self, *words):
        """The exit status of --admin, and its JSON."""
        ended = subprocess.run([*self.command, "--admin", *map(str, words), "--json"], capture_output=True, text=True,
                               timeout=120)
        return ended.returncode, json.loads(ended.stdout)

    def status(self):
        return self.admin("status")[1]

    def await_ready(self):
        soon(f"{self.command[-1]} is ready, at cluster version 3",
             lambda: (status := self.status()).get("ready") and status["cluster_version"] >= 3)
        return self

    def stop(self, status=0):
        self.process.stdin.close()
        expect("the exit status", self.process.wait(60), status)

    def kill(self):
        self.process.kill()
        self.process.wait()
