#!/usr/bin/env python3
"""Keeps the header's functions short and its interface closed.

    tests/build/budget.py FILE

clang-tidy checks that no function's body has more than 40 lines, including comments and lambdas. Never compress code for this
limit. The total, as cloc counts it, and the ratio of comment to code are printed, but have no limit.

Two lists are pinned: the optional members of users' types, and the fields of Options. Neither list may change.

Each departure from the paper has a name. The header says "Deviates: NAME.", and a comment in tests/protocol says
"Deviation: NAME" before its tests. The two sets of names must be equal.
"""

import pathlib
import re
import subprocess
import sys
import tempfile

FUNCTION_MAX = 40

REQUIRED_MEMBERS = {
    "get_id", "Transition", "register_transition_state", "apply_transition", "get_pending_transitions",
    "send_message", "receive_messages", "halt", "register_leader",
}  # fmt: skip
STANDARD_MEMBERS = {"valueless_by_exception"}  # By this member, the header recognizes a std::variant.
OPTIONAL_MEMBERS = {
    "get_size", "register_raft_position", "get_raft_fault",
    "SnapshotData", "create_snapshot", "get_snapshot", "set_snapshot",
    "sync_snapshot", "has_raft_snapshot_failed", "defers_raft_snapshot",
    "get_raft_size", "read_raft_chunk", "append_raft_chunk", "is_raft_state_busy",
    "register_log_position", "get_durable_position",
    "Read", "get_pending_reads", "apply_read", "abandon_read",
    "get_raft_time", "register_raft_event", "register_lost_disk", "get_pending_transfer",
    "get_pending_membership", "register_membership",
    "load", "save_vote", "append", "compact", "sync",
    "save_raft_snapshot", "load_raft_snapshot", "claim_for_replica",
}  # fmt: skip
OPTIONS_FIELDS = [
    "heartbeat_timeout", "election_timeout_range", "snapshot_delta", "snapshot_trailing", "snapshot_chunk_bytes",
    "append_bytes_max", "inflight_messages_max", "inflight_bytes_max", "uncommitted_entries_max", "uncommitted_bytes_max",
    "lease_reads", "seed", "incarnation", "log_bytes_max", "snapshot_growth_percent", "incremental_snapshots",
    "transition_bytes_max",
]  # fmt: skip

# The ways in which the header names a member of a user's type.
MEMBER_USES = [
    r"LITTLE_RAFT_HAS\([^,]+,\s*(\w+)",
    r"(?:&|typename )[MCSTD]::(\w+)",
    r"\b(?:machine_|cluster_|storage_)->(\w+)",
    r"\b(?:machine|cluster|storage|transition)(?:\.|->)(\w+)\(",
]
REQUIRES_EXPRESSION = re.compile(r"\brequires\s*\([^(){};]*\)\s*\{((?:[^{}]|\{(?:[^{}]|\{[^{}]*\})*\})*)\}")
BYTE_STRING = re.compile(r"concept ByteString = .*?\n\};", re.DOTALL)  # It describes standard containers.

COMMENT_OR_LITERAL = re.compile(
    r'//[^\n]*'
    r'|/\*.*?\*/'
    r'|R"(?P<tag>[^()\\\s]{0,16})\(.*?\)(?P=tag)"'
    r'|"(?:\\.|[^"\\\n])*"'
    r"|(?<![\w'])'(?:\\.|[^'\\\n])+'",
    re.DOTALL,
)
DIRECTIVE = re.compile(r"^[ \t]*#(?:[^\n]*\\\n)*[^\n]*", re.MULTILINE)


def blank(match):
    return re.sub(r"[^\n]", " ", match.group())


def without_comments(text):
    """The same lines with comments blanked, literals made empty and directives blanked."""

    def replace(match):
        if match.group().startswith("/"):
            return blank(match)
        return '""' + "\n" * match.group().count("\n")

    return DIRECTIVE.sub(blank, COMMENT_OR_LITERAL.sub(replace, text))


def long_functions(path: str) -> list[str]:
    """clang-tidy counts the line breaks between the braces, which is one less than the lines."""
    options = f"{{key: readability-function-size.LineThreshold, value: {FUNCTION_MAX - 1}}}"
    config = f"--config={{Checks: '-*,readability-function-size', CheckOptions: [{options}]}}"
    command = ["clang-tidy-22", "--quiet", config, path, "--", "-x", "c++", "-std=c++20"]
    done = subprocess.run(command, capture_output=True, text=True)
    if done.returncode != 0:
        sys.exit(done.stdout + done.stderr)
    return re.findall(r"warning: function '(.*)' exceeds", done.stdout)


def length_check(path: str) -> tuple[bool, str]:
    names = long_functions(path)
    return not names, f"functions with more than {FUNCTION_MAX} lines: {', '.join(names) or 'none'}"


def members_of_user_types(text: str) -> set[str]:
    """The members that the header detects or calls, or that a requires-expression asks for."""
    code = BYTE_STRING.sub("", without_comments(text))
    names = {name for pattern in MEMBER_USES for name in re.findall(pattern, code)}
    for body in REQUIRES_EXPRESSION.findall(code):
        names.update(re.findall(r"(?:\.|->)(\w+)\(", body))
    return names


