"""Blocks of the language `console`: a session in numbered terminals.

`1$ command` starts a program, `1> input` types a line, `1> ^C` kills it. `$ command` is run to its end. Other lines are what
is printed, and in them ... stands for any text.
"""
import re

from harness import TIMEOUT, Process


class Terminals:
    def __init__(self) -> None:
        self.programs: dict[str, Process] = {}
        self.current = ""

    def play(self, session: str) -> None:
        for line in session.splitlines():
            print(line, flush=True)
            if typed := re.fullmatch(r"(\d?)([$>]) (.*)", line):
                self.current = typed[1]
                (self.start if typed[2] == "$" else self.type)(typed[3])
            else:
                printed = self.programs[self.current].read_line()
                assert re.fullmatch(".*".join(map(re.escape, line.split("..."))), printed), f"it prints: {printed}"

    def start(self, command: str) -> None:
        earlier = self.programs.get(self.current)
        assert not earlier or earlier.poll() is not None, "that terminal is busy"
        program = self.programs[self.current] = Process(["sh", "-ec", ("exec " if self.current else "") + command])
        if not self.current:
            assert program.wait(TIMEOUT) == 0

    def type(self, text: str) -> None:
        if text == "^C":
            self.programs[self.current].kill_group()
        else:
            self.programs[self.current].write_line(text)
