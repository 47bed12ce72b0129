#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The data of every release that has a set here, taken up by the program of today: started, listed, read to the last byte,
written to, started again.

    tests/golden/golden_test.py [--list | SET | SET-KIND...]        a set is a folder, named after the release's commit

CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import contextlib
import datetime
import hashlib
import os
import shutil
import subprocess
import sys
from unittest import mock

from tests.golden.features import DOCUMENTS, document, feature_buckets, features_are_there, jobs_go_on
from tests.golden.sets import (HERE, S3, GoldenMachines, Set, addresses, binary, cairn, equal, ids_of, local_cluster, pattern, quote,
                               true)
from tests.harness import s3http, scratch
from tests.harness.counter import Counter, choose
from tests.harness.preload import shifted_clock
from tests.harness.server import Server
from tests.harness.waiting import until


class Folder:
    def __enter__(self):
        self.path = scratch.make("cairn-golden-")
        return self.path

    def __exit__(self, *_):
        scratch.remove(self.path)


# ---- what must be there ----

def listed(s3, bucket):
    """Keys of a bucket, exactly: encoding-type=url carries those that XML cannot."""
    keys, token = [], ""
    while True:
        page = s3.request("GET", f"/{bucket}", "list-type=2&encoding-type=url&max-keys=25" +
                          (f"&continuation-token={quote(token)}" if token else ""))
        equal(page.status, 200, f"listing of {bucket}")
        keys += [unquote(key) for key in page.values("Key")]
        if page.value("IsTruncated") != "true":
            return keys
        token = page.value("NextContinuationToken")


def unquote(text):
    from urllib.parse import unquote_plus
    return unquote_plus(text)


