#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Backups of a cluster's metadata into a bucket of another server, and what comes back from one when all voters are lost.

    tests/backup/backup.py [CASE...]

CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import json
import os
import random
import re
import shutil
import subprocess
import time
import urllib.request
from urllib.parse import quote

from tests.cluster.cluster_world import BINARY, SILENT_S, SIZES, Cluster, check, fill, pattern, voters_of
from tests.harness.s3http import md5_base64
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.waiting import until

LARGE = [size for size in SIZES if size >= 70000]  # on disks, not in the metadata
PLACE = "s3://backups/site-1"


class Site:
    """A cluster, and the server that its backups go to."""

    def __init__(self, world, **options):
        self.target = world.up(world.dirs(1))
        equal(self.target.s3().make_bucket("backups").status, 200, "make the backups' bucket")
        self.cluster = Cluster(**options)
        self.env = {**os.environ, **self.cluster.key_variables, "AWS_ACCESS_KEY_ID": self.target.access,
                    "AWS_SECRET_ACCESS_KEY": self.target.secret, "AWS_ENDPOINT_URL": f"http://127.0.0.1:{self.target.port}",
                    "no_proxy": "127.0.0.1"}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.cluster.close()

    def cairn(self, *words, status=0, admin=True):
        argv = [BINARY, *words, *(["--admin", self.cluster.admin] if admin else [])]
        done = subprocess.run(argv, env=self.env, capture_output=True, text=True, timeout=180, check=False)
        equal(done.returncode, status, f"cairn {' '.join(words)}: {done.stderr}")
        return done.stdout if status == 0 else done.stdout + done.stderr

    def try_cairn(self, *words):
        done = subprocess.run([BINARY, *words, "--admin", self.cluster.admin], env=self.env, capture_output=True, text=True,
                              timeout=180, check=False)
        return done.stdout + done.stderr

    def backup(self):
        return json.loads(self.cairn("metadata", "backup", "--to", PLACE, "--json"))

    def backups(self):
        return json.loads(self.cairn("metadata", "backups", "--from", PLACE, "--json"))["backups"]

    def lose_voters(self):
        """All voters and their metadata; what is left is a copy of the first one's small files. Returns it."""
        for voter in voters_of(self.cluster):
            self.cluster.tool("kill", voter["name"])
            shutil.rmtree(os.path.join(voter["data"], "metadata"))
        first, *others = voters_of(self.cluster)
        for voter in others:
            shutil.rmtree(voter["data"])
        return first

    def rebuild(self, voter, *more, status=0):
        return self.cairn("metadata", "rebuild", "--from", PLACE, "--data", voter["data"], *more, status=status, admin=False)

    def begin_again(self, voter, without=""):
        """The voter with the backup's metadata, then everybody else anew."""
        self.cluster.admin = voter["admin"]
        self.cluster.tool("start", voter["name"])
        for process in self.cluster.state()["processes"]:
            if process["role"] != "metadata" and process["name"] != without:
                self.cluster.tool("restart", process["name"])
        until("the gateway answers", lambda: self.cluster.s3().get("bucket", "a100").status == 200)


def all_voters_are_lost(world):
    with Site(world, nodes=3, disks=1, gateways=1, voters=3) as site:
        cluster = site.cluster
        has(site.cairn("metadata", "backups", "--from", PLACE), "CLUSTER", "no backup yet")
        fill(cluster, "a")
        first = site.backup()
        true(first["sent_files"] == first["files"] > 0, f"the first one sends everything: {first}")
        fill(cluster, "b")
        second = site.backup()
        true(0 < second["sent_files"] < second["files"], f"the second one sends what is new: {second}")
        equal([b["name"] for b in site.backups()], [first["name"], second["name"]], "what is there, oldest first")
        fill(cluster, "late")
        for size in SIZES:
            equal(cluster.s3().delete("bucket", f"b{size}").status, 204, "delete")
        voter = site.lose_voters()
        has(site.rebuild(voter, status=1), [second["name"], "nothing was changed", "--i-accept-data-loss"], "without consent")
        true(not os.path.exists(os.path.join(voter["data"], "metadata")), "metadata without consent")
        done = site.rebuild(voter, "--i-accept-data-loss")
        has(done, [f"The former voter of {name} is retired" for name in ("voter2", "voter3")], "rebuild")
        has(site.rebuild(voter, "--i-accept-data-loss", status=1), "holds metadata already", "a second rebuild")
        site.begin_again(voter)
        check(cluster, "a")
        for size in SIZES:
            equal(cluster.s3().get("bucket", f"late{size}").status, 404, f"late{size}, written after the backup")
        fill(cluster, "c")
        check(cluster, "c")
        check(cluster, "a")
        members = json.loads(site.cairn("metadata", "list", "--json"))["members"]
        equal([(m["name"], m["role"], m["leads"]) for m in members], [("voter1", "voter", True)], "members")
        third = site.backup()
        true(third["index"] > second["index"], "the new history's backup is the newest")
        cluster.tool("restart", voter["name"])
        until("it starts again", lambda: cluster.s3().get("bucket", "c100").status == 200)
        check(cluster, "c")


