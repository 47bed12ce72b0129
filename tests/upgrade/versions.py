#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Two versions of the program in one cluster: it is upgraded process by process, under a writer, and every mixture of old and new
on the way answers right.

    tests/upgrade/versions.py [CASE...]

`previous` is a program that made a golden set, built from the repository's history: the first release, and for the way through a
cluster the last two too; with CAIRN_RELEASES=last only the last one;
with CAIRN_ALL_RELEASES=1 each one with a lower level than this. `next`
is this program as the release after it may be (next_release.patch): a level
higher, with a command, a method and a field that this one does not know.

CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import glob
import hashlib
import json
import os
import re
import subprocess
import threading
import time
import urllib.request
from pathlib import Path

from tests.cluster.cluster_world import BINARY, leader_of, metadata_list, pattern, voters_of, with_cluster
from tests.harness import latency
from tests.harness.past_program import build, program_of, source_of
from tests.harness.process import need
from tests.harness.s3http import Broken, md5_base64
from tests.harness.server_world import ROOT, equal, has, run_cases, true
from tests.harness.waiting import until

SIZES = (96, 30400, 1500000)  # in the record, in one extent, in several stripes
SEALED_LEVEL = 10  # a program below it cannot read the credentials, which come before the metadata
PROCESSES = {"voters": 3, "nodes": 3, "disks": 1, "gateways": 2}


# ---- the other programs ----

def earlier_commits():
    """Level and commit of each release that has a golden set and a lower level, the oldest first."""
    found = []
    for path in glob.glob(os.path.join(ROOT, "tests", "golden", "*", "manifest.json")):
        with open(path, encoding="utf-8") as file:
            commit = json.load(file)["commit"]
        level = level_of_source(source_of(commit))
        if level < level_ours():
            found.append((level, commit))
    true(found, "there is no golden set of an earlier release")
    return sorted(found)


def releases():
    """Program and level of the first and the last two of those: each is a build."""
    found = earlier_commits()
    if os.environ.get("CAIRN_RELEASES") == "last":
        found = found[-1:]
    found = found if os.environ.get("CAIRN_ALL_RELEASES") else sorted({found[0], *found[-2:]})
    return [(program_of(commit), level) for level, commit in found]


def previous():
    return releases()[0]


def following():
    return build(ROOT, "release", "cairn_next")


# ---- the writer ----

