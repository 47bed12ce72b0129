#!/usr/bin/env -S PYTHONPATH=. /usr/bin/python3 -B
"""`cairn site switch` and `cairn site rejoin`."""
import contextlib
import itertools
import json
import random
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

from tests.harness.counter import equal, true
from tests.harness.s3http import S3, Broken, md5_base64
from tests.harness.waiting import until
from tests.recovery.model import RETAIN_UNTIL, SSE, VERSIONING, Model, configure, tagging
from tests.recovery.stores import Cluster, Single, ok, run_cases

COMPLIANCE = {"x-amz-object-lock-mode": "COMPLIANCE", "x-amz-object-lock-retain-until-date": RETAIN_UNTIL}


def pair(world, *options):
    first, second = Single(world, "a", 1).up(), Single(world, "b", 1).up()
    model = Model(first, random.Random(1))
    model.work(30)
    first.pair_with(second, *options)
    return first, second, model


def status(site):
    return site.ask("site", "status")


def copied_versions(site):
    return sum(row["copied"] for row in site.ask("replication", "status")["destinations"])


def check_both(model, primary, standby):
    primary.await_standby()
    for model.store in (standby, primary):
        model.check()
    equal(standby.s3().put("plain", "refused", b"").status, 403)


def split(first, second):
    """Both accept writes afterwards, unless the pair is fenced."""
    first.await_standby()
    second.run("site", "promote")
    until("the old primary knows", lambda: status(first)["role"] == "replaced")


def kept_objects(site):
    bucket, s3 = status(site)["kept"]["bucket"], site.s3()
    return {key.split("/", 1)[1]: ok(s3.get(bucket, key)).body for key in s3.list_all(bucket, "")}


@contextlib.contextmanager
def writing_to_both(*sites):
    """Yields the keys that either site has acknowledged."""
    keys, is_over = [], threading.Event()

    def write():
        for number, site in enumerate(itertools.cycle(sites)):
            if is_over.wait(0.01):
                return
            with contextlib.suppress(OSError, Broken):
                response = site.s3().put("plain", key := f"racing/{id(keys)}-{number}", b"x")
                true(response.status in (200, 403, 503), repr(response))
                if response.status == 200:
                    keys.append(key)
    with ThreadPoolExecutor(1) as pool:
        writer = pool.submit(write)
        try:
            yield keys
        finally:
            is_over.set()
        writer.result()


def sites_switch_both_ways(world):
    first, second, model = pair(world)
    ok(first.s3().request("POST", "/plain/open", "uploads"))
    plan = json.loads(first.change_role("switch", "--dry-run", "--json").stdout)
    equal((plan["uploads"], plan["stops"], status(first)["role"]), (1, [{"feature": "lifecycle", "name": "plain"}], "first"))
    first.change_role("switch")
    check_both(model, second, first)
    equal((copied_versions(second), first.ask("status")["uploads"]), (0, 0), "copies and uploads")
    model.work(40)
    with writing_to_both(first, second) as keys:
        second.run("site", "switch", "--yes")
    equal(set(keys) - set(first.s3().list_all("plain", "racing/")), set(), "lost writes")
    model.store = first
    model.work(40)
    check_both(model, first, second)


def a_switch_is_refused_with_its_cause(world):
    first, second, _ = pair(world)
    second.add_remote("open", first)
    second.add_remote("third", world.vault, "--accounts", "root")
    for site, words, cause in [(first, "switch --yes", "--reverse-remote"), (first, "switch --reverse-remote a", "--yes"),
                               (first, "switch --yes --reverse-remote open", "--accounts root"),
                               (first, "switch --yes --reverse-remote third", "does not lead back"),
                               (first, "switch --yes --timeout soon", "timeout"), (second, "switch --yes", "at a primary"),
                               (first, "rejoin --yes --reverse-remote a", "has not been promoted")]:
        done = site.run("site", *words.split(), status=None)
        true(done.returncode != 0 and cause in done.stderr, f"{words}: {done}")
    second.run("quota", "set", "bucket", "plain", "--size", "1")
    ok(first.s3().put("plain", "too much", bytes(100000)))
    true("accepts writes again" in first.change_role("switch", "--timeout", "2s", status=1).stderr, "it gives up")
    ok(first.s3().put("plain", "later", b""))
    equal(status(second)["writable"], False)


