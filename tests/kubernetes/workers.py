"""Machines for a ControlPlane: each a real kubelet with containerd, runc and kube-proxy, and CoreDNS for all of them.

    isolate()                                    # first: the rest of this process has a network of its own, with no way out
    with ControlPlane(API) as plane, Workers(plane, zones="abc", images=[path]) as workers:
        workers.power_off("w1"); workers.power_on("w1")

A machine has its own network, mounts, processes and cgroups (machine.sh), and local volumes of the default storage class. Nothing of the
real machine is changed. This process reaches pods and services. It takes root, and cgroups of version 1.
"""
import ctypes
import hashlib
import io
import json
import os
import signal
import subprocess
import tarfile

from tests.harness import conda, debian, process
from tests.harness.counter import NeedsPrivilege
from tests.harness.waiting import until
from tests.kubernetes.control_plane import START_S, program

API = "10.200.0.1"
CGROUPS = "/sys/fs/cgroup"
CLONE_NEWNET = 0x40000000
VOLUMES = 16  # of a machine
PAUSE = "#include <signal.h>\n#include <unistd.h>\nint main(void) { signal(SIGTERM, _exit); signal(SIGCHLD, SIG_IGN); for (;;) pause(); }"


def containerd(name):
    """Unpacked, not installed: the package would start a service."""
    return os.path.join(debian.folders("containerd", ["usr/bin"]), "usr", "bin", name)


def need_privileges():
    if os.geteuid() != 0:
        raise NeedsPrivilege("only root can run a kubelet")
    if not os.path.isdir(os.path.join(CGROUPS, "memory")):
        raise NeedsPrivilege("the machines of this test are made of cgroups of version 1, and this kernel has version 2 only")


def isolate():
    """Fetches the programs while there is a network to fetch them from."""
    need_privileges()
    for name in ("runc", "iptables", "conntrack", "ip", "unshare", "cc", "/usr/lib/cni/ptp"):
        process.need(name)
    for name in ("kubelet", "etcd", "kubectl", "helm"):
        program(name)
    containerd("ctr")
    conda.programs("coredns")
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET) != 0:
        raise NeedsPrivilege(f"no network namespace: {os.strerror(ctypes.get_errno())}")
    ip("link set lo up", f"address add {API}/32 dev lo", f"route add default dev lo src {API}")
    with open("/proc/sys/net/ipv4/ip_forward", "w", encoding="ascii") as f:
        f.write("1")


def ip(*lines):
    process.run(["ip", "-batch", "-"], None, stdin="\n".join(lines) + "\n")


def tar_of(files):
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as tar:
        for name, content in files.items():
            info = tarfile.TarInfo(name)
            info.size, info.mode = len(content), 0o755
            tar.addfile(info, io.BytesIO(content))
    return packed.getvalue()


def own_cgroups():
    """The folders of this process's cgroups, by the name of their hierarchy."""
    with open("/proc/self/cgroup", encoding="ascii") as f:
        rows = [line.strip().split(":", 2) for line in f]
    paths = {names.removeprefix("name=") or "unified": path for _, names, path in rows}
    return {name: f"{CGROUPS}/{name}{path}" for name, path in paths.items() if os.path.isdir(f"{CGROUPS}/{name}")}


