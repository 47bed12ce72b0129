"""The results of bench_peers.py as Markdown."""
import operator
from collections.abc import Callable

from tests.bench.peers_results import OTHER_BUILD, OURS, REFERENCE, Results, Series, figure, median, ratios
from tests.bench.peers_rows import BYTES, GET_ENCRYPTED, GET_HTTP, REPAIR, SYNCS, Row

FLOOR_TARGET = 1.3
ENCRYPTED_TARGET = 0.85
NOTHING = "–"


def table(head: list[str], rows: list[list[str]], text_columns: int = 1) -> list[str]:
    if not rows:
        return []
    lines = [f"| {' | '.join(cells)} |" for cells in (head, *rows)]
    return [lines[0], "|---" * text_columns + "|--:" * (len(head) - text_columns) + "|", *lines[1:], ""]


def spread(series: Series) -> str:
    if not series:
        return NOTHING
    extremes = f" ({figure(min(series.values()))}–{figure(max(series.values()))})" if len(series) > 1 else ""
    return figure(median(series)) + extremes


def verdict(series: Series, meets: Callable[[float, float], bool], target: float | None) -> str:
    if not series or target is None:
        return NOTHING
    return f"{target:g}: {'met' if meets(median(series), target) else '**missed**'}"


def compared(results: Results, row: Row, other: str) -> tuple[Series, Series]:
    return ratios(results.rate(row, OURS), results.rate(row, other)), ratios(results.cpu(row, OURS), results.cpu(row, other))


def rate_and_cpu(results: Results, row: Row, server: str) -> str:
    has_failed = results.has_failed(row, server)
    if not results.samples(row, server):
        return "**failed**" if has_failed else NOTHING
    return f"{figure(median(results.rate(row, server)))} ({figure(median(results.cpu(row, server)))})" + (" †" if has_failed else "")


def rates_table(results: Results, rows: list[Row]) -> list[str]:
    servers = [server for server in results.servers if server != OTHER_BUILD]
    return table(["Workload", "Rate (server CPU)", *servers, f"Rate ÷ {REFERENCE}", f"CPU ÷ {REFERENCE}"],
                 [[row.name, f"{row.unit.rate} ({row.unit.cpu})", *(rate_and_cpu(results, row, server) for server in servers),
                   *map(spread, compared(results, row, REFERENCE))] for row in rows], 2)


def targets_section(results: Results, rows: list[Row]) -> list[str]:
    cells = []
    for row in rows:
        if row.target is not None:
            rate, cpu = compared(results, row, REFERENCE)
            cells.append([row.name, spread(rate), verdict(rate, operator.ge, row.target.rate),
                          spread(cpu), verdict(cpu, operator.le, row.target.cpu)])
    lines = table(["Workload", f"Rate ÷ {REFERENCE}", "At least", f"CPU ÷ {REFERENCE}", "At most"], cells)
    if kept := ratios(results.rate(GET_ENCRYPTED, OURS), results.rate(GET_HTTP, OURS)):
        lines += [f"Encrypted GETs ran at {spread(kept)} of the plain rate (at least {verdict(kept, operator.ge, ENCRYPTED_TARGET)}).", ""]
    return lines


def quotients_table(results: Results, rows: list[Row]) -> list[str]:
    servers = [server for server in (OTHER_BUILD, OURS, REFERENCE) if server in results.servers]
    cells = []
    for row, quotient in ((row, quotient) for row in rows for quotient in row.quotients):
        ours = results.quotient(row, OURS, quotient)
        relative = ratios(ours, results.quotient(row, REFERENCE, quotient))
        judged = relative if quotient.is_relative else ours
        cells.append([row.name, quotient.label, *(spread(results.quotient(row, server, quotient)) for server in servers), spread(relative),
                      verdict(judged, operator.ge, quotient.at_least), verdict(judged, operator.le, quotient.at_most)])
    lines = table(["Workload", "Figure", *servers, f"Cairn ÷ {REFERENCE}", "At least", "At most"], cells, 2)
    return lines and [*lines, "The hard disks are a model. Such a row has met its target if either its rate or its share has.",
                      f"The bound for flushes is a multiple of {REFERENCE}'s figure.", ""]


