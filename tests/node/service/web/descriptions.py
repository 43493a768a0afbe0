"""Outside tools read the OpenAPI descriptions, and compare them with real requests and responses."""
import json
import os
import pathlib
import re
import shutil
import urllib.parse

from harness import run
from jsonschema import Draft202012Validator
from served import HOST, Link, ask, main, message, start

HERE = pathlib.Path(__file__).resolve().parent
MODULES = pathlib.Path(os.environ["NODE_MODULES"])
TOKEN = "secret-of-annabel"
BEARER = f"Authorization: Bearer {TOKEN}"


def schema_in(part):
    return part["schema"] if "schema" in part else part["content"]["application/json"]["schema"]


class Description:
    def __init__(self):
        self.all = ask("GET /openapi.json", "", BEARER)[1]
        pathlib.Path("openapi.json").write_text(json.dumps(self.all))
        assert json.loads(run([MODULES / ".bin/validate-api", "openapi.json"]))["valid"]
        for schema in self.all["components"]["schemas"].values():
            Draft202012Validator.check_schema(schema)
        self.uncalled = {f"{method.upper()} {path}" for path, methods in self.all["paths"].items() for method in methods}

    def fits(self, value, part):
        Draft202012Validator.check_schema(schema_in(part))
        return Draft202012Validator(schema_in(part) | {"components": self.all["components"]}).is_valid(value)

    def target(self, path, operation, values):
        """Spells the parameters as the description says."""
        query = {}
        for parameter in operation.get("parameters", []):
            name = parameter.get("name")
            if name in values or parameter.get("required"):
                assert self.fits(values[name], parameter), parameter
                if parameter["in"] == "query":
                    query[name] = json.dumps(values[name]) if "content" in parameter else values[name]
        return f"{path.format(**values)}?{urllib.parse.urlencode(query, doseq=True)}"

    def check(self, status, route, body="", fields=(BEARER,), **values):
        method, path = route.split()
        operation = self.all["paths"][path][method.lower()]
        link = Link(message(f"{method} {self.target(path, operation, values)}", body, *fields))
        got, value = link.response() if status == 503 else link.outcome()
        assert got == status, (route, got, value)
        assert body == "" or self.fits(body, operation["requestBody"]) == (status != 400), (route, body)
        responses = operation["responses"]
        response = responses.get(str(status)) or responses.get(f"{status // 100}XX") or responses["default"]
        assert "content" not in response if status == 204 else self.fits(value, response), (route, value)
        self.uncalled.discard(route)
        return response


def start_with_token():
    pathlib.Path("token").write_text(TOKEN)
    start("--token-file", "token", "--body-bytes-max", "1000")
    return Description()


def test_starter():
    api = start_with_token()
    assert api.all == json.loads((HERE.parents[3] / "examples/service_starter/openapi.json").read_text())
    api.check(204, "GET /work", fields=[BEARER, "Prefer: wait=0"])
    api.check(200, "POST /take")
    for number, status in [(1, 200), (2, 200), (1, 409)]:
        api.check(status, "POST /add", {"task": "a"}, [BEARER, "Client-Id: a", f"Sequence-Number: {number}"])
    for path in ("/work", "/counts", "/replicas"):
        assert not api.fits({}, api.check(200, f"GET {path}"))
        assert not api.fits({}, api.check(401, f"GET {path}", fields=[]))
    assert not api.fits(None, api.check(200, "GET /jobs/{id}", id=1))
    api.check(404, "GET /jobs/{id}", id=9)
    api.check(200, "POST /take", {"seconds": None})
    assert not api.fits({"error": ""}, api.check(200, "POST /finish", {"id": 1}))
    assert not api.fits({"error": "", "kind": "", "reason": "", "answer": 1}, api.check(404, "POST /finish", {"id": 1}))
    for path, body in [("/add", {}), ("/add", {"task": 1}), ("/take", {"other": 1}), ("/take", {"seconds": 65536})]:
        api.check(400, f"POST {path}", body)
    api.check(413, "POST /add", {"task": "a" * 1000})
    assert not api.uncalled


def test_ledger():
    os.environ["LEDGER_CALLERS"] = "1"
    start("--describe", "/openapi.json", "--signs")
    api = Description()
    order = json.loads("".join(re.findall(r'R"\((.*)\)"', (HERE.parent / "order.hpp").read_text())))
    response = api.check(200, "GET /order", **order | {"foreign": json.dumps(order["foreign"])})
    for wrong in ({"pay": [{"Card": {}}]}, {"tags": {"1": [1]}}, {"parts": [1, 1, 1]}, {"due": 1}, {"speed": 1}):
        assert not api.fits(order | wrong, response)
    api.check(200, "GET /filter", ids=[1, 2], tags=["a"], done=True)
    api.check(200, "GET /batch", items=[1, {"Signature": {}}])
    api.check(200, "GET /accounts/all")
    api.check(201, "PUT /accounts/{account}", {}, account="bob")
    api.check(200, "PUT /documents/{account}", [{"id": "a"}], account=1, revision=2)
    api.check(200, "DELETE /plain/{account}", account="ann", amount=1)
    api.check(200, "POST /sign", {"text": "a"})
    api.check(400, "POST /sign", {"user": "bob"})
    api.check(409, "POST /accounts/{account}", {"amount": -5}, account="ann")
    api.check(422, "POST /accounts/{account}", {"amount": 1}, account="nobody")
    api.check(500, "GET /accounts/{account}", account="broken")
    api.check(503, "POST /in_term/{account}", {"amount": 1}, account="ann")
    for status in (200, 201, 202, 418):
        api.check(status, "POST /choose", {"status": status})


def test_typescript():
    api = start_with_token()
    os.symlink(MODULES, "node_modules")
    shutil.copy(HERE / "client.mts", ".")
    run([MODULES / ".bin/openapi-typescript", "openapi.json", "-o", "jobs.d.ts"])
    compiler = MODULES / "typescript-latest/bin/tsc"  # The package typescript is version 5, which openapi-typescript requires.
    run([compiler, "--strict", "--skipLibCheck", "--module", "nodenext", "--target", "es2022", "client.mts"])
    assert set(run(["node", "--no-warnings", "client.mjs", f"http://{HOST}:8000", TOKEN]).splitlines()) == api.uncalled


if __name__ == "__main__":
    main(globals())