def a_crash_at_any_step_leaves_one_writer(world):
    first, second, model = pair(world)
    for step, victim in itertools.product(["draining", "handing-over", "taking-over", "cleaning"], [0, 1]):
        first.await_standby()
        sites, epoch = (first, second), status(first)["epoch"] + 1

        def has_reached(wanted, sites=sites, epoch=epoch):
            new, old = status(sites[1]), status(sites[0])  # in this order, two writers cannot be an artifact
            true(not (old["writable"] and new["writable"]), f"{old} {new}")
            if old["step"] in ("draining", "handing-over"):
                equal(old["next_command"], "cairn site switch")
            return wanted in (old["step"], new["step"]) or (old["epoch"] == epoch and old["step"] is None)
        words = [first.program, "site", "switch", "--yes", "--reverse-remote", first.name, "--admin", first.admin]
        with writing_to_both(*sites) as keys, subprocess.Popen(words, env=world.env, stdout=subprocess.DEVNULL):
            until(step, lambda step=step: has_reached(step), pause_seconds=0.01)
            sites[victim].up()
            until("the switch is complete", lambda: has_reached("the end"))
        equal(set(keys) - set(second.s3().list_all("plain", "racing/")), set(), f"writes lost at {step}")
        first, second = second, first
    check_both(model, first, second)


def a_replaced_primary_refuses_writes(world):
    first, second, model = pair(world, "--fence")
    for _ in range(2):
        split(first, second)
        until("it is fenced", lambda site=first: not status(site)["writable"])
        equal(first.up().s3().put("plain", "late", b"").status, 403)
        true("replaced" in first.run("user", "create", "late", status=1).stderr, "commands are refused")
        true("site_replaced" in first.advice("notices"), "the status says so")
        model.store = second
        model.work(30)
        first.change_role("rejoin")
        check_both(model, second, first)
        first, second = second, first


def a_rejoin_keeps_what_only_it_has(world):
    first, second, model = pair(world)
    old, new = first.s3(), second.s3()
    admin = first.ask("user", "create", "admin", "--account", "root", "--policy", "readwrite")
    tagged = [model.put(old, "locked", "tagged", headers=headers) for headers in (COMPLIANCE, {SSE: "AES256"})]
    for key in ["both", "deleted here", "deleted there", *(f"many/{number}" for number in range(450))]:
        ok(old.put("plain", key, b"before"))
    first.run("user", "create", "revoked", "--account", "root")
    split(first, second)
    first.run("user", "delete", "revoked")
    ok(new.put("plain", "both", b"new"))
    ok(new.delete("plain", "deleted there"))
    ok(old.delete("plain", "deleted here"))
    for version in tagged:
        body = tagging("zzz").encode()
        ok(version.request(old, "PUT", "tagging", body=body, headers={"content-md5": md5_base64(body)}))
    ok(old.delete("locked", "tagged"))
    ok(old.request("PUT", "/only-here"))
    ok(configure(old, "/plain", "tagging", tagging("setting")))
    first.run("user", "create", "only-here")
    first.run("kms", "key", "create", "alias/only-here")
    for site in (first, second):
        site.run("kms", "key", "rotate", model.kms_keys[0])
    only_here = {place: random.randbytes(size) for place, size in [(("plain", "both"), 300000), (("only-here", "k" * 1024), 10),
                                                                   (("plain", model.kms_keys[0]), 5000),
                                                                   (("plain", "alias/only-here"), 50000)]}
    for (bucket, key), body in only_here.items():
        ok(old.put(bucket, key, body, {SSE: "aws:kms", f"{SSE}-aws-kms-key-id": key} if key.startswith("alias/") else {}))

    true("was replaced" in second.change_role("rejoin", "--remote", "a", status=1).stderr, "the wrong site is refused")
    listed = json.loads(first.change_role("rejoin", "--dry-run", "--json").stdout)["differences"]
    equal({(row["bucket"], row["name"]) for row in listed if row["kind"] == "unmirrored"}, {*only_here, ("locked", "tagged")})
    equal([row["name"] for row in listed if row["kind"] in ("changed", "superseded")], ["tagged", "tagged", "deleted there"])
    equal([row["name"].rpartition("/")[2] for row in listed if row["kind"] in ("only-there", "deleted")], ["revoked", "deleted here"])
    first.change_role("rejoin")
    check_both(model, second, first)
    equal(old.list_all("plain", ""), new.list_all("plain", ""))
    equal((old.get("plain", "both").body, copied_versions(second), status(first)["buckets_left"]), (b"new", 2, 0))
    first.run("user", "show", "only-here", status=1)
    kept = kept_objects(first.up())
    described = [json.loads(body) for key, body in kept.items() if key.endswith(".json")]
    equal(sorted(described, key=str), sorted((row for row in listed if "version_id" in row), key=str), "the descriptions")
    true(set(only_here.values()) <= set(kept.values()) and b"setting" in kept["settings/plain/tags"], f"it has kept {list(kept)}")

    bucket, old = status(first)["kept"]["bucket"], first.s3()
    user = S3("127.0.0.1", int(first.listen.split(":")[1]), admin["access_key"], admin["secret_key"])
    equal([user.get(name, old.list_all(name, "")[-1]).status for name in ("plain", bucket)], [200, 403])
    old.delete_all(bucket, old.list_all(bucket, ""))
    ok(old.request("DELETE", f"/{bucket}"))