def fields_of_options(text: str) -> list[str]:
    body = re.findall(r"^struct Options \{(.*?)^\};", without_comments(text), re.MULTILINE | re.DOTALL)[0]
    declarators = [re.split(r"[={]", declaration)[0] for declaration in body.split(";")[:-1]]
    return [declarator.split()[-1] for declarator in declarators]


def pinned(what: str, found: list[str], expected: list[str]) -> tuple[bool, str]:
    if found == expected:
        return True, f"{what}: the {len(found)} that are pinned"
    changes = [f"{name} is new" for name in found if name not in expected]
    changes += [f"{name} is gone" for name in expected if name not in found]
    return False, f"{what}: {', '.join(changes) or 'the order has changed'}"


def interface_checks(text: str) -> list[tuple[bool, str]]:
    optional = members_of_user_types(text) - REQUIRED_MEMBERS - STANDARD_MEMBERS
    return [
        pinned("optional members of users' types", sorted(optional), sorted(OPTIONAL_MEMBERS)),
        pinned("fields of Options", fields_of_options(text), OPTIONS_FIELDS),
    ]


def deviations_after(mark: str, text: str) -> list[str]:
    """The names that follow the mark in comments. A name may continue on the next line."""
    joined = re.sub(r"\n *///? ", " ", text)
    return sorted(set(re.findall(rf"{mark}: (\w[\w ]*?)(?:\.| \[| =)", joined)))


def deviation_check(text: str) -> tuple[bool, str]:
    folder = pathlib.Path(__file__).resolve().parents[1] / "protocol"
    tests = "\n".join(path.read_text(encoding="utf-8") for path in folder.rglob("*.[ch]pp"))
    marked, tested = deviations_after("Deviates", text), deviations_after("Deviation", tests)
    faults = [f"'{name}' has no test" for name in marked if name not in tested]
    faults += [f"'{name}' is not marked" for name in tested if name not in marked]
    return not faults, "departures from the paper: " + (", ".join(faults) or f"all {len(marked)} are marked and tested")


def lines_by_cloc(path):
    """(code, comment)"""
    out = subprocess.run(["cloc", "--quiet", "--csv", path], check=True, capture_output=True, text=True).stdout
    files, _, _, comment, code = [row for row in out.splitlines() if row.startswith("1,")][0].split(",")[:5]
    assert files == "1"
    return int(code), int(comment)


def check(path):
    with open(path, encoding="utf-8") as file:
        text = file.read()
    code, comment = lines_by_cloc(path)
    checks = [length_check(path), *interface_checks(text), deviation_check(text)]
    print(f"     lines of code: {code}")
    for good, text in checks:
        print(("ok   " if good else "FAIL ") + text)
    print(f"     comment to code: {comment / code:.2f} (0.45 to 0.65 is the aim)")
    passed = sum(good for good, _ in checks)
    print(f"budget: {passed} of {len(checks)} checks pass")
    return passed == len(checks)


INTERFACE = """
template <class M> concept A = requires(M& m, const D& d) { { m.first(Index{}) } -> std::same_as<int>; d.part.second(); };
template <class M>
struct Options {
    Duration timeout = std::chrono::seconds(1);  // int commented = 0;
    std::uint64_t bare;
    Range braces{1, 2};
};
void f() {
    if constexpr (LITTLE_RAFT_HAS(detail::DataOf<M>, third, ()) || requires { &C::fourth; }) cluster_->fifth();
    typename M::Sixth sixth = storage.seventh(log_.own());  // machine_->commented()
}
"""
DEVIATIONS = """
/// Mark: b
    /// c. Text.
// ===== Mark: a [PhD 1] =====
// ===== Mark: d =====
// The word "Mark:" alone.
"""


def long_functions_of_sample() -> list[str]:
    """Templates must count even if nothing instantiates them."""
    functions = {"at_limit": FUNCTION_MAX, "too_long": FUNCTION_MAX + 1}
    members = "".join(f"void {name}() {{ T();" + "\n" * (lines - 1) + "}\n" for name, lines in functions.items())
    with tempfile.NamedTemporaryFile("w", suffix=".hpp") as sample:
        print(f"template <class T> struct Sample {{\n{members}}};", file=sample, flush=True)
        return long_functions(sample.name)


def self_test() -> bool:
    results = [
        (long_functions_of_sample(), ["too_long"]),
        (members_of_user_types(INTERFACE), {"first", "second", "third", "fourth", "fifth", "Sixth", "seventh"}),
        (fields_of_options(INTERFACE), ["timeout", "bare", "braces"]),
        (pinned("x", ["a", "c"], ["a", "b"]), (False, "x: c is new, b is gone")),
        (pinned("x", ["b", "a"], ["a", "b"]), (False, "x: the order has changed")),
        (deviations_after("Mark", DEVIATIONS), ["a", "b c", "d"]),
    ]
    for got, expected in results:
        if got != expected:
            print(f"FAIL expected {expected}, read {got}")
    return all(got == expected for got, expected in results)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    subprocess.run([pathlib.Path(__file__).with_name("need"), "cloc", "deb:clang-tidy-22"], check=True)
    sys.exit(0 if self_test() and check(sys.argv[1]) else 1)
