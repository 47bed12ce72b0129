"""A real control plane of Kubernetes, from conda-forge: etcd, kube-apiserver, kube-controller-manager, kube-scheduler.

    with ControlPlane() as plane:                # Skip where the programs cannot be had
        plane.kubectl("create", "namespace", "a")
        plane.helm("install", ...)
        plane.kubeconfig, plane.environment()    # for other programs

It has no nodes, so pods stay pending: workers.py adds real ones. Access is by RBAC; the kubeconfig is the administrator's.
"""
import json
import os
import secrets
import ssl
import subprocess
import urllib.request

from tests.harness import conda, process, scratch
from tests.harness.ports import free_ports
from tests.harness.waiting import until

START_S = 300
SERVICES = "10.96.0.0/16"
PACKAGES = {"etcd": "etcd", "kubectl": "kubernetes-client", "helm": "kubernetes-helm"}


def program(name):
    return os.path.join(conda.programs(PACKAGES.get(name, "kubernetes-server")), name)


class ControlPlane:
    def __init__(self, address="127.0.0.1", controller_options=(), api_options=()):
        self.address, self.controller_options, self.api_options = address, controller_options, api_options
        self.base = self.kubeconfig = self.url = self.certificate = None
        self.token = secrets.token_hex(16)
        self.children = {}

    def __enter__(self):
        for name in ("kube-apiserver", *PACKAGES):
            program(name)
        self.base = scratch.make("cairn-kubernetes-")
        try:
            self._start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for name in reversed(list(self.children)):
            self.kill(name)
        scratch.remove(self.base)

    def path(self, *names):
        return os.path.join(self.base, *names)

    def write(self, name, content):
        """A file in the plane's folder, as JSON unless it is text; its path."""
        with open(self.path(name), "w", encoding="utf-8") as f:
            f.write(content if isinstance(content, str) else json.dumps(content))
        return self.path(name)

    def spawn(self, name, *argv):
        """A process that ends with the plane; what it says goes into NAME.log."""
        with open(self.path(name + ".log"), "ab") as log:
            self.children[name] = subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=self.environment(),
                                                   start_new_session=True)

    def kill(self, name):
        process.kill_group(self.children.pop(name))  # Velero has plugins

    def assert_running(self):
        for name, child in self.children.items():
            if child.poll() is not None:
                with open(self.path(name + ".log"), encoding="utf-8", errors="replace") as f:
                    raise AssertionError(f"{name} has ended with {child.returncode}:\n{f.read()[-2000:]}")

    def environment(self):
        direct = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
        return direct | {"KUBECONFIG": self.kubeconfig, "KUBECACHEDIR": self.path("cache"),
                         **{f"HELM_{kind}_HOME": self.path("helm") for kind in ("CACHE", "CONFIG", "DATA")}}

    def kubectl(self, *arguments, **more):
        """Its output; the keywords are those of process.run()."""
        return process.run([program("kubectl"), *arguments], self.environment(), **more)

    def helm(self, *arguments, **more):
        return process.run([program("helm"), *arguments], self.environment(), **more)

    def get(self, *arguments):
        return json.loads(self.kubectl("get", *arguments, "--output=json"))

    def apply(self, *objects):
        self.kubectl("apply", "--filename=-", stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}))

    def kubeconfig_of(self, name, token):
        """For somebody else: a service account, say, with the token of `kubectl create token`."""
        return self.write(name + ".kubeconfig", {
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": self.url, "certificate-authority": self.certificate}}],
            "users": [{"name": name, "user": {"token": token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": name}}]})

    def _start(self):
        client, peer, port = free_ports(3)
        self.url, self.certificate, key = f"https://{self.address}:{port}", self.path("api.pem"), self.path("api.key")
        self.kubeconfig = self.kubeconfig_of("admin", self.token)
        process.run([process.need("openssl"), "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", "/CN=kubernetes",
                     "-addext", f"subjectAltName=IP:{self.address},IP:10.96.0.1,DNS:kubernetes.default.svc",
                     "-keyout", key, "-out", self.certificate], None)
        store, peers = f"http://127.0.0.1:{client}", f"http://127.0.0.1:{peer}"
        self.spawn("etcd", program("etcd"), "--data-dir", self.path("etcd"), "--listen-client-urls", store,
                   "--advertise-client-urls", store,
                   "--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers, "--initial-cluster", f"default={peers}")
        tokens = self.write("tokens", f"{self.token},admin,admin,system:masters\n")
        on_loopback = ["--endpoint-reconciler-type=none"] if self.address.startswith("127.") else []  # an endpoint may not be there
        self.spawn("kube-apiserver", program("kube-apiserver"), f"--etcd-servers={store}", f"--bind-address={self.address}",
                   f"--advertise-address={self.address}", f"--secure-port={port}", f"--tls-cert-file={self.certificate}",
                   f"--tls-private-key-file={key}", f"--token-auth-file={tokens}", "--authorization-mode=RBAC",
                   f"--service-account-key-file={key}", f"--service-account-signing-key-file={key}",
                   "--service-account-issuer=https://kubernetes.default.svc", f"--service-cluster-ip-range={SERVICES}",
                   *on_loopback, *self.api_options)
        until("the API server is ready", self._is_ready, START_S)
        alone = (f"--kubeconfig={self.kubeconfig}", "--leader-elect=false", "--secure-port=0")
        self.spawn("kube-controller-manager", program("kube-controller-manager"), *alone, f"--root-ca-file={self.certificate}",
                   f"--service-account-private-key-file={key}", f"--flex-volume-plugin-dir={self.path('flex')}",
                   *self.controller_options)
        self.spawn("kube-scheduler", program("kube-scheduler"), *alone)
        until("the controllers work", lambda: self.assert_running() or self.get("serviceaccounts")["items"], START_S)

    def _is_ready(self):
        self.assert_running()
        https = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=self.certificate))
        request = urllib.request.Request(self.url + "/readyz", headers={"Authorization": f"Bearer {self.token}"})
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({}), https).open(request, timeout=10):
                return True
        except OSError:
            return False
