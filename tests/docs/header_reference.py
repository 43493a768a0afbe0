"""Checks that the guide's tables of fields, profiles and constants say what little_raft.hpp declares."""
import pathlib
import re
import runpy

ROOT = pathlib.Path(__file__).resolve().parents[2]
GUIDE = ROOT / "examples/guide"
HEADER = re.sub(r"//.*", "", (ROOT / "little_raft.hpp").read_text())
STRUCTS_OF_PAGE = {
    GUIDE / "messages.md": ["Message", "RequestVote", "RequestVoteResponse", "AppendEntries", "AppendEntriesResponse",
                            "InstallSnapshot", "ReplicaId", "Term", "Index", "LogPosition", "Entry", "Membership", "Member"],
    GUIDE / "disks.md": ["StoredState"],
}
PROFILES = ["InMemoryRaftProfile", "DurableRaftProfile", "LargeStateRaftProfile"]

Fields = list[tuple[str, str]]


def rows_of(text: str) -> list[list[str]]:
    return [[cell.strip() for cell in line.split("|")[1:-1]] for line in text.splitlines() if line.startswith("| ")]


def declared_fields(struct: str) -> Fields:
    """Name and type of each data member, in order."""
    body = re.findall(rf"^struct {struct} {{(.*?)^}};", HEADER, re.MULTILINE | re.DOTALL)[0]
    body = re.sub(r"^ *(friend|static|constexpr) .*|\[\[\w+\]\]| = [^;]*", "", body, flags=re.MULTILINE)
    declarations = [declaration.split() for declaration in body.split(";")[:-1]]
    return [(words[-1], " ".join(words[:-1])) for words in declarations]


def documented_fields(text: str) -> dict[str, Fields]:
    """A row with a bold name begins a struct. Its fields end with the next such row, or with the table."""
    structs: dict[str, Fields] = {}
    for table in text.split("\n\n"):
        if table.startswith("| field | type |"):
            for name, type_name, _ in rows_of(table)[1:]:
                if name.startswith("**"):
                    fields = structs.setdefault(name.strip("*"), [])
                else:
                    fields.append((name.strip("`"), type_name.strip("`")))
    return structs


def check_fields(page: pathlib.Path, text: str) -> None:
    bodies = [row[0].strip("`") for table in text.split("\n\n") if table.startswith("| body |") for row in rows_of(table)[1:]]
    documented = documented_fields(text.replace("std::variant<...>", f"std::variant<{', '.join(bodies)}>"))
    assert list(documented) == STRUCTS_OF_PAGE[page], f"{page.name} describes {list(documented)}"
    for struct, fields in documented.items():
        assert fields == declared_fields(struct), f"{page.name} says {fields}, but {struct} has {declared_fields(struct)}"


def check_profiles(text: str) -> None:
    rows = {re.findall(r"`(\w+)`", row[0])[0]: row for row in rows_of(text) if row[0].startswith("[`")}
    enumerators = re.findall(r"\w+", re.findall(r"enum class RaftCapability {(.*?)}", HEADER, re.DOTALL)[0])
    assert sorted(rows) == sorted(enumerators), f"the capabilities differ in {set(rows) ^ set(enumerators)}"

    members = [name for row in rows.values() for name in re.findall(r"`(\w+)`", row[1])]
    optional = runpy.run_path(str(ROOT / "tests/build/budget.py"))["OPTIONAL_MEMBERS"]
    assert sorted(members) == sorted(optional), f"the optional members differ in {set(members) ^ optional}"

    for column, profile in enumerate(PROFILES, start=3):
        declared = set(re.findall(r"RaftCapability::(\w+)", re.findall(rf"concept {profile} =[^;]*", HEADER)[0]))
        documented = {capability for capability, row in rows.items() if row[column] == "yes"}
        assert documented == declared, f"{profile} differs in {documented ^ declared}"


def check_constants(text: str) -> None:
    declared = dict(re.findall(r"inline constexpr \S+ (\w+) = ([\d']+);", HEADER))
    rows = [row for row in rows_of(text) if row[0].startswith("`")]
    assert rows, "the page lists no constant"
    for name, value, _ in rows:
        number = declared.get(name.strip("`"), "no such constant").replace("'", "")
        assert value.split()[0].replace(",", "") == number, f"the page says {value} for {name}, but the header has {number}"


def check_quoted_errors(text: str) -> None:
    quoted = re.findall(r"static assertion failed: little_raft: (.*)", text)
    assert quoted, "the page quotes no compile error"
    for message in quoted:
        assert f'"{message}"' in re.sub(r'"\s+"', "", HEADER), f"the header has no error {message}"


def check_header_reference(page: pathlib.Path, text: str) -> None:
    """Does nothing for a page that has no such table."""
    if page in STRUCTS_OF_PAGE:
        check_fields(page, text)
    elif page == GUIDE / "profiles.md":
        check_profiles(text)
    elif page == GUIDE / "constants.md":
        check_constants(text)
    elif page == GUIDE / "types.md":
        check_quoted_errors(text)
