"""Checks that the node's reference names every public member and option that the headers declare."""
import pathlib
import re

EXAMPLES = pathlib.Path(__file__).resolve().parents[2] / "examples"
REFERENCE = EXAMPLES / "guide/node_reference.md"
API = EXAMPLES / "node/little_raft/node/api"
DECLARE_FLAGS = [API / "flags.hpp", API / "arguments.hpp", EXAMPLES / "node/little_raft_node/engine/command_line.cpp"]
TYPES = {
    EXAMPLES / "node/little_raft_node.hpp": ["Node"],
    API / "machine_types.hpp": ["NodeApplyContext"],
    API / "options.hpp": ["NodeOptions"],
    API / "error.hpp": ["NodeError"],
    API / "request.hpp": ["NodeStatus"],
    API / "result.hpp": ["NodeResult"],
    API / "service_types.hpp": ["NodeSubmitOptions"],
}


def found(pattern: str, text: str) -> set[str]:
    names = set(re.findall(pattern, text, re.MULTILINE))
    assert names, f"nothing matches {pattern}"
    return names


def public_members(source: str, name: str) -> set[str]:
    """Relies on clang-format, which indents a declaration by four blanks."""
    body = re.findall(rf"^(?:class|struct) {name} .*?^(?: private:|}};)", source, re.MULTILINE | re.DOTALL)[0]
    lines = re.findall(r"^    (?!template|using|static_assert)(?:static )?(\S.*)", re.sub(r"//.*", "", body), re.MULTILINE)
    declarations = "\n".join(re.sub(r"\(.*", "(", re.sub(r"<.*?>+|decltype\(auto\)|false", "_", line)) for line in lines)
    return found(r" ([a-z]\w*)(?: =|;|\($)", declarations)


def check_reference() -> None:
    names = found(r'"(--[a-z][a-z-]*)[ "]', "".join(file.read_text() for file in DECLARE_FLAGS))
    names |= found(r"(?:\bm\.|\bM::)(\w+)", (API / "machine_concepts.hpp").read_text())
    names |= found(r"^        (\w+),(?: +///<|$)", (API / "error.hpp").read_text())  # The kinds and reasons of NodeError.
    for header, types in TYPES.items():
        for name in types:
            names |= public_members(header.read_text(), name)
    documented = set(re.findall(r"[\w-]+", " ".join(re.findall("`([^`\n]+)`", REFERENCE.read_text()))))
    assert names <= documented, f"the reference lacks {', '.join(sorted(names - documented))}"
