"""The rows of bench_peers.py: what each measures, its targets, and the steps that make up its floor."""
import dataclasses
from collections.abc import Callable
from functools import partial
from typing import NamedTuple

import peers_apps
from peers import Peer
from peers_loads import GIB, KIB, MIB, Load, Sample, Settings

Steps = dict[str, float]  # for each step of tests/bench/floor.c, the bytes that pass through it for each byte of an object


class Unit(NamedTuple):
    rate: str
    rate_scale: float
    cpu: str
    cpu_scale: float


class Target(NamedTuple):
    """As multiples of MinIO's figures."""
    rate: float
    cpu: float


BYTES = Unit("MiB/s", 1 / MIB, "s/GiB", GIB)
REQUESTS = Unit("requests/s", 1, "µs/request", 1e6)
KEYS = Unit("keys/s", 1, "µs/key", 1e6)
QUERIES = Unit("queries/s", 1, "ms/query", 1e3)


@dataclasses.dataclass(frozen=True)
class Row:
    name: str
    measure: Callable[[Peer, Settings], Sample]
    floor: Steps | None = None
    target: Target | None = None
    unit: Unit = BYTES
    needs_parity: bool = False


@dataclasses.dataclass(frozen=True)
class Group:
    """Rows that run in this order on one start of a server."""
    title: str
    rows: list[Row]
    is_https: bool = False
    is_cluster: bool = False


def plus(*parts: Steps) -> Steps:
    return {step: sum(other.get(step, 0) for other in parts) for part in parts for step in part}


def put_steps(streams: int, *hashes: str) -> Steps:
    """Every PUT needs MD5 for its ETag. The floor assumes that all connections fill the hashes' lanes all the time."""
    return {"receive": 1, **{f"{streams}-stream {name}": 1 for name in ("MD5", *hashes)}, "erasure code": 1, "CRC": STORED,
            "disk write": STORED}


def inner_hop(share: float) -> Steps:
    return {"send": share, "receive": share, "cluster cipher": 2 * share}


STORED = 6 / 4
GET: Steps = {"cached read": 1, "CRC": 1, "send": 1}
HTTPS: Steps = {"HTTPS cipher": 1}
DECODE: Steps = {"erasure code": 4 / 6}  # as much work as two parity cells, but only four of six lost cells hold data

SMALL = Load(4 * KIB, 16, 1001, "payload")
LARGE, LARGE_SIGNED, LARGE_WARP = Load(10 * MIB, 8, 24), Load(10 * MIB, 8, 24, "payload"), Load(10 * MIB, 4, 16)
SINGLE = Load(256 * MIB, 1, 1)

GET_HTTPS = Row("GET 10 MiB, HTTPS", LARGE.get, plus(GET, HTTPS), Target(1.5, 0.5))
PUT_HTTPS = Row("PUT 10 MiB, HTTPS", LARGE.put, plus(put_steps(8), HTTPS), Target(2, 0.5))
GET_HTTP = Row("GET 10 MiB, HTTP", LARGE.get, GET, Target(1.5, 0.45))
PUT_HTTP = Row("PUT 10 MiB, HTTP", LARGE.put, put_steps(8), Target(2, 0.4))
PUT_SINGLE = Row("One PUT of 256 MiB", SINGLE.put, put_steps(1), Target(1.5, 0.8))
GET_CLUSTER = Row("Cluster: GET 10 MiB", LARGE.get, plus(GET, inner_hop(1)), Target(1.5, 0.6))
PUT_CLUSTER = Row("Cluster: PUT 10 MiB", LARGE.put, plus(put_steps(8), inner_hop(STORED)), Target(2, 0.55))
GET_ENCRYPTED = Row("GET 10 MiB, encrypted", LARGE.get_encrypted, plus(GET, {"object cipher": 1}))

APPLICATIONS = Group("Applications", is_https=True, rows=[
    Row("aws s3 cp, upload of 2 GiB", peers_apps.aws_upload),
    Row("aws s3 cp, download of 2 GiB", peers_apps.aws_download),
    Row("restic backup", peers_apps.restic_backup),
    Row("restic restore", peers_apps.restic_restore),
    Row("DuckDB over Parquet", peers_apps.duckdb_queries, unit=QUERIES)])
GROUPS = [
    Group("Large objects", [GET_HTTPS, PUT_HTTPS], is_https=True),
    Group("Large objects", [
        GET_HTTP,
        GET_ENCRYPTED,
        Row("GET in sequential ranges of 1 MiB", partial(LARGE.get, range_bytes=MIB), GET),
        PUT_HTTP,
        Row("PUT 10 MiB, HTTP, signed body", LARGE_SIGNED.put, put_steps(8, "SHA-256"), PUT_HTTP.target),
        PUT_SINGLE,
        Row("GET 10 MiB, two disks lost", LARGE.get_degraded, plus(GET, DECODE), needs_parity=True)]),
    Group("Large objects", [GET_CLUSTER, PUT_CLUSTER], is_cluster=True),
    Group("Small objects", [
        Row("GET 4 KiB", SMALL.get, unit=REQUESTS),
        Row("List pages of 1,000 keys", SMALL.list_keys, unit=KEYS),
        Row("PUT 4 KiB", SMALL.put, unit=REQUESTS)]),
    APPLICATIONS,
]
SYNCS = Group("Servers", [Row("Syncs for a PUT of 4 KiB", SMALL.count_syncs), Row("Syncs for a PUT of 10 MiB", LARGE.count_syncs)])


def warp_row(row: Row, operation: str, floor: Steps | None = None, load: Load = LARGE_WARP) -> Row:
    return Row(f"{row.name} (warp)", partial(load.with_warp, operation), floor or row.floor, row.target)


# warp signs bodies over HTTP, and not over HTTPS.
WARP_GROUPS = [
    Group("With warp", [warp_row(GET_HTTPS, "get"), warp_row(PUT_HTTPS, "put", plus(put_steps(4), HTTPS))], is_https=True),
    Group("With warp", [warp_row(GET_HTTP, "get"), warp_row(PUT_HTTP, "put", put_steps(4, "SHA-256")),
                        warp_row(PUT_SINGLE, "put", put_steps(1, "SHA-256"), SINGLE)]),
    Group("With warp", [warp_row(GET_CLUSTER, "get"), warp_row(PUT_CLUSTER, "put", plus(put_steps(4, "SHA-256"), inner_hop(STORED)))],
          is_cluster=True),
]
