#!/usr/bin/env python3
"""The files of `cairn support dashboards`, as a file of C for the build (tools/cli/cluster/monitoring_files.h).

    deploy/monitoring/generate.py FILE.c
"""
import json
import pathlib
import sys

import grafana
from dashboards import DASHBOARDS
from rules import ALERTS, SIGNALS

BYTES_A_LINE = 32


def rules_text() -> str:
    """A string of JSON is one of YAML."""
    lines = ["# `cairn support dashboards` overwrites this file. See docs/guides/monitor.md.",
             "groups:", "  - name: cairn-signals", "    rules:"]
    for name, query in SIGNALS.items():
        lines += [f"      - record: {name}", f"        expr: {json.dumps(query)}"]
    lines += ["  - name: cairn-alerts", "    rules:"]
    for alert in ALERTS:
        lines += [f"      - alert: {alert.name}", f"        expr: {json.dumps(alert.query)}", f"        for: {alert.lasts}",
                  "        labels:", f"          severity: {alert.severity}", "        annotations:",
                  f"          summary: {json.dumps(alert.summary)}",
                  f"          runbook: reference/alerts.md#{alert.name.lower()}"]
    return "\n".join(lines) + "\n"


def files() -> dict[str, str]:
    made = {f"cairn-{dashboard.name}.json": json.dumps(grafana.json_of(dashboard), indent=1) + "\n" for dashboard in DASHBOARDS}
    examples = {path.name: path.read_text(encoding="utf-8") for path in sorted(pathlib.Path(__file__).parent.glob("*.example.yml"))}
    return {**made, "cairn-rules.yml": rules_text(), **examples}


def c_text() -> str:
    lines, rows = ['#include "tools/cli/cluster/monitoring_files.h"'], []
    for i, (name, text) in enumerate(files().items()):
        raw = text.encode()
        lines += [f"static const unsigned char file_{i}[] = {{",
                  *(",".join(map(str, raw[at:at + BYTES_A_LINE])) + "," for at in range(0, len(raw), BYTES_A_LINE)), "};"]
        rows.append(f'    {{ "{name}", file_{i}, sizeof(file_{i}) }},')
    return "\n".join([*lines, "const struct monitoring_file monitoring_files[] = {", *rows, "    { NULL, NULL, 0 },", "};", ""])


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    pathlib.Path(sys.argv[1]).write_text(c_text(), encoding="ascii")
