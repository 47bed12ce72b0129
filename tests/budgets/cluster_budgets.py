#!/usr/bin/env -S PYTHONPATH=. /usr/bin/python3 -B
"""What a large PUT and GET cost all processes of a cluster together, in copies, checksums and calls to the system.

    pytest --suite=cluster_budgets

How many reads a socket takes is the scheduler's choice, so these are bounds of the design, not measured figures with a margin.
"""
import os
import shutil
import sys
import tempfile
from pathlib import Path

from tests.budgets.meters import Calls, Memory, threads
from tests.budgets.run_budgets import LIBRARY, need_library
from tests.harness.counter import Counter, Skip, equal, true
from tests.harness.page_cache import need_reads_from_memory
from tests.harness.roles_store import Roles
from tests.harness.s3http import S3

PROGRAM = os.path.join(os.path.dirname(LIBRARY), "cairn_counted")
MIB = 32
BODY = os.urandom(MIB << 20)
WIRE = {"PUT": 1.5, "GET": 1, "ranges": 1}  # bytes between gateway and storage nodes for each of the object, at 4+2
INTO_CELLS = {"PUT": 1, "GET": 0, "ranges": 0}  # copies
RESTS = 1 / 3  # of the bytes on the wire: a read of 64 KiB or more may end in a record of 16 KiB, which is moved to the front
LOCAL_RESTS = 1 / 16  # on a Unix socket: the first 8 KiB of each payload, and its end
CALLS_A_MIB = 32  # of the gateway's loops to the nodes, for each on the wire; one for each record would be 64
RANGE_BYTES = 4 << 20
CHECKS_MAX = 1.5  # of each byte of a GET, with room for hedged reads; a check at the node too would make it 2


def read_ranges(s3: S3) -> None:
    """They are sequential, so they cause prefetches."""
    for first in range(0, len(BODY), RANGE_BYTES):
        end = first + RANGE_BYTES
        true(s3.get("budgets", "k", {"range": f"bytes={first}-{end - 1}"}).body == BODY[first:end], "a range")


def sender(s3, verb):
    if verb == "ranges":
        return lambda: read_ranges(s3)
    if verb == "PUT":
        return lambda: equal(s3.put("budgets", "k", BODY).status, 200, "PUT")
    return lambda: true(s3.get("budgets", "k").body == BODY, "GET")


def copies(memory, cluster, s3, verb, rests):
    names = {thread: name for process in cluster.shown["processes"] for thread, name in threads(process["pid"]).items()}
    found = []
    for _ in range(3):
        before = memory.read(names)
        sender(s3, verb)()
        found.append(sum(count for (what, _), count in (memory.read(names) - before).items() if what == "copied") / len(BODY))
    print(f"{verb}: each byte is copied {min(found):.2f} times")
    true(min(found) <= INTO_CELLS[verb] + rests * WIRE[verb], f"each byte is copied {min(found):.2f} times")


def calls(meter, cluster, s3, verb):
    if not shutil.which(meter.needs):
        raise Skip(f"{meter.needs} is not installed")
    gateway = next(process["pid"] for process in cluster.shown["processes"] if process["role"] == "gateway")
    found = min(sum(count for (_, who), count in counts.items() if who.startswith("rpc-nodes"))
                for counts in meter.each(gateway, sender(s3, verb), 3)) / (MIB * WIRE[verb])
    print(f"{verb}: {found:.1f} calls for each MiB")
    true(0 < found <= CALLS_A_MIB, f"{found:.1f} calls for each MiB")


def checks(crc_file: Path, s3: S3) -> None:
    need_reads_from_memory(crc_file)
    found = []
    for _ in range(3):
        before = int.from_bytes(crc_file.read_bytes(), sys.byteorder)
        sender(s3, "GET")()
        found.append((int.from_bytes(crc_file.read_bytes(), sys.byteorder) - before) / len(BODY))
    print(f"GET: each byte is checked {min(found):.2f} times")
    true(1 <= min(found) <= CHECKS_MAX, f"each byte is checked {min(found):.2f} times")


def run_cases(counter, transport, local_sockets, rests):
    with tempfile.TemporaryDirectory(prefix="cairn-budgets-") as folder:
        memory = Memory(folder, LIBRARY)
        crc_file = Path(folder, "crc")
        crc_file.write_bytes(bytes(8))
        environment = memory.server["env"] | {"CAIRN_CRC_COUNTER": str(crc_file), "CAIRN_LOCAL_SOCKETS": local_sockets}
        with Roles(gateways=1, program=PROGRAM, env=environment) as cluster:
            s3 = cluster.s3()
            equal(s3.make_bucket("budgets").status, 200, "make bucket")
            for verb in WIRE:
                counter.case(f"{verb} over {transport}: copies", copies, memory, cluster, s3, verb, rests)
                counter.case(f"{verb} over {transport}: calls", calls, Calls(folder), cluster, s3, verb)
            counter.case(f"GET over {transport}: checksums", checks, crc_file, s3)


def main():
    counter = Counter("cluster budgets")
    need_library()
    run_cases(counter, "TLS", "off", RESTS)
    run_cases(counter, "Unix sockets", "on", LOCAL_RESTS)
    counter.finish()


if __name__ == "__main__":
    main()
