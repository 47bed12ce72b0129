#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""`cairn export` writes what the running store has answered, and changes nothing on its disks."""
import base64
import hashlib
import json
import os
import random
import re
import shutil
import stat
import subprocess
from pathlib import Path

from tests.harness.cluster_store import Machines
from tests.harness.counter import NeedsPrivilege, equal, true
from tests.harness.past_program import program_of
from tests.harness.process import need
from tests.harness.roles_store import Roles
from tests.harness.s3http import crc32_base64, md5_base64, quote
from tests.harness.server import Server
from tests.harness.server_world import as_nobody, has, run_cases
from tests.harness.waiting import until
from tests.recovery.stores import MIB, ok

SSE_S3 = {"x-amz-server-side-encryption": "AES256"}
CUSTOMER_KEY = bytes(range(32))
CUSTOMER = "x-amz-server-side-encryption-customer"
SSE_C = {f"{CUSTOMER}-algorithm": "AES256", f"{CUSTOMER}-key": base64.b64encode(CUSTOMER_KEY).decode(),
         f"{CUSTOMER}-key-md5": md5_base64(CUSTOMER_KEY), "x-forwarded-proto": "https"}
VERSIONING = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"


def sse_kms(alias):
    return {"x-amz-server-side-encryption": "aws:kms", "x-amz-server-side-encryption-aws-kms-key-id": f"alias/{alias}"}


class ReleasedServer(Server):
    def command(self):
        return [program_of("9f40cb2a"), *super().command()[1:]]


class Export:
    """One run of the command, and what it has left in `to`."""

    def __init__(self, world, dirs, *options, to="out", status=0, wrap=()):
        self.folder = world.folder / to
        done = world.cairn(*export_words(world, dirs, self.folder), *map(str, options), wrap=wrap)
        self.text = done.stdout + done.stderr
        equal(done.returncode, status, f"the exit status after {self.text!r}")
        equal(os.listdir(world.folder / "scratch"), [], "what is left in the scratch folder")

    def lines(self, name):
        return [json.loads(line) for line in (self.folder / name).read_bytes().splitlines()]

    @property
    def state(self):
        return json.loads((self.folder / "export.json").read_text())["state"]

    @property
    def current(self):
        return {(line["bucket"], line["key"]): line for line in self.lines("manifest.jsonl") if line["is_latest"] and "path" in line}

    @property
    def reasons(self):
        return {(line["bucket"], line.get("key")): line["reason"] for line in self.lines("unreadable.jsonl")}

    def body(self, line):
        path = self.folder / line["path"]
        return b"" if path.is_dir() else path.read_bytes()

    def check(self, objects):
        """It has exactly these current objects, and no file that the manifest lacks."""
        current = self.current
        equal(sorted(current.keys() ^ objects.keys()), [], "missing or surplus objects")
        equal([name for name, body in objects.items() if self.body(current[name]) != body], [], "objects with wrong bytes")
        files = {str(path.relative_to(self.folder)) for path in self.folder.rglob("*") if not path.is_dir()}
        equal(files - {line.get("path") for line in self.lines("manifest.jsonl")}, {"export.json", "manifest.jsonl", "unreadable.jsonl"})
        return self


def export_words(world, dirs, folder):
    (world.folder / "scratch").mkdir(exist_ok=True)
    return ["export", *map(str, dirs), "--to", str(folder), "--scratch", str(world.folder / "scratch")]


def fingerprint(dirs):
    """Every name with its mode, time of change and bytes."""
    paths = [path for folder in dirs for path in (Path(folder), *Path(folder).rglob("*"))]
    return {path: (path.stat().st_mode, path.stat().st_ctime_ns, path.is_file() and hashlib.sha1(path.read_bytes()).digest())
            for path in paths}


def unchanged(before, dirs):
    after = fingerprint(dirs)
    equal([path for path in before.keys() | after.keys() if before.get(path) != after.get(path)], [], "changed on the disks")


def read_only(world, dirs):
    mounts = [world.folder / world.unique_name("ro") for _ in dirs]
    for folder, mount in zip(dirs, mounts, strict=True):
        mount.mkdir()
        if subprocess.run(["mount", "--bind", "-o", "ro", folder, mount], capture_output=True, check=False).returncode != 0:
            raise NeedsPrivilege("this user may not mount a file system")
        world.mounts.append(mount)
        true(os.statvfs(mount).f_flag & os.ST_RDONLY, "the mount is writable")
    return mounts


