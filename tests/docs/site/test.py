"""Serves the built site on loopback, checks all its links, and uses it in Chromium on a wide and a narrow screen."""
import base64
import contextlib
import functools
import html
import http.server
import json
import re
import traceback
import urllib.request
from urllib.parse import unquote, urldefrag, urljoin

from browser import Browser
from build import GUIDE, HTML, OUT, PAGES, ROOT, location_of
from harness import beside, scratch_directory, wait_until

SCREENS = {"wide": (1280, 800), "narrow": (390, 844)}

# What a visitor would type for the features in the README's list.
FEATURES = ["leader election", "PreVote", "CheckQuorum", "leadership transfer",
            "batched", "pipelined", "log replication", "flow control", "asynchronous disk writes",
            "linearizable reads", "ReadIndex", "lease reads",
            "membership changes", "joint consensus", "learners",
            "log compaction", "streamed snapshots", "on-disk state machines",
            "client sessions", "exactly-once",
            "deterministic core", "event loop"]


class Handler(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


# As on GitHub Pages, the site is not at the root of its host.
server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(Handler, directory=OUT))
SITE = f"http://127.0.0.1:{server.server_port}/{HTML.name}/"


@functools.cache
def fetch(url):
    """Returns the anchors and the links of a file, or None if it is missing."""
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url) as response:
            content = response.read()
    except urllib.error.HTTPError:
        return None
    text = re.sub(r"(?s)<script>.*?</script>", "", content.decode()) if url.endswith(".html") else ""
    assert not re.search(r'<\w[^<>]* src="https?:', text), f"{url} loads a file from another host"
    return [{html.unescape(value) for value in re.findall(rf'<\w[^<>]* (?:{names})="([^"]*)"', text)}
            for names in ("id|name", "href|src")]


def check_links():
    broken = []
    for file in HTML.rglob("*.html"):
        page = SITE + str(file.relative_to(HTML))
        for link in fetch(page)[1]:
            if not re.match(r"https?://|data:|javascript:", link):
                url, anchor = urldefrag(urljoin(page, link))
                target = url.startswith(SITE) and fetch(url)
                if not target or anchor and unquote(anchor) not in target[0]:
                    broken.append(f"{file.relative_to(HTML)}: {link}")
    assert not broken, "broken links:\n" + "\n".join(broken)
    pages = {location_of(page) for page in PAGES}
    missing = pages - fetch(SITE + "index.html")[1]
    assert not missing, f"the navigation does not have {missing}"
    missing = pages - {entry["location"] for entry in json.loads((HTML / "search/search_index.json").read_text())["docs"]}
    assert not missing, f"the search index does not have {missing}"


def wait_for(browser, expression):
    def try_to_evaluate(code):
        """Returns None if the browser leaves the page during the call, as it may after a click."""
        try:
            return browser.evaluate(code)
        except AssertionError as error:
            if "Inspected target navigated" not in str(error):
                raise
            return None

    return wait_until(lambda: try_to_evaluate(expression), f"{expression} on {try_to_evaluate('location.href')}")


def visit(browser, location):
    browser.call("Page.navigate", url=SITE + location)
    wait_for(browser, f"location.href === '{SITE}{location}' && document.readyState === 'complete'")


def follow(browser, selector, text, location):
    link = f"[...document.querySelectorAll('{selector}')].find(link => link.textContent.trim() === '{text}')"
    assert browser.evaluate(link + ".href") == SITE + location, f"no link '{text}' leads to {location}"
    visit(browser, location)


def screenshot(browser, name):
    (OUT / (re.sub(r"\W+", "_", name) + ".png")).write_bytes(base64.b64decode(browser.call("Page.captureScreenshot")["data"]))


def check_diagrams(browser, screen):
    for page in PAGES:
        if count := page.read_text().count("```mermaid"):
            visit(browser, location_of(page))
            # Mermaid also draws an <svg> for a syntax error, but that one has no nodes.
            wait_for(browser, f"document.querySelectorAll('.mermaid > svg:has(.node)').length === {count}")
            assert browser.evaluate("document.documentElement.scrollWidth") <= SCREENS[screen][0], f"{page} is too wide"
            browser.evaluate("document.querySelector('.mermaid').scrollIntoView({block: 'center'})")
            screenshot(browser, f"{screen}_{location_of(page)}")


