#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The status knows of lost bundles and of rules that endanger them, and `batch repack` frees unused space."""
from tests.tiering.move_checks import assert_bodies, await_bundles, classes, delete_all, put_many
from tests.tiering.tier_world import MIB, ClusterStore, Target, code_of, connected, equal, has, run_cases, tiered, true, until, versioned

OFTEN = ["--fsck-every", "5s"]
HARMFUL, UNKNOWN = "could delete or archive", "does not understand"


def damage(remote, bundle, needle=b""):
    """Changes one bit, and returns the intact bundle."""
    intact = remote.boto.get_object(Bucket="tier", Key=bundle)["Body"].read()
    data = bytearray(intact)
    data[intact.index(needle)] ^= 1
    remote.boto.put_object(Bucket="tier", Key=bundle, Body=bytes(data))
    return intact


def await_bad(store, count):
    until(lambda: f"{count} bad bundles: {store.tier()}", lambda: store.tier()["bad_bundles"] == count)
    equal(store.ask("status")["state"] == "unreadable data", count > 0, "whether data is unreadable")


def the_background_check_finds_lost_and_changed_bundles(world):
    store, remote = tiered(world, options=OFTEN)
    bodies = put_many(store, 20, MIB)  # more than one check reads
    store.move()
    first, *_, last = remote.bundles()
    intact = {bundle: damage(remote, bundle) for bundle in (first, last)}
    remote.boto.delete_object(Bucket="tier", Key=first)
    await_bad(store, 2)
    store.stop()
    store.args = ()
    store.start()
    has(store.text("status", "--wait", "1s", status=1), "cannot be read", "after a restart")
    equal(store.ask("fsck", status=1)["findings_by_kind"], {"bundle_missing": 1, "bundle_damaged": 1, "tiered_object_unreadable": 2},
          "what an ordinary fsck finds")
    remote.link.cut()
    store.ask("fsck", status=1)
    equal(store.tier()["bad_bundles"], 2, "after a check during an outage")
    remote.link.heal()
    for bundle, body in intact.items():
        remote.boto.put_object(Bucket="tier", Key=bundle, Body=body)
    remote.link.requests.clear()
    store.ask("fsck")
    equal({path.removeprefix("/tier/") for path in remote.link.sent("GET") if "?" not in path}, {first, last}, "what fsck downloads")
    await_bad(store, 0)
    assert_bodies(store, bodies)


def a_failed_read_at_a_gateway_reaches_the_status(world):
    store, remote = tiered(world, store_type=lambda world: ClusterStore(world, voters=1, gateways=1))
    bodies = {key: store.put(key, 50_000) for key in ("before", "hit", "later")}
    store.move()
    (bundle,) = remote.bundles()
    damage(remote, bundle, bodies.pop("hit")[:20])
    true(code_of(store.boto.get_object, Bucket="bucket", Key="hit"), "the read fails")
    await_bad(store, 1)
    delete_all(store, ["hit"])
    until("the deletion is counted", lambda: store.tier()["live_bytes"] == 100_000)
    store.ask("fsck", status=1)
    await_bad(store, 0)
    assert_bodies(store, bodies)


def a_bundle_that_is_only_listed_is_missing(world):
    store, remote = tiered(world)
    store.put("key", MIB)
    store.move()
    (bundle,) = remote.bundles()
    remote.link.refuse(lambda _, path: path == f"/tier/{bundle}", 404, "NoSuchKey")
    for flags in (["--read-tiers"], []):
        equal(store.ask("fsck", *flags, status=1)["findings_by_kind"], {"bundle_missing": 1, "tiered_object_unreadable": 1}, "findings")
        await_bad(store, 1)
    remote.link.heal()
    store.ask("fsck")
    await_bad(store, 0)


def a_bundle_that_is_refused_is_no_outage(world):
    store, remote = tiered(world)
    put_many(store, 3, MIB)
    store.move()
    refused = [f"/tier/{bundle}" for bundle in sorted(remote.bundles())[::2]]
    remote.link.refuse(lambda _, path: path in refused, 403, "InvalidObjectState")
    has(store.text("fsck", "--read-tiers", status=1), "archived", "the findings")
    await_bad(store, 2)
    remote.link.heal()
    store.ask("fsck")
    await_bad(store, 0)


def more_losses_than_are_listed_are_counted(world):
    store, remote = tiered(world)
    keys = put_many(store, 103, MIB)
    store.move()
    delete_all(remote, remote.bundles(), "tier")
    store.ask("fsck", status=1)
    await_bad(store, 103)
    delete_all(store, keys)
    await_bad(store, 0)