class Writer(threading.Thread):
    """Puts objects through one gateway and reads each back through the other. Where a connection ends, as those of a gateway that
    ends do, or the answer is 503, it asks again, the other one, as an SDK behind a balancer does."""

    def __init__(self, cluster, bucket):
        super().__init__()
        self.gateways, self.bucket = [cluster.gateway_s3(0), cluster.gateway_s3(1)], bucket
        self.ended, self.written, self.problem = threading.Event(), {}, None
        equal(self.gateways[0].make_bucket(bucket).status, 200, "make bucket")
        self.start()

    def ask(self, number, call):
        answers, start = [], time.monotonic()

        def is_answered():
            try:
                answers.append(call(self.gateways[(number + len(answers)) % 2]))
            except (Broken, OSError) as problem:
                answers.append(problem)
            return getattr(answers[-1], "status", 503) != 503
        until(lambda: f"a gateway answers: {answers[-1]!r}", is_answered, pause_seconds=0.05)
        if len(answers) > 1:
            latency.expect("a repeated request during an upgrade", time.monotonic() - start, 10)
        return answers[-1]

    def one(self, number):
        key = f"{number % 300:03}"  # some are written over
        body = hashlib.sha256(str(number).encode()).digest() * (SIZES[number % 3] // 32)
        equal(self.ask(number, lambda s3: s3.put(self.bucket, key, body)).status, 200, f"put {number}")
        self.written[key] = body
        got = self.ask(number + 1, lambda s3: s3.get(self.bucket, key))
        true(got.status == 200 and got.body == body, f"get {number}: {got}")

    def run(self):
        number = 0
        try:
            while not self.ended.is_set():
                self.one(number)
                number += 1
                time.sleep(0.01)
        except Exception as problem:  # told by end()
            self.problem = problem

    def end(self):
        self.ended.set()
        self.join()
        true(self.problem is None, f"the writer: {self.problem!r}")

    def check(self):
        """All that was written is right, through both gateways."""
        for s3 in self.gateways:
            equal(s3.request("GET", f"/{self.bucket}", "list-type=2").values("Key"), sorted(self.written), "the listing")
            for key, body in self.written.items():
                got = s3.get(self.bucket, key)
                true(got.status == 200 and got.body == body, f"{key} through port {s3.port}: {got}")


# ---- the upgrade ----

class Upgrade:
    """Process by process, from old to new."""

    def __init__(self, cluster, old, new):
        self.cluster, self.old, self.new, self.upgraded = cluster, old, new, set()

    def step(self, name):
        self.cluster.tool("restart", name, "--binary", self.new)
        self.upgraded.add(name)
        self.cluster.output("status", "--wait", "60s")

    def lead(self, new):
        """A voter of the new program leads from here on, or one of the old."""
        for _ in range(20):
            leader = leader_of(self.cluster)["name"]
            if (leader in self.upgraded) == new:
                return
            self.cluster.tool("restart", leader)  # it hands over
        raise AssertionError(f"the lead does not come to {'a new' if new else 'an old'} voter")

    def run(self, mixed):
        """mixed(self, new_leads) is called with a new gateway, and old and new voters under an old leader and under a new one, and at
        last when nothing but a gateway is old."""
        writer = Writer(self.cluster, "first")
        voters = [voter["name"] for voter in voters_of(self.cluster)]
        names = [process["name"] for process in self.cluster.state()["processes"]]
        self.step("gateway1")  # it knows more than any voter
        self.step(next(name for name in voters if name != leader_of(self.cluster)["name"]))
        for new in (False, True):
            self.lead(new)
            mixed(self, new)
        for name in names[:-1]:
            if name not in self.upgraded:
                self.step(name)
        mixed(self, True)
        writer.end()
        writer.check()
        last = Writer(self.cluster, "last")
        self.step(names[-1])
        last.end()
        for one in (writer, last):
            one.check()
        equal(self.cluster.ask("fsck")["clean"], True, "fsck")


def level_of_source(folder):
    with open(os.path.join(folder, "common", "base", "level.c"), encoding="utf-8") as file:
        return int(re.search(r"LEVEL_OURS (\d+)u", file.read())[1])


def level_ours():
    return level_of_source(ROOT)


def levels(cluster):
    return {node["name"]: node["level"] for node in cluster.ask("node", "list")["nodes"]}


def level_of(cluster):
    return metadata_list(cluster, leader_of(cluster)["admin"])["level"]


# ---- the cases ----

TAGS = b"<Tagging><TagSet><Tag><Key>k</Key><Value>v</Value></Tag></TagSet></Tagging>"


def tag(s3, path):
    return s3.request("PUT", path, "tagging", TAGS, {"content-md5": md5_base64(TAGS)})


def both_serve(upgrade, _new_leads):
    """Buckets come and go, and tags are set, through an old gateway and through a new one; the other one sees them."""
    gateways = upgrade.cluster.gateway_s3(0), upgrade.cluster.gateway_s3(1)
    for s3, other in (gateways, reversed(gateways)):
        equal((s3.make_bucket("passing").status, other.request("DELETE", "/passing").status), (200, 204), "a bucket that comes and goes")
        equal((s3.put("first", "tagged", b"1").status, tag(s3, "/first/tagged").status), (200, 200), "an object with tags")
        equal(other.request("GET", "/first/tagged", "tagging").value("Value"), "v", "tags through the other gateway")
        equal(other.delete("first", "tagged").status, 204, "delete")


ABAC = b"<AbacStatus><Status>%s</Status></AbacStatus>"
CLASS = (b"<DefaultStorageClassConfiguration><DefaultStorageClass>INTELLIGENT_TIERING</DefaultStorageClass>"
         b"</DefaultStorageClassConfiguration>")


def level_4_waits(upgrade, new_leads):
    """What older voters do not know is refused by a new gateway, whoever leads."""
    for number in (1, 2):
        if f"gateway{number}" in upgrade.upgraded:
            s3 = upgrade.cluster.gateway_s3(number - 1)
            answer = s3.request("PUT", "/first", "default-storage-class", CLASS)
            equal((answer.status, answer.code), (501, "NotImplemented"), f"a default storage class through gateway{number}")
            answer = s3.request("GET", "/first/k", "part=&partNumber=1&uploadId=x")
            true((answer.status, answer.code) == ((404, "NoSuchUpload") if new_leads else (501, "NotImplemented")), f"GetPart: {answer}")


def jobs_wait(upgrade, new_leads):
    """Nothing is renamed, and no job begins, while some process would not know what to make of it."""
    cluster = upgrade.cluster
    s3 = cluster.gateway_s3(0)
    equal(s3.put("first", "stays", b"1").status, 200, "put")
    equal(s3.request("PUT", "/first/renamed", "renameObject=", headers={"x-amz-rename-source": "stays"}).status, 501, "RenameObject")
    equal(s3.delete("first", "stays").status, 204, "delete")
    if new_leads:
        admins, cluster.admin = cluster.admin, leader_of(cluster)["admin"]  # older voters do not know the routes
        has(cluster.output("batch", "verify", "--from", "s3://first", status=1), "cairn node list", "batch")
        cluster.admin = admins


def limits_wait(upgrade, new_leads):
    """Quotas and rates are refused with what to do; who would get a user's bucket, or show quotas, does without."""
    cluster, name = upgrade.cluster, f"user-{len(upgrade.upgraded)}-{int(new_leads)}"
    if level_of(cluster) < 2:
        return  # there are no users
    keys = cluster.ask("user", "create", name, "--policy", "readwrite")
    s3 = cluster.gateway_s3(0)
    s3.access, s3.secret = keys["access_key"], keys["secret_key"]
    equal(s3.make_bucket(name).status, 200, "a user's bucket")
    if new_leads:
        admins, cluster.admin = cluster.admin, leader_of(cluster)["admin"]  # older voters do not know the routes
        for words in (("quota", "set", "user", name, "--size", "1"), ("rate", "set", "account", name, "--requests", "1")):
            has(cluster.output(*words, status=1), ["need level 5", "upgrade every process"], words[0])
        equal(cluster.ask("bucket", "show", name)["quotas"], [], "bucket show")
        cluster.output("user", "delete", name, "--force")
        cluster.admin = admins


def level_6_waits(upgrade, new_leads):
    """The status names who speaks in the old way; ETags stay MD5, and the leader answers all reads."""
    cluster = upgrade.cluster
    if not new_leads:
        return
    admins, cluster.admin = cluster.admin, leader_of(cluster)["admin"]  # older voters do not know the route
    older = sorted({process["name"] for process in cluster.state()["processes"]} - set(upgrade.upgraded))
    until("the status names the older processes", lambda: sorted(cluster.status()["links"]["older"]) == older)
    has(cluster.output("status", "--verbose"), ["reads by the leader alone", "the slower protocol of an older release with"], "status")
    has(cluster.output("bucket", "etag", "first", "opaque", status=1), ["need level 6", "upgrade every process"], "bucket etag")
    cluster.admin = admins


def journals_wait(upgrade, new_leads):
    """Nothing is recorded that some voter would leave out; a configuration that asks for nothing passes."""
    cluster = upgrade.cluster
    if "gateway1" in upgrade.upgraded:
        s3 = cluster.gateway_s3(0)
        equal((s3.request("POST", "/first", "changes=&reader=r").status,
               s3.request("PUT", "/first", "notification=", b"<NotificationConfiguration/>").status), (501, 200), "a reader, and no rules")
    if new_leads:
        admins, cluster.admin = cluster.admin, leader_of(cluster)["admin"]  # older voters do not know the routes
        for words in (("target", "add", "t", "webhook", "http://127.0.0.1:1/"), ("changes", "first", "--reader", "r")):
            has(cluster.output(*words, status=1), ["need level 7", "upgrade every process"], words[0])
        cluster.admin = admins


def replication_waits(upgrade, new_leads):
    cluster = upgrade.cluster
    if "gateway1" in upgrade.upgraded:
        equal(cluster.gateway_s3(0).request("DELETE", "/first", "replication=").status, 204, "no rules")
    if new_leads:
        admins, cluster.admin = cluster.admin, leader_of(cluster)["admin"]  # older voters do not know the routes
        for words in (("remote", "add", "r", "http://127.0.0.1:1", "access-key=a", "secret-key=s"),
                      ("transform", "add", "t", "http://127.0.0.1:1/")):
            has(cluster.output(*words, status=1), ["need level 8", "upgrade every process"], words[0])
        cluster.admin = admins


def identities_wait(upgrade, keys):
    """A user of before signs in at the new gateway and at the old; what older programs could not read is not written."""
    cluster = upgrade.cluster
    for number in (0, 1):
        s3 = cluster.gateway_s3(number)
        s3.access, s3.secret = keys["access_key"], keys["secret_key"]
        equal(s3.request("GET", "/").status, 200, f"a user at gateway{number + 1}")
    answers = [cluster.gateway_s3(0).request("PUT", "/first", "abac=", ABAC % status).status for status in (b"Enabled", b"Disabled")]
    equal(answers, [501, 200], "ABAC")


def is_sealed(cluster, name):
    with open(os.path.join(cluster.process(name)["data"], "credentials"), encoding="utf-8") as file:
        return "cluster_secret=" not in file.read()


def from_previous(cluster, old, level):
    keys = cluster.ask("user", "create", "before", "--policy", "readwrite") if level >= 2 else None

    def mixed(upgrade, new_leads):
        both_serve(upgrade, new_leads)
        if level < 4:
            level_4_waits(upgrade, new_leads)
        if level < 5:
            jobs_wait(upgrade, new_leads)
            limits_wait(upgrade, new_leads)
        if level < 6:
            level_6_waits(upgrade, new_leads)
        if level < 7:
            journals_wait(upgrade, new_leads)
        if level < 8:
            replication_waits(upgrade, new_leads)
        if keys and level < 9:
            identities_wait(upgrade, keys)
        equal(level_of(cluster), level, "the cluster's level")
        true(level >= SEALED_LEVEL or not is_sealed(cluster, "gateway1"), "the release before could not read a gateway's credentials")
    Upgrade(cluster, old, BINARY).run(mixed)
    until("the cluster's level is ours", lambda: level_of(cluster) == level_ours())
    equal(cluster.gateway_s3(0).request("PUT", "/first", "default-storage-class", CLASS).status, 200, "a default storage class at last")
    until("a gateway that runs seals its credentials", lambda: is_sealed(cluster, "gateway1"))
    if keys:
        cluster.output("user", "disable", "before")  # the first change at this level builds the index
        s3 = cluster.gateway_s3(1)
        s3.access, s3.secret = keys["access_key"], keys["secret_key"]
        equal(s3.request("GET", "/").code, "InvalidAccessKeyId", "a disabled user")
        cluster.output("user", "enable", "before")
        equal(s3.request("GET", "/").status, 200, "a user of before, by the index")


def previous_to_this(_world):
    for old, level in releases():
        with_cluster(lambda cluster, old=old, level=level: from_previous(cluster, old, level), program=old, **PROCESSES)


def build_of(program):
    """Its version and its commit, which is empty if it knows none."""
    details = subprocess.run([program, "version", "--verbose"], capture_output=True, text=True, check=True).stdout
    return details.split()[1], "".join(re.findall(r"(?m)^commit ([0-9a-f]+)$", details))


def builds(cluster):
    return {node["name"]: (node["version"], node["commit"]) for node in cluster.ask("node", "list")["nodes"]}


def tables(cluster):
    return set(Path(cluster.base).rglob("*.sst"))


def database_ids(cluster):
    """RocksDB gives each new database a random one."""
    return {path: path.read_text() for path in Path(cluster.base).rglob("IDENTITY")}


def roll_back(cluster, old, level):
    """One storage node stays on the old release. The others go forward and back, and the old program must use their databases as they
    are: it could hide an unreadable one by rebuilding it."""
    processes = cluster.state()["processes"]
    held = next(process["name"] for process in processes if process["role"] == "storage-node")
    names = [process["name"] for process in processes if process["name"] != held]
    databases = database_ids(cluster)
    true(len(databases) >= PROCESSES["voters"] + PROCESSES["nodes"], f"databases: {databases}")
    forward, back, writer = Upgrade(cluster, old, BINARY), Upgrade(cluster, BINARY, old), Writer(cluster, "first")
    try:
        for name in names:
            forward.step(name)
        wanted = dict.fromkeys(names, build_of(BINARY)) | {held: build_of(old)}
        until(lambda: f"node list shows {wanted}: {builds(cluster)}", lambda: builds(cluster) == wanted)
        before = tables(cluster)
        for name in names:  # a stop flushes the databases
            forward.step(name)
        true(tables(cluster) - before, "the new program wrote no table")
        for name in names:
            back.step(name)
    finally:
        writer.end()
    writer.check()
    both_serve(back, False)
    # The leader accepts a restarted gateway's heartbeats only once the previous process has been silent for 3.5 seconds.
    until(lambda: f"every process is at level {level}: {levels(cluster)}", lambda: set(levels(cluster).values()) == {level})
    equal(level_of(cluster), level, "the cluster's level after the rollback")
    equal(cluster.ask("fsck")["clean"], True, "fsck")
    equal(database_ids(cluster), databases, "the databases")


def a_cluster_rolls_back(_world):
    level, commit = earlier_commits()[-1]
    old = program_of(commit)
    with_cluster(lambda cluster: roll_back(cluster, old, level), program=old, **PROCESSES)


def not_yet(upgrade, new_leads):
    """The cluster stays at the level of its oldest process, and what needs a higher one is refused with that reason."""
    cluster = upgrade.cluster
    ours = level_ours()
    wanted = {process["name"]: ours + (process["name"] in upgrade.upgraded) for process in cluster.state()["processes"]}
    until("the leader has heard of every process", lambda: levels(cluster) == wanted)
    until("the cluster is at the level of the oldest", lambda: level_of(cluster) == ours)
    if new_leads and "node1" not in upgrade.upgraded:
        until("node1 was asked by a method of the next release", lambda: "method 0x028c is not known here" in cluster.log_of("node1"))
    if new_leads:
        has(cluster.output("bucket", "class", "first", "STANDARD", status=1),
            f"this needs level {ours + 1}, and the cluster is at level {ours}")


def this_to_next(_world):
    new = following()
    with_cluster(lambda cluster: go_on(cluster, new), **PROCESSES)


def go_on(cluster, new):
    Upgrade(cluster, BINARY, new).run(not_yet)
    until("the cluster's level rises", lambda: level_of(cluster) == level_ours() + 1)
    cluster.output("bucket", "class", "first", "STANDARD")
    refused(cluster)


def refused(cluster):
    """There is no way back from here: an old program says why, and changes nothing."""
    reason = f"the cluster is at level {level_ours() + 1} and this program"
    voter, gateway = voters_of(cluster)[0], cluster.process("gateway1")
    cluster.tool("stop", voter["name"])
    done = subprocess.run([BINARY, "metadata", "--data", voter["data"], "--listen", voter["listen"]], capture_output=True,
                          text=True, timeout=60, check=False)
    equal(done.returncode, 1, "an old voter")
    has(done.stderr, reason, "an old voter")
    cluster.tool("start", voter["name"])
    until("the voter is current again", lambda: cluster.status()["metadata_replicas_behind"] == 0)
    cluster.tool("stop", "gateway1")
    with open(gateway["log"], "ab") as log:
        old = subprocess.Popen([BINARY, "gateway", "--data", gateway["data"], "--s3-listen", gateway["listen"]], stderr=log)
    try:
        cluster.await_log("gateway1", reason)
    finally:
        old.terminate()
        old.wait(60)


def a_server_goes_on_with_the_next(world):
    """`cairn server` waits for nobody: its first start with a new program raises the level."""
    dirs, this = world.dirs(3), os.environ.get("CAIRN_BINARY")
    up = world.up(dirs)
    equal((up.s3().make_bucket("bucket").status, up.s3().put("bucket", "k", b"1").status, up.stop()), (200, 200, 0), "this")
    os.environ["CAIRN_BINARY"] = following()
    try:
        up = world.up(dirs)
        equal((up.s3().get("bucket", "k").body, up.cli("bucket", "class", "bucket", "STANDARD")[0]), (b"1", 0), "next")
        equal(up.stop(), 0, "end of the next")
    finally:
        os.environ.pop("CAIRN_BINARY")
        os.environ.update({"CAIRN_BINARY": this} if this else {})
    up = world.spawn(dirs)
    equal(up.process.wait(60), 1, "this, again")
    has(up.log, f"the cluster is at level {level_ours() + 1} and this program", "this, again")


def a_server_goes_on_from_the_previous(world):
    """There and back: the release before opens what this program wrote, as long as both have one level; else it says why not."""
    (old, level), dirs, this = previous(), world.dirs(3), os.environ.get("CAIRN_BINARY")
    try:
        for number, program in enumerate((old, BINARY, old, BINARY)):
            os.environ["CAIRN_BINARY"] = program
            if program == old and number > 0 and level < level_ours():
                up = world.spawn(dirs)
                equal(up.process.wait(60), 1, "the release before, again")
                why = "has format 2, this program" if level < SEALED_LEVEL else f"the cluster is at level {level_ours()} and this program"
                has(up.log, why, "the release before, again")
                continue
            up = world.up(dirs)
            s3 = up.s3()
            if number == 0:
                equal(s3.make_bucket("bucket").status, 200, "make bucket")
            equal((s3.put("bucket", f"k{number}", b"1").status, tag(s3, f"/bucket/k{number}").status), (200, 200), "put")
            keys = s3.request("GET", "/bucket", "list-type=2").values("Key")
            true("k0" in keys and f"k{number}" in keys, f"keys: {keys}")
            equal(up.stop(), 0, "end")
    finally:
        os.environ.pop("CAIRN_BINARY", None)
        os.environ.update({"CAIRN_BINARY": this} if this else {})


OLD_DOCUMENTS = {  # that the released program takes and this one refuses (S3-SURFACE B4, B11, B22)
    "cors": b"<CORSConfiguration><CORSRule><AllowedOrigin>http://a</AllowedOrigin><AllowedMethod>GET</AllowedMethod>"
            b"<AllowedHeader>x y</AllowedHeader><ExposeHeader>a:b</ExposeHeader></CORSRule></CORSConfiguration>",
    "website": b"<WebsiteConfiguration><IndexDocument><Suffix>i</Suffix></IndexDocument><RoutingRules><RoutingRule><Condition>"
               b"<HttpErrorCodeReturnedEquals>418</HttpErrorCodeReturnedEquals></Condition><Redirect><HostName>a</HostName></Redirect>"
               b"</RoutingRule></RoutingRules></WebsiteConfiguration>",
    "policy": json.dumps({"Statement": [{"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::bucket/*",
                                         "Condition": {"Null": {"s3:max-keys": "true"}}}]}).encode(),
}


def documents_of_before_go_on(world):
    """What the released program took is returned and acts, though a new one of its kind would be refused."""
    dirs, this = world.dirs(3), os.environ.get("CAIRN_BINARY")
    os.environ["CAIRN_BINARY"] = previous()[0]
    try:
        up = world.up(dirs)
        equal((up.s3().make_bucket("bucket").status, up.s3().put("bucket", "k", b"1").status), (200, 200), "bucket and object")
        for kind, text in OLD_DOCUMENTS.items():
            true(up.s3().request("PUT", "/bucket", kind, text).status in (200, 204), f"{kind} is taken by the released one")
        stored = {kind: up.s3().request("GET", "/bucket", kind).body for kind in OLD_DOCUMENTS}
        equal(up.stop(), 0, "end of the released one")
    finally:
        os.environ.pop("CAIRN_BINARY")
        os.environ.update({"CAIRN_BINARY": this} if this else {})
    up = world.up(dirs)
    for kind, text in OLD_DOCUMENTS.items():
        equal(up.s3().request("GET", "/bucket", kind).body, stored[kind], f"{kind} as it was")
        equal(up.s3().request("PUT", "/bucket", kind, text).status, 400, f"{kind} anew")
    answer = up.s3().get("bucket", "k", {"origin": "http://a"})
    equal((answer.status, answer.headers.get("access-control-allow-origin")), (200, "http://a"), "the rule acts")
    with urllib.request.urlopen(f"http://127.0.0.1:{up.port}/bucket/k", timeout=60) as public:
        equal(public.read(), b"1", "the policy acts")
    equal(up.stop(), 0, "end")


def groups_of_a_server_are_taken_over(world):
    """The released `cairn server` made groups that take every class: with this one each class has its own."""
    dirs, this = world.dirs(8), os.environ.get("CAIRN_BINARY")
    bodies = {f"{name}-{size}": pattern(f"{name}-{size}", size) for name in ("STANDARD", "SMALL") for size in (50000, 3 << 20, 9 << 20)}
    os.environ["CAIRN_BINARY"] = previous()[0]
    try:
        up = world.up(dirs)
        equal((up.s3().make_bucket("bucket").status, up.cli("class", "set", "SMALL", "2+1")[0]), (200, 0), "bucket and class")
        for key, body in bodies.items():
            equal(up.s3().request("PUT", f"/bucket/{key}", body=body, headers={"x-amz-storage-class": key.rpartition("-")[0]}).status, 200,
                   f"PUT {key}")
        equal(up.stop(), 0, "end of the released one")
    finally:
        os.environ.pop("CAIRN_BINARY")
        os.environ.update({"CAIRN_BINARY": this} if this else {})
    killed = world.spawn(dirs, wrap=[need("strace"), "-f", "-qq", "-o", "/dev/null", "-e", "trace=fdatasync",
                                     "-e", "inject=fdatasync:signal=KILL:when=12"])
    killed.process.wait(60)  # in the midst of it: the next start goes on
    killed.kill()
    up = world.up(dirs + world.dirs(2, first=9))
    for key, body in bodies.items():
        equal(up.s3().get("bucket", key).body, body, f"GET {key}")
        code = {extent["erasure"] for extent in up.cli("explain", "bucket", key)[1]["extents"]}
        equal(up.s3().request("PUT", f"/bucket/{key}", body=body, headers={"x-amz-storage-class": key.rpartition("-")[0]}).status, 200,
              f"PUT {key} again")
        equal({extent["erasure"] for extent in up.cli("explain", "bucket", key)[1]["extents"]}, code, f"code of {key}")
    equal(up.stop(), 0, "end")


if __name__ == "__main__":
    run_cases("versions", {case.__name__: case for case in (previous_to_this, this_to_next, a_server_goes_on_with_the_next,
                                                            a_server_goes_on_from_the_previous, a_cluster_rolls_back,
                                                            groups_of_a_server_are_taken_over, documents_of_before_go_on)})