def put_all(s3, bucket, bodies, headers=None):
    for key, body in bodies.items():
        ok(s3.put(bucket, key, body, headers))
    return {(bucket, key): body for key, body in bodies.items()}


def fill(store, waits_for_packing=False):
    """Objects of every stored form. Returns their bytes by bucket and key."""
    s3, data, objects = store.s3(), random.Random(1).randbytes, {}
    store.run("kms", "key", "create", "main")
    for bucket, headers in (("plain", None), ("sse-s3", SSE_S3), ("sse-kms", sse_kms("main"))):
        ok(s3.make_bucket(bucket))
        objects |= put_all(s3, bucket, {f"sizes/{size}": data(size) for size in (0, 1, 900, 30_000, 200_000, 3 * MIB + 7)}, headers)
        objects |= put_all(s3, bucket, {f"packed/{number}": data(5000) for number in range(200)}, headers)
        parts = [data(5 * MIB), data(5 * MIB + 1), data(100)]
        ok(s3.multipart_put(bucket, "parts", parts, headers))
        objects[bucket, "parts"] = b"".join(parts)
    ok(s3.make_bucket("compressed"))
    store.run("bucket", "compression", "compressed", "on")
    objects |= put_all(s3, "compressed", {"text": b"".join(b"line %d\n" % number for number in range(300_000))})
    account = store.ask("account", "create", "acme")
    tenant = store.s3(account["access_key"], account["secret_key"])
    ok(tenant.make_bucket("tenant"))
    objects |= put_all(tenant, "tenant", {"own": data(70_000)}, SSE_S3)
    if waits_for_packing:
        until("each bucket has packed objects", lambda: store.metric("cairn_objects_packed_total") > 2 * 200)
    return objects | put_all(s3, "plain", {"last/inline": data(3000), "last/shards": data(400_000)})


def small_store(world, disks=1, *args):
    server = Server(disks, args, world=world).start()
    ok(server.s3().make_bucket("bucket"))
    return server


def a_killed_server_from_read_only_mounts(world):
    server = Server(6, world=world).start()
    objects = fill(server, waits_for_packing=True)
    true(0 < server.metric("cairn_compression_output_bytes_total") < MIB, "nothing was compressed")
    server.kill()
    mounts = read_only(world, server.disks)
    export = Export(world, mounts).check(objects)
    has(export.text, ["Copies of the metadata:", "the server's directories", "(the newest)", f"Progress: {len(objects)} of {len(objects)}"])
    equal((export.state, export.reasons), ("complete", {}))
    equal({name: line["path"] for name, line in export.current.items()}, {name: "objects/" + "/".join(name) for name in objects})
    true(export.current["tenant", "own"]["owner"] != export.current["plain", "parts"]["owner"], "the tenant's object has root as its owner")
    for number, present in enumerate((mounts[2:], mounts[:4], [mounts[0], world.dir("empty"), "/nowhere/d", *mounts[2:5]])):
        equal(Export(world, present, to=f"out{number}").check(objects).text.count("is missing."), 2, "disks that are named as missing")


def writable_disks_stay_unchanged_and_no_socket_is_opened(world):
    need("strace")
    server = Server(4, world=world).start()
    objects = fill(server)
    ok(server.s3().put("plain", "freed", bytes(2 * MIB)))
    ok(server.s3().delete("plain", "freed"))
    server.kill()
    shutil.rmtree(Path(server.disks[0], "index"))
    Path(server.disks[1], "index", "CURRENT").write_text("damaged")
    for database in (path.parent for disk in server.disks for path in Path(disk).rglob("CURRENT")):
        for number in range(1, 60):  # What a killed flush leaves. RocksDB must not use these numbers again.
            if not list(database.glob(f"{number:06}.*")):
                (database / f"{number:06}.{'sst' if number % 2 else 'blob'}").write_bytes(b"unfinished")
    before, trace = fingerprint(server.disks), world.folder / "trace"
    export = Export(world, server.disks, wrap=["strace", "-f", "--seccomp-bpf", "-y", "-o", trace, "-e", "trace=%network,openat"])
    true("warning" not in export.check(objects).text, export.text)
    unchanged(before, server.disks)
    calls = trace.read_text().splitlines()
    on_disks = [call for call in calls if any(f"<{disk}/" in call for disk in server.disks)]
    true(any(".seg>" in call for call in on_disks), "the trace shows no segment")
    equal([call for call in on_disks if re.search("O_WRONLY|O_RDWR", call)], [], "opened for writing")
    equal([call for call in calls if re.search(r"\b(socket|connect|bind)\(", call)], [], "network calls")