def type_into(browser, selector, text):
    browser.evaluate(f"document.querySelector('{selector}').focus(); document.activeElement.select()")
    browser.call("Input.insertText", text=text)
    browser.call("Input.dispatchKeyEvent", type="keyUp")


def open_search(browser):
    visit(browser, "index.html")
    wait_for(browser, "document.querySelector('.md-search-result__meta').textContent === 'Type to start searching'")
    browser.evaluate("document.querySelector('.md-header label[for=__search]').click()")


def search(browser, query):
    """Returns the address of the best result on each of the first pages."""
    browser.evaluate("document.querySelector('.md-search-result__list').replaceChildren()")
    type_into(browser, ".md-search__input", query)
    return wait_for(browser, """[...document.querySelectorAll('.md-search-result__item')].map(
        item => [...item.querySelectorAll(':scope > a')].pop().href).join(' ')""").split()


def check_search(browser, screen):
    open_search(browser)
    for query, location in [("ReadIndex", "examples/guide/reads.html"), ("joint consensus", "examples/guide/membership.html"),
                            ("Replica::poll", "reference/classlittle__raft_1_1Replica.html")]:
        search(browser, query)
        # A result that matches only some of the words shows the others in <del>.
        wait_for(browser, f"!!document.querySelector('.md-search-result__link[href^=\"{SITE}{location}\"]:not(:has(del))')")
        screenshot(browser, f"{screen}_search_{query}")


def pages_that_explain(feature, item):
    """Prefers the link on the feature's name to the other links in its item of the list, and to the guide's headings."""
    links = {text.lower(): ROOT / target for text, target in re.findall(r"\[(.*?)\]\(([^)#]+)", item)}
    named = [page for text, page in links.items() if feature.lower() in text]
    headed = [page for page in GUIDE.glob("*.md") if re.search(rf"(?im)^#+ .*\b{feature}", page.read_text())]
    return {location_of(page) for page in named or [*links.values(), *headed]} - {location_of(GUIDE / "changelog.md")}


def check_search_for_features(browser, screen):
    section = (ROOT / "README.md").read_text().partition("\n## Features\n")[2].partition("\n## ")[0]
    items = [" ".join(item.split()) for item in re.findall(r"(?m)^- (.*(?:\n  .*)*)", section)]
    item_of = {feature: next((item for item in items if feature.lower() in item.lower()), "") for feature in FEATURES}
    failures = [f"FEATURES has nothing for '{item}'" for item in items if item not in item_of.values()]
    open_search(browser)
    for feature, item in item_of.items():
        if not item:
            failures.append(f"{feature}: the README does not list it")
        elif not (expected := pages_that_explain(feature, item)):
            failures.append(f"{feature}: it needs a link in the README or a heading in the guide")
        elif not expected & set(found := [urldefrag(url).url.removeprefix(SITE) for url in search(browser, feature)[:3]]):
            failures.append(f"{feature}: expected one of {sorted(expected)}, but the first results are {found}")
    assert not failures, "\n" + "\n".join(failures)


def wait_until_member_is_in_view(browser, name):
    """Doxygen's anchors are empty, and stand in front of a member's heading or an enumerator's name."""
    wait_for(browser, f"""{{
        const anchor = document.querySelector(':target'), label = anchor?.closest('.fieldname') ?? anchor?.nextElementSibling;
        const box = label?.getBoundingClientRect();
        label?.textContent.includes('{name}') && box.bottom > 0 && box.top < innerHeight }}""")


