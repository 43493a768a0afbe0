#!/usr/bin/env python3
"""Prints the translation units that clang-tidy has to read: tidy_sources.py BUILD [COMMIT]

BUILD has the units that join several source files. With COMMIT, the result covers only the files that have changed since then:
each changed source, and for each changed header one source that includes it. The other sources are removed from the units.
"""
import functools
import re
import subprocess
import sys
from pathlib import Path

from layers import ROOT, includes_of

MEMBER = re.compile(r'^#include "(.*\.cpp)"\n', re.MULTILINE)
# The first must not compile, and the second only includes other sources.
LEFT_OUT = re.compile(r"/must_not_compile/|/little_raft_node/simulation\.cpp$")


@functools.cache
def direct_includes(file: Path) -> list[Path]:
    return list(includes_of(file))


def files_read_with(source: Path) -> set[Path]:
    found, unread = {source}, [source]
    while unread:
        new = set(direct_includes(unread.pop())) - found
        found |= new
        unread += new
    return found


def git(*arguments: str) -> list[str]:
    return subprocess.check_output(["git", *arguments], cwd=ROOT, text=True).split("\0")[:-1]


def changed_since(commit: str) -> set[Path]:
    """A change to whole lines of comments does not count."""
    counts = (line.split("\t", 2) for line in git("diff", "-z", "--numstat", "--no-renames", "-I^ *//", commit, "--"))
    changed = [name for added, removed, name in counts if (added, removed) != ("0", "0")]
    return {ROOT / name for name in changed + git("ls-files", "-z", "--others", "--exclude-standard")}


def cover(files: set[Path], reads: dict[Path, set[Path]]) -> set[Path]:
    """Chooses few sources that read all of `files`. Those that read the most are the likeliest to instantiate a template."""
    chosen = files & reads.keys()
    unread = files.difference(*(reads[source] for source in chosen))
    while True:
        best = max(sorted(reads), key=lambda source: (len(reads[source] & unread), len(reads[source])))
        if not reads[best] & unread:
            return chosen
        chosen.add(best)
        unread -= reads[best]


def main(build: str, commit: str | None = None) -> None:
    every = [file for top in ("examples", "tests") for file in (ROOT / top).rglob("*.cpp") if not LEFT_OUT.search(str(file))]
    reads = {source: files_read_with(source) for source in every}
    for source, files in list(reads.items()):
        for included in files - {source}:
            reads.pop(included, None)
    changed = changed_since(commit) if commit else None
    chosen = set(reads) if changed is None or ROOT / ".clang-tidy" in changed else cover(changed, reads)

    for unit in sorted(Path(build).rglob("*_unit.cpp")):
        text = MEMBER.sub(lambda line: line[0] if ROOT / line[1] in chosen else "", unit.read_text())
        if members := {ROOT / name for name in MEMBER.findall(text)}:
            unit.write_text(text)
            chosen -= members
            print(unit)
    for source in sorted(chosen):
        print(source.relative_to(ROOT))


if __name__ == "__main__":
    main(*sys.argv[1:])
