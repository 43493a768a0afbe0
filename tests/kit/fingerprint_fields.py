"""The inventory in the kit's fingerprint.hpp must name exactly the fields of the replica's state and of its messages.

The exhaustive search skips a state whose fingerprint it has seen, so a field that the fingerprint overlooks hides states without
any warning. The fields come from clang's syntax tree. Usage: fingerprint_fields.py CLANG
"""
import pathlib
import re
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
ROOTS = ["ReplicaCore", "Membership"]  # The replica knows Membership only by an alias.
RECORD = re.compile(r"([|` -]*)(?:CXXRecordDecl|ClassTemplate\w*SpecializationDecl) .* (?:struct|class) (\w+) definition")
FIELD = re.compile(r"([|` -]*)FieldDecl (?![^']* implicit )[^']* (\w+) ('.*')")  # The captures of lambdas are implicit.


def declared_fields(header):
    """Maps each class to its fields and their types."""
    command = [sys.argv[1], "-std=c++20", "-fsyntax-only", "-fno-color-diagnostics", "-x", "c++", header,
               "-Xclang", "-ast-dump", "-Xclang", "-ast-dump-filter=little_raft"]
    classes, at_depth = {}, {}
    for line in subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout.splitlines():
        if record := RECORD.match(line):
            at_depth[len(record[1])] = classes.setdefault(record[2], {})
        elif field := FIELD.match(line):
            at_depth[len(field[1]) - 2][field[2]] = field[3]
    return classes


def fields_of_state(header):
    """The fields of the roots, and of all classes that their types mention, directly or indirectly."""
    classes, reached = declared_fields(header), list(ROOTS)
    for name in reached:
        mentioned = re.findall(r"\w+", " ".join(classes[name].values()))
        reached += [other for other in dict.fromkeys(mentioned) if other in classes and other not in reached]
    return {f"{name}::{field}" for name in reached for field in classes[name]}


def fields_of_inventory():
    text = (ROOT / "tests/testing/little_raft_testing/simulator/fingerprint.hpp").read_text()
    rows = re.findall(r"^//   (\w+): (.*(?:\n//     .*)*)", text, re.MULTILINE)
    return {f"{name}::{field}" for name, fields in rows for field in re.findall(r"\w+", fields)}


def check_that_new_fields_are_found(known):
    """One field is public, one is private, and one belongs to the elements of a vector."""
    classes = ["OnDisk", "Pace", "Losses"]
    text = (ROOT / "little_raft.hpp").read_text()
    text = re.sub(rf"\b(struct|class) ({'|'.join(classes)}) {{", r"\g<0> bool added = false;", text)
    with tempfile.NamedTemporaryFile("w", suffix=".hpp") as changed:
        print(text, file=changed, flush=True)
        assert fields_of_state(changed.name) - known == {f"{name}::added" for name in classes}


def main():
    actual, listed = fields_of_state(ROOT / "little_raft.hpp"), fields_of_inventory()
    assert actual <= listed, f"hash these fields in fingerprint.hpp, or say there why not: {sorted(actual - listed)}"
    assert listed <= actual, f"fingerprint.hpp lists fields that no longer exist: {sorted(listed - actual)}"
    check_that_new_fields_are_found(actual)


if __name__ == "__main__":
    main()
