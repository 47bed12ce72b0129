"""Machines that are far apart. Their rates are measured by `make bench-peers`."""
import contextlib
import re
import resource
import socket
import time
from pathlib import Path

from tests.harness.s3http import EMPTY
from tests.machines.client import BUCKET, MIB, Client, Shape
from tests.machines.cluster import ADMIN_PORT
from tests.machines.distance import apart
from tests.machines.supervised import children_of, stopped_machines
from tests.machines.survival import assert_readable, store

LARGE = Shape("large", 32 * MIB)
BASE_MEMORY_BYTES = 150 * MIB  # of a gateway with 2,000 connections, besides its budget


@contextlib.contextmanager
def _distant_cluster():
    with stopped_machines("2,2,2") as cluster, apart(cluster.machines, 30):
        cluster.start_all()
        cluster.await_complete()
        cluster.make_bucket()
        yield cluster, store(cluster.machines[:1], [LARGE])


def _metric(machine, name):
    text = Client(machine, ADMIN_PORT).request("GET", "/metrics").body.decode()
    return max(float(value) for value in re.findall(rf"^{name}(?:{{.*}})? (\S+)$", text, re.MULTILINE))


def _download_and_stall(machine, key, taken_bytes):
    client = Client(machine)
    connection = socket.socket()
    if taken_bytes == 0:
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    connection.connect((machine.network.client_address, client.port))
    path = f"/{BUCKET}/{key}"
    connection.sendall(client.head("GET", path, client.sign("GET", path, "", {}, EMPTY)))
    while taken_bytes > 0:
        piece = connection.recv(MIB)
        assert piece, "the download has ended early"
        taken_bytes -= len(piece)
    return connection


def thousands_of_stalled_downloads_stay_within_the_budget():
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with _distant_cluster() as (cluster, writes), contextlib.ExitStack() as connections:
        machine = cluster.machines[0]
        for taken_bytes in [12 * MIB] * 12 + [0] * 2000:  # the first ones grow their windows
            connections.enter_context(_download_and_stall(machine, writes[0].key, taken_bytes))
        budget_bytes, used = _metric(machine, "cairn_download_budget_bytes"), []
        for _ in range(20):
            used.append(_metric(machine, "cairn_download_budget_used_bytes"))
            time.sleep(0.25)
        assert budget_bytes * 0.8 <= max(used) <= budget_bytes, f"of {budget_bytes} bytes, the downloads held {used}"
        status = Path(f"/proc/{children_of(machine)['gateway']}/status").read_text()
        peak_bytes = int(re.search(r"VmHWM:\s*(\d+)", status)[1]) * 1024
        assert peak_bytes <= budget_bytes * 1.5 + BASE_MEMORY_BYTES, f"the gateway grew to {peak_bytes // MIB} MiB"
        connections.close()
        assert_readable([machine], writes)


CASES = [thousands_of_stalled_downloads_stay_within_the_budget]
