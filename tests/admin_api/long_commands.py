#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Admin commands whose work grows with the data run beside the admin thread, and stop when their caller leaves.

Nothing here measures time. The servers record how each command ended, and how much metadata it read on the admin thread.
"""
import contextlib
import json
import os
import re
import socket
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from tests.admin_api import route_walk
from tests.admin_api.route_walk import POLICY, PREFIX, Api
from tests.console.console_client import Console
from tests.harness.counter import equal, true
from tests.harness.large_object import many_references
from tests.harness.paths import ROOT
from tests.harness.preload import slow_disk
from tests.harness.s3http import S3
from tests.harness.waiting import until
from tests.recovery.stores import ACCESS, SECRET, Cluster, Single, ok, run_cases
from tests.runner.admin_responses import VARIABLE

MIB = 1 << 20
ADMIN_THREAD_BYTES_MAX = 16 << 10  # less than the tables that `enlarge` fills

# They need a cluster, another site, a restore or a lost disk. None of them reads a table of buckets, objects or identities.
UNMEASURED = """
    GET:ca POST:ca/rotate GET:machines GET:machines/ok-to-stop POST:machines/remove POST:machines/replace GET:nodes POST:nodes/state
    GET:zones POST:zones GET:zones/ok-to-stop
    POST:disks/add POST:disks/replace POST:disks/state POST:durability/rule POST:tokens GET:storage/nodes POST:storage/nodes/state
    POST:storage/tokens POST:master-key/deal POST:master-key/split POST:recovery/check POST:site/remove GET:metadata
    POST:metadata/promote POST:metadata/remove GET:metadata/salvage POST:metadata/salvage POST:metadata/backup-destinations/forget
    GET:metadata/checkpoint GET:metadata/checkpoint/bytes GET:metadata/checkpoint/files GET:metadata/checkpoint/piece