def a_bucket_that_cannot_follow_is_copied_again(world):
    first, second, model = pair(world)
    split(first, second)
    ok(configure(first.s3(), "/plain", "versioning", VERSIONING))
    locked = model.put(first.s3(), "locked", "only here", headers=COMPLIANCE)
    model.versions.remove(locked)
    denial = {"Statement": [{"Effect": "Deny", "Principal": "*", "Action": "s3:ListBucketVersions", "Resource": "arn:aws:s3:::locked"}]}
    ok(configure(second.s3(), "/locked", "policy", json.dumps(denial)))
    for site in (first, second):
        site.run("site", "remove")
        ok(site.s3().request("PUT", "/twice", headers={"x-amz-bucket-object-lock-enabled": "true"}))
    ok(first.s3().put("twice", "locked", b"", {**COMPLIANCE, "content-md5": md5_base64(b"")}))
    true("twice/locked" in first.change_role("rejoin", status=1).stderr, "the obstacle is named")
    ok(second.s3().request("DELETE", "/twice"))
    first.change_role("rejoin")
    check_both(model, second, first)
    locked.check(first.s3())
    equal(status(second)["deletes_lost"], 1)
    second.change_role("switch")
    first.await_standby()
    ok(second.s3().get("twice", "locked"))


def a_restored_cluster_rejoins_but_does_not_switch(world):
    cluster, other = Cluster(world), Single(world, "b", 1).up()
    cluster.run("recovery", "export", cluster.recovery_file)
    model = Model(cluster, random.Random(1))
    cluster.pair_with(other)
    for is_primary in (True, False):
        model.work(20)
        model.store.await_standby()
        cluster.await_backup()
        cluster.lose_voters()
        cluster.restore_from_disks()
        cluster.salvage()
        true("restored" in model.store.change_role("switch", status=1).stderr, "a switch is refused")
        if is_primary:
            other.run("site", "promote")
        cluster.change_role("rejoin")
        check_both(model, other, cluster)
    other.change_role("switch")
    check_both(model, cluster, other)


if __name__ == "__main__":
    run_cases("site_roles", [sites_switch_both_ways, a_switch_is_refused_with_its_cause, a_crash_at_any_step_leaves_one_writer,
                             a_replaced_primary_refuses_writes, a_rejoin_keeps_what_only_it_has,
                             a_bucket_that_cannot_follow_is_copied_again, a_restored_cluster_rejoins_but_does_not_switch])
