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
from build import HTML, OUT, PAGES, STAGE, staged
from harness import beside, scratch_directory, wait_until

SCREENS = {"wide": (1366, 768), "narrow": (390, 844)}


class Handler(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


# As on GitHub Pages, the site is not at the root of its host.
server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(Handler, directory=OUT))
SITE = f"http://127.0.0.1:{server.server_port}/{HTML.name}/"


def location_of(page):
    return str(staged(page).relative_to(STAGE).with_suffix(".html")).replace("README.html", "index.html")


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
    return wait_until(lambda: browser.evaluate(expression), f"{expression} on {browser.evaluate('location.href')}")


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


def check_search(browser, screen):
    for query, location in [("ReadIndex", "examples/guide/reads.html"), ("joint consensus", "examples/guide/membership.html"),
                            ("Replica::poll", "reference/classlittle__raft_1_1Replica.html")]:
        visit(browser, "index.html")
        wait_for(browser, "document.querySelector('.md-search-result__meta').textContent === 'Type to start searching'")
        browser.evaluate("document.querySelector('.md-header label[for=__search]').click()")
        browser.evaluate("document.querySelector('.md-search__input').focus()")
        browser.call("Input.insertText", text=query)
        browser.call("Input.dispatchKeyEvent", type="keyUp")
        # A result that matches only some of the words shows the others in <del>.
        wait_for(browser, f"!!document.querySelector('.md-search-result__link[href^=\"{SITE}{location}\"]:not(:has(del))')")
        screenshot(browser, f"{screen}_search_{query}")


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


def main():
    beside(server.serve_forever)
    check_links()
    failures = 0
    with scratch_directory(), contextlib.closing(Browser("127.0.0.1")) as browser:
        browser.call("Emulation.setFocusEmulationEnabled", enabled=True)
        browser.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-reduced-motion", "value": "reduce"}])
        for screen, (width, height) in SCREENS.items():
            browser.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1,
                         mobile=screen == "narrow")
            for check in check_diagrams, check_search, check_reference_and_playground:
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