def damage_is_repaired_or_listed(world):
    server = small_store(world, 3, "--erasure", "2+1")
    objects = put_all(server.s3(), "bucket", {"small": b"inline", "large": random.randbytes(3 * MIB)})
    server.stop()

    def damage(disk):
        with max(Path(disk, "segments").iterdir(), key=lambda path: path.stat().st_blocks).open("r+b") as file:
            file.seek(MIB)
            file.write(bytes(1000))
    damage(server.disks[0])
    Export(world, server.disks).check(objects)
    export = Export(world, server.disks[:2], to="less", status=1).check({("bucket", "small"): b"inline"})
    has(export.reasons["bucket", "large"], "too few")
    equal(export.state, "incomplete")
    has(Export(world, server.disks, to="less").check(objects).text, "An earlier run had written 1 of them")


def versions_and_metadata(world):
    server = small_store(world)
    s3, history = server.s3(), {}
    ok(s3.put("bucket", "a", b"before versioning"))
    history["a", "null"] = b"before versioning"
    ok(s3.request("PUT", "/bucket", "versioning=", VERSIONING))
    for key, count in (("a", 1100), ("gone", 2), ("other/b", 1)):  # The versions of one key fill more than a page.
        for number in range(count):
            history[key, ok(s3.put("bucket", key, b"%d" % number)).headers["x-amz-version-id"]] = b"%d" % number
    marker = ok(s3.delete("bucket", "gone")).headers["x-amz-version-id"]
    ok(s3.request("PUT", "/locked", headers={"x-amz-bucket-object-lock-enabled": "true"}))
    ok(s3.put("locked", "k", b"body", {**SSE_S3, "content-type": "text/x-test", "x-amz-meta-color": "red", "x-amz-tagging": "team=blue",
                                       "x-amz-checksum-crc32": crc32_base64(b"body"), "x-amz-object-lock-legal-hold": "ON",
                                       "x-amz-object-lock-mode": "GOVERNANCE",
                                       "x-amz-object-lock-retain-until-date": "2099-01-01T00:00:00Z"}))
    listed = ok(s3.request("GET", "/locked", "versions="))
    ok(s3.make_bucket("empty"))
    server.stop()
    current = {("bucket", "a"): b"1099", ("bucket", "other/b"): b"0"}
    export = Export(world, server.disks).check({**current, ("locked", "k"): b"body"})
    true((export.folder / "objects/empty").is_dir(), "an empty bucket has no folder")
    line = export.current["locked", "k"]
    equal(line.pop("last_modified")[:19], listed.value("LastModified")[:19], "the time in seconds")
    equal(line,
          {"bucket": "locked", "key": "k", "version_id": listed.value("VersionId"), "is_latest": True, "owner": listed.value("ID"),
           "size": 4, "etag": listed.value("ETag").strip('"'), "storage_class": "STANDARD",
           "headers": {"Content-Type": "text/x-test"}, "metadata": {"color": "red"}, "tags": {"team": "blue"}, "encryption": "SSE-S3",
           "checksum": {"algorithm": "CRC32", "type": "FULL_OBJECT", "value": crc32_base64(b"body")}, "lock_mode": "GOVERNANCE",
           "retain_until": "2099-01-01T00:00:00.000Z", "legal_hold": True, "path": "objects/locked/k"})
    export = Export(world, server.disks, "--versions", "--only", "bucket", to="all").check(current)
    lines = export.lines("manifest.jsonl")
    equal(len(lines), len(history) + 1, "lines")
    equal({(line["key"], line["version_id"]): export.body(line) for line in lines if "path" in line}, history)
    equal([(line["key"], line["version_id"], line["is_latest"]) for line in lines if line.get("delete_marker")], [("gone", marker, True)])
    equal((export.folder / "versions/bucket/a@null").read_bytes(), b"before versioning")
    Export(world, server.disks, "--only", "s3://bucket/oth", to="prefix").check({("bucket", "other/b"): b"0"})
    has(Export(world, server.disks, "--only", "absent", to="none", status=1).text, "the store has no bucket 'absent'")


