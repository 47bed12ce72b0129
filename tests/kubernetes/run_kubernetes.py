#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The chart on a real Kubernetes of four machines, as docs/reference/separate-roles.md tells it, with a load through every change.

    tests/kubernetes/run_kubernetes.py [CASE...]        (CAIRN_IMAGE=FILE takes an image that is there)

The cases of the cluster follow one another in one release; `installs` always runs with them. "Another release" of Cairn is the same
program under another tag.
"""
import concurrent.futures
import json
import os
import re
import signal
import ssl
import sys
import time

from tests.harness import process
from tests.harness.counter import Counter, Skip, equal, true
from tests.harness.load import Load
from tests.harness.paths import binary
from tests.harness.s3http import S3
from tests.harness.server_world import ROOT
from tests.harness.waiting import until
from tests.kubernetes import schemas
from tests.kubernetes.chart import EVERYTHING
from tests.kubernetes.control_plane import START_S, ControlPlane
from tests.kubernetes.release import CHART, WAIT_S, Release, is_ready
from tests.kubernetes.workers import API, Workers, isolate, need_privileges

ZONES = "abca"
API_OPTIONS = ["--kubelet-preferred-address-types=InternalIP"]  # machines have no names that it could look up
SMALL = {"image.repository": "cairn", "erasure": "2+1", "storage.replicas": 3}  # what the page says of three machines
MEMORY_LOADS = (("put", "16MiB", 64), ("get", "16MiB", 64), ("mixed", "4KiB", 256))
MIB = 1 << 20


class World:
    def __init__(self, plane, workers):
        self.plane, self.workers = plane, workers
        self.release = self.load = None


def in_background(function, *arguments):
    return concurrent.futures.ThreadPoolExecutor(1).submit(function, *arguments)


def members(release, role):
    """Name and state of those that were not removed."""
    return sorted((node["name"], node["state"]) for node in release.cairn("node", "list")["nodes"]
                  if node["role"] == role and node["state"] != "removed")


def assert_whole(release, voters=3, storage_nodes=3):
    equal(release.cairn("status", "--wait", f"{WAIT_S}s")["state"], "ok", "state")
    equal(members(release, "storage-node"), [(f"cairn-storage-{i}", "in") for i in range(storage_nodes)], "storage nodes")
    equal(sorted((each["name"], each["role"]) for each in release.cairn("metadata", "list")["members"]),
          [(f"cairn-voter-{i}", "voter") for i in range(voters)], "voters")


def certificate_put(release, name):
    """Its own authority; gives a class of clients that trust only it."""
    pem, key, host = release.plane.path(name + ".pem"), release.plane.path(name + ".key"), f"cairn.{release.namespace}.svc"
    process.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", f"/CN={name}",
                 "-addext", f"subjectAltName=DNS:{host}", "-keyout", key, "-out", pem], None)
    release.kubectl("apply", "--filename=-", stdin=release.kubectl(
        "create", "secret", "generic", "https", f"--from-file=tls.crt={pem}", f"--from-file=ca.crt={pem}", f"--from-file=tls.key={key}",
        "--dry-run=client", "--output=json"))

    class Https(S3):
        def connect(self):
            super().connect()
            self.sock = ssl.create_default_context(cafile=pem).wrap_socket(self.sock, server_hostname=host)
    return Https


def is_trusted(connect):
    try:
        connect().connect()
    except ssl.SSLCertVerificationError:
        return False
    return True


def one_server(world):
    """With https, a user and a quota; through an upgrade, a renewal, and a second install."""
    release = world.release = Release(world.plane, "small")
    https = certificate_put(release, "first")
    release.deploy("install", {"tls.existingSecret": "https", "users.ann.policies": ["readwrite"],
                               "buckets.logs": {"owner": "ann", "quota": {"objects": 1}}})
    keys, uids = (release.secret("cairn-root"), release.secret("cairn-user-ann")), release.uids()
    s3 = release.connector("cairn-user-ann", https)()
    equal(s3.put("logs", "one", b"kept").status, 200, "the first object")
    equal(s3.put("logs", "two", b"too many").code, "QuotaExceeded", "the second one")
    release.deploy("upgrade", {"buckets.logs": {"owner": "ann", "quota": {"objects": 2}}})
    until("the new quota holds", lambda: release.connector("cairn-user-ann", https)().put("logs", "two", b"fits").status == 200, START_S)
    for values in ({"mode": "cluster"}, {"single.volume.size": "60Gi"}):
        true("cannot become" in release.refusal(values), f"{values} is refused with a sentence")
    renewed = certificate_put(release, "second")
    until("the renewed certificate is served", lambda: is_trusted(release.connector(kind=renewed)), START_S)
    equal(release.uids(), uids, "pods")
    release.helm("uninstall")
    release.deploy("install", {})
    equal((release.secret("cairn-root"), release.secret("cairn-user-ann")), keys, "keys")
    equal(release.connector("cairn-user-ann", renewed)().get("logs", "one").body, b"kept", "the object after a second install")
    release.helm("uninstall")


def machines_in(release):
    return [each["state"] for each in release.cairn("machine", "list", pod="cairn-machine-0")["machines"]]


def machines_roll(release, load):
    """While repair is paused, what was written without the first pod stays degraded, so the others must not be touched."""
    before = release.uids()
    release.cairn("repair", "pause", pod="cairn-machine-0")
    with load:
        upgrade = in_background(release.deploy, "upgrade", {"machines.podAnnotations.round": "two"})
        until("the first pod waits", lambda: upgrade.done() or "stripes are" in release.kubectl("describe", "pod", "cairn-machine-2",
                                                                                                status=None), START_S)
        equal([name for name, uid in release.uids().items() if uid != before[name]], ["cairn-machine-2"], "new pods")
        equal(release.get("pdb", "cairn-machine")["status"]["disruptionsAllowed"], 0, "evictions allowed")
        release.cairn("repair", "resume", pod="cairn-machine-0")
        upgrade.result()
    equal(before.items() & release.uids().items(), set(), "old pods")


def machines_scale(release, load):
    before = release.uids()
    with load:
        release.deploy("upgrade", {"machines.replicas": 4})
        equal(machines_in(release), ["online"] * 4, "machines")
        release.refusal({"machines.replicas": 3})
        true("cairn machine remove cairn-machine-3" in release.kubectl("logs", "job/cairn-prepare"), "the Job names the remedy")
        release.cairn("machine", "remove", "cairn-machine-3", pod="cairn-machine-0")
        until("the machine has left", lambda: len(machines_in(release)) == 3, START_S)
        release.deploy("upgrade", {"machines.replicas": 3})
    true(before.items() <= release.uids().items(), "a pod that was there has been restarted")


def machines_start_degraded(release, load):
    """All pods restart, one without its volumes. The others must serve before it is replaced."""
    release.kubectl("delete", "pvc", "disk0-cairn-machine-1", "disk1-cairn-machine-1", "--wait=false")
    release.kubectl("delete", "pods", "--all")
    with load:
        written = len(load.acknowledged)
        until("writes go on", lambda: len(load.acknowledged) >= written + 10, START_S)
        until("the pod names the remedy", lambda: "cairn machine replace" in release.kubectl("logs", "cairn-machine-1", status=None))
        release.cairn("machine", "replace", "cairn-machine-1", pod="cairn-machine-0")
        release.wait_ready()


def machines_change_keys(release, load):
    with load:
        release.deploy("upgrade", {"rootKeys.accessKey": "second", "rootKeys.secretKey": "the-second-long-secret-key"})


def three_machines(world):
    """mode=machines, with https, zones and a user."""
    release = world.release = Release(world.plane, "three")
    https = certificate_put(release, "three")
    release.deploy("install", {"mode": "machines", "machines.disks": 2, "zones.enabled": True, "tls.existingSecret": "https",
                               "users.ann.policies": ["readwrite"], "buckets.logs.owner": "ann"})
    equal(release.cairn("status", pod="cairn-machine-0")["tolerance"]["service"]["zones"], 1, "zones that may fail")
    true("cannot become" in release.refusal({"machines.disks": 3}), "more disks are refused with a sentence")
    load = Load(release.connector("cairn-user-ann", https), "logs")
    for step in (machines_roll, machines_scale, machines_start_degraded, machines_change_keys):
        step(release, load)
        equal(machines_in(release), ["online"] * 3, f"machines after {step.__name__}")
    load.verify()
    release.helm("uninstall")


def syncs_as_argo_cd_does(world):
    """With a mock of Argo CD. Its first sync creates the root keys too, so the first hook cannot have them."""
    common = {"image.repository": "cairn", "rootKeys.accessKey": "argo-root", "rootKeys.secretKey": "argo-root-secret",
              "buckets.logs.versioning": True}
    release = world.release = Release(world.plane, "argo-machines")
    release.sync(common | {"mode": "machines", "machines.replicas": 4})
    equal(release.connector()().put("logs", "one", b"kept").status, 200, "an upload")
    release.sync({})
    try:
        release.sync({"machines.replicas": 3})
    except AssertionError as error:
        true("cairn machine remove cairn-machine-3" in str(error), f"the hook names the remedy: {error}")
    equal(machines_in(release), ["online"] * 4, "machines after a sync that would drop a member")
    world.plane.kubectl("delete", "namespace", release.namespace)
    release = world.release = Release(world.plane, "argo-roles")
    release.kubectl("create", "secret", "generic", "storage", "--from-literal=storageKey=argo-storage-secret-of-this-test-0123456")
    release.sync(common | SMALL | {"mode": "roles", "storage.existingSecret": "storage"})
    release.sync({})
    assert_whole(release)
    world.plane.kubectl("delete", "namespace", release.namespace)


def installs(world):
    with open(os.path.join(ROOT, "docs", "reference", "separate-roles.md"), encoding="utf-8") as f:
        page = re.search(r"```yaml\n(# cairn.yaml\n.*?)```", f.read(), re.DOTALL).group(1)
    release = world.release = Release(world.plane, "cairn", world.plane.write("cairn.yaml", page))
    release.deploy("install", SMALL)
    assert_whole(release)
    pods = release.pods()
    equal({node["name"]: node["zone"] for node in release.cairn("node", "list")["nodes"] if node["role"] != "gateway"},
          {name: world.workers.zones[pod["spec"]["nodeName"]] for name, pod in pods.items() if "gateway" not in name}, "zones")
    for component in ("voter", "storage"):
        equal(sorted(world.workers.zones[pod["spec"]["nodeName"]] for pod in release.pods(component).values()), list("abc"), component)
    bucket = release.cairn("bucket", "show", "logs")
    equal((bucket["owner"], bucket["versioning"], bucket["erasure"]), ("ann", "enabled", "2+1"), "the bucket of the page")
    true("cannot become" in release.refusal({"erasure": "1+1"}), "another code is refused with a sentence")
    world.load = Load(release.connector("cairn-user-ann"), "logs")
    with world.load:
        until("some objects", lambda: len(world.load.acknowledged) >= 60 or world.load.wrong, START_S)


def lose_and_bring_back(world, machine):
    """Only its pods are not ready."""
    release = world.release
    there = {name for name, pod in release.pods().items() if pod["spec"]["nodeName"] == machine}
    print(f"    {machine} has {', '.join(sorted(there))}", flush=True)
    with world.load:
        world.workers.power_off(machine)
        try:
            until("its pods alone are not ready", lambda: {name for name, pod in release.pods().items() if not is_ready(pod)} == there,
                  START_S)
            written = len(world.load.acknowledged)
            until("writes go on", lambda: len(world.load.acknowledged) >= written + 20, START_S)
        finally:
            world.workers.power_on(machine)
        release.wait_ready()
    assert_whole(release)


def loses_the_leaders_machine(world):
    leader = next(each["name"] for each in world.release.cairn("metadata", "list")["members"] if each["leads"])
    lose_and_bring_back(world, world.release.pods()[leader]["spec"]["nodeName"])


def loses_a_machine_with_all_roles(world):
    """Zones b and c have one machine each, and the two gateways are not both in a."""
    machines = [pod["spec"]["nodeName"] for pod in world.release.pods("gateway").values()]
    lose_and_bring_back(world, next(each for each in machines if world.workers.zones[each] != "a"))


def evicts_one_at_a_time(world):
    release = world.release

    def evict(pod, **more):
        release.kubectl("create", "--raw", f"/api/v1/namespaces/cairn/pods/{pod}/eviction", "--filename=-", **more,
                        stdin=json.dumps({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}))

    with world.load:
        for component in ("storage", "voter"):
            until("the budget allows one",
                  lambda name=f"cairn-{component}": release.get("pdb", name)["status"]["disruptionsAllowed"] == 1, START_S)
            evict(f"cairn-{component}-1")
            evict(f"cairn-{component}-2", status=1)
        release.wait_ready()
    assert_whole(release)


def upgrades(world):
    """While repair is paused, what was written without the first storage node stays crowded on the others: these must not be touched."""
    release = world.release
    image = release.pods()["cairn-voter-0"]["spec"]["containers"][0]["image"]
    world.workers.tag_image(f"docker.io/library/{image}", f"docker.io/library/{image}-next")
    before = release.uids()
    with world.load:
        release.cairn("durability", "rule", "disk")  # the default rule writes no crowded stripes
        release.cairn("repair", "pause")
        upgrade = in_background(release.deploy, "upgrade", {"image.tag": image.split(":")[1] + "-next"})
        until("voters and gateways are new", lambda: upgrade.done() or all(
            pod["metadata"]["uid"] != before[name] and is_ready(pod) for name, pod in release.pods("voter,gateway").items()) and
            len(release.pods("voter,gateway")) == 5, WAIT_S)
        until("the first storage node waits",
              lambda: "are crowded" in release.kubectl("logs", "cairn-storage-2", "-c", "attend", status=None), START_S)
        equal([name for name, uid in release.uids("storage").items() if uid != before[name]], ["cairn-storage-2"], "new storage nodes")
        release.cairn("durability", "rule", "machine")
        release.cairn("repair", "resume")
        while not upgrade.done():
            ready = sum(map(is_ready, release.pods("storage").values()))
            true(ready >= 2, f"only {ready} storage nodes are ready")
            time.sleep(1)
        upgrade.result()
    equal({each["image"] for pod in release.pods().values() for each in pod["spec"]["containers"]}, {image + "-next"}, "images")
    assert_whole(release)


def shards_on(release, node):
    return release.cairn("node", "drain", node, "--dry-run")["shards_on_it"]


def scales_up(world):
    release = world.release
    before = release.uids()
    with world.load:
        release.deploy("upgrade", {"storage.replicas": 4, "gateways.replicas": 3})
        until("the new node has shards", lambda: shards_on(release, "cairn-storage-3") > 0, START_S)
    assert_whole(release, storage_nodes=4)
    true(before.items() <= release.uids().items(), "a pod that was there has been restarted")


def a_rollback_times_out(world):
    """To three nodes, while repair is paused. Helm then takes no upgrade until a rollback has ended: here one to where it stands."""
    release = world.release
    deployed = json.loads(world.plane.helm("status", "cairn", "--namespace=cairn", "--output=json"))["version"]
    release.cairn("repair", "pause")
    world.plane.helm("rollback", "cairn", "--namespace=cairn", "--wait", "--timeout=2s", status=1)
    until("the drain waits", lambda: "cairn-storage-3 still has" in release.kubectl("logs", "job/cairn-prepare-back", status=None), START_S)
    true("is in progress" in release.refusal({}), "helm says why it does not upgrade")
    release.cairn("repair", "resume")
    release.helm("rollback", str(deployed))
    assert_whole(release, storage_nodes=4)


def scales_down(world):
    """While repair is paused nothing is moved: the node must stay."""
    release = world.release
    with world.load:
        release.cairn("repair", "pause")
        upgrade = in_background(release.deploy, "upgrade", {"storage.replicas": 3, "gateways.replicas": 2, "voters.replicas": 1})
        until("the drain waits", lambda: "cairn-storage-3 still has" in release.kubectl("logs", "job/cairn-prepare", status=None), START_S)
        true(is_ready(release.pods()["cairn-storage-3"]), "the node that is drained serves")
        release.cairn("repair", "resume")
        upgrade.result()
    assert_whole(release, voters=1)


def rolls_back(world):
    """Onto the claims of processes that were removed."""
    release = world.release
    with world.load:
        release.helm("rollback")
        assert_whole(release, storage_nodes=4)
        release.deploy("upgrade", {"voters.replicas": 3})
    assert_whole(release)
    release.kubectl("delete", "pvc", "disk0-cairn-storage-3", "disk1-cairn-storage-3")


def loses_a_machine_for_good(world):
    """With the volumes of the voter that made the cluster, wherever that is: it must not make another."""
    release = world.release
    cluster = release.cairn("status")["cluster_id"]
    machines = [pod["spec"]["nodeName"] for pod in release.pods("storage").values()]
    machine = next(each for each in machines if world.workers.zones[each] == "a")  # the zone that has another one
    pods = {name: pod for name, pod in release.pods().items() if pod["spec"]["nodeName"] == machine}
    print(f"    {machine} has {', '.join(sorted(pods))}", flush=True)

    def forget(pods, *how):
        claims = [volume["persistentVolumeClaim"]["claimName"] for pod in pods.values() for volume in pod["spec"]["volumes"]
                  if "persistentVolumeClaim" in volume]
        release.kubectl("delete", "pvc", *claims, "--wait=false")
        release.kubectl("delete", "pod", *pods, "--ignore-not-found", *how)
        release.wait_ready()

    with world.load:
        world.workers.power_off(machine)
        world.plane.kubectl("delete", "node", machine)
        forget(pods, "--force")
        if "cairn-voter-0" not in pods:
            forget({"cairn-voter-0": release.pods()["cairn-voter-0"]})
    assert_whole(release)
    equal(release.cairn("status")["cluster_id"], cluster, "cluster")
    world.load.verify()
    print(f"    all {len(world.load.acknowledged)} objects are there", flush=True)


def changes_the_root_keys(world):
    release = world.release
    old = release.connector()
    with world.load:
        release.deploy("upgrade", {"rootKeys.accessKey": "second", "rootKeys.secretKey": "second-secret-key"})
    equal(release.connector()().request("GET", "/").status, 200, "with the new keys")
    equal(old().request("GET", "/").status, 403, "with the old ones")
    assert_whole(release)


def starts_all_at_once(world):
    """Each pod has another address then, perhaps that of another one."""
    release = world.release
    release.kubectl("delete", "pods", "--all")
    release.wait_ready()
    assert_whole(release)
    world.load.verify()


def stays_within_its_memory(world):
    """The limits are the chart's, and the kernel's to enforce. Told: the most that a process had of its own, without the page cache."""
    release = world.release
    keys, pods, most = release.secret("cairn-root"), release.pods(), {}
    environment = world.plane.environment() | {"CAIRN_ACCESS_KEY": keys["accessKey"], "CAIRN_SECRET_KEY": keys["secretKey"]}
    for verb, size, connections in MEMORY_LOADS:
        bench = in_background(process.run, [binary(), "bench", verb, f"--endpoint=http://{release.address()}:9000", f"--size={size}",
                                            f"--concurrency={connections}", f"--objects={connections}", "--duration=15s",
                                            "--sign=unsigned"], environment, None, WAIT_S)
        while not bench.done():
            for pod in pods.values():
                for each in pod["status"]["containerStatuses"]:
                    kind = pod["metadata"]["labels"]["app.kubernetes.io/component"] if each["name"] == "cairn" else each["name"]
                    most[kind] = max(most.get(kind, 0), world.workers.memory_of(pod["spec"]["nodeName"], each["containerID"])["total_rss"])
            time.sleep(0.5)
        bench.result()
    print("    MiB at most: " + ", ".join(f"{kind} {size // MIB}" for kind, size in sorted(most.items())), flush=True)
    equal(*({name: [each["containerID"] for each in pod["status"]["containerStatuses"]] for name, pod in these.items()}
            for these in (release.pods(), pods)), "containers")


def takes_every_object(world):
    """The API server's own validation, of what no other case installs."""
    world.plane.kubectl("apply", "--dry-run=server", "--validate=strict", "--filename=-", stdin=world.plane.helm(
        "template", "cairn", CHART, "--namespace=default", "--set=mode=cluster,antiAffinity=preferred,tls.existingSecret=https",
        "--set=externalService.type=LoadBalancer,ingress.host=s3.example.org,ingress.tlsSecret=public,gateways.replicas=null",
        "--set=image.pullSecrets={a},storage.priorityClassName=high,storage.tolerations[0].operator=Exists,buckets.logs.versioning=true"))


