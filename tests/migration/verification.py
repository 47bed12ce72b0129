#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""A migration never certifies a loss: whatever a MOCK source does wrong, the result equals the model or `finish` refuses.

MIGRATION_SEED=N repeats a run. The default is a random seed.
"""
import concurrent.futures
import dataclasses
import itertools
import os
import random
import subprocess
import time

import boto3
import botocore.config
import botocore.exceptions

from tests.cluster.cluster_world import BINARY
from tests.harness.past_program import program_of
from tests.harness.server_world import NeedsPrivilege, run_cases
from tests.migration.bucket_comparison import assert_equals_model
from tests.migration.faulty_sources import (ANNOUNCEMENTS, EmptyPages, Encoding, Healthy, Hiding, Ignoring, Omitting, Paging, Refusing,
                                            Truncating)
from tests.migration.migration_world import MIB, CairnSource, ClusterTarget, Minio, Target, code_of, equal, has, true, until, versioned
from tests.migration.mock_source import Answer, MockSource, Version, document, refusal

SEED = int(os.environ.get("MIGRATION_SEED") or random.randrange(1 << 32))


def finishes(target, source):
    """Acts like an operator who repeats the copy once, and forces nothing."""
    name = source.bucket
    for _ in range(2):
        target.attempt("migrate", "start", name, "--wait")
        source.use(target.boto)
        target.attempt("migrate", "verify", name)
        if target.attempt("migrate", "finish", name, "--no-recheck").returncode == 0:
            print(f"{name} has finished: {type(source).__name__} {source.variant}")
            assert_equals_model(target.boto, source.versions, name)
            return True
    return False


def judge(world, fault, variants, harmless=()):
    """A healthy source and the harmless variants must finish, so that refusing everything does not pass."""
    print(f"MIGRATION_SEED={SEED}")
    target, sources = Target(world), []
    for number, variant in enumerate([None, *harmless, *variants]):
        source = (fault if variant else Healthy)(world, random.Random(f"{SEED} {variant}"), variant)
        source.bucket = f"source-{number}"
        target.connect(source, name=source.bucket)
        sources.append(source)
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        results = list(pool.map(lambda source: finishes(target, source), sources))
    for source, has_finished in zip(sources[:len(harmless) + 1], results, strict=False):
        true(has_finished, f"{source.variant}: {target.attempt('migrate', 'status', source.bucket).stdout}")
    target.stop()


def wrong_pages(world):
    ways = ("skips the next", "repeats rows", "repeats itself", "claims to be the last", "lacks its end", "lacks its start", "is empty")
    judge(world, Paging, itertools.product(ways, (None, 2)))


def empty_pages(world):
    """At some of these places, the short listing across the end of the page before is empty too."""
    judge(world, EmptyPages, [("is empty", place) for place in range(-2, 5)], harmless=["every other"])


def omitted_versions(world):
    judge(world, Omitting, ["key", "version"])


def hidden_keys(world):
    judge(world, Hiding, ["counted", "read"])


def wrong_encodings(world):
    judge(world, Encoding, ["raw keys", "twice", "raw plus"], harmless=["raw markers"])


def truncated_answers(world):
    judge(world, Truncating, ["listing", "tagging", "object"])


def ignored_parameters(world):
    judge(world, Ignoring, ["versions", "key-marker", "version-id-marker", "continuation-token", "versionId", "Range", *ANNOUNCEMENTS],
          harmless=["max-keys", "encoding-type", "list-type", "partNumber", "prefix"])


def refused_calls(world):
    refusals = ((403, "AccessDenied"), (404, "NoSuchKey"), (500, "InternalError"), (501, "NotImplemented"))
    judge(world, Refusing, [(call, *how) for call in (*ANNOUNCEMENTS, "GET") for how in refusals],
          harmless=[(call, None, None) for call in ANNOUNCEMENTS])


def started(world, source, *words, target_type=Target):
    target = target_type(world)
    target.connect(source)
    target.ask("migrate", "start", "old", *words)
    return target


def read_after_the_comparison(world, target_type):
    source = Hiding(world, random.Random(1), "read")
    target = started(world, source, "--wait", target_type=target_type)
    target.ask("migrate", "verify", "old")
    source.use(target.boto)
    return source, target


def a_served_key_outlives_a_crash(world):
    source, target = read_after_the_comparison(world, Target)
    target.kill()
    target.start()
    has(target.text("migrate", "finish", "old", "--no-recheck", status=1), ["has not arrived"])
    target.text("fsck")
    source.rows = lambda query: MockSource.rows(source, query)
    for words in (["start", "old", "--wait"], ["verify", "old"], ["finish", "old"]):
        target.ask("migrate", *words)
    assert_equals_model(target.boto, source.versions)


def a_served_key_counts_in_a_cluster(world):
    _, target = read_after_the_comparison(world, ClusterTarget)
    has(target.text("migrate", "finish", "old", "--no-recheck", status=1), ["has not arrived"])
    has(target.text("migrate", "verify", "old", status=1), ["does not list"])


def a_rolling_upgrade_claims_no_more_than_it_checks(world):
    target = ClusterTarget(world, program=program_of("5b02ddc"), voters=1, nodes=3, gateways=1)
    source = MockSource(world, [Version("key", [b"text"])])
    voter, *nodes, gateway = (process["name"] for process in target.state()["processes"])

    def upgrade(*names):
        for name in names:
            target.tool("restart", name, "--binary", BINARY)
        target.output("status", "--wait", "60s")

    upgrade(voter)
    target.connect(source)
    target.ask("migrate", "start", "old", "--wait")
    has(target.text("migrate", "verify", "old"), ["an older release took part"])
    upgrade(gateway)
    has(target.text("migrate", "verify", "old"), ["recorded from format level 12 on"])
    source.versions.append(Version("late", [b"text"], "1"))
    target.boto.head_object(Bucket="bucket", Key="late")
    has(target.text("migrate", "start", "old", "--wait", status=1), ["needs format level 12"])
    upgrade(*nodes)
    until("the level has risen", lambda: target.attempt("migrate", "start", "old", "--wait").returncode == 0)
    has(target.text("migrate", "verify", "old"), ["every key that clients had read"])


def a_new_bucket_is_noticed(world):
    source = CairnSource(world)
    source.boto.create_bucket(Bucket="first")
    target = started(world, source, "--wait")
    source.boto.create_bucket(Bucket="invoices")
    equal(target.ask("migrate", "verify", "old", status=1)["unmigrated"], ["invoices"])
    for words in ([], ["--no-recheck"]):
        has(target.text("migrate", "finish", "old", *words, status=1), ["invoices"])
    has(target.text("migrate", "finish", "old", "first"), ["not migrated: invoices"])
    for words in (["start", "old", "invoices", "--paused"], ["finish", "old", "invoices", "--force"]):
        target.ask("migrate", *words)
        has(target.text("migrate", "finish", "old", "first"), ["or not proved: invoices"])


def refusals_are_not_absence(world):
    source, target = MockSource(world, [Version("key", [b"new"], "2"), Version("key", [b"old"], "1")]), Target(world)
    target.connect(source)
    source.intercept = lambda _, query: "policy" in query and Answer(404, b"a proxy's page")
    has(target.text("migrate", "start", "old", status=1), ["404"])
    source.intercept = lambda _, query: "versions" in query and refusal(501, "NotImplemented")
    has(target.text("migrate", "start", "old", status=1), ["--without old-versions"])
    target.ask("migrate", "start", "old", "--wait", "--without", "old-versions")
    has(target.text("migrate", "verify", "old").partition("Not proved:")[2], ["old versions"])
    source.intercept = lambda key, query: not key and query.keys() <= {"max-buckets"} and refusal(403, "AccessDenied")
    has(target.text("migrate", "finish", "old", "--no-recheck"), ["did not list its buckets"])


def a_late_fallback_loses_no_version(world):
    source = MockSource(world, [Version("key", [b"new"]), Version("key", [b"old"], "1")])
    target = started(world, source, "--paused")
    source.intercept = lambda _, query: "versions" in query and refusal(501, "NotImplemented")
    for words in (["resume", "old", "--wait"], ["verify", "old"]):
        has(target.text("migrate", *words, status=1), ["does not list its versions"])


def a_tier_at_the_source_is_named(world):
    source, target = CairnSource(world), Target(world)
    for bucket in ("archive", "data"):
        source.boto.create_bucket(Bucket=bucket)
    for name in ("old", "far"):
        target.connect(source, name=name)
    target.ask("class", "set", "COLD", "--remote", "far", "--bucket", "archive", "--prefix", "cairn")
    has(target.text("migrate", "start", "old", status=1), ["archive: tier:", "COLD"])
    target.ask("migrate", "start", "old", "data", "--wait")
    target.ask("migrate", "verify", "old", "data")
    has(target.text("migrate", "finish", "old", "data"), ["Do not delete the source's bucket archive", "COLD"])


def damage_shows_in_plans_and_reads(world):
    def spoil(answer):
        return dataclasses.replace(answer, body=b"!" + answer.body[1:])

    def is_served(key):
        try:
            return code_of(lambda: target.boto.get_object(Bucket="bucket", Key=key)["Body"].read()) is None
        except botocore.exceptions.BotoCoreError:
            return False

    crc = {"x-amz-checksum-crc32": "y/Q5Jg==", "x-amz-checksum-type": "FULL_OBJECT"}
    versions = [Version("small", [b"text"], spoil=spoil), Version("large", [bytes(MIB)], spoil=spoil),
                Version("parts", [b"1234", b"56789"], headers=crc, spoil=spoil)]
    target = Target(world)
    target.connect(MockSource(world, [*versions, Version("long id", [b"text"], "v" * 200)]))
    has(target.text("migrate", "plan", "old"), [*(f"problem  bucket: sample: '{one.key}'" for one in versions), "cannot keep their ids"])
    target.ask("migrate", "start", "old", "--paused")
    for version in versions:
        true(not is_served(version.key), f"the damaged {version.key} is refused")
        version.spoil = None
        true(is_served(version.key), f"the intact {version.key} is served")


def unchecked_contents_are_named(world):
    source = MockSource(world, [Version("key", [b"one", b"two"])])
    source.knows_parts = False
    target = started(world, source, "--wait")
    for words, is_proved in (([], False), (["--bytes"], True), ([], True), (None, False)):
        if words is None:
            target.ask("migrate", "start", "old", "--wait")
        proof = target.ask("migrate", "verify", "old", *(words or []))["migrations"][0]["proof"]
        has(" ".join(proof["proved" if is_proved else "unproved"]), ["the contents"])


def a_hidden_marker_is_not_absence(world):
    source = Minio(world)
    versioned(source.boto, "bucket")
    ids = {key: source.boto.put_object(Bucket="bucket", Key=key, Body=b"text")["VersionId"] for key in ("a", "a/b")}
    source.boto.delete_object(Bucket="bucket", Key="a/b")
    target = started(world, source, "--paused")
    hidden = {"Bucket": "bucket", "Key": "a/b", "VersionId": ids["a/b"]}
    target.boto.head_object(**hidden)
    has(target.text("migrate", "resume", "old", "--wait", status=1), ["does not list it"])
    has(target.text("migrate", "verify", "old", status=1), ["has not arrived"])
    equal(target.boto.get_object(**hidden)["Body"].read(), b"text")


def force_shows_no_refuted_proof(world):
    _, target = read_after_the_comparison(world, Target)
    equal(target.ask("migrate", "finish", "old", "--force")["migrations"][0]["proof"]["proved"], [])


def unread_locks_are_named(world):
    source = MockSource(world, [Version("key", [b"text"])])
    source.intercept = lambda _, query: "object-lock" in query and refusal(403, "AccessDenied")
    target = started(world, source, "--wait", "--without", "lock")
    has(target.text("migrate", "verify", "old").partition("Not proved:")[2], ["retention and legal holds"])


def a_throttled_sample_is_no_problem(world):
    source, target = MockSource(world, [Version("key", [b"text"])]), Target(world)
    refusals = iter([dataclasses.replace(refusal(503, "SlowDown"), headers={"Retry-After": 4})])
    source.intercept = lambda key, _: key == "key" and next(refusals, None)
    target.connect(source)
    plan = target.text("migrate", "plan", "old")
    true("throttled" in plan and "cannot be copied" not in plan, plan)


def a_listed_folder_must_arrive(world):
    source = Minio(world)
    source.boto.create_bucket(Bucket="bucket")
    for key in ("logs/2024/x", "logs/2024/y", "logs"):
        source.boto.put_object(Bucket="bucket", Key=key, Body=b"text")
    target = started(world, source, "--wait")
    target.ask("migrate", "verify", "old")
    equal(target.boto.list_objects_v2(Bucket="bucket", Prefix="logs/2024/")["KeyCount"], 2)
    has(target.text("migrate", "finish", "old", "--no-recheck", status=1), ["logs/2024/x"])
    target.ask("migrate", "start", "old", "--wait")
    has(target.text("migrate", "verify", "old", status=1), ["may omit others"])


def small_disks_mount(world):
    for number in range(3):
        folder = world.dir(f"target{number}")
        if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=600m", "tmpfs", folder], capture_output=True, check=False).returncode != 0:
            raise NeedsPrivilege("a tmpfs cannot be mounted")
        world.cleanup.callback(subprocess.run, ["umount", "--lazy", folder], check=False)


def disks_fill(target):
    versioned(target.boto, "other")
    for folder in target.disks:
        space = os.statvfs(folder)
        subprocess.run(["fallocate", "-l", str(space.f_bavail * space.f_bsize - 2 * MIB), os.path.join(folder, "others")], check=True)
    until("even a delete marker is refused", lambda: code_of(target.boto.delete_object, Bucket="other", Key="key"))


def full_metadata_serves_no_new_key_after_verification(world):
    small_disks_mount(world)
    source = CairnSource(world)
    versioned(source.boto, "bucket")
    source.boto.put_object(Bucket="bucket", Key="folder/early", Body=b"text")
    target = started(world, source, "--wait")
    target.ask("migrate", "verify", "old")
    disks_fill(target)
    source.boto.put_object(Bucket="bucket", Key="late", Body=b"text")
    equal(code_of(target.boto.head_object, Bucket="bucket", Key="late"), "503", "a key that would be forgotten")
    target.boto.head_object(Bucket="bucket", Key="folder/early")
    equal(target.boto.list_objects_v2(Bucket="bucket", Prefix="folder/")["KeyCount"], 1, "keys that have arrived")


def full_metadata_serves_only_listed_keys(world):
    small_disks_mount(world)
    source = Hiding(world, random.Random(1), "read")
    target = started(world, source, "--paused")
    disks_fill(target)
    for version in source.rows({}):
        target.boto.head_object(Bucket="bucket", Key=version.key)
    equal(code_of(source.use, s3=target.boto), "503", "a key that would be forgotten")


def a_refused_confirmation_confirms_nothing(world):
    class EndingEarly(MockSource):
        def listing(self, query):
            if "[minio_cache" in query.get("marker", ""):
                return refusal(403, "AccessDenied")
            return dataclasses.replace(super().listing(query), headers={"X-Xss-Protection": "1"})

        def rows(self, query):
            return [] if "marker" in query else super().rows(query)
    target = started(world, EndingEarly(world, [Version(key, [b"text"]) for key in ("d/1", "d/2")]), "--paused")
    true(code_of(target.boto.list_objects, Bucket="bucket", Marker="d/1"), "the listing fails")


def a_short_confirmation_confirms_nothing(world):
    class EndingEarly(MockSource):
        """After the marker "d/1", it sends two keys and claims the end. With MinIO's suffix, it sends one and has more."""

        def listing(self, query):
            return dataclasses.replace(super().listing(query), headers={"X-Xss-Protection": "1"})

        def page(self, query):
            page, marker = super().page(query), query.get("marker", "")
            if marker.startswith("d/1[minio_cache"):
                return dataclasses.replace(page, end=2, resume=2)
            return dataclasses.replace(page, end=3) if marker == "d/1" else page
    keys = [f"d/{number}" for number in range(1, 6)]
    target = started(world, EndingEarly(world, [Version(key, [b"text"]) for key in keys]), "--paused")
    pages = target.boto.get_paginator("list_objects").paginate(Bucket="bucket", Marker="d/1")
    equal([row["Key"] for page in pages for row in page.get("Contents", [])], keys[1:], "the keys")