def check_search_opens_the_reference_at_the_member(browser, screen):
    pages = {"Replica::poll": "classlittle__raft_1_1Replica", "campaign": "classlittle__raft_1_1Replica",
             "Options::election_timeout_range": "structlittle__raft_1_1Options", "TransitionState": "namespacelittle__raft",
             "Role::pre_candidate": "namespacelittle__raft", "check_storage": "namespacelittle__raft_1_1testing",
             "NodeOptions::members": "structlittle__raft_1_1NodeOptions", "LITTLE_RAFT_ASSERT": "little__raft_8hpp"}
    open_search(browser)
    found = {}
    for query, page in pages.items():
        results = search(browser, query)[:3]
        found[query] = next((url for url in results if f"/reference/{page}.html#" in url), None)
        assert found[query], f"{query} leads to {results}"
        headings = browser.evaluate("""Object.fromEntries([...document.querySelectorAll(
            '.md-search-result__item > a[href*="/reference/"]:first-child')].map(link => [link.href, link.textContent]))""")
        assert found[query] in headings and all(text.startswith("API reference") for text in headings.values()), headings
    for query, result in found.items():
        visit(browser, result.removeprefix(SITE))
        wait_until_member_is_in_view(browser, query.rpartition("::")[2])


def check_search_prefers_the_guide(browser, screen):
    open_search(browser)
    for query in "snapshot", "backup", "leader":
        results = search(browser, query)[:3]
        assert sum("/examples/guide/" in url and "/changelog" not in url for url in results) >= 2, f"{query} leads to {results}"
    for query in "AllMembers", "AnsweringMachine", "database adapter":  # The changelog has these in its headings.
        assert "/changelog" not in search(browser, query)[0], f"{query} leads to the changelog"


def check_search_for_other_spellings(browser, screen):
    open_search(browser)
    expected = [search(browser, term) for term in ("PreVote", "CheckQuorum", "ReadIndex")]
    assert [search(browser, query) for query in ("Pre-Vote", "check quorum", "read index")] == expected


def check_search_puts_a_qualified_name_first(browser, screen):
    open_search(browser)
    for query, page in [("Replica::start", "Replica"), ("replica::status()", "Replica"), ("little_raft::Node::status", "Node"),
                        ("little_raft::Replica", "Replica")]:
        results = search(browser, query)
        assert f"/reference/classlittle__raft_1_1{page}.html" in results[0], f"{query} leads to {results}"


def check_search_for_flags(browser, screen):
    open_search(browser)
    for flag in "--alone", "--cluster-version-max", "--hold-version":
        results = search(browser, flag)
        screenshot(browser, f"{screen}_search_{flag}")
        expected = {SITE + location_of(page) for page in PAGES if flag in page.read_text()}
        found = {urldefrag(result).url for result in results}
        assert found <= expected and len(found) >= min(len(expected), 10), f"{flag} is in {expected}, but is found in {found}"
    row, = (result for result in results if "/node_reference.html" in result)
    assert row in search(browser, "hold-version"), "the flag is not found without its dashes"
    visit(browser, row.removeprefix(SITE))
    assert flag in browser.text("tr:target")
    wait_for(browser, """{ const row = document.querySelector(':target'), box = row.getBoundingClientRect();
        row.contains(document.elementFromPoint(box.x + 5, box.y + 5)) }""")
    screenshot(browser, f"{screen}_flag")


def check_search_has_no_diagram_source():
    index = json.loads((HTML / "search/search_index.json").read_text())
    found = {entry["location"] for entry in index["docs"] if re.search(r"flowchart [A-Z]{2}|sequenceDiagram", entry["text"])}
    assert not found, found


def failing_pages(browser, locations, selector, condition):
    """Shows the element `selector` of each page in the open one, which is much faster than visiting them all."""
    assert locations
    answer = browser.call("Runtime.evaluate", awaitPromise=True, returnByValue=True, expression=f"""(async () => {{
        const failing = [];
        for (const location of {json.dumps(locations)}) {{
            const page = new DOMParser().parseFromString(await (await fetch('{SITE}' + location)).text(), 'text/html');
            page.querySelectorAll('.md-content img, .mermaid').forEach(picture => picture.remove());
            document.querySelector('{selector}').replaceWith(page.querySelector('{selector}'));
            if (!({condition})) failing.push(location);
        }}
        return failing; }})()""")
    assert "exceptionDetails" not in answer, answer
    return answer["result"]["value"]


