#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""What PUTs and GETs cost all processes of a cluster together, in copies, checksums, system calls and bytes through sockets.

    pytest --suite=cluster_budgets

How many reads a socket takes is the scheduler's choice, so these are bounds of the design, not measured figures with a margin.
"""
import os
import re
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
from tests.harness.waiting import until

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
SHARED_WIRE = 1 / 32  # bytes through the gateway's sockets to local nodes, for each of the object: only messages
SMALL_BYTES, SMALL_COUNT = 4096, 400
PACKED_WIRE_BYTES = 7 << 10  # between the gateway and all other processes, for a GET of one such object
KERNEL = tuple(map(int, re.findall(r"\d+", os.uname().release)[:2]))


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


def trace(meter, cluster, send, times):
    if not shutil.which(meter.needs):
        raise Skip(f"{meter.needs} is not installed")
    return meter.each(cluster.gateway_pids()[0], send, times)


def calls(meter, cluster, s3, verb):
    found = min(sum(count for (_, who), count in counts.items() if who.startswith("rpc-nodes"))
                for counts in trace(meter, cluster, sender(s3, verb), 3)) / (MIB * WIRE[verb])
    print(f"{verb}: {found:.1f} calls for each MiB")
    true(0 < found <= CALLS_A_MIB, f"{found:.1f} calls for each MiB")


def shared(meter: Calls, cluster: Roles, s3: S3, method: str) -> None:
    """The first call on a new connection is copied, so the best of three counts."""
    if method == "PUT" and KERNEL < (6, 1):
        raise Skip("uploads use shared memory from Linux 6.1")
    found = []
    for _ in range(3):
        trace(meter, cluster, sender(s3, method), 1)
        found.append(meter.socket_bytes() / len(BODY) - 1)  # less the client's own
    print(f"{method}: {min(found):.3f} bytes through sockets for each")
    true(0 < min(found) <= SHARED_WIRE, f"{min(found):.3f} bytes through sockets for each")


def packed_get(meter: Calls, cluster: Roles, s3: S3) -> None:
    bodies = {f"small/{number:04}": os.urandom(SMALL_BYTES) for number in range(SMALL_COUNT)}
    for key, body in bodies.items():
        equal(s3.put("budgets", key, body).status, 200, "PUT")
    keys = list(bodies)[:SMALL_COUNT // 4]
    until("the objects are packed", lambda: cluster.ask("explain", "budgets", keys[-1]).get("extents"))

    def reads_without_a_hedge() -> bool:
        """A node that gets no processor causes one, which fetches four whole cells."""
        hedge_count = cluster.metric("cairn_reads_hedged_total")
        trace(meter, cluster, lambda: true(all(s3.get("budgets", key).body == bodies[key] for key in keys), "GET"), 1)
        return cluster.metric("cairn_reads_hedged_total") == hedge_count
    until("no read is hedged", reads_without_a_hedge)
    found = meter.socket_bytes() / len(keys) - SMALL_BYTES  # less the client's body; its headers are counted
    print(f"packed GET: {found:.0f} bytes through sockets")
    true(SMALL_BYTES < found <= PACKED_WIRE_BYTES, f"{found:.0f} bytes through sockets")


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
            if local_sockets == "off":
                counter.case(f"packed GET over {transport}: bytes", packed_get, Calls(folder), cluster, s3)
            for method in ("PUT", "GET") if local_sockets == "on" else ():
                counter.case(f"{method} over {transport}: shared memory", shared, Calls(folder), cluster, s3, method)


def main():
    counter = Counter("cluster budgets")
    need_library()
    run_cases(counter, "TLS", "off", RESTS)
    run_cases(counter, "Unix sockets", "on", LOCAL_RESTS)
    counter.finish()


if __name__ == "__main__":
    main()
