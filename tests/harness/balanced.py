"""haproxy in front of the gateways of a store, with the configuration of deploy/haproxy."""
import os
import shutil
from pathlib import Path

from tests.harness.counter import Skip
from tests.harness.ports import free_port
from tests.harness.process import kill_group
from tests.harness.s3http import Broken
from tests.harness.server_world import ROOT
from tests.harness.store_client import ServerFailed, port_of
from tests.harness.waiting import until

CONFIG = os.path.join(ROOT, "deploy", "haproxy", "haproxy.cfg")
PRIVILEGES = ("user ", "group ", "chroot ")


def haproxy():
    path = shutil.which("haproxy", path=os.environ.get("PATH", "") + ":/usr/sbin")
    if path is None:
        raise Skip("haproxy is not installed: tools/dev/install.sh balancer")
    return path


def rewritten(text, listen, gateways):
    """The configuration with other addresses, and as it is but for these; without root there is nobody to become."""
    lines = []
    for line in text.splitlines():
        words = line.strip()
        if words.startswith("bind "):
            line = f"    bind {listen}"
        elif words.startswith("server "):
            named, gateways = gateways, []  # They all take the place of the first one.
            lines += [f"    server gateway{number} {s3} port {port_of(admin)}" for number, (s3, admin) in enumerate(named, 1)]
            continue
        elif words.startswith(PRIVILEGES) and os.geteuid() != 0:
            continue
        lines.append(line)
    if gateways:
        raise ServerFailed(f"{CONFIG} names no gateway")
    return "\n".join(lines) + "\n"


class Balancer:
    def __init__(self):
        self.program, self.port, self.process = haproxy(), free_port(), None

    def start(self, store):
        """Returns when requests reach the store. It keeps running while the store restarts."""
        config, log_path = (Path(store.base, f"{store.name}-haproxy.{suffix}") for suffix in ("cfg", "log"))
        if self.process is None:
            gateways = list(zip(store.gateway_addresses, store.gateway_admins, strict=True))
            config.write_text(rewritten(Path(CONFIG).read_text(), f"127.0.0.1:{self.port}", gateways))
            with log_path.open("wb") as log:
                self.process = store.world.launch([self.program, "-db", "-f", config], log, log)
            store.world.cleanup.callback(kill_group, self.process)
        until("haproxy serves", lambda: self.serves(store, log_path))

    def serves(self, store, log_path):
        if not self.is_running():
            raise ServerFailed(f"haproxy has ended: {log_path.read_text(errors='replace')[-2000:]}")
        try:
            return store.s3(timeout=5).request("GET", "/").status == 200
        except (OSError, Broken):
            return False

    def is_running(self):
        return self.process.poll() is None
