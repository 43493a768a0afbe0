"""Commands of `sh` blocks that the tests of the pages leave to a leg, because they take long."""
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[2]
LONG_COMMANDS = "tests/docs/long_commands"
# Each program, and the legs that run it.
ELSEWHERE = {
    "cmake -B .build/plain": ["plain-cmake"],
    "cmake --build .build/plain": ["plain-cmake"],
    "cpack": ["manual"],
    "ctest --test-dir .build/plain": ["plain-cmake"],
    "examples/kv/run": ["kv-run", "manual"],
    "tests/bench/node/idle": ["manual"],
    "tests/bench/node/large": ["node-large"],
    "tests/bench/node/overload": ["node-loads", "manual"],
    "tests/bench/node/ratchet": ["node-ratchet"],
    "tests/bench/node/service": ["manual"],
    "tests/bench/node/run": ["node-loads", "manual"],
    "tests/bench/ratchet": ["ratchet"],
    "tests/compat/run": ["manual"],
    "tests/compat/sources": ["manual"],
    "tests/run": ["manual"],
}
LEFT_OUT = re.compile(rf"^({'|'.join(map(re.escape, ELSEWHERE))})(?!\S)([^#\n]*).*\n?", re.MULTILINE)


def commands_of(leg: str) -> str:
    """The leg must be a part of `tests/run all` or `tests/run nightly`."""
    script = (ROOT / "tests/build/legs.sh").read_text()
    listed = " ".join(re.findall(r"^(?:ci|nightly)_\w+=\(([^)]*)\)", script, re.MULTILINE)).split()
    function = re.search(rf"^leg_{leg}\(\) \{{(.*\}}$|(?s:.*?)^\}})", script, re.MULTILINE)
    assert function and leg in listed, f"ELSEWHERE names the leg '{leg}', which neither CI nor the nightly run has"
    commands = function[1].replace(LONG_COMMANDS, (ROOT / LONG_COMMANDS).read_text())
    return re.sub(r"(?m)(^| )#.*", "", commands)


def words_of_calls(program: str, leg: str) -> set[str]:
    calls = re.findall(rf"(?<!\S){re.escape(program)}(?![^\s;])([^;&|\n]*)", commands_of(leg))
    assert calls, f"ELSEWHERE says that the leg '{leg}' runs {program}, but it does not"
    return set(re.split(r"[\s=]+", " ".join(calls)))


def without_commands_of_legs(block: str) -> str:
    """Fails unless the legs run each command that is left out, with each of its options. The values may differ."""
    for program, arguments in LEFT_OUT.findall(block):
        assert ELSEWHERE[program], f"ELSEWHERE names no leg for {program}"
        tested = set().union(*(words_of_calls(program, leg) for leg in ELSEWHERE[program]))
        untested = set(re.findall(r"(?<!\S)--[\w-]+", arguments)) - tested
        assert not untested, f"no leg runs {program} with {', '.join(sorted(untested))}"
    return LEFT_OUT.sub("", block)
