#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Measures Cairn, MinIO, SeaweedFS and Garage in turns, and writes peers.json, peers.md and peers.svg. See tests/bench/README.md.

The raw results are saved after every measurement. A row that fails is reported, the run continues, and the exit status is 1.
"""
import argparse
import contextlib
import dataclasses
import json
import os
import re
import shlex
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from tests.bench import document, peers_apps, peers_chart, peers_report, warp
from tests.bench.peers import NODE_ADDRESSES, Cairn, CairnCluster, Feature, Minio, MinioCluster, Peer
from tests.bench.peers_hardware import CairnDevices, CairnMachines, CairnRepair, MinioDevices, MinioMachines, isolate
from tests.bench.peers_loads import Sample, Settings
from tests.bench.peers_replicated import Garage, GarageMachines, SeaweedFs, SeaweedFsMachines
from tests.bench.peers_results import OTHER_BUILD, Results, Turn, figure
from tests.bench.peers_rows import APPLICATIONS, GROUPS, HARDWARE_GROUPS, REPAIR, SYNCS, THREE_MACHINES, WARP_GROUPS, Group, Row
from tests.harness.counter import Skip
from tests.harness.process import run

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
FLOOR_PROGRAM = os.path.join(ROOT, "build", "release", "tests", "bench_floor")
INSIDE = "CAIRN_BENCH_NAMESPACE"
SMOKE_SECONDS = 0.1


def failure_of(action: Callable[[], None]) -> str:
    """Whatever goes wrong with one server or client must not end the run."""
    try:
        action()
    except Exception as error:
        return f"{type(error).__name__}: {error}"
    return ""


@dataclasses.dataclass
class Comparison:
    results: Results
    path: Path
    settings: Settings
    servers: list[Peer]
    began: float = dataclasses.field(default_factory=time.monotonic)

    def record(self, row: Row, turn: Turn) -> None:
        self.results.turns.append(turn)
        self.results.save(self.path)
        outcome = f"FAILED: {turn.failure}" if turn.failure else str(turn.sample)
        if "seconds" in turn.sample:
            rate, cpu = self.results.rate(row, turn.server)[turn.round], self.results.cpu(row, turn.server)[turn.round]
            outcome = f"{figure(rate)} {row.unit.rate}, {figure(cpu)} {row.unit.cpu}"
            outcome += "".join(f", {figure(turn.sample[each.upper] / turn.sample[each.lower])} {each.label}" for each in row.quotients
                               if each.upper in turn.sample)
        print(f"{time.monotonic() - self.began:4.0f} s  round {turn.round}  {turn.server:12}  {row.name:36}  {outcome}", flush=True)

    def measure(self, row: Row, server: Peer, number: int) -> Turn:
        sample: Sample = {}
        failure = failure_of(lambda: sample.update(row.measure(server, self.settings)))
        return Turn(row.name, server.name, number, sample, failure)

    def missing_rows(self, group: Group, server: Peer, number: int) -> list[Row]:
        if server.setup != group.setup or (group.is_https and Feature.HTTPS in server.lacks):
            return []
        if group.hardware is not None and group.title != THREE_MACHINES and Feature.PARITY in server.lacks:
            return []  # those rows are judged by what 4+2 needs of links and disks
        return [row for row in group.rows if number not in self.results.samples(row, server.name) and row.needs not in server.lacks]

    @contextlib.contextmanager
    def launched(self, group: Group, server: Peer) -> Iterator[str]:
        """Yields why the launch failed, or an empty text."""
        with tempfile.TemporaryDirectory(dir=self.settings.inputs) as folder:
            server.hardware = group.hardware
            try:
                yield failure_of(lambda: server.begin_start(folder, group.is_https))
            finally:
                server.stop()

    def run_rows(self, group: Group, server: Peer, number: int, launch_failure: str) -> None:
        failure = launch_failure or failure_of(server.await_ready)
        for row in self.missing_rows(group, server, number):
            self.record(row, Turn(row.name, server.name, number, {}, failure) if failure else self.measure(row, server, number))

    def measure_floor(self) -> None:
        if self.settings.is_smoke and self.results.floors:
            return
        os.sync()
        self.results.floors.append(json.loads(run([FLOOR_PROGRAM, self.settings.inputs], None)))

    def run_group(self, group: Group, number: int) -> None:
        """A different server goes first in each round. One that starts slowly is launched early, waits empty and idle, and goes last."""
        servers = [server for server in self.servers if self.missing_rows(group, server, number)]
        quick = [server for server in servers if not server.starts_slowly]
        with contextlib.ExitStack() as stack:
            waiting = {server: stack.enter_context(self.launched(group, server)) for server in servers if server.starts_slowly}
            if servers and any(row.floor for row in group.rows):
                self.measure_floor()
            for place in range(len(quick)):
                server = quick[(place + number - 1) % len(quick)]
                with self.launched(group, server) as failure:
                    self.run_rows(group, server, number, failure)
            for server, failure in waiting.items():
                self.run_rows(group, server, number, failure)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3, help="default: 3")
    parser.add_argument("--application-rounds", type=int, default=1, help="how many of the rounds include the applications (default: 1)")
    parser.add_argument("--seconds", type=float, default=2, help="the duration of each generated load (default: 2)")
    parser.add_argument("--only", default="", metavar="REGEX", help="measure only the rows whose names match")
    parser.add_argument("--server", action="append", choices=("cairn", "minio", "seaweedfs", "garage"),
                        help="measure only this one; repeatable")
    parser.add_argument("--before", metavar="PROGRAM", help="an earlier build of cairn, which takes turns too")
    parser.add_argument("--warp", action="store_true", help="also measure the rows that have targets with warp")
    parser.add_argument("--smoke", action="store_true", help="test the benchmark itself, with one short round and little data")
    parser.add_argument("--resume", action="store_true", help="keep the saved results, and measure only what they lack")
    parser.add_argument("--render", action="store_true", help="only write the report and the chart from the saved results")
    parser.add_argument("--data", type=Path, default=Path(ROOT, "build"), metavar="DIR", help="on the disk to measure (default: build)")
    parser.add_argument("--output", type=Path, default=Path(document.REPORTS), metavar="DIR", help="default: build/bench-reports")
    options = parser.parse_args()
    if options.rounds < 1 or options.seconds < SMOKE_SECONDS:
        parser.error(f"at least one round of {SMOKE_SECONDS} seconds is needed")
    if options.smoke:
        options.rounds, options.seconds = 1, SMOKE_SECONDS
    return options


def chosen_groups(options: argparse.Namespace) -> list[Group]:
    is_root = os.geteuid() == 0 and INSIDE not in os.environ
    if not is_root:
        print("The rows for machines and disks need root, and are left out.", file=sys.stderr)
    groups = [dataclasses.replace(group, rows=[row for row in group.rows if re.search(options.only, row.name)])
              for group in (SYNCS, *GROUPS, *([*HARDWARE_GROUPS, REPAIR] if is_root else []), *(WARP_GROUPS if options.warp else []))]
    if not any(group.rows for group in groups):
        raise SystemExit(f"no row matches '{options.only}'")
    return [group for group in groups if group.rows]


def chosen_servers(options: argparse.Namespace) -> list[Peer]:
    ours = (Cairn, CairnCluster, CairnMachines, CairnDevices)
    every: list[Peer] = [*(kind() for kind in ours), CairnRepair(),
                         Minio(), MinioCluster(), MinioMachines(), MinioDevices(), SeaweedFs(), SeaweedFsMachines(), Garage(),
                         GarageMachines()]
    servers = [server for server in every if options.server is None or server.name.lower() in options.server]
    if options.before:
        servers += [kind(OTHER_BUILD, options.before) for kind in ours]
    return servers


def install_clients(options: argparse.Namespace, groups: list[Group]) -> dict[str, str]:
    versions = peers_apps.install() if any(group.title == APPLICATIONS.title for group in groups) else {}
    if options.warp:
        warp.install()
        versions["warp"] = warp.VERSION
    return versions


def enter_namespace() -> None:
    """Starts this script again in a network of its own: MinIO's nodes refuse loopback addresses, and no program can reach the internet."""
    if INSIDE not in os.environ and os.geteuid() == 0:
        isolate()
    elif INSIDE not in os.environ:
        os.environ[INSIDE] = "1"
        os.execvp("unshare", ["unshare", "--net", "--map-root-user", sys.executable, *sys.argv])
    run(["ip", "link", "set", "lo", "up"], None)
    for address in NODE_ADDRESSES:
        run(["ip", "address", "add", f"{address}/32", "dev", "lo"], None)