def many_batches(world):
    server, count = small_store(world), 9000
    words = ["bench", "put", "--endpoint", server.url, "--bucket", "bucket", "--size", "100", "--objects", str(count), "--keep"]
    equal(world.cairn(*words, env=server.key_variables).returncode, 0, "the load's exit status")
    keys = server.s3().list_all("bucket")
    server.stop()
    export = Export(world, server.disks)
    lines = export.lines("manifest.jsonl")
    equal((len(lines), [line["key"] for line in lines]), (count, keys))
    equal([line["key"] for line in lines if hashlib.md5(export.body(line)).hexdigest() != line["etag"]], [], "files with wrong bytes")


def keys_that_are_no_paths(world):
    server = small_store(world)
    renamed = ["../../../escape", "..", ".", "a/../b", "/root", "x//y", "n" * 256, "é" * 128 + "/f", "file", "file/sub", "full/", "marked"]
    plain = ["file-2", "file/sub/deep", "b", "n" * 255, "d/" * 500 + "f", "line\nbreak", "\x1b[31m", "export.json", "...", "back\\slash"]
    bodies = {key: key.encode() for key in renamed + plain} | {"marked/": b"", "../": b""}
    for key, body in bodies.items():
        ok(server.s3().request("PUT", "/bucket/" + quote(key), body=body))
    server.stop()
    (world.folder / "deep/er").mkdir(parents=True)
    for _ in range(2):
        export = Export(world, server.disks, to="deep/er/out").check({("bucket", key): body for key, body in bodies.items()})
        equal({key for (_, key), line in export.current.items() if line["path"].startswith("renamed/")}, {*renamed, "../"})
    equal([os.listdir(world.folder / "deep"), os.listdir(world.folder / "deep/er")], [["er"], ["out"]], "beside the export")
    true((export.folder / "objects/bucket/marked").is_dir(), "an empty object that ends in a slash is no folder")


def nothing_in_the_folder_is_overwritten_or_followed(world):
    server = small_store(world)
    objects = put_all(server.s3(), "bucket", {"edited": b"one", "touched": b"two", "linked/file": b"three"})
    server.stop()
    files, outside = Export(world, server.disks).folder / "objects/bucket", Path(world.dir("outside"))
    (files / "edited").write_bytes(b"own")
    (files / "touched").touch()
    shutil.rmtree(files / "linked")
    (files / "linked").symlink_to(outside)
    export = Export(world, server.disks)
    equal({name: export.body(line) for name, line in export.current.items()}, objects)
    equal(((files / "edited").read_bytes(), os.listdir(outside)), (b"own", []))
    equal(export.current["bucket", "touched"]["path"], "objects/bucket/touched")


def what_cannot_be_read_is_listed(world):
    other, server = small_store(world), small_store(world, 1, "--trusted-proxies", "127.0.0.1")
    s3, secret = server.s3(), world.folder / "secret"
    secret.write_text(other.secret)
    keys = [f"access-key={other.access}", f"secret-key=@{secret}"]
    other.run("kms", "key", "create", "outer")
    ok(other.s3().make_bucket("moving"))
    put_all(other.s3(), "moving", {"waits": b"at the source"})
    server.run("kms", "service", "add", "far", "aws", other.url, "region=us-east-1", *keys)
    server.run("kms", "key", "create", "inner", "--service", "far", "--remote-key", "alias/outer")
    server.run("kms", "key", "create", "off")
    for name in ("tier", "old"):
        server.run("remote", "add", name, other.url, *keys)
    server.run("class", "set", "COLD", "--remote", "tier", "--bucket", "bucket")
    server.run("migrate", "start", "old", "moving", "--paused")
    objects = put_all(s3, "bucket", {"fine": b"fine"}) | put_all(s3, "moving", {"new": b"written here"})
    for key, headers in (("customer", SSE_C), ("disabled", sse_kms("off")), ("external", sse_kms("inner")), ("tiered", None)):
        ok(s3.put("bucket", key, random.randbytes(200_000), headers))
    server.run("batch", "change-class", "s3://bucket/tiered", "--class", "COLD", "--wait")
    server.run("kms", "key", "disable", "alias/off")
    server.stop()
    for options in ([], ["--versions"]):
        export = Export(world, server.disks, *options, to=world.unique_name("out"), status=1).check(objects)
        wanted = {("bucket", "customer"): "SSE-C", ("bucket", "disabled"): "is disabled", ("bucket", "external"): "external service 'far'",
                  ("bucket", "tiered"): "remote of its storage class", ("moving", None): "migration is not finished"}
        equal((export.state, export.reasons.keys()), ("incomplete", wanted.keys()))
        for name, words in wanted.items():
            has(export.reasons[name], words)
            has(export.text, words)
    equal(Export(world, server.disks, "--only", "moving/waits", to="part", status=1).check({}).state, "incomplete")