def empty_page(marker):
    return document("ListVersionsResult", f"<IsTruncated>true</IsTruncated><NextKeyMarker>{marker}</NextKeyMarker>")


def empty_pages_in_a_cycle_stop_the_copy(world):
    source = MockSource(world, [Version("key", [b"text"])])
    target = started(world, source, "--paused")
    source.intercept = lambda _key, query: "versions" in query and empty_page("b" if query.get("key-marker") == "a" else "a")
    has(target.text("migrate", "start", "old", "--wait", status=1), ["the listing does not advance"])
    equal(code_of(lambda: target.boto.list_object_versions(Bucket="bucket")), "ServiceUnavailable", "a client's listing")
    has(target.text("migrate", "plan", "old", status=1), ["listing does not advance"])


def full_pages_in_a_cycle_stop_the_copy(world):
    class Cycling(MockSource):
        """It ignores key markers, and starts again after the second of three versions."""

        def page(self, query):
            page, start = super().page(query), int(query.get("version-id-marker") == "v3")
            return dataclasses.replace(page, start=start, end=start + 1, resume=start + 1) if "versions" in query else page
    target = started(world, Cycling(world, [Version("key", [b"text"], name) for name in ("v3", "v2", "v1")]), "--paused")
    for marker in ("a", "z"):
        equal(code_of(target.boto.list_object_versions, Bucket="bucket", KeyMarker=marker), "ServiceUnavailable",
              f"a listing after {marker}")
    has(target.text("migrate", "start", "old", "--wait", status=1), ["the listing does not advance"])


