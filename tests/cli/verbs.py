#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""What an operator asks of a running system, of `cairn server` and of a cluster alike, with real processes: durability, fsck, trace,
support bundle.

    tests/cli/verbs.py [CASE...]

CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import base64
import concurrent.futures
import hashlib
import json
import os
import re
import select
import shutil
import signal
import socket
import subprocess
import tarfile
import threading
import time

from tests.cluster.cluster_world import BINARY, fill as cluster_fill, with_cluster
from tests.harness.paths import binary
from tests.harness.ports import free_ports
from tests.harness.process import freeze
from tests.harness.server_world import equal, erase, has, run_cases, true
from tests.harness.waiting import until

BODY = os.urandom(300000)


def ask(up, *words, code=0):
    """A verb of `cairn server` with --json."""
    status, out, err = up.cli(*words)
    equal(status, code, f"cairn {words}: {out} {err}")
    return out if isinstance(out, dict) else json.loads(out)


def cluster_ask(cluster, *words, code=0):
    done = subprocess.run([BINARY, *words, "--admin", cluster.admin, "--json"], env=dict(os.environ, **cluster.key_variables),
                          capture_output=True, text=True, timeout=120, check=False)
    equal(done.returncode, code, f"cairn {words}: {done.stdout[-2000:]} {done.stderr}")
    true(done.stdout != "", f"cairn {words} printed no JSON: {done.stderr}")
    return json.loads(done.stdout)


class Writers:
    """Threads that put, overwrite, delete and upload in parts until they are told to stop."""

    def __init__(self, clients, bucket):
        self.ended, self.failures, self.done = False, [], 0
        self.threads = [threading.Thread(target=self.work, args=(s3, bucket, number), daemon=True)
                        for number, s3 in enumerate(clients)]
        for thread in self.threads:
            thread.start()

    def work(self, s3, bucket, number):
        turn = 0
        while not self.ended:
            key = f"w{number}-{turn % 20}"
            answers = [s3.put(bucket, key, BODY[: (turn * 7919) % len(BODY)])]
            if turn % 3 == 0:
                answers.append(s3.delete(bucket, key))
            if turn % 10 == 0:
                answers.append(s3.multipart_put(bucket, f"m{number}-{turn % 40}", [BODY * 18, BODY[:5000]]))
            if turn % 10 == 5:
                answers.append(s3.request("POST", f"/{bucket}/u{number}", "uploads="))
            self.failures += [str(a) for a in answers if a.status not in (200, 204)]
            self.done += len(answers)
            turn += 1

    def stop(self):
        self.ended = True
        for thread in self.threads:
            thread.join()
        equal(self.failures[:3], [], "failed requests")
        return self.done


def durability_counts(world):
    dirs = world.dirs(6)
    up = world.up(dirs)
    s3 = up.s3()
    s3.make_bucket("bucket")
    for i in range(4):
        equal(s3.put("bucket", f"large{i}", BODY).status, 200, "put")
        equal(s3.put("bucket", f"small{i}", BODY[:20000]).status, 200, "put")
    d = ask(up, "durability")
    status = up.status()
    equal((d["state"], d["stripes"], d["degraded_stripes"], d["degraded_placement_stripes"], d["crowded_stripes"]),
          ("ok", status["stripes"], 0, 0, 0), "durability")
    equal(d["stripes_by_strength"], status["stripes_by_strength"], "as in status")
    equal({c["class"]: c["extents"] for c in d["classes"]}, {"4+2": 4, "1+2": 4}, "classes")
    equal(sum(c["stripes"] for c in d["classes"]), d["stripes"], "sum of the classes")
    equal((d["disks"], d["disks_away"]), (6, 0), "disks")
    erase(dirs[1])
    up.wait_status("one disk lost", lambda s: [x["state"] for x in s["disks"]].count("online") == 5)
    d = ask(up, "durability")
    four_two = [c for c in d["classes"] if c["class"] == "4+2"][0]
    equal(four_two["stripes_by_strength"]["missing_1"], four_two["stripes"], "every 4+2 stripe lost a shard")
    equal((d["state"], d["disks_away"], d["oldest_verification_seconds"]), ("degraded", 1, None), "one disk away")
    code, text, _ = up.cli("durability", json_wanted=False)
    equal(code, 0, "durability for a person")
    has(text, ["State          degraded", "4+2", "missing_1"], "durability for a person")


