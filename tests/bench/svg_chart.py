"""Small line charts side by side in one SVG, readable on a light and on a dark page."""
from xml.sax.saxutils import escape

WIDTH, HEIGHT, COLUMNS = 300, 200, 3
LEFT, RIGHT, TOP, BOTTOM = 46, 14, 48, 24  # around the lines of a chart
STYLE = """text { font: 11px sans-serif; fill: #24292f } .title { font-weight: bold } .grid { stroke: #d0d7de }
.line { fill: none; stroke-width: 2 } .s0 { stroke: #0969da } .s1 { stroke: #bc4c00 } .s2 { stroke: #1a7f37 } .s3 { stroke: #8250df }
.dot { stroke-width: 5; stroke-linecap: round }
@media (prefers-color-scheme: dark) { text { fill: #e6edf3 } .grid { stroke: #3d444d }
.s0 { stroke: #58a6ff } .s1 { stroke: #f0883e } .s2 { stroke: #3fb950 } .s3 { stroke: #bc8cff } }"""


def number(value):
    if value >= 1e6:
        return f"{value / 1e6:g}M"
    return f"{value / 1e3:g}k" if value >= 1e3 else f"{value:g}"


def scale_end(most):
    """The least of 1, 2, 3, 4, 6, 8 times a power of ten that has room for `most`."""
    power = 1
    while 10 * power < most:
        power *= 10
    return next(step * power for step in (1, 2, 3, 4, 6, 8, 10) if step * power >= most)


def panel(title, places, series):
    """series: {name: values}, one value for each of `places`, which stand at equal distances. The scale begins at 0."""
    end = scale_end(max(1, *(value for values in series.values() for value in values)))
    step = (WIDTH - LEFT - RIGHT) / max(1, len(places) - 1)

    def x(i):
        return LEFT + i * step

    def y(value):
        return HEIGHT - BOTTOM - value / end * (HEIGHT - TOP - BOTTOM)

    lines = [f'<text class="title" x="8" y="16">{escape(title)}</text>']
    for part in (0, 0.5, 1):
        lines += [f'<path class="grid" d="M{LEFT} {y(part * end):.1f}H{WIDTH - RIGHT}"/>',
                  f'<text x="{LEFT - 6}" y="{y(part * end) + 4:.1f}" text-anchor="end">{number(part * end)}</text>']
    lines += [f'<text x="{x(i):.1f}" y="{HEIGHT - 8}" text-anchor="middle">{number(place)}</text>' for i, place in enumerate(places)]
    at = 8
    for i, (name, values) in enumerate(series.items()):
        points = [f"{x(j):.1f} {y(value):.1f}" for j, value in enumerate(values)]
        lines.append(f'<path class="line s{i}" d="M{"L".join(points)}"/><path class="dot s{i}" d="{"".join(f"M{p}h0" for p in points)}"/>')
        if name:
            lines.append(f'<path class="line s{i}" d="M{at} 29h10"/><text x="{at + 14}" y="33">{escape(name)}</text>')
            at += 24 + 6 * len(name)
    return lines


def write(path, places, panels):
    """panels: {title: series}"""
    rows = -(-len(panels) // COLUMNS)
    lines = [f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {COLUMNS * WIDTH} {rows * HEIGHT}">', f"<style>{STYLE}</style>"]
    for i, (title, series) in enumerate(panels.items()):
        lines += [f'<g transform="translate({i % COLUMNS * WIDTH} {i // COLUMNS * HEIGHT})">', *panel(title, places, series), "</g>"]
    with open(path, "w", encoding="utf-8") as f:
        f.write("\n".join(lines + ["</svg>", ""]))
