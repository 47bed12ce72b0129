#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Lifecycle rules act, on days of a few seconds: they take what they name, never what is locked, not too early, once.

    tests/jobs/lifecycle.py [CASE...]

CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import contextlib
import datetime
import json
import os
import re
import time
from unittest import mock

from tests.cluster.cluster_world import await_checks, await_idle_job_worker, leader_of, pattern, voters_of, with_cluster
from tests.harness.any_store import any_store
from tests.harness.past_program import program_of
from tests.harness.preload import shifted_clock
from tests.harness.s3http import S3, md5_base64
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.store_client import read_metric
from tests.harness.waiting import NotReached, until

FIRST_RELEASE = "fccdcf1"
EXPIRES_ONLY = "dd1076c"
DAY_S = 4
DAY = ("--lifecycle-day", f"{DAY_S}s")
YEAR_S = 365 * 86400
MANY = 3000


def rule(name, inner, filter_text="<Prefix/>"):
    return f"<Rule><ID>{name}</ID><Status>Enabled</Status><Filter>{filter_text}</Filter>{inner}</Rule>"


def expires(days):
    return f"<Expiration><Days>{days}</Days></Expiration>"


def rules_put(s3, bucket, *rules):
    body = f"<LifecycleConfiguration>{''.join(rules)}</LifecycleConfiguration>".encode()
    equal(s3.request("PUT", f"/{bucket}", "lifecycle=", body, {"content-md5": md5_base64(body)}).status, 200, f"rules of {bucket}")


def keys(s3, bucket):
    return s3.request("GET", f"/{bucket}", "list-type=2").values("Key")


def versions(s3, bucket):
    return s3.request("GET", f"/{bucket}", "versions=").values("VersionId")


def versioned(s3, bucket, headers=None):
    equal(s3.request("PUT", f"/{bucket}", headers=headers).status, 200, "make bucket")
    body = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
    equal(s3.request("PUT", f"/{bucket}", "versioning=", body).status, 200, "versioning")


def days_pass(count):
    time.sleep(count * DAY_S)


def await_later_pass(up, *buckets):
    """Until each bucket's rules have finished a pass that began at least a day from now."""
    earliest = time.time() + DAY_S

    def has_ended(bucket):
        rules = up.cli("bucket", "show", bucket)[1]["lifecycle_rules"]
        return rules["pass_ended"] and datetime.datetime.fromisoformat(rules["pass_began"]).timestamp() >= earliest
    days_pass(1)
    for bucket in buckets:
        until(f"a later pass over {bucket} has ended", lambda: has_ended(bucket))


def removed(up, bucket):
    """By each rule, and what was freed."""
    return {entry["id"]: entry["removed"] for entry in up.cli("bucket", "show", bucket)[1]["lifecycle_rules"]["rules"]}


