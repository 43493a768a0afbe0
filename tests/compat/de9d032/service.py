"""A process of service.cpp, for rolling_upgrade.py and stored_data.py."""
from harness import TIMEOUT, Process


def expect(what, found, wanted):
    if found != wanted:
        raise AssertionError(f"{what}: {str(found)[:200]}, and should be {str(wanted)[:200]}")


class Service(Process):
    def __init__(self, program, replica, directory, *options):
        with open(f"{directory}.log", "a") as log:
            super().__init__([program, "--id", str(replica), "--dir", directory, "--timeout", "30000", *options], stderr=log)

    def ask(self, line):
        self.write_line(line)
        return self.read_line() or f"it has ended with {self.wait()}"

    def stop(self):
        self.stdin.close()
        expect("the exit status", self.wait(TIMEOUT), 0)
