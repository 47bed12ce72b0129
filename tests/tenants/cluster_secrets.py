#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The cluster's own secrets: voters can serve their admin port over https, and storage machines need no root keys."""
import json
import re
import shutil
from pathlib import Path

from tests.harness import process
from tests.harness.ports import free_ports
from tests.tenants.chart_pods import LocalRelease, render
from tests.tenants.tenant_world import ROOT, S3, equal, file_of, has, run_cases, true, until

KEYS = {f"CAIRN_{root}{name}_KEY": value for root in ("", "ROOT_") for name, value in (("ACCESS", "root"), ("SECRET", "root-secret"))}
STORAGE_KEY = "the-first-storage-key"
SMALL = "mode=cluster,erasure=1+1,storage.replicas=2,rootKeys.accessKey=root,rootKeys.secretKey=root-secret"


def make_certificate(world):
    folder = Path(world.dir("tls"))
    process.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=voter",
                 "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", "key", "-out", "cert"], None, folder)
    return folder / "cert", folder / "key"


class Voter:
    def __init__(self, world):
        self.world = world
        self.port, self.admin_port = free_ports(2)
        own = ["--data", world.dir("voter", make=False), "--listen", f"127.0.0.1:{self.port}"]
        equal(world.cairn("cluster", "init", *own, env=KEYS).returncode, 0, "cluster init")
        self.command = ["metadata", *own, "--admin-listen", f"127.0.0.1:{self.admin_port}"]

    def answers(self, scheme, *options):
        return self.world.cairn("node", "list", "--admin", f"{scheme}://127.0.0.1:{self.admin_port}", *options, env=KEYS).returncode == 0


def voters_serve_https_only_when_told(world):
    voter, (cert, key) = Voter(world), make_certificate(world)
    for section, scheme, other in (("common", "http", "https"), ("metadata", "https", "http")):
        up = world.spawn_any([*voter.command, "--config", file_of(world, f"[{section}]\ntls-cert = {cert}\ntls-key = {key}\n")], env=KEYS)
        until(f"[{section}] gives {scheme}", lambda up=up, scheme=scheme: up.process.poll() or voter.answers(scheme, "--ca", cert))
        true(not voter.answers(other, "--ca", cert), f"[{section}] gives {other}")
        equal(up.stop(), 0, up.log)
    has(world.cairn(*voter.command, "--tls-cert", cert, env=KEYS).stderr, "must be given together")


def the_storage_key_opens_only_its_routes(world):
    voter, key_file = Voter(world), Path(file_of(world, "short\n"))
    env = {**KEYS, "CAIRN_STORAGE_KEY_FILE": str(key_file)}
    refused = world.spawn_any(voter.command, env=env)
    until("a short key is refused", lambda: "16 to 128 characters" in refused.log or true(not refused.out, "it started"))
    key_file.write_text(STORAGE_KEY + "\n")
    world.spawn_any(voter.command, env=env)
    until("the voter answers", lambda: voter.answers("http"))

    def ask(method, path, secret=STORAGE_KEY, **body):
        link = S3("127.0.0.1", voter.admin_port, "cairn-storage-key", secret)
        try:
            return link.request(method, f"/admin/v1/{path}", body=json.dumps(body).encode() if body else b"")
        finally:
            link.close()
    routes = re.findall(r'ROUTE\("(\w+)", "/admin/v1/(?!storage/)([^"]+)"', Path(ROOT, "server", "admin", "admin_routes.def").read_text())
    true(len(routes) > 100, "the table is read")
    equal([route for route in routes if ask(*route).status != 403], [], "other routes that it opens")
    equal(ask("GET", "storage/../users").status, 404, "a path that leaves its routes")
    equal({type(value) for value in json.loads(ask("GET", "storage/status").body).values()}, {int}, "what the status tells")
    tokens = [ask("POST", "storage/tokens", role=role, expires_minutes=60) for role in ("storage-node", "gateway", "metadata")]
    equal([answer.status for answer in tokens], [200, 403, 403], "tokens")

    node = world.spawn_any(["storage-node", "--data", world.dir("node"), "--name", "s", "--listen", f"127.0.0.1:{free_ports(1)[0]}",
                            "--join", f"127.0.0.1:{voter.port}", "--token", json.loads(tokens[0].body)["token"], world.dir("disk")])
    until("the node runs", lambda: "runs" in node.out)
    for state in ("draining", "removed"):
        has(ask("POST", "storage/nodes/state", node="s", state=state).body.decode(), "can retire only an offline node")
    equal(ask("POST", "storage/nodes/state", node="s", state="maintenance").status, 400, "maintenance")

    key_file.write_text("the-second-storage-key")
    equal([ask("GET", "storage/nodes", secret).status for secret in (STORAGE_KEY, "the-second-storage-key")], [403, 200], "a new key")
    key_file.write_text("")
    equal(ask("GET", "storage/nodes", "").status, 403, "an empty file")


