"""A client for a service on http_service.hpp. It needs only Python's standard library.

    client = Client(["http://127.0.0.1:8001"], token)
    job = client.command("/add", {"task": "hello"})
    counts = client.read("/counts")
"""
import http.client
import json
import random
import selectors
import ssl
import time
import urllib.parse
import uuid
from collections.abc import Sequence
from typing import Any

# The cluster remembers a client for a minute at least, so its retries must end before that.
RETRY_SECONDS = 30.0
ATTEMPT_SECONDS = 12.0
STATUSES_TO_RETRY = (502, 503, 504)


class ServiceError(Exception):
    """`kind` and `reason` are those of NodeError. The kind is "unknown" if any attempt may have had an effect."""

    def __init__(self, text: str, kind: str, reason: str) -> None:
        super().__init__(text)
        self.kind = kind
        self.reason = reason


class Client:
    """It has one command under way at a time, so each thread needs its own client."""

    def __init__(self, urls: Sequence[str], token: str = "", tls: ssl.SSLContext | None = None) -> None:
        """`urls` are those of some replicas. The client learns of the other replicas from them."""
        if not urls or not all(url.startswith(("http://", "https://")) for url in urls):
            raise ValueError("urls is a list such as ['http://127.0.0.1:8001']")
        self._urls = random.sample(list(urls), len(urls))
        self._headers = {"Content-Type": "application/json", "Authorization": f"Bearer {token.strip()}"}
        self._tls = tls
        self._connection: http.client.HTTPConnection | None = None
        self._begin_as_new_client()

    def command(self, path: str, body: Any = None) -> Any:
        """Returns the answer. The command is applied at most once, however often it is sent."""
        encoded = json.dumps({} if body is None else body).encode()
        self._sequence += 1
        try:
            return self._retry("POST", path, encoded)
        except ServiceError as error:
            if error.reason != "forgotten_client":
                raise
            self._begin_as_new_client()
            if error.kind == "unknown":
                raise
        return self.command(path, body)

    def read(self, path: str) -> Any:
        return self._retry("GET", path, None)

    def close(self) -> None:
        if self._connection:
            self._connection.close()
        self._connection = None

    def _begin_as_new_client(self) -> None:
        self._id = uuid.uuid4().hex
        self._sequence = 0

    def _retry(self, method: str, path: str, body: bytes | None) -> Any:
        deadline, pause, may_have_happened = time.monotonic() + RETRY_SECONDS, 0.02, False
        while True:
            status, response = self._attempt(method, path, body)
            if status == 200:
                return response
            # This attempt had no effect, so the outcome depends on the earlier attempts.
            kind = "not_done" if response["reason"] == "forgotten_client" else response["kind"]
            may_have_happened |= kind == "unknown" and method == "POST"
            if status not in STATUSES_TO_RETRY or time.monotonic() + pause > deadline:
                is_open = may_have_happened and kind != "threw"
                raise ServiceError(response["error"], "unknown" if is_open else kind, response["reason"])
            self.close()
            self._urls.append(self._urls.pop(0))
            time.sleep(random.uniform(pause / 2, pause))
            pause = min(2 * pause, 1.0)

    def _attempt(self, method: str, path: str, body: bytes | None) -> tuple[int, Any]:
        kind = "not_done"
        try:
            if not self._is_connected():
                self._connect()
            kind = "unknown"
            return self._request(method, path, body)
        except ssl.SSLCertVerificationError:
            self.close()
            raise
        except (OSError, http.client.HTTPException, ValueError) as error:
            self.close()
            return 502, {"error": f"{self._urls[0]}: {error}", "kind": kind, "reason": "other"}

    def _is_connected(self) -> bool:
        """A connection that the server has closed is readable."""
        socket = self._connection.sock if self._connection else None
        if socket is None:
            return False
        with selectors.DefaultSelector() as selector:
            selector.register(socket, selectors.EVENT_READ)
            return not selector.select(0)

    def _connect(self) -> None:
        self.close()
        url = urllib.parse.urlsplit(self._urls[0])
        if url.scheme == "https":
            self._connection = http.client.HTTPSConnection(url.netloc, timeout=ATTEMPT_SECONDS, context=self._tls)
        else:
            self._connection = http.client.HTTPConnection(url.netloc, timeout=ATTEMPT_SECONDS)
        status, advertised = self._request("GET", "/replicas", None)
        if status == 200:
            self._urls += [other for other in advertised if other not in self._urls and other.startswith(f"{url.scheme}://")]

    def _request(self, method: str, path: str, body: bytes | None) -> tuple[int, Any]:
        assert self._connection
        numbered = {"Client-Id": self._id, "Sequence-Number": str(self._sequence)} if method == "POST" else {}
        self._connection.request(method, path, body, self._headers | numbered)
        response = self._connection.getresponse()
        return response.status, json.loads(response.read())
