"""Blocks of the language `sh` that talk to kv_server. Each gets a new cluster, by the manual's "First start".

The word behind a command of redis-cli, as in `# OK: it votes`, must begin its answer. `# Stop replica 1.` is done.
"""
import pathlib
import re
import tempfile

from harness import reserve_network, run

HERE = pathlib.Path(__file__).resolve().parent
MANUAL = HERE.parents[1] / "examples/kv/README.md"
# What has happened before the commands under these headings.
SITUATIONS = {"A lost disk": "lose_disk 1", "Lost disks of a majority": "lose_disk 1 2", "Changing the members": "stop 1"}


def talks_to_kv(block: str) -> bool:
    return re.search(r"^redis-cli ", block, re.MULTILINE) is not None


def check_manual() -> None:
    """A renamed section must not lose its situation, nor any of these its commands."""
    text = "".join(page.read_text() for page in MANUAL.parent.glob("*.md"))
    sections = {section.partition("\n")[0]: section for section in text.split("\n## ")}
    for heading in *SITUATIONS, "First start", "Backup", "New addresses", "A lock", "A transaction", "TLS for clients":
        assert talks_to_kv(sections.get(heading, "")), f"the manual has no commands for '{heading}'"


def run_in_cluster(block: str, heading: str, server: pathlib.Path) -> None:
    first_start = re.findall(r"^## First start\n.*?^```sh\n(.*?)^```", MANUAL.read_text(), re.MULTILINE | re.DOTALL)[0]
    members = re.findall(r"--bootstrap (.*)", first_start)[0]
    script = f"members=({members})\n{first_start}"
    if block != first_start:
        script += f"{SITUATIONS.get(heading, '')}\n{block}"
    # The ports between replicas are 10000 higher, and below those of the server's other tests.
    tens = 500 + int(reserve_network().rpartition(".")[2])
    script = re.sub(r"\b700(\d)\b", rf"{tens}\1", script)
    script = re.sub(r"(?m)^# Stop replicas? (.*)\.$", lambda stop: "stop " + re.sub(",| and", "", stop[1]), script)
    script = re.sub(r"(?m)^(redis-cli .*\S) +# (\w+)(:.*)?$", r"expect \2 \1", script)
    command = 'source "$0"\n' + script
    print(run(["bash", "-euo", "pipefail", "-c", command, HERE / "kv_commands.sh", server], cwd=tempfile.mkdtemp(dir=".")))


def check_configuration(block: str, server: pathlib.Path) -> None:
    """With its paths moved here. --init reads all options, and opens no socket."""
    home = pathlib.Path(tempfile.mkdtemp(dir=".")).resolve()
    (home / "secret").write_text("sixteen bytes or more")
    (home / "kv.conf").write_text(re.sub(r"= /\S*/", f"= {home}/", block))
    run([server, "--config", home / "kv.conf", "--init", "--bootstrap", "1=127.0.0.1:7001"])
    assert (home / "kv/replica").exists()
