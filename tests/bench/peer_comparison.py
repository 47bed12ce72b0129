#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The arithmetic of `make bench-peers` on invented samples, and its checks against a real server."""
import contextlib
import xml.etree.ElementTree
from pathlib import Path
from unittest import mock

from tests.bench import peers_chart, peers_report
from tests.bench.bench_peers import Comparison
from tests.bench.peers import BUCKET, Cairn
from tests.bench.peers_loads import GIB, Settings
from tests.bench.peers_results import Results, Turn
from tests.bench.peers_rows import GET_HTTP, REPAIR, SMALL, Group, Row
from tests.harness.server_world import equal, has, run_cases


def ratios_pair_the_same_rounds(_world):
    def turn(server, number, seconds, cpu):
        return Turn(GET_HTTP.name, server, number, {"amount": GIB, "seconds": seconds, "server_cpu": cpu})

    results = Results("", 2, False, {"Cairn": "1", "MinIO": "2"}, floors=[{"cached read": 0.25, "CRC": 0.05, "send": 0.5}], turns=[
        turn("Cairn", 1, 8, 1), Turn(GET_HTTP.name, "MinIO", 1, {}, "status 500"),
        turn("Cairn", 2, 1, 1), turn("MinIO", 2, 2, 2), turn("Cairn", 3, 2, 1), turn("MinIO", 3, 8, 2)])
    has(peers_report.page(results), ["| 512 (1.00) | 320 (2.00) † |", "| MinIO | 1 | status 500 |",
                                     "| 3.00 (2.00–4.00) | 1.5: met | 0.50 (0.50–0.50) | 0.45: **missed** |",
                                     "| 0.80 | 1.00 (1.00–1.00) | 1.25 (1.25–1.25) | 1.3: met |"])
    has(list(xml.etree.ElementTree.fromstring(peers_chart.chart(results)).itertext()), ["512 MiB/s", "2.00"])


def counts_are_judged_alone_or_beside_minio(_world):
    flushes = {"Cairn": 70, "MinIO": 100}
    turns = [Turn("XFS on hard disks: PUT 4 MiB", server, 1,
                  {"amount": GIB, "seconds": 1, "server_cpu": 1, "requests": 10, "flushes": count})
             for server, count in flushes.items()]
    turns.append(Turn(REPAIR.rows[0].name, "Cairn", 1, {"link_bytes": 205, "bytes": 100}))
    has(peers_report.page(Results("", 2, False, dict.fromkeys(flushes, "1"), turns=turns)),
        ["| 7.00 | 10.0 | 0.70 | – | 0.6: **missed** |", "| 2.05 | – | – | – | 2.1: met |"])


def failures_are_saved_and_the_run_continues(world):
    def get_after_replacing(body):
        def measure(server, settings):
            SMALL.fill(server, settings)
            server.s3().put(BUCKET, "read0-4096-payload/000000000003", body)
            return SMALL.get(server, settings)
        return measure

    path = Path(world.base, "peers.json")
    group = Group("", [Row("wrong", get_after_replacing(bytes(4096))), Row("short", get_after_replacing(b"")), Row("put", SMALL.put)])
    servers = [Cairn("broken", "/bin/false"), Cairn()]
    comparison = Comparison(Results("", 0.1, True, {}), path, Settings(0.1, True, path.parent), servers)
    with contextlib.redirect_stdout(None), mock.patch("os.cpu_count", return_value=128):  # more than --threads allows
        comparison.run_group(group, 1)
    failures = {(turn.server, turn.row): turn.failure for turn in Results.load(path).turns}
    has(failures["broken", "put"], "has exited")
    has(failures["Cairn", "wrong"], "with wrong bytes")
    has(failures["Cairn", "short"], "instead of 4096")
    equal([row.name for row in comparison.missing_rows(group, servers[1], 1)], ["wrong", "short"], "what --resume would repeat")


if __name__ == "__main__":
    run_cases("peer_comparison", {case.__name__: case for case in (ratios_pair_the_same_rounds, counts_are_judged_alone_or_beside_minio,
                                                                   failures_are_saved_and_the_run_continues)})