def a_killed_export_resumes(world):
    need("strace")
    server = small_store(world)
    objects = put_all(server.s3(), "bucket", {f"{number:03}": random.randbytes(number * 500) for number in range(100)})
    server.stop()
    folder = world.folder / "out"
    for call, count in (("renameat", 1), ("syncfs", 1), ("renameat", 40)):  # At the first export.json, before publishing, and during it.
        killer = ["strace", "-f", "-o", os.devnull, "-e", f"trace={call}", "-e", f"inject={call}:signal=KILL:when={count}"]
        true(world.cairn(*export_words(world, server.disks, folder), wrap=killer).returncode != 0, "it was not killed")
        equal([stat.S_IMODE(path.stat().st_mode) for path in (world.folder / "scratch").iterdir()], [0o700], "scratch folders")
        true(not (folder / "manifest.jsonl").exists(), "an unfinished export has a manifest")
    equal(json.loads((folder / "export.json").read_text())["state"], "unfinished")
    published = {path: path.stat().st_ino for path in (folder / "objects/bucket").iterdir()}
    true(0 < len(published) < len(objects), f"{len(published)} files were published")
    has(Export(world, server.disks).check(objects).text, f"An earlier run had written {len(published)} of them")
    equal({path: path.stat().st_ino for path in published}, published, "the earlier files")
    has(Export(world, server.disks, "--versions", status=1).text, "name a new folder")
    server.start().stop()
    has(Export(world, server.disks, status=1).text, "before the store last ran")


def a_full_target_or_scratch_folder(world):
    server = small_store(world)
    objects = put_all(server.s3(), "bucket", {f"{number:02}": random.randbytes(MIB) for number in range(30)})
    server.stop()
    world.mount(world.folder / "small", 20)
    export = Export(world, server.disks, to="small", status=1)
    has(export.text, ["No space left", "run the same command to resume"])
    equal(export.state, "unfinished")
    equal([path.name for path in (export.folder / "objects/bucket").iterdir() if path.read_bytes() != objects["bucket", path.name]], [])
    subprocess.run(["mount", "-o", "remount,size=40m", export.folder], check=True)
    Export(world, server.disks, to="small").check(objects)
    world.mount(world.folder / "scratch", 1)
    subprocess.run(["mount", "-o", "remount,size=8k", world.folder / "scratch"], check=True)
    has(Export(world, server.disks, status=1).text, "give a --scratch with more room")


def refusals(world):
    server, other = small_store(world, 2), small_store(world)
    objects = put_all(server.s3(), "bucket", {"k": b"v"})
    has(Export(world, server.disks, status=1).text, "in use by a running server")
    has(Export(world, read_only(world, server.disks), status=1).text, "in use by a running server")
    server.stop()
    other.stop()
    before = fingerprint(server.disks)
    has(Export(world, [*server.disks, *other.disks], status=2).text, "belongs to another store")
    has(Export(world, [*server.disks, server.disks[0]], status=2).text, "given twice")
    has(Export(world, [world.dir("empty")], status=1).text, "none of the directories belongs to a Cairn store")
    has(Export(world, server.disks, to=f"{server.disks[0]}/out", status=2).text, "must not change")
    true(not (world.folder / "out").exists(), "a refused export has made its folder")
    has(Export(world, server.disks, to="data", status=1).text, "is not empty")
    has(Export(world, server.disks[:1], status=1).text, "add --partial")
    Export(world, server.disks[:1], "--partial").check(objects)
    unchanged(before, server.disks)


def keys_are_taken_from_files_and_stay_out_of_the_private_output(world):
    key, recovery, service = (world.folder / name for name in ("master.key", "recovery.txt", "service.key"))
    equal(world.cairn("master-key", "create", str(key)).returncode, 0)
    server = small_store(world, 1, "--master-key-file", str(key))
    objects = put_all(server.s3(), "bucket", {"folder/k": b"secret"}, SSE_S3)
    server.run("recovery", "export", recovery)
    server.stop()
    service.write_text(f"transit={server.url}\nkey=k\ntoken-file={key}\n")
    service.chmod(0o600)
    (world.folder / "scratch").mkdir()
    (world.folder / "out").mkdir(mode=0o777)
    wrap = as_nobody(world)
    has(Export(world, server.disks, status=2, wrap=wrap).text, "no --master-key-file is given")
    has(Export(world, server.disks, "--master-key-file", service, status=2, wrap=wrap).text, "give --recovery-file instead")
    Export(world, server.disks, "--recovery-file", recovery, to="other", wrap=wrap).check(objects)
    export = Export(world, server.disks, "--master-key-file", key, wrap=wrap).check(objects)
    paths = [export.folder, *export.folder.rglob("*")]
    equal([path for path in paths if path.stat().st_mode & 0o077], [], "open to others")
    written = export.text + "".join(path.read_text() for path in paths if path.is_file())
    secrets = set(re.findall(r"[0-9a-f]{64}", recovery.read_text() + key.read_text())) | {server.secret}
    true(len(secrets) >= 3, "the files' secrets were not recognized")
    equal([secret for secret in secrets if secret in written], [], "secrets in the output")


