#!/usr/bin/env python3
"""Runs a page of the node's guide: guide.py NAME. See ./run.

    cpp       is a program, whose first line names its file. It is linked with the tests' engine, unless sh builds it.
    sh        is run; but ./run has installed the packages.
    console   is a session in numbered terminals: `1$ command`, `1> input` or `1> ^C`, and the lines that are printed,
              in which ... stands for any text. `$ command` is run to its end.
"""
import os
import pathlib
import re
import select
import signal
import subprocess
import sys
import tempfile

from cluster import BUILD, PATIENCE, reserve_network

ROOT = pathlib.Path(__file__).resolve().parents[3]


def build(name):
    subprocess.run([os.environ["CXX"], *os.environ.get("CXXFLAGS", "").split(), "-std=c++20", "-Wall", "-Wextra", "-Werror",
                    "-DLITTLE_RAFT_NODE_COMPILED", "-I.", "-Iexamples/node", name, "-o", name.removesuffix(".cpp"),
                    next(BUILD.rglob("liblittle_raft_node_compiled.a")), "-lssl", "-lcrypto", "-lfmt"], check=True)


def play(session, terminals):
    for line in session.splitlines():
        print(line, flush=True)
        if not (typed := re.fullmatch(r"(\d?)([$>]) (.*)", line)):
            assert select.select([current.stdout], [], [], PATIENCE)[0], "nothing is printed"
            printed = current.stdout.readline().decode().rstrip()
            assert re.fullmatch(".*".join(map(re.escape, line.split("..."))), printed), f"it prints: {printed}"
            continue
        number, prompt, text = typed.groups()
        if prompt == "$":
            assert number not in terminals or terminals[number].poll() is not None, "that terminal is busy"
            terminals[number] = subprocess.Popen(("exec " if number else "") + text, shell=True, bufsize=0,
                                                 stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        current = terminals[number]
        if not number:
            assert current.wait(PATIENCE) == 0
        elif text == "^C":
            current.kill()
            current.wait()
        elif prompt == ">":
            current.stdin.write(text.encode() + b"\n")


def main():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("told to stop"))
    page = ROOT / "examples/guide" / (sys.argv[1] + ".md")
    network, _reservation = reserve_network()
    text = page.read_text().replace("127.0.0.1", network + ".1")
    for link in re.findall(r"\]\(([\w./]+)[#)]", re.sub("```.*?```", "", text, flags=re.S)):
        assert (page.parent / link).exists(), f"{link} leads nowhere"
    terminals = {}
    with tempfile.TemporaryDirectory() as home:
        os.chdir(home)
        for target in ROOT / "little_raft.hpp", ROOT / "examples", BUILD / "task_queue":
            os.symlink(target, target.name)
        try:
            for language, block in re.findall(r"^```(\w+)\n(.*?)^```", text, re.S | re.M):
                if language == "cpp":
                    name = block.split()[1]
                    pathlib.Path(name).write_text(block)
                    if not re.search(f"^g\\+\\+ .*{name}", text, re.M):
                        build(name)
                elif language == "sh":
                    subprocess.run(["sh", "-ec", re.sub("sudo apt-get.*", "", block)], check=True)
                else:
                    assert language == "console"
                    play(block, terminals)
        finally:
            for terminal in terminals.values():
                terminal.kill()
                terminal.wait()


if __name__ == "__main__":
    main()
