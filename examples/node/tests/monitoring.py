#!/usr/bin/env python3
"""The HTTP port as its real clients see it: Chromium and promtool."""
import contextlib
import subprocess

from admin_socket import admin, insist
from browser import Browser
from harness import TIMEOUT, wait_until
from history import Workload
from http_port import HTTP_PORT, get, metrics, start, start_all
from processes import main

MARKUP = "<img src=x onerror=alert(1)>\"&amp;</title>"


def test_promtool(c):
    start_all(c)
    with Workload(c):
        for i in c:
            subprocess.run(["promtool", "check", "metrics"], input=get(c, i, "/metrics")[1].encode(), check=True, timeout=TIMEOUT)


def test_status_page(c):
    c.election_timeout = "2000"
    start_all(c, ["--cluster", MARKUP])
    insist(1, "transfer", 1)
    insist(1, "status")
    page = f"http://{c.network}.1:{HTTP_PORT}/"
    with contextlib.closing(Browser(f"{c.network}.1")) as browser:
        def shows(selector, text):
            wait_until(lambda: text in browser.text(selector), f"{selector} shows '{text}'")

        def has_line(plot):
            return browser.evaluate(f"document.querySelector('#{plot} .first')?.getBBox().width > 0")

        browser.call("Page.navigate", url=page)
        shows("#members", f"1\t{c.address(1)}\tleader\tthis replica")
        assert browser.text("#readiness") == "ready" and browser.text("h1") == "Replica 1 of " + MARKUP
        assert MARKUP in browser.text("#events") and browser.evaluate("document.images.length") == 0
        with Workload(c):
            wait_until(lambda: has_line("rate") and has_line("latency"), "both plots have a line")
        assert "word-" not in browser.text("body")

        backgrounds = set()
        for scheme in "light", "dark":
            browser.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
            backgrounds.add(browser.evaluate("getComputedStyle(document.body).backgroundColor"))
        assert len(backgrounds) == 2

        assert not browser.evaluate("document.querySelector('#divergence').offsetHeight")
        c[1].insist("append process-id")
        admin("data1", "verify", status=1)
        shows("#divergence", "This replica and replica 2 have diverged.")
        assert metrics(c, 1)["diverged_members"] == 2

        c[3].kill()
        shows("#members", f"3\t{c.address(3)}\tfollower\tnot connected")
        c[2].kill()
        shows("#problem", "No leader is known")
        assert not browser.seen("Runtime.exceptionThrown") and not browser.seen("Log.entryAdded")
        c[1].kill()
        shows("#readiness", "no response")
        start(c, 1, ["--cluster", MARKUP])
        shows("#readiness", "not ready")
        assert all(sent["request"]["url"].startswith((page, "data:")) for sent in browser.seen("Network.requestWillBeSent"))


if __name__ == "__main__":
    main(globals())
