#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Classes, backups, migrations, sites and replication rules claim their places at remotes by one rule.

    tests/remotes/claims.py [CASE...]

The remote "far" is claimed. "twin" has the same URL, and "alias" is another address of the same store.
"""
import os
from unittest import mock

from tests.harness.past_program import program_of
from tests.harness.paths import binary
from tests.harness.s3http import S3
from tests.harness.server_world import run_cases
from tests.migration.migration_world import equal, has, true, until, versioned
from tests.remotes.remotes import add, tenant_of
from tests.replication.replica_world import replicate, rule, rules_put
from tests.tiering.tier_world import CairnRemote, ClusterStore, FaultLink, ServerStore, connected

RELEASE = "9f40cb2a"
BACKUP = ["recovery", "backup", "--remote", "far", "--to", "s3://place/site"]
# The command that makes each claim of a bucket, the one that ends it, and how a paused rule names it.
USES = {
    "class": (["class", "set", "COLD", "--remote", "far", "--bucket", "place"], ["class", "remove", "COLD"], "holds a storage class"),
    "backup": (BACKUP, ["recovery", "backup", "--off"], "holds the metadata backup"),
    "migration": (["migrate", "start", "far", "place", "--wait"], ["migrate", "finish", "far", "--force"], "source of a migration"),
}


def with_tenant(world, store_type=ServerStore):
    store, remote = connected(world, store_type=store_type)
    versioned(remote.boto, "place")
    versioned(remote.boto, "spare")
    remote.boto.put_object(Bucket="place", Key="first", Body=b"text")
    store.connect(remote, name="twin")
    return store, remote, *tenant_of(store, "acme")


def await_pause(store, s3, remote, reason):
    s3.put_object(Bucket="acme", Key="site/key", Body=b"the tenant's")
    until("the rule is paused", lambda: reason in store.text("replication", "status", "acme"))
    true("site/key" not in remote.bundles("place"), "a replica in the claimed bucket")


def check_use(world, use, store_type=ServerStore):
    claim, release, reason = USES[use]
    store, remote, s3, raw = with_tenant(world, store_type)
    for through, bucket, wanted in (("far", "spare", "add a separate remote"), ("twin", "place", "bucket acme already uses this place")):
        replicate(raw, rule(through, bucket), bucket="acme")
        has(store.text(*claim, status=1), wanted, f"a claim after a rule for {through}/{bucket}")
    equal([row["accounts"] for row in store.ask("remote", "list")["remotes"]], [None, None], "a refusal restricts no remote")

    replicate(raw, rule("twin", "spare"), bucket="acme")
    store.text(*claim)
    equal(rules_put(raw, rule("far", "spare"), bucket="acme").code, "InvalidRequest", "a rule for the claimed remote")
    has(add(store, "far", remote.link.url, remote.keys, "--replace", "--accounts", "*", status=1), "only root's account")
    has(store.text("remote", "remove", "far", "--force", status=1), "uses this remote")
    for port in getattr(store, "ports", [store.port]):
        answer = rules_put(S3("127.0.0.1", port, raw.access, raw.secret), rule("twin", "place"), bucket="acme")
        equal(answer.status, 200 if use == "migration" else 403, "a rule for the claimed bucket")
    if use == "migration":
        has(store.advice()["replication_paused"]["text"], ["acme to twin/place", reason])

    alias = FaultLink(remote.port)
    add(store, "alias", alias.url, remote.keys)
    replicate(raw, rule("alias", "place"), bucket="acme")
    await_pause(store, s3, remote, reason)
    has(store.text("status", "--verbose"), reason, "the status")
    has(add(store, "alias", remote.link.url, remote.keys, "--replace", status=1), "would share its place")
    store.text(*release)
    until("the rule resumes", lambda: "site/key" in remote.bundles("place"), 120)
    true("replication_paused" not in store.advice(), "the notice after the claim has ended")


def the_backup_is_closed_to_rules(world):
    check_use(world, "backup")


def the_backup_is_closed_at_every_gateway(world):
    check_use(world, "backup", ClusterStore)


def a_class_is_closed_to_rules(world):
    check_use(world, "class")


def a_source_is_closed_to_rules(world):
    check_use(world, "migration")


def a_standby_is_closed_to_tenants(world):
    standby, store = CairnRemote(world), ServerStore(world)
    standby.boto.delete_bucket(Bucket="tier")
    for name in ("far", "twin"):
        store.connect(standby, name=name)
    s3, raw = tenant_of(store, "acme")
    for through, wanted in (("far", "add a separate remote"), ("twin", "already uses this place")):
        replicate(raw, rule(through, "any"), bucket="acme")
        has(store.text("site", "add", "far", status=1), wanted)
    equal(standby.ask("site", "status")["role"], "none", "the other store after the refusals")
    s3.delete_bucket_replication(Bucket="acme")
    store.ask("site", "add", "far")
    equal(rules_put(raw, rule("twin", "any"), bucket="acme").code, "AccessDenied", "a rule through a second remote")
    has(add(store, "far", standby.link.url, standby.keys, "--replace", "--accounts", "*", status=1), "only root's account")


def roots_uses_keep_apart(world):
    store, remote, _, _ = with_tenant(world)
    versioned(store.boto, "logs")
    root = S3("127.0.0.1", store.port, *store.keys)
    store.text(*BACKUP)
    for prefixes, wanted in ((["logs/a", "logs/b"], 200), ([""], 403), (["si"], 403), (["site/x"], 403), (["logs/", "site/"], 403)):
        rules = [rule("twin", "place", f"<Prefix>{prefix}</Prefix>", priority) for priority, prefix in enumerate(prefixes)]
        equal(rules_put(root, *rules, bucket="logs").status, wanted, f"root's rules for {prefixes}")
    store.boto.put_object(Bucket="logs", Key="logs/a", Body=b"text")
    until("root's rule works beside the backup", lambda: "logs/a" in remote.bundles("place"))
    store.boto.delete_bucket_replication(Bucket="logs")
    cold = ["class", "set", "COLD", "--remote", "twin", "--bucket"]
    has(store.text(*cold, "place", "--prefix", "site", status=1), "the metadata backup already uses")
    store.ask("migrate", "start", "far", "spare", "--paused")
    has(store.text(*cold, "spare", status=1), "the migration of spare already uses")
    has(store.text(*BACKUP[:-1], "s3://spare", status=1), "the migration of spare already uses")
    store.ask(*cold, "place", "--prefix", "cold")


def backup_error(store):
    return store.ask("metadata", "schedule")["schedule"]["error"] or ""


def a_backup_needs_another_store(world):
    store, remote, _, _ = with_tenant(world)
    store.boto.create_bucket(Bucket="place")
    add(store, "self", store.url, store.keys)
    has(store.text("recovery", "backup", "--remote", "self", "--to", "s3://place/site", status=1), "this store itself")
    equal(store.boto.list_objects_v2(Bucket="place")["KeyCount"], 0, "test objects that were left behind")
    store.text(*BACKUP, "--every", "1s")
    equal([key for key in remote.bundles("place") if "/" not in key], ["first"], "a bucket of the same name at another store")
    has(add(store, "far", store.url, store.keys, "--replace", status=1), ["the metadata backup", "this store itself"])
    equal(backup_error(store), "", "after the refusal")


def an_upgrade_pauses_and_reports(world):
    with mock.patch.dict(os.environ, {"CAIRN_BINARY": program_of(RELEASE)}):
        store, remote, s3, raw = with_tenant(world)
        store.text("metadata", "schedule", *BACKUP[2:])
        replicate(raw, rule("far", "place"), rule("far", "spare", priority=2), bucket="acme")
        own = ServerStore(world, name="own")
        own.boto.create_bucket(Bucket="place")
        add(own, "far", own.url, own.keys)
        own.text("metadata", "schedule", *BACKUP[2:], "--every", "1s")
    for each in (store, own):
        each.stop()
        each.program = binary()
        each.start()
    has(store.advice()["replication_paused"]["text"], ["acme to far/place", "metadata backup", "choose another bucket"], "an idle rule")
    await_pause(store, s3, remote, "holds the metadata backup")
    until("the other destination goes on", lambda: "site/key" in remote.bundles("spare"))
    add(store, "far", remote.link.url, remote.keys, "--replace", "parallel=2")
    store.text("recovery", "backup", "--now")
    replicate(S3("127.0.0.1", store.port, raw.access, raw.secret), rule("far", "spare"), bucket="acme")
    true("replication_paused" not in store.advice(), "the notice after the rule is gone")
    until("a backup into its own store is reported", lambda: "this store itself" in backup_error(own))


CASES = (the_backup_is_closed_to_rules, the_backup_is_closed_at_every_gateway, a_class_is_closed_to_rules, a_source_is_closed_to_rules,
         a_standby_is_closed_to_tenants, roots_uses_keep_apart, a_backup_needs_another_store, an_upgrade_pauses_and_reports)

if __name__ == "__main__":
    run_cases("remote_claims", {case.__name__: case for case in CASES})
