#!/usr/bin/env python3
"""The queries of examples/deployment/dashboard.json, in a Prometheus that watches three replicas. Grafana does not run."""
import functools
import http.client
import json
import math
import pathlib
import urllib.parse

from harness import TIMEOUT, Process, wait_until
from served import HOST, REPLICAS, ask, main, start_three

DASHBOARD = pathlib.Path(__file__).resolve().parents[3] / "examples/deployment/dashboard.json"


def start_prometheus():
    job = {"job_name": "locks", "scrape_interval": "1s",
           "static_configs": [{"targets": [f"{HOST}:{8079 + i}" for i in REPLICAS]}]}
    pathlib.Path("prometheus.yaml").write_text(json.dumps({"scrape_configs": [job]}))
    log = pathlib.Path("prometheus.log")
    Process(["prometheus", "--config.file=prometheus.yaml", "--storage.tsdb.path=series", f"--web.listen-address={HOST}:9090"],
            stderr=log.open("w"))
    wait_until(lambda: "Server is ready" in log.read_text(), "Prometheus is ready")


def series_of(query):
    """Only those with a number: the quantile of an idle histogram is NaN."""
    query = query.replace("$job", "locks").replace("$__rate_interval", "1m")
    connection = http.client.HTTPConnection(HOST, 9090, timeout=TIMEOUT)
    connection.request("GET", "/api/v1/query?" + urllib.parse.urlencode({"query": query}))
    response = json.load(connection.getresponse())
    assert response["status"] == "success", (query, response)
    return [series for series in response["data"]["result"] if math.isfinite(float(series["value"][1]))]


def has_data_under_load(target):
    ask("POST /accounts/ann", {"amount": 1})
    legends = set()
    for series in series_of(target["expr"]):
        legend = target["legendFormat"].replace("{{", "{").replace("}}", "}")
        legends.add(legend.format_map(series["metric"]))  # It fails if the series lacks a label.
    is_for_each_replica = any(label in target["legendFormat"] for label in ("{{instance}}", "{{member}}"))
    return len(legends) == len(REPLICAS) if is_for_each_replica else bool(legends)


def test_dashboard():
    start_three()
    start_prometheus()
    wait_until(lambda: len(series_of("little_raft_ready == 1")) == len(REPLICAS), "Prometheus sees three ready replicas")
    targets = [target for panel in json.loads(DASHBOARD.read_text())["panels"] for target in panel["targets"]]
    assert targets
    for target in targets:
        wait_until(functools.partial(has_data_under_load, target), f"{target['expr']} has data")


if __name__ == "__main__":
    main(globals())