def floor_section(results: Results, rows: list[Row]) -> list[str]:
    if not results.floors:
        return []
    cells = []
    for row in rows:
        if row.floor is not None:
            cpu, floor = results.cpu(row, OURS), results.floor(row)
            multiples = {number: value / floor for number, value in cpu.items()}
            steps = ", ".join(step if share == 1 else f"{share:.2g} × {step}" for step, share in row.floor.items())
            cells.append([row.name, steps, figure(floor), spread(cpu), spread(multiples), verdict(multiples, operator.le, FLOOR_TARGET)])
    return [*table(["Workload", "Steps", "Floor, s/GiB", "Cairn, s/GiB", "Cairn ÷ floor", "At most"], cells, 2),
            *table(["Step", "CPU s/GiB"], [[step, spread(results.step(step))] for step in results.floors[0]])]


def other_build_table(results: Results, rows: list[Row]) -> list[str]:
    return table(["Workload", "Before", "Now", "Rate ÷ before", "CPU ÷ before"],
                 [[row.name, rate_and_cpu(results, row, OTHER_BUILD), rate_and_cpu(results, row, OURS),
                   *map(spread, compared(results, row, OTHER_BUILD))] for row in rows if results.samples(row, OTHER_BUILD)])


def servers_table(results: Results) -> list[str]:
    cells = []
    for server, version in results.servers.items():
        syncs = [results.per_amount(row, server, "syncs") for row in SYNCS.rows]
        answer = NOTHING
        if all(syncs):
            answer = "yes" if min(map(median, syncs)) >= 1 else "**no**"
        cells.append([server, version, answer, *map(spread, syncs)])
    return table(["Server", "Version", "Syncs every PUT", *(row.name for row in SYNCS.rows)], cells, 3)


def details_table(results: Results, rows: list[Row]) -> list[str]:
    return table(["Workload", "Server", "Rate", "Server CPU", "Client CPU", "p99, ms", "Bytes read from disk per byte", "SlowDown"],
                 [[row.name, server, spread(results.rate(row, server)), spread(results.cpu(row, server)),
                   spread(results.per_amount(row, server, "client_cpu", row.unit.cpu_scale)), spread(results.series(row, server, "p99_ms")),
                   spread(results.per_amount(row, server, "disk_read")) if row.unit == BYTES else NOTHING,
                   f"{sum(results.series(row, server, 'refused').values()):.0f}"]
                  for row in rows for server in results.servers if results.samples(row, server)], 2)


def failures_table(results: Results) -> list[str]:
    return table(["Workload", "Server", "Round", "Failure"],
                 [[turn.row, turn.server, str(turn.round), " ".join(turn.failure.replace("|", " ").split())[:300]]
                  for turn in results.turns if turn.failure], 4)


def introduction(results: Results) -> list[str]:
    rounds = len({turn.round for turn in results.turns})
    lines = ["# Cairn beside other servers", "", results.source, ""]
    if results.is_smoke:
        lines += ["**This was a smoke test with reduced sizes. Its figures mean nothing.**", ""]
    clients = ", ".join(["`cairn bench`", *(f"{name} {version}" for name, version in results.clients.items())])
    return [*lines, f"Rounds: {rounds}, with {results.seconds:g} s for each generated load. Clients: {clients}.",
            "Figures are medians, and ranges go from the lowest round to the highest. Ratios are Cairn's figure divided by the other",
            "server's in the same round. Cairn and MinIO use 4+2 erasure coding. SeaweedFS and Garage keep one copy, or three on",
            "three machines. A ratio without a range comes from a single round.", "",
            "![Rate and server CPU time of each workload](peers.svg)", ""]


def page(results: Results) -> str:
    rows = [row for section in results.sections().values() for row in section]
    sections = {"Failures (†)": failures_table(results), SYNCS.title: servers_table(results),
                **{title: rates_table(results, section) for title, section in results.sections().items()},
                "Targets": targets_section(results, rows),
                "Links and disks": quotients_table(results, [*rows, *(row for row in REPAIR.rows if results.samples(row, OURS))]),
                "The floor": floor_section(results, rows),
                "Compared with the earlier build": other_build_table(results, rows), "All figures": details_table(results, rows)}
    return "\n".join([*introduction(results), *(line for title, body in sections.items() if body for line in (f"## {title}", "", *body))])
