"""The results of bench_peers.py as bars in an SVG. It has a background of its own, since a page's theme can differ from the browser's."""
from xml.sax.saxutils import escape

from tests.bench.peers_results import OURS, REFERENCE, Results, Series, figure, median
from tests.bench.peers_rows import Row

SERVERS = (OURS, REFERENCE, "SeaweedFS", "Garage")
LEGEND = ("Cairn (4+2)", "MinIO (4+2)", "SeaweedFS", "Garage")
WIDTH, MARGIN, HEAD_HEIGHT, TITLE_HEIGHT = 880, 16, 40, 32
RATE_X, CPU_X, BAR_WIDTH, BAR_PITCH, ROW_GAP, LEGEND_PITCH = 240, 570, 195, 12, 11, 112
STYLE = """text { font: 12px sans-serif; fill: #1f2328 } .title { font-weight: bold } .value { font-size: 10.5px }
.page { fill: #fff } .rule { stroke: #d0d7de } .range { stroke: #1f2328 }
.s0 { fill: #2f81f7 } .s1 { fill: #e8913a } .s2 { fill: #afb8c1 } .s3 { fill: #8fc49f }
@media (prefers-color-scheme: dark) { text { fill: #e6edf3 } .page { fill: #0d1117 } .rule { stroke: #3d444d }
.range { stroke: #e6edf3 } .s1 { fill: #c9741f } .s2 { fill: #59636e } .s3 { fill: #3f7a52 } }"""


def text(x: float, y: float, words: str, style: str = "label") -> str:
    return f'<text class="{style}" x="{x:.0f}" y="{y:.0f}">{escape(words)}</text>'


def bar(x: float, y: float, width: float, server: str) -> str:
    return f'<rect class="s{SERVERS.index(server)}" x="{x}" y="{y}" width="{width:.1f}" height="{BAR_PITCH - 2}"/>'


def bars(x: int, top: int, figures: dict[str, Series], unit: str) -> list[str]:
    scale = BAR_WIDTH / (max((max(series.values()) for series in figures.values()), default=0) or 1)
    shapes = []
    for place, (server, series) in enumerate(figures.items()):
        y, low, high = top + place * BAR_PITCH, x + min(series.values()) * scale, x + max(series.values()) * scale
        shapes += [bar(x, y, median(series) * scale, server), f'<path class="range" d="M{low:.1f} {y + 5}H{high:.1f}"/>',
                   text(high + 5, y + 9, figure(median(series)) + (f" {unit}" if place == 0 else ""), "value")]
    return shapes


def row_shapes(results: Results, row: Row, top: int) -> tuple[list[str], int]:
    """Also returns their height."""
    servers = [server for server in SERVERS if results.samples(row, server)]
    height = len(servers) * BAR_PITCH
    return [text(MARGIN, top + height / 2 + 3, row.name),
            *bars(RATE_X, top, {server: results.rate(row, server) for server in servers}, row.unit.rate),
            *bars(CPU_X, top, {server: results.cpu(row, server) for server in servers}, row.unit.cpu)], height + ROW_GAP


def heading(title: str, top: int) -> list[str]:
    return [f'<path class="rule" d="M{MARGIN} {top}H{WIDTH - MARGIN}"/>', text(MARGIN, top + 20, title, "title"),
            text(RATE_X, top + 20, "Rate (longer is better)", "title"), text(CPU_X, top + 20, "Server CPU (shorter is better)", "title")]


def chart(results: Results) -> str:
    shapes, top = [], HEAD_HEIGHT
    for place, (server, label) in enumerate(pair for pair in zip(SERVERS, LEGEND, strict=True) if pair[0] in results.servers):
        x = MARGIN + place * LEGEND_PITCH
        shapes += [bar(x, MARGIN, 10, server), text(x + 15, MARGIN + 9, label)]
    for title, rows in results.sections().items():
        shapes += heading(title, top)
        top += TITLE_HEIGHT
        for row in rows:
            drawn, height = row_shapes(results, row, top)
            shapes += drawn
            top += height
    shapes.append(text(MARGIN, top + 10, "Bars are medians, and lines span the rounds. Each workload has its own scale.", "value"))
    height = top + 10 + MARGIN
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}">',
                      "<title>Rate and server CPU time of Cairn and other servers</title>", f"<style>{STYLE}</style>",
                      '<rect class="page" width="100%" height="100%" rx="6"/>', *shapes, "</svg>", ""])
