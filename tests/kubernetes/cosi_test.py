#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The COSI driver, called directly and from a real control plane: make cosi-test. Words as arguments choose cases by name.

The plane has no nodes. The chart is installed for its objects and rights; driver, sidecar and controller run as processes
(cosi_peer/main.go says what of the last two is real).
"""
import base64
import contextlib
import json
import os
import re
import subprocess
import sys

from tests.harness import process
from tests.harness.counter import Counter, NeedsPrivilege, equal, true
from tests.harness.server import Server
from tests.harness.server_world import ROOT
from tests.harness.waiting import until
from tests.kubernetes import cosi_calls
from tests.kubernetes.control_plane import START_S, ControlPlane, program
from tests.kubernetes.cosi_driver import DRIVER_SOURCE, PEER_SOURCE, Driver, built, go

CHART = os.path.join(ROOT, "deploy", "helm", "cairn")
ENABLED = "cosi.enabled=true,cosi.sidecarImage=objectstorage-sidecar"
API = "objectstorage.k8s.io/v1alpha1"


class Team:
    """A namespace, as the manual's reader uses it."""

    def __init__(self, plane, server, name):
        self.plane, self.server, self.name = plane, server, name
        plane.kubectl("create", "namespace", name)

    def kubectl(self, *arguments, **more):
        return self.plane.kubectl("--namespace", self.name, *arguments, **more)

    def add(self, kind, name, **spec):
        self.plane.apply({"apiVersion": API, "kind": kind, "metadata": {"namespace": self.name, "name": name}, "spec": spec})

    def access(self, name, claim, access_class="read-write"):
        self.add("BucketAccess", name, bucketClaimName=claim, bucketAccessClassName=access_class, credentialsSecretName=name + "-keys",
                 protocol="S3")

    def claim(self, bucket_class="standard"):
        self.add("BucketClaim", "data", bucketClassName=bucket_class, protocols=["S3"])
        self.access("data", "data")

    def granted(self, access):
        self.kubectl("wait", f"bucketaccess/{access}", "--for=jsonpath={.status.accessGranted}=true", "--timeout=280s")
        return json.loads(base64.b64decode(self.kubectl("get", "secret", access + "-keys", "-o", "jsonpath={.data.BucketInfo}")))["spec"]

    def rclone(self, info, *arguments, **more):
        """With nothing but what the Secret says."""
        keys = info["secretS3"]
        said = {"TYPE": "s3", "PROVIDER": "Other", "ENDPOINT": keys["endpoint"], "REGION": keys["region"], "NO_CHECK_BUCKET": "true",
                "ACCESS_KEY_ID": keys["accessKeyID"], "SECRET_ACCESS_KEY": keys["accessSecretKey"]}
        environment = {"HOME": self.plane.base} | {f"RCLONE_CONFIG_S3_{name}": value for name, value in said.items()}
        return subprocess.run([process.need("rclone"), "--retries=1", *arguments], env=environment, capture_output=True, text=True,
                              timeout=300, check=False, **more)

    def has_bucket(self, info):
        return self.server.s3().request("HEAD", "/" + info["bucketName"]).status == 200

    def is_told(self, words):
        until(f"an event with {words!r}", lambda: words in self.kubectl("get", "events", "-A", "--field-selector", "type=Warning"),
              START_S)


def manual_yaml():
    with open(os.path.join(ROOT, "docs", "reference", "kubernetes.md"), encoding="utf-8") as f:
        return re.findall(r"```yaml\n(.*?)```", f.read(), re.DOTALL)


def helm_refuses(plane, release, words):
    done = subprocess.run([program("helm"), "install", release, CHART, "--set", ENABLED], env=plane.environment(),
                          capture_output=True, text=True, timeout=300, check=False)
    true(done.returncode != 0 and words in done.stderr, done.stderr)
    true(release not in plane.kubectl("get", "serviceaccounts,secrets,statefulsets"), "something was made")


