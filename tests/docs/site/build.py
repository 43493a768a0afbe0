"""Prepares the repository's pages for MkDocs, and builds the site. `run` calls it once the reference and the playground exist."""
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
OUT = ROOT / ".build/site"
STAGE, HTML = OUT / "pages", OUT / "html"
GUIDE = ROOT / "examples/guide"
PAGES = [page for pattern in ("README.md", ".github/*.md", "examples/**/*.md", "tests/**/*.md")
         for page in sorted(ROOT.glob(pattern))]

# Each page appears under the tab of the innermost directory that contains it, or else in the guide, so none can be missing.
TABS = {GUIDE: "Guide", ROOT / "tests/testing": "Test kit", ROOT / "examples/kv": "kv_server", ROOT / "examples": "Examples",
        ROOT / "examples/node": "Node internals", ROOT / "tests": "Tests"}

# Code comes first, so that a lambda such as `[](int x)` is not taken for a link.
CODE_OR_LINK = re.compile(r"```.*?```|`[^`]*`|\]\((?![a-z]+:)([^)#\s]+)", re.DOTALL)
# GitHub accepts a nested list that is indented by two or three spaces, but MkDocs needs four.
NESTED_ITEM = re.compile(r"(```.*?```)|^ {2,3}(?=- )", re.DOTALL | re.MULTILINE)


def staged(path: Path, prefix: str = "", suffix: str = "") -> Path:
    """Drops the dot of a name such as .github, because MkDocs and GitHub Pages leave out hidden files."""
    return STAGE / prefix / ("/".join(part.lstrip(".") for part in path.relative_to(ROOT).parts) + suffix)


def write(file: Path, content: str | bytes) -> Path:
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_bytes(content.encode() if isinstance(content, str) else content)
    return file


def stage_source(path: Path) -> Path:
    """A file becomes a page with highlighted code. A directory becomes a list of links to plain copies of its files."""
    page = staged(path, "source", ".md")
    if path.is_dir():
        body = ""
        for file in sorted(path.rglob("*")):
            if file.is_file() and "__pycache__" not in file.parts:
                copy = write(staged(file, "source", ".txt"), file.read_bytes())
                body += f"- [`{file.relative_to(path)}`]({copy.relative_to(page.parent)})\n"
    else:
        language = path.suffix[1:].replace("hpp", "cpp")  # Pygments has no language called hpp.
        body = f"``````{language}\n{path.read_text()}\n``````\n"
    return write(page, f"---\nhide: [navigation, toc]\n---\n# {path.relative_to(ROOT)}\n\n{body}")


def stage_page(page: Path) -> None:
    def relink(match: re.Match[str]) -> str:
        if not match[1]:
            return match[0]
        target = (page.parent / match[1]).resolve()
        if not target.exists() or not target.is_relative_to(ROOT):
            sys.exit(f"{page.relative_to(ROOT)} links to {match[1]}, which is not in the repository")
        if target in PAGES:
            file = staged(target)
        elif target / "README.md" in PAGES:
            file = staged(target / "README.md")
        elif target.suffix in (".png", ".svg"):
            file = write(staged(target), target.read_bytes())
        else:
            file = stage_source(target)
        return "](" + os.path.relpath(file, staged(page).parent)

    text = CODE_OR_LINK.sub(relink, page.read_text())
    write(staged(page), NESTED_ITEM.sub(lambda match: match[1] or "    ", text))


def take_linked(text: str, directory: Path, pages: list[Path]) -> list[Path]:
    """Moves the pages that `text` links to from `pages` to the result, in the order of the links."""
    targets = dict.fromkeys((directory / link).resolve() for link in CODE_OR_LINK.findall(text) if link)
    return [pages.pop(pages.index(target)) for target in targets if target in pages]


def names(pages: list[Path]) -> list[object]:
    return [str(staged(page).relative_to(STAGE)) for page in pages]


