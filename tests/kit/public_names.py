"""The kit declares only its interface in little_raft::testing, and everything else in little_raft::testing::detail.

Users write `using namespace little_raft::testing`, so each name in that namespace is one that they cannot give to a type of their
own. A new name needs a reason to be public, and should be unlikely to occur in users' programs. Usage: public_names.py CLANG
"""
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
KIT = ROOT / "tests/testing"

IN_THE_MANUAL = """
    Bounds Case Check Configuration ContractSettings Event Exploration Explorer HandlerCall InjectedFaults Law Linearizability
    MemoryDisk Operation Random ScheduleStep Settings Simulator Step StorageSettings Subject Verdict check check_cluster
    check_handler check_linearizability check_machine check_pending check_restarts check_restarts_on_memory_disk
    check_serialization check_snapshots check_storage check_storage_on_memory_disk check_with_rapidcheck repeat replay
    simulation_cases
"""
IN_THEIR_SIGNATURES = "ClientCall SimulationCoverage Failure LinearizabilityLimits SimulationResult Schedule TransitionChoice"
# A ready-made subject, the function that rapidcheck looks up, and the internal namespaces.
OTHERS = "DigestTest showValue detail value_detail"


def names_in_kit(more_code=""):
    """What all of the kit's headers declare directly in its namespace, including using-declarations but not operators."""
    code = "".join(f'#include "{header}"\n' for header in sorted(KIT.rglob("*.hpp"))) + more_code
    command = [sys.argv[1], "-std=c++20", "-fsyntax-only", f"-I{ROOT}", "-Xclang", "-ast-list", "-x", "c++", "-"]
    listed = subprocess.run(command, input=code, check=True, stdout=subprocess.PIPE, text=True).stdout
    return set(re.findall(r"^little_raft::testing::(?!operator\W)([^:\n]+)$", listed, re.MULTILINE))


def main():
    planted = {"Planted", "planted_function", "planted_namespace", "Ghost"}
    found = names_in_kit("""namespace little_raft::testing {
        template <class> struct Planted;
        void planted_function();
        namespace planted_namespace {}
        using detail::Ghost;
    }""")
    assert planted <= found, f"the test overlooks these declarations: {sorted(planted - found)}"
    leaked = names_in_kit() - set(f"{IN_THE_MANUAL} {IN_THEIR_SIGNATURES} {OTHERS}".split())
    assert not leaked, f"move these names into little_raft::testing::detail: {sorted(leaked)}"


if __name__ == "__main__":
    main()