def all_is_there(s3, said, more=()):
    """Buckets, listings in order, bytes, ETags and headers; `more`: names of golden-2 that were written since."""
    buckets = [*said["buckets"], *(feature_buckets(said["features"]) if "features" in said else ())]
    equal(sorted(s3.request("GET", "/").values("Name")), sorted(buckets), "buckets")
    if "features" in said:
        features_are_there(s3, said["features"])
    for bucket, there in said["buckets"].items():
        wanted = sorted([*there, *(more if bucket == "golden-2" else ())], key=lambda key: key.encode())
        equal(listed(s3, bucket), wanted, f"keys of {bucket}")
        for key, was in there.items():
            got = s3.get(bucket, key)
            equal((got.status, got.headers.get("etag"), len(got.body)), (200, was["etag"], was["size"]), f"{bucket}/{key!r}")
            equal(hashlib.sha256(got.body).hexdigest(), was["sha256"], f"bytes of {bucket}/{key!r}")
            equal({name: got.headers.get(name) for name in was["headers"]}, was["headers"], f"headers of {bucket}/{key!r}")
            size = was["size"]
            if size > 1000:
                part = s3.get(bucket, key, {"range": f"bytes={size // 2}-{size // 2 + 99}"})
                equal((part.status, part.body), (206, got.body[size // 2:size // 2 + 100]), f"range of {bucket}/{key!r}")
    for key in more:
        equal(s3.get("golden-2", key).body, pattern(key, 100000), f"{key}, written today")


def uploads_go_on(s3, said):
    """An upload that was open when the set was made is listed, takes a part, and is completed."""
    for upload in said["uploads"]:
        path, query = f"/{upload['bucket']}/{quote(upload['key'])}", f"uploadId={quote(upload['upload'])}"
        equal(s3.request("GET", f"/{upload['bucket']}", "uploads=").values("UploadId"), [upload["upload"]], "uploads")
        equal(s3.request("GET", path, query).values("ETag"), [upload["etag"]], "parts")
        part = pattern("today", 5 << 20)  # takes the place of the part that is there: but the last, parts have 5 MiB
        first = s3.request("PUT", path, f"partNumber=1&{query}", part)
        last = s3.request("PUT", path, f"partNumber=2&{query}", b"end")
        equal((first.status, last.status), (200, 200), "parts")
        listing = "".join(f"<Part><PartNumber>{number}</PartNumber><ETag>{answer.headers['etag']}</ETag></Part>"
                          for number, answer in ((1, first), (2, last)))
        done = s3.request("POST", path, query, f"<CompleteMultipartUpload>{listing}</CompleteMultipartUpload>".encode())
        equal(done.status, 200, f"complete: {done.body}")
        true(s3.get(upload["bucket"], upload["key"]).body == part + b"end", "the bytes differ")
        equal(s3.delete(upload["bucket"], upload["key"]).status, 204, "delete")


def writes_go_on(s3, names):
    for name in names:
        equal(s3.put("golden-2", name, pattern(name, 100000)).status, 200, f"put of {name}")
    equal(s3.put("golden-empty", "k", b"1").status, 200, "put")
    equal(s3.delete("golden-empty", "k").status, 204, "delete")


def is_whole(admin, said):
    """Nothing is degraded, and every counter, reference and shard is what the metadata says."""
    def status():
        return cairn(admin, said["access_key"], said["secret_key"], "status")
    until("no stripe is degraded", lambda: status()["degraded_stripes"] == 0)
    equal(status()["erasure"], said["erasure"], "erasure")
    cairn(admin, said["access_key"], said["secret_key"], "fsck")  # its status is 0 only where nothing was found


# ---- a server ----

def server_set(golden):
    said = golden.manifest["server"]
    with Folder() as folder:
        golden.unpack("server", folder)
        server = Server(disks=[os.path.join(folder, name) for name in said["directories"]])
        try:
            server.access, server.secret = said["access_key"], said["secret_key"]
            admin = f"127.0.0.1:{server.admin_port}"
            server.start()
            all_is_there(server.s3(), said)
            is_whole(admin, said)
            uploads_go_on(server.s3(), said)
            jobs_go_on(server.s3(), server.ask, said)
            writes_go_on(server.s3(), ["today/1", "today/2"])
            equal(server.stop(), 0, "exit status")
            server.start()
            all_is_there(server.s3(), said, ["today/1", "today/2"])
            is_whole(admin, said)
            equal(server.stop(), 0, "exit status")
            # One directory less: what the release wrote as parity is parity.
            shutil.rmtree(server.disks.pop(0))
            server.start()
            all_is_there(server.s3(), said, ["today/1", "today/2"])
        finally:
            server.close()


# ---- a cluster ----

class Taken:
    """A cluster of a set, unpacked and not started. Every certificate of it has ended: the voters issue their own anew, the others
    join again with a token, as docs/reference/secure.md says of a node that was down for long."""

    def __init__(self, golden, kind):
        self.said, self.folder = golden.manifest[kind], Folder()
        folder = self.folder.__enter__()
        golden.unpack(kind, folder)
        self.cluster = local_cluster().Cluster(folder)
        self.cluster.state.update(binary=binary(), certificate_life="")
        for process in self.cluster.state["processes"]:
            process.update(pid=0, joined=process["role"] == "metadata")
            process.update({key: os.path.join(folder, process[key]) for key in ("data", "log")})
            process["dirs"] = [os.path.join(folder, path) for path in process["dirs"]]
        self.cluster.save()

    def __enter__(self):
        return self

    def __exit__(self, *what):
        self.cluster.down()
        self.folder.__exit__(*what)

    def up(self):
        self.cluster.up(lambda name: None)

    def s3(self):
        gateway = self.cluster.of_role("gateway")[0]["listen"].split(":")
        return S3(gateway[0], int(gateway[1]), self.said["access_key"], self.said["secret_key"])

    def is_whole(self):
        is_whole(self.cluster.admin_addresses(), self.said)


def ids_are_kept(cluster, said):
    """Only a gateway may get a new id, which it does once the set's certificates have been expired for a day."""
    ids = ids_of(cluster)
    new_gateways = {node["id"] for node in cluster.cli("node", "list", "--json")["nodes"] if node["role"] == "gateway"} - set(said["nodes"])
    equal((sorted(set(ids["nodes"]) - new_gateways), ids["disks"]), (said["nodes"], said["disks"]), "nobody joined as somebody else")


def has_todays_level(cluster):
    """The leader raises it in the background, once it has heard from every process."""
    spoken = max(node["level"] or 0 for node in cluster.cli("node", "list", "--json")["nodes"])
    return cluster.cli("metadata", "list", "--json").get("level") == spoken


def cluster_set(golden, kind):
    with addresses(), Taken(golden, kind) as taken:
        cluster, said = taken.cluster, taken.said
        taken.up()
        ids_are_kept(cluster, said)
        s3 = taken.s3()
        all_is_there(s3, said)
        taken.is_whole()
        uploads_go_on(s3, said)
        jobs_go_on(s3, lambda *words: cluster.cli(*words, "--json"), said)
        writes_go_on(s3, ["today/1", "today/2"])
        s3.close()
        cluster.down()
        taken.up()
        all_is_there(s3, said, ["today/1", "today/2"])
        taken.is_whole()
        until("the cluster rises to today's level", lambda: has_todays_level(cluster))
        true(document(s3, "/golden-empty", "tagging", DOCUMENTS["tagging"]).status in (200, 204), "what needs a higher level is accepted")
        cluster.signal(cluster.of_role("storage-node")[0], 9)
        all_is_there(s3, said, ["today/1", "today/2"])


# ---- machines of `cairn server --cluster` ----

def machines_set(golden):
    said = golden.manifest["machines"]
    with addresses(), Folder() as folder:
        golden.unpack("machines", folder)
        with GoldenMachines(folder) as machines:
            equal(machines.ids(), {kind: said[kind] for kind in ("nodes", "disks")}, "nobody joined as somebody else")
            equal((machines.ask("status")["durability_rule"], machines.ask("zone", "list")["leader_zone"]), ("zone", "zone2"), "the zones")
            all_is_there(machines.s3(), said)
            is_whole(machines.admin, said)
            uploads_go_on(machines.s3(), said)
            jobs_go_on(machines.s3(), machines.ask, said)
            writes_go_on(machines.s3(), ["today/1", "today/2"])
            equal(machines.restart(), 0, "exit status")
            all_is_there(machines.s3(), said, ["today/1", "today/2"])
            is_whole(machines.admin, said)
            machines.running[machines.names[-1]].kill()
            until("the others serve without it", lambda: machines.s3().get("golden", "upload").status == 200)
            parity_is_parity(machines.s3(), said)


def parity_is_parity(s3, said):
    for key, was in said["buckets"]["golden"].items():
        equal(hashlib.sha256(s3.get("golden", key).body).hexdigest(), was["sha256"], f"bytes of {key!r} without a machine")


# ---- a backup of a cluster's metadata ----

def put_backup(golden, server):
    """The backup's objects into a bucket of a server, as they were."""
    s3 = server.s3()
    equal(s3.make_bucket("backups").status, 200, "make bucket")
    with Folder() as folder:
        golden.unpack("backup", folder)
        for path, _, names in os.walk(folder):
            for name in names:
                with open(os.path.join(path, name), "rb") as file:
                    key = os.path.relpath(os.path.join(path, name), folder)
                    equal(s3.put("backups", key, file.read()).status, 200, f"put of {key}")


def backup_set(golden):
    """All voters are lost but for the first one's small files; the metadata come back from the backup."""
    with Server(disks=1) as server, addresses(), Taken(golden, "cluster") as taken:
        put_backup(golden, server)
        cluster = taken.cluster
        first, *others = cluster.of_role("metadata")
        shutil.rmtree(os.path.join(first["data"], "metadata"))
        cluster.state["processes"] = [process for process in cluster.state["processes"] if process not in others]
        env = dict(os.environ, AWS_ACCESS_KEY_ID=server.access, AWS_SECRET_ACCESS_KEY=server.secret, no_proxy="127.0.0.1")
        done = subprocess.run([binary(), "metadata", "rebuild", "--from", "s3://backups/site", "--endpoint", server.url, "--data",
                               first["data"], "--i-accept-data-loss"], env=env, capture_output=True, text=True, check=False)
        equal(done.returncode, 0, f"rebuild: {done.stderr}")
        taken.up()
        all_is_there(taken.s3(), taken.said)
        taken.is_whole()


@contextlib.contextmanager
def two_days_after(golden):
    """A set has things that rightly end with time, such as unread changes and the records of jobs, so it is always opened at the same
    age. That is old enough for its certificates to have expired."""
    now = datetime.datetime.now(datetime.UTC)
    ahead = datetime.datetime.fromisoformat(golden.manifest["made"] + "T12:00:00Z") + datetime.timedelta(days=2) - now
    with Folder() as folder:
        shifted = shifted_clock(folder, int(ahead.total_seconds()))
        with mock.patch.dict(os.environ, shifted), mock.patch.object(s3http, "CLOCK_AHEAD", ahead):
            yield


def set_case(function, golden, *args):
    with two_days_after(golden):
        function(golden, *args)


def main():
    counter = Counter("golden")
    sets = sorted(name for name in os.listdir(HERE) if os.path.exists(os.path.join(HERE, name, "manifest.json")))
    true(sets, "there is no set")
    kinds = {"server": (server_set,), "cluster": (cluster_set, "cluster"), "held": (cluster_set, "held"), "backup": (backup_set,),
             "machines": (machines_set,)}
    names = {commit: [f"{commit}-{kind}" for kind in kinds if kind in Set(os.path.join(HERE, commit)).manifest] for commit in sets}
    wanted = [name for word in sys.argv[1:] for name in names.get(word, [word])]
    for name in choose([name for commit in sets for name in names[commit]], wanted):
        commit, _, kind = name.partition("-")
        function, *args = kinds[kind]
        counter.case(name, set_case, function, Set(os.path.join(HERE, commit)), *args)
    counter.finish()


if __name__ == "__main__":
    main()
