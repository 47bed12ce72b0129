"""Clients that write and read through a service all the time, and ask again as SDKs do. What was acknowledged is remembered."""
import itertools
import random
import threading
import time

from tests.harness.counter import equal, true
from tests.harness.s3http import Broken

CLIENTS = 3
SIZES = (200, 20_000, 300_000, 1_500_000)  # in the metadata, packed, as copies, in stripes
PAUSE_S = 0.3
PATIENCE_S = 5  # of a client with one connection
GIVE_UP_S = 300


def body_of(number):
    return random.Random(number).randbytes(SIZES[number % len(SIZES)])


class Load:
    """connect(timeout) gives an s3http.S3."""

    def __init__(self, connect, bucket):
        self.connect, self.bucket = connect, bucket
        self.numbers, self.acknowledged, self.wrong = itertools.count(), [], []
        self.ends = threading.Event()
        self.threads, self.longest_s, self.repeated, self.before = [], 0.0, 0, 0

    def __enter__(self):
        self.ends.clear()
        self.wrong, self.longest_s, self.repeated, self.before = [], 0.0, 0, len(self.acknowledged)
        self.threads = [threading.Thread(target=self._client) for _ in range(CLIENTS)]
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, failure, *_):
        self.ends.set()
        for thread in self.threads:
            thread.join()
        if failure is None:
            equal(self.wrong, [], "wrong answers")
            true(len(self.acknowledged) > self.before, "nothing was written")
            print(f"    {len(self.acknowledged) - self.before} objects written, {self.repeated} requests repeated, "
                  f"longest gap {self.longest_s:.1f} s", flush=True)
            self.verify(self.before)

    def verify(self, first=0):
        s3 = self.connect(60)
        for number in self.acknowledged[first:]:
            answer = s3.get(self.bucket, str(number))
            true(answer.status == 200 and answer.body == body_of(number), f"object {number} was acknowledged, and is {answer}")

    def _answer(self, s3, ask):
        """The gap is the time from a request's first attempt to its answer."""
        start = time.monotonic()
        while time.monotonic() - start < GIVE_UP_S:
            try:
                answer = ask()
                if answer.status < 500:
                    self.longest_s = max(self.longest_s, time.monotonic() - start)
                    return answer
            except (OSError, Broken):
                pass
            self.repeated += 1
            s3.close()
            time.sleep(0.1)
        raise AssertionError(f"no answer for {GIVE_UP_S} s")

    def _turn(self, s3):
        number = next(self.numbers)
        equal(self._answer(s3, lambda: s3.put(self.bucket, str(number), body_of(number))).status, 200, f"PUT of {number}")
        self.acknowledged.append(number)
        older = random.choice(self.acknowledged)
        answer = self._answer(s3, lambda: s3.get(self.bucket, str(older)))
        true(answer.status == 200 and answer.body == body_of(older), f"object {older} was acknowledged, and is {answer}")

    def _client(self):
        s3 = self.connect(PATIENCE_S)
        try:
            while not self.ends.wait(PAUSE_S):
                self._turn(s3)
        except BaseException as error:
            self.wrong.append(repr(error))  # for the thread that waits for this one
            raise