def open_put(s3, key, body):
    """In chunks of HTTP that nothing announces: the last extent is longer than what is referred to."""
    headers = s3.sign("PUT", f"/bucket/{key}", "", {"transfer-encoding": "chunked"}, "UNSIGNED-PAYLOAD")
    chunks = b"%x\r\n%b\r\n0\r\n\r\n" % (len(body), body)
    equal(s3.raw(s3.head("PUT", f"/bucket/{key}", headers) + chunks).status, 200, "put without a length")


def newer_objects_come_back(world):
    with Site(world, nodes=3, disks=2, gateways=2) as site:
        cluster = site.cluster
        fill(cluster, "a")
        s3 = cluster.s3()
        site.backup()
        overwritten, = cluster.ask("explain", "bucket", "a70000")["extents"]
        fill(cluster, "late")
        fill(cluster, "other", gateway=1)
        named = pattern("named", 300000)
        headers = {"x-amz-meta-colour": "green", "content-type": "text/x-late", "x-amz-tagging": "k=v"}
        equal(s3.put("bucket", "named", named, headers).status, 200, "put")
        small = s3.put("bucket", "replaced", b"in the metadata only").headers["etag"]
        equal(s3.put("bucket", "replaced", pattern("replaced", 90000), {"if-match": small}).status, 200, "replace what was read")
        etag = s3.stat("bucket", "named").headers["etag"]
        equal(s3.put("bucket", "a70000", pattern("newer", 70000)).status, 200, "overwrite")
        equal(cluster.gateway_s3(1).put("bucket", "a70000", pattern("newest", 80000)).status, 200, "overwrite at the other gateway")
        open_put(s3, "open", pattern("open", 700001))
        s3.multipart_put("bucket", "multi", [pattern("part", 5 << 20), b"end"])
        equal(s3.make_bucket("young").status, 200, "make bucket")
        equal(s3.put("young", "x", pattern("x", 100000)).status, 200, "an object of a bucket that the backup does not know")
        voter = site.lose_voters()
        site.rebuild(voter, "--i-accept-data-loss")
        site.begin_again(voter)
        found = json.loads(site.cairn("fsck", "--json", status=1).partition("\ncairn:")[0])
        # The backup still has the object that was overwritten, whose shards may or may not have been collected by now.
        collected = [finding for finding in found["findings"] if finding["kind"] == "shard_absent" and overwritten["id"] in finding["text"]]
        equal(found["findings_by_kind"].pop("shard_absent", 0), len(collected), f"absent shards of other objects: {found['findings'][:9]}")
        equal(list(found["findings_by_kind"]), ["shard_forgotten"], f"fsck before: {found['findings'][:3]}")
        equal(s3.get("bucket", "named").status, 404, "newer than the backup")
        cluster.tool("stop", "node1")
        for more in ([], ["--discard"], ["--partial", "--discard"]):
            until("refused with a node away", lambda words=more: "disks are offline" in site.try_cairn("metadata", "salvage", *words))
        cluster.tool("start", "node1")
        salvages_are_killed(site, voter)
        said = [""]
        until("the node is back", lambda: said.append(site.try_cairn("metadata", "salvage", "--json")) or said[-1].startswith("{"))
        back = json.loads(said[-1])
        equal(back["state"], "done", "salvage")
        equal((back["disks_away"], back["state"]), (0, "done"), f"salvage: {back}")
        check_late(cluster, named, etag)
        again = json.loads(site.cairn("metadata", "salvage", "--json"))
        equal(again["objects_back"], 0, f"once more: {again}")
        true(again["part_extents"] > 0, f"what is left: {again}")
        true("Multipart uploads since the backup are lost" in site.cairn("metadata", "salvage"), "the report names the loss")
        kept = [key for key in cluster.s3().list_all("cairn-salvage-1") if key.startswith("unknown-bucket-")]
        true([cluster.s3().get("cairn-salvage-1", key).body for key in kept] == [pattern("x", 100000)], f"of the young bucket: {kept}")
        gone = json.loads(site.cairn("metadata", "salvage", "--discard", "--json"))
        true(gone["sessions_discarded"] >= 2, f"the rest is discarded: {gone}")
        equal(json.loads(site.cairn("metadata", "salvage", "--json"))["extents"], 0, "extents of forgotten sessions")
        check_late(cluster, named, etag)
        cluster.await_whole()
        for process in cluster.state()["processes"]:  # a sweep begins soon after a start
            if process["role"] != "storage-node":
                cluster.tool("restart", process["name"])
        until("nothing is left over", lambda: fsck_clean(site))
        check_late(cluster, named, etag)


