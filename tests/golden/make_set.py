#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Makes the golden set of a release: tests/golden/COMMIT with a manifest, the directories of a `cairn server`, those of a cluster,
a backup of that cluster's metadata, the directories of a cluster that one voter of an older program, OLDER, holds at its level, and those
of three machines of `cairn server --cluster`.

    tests/golden/make_set.py COMMIT OLDER

Both programs are built from the repository's history. A set is made once and never again. The clusters' certificates have ended before
they are packed, as they will have for every reader of them.
"""
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time

from tests.golden.features import delete_gone, put_features, put_gone
from tests.golden.sets import (ACCESS, ADMIN_PORT, HERE, HOST, ROOT, RPC_PORT, S3, SECRET, GoldenMachines, Set, addresses, binary, equal,
                               ids_of, local_cluster, objects, pack, pattern, quote, true)
from tests.harness.past_program import program_of
from tests.harness.server import Server

CERTIFICATE_LIFE_S = 30
PART_BYTES = 5 << 20


def fill(s3):
    """Everything that a set holds; returns what the manifest says of it."""
    buckets, uploads = {}, []
    for bucket in ("golden", "golden-2", "golden-empty"):
        equal(s3.make_bucket(bucket).status, 200, "make bucket")
        buckets[bucket] = {}
    equal(s3.put("golden", "deleted", b"x" * 20000).status, 200, "put")
    equal(s3.delete("golden", "deleted").status, 204, "delete")
    equal(s3.put("golden", "size/300000", b"overwritten").status, 200, "put")
    for bucket, key, body, headers in objects():
        put = s3.put(bucket, key, body, headers)
        equal(put.status, 200, f"put of {key!r}")
        buckets[bucket][key] = {"sha256": hashlib.sha256(body).hexdigest(), "size": len(body), "etag": put.headers["etag"],
                                "headers": headers}
    parts = [pattern("part 1", PART_BYTES), pattern("part 2", PART_BYTES), pattern("part 3", 12345)]
    done = s3.multipart_put("golden", "upload", parts)
    equal(done.status, 200, "multipart")
    whole = b"".join(parts)
    buckets["golden"]["upload"] = {"sha256": hashlib.sha256(whole).hexdigest(), "size": len(whole), "headers": {},
                                   "etag": done.value("ETag")}
    equal(s3.request("PUT", "/golden/copy", headers={"x-amz-copy-source": "/golden/upload"}).status, 200, "copy")
    copy = s3.stat("golden", "copy")
    buckets["golden"]["copy"] = {"sha256": hashlib.sha256(whole).hexdigest(), "size": len(whole), "headers": {},
                                 "etag": copy.headers["etag"]}
    path = "/golden/" + quote("begun")
    upload = s3.request("POST", path, "uploads=").value("UploadId")
    part = s3.request("PUT", path, f"partNumber=1&uploadId={quote(upload)}", parts[2])
    equal(part.status, 200, "part")
    uploads.append({"bucket": "golden", "key": "begun", "upload": upload, "etag": part.headers["etag"],
                    "sha256": hashlib.sha256(parts[2]).hexdigest()})
    return {"buckets": buckets, "uploads": uploads}


def of_server(target):
    with Server(disks=3) as server:
        server.stop()  # that one's keys are random
        for disk in server.disks:
            shutil.rmtree(disk)
            os.makedirs(disk)
        server.access, server.secret = ACCESS, SECRET
        server.start()
        said = fill(server.s3())
        said["features"] = put_features(server.s3(), server.ask)
        put_gone(server.s3())
        server.restart()  # what is deleted by range lies in an older table than the deletion
        delete_gone(server.s3())
        status = server.ask("status")
        equal((status["degraded_stripes"], server.stop()), (0, 0), "the server")
        said.update(pack(server.base, [os.path.basename(disk) for disk in server.disks], target), access_key=ACCESS,
                    secret_key=SECRET, directories=[os.path.basename(disk) for disk in server.disks],
                    erasure=status["erasure"])
        return said


class GoldenCluster:
    """A cluster at addresses of its own, which goes when it is packed."""

    def __init__(self):
        self.base = tempfile.mkdtemp(prefix="cairn-golden-")
        tool = local_cluster()
        self.cluster = tool.Cluster(os.path.join(self.base, "cluster"))
        self.cluster.create(tool.arguments_of(["up", "--voters", "3", "--nodes", "3", "--disks", "1", "--gateways", "1", "--erasure",
                                               "2+1", "--certificate-life", f"{CERTIFICATE_LIFE_S}s"]))
        for number, process in enumerate(self.cluster.state["processes"], 1):
            process["listen"] = f"{HOST.format(number)}:{RPC_PORT}"
            process["admin"] = f"{HOST.format(number)}:{ADMIN_PORT}"
        self.cluster.save()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.cluster.state["binary"]:
            self.cluster.down()
        shutil.rmtree(self.base)

    def s3(self):
        gateway = self.cluster.of_role("gateway")[0]["listen"].split(":")
        return S3(gateway[0], int(gateway[1]), self.cluster.state["access_key"], self.cluster.state["secret_key"])

    def cli(self, *words):
        return self.cluster.cli(*words, "--json")

    def packed(self, said, target):
        cluster = self.cluster
        status = self.cli("status")
        equal(status["degraded_stripes"], 0, "degraded stripes")
        said.update(ids_of(cluster))
        cluster.down()
        time.sleep(CERTIFICATE_LIFE_S + 1)
        for process in cluster.state["processes"]:  # paths from the set's own folder on
            process.pop("binary", None)
            for key in ("data", "log"):
                process[key] = os.path.relpath(process[key], cluster.folder)
            process["dirs"] = [os.path.relpath(path, cluster.folder) for path in process["dirs"]]
        cluster.state["binary"] = ""
        cluster.save()
        said.update(pack(cluster.folder, os.listdir(cluster.folder), target), access_key=cluster.state["access_key"],
                    secret_key=cluster.state["secret_key"], erasure=status["erasure"])
        return said


def of_backup(cluster, target):
    """The objects of a backup's bucket, each a file under its key."""
    with Server(disks=1) as server, tempfile.TemporaryDirectory(prefix="cairn-golden-") as folder:
        s3 = server.s3()
        equal(s3.make_bucket("backups").status, 200, "make bucket")
        env = dict(cluster.environment(), AWS_ACCESS_KEY_ID=server.access, AWS_SECRET_ACCESS_KEY=server.secret, no_proxy="127.0.0.1")
        subprocess.run([binary(), "metadata", "backup", "--to", "s3://backups/site", "--endpoint", server.url, "--admin",
                        cluster.admin_addresses()], env=env, check=True)
        for key in s3.list_all("backups"):
            os.makedirs(os.path.dirname(os.path.join(folder, key)), exist_ok=True)
            with open(os.path.join(folder, key), "wb") as file:
                file.write(s3.get("backups", key).body)
        return pack(folder, ["site"], target)


