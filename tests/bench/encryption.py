#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""What encryption costs, beside MinIO: the section "Encryption" of the summary report.

    tests/bench/encryption.py [--rounds N] [--seconds N] [--alone] [--dry]

Each server has a bucket without encryption and one whose default is SSE-S3; they take turns. --alone: without MinIO. --dry: prints only.
"""
import argparse
import os
import statistics
import sys
import tempfile
from typing import Any

from tests.bench import document
from tests.bench.bench_command import bench
from tests.bench.peers import Cairn, Minio
from tests.harness import conda  # type: ignore[import-not-found]

LOADS = (("10MiB", 8, 24, 0.85), ("4KiB", 32, 1000, 0.95))  # size, connections, objects, the share that is to be kept
BUCKETS = ("plain", "sealed")


class CondaMinio(Minio):
    def launch(self) -> None:
        self.program = os.path.join(conda.programs("minio-server"), "minio")
        super().launch()


def rate(server: Any, bucket: str, *words: str) -> float:
    environment = dict(os.environ, CAIRN_ACCESS_KEY=server.access, CAIRN_SECRET_KEY=server.secret)
    result = bench(f"http://127.0.0.1:{server.port}", environment, *words, "--bucket", bucket, "--sign", "unsigned", "--keep")
    if result["failed"]:
        raise SystemExit(f"{server.name}: {result['failed']} requests failed: {result['failure']}")
    return float(result["requests_per_second"])


def row(server: Any, rounds: int, *words: str) -> tuple[str, float]:
    """Who goes first changes from round to round."""
    pairs = [{bucket: rate(server, bucket, *words) for bucket in BUCKETS[::1 if number % 2 else -1]} for number in range(rounds)]
    ratios = [pair["sealed"] / pair["plain"] for pair in pairs]
    rates = " | ".join(f"{statistics.median(pair[bucket] for pair in pairs):,.0f}" for bucket in BUCKETS)
    return f"{rates} | {statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})", statistics.median(ratios)


def rows(server: Any, rounds: int, seconds: float) -> list[str]:
    lines = []
    with tempfile.TemporaryDirectory() as folder:
        try:
            server.start(folder)
            server.make_encrypted_bucket("sealed")
            for size, connections, objects, goal in LOADS:
                load = ("--size", size, "--concurrency", str(connections), "--objects", str(objects), "--prefix", f"{size}/")
                for bucket in BUCKETS:
                    rate(server, bucket, "put", *load)
                for operation, *more in (("get", "--prepared"), ("put",)):
                    figures, kept = row(server, rounds, operation, *more, *load, "--duration", f"{seconds * 1000:.0f}ms")
                    verdict = f"{goal:.2f}: {'yes' if kept >= goal else '**no**'}" if server.name == "Cairn" else ""
                    lines.append(f"| {server.name} | {operation.upper()} {size}, {connections} connections | {figures} | {verdict} |")
                    print(lines[-1], file=sys.stderr, flush=True)
        finally:
            server.stop()
    return lines


def has_vaes() -> bool:
    with open("/proc/cpuinfo", encoding="ascii", errors="replace") as f:
        return "vaes" in f.read().split()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--seconds", type=float, default=2)
    parser.add_argument("--alone", action="store_true")
    parser.add_argument("--dry", action="store_true")
    options = parser.parse_args()
    method = ("SSE-S3 by a bucket's default, beside a bucket without; six directories, 4+2, plain http, bodies not signed. "
              f"{options.rounds} rounds of {options.seconds:g} s in turns: requests a second as the median, and the ratio round by round.")
    lines = ["## Encryption", "", document.source("make bench-encryption", tempfile.gettempdir()), "", method, "",
             "| server | load | plain | encrypted | ratio | goal |", "|---|---|---|---|---|---|"]
    for server in [Cairn()] + ([] if options.alone else [CondaMinio()]):
        lines += rows(server, options.rounds, options.seconds)
    vaes = "VAES" if has_vaes() else "no VAES"
    lines += ["", f"A large GET pays for AES and little else. This processor has {vaes}, which makes that faster."]
    print("\n".join(lines))
    if not options.dry:
        document.replace(lines)


if __name__ == "__main__":
    main()
