"""Runs the workload of tests/chaos at a low rate, and checks that its history is linearizable."""
import threading
import time

from tests.chaos import history, linear, workload
from tests.harness.counter import equal
from tests.machines import background
from tests.machines.client import MIB, S3_PORT, Client
from tests.machines.rig import ACCESS_KEY, SECRET_KEY

KEY_SECONDS = 20  # of the checker, for one key


class CheckedWorkload:
    """A context manager. There is a worker for each gateway, and one that moves between them."""

    def __init__(self, cluster, seed):
        self.machines, self.stopping, self.workers = cluster.machines, threading.Event(), []
        self.files = [cluster.rig.logs / f"worker{number}.jsonl" for number in range(len(self.machines) + 1)]
        self.plan = {"seed": seed, "gateways": [(machine.network.client_address, S3_PORT) for machine in self.machines],
                     "access": ACCESS_KEY, "secret": SECRET_KEY, "files": self.files, "start": time.monotonic(), "epoch_s": 15,
                     "pause_s": 0.1 * len(self.files), "archive_bytes": 8 * MIB}

    def __enter__(self):
        equal(Client(self.machines[0]).make_bucket(workload.BUCKET).status, 200, "CreateBucket")
        self.workers = [background.start(workload.run_worker, number, self.plan, self.stopping) for number in range(len(self.files))]
        return self

    def __exit__(self, *_):
        self.stopping.set()
        for worker in self.workers:
            worker.result()

    def check(self):
        """After the block, on a healthy cluster. A last read of each key becomes part of its history."""
        keys, listings, odd, _ = history.read(self.files)
        answered, unknown = history.outcomes(keys)
        assert answered, "no request was answered"
        clients = [Client(machine) for machine in self.machines]
        for number, (key, operations) in enumerate(keys.items()):
            call = time.monotonic_ns()
            seen, = workload.Worker.found(clients[number % len(clients)].get(workload.BUCKET, key))
            operations.append(linear.op(call, time.monotonic_ns(), "get", None, seen, "end"))
        findings = odd + history.check(keys, listings, KEY_SECONDS)
        print(f"history: {answered} answered operations, {unknown} with an unknown outcome", *map(history.shown, findings[:5]), sep="\n")
        violations = [finding.key for finding in findings if finding.verdict == linear.VIOLATION]
        assert not violations, f"violations at {violations[:10]}"
