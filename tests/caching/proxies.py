"""Debian's Varnish, nginx and haproxy with the files of deploy/cdn, which are as they are shipped but for addresses and folders.
The first two are unpacked, not installed: their packages would start a service."""
import glob
import os
import socket
import subprocess

from tests.caching.edge_world import ROOT, Skip, balanced, debian, free_ports, true
from tests.harness import scratch
from tests.harness.waiting import until

GATEWAY = "10.0.0.11:9000"


def runnable(path, option):
    done = subprocess.run([path, option], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Skip(f"{os.path.basename(path)} does not run here (tools/dev/install.sh edge): {done.stderr.strip()[-200:]}")
    return path


class Proxy:
    """gateway: its process, as deploy/local-cluster has it; None: the file is only checked."""

    def __init__(self, gateway=None):
        self.program = self.fetch()
        self.folder = scratch.make("cairn-cdn-")
        os.chmod(self.folder, 0o755)  # nginx gives up root
        self.port, self.process = free_ports(1)[0], None
        self.gateway = gateway or {"listen": "127.0.0.1:9000", "admin": "127.0.0.1:9001"}
        self.path = os.path.join(self.folder, self.FILE)
        with open(os.path.join(ROOT, "deploy", "cdn", self.FILE), encoding="utf-8") as file:
            text = file.read()
        for shipped, ours in {GATEWAY: self.gateway["listen"], **self.places()}.items():
            true(shipped in text, f"no '{shipped}' in {self.FILE}")
            text = text.replace(shipped, ours)
        with open(self.path, "w", encoding="utf-8") as file:
            file.write(text)

    def check(self):
        done = subprocess.run([self.program, *self.checking()], capture_output=True, text=True, check=False)
        true(done.returncode == 0, f"{self.FILE}: {(done.stdout + done.stderr)[-1500:]}")

    def listens(self):
        with open(os.path.join(self.folder, "log"), encoding="utf-8") as log:
            true(self.process.poll() is None, f"{self.PROGRAM} has ended: {log.read()[-1500:]}")
        with socket.socket() as sock:
            return sock.connect_ex(("127.0.0.1", self.port)) == 0

    def start(self):
        with open(os.path.join(self.folder, "log"), "wb") as log:
            self.process = subprocess.Popen([self.program, *self.running()], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        until(f"{self.PROGRAM} listens", self.listens)
        return self

    def stop(self):
        if self.process is not None:
            self.process.terminate()
            self.process.wait(60)

    def close(self):
        self.stop()
        scratch.remove(self.folder)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


class Varnish(Proxy):
    PROGRAM, FILE = "varnishd", "varnish.vcl"

    def fetch(self):
        roots = debian.folders("varnish", ["usr/sbin", "usr/lib"]), debian.folders("varnish-modules", ["usr/lib"])
        self.modules = ":".join(folder for root in roots for folder in glob.glob(root + "/usr/lib/*/varnish/vmods"))
        return runnable(roots[0] + "/usr/sbin/varnishd", "-V")

    def places(self):
        return {}

    def common(self):
        return ["-j", "none", "-p", "vmod_path=" + self.modules, "-f", self.path, "-n", os.path.join(self.folder, "work")]

    def checking(self):
        return [*self.common(), "-C"]

    def running(self):
        return [*self.common(), "-F", "-a", f"127.0.0.1:{self.port}", "-T", "none", "-s", "malloc,256m",
                "-p", "timeout_idle=600"]  # the cases' clients keep their connections while they wait


class Nginx(Proxy):
    PROGRAM, FILE = "nginx", "nginx.conf"

    def fetch(self):
        return runnable(debian.folders("nginx", ["usr/sbin"]) + "/usr/sbin/nginx", "-v")

    def places(self):
        return {"listen 8080": f"listen 127.0.0.1:{self.port}", "/var/lib/nginx/cairn": os.path.join(self.folder, "cache")}

    def running(self):
        """Debian's nginx.conf includes conf.d in the same way."""
        main = os.path.join(self.folder, "main.conf")
        temporary = "".join(f"{kind}_temp_path {self.folder}/{kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        with open(main, "w", encoding="utf-8") as file:
            file.write(f"daemon off; pid {self.folder}/pid; events {{}}\n"
                       f"http {{ access_log off; gzip on; {temporary} include {self.path}; }}")
        return ["-e", "stderr", "-c", main]

    def checking(self):
        return ["-t", *self.running()]


class Haproxy(Proxy):
    PROGRAM, FILE = "haproxy", "haproxy.cfg"

    def fetch(self):
        return balanced.haproxy()

    def places(self):
        privileges = {} if os.geteuid() == 0 else {"    user haproxy\n    group haproxy\n    chroot /var/lib/haproxy\n": ""}
        return {"0.0.0.0:8080": f"127.0.0.1:{self.port}", "port 9001": "port " + self.gateway["admin"].rpartition(":")[2], **privileges}

    def checking(self):
        return ["-c", "-f", self.path]

    def running(self):
        return ["-db", "-f", self.path]


ALL = Varnish, Nginx, Haproxy