def fsck_is_clean_while_writes_go_on(world):
    up = world.up(world.dirs(6))
    s3 = up.s3()
    s3.make_bucket("bucket")
    s3.make_bucket("other")
    writers = [Writers([up.s3() for _ in range(3)], "bucket"), Writers([up.s3() for _ in range(2)], "other")]
    runs = 0
    earliest_end = time.monotonic() + 12
    while time.monotonic() < earliest_end or runs < 3 or sum(writer.done for writer in writers) <= 50:
        result = ask(up, "fsck")
        equal((result["state"], result["clean"], result["findings"]), ("done", True, []), "fsck under load")
        true(all(thread.is_alive() for writer in writers for thread in writer.threads), "a writer has ended")
        runs += 1
    done = sum(writer.stop() for writer in writers)
    status = up.wait_status("collected", lambda s: s["gc_items"] == 0)
    result = ask(up, "fsck")
    equal((result["clean"], result["checked"]["versions"], result["checked"]["extents"], result["checked"]["gc_items"]),
          (True, status["versions"], status["extents"], 0), "fsck at the end")
    true(runs >= 3 and done > 50 and result["checked"]["manifests"] > 0, f"{runs} runs, {done} requests, {result}")
    code, text, _ = up.cli("fsck", json_wanted=False)
    equal(code, 0, "fsck for a person")
    has(text, ["Checked ", "Findings       0"], "fsck for a person")


def shards_swap(path, saved):
    for name in ("segments", "index"):
        shutil.rmtree(os.path.join(path, name))
        shutil.copytree(os.path.join(saved, name), os.path.join(path, name))


def fsck_finds_lost_shards_and_an_absent_disk(world):
    dirs = world.dirs(6)
    up = world.up(dirs)
    up.s3().make_bucket("bucket")
    equal(up.s3().put("bucket", "old", BODY).status, 200, "put")
    up.stop()
    saved = world.dir("saved", make=False)
    shutil.copytree(dirs[0], saved)
    up = world.up(dirs)
    for i in range(5):
        equal(up.s3().put("bucket", f"new{i}", BODY).status, 200, "put")
    up.stop()
    shards_swap(dirs[0], saved)  # as it was before the last writes
    up = world.up(dirs)
    result = ask(up, "fsck", code=1)
    equal((result["clean"], result["findings_by_kind"]), (False, {"shard_absent": 5}), "five shards are gone")
    disk = [d["id"] for d in up.status()["disks"] if d["path"] == dirs[0]][0]
    for finding in result["findings"]:
        has(finding["text"], disk, "the disk of a finding")
        true(finding["todo"] != "", "what to do")
    # Repair was told: it rebuilds them, and then all is clean.
    until(lambda: f"fsck is clean: {up.cli('fsck')}", lambda: up.cli("fsck")[0] == 0, pause_seconds=1)
    erase(dirs[4])
    up.wait_status("one disk lost", lambda s: [x["state"] for x in s["disks"]].count("online") == 5)
    result = ask(up, "fsck", code=1)
    equal(result["findings_by_kind"], {"disk_unreachable": 1}, "an absent disk is no proof of anything else")


def fsck_runs_by_itself(world):
    """Nobody asks: a clean run, then one that misses a disk, in log and metrics."""
    dirs = world.dirs(3)
    started = time.monotonic()
    up = world.up(dirs, "--fsck-every", "5s")
    equal((up.s3().make_bucket("bucket").status, up.s3().put("bucket", "k", BODY).status), (200, 200), "an object")

    def found():
        text = up.http("/metrics")[1]
        return {name: int(value) for name, value in re.findall(r"^(cairn_fsck_\w+) (\d+)$", text, re.M)}
    until("a clean run", lambda: found().get("cairn_fsck_findings") == 0)
    true(found()["cairn_fsck_age_seconds"] <= time.monotonic() - started + 1, f"its age: {found()}")
    has(up.log, "event=fsck_clean", "a clean run")
    erase(dirs[2])
    until("a run that misses a disk", lambda: found()["cairn_fsck_findings"] > 0)
    has(up.log, ["event=fsck_found", "disk_unreachable"], "a run that misses a disk")


def fsck_follows_a_later_run(world):
    """Another run begins while the verb sleeps between two questions."""
    up = world.up(world.dirs(3))
    with concurrent.futures.ThreadPoolExecutor(10) as pool:
        runs = []
        for _ in range(10):
            runs.append(pool.submit(ask, up, "fsck"))
            time.sleep(0.05)
    equal([run.result()["clean"] for run in runs], [True] * 10, "fsck")


