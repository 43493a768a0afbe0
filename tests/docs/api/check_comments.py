"""Reads Doxygen's XML, and fails if a name has no comment that stands alone in an editor's hover.

Doxygen's own warnings are not enough: version 1.9.4 does not report enumerators.
"""
import pathlib
import sys
from collections.abc import Iterator
from xml.etree.ElementTree import Element, parse


def public_names(folder: pathlib.Path) -> Iterator[tuple[Element, Element]]:
    """Yields each declaration with its location. An enumerator gets the location of its enumeration."""
    for file in sorted(folder.glob("*.xml")):
        tree = parse(file)
        if tree.find("compounddef[@prot='private']") is not None:
            continue
        for element in tree.iter():
            location = element.find("location")
            is_container = element.get("kind") in ("namespace", "file", "dir", "page")
            is_deleted = element.findtext("argsstring", "").endswith("=delete")
            if location is None or is_container or is_deleted or element.get("prot") == "private":
                continue
            for declaration in [element, *element.findall("enumvalue")]:
                yield declaration, location


def mistake_in(declaration: Element) -> str | None:
    parts = declaration.findall("briefdescription") + declaration.findall("detaileddescription")
    comment = "".join(text for part in parts for text in part.itertext()).strip()
    if not comment:
        return "has no comment"
    if comment.startswith(("..", "The same")) or comment.endswith(","):
        return "has a comment that depends on its neighbour"
    return None


def main() -> int:
    names = list(public_names(pathlib.Path(sys.argv[1])))
    failures = 0
    for declaration, location in names:
        if mistake := mistake_in(declaration):
            name = declaration.findtext("name") or declaration.findtext("compoundname")
            print(f"{location.get('file')}:{location.get('line')}: {name} {mistake}")
            failures += 1
    print(f"reference: {len(names) - failures} of {len(names)} checks pass")
    return 0 if names and failures == 0 else 1


if __name__ == "__main__":
    sys.exit(main())
