#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Types docs/guides/recipes.md against a new server, and misuses the page's key between the backup and the recovery.

    tests/clients/ransomware.py
"""
import json
import os
import random
import re
import time
from pathlib import Path
from xml.etree import ElementTree

from tests.cli.objects_world import digest
from tests.clients.veeam import send
from tests.harness.any_store import any_store
from tests.harness.manual import blocks
from tests.harness.paths import binary
from tests.harness.process import need, run
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.store_client import client_environment
from tests.harness.waiting import until

PAGE_URL, PAGE_TIME = "http://127.0.0.1:9000", "2026-12-24T18:00:00Z"
FILES = {f"file{size}": random.Random(size).randbytes(size) for size in (0, 5, 200_000, 3 << 20)}
SETTINGS = {
    "versioning": "<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>",
    "object-lock": "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>",
    "lifecycle": "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/><Expiration><Days>1</Days></Expiration></Rule>"
                 "</LifecycleConfiguration>",
    "policy": json.dumps({"Statement": {"Effect": "Allow", "Principal": "*", "Action": "s3:*", "Resource": "arn:aws:s3:::backups/*"}})}


def stamp(seconds):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))


def versions(s3):
    listing = ElementTree.fromstring(s3.request("GET", "/backups", "versions").body)
    return {(each.findtext("{*}Key"), each.findtext("{*}VersionId")) for each in listing.iterfind("{*}Version")}


def contents(s3):
    return {key: s3.get("backups", key).body for key in s3.list_all("backups")}


def versions_resist(s3, stored):
    bypass = {"x-amz-bypass-governance-retention": "true"}
    retention = f"<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>{stamp(time.time() + 600)}</RetainUntilDate></Retention>".encode()
    for key, version in stored:
        path = f"/backups/{key}"
        equal(s3.request("DELETE", path, f"versionId={version}", headers=bypass).code, "AccessDenied", f"delete a version of {key}")
        equal(s3.request("PUT", path, f"retention&versionId={version}", retention,
                         bypass | {"content-md5": digest("md5", retention)}).code, "AccessDenied", f"weaken the lock of {key}")
    entries = "".join(f"<Object><Key>{key}</Key><VersionId>{version}</VersionId></Object>" for key, version in stored)
    equal(send(s3, "POST", "/backups", "delete", f"<Delete>{entries}</Delete>").values("Code"), ["AccessDenied"] * len(stored), "in bulk")


def misuse(s3, stored):
    """Deletes and overwrites all that the key can. It is even given the version ids, which it could not list."""
    versions_resist(s3, stored)
    for setting, document in SETTINGS.items():
        equal(send(s3, "PUT", "/backups", setting, document).code, "AccessDenied", f"change {setting}")
    equal((s3.request("DELETE", "/backups").code, s3.request("DELETE", "/backups", "lifecycle").code), ("AccessDenied",) * 2, "the bucket")
    for key in sorted({key for key, _ in stored} | {"locks/planted", "snapshots/planted", "pay-us.txt"}):
        for _ in range(2):
            equal(send(s3, "PUT", f"/backups/{key}", "", "garbage").status, 200, f"overwrite {key}")
        equal(s3.delete("backups", key).status, 204 if key.startswith("locks/") else 403, f"delete {key}")


def the_page_survives_its_own_key(world):
    need("restic")
    need("aws")
    up = any_store(world)
    url, root, home = f"http://127.0.0.1:{up.port}", up.s3(), Path(world.dir("work"))
    Path(home, "documents").mkdir()
    for name, data in FILES.items():
        Path(home, "documents", name).write_bytes(data)

    def typed(text, keys=(up.access, up.secret), status=0):
        env = client_environment(world.base, url, *keys) | {
            "CAIRN_ADMIN": f"127.0.0.1:{up.admin_port}", "RESTIC_PASSWORD": "test-only",
            "PATH": os.path.dirname(binary()) + os.pathsep + os.environ["PATH"]}
        prelude = f'aws() {{ command aws --endpoint-url {url} "$@"; }}\n'  # older versions ignore AWS_ENDPOINT_URL
        return run(["bash", "-eo", "pipefail", "-c", prelude + text.replace(PAGE_URL, url)], env, cwd=home, status=status)

    steps = blocks("docs/guides/recipes.md", "Backups that ransomware cannot destroy")
    bucket, user, backup, renew, weekly, prune, undo, restore = steps
    typed(bucket)
    printed = typed(user)
    keys = [re.search(rf"{name} key:?\s+(\S+)", printed, re.I).group(1) for name in ("access", "secret")]
    typed(backup, keys)
    typed(weekly)
    typed(prune)
    planted = f"file://{home}/missing"  # the AWS CLI would fail to read it
    equal(send(up.s3(*keys), "PUT", f"/backups/{planted}", "", "garbage").status, 200, "a name that is no file of restic's")
    typed(renew)
    equal(root.delete("backups", planted).status, 204, "its removal")
    before, stored = contents(root), versions(root)
    equal([key for key in before if key.startswith("locks/")], [], "restic could remove its lock files")
    for key in before:
        true(root.stat("backups", key).headers["x-amz-object-lock-retain-until-date"] > stamp(time.time() + 59 * 86400), f"renewed: {key}")

    moment = int(time.time()) + 1
    until("the second before the attack is over", lambda: time.time() > moment + 1)
    pack = max((key for key in before if key.startswith("data/")), key=lambda key: len(before[key]))
    equal(send(up.s3(*keys), "PUT", f"/backups/{pack}", "", "x" * len(before[pack])).status, 200, "a quiet overwrite")
    typed(weekly, status=1)
    misuse(up.s3(*keys), stored)
    typed("cairn quota set bucket backups --size 1")  # stands for a quota that the attacker has filled
    typed("rm -r documents; ! " + restore.splitlines()[0])
    versions_resist(root, stored)
    true(stored < versions(root), "every version is still there")

    has(undo, PAGE_TIME)
    typed(undo.replace(PAGE_TIME, stamp(moment)))
    equal(root.request("GET", "/backups", "lifecycle").status, 404, "the rules")
    equal(up.s3(*keys).get("backups", "config").status, 403, "the stolen key")
    true(contents(root) == before, "the bucket is as it was")
    typed(restore)
    true({path.name: path.read_bytes() for path in Path(home, "restored", "documents").iterdir()} == FILES, "the restored files")


if __name__ == "__main__":
    run_cases("ransomware", {"the_page_survives_its_own_key": the_page_survives_its_own_key})