def verbs_refuse(world):
    audit = os.path.join(world.dirs(1)[0] + "-audit")
    up = world.up(world.dirs(1), "--audit-log", audit)
    for verb in ("durability", "fsck", "trace"):
        equal(up.cli(verb, "extra", json_wanted=False)[0], 2, f"{verb} with an argument")
        equal(up.cli(verb, env={"CAIRN_SECRET_KEY": "wrong"}, json_wanted=False)[0], 1, f"{verb} with a wrong key")
        code, text, _ = up.cli(verb, "--help", json_wanted=False)
        equal(code, 0, f"{verb} --help")
        has(text, ["Usage: cairn " + verb, "--admin"], f"{verb} --help")
        path = f"/admin/v1/{verb}"
        equal(up.http(path)[0], 403, f"{path} without a signature")
    refused = [line for line in up.log.splitlines() if "event=admin_refused" in line]
    true(len(refused) >= 6 and all("peer=127.0.0.1:" in line for line in refused), f"who was refused: {refused}")
    equal(up.cli("repair", "pause", json_wanted=False)[0], 0, "repair pause")
    has(up.log, ["event=admin_change peer=127.0.0.1:", "path=/admin/v1/repair", "pause", "status=200"], "who has changed something")
    equal(up.cli("repair", "resume", json_wanted=False)[0], 0, "repair resume")
    equal(up.cli("repair", "status", json_wanted=False)[0], 0, "repair status, which changes nothing")
    with open(audit, encoding="utf-8") as file:
        lines = file.read().splitlines()
    true(len(lines) == 2 and "pause" in lines[0] and "resume" in lines[1] and "peer=127.0.0.1:" in lines[1], f"the audit log: {lines}")
    equal(os.stat(audit).st_mode & 0o777, 0o600, "its mode")
    up.stop()
    equal(up.cli("fsck", json_wanted=False)[0], 1, "fsck without a server")


def one_of_several_addresses_is_silent(world):
    """A machine that hangs takes connections and never answers; another one refuses them."""
    up = world.up(world.dirs(1))
    with socket.socket() as silent:
        silent.bind(("127.0.0.1", 0))
        silent.listen()
        refusing = free_ports(1)[0]
        for others in ([silent.getsockname()[1]], [refusing], [refusing, silent.getsockname()[1]]):
            admin = ",".join(f"127.0.0.1:{port}" for port in [*others, up.admin_port])
            for command in "status", "fsck":
                run = world.cairn(command, "--json", "--admin", admin, env={"CAIRN_ACCESS_KEY": up.access, "CAIRN_SECRET_KEY": up.secret})
                equal(run.returncode, 0, run.stderr)
        asked = []
        while select.select([silent], [], [], 0)[0]:
            with silent.accept()[0] as connection:
                asked += connection.recv(4096).split()[1:2]
        equal(set(asked), {b"/readyz"}, "the silent one is only asked for its health, and no request waits for it")
    equal(up.stop(), 0, "stop")


def a_server_ends_in_the_midst_of_fsck(world):
    up = world.up(world.dirs(3))
    up.s3().make_bucket("bucket")
    for i in range(200):
        up.s3().put("bucket", f"k{i}", b"x" * 20000)
    for _ in range(5):
        asking = threading.Thread(target=up.cli, args=("fsck",))
        asking.start()
    equal(up.stop(), 0, "end of the server")
    asking.join()


NO_BLOCK = {"block_public_acls": False, "ignore_public_acls": False, "block_public_policy": False, "restrict_public_buckets": False}


