"""Adjusts the search index that MkDocs has built."""
import json
import re
from collections.abc import Iterator
from html import unescape
from pathlib import Path
from xml.etree import ElementTree

Entry = dict[str, str]

FLAG = re.compile(r"(?<![\w-])--[a-z][\w-]*")


def plain(html: str) -> str:
    return " ".join(unescape(re.sub(r"<[^>]*>", "", html)).split())


def as_one_word(text: str) -> str:
    """Gives the flags non-breaking hyphens, at which the search does not split. theme/site.js does the same to a query."""
    return FLAG.sub(lambda flag: flag[0].replace("-", "\N{NON-BREAKING HYPHEN}"), text)


def manual_entries(site: Path, entries: list[Entry]) -> Iterator[Entry]:
    """Leaves out the source of diagrams, and the source files, which would bury the manual."""
    for entry in entries:
        if not entry["location"].startswith("source/"):
            text = entry["text"]
            page = (site / entry["location"].partition("#")[0]).read_text()
            for diagram in re.findall(r'(?s)<div class="mermaid">(.*?)</div>', page):
                text = text.replace(plain(diagram), "")
            yield entry | {"title": as_one_word(entry["title"]), "text": as_one_word(text)}


def flag_entries(site: Path) -> Iterator[Entry]:
    """A row that describes a flag is a result of its own. Its text keeps the hyphens, so that the flag's words find it too."""
    for page in sorted(site.rglob("*.html")):
        for anchor, row in re.findall(r'(?s)<tr id="(flag-[^"]*)">(.*?)</tr>', page.read_text()):
            cells = [text for cell in row.split("</td>") if (text := plain(cell))]
            flags = FLAG.findall(next(cell for cell in cells if FLAG.match(cell)))
            yield {"location": f"{page.relative_to(site)}#{anchor}", "title": as_one_word(", ".join(flags)),
                   "text": " | ".join(cells)}


def reference_entries(site: Path, doxygen_index: Path) -> Iterator[Entry]:
    for compound in ElementTree.parse(doxygen_index).getroot():
        page = site / f"reference/{compound.get('refid')}.html"
        if compound.get("kind") in ("class", "struct", "concept", "namespace") and page.exists():
            text = page.read_text()  # The XML also has the private members, whose anchors are not on the page.
            members = [member.findtext("name", "") for member in compound.iter("member")
                       if member.attrib["refid"].rpartition("_1")[2] in text]
            yield {"location": f"reference/{page.name}", "title": f"API reference: {compound.findtext('name')}",
                   "text": ", ".join(dict.fromkeys(members))}


def adjust(site: Path, doxygen_index: Path) -> None:
    file = site / "search/search_index.json"
    index = json.loads(file.read_text())
    index["docs"] = [*manual_entries(site, index["docs"]), *flag_entries(site), *reference_entries(site, doxygen_index)]
    file.write_text(json.dumps(index))
