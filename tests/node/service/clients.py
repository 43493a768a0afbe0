"""The token and TLS, with curl, Python and Node.js as clients."""
import http.client
import json
import os
import pathlib
import shutil
import ssl
import subprocess
import time

from harness import TIMEOUT, run, wait_until
from served import HOST, PROGRAM, Link, ask, main, message, metrics, start

TOKEN = "x7Kq%42mZp!vT9wLr"
TLS = ["--https-cert", "cert", "--https-key", "key"]
IN_NODE = """
const url = process.argv[1];
const chunked = require("https").request(url, {method: "POST"}, response => response.pipe(process.stdout));
fetch(url, {method: "POST", body: '{"amount": 10}'}).then(response => response.json()).then(balance => {
    chunked.write('{"amount": ');
    chunked.end(balance + "}");
});
"""


def certify(days):
    run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=ledger",
         "-addext", f"subjectAltName=IP:{HOST}", "-days", str(days), "-keyout", "key", "-out", "cert"])
    return http.client.HTTPSConnection(HOST, 8000, timeout=TIMEOUT, context=ssl.create_default_context(cafile="cert"))


def test_token():
    pathlib.Path("token").write_text(TOKEN + "\u00a0\r\n", encoding="utf-8-sig")
    pathlib.Path("wide").write_text(TOKEN, encoding="utf-16")
    pathlib.Path("words").write_text(f"{TOKEN}\n{TOKEN}")
    for flags, status in [(["--token-file", "missing"], 1), (["--token-file", "words"], 1), (["--token-file", "wide"], 1),
                          (TLS, 1), (TLS[:2], 2)]:
        assert subprocess.run([*PROGRAM, *flags], timeout=TIMEOUT).returncode == status and not os.path.exists("data")
    start("--token-file", "token")
    assert ask("GET /replicas", "", f"authorization: bearer  {TOKEN}") == (200, [f"http://{HOST}:8000"])
    assert ask("GET /note", "", f"Authorization: Bearer {TOKEN}", "Origin: http://a.test") == (200, "")
    for wrong in ("", "Bearer", f"Bearer {TOKEN[:-1]}", f"Bearer {TOKEN}x", f"Bearer {TOKEN.lower()}", f"Digest {TOKEN}"):
        assert ask("GET /replicas", "", f"Authorization: {wrong}")[0] == 401
    link = Link(message("POST /nothing", "", "Content-Length: 100", "Expect: 100-continue"))
    assert link.response()[0] == 401 and link.fields["WWW-Authenticate"] == 'Bearer realm="service"'


def test_own_pages_need_no_token():
    start("--advertise", "https://public.test")
    for origin, status in [("http://localhost", 200), ("https://public.test", 200), ("http://other.test", 403)]:
        assert ask("POST /accounts/ann?amount=1", "", f"Origin: {origin}")[0] == status
    assert ask("GET /accounts/ann") == (200, 2)


def test_renewed_certificate():
    def is_served(connection):
        fields = {"note": "x" * 100_000}
        connection.request("PUT", "/accounts/bob", json.dumps(fields))
        return json.load(connection.getresponse()) == fields

    def days_left():
        return round((metrics()["client_certificate_expiry_timestamp_seconds"] - time.time()) / 86400)

    earlier = certify(10)
    start(*TLS)
    assert is_served(earlier) and days_left() == 10
    assert b"HTTP" not in Link(message("GET /note")).input.read()
    later = certify(20)
    wait_until(lambda: days_left() == 20, "the certificate is renewed")
    assert is_served(earlier) and is_served(later)


def test_curl_and_node():
    if not shutil.which("curl") or not shutil.which("node"):
        return print("skipped: there is no curl, or no Node.js")
    certify(1)
    start(*TLS)
    url = f"https://{HOST}:8000/accounts/ann"
    curl = ["curl", "--silent", "--noproxy", "*", "--cacert", "cert"]
    pathlib.Path("body").write_text(" " * 100_000 + '{"amount": 1.0}', encoding="utf-8-sig")
    assert run([*curl, "-d", "@body", url, url]) == "1\n2\n"
    assert run([*curl, "-X", "POST", "-T", "body", url]) == "3\n"
    assert run([*curl, "-X", "POST", "--tls-max", "1.2", f"{url}?amount=1"]) == "4\n"
    assert "not valid JSON" in run([*curl, "-F", "amount=1", url])
    assert run(["node", "--no-warnings", "-e", IN_NODE, url], env=os.environ | {"NODE_EXTRA_CA_CERTS": "cert"}) == "28\n"


if __name__ == "__main__":
    main(globals())
