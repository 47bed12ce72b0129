#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""What `cairn support dashboards` writes, without a Prometheus that runs: promtool, the form of dashboards, names of metrics, runbooks.

    tests/monitoring/files.py [CASE...]

run_watch.py is the test with the real one. CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import json
import os
import re
import shutil
import subprocess
import time

from tests.harness.paths import binary
from tests.harness.server_world import ROOT, equal, has, run_cases, true
from tests.harness.waiting import until
from tests.monitoring.watch_world import TESTS, alert_names, dashboards, filled, program, read, write, written

METRIC = re.compile(r"\b(?:cairn|process)_\w+")


def promtool(folder, *words):
    done = subprocess.run([program("promtool"), *words], cwd=folder, capture_output=True, text=True, timeout=300, check=False)
    equal(done.returncode, 0, f"promtool {words}: {done.stdout}{done.stderr}")


def queries(folder):
    return [target["expr"] for dashboard in dashboards(folder).values() for panel in dashboard["panels"] for target in panel["targets"]]


def the_verb_writes_and_replaces(world):
    done = world.cairn("support", "dashboards", "--json")
    paths = json.loads(done.stdout)["files"]
    folder = os.path.join(world.base, "cairn-monitoring")
    equal(sorted(f"cairn-monitoring/{name}" for name in os.listdir(folder)), sorted(paths), "files")
    equal(set(dashboards(folder)), {"overview", "s3", "disks", "metadata", "jobs", "tenant"}, "dashboards")
    rules = read(folder, "cairn-rules.yml")
    for name in ("cairn-rules.yml", "prometheus.yml"):
        write(f"{folder}/{name}", "mine")
    equal(world.cairn("support", "dashboards").stdout.split(), paths, "once more")
    equal((read(folder, "cairn-rules.yml"), read(folder, "prometheus.yml")), (rules, "mine"), "its own file, and another")
    for output in (f"{folder}/prometheus.yml", f"{folder}/not/there", ""):
        done = world.cairn("support", "dashboards", "--output", output)
        true(done.returncode != 0 and "--output" in done.stderr and done.stdout == "", f"--output {output}: {done}")
    equal(world.cairn("support", "dashboards", "more").returncode, 2, "a word too many")


def promtool_agrees(world):
    folder = written(world)
    shutil.copy(os.path.join(TESTS, "monitoring", "rules_test.yml"), folder)
    write(f"{folder}/panels.yml", json.dumps({"groups": [{"name": "panels", "rules": [
        {"record": f"panel:{i}", "expr": filled(query)} for i, query in enumerate(queries(folder))]}]}))
    promtool(folder, "check", "config", "--lint-fatal", "cairn-prometheus.example.yml")
    promtool(folder, "check", "rules", "panels.yml")
    promtool(folder, "test", "rules", "rules_test.yml")


def only_metrics_of_the_program_are_named(world):
    folder = written(world)
    with open(binary(), "rb") as file:
        raw = file.read()
    for name in os.listdir(folder):  # the program holds these, too
        raw = raw.replace(read(folder, name).encode(), b"")
    known = {name.decode() for begin in (b"cairn_", b"process_") for name in re.findall(begin + rb"\w+", raw)}
    rules = read(folder, "cairn-rules.yml")
    equal(set(METRIC.findall(" ".join(queries(folder)) + rules)) - known, set(), "metrics that the program does not have")
    signals = set(re.findall(r"record: (\S+)", rules))
    equal(set(re.findall(r"cairn:\w+:\w+", rules + read(folder, "cairn-keda.example.yml"))) - signals, set(), "signals that no rule makes")
    adapted = {"cairn_" + signal.split(":")[1] for signal in signals}
    equal(set(re.findall(r"name: (cairn_\w+)", read(folder, "cairn-hpa.example.yml"))) - adapted, set(), "signals of the HPA")