def endless_pages_end_a_clients_request(world):
    """Each request reaches another loop over pages. Together they take five minutes, which is the gateway's limit."""
    source, markers = MockSource(world, [Version(key, [b"text"]) for key in ("key", "odd//key")]), itertools.count()
    target = started(world, source, "--paused")

    def endless(_key, query):
        if "versions" not in query:
            return None
        if "/../" in query.get("prefix", ""):
            return refusal(400, "XMinioInvalidResourceName")
        time.sleep(0.5)
        return empty_page(f"{query.get('prefix', '')}{next(markers):09}")

    source.intercept = endless
    patient = boto3.session.Session().client("s3", "us-east-1", endpoint_url=target.boto.meta.endpoint_url,
                                             aws_access_key_id=target.keys[0], aws_secret_access_key=target.keys[1],
                                             config=target.boto.meta.config.merge(botocore.config.Config(read_timeout=450)))
    requests = [(patient.get_object, {"Key": "odd//key"}), (patient.delete_object_tagging, {"Key": "key"}),
                (patient.list_object_versions, {}), (patient.list_object_versions, {"Prefix": "odd/../"})]
    started_at = time.monotonic()

    def outcome(request):
        return code_of(request[0], Bucket="bucket", **request[1]), time.monotonic() - started_at >= 300
    with concurrent.futures.ThreadPoolExecutor(len(requests)) as pool:
        equal(list(pool.map(outcome, requests)), [("ServiceUnavailable", True)] * len(requests), "the answers, each after the limit")
    pages = next(markers)
    time.sleep(3)
    equal(next(markers), pages + 1, "the count of pages after the last answer")
    source.intercept = lambda _key, _query: None
    equal(target.boto.get_object(Bucket="bucket", Key="odd//key")["Body"].read(), b"text", "a read from the recovered source")


