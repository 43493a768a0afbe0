"""The size of the header, as the front page and the comparison give it."""
import json
import pathlib
import re

from harness import run

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGES_WITH_SIZE = [ROOT / "README.md", ROOT / "examples/guide/comparison.md"]


def check_header_size(text: str) -> None:
    counted = json.loads(run(["cloc", "--quiet", "--json", ROOT / "little_raft.hpp"]))["SUM"]["code"]
    expected = f"{round(counted, -2):,}"
    stated = re.findall(r"about\s+([\d,]+)\s+lines\s+of\s+code", text)
    assert stated == [expected], f"the header has about {expected} lines of code ({counted}), but the page says {stated}"
