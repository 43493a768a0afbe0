#!/usr/bin/env python3
"""Uses examples/starter as a new user does: in a copy outside the repository, with the commands of its README.md and its
workflow. little_raft comes from an installed copy or a local git URL, so nothing is fetched from a network.
"""
import contextlib
import os
import pathlib
import re
import shutil

import yaml
from harness import run, scratch_directory

ROOT = pathlib.Path(__file__).resolve().parents[3]
STARTER = ROOT / "examples/starter"
REVISION = "under-test"
HEADERS_OF_NODE = re.compile(r"\S*(?:/examples/node/|/include/(?:asio|fmt|msgpack|openssl))\S*")
CORRECT = "values = snapshot.data;"
MISTAKE = "values.insert(snapshot.data.begin(), snapshot.data.end());"
# With this machine file, Meson finds neither fmt nor OpenSSL through pkg-config or CMake.
MESON_WITHOUT_PACKAGES = """
[properties]
pkg_config_libdir = ['/nonexistent']
[cmake]
CMAKE_DISABLE_FIND_PACKAGE_fmt = 'ON'
CMAKE_DISABLE_FIND_PACKAGE_OpenSSL = 'ON'
"""


def shell(script):
    return run(["bash", "-euo", "pipefail", "-c", script])


def publish(folder):
    """Commits the working tree to a new repository, so that uncommitted changes are tested too. Returns the URL."""
    shutil.copytree(ROOT, folder, ignore=shutil.ignore_patterns(".build", ".git"))
    git = ["git", "-C", folder, "-c", "user.name=test", "-c", "user.email=test@example.invalid"]
    for command in (["init"], ["add", "."], ["commit", "--no-gpg-sign", "-m", "Test"], ["tag", "--no-sign", REVISION]):
        run([*git, *command])
    return folder.as_uri()


def enter_copy(starter, home, compiler):
    """Makes a copy of the starter the working directory, and sets the variables with which it builds."""
    of_doctest = "-Wno-c2y-extensions -Wno-cpp"  # Clang warns of Debian's doctest.
    os.environ.update(LITTLE_RAFT=publish(home / "little_raft"), CMAKE_GENERATOR="Ninja", CXX=compiler,
                      CXXFLAGS="-Wall -Wextra -Wpedantic -Wconversion -Wshadow -Werror " + of_doctest,
                      CCACHE_BASEDIR=str(home))  # The paths within it are the same in each run.
    os.chdir(shutil.copytree(starter, home / "project"))


def commands_of_readme():
    with_cmake, with_meson = re.findall(r"^```bash\n(.*?)^```$", (STARTER / "README.md").read_text(), re.MULTILINE | re.DOTALL)
    return with_cmake, with_meson


class Workflow:
    """The job of the starter's workflow, with the values that GitHub would fill in for a pull request from a fork."""

    def __init__(self):
        job = yaml.safe_load(pathlib.Path(".github/workflows/test.yml").read_text())["jobs"]["test"]
        self.values = {"github.workspace": os.getcwd()}
        self.variables = {name: self.expand(value) for name, value in job["env"].items()}
        self.values |= {f"env.{name}": value for name, value in self.variables.items()}
        self.scripts = {step["name"]: step["run"] for step in job["steps"] if "run" in step}
        [self.upload] = [step for step in job["steps"] if step.get("uses", "").startswith("actions/upload-artifact@")]

    def expand(self, text):
        return re.sub(r"\$\{\{ (\S+) \}\}", lambda match: self.values[match[1]], text)

    def run_step(self, name, prefix=""):
        inherited = {name: value for name, value in os.environ.items() if name != "LITTLE_RAFT"}
        return run(["bash", "-ec", prefix + self.scripts[name]], env=inherited | self.variables)

    def artifacts(self):
        return sorted(pathlib.Path(self.expand(self.upload["with"]["path"])).glob("*"))


def expect_nothing_of_node(build):
    headers = run(["ninja", "-C", build, "-t", "deps"])
    assert "little_raft.hpp" in headers
    assert not HEADERS_OF_NODE.findall(headers), HEADERS_OF_NODE.findall(headers)