def check_code_and_flags_fit(browser, screen):
    visit(browser, "examples/guide/header.html")
    if screen == "wide":
        browser.evaluate("document.querySelector('pre').scrollIntoView({block: 'center'})")
        screenshot(browser, "wide_code")
        assert browser.evaluate("""{
            const block = `<div class="highlight"><pre><code>${'x'.repeat(100)}</code></pre></div>`;
            const article = document.querySelector('.md-content article');
            article.innerHTML = `${block}<ol><li>${block}</li></ol>`;
            [...article.querySelectorAll('code')].every(code => code.scrollWidth <= code.clientWidth) }"""), "100 columns scroll"
    failing = failing_pages(browser, [location_of(page) for page in PAGES], ".md-content", r"""
        [...document.querySelectorAll('.md-content :not(pre) > code')].every(code => {
            const texts = document.createTreeWalker(code, NodeFilter.SHOW_TEXT), range = new Range();
            while (texts.nextNode()) {
                for (const flag of texts.currentNode.data.matchAll(/(?<![\w-])--[a-z][\w-]*/g)) {
                    range.setStart(texts.currentNode, flag.index);
                    range.setEnd(texts.currentNode, flag.index + flag[0].length);
                    if (range.getClientRects().length > 1) return false;
                }
            }
            return true;
        })""")
    assert not failing, f"a flag is split across lines in {failing}"


def check_tables_fit(browser, screen):
    visit(browser, "examples/guide/node_reference.html")
    heading = browser.evaluate("document.querySelector('.md-content th:last-child').textContent")
    label = browser.evaluate("getComputedStyle(document.querySelector('.md-content td:last-child'), '::before').content")
    failing = failing_pages(browser, [location_of(page) for page in PAGES], ".md-content", """
        [...document.querySelectorAll('.md-content td')].every(
            cell => cell.getBoundingClientRect().right <= cell.closest('.md-content').getBoundingClientRect().right)""")
    assert not failing, f"columns are out of sight in {failing}"
    assert label == (f'"{heading}: "' if screen == "narrow" else "none"), label


def check_pages_lead_to_the_playground_and_the_reference(browser, screen):
    for page in "README.md", "examples/guide/README.md", "examples/playground/README.md":
        visit(browser, location_of(ROOT / page))
        links = browser.evaluate("[...document.querySelectorAll('.md-content a')].map(link => link.href)")
        assert SITE + "playground.html" in links and SITE + "reference/index.html" in links, page
    failing = failing_pages(browser, [location_of(page) for page in PAGES], ".md-content", """
        [...document.querySelectorAll('.md-content a')].every(
            link => !/playground$/i.test(link.textContent) || link.href.endsWith('/playground.html'))""")
    assert not failing, f"'the playground' does not lead to the running page in {failing}"
    visit(browser, "reference/index.html")
    follow(browser, ".contents a", "The guide", "examples/guide/index.html")


def check_search_of_the_reference(browser, screen):
    visit(browser, "reference/index.html")
    wait_for(browser, "!!document.querySelector('#MSearchField')")
    for query, pages in [("Replica::poll", ["Replica"]), ("poll", ["Replica", "AnsweringMachine"]),
                         ("little_raft::Replica::campaign()", ["Replica"]), ("answeringmachine::po", ["AnsweringMachine"])]:
        type_into(browser, "#MSearchField", query)
        expected = json.dumps(" ".join(f"classlittle__raft_1_1{page}.html" for page in pages))
        wait_for(browser, f"""[...frames.MSearchResults.document.querySelectorAll('.SRResult[style*=block] a[target]')].map(
            link => link.pathname.split('/').pop()).slice(0, 2).join(' ') === {expected}""")
        screenshot(browser, f"{screen}_reference_search_{query}")
    # Doxygen files a concept or a namespace under the letter of its scope, and names no scope for a template such as Entry.
    for query, page in [("StateMachine", "conceptlittle__raft_1_1StateMachine"), ("testing", "namespacelittle__raft_1_1testing"),
                        ("little_raft::Entry", "structlittle__raft_1_1Entry")]:
        type_into(browser, "#MSearchField", query)
        wait_for(browser, f"""!!frames.MSearchResults.document.querySelector('.SRResult[style*=block] [href$="/{page}.html"]')""")
    type_into(browser, "#MSearchField", "Role::pre_candidate")  # Doxygen lists an enumerator without its enumeration.
    wait_for(browser, "frames.MSearchResults.document.body?.innerText.includes('pre_candidate')")
    browser.evaluate("frames.MSearchResults.document.querySelector('.SRResult[style*=block] a[target]').click()")
    wait_until_member_is_in_view(browser, "pre_candidate")