def open_results(options: argparse.Namespace, path: Path, versions: dict[str, str]) -> Results:
    if not options.resume:
        command = "make bench-peers" + (f' ARGS="{shlex.join(sys.argv[1:])}"' if sys.argv[1:] else "")
        return Results(document.source(command, options.data), options.seconds, options.smoke, versions)
    results = Results.load(path)
    is_same_build = all(results.servers.get(name, version) == version for name, version in versions.items())
    if not is_same_build or (results.seconds, results.is_smoke) != (options.seconds, options.smoke):
        raise SystemExit(f"{path} was measured with other versions or another duration, so it cannot be resumed")
    results.servers.update(versions)
    return results


def render(results: Results, path: Path) -> None:
    path.with_suffix(".md").write_text(peers_report.page(results), encoding="utf-8")
    path.with_suffix(".svg").write_text(peers_chart.chart(results), encoding="utf-8")
    print(f"wrote {path.with_suffix('.md')}")


def compare(options: argparse.Namespace, path: Path) -> int:
    groups, servers = chosen_groups(options), chosen_servers(options)
    for folder in (options.data, options.output):
        folder.mkdir(parents=True, exist_ok=True)
    results = open_results(options, path, {server.name: server.install() for server in servers})
    results.clients.update(install_clients(options, groups))
    enter_namespace()
    if path.exists() and not options.resume:
        path.replace(path.with_suffix(".previous.json"))
    last_rounds = {SYNCS.title: 1, REPAIR.title: 1, APPLICATIONS.title: options.application_rounds}
    earlier_count = len(results.turns)
    with tempfile.TemporaryDirectory(prefix="bench-peers-", dir=options.data.resolve()) as folder:
        comparison = Comparison(results, path, Settings(options.seconds, options.smoke, Path(folder)), servers)
        try:
            for number in range(1, options.rounds + 1):
                for group in groups:
                    if number <= last_rounds.get(group.title, options.rounds):
                        comparison.run_group(group, number)
        finally:
            render(results, path)
    return 1 if any(turn.failure for turn in results.turns[earlier_count:]) else 0


def main() -> int:
    options = parse_options()
    path = options.output / "peers.json"
    try:
        if not options.render:
            return compare(options, path)
        render(Results.load(path), path)
        return 0
    except (Skip, FileNotFoundError, re.error) as error:
        raise SystemExit(f"bench_peers.py: {error}") from None


if __name__ == "__main__":
    sys.exit(main())