def a_repeated_marker_is_no_progress(world):
    class Repeating(MockSource):
        """After the marker "d/1", it sends that key again and claims the end. With MinIO's suffix, it sends an empty page."""

        def listing(self, query):
            answer = empty_page("e") if "[minio_cache" in query.get("key-marker", "") else super().listing(query)
            return dataclasses.replace(answer, headers={"X-Xss-Protection": "1"})

        def page(self, query):
            page = super().page(query)
            return dataclasses.replace(page, start=0, end=1) if query.get("key-marker") == "d/1" else page
    target = started(world, Repeating(world, [Version(key, [b"text"]) for key in ("d/1", "d/2")], page_rows=1), "--paused")
    has(target.text("migrate", "start", "old", "--wait", status=1), ["the listing does not advance"])


def an_empty_page_in_folder_order_stops_the_copy(world):
    source = MockSource(world, [Version(key, [b"text"]) for key in ("d-1", "d/1", "d/2")])
    source.server = "SeaweedFS"
    target = started(world, source, "--paused")
    source.intercept = lambda _key, query: query.keys() & {"versions", "key-marker", "delimiter"} == {"versions"} and empty_page("d/0")
    has(target.text("migrate", "start", "old", "--wait", status=1), ["an empty page in the middle of a listing"])


