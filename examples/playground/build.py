"""Builds the playground into the one HTML file that is named. `run` calls it, and installs what it needs."""
import os
import re
import subprocess
import sys
from pathlib import Path

import weave

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
BYTES_MAX = 1_000_000
WARNINGS = "-Wall -Wextra -Wpedantic -Wconversion -Wshadow -Werror".split()
SETTINGS = ("MODULARIZE EXPORT_NAME=createModel SINGLE_FILE ENVIRONMENT=web FILESYSTEM=0 ALLOW_MEMORY_GROWTH "
            "DYNAMIC_EXECUTION=0 EXPORTED_RUNTIME_METHODS=ccall").split()


def patches() -> list[Path]:
    names = re.findall(r'\.patch = "(\w+)"', (HERE / "model/bugs.hpp").read_text())
    return [ROOT / f"tests/mutants/{name}.patch" for name in names]


def woven_header() -> str:
    header = ROOT / "little_raft.hpp"
    clean, bugs = header.read_text(), []
    for number, patch in enumerate(patches(), 1):
        broken = subprocess.check_output(["patch", "--silent", "--fuzz=0", "--output=-", header, patch], text=True)
        if not weave.can_weave(clean, broken):
            sys.exit(f"{patch} changes more than the bodies of functions")
        bugs.append((number, patch.stem, broken))
    return str(weave.weave(clean, bugs))


def compile_model(folder: Path) -> str:
    """A script with the WebAssembly inside. It is compiled only if a source is newer."""
    script, source = folder / "model.js", HERE / "model/exports.cpp"
    inputs = [Path(__file__), Path(weave.__file__), ROOT / "little_raft.hpp", *patches(), *HERE.glob("model/*"),
              *ROOT.glob("tests/testing/**/*.hpp")]
    if not script.exists() or script.stat().st_mtime < max(path.stat().st_mtime for path in inputs):
        print("Compiling the header and the simulator to WebAssembly.", flush=True)
        (folder / "little_raft.hpp").write_text(woven_header())
        exports = ",".join("_" + name for name in re.findall(r"\b(page_\w+)\(", source.read_text()))
        command = ["em++", "-std=c++20", "-Oz", "-fno-exceptions", "-fno-rtti", *WARNINGS, f"-I{folder}", f"-I{ROOT}/tests",
                   "-include", str(HERE / "model/bugs.hpp"), str(source), "--no-entry", "-o", str(script),
                   *(f"-s{setting}" for setting in SETTINGS), f"-sEXPORTED_FUNCTIONS={exports}"]
        # A Node.js from elsewhere does not look for Debian's modules, which Debian's emscripten needs.
        if subprocess.run(command, env=os.environ | {"NODE_PATH": "/usr/share/nodejs"}).returncode != 0:
            script.unlink(missing_ok=True)
            sys.exit("The model does not compile.")
    return script.read_text()


def main() -> None:
    page = Path(sys.argv[1])
    page.parent.mkdir(parents=True, exist_ok=True)
    model = compile_model(page.parent)

    def content(name: str) -> str:
        return model if name == "model.js" else (HERE / "page" / name).read_text()

    html = content("index.html")
    html = re.sub(r'<link rel="stylesheet" href="(.*?)">', lambda link: f"<style>\n{content(link[1])}</style>", html)
    html = re.sub(r'<script src="(.*?)">', lambda script: f"<script>\n{content(script[1])}", html)
    size = page.write_bytes(html.encode())
    if size >= BYTES_MAX:
        sys.exit(f"{page} has {size} bytes, and must stay below {BYTES_MAX}")
    print(f"{page} ({size // 1000} kB)")


if __name__ == "__main__":
    main()
