"""Generated load for bench_peers.py. Each measurement prepares what it needs, checks the result, and returns a sample."""
import dataclasses
import json
import os
import re
import subprocess
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Any

from tests.bench import warp
from tests.bench.peers import BUCKET, Peer
from tests.bench.usage import Watch
from tests.harness.paths import binary
from tests.harness.process import run

KIB, MIB, GIB = 1 << 10, 1 << 20, 1 << 30
SMOKE_DIVISOR = 32
WARM_UP_BYTES_MAX = 32 * MIB
CLIENT_SECONDS_MAX = 180
PACKED_BYTES_MAX = 8 * KIB
LONG_LOAD_FACTOR = 30  # a minute by default
# Also a file opened so that each write is synced. A call that another thread interrupts is two lines, of which the first counts.
SYNCS = re.compile(r" (fsync|fdatasync|syncfs)\(| openat\(.*\bO_D?SYNC\b")

Report = dict[str, Any]  # of `cairn bench --json`
Sample = dict[str, float]  # `amount` of bytes, requests, keys or queries, `seconds`, `server_cpu`, and whatever else the client can tell


@dataclasses.dataclass(frozen=True)
class Settings:
    seconds: float
    is_smoke: bool
    inputs: Path  # files that are made once and given to every server

    def scaled(self, amount: int) -> int:
        return max(2, amount // SMOKE_DIVISOR) if self.is_smoke else amount


def require(condition: bool, failure: str) -> None:
    if not condition:
        raise RuntimeError(failure)


def counters(server: Peer) -> Sample:
    times = os.times()
    lines = [line.split() for pid in server.pids for line in Path(f"/proc/{pid}/io").read_text().splitlines()]
    return {"seconds": time.monotonic(), "server_cpu": server.cpu_seconds(),
            "client_cpu": times.children_user + times.children_system,
            "disk_read": sum(int(value) for name, value in lines if name == "read_bytes:"), **server.own_counters()}


def run_client(server: Peer, command: Sequence[str | Path], cwd: Path | None = None) -> str:
    return str(run(command, server.client_environment(), cwd, CLIENT_SECONDS_MAX))


def time_client(server: Peer, command: Sequence[str | Path], cwd: Path | None = None) -> tuple[Sample, str]:
    os.sync()  # earlier writes are not part of this load
    before = counters(server)
    output = run_client(server, command, cwd)
    return {name: value - before[name] for name, value in counters(server).items()}, output


@dataclasses.dataclass(frozen=True)
class Load:
    size: int
    connections: int
    objects: int  # how many a GET chooses from
    sign: str = "unsigned"
    bucket: str = BUCKET

    def command(self, operation: str, prefix: str, *words: str) -> list[str]:
        """`cairn bench` exits with an error if any request fails."""
        # A thread that hashes a large body would stall its other connections.
        threads = self.connections if self.sign == "payload" and self.size >= MIB else min(self.connections, os.cpu_count() or 1)
        return [binary(), "bench", operation, f"--bucket={self.bucket}", f"--prefix={prefix}-{self.size}-{self.sign}/",
                f"--size={self.size}", f"--concurrency={self.connections}", f"--threads={threads}", f"--sign={self.sign}", "--keep",
                "--json", *words]

    def amount(self, requests: int) -> int:
        return requests * self.size if self.size >= MIB else requests

    def at_gateways(self, server: Peer, urls: list[str], operation: str, prefix: str, *words: str) -> list[Report]:
        """Runs one client at each of them, with objects of its own."""
        commands = [self.command(operation, f"{prefix}{place}", f"--endpoint={url}", *words) for place, url in enumerate(urls)]
        with ThreadPoolExecutor(len(urls)) as pool:
            return [json.loads(output) for output in pool.map(partial(run_client, server), commands)]

    def settle(self, server: Peer, settings: Settings) -> None:
        if self.size <= PACKED_BYTES_MAX and not settings.is_smoke:
            server.await_packing()
        server.await_quiet()

    def measured(self, server: Peer, urls: list[str], operation: str, *words: str) -> tuple[Sample, list[Report]]:
        os.sync()  # earlier writes are not part of this load
        before = counters(server)
        reports = self.at_gateways(server, urls, operation, *words)
        requests = sum(report["requests"] for report in reports)
        require(all(report["requests"] > 0 for report in reports), "no request succeeded")
        return {**{name: value - before[name] for name, value in counters(server).items()}, "amount": self.amount(requests),
                "requests": requests, "bytes": requests * self.size, "seconds": max(report["seconds"] for report in reports),
                "refused": sum(report["refused"] for report in reports),
                "client_cpu": sum(report["client_cpu_seconds"] for report in reports),
                "p99_ms": max(report["latency"][operation]["p99_ms"] for report in reports)}, reports

    def timed(self, server: Peer, settings: Settings, *words: str) -> tuple[Sample, list[Report]]:
        return self.measured(server, server.urls, *words, f"--duration={settings.seconds * 1000:.0f}ms")

    def verify(self, server: Peer, prefix: str, count: int) -> None:
        require_length(self.at_gateways(server, server.urls, "get", prefix, "--prepared", "--verify", f"--objects={count}"), self.size)

    def fill(self, server: Peer, settings: Settings) -> int:
        """Writes the objects that are to be read, unless an earlier row has done so. Returns their number for each gateway."""
        count, mark = settings.scaled(self.objects), server.folder / f"filled-{self.bucket}-{self.size}-{self.sign}"
        if not mark.exists():
            self.at_gateways(server, server.urls, "put", "read", f"--objects={count}")
            self.settle(server, settings)
            mark.touch()
        return count

    def put(self, server: Peer, settings: Settings) -> Sample:
        """A few PUTs come first, so that the server's memory has grown before the clock starts.

        The server's CPU time includes the background work that the load has left behind.
        """
        warm_up = dataclasses.replace(self, size=settings.scaled(min(self.size, WARM_UP_BYTES_MAX)), sign="unsigned")
        warm_up.at_gateways(server, server.urls, "put", "warm", f"--objects={self.connections}")
        sample, reports = self.timed(server, settings, "put", "written")
        cpu_at_end = server.cpu_seconds()
        self.settle(server, settings)
        sample["server_cpu"] += server.cpu_seconds() - cpu_at_end
        self.verify(server, "written", min(self.connections, *(report["requests"] for report in reports)))
        return sample

    def put_long(self, server: Peer, settings: Settings) -> Sample:
        return self.put(server, dataclasses.replace(settings, seconds=settings.seconds * LONG_LOAD_FACTOR))

    def get(self, server: Peer, settings: Settings, range_bytes: int = 0) -> Sample:
        """Bytes are compared in a pass of their own, which also fills the page cache. The timed pass checks lengths."""
        count = self.fill(server, settings)
        self.verify(server, "read", count)
        ranges = [f"--range-size={range_bytes}", "--range-order=sequential"] if range_bytes else []
        sample, reports = self.timed(server, settings, "get", "read", "--prepared", f"--objects={count}", *ranges)
        require_length(reports, range_bytes or self.size)
        return {**sample, "amount": sample["requests"] * range_bytes} if range_bytes else sample

    def get_encrypted(self, server: Peer, settings: Settings) -> Sample:
        server.make_encrypted_bucket("encrypted")
        return dataclasses.replace(self, bucket="encrypted").get(server, settings)

    def get_degraded(self, server: Peer, settings: Settings) -> Sample:
        self.fill(server, settings)
        server.lose_disks(2)
        return self.get(server, settings)

    def at_once(self, server: Peer, operation: str, count: int, urls: list[str]) -> Sample:
        """At each of those gateways, a client transfers `count` objects of its own, each once."""
        words = [f"--objects={count}", *(["--prepared", "--verify"] if operation == "get" else [])]
        sample, _ = self.measured(server, urls, operation, "once", *words)
        require(sample["requests"] == count * len(urls), f"only {sample['requests']} requests succeeded")
        return sample

    def once(self, operation: str, server: Peer, settings: Settings) -> Sample:
        """A fixed amount of work on limited hardware. A single connection uses one gateway, and more use all. GETs are cold on devices."""
        count, urls = settings.scaled(self.objects), server.urls if self.connections > 1 else server.urls[:1]
        mark = server.folder / f"once-{self.size}"
        if operation == "get" and not mark.exists():
            self.at_once(server, "put", count, urls)
        if operation == "get" and server.setup == "devices":
            server.forget_cached_data()
        elif server.setup == "machines":  # the server's connections and memory have grown before the clock starts
            self.at_once(server, operation, count if self.connections == 1 else min(count, self.connections), urls)
        sample = self.at_once(server, operation, count, urls)
        mark.touch()
        return {**sample, "least_seconds": server.hardware.least_seconds(operation, sample["bytes"])}

    def list_keys(self, server: Peer, settings: Settings) -> Sample:
        """With --objects=1, every page starts after the first key."""
        page_keys = self.fill(server, settings) - 1
        sample, (report,) = self.timed(server, settings, "list", "read", "--prepared", "--objects=1", "--concurrency=4")
        require(report["keys_listed"] == report["requests"] * page_keys, f"the pages did not have {page_keys} keys each")
        return {**sample, "amount": report["keys_listed"]}

    def count_syncs(self, server: Peer, _: Settings) -> Sample:
        """PUTs go one at a time, so they cannot share a sync."""
        calls, count = server.folder / "strace", 8
        with subprocess.Popen(["strace", "-f", "-e", "trace=fsync,fdatasync,syncfs,openat", "-o", calls, "-p", str(server.pids[0])],
                              stderr=subprocess.PIPE, text=True) as tracer:
            try:
                require(tracer.stderr is not None and "attached" in tracer.stderr.readline(), "strace cannot attach to the server")
                run_client(server, self.command("put", "traced", f"--objects={count}", "--concurrency=1"))
            finally:
                tracer.terminate()
                tracer.communicate()
        return {"amount": count, "syncs": len(SYNCS.findall(calls.read_text(errors="replace")))}

    def with_warp(self, operation: str, server: Peer, settings: Settings) -> Sample:
        words = [f"--obj.size={self.size}", f"--concurrent={self.connections}", "--disable-multipart"]
        if operation == "get":
            words.append(f"--objects={settings.scaled(self.objects)}")
        os.sync()
        with Watch(*server.pids) as watch:
            result = warp.run(server, operation, words, settings.seconds)
        require(result.failed == 0, result.failure)
        return {"amount": result.bytes, "seconds": result.seconds, "server_cpu": watch.cpu_seconds(result.start, result.end),
                "p99_ms": result.percentile(99) * 1e3}


def require_length(reports: list[Report], size: int) -> None:
    for report in reports:
        received = report["received_mib_per_second"] * MIB / report["requests_per_second"]  # both have six digits
        require(abs(received / size - 1) < 2e-5, f"responses had {received:.0f} bytes on average instead of {size}")
