"""Commands that would change the host: apt-get and systemctl. They are simulated, or run on a scratch directory."""
import os
import pathlib
import re
import shlex

from harness import run

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGE_WITH_UNIT = ROOT / "examples/guide/node_deployment.md"
UNIT = ROOT / "examples/deployment/locks.service"
APT_GET = re.compile(r"^sudo apt-get install (.*)\n", re.MULTILINE)


def with_dependencies(packages: list[str]) -> set[str]:
    """Only installed packages count."""
    dependencies = {}
    for line in run(["dpkg-query", "--show", "--showformat=${db:Status-Status};${Package};${Depends}\n"]).splitlines():
        if line.startswith("installed;"):
            _, name, depends = line.split(";")
            dependencies[name] = re.findall(r"(?:^|[,|] )([^\s,:]+)", depends)
    found: set[str] = set()
    waiting = list(packages)
    while waiting:
        name = waiting.pop()
        if name in dependencies and name not in found:
            found.add(name)
            waiting += dependencies[name]
    return found


def files_of(packages: set[str]) -> set[str]:
    lists = [file for file in pathlib.Path("/var/lib/dpkg/info").glob("*.list") if file.stem.partition(":")[0] in packages]
    return {line for file in lists for line in file.read_text(errors="replace").splitlines()}


def system_files_for(build: str) -> set[str]:
    """The headers and libraries that this g++ command reads, except for those that come with the compiler."""
    build = re.sub(r"\$\((pkg-config [^)]*)\)", lambda call: run(call[1].split()), build)
    words = shlex.split(re.sub(r" -o \S+", "", build))
    files = run([*(word for word in words if not word.startswith("-l") and not word.endswith(".o")), "-M"]).split()
    files += [run(["g++", f"-print-file-name=lib{word[2:]}.so"]).strip() for word in words if word.startswith("-l")]
    paths = {os.path.normpath(file) for file in files if file.startswith("/")}
    return {path for path in paths if "/lib/gcc/" not in path and "/c++/" not in path}


def without_apt_get(block: str) -> str:
    """Fails unless apt-get knows the packages, and they hold all that the block's g++ commands need."""
    if packages := " ".join(APT_GET.findall(block)).split():
        # The lock keeps tests/build/need from installing meanwhile.
        run(["flock", ROOT / "tests/build/need", "apt-get", "install", "--simulate", *packages])
        builds = re.findall(r"^g\+\+ .*", block, re.MULTILINE)
        assert builds, "the block installs packages, but builds nothing"
        provided = files_of(with_dependencies([*packages, "libc6-dev"]))
        missing = {file for build in builds for file in system_files_for(build)} - provided
        assert not missing, f"the packages {' '.join(packages)} lack {', '.join(sorted(missing)[:5])}"
    return APT_GET.sub("", block)


def check_unit(text: str) -> None:
    """No service manager runs. tests/node/processes/deployment.py runs ExecStart, and stops the program with SIGTERM."""
    unit = UNIT.read_text()
    [name] = re.findall(r"^sudo systemctl enable --now (\S+)$", text, re.MULTILINE)
    [program] = re.findall(r"^ExecStart=/(\S+)", unit, re.MULTILINE)
    [(user, mode, directory)] = re.findall(r"^sudo install -d -o (\S+) -m (\d+) /(\S+)$", text, re.MULTILINE)
    assert name == UNIT.stem, "the page enables another unit"
    assert not re.search(r"^(KillSignal|ExecStop)=", unit, re.MULTILINE), "deployment.py stops the program with SIGTERM"

    root = pathlib.Path("host").resolve()
    units = root / "etc/systemd/system"
    units.mkdir(parents=True)
    (units / f"{name}.service").write_text(unit)
    for target in "sysinit", "multi-user":
        (units / f"{target}.target").write_text("[Unit]\n")
    run(["install", "-D", "/bin/true", root / program])
    warnings = run(["systemd-analyze", f"--root={root}", "verify", units / f"{name}.service"])
    assert f"{name}.service" not in warnings, warnings  # A misspelled setting is only a warning.
    run(["systemctl", f"--root={root}", "enable", name])
    assert (units / f"multi-user.target.wants/{name}.service").is_symlink()

    run(["install", "-d", "-o", str(os.getuid()), "-m", mode, root / directory])
    state = {f"User={user}", f"StateDirectory={directory.removeprefix('var/lib/')}", f"StateDirectoryMode=0{mode}"}
    assert state <= set(unit.splitlines()), "`install -d` and the unit describe different directories"