def check_reference_fits(browser, screen):
    visit(browser, "reference/classlittle__raft_1_1Node.html")
    browser.evaluate("document.querySelector('[name=pub-methods]').scrollIntoView()")
    screenshot(browser, f"{screen}_reference_table")
    locations = [f"reference/{file.name}" for file in sorted(HTML.glob("reference/*.html"))]
    failing = failing_pages(browser, locations, ".contents", f"""[...document.querySelectorAll('.contents :is(td, a)')].every(
        element => element.getBoundingClientRect().right <= {SCREENS[screen][0]})""")
    assert not failing, f"{len(failing)} pages are too wide, such as {failing[:10]}"


def check_reference_and_playground(browser, screen):
    visit(browser, "index.html")
    screenshot(browser, f"{screen}_front")
    follow(browser, ".md-nav a", "API reference", "reference/index.html")
    follow(browser, ".contents a", "little_raft::Replica", "reference/classlittle__raft_1_1Replica.html")
    assert "poll" in browser.text(".contents")
    screenshot(browser, f"{screen}_reference")
    follow(browser, "#projectname a", "little_raft", "index.html")
    follow(browser, ".md-nav a", "Playground", "playground.html")
    wait_for(browser, "document.querySelector('#scenarios button') !== null")  # The scenarios come from the WebAssembly.
    screenshot(browser, f"{screen}_playground")
    follow(browser, "h1 a", "little_raft", "index.html")


def check_requests(browser):
    requests = {event["request"]["url"] for event in browser.seen("Network.requestWillBeSent")}
    outside = {url for url in requests if not url.startswith((SITE, "data:"))}
    assert requests and not outside, f"requests for files outside the site: {outside}"
    errors = browser.seen("Runtime.exceptionThrown") + browser.seen("Log.entryAdded")
    assert not errors, errors


CHECKS = [check_diagrams, check_search, check_search_for_features, check_search_opens_the_reference_at_the_member,
          check_search_prefers_the_guide, check_search_for_other_spellings, check_search_puts_a_qualified_name_first,
          check_search_for_flags, check_code_and_flags_fit, check_tables_fit,
          check_reference_and_playground, check_pages_lead_to_the_playground_and_the_reference,
          check_search_of_the_reference, check_reference_fits]


def main():
    beside(server.serve_forever)
    check_links()
    check_search_has_no_diagram_source()
    failures = 0
    with scratch_directory(), contextlib.closing(Browser("127.0.0.1")) as browser:
        browser.call("Emulation.setFocusEmulationEnabled", enabled=True)
        browser.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-reduced-motion", "value": "reduce"}])
        for screen, (width, height) in SCREENS.items():
            browser.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1,
                         mobile=screen == "narrow")
            for check in CHECKS:
                try:
                    check(browser, screen)
                    check_requests(browser)
                except Exception:
                    failures += 1
                    print(f"FAIL {check.__name__} on the {screen} screen\n{traceback.format_exc()}", flush=True)
                browser.events.clear()
    print(f"site: {failures} checks fail" if failures else "site: all checks pass")
    raise SystemExit(failures != 0)


if __name__ == "__main__":
    main()
