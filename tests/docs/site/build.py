"""Prepares the repository's pages for MkDocs, and builds the site. `run` calls it once the reference and the playground exist."""
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import search_index
from search_index import FLAG, plain

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
OUT = ROOT / ".build/site"
STAGE, HTML = OUT / "pages", OUT / "html"
GUIDE, PLAYGROUND = ROOT / "examples/guide", ROOT / "examples/playground"
PAGES = [page for pattern in ("README.md", ".github/*.md", "examples/**/*.md", "tests/**/*.md")
         for page in sorted(ROOT.glob(pattern))]

# Each page appears under the tab of the innermost directory that contains it, or else in the guide, so none can be missing.
TABS = {GUIDE: "Guide", ROOT / "tests/testing": "Test kit", ROOT / "examples/kv": "kv_server", ROOT / "examples": "Examples",
        ROOT / "examples/node": "Node internals", ROOT / "tests": "Tests"}

# Code comes first, so that a lambda such as `[](int x)` is not taken for a link.
CODE_OR_LINK = re.compile(r"```.*?```|`[^`]*`|\]\((?![a-z]+:)([^)#\s]+)([^)\s]*)", re.DOTALL)
# GitHub accepts a nested list that is indented by two or three spaces, but MkDocs needs four.
NESTED_ITEM = re.compile(r"(```.*?```)|^ {2,3}(?=- )", re.DOTALL | re.MULTILINE)


def staged(path: Path, prefix: str = "", suffix: str = "") -> Path:
    """Drops the dot of a name such as .github, because MkDocs and GitHub Pages leave out hidden files."""
    return STAGE / prefix / ("/".join(part.lstrip(".") for part in path.relative_to(ROOT).parts) + suffix)


def location_of(page: Path) -> str:
    return str(staged(page).relative_to(STAGE).with_suffix(".html")).replace("README.html", "index.html")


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


def with_buttons(text: str, directory: Path) -> str:
    """Puts links to the parts that exist only on the site below the title, because a narrow screen does not show the tabs."""
    buttons = [f'<a class="md-button" href="{os.path.relpath(STAGE / location, directory)}">{label}</a>'
               for label, location in [("Open the playground", "playground.html"), ("API reference", "reference/index.html")]]
    return re.sub(r"(?m)^# .*\n", lambda title: f"{title[0]}\n<p>{' '.join(buttons)}</p>\n", text, count=1)


def stage_page(page: Path) -> None:
    def relink(match: re.Match[str]) -> str:
        if not match[1]:
            return match[0]
        target = (page.parent / match[1]).resolve()
        if not target.exists() or not target.is_relative_to(ROOT):
            sys.exit(f"{page.relative_to(ROOT)} links to {match[1]}, which is not in the repository")
        # In the repository, "the playground" can only lead to the instructions for building it.
        if target in (PLAYGROUND, PLAYGROUND / "README.md") and match.string[:match.start()].lower().endswith("playground"):
            return "](" + os.path.relpath(STAGE / "playground.html", staged(page).parent)
        if target in PAGES:
            file = staged(target)
        elif target / "README.md" in PAGES:
            file = staged(target / "README.md")
        elif target.suffix in (".png", ".svg"):
            file = write(staged(target), target.read_bytes())
        else:
            file = stage_source(target)
        return "](" + os.path.relpath(file, staged(page).parent) + match[2]

    text = CODE_OR_LINK.sub(relink, page.read_text())
    if page.name == "README.md" and page.parent in (ROOT, GUIDE, PLAYGROUND):
        text = with_buttons(text, staged(page).parent)
    write(staged(page), NESTED_ITEM.sub(lambda match: match[1] or "    ", text))


def take_linked(text: str, directory: Path, pages: list[Path]) -> list[Path]:
    """Moves the pages that `text` links to from `pages` to the result, in the order of the links."""
    targets = dict.fromkeys((directory / link).resolve() for link, _ in CODE_OR_LINK.findall(text) if link)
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
        text = text.replace("The guide in <code>examples/guide</code>", '<a href="../examples/guide/index.html">The guide</a>')
        stage_html(file, text, '<div id="projectname">')


def mark_flags(file: Path) -> None:
    """Keeps each flag on one line, and gives an anchor to the row that describes it, where it begins the first or second cell."""
    anchors = set()

    def mark_row(row: re.Match[str]) -> str:
        flag = next(filter(None, (FLAG.match(plain(cell)) for cell in row[1].split("</td>")[:2])), None)
        if not flag or flag[0] in anchors:
            return row[0]
        anchors.add(flag[0])
        return f'<tr id="flag{flag[0][1:]}">{row[1]}</tr>'

    text = re.sub(r"(?s)<tr>(.*?)</tr>", mark_row, file.read_text())
    write(file, re.sub(r"<code>[^<]*</code>", lambda code: FLAG.sub(r'<span class="flag">\g<0></span>', code[0]), text))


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
    for page in PAGES:
        mark_flags(HTML / location_of(page))
    search_index.adjust(HTML, ROOT / ".build/reference/xml/index.xml")
    print(f"The site is in {HTML.relative_to(ROOT)}")


if __name__ == "__main__":
    main()