def policy_of(bucket):
    return json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{bucket}/*"}]}).encode()


def block_of(*flags):
    return ("<PublicAccessBlockConfiguration>" + "".join(f"<{flag}>true</{flag}>" for flag in flags) +
            "</PublicAccessBlockConfiguration>").encode()


def configure(s3, path, query, body, status=200):
    equal(s3.request("PUT", path, query, body, {"content-md5": base64.b64encode(hashlib.md5(body).digest()).decode()}).status, status,
          f"PUT {path}?{query}")


def buckets_check(s3, verb, defaults):
    """Of a server and of a cluster; verb(words...) gives what --json prints."""
    for name, headers in (("plain", {}), ("by-acl", {"x-amz-acl": "public-read"}), ("by-policy", {}),
                          ("locked", {"x-amz-bucket-object-lock-enabled": "true"})):
        equal(s3.request("PUT", f"/{name}", headers=headers).status, 200, f"make {name}")
    configure(s3, "/by-policy", "policy", policy_of("by-policy"), 204)
    configure(s3, "/locked", "object-lock", b"<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>"
              b"<Mode>GOVERNANCE</Mode><Days>3</Days><DefaultEventHold><Years>1</Years></DefaultEventHold></DefaultRetention></Rule>"
              b"</ObjectLockConfiguration>")
    configure(s3, "/locked", "default-storage-class", b"<DefaultStorageClassConfiguration><DefaultStorageClass>INTELLIGENT_TIERING"
              b"</DefaultStorageClass></DefaultStorageClassConfiguration>")
    equal(s3.put("plain", "k", b"12345").status, 200, "an object")
    listed = {b["name"]: b for b in verb("bucket", "list")["buckets"]}
    equal(list(listed), ["by-acl", "by-policy", "locked", "plain"], "names")
    equal({name: (b["public"], b["object_lock"], b["versioning"], b["owner"]) for name, b in listed.items()},
          {"by-acl": (True, False, "unset", "root"), "by-policy": (True, False, "unset", "root"),
           "locked": (False, True, "enabled", "root"), "plain": (False, False, "unset", "root")}, "the listing")
    shown = verb("bucket", "show", "plain")
    equal({name: shown[name] for name in listed["plain"]}, listed["plain"], "what both show")
    equal({name: value for name, value in shown.items() if name not in listed["plain"]},
          {"default_retention": None, "default_event_hold": None, "default_storage_class": "STANDARD", "ownership": "ObjectWriter",
           "grants": [{"grantee": "owner", "permission": "FULL_CONTROL"}],
           "policy": "none", "public_access_block": NO_BLOCK, "account_public_access_block": NO_BLOCK, "encryption": False,
           "lifecycle": False, "lifecycle_rules": None, "cors": False, "website": False, "tags": [], "bucket_defaults": defaults,
           "compat": {"acls": "obey", "access": "aws", "slashes": "keep", "upload_expiry": "off"},
           "compression": "default", "compresses": False, "saved_bytes": 0,
           "quotas": [], "quota_user": None, "etag": "md5", "server_encrypts": None if defaults is None else False,
           "default_encryption": {"algorithm": "none", "kms_key": None, "bucket_key": False, "block_customer_keys": False}},
          "a new bucket")
    equal((shown["objects"], shown["bytes"]), (1, 5), "counters")
    shown = verb("bucket", "show", "locked")
    equal({name: shown[name] for name in shown if name.startswith("default_") and name != "default_encryption"},
          {"default_retention": {"mode": "GOVERNANCE", "days": 3, "years": 0}, "default_event_hold": {"days": 0, "years": 1},
           "default_storage_class": "INTELLIGENT_TIERING"}, "what new objects get")
    shown = verb("bucket", "show", "by-acl")
    equal((shown["public"], shown["grants"][1:]), (True, [{"grantee": "AllUsers", "permission": "READ"}]), "grants")
    # Either block ends it, of the bucket and of the account.
    configure(s3, "/by-acl", "publicAccessBlock", block_of("IgnorePublicAcls"))
    shown = verb("bucket", "show", "by-acl")
    equal((shown["public"], shown["public_access_block"]), (False, {**NO_BLOCK, "ignore_public_acls": True}), "a block of the bucket")
    equal(verb("bucket", "show", "by-policy")["policy"], "public", "policy")
    account = {"x-amz-account-id": "000000000000"}
    path = "/v20180820/configuration/publicAccessBlock"
    equal(s3.request("PUT", path, "", block_of("RestrictPublicBuckets"), account).status, 200, "a block of the account")
    shown = verb("bucket", "show", "by-policy")
    equal((shown["public"], shown["policy"], shown["account_public_access_block"]),
          (False, "public", {**NO_BLOCK, "restrict_public_buckets": True}), "a block of the account")
    equal([b["name"] for b in verb("bucket", "list")["buckets"] if b["public"]], [], "nothing is public any more")
    equal(s3.request("DELETE", path, headers=account).status, 204, "without it")
    configure(s3, "/by-acl", "ownershipControls", b"<OwnershipControls><Rule><ObjectOwnership>BucketOwnerPreferred</ObjectOwnership></Rule>"
              b"</OwnershipControls>")
    equal(verb("bucket", "show", "by-acl")["ownership"], "BucketOwnerPreferred", "ownership")
    configure(s3, "/plain", "tagging", "<Tagging><TagSet><Tag><Key>team</Key><Value>Bücher + more</Value></Tag></TagSet></Tagging>".encode(),
              204)
    configure(s3, "/plain", "cors", b"<CORSConfiguration><CORSRule><AllowedMethod>GET</AllowedMethod><AllowedOrigin>*</AllowedOrigin>"
              b"</CORSRule></CORSConfiguration>")
    configure(s3, "/plain", "website", b"<WebsiteConfiguration><IndexDocument><Suffix>i.html</Suffix></IndexDocument></WebsiteConfiguration>")
    shown = verb("bucket", "show", "plain")
    equal((shown["tags"], shown["cors"], shown["website"], shown["lifecycle"], shown["encryption"]),
          ([{"key": "team", "value": "Bücher + more"}], True, True, False, False), "configurations")


def buckets_are_shown(world):
    up = world.up(world.dirs(1))
    s3 = up.s3()
    equal(ask(up, "bucket", "list"), {"buckets": []}, "no bucket")
    buckets_check(s3, lambda *words: ask(up, *words), "classic")
    for name in ("nothing", "", "n" * 300, "a/b?c&d=%41"):
        status, out, err = up.cli("bucket", "show", name, json_wanted=False)
        equal((status, out), (1, ""), f"bucket show {name!r}")
        has(err, f"cairn: there is no bucket '{name[:63]}': see 'cairn bucket list'", "a bucket that is not there")
    equal(up.cli("bucket", "show", json_wanted=False)[0], 2, "bucket show without a name")
    # The owner is whose account it is, and nobody once he is gone.
    ann = ask(up, "user", "create", "ann", "--display-name", "A. N.", "--policy", "readwrite")
    equal(up.s3(ann["access_key"], ann["secret_key"]).make_bucket("anns").status, 200, "a bucket of a user")
    shown = ask(up, "bucket", "show", "anns")
    equal((shown["owner"], shown["owner_id"]), ("ann", ann["canonical_id"]), "owner")
    equal(up.cli("user", "delete", "ann", "--force", json_wanted=False)[0], 0, "user delete")
    equal(ask(up, "bucket", "show", "anns")["owner"], None, "an owner who is gone")
    # More than a page.
    names = [f"many-{i:04}" for i in range(2001)]
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        equal({answer.status for answer in pool.map(lambda name: up.s3().make_bucket(name), names)}, {200}, "many buckets")
    equal([b["name"] for b in ask(up, "bucket", "list")["buckets"]], ["anns", "by-acl", "by-policy", "locked", *names, "plain"], "all of them")
    status, out, _ = up.cli("bucket", "list", json_wanted=False)
    equal((status, len(out.splitlines())), (0, 1 + 5 + len(names)), "lines for a person")
    status, out, _ = up.cli("bucket", "show", "by-acl", json_wanted=False)
    has(out, ["owner FULL_CONTROL, AllUsers READ", "ignore_public_acls", "only for uploads that request it", "New buckets: classic"],
        "bucket show for a person")
    equal(up.stop(), 0, "stop")
    up = world.up(world.dirs(1), "--bucket-defaults", "aws")
    equal(up.s3().make_bucket("as-aws").status, 200, "a bucket as AWS makes them")
    shown = ask(up, "bucket", "show", "as-aws")
    equal((shown["bucket_defaults"], shown["ownership"], shown["public_access_block"]),
          ("aws", "BucketOwnerEnforced", {name: True for name in NO_BLOCK}), "with --bucket-defaults aws")
    equal((shown["default_encryption"]["algorithm"], shown["default_encryption"]["block_customer_keys"]), ("AES256", True), "its encryption")
    has(up.cli("bucket", "show", "plain", json_wanted=False)[1], "AES256, the server's default", "a bucket from before")


class Trace:
    """`cairn trace --json` in the background. With a client of each gateway, it is known to follow them all on return."""
    PROBE = "trace-probe-"

    def __init__(self, admin, env, *words, clients=()):
        self.process = subprocess.Popen([binary(), "trace", "--admin", admin, "--json", *words], env=dict(os.environ, **env),
                                        stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.lines, self.probes = [], set()
        self.thread = threading.Thread(target=self.read, daemon=True)
        self.thread.start()
        for s3 in clients:
            self.await_following(s3)

    def await_following(self, s3):
        """Lines are kept only once it has asked. The last probe is waited for too, so that none counts as dropped later."""
        sent = []

        def has_seen_one():
            sent.append(s3.get("bucket", f"{self.PROBE}{len(sent)}").headers["x-amz-request-id"])
            return self.probes.intersection(sent)
        until("the trace shows a probe", has_seen_one)
        until("the trace shows the last probe", lambda: sent[-1] in self.probes)

    def read(self):
        for line in map(json.loads, self.process.stdout):
            if line.get("key", "").startswith(self.PROBE):
                self.probes.add(line["id"])
            else:
                self.lines.append(line)

    def wait(self, wanted):
        until(lambda: f"the wanted lines of the trace: {self.lines[-5:]}", lambda: wanted(self.lines) or self.process.poll() is not None)
        true(wanted(self.lines), f"the trace has ended: {self.lines[-5:]}")

    def stop(self):
        self.process.send_signal(signal.SIGINT)
        return self.ends(0)

    def ends(self, status):
        equal(self.process.wait(60), status, f"end of trace: {self.process.stderr.read()}")
        self.thread.join()
        return self.lines


def env_of(up):
    return {"CAIRN_ACCESS_KEY": up.access, "CAIRN_SECRET_KEY": up.secret}


def trace_shows_requests(world):
    up = world.up(world.dirs(1))
    s3 = up.s3()
    s3.make_bucket("bucket")
    s3.put("bucket", "before", b"x")
    admin = f"127.0.0.1:{up.admin_port}"
    everything = Trace(admin, env_of(up), clients=[s3])
    missing = Trace(admin, env_of(up), "--status", "4xx", "--bucket", "bucket", clients=[s3])
    s3.put("bucket", "key\n1", b"12345")
    request_id = s3.get("bucket", "nothing").headers["x-amz-request-id"]
    s3.get("elsewhere", "nothing")
    everything.wait(lambda lines: len(lines) >= 3)
    missing.wait(lambda lines: len(lines) >= 1)
    lines = everything.stop()
    equal([(x["op"], x["bucket"], x["key"], x["status"]) for x in lines],
          [("PutObject", "bucket", "key\n1", 200), ("GetObject", "bucket", "nothing", 404),
           ("GetObject", "elsewhere", "nothing", 404)], "lines")
    equal((lines[0]["received"], lines[0]["principal"], lines[1]["id"], lines[1]["code"], lines[0]["code"]),
          (5, up.access, request_id, "NoSuchKey", ""),
          "fields")
    equal([(x["bucket"], x["status"]) for x in missing.stop()], [("bucket", 404)], "filtered lines")
    # A reader that stands still costs nothing, and is told what it missed.
    slow = Trace(admin, env_of(up), clients=[s3])
    freeze(slow.process.pid)
    for i in range(6000):
        if i == 3000:
            time.sleep(11)  # longer than lines are kept for a reader that asks no more
        s3.stat("bucket", "before")
    slow.process.send_signal(signal.SIGCONT)
    slow.wait(lambda lines: any("dropped" in x for x in lines))
    slow.wait(lambda lines: sum(x.get("dropped", 1) for x in lines) >= 6000)
    lines = slow.stop()
    dropped = [x["dropped"] for x in lines if "dropped" in x]
    true(len(dropped) == 1 and 1000 < dropped[0] <= 6000, f"dropped: {dropped}")
    for words in (["--status", "abc"], ["--status", "5x"], ["--status", "50000"]):
        Trace(admin, env_of(up), *words).ends(1)
    Trace(f"127.0.0.1:{free_ports(1)[0]}", env_of(up)).ends(1)
    Trace(admin, {**env_of(up), "CAIRN_SECRET_KEY": "wrong"}).ends(1)
    equal(up.http("/admin/v1/trace")[0], 403, "trace without a signature")


def bundle_read(path):
    with tarfile.open(path) as archive:
        return {m.name.split("/", 1)[1]: archive.extractfile(m).read() for m in archive.getmembers() if m.isfile()}


def secrets_of(folder):
    """What must never leave: keys and credentials, as they lie in the folder, line by line."""
    found = set()
    for base, _, names in os.walk(folder):
        for name in names:
            if name in ("credentials", "ca.key", "node.key", "token") or name.endswith((".key", ".token")):
                with open(os.path.join(base, name), "rb") as file:
                    lines = [line for line in file.read().splitlines() if not line.startswith((b"#", b"cluster=", b"access_key="))]
                    found.update(word for line in lines for word in line.replace(b"=", b" ").split() if len(word) >= 20)
    return found


def support_bundle(world):
    up = world.up(world.dirs(3))
    up.s3().make_bucket("bucket")
    up.s3().put("bucket", "a-private-name", BODY)
    path = os.path.join(world.base, "bundle.tar.gz")
    code, out, err = up.cli("support", "bundle", "--output", path)
    equal((code, out), (0, {"file": path}), f"bundle: {err}")
    equal(os.stat(path).st_mode & 0o777, 0o600, "mode of the bundle")
    files = bundle_read(path)
    folder = f"127.0.0.1_{up.admin_port}"
    names = {name.split("/")[1] for name in files if name.startswith(folder)}
    true({"config.json", "metrics.txt", "log.txt", "status.json", "durability.json", "disks.json", "topology.json",
          "fsck.json"} <= names, f"files: {sorted(files)}")
    config, topology = (json.loads(files[f"{folder}/{name}.json"]) for name in ("config", "topology"))
    equal((config["role"], config["erasure"], len(config["dirs"])), ("server", "2+1", 3), "configuration")
    equal((len(topology["disks"]), topology["voter"]["serving"]), (3, True), "topology")
    has(files[f"{folder}/log.txt"].decode(), "event=disk_state", "log")
    has(files[f"{folder}/metrics.txt"].decode(), "cairn_disk_up", "metrics")
    access = secrets_of(world.base)
    true(up.secret.encode() in access or len(access) > 0, "the test knows no secret")
    for name, text in files.items():
        for secret in access | {up.secret.encode()}:
            true(secret not in text or secret == up.access.encode(), f"{name} has a secret")
        true(b"PRIVATE KEY" not in text and b"a-private-name" not in text, f"{name} has what it must not have")
    equal(up.cli("support", "bundle", "--output", path)[0], 1, "a file that is there is left alone")
    equal(up.cli("support", json_wanted=False)[0], 2, "support alone")
    other = os.path.join(world.base, "other.tar.gz")
    equal(up.cli("support", "bundle", "--output", other, env={"CAIRN_SECRET_KEY": "wrong"})[0], 0, "/metrics needs no key")
    equal(sorted(bundle_read(other)), [f"{folder}/metrics.txt", "notes.txt"], "with a wrong key")
    for verb in ("config", "log", "topology"):
        equal(up.http(f"/admin/v1/{verb}")[0], 403, f"{verb} without a signature")
    up.stop()
    equal(up.cli("support", "bundle", "--output", other + "2")[0], 1, "without a server")
    true(not os.path.exists(other + "2"), "a bundle of nothing")


# ---- of a cluster ----

def node_dirs(cluster, name):
    return [p["dirs"] for p in cluster.shown["processes"] if p["name"] == name][0]


def trace_and_bundle_of_a_cluster(_world):
    with_cluster(trace_and_bundle, nodes=3, disks=1, gateways=2)


def trace_and_bundle(cluster):
    gateways = [cluster.process(f"gateway{i}")["admin"] for i in (1, 2)]
    trace = Trace(",".join(gateways), cluster.key_variables, clients=[cluster.gateway_s3(0), cluster.gateway_s3(1)])
    cluster_fill(cluster, "a", gateway=0)
    cluster.gateway_s3(1).get("bucket", "a100")
    cluster.gateway_s3(1).get("bucket", "nothing")
    trace.wait(lambda lines: len({x["gateway"] for x in lines}) == 2 and any(x["status"] == 404 for x in lines))
    trace.stop()
    done = subprocess.run([BINARY, "trace", "--admin", cluster.admin], env=dict(os.environ, **cluster.key_variables),
                          capture_output=True, text=True, timeout=60, check=False)
    equal(done.returncode, 1, "trace of a voter")
    has(done.stderr, "admin port of a gateway", "trace of a voter")
    path = os.path.join(cluster.base, "bundle.tar.gz")
    done = subprocess.run([BINARY, "support", "bundle", "--output", path, "--admin",
                           ",".join([cluster.admin, *gateways])], env=dict(os.environ, **cluster.key_variables),
                          capture_output=True, text=True, timeout=120, check=False)
    equal(done.returncode, 0, f"bundle: {done.stderr}")
    files = bundle_read(path)
    configs = [json.loads(text) for name, text in files.items() if name.endswith("/config.json")]
    equal({c["role"]: c["bucket_defaults"] for c in configs}, {"metadata": None, "gateway": "classic"}, "roles, and what makes buckets")
    nodes = [json.loads(text)["nodes"] for name, text in files.items() if name.endswith("/nodes.json")]
    equal([len(n) for n in nodes], [6], "nodes")
    secrets = secrets_of(cluster.base) | {cluster.shown["secret_key"].encode()}
    true(len(secrets) > 10, f"the test knows few secrets: {len(secrets)}")
    for name, text in files.items():
        for secret in secrets - {cluster.shown["access_key"].encode()}:
            true(secret not in text, f"{name} has a secret: {secret}")
        true(b"PRIVATE KEY" not in text and b"cairn-token-1" not in text, f"{name} has what it must not have")


def buckets_of_a_cluster(_world):
    with_cluster(buckets_in_cluster, nodes=3, disks=1, gateways=1, voters=3)


def buckets_in_cluster(cluster):
    buckets_check(cluster.gateway_s3(0), lambda *words: cluster_ask(cluster, *words), None)  # each gateway has its own defaults
    has(cluster.output("bucket", "show", "nothing", status=1), "there is no bucket 'nothing'", "a bucket that is not there")
    has(cluster.output("bucket", "show", "plain"), "--bucket-defaults on the gateway", "bucket show for a person")


def verbs_of_a_cluster(_world):
    with_cluster(of_a_cluster)


def of_a_cluster(cluster):
    cluster_fill(cluster, "a")
    writers = Writers([cluster.gateway_s3(0), cluster.gateway_s3(1)], "bucket")
    for _ in range(4):
        result = cluster_ask(cluster, "fsck")
        equal((result["clean"], result["findings"]), (True, []), "fsck under load")
        time.sleep(1)
    writers.stop()
    d = cluster_ask(cluster, "durability")
    wide = [c for c in d["classes"] if c["class"] == "4+2"][0]
    equal((d["degraded_stripes"], wide["degraded_placement_stripes"], d["crowded_stripes"], d["disks"]), (0, 0, 0, 12),
          f"durability of a whole cluster: {d}")
    # What was deleted while its node was away, or comes back from the past, is an orphan and is said to be one.
    dirs = node_dirs(cluster, "node1")
    cluster.tool("kill", "node1")
    for number, path in enumerate(dirs):
        shutil.copytree(path, os.path.join(cluster.base, f"saved{number}"))
    cluster.await_disks(10)
    d = cluster_ask(cluster, "durability")
    true(d["disks_away"] == 2 and d["stripes_by_strength"]["missing_1"] > 0, f"a node is away: {d}")
    result = cluster_ask(cluster, "fsck", code=1)
    equal(result["findings_by_kind"], {"disk_unreachable": 2}, "a node is away")
    cluster.tool("start", "node1")
    cluster.await_disks(12)
    cluster.await_whole()
    for key in [k for k in cluster.gateway_s3(0).list_all("bucket")]:
        equal(cluster.gateway_s3(0).delete("bucket", key).status, 204, f"delete {key}")
    cluster.tool("restart", "gateway1")  # their sessions end, and what they left is swept
    cluster.tool("restart", "gateway2")
    until(lambda: f"no shard is left: {cluster_ask(cluster, 'fsck')}",
          lambda: cluster.status()["gc_items"] == 0 and cluster_ask(cluster, "fsck")["checked"]["shards"] == 0, pause_seconds=1)
    cluster.tool("kill", "node1")
    for number, path in enumerate(dirs):
        shards_swap(path, os.path.join(cluster.base, f"saved{number}"))
    cluster.tool("start", "node1")
    cluster.await_disks(12)
    result = cluster_ask(cluster, "fsck", code=1)
    equal(list(result["findings_by_kind"]), ["shard_orphan"], f"shards from the past: {result['findings_by_kind']}")
    true(result["finding_count"] > 5, "shards from the past")


CASES = {case.__name__: case for case in (durability_counts, fsck_is_clean_while_writes_go_on,
                                             fsck_finds_lost_shards_and_an_absent_disk, fsck_runs_by_itself,
                                             fsck_follows_a_later_run, verbs_refuse,
                                             a_server_ends_in_the_midst_of_fsck, one_of_several_addresses_is_silent,
                                             trace_shows_requests, support_bundle,
                                             trace_and_bundle_of_a_cluster, buckets_are_shown, buckets_of_a_cluster,
                                             verbs_of_a_cluster)}

if __name__ == "__main__":
    run_cases("verbs", CASES)