def objects_uploads_and_counters(world):
    """By prefix, tag and size; nothing a day early; the bucket's counters fall with them."""
    up = any_store(world, *DAY)
    s3 = up.s3()
    equal(s3.make_bucket("bucket").status, 200, "make bucket")
    began = time.time()
    for number in range(20):
        equal(s3.put("bucket", f"tmp/{number:02}", b"x" * 100).status, 200, "put")
        tags = {"x-amz-tagging": "keep=no"} if number < 5 else {"x-amz-tagging": "keep=yes"}
        equal(s3.request("PUT", f"/bucket/data/{number:02}", body=b"x" * (number + 1), headers=tags).status, 200, "put")
    equal(s3.request("POST", "/bucket/upload", "uploads=").status, 200, "begin an upload")
    rules_put(s3, "bucket", rule("tmp", expires(1), "<Prefix>tmp/</Prefix>"),
              rule("tagged", expires(1), "<Tag><Key>keep</Key><Value>no</Value></Tag>"),
              rule("large", expires(2), "<And><Prefix>data/</Prefix><ObjectSizeGreaterThan>19</ObjectSizeGreaterThan></And>"),
              rule("uploads", "<AbortIncompleteMultipartUpload><DaysAfterInitiation>1</DaysAfterInitiation></AbortIncompleteMultipartUpload>"))
    wanted = [f"data/{number:02}" for number in range(5, 19)]
    until("what is due has gone", lambda: keys(s3, "bucket") == wanted)
    true(time.time() - began > 2 * DAY_S, "a rule of two days acted too early")
    equal(s3.request("GET", "/bucket", "uploads=").values("UploadId"), [], "uploads")
    until("the rules have said what they did", lambda: removed(up, "bucket") == {"tmp": 20, "tagged": 5, "large": 1, "uploads": 1})
    shown = up.cli("bucket", "show", "bucket")[1]
    equal((shown["objects"], shown["bytes"]), (14, sum(range(6, 20))), "objects and bytes of the bucket")
    await_later_pass(up, "bucket")
    equal(keys(s3, "bucket"), wanted, "what no rule names")
    true("cairn_lifecycle_removed_total 27" in up.http("/metrics")[1], "the metric")
    has(up.log, "lifecycle_day_is_short", "log")
    equal(up.cli("fsck")[1]["clean"], True, "fsck")
    equal(up.stop(), 0, "end")


def versions_markers_and_locks(world):
    """The current one gets a marker, older ones go but for the newest, then the marker; what is held stays, whatever the rules say."""
    up = any_store(world, *DAY)
    s3 = up.s3()
    versioned(s3, "bucket")
    versioned(s3, "locked", {"x-amz-bucket-object-lock-enabled": "true"})
    for _ in range(5):
        equal(s3.put("bucket", "k", b"x").status, 200, "put")
    held = s3.request("PUT", "/locked/k", body=b"held", headers={"x-amz-object-lock-legal-hold": "ON", "content-md5": md5_base64(b"held")})
    equal((held.status, s3.put("locked", "k", b"newer").status), (200, 200), "put")
    older = "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays>{}</NoncurrentVersionExpiration>"
    rules_put(s3, "bucket", rule("older", older.format("<NewerNoncurrentVersions>2</NewerNoncurrentVersions>")))
    rules_put(s3, "locked", rule("all", expires(1) + older.format("")))
    until("but three versions have gone", lambda: len(versions(s3, "bucket")) == 3)
    until("all but the held version and its marker has gone", lambda: len(versions(s3, "locked")) == 2)
    await_later_pass(up, "bucket", "locked")
    equal((len(versions(s3, "bucket")), s3.get("bucket", "k").body), (3, b"x"), "what the rule spares")
    got = s3.request("GET", "/locked/k", f"versionId={held.headers['x-amz-version-id']}")
    equal((got.status, got.body), (200, b"held"), "the held version")
    equal(up.cli("bucket", "show", "locked")[1]["lifecycle_rules"]["rules"][0]["locked"], 1, "versions that are locked")
    rules_put(s3, "bucket", rule("all", expires(1) + older.format("")),
              rule("markers", "<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>"))
    until("nothing is left, not even a marker", lambda: not versions(s3, "bucket"))
    equal(up.stop(), 0, "end")


def goes_to(name, days, older=False):
    action, count = ("NoncurrentVersionTransition", "NoncurrentDays") if older else ("Transition", "Days")
    return f"<{action}><{count}>{days}</{count}><StorageClass>{name}</StorageClass></{action}>"


def class_of(s3, bucket, key, query=""):
    return s3.request("HEAD", f"/{bucket}/{key}", query).headers.get("x-amz-storage-class", "STANDARD")


