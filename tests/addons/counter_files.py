#!/usr/bin/env python3
"""The counter reads its operations as editors save them. Usage: counter_files.py COMMAND"""

import concurrent.futures
import itertools
import subprocess
import sys


def check(form):
    encoding, mark, end = form
    text = mark + end.join(["+3", "", "*2 ", "+\u0131", "-1"])
    done = subprocess.run(sys.argv[1:], input=text.encode(encoding), capture_output=True, timeout=100, check=False)
    if encoding != "utf-8":
        assert done.returncode == 2 and b"save it as UTF-8" in done.stderr and not done.stdout, (form, done)
        return
    assert done.stdout.endswith(b"Agreed on 5\n"), (form, done)
    assert done.returncode == 2 and done.stderr.startswith(b"line 4: ") and done.stderr.count(b"\n") == 1, (form, done)


with concurrent.futures.ThreadPoolExecutor(6) as pool:
    forms = itertools.product(["utf-8", "utf-16-le", "utf-16-be"], ["", "\ufeff"], ["\n", "\r\n", "\r"])
    print(len(list(pool.map(check, forms))), "forms are read alike or refused")
