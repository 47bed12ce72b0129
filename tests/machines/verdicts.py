"""Collects the outcomes of checks that are repeated in each round, so that one violation does not hide the others."""
import collections
import time

from tests.harness.counter import true


class Verdicts:
    def __init__(self):
        self.counts, self.violations = collections.Counter(), collections.defaultdict(list)

    @staticmethod
    def say(text):
        """The time is in UTC, like that of the servers' logs."""
        print(time.strftime("%H:%M:%S", time.gmtime()), text, flush=True)

    def check(self, name, function, *arguments):
        self.counts[name] += 1
        try:
            function(*arguments)
        except AssertionError as error:
            self.violations[name].append(error)
            self.say(f"VIOLATION of '{name}': {error}")

    def report(self, counter):
        """A check that no round has reached is not reported as passed."""
        for name, count in self.counts.items():
            found = self.violations.get(name, [])
            counter.case(name, true, not found, f"violated {len(found)} of {count} times; first: {found[0] if found else ''}")
