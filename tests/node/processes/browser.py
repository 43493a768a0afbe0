"""A headless Chromium with one tab, driven by its DevTools protocol through a pipe."""
import fcntl
import itertools
import json
import os
import subprocess

from harness import Process


class Browser:
    def __init__(self, host):
        """It can reach that host alone."""
        (its_input, requests), (responses, its_output) = os.pipe(), os.pipe()
        ends = [fcntl.fcntl(end, fcntl.F_DUPFD_CLOEXEC, 10) for end in (its_input, its_output)]
        self.process = Process(
            ["bash", "-c", f'exec "$@" 3<&{ends[0]} 4>&{ends[1]}', "-", "chromium", "--headless", "--no-sandbox", "--disable-gpu",
             "--remote-debugging-pipe", "--user-data-dir=" + os.path.abspath("browser"), "--disable-background-networking",
             "--no-proxy-server", f"--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE {host}", "about:blank"],
            pass_fds=ends, stderr=subprocess.DEVNULL)
        for end in its_input, its_output, *ends:
            os.close(end)
        self.requests, self.responses, self.received = requests, responses, b""
        self.ids, self.events, self.session = itertools.count(1), [], {}
        tab = self.call("Target.createTarget", url="about:blank")
        self.session = self.call("Target.attachToTarget", **tab, flatten=True)
        for domain in "Runtime", "Log", "Network":
            self.call(domain + ".enable")

    def call(self, method, **parameters):
        number = next(self.ids)
        request = {"id": number, "method": method, "params": parameters, **self.session}
        os.write(self.requests, json.dumps(request).encode() + b"\0")
        while (message := self.receive()).get("id") != number:
            self.events.append(message)
        assert "error" not in message, message
        return message["result"]

    def receive(self):
        while b"\0" not in self.received:
            more = os.read(self.responses, 1 << 20)
            assert more, "the browser has ended"
            self.received += more
        message, _, self.received = self.received.partition(b"\0")
        return json.loads(message)

    def evaluate(self, expression):
        return self.call("Runtime.evaluate", expression=expression, returnByValue=True)["result"].get("value")

    def text(self, selector):
        return self.evaluate(f"document.querySelector('{selector}')?.innerText") or ""

    def seen(self, method):
        return [event["params"] for event in self.events if event["method"] == method]

    def close(self):
        self.process.kill_group()
