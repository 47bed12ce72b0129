"""Clients that write objects in the background. Every object that was acknowledged must be there afterwards."""
import enum
import itertools
import random
import threading
import time

from tests.harness.counter import equal, true
from tests.harness.s3http import Broken
from tests.harness.waiting import until

SIZES = (200, 20_000, 300_000, 1_500_000)  # in the metadata, packed, as copies, in stripes
RETRY_AFTER_SECONDS = 5  # of a connection that does not answer
REQUEST_SECONDS = 60
GIVE_UP_SECONDS = 300


class OnFailure(enum.Enum):
    RETRY = enum.auto()  # Requests are repeated after a 5xx or a lost connection, as SDKs do.
    FAIL = enum.auto()   # Any failed request fails the case.
    COUNT = enum.auto()  # Failed writes are counted, and nothing is read until the end.


class Load:
    """connect(timeout=SECONDS) returns an s3http.S3. As a context manager, the load runs during the block and is then verified."""

    def __init__(self, connect, bucket, on_failure=OnFailure.RETRY, clients=3, sizes=SIZES, pause_seconds=0.3):
        self.connect, self.bucket, self.on_failure = connect, bucket, on_failure
        self.clients, self.sizes, self.pause_seconds = clients, sizes, pause_seconds
        self.numbers, self.acknowledged, self.ends, self.threads = itertools.count(), [], threading.Event(), []
        self._reset_counts()

    def _reset_counts(self):
        self.wrong, self.before = [], len(self.acknowledged)
        self.refused, self.broken, self.longest_gap_seconds, self.last_write = 0, 0, 0.0, time.monotonic()

    def start(self):
        self.ends.clear()
        self._reset_counts()
        self.threads = [threading.Thread(target=self._client, daemon=True) for _ in range(self.clients)]
        for thread in self.threads:
            thread.start()
        return self

    def _join(self):
        self.ends.set()
        for thread in self.threads:
            thread.join()

    def stop(self):
        self._join()
        equal(self.wrong, [], "wrong answers")
        true(len(self.acknowledged) > self.before, "nothing was written")
        print(f"    {len(self.acknowledged) - self.before} objects written, {self.refused} requests refused, "
              f"{self.broken} connections lost, longest gap {self.longest_gap_seconds:.1f} s", flush=True)

    def __enter__(self):
        return self.start()

    def __exit__(self, failure, *_):
        if failure is not None:
            self._join()
            return
        self.stop()
        self.verify(self.before)

    def write(self, count):
        """Writes in the foreground."""
        s3 = self.connect(timeout=REQUEST_SECONDS)
        for _ in range(count):
            self._turn(s3)

    def await_writes(self, count):
        wanted = len(self.acknowledged) + count
        until(f"{count} more objects are written", lambda: self.wrong or len(self.acknowledged) >= wanted)
        equal(self.wrong, [], "wrong answers")

    def verify(self, first=0):
        s3 = self.connect(timeout=REQUEST_SECONDS)
        for number in self.acknowledged[first:]:
            self._check(number, s3.get(self.bucket, f"load{number}"))

    def _body(self, number):
        return random.Random(number).randbytes(self.sizes[number % len(self.sizes)])

    def _check(self, number, answer):
        true(answer.status == 200 and answer.body == self._body(number), f"object {number} was acknowledged, and is {answer}")

    def _try(self, s3, request):
        """Returns None if the connection is lost."""
        try:
            return request()
        except (OSError, Broken):
            self.broken += 1
            s3.close()
            return None

    def _answer(self, s3, request):
        if self.on_failure is OnFailure.FAIL:
            return request()
        if self.on_failure is OnFailure.COUNT:
            return self._try(s3, request)
        deadline = time.monotonic() + GIVE_UP_SECONDS
        while time.monotonic() < deadline:
            answer = self._try(s3, request)
            if answer is not None and answer.status < 500:
                return answer
            self.refused += answer is not None
            s3.close()  # A balancer may give the next connection to another gateway.
            time.sleep(0.1)
        raise AssertionError(f"no answer for {GIVE_UP_SECONDS} s")

    def _acknowledge(self, number):
        now = time.monotonic()
        self.longest_gap_seconds, self.last_write = max(self.longest_gap_seconds, now - self.last_write), now
        self.acknowledged.append(number)

    def _turn(self, s3):
        number = next(self.numbers)
        answer = self._answer(s3, lambda: s3.put(self.bucket, f"load{number}", self._body(number)))
        if self.on_failure is OnFailure.COUNT and (answer is None or answer.status != 200):
            self.refused += answer is not None
            return
        equal(answer.status, 200, f"PUT of {number}")
        self._acknowledge(number)
        if self.on_failure is not OnFailure.COUNT:
            older = random.choice(self.acknowledged)
            self._check(older, self._answer(s3, lambda: s3.get(self.bucket, f"load{older}")))

    def _client(self):
        try:
            s3 = self.connect(timeout=RETRY_AFTER_SECONDS if self.on_failure is OnFailure.RETRY else REQUEST_SECONDS)
            while not self.ends.wait(self.pause_seconds):
                self._turn(s3)
        except BaseException as error:
            self.wrong.append(repr(error))  # The thread that stops the load reports it.
            raise
