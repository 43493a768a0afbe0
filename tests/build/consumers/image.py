#!/usr/bin/env python3
"""Builds the service starter's Dockerfile without Docker, and creates a cluster with the resulting image.

    tests/build/consumers/image.py [CONTEXT]     CONTEXT is a directory to build instead of examples/service_starter

Each stage runs in a bare Debian root, so it has only the programs and libraries that the Dockerfile installs. This needs root,
micromamba, and access to Debian's packages and conda-forge.
"""
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[3]
SUITES = {"debian:12-slim": "bookworm"}
# What the host may need to reach the package servers. The package ca-certificates picks up the local CAs when it is installed.
NETWORK_SETTINGS = ["etc/hosts", "etc/resolv.conf", "usr/local/share/ca-certificates"]
# The mounts and the processes end with the namespaces, so nothing is left below the root when it is deleted.
IN_NAMESPACES = ["unshare", "--mount", "--pid", "--kill-child", "sh", "-ec",
                 'mount --rbind /dev "$0/dev"; mount -t proc proc "$0/proc"; exec "$@"']


def run(*command: str | pathlib.Path) -> None:
    subprocess.run(command, check=True, stdin=subprocess.DEVNULL)


def copy(source: pathlib.Path, target: pathlib.Path) -> None:
    """Like Docker, this follows a source that is a symbolic link."""
    target.parent.mkdir(parents=True, exist_ok=True)
    if source.is_dir():
        shutil.copytree(source, target, symlinks=True, dirs_exist_ok=True)
    else:
        shutil.copy(source, target)


class Stage:
    def __init__(self, root: pathlib.Path) -> None:
        self.root = root
        self.variables = {"HOME": "/root", "PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
        self.directory = "/"
        self.user = "0:0"
        self.entrypoint: list[str] = []

    def path(self, name: str) -> pathlib.Path:
        return self.root / os.path.join(self.directory, name).lstrip("/")

    def execute(self, *command: str) -> None:
        variables = (f"{name}={value}" for name, value in self.variables.items())
        run(*IN_NAMESPACES, self.root, "chroot", f"--userspec={self.user}", self.root,
            "env", "--ignore-environment", f"--chdir={self.directory}", *variables, *command)


class Builder:
    """Interprets the instructions that the starter's Dockerfile uses, and fails on any other."""

    def __init__(self, home: pathlib.Path, context: pathlib.Path, arguments: dict[str, str]) -> None:
        self.home, self.context, self.arguments = home, context, arguments
        self.stages: dict[str, Stage] = {}

    def build(self) -> Stage:
        text = re.sub(r"(?m)^ *#.*\n", "", (self.context / "Dockerfile").read_text()).replace("\\\n", "")
        for line in filter(None, text.splitlines()):
            print(f"--- {line}", flush=True)
            instruction, rest = line.split(maxsplit=1)
            if instruction == "FROM":
                stage = self.begin_stage(*rest.split(" AS "))
            else:
                self.apply(stage, instruction, rest)
        return stage

    def begin_stage(self, image: str, name: str = "final") -> Stage:
        base = self.home / SUITES[image]
        if not base.exists():
            run("mmdebstrap", "--quiet", "--variant=minbase", SUITES[image], base)
            for setting in NETWORK_SETTINGS:
                if pathlib.Path("/", setting).exists():
                    copy(pathlib.Path("/", setting), base / setting)
        stage = self.stages[name] = Stage(self.home / name)
        run("cp", "--archive", "--no-target-directory", base, stage.root)
        return stage

    def apply(self, stage: Stage, instruction: str, rest: str) -> None:
        match instruction:
            case "RUN":
                stage.execute("sh", "-c", re.sub(r"^--mount=type=cache,\S+ ", "", rest))
            case "COPY":
                *words, target = rest.split()
                origin = words.pop(0).removeprefix("--from=") if words[0].startswith("--from=") else ""
                for source in (self.find(origin, word) for word in words):
                    is_into_directory = target.endswith("/") and not source.is_dir()
                    copy(source, stage.path(target + source.name if is_into_directory else target))
            case "ENV":
                name, value = rest.split("=")
                stage.variables[name] = re.sub(r"\$(\w+)", lambda variable: stage.variables[variable[1]], value)
            case "ARG":
                stage.variables[rest] = self.arguments[rest]
            case "WORKDIR":
                stage.directory = rest
                stage.path(".").mkdir(parents=True, exist_ok=True)
            case "USER":
                stage.user = rest
            case "ENTRYPOINT":
                stage.entrypoint = json.loads(rest)
            case _:
                sys.exit(f"this test does not support the instruction {instruction}")

    def find(self, origin: str, name: str) -> pathlib.Path:
        if not origin:
            return self.context / name
        if origin.startswith("mambaorg/micromamba:") and name == "/bin/micromamba":
            return pathlib.Path(str(shutil.which("micromamba")))
        return self.stages[origin].path(name)


def publish(directory: pathlib.Path) -> None:
    """Commits the working tree to a new repository, so that uncommitted changes are tested too."""
    shutil.copytree(ROOT, directory, ignore=shutil.ignore_patterns(".build", ".git"))
    for command in (["init", "--quiet"], ["add", "."], ["commit", "--quiet", "--no-gpg-sign", "-m", "Test"]):
        run("git", "-C", directory, "-c", "user.name=test", "-c", "user.email=test@example.invalid", *command)


def reason_to_skip(home: pathlib.Path) -> str | None:
    if os.geteuid() != 0:
        return "building the image needs root"
    if not shutil.which("micromamba") or not shutil.which("apt-get"):
        return "building the image needs micromamba and apt-get"
    for name in "dev", "proc":
        (home / "probe" / name).mkdir(parents=True)
    if subprocess.run([*IN_NAMESPACES, str(home / "probe"), "chroot", "/", "true"]).returncode != 0:
        return "there are no namespaces in which to build the image"
    return None


def check_image(home: pathlib.Path, starter: pathlib.Path) -> None:
    run(ROOT / "tests/build/need", "deb:git", "deb:mmdebstrap", "deb:debian-archive-keyring")
    context = home / "context"
    shutil.copytree(starter, context, ignore=shutil.ignore_patterns(*(starter / ".dockerignore").read_text().split()))
    publish(context / "little_raft")
    image = Builder(home, context, {"LITTLE_RAFT": "file:///src/little_raft"}).build()
    image.variables["LD_BIND_NOW"] = "1"  # A library that is too old then fails at startup, whichever function it is missing.
    image.execute(*image.entrypoint, "--dir", "/data/replica", "--init", "--id", "1", "--members", "1=127.0.0.1:7000")
    assert any(image.path("/data/replica").iterdir()), "the image did not create a replica"
    print("The image builds, and its program creates a cluster.")


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("told to stop"))
    os.umask(0o022)
    with tempfile.TemporaryDirectory() as name:
        home = pathlib.Path(name)
        home.chmod(0o755)  # apt downloads as an unprivileged user.
        if reason := reason_to_skip(home):
            print(f"skipped: {reason}")
            sys.exit(77)
        check_image(home, pathlib.Path(sys.argv[1]) if sys.argv[1:] else ROOT / "examples/service_starter")


if __name__ == "__main__":
    main()