def install(plane, driver):
    helm_refuses(plane, "early", "install COSI first")
    client = go(PEER_SOURCE, "list", "-m", "-f", "{{.Dir}}", "sigs.k8s.io/container-object-storage-interface/client").strip()
    for name in sorted(os.listdir(kinds := os.path.join(client, "config", "crd"))):
        approved = "api-approved.kubernetes.io=unapproved, for a test"  # COSI's kustomization adds its own
        plane.kubectl("create", "--filename=-", stdin=plane.kubectl("annotate", "--local", "--overwrite", "-o", "json", approved,
                                                                    "--filename", os.path.join(kinds, name)))
    plane.kubectl("wait", "--for=condition=Established", "crd", "--all", "--timeout=280s")
    until("COSI's kinds are listed", lambda: API in plane.kubectl("api-versions"), START_S)
    for verb in ("install", "upgrade"):
        plane.helm(verb, "cairn", CHART, "--set", ENABLED, "--no-hooks")
    helm_refuses(plane, "twin", "The release default/cairn runs a COSI driver named cosi.cairn already")
    pod = plane.get("deployment", "cairn-cosi")["spec"]["template"]["spec"]
    process.run([built(DRIVER_SOURCE), *pod["containers"][0]["args"], "--help"], {})
    sidecars = plane.kubeconfig_of("sidecar", plane.kubectl("create", "token", pod["serviceAccountName"]).strip())
    plane.spawn("controller", built(PEER_SOURCE), "controller")
    plane.spawn("sidecar", "env", f"KUBECONFIG={sidecars}", built(PEER_SOURCE), "sidecar", driver.socket)
    plane.kubectl("apply", "--filename=-", stdin=manual_yaml()[0])


def from_claim_to_deletion(team, _):
    team.kubectl("apply", "--filename=-", stdin=manual_yaml()[1])
    team.access("viewer", "photos", "read-only")
    writer, reader = team.granted("photos"), team.granted("viewer")
    path, text = f"s3:{writer['bucketName']}/cat", "purr" * (3 << 20)
    equal(team.server.ask("bucket", "show", writer["bucketName"])["quotas"][0]["max_bytes"], 100 << 30, "the quota of the class")
    equal(team.rclone(writer, "rcat", path, input=text).returncode, 0, "an upload in parts")
    true(team.rclone(reader, "cat", path).stdout == text, "the reader reads something else")
    team.server.s3().make_bucket("private")
    for info, *arguments in ((reader, "deletefile", path), (writer, "ls", "s3:private")):
        true("AccessDenied" in team.rclone(info, *arguments).stderr, f"{arguments} was not refused")
    team.kubectl("delete", "bucketaccess", "viewer")
    true("InvalidAccessKeyId" in team.rclone(reader, "ls", f"s3:{writer['bucketName']}").stderr, "revoked keys work")
    equal(team.kubectl("get", "secrets", "-o", "name").split(), ["secret/photos-keys"])
    team.kubectl("delete", "bucketaccess", "photos")
    team.kubectl("delete", "bucketclaim", "photos", "--wait=false")
    team.is_told("delete its objects and their versions first")
    equal(team.server.s3().get(writer["bucketName"], "cat").body == text.encode(), True, "the object is as it was")
    team.server.s3().delete(writer["bucketName"], "cat")
    team.kubectl("wait", "--for=delete", "bucketclaim/photos", "--timeout=280s")
    true(not team.has_bucket(writer), "the bucket is still there")
    equal(cosi_calls.user_names(team.server), [])


def a_retained_bucket_is_claimed_again(team, _):
    team.claim()
    info = team.granted("data")
    name = info["bucketName"]
    equal(team.rclone(info, "rcat", f"s3:{name}/k", input="kept").returncode, 0)
    team.kubectl("delete", "bucketaccess", "data")
    team.kubectl("delete", "bucketclaim", "data", "--wait=false")
    team.is_told(f"the bucket {name} is not deleted")
    team.kubectl("patch", "bucket", name, "--type=merge", "--patch", '{"spec": {"deletionPolicy": "Retain"}}')
    team.kubectl("wait", "--for=delete", f"bucket/{name}", "bucketclaim/data", "--timeout=280s")
    team.add("Bucket", name, driverName="cosi.cairn", bucketClassName="standard", existingBucketID=name, deletionPolicy="Retain",
             protocols=["S3"], bucketClaim={"namespace": team.name, "name": "again"})
    team.add("BucketClaim", "again", existingBucketName=name, protocols=["S3"])
    team.access("again", "again")
    equal(team.rclone(team.granted("again"), "cat", f"s3:{name}/k").stdout, "kept")