def of_cluster(golden):
    with GoldenCluster() as made:
        made.cluster.up(lambda name: None)
        said = fill(made.s3())
        said["features"] = put_features(made.s3(), made.cli)
        put_gone(made.s3())
        delete_gone(made.s3())
        backup = of_backup(made.cluster, golden.archive("backup"))
        return {"backup": backup, "cluster": made.packed(said, golden.archive("cluster"))}


def of_held(older, target):
    """All that is in it was written by the release; only the level is that of the older program."""
    with GoldenCluster() as made:
        cluster = made.cluster
        release, cluster.state["binary"] = cluster.state["binary"], older
        cluster.up(lambda name: None)
        cluster.down()
        cluster.state["binary"] = release
        cluster.of_role("metadata")[-1]["binary"] = older
        cluster.up(lambda name: None)
        said = fill(made.s3())
        levels = {member["level"] for member in made.cli("node", "list")["nodes"]}
        equal((len(levels), made.cli("metadata", "list").get("level", 1)), (2, min(levels)), f"the cluster's level, of {levels}")
        return made.packed(said, target)


def of_machines(target):
    with tempfile.TemporaryDirectory(prefix="cairn-golden-") as folder:
        machines = GoldenMachines(folder)
        for disk in machines.disks:
            os.mkdir(disk)
        with machines:
            said = fill(machines.s3())
            said["features"] = put_features(machines.s3(), machines.ask)
            put_gone(machines.s3())
            delete_gone(machines.s3())
            machines.run("zone", "set", "--leader", "zone2")
            machines.run("status", "--wait", "2m")
            status = machines.ask("status")
            said.update(machines.ids(), erasure=status["erasure"], access_key=ACCESS, secret_key=SECRET)
            equal((status["durability_rule"], machines.stop()), ("zone", 0), "the rule, and the exit status")
        return {**said, **pack(folder, os.listdir(folder), target)}


def main():
    if len(sys.argv) != 3 or not all(re.fullmatch("[0-9a-f]{7,40}", word) for word in sys.argv[1:]):
        sys.exit(__doc__)
    commit, older = (subprocess.run(["git", "-C", ROOT, "rev-parse", word], capture_output=True, text=True, check=True).stdout.strip()
                     for word in sys.argv[1:])
    golden = Set(os.path.join(HERE, commit[:7]))
    true(golden.manifest is None, f"there is a set of {commit[:7]}: it stays as it is")
    os.environ["CAIRN_BINARY"] = program_of(commit)
    version = subprocess.run([binary(), "version"], capture_output=True, text=True, check=True).stdout.split()[1]
    os.makedirs(golden.folder, exist_ok=True)
    manifest = {"version": version, "commit": commit, "made": time.strftime("%Y-%m-%d", time.gmtime()),
                "server": of_server(golden.archive("server"))}
    with addresses():
        manifest.update(of_cluster(golden), held=of_held(program_of(older), golden.archive("held")),
                        machines=of_machines(golden.archive("machines")))
    with open(golden.path, "w", encoding="utf-8") as file:
        json.dump(manifest, file, indent=1, sort_keys=True)
        file.write("\n")
    for kind in ("server", "cluster", "backup", "held", "machines"):
        print(f"{golden.archive(kind)}: {manifest[kind]['archive_bytes']} bytes")


if __name__ == "__main__":
    main()
