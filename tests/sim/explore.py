#!/usr/bin/env python3
"""Runs new seeds of all simulations for some minutes, and lists the ranges that ran and the seeds that failed.

The first seed is CAIRN_FIRST_SEED, or comes from the clock. The output of each failed run is kept in build/explore.
The exit status is 1 if a seed failed, and 2 for bad settings.
"""
import argparse
import math
import os
import re
import subprocess
import sys
import time
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
LOGS = ROOT / "build" / "explore"
ROW = re.compile(r"^SIMULATION\((\w+), (\d+), (\w+), \w+\)$", re.M)
SEED_MAX = 2**63 - 1
BATCH_SECONDS = 20
BATCH_GROWTH_MAX = 4  # A few seeds say little about the cost of the next ones.
STATUS_BAD_SETTINGS = 2


@dataclass
class Simulation:
    name: str
    share: int
    program: str
    next_seed: int
    seconds: float = 0  # This includes an estimate for the batches that are running.
    timed_seconds: float = 0
    timed_count: int = 0

    def seconds_per_seed(self) -> float:
        return self.timed_seconds / self.timed_count if self.timed_count else 1


@dataclass(frozen=True)
class Batch:
    simulation: Simulation
    seeds: range
    estimated_seconds: float = 0


@dataclass(frozen=True)
class Outcome:
    batch: Batch
    status: int
    output: str
    seconds: float