def tab(directory: Path) -> list[object]:
    """The README decides the order, and in the guide each row of its table becomes a section."""
    pages = [page for page in PAGES[1:] if next((parent for parent in page.parents if parent in TABS), GUIDE) == directory]
    readme = directory / "README.md"
    pages.remove(readme)
    text = readme.read_text()
    rows = re.findall(r"^\| (.+?) \|(.*)", text, re.MULTILINE) if directory == GUIDE else []
    sections = [{part.capitalize(): names(linked)} for part, links in rows if (linked := take_linked(links, directory, pages))]
    return names([readme, *take_linked(text, directory, pages), *pages]) + list(sections)


def stage_html(file: Path, text: str, heading: str) -> None:
    """Links the project's name to the front page, because a page with its own layout does not have the site's navigation."""
    home = os.path.relpath(STAGE / "index.html", file.parent)
    link = f'<a href="{home}" style="color: inherit; text-decoration: underline">little_raft</a>'
    write(file, text.replace(heading + "little_raft", heading + link, 1))


def stage_reference() -> None:
    shutil.copytree(ROOT / ".build/reference/html", STAGE / "reference")
    for file in STAGE.glob("reference/*.html"):
        text = file.read_text().replace("</head>", '<link rel="icon" href="../assets/images/favicon.png"/></head>')
        if 'name="nested-classes"' not in text:  # Doxygen links to this section even if all nested classes are private.
            text = re.sub(r'<a href="#nested-classes">Classes</a>( &#124;)?', "", text)
        stage_html(file, text, '<div id="projectname">')


def adjust_search() -> None:
    """Removes the source files from the index, where they would bury the manual, and adds the names of the reference."""
    file = HTML / "search/search_index.json"
    index = json.loads(file.read_text())
    index["docs"] = [entry for entry in index["docs"] if not entry["location"].startswith("source/")]
    for compound in ElementTree.parse(ROOT / ".build/reference/xml/index.xml").getroot():
        page = HTML / f"reference/{compound.get('refid')}.html"
        if compound.get("kind") in ("class", "struct", "concept", "namespace") and page.exists():
            text = page.read_text()  # The XML also has the private members, whose anchors are not on the page.
            members = [member.findtext("name", "") for member in compound.iter("member")
                       if member.attrib["refid"].rpartition("_1")[2] in text]
            index["docs"].append({"location": f"reference/{page.name}", "title": f"API reference: {compound.findtext('name')}",
                                  "text": ", ".join(dict.fromkeys(members))})
    file.write_text(json.dumps(index))


def main() -> None:
    shutil.rmtree(STAGE, ignore_errors=True)
    stage_reference()
    stage_html(STAGE / "playground.html", (ROOT / ".build/playground/playground.html").read_text(), "<h1>")
    write(STAGE / "mermaid.js", (OUT / "npm/node_modules/@mermaid-js/tiny/dist/mermaid.tiny.js").read_bytes())
    for page in PAGES:
        stage_page(page)

    tabs = [{title: tab(directory)} for directory, title in TABS.items()]
    nav = [{"Home": "README.md"}, tabs[0], {"API reference": "reference/index.html"}, {"Playground": "playground.html"},
           *tabs[1:]]
    settings = {"INHERIT": str(HERE / "mkdocs.yml"), "docs_dir": str(STAGE), "site_dir": str(HTML), "nav": nav,
                "theme": {"custom_dir": str(HERE / "theme")}}
    # MkDocs lists each source file as missing from the navigation, so its output appears only after a failure.
    result = subprocess.run([sys.executable, "-m", "mkdocs", "build", "-f", write(OUT / "mkdocs.yml", json.dumps(settings))],
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if result.returncode != 0:
        sys.exit(result.stdout)
    (HTML / "404.html").unlink()  # Its links work only if the site is at the root of its host.
    adjust_search()
    print(f"The site is in {HTML.relative_to(ROOT)}")


if __name__ == "__main__":
    main()