def a_forbidden_bundle_is_unreadable_but_not_lost(world):
    store, remote = tiered(world)
    store.put("key", MIB)
    store.move()
    (bundle,) = remote.bundles()
    for code in ("InvalidObjectState", "AccessDenied"):
        remote.link.refuse(lambda _, path: path == f"/tier/{bundle}", 403, code)
        until("a read reports it", lambda: code_of(store.get, key="key") and store.tier()["bad_bundles"])
        await_bad(store, 1)
        remote.link.heal()
        store.ask("fsck")
        await_bad(store, 0)
    remote.boto.delete_object(Bucket="tier", Key=bundle)
    remote.link.refuse(lambda _, path: path == f"/tier/{bundle}", 403, "AccessDenied")  # for keys that may list only a prefix
    equal(store.ask("fsck", status=1)["findings_by_kind"], {"bundle_forbidden": 1}, "findings")
    await_bad(store, 1)


def more_damage_than_is_listed_is_remembered(world):
    store, remote = tiered(world)
    put_many(store, 103, MIB)
    store.move()
    intact = [(bundle, damage(remote, bundle)) for bundle in remote.bundles()]
    store.ask("fsck", "--read-tiers", status=1)
    await_bad(store, 103)
    store.ask("fsck", status=1)
    for repaired, left in ((intact[:101], 2), (intact[101:], 0)):
        for bundle, body in repaired:
            remote.boto.put_object(Bucket="tier", Key=bundle, Body=body)
        store.ask("fsck", status=1 if left else 0)
        await_bad(store, left)


def a_check_that_fails_is_a_notice(world):
    store, remote = tiered(world, options=OFTEN)
    store.put("key", MIB)
    store.move()
    remote.link.refuse(lambda _, path: "prefix=" in path, 403, "AccessDenied")
    until("the notice", lambda: "tier_unchecked" in store.advice())
    equal(store.ask("status")["state"], "ok", "the state")
    remote.link.heal()
    until("it has ended", lambda: "tier_unchecked" not in store.advice())


def a_lost_object_is_recovered_from_the_standby(world):
    """As in docs/guides/restore.md."""
    store, remote = tiered(world)
    standby = Target(world, name="standby")
    store.remote("standby", standby.url, standby.keys)
    store.ask("site", "add", "standby")
    bodies = {"key": store.put("key", MIB)}
    until("the standby has it", lambda: code_of(standby.boto.head_object, Bucket="bucket", Key="key") is None)
    store.move()
    delete_all(remote, remote.bundles(), "tier")
    has(store.text("fsck", status=1), "fetch it from a standby")
    remote.link.cut()
    for name in ("tier_damaged", "tier_unreadable"):
        has(until(name, lambda name=name: store.advice().get(name))["text"], "from a standby, replica or backup before you delete")
    store.boto.put_object(Bucket="bucket", Key="key", Body=standby.boto.get_object(Bucket="bucket", Key="key")["Body"].read())
    await_bad(store, 0)
    store.ask("class", "remove", "COLD", "--force")
    assert_bodies(store, bodies)


def transition(to):
    return f"<Status>Enabled</Status><Transition><Days>1</Days><StorageClass>{to}</StorageClass></Transition>"


def mock_rule(remote, rule):
    remote.link.mocked["lifecycle"] = f"<LifecycleConfiguration><Rule>{rule}</Rule></LifecycleConfiguration>"


