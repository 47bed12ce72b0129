"""Clients that write new objects, and read each one back, at a steady pace."""
import itertools
import threading
import time

from tests.harness.waiting import until
from tests.machines import background
from tests.machines.client import Client

_numbers = itertools.count()


def new_key(shape):
    return f"{shape.name}-{next(_numbers)}"


class Load:
    """A context manager with one client for each entry of `machines`. A client that was held up does not catch up afterwards."""

    def __init__(self, machines, shapes, interval_seconds, reads=True):
        self.machines, self.shapes, self.interval_seconds, self.reads = machines, shapes, interval_seconds, reads
        self.results, self.clients, self.stopping = [], [], threading.Event()

    def __enter__(self):
        self.clients = [background.start(self._run, number, machine) for number, machine in enumerate(self.machines)]
        return self

    def __exit__(self, _kind, error, _traceback):
        self.stopping.set()
        if error is None:
            self.finish()

    def finish(self):
        """Starts no more requests, and waits for those that are running."""
        self.stopping.set()
        for client in self.clients:
            client.result()

    def _run(self, number, machine):
        client, shapes = Client(machine), itertools.islice(itertools.cycle(self.shapes), number, None)
        due = time.monotonic() + self.interval_seconds * number / len(self.machines)
        while not self.stopping.wait(max(0, due - time.monotonic())):
            due, shape = time.monotonic() + self.interval_seconds, next(shapes)
            write = client.write(new_key(shape), shape)
            self.results.append(write)
            if write.ok and self.reads:
                self.results.append(client.read(write.key, shape))
        client.close()

    def acknowledged(self):
        return [result for result in self.results if result.method == "PUT" and result.ok]

    def errors(self):
        return [result for result in self.results if not result.ok]

    def await_writes(self, count, machines=None):
        """Waits until each gateway has acknowledged this many writes that began after the call."""
        since = time.monotonic()

        def lagging():
            recent = [write.machine for write in self.acknowledged() if write.began > since]
            return {machine for machine in machines or self.machines if recent.count(machine) < count}
        until(lambda: f"{lagging()} acknowledge {count} writes; the last errors: {self.errors()[-3:]}", lambda: not lagging())