def run(batch: Batch) -> Outcome:
    name = batch.simulation.name
    environment = {key: value for key, value in os.environ.items() if key != f"{name}_SEED"}
    environment |= {"CAIRN_SIMULATION": name, "CAIRN_FIRST_SEED": str(batch.seeds.start), f"{name}_SEEDS": str(len(batch.seeds))}
    started = time.monotonic()
    done = subprocess.run([ROOT / "build" / "release" / "tests" / batch.simulation.program], env=environment, check=False,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
    return Outcome(batch, done.returncode, done.stdout, time.monotonic() - started)


def ranges_text(ranges: list[range]) -> str:
    joined: list[range] = []
    for seeds in sorted(ranges, key=lambda each: each.start):
        start = joined.pop().start if joined and joined[-1].stop == seeds.start else seeds.start
        joined.append(range(start, seeds.stop))
    return ", ".join(f"{seeds.start} to {seeds[-1]}" for seeds in joined) or "none"


class Exploration:
    def __init__(self, simulations: list[Simulation], seconds: float) -> None:
        self.simulations = simulations
        self.batch_seconds = min(BATCH_SECONDS, seconds / 50)
        self.deadline = time.monotonic() + seconds
        self.finished: dict[str, list[range]] = {simulation.name: [] for simulation in simulations}
        self.remainders: list[Batch] = []  # These are the seeds of a batch that follow a failed one.
        self.failures: dict[str, Path] = {}

    def next_batch(self) -> Batch | None:
        seconds_left = self.deadline - time.monotonic()
        candidates = [each for each in self.simulations if each.next_seed <= SEED_MAX]
        if seconds_left <= 0 or not (candidates or self.remainders):
            return None
        if self.remainders:
            return self.remainders.pop()
        simulation = min(candidates, key=lambda each: each.seconds / each.share)
        fitting_count = int(min(self.batch_seconds, seconds_left) / simulation.seconds_per_seed())
        count = max(1, min(fitting_count, BATCH_GROWTH_MAX * simulation.timed_count, SEED_MAX + 1 - simulation.next_seed))
        batch = Batch(simulation, range(simulation.next_seed, simulation.next_seed + count), count * simulation.seconds_per_seed())
        simulation.next_seed += count
        simulation.seconds += batch.estimated_seconds
        return batch

    def add(self, outcome: Outcome) -> None:
        simulation, seeds = outcome.batch.simulation, outcome.batch.seeds
        if outcome.status == STATUS_BAD_SETTINGS:
            print(outcome.output, end="", file=sys.stderr)
            sys.exit(STATUS_BAD_SETTINGS)
        if outcome.status == 0 and "[       OK ]" not in outcome.output:
            sys.exit(f"{simulation.program} does not have the test that tests/sim/simulations.def names for {simulation.name}")
        if outcome.status != 0:
            seeds = self._add_failure(outcome)
        self.finished[simulation.name].append(seeds)
        simulation.seconds += outcome.seconds - outcome.batch.estimated_seconds
        simulation.timed_seconds += outcome.seconds
        ran = re.search(rf"^{simulation.name} ran (\d+) seeds", outcome.output, re.M)  # This includes recorded and extra seeds.
        simulation.timed_count += int(ran[1]) if ran else len(seeds)

    def _add_failure(self, outcome: Outcome) -> range:
        """Returns the seeds that ran."""
        simulation, seeds = outcome.batch.simulation, outcome.batch.seeds
        line = re.search(r"^(?:replay|repeat): (.*)", outcome.output, re.M)
        command = line[1] if line else f"{simulation.name} ended with status {outcome.status} in the seeds {ranges_text([seeds])}"
        if command not in self.failures:
            LOGS.mkdir(parents=True, exist_ok=True)
            self.failures[command] = LOGS / f"{simulation.name}-{seeds.start}.log"
            self.failures[command].write_text(outcome.output, encoding="utf-8")
            print(f"FAILED {command}", flush=True)
        failed = re.match(r"\w+_SEED=(\d+) ", command)
        if not failed or int(failed[1]) not in seeds[:-1]:  # Recorded seeds run after the range.
            return seeds
        self.remainders.append(Batch(simulation, range(int(failed[1]) + 1, seeds.stop)))
        return range(seeds.start, int(failed[1]) + 1)

    def run(self, job_count: int) -> None:
        running: set[Future[Outcome]] = set()
        with ThreadPoolExecutor(job_count) as pool:
            while True:
                while len(running) < job_count and (batch := self.next_batch()):
                    running.add(pool.submit(run, batch))
                if not running:
                    return
                done, running = wait(running, return_when=FIRST_COMPLETED)
                for future in done:
                    self.add(future.result())

    def report(self) -> None:
        counts = {name: sum(map(len, ranges)) for name, ranges in self.finished.items()}
        for simulation in self.simulations:
            print(f"{simulation.name:<13}{counts[simulation.name]:>8} seeds in {simulation.timed_seconds:>5.0f} s: "
                  f"{ranges_text(self.finished[simulation.name])}")
        for command, log in self.failures.items():
            print(f"FAILED, see {log.relative_to(ROOT)}:\n    {command}")
        if self.failures:
            print("Add each failed seed to tests/sim/recorded_seeds.txt with its fix.")
        print(f"{sum(counts.values())} seeds ran, {len(self.failures)} failed")


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--minutes", type=float, default=60, help="how long to run, not counting the build (60)")
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)), help="processes to run at once (one for each core)")
    arguments = parser.parse_args()
    if not 0 < arguments.minutes < math.inf or arguments.jobs < 1:
        parser.error("the minutes and the jobs must be positive numbers")
    # Microseconds pass faster than seeds run, so a later exploration does not repeat an earlier one.
    text = os.environ.get("CAIRN_FIRST_SEED", str(time.time_ns() // 1000))
    if not re.fullmatch(r"[0-9]{1,100}", text) or int(text) > SEED_MAX:
        parser.error(f"CAIRN_FIRST_SEED: '{text}' is not a decimal number from 0 to {SEED_MAX}")
    arguments.first_seed = int(text)
    return arguments


def main() -> int:
    arguments = parse_arguments()
    rows = ROW.findall((ROOT / "tests" / "sim" / "simulations.def").read_text(encoding="utf-8"))
    simulations = [Simulation(name, int(share), program, arguments.first_seed) for name, share, program in rows]
    if subprocess.run([ROOT / "tools/dev/build.sh", "release", *{each.program for each in simulations}], check=False).returncode != 0:
        return 1
    print(f"CAIRN_FIRST_SEED={arguments.first_seed}, {arguments.minutes:g} min, {arguments.jobs} at once", flush=True)
    exploration = Exploration(simulations, 60 * arguments.minutes)
    try:
        exploration.run(arguments.jobs)
    except KeyboardInterrupt:
        exploration.report()
        return 130
    exploration.report()
    return 1 if exploration.failures else 0


if __name__ == "__main__":
    sys.exit(main())
