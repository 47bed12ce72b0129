#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Traffic, traces and audit records of the whole store.

    tests/console/live.py [CASE...]
"""
import gzip
import http.client
import json
import os
import random
import signal
import socket
from pathlib import Path

from tests.cluster.cluster_world import BINARY, with_cluster
from tests.console.api_world import Admin, run_cases
from tests.harness.any_store import any_store
from tests.harness.process import freeze
from tests.tenants.tenant_world import allow, equal, has, policy, until, user


def totals(admin, names=("requests", "client_errors", "received_bytes")):
    traffic = admin.call("traffic", seconds=900)
    return [sum(point[name] for point in traffic["points"]) * traffic["step_seconds"] for name in names]


def keys_of(pages):
    return [record["key"] for page in pages for record in page["records"]]


def views_check(admin, gateways):
    gateways[0].make_bucket("shop")
    cursor = admin.call("trace/all")["cursor"]
    for n in range(6):
        equal(gateways[n % len(gateways)].put("shop", f"k{n}", bytes(100)).status, 200, "PUT")
    gateways[0].get("shop", "missing")
    trace = admin.call("trace/all", after=cursor, status="2xx")
    keys = [f"k{n}" for n in range(6)]
    equal(sorted(line["key"] for line in trace["lines"]), keys, "traced keys")
    equal((len({line["node"] for line in trace["lines"]}), trace["silent"]), (len(gateways), []), "gateways in the trace")
    equal(admin.call("trace/all", after=trace["cursor"])["lines"], [], "no line comes twice")
    until(lambda: f"the traffic is counted: {totals(admin)}", lambda: totals(admin) == [8, 1, 600])
    until("the requests are audited", lambda: len(keys_of(admin.pages("audit", bucket="shop", operation="object"))) == 7)
    records = [record for page in admin.pages("audit", prefix="k", limit=2) for record in page["records"]]
    equal(sorted(record["key"] for record in records), keys, "audited keys")
    equal(records, sorted(records, key=lambda record: record["time"], reverse=True), "their order")
    equal(keys_of(admin.pages("audit", refused="true", user="root")), ["missing"], "refused requests")


def views_of_a_server(world):
    up = world.up(world.dirs(1), "--audit-file", os.path.join(world.base, "audit.json"))
    admin = Admin(up.admin_port, up)
    views_check(admin, [up.s3()])
    for route, name, value in (("traffic", "seconds", 1), ("traffic", "seconds", 901), ("trace/all", "status", "x"),
                               ("trace/all", "after", 5), ("audit", "limit", 0), ("audit", "since", "noon"),
                               ("audit", "refused", "yes"), ("audit", "key", b"\xff")):
        equal(admin.send(route, **{name: value}).status, 400, f"{route} with {name}={value}")
    operator = Admin(up.admin_port, user(up, "operator", "--account", "root", "--policy", "cairn/OnCall"))
    equal([operator.send(route).status for route in ("traffic", "trace/all", "audit")], [200, 200, 403], "an operator on call")
    admin.call("policies", {"name": "audit", "user": "operator", "policy": policy(allow("cairn:AuditSearch"))})
    equal(operator.call("audit")["searched"], 1, "with the action")
    equal(up.stop(), 0, "exit status")
    up = world.up(world.dirs(1))
    page = Admin(up.admin_port, up).call("audit")
    equal((page["searched"], page["unaudited"], page["next"]), (0, ["server"], None), "without an audit file")


def bytes_count_during_a_transfer(world):
    up, half = any_store(world), bytes(32 << 20)
    admin, s3 = Admin(up.admin_port, up), up.s3()
    s3.make_bucket("shop")
    connection = http.client.HTTPConnection("127.0.0.1", up.port, timeout=120)
    connection.request("PUT", s3.presign("PUT", "/shop/large", 600), half, {"Content-Length": 2 * len(half)})
    until("a part of the upload is counted", lambda: totals(admin, ["received_bytes"]) > [0])
    connection.send(half)
    equal(connection.getresponse().read(), b"", "the response to the upload")
    connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 256 << 10)
    connection.request("GET", s3.presign("GET", "/shop/large", 600))
    response = connection.getresponse()
    response.read(len(half))
    until("a part of the download is counted", lambda: totals(admin, ["sent_bytes"]) > [0])
    equal((totals(admin, ["requests"]), len(response.read())), ([2], len(half)), "finished requests, and the rest of the download")
    until("every byte is counted once", lambda: totals(admin, ["received_bytes", "sent_bytes"]) == [2 * len(half)] * 2)


def answered_pages(admin, **params):
    pages = list(admin.pages("audit", **params))
    equal([process for page in pages for process in page["silent"]], [], "processes that did not answer")
    return pages


def a_search_crosses_pieces_and_rotations(world):
    """The files are written by the test."""
    path, rng = Path(world.base, "audit.json"), random.Random(3)
    records = [{"kind": "request", "time": f"2026-01-{1 + n // 100:02}T00:00:00.{n % 100:03}Z", "ms": 1, "key": str(n),
                "id": str(n), "node": "server", "bucket": rng.choice("abc"), "uri": "x" * rng.randrange(6000)} for n in range(2000)]
    lines = [json.dumps(record) + "\n" for record in records]
    Path(f"{path}.3.gz").write_bytes(gzip.compress(b"{}"))
    Path(f"{path}.2").write_text("".join(lines[:200]) + '{"kind":"lost","count":4}\n{"kind":')
    path.write_text("".join(lines[200:]))
    up = any_store(world, "--audit-file", str(path))
    admin = Admin(up.admin_port, up)
    equal([page["records"] for page in answered_pages(admin, key="none")], [[]] * 8, "bounded pages")
    equal([len(page["records"]) for page in answered_pages(admin, since="2026-01-20", limit=500)], [100], "older records are not read")
    equal(len(keys_of(answered_pages(admin, limit=500))), 2000, "pages that are limited by their size")
    first = admin.call("audit", bucket="a")
    equal(first["silent"], [], "processes that did not answer")
    path.rename(f"{path}.1")
    pages = [first, *answered_pages(admin, bucket="a", limit=500, after=first["next"])]
    equal(keys_of(pages), [record["key"] for record in reversed(records) if record["bucket"] == "a"], "every match once")
    equal([sum(page[name] for page in pages) for name in ("lost", "unreadable", "skipped_files")], [4, 1, 1], "gaps")
    os.remove(f"{path}.1")
    has(admin.call("audit", after=first["next"])["silent"][0]["reason"], "removed")


def cluster_check(cluster):
    processes = cluster.state()["processes"]
    voters = [Admin(int(row["admin"].split(":")[1]), cluster.s3()) for row in processes if row["role"] == "metadata"]
    admin = next(voter for voter in voters if not voter.call("metadata")["leads"])
    until("both gateways are known", lambda: admin.call("traffic")["gateways"] == 2)
    equal(admin.call("audit")["searched"], 5, "gateways and voters")
    views_check(admin, [cluster.gateway_s3(0), cluster.gateway_s3(1)])
    admin.call("groups", {"name": "analysts"})
    until("a follower's record is found", lambda: admin.call("audit", operation="/groups")["records"])
    gateway = next(row for row in processes if row["role"] == "gateway")
    freeze(gateway["pid"])
    try:
        traffic = admin.call("traffic")
    finally:
        os.kill(gateway["pid"], signal.SIGCONT)
    equal((traffic["gateways"], [row["node"] for row in traffic["silent"]]), (1, [gateway["name"]]), "with a gateway that hangs")
    until("it contributes again", lambda: totals(admin) == [8, 1, 600])


def views_of_a_cluster(world):
    program = Path(world.base, "cairn")  # gives each process its own audit file
    program.write_text(f'#!/bin/sh\ncase "$1 $2" in "gateway --data" | "metadata --data")\n'
                       f'set -- "$@" --audit-file "{world.base}/audit$$.json";; esac\n'
                       f'exec "{BINARY}" "$@"\n')
    program.chmod(0o755)
    with_cluster(cluster_check, nodes=3, voters=3, program=str(program))


if __name__ == "__main__":
    run_cases("live", [views_of_a_server, bytes_count_during_a_transfer, a_search_crosses_pieces_and_rotations, views_of_a_cluster])