def transitions(world):
    """From code to code, each in its time, under a reader; small objects stay; older versions by their own rule."""
    up = world.up(world.dirs(6), *DAY)
    s3 = up.s3()
    versioned(s3, "bucket")
    for name, code in (("WARM", "3+3"), ("GLACIER", "5+1")):
        equal(up.cli("class", "set", name, code)[0], 0, "class set")
    large = pattern("large", 3 << 20)
    older = "versionId=" + s3.put("bucket", "large", large).headers["x-amz-version-id"]
    began = time.time()
    written = s3.put("bucket", "large", large).headers
    equal(s3.put("bucket", "small", pattern("small", 100 << 10)).status, 200, "put")
    rules_put(s3, "bucket", rule("r", goes_to("WARM", 1) + goes_to("GLACIER", 3) + goes_to("DEEP_ARCHIVE", 1, older=True)))
    shown = up.cli("lifecycle", "preview", "bucket", "--days=2")[1]["versions"]
    equal({(entry["key"], entry["action"]) for entry in shown}, {("large", "transition")}, "preview")

    def is_in(name):
        got = s3.get("bucket", "large")
        true(got.body == large and all(got.headers[same] == written[same] for same in ("etag", "x-amz-version-id")), f"the object: {got}")
        return got.headers.get("x-amz-storage-class") == name

    for name, code, days in (("WARM", "3+3", 1), ("GLACIER", "5+1", 3)):
        until(f"it is in {name}", lambda name=name: is_in(name))
        true(time.time() - began > days * DAY_S, f"it went to {name} too early")
        equal([extent["erasure"] for extent in up.cli("explain", "bucket", "large")[1]["extents"]], [code], "its code")
    equal(s3.stat("bucket", "large").headers["x-amz-restore"], 'ongoing-request="false"', "what clients ask of an archive class")
    equal((class_of(s3, "bucket", "small"), class_of(s3, "bucket", "large", older)), ("STANDARD", "DEEP_ARCHIVE"), "classes")
    until("the rule has said what it did", lambda: up.cli("bucket", "show", "bucket")[1]["lifecycle_rules"]["rules"][0]["moved"] == 3)
    until("the old extents are freed", lambda: "cairn_gc_extents_freed_total 2" in up.http("/metrics")[1])
    equal(up.cli("fsck")[1]["clean"], True, "fsck")
    equal(up.stop(), 0, "end")


def tag_during_a_pass(s3, bucket):
    """Returns the keys that were tagged anew. There are none if the pass was quicker than this client."""
    equal(s3.make_bucket(bucket).status, 200, "make bucket")
    tagged = {"x-amz-tagging": "keep=no"}
    for number in range(MANY):
        equal(s3.request("PUT", f"/{bucket}/{number:05}", body=b"x", headers=tagged).status, 200, "put")
    days_pass(2)
    rules_put(s3, bucket, rule("no", expires(1), "<Tag><Key>keep</Key><Value>no</Value></Tag>"))
    until("it removes", lambda: s3.get(bucket, "00000").status == 404, pause_seconds=0)
    body = b"<Tagging><TagSet><Tag><Key>keep</Key><Value>yes</Value></Tag></TagSet></Tagging>"
    kept = set()
    for turn in range(100):
        left = s3.request("GET", f"/{bucket}", "list-type=2&max-keys=400").values("Key")
        for key in left[turn % 67::67]:  # the next that would go: within what is under way, and behind it
            answer = s3.request("PUT", f"/{bucket}/{key}", "tagging=", body, {"content-md5": md5_base64(body)})
            kept |= {key} if answer.status == 200 else set()
        rules_put(s3, "other", rule("a", expires(1)), rule("b", expires(1)).replace("Enabled", "Disabled"))
        rules_put(s3, "other", rule("a", expires(1)).replace("Enabled", "Disabled"), rule("b", expires(1)))
    until("the rest has gone", lambda: len(keys(s3, bucket)) == len(kept))
    equal(keys(s3, bucket), sorted(kept), "what was tagged anew")
    return kept