def kubeconform_agrees(world):
    folder = world.plane.path("schemas")
    schemas.schemas_write(json.loads(world.plane.kubectl("get", "--raw", "/openapi/v2")), folder)
    for values in ("mode=single", EVERYTHING, EVERYTHING + ",mode=machines", EVERYTHING + ",mode=cluster,zones.enabled=true"):
        objects = world.plane.helm("template", "cairn", CHART, "--set", values)
        equal(schemas.faults(folder, objects), "", values)
    true("mountPoint" in schemas.faults(folder, objects.replace("readOnlyRootFilesystem", "mountPoint")), "an unknown field is found")


ALONE = (takes_every_object, kubeconform_agrees, one_server, three_machines, syncs_as_argo_cd_does)
IN_TURN = (installs, loses_the_leaders_machine, loses_a_machine_with_all_roles, evicts_one_at_a_time, upgrades, scales_up,
           a_rollback_times_out, scales_down, rolls_back, changes_the_root_keys, starts_all_at_once, stays_within_its_memory,
           loses_a_machine_for_good)


def skip_cases(counter, cases, reason):
    for case in cases:
        counter.skip(case.__name__.replace("_", " "), reason)


def run_cases(counter, world, wanted):
    for case in wanted:
        if not counter.case(case.__name__.replace("_", " "), case, world):
            print(world.release.story() if world.release else "", flush=True)
            if case in IN_TURN:  # the next one would only tell the same
                skip_cases(counter, wanted[wanted.index(case) + 1:], Skip(f"it depends on {case.__name__}, which did not pass"))
                return


def main():
    counter = Counter("kubernetes")
    names = [case.__name__ for case in ALONE + IN_TURN]
    if set(sys.argv[1:]) - set(names):
        sys.exit(f"the cases are {', '.join(names)}")
    wanted = [case for case in ALONE + IN_TURN if case.__name__ in (sys.argv[1:] or names)]
    if installs not in wanted and wanted[-1] in IN_TURN:
        wanted.insert(sum(case in ALONE for case in wanted), installs)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # the machines are taken down on the way out
    try:
        need_privileges()
        image = os.environ.get("CAIRN_IMAGE") or os.path.join(
            ROOT, process.run(["tools/dev/dist/dist.py", "image"], None, ROOT, WAIT_S).strip())
        if kubeconform_agrees in wanted:
            schemas.kubeconform()  # fetched while there is a network
        isolate()
        with ControlPlane(API, api_options=API_OPTIONS) as plane, Workers(plane, ZONES, [image]) as workers:
            run_cases(counter, World(plane, workers), wanted)
    except Skip as reason:
        skip_cases(counter, wanted, reason)
    counter.finish()


if __name__ == "__main__":
    main()
