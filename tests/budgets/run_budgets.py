#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""What one PUT and one GET cost the server, in counts that no load and no slow machine changes, against the written budget.

    tests/budgets/run_budgets.py [WORD...]      only rows of budgets.txt that hold each WORD: run_budgets.py PUT 4KiB

Requests follow one another on one connection, with the server's clock stopped so that no timer fires. Of the counts of each thread the
lower quartile is taken, so that occasional work falls out, such as a new segment or a contended lock.
"""
import os
import shutil
import sys
import tempfile

from tests.budgets.meters import Calls, Clock, Instructions, Memory
from tests.harness.counter import Counter, Skip, equal, true
from tests.harness.server import Server
from tests.harness.tls_server import TlsServer

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
BUDGETS = os.path.join(HERE, "budgets.txt")
LIBRARY = os.path.join(ROOT, "build", "release", "tests", "libbudget_counters.so")
COLUMNS = [*Memory.WHAT, *Calls.WHAT, *Instructions.WHAT]
# Bytes; requests; how many objects GETs read in turn: how long a lookup takes is partly luck.
SIZES = {"4KiB": (4096, 30, 20), "1MiB": (1 << 20, 10, 10), "64MiB": (64 << 20, 4, 1)}
VALGRIND_START_SECONDS = 600  # It translates code for about 15 s of processor time, which it shares with the suites beside it.
BUCKET = "budgets"
READ = "budgetr"  # has too few small objects to be packed, which comes by the clock and makes a GET another thing


def budgets():
    """{(verb, size): {column: number}}, and the margins as one of the rows."""
    rows = {}
    with open(BUDGETS, encoding="utf-8") as f:
        for line in f:
            words = line.split("#")[0].split()
            if words:
                rows[words[0], words[1]] = {what: float(word) for what, word in zip(COLUMNS, words[2:], strict=True) if word != "-"}
    return rows


class Requests:
    """PUTs of new keys and GETs of keys that are in memory, on one connection."""

    def __init__(self, server):
        self.pid, self.s3, self.turn = server.process.pid, server.s3(), 0
        self.stored = dict.fromkeys(SIZES, 0)
        for bucket in (BUCKET, READ):
            equal(self.s3.make_bucket(bucket).status, 200, "make bucket")

    def put(self, size, body):
        answer = self.s3.put(BUCKET, f"{size}-{self.stored[size]:06}", body)
        equal(answer.status, 200, "PUT")
        self.stored[size] += 1

    def put_chunks(self, size, body):
        path = f"/{BUCKET}/{size}-{self.stored[size]:06}"
        headers = self.s3.sign("PUT", path, "", {"x-amz-decoded-content-length": str(len(body))}, "STREAMING-AWS4-HMAC-SHA256-PAYLOAD")
        chunks = self.s3.chunks(body)
        head = self.s3.head("PUT", path, headers | {"content-length": str(len(chunks))})
        equal(self.s3.raw(head + chunks, "PUT").status, 200, "PUT in signed chunks")
        self.stored[size] += 1

    def get(self, size, keys):
        self.turn += 1
        answer = self.s3.get(READ, f"{size}-{self.turn % keys:06}")
        true(answer.status == 200 and len(answer.body) == SIZES[size][0], f"GET: {answer}")

    def sender(self, verb, size):
        length, _, keys = SIZES[size]
        body = os.urandom(length)
        if verb == "CHUNKS":
            return lambda: self.put_chunks(size, body)
        if verb.endswith("PUT"):
            while self.stored[size] < keys:
                self.put(size, body)
            return lambda: self.put(size, body)
        for number in range(keys):
            equal(self.s3.put(READ, f"{size}-{number:06}", body).status, 200, "PUT")
        for _ in range(keys):
            self.get(size, keys)
        return lambda: self.get(size, keys)


class Suite:
    def __init__(self, words):
        rows = budgets()
        self.margins = rows.pop(("margin", "%"))
        self.budgets = {row: budget for row, budget in rows.items() if set(words) <= set(row)}
        if not self.budgets:
            sys.exit(f"no row of {BUDGETS} has {' '.join(words)}")
        self.figures = {row: {} for row in self.budgets}
        self.counter = Counter("budgets")

    def measure(self, meter, clock, is_https):
        """Every row of one protocol that has a budget for what this meter counts, on a server of its own."""
        rows = [row for row, budget in self.budgets.items() if meter.WHAT[0] in budget and row[0].startswith("TLS-") == is_https]
        if not rows:
            return
        if isinstance(meter, Instructions):
            rows.sort(key=lambda row: "PUT" in row[0])  # the keys of earlier PUTs would lengthen a GET's search in RocksDB's table
        if meter.needs and not shutil.which(meter.needs):
            self.counter.case(", ".join(meter.WHAT), missing, meter.needs)
            return
        server_class = TlsServer if is_https else Server
        server = server_class(wrap=meter.server.get("wrap", ()), env=clock.environment | meter.server.get("env", {}))
        if server.wrap:
            server.start_seconds = VALGRIND_START_SECONDS
        with server:
            requests = Requests(server)
            clock.stop()
            for verb, size in rows:
                self.counter.case(f"{verb} {size}: {', '.join(meter.WHAT)}", self.check, meter, requests, verb, size)
            if ("PUT", "4KiB") in rows and "instructions" in self.figures["PUT", "4KiB"] and isinstance(meter, Instructions):
                self.counter.case("PUT 4KiB: a reader of the journal costs a tenth more, within the margin", self.with_reader, meter,
                                  requests)

    def with_reader(self, meter, requests):
        def instructions():
            return min(sum(counts.values()) for counts in meter.each(requests.pid, requests.sender("PUT", "4KiB"), SIZES["4KiB"][1]))
        without = instructions()
        equal(requests.s3.request("POST", f"/{BUCKET}", "changes=&reader=r").status, 200, "a reader")
        ratio = instructions() / without
        print(f"  {ratio:.3f} times {without} instructions")
        true(ratio <= 1.1 + self.margins["instructions"] / 100, f"{ratio:.3f} times the instructions")

    def check(self, meter, requests, verb, size):
        send = requests.sender(verb, size)
        series = meter.each(requests.pid, send, SIZES[size][1])
        typical = {key: sorted(counts[key] for counts in series)[len(series) // 4] for key in set().union(*series)}
        over = []
        for what in meter.WHAT:
            parts = sorted(((count, who) for (column, who), count in typical.items() if column == what and count), reverse=True)
            figure = self.figures[verb, size][what] = sum(count for count, _ in parts)
            budget = self.budgets[verb, size][what]
            if figure > budget * (1 + self.margins[what] / 100):
                over.append(f"{what} {figure}, budget {budget:.0f} ({', '.join(f'{who} {count}' for count, who in parts[:12])})")
        true(not over, f"costs more than tests/budgets/budgets.txt grants: {'; '.join(over)}. "
                       "Spare it, or raise the budget in the same commit and say why")

    def finish(self):
        print("measured, as budgets.txt has it:")
        for (verb, size), figures in self.figures.items():
            print(f"{verb} {size}".ljust(14) + "".join(f"{figures.get(what, '-'):>{max(10, len(what) + 2)}}" for what in COLUMNS))
        self.counter.finish()


def missing(program):
    raise Skip(f"{program} is not installed")


def need_library():
    if not os.path.exists(LIBRARY):
        sys.exit(f"{LIBRARY} is not built: tools/dev/build.sh release cairn budget_counters")


def main():
    suite = Suite(sys.argv[1:])
    need_library()
    with tempfile.TemporaryDirectory(prefix="cairn-budgets-") as folder:
        for meter in Memory(folder, LIBRARY), Calls(folder), Instructions(folder, LIBRARY):
            for is_https in False, True:
                suite.measure(meter, Clock(folder, LIBRARY), is_https)
    suite.finish()


if __name__ == "__main__":
    main()