def the_chart_keeps_secrets_from_storage_pods(_):
    with_tls = "mode=cluster,tls.certManager.issuerRef.name=ca,serviceMonitor.enabled=true"
    for values, scheme in ((with_tls, "http"), (with_tls + ",tls.voters=true", "https")):
        objects = render(values)
        pod = objects["StatefulSet", "cairn-storage"]["spec"]["template"]
        true("secretKeyRef" not in json.dumps(pod) and "root-keys" not in json.dumps(pod), "a storage pod refers to the root keys")
        mounted = {item["key"] for volume in pod["spec"]["volumes"] if "secret" in volume for item in volume["secret"]["items"]}
        equal(mounted - {"ca.crt"}, {"storageKey"}, "secrets of a storage pod")
        voter = objects["StatefulSet", "cairn-voter"]["spec"]["template"]["spec"]["containers"][0]
        equal(voter["livenessProbe"]["httpGet"]["scheme"], scheme.upper(), "the probe")
        equal(objects["ServiceMonitor", "cairn"]["spec"]["endpoints"][0].get("scheme", "http"), scheme, "scraping")
        equal("cairn-voter-2" in objects["Certificate", "cairn"]["spec"]["dnsNames"], scheme == "https", "names of the certificate")


def wait_for_success(up):
    until(lambda: f"it ends: {up.log}", lambda: up.process.poll() is not None)
    equal(up.process.returncode, 0, up.log)


def start_pods(release, pods):
    """Returns the processes of each, once all are ready."""
    running = {}
    for pod, enter in [(pod, release.start(pod, "enter")) for pod in pods]:
        wait_for_success(enter)
        running[pod] = [release.start(pod, each["name"]) for each in release.spec_of(pod)["containers"]]
    for pod, (*_, last) in running.items():
        until(lambda pod=pod, last=last: f"{pod} is ready: {last.log}", lambda last=last: "ready" in last.log.splitlines() or last.out)
    return running


def the_charts_pods_form_a_cluster_over_https(world):
    cert, key = (path.read_text() for path in make_certificate(world))
    secrets = {"https": {"tls.crt": cert, "ca.crt": cert, "tls.key": key}}
    release = LocalRelease(world, SMALL + ",tls.existingSecret=https,tls.voters=true", secrets)
    start_pods(release, [f"cairn-{pod}" for pod in ("voter-0", "voter-1", "voter-2", "storage-0", "storage-1", "gateway-0")])
    for job in ("cairn-prepare", "cairn-finish"):
        wait_for_success(release.start(job, "resize"))


def a_storage_pod_replaces_its_predecessor(world):
    release = LocalRelease(world, SMALL + ",voters.replicas=1", {})
    for up in start_pods(release, ["cairn-voter-0", "cairn-storage-0", "cairn-storage-1"])["cairn-storage-1"]:
        up.stop()
    shutil.rmtree(world.dir("cairn-storage-1"))
    has(start_pods(release, ["cairn-storage-1"])["cairn-storage-1"][-1].log, "is removed now")
    wait_for_success(release.start("cairn-prepare", "resize"))


if __name__ == "__main__":
    run_cases("tenant_secrets", [voters_serve_https_only_when_told, the_storage_key_opens_only_its_routes,
                                 the_chart_keeps_secrets_from_storage_pods, the_charts_pods_form_a_cluster_over_https,
                                 a_storage_pod_replaces_its_predecessor])
