"""Grafana's JSON out of rows of panels.

No variable stands in a title, a description or a link, and there is no text panel: only there would Grafana read a name as markup.
"""
import re
from typing import Any, NamedTuple

import queries as q

Json = dict[str, Any]

WIDTH = 24
SOURCE = {"type": "prometheus", "uid": "${datasource}"}
SELECTOR = re.compile(r"\b(cairn_\w+|process_\w+|up|ALERTS)\b(\{)?")


class Dashboard(NamedTuple):
    name: str
    title: str
    rows: list[list[Json]]
    variables: tuple[Json, ...] = ()


def of_store(query: str) -> str:
    """Each selector asks for the chosen store."""
    return SELECTOR.sub(lambda found: found[1] + '{cairn="$store"' + ("," if found[2] else "}"), query)


def panel(kind: str, title: str, about: str, lines: dict[str, str], defaults: Json, options: Json) -> Json:
    now = kind != "timeseries"
    targets = [{"refId": chr(ord("A") + i), "datasource": SOURCE, "expr": of_store(query), "legendFormat": legend, "instant": now,
                "range": not now} for i, (legend, query) in enumerate(lines.items())]
    return {"type": kind, "title": title, "description": about, "datasource": SOURCE, "targets": targets,
            "fieldConfig": {"defaults": defaults, "overrides": []}, "options": options}


def colors(first: str, *steps: tuple[float, str]) -> Json:
    return {"mode": "absolute", "steps": [{"color": color, "value": value} for value, color in ((None, first), *steps)]}


PLAIN = colors("text")
BAD_FROM_ONE = colors("green", (1, "red"))


def number(title: str, unit: str, query: str, about: str = "", shade: Json = PLAIN, empty: str = "-") -> Json:
    return panel("stat", title, about, {title: query},
                 {"unit": unit, "noValue": empty, "thresholds": shade, "color": {"mode": "thresholds"}},
                 {"reduceOptions": {"calcs": ["lastNotNull"], "fields": "", "values": False}, "graphMode": "none", "colorMode": "value",
                  "textMode": "value"})


def graph(title: str, unit: str, lines: dict[str, str], about: str = "", empty: str = "No data") -> Json:
    """lines: legend, query."""
    return panel("timeseries", title, about, lines, {"unit": unit, "min": 0, "noValue": empty, "custom": {"fillOpacity": 10}},
                 {"legend": {"showLegend": True, "displayMode": "list", "placement": "bottom", "calcs": []},
                  "tooltip": {"mode": "multi", "sort": "desc"}})


def notice() -> Json:
    """The line above each dashboard: can it be believed?"""
    states = [
        ('absent(count(cairn_build_info{cairn!=""}))', "red", "No process of this store answers Prometheus, or its targets have no label cairn."),
        (f"group({q.OLDER_PROCESSES})", "orange", "A process is older than this dashboard: panels are empty or incomplete until it is upgraded."),
        (f"group({q.STORES_MIXED})", "red", "Two stores have the same label cairn: give each store a unique value."),
        ("group(up == 0)", "orange", "A process does not answer Prometheus, so its metrics are missing here."),
        ("vector(1)", "green", "Every process answers Prometheus."),
    ]
    shown = number("", "none", " or ".join(f"{i} * {query}" for i, (query, _, _) in enumerate(states)))
    texts = {str(i): {"index": i, "color": color, "text": text} for i, (_, color, text) in enumerate(states)}
    shown["fieldConfig"]["defaults"]["mappings"] = [{"type": "value", "options": texts}]
    shown["options"]["text"] = {"valueSize": 16}
    return shown


def variable(name: str, label: str, series: str, its_label: str) -> Json:
    query = f"label_values({series}, {its_label})"
    return {"type": "query", "name": name, "label": label, "datasource": SOURCE, "query": query, "refresh": 2, "sort": 1}


def placed(rows: list[list[Json]]) -> list[Json]:
    panels: list[Json] = []
    y = 0
    for row in rows:
        height, width = 8 if row[0]["type"] == "timeseries" else 4 if row[0]["title"] else 2, WIDTH // len(row)
        for i, one in enumerate(row):
            panels.append({"id": len(panels) + 1, "gridPos": {"x": i * width, "y": y, "w": width, "h": height}, **one})
        y += height
    return panels


def json_of(dashboard: Dashboard) -> Json:
    variables = [{"type": "datasource", "name": "datasource", "label": "Prometheus", "query": "prometheus"},
                 variable("store", "Store", 'up{cairn!=""}', "cairn"), *dashboard.variables]
    others = {"type": "dashboards", "title": "Cairn", "tags": ["cairn"], "asDropdown": False, "includeVars": True, "keepTime": True,
              "icon": "external link", "tooltip": "", "targetBlank": False}
    return {"uid": f"cairn-{dashboard.name}", "title": f"Cairn / {dashboard.title}", "tags": ["cairn"], "schemaVersion": 37,
            "editable": True, "graphTooltip": 1, "refresh": "30s", "time": {"from": "now-6h", "to": "now"}, "links": [others],
            "templating": {"list": variables}, "panels": placed([[notice()], *dashboard.rows])}
