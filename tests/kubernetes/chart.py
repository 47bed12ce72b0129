#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The Helm chart without a Kubernetes: linted, rendered, contradictions refused; and the verbs that its pods run, on real processes.

    tests/kubernetes/chart.py [CASE...]

The objects are held against Kubernetes' schemas by run_kubernetes.py, with kubeconform: it has an API server to take them from.
"""
import concurrent.futures
import json
import os
import re
import shutil
import socket
import ssl
import subprocess

import yaml

from tests.harness import process
from tests.harness.counter import equal, true
from tests.harness.ports import free_ports
from tests.harness.server_world import has, run_cases
from tests.harness.waiting import until
from tests.kubernetes.control_plane import program
from tests.kubernetes.release import CHART, hooks_of

KEYS = {f"CAIRN_{root}{name}_KEY": value for root in ("", "ROOT_") for name, value in (("ACCESS", "root"), ("SECRET", "root-secret"))}
HOST = "LocalHost"  # a name that is looked up; "localhost" is known without that
CONTRADICTIONS = {
    "mode=cluster,storage.replicas=5": "erasure 4+2 needs 6 storage nodes",
    "mode=cluster,storage.replicas=1025": "/storage/replicas",
    "mode=cluster,storage.disks=257": "/storage/disks",
    "mode=cluster,gateways.replicas=1025": "/gateways/replicas",
    "mode=cluster,storage.replicas=129,storage.disks=256": "at most 32768",
    "mode=cluster,voters.replicas=2": "/voters/replicas",
    "mode=cluster,voters.replicas=7": "/voters/replicas",
    "mode=machines,machines.replicas=2": "/machines/replicas",
    "mode=machines,machines.disks=65": "/machines/disks",
    "mode=machines,machines.erasure=4+2": "cannot survive the loss of a pod",
    "mode=machines,machines.erasure=5+1,machines.disks=2": "cannot survive the loss of a pod",
    "mode=machines,machines.witness=true": "set machines.disks to 2 or more",
    "mode=machines,machines.witness=true,machines.disks=2,machines.erasure=4+2": "cannot survive the loss of a pod",
    "mode=machines,erasure=2+1": "set machines.erasure",
    "mode=machines,classes.ARCHIVE=3+1": "only 3 disks",
    "mode=machines,machines.options.cluster=a": "the chart decides itself",
    "mode=machines,machines.options.name=a": "the chart sets itself",
    "machines.replicas=4": "add mode=machines",
    "storage.replicas=8": "add mode=roles",
    "storage.replica=8": "'replica' not allowed",
    "classes.ARCHIVE=2+1": "classes.ARCHIVE is 2+1",
    "rootKeys.accessKey=abc": "must be set together",
    "rootKeys.existingSecret=a,rootKeys.accessKey=abc,rootKeys.secretKey=abcdefgh": "rootKeys has both",
    "tls.existingSecret=a,tls.certManager.issuerRef.name=b": "tls has both",
    "tls.certManager.dnsNames={a}": "set the issuer that signs",
    "mode=cluster,tls.voters=true": "tls.voters needs",
    "tls.existingSecret=a,tls.voters=true": "tls.voters needs",
    "ingress.tlsSecret=a": "set ingress.host",
    "single.options.s3-listen=:80": "the chart sets itself",
    "serviceMonitor.enabled=true,single.options.metrics-auth=true": "Prometheus does not sign",
    "buckets.logs.object_lock=true,buckets.logs.versioning=false": "which needs versioning",
    "users.<b>.policies={readwrite}": "'<b>'",
    "fullnameOverride=9lives": "set fullnameOverride",
    "cosi.enabled=true": "needs cosi.sidecarImage",
}
EVERYTHING = ("tls.certManager.issuerRef.name=ca,serviceMonitor.enabled=true,ingress.host=s3.example.org,externalService.type=NodePort,"
              "users.ann.policies={readwrite},buckets.logs.owner=ann,cosi.enabled=true,cosi.sidecarImage=sidecar")


def helm(*arguments):
    return subprocess.run([program("helm"), *arguments], capture_output=True, text=True, timeout=300, check=False)


def chart_renders(_):
    for values, sets in ((EVERYTHING, ["server"]),
                         (EVERYTHING + ",machines=null", ["server"]),  # as after --reuse-values from an older chart
                         (EVERYTHING + ",mode=machines,machines.disks=2,machines.erasure=4+2,zones.enabled=true", ["machine"]),
                         (EVERYTHING + ",mode=machines,machines.disks=2,machines.witness=true", ["machine"]),
                         (EVERYTHING + ",mode=machines,machines.disks=2,machines.witness=true,zones.enabled=true", ["machine"]),
                         (EVERYTHING + ",mode=cluster,storage.replicas=128,storage.disks=256", ["gateway", "storage", "voter"]),
                         (EVERYTHING + ",mode=cluster,zones.enabled=true,tls.voters=true", ["gateway", "storage", "voter"])):
        linted = helm("lint", "--strict", CHART, "--set", values)
        equal(linted.returncode, 0, linted.stdout + linted.stderr)
        text = helm("template", "cairn", CHART, "--set", values).stdout
        equal(sorted(re.findall(r"^kind: StatefulSet\nmetadata:\n  name: cairn-(\S+)", text, re.MULTILINE)), sets, "StatefulSets")
        has(text, [f"\nkind: {kind}\n" for kind in ("Certificate", "ServiceMonitor", "Ingress", "Job")], "objects")
        equal(text.count("path: /metrics/voter"), sets.count("machine"), "endpoints for the voters of machines")


def roles_is_a_synonym_of_cluster(_):
    secrets = "users.ann.existingSecret=a,rootKeys.existingSecret=b,storage.existingSecret=c"  # generated keys would differ
    values = f"{EVERYTHING},{secrets},zones.enabled=true,tls.voters=true"
    roles, cluster = (helm("template", "cairn", CHART, "--set", f"{values},mode={mode}") for mode in ("roles", "cluster"))
    has(roles.stdout, "name: cairn-voter\n", roles.stderr)
    equal(roles.stdout, cluster.stdout, "the objects")


def the_first_hook_needs_nothing_installed(_):
    """Argo CD runs it before it creates anything. run_kubernetes.py does that on real kubelets."""
    for mode in ("machines", "roles,tls.voters=true"):
        text = helm("template", "cairn", CHART, "--set", f"{EVERYTHING},mode={mode}").stdout
        [job] = [each for each in yaml.safe_load_all(text) if each and "pre-upgrade" in hooks_of(each)]
        pod = job["spec"]["template"]["spec"]
        [container] = pod["containers"]
        references = [source for variable in container["env"] for source in variable.get("valueFrom", {}).values()]
        references += [volume["secret"] for volume in pod["volumes"]]
        equal([each.get("optional") for each in references], [True] * 4, "whether what the pod refers to is optional")
        true("serviceAccountName" not in pod, "the pod needs no account")
        words = container["command"] + container["args"]
        equal(subprocess.run(words, env={"PATH": "/bin"}, capture_output=True, check=False).returncode, 0, "with nothing installed")
        done = subprocess.run([shutil.which(words[0]), *words[1:]], env={"PATH": "/none", "INSTALLED": "{}"}, capture_output=True,
                              text=True, check=False)
        has(done.stderr, "cairn: not found", "with a release installed, it asks the store")


def chart_is_of_this_release(world):
    with open(os.path.join(CHART, "Chart.yaml"), encoding="utf-8") as f:
        has(f.read(), f"\nappVersion: {world.cairn('version').stdout.split()[1]}\n", "Chart.yaml")


def contradictions_are_refused(_):
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        answers = pool.map(lambda values: helm("template", "cairn", CHART, "--set", values), CONTRADICTIONS)
    for (values, words), done in zip(CONTRADICTIONS.items(), answers, strict=True):
        equal((done.returncode, done.stdout), (1, ""), values)
        has(done.stderr, words, values)


def until_said(up, words):
    until(words, lambda: words in up.log or true(up.process.poll() is None or words in up.log, f"it has ended: {up.log}"))


class Voter:
    def __init__(self, world, name):
        self.world, self.name, self.data = world, name, world.dir(name, make=False)
        self.port, self.admin_port, self.beacon, self.ready = free_ports(4)
        self.own = ["--data", self.data, "--name", name, "--listen", f"127.0.0.1:{self.port}", "--advertise", f"{HOST}:{self.port}"]

    def enter(self, first, other, env=KEYS):
        return self.world.spawn_any(
            ["cluster", "enter", "--role", "metadata", "--data", self.data, "--token-file", self.data + ".token", "--name", self.name,
             "--admin", f"{HOST}:{first.admin_port}", "--beacon", f"127.0.0.1:{self.beacon}", "--founder", first.name,
             "--others", f"{HOST}:{other.beacon}", "--", *self.own], env=env)

    def start(self, first):
        return self.world.spawn_any(["metadata", *self.own, "--admin-listen", f"127.0.0.1:{self.admin_port}",
                                     "--join", f"{HOST}:{first.port}", "--token-file", self.data + ".token"], env=KEYS)

    def cairn(self, *arguments):
        return self.world.cairn(*arguments, "--admin", f"127.0.0.1:{self.admin_port}", env=KEYS)

    def members(self):
        done = self.cairn("metadata", "list", "--json")
        return done.returncode == 0 and sorted((each["address"], each["role"]) for each in json.loads(done.stdout)["members"])


def voters_find_one_another_by_name(world):
    """Neither silence nor a port that only takes connections makes a cluster."""
    first, second = Voter(world, "v-0"), Voter(world, "v-1")
    with socket.create_server(("127.0.0.1", second.beacon)) as proxy:
        founder = first.enter(first, second)
        proxy.settimeout(60)
        proxy.accept()[0].close()
    until_said(founder, "no cluster will be created until")
    true(not os.path.exists(first.data), "a cluster was made")
    joiner = second.enter(first, second)
    equal(founder.process.wait(60), 0, founder.log)
    first.start(first)
    equal(joiner.process.wait(60), 0, joiner.log)
    second.start(first)
    attendant = world.spawn_any(["cluster", "attend", "--data", second.data, "--beacon", f"127.0.0.1:{second.ready}",
                                 "--admin", f"127.0.0.1:{second.admin_port}"], env=KEYS)
    stranger = Voter(world, "v-2").enter(first, second, KEYS | {"CAIRN_SECRET_KEY": "of-another-cluster"})
    equal(stranger.process.wait(60), 1, stranger.log)
    has(stranger.log, "root keys of that cluster")
    until("both vote", lambda: first.members() == sorted((f"{HOST}:{each.port}", "voter") for each in (first, second)))
    equal(attendant.stop(), 0, attendant.log)
    waited = first.cairn("cluster", "resize", "--voters", "v=1", "--storage-nodes", "s=1", "--full-strength", "--wait", "1s")
    equal((waited.returncode, len(first.members())), (1, 2), waited.stderr)
    has(waited.stderr, "too few disks")
    resized = first.cairn("cluster", "resize", "--voters", "v=1", "--storage-nodes", "s=1", "--wait", "60s")
    equal((resized.returncode, first.members()), (0, [(f"{HOST}:{first.port}", "voter")]), resized.stderr)


def wrong_lines_are_refused(world):
    for line in ("enter --role admin --data d --token-file t", "enter --role metadata --data d --token-file t --founder v --name v -- x",
                 "attend --data d", "resize --voters v=0 --storage-nodes s=1", "resize --voters v=3 --storage-nodes =1",
                 "resize --voters v=3 --storage-nodes s=-1", "resize --voters v=3 --storage-nodes s=1 --wait soon"):
        equal(world.cairn("cluster", *line.split(), env=KEYS).returncode, 2, line)


def a_turned_link_renews_the_certificate(world):
    link = os.path.join(world.base, "current")
    for name in ("old", "new"):
        process.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
                     "-subj", "/CN=" + name, "-keyout", "key", "-out", "cert"], None, world.dir(name))
    os.symlink(world.dir("old"), link)
    up = world.up(world.dirs(1), "--tls-cert", f"{link}/cert", "--tls-key", f"{link}/key")
    os.symlink(world.dir("new"), link + ".next")
    os.rename(link + ".next", link)
    until_said(up, "tls_reloaded")
    with open(f"{link}/cert", encoding="ascii") as f:
        equal(ssl.get_server_certificate(("127.0.0.1", up.port)), f.read(), "certificate")


if __name__ == "__main__":
    run_cases("chart", {case.__name__: case for case in (
        chart_renders, roles_is_a_synonym_of_cluster, the_first_hook_needs_nothing_installed, chart_is_of_this_release,
        contradictions_are_refused, voters_find_one_another_by_name, wrong_lines_are_refused, a_turned_link_renews_the_certificate)})
