#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Status, fsck and usage with more extents and buckets than one page or one command holds.

    tests/scale/large_state.py [CASE...]
"""
import json
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor

from tests.harness import past_program
from tests.harness.counter import Skip, equal, true
from tests.harness.paths import binary
from tests.harness.s3http import S3
from tests.harness.store_client import read_metric
from tests.harness.waiting import until
from tests.recovery.stores import ACCESS, SECRET, TESTS, Cluster, Single, ok, run_cases

RELEASED = "34b47c5"  # the same program as 97b3db3
SURPLUS_INDEX_ROW, MALFORMED_ROW = "0x4BFF", "0x49FF"  # keys in the tables USER_BUCKET and TALLY
TALLY_TABLE = ("0x49", "0x4A")


def in_parallel(store, count, work):
    def share(first):
        s3 = store.s3()
        for number in range(first, count, 16):
            work(s3, number)
    with ThreadPoolExecutor(16) as pool:
        list(pool.map(share, range(16)))


def strength_without(server, disk):
    """What status says while that directory is offline."""
    server.kill()
    aside = disk.rename(disk.with_name("aside"))
    server.up()
    yield from (server.ask(command)["stripes_by_strength"] for command in ("status", "durability"))
    server.kill()
    shutil.rmtree(disk, ignore_errors=True)
    aside.rename(disk)


def released_extents_are_counted(world):
    count = 4500
    server = Single(world, "s", 6)
    server.program = past_program.program_of(RELEASED)
    ok(server.up().s3().make_bucket("bucket"))
    in_parallel(server, count, lambda s3, number: ok(s3.put("bucket", str(number), bytes(9000))))
    walked = list(strength_without(server, server.disks[5]))
    true(0 < walked[0]["missing_1"] < count, f"some objects have a copy on that disk: {walked}")

    server.program = binary()
    server.up()
    until("the indexes are built", lambda: "event=indexes_built" in server.log())
    equal(server.ask("fsck")["checked"]["shards"], 3 * count, "shards, which take several pages")
    equal(list(strength_without(server, server.disks[5])), walked, "the tallies beside the released program's walk")


def often_checked_cluster(world):
    cluster = Cluster(world, voters=3)
    for voter in cluster.voters:
        voter.options += ["--fsck-every", "5s"]
        voter.kill().start()
    return cluster


def await_fsck(leader, what, holds):
    host, port = leader.admin.split(":")
    results = []

    def has_come():
        results.append(json.loads(S3(host, int(port), ACCESS, SECRET).request("GET", "/admin/v1/fsck").body))
        return "run" in results[-1] and holds(results[-1])
    until(lambda: f"{what}: {results[-1]}", has_come)
    return results[-1]


def next_fsck(leader, previous):
    return await_fsck(leader, "another run has ended", lambda result: result["run"] > previous["run"] and result["state"] != "running")


def followers_take_turns_at_the_daily_audit(world):
    leader = often_checked_cluster(world).leader()
    auditors = set()

    def both_have_audited(result):
        if result.get("clean") and "follower" in result["checked"]:
            equal((result["checked"]["versions"], result["checked"]["shards"] >= 3), (1, True), "what was checked")
            auditors.add(result["checked"]["follower"])
        return len(auditors) == 2
    await_fsck(leader, "two followers have audited", both_have_audited)
    equal(read_metric(leader.admin, "cairn_fsck_findings"), 0, "the leader's metric")


def edit_copy(voter, *words):
    """Changes a row in this voter's database alone."""
    voter.child.terminate()
    voter.child.wait()
    subprocess.run(["ldb", f"--db={next(voter.data.glob('**/store'))}", "--hex", *words], check=True, stdout=subprocess.DEVNULL)
    voter.start().ready()


