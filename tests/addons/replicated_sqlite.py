#!/usr/bin/env python3
"""Kills examples/replicated_sqlite.cpp at random moments. Usage: replicated_sqlite.py PROGRAM

Each acknowledged statement must then be in all three databases, once, and in its order.
"""

import contextlib
import os
import pathlib
import random
import signal
import sqlite3
import subprocess
import sys
import tempfile
import time

from harness import Process

PROGRAM = sys.argv[1]
DRAW = random.Random(os.environ.get("LITTLE_RAFT_SEED", "1"))


def run(data, *lines, encoding="utf-8"):
    text = "\n".join(lines).encode(encoding)
    return subprocess.check_output([PROGRAM, data], input=text, timeout=300).decode().splitlines()


def run_until_killed(data, numbers, off):
    """The numbers that were acknowledged."""
    with Process([PROGRAM, data, *off], bufsize=-1, text=True) as process:
        process.stdin.writelines(f"INSERT INTO t VALUES(?)\t{number}\n" for number in numbers)
        process.stdin.close()
        # Either while it starts and catches up, or while it works.
        answers = [process.stdout.readline() for _ in range(DRAW.choice([0, DRAW.randrange(150)]))]
        time.sleep(DRAW.uniform(0, 0.03))
        process.kill()
        answers += process.stdout.readlines()
    assert process.returncode in (0, -signal.SIGKILL) and set(answers) <= {"ok\n"}, (process.returncode, answers)
    return numbers[:len(answers)]


def rows_of(data, replica):
    with contextlib.closing(sqlite3.connect(data / replica / "state.db")) as database:
        return [number for number, in database.execute("SELECT n FROM t ORDER BY rowid")]


def kills(data):
    assert run(data, "CREATE TABLE t(n INTEGER)") == ["ok"]
    acknowledged = []
    for life in range(60):
        off = [[], ["1"], ["2"], ["3"]][life // 5 % 4]  # For so long that it needs a snapshot.
        acknowledged += run_until_killed(data, range(1000 * life, 1000 * life + 1000), off)
        if life % 7 == 6:  # The furthest that a machine can fall behind its log.
            for file in (data / DRAW.choice("123")).glob("state.db*"):
                file.unlink()
    run(data)
    rows = rows_of(data, "1")
    assert rows == rows_of(data, "2") == rows_of(data, "3")
    assert rows == sorted(set(rows)), "a statement was applied twice, or out of order"
    assert len(acknowledged) > 500 and set(acknowledged) <= set(rows), "an acknowledged statement is lost"
    assert all((data / replica / "snapshot").exists() for replica in "123")
    print(f"60 kills, {len(acknowledged)} statements acknowledged, {len(rows)} applied")


def mistakes(data):
    run(data, "CREATE TABLE t(n UNIQUE, at DEFAULT CURRENT_TIMESTAMP)", "INSERT INTO t VALUES(1, 1)")
    wrong = ["nonsense", "COMMIT", "DROP TABLE raft", "PRAGMA query_only = 1", "CREATE TEMP TABLE u(n)", "VACUUM",
             "INSERT OR ROLLBACK INTO t VALUES(1, 1)", "INSERT INTO t VALUES(random(), 1)", "INSERT INTO t(n) VALUES(2)",
             "INSERT INTO t VALUES(?, ?)\t2", "DELETE FROM t; SELECT 1"]
    for line, answer in zip(wrong, run(data, *wrong), strict=True):
        assert answer.startswith("error: "), (line, answer)
    text = "\u00e4\u20ac\U0001f600"
    assert run(data, f"SELECT n, ? FROM t\t{text}", encoding="utf-8-sig") == [f"1\t{text}", "ok"]
    wide = "DELETE FROM t".encode("utf-16")
    refused = subprocess.run([PROGRAM, data], input=wide, capture_output=True, timeout=300, check=False)
    assert refused.returncode == 2 and b"save it as UTF-8" in refused.stderr and not refused.stdout, refused

    (data / "2" / "log").unlink()
    done = subprocess.run([PROGRAM, data], input="", capture_output=True, text=True, timeout=300, check=False)
    assert done.returncode == 1 and "has no log" in done.stderr, done

    subprocess.run([PROGRAM, data / "other", "--init"], timeout=300, check=True)
    (data / "other" / "2" / "log").rename(data / "2" / "log")
    done = subprocess.run([PROGRAM, data], input="", capture_output=True, text=True, timeout=300, check=False)
    assert done.returncode == 1 and "durable position" in done.stderr, done


for test in mistakes, kills:
    with tempfile.TemporaryDirectory() as scratch:
        subprocess.run([PROGRAM, scratch, "--init"], timeout=300, check=True)
        test(pathlib.Path(scratch))