def asks_for_the_url():
    printed = shell("! cmake -B build-without-url -DCMAKE_DISABLE_FIND_PACKAGE_little_raft=ON")
    assert "Pass -DLITTLE_RAFT=" in printed, printed


def passes_with_an_installed_copy():
    """Meson only has to find the copy, which saves a compilation. The test `consumers` compiles with pkg-config's flags."""
    prefix = pathlib.Path("../installed").resolve()
    run(["cmake", "-S", "../little_raft", "-B", "../library", "-DBUILD_TESTING=OFF", "-DLITTLE_RAFT_EXAMPLES=OFF"])
    run(["cmake", "--install", "../library", "--prefix", prefix])
    with contextlib.chdir(shutil.copytree(STARTER, prefix.with_name("project-with-installed-copy"))):
        printed = shell(f"export LITTLE_RAFT= CMAKE_PREFIX_PATH='{prefix}' CXX=clang++-22\n{commands_of_readme()[0]}")
        assert "100% tests passed out of 1" in printed, printed
        assert "installed/include/little_raft.hpp" in run(["ninja", "-C", "build", "-t", "deps"])
        expect_nothing_of_node("build")
        shell(f"PKG_CONFIG_PATH='{prefix}/share/pkgconfig' meson setup build-meson")
        assert str(prefix) in pathlib.Path("build-meson/compile_commands.json").read_text()


def write_url_and_revision():
    project = pathlib.Path("CMakeLists.txt")
    text = project.read_text().replace('set(LITTLE_RAFT "")', f'set(LITTLE_RAFT "{os.environ["LITTLE_RAFT"]}")')
    project.write_text(text.replace('set(REVISION "HEAD")', f'set(REVISION "{REVISION}")'))


def passes_with_cmake():
    printed = shell(commands_of_readme()[0])
    assert "100% tests passed out of 1" in printed, printed
    searched = re.findall(r"(?im)^\w*(?:asio|fmt|msgpack|openssl)\w*:", pathlib.Path("build/CMakeCache.txt").read_text())
    assert not searched, f"CMake looked for the node's packages: {searched}"
    expect_nothing_of_node("build")


def passes_with_meson():
    pathlib.Path("without_packages.ini").write_text(MESON_WITHOUT_PACKAGES)
    commands = commands_of_readme()[1].replace("meson setup", "meson setup --native-file without_packages.ini")
    printed = shell(f"export CXX=clang++-22\n{commands}")
    assert "little_raft_node is left out" in printed and re.search(r"^Ok: +1\b", printed, re.MULTILINE), printed
    expect_nothing_of_node("build-meson")


def workflow_passes():
    write_url_and_revision()
    shell("cmake -B build -ULITTLE_RAFT")
    workflow = Workflow()
    workflow.run_step("Build")
    assert "100% tests passed" in workflow.run_step("Test")
    assert workflow.artifacts() == []


def workflow_keeps_the_timeline_of_a_mistake():
    machine, readme = pathlib.Path("store.hpp"), pathlib.Path("README.md").read_text()
    assert CORRECT in readme and MISTAKE in readme and CORRECT in machine.read_text()
    machine.write_text(machine.read_text().replace(CORRECT, MISTAKE))
    workflow = Workflow()
    workflow.run_step("Build")
    printed = workflow.run_step("Test", prefix="! ")
    assert "State Machine Safety is broken" in printed, printed
    assert workflow.upload["if"] == "failure()"
    timelines = [pathlib.Path(path) for path in re.findall(r"To see it: (\S+)", printed)]
    assert timelines and sorted(timelines) == workflow.artifacts(), (timelines, workflow.artifacts())
    assert all("State Machine Safety" in timeline.read_text() for timeline in timelines)


def main():
    # Each check continues in the copy that the earlier checks have built.
    other_builds = [passes_with_an_installed_copy, passes_with_meson] if os.environ.get("LITTLE_RAFT_AS_USERS") else []
    checks = [asks_for_the_url, passes_with_cmake, *other_builds, workflow_passes, workflow_keeps_the_timeline_of_a_mistake]
    with scratch_directory() as home:
        enter_copy(STARTER, home, "g++")
        for check in checks:
            print(check.__name__, flush=True)
            check()
    print(f"starter: {len(checks)} of {len(checks)} checks pass")


if __name__ == "__main__":
    main()
