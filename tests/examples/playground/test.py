"""Runs all tests of the page in one Chromium."""
import traceback

import test_controls
import test_links
import test_requests
import test_scenarios
from page import FILE, open_page

TESTS = [test for module in (test_scenarios, test_links, test_controls, test_requests)
         for name, test in vars(module).items() if name.startswith("test_")]

passed = 0
with open_page() as page:
    for test in TESTS:
        try:
            page.load()
            test(page)
            assert not page.browser.seen("Runtime.exceptionThrown") and not page.browser.seen("Log.entryAdded")
            requests = {event["request"]["url"] for event in page.browser.seen("Network.requestWillBeSent")}
            assert all(url.startswith(("data:", FILE.as_uri())) for url in requests), "the page needs another file"
            passed += 1
        except Exception:
            print(f"FAIL {test.__name__}\n{traceback.format_exc()}{page.browser.seen('Runtime.exceptionThrown')}", flush=True)
        page.browser.events.clear()
print(f"playground: {passed} of {len(TESTS)} checks pass")
raise SystemExit(passed != len(TESTS))