def salvages_are_killed(site, voter):
    """The voter dies while one runs; what it had committed stays, and the next one goes on."""
    for after in (0.02, 0.1):
        until("the voter has heard of the nodes", lambda: max(site.cluster.heartbeat_ages().values()) < SILENT_S - 1)
        argv = [BINARY, "metadata", "salvage", "--admin", site.cluster.admin]
        child = subprocess.Popen(argv, env=site.env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        time.sleep(after)
        site.cluster.tool("kill", voter["name"])
        child.wait()
        site.cluster.tool("start", voter["name"])


def newer_objects_come_back_without_a_node(world):
    """As many disks as the code bears are lost together with the voters."""
    with Site(world, nodes=4, disks=1, gateways=1) as site:
        cluster = site.cluster
        fill(cluster, "a")
        site.backup()
        fill(cluster, "late")
        voter = site.lose_voters()
        site.rebuild(voter, "--i-accept-data-loss")
        cluster.tool("kill", "node2")
        shutil.rmtree(os.path.dirname(cluster.process("node2")["data"]))
        site.begin_again(voter, without="node2")
        until("the node's absence is known", lambda: "disks are offline" in site.try_cairn("metadata", "salvage"))
        back = json.loads(site.cairn("metadata", "salvage", "--partial", "--json"))
        true(back["disks_away"] == 1 and back["objects_back"] == len(LARGE), f"what is back: {back}")
        check(cluster, "a")
        for size in LARGE:
            true(cluster.s3().get("bucket", f"late{size}").body == pattern("late", size), f"late{size}")


VERSIONS = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"


def versions_written(s3, bucket, key, numbers, headers=None):
    for number in numbers:
        body = pattern(f"{key}{number}", 100000 + number)
        equal(s3.put(bucket, key, body, {"content-md5": md5_base64(body), **(headers or {})}).status, 200, f"put {key} {number}")


def versions_listed(s3, bucket, key):
    """Their ids, newest first."""
    text = s3.request("GET", f"/{bucket}", f"versions&prefix={key}").body.decode()
    return re.findall(r"<VersionId>(\w+)</VersionId>", text)


def salvaged(site):
    """Once every disk is seen."""
    said = [""]
    until("all disks are seen", lambda: said.append(site.try_cairn("metadata", "salvage", "--json")) or said[-1].startswith("{"))
    return json.loads(said[-1])


def newer_versions_come_back_below_the_newest(world):
    """The keys are written again before `salvage`: what is older belongs below that, by its time, with its lock."""
    with Site(world, nodes=3, disks=1, gateways=1) as site:
        s3 = site.cluster.s3()
        fill(site.cluster, "a")
        equal(s3.make_bucket("archive").status, 200, "make bucket")
        equal(s3.request("PUT", "/archive", "versioning", VERSIONS).status, 200, "versioning")
        equal(s3.request("PUT", "/vault", headers={"x-amz-bucket-object-lock-enabled": "true"}).status, 200, "make a bucket with locks")
        site.backup()
        held = {"x-amz-object-lock-legal-hold": "ON"}
        versions_written(s3, "archive", "quiet", (1, 2, 3))
        versions_written(s3, "archive", "busy", (1, 2, 3))
        versions_written(s3, "vault", "busy", (1, 2), held)
        voter = site.lose_voters()
        site.rebuild(voter, "--i-accept-data-loss")
        site.begin_again(voter)
        s3 = site.cluster.s3()
        versions_written(s3, "archive", "busy", (4, 5))
        versions_written(s3, "vault", "busy", (3,), held)
        done = salvaged(site)
        equal((done["objects_back"], done["objects_refused"]), (8, 0), f"salvage: {done}")
        site.cairn("metadata", "salvage", "--discard")
        for bucket, key, newest in (("archive", "quiet", 3), ("archive", "busy", 5), ("vault", "busy", 3)):
            ids = versions_listed(s3, bucket, key)
            equal(len(ids), newest, f"versions of {bucket}/{key}")
            for number, version in zip(range(newest, 0, -1), ids):
                got = s3.request("GET", f"/{bucket}/{key}", f"versionId={version}")
                true(got.status == 200 and got.body == pattern(f"{key}{number}", 100000 + number), f"{bucket}/{key} {number}: {got.status}")
                gone = s3.request("DELETE", f"/{bucket}/{key}", f"versionId={version}").status
                equal(gone, 403 if bucket == "vault" else 204, f"delete {bucket}/{key} {number}")


def newer_locked_versions_are_not_discarded(world):
    """The backup does not know that the bucket got versions and locks: the first version keeps the place that the second one needs."""
    with Site(world, nodes=3, disks=1, gateways=1) as site:
        s3 = site.cluster.s3()
        fill(site.cluster, "a")
        equal(s3.make_bucket("vault").status, 200, "make bucket")
        site.backup()
        lock = b"<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>"
        equal(s3.request("PUT", "/vault", "versioning", VERSIONS).status, 200, "versioning")
        equal(s3.request("PUT", "/vault", "object-lock", lock, {"content-md5": md5_base64(lock)}).status, 200, "locks")
        versions_written(s3, "vault", "k", (1, 2), {"x-amz-object-lock-legal-hold": "ON"})
        voter = site.lose_voters()
        site.rebuild(voter, "--i-accept-data-loss")
        site.begin_again(voter)
        s3 = site.cluster.s3()
        done = salvaged(site)
        equal((done["objects_back"], done["objects_held"]), (1, 1), f"salvage: {done}")
        has(site.cairn("metadata", "salvage", "--discard", status=1), ["nothing is discarded", "versioning"], "what is held back")
        equal(s3.request("PUT", "/vault", "versioning", VERSIONS).status, 200, "versioning again")
        done = json.loads(site.cairn("metadata", "salvage", "--discard", "--json"))
        equal((done["objects_back"], done["objects_held"]), (1, 0), f"salvage again: {done}")
        equal(len(versions_listed(s3, "vault", "k")), 2, "versions")
        true(s3.get("vault", "k").body == pattern("k2", 100002), "the newest one")


def damage_has_names(world):
    """Objects that were deleted after the backup are there again, and their data is gone."""
    with Site(world, nodes=3, disks=1, gateways=1) as site:
        cluster, s3 = site.cluster, site.cluster.s3()
        fill(cluster, "a")
        equal(s3.make_bucket("archive").status, 200, "make bucket")
        equal(s3.request("PUT", "/archive", "versioning", VERSIONS).status, 200, "versioning")
        versions_written(s3, "archive", "k", (1, 2))
        s3.multipart_put("bucket", "multi", [pattern("part", 5 << 20), b"end"])
        site.backup()
        older = versions_listed(s3, "archive", "k")[1]
        gone = [("/bucket/a70000", ""), ("/bucket/multi", ""), ("/archive/k", f"versionId={older}")]
        for path, query in gone:
            equal(s3.request("DELETE", path, query).status, 204, f"delete {path}")
        until("their space is free", lambda: metric(site, "cairn_gc_extents_freed_total") >= 4)
        voter = site.lose_voters()
        site.rebuild(voter, "--i-accept-data-loss")
        site.begin_again(voter)
        s3 = cluster.s3()
        salvaged(site)
        until("fsck tells repair", lambda: fsck_clean(site) or json.loads(site.cairn("status", "--json"))["state"] == "unreadable data")
        until("repair has marked what fsck reported", lambda: site.try_cairn("fsck", "--json").count('"object_unreadable"') > len(gone),
              pause_seconds=1)  # the kind appears once more in the totals
        found = json.loads(site.cairn("fsck", "--json", status=1).partition("\ncairn:")[0])
        named = sorted(finding["text"].split(":")[0] for finding in found["findings"] if finding["kind"] == "object_unreadable")
        equal(named, [f"archive/k (version {older})", "bucket/a70000", "bucket/multi"], f"what cannot be read: {found}")
        for path, query in gone:
            equal(s3.request("DELETE", path, query).status, 204, f"delete {path} again")
        until("nothing is left to name", lambda: fsck_clean(site))
        until("all is well", lambda: json.loads(site.cairn("status", "--json"))["state"] == "ok")


PACKED_BYTES = 4096  # some thirty to an extent


def metric(site, name):
    """Of the only voter."""
    with urllib.request.urlopen(f"http://{voters_of(site.cluster)[0]['admin']}/metrics", timeout=60) as answer:
        return int(float([line.split()[1] for line in answer.read().decode().splitlines() if line.startswith(f"{name} ")][0]))


def small_put(s3, names):
    for name in names:
        equal(s3.put("bucket", name, pattern(name, PACKED_BYTES), {"x-amz-meta-name": name}).status, 200, f"put {name}")


def small_missing(s3, names):
    """Those that are not there as they were written."""
    answers = ((name, s3.get("bucket", name)) for name in names)
    return [name for name, got in answers
            if (got.status, got.body, got.headers.get("x-amz-meta-name")) != (200, pattern(name, PACKED_BYTES), name)]


def packed(site, names):
    return [name for name in names if json.loads(site.cairn("explain", "bucket", name, "--json"))["extents"]]


def newer_places_of_small_objects_are_found(world):
    """After the backup their extents were emptied and freed, and what was left of them packed anew, with newer ones."""
    with Site(world, nodes=3, disks=2, gateways=1) as site:
        fill(site.cluster, "a")
        s3 = site.cluster.s3()
        old = [f"old{number:03}" for number in range(90)]
        new = [f"pnew{number:03}" for number in range(60)]
        kept = old[::3]
        small_put(s3, old)
        until("they are packed", lambda: metric(site, "cairn_objects_packed_total") >= 80)
        site.backup()
        for name in set(old) - set(kept):
            equal(s3.delete("bucket", name).status, 204, f"delete {name}")
        small_put(s3, new)
        until("extents were emptied and freed", lambda: metric(site, "cairn_objects_unpacked_total") >= 20 and
              metric(site, "cairn_gc_extents_freed_total") >= 3)
        until("what was left is packed anew", lambda: packed(site, kept) == kept)
        back = packed(site, new)
        true(len(back) >= 30, f"newer ones are packed too: {back}")
        voter = site.lose_voters()
        site.rebuild(voter, "--i-accept-data-loss")
        site.begin_again(voter)
        s3 = site.cluster.s3()
        true(len(small_missing(s3, kept)) >= 20, "their old extents are gone")
        equal(small_missing(s3, new), new, "newer than the backup")
        said = [""]
        until("all disks are seen", lambda: said.append(site.try_cairn("metadata", "salvage", "--json")) or said[-1].startswith("{"))
        done = json.loads(said[-1])
        true(done["objects_back"] >= len(back) + 20 and done["disks_away"] == 0, f"salvage: {done}")
        equal(small_missing(s3, kept + back), [], "what does not come back")
        equal(s3.delete("bucket", back[0]).status, 204, "delete")
        equal(json.loads(site.cairn("metadata", "salvage", "--json"))["objects_back"], 0, "once more")
        site.cairn("metadata", "salvage", "--discard")
        equal(small_missing(s3, kept + back), back[:1], "only what was deleted since")


def newer_classes_are_found(world):
    """After the backup they got another code, and the extents that it knows were freed."""
    with Site(world, nodes=3, disks=2, gateways=1) as site:
        fill(site.cluster, "a")
        s3 = site.cluster.s3()
        parts = [pattern("one", 5 << 20), pattern("two", 1 << 20)]
        wanted = {"m/parts": b"".join(parts), "m/plain": pattern("plain", 1 << 20)}
        equal((s3.multipart_put("bucket", "m/parts", parts).status, s3.put("bucket", "m/plain", wanted["m/plain"]).status), (200, 200), "put")
        site.cairn("class", "set", "COPIES", "1+2")
        site.backup()
        site.cairn("batch", "change-class", "--from", "s3://bucket/m/", "--class", "COPIES", "--wait")
        until("the old extents are freed", lambda: metric(site, "cairn_gc_extents_freed_total") >= 3)
        voter = site.lose_voters()
        site.rebuild(voter, "--i-accept-data-loss")
        site.begin_again(voter)
        s3 = site.cluster.s3()
        true(s3.get("bucket", "m/plain").status != 200, "its old extent is there")
        equal(salvaged(site)["objects_back"], 2, "objects that are back")
        site.cairn("metadata", "salvage", "--discard")
        for key, body in wanted.items():
            got = s3.get("bucket", key)
            true(got.body == body and got.headers["x-amz-storage-class"] == "COPIES", f"{key}: {got}")
        until("fsck is clean", lambda: fsck_clean(site))


def fsck_clean(site):
    argv = [BINARY, "fsck", "--json", "--admin", site.cluster.admin]
    done = subprocess.run(argv, env=site.env, capture_output=True, text=True, timeout=180, check=False)
    if done.returncode != 0:
        print("  left:", json.loads(done.stdout)["findings_by_kind"], json.loads(done.stdout)["findings"][:2])
        time.sleep(1)
    return done.returncode == 0


def check_late(cluster, named, etag):
    for gateway in range(2):
        s3 = cluster.gateway_s3(gateway)
        for prefix in ("late", "other"):
            for size in LARGE:
                got = s3.get("bucket", f"{prefix}{size}")
                true(got.status == 200 and got.body == pattern(prefix, size), f"{prefix}{size}: {got.status}")
            equal(s3.get("bucket", f"{prefix}100").status, 404, "an object that was in the metadata only")
        got = s3.get("bucket", "named")
        true(got.status == 200 and got.body == named, f"named: {got.status}")
        equal(tuple(got.headers.get(name) for name in ("etag", "x-amz-meta-colour", "content-type")), (etag, "green", "text/x-late"), "headers")
        equal(s3.request("GET", "/bucket/named", "tagging").value("Value"), "v", "tags")
        true(s3.get("bucket", "replaced").body == pattern("replaced", 90000), "what was written on a condition")
        true(s3.get("bucket", "a70000").body == pattern("newest", 80000), "the newest of two overwrites")
        true(s3.get("bucket", "open").body == pattern("open", 700001), "what came without a length")
        equal(s3.get("bucket", "multi").status, 404, "a multipart object")
        equal(s3.get("young", "x").status, 404, "an object of a young bucket")


def damage_is_refused(world):
    with Site(world, nodes=3, disks=1, gateways=1) as site:
        cluster = site.cluster
        fill(cluster, "a")
        s3 = site.target.s3()
        first = site.backup()
        fill(cluster, "b")
        second = site.backup()
        made = json.loads(s3.get("backups", f"site-1/{second['cluster']}/backups/{second['name']}").body)
        older = json.loads(s3.get("backups", f"site-1/{first['cluster']}/backups/{first['name']}").body)
        only = [f for f in made["files"] if f["sha256"] not in [g["sha256"] for g in older["files"]] and f["size"] > 0][0]
        key = f"site-1/{second['cluster']}/files/{only['sha256']}"
        good = s3.get("backups", key).body
        equal(len(good), only["size"], "the size of a file of it")
        equal(s3.put("backups", key, bytes([good[0] ^ 1]) + good[1:]).status, 200, "damage of a file")
        voter = site.lose_voters()
        has(site.rebuild(voter, "--i-accept-data-loss", status=1), "damaged", "a damaged file")
        true(not os.path.exists(os.path.join(voter["data"], "metadata", "state")), "a state after a failed rebuild")
        has(site.rebuild(voter, "--i-accept-data-loss", "--backup", first["name"][:-9] + "0000.json", status=1), "404", "no such backup")
        name = f"site-1/{second['cluster']}/backups/{second['name']}"
        equal(s3.put("backups", name, s3.get("backups", name).body + b" ").status, 200, "damage of the list")
        has(site.rebuild(voter, status=1), "is damaged", "a damaged list")
        equal([(b["name"], b.get("damaged", False)) for b in site.backups()],
              [(first["name"], False), (second["name"], True)], "the damaged one is named, the good one listed")
        os.rename(os.path.join(voter["data"], "ca.key"), os.path.join(voter["data"], "elsewhere"))
        has(site.rebuild(voter, "--i-accept-data-loss", status=1), ["ca.key", "a backup does not include"], "without the small files")
        os.rename(os.path.join(voter["data"], "elsewhere"), os.path.join(voter["data"], "ca.key"))
        site.rebuild(voter, "--i-accept-data-loss", "--backup", first["name"])
        site.begin_again(voter)
        check(cluster, "a")
        equal(cluster.s3().get("bucket", "b100").status, 404, "what the older backup did not have")


def old_backups_are_deleted(world):
    """One is given an old name; what it alone had goes with it, and all that the others name stays."""
    with Site(world, nodes=3, disks=1, gateways=1) as site:
        fill(site.cluster, "a")
        s3, old = site.target.s3(), site.backup()
        folder = f"site-1/{old['cluster']}"
        text = s3.get("backups", f"{folder}/backups/{old['name']}").body
        aged = "20200101T000000Z" + old["name"][len("20200101T000000Z"):]
        equal(s3.put("backups", f"{folder}/backups/{aged}", text).status, 200, "the list under an old name")
        equal(s3.delete("backups", f"{folder}/backups/{old['name']}").status, 204, "and not under its own")
        fill(site.cluster, "b")
        young = site.backup()
        fill(site.cluster, "c")
        has(site.cairn("metadata", "backup", "--to", PLACE, "--keep", "20h", status=2), "at least one day", "too short a time")
        newest = json.loads(site.cairn("metadata", "backup", "--to", PLACE, "--keep", "1d", "--json"))
        equal(newest["deleted_backups"], 1, "deleted backups")
        true(newest["deleted_files"] > 0, f"files that only the old one had: {newest}")
        equal([b["name"] for b in site.backups()], [young["name"], newest["name"]], "what is left")
        named = {f["sha256"] for b in site.backups()
                 for f in json.loads(s3.get("backups", f"{folder}/backups/{b['name']}").body)["files"]}
        there = s3.request("GET", "/backups", f"list-type=2&prefix={quote(folder + '/files/')}").values("Key")
        equal({key.rpartition("/")[2] for key in there}, named, "files in the bucket")


def interruptions_do_no_harm(world):
    with Site(world, nodes=3, disks=1, gateways=1) as site:
        cluster = site.cluster
        fill(cluster, "a")
        first = site.backup()
        fill(cluster, "b")
        chance = random.Random(7)
        for _ in range(6):
            argv = [BINARY, "metadata", "backup", "--to", PLACE, "--admin", cluster.admin]
            child = subprocess.Popen(argv, env=site.env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            time.sleep(chance.random() * 0.2)
            child.kill()
            child.wait()
            equal(site.backups()[0]["name"], first["name"], "the first backup")
        site.backup()
        voter = site.lose_voters()
        started, finished = 0, False
        while not finished:
            argv = [BINARY, "metadata", "rebuild", "--from", PLACE, "--data", voter["data"], "--i-accept-data-loss"]
            child = subprocess.Popen(argv, env=site.env, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
            time.sleep(0.01 * started)
            child.kill()
            out, err = child.communicate()
            started += 1
            finished = child.returncode == 0 or "holds metadata already" in err
            true(finished or child.returncode == -9, f"rebuild number {started}: {child.returncode} {out} {err}")
        print(f"  finished at attempt {started}, each killed 10 ms later than the one before")
        true(started > 2, "no rebuild was killed halfway")
        site.begin_again(voter)
        check(cluster, "a")
        check(cluster, "b")


def locked_buckets_take_backups(world):
    with Site(world, nodes=3, disks=1, gateways=1, voters=1) as site:
        s3 = site.target.s3()
        lock = (b"<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>"
                b"<Mode>GOVERNANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>")
        s3.request("PUT", "/backups", "versioning=", b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
        equal(s3.request("PUT", "/backups", "object-lock=", lock, {"content-md5": md5_base64(lock)}).status, 200, "a default retention")
        equal([site.backup()["name"]], [row["name"] for row in site.backups()], "backups")


CASES = {name: value for name, value in list(globals().items())
         if callable(value) and getattr(value, "__module__", "") == "__main__" and
         name.startswith(("all_", "newer_", "damage_", "old_", "interruptions_", "locked_"))}

if __name__ == "__main__":
    run_cases("backup", CASES)
