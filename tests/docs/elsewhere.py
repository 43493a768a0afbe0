"""Commands in `sh` blocks that take too long for the tests of the pages, and that a nightly job runs instead."""
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[2]
SCRIPTS = ["tests/build/jobs.sh", "tests/docs/long_commands"]
PROGRAMS = [
    "cmake -B .build/plain", "cmake --build .build/plain", "ctest --test-dir .build/plain", "cpack", "examples/kv/run",
    "tests/bench/node/idle", "tests/bench/node/large", "tests/bench/node/overload", "tests/bench/node/ratchet",
    "tests/bench/node/service", "tests/bench/node/run", "tests/bench/ratchet", "tests/bench/node/adapters",
    "tests/bench/node/blobs", "tests/run",
]
LEFT_OUT = re.compile(rf"^({'|'.join(map(re.escape, PROGRAMS))})(?!\S)([^#\n]*).*\n?", re.MULTILINE)


def words_of_calls(program: str) -> set[str]:
    commands = re.sub(r"(?m)(^| )#.*", "", "".join((ROOT / script).read_text() for script in SCRIPTS))
    calls = re.findall(rf"(?<!\S){re.escape(program)}(?![^\s;])([^;&|\n]*)", commands)
    assert calls, f"no job runs {program}"
    return set(re.split(r"[\s=]+", " ".join(calls)))


def without_commands_of_jobs(block: str) -> str:
    """Fails unless the jobs run each command that is left out, with each of its options. The values may differ."""
    for program, arguments in LEFT_OUT.findall(block):
        untested = set(re.findall(r"(?<!\S)--[\w-]+", arguments)) - words_of_calls(program)
        assert not untested, f"no job runs {program} with {', '.join(sorted(untested))}"
    return LEFT_OUT.sub("", block)
