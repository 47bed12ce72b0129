#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Measures what one bad machine of four costs the clients of the other three gateways, with separate roles.

Each gateway has two clients, which write and read 256 KiB three times a second and never retry. They must see no error, wait less
than 5 seconds, and keep 70% of the rate that they had before the fault. CAIRN_BINARY names another program.
"""
import argparse
import datetime
import math
import os
import sys
import time

from tests.harness import latency
from tests.harness.counter import Skip
from tests.harness.form import Form
from tests.machines.client import ONE_CALL
from tests.machines.cluster import POSITIONS
from tests.machines.deployment import running_cluster
from tests.machines.faults import FAULTS
from tests.machines.layout import Layout
from tests.machines.load import Load

DEFAULT_FAULTS = ("cable", "flapping", "mtu", "slow", "slow-bloated")
CLIENTS_PER_GATEWAY, INTERVAL_SECONDS = 2, 1 / 3
BASELINE_SECONDS = 10
WAIT_SECONDS_MAX, SHARE_MIN = 5, 0.7


class Measurement:
    def __init__(self, results, began, seconds):
        self.results, self.began = results, began
        self.errors = [result for result in results if not result.ok]
        self.longest_seconds = max(result.seconds for result in results if result.ended > began)
        self.baseline = self.rate(-BASELINE_SECONDS, 0)
        self.share = self.rate(0, seconds) / self.baseline

    def ended_between(self, first_second, last_second):
        return [result for result in self.results if first_second <= result.ended - self.began < last_second]

    def rate(self, first_second, last_second):
        return sum(result.ok for result in self.ended_between(first_second, last_second)) / (last_second - first_second)

    def print_timeline(self, machines):
        print("Requests by the second in which they ended: successes, errors and the longest wait.")
        print("second  UTC     " + "".join(f"{machine.name:>18}" for machine in machines))
        for second in range(-3, math.ceil(max(result.ended for result in self.results) - self.began)):
            clock = datetime.datetime.fromtimestamp(time.time() - time.monotonic() + self.began + second, datetime.UTC)
            ended = self.ended_between(second, second + 1)
            cells = [timeline_cell([result for result in ended if result.machine is machine]) for machine in machines]
            print(f"{second:6}  {clock:%H:%M:%S}{''.join(cells)}")

    def enforce(self):
        latency.expect("the longest request", self.longest_seconds, WAIT_SECONDS_MAX)
        assert not self.errors, f"{len(self.errors)} requests failed"
        assert self.share >= SHARE_MIN, f"the rate fell below {SHARE_MIN:.0%}"


def timeline_cell(results):
    successes = sum(result.ok for result in results)
    return f"{successes:7}{len(results) - successes:3}{max((result.seconds for result in results), default=0):6.1f} s"


def paced(machines):
    return Load(machines * CLIENTS_PER_GATEWAY, [ONE_CALL], INTERVAL_SECONDS)


def measure(fault, position, options):
    with running_cluster(Layout("2,2,2,2"), Form.ROLES, keep_logs=options.keep) as cluster:
        bad = cluster.in_position(position)[0]
        print(f"\n{fault} on {bad} ({position}); {cluster.leader()} leads", flush=True)
        with paced([bad]), paced(cluster.others(bad)) as load:
            load.await_writes(CLIENTS_PER_GATEWAY)
            time.sleep(BASELINE_SECONDS)
            assert bad in cluster.in_position(position), "the leader changed without a fault"
            began = time.monotonic()
            with FAULTS[fault](cluster, bad):
                time.sleep(options.seconds)
                load.finish()  # healing must not shorten the last waits
        measurement = Measurement(load.results, began, options.seconds)
        if options.keep:
            measurement.print_timeline(cluster.others(bad))
        for error in measurement.errors[:10]:
            print(f"at {error.ended - began:.1f} s: {error}")
        return measurement


def report(fault, position, measurement):
    """Returns a row of the table, and whether it is within the limits."""
    verdict = "ok"
    try:
        measurement.enforce()
    except AssertionError as error:
        verdict = f"FAILED: {error}"
    row = (f"| {fault} | {position} | {len(measurement.errors)} | {measurement.longest_seconds:.1f} s "
           f"| {measurement.share:.0%} of {measurement.baseline:.0f}/s | {verdict} |")
    print(row, flush=True)
    return row, verdict == "ok"


def arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--fault", nargs="+", choices=FAULTS, default=DEFAULT_FAULTS, metavar="NAME",
                        help=f"any of {', '.join(FAULTS)} (default: {' '.join(DEFAULT_FAULTS)})")
    parser.add_argument("--position", nargs="+", choices=POSITIONS, default=POSITIONS, help="of the bad machine (default: each)")
    parser.add_argument("--seconds", type=int, default=45, help="of each fault (default: %(default)s)")
    parser.add_argument("--keep", action="store_true", help="keep the logs, and print a line for each second")
    options = parser.parse_args()
    if options.seconds < 1:
        parser.error("--seconds must be at least 1")
    return options


def main():
    options = arguments()
    os.environ["CAIRN_BENCH_LATENCY"] = "1"
    try:
        rows = [report(fault, position, measure(fault, position, options)) for fault in options.fault for position in options.position]
    except Skip as reason:
        sys.exit(str(reason))
    print("\n| fault | bad machine | errors | longest wait | rate | verdict |\n|---|---|--:|--:|--:|---|")
    print("\n".join(row for row, _ in rows))
    sys.exit(0 if all(passed for _, passed in rows) else 1)


if __name__ == "__main__":
    main()