def clients_change_their_mind(world):
    """While a pass removes what is tagged, others are tagged anew, and the rules of another bucket change: what got its 200 is there."""
    up = any_store(world, *DAY)
    s3 = up.s3()
    equal(s3.make_bucket("other").status, 200, "make bucket")
    true(any(tag_during_a_pass(s3, f"bucket{attempt}") for attempt in range(5)), "nothing was tagged anew: this proves nothing")
    equal(up.stop(), 0, "end")


def paused_with_a_suspension(world):
    """From the command's answer on nothing goes, although a pass is under way. Other accounts' rules go on, and a restart changes nothing."""
    dirs = world.dirs(1)
    up = world.up(dirs, *DAY)
    made = up.cli("account", "create", "acme")[1]
    s3 = S3("127.0.0.1", up.port, made["access_key"], made["secret_key"])
    equal([s3.make_bucket("bucket").status, up.s3().make_bucket("other").status], [200, 200], "make buckets")
    for number in range(MANY):
        equal(s3.put("bucket", f"{number:05}", b"x").status, 200, "put")
    rules_put(up.s3(), "other", rule("all", expires(1)))
    await_later_pass(up, "other")
    rules_put(s3, "bucket", rule("all", expires(1)))
    until("it removes", lambda: "cairn_lifecycle_removed_total 0" not in up.http("/metrics")[1])
    true(up.cli("account", "suspend", "acme", "--pause-lifecycle")[1]["lifecycle_paused"], "the answer")
    equal(up.s3().put("bucket", "late", b"x").status, 200, "an object that stays even if the pass has ended")
    left = up.cli("bucket", "show", "bucket")[1]["objects"]
    true(up.cli("account", "suspend", "acme")[1]["lifecycle_paused"], "a second suspension has ended the pause")
    has(up.cli("lifecycle", "list", json_wanted=False)[1], ["paused", "acting"], "the list")
    has(up.cli("bucket", "show", "bucket", json_wanted=False)[1], "paused while the account is suspended", "the bucket")
    await_later_pass(up, "other")
    equal(up.stop(), 0, "end")
    up = world.up(dirs, *DAY)
    equal(up.s3().put("other", "key", b"x").status, 200, "put")
    until("the other account's object has gone", lambda: not keys(up.s3(), "other"))
    equal(up.cli("bucket", "show", "bucket")[1]["objects"], left, "objects during the pause")
    equal(up.cli("status")[0], 0, "status")
    equal(up.cli("account", "resume", "acme")[1]["lifecycle_paused"], False, "the answer")
    until("the rest has gone", lambda: not keys(up.s3(), "bucket"))
    equal(up.stop(), 0, "end")


