"""The recipes that store files: backups, images, a mount and SFTP."""
import hashlib
import json
import os
import random
import shutil
import sqlite3
import urllib.request
from contextlib import closing

from tests.harness import conda, debian
from tests.harness.counter import NeedsPrivilege, equal, true
from tests.harness.ports import free_ports
from tests.harness.process import fill_tree, need, same_tree
from tests.harness.waiting import until

SIZES = [0, 1, 70_000, 30 << 20]  # the last makes clients use multipart uploads


def large_file():
    return random.Random(1).randbytes(SIZES[-1])


def move_port(recipe, port_on_page):
    port = free_ports(1)[0]
    recipe.replacements[f"127.0.0.1:{port_on_page}"] = f"127.0.0.1:{port}"
    return port


def duplicity(recipe):
    need("duplicity")
    recipe.make_bucket("duplicity")
    recipe.export_keys()
    recipe.env["PASSPHRASE"] = "only for this test"
    documents, back_up = recipe.home / "documents", recipe.next_block()
    fill_tree(documents, 1, SIZES)
    try:
        recipe.type(back_up)
        (documents / "later.txt").write_text("only in the incremental backup")
        recipe.type(back_up)
        shutil.rmtree(recipe.home / ".cache")
        recipe.type(recipe.next_block())
    finally:
        recipe.run("gpgconf", "--kill", "gpg-agent")
    same_tree(documents, recipe.home / "restored")
    true(b"duplicity-inc." in recipe.server.s3().request("GET", "/duplicity").body, "the second backup is incremental")


def litestream(recipe):
    recipe.add_programs(conda.programs("litestream"))
    recipe.make_bucket("litestream")
    recipe.export_keys()
    recipe.save_block("litestream.yml")
    replicate, restore = recipe.next_block(), recipe.next_block()
    rows, restored = [(number, f"note {number}") for number in range(300)], recipe.home / "restored.db"

    def restored_rows(**options):
        restored.unlink(missing_ok=True)
        recipe.type(restore, **options)
        if not restored.exists():
            return None
        with closing(sqlite3.connect(restored)) as copy:
            return copy.execute("SELECT * FROM notes ORDER BY id").fetchall()

    with closing(sqlite3.connect(recipe.home / "app.db", timeout=120)) as database:
        database.executescript("PRAGMA journal_mode = wal; CREATE TABLE notes (id integer, note text)")
        with recipe.running(replicate):
            with database:
                database.executemany("INSERT INTO notes VALUES (?, ?)", rows)
            until("all rows are replicated", lambda: restored_rows(status=None) == rows)
    shutil.rmtree(recipe.home / ".app.db-litestream")
    for path in recipe.home.glob("app.db*"):
        path.unlink()
    equal(restored_rows(), rows, "the rows after the database was lost")


def docker_registry(recipe):
    """The test pushes and pulls an image through the registry's HTTP API, so it needs no container engine."""
    recipe.add_programs(debian.folders("docker-registry", ["usr/bin/docker-registry"]) + "/usr/bin")
    recipe.make_bucket("registry")
    port = move_port(recipe, 5000)
    recipe.save_block("registry.yml")
    serve, repository, layer = recipe.next_block(), f"http://127.0.0.1:{port}/v2/app", large_file()
    opener, manifest_type = urllib.request.build_opener(urllib.request.ProxyHandler({})), "application/vnd.oci.image.manifest.v1+json"

    def ask(method, url, body=None, content_type="application/octet-stream"):
        headers = {"Accept": manifest_type} if body is None else {"Content-Type": content_type}
        with opener.open(urllib.request.Request(url, body, headers, method=method), timeout=120) as response:
            return response, response.read()

    def push(kind, blob):
        digest = "sha256:" + hashlib.sha256(blob).hexdigest()
        started, _ = ask("POST", f"{repository}/blobs/uploads/", b"")
        sent, _ = ask("PATCH", started.headers["Location"], blob)
        ask("PUT", f"{sent.headers['Location']}&digest={digest}", b"")
        return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": digest, "size": len(blob)}

    with recipe.running(serve, port):
        manifest = {"schemaVersion": 2, "config": push("config.v1+json", b"{}"), "layers": [push("layer.v1.tar", layer)]}
        ask("PUT", f"{repository}/manifests/1", json.dumps(manifest).encode(), manifest_type)
    with recipe.running(serve, port):
        equal(json.loads(ask("GET", f"{repository}/manifests/1")[1]), manifest, "the manifest after a restart")
        response, pulled = ask("GET", f"{repository}/blobs/{manifest['layers'][0]['digest']}")
    true(pulled == layer, "the pulled layer differs")
    true(response.url.startswith(recipe.server.url + "/registry/"), f"the layer came from {response.url}")


def s3fs(recipe):
    need("s3fs")
    if not os.access("/dev/fuse", os.R_OK | os.W_OK):
        raise NeedsPrivilege("s3fs needs /dev/fuse")
    recipe.make_bucket("files")
    mount, unmount = recipe.next_block(), recipe.next_block()
    original, mounted = recipe.home / "original", recipe.home / "files"
    fill_tree(original, 1, SIZES)
    try:
        recipe.type(mount)
        shutil.copytree(original, mounted / "new")
        (mounted / "new").rename(mounted / "renamed")
        recipe.type(unmount)
        equal(os.listdir(mounted), [], "files below the mount point")
        recipe.type(mount)
        same_tree(original, mounted / "renamed")
    finally:
        recipe.run("fusermount", "-uz", mounted, status=None)


def sftp(recipe):
    need("rclone")
    recipe.make_bucket("uploads")
    port, data = move_port(recipe, 2022), large_file()
    recipe.save_block(".config/rclone/rclone.conf")
    for key in ("user", "stranger"):
        recipe.run(need("ssh-keygen"), "-q", "-t", "ed25519", "-N", "", "-f", key)
    shutil.copy(recipe.home / "user.pub", recipe.home / "sftp-keys")
    (recipe.home / "sent").write_bytes(data)

    def session(key, commands, **options):
        recipe.run("sftp", "-b", "-", "-F", "none", "-i", key, "-o", "IdentitiesOnly=yes", "-o", "StrictHostKeyChecking=accept-new",
                   "-o", f"UserKnownHostsFile={recipe.home}/known_hosts", "-P", port, "anna@127.0.0.1", stdin=commands, **options)

    with recipe.running(recipe.next_block(), port):
        session("user", "put sent report.bin\nget report.bin received\n")
        session("stranger", "ls\n", status=255)
    true((recipe.home / "received").read_bytes() == data, "the downloaded file differs")
    true(recipe.server.s3().get("uploads", "report.bin").body == data, "the object differs")
