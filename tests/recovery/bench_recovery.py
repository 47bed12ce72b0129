#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Measures the continuous backup, a restore and a site switch on loopback. The exit status is 1 if a figure exceeds its limit."""
import argparse
import json
import random
import shutil
import statistics
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from tests.harness.past_program import program_of
from tests.harness.paths import binary
from tests.harness.store_client import read_metric
from tests.harness.waiting import until
from tests.recovery.stores import MIB, TESTS, Cluster, RecoveryWorld, ok


def report(what, values, limit):
    median = statistics.median(values)
    print(f"{what}: {median:.3g} ({min(values):.3g} to {max(values):.3g}; limit {limit})", flush=True)
    return median <= limit


def put_rate(cluster, size, seconds):
    done = cluster.world.run("bench", "put", "--endpoint", f"http://{cluster.endpoint()}", "--size", size, "--duration", f"{seconds}s",
                             "--objects", "100000000", "--prefix", f"{random.getrandbits(32)}/", "--json")
    return json.loads(done.stdout)["requests_per_second"]


def cost(options):
    """The backup has no switch, so the comparison is with a program from before it."""
    def rate_of(program):
        with RecoveryWorld() as world:
            cluster = Cluster(world, voters=3, disks=2, code="4+2", program=program)
            if program is None:
                cluster.await_backup()
            return put_rate(cluster, options.size, 10)
    losses = []
    for number in range(options.rounds):
        rates = {program: rate_of(program) for program in ([options.baseline, None] if number % 2 else [None, options.baseline])}
        losses.append(100 * (1 - rates[None] / rates[options.baseline]))
        print(f"  {rates[None]:.0f}/s with the backup, {rates[options.baseline]:.0f}/s without", flush=True)
    return report(f"percent of the rate of {options.size} PUTs that is lost", losses, 5)


def fill(cluster, count):
    """Most of these objects have no shards (tests/bench/state.c). Returns the size of the metadata."""
    ok(cluster.s3().delete("probe", "probe"))
    until("its shards are freed", lambda: cluster.ask("status")["gc_items"] == 0)
    ok(cluster.s3().put("probe", "original", bytes(32 << 10)))
    voter = cluster.voters[0]
    voter.child.terminate()
    voter.child.wait()
    store, new = voter.data / "metadata" / "store", voter.home / "new"
    subprocess.run([TESTS.parent / "build/release/tests/bench_state", "make", store, new, "probe", "original", str(count)], check=True)
    shutil.rmtree(store)
    new.rename(store)
    cluster.program = binary()
    for member in cluster.members():
        member.kill().program = binary()
        member.start().ready()
    return sum(path.stat().st_size for path in store.iterdir())


def restore(options):
    with RecoveryWorld() as world:
        cluster = Cluster(world, disks=2, code="4+2", program=program_of("5b02ddc"))  # no backup may precede the filling
        cluster.run("recovery", "export", cluster.recovery_file)
        size = fill(cluster, options.objects)
        until("the checkpoint is stored", lambda: (cluster.ask("status")["metadata_backup"] or {}).get("checkpoint_bytes"), 900)
        cluster.await_writes()
        admin, ratios = cluster.voters[0].admin, []
        for _ in range(6):
            put_rate(cluster, options.size, 10)
            ratios.append(read_metric(admin, "cairn_metadata_backup_bytes") / size)
        cluster.await_backup()
        print(f"  {size / MIB:.0f} MiB of metadata; "
              f"{read_metric(admin, 'cairn_metadata_backup_written_bytes_total') / MIB:.0f} MiB written")
        cluster.lose_voters()
        began = time.monotonic()
        print(cluster.restore_from_disks())
        until("an object is read", lambda: cluster.s3().get("probe", "original").status == 200)
        return all([report("seconds from the restore's start to the first GET", [time.monotonic() - began], 60),
                    report("the backup's size by the metadata's, at most", [max(ratios)], 3)])


def switch(options):
    with RecoveryWorld() as world, ThreadPoolExecutor(1) as pool:
        first, second = (Cluster(world, name, voters=3) for name in "ab")
        ok(second.s3().delete("probe", "probe"))
        ok(second.s3().request("DELETE", "/probe"))
        for number in range(options.buckets):
            ok(first.s3().make_bucket(f"bucket-{number}"))
        first.pair_with(second)
        pauses = []
        for _ in range(options.rounds):
            first.await_standby()
            command, old, new, last = pool.submit(first.change_role, "switch"), first.s3(), second.s3(), time.monotonic()
            while new.put("probe", "new", b"x").status != 200 and not (command.done() and command.exception()):
                if old.put("probe", "old", b"x").status == 200:
                    last = time.monotonic()
                time.sleep(0.01)
            pauses.append(time.monotonic() - last)
            command.result()
            first, second = second, first
        return report(f"seconds without writes in a switch of {options.buckets} buckets", pauses, 10)


def main():
    steps = {step.__name__: step for step in (restore, switch, cost)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", choices=steps)
    parser.add_argument("--baseline", help="a program without the continuous backup, such as that of 45ad9206; `cost` needs it")
    parser.add_argument("--size", default="4KiB")
    parser.add_argument("--rounds", type=int, default=6)
    parser.add_argument("--objects", type=int, default=10**7)
    parser.add_argument("--buckets", type=int, default=100)
    options = parser.parse_args()
    if options.baseline is None:
        print("the cost is not measured without --baseline")
        del steps["cost"]
    results = [step(options) for name, step in steps.items() if options.only in (None, name)]
    sys.exit(0 if results and all(results) else 1)


if __name__ == "__main__":
    main()
