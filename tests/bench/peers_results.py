"""The raw results of bench_peers.py as a file, and the figures that follow from them."""
import dataclasses
import json
import statistics
from pathlib import Path

from tests.bench.peers_loads import Sample
from tests.bench.peers_rows import GROUPS, HARDWARE_GROUPS, WARP_GROUPS, Quotient, Row

OURS, REFERENCE, OTHER_BUILD = "Cairn", "MinIO", "Cairn before"

Series = dict[int, float]  # a figure in each round


@dataclasses.dataclass
class Turn:
    row: str
    server: str
    round: int
    sample: Sample
    failure: str = ""  # if set, the sample is empty


@dataclasses.dataclass
class Results:
    source: str
    seconds: float
    is_smoke: bool
    servers: dict[str, str]  # names and versions
    clients: dict[str, str] = dataclasses.field(default_factory=dict)
    floors: list[dict[str, float]] = dataclasses.field(default_factory=list)
    turns: list[Turn] = dataclasses.field(default_factory=list)

    @staticmethod
    def load(path: Path) -> "Results":
        fields = json.loads(path.read_text())
        return Results(**{**fields, "turns": [Turn(**turn) for turn in fields["turns"]]})

    def save(self, path: Path) -> None:
        draft = path.with_suffix(".new")
        draft.write_text(json.dumps(dataclasses.asdict(self), indent=1) + "\n")
        draft.replace(path)

    def sections(self) -> dict[str, list[Row]]:
        """The rows that were tried, under their groups' titles."""
        tried = {turn.row for turn in self.turns}
        sections: dict[str, list[Row]] = {}
        for group in GROUPS + HARDWARE_GROUPS + WARP_GROUPS:
            sections.setdefault(group.title, []).extend(row for row in group.rows if row.name in tried)
        return {title: rows for title, rows in sections.items() if rows}

    def samples(self, row: Row, server: str) -> dict[int, Sample]:
        return {turn.round: turn.sample for turn in self.turns if (turn.row, turn.server) == (row.name, server) and not turn.failure}

    def has_failed(self, row: Row, server: str) -> bool:
        return any(turn.failure for turn in self.turns if (turn.row, turn.server) == (row.name, server))

    def series(self, row: Row, server: str, field: str, scale: float = 1) -> Series:
        return {number: sample[field] * scale for number, sample in self.samples(row, server).items() if field in sample}

    def per_amount(self, row: Row, server: str, field: str, scale: float = 1) -> Series:
        return ratios(self.series(row, server, field, scale), self.series(row, server, "amount"))

    def rate(self, row: Row, server: str) -> Series:
        return ratios(self.series(row, server, "amount", row.unit.rate_scale), self.series(row, server, "seconds"))

    def cpu(self, row: Row, server: str) -> Series:
        return self.per_amount(row, server, "server_cpu", row.unit.cpu_scale)

    def quotient(self, row: Row, server: str, quotient: Quotient) -> Series:
        return ratios(self.series(row, server, quotient.upper), self.series(row, server, quotient.lower))

    def step(self, name: str) -> Series:
        return {number: floor[name] for number, floor in enumerate(self.floors)}

    def floor(self, row: Row) -> float:
        assert row.floor is not None
        return sum(share * median(self.step(name)) for name, share in row.floor.items())


def ratios(upper: Series, lower: Series) -> Series:
    """Round by round, because the machine's speed changes during a run."""
    return {number: value / lower[number] for number, value in upper.items() if lower.get(number)}


def median(series: Series) -> float:
    return statistics.median(series.values())


def figure(value: float) -> str:
    if value >= 100:
        return f"{value:,.0f}"
    return f"{value:.1f}" if value >= 10 else f"{value:.2f}"
