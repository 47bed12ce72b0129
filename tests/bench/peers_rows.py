"""The rows of bench_peers.py: what each measures, its targets, and the steps that make up its floor."""
import dataclasses
from collections.abc import Callable
from functools import partial
from typing import NamedTuple

from tests.bench import peers_apps
from tests.bench.peers import Feature, Peer
from tests.bench.peers_hardware import Devices, Machines, replace_machine
from tests.bench.peers_loads import GIB, KIB, MIB, Load, Sample, Settings

Steps = dict[str, float]  # for each step of tests/bench/floor.c, the bytes that pass through it for each byte of an object


class Unit(NamedTuple):
    rate: str
    rate_scale: float
    cpu: str
    cpu_scale: float


class Target(NamedTuple):
    """As multiples of MinIO's figures."""
    rate: float | None = None
    cpu: float | None = None


class Quotient(NamedTuple):
    """A further figure of a row: one field of its samples divided by another."""
    label: str
    upper: str
    lower: str
    at_least: float | None = None
    at_most: float | None = None
    is_relative: bool = False  # the bound is a multiple of MinIO's figure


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
    needs: Feature | None = None
    quotients: tuple[Quotient, ...] = ()


@dataclasses.dataclass(frozen=True)
class Group:
    """Rows that run in this order on one start of a server."""
    title: str
    rows: list[Row]
    is_https: bool = False
    setup: str = "server"  # see Peer
    hardware: Machines | Devices | None = None


def plus(*parts: Steps) -> Steps:
    return {step: sum(other.get(step, 0) for other in parts) for part in parts for step in part}


def put_steps(streams: int, *hashes: str) -> Steps:
    """Every PUT needs MD5 for its ETag. The floor assumes that all connections fill the hashes' lanes all the time."""
    return {"receive": 1, **{f"{streams}-stream {name}": 1 for name in ("MD5", *hashes)}, "erasure code": 1, "CRC": STORED,
            "disk write": STORED}


def inner_hop(share: float) -> Steps:
    """The cluster's processes share a machine, so nothing between them is encrypted."""
    return {"send": share, "receive": share}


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
PUT_HTTP = Row("PUT 10 MiB, HTTP", LARGE.put, put_steps(8), Target(2, 0.45))
PUT_SINGLE = Row("One PUT of 256 MiB", SINGLE.put, put_steps(1), Target(1.5, 0.8))
GET_CLUSTER = Row("Cluster: GET 10 MiB", LARGE.get, plus(GET, inner_hop(1)), Target(1.5, 0.6))
PUT_CLUSTER = Row("Cluster: PUT 10 MiB", LARGE.put, plus(put_steps(8), inner_hop(STORED)), Target(2, 0.55))
GET_ENCRYPTED = Row("GET 10 MiB, encrypted", LARGE.get_encrypted, plus(GET, {"object cipher": 1}), needs=Feature.SSE_S3)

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
        Row("GET 10 MiB, two disks lost", LARGE.get_degraded, plus(GET, DECODE), needs=Feature.PARITY)]),
    Group("Large objects", [GET_CLUSTER, PUT_CLUSTER], setup="cluster"),
    Group("Small objects", [
        Row("GET 4 KiB", SMALL.get, unit=REQUESTS),
        Row("List pages of 1,000 keys", SMALL.list_keys, unit=KEYS),
        Row("PUT 4 KiB", SMALL.put, unit=REQUESTS)]),
    Group("Medium objects", [
        Row("PUT 128 KiB", Load(128 * KIB, 16, 0).put, target=Target(4), unit=REQUESTS),
        Row("PUT 1 MiB", Load(MIB, 16, 0).put, target=Target(3))]),
    APPLICATIONS,
]

FLUSHES = Quotient("device flushes per PUT", "flushes", "requests", is_relative=True)
WRITTEN = Quotient("bytes written per byte", "device_written", "bytes")
READ = Quotient("bytes read per byte", "device_read", "bytes")
LINK_BYTES = Quotient("bytes between machines per byte", "link_bytes", "bytes")
SHARE = Quotient("share of the hardware's rate", "least_seconds", "seconds")


def once_row(name: str, operation: str, load: Load, target: Target | None, *quotients: Quotient) -> Row:
    return Row(name, partial(load.once, operation), target=target, unit=BYTES if load.size >= MIB else REQUESTS, quotients=quotients)