def the_disks_of_killed_machines(world):
    cluster = Machines(world=world).start()
    objects = fill(cluster)
    has(Export(world, cluster.disks, status=1).text, "in use by a running server")
    behind, *others = cluster.names
    cluster.running[behind].kill()
    until("the others take writes", lambda: cluster.gateway_s3(1).put("plain", "late", b"late").status == 200)
    objects["plain", "late"] = b"late"
    cluster.kill()
    before = fingerprint(cluster.disks)
    export = Export(world, cluster.disks).check(objects)
    equal(export.text.count("\n  the voter in "), 3, f"voters in {export.text}")
    has(export.text, "the data disks")
    Export(world, read_only(world, [disk for name in others for disk in cluster.folders[name]]), to="two").check(objects)
    has(Export(world, cluster.folders[behind], to="one", status=1).text, "add --partial")
    stale = re.search(rf"the voter in {re.escape(os.path.dirname(cluster.folders[behind][0]))}/\S+, as (\w+)", export.text)[1]
    del objects["plain", "late"]
    export = Export(world, cluster.disks, "--backup", stale, "--only", "plain/late", to="named").check({})
    has(export.text, ["as you asked", "lacks changes"])
    unchanged(before, cluster.disks)


def machines_with_one_disk_each(world):
    cluster = Machines(disks=1, world=world).start()
    ok(cluster.s3().make_bucket("bucket"))
    objects = put_all(cluster.s3(), "bucket", {"k": random.randbytes(MIB)}, SSE_S3)
    until("the key is shared", lambda: cluster.ask("master-key", "status").get("held_by") == "machines")
    cluster.stop()
    Export(world, cluster.disks).check(objects)


def separate_roles_and_the_backup_on_their_disks(world):
    cluster, recovery = Roles(nodes=3, gateways=1, args=["--erasure", "2+1"], world=world).start(), world.folder / "recovery.txt"
    ok(cluster.s3().make_bucket("bucket"))
    objects = put_all(cluster.s3(), "bucket", {"small": b"small", "large": random.randbytes(MIB)}, SSE_S3)
    cluster.run("recovery", "export", recovery)
    check = ["recovery", "check", recovery, "--backups", "--scratch", world.base]
    until("the backup has everything", lambda: cluster.attempt(*check).returncode == 0)
    cluster.kill()
    voter = cluster.of_role("metadata")[0]["data"]
    Export(world, [*cluster.disks, voter]).check(objects)
    has(Export(world, cluster.disks, "--recovery-file", recovery, to="backup", status=1).text, "add --partial")
    export = Export(world, cluster.disks, "--recovery-file", recovery, "--partial", to="backup").check(objects)
    has(export.text, "Exporting from the data disks")


def a_store_of_the_last_release(world):
    server = ReleasedServer(4, world=world).start()
    objects = fill(server, waits_for_packing=True)
    server.kill()
    before = fingerprint(server.disks)
    Export(world, server.disks).check(objects)
    unchanged(before, server.disks)


CASES = [a_killed_server_from_read_only_mounts, writable_disks_stay_unchanged_and_no_socket_is_opened, damage_is_repaired_or_listed,
         versions_and_metadata, many_batches, keys_that_are_no_paths, nothing_in_the_folder_is_overwritten_or_followed,
         what_cannot_be_read_is_listed, a_killed_export_resumes, a_full_target_or_scratch_folder, refusals,
         keys_are_taken_from_files_and_stay_out_of_the_private_output, the_disks_of_killed_machines, machines_with_one_disk_each,
         separate_roles_and_the_backup_on_their_disks, a_store_of_the_last_release]

if __name__ == "__main__":
    run_cases("export", {case.__name__: case for case in CASES})