""".split()


def link(address):
    host, port = address.split(":")
    return S3(host, int(port), ACCESS, SECRET)


def api_of(server):
    return Api(int(server.admin.split(":")[1]), link(server.endpoint()))


def records(folder):
    return [json.loads(text) for file in folder.iterdir() if (text := file.read_text())]


def new_folder(world, name):
    (folder := world.folder / name).mkdir()
    return folder


def enlarge(server, api):
    """Beyond 1,000 buckets, the status takes what it says about all of them from a background reading."""
    def bucket_add(number):
        with contextlib.closing(link(server.endpoint())) as s3:
            s3.make_bucket(f"bucket-{number}")

    def others_add(number):
        name = f"spare-{number}-" + "x" * 40
        with contextlib.closing(link(server.endpoint())) as s3, contextlib.closing(link(server.admin)) as admin:
            ok(s3.put("photos", name, b"x"))
            for route, body in (("policies", {"name": name, "policy": POLICY}), ("users", {"name": name}), ("groups", {"name": name}),
                                ("roles", {"name": name, "trust_user": name}), ("kms/keys", {"alias": name}),
                                ("quotas", {"scope": "bucket", "name": f"bucket-{number}", "max_objects": 9}),
                                ("changes", {"bucket": f"bucket-{number}", "reader": name})):
                ok(admin.request("POST", PREFIX + route, body=json.dumps(body).encode()))

    with ThreadPoolExecutor(8) as pool:
        list(pool.map(bucket_add, range(1010)))
        list(pool.map(others_add, range(300)))
    until("the buckets are read in the background", lambda: api.get("status")["bucket_report_age_seconds"] is not None)


def no_route_reads_a_large_store_on_the_admin_thread(world):
    folder = new_folder(world, "records")
    server = Single(world, "large", 3, "--medium", "hdd", "--audit-file", world.folder / "audit.json").up(env={VARIABLE: str(folder)})
    remote = Single(world, "remote", 1).up()
    api, far = api_of(server), api_of(remote)
    api.fill("photos")
    enlarge(server, api)
    for file in folder.iterdir():
        file.unlink()
    for walk in (route_walk.buckets, route_walk.jobs_and_usage, route_walk.identities, route_walk.imported_users, route_walk.providers,
                 route_walk.kms, route_walk.events, route_walk.reports):
        walk(api)
    api.post("remotes", name="far", accounts=["root"],
             settings={"url": f"http://{remote.endpoint()}", "access-key": ACCESS, "secret-key": SECRET})
    route_walk.migrations(api, far)
    route_walk.remotes(api, far)
    api.post("classes", name="STANDARD", medium="hdd")
    equal({api.get("buckets/show", name=f"bucket-{number}")["medium"] for number in (0, 999)}, {"hdd"}, "the first and the last bucket")
    api.post("compat", compat="minio-exact")
    for call in ("list-users", "groups", "list-canned-policies", "export-iam"):
        ok(api.s3.request("GET", f"/minio/admin/v3/{call}"))

    read = [(f"{record['method']}:{record['path'].removeprefix(PREFIX)}", record["admin_thread_bytes"]) for record in records(folder)]
    equal(sorted({route for route, size in read if size >= ADMIN_THREAD_BYTES_MAX}), [], "routes that need .work in admin_routes.def")
    rows = re.findall(rf'^ROUTE\("(\w+)", "{PREFIX}([^"]+)"([^)]*)\)', (ROOT / "server/admin/admin_routes.def").read_text(), re.M)
    short = {f"{method}:{path}" for method, path, rest in rows if ".work" not in rest}
    equal(sorted(short - {route for route, _ in read}), sorted(UNMEASURED), "routes on the admin thread that this case does not call")


def reads_overlap_every_change(world):
    """It is meant for the sanitizers (tests/sanitized.py), and by itself shows only that the server survives."""
    server, remote = Single(world, "busy", 3).up(), Single(world, "remote", 1).up()
    api, far = api_of(server), api_of(remote)
    api.fill("photos")
    table = (ROOT / "server/admin/admin_routes.def").read_text()
    routes = re.findall(rf'^ROUTE\("GET", "({PREFIX}[^"]+)".*WORK_LONG_READ', table, re.M) + [PREFIX + "status", "/metrics"]
    has_ended = threading.Event()

    def read_all():
        answered = set()
        with contextlib.closing(link(server.admin)) as admin:
            while not has_ended.is_set():
                answered |= {route for route in routes for query in ("", "name=photos&bucket=photos")
                             if admin.request("GET", route, query).status == 200}
        return answered

    with ThreadPoolExecutor(3) as pool:
        readers = [pool.submit(read_all) for _ in range(3)]
        try:
            for walk in (route_walk.buckets, route_walk.jobs_and_usage, route_walk.identities, route_walk.kms, route_walk.events):
                walk(api)
            api.post("remotes", name="far", accounts=["root"],
                     settings={"url": f"http://{remote.endpoint()}", "access-key": ACCESS, "secret-key": SECRET})
            route_walk.migrations(api, far)
            route_walk.remotes(api, far)
        finally:
            has_ended.set()
    true(all(len(reader.result()) > len(routes) / 2 for reader in readers), "most routes have answered each reader")


def slow_object(store, switch, folder):
    """Its verification takes minutes."""
    s3 = link(store.endpoint())
    s3.make_bucket("bucket")
    s3.multipart_put("bucket", "large", [os.urandom(5 * MIB)] * 12)
    switch.write_text(f"400 {folder}")
    until("the disk is slow", Path(f"{switch}.seen").exists)


def call_begin(address, target, keys, prefix=""):
    """Returns the socket, from which no answer has been read."""
    request = AWSRequest("GET", f"http://{'console.invalid' if prefix else address}{target}")
    S3SigV4Auth(keys, "s3", "us-east-1").add_auth(request)
    headers = "".join(f"{name}: {value}\r\n" for name, value in {"Host": address, **dict(request.headers)}.items())
    host, port = address.split(":")
    connection = socket.create_connection((host, int(port)))
    connection.sendall(f"GET {prefix}{target} HTTP/1.1\r\n{headers}\r\n".encode())
    return connection


def has_answer(connection):
    with contextlib.suppress(BlockingIOError):
        return bool(connection.recv(1, socket.MSG_DONTWAIT | socket.MSG_PEEK))
    return False


def explain_statuses(folder):
    return [record["status"] for record in records(folder) if record["path"] == PREFIX + "explain"]


def check_explain_is_abandoned(store, folder, address, keys=None, prefix=""):
    for file in folder.iterdir():
        file.unlink()
    with call_begin(address, PREFIX + "explain?bucket=bucket&key=large", keys or Credentials(ACCESS, SECRET), prefix) as connection:
        for words in (["status"], ["user", "list"], ["user", "create", "ann"], ["user", "delete", "ann"], ["disk", "list"]):
            store.ask(*words)
        equal((has_answer(connection), explain_statuses(folder)), (False, []), "the verification, after other commands have answered")
    equal(until("the verification ends", lambda: explain_statuses(folder)), [503], "how it has ended")


def explain_runs_beside_others_and_stops(world):
    folder, switch = new_folder(world, "records"), world.folder / "slow"
    server = Single(world, "one", 3).up(env={VARIABLE: str(folder), **slow_disk(world.folder, switch)})
    slow_object(server, switch, server.disks[0] / "segments")
    check_explain_is_abandoned(server, folder, server.admin)
    with call_begin(server.admin, PREFIX + "explain?bucket=bucket&key=large", Credentials(ACCESS, SECRET)):
        server.ask("status")
        server.child.terminate()
        equal(server.child.wait(), 0, "a stop during a verification")


def the_leader_learns_that_the_caller_has_left(world):
    folder, switch = new_folder(world, "records"), world.folder / "slow"
    world.env[VARIABLE] = str(folder)
    cluster = Cluster(world, voters=2)
    cluster.nodes[0].kill().start(env=slow_disk(world.folder, switch)).ready()
    cluster.settle()
    slow_object(cluster, switch, cluster.nodes[0].disks[0] / "segments")
    follower = next(voter for voter in cluster.voters if voter is not cluster.leader())
    check_explain_is_abandoned(cluster, folder, follower.admin)
    gateway = cluster.gateways[0]
    session = Console(f"http://{gateway.admin}/", {"access_key": ACCESS, "secret_key": SECRET}).session()
    check_explain_is_abandoned(cluster, folder, gateway.admin, session.credentials(), "/api/admin?")


def bytes_read(server):
    return int(re.findall(r"rchar: (\d+)", Path(f"/proc/{server.child.pid}/io").read_text())[0])


def explain_has_pages_and_verifies_each_extent_once(world):
    server = Single(world, "one", 3).up()
    api = api_of(server)
    api.s3.make_bucket("bucket")
    count = 1100  # more than a page of the command
    many_references(api.s3, "bucket", "large", os.urandom(6 * MIB), count)
    before = bytes_read(server)
    whole = json.loads(ok(api.link.request("GET", PREFIX + "explain", "bucket=bucket&key=large")).body)
    true(6 * MIB < bytes_read(server) - before < 4 * 6 * MIB, f"bytes read: {bytes_read(server) - before}")
    equal((len(whole["extents"]), "next_offset" in whole), (count, False), "the answer without a limit")
    equal({shard["state"] for extent in whole["extents"] for shard in extent["shards"]}, {"ok"}, "the shards")

    first = api.get("explain", bucket="bucket", key="large", limit=7)
    second = api.get("explain", bucket="bucket", key="large", limit=7, offset=first["next_offset"])
    equal(first["extents"] + second["extents"], whole["extents"][:14], "two pages")
    equal(server.ask("explain", "bucket", "large"), whole, "the pages as the command joins them")
    equal(api.get("explain", bucket="bucket", key="large", limit=7, offset=whole["size"] + 1)["extents"], [], "beyond the end")
    for query in ("limit=-1", "limit=", "offset=1x", "offset=" + "9" * 30):
        equal(api.link.request("GET", PREFIX + "explain", f"bucket=bucket&key=large&{query}").status, 400, query)


if __name__ == "__main__":
    run_cases("long_commands", [no_route_reads_a_large_store_on_the_admin_thread, explain_runs_beside_others_and_stops,
                                the_leader_learns_that_the_caller_has_left, explain_has_pages_and_verifies_each_extent_once,
                                reads_overlap_every_change])