def flush_rows(medium: str, flushes_max: float) -> list[Row]:
    return [once_row(f"XFS on {medium}: PUT {size}", "put", load, None, FLUSHES._replace(at_most=flushes_max), WRITTEN)
            for size, load in (("512 KiB", Load(512 * KIB, 8, 600)), ("4 MiB", Load(4 * MIB, 8, 120)))]


def hard_disk_rows(size: str, load: Load) -> list[Row]:
    return [once_row(f"Hard disks: PUT {size}", "put", load, Target(2), SHARE._replace(at_least=0.8), WRITTEN),
            once_row(f"Hard disks: cold GET {size}", "get", load, Target(2), SHARE._replace(at_least=0.8), READ)]


REPAIR = Group("Repair", setup="repair", rows=[
    Row("Replacing one machine of three", replace_machine, quotients=(LINK_BYTES._replace(at_most=2.1),))])
FAR_LOAD, LINK_LOAD = Load(256 * MIB, 1, 2), Load(16 * MIB, 4, 16)
THREE_MACHINES = "Three machines"  # the only hardware on which all servers are measured
THREE_SMALL, THREE_LARGE = Load(4 * KIB, 12, 1500, "payload"), Load(10 * MIB, 3, 8, "payload")  # at each machine
HARDWARE_GROUPS = [
    Group(THREE_MACHINES, setup="machines", hardware=Machines(3), rows=[
        Row("Three machines: GET 4 KiB", THREE_SMALL.get, target=Target(12), unit=REQUESTS, quotients=(
            Quotient("bytes between machines per GET", "link_bytes", "requests", at_most=7 * KIB),)),
        Row("Three machines: GET 10 MiB", THREE_LARGE.get, target=Target(1.3, 0.7), quotients=(LINK_BYTES,)),
        Row("Three machines: PUT 128 KiB", Load(128 * KIB, 6, 0, "payload").put, target=Target(4), unit=REQUESTS),
        Row("Three machines: PUT 1 MiB", Load(MIB, 3, 0, "payload").put, target=Target(2.5)),
        Row("Three machines: PUT 10 MiB", THREE_LARGE.put),
        Row("Three machines: PUT 4 KiB", THREE_SMALL.put_long, target=Target(12), unit=REQUESTS, quotients=(
            Quotient("share packed when the load ends", "packed", "requests", at_least=0.9),
            Quotient("µs of the leader's `meta` thread per PUT", "meta_us", "requests")))]),
    Group(THREE_MACHINES, setup="machines", hardware=Machines(3), is_https=True, rows=[
        Row("Three machines: GET 10 MiB, HTTPS", THREE_LARGE.get, target=Target(2))]),
    Group("Machines", setup="machines", hardware=Machines(3, round_trip_ms=30), rows=[
        once_row("30 ms apart: one PUT", "put", FAR_LOAD, Target(1.5)),
        once_row("30 ms apart: one GET", "get", FAR_LOAD, Target(1.2))]),
    Group("Machines", setup="machines", hardware=Machines(4, mbit=200), rows=[
        once_row("Four at 200 Mbit/s: PUT", "put", LINK_LOAD, None, SHARE._replace(at_least=0.9), LINK_BYTES),
        once_row("Four at 200 Mbit/s: GET", "get", LINK_LOAD, None, SHARE._replace(at_least=0.9), LINK_BYTES)]),
    Group("Machines", setup="machines", hardware=Machines(3, mbit=200), rows=[
        once_row("Three at 200 Mbit/s: GET", "get", LINK_LOAD, None, SHARE, LINK_BYTES._replace(at_most=0.52))]),  # with packet headers
    Group("Disks", setup="devices", hardware=Devices("ssd"), rows=flush_rows("flash", 0.7)),
    Group("Disks", setup="devices", hardware=Devices("hdd"), rows=flush_rows("hard disks", 0.6)),
    Group("Disks", setup="devices", hardware=Devices("hdd", mib_per_second=100, seek_ms=12), rows=[
        *hard_disk_rows("128 KiB", Load(128 * KIB, 8, 200)), *hard_disk_rows("512 KiB", Load(512 * KIB, 8, 160)),
        *hard_disk_rows("4 MiB", Load(4 * MIB, 8, 80)), *hard_disk_rows("64 MiB", Load(64 * MIB, 8, 16))]),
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
          setup="cluster"),
]