def a_wrong_class_is_told(team, _):
    team.plane.apply({"apiVersion": API, "kind": "BucketClass", "metadata": {"name": "wrong"}, "driverName": "cosi.cairn",
                      "deletionPolicy": "Delete", "parameters": {"quota": "1G"}})
    with cosi_calls.unchanged(team.server):
        team.claim("wrong")
        team.is_told('has no parameter "quota"')
        team.kubectl("delete", "bucketaccess/data", "bucketclaim/data")


def a_claim_waits_for_a_killed_driver_and_server(team, driver):
    driver.__exit__()
    team.server.kill()
    team.claim()
    team.is_told("code = Unavailable")
    driver.restart()
    team.is_told("Cairn does not answer")
    team.server.start()
    info = team.granted("data")
    equal(team.rclone(info, "rcat", f"s3:{info['bucketName']}/k", input="x").returncode, 0)


def a_claim_that_goes_first_ends_its_keys(team, _):
    team.claim()
    info = team.granted("data")
    team.kubectl("delete", "bucketclaim", "data")
    true(not team.has_bucket(info), "the bucket is still there")
    true("InvalidAccessKeyId" in team.rclone(info, "ls", "s3:private").stderr, "the keys work")


def the_image_runs(server, _):
    """As an engine would unpack and start it."""
    if os.geteuid() != 0:
        raise NeedsPrivilege("runc needs root")
    image = process.run([os.path.join(ROOT, "tools", "dev", "cosi_image.sh")], None, timeout=3600).strip()
    layout, bundle = os.path.join(server.base, "layout"), os.path.join(server.base, "bundle")
    os.mkdir(layout)
    process.run(["tar", "-C", layout, "-xf", os.path.join(ROOT, image)], None)
    process.run([process.need("umoci"), "unpack", "--image", f"{layout}:{image.split('_')[1]}", bundle], None)
    with open(os.path.join(bundle, "config.json"), encoding="utf-8") as f:
        config = json.load(f)
    equal(config["process"]["user"]["uid"], 10001, "the user")
    driver = Driver(server)
    config["process"] |= {"terminal": False, "args": config["process"]["args"] + driver.command[1:5],
                          "env": [f"CAIRN_ACCESS_KEY={server.access}", f"CAIRN_SECRET_KEY={server.secret}"]}
    config["linux"]["namespaces"] = [space for space in config["linux"]["namespaces"] if space["type"] != "network"]
    with open(os.path.join(bundle, "config.json"), "w", encoding="utf-8") as f:
        json.dump(config, f)
    runc, name = [process.need("runc"), "--root", os.path.join(server.base, "runc")], os.path.basename(server.base)
    driver.command, driver.socket = [*runc, "run", "--bundle", bundle, name], os.path.join(bundle, "rootfs/var/lib/cosi/cosi.sock")
    try:
        with driver:
            cosi_calls.done(driver.create("from-the-image"))
            process.run([*runc, "kill", name, "TERM"], None)
            equal(driver.process.wait(120), 0, "the status after SIGTERM")
    finally:
        process.run([*runc, "delete", "--force", name], None, status=None)


def chosen(cases):
    return [(case.__name__.replace("_", " "), case) for case in cases if not sys.argv[1:] or any(w in case.__name__ for w in sys.argv[1:])]


def on_a_plane(counter, cases):
    with contextlib.ExitStack() as stack:
        plane, server = stack.enter_context(ControlPlane()), stack.enter_context(Server())
        driver = stack.enter_context(Driver(server))
        install(plane, driver)
        for number, (name, case) in enumerate(cases):
            if not counter.case(name, case, Team(plane, server, f"team-{number}"), driver):
                print(process.run(["tail", "-n", "8", plane.path("controller.log"), plane.path("sidecar.log"), driver.log_path], None))
        plane.assert_running()


def main():
    counter = Counter("cosi")
    print("The first run builds the driver and COSI's code: minutes.", flush=True)
    if counter.case("the tests of deploy/cosi", go, DRIVER_SOURCE, "test", "."):
        with Server() as server, Driver(server) as driver:
            for name, case in chosen((*cosi_calls.CASES, the_image_runs)):
                counter.case(name, case, server, driver)
        if cases := chosen((from_claim_to_deletion, a_retained_bucket_is_claimed_again, a_wrong_class_is_told,
                            a_claim_waits_for_a_killed_driver_and_server, a_claim_that_goes_first_ends_its_keys)):
            counter.case("the chart on a control plane, and its second release", on_a_plane, counter, cases)
    counter.finish()


if __name__ == "__main__":
    main()