def killed_meanwhile(world):
    """kill -9 in the middle of a pass: the next life goes on, and what no rule names is there."""
    dirs = world.dirs(1)
    up = world.up(dirs, *DAY)
    s3 = up.s3()
    equal(s3.make_bucket("bucket").status, 200, "make bucket")
    for number in range(MANY):
        equal(s3.put("bucket", f"{'tmp' if number % 2 else 'keep'}/{number:05}", b"x").status, 200, "put")
    rules_put(s3, "bucket", rule("tmp", expires(1), "<Prefix>tmp/</Prefix>"))
    until("it removes", lambda: "cairn_lifecycle_removed_total 0" not in up.http("/metrics")[1])
    up.kill()
    up = world.up(dirs, *DAY)
    s3 = up.s3()
    until("the rest has gone", lambda: up.cli("bucket", "show", "bucket")[1]["objects"] == MANY // 2)
    equal(s3.request("GET", "/bucket", "list-type=2&prefix=tmp/").values("Key"), [], "what the rule names")
    equal(up.cli("fsck")[1]["clean"], True, "fsck")
    equal(up.stop(), 0, "end")


def the_clock_is_a_year_ahead(world):
    """Nothing goes, and `status` says why; when somebody says that the clock is right, the rules go by it."""
    dirs = world.dirs(1)
    up = world.up(dirs)
    s3 = up.s3()
    equal((s3.make_bucket("bucket").status, s3.put("bucket", "k", b"x").status), (200, 200), "put")
    rules_put(s3, "bucket", rule("r", expires(30)))
    equal(up.cli("lifecycle", "start", "bucket")[0], 0, "start")  # it looks at once
    until("the day is known", lambda: up.cli("bucket", "show", "bucket")[1]["lifecycle_rules"]["pass_ended"])
    equal(up.stop(), 0, "end")

    ahead = shifted_clock(world.base, YEAR_S)  # the command as well: it signs with the time
    up = world.up(dirs, env=ahead)

    def ask(*words, json_wanted=True):
        code, out, err = up.cli(*words, env=ahead, json_wanted=json_wanted)
        equal(code, 0, f"cairn {words}: {err}")
        return out

    until("the day waits", lambda: ask("status")["lifecycle_day_waits_seconds"] > 0)
    true(abs(ask("status")["lifecycle_day_waits_seconds"] - YEAR_S) < 600, "it waits for another time")
    has(ask("status", json_wanted=False), "cairn lifecycle confirm-day", "status")
    equal(ask("bucket", "show", "bucket")["objects"], 1, "objects")
    ask("lifecycle", "confirm-day")
    until("the object has gone", lambda: ask("bucket", "show", "bucket")["objects"] == 0)
    equal(ask("status")["lifecycle_day_waits_seconds"], 0, "it waits")
    wrong = ask("bucket", "show", "bucket")["lifecycle_rules"]["pass_began"]
    equal(up.stop(), 0, "end")

    up = world.up(dirs)  # it was wrong after all
    equal(up.cli("lifecycle", "confirm-day")[0], 0, "confirm-day")
    until("the rules go by the right day", lambda: up.cli("bucket", "show", "bucket")[1]["lifecycle_rules"]["pass_began"] < wrong)
    equal(up.stop(), 0, "end")


def program(path):
    return mock.patch.dict(os.environ, {"CAIRN_BINARY": path})


def voters_agree_on_the_day(world):
    with_cluster(lambda cluster: agreed(cluster, shifted_clock(world.base, 5 * 86400)), nodes=3, disks=1, gateways=1, voters=3)


def agreed(cluster, ahead):
    """One voter of three is five days ahead, and leads: nothing goes. With a second one it does."""
    s3 = cluster.s3()
    equal((s3.make_bucket("bucket").status, s3.put("bucket", "k", b"x").status), (200, 200), "put")
    rules_put(s3, "bucket", rule("r", expires(2)))
    cluster.output("lifecycle", "start", "bucket")
    until("the day is known", lambda: cluster.ask("bucket", "show", "bucket")["lifecycle_rules"]["pass_ended"])
    first, second, third = [voter["name"] for voter in voters_of(cluster)]

    def restart(name, env=()):
        with mock.patch.dict(os.environ, env):
            cluster.tool("restart", name)

    def leads_in_the_end(what, ask, others):
        """A voter that ends hands its lead on."""
        for turn in range(20):
            restart(others[turn % len(others)])
            with contextlib.suppress(NotReached):  # another voter has won the election
                return until(what, ask, seconds=8)
        raise AssertionError(f"never {what}")

    restart(first, ahead)
    leads_in_the_end("the day waits", lambda: "lifecycle_day_waits" in cluster.log_of(first), [second, third])
    until("the leader has planned its jobs", lambda: read_metric(cluster.process(first)["admin"], "cairn_job_planner_rounds_total"))
    await_idle_job_worker(cluster.process("gateway1")["admin"])
    equal(keys(s3, "bucket"), ["k"], "objects")
    restart(second, ahead)
    leads_in_the_end("the object has gone", lambda: s3.get("bucket", "k").status == 404, [third])
    has(cluster.log_of(first) + cluster.log_of(second), "lifecycle_day_agreed", "log")


def asleep_after_an_upgrade(world):
    """Rules that were stored when nothing acted on them wait until somebody wakes them."""
    dirs = world.dirs(1)
    with program(program_of(FIRST_RELEASE)):
        up = world.up(dirs)
        s3 = up.s3()
        for bucket in ("forgotten", "again"):
            equal((s3.make_bucket(bucket).status, s3.put(bucket, "k", b"x").status), (200, 200), "put")
            rules_put(s3, bucket, rule("r", expires(1)))
        equal(up.stop(), 0, "end")
    up = world.up(dirs, *DAY)
    s3 = up.s3()
    days_pass(2)  # the objects are due
    await_checks(f"127.0.0.1:{up.admin_port}", "cairn_job_planner_rounds_total")
    await_idle_job_worker(f"127.0.0.1:{up.admin_port}")
    equal((keys(s3, "forgotten"), keys(s3, "again")), (["k"], ["k"]), "objects under rules that sleep")
    equal(sorted(up.status()["lifecycle_asleep"]), ["again", "forgotten"], "status")
    has(up.cli("status", "--verbose", json_wanted=False)[1], ["rules of 2 buckets are inactive", "forgotten"], "status")
    has(up.cli("bucket", "show", "forgotten", json_wanted=False)[1], "cairn lifecycle start", "bucket show")
    code, shown, err = up.cli("lifecycle", "preview", "forgotten")
    equal((code, [version["key"] for version in shown["versions"]]), (0, ["k"]), f"preview: {err}")
    code, _, err = up.cli("lifecycle", "add", "forgotten", "--abort-uploads", "7d", "--endpoint", f"http://127.0.0.1:{up.port}")
    equal((code, "asleep" in err), (1, True), f"adding a rule must not activate the others: {err}")
    equal(up.cli("lifecycle", "start", "forgotten")[0], 0, "start")
    until("the woken rule acts", lambda: not keys(s3, "forgotten"))
    rules_put(s3, "again", rule("r", expires(1)))
    until("the rule that was put again acts", lambda: not keys(s3, "again"))
    equal(up.status()["lifecycle_asleep"], [], "status")
    equal(up.stop(), 0, "end")


def transitions_sleep_after_an_upgrade(world):
    """Of rules that expired objects and moved none, the one goes on and the other waits."""
    dirs = world.dirs(1)
    with program(program_of(EXPIRES_ONLY)):
        up = world.up(dirs)
        s3 = up.s3()
        equal(s3.make_bucket("bucket").status, 200, "make bucket")
        equal((s3.put("bucket", "tmp", b"x").status, s3.put("bucket", "large", bytes(1 << 20)).status), (200, 200), "put")
        rules_put(s3, "bucket", rule("tmp", expires(2), "<Prefix>tmp</Prefix>"), rule("cold", goes_to("GLACIER", 0)))
        equal(up.stop(), 0, "end")
    up = world.up(dirs, *DAY)
    s3 = up.s3()
    until("the rule that expires acts", lambda: keys(s3, "bucket") == ["large"])
    equal(class_of(s3, "bucket", "large"), "STANDARD", "class under a transition that sleeps")
    has(up.cli("bucket", "show", "bucket", json_wanted=False)[1], "cairn lifecycle start", "bucket show")
    equal(up.status()["lifecycle_asleep"], ["bucket"], "status")
    equal(up.cli("lifecycle", "start", "bucket")[0], 0, "start")
    until("the woken transition acts", lambda: class_of(s3, "bucket", "large") == "GLACIER")
    equal(up.stop(), 0, "end")


def leaders_are_killed(_world):
    with_cluster(in_cluster, nodes=3, disks=1, gateways=1, voters=3, lifecycle_day=DAY[1])


def in_cluster(cluster):
    """kill -9 of the voter that leads, in each of two passes: another one goes on."""
    s3 = cluster.s3()
    equal(s3.make_bucket("bucket").status, 200, "make bucket")
    for number in range(MANY):
        equal(s3.put("bucket", f"{'tmp' if number % 2 else 'keep'}/{number:05}", b"x").status, 200, "put")
    for prefix in ("tmp/00", "tmp/"):  # each kill gets work of its own, however fast the pass before it was
        before = until("a voter leads", lambda: objects(cluster))
        rules_put(s3, "bucket", rule("tmp", expires(1), f"<Prefix>{prefix}</Prefix>"))
        until("it removes", lambda before=before: (objects(cluster) or before) < before)
        leader = leader_of(cluster)["name"]
        cluster.tool("kill", leader)
        until("another one leads", lambda: objects(cluster) is not None)
        cluster.tool("start", leader)
    until("the rest has gone", lambda: objects(cluster) == MANY // 2)
    equal(s3.request("GET", "/bucket", "list-type=2&prefix=tmp/").values("Key"), [], "what the rule names")


def objects(cluster):
    """None: no voter leads."""
    shown = cluster.try_cli("bucket", "show", "bucket", "--json")
    return json.loads(shown)["objects"] if shown else None


def preview_says_what_goes(world):
    """More than a page of versions, an upload, a lock; with --json and without; and what is wrong with a question."""
    up = any_store(world)
    s3 = up.s3()
    versioned(s3, "bucket", {"x-amz-bucket-object-lock-enabled": "true"})
    for number in range(1005):
        equal(s3.put("bucket", f" {number:04}", b"x").status, 200, "put")
    equal(s3.request("PUT", "/bucket/old", body=b"1", headers={"x-amz-object-lock-legal-hold": "ON", "content-md5": md5_base64(b"1")}).status,
          200, "put")
    equal((s3.put("bucket", "old", b"2").status, s3.request("POST", "/bucket/up", "uploads=").status), (200, 200), "put")
    equal(up.cli("lifecycle", "preview", "bucket")[0], 1, "preview without rules")
    rules_put(s3, "bucket", rule("r", expires(3) + "<NoncurrentVersionExpiration><NoncurrentDays>2</NoncurrentDays></NoncurrentVersionExpiration>"
                                 "<AbortIncompleteMultipartUpload><DaysAfterInitiation>1</DaysAfterInitiation></AbortIncompleteMultipartUpload>"))
    equal(up.cli("lifecycle", "preview", "bucket", "--days=0")[1]["versions"], [], "today")
    shown = up.cli("lifecycle", "preview", "bucket", "--days", "4")[1]["versions"]
    kinds = [entry["action"] for entry in shown]
    equal((kinds.count("expire"), kinds.count("remove version"), kinds.count("abort upload")), (1006, 1, 1), "in four days")
    equal([entry["key"] for entry in shown if entry.get("locked")], ["old"], "locked")
    equal([entry["key"] for entry in shown[:1005]], [f" {number:04}" for number in range(1005)], "keys, in order")
    true(all(re.fullmatch(r"\d{4}-\d\d-\d\dT00:00:00\.000Z", entry["when"]) for entry in shown), "each goes at midnight")
    has(up.cli("lifecycle", "preview", "bucket", "--days=4", json_wanted=False)[1], ["remove version", "locked", "abort upload"], "the table")
    for words in (("preview", "nope"), ("preview", "bucket", "--days=x"), ("start", "nope"), ("list", "--days=2")):
        true(up.cli("lifecycle", *words)[0] != 0, f"lifecycle {words} is fine")
    equal([bucket["name"] for bucket in up.cli("lifecycle", "list")[1]["buckets"]], ["bucket"], "list")
    equal(up.stop(), 0, "end")


if __name__ == "__main__":
    run_cases("lifecycle", {case.__name__: case for case in (
        objects_uploads_and_counters, versions_markers_and_locks, transitions, clients_change_their_mind, killed_meanwhile,
        the_clock_is_a_year_ahead, voters_agree_on_the_day, asleep_after_an_upgrade, transitions_sleep_after_an_upgrade, leaders_are_killed,
        preview_says_what_goes, paused_with_a_suspension)})
