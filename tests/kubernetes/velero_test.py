#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Velero backs a namespace up into `cairn server` and restores it, on a real control plane: make velero-test.

It is installed as docs/guides/recipes.md says. The plane has no nodes, so Velero's server and its plugin for AWS run as
processes, and the
contents of volumes are not backed up. All runs in a network namespace of its own: that server takes port 8080, whatever it is told.
"""
import base64
import io
import json
import os
import shutil
import subprocess
import sys
import tarfile

from tests.harness import gomod, process
from tests.harness.counter import Counter, NeedsPrivilege, equal, true
from tests.harness.ports import free_ports
from tests.harness.server import Server
from tests.harness.waiting import until
from tests.kubernetes.control_plane import PACKAGES, START_S, ControlPlane, program

VERSION, PLUGIN_VERSION = "v1.18.3", "v1.14.3"
# Kopia as Velero's go.mod has it. cli-runtime prints its tables: not every module proxy has the release that Velero names.
REPLACE = ["github.com/kopia/kopia => github.com/project-velero/kopia v0.0.0-20251230033609-d946b1e75197",
           "k8s.io/cli-runtime => k8s.io/cli-runtime v0.33.4"]
ISOLATED = ["unshare", "--net", "--map-root-user"]
BLOB_COUNT, BLOB_BYTES = 40, 180_000  # a backup of more than 5 MiB, which the plugin uploads in parts
POLICY = {"Version": "2012-10-17", "Statement": [{
    "Effect": "Allow", "Resource": ["arn:aws:s3:::backups", "arn:aws:s3:::backups/*"],
    "Action": ["s3:ListBucket", "s3:GetObject", "s3:PutObject", "s3:PutObjectTagging", "s3:DeleteObject", "s3:AbortMultipartUpload",
               "s3:ListMultipartUploadParts"]}]}


def velero_program():
    return gomod.build("velero", "github.com/vmware-tanzu/velero/cmd/velero", VERSION, REPLACE)


def plugin_program():
    return gomod.build("velero-plugin-for-aws", "github.com/vmware-tanzu/velero-plugin-for-aws/velero-plugin-for-aws", PLUGIN_VERSION,
                       [*REPLACE, f"github.com/vmware-tanzu/velero => github.com/vmware-tanzu/velero {VERSION}"])


def velero(plane, *arguments):
    return process.run([velero_program(), *arguments], plane.environment() | {"HOME": plane.base}, timeout=900)


def status(plane, kind, name):
    return plane.get(f"{kind}.velero.io", name, "--namespace=velero").get("status", {})


def shop(plane):
    """What the namespace holds, without what the control plane adds."""
    items = plane.get("configmaps,secrets,deployments", "--namespace=shop")["items"]
    return {(item["kind"], item["metadata"]["name"]): [item.get(part) for part in ("data", "binaryData", "spec")] for item in items}


def install(plane, server):
    server.s3().make_bucket("backups")
    user = server.ask("user", "create", "velero", "--account", "root")
    server.ask("policy", "put", "backups", plane.write("policy.json", POLICY), "--user", "velero")
    keys = plane.write("keys", f"[default]\naws_access_key_id={user['access_key']}\naws_secret_access_key={user['secret_key']}\n")
    velero(plane, "install", "--provider", "aws", "--plugins", f"velero/velero-plugin-for-aws:{PLUGIN_VERSION}", "--bucket", "backups",
           "--secret-file", keys, "--use-volume-snapshots=false",
           "--backup-location-config", f"region=us-east-1,s3ForcePathStyle=true,s3Url={server.url}")
    os.mkdir(plane.path("plugins"))
    shutil.copy(plugin_program(), plane.path("plugins", "velero-plugin-for-aws"))
    plane.spawn("velero", "env", "-i", f"KUBECONFIG={plane.kubeconfig}", f"HOME={plane.base}", f"TMPDIR={plane.base}",
                f"AWS_SHARED_CREDENTIALS_FILE={keys}", "AWS_EC2_METADATA_DISABLED=true", velero_program(), "server",
                "--plugin-dir", plane.path("plugins"), "--metrics-address", f"127.0.0.1:{free_ports(1)[0]}", "--profiler-address=",
                "--backup-sync-period=5s")
    until("Velero finds its bucket",
          lambda: plane.assert_running() or status(plane, "backupstoragelocations", "default").get("phase") == "Available", START_S)


def back_up(plane, server):
    plane.kubectl("create", "namespace", "shop")
    plane.kubectl("create", "secret", "generic", "till", "--namespace=shop", "--from-literal=pin=4711")
    plane.kubectl("create", "deployment", "web", "--namespace=shop", "--image=web", "--replicas=0")
    blobs = [{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"namespace": "shop", "name": f"blob-{number}"},
              "binaryData": {"bytes": base64.b64encode(os.urandom(BLOB_BYTES)).decode()}} for number in range(BLOB_COUNT)]
    plane.kubectl("create", "--filename=-", stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": blobs}))
    velero(plane, "backup", "create", "monday", "--include-namespaces", "shop", "--wait")
    equal(status(plane, "backups", "monday")["phase"], "Completed")
    archive = server.s3().get("backups", "backups/monday/monday.tar.gz")
    true("-" in archive.headers["etag"], "the backup was not uploaded in parts")
    with tarfile.open(fileobj=io.BytesIO(archive.body)) as tar:
        true("resources/secrets/namespaces/shop/till.json" in tar.getnames(), "the Secret is not in the bucket")
    true("name=till" in velero(plane, "backup", "logs", "monday"), "the log, which comes by a signed URL, does not name the Secret")


def restore(plane, server):
    before = shop(plane)
    true(len(before) >= BLOB_COUNT + 2, "the namespace is not filled")
    plane.kubectl("delete", "namespace", "shop")
    server.kill()
    server.start()
    plane.kubectl("delete", "backups.velero.io", "monday", "--namespace=velero")
    until("Velero learns of the backup from the bucket", lambda: plane.get("backups.velero.io", "--namespace=velero")["items"], START_S)
    equal(shop(plane), {}, "the deleted namespace")
    velero(plane, "restore", "create", "back", "--from-backup", "monday", "--wait")
    equal(status(plane, "restores", "back")["phase"], "Completed")
    true(shop(plane) == before, "the namespace is not as it was")


def delete(plane, server):
    true(server.s3().list_all("backups"), "the bucket is empty already")
    velero(plane, "backup", "delete", "monday", "--confirm")
    until("the bucket is empty", lambda: not server.s3().list_all("backups"), START_S)


def enter_namespace():
    """Fetches all that is needed first: in there is no network."""
    if subprocess.run([*ISOLATED, "true"], check=False).returncode != 0:
        raise NeedsPrivilege("no network namespace can be made here")
    process.need("ip")
    for name in ("kube-apiserver", *PACKAGES):
        program(name)
    velero_program()
    plugin_program()
    os.execvp(ISOLATED[0], [*ISOLATED, sys.executable, __file__, "--isolated"])


def main():
    counter = Counter("velero")
    if sys.argv[1:] != ["--isolated"]:
        print("The first run builds Velero and its plugin, which takes long.", flush=True)
        counter.case("programs and a network namespace", enter_namespace)
        counter.finish()
    process.run(["ip", "link", "set", "lo", "up"], None)
    with ControlPlane() as plane, Server() as server:
        for name, case in (("velero install, with a user who has one bucket", install), ("a namespace is backed up", back_up),
                           ("it is deleted, Cairn is killed, and all comes back", restore), ("a deleted backup leaves nothing", delete)):
            if not counter.case(name, case, plane, server):
                print(process.run(["tail", "-n", "20", plane.path("velero.log")], None, status=None))
                break
    counter.finish()


if __name__ == "__main__":
    main()