def incomplete_documents_are_errors(world):
    source = MockSource(world, [Version("key", [b"text"], tags={"a": "1", "b": "2"})])
    target = started(world, source, "--paused")
    for second, complaint in (("", "more tags than it sends"), ("<Tag><Key>b</Key></Tag>", "without its value")):
        tags = document("Tagging", f"<TagSet><Tag><Key>a</Key><Value>1</Value></Tag>{second}</TagSet>")
        source.intercept = lambda key, query, tags=tags: key and "tagging" in query and tags
        has(target.text("migrate", "start", "old", "--wait", status=1), [complaint])
    source.intercept = lambda key, query: not key and not query and document("ListAllMyBucketsResult")
    has(target.text("migrate", "plan", "old", status=1), ["not a list of buckets"])


CASES = (wrong_pages, empty_pages, refused_calls, ignored_parameters, omitted_versions, hidden_keys, wrong_encodings, truncated_answers,
         a_served_key_outlives_a_crash, a_served_key_counts_in_a_cluster, a_new_bucket_is_noticed, refusals_are_not_absence,
         a_late_fallback_loses_no_version, a_tier_at_the_source_is_named, damage_shows_in_plans_and_reads, unchecked_contents_are_named,
         a_rolling_upgrade_claims_no_more_than_it_checks, a_hidden_marker_is_not_absence, force_shows_no_refuted_proof,
         unread_locks_are_named, a_throttled_sample_is_no_problem, a_listed_folder_must_arrive, full_metadata_serves_only_listed_keys,
         a_refused_confirmation_confirms_nothing, incomplete_documents_are_errors, full_metadata_serves_no_new_key_after_verification,
         a_short_confirmation_confirms_nothing, empty_pages_in_a_cycle_stop_the_copy, an_empty_page_in_folder_order_stops_the_copy,
         a_repeated_marker_is_no_progress, full_pages_in_a_cycle_stop_the_copy, endless_pages_end_a_clients_request)

if __name__ == "__main__":
    run_cases("migration_verification", {case.__name__: case for case in CASES})
