"""Checks that the guide's table of profiles says what little_raft.hpp declares."""
import pathlib
import re
import runpy

ROOT = pathlib.Path(__file__).resolve().parents[2]
GUIDE = ROOT / "examples/guide"
HEADER = re.sub(r"//.*", "", (ROOT / "little_raft.hpp").read_text())
PROFILES = {"in memory": "InMemoryRaftProfile", "durable": "DurableRaftProfile", "large state": "LargeStateRaftProfile"}


def rows_of(text: str) -> list[list[str]]:
    return [[cell.strip() for cell in line.split("|")[1:-1]] for line in text.splitlines() if line.startswith("| ")]


def check_profiles(text: str) -> None:
    rows = {re.findall(r"`(\w+)`", row[0])[0]: row for row in rows_of(text) if row[0].startswith("[`")}
    enumerators = re.findall(r"\w+", re.findall(r"enum class RaftCapability {(.*?)}", HEADER, re.DOTALL)[0])
    assert sorted(rows) == sorted(enumerators), f"the capabilities differ in {set(rows) ^ set(enumerators)}"

    members = [name for row in rows.values() for name in re.findall(r"`(\w+)`", row[1])]
    optional = runpy.run_path(str(ROOT / "tests/build/budget.py"))["OPTIONAL_MEMBERS"]
    assert sorted(members) == sorted(optional), f"the optional members differ in {set(members) ^ optional}"

    # A profile includes the profiles before it.
    documented: set[str] = set()
    for name, profile in PROFILES.items():
        declared = set(re.findall(r"RaftCapability::(\w+)", re.findall(rf"concept {profile} =[^;]*", HEADER)[0]))
        documented |= {capability for capability, row in rows.items() if row[2] == name}
        assert documented == declared, f"{profile} differs in {documented ^ declared}"


def check_header_reference(page: pathlib.Path, text: str) -> None:
    """Does nothing for a page that has no such table."""
    if page == GUIDE / "types.md":
        check_profiles(text)