def a_defect_of_one_copy_stays_reported(world):
    if shutil.which("ldb") is None:
        raise Skip("rocksdb-tools is not installed")
    cluster = often_checked_cluster(world)
    leader = cluster.leader()
    follower = next(voter for voter in cluster.voters if voter is not leader)

    def stays_reported(kind):
        first = await_fsck(leader, kind, lambda result: result["state"] == "done" and kind in result["findings_by_kind"])
        second = next_fsck(leader, first)
        equal(second["findings_by_kind"], {kind: 1}, "the findings of the next run")
        true(second["findings"][0]["text"].startswith("on the voter "), f"the copy is named: {second}")
        true(second["checked"]["shards"] >= 3, "the shards are checked too")
    edit_copy(follower, "put", SURPLUS_INDEX_ROW, "0x01")
    stays_reported("index_wrong")
    edit_copy(follower, "put", MALFORMED_ROW, "0x01")
    stays_reported("voter_damaged")

    interrupted = await_fsck(leader, "an audit is under way", lambda result: result.get("phase") == "metadata")
    follower.kill()
    result = next_fsck(leader, {"run": interrupted["run"] - 1})
    equal((result["state"], "follower" in result["checked"]), ("done", True), "the other follower takes over")


def wrong_tallies_allow_no_removal(world):
    if shutil.which("ldb") is None:
        raise Skip("rocksdb-tools is not installed")
    cluster = Cluster(world)
    ok(cluster.s3().make_bucket("bucket"))
    ok(cluster.s3().put("bucket", "key", bytes(200_000)))
    disk = cluster.ask("disk", "list")["disks"][0]["id"]
    edit_copy(cluster.voters[0], "deleterange", *TALLY_TABLE)
    cluster.insist("durability")
    equal(cluster.ask("durability")["stripes_by_strength"]["full"], 0, "stripes according to the tallies")
    for words in (("disk", "remove", disk), ("node", "remove", cluster.nodes[0].name)):
        refusal = cluster.run(*words, status=1).stderr
        true("extents are still on" in refusal, refusal)


def many_buckets_are_reported(world):
    count = 2100
    server = Single(world, "s", 1).up()
    equal(server.ask("status")["bucket_report_age_seconds"], None, "few buckets are read afresh")
    in_parallel(server, count, lambda s3, number: (ok(s3.make_bucket(f"many{number}")), ok(s3.put(f"many{number}", "key", b"abc"))))
    server.run("quota", "set", "bucket", "many7", "--objects", "1")

    def usage(*words):
        return {row["name"]: row["bytes"] for row in server.ask("usage", *words)["usage"] if row["bytes"] > 0}
    expected = {f"many{number}": 3 for number in range(count)}
    equal(usage(), expected, "usage")
    names, s3 = sorted(expected), server.s3()
    for name in (names[0], *names[999:1003], names[-1]):  # at the ends, and around the end of a page
        ok(s3.delete(name, "key"))
        ok(s3.request("DELETE", f"/{name}"))
        del expected[name]
    equal(usage(), expected, "usage after deletions")
    equal(usage("--by", "account"), {"root": 3 * len(expected)}, "the account's usage")

    def is_reported():
        status = server.ask("status")
        return status["bucket_report_age_seconds"] is not None and [row["name"] for row in status["quota_warnings"]] == ["many7"]
    until("the background report has the full quota", is_reported)
    true("Bucket checks" in server.run("status", "--verbose").stdout, "the age is shown")
    true(server.ask("fsck")["clean"], "fsck")
    server.child.terminate()
    equal(server.child.wait(), 0, "the exit status")


def a_generated_state_passes_the_audit(world):
    subprocess.run([TESTS.parent / "tests/bench/state.py", "--steps", "make", "--sizes", "100", "5001", "--data", world.folder], check=True)
    store = next(world.folder.glob("5001/**/metadata/store"))
    result = json.loads(subprocess.check_output([TESTS.parent / "build/release/tests/bench_state", "audit", store]))
    equal(result["versions"], 5002, "versions, with the original")


if __name__ == "__main__":
    run_cases("large_state", [released_extents_are_counted, followers_take_turns_at_the_daily_audit, many_buckets_are_reported,
                              a_defect_of_one_copy_stays_reported, wrong_tallies_allow_no_removal, a_generated_state_passes_the_audit])