def dashboards_are_well_formed(world):
    for name, dashboard in dashboards(written(world)).items():
        variables = {variable["name"] for variable in dashboard["templating"]["list"]} | {"__rate_interval"}
        equal(set(re.findall(r"\$\{?(\w+)", json.dumps(dashboard))) - variables, set(), f"variables that {name} does not have")
        cells = [(x, y) for at in (panel["gridPos"] for panel in dashboard["panels"])
                 for x in range(at["x"], at["x"] + at["w"]) for y in range(at["y"], at["y"] + at["h"])]
        equal(sorted(cells), [(x, y) for x in range(24) for y in range(len(cells) // 24)], f"panels of {name} fill the grid once")
        equal(len({panel["id"] for panel in dashboard["panels"]}), len(dashboard["panels"]), f"ids of {name}")
        for panel in dashboard["panels"]:
            what = f"{name}, {panel['title']}"
            # Grafana reads markup in text panels, descriptions and links; legends and values are text.
            true(panel["type"] in ("stat", "timeseries") and "$" not in panel["title"] + panel["description"] and "links" not in panel, what)
            for target in panel["targets"]:
                equal(re.findall(r'\b(?:cairn_\w+|process_\w+|up|ALERTS)\b(?!\{cairn="\$store")', target["expr"]), [], f"{what}: of any store")


def each_alert_has_its_runbook(world):
    folder = written(world)
    sections = re.findall(r"^### (\w+)\n\n\w", read(ROOT, "docs", "reference", "alerts.md"), re.MULTILINE)
    equal(sorted(sections), sorted(alert_names(folder)), "sections of docs/reference/alerts.md")
    equal(re.findall(r"runbook: (\S+)", read(folder, "cairn-rules.yml")),
          [f"reference/alerts.md#{alert.lower()}" for alert in alert_names(folder)], "runbook annotations")
    pages = "".join(read(parent, name) for parent, _, names in os.walk(os.path.join(ROOT, "docs"))
                    for name in names if name.endswith(".md"))
    named = set(re.findall(r"`(Cairn[A-Z]\w+)`", pages)) - {"CairnAllow"}  # the Sid prefix of `cairn bucket allow`
    equal(named - set(alert_names(folder)), set(), "alerts of the pages that no rule has")


def process_and_tenants_are_as_they_are(world):
    began = time.time()
    up = world.up(world.dirs(1))
    equal((up.s3().make_bucket("bucket").status, up.s3().put("bucket", "k", bytes(1234)).status), (200, 200), "put")
    equal(up.stop(), 0, "stop")  # the next start looks at the buckets at once
    one_core = ("taskset", "-c", str(min(os.sched_getaffinity(0))))
    up = world.up(world.dirs(1), "--metrics-names", "--cost-per-gib-month", "0.02", wrap=one_core)
    text = until("a look at the buckets", lambda: "\ncairn_account_bytes" in (text := up.http("/metrics")[1]) and text)
    has(text, ['\ncairn_account_bytes{account="root"} 1234\n', '\ncairn_bucket_objects{account="root",bucket="bucket"} 1\n',
               "\ncairn_cost_per_gib_month 0.02\n", "\ncairn_metadata_leader 1\n", f'path="{world.dirs(1)[0]}",device="'], "/metrics")
    value = {name: float(number) for name, number in re.findall(r"^(\w+) (\S+)$", text, re.MULTILINE)}
    true(0 < value["cairn_process_cores"] <= 1 and began - 2 <= value["process_start_time_seconds"] <= time.time(), f"{value}")
    true(0 < value["process_cpu_seconds_total"] < time.time() - began and 3 < value["process_open_fds"] < value["process_max_fds"], f"{value}")
    true(1 << 20 < value["process_resident_memory_bytes"] < value["process_virtual_memory_bytes"], f"{value}")


CASES = {case.__name__: case for case in (the_verb_writes_and_replaces, promtool_agrees, only_metrics_of_the_program_are_named,
                                          dashboards_are_well_formed, each_alert_has_its_runbook, process_and_tenants_are_as_they_are)}

if __name__ == "__main__":
    run_cases("watch_files", CASES)
