#!/usr/bin/env python3
"""Runs the programs and commands of the documentation, each page in a fresh copy of the repository.

    tests/build/docs.py            all pages
    tests/build/docs.py PAGE...    these

What becomes of a fenced block depends on its language:

    sh      is run in the copy's top folder. Commands in ELSEWHERE are left out, since other legs of tests/run run them;
            the names of tests in them must exist.
    text    below sh: what those commands print. A line with `...` alone stands for any lines.
    cpp     is a part of a program: all such blocks of a page make one file, guide.cpp.
    c++, cmake, meson   is an excerpt: its lines stand in one file of the repository.

A block that begins with a comment that names a file (`// first.cpp`) begins that file, whatever its language. C++ files
that no command names are compiled only. Links between pages must lead somewhere.
"""

import concurrent.futures
import contextlib
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
# examples/node/tests/run has the pages of the node.
PAGES = ["README.md", "tests/README.md", "tests/testing/README.md", *sorted(
    str(page.relative_to(ROOT)) for page in ROOT.glob("examples/guide/*.md") if not page.name.startswith("node"))]
ELSEWHERE = re.compile(r"^(tests/run|examples/kv/\S*run)\b.*\n?", re.MULTILINE)
BLOCK = re.compile(r"^```(\S+)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
FILE_NAME = re.compile(r"(?://|#) (\S+\.(?:cpp|hpp|txt|build))\n")
EXCERPTS = ["c++", "cmake", "meson"]
EXCERPTS_OF = ["*.hpp", "*.cpp", "CMakeLists.txt", "meson.build"]
COMPILE = "g++ -std=c++20 -Wall -Wextra -Werror -fsyntax-only -I. -Iexamples -Itests/testing".split()


def run(command, where):
    """What it prints, errors too. Raises what it printed if it fails. Leaves no process behind."""
    process = subprocess.Popen(command, cwd=where, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                               stderr=subprocess.STDOUT, text=True, start_new_session=True)
    try:
        printed = process.communicate(timeout=300)[0]
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
    if process.returncode != 0:
        raise AssertionError(f"exit status {process.returncode}\n{printed}")
    return printed


def names_of_tests():
    legs = re.search(r"^legs=\((.*)\)", (ROOT / "tests/run").read_text(), re.MULTILINE).group(1)
    return {"all", "soak", "explore", "mutants", "bench", *legs.split(), *run(["tests/run", "--list"], ROOT).split()}


def check_names_of_tests(text, known):
    for arguments in re.findall(r"(?<![\w/])tests/run((?: +[\w-]+)*)", text):
        unknown = [name for name in arguments.split() if not re.match(r"-|\d", name) and name not in known]
        assert not unknown, f"tests/run knows no {', '.join(unknown)}"


def anchors_of(page):
    text = BLOCK.sub("", page.read_text())
    headings = re.findall(r"^#+ (.*)$", text, re.MULTILINE)
    return {re.sub(r"[^\w -]", "", heading).lower().replace(" ", "-") for heading in headings}


def check_links(page, text):
    for link in re.findall(r"\]\(([^)\s]+)\)", BLOCK.sub("", text)):
        if "://" in link:
            continue
        name, _, anchor = link.partition("#")
        target = page.parent / name if name else page
        assert target.exists(), f"link to {link}: there is no such file"
        assert not anchor or anchor in anchors_of(target), f"link to {link}: there is no such heading"


def lines_of(code):
    """Without indentation; an example in a comment counts as well."""
    return {line.strip().removeprefix("//").strip() for line in code.splitlines()} - {""}


def check_excerpt(body):
    for pattern in EXCERPTS_OF:
        for file in ROOT.rglob(pattern):
            if ".build" not in file.parts and lines_of(body) <= lines_of(file.read_text()):
                return
    raise AssertionError(f"no file has all these lines:\n{body}")


def check_output(printed, expected):
    pattern = "".join("(?:.*\n)*" if line.strip() == "..." else re.escape(line) + r" *\n" for line in expected.splitlines())
    assert re.fullmatch(pattern, printed), f"it prints\n{printed}and not\n{expected}"


def check_blocks(text, copy):
    """How many blocks were checked."""
    current, files, commands, printed = "guide.cpp", [], "", None
    blocks = BLOCK.findall(text)
    for language, body in blocks:
        name = FILE_NAME.match(body)
        if language == "sh":
            commands += body
            printed = run(["bash", "-euo", "pipefail", "-c", ELSEWHERE.sub("", body)], copy)
        elif language == "text":
            if printed is not None:
                check_output(printed, body)
        elif name or language == "cpp":
            current = name.group(1) if name else current
            files.append(current)
            (copy / current).parent.mkdir(parents=True, exist_ok=True)
            with open(copy / current, "w" if name else "a") as file:
                file.write(body)
        elif language in EXCERPTS:
            check_excerpt(body)
        if language != "sh":
            printed = None
    for file in dict.fromkeys(files):
        if file.endswith(".cpp") and file not in commands:
            run([*COMPILE, file], copy)
    return len(blocks)


def check_page(name, known):
    """Nothing, or what is wrong with it."""
    page = ROOT / name
    text = page.read_text()
    with tempfile.TemporaryDirectory() as scratch:
        copy = pathlib.Path(scratch) / "little_raft"
        shutil.copytree(ROOT, copy, ignore=shutil.ignore_patterns(".build", ".git"))
        # examples/run need not build its program again.
        (copy / ".build").mkdir()
        (copy / ".build/examples").symlink_to(ROOT / ".build/examples")
        try:
            check_links(page, text)
            check_names_of_tests(text, known)
            print(f"{name}: {check_blocks(text, copy)} blocks", flush=True)
            return True
        except (AssertionError, subprocess.TimeoutExpired) as error:
            print(f"FAIL {name}: {error}", flush=True)
            return False


def main():
    pages = sys.argv[1:] or PAGES
    (ROOT / ".build/examples").mkdir(parents=True, exist_ok=True)
    known = names_of_tests()
    with concurrent.futures.ThreadPoolExecutor(max_workers=2) as pool:
        passed = list(pool.map(lambda page: check_page(page, known), pages))
    print(f"docs: {sum(passed)} of {len(passed)} checks pass")
    return 0 if all(passed) else 1


if __name__ == "__main__":
    sys.exit(main())
