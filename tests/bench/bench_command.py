"""Runs `cairn bench` for the benchmarks."""
import json
import subprocess

from tests.harness.paths import binary


def bench(url, environment, *words):
    done = subprocess.run([binary(), "bench", *words, "--endpoint", url, "--json"], env=environment, capture_output=True, text=True,
                          check=False)
    if not done.stdout.strip():
        raise SystemExit(f"cairn bench {' '.join(words)}: {done.stderr.strip()}")
    return json.loads(done.stdout)
