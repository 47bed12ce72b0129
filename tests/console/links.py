#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Share links without a browser: their list, their revocation, and what a later bucket of the same name gets.

    tests/console/links.py [CASE...]
"""
import subprocess
import time
from datetime import UTC, datetime, timedelta
from pathlib import Path
from unittest import mock

import botocore.auth

from tests.cluster.cluster_world import with_cluster
from tests.console.console_client import Console, fetch
from tests.console.port import as_root, as_user, url_of
from tests.harness.any_store import any_store
from tests.harness.form import Form
from tests.harness.preload import shifted_clock
from tests.harness.server_world import equal, has, run_cases, true
from tests.iam.federation_world import lake
from tests.iam.iam_world import allow, policy, verb


def share(console, key, **params):
    return console.call("CreateShareLink", Bucket="lake", Key=key, **params)


def listed(console):
    return [link["key"] for link in console.call("ListShareLinks")["links"]]


def stored_lists(world):
    """Counts them in the metadata of a stopped server."""
    scan = ["ldb", f"--db={next(Path(world.base).glob('**/store'))}", "--try_load_options=false", "--key_hex", "--no_value", "scan"]
    keys = [bytes.fromhex(word[2:]) for word in subprocess.run(scan, capture_output=True, text=True, check=True).stdout.split()]
    return len({key.partition(b"revocations/links-")[2] for key in keys} - {b""})


def each_link_is_listed_and_revoked_alone(world):
    up, _ = lake(world)
    root, analyst = as_root(up), as_user(up, "analyst", allow(["s3:*", "cairn:OwnKeyWrite"]))
    first, second, roots = share(analyst, "ann/a"), share(analyst, "ann/a"), share(root, "bob/a")
    equal((listed(analyst), listed(root)), (["ann/a"] * 2, ["bob/a"]), "the lists")
    equal(analyst.outcome("RevokeShareLink", LinkId=roots["id"]), "NoSuchEntity", "another user's link")
    limited = Console(url_of(up), analyst.call("CreateOwnKey", Policy=policy(allow("s3:*", "arn:aws:s3:::lake/bob/*")))).session()
    share(limited, "bob/a")
    equal((listed(limited), limited.outcome("RevokeShareLink", LinkId=first["id"])), (["bob/a"], "NoSuchEntity"), "a restricted key")
    equal(fetch(first["url"]).status, 200, "before the revocation")
    analyst.call("RevokeShareLink", LinkId=first["id"])
    equal([fetch(link["url"]).status for link in (first, second, roots)], [403, 200, 200], "after the revocation")
    equal(listed(analyst), ["ann/a", "bob/a"], "what is left")
    root.call("RevokeShareLink", LinkId=roots["id"])
    equal((listed(root), fetch(roots["url"]).status), ([], 403), "after the last link")
    equal(root.outcome("CreateShareLink", Bucket="absent", Key="k"), "NoSuchBucket")
    has(root.attempt("CreateShareLink", Bucket="lake", Key="k", ContentDisposition="x" * 20000)["error"], "too long")
    equal(listed(root), [], "after refusals")


def a_link_never_opens_a_later_bucket(world):
    up = any_store(world)
    s3, keys = up.s3(), verb(up, "account", "create", "acme")
    tenant = up.s3(keys["access_key"], keys["secret_key"])
    s3.make_bucket("lake")
    url = share(as_root(up), "plan")["url"]
    signed = f"http://127.0.0.1:{up.port}" + s3.presign("GET", "/lake/plan", 600, when=datetime.now(UTC) - timedelta(seconds=5))
    s3.put("lake", "plan", b"old")
    equal([fetch(url).body, fetch(signed).body], [b"old"] * 2, "the first bucket")
    for owner, wanted in ((s3, [403, 200]), (tenant, [403, 403])):
        equal([s3.delete("lake", "plan").status, s3.request("DELETE", "/lake").status, owner.make_bucket("lake").status], [204, 204, 200])
        equal(fetch(url).status, 403, "a missing key")
        owner.put("lake", "plan", b"private")
        equal([fetch(url).status, fetch(signed).status], wanted, "a share link, and root's presigned URL")
    equal(fetch(f"http://127.0.0.1:{up.port}" + s3.presign("GET", "/lake/plan", 600)).body, b"private", "root's new URL")


def share_days_later(world, days):
    seconds = days * 86400
    up = world.up(world.dirs(1), env=shifted_clock(world.base, seconds))
    with mock.patch.object(botocore.auth, "SIGV4_TIMESTAMP", time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(time.time() + seconds))):
        root = as_root(up)
        root.call("RevokeShareLink", LinkId=share(root, "ann/a")["id"])
    equal(up.stop(), 0, "exit status")


def a_full_list_refuses_and_expired_lists_go(world):
    world.form = Form.SERVER
    up, _ = lake(world)
    users = [as_user(up, f"user{number}", allow("s3:*")) for number in range(2)]
    kept = share(users[1], "bob/a", DurationSeconds=604800)["url"]
    count = 0
    while users[0].outcome("CreateShareLink", Bucket="lake", Key="k" * 1024, DurationSeconds=3600) == "ok":
        count += 1
    true(200 < count < 250, f"{count} links with the longest keys")
    has(users[0].attempt("CreateShareLink", Bucket="lake", Key="k" * 1024)["error"], "too many share links")
    equal(up.stop(), 0, "exit status")
    equal(stored_lists(world), 2, "the lists")

    for days, wanted in ((8, 2), (31, 1)):
        share_days_later(world, days)
        equal(stored_lists(world), wanted, f"the lists after {days} days")
    up = world.up(world.dirs(1))
    host = kept.split("/")[2]
    equal(fetch(kept.replace(host, f"127.0.0.1:{up.port}"), headers={"Host": host}).status, 200, "a link when the clock is right again")


def at_every_gateway(cluster):
    gateways = [process for process in cluster.state()["processes"] if process["role"] == "gateway"]
    keys = {"access_key": cluster.shown["access_key"], "secret_key": cluster.shown["secret_key"]}
    one, other = (Console(f"http://{gateway['admin']}/", keys).session() for gateway in gateways)
    equal([one.s3("PUT", "/lake").status, one.s3("PUT", "/lake/k", b"x").status], [200, 200])
    for _ in range(2):
        link = share(one, "k")
        host = link["url"].split("/")[2]
        urls = [link["url"].replace(host, gateway["listen"]) for gateway in gateways]
        equal([fetch(url, headers={"Host": host}).status for url in urls], [200, 200], "a new link")
        other.call("RevokeShareLink", LinkId=link["id"])
        equal([fetch(url, headers={"Host": host}).status for url in urls], [403, 403], "a revoked link")


def a_change_is_in_force_at_every_gateway(_world):
    with_cluster(at_every_gateway, nodes=3, disks=1, gateways=2, voters=1)


CASES = [each_link_is_listed_and_revoked_alone, a_link_never_opens_a_later_bucket, a_full_list_refuses_and_expired_lists_go,
         a_change_is_in_force_at_every_gateway]

if __name__ == "__main__":
    run_cases("console_links", {case.__name__: case for case in CASES})