def only_rules_that_are_understood_are_accepted(world):
    """The link mocks the rules of other services."""
    store, remote = connected(world)
    expiry = "<Expiration><Days>1</Days></Expiration>"

    def assert_verdict(refusal):
        said = store.text("class", "set", "COLD", "--remote", "far", "--bucket", "tier", "--prefix", "cold", status=1 if refusal else 0)
        true(refusal in said if refusal else "Warning" not in said, f"{remote.link.mocked}: {said}")
        if not refusal:
            store.ask("class", "remove", "COLD")
    for rule, refusal in (("<Action><Delete/></Action><Condition><Age>30</Age></Condition>", HARMFUL),
                          ("<Action><Delete/></Action><Condition><IsLive>false</IsLive></Condition>", None),
                          ("<Action><SetStorageClass>ARCHIVE</SetStorageClass></Action>", None),
                          ("<Action><Hide/></Action>", UNKNOWN), ("<Shred/>", UNKNOWN), ("<unclosed>", UNKNOWN),
                          ("<Prefix>logs/</Prefix><Shred/>", None), (f"<Status>Disabled</Status>{expiry}", None),
                          (f"<Status>enabled</Status>{expiry}", HARMFUL), (f"<Prefix>a</Prefix><Prefix>c</Prefix>{expiry}", HARMFUL),
                          ("<Expiration><CreatedBeforeDate>2030-01-01</CreatedBeforeDate></Expiration>", UNKNOWN),
                          (transition("GLACIER_IR"), None), (transition("TAPE"), UNKNOWN), (transition("INTELLIGENT_TIERING"), None)):
        mock_rule(remote, rule)
        assert_verdict(refusal)
    remote.boto.put_bucket_intelligent_tiering_configuration(Bucket="tier", Id="deep", IntelligentTieringConfiguration={
        "Id": "deep", "Status": "Enabled", "Tierings": [{"Days": 180, "AccessTier": "DEEP_ARCHIVE_ACCESS"}]})
    assert_verdict(HARMFUL)
    remote.link.refuse(lambda _, path: "intelligent" in path, 403, "AccessDenied")
    assert_verdict("s3:GetIntelligentTieringConfiguration")


def doubts_about_rules_stay_in_the_status(world):
    store, remote = connected(world)

    def assert_notice(text):
        has(" ".join(store.define()["warnings"]), text)
        until(text, lambda: text in store.advice().get("tier_rules_unknown", {}).get("text", ""))
        equal(store.ask("status")["state"], "ok", "the state")
    for status, code, text in ((403, "AccessDenied", "s3:GetLifecycleConfiguration"), (501, "NotImplemented", "does not show")):
        remote.link.refuse(lambda _, path: "lifecycle" in path, status, code)
        assert_notice(text)
    remote.link.heal()
    mock_rule(remote, "<Shred/>")
    assert_notice(UNKNOWN)
    remote.link.mocked.clear()
    store.define()
    until("the notice has ended", lambda: "tier_rules_unknown" not in store.advice())


def a_repack_changes_nothing_but_bundles(world):
    store, remote = tiered(world, "--keep-deleted", "0")
    versioned(store.boto, "locked", lock=True)
    bodies = {f"k{number:02}": store.put(f"k{number:02}", 100_000, "locked", ServerSideEncryption="AES256") for number in range(40)}
    store.move("locked")
    old, held, *deleted = store.boto.list_object_versions(Bucket="locked")["Versions"]
    store.boto.put_object_legal_hold(Bucket="locked", Key=held["Key"], LegalHold={"Status": "ON"})
    store.put(old["Key"], MIB, "locked")
    first = remote.bundles()
    equal(store.ask("batch", "repack", "s3://locked", "--wait")["done"], 0, "repacked versions")
    equal(remote.bundles(), first, "a full bundle")
    for row in deleted:
        store.boto.delete_object(Bucket="locked", Key=row["Key"], VersionId=row["VersionId"])
    until("the deletions are counted", lambda: store.tier()["live_bytes"] < 300_000)
    has(store.text("class", "list"), "cairn batch repack")
    store.define("--archive")  # must not make the repacked versions need a restore
    before = classes(store, "locked")
    equal(store.ask("batch", "repack", "s3://locked", "--wait")["done"], 2, "repacked versions")
    await_bundles(store, remote, 1)
    true(sum(remote.bundles().values()) < 300_000, "the space is free")
    equal(classes(store, "locked"), before, "the classes")
    for row in (old, held):
        true(store.get(row["Key"], "locked", VersionId=row["VersionId"]) == bodies[row["Key"]], row["Key"])
    store.ask("fsck", "--read-tiers")


CASES = (the_background_check_finds_lost_and_changed_bundles, a_failed_read_at_a_gateway_reaches_the_status,
         a_bundle_that_is_only_listed_is_missing, a_bundle_that_is_refused_is_no_outage, more_losses_than_are_listed_are_counted,
         a_forbidden_bundle_is_unreadable_but_not_lost, more_damage_than_is_listed_is_remembered,
         a_check_that_fails_is_a_notice, a_lost_object_is_recovered_from_the_standby,
         only_rules_that_are_understood_are_accepted, doubts_about_rules_stay_in_the_status, a_repack_changes_nothing_but_bundles)

if __name__ == "__main__":
    run_cases("tiering_health", {case.__name__: case for case in CASES})
