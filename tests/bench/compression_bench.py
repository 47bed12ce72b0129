#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""What compression saves and costs, beside MinIO and `zstd -1`: the section "Compression" of the summary report.

The exit status is 1 if a goal is missed.
"""
import argparse
import contextlib
import dataclasses
import os
import random
import re
import statistics
import subprocess
import sys
import tempfile
import urllib.request
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.bench import compression_inputs, document
from tests.bench.peers import BUCKET, Cairn, Minio, Peer
from tests.bench.peers_loads import GIB, KIB, MIB, Load, Settings, require
from tests.bench.usage import process_seconds
from tests.harness.process import run

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PLAIN_BUCKET = "plain"
RANDOM_LOADS = (Load(128 * KIB, 16, 256), Load(MIB, 8, 64), Load(10 * MIB, 8, 16))
BLOCK_BYTES = 4096
MEMORY_FOLDER = Path("/dev/shm")  # a disk would hide the cost, and add noise
RANGE_COUNT = 200
SMALL_MEMORY_MIB = 256
UPLOAD_COUNT = 100


class CompressingCairn(Cairn):
    """BUCKET compresses, and PLAIN_BUCKET does not."""

    def await_ready(self) -> None:
        super().await_ready()
        self.s3().make_bucket(PLAIN_BUCKET)
        run([self.program, "bucket", "compression", BUCKET, "on", "--admin", self.admin], self.client_environment())

    def metric(self, name: str) -> int:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{self.admin}/metrics") as answer:
            return int(re.findall(rf"^{name} (\d+)$", answer.read().decode(), re.M)[0])


class CompressingMinio(Minio):
    def variables(self) -> dict[str, str]:
        return {**super().variables(), "MINIO_COMPRESSION_ENABLE": "on"}


@dataclasses.dataclass
class Report:
    lines: list[str]
    has_missed: bool = False

    def add(self, *lines: str) -> None:
        self.lines += lines
        print("\n".join(lines), flush=True)

    def judged(self, figure: str, is_met: bool) -> str:
        self.has_missed |= not is_met
        return figure if is_met else f"**{figure}, missed**"


@contextlib.contextmanager
def running(server: Peer, below: Path = Path(ROOT, "build")) -> Iterator[None]:
    with tempfile.TemporaryDirectory(dir=below) as folder:
        try:
            server.start(folder)
            yield
        finally:
            server.stop()


def written_bytes(path: Path) -> int:
    """Without holes and preallocated space. Cairn has up to 64 MiB of that on each disk, which matters only in a store as small as this."""
    total = end = 0
    with contextlib.suppress(FileNotFoundError), path.open("rb") as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)  # cached zeros would count as data
        with contextlib.suppress(OSError):  # there is no more data
            while True:
                first = os.lseek(file.fileno(), end, os.SEEK_DATA)
                end = os.lseek(file.fileno(), first, os.SEEK_HOLE)
                total += -(-(end - first) // BLOCK_BYTES) * BLOCK_BYTES
    return total


def disk_bytes(server: Peer) -> int:
    os.sync()
    return sum(written_bytes(path) for disk in server.disks for path in disk.rglob("*") if path.is_file())


def upload(server: Peer, bucket: str, key: str, data: bytes) -> None:
    """MinIO compresses only certain names and types."""
    require(server.s3().put(bucket, f"{key}.txt", data, {"content-type": "text/plain"}).status == 200, f"{server.name} refused {key}")


def disk_taken(server: Peer, data: bytes, copies: int) -> float:
    """For each copy. The first is not counted, because it makes the server create its files."""
    upload(server, BUCKET, "first", data)
    before = disk_bytes(server)
    for number in range(copies):
        upload(server, BUCKET, str(number), data)
    require(server.s3().get(BUCKET, "0.txt").body == data, f"{server.name} returned other bytes")
    return (disk_bytes(server) - before) / copies


def measure_space(report: Report, inputs: dict[str, bytes], minio: Peer) -> None:
    report.add("| data | MiB | Cairn's disks, MiB | of MinIO's (goal 0.8) | before parity, of `zstd -1` (goal 1.15) |",
               "|---|--:|--:|--:|--:|")
    for name, data in inputs.items():
        copies = 200 * MIB // len(data) + 1
        cairn = CompressingCairn()
        with running(cairn):
            ours = disk_taken(cairn, data, copies)
            require(cairn.metric("cairn_compression_input_bytes_total") > 0, "nothing was compressed")
        with running(minio):
            theirs = disk_taken(minio, data, copies)
        require(theirs < len(data), "MinIO did not compress")
        zstd_bytes = len(subprocess.run(["zstd", "-1", "-c"], input=data, capture_output=True, check=True).stdout)
        of_minio, of_zstd = ours / theirs, ours * 4 / 6 / zstd_bytes
        report.add(f"| {name} | {len(data) / MIB:.0f} | {ours / MIB:.1f} | {report.judged(f'{of_minio:.2f}', of_minio <= 0.8)} | "
                   f"{report.judged(f'{of_zstd:.2f}', of_zstd <= 1.15)} |")


def random_rate(server: Peer, load: Load, operation: str, settings: Settings) -> float:
    count = load.fill(server, settings)
    sample, _ = load.timed(server, settings, operation, "read", f"--objects={count}", *(["--prepared"] if operation == "get" else []))
    return sample["requests"] / sample["seconds"]


def measure_random_data(report: Report, rounds: int, settings: Settings) -> None:
    report.add("", "| random data | requests a second, off | on | ratio (goal 0.95) |", "|---|--:|--:|--:|")
    for load in RANDOM_LOADS:
        server = CompressingCairn()
        with running(server, MEMORY_FOLDER):
            for operation in ("get", "put"):
                pairs = [{bucket: random_rate(server, dataclasses.replace(load, bucket=bucket), operation, settings)
                          for bucket in (PLAIN_BUCKET, BUCKET)[::1 if number % 2 else -1]} for number in range(rounds)]
                ratios = [pair[BUCKET] / pair[PLAIN_BUCKET] for pair in pairs]
                rates = " | ".join(f"{statistics.median(pair[bucket] for pair in pairs):,.0f}" for bucket in (PLAIN_BUCKET, BUCKET))
                lower, median, upper = statistics.quantiles(ratios, n=4)
                figure = f"{median:.2f} ({lower:.2f} to {upper:.2f})"
                report.add(f"| {operation.upper()} {load.size // KIB:,} KiB | {rates} | {report.judged(figure, median >= 0.95)} |")
            require(server.metric("cairn_compression_input_bytes_total") == 0, "the load's data is not random")


def cpu_seconds(server: Peer, bucket: str, data: bytes) -> tuple[float, float]:
    """For a GiB of PUTs, and for one of GETs."""
    copies = GIB // len(data) + 1
    marks = [process_seconds(server.pids[0])]
    for _ in range(copies):
        upload(server, bucket, "timed", data)
    marks.append(process_seconds(server.pids[0]))
    for _ in range(copies):
        require(server.s3().get(bucket, "timed.txt").body == data, "a GET returned other bytes")
    marks.append(process_seconds(server.pids[0]))
    share = GIB / (copies * len(data))
    return (marks[1] - marks[0]) * share, (marks[2] - marks[1]) * share


def frames_of_range(server: CompressingCairn, data: bytes, first: int) -> int:
    before = server.metric("cairn_compression_frames_expanded_total")
    answer = server.s3().get(BUCKET, "timed.txt", {"range": f"bytes={first}-{first + 4 * KIB - 1}"})
    require(answer.body == data[first:first + 4 * KIB], "a range has other bytes")
    return server.metric("cairn_compression_frames_expanded_total") - before


def measure_text(report: Report, data: bytes) -> None:
    server = CompressingCairn()
    with running(server):
        (plain_put, plain_get), (put, get) = (cpu_seconds(server, bucket, data) for bucket in (PLAIN_BUCKET, BUCKET))
        offsets = [256 * KIB - 1, *random.Random(1).sample(range(len(data) - 4 * KIB), RANGE_COUNT)]
        frames = max(frames_of_range(server, data, first) for first in offsets)
    report.add("", f"A GiB of source code costs the server {put:.1f} s of CPU time to store and {get:.1f} s to read; without compression, "
                   f"{plain_put:.1f} s and {plain_get:.1f} s.",
               f"A range of 4 KiB expanded at most {report.judged(f'{frames} frames', frames <= 2)}.")


def peak_memory_mib(bucket: str, data: bytes) -> int:
    server = CompressingCairn()
    server.options = ("--memory", f"{SMALL_MEMORY_MIB}MiB")
    with running(server), ThreadPoolExecutor(UPLOAD_COUNT) as pool:
        list(pool.map(lambda number: upload(server, bucket, str(number), data), range(UPLOAD_COUNT)))
        return int(re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{server.pids[0]}/status").read_text())[0]) // KIB


def measure_memory(report: Report, data: bytes) -> None:
    plain, compressing = (peak_memory_mib(bucket, data) for bucket in (PLAIN_BUCKET, BUCKET))
    report.add(f"With `--memory {SMALL_MEMORY_MIB}MiB`, {UPLOAD_COUNT} simultaneous uploads of the dump took the server to "
               f"{report.judged(f'{compressing} MiB', compressing <= SMALL_MEMORY_MIB)}; without compression, to {plain} MiB.")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=31, help="of each load with random data (default: 31)")
    parser.add_argument("--seconds", type=float, default=0.25, help="the duration of each (default: 0.25)")
    options = parser.parse_args()
    minio = CompressingMinio()
    inputs = {"text": compression_inputs.text(), "source code": compression_inputs.source_code(),
              "JSON": compression_inputs.json_documents(), "PostgreSQL dump": compression_inputs.postgresql_dump()}
    report = Report([])
    report.add("## Compression", "", document.source("make bench-compression", os.path.join(ROOT, "build")), "",
               f"Six directories with 4+2; MinIO {minio.install()}. Disk space is the growth of the directories for each copy of the data.",
               f"Random data is stored on tmpfs, and takes turns between two buckets in {options.rounds} rounds of {options.seconds:g} s.",
               "Its ratio is the median of the rounds, with their quartiles.", "")
    measure_space(report, inputs, minio)
    measure_random_data(report, options.rounds, Settings(options.seconds, False, Path(ROOT, "build")))
    measure_text(report, inputs["source code"])
    measure_memory(report, inputs["PostgreSQL dump"])
    document.replace(report.lines)
    return int(report.has_missed)


if __name__ == "__main__":
    sys.exit(main())