class Workers:
    def __init__(self, plane, zones, images):
        self.plane, self.images = plane, images
        self.zones = {f"w{number}": zone for number, zone in enumerate(zones, 1)}
        self.cgroup = f"cairn-kubernetes-{os.getpid()}"

    def __enter__(self):
        try:
            self._start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for name in self.zones:
            if name in self.plane.children:
                self.power_off(name)

    def power_on(self, name):
        number, cgroups = int(name[1:]), own_cgroups()
        for hierarchy, parent in cgroups.items():
            folder = os.path.join(parent, f"{self.cgroup}-{name}")
            os.mkdir(folder)
            for setting in ("cpuset.cpus", "cpuset.mems") if hierarchy == "cpuset" else ():
                with open(os.path.join(parent, setting), encoding="ascii") as a, open(f"{folder}/{setting}", "w", encoding="ascii") as b:
                    b.write(a.read())
        script = os.path.join(os.path.dirname(os.path.abspath(__file__)), "machine.sh")
        self.plane.spawn(name, "unshare", "--net", "--mount", "--uts", "--ipc", "--pid", "--kill-child", "--mount-proc", script,
                         self.plane.path(name), str(number), os.path.dirname(containerd("ctr")), os.path.dirname(program("kubelet")),
                         *(f"{hierarchy}={os.path.join(parent, f'{self.cgroup}-{name}')}" for hierarchy, parent in cgroups.items()))
        pid = self.plane.children[name].pid
        until("a network of its own", lambda: os.readlink(f"/proc/{pid}/ns/net") != os.readlink("/proc/self/ns/net"), START_S)
        ip(f"link add {name} type veth peer name eth0 netns {pid}", f"address add 10.200.{number}.1/24 dev {name}", f"link set {name} up",
           f"route replace 10.244.{number}.0/24 via 10.200.{number}.2")
        until(f"containerd of {name}", lambda: self.plane.assert_running() or "Server" in self._ctr(name, "version", status=None), START_S)

    def power_off(self, name):
        """Nobody is told: what is sent to it vanishes. What it had written and not synced is not lost, as it would be."""
        subprocess.run(["ip", "route", "replace", f"10.244.{name[1:]}.0/24", "dev", "lo"], check=False)
        subprocess.run(["ip", "link", "delete", name], check=False)
        child = self.plane.children.pop(name)
        if child.poll() is None:
            os.kill(self._first_process(child), signal.SIGKILL)
        child.wait()
        for parent in own_cgroups().values():
            for folder, _, _ in os.walk(os.path.join(parent, f"{self.cgroup}-{name}"), topdown=False):
                os.rmdir(folder)

    def add_image(self, path):
        for name in self.zones:
            self._ctr(name, "images", "import", path)

    def tag_image(self, image, new_name):
        for name in self.zones:
            self._ctr(name, "images", "tag", "--force", image, new_name)

    def memory_of(self, machine, container_id):
        """A container's counters, in bytes: memory.stat of its cgroup."""
        for folder, _, _ in os.walk(os.path.join(own_cgroups()["memory"], f"{self.cgroup}-{machine}")):
            if os.path.basename(folder) == container_id.split("//")[1]:
                with open(os.path.join(folder, "memory.stat"), encoding="ascii") as f:
                    return {key: int(value) for key, value in map(str.split, f)}
        raise AssertionError(f"{machine} has no cgroup of {container_id}")

    @staticmethod
    def _first_process(child):
        with open(f"/proc/{child.pid}/task/{child.pid}/children", encoding="ascii") as f:
            return int(f.read().split()[0])

    def _ctr(self, name, *arguments, **more):
        return process.run([containerd("ctr"), "--address", self.plane.path(name, "containerd.sock"), "--namespace", "k8s.io", *arguments],
                           None, **more)

    def _pause_image(self):
        """What holds the namespaces of a pod; the usual one would come from a registry."""
        process.run(["cc", "-static", "-x", "c", "-o", self.plane.path("pause"), "-"], None, stdin=PAUSE)
        with open(self.plane.path("pause"), "rb") as f:
            layer = tar_of({"pause": f.read()})
        config = {"architecture": process.run(["dpkg", "--print-architecture"], None).strip(), "os": "linux",
                  "config": {"Entrypoint": ["/pause"]},
                  "rootfs": {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(layer).hexdigest()]}}
        manifest = [{"Config": "config.json", "RepoTags": ["pause:test"], "Layers": ["layer.tar"]}]
        with open(self.plane.path("pause.tar"), "wb") as f:
            f.write(tar_of({"layer.tar": layer, "config.json": json.dumps(config).encode(),
                            "manifest.json": json.dumps(manifest).encode()}))
        return f.name

    def _configure(self, name):
        plane, number = self.plane, int(name[1:])
        for folder in ("cni", "kubelet", "log", *(f"volumes/{i}" for i in range(VOLUMES))):
            os.makedirs(plane.path(name, folder))
        plane.write(f"{name}/zone", self.zones[name])
        plane.write(f"{name}/cni/pods.conflist", {"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "ptp", "ipam": {
            "type": "host-local", "dataDir": "/run/cni", "subnet": f"10.244.{number}.0/24", "routes": [{"dst": "0.0.0.0/0"}]}}]})
        plane.write(f"{name}/containerd.toml", f"""version = 2
root = "{plane.path(name, 'containerd')}"
disabled_plugins = ["io.containerd.internal.v1.opt"]
grpc.address = "{plane.path(name, 'containerd.sock')}"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "pause:test"
restrict_oom_score_adj = true
disable_apparmor = true
cni.bin_dir = "/usr/lib/cni"
cni.conf_dir = "{plane.path(name, 'cni')}"
""")
        plane.write(f"{name}/kubelet.json", {
            "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "cgroupDriver": "cgroupfs", "failSwapOn": False,
            "containerRuntimeEndpoint": "unix://" + plane.path(name, "containerd.sock"), "volumePluginDir": plane.path(name, "flex"),
            "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}}, "authorization": {"mode": "AlwaysAllow"},
            "clusterDNS": [API], "clusterDomain": "cluster.local", "resolvConf": "", "oomScoreAdj": 0, "syncFrequency": "10s",
            "evictionHard": {"memory.available": "1Mi"}, "imageGCHighThresholdPercent": 100, "localStorageCapacityIsolation": False})
        here = {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [name]}]}]}
        plane.apply(*({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": f"{name}-{i}"}, "spec": {
            "capacity": {"storage": "1Ti"}, "accessModes": ["ReadWriteOnce"], "storageClassName": "local",
            "local": {"path": plane.path(name, "volumes", str(i))}, "nodeAffinity": {"required": here}}} for i in range(VOLUMES)))

    def _start(self):
        plane = self.plane
        plane.apply({"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "kubernetes.io/no-provisioner",
                     "metadata": {"name": "local", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
                     "volumeBindingMode": "WaitForFirstConsumer"})
        plane.spawn("coredns", os.path.join(conda.programs("coredns"), "coredns"), "-conf", plane.write(
            "Corefile", f".:53 {{\n bind {API}\n kubernetes cluster.local {{\n  kubeconfig {plane.kubeconfig} test\n }}\n}}\n"))
        proxy = plane.write("proxy.json", {  # zeros: the kernel's settings stay as they are
            "apiVersion": "kubeproxy.config.k8s.io/v1alpha1", "kind": "KubeProxyConfiguration", "mode": "iptables", "oomScoreAdj": 0,
            "clientConnection": {"kubeconfig": plane.kubeconfig},
            "conntrack": {"maxPerCore": 0, "tcpEstablishedTimeout": "0s", "tcpCloseWaitTimeout": "0s"}})
        for name in self.zones:
            self._configure(name)
            self.power_on(name)
        plane.spawn("kube-proxy", program("kube-proxy"), "--config", proxy, "--hostname-override", "w1")
        for path in (self._pause_image(), *self.images):
            self.add_image(path)
        until("the machines are ready",
              lambda: plane.assert_running() or plane.kubectl("get", "nodes").count(" Ready") == len(self.zones), START_S)
