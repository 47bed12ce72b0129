"""A store that a test starts, stops and removes. server.py, cluster_store.py and roles_store.py implement its three forms.

    store = any_store(world)        # any_store.py: the form that CAIRN_TEST_FORM names; it ends with the world
    with Server(disks=3) as store:  # a case that depends on one form names its class, and keeps it under the variable
"""
import abc
import os
import re
import secrets
from pathlib import Path

from tests.harness.balanced import Balancer
from tests.harness.paths import binary
from tests.harness.ports import free_ports
from tests.harness.server_world import World
from tests.harness.store_client import ServerFailed, StoreClient


class Store(StoreClient, abc.ABC):
    """`args` are options of `cairn server`, and `env` has more variables for the processes. A change of either acts at the next start.

    Without a `world`, the store has one of its own. With `balanced`, `port` is that of a haproxy in front of all gateways.
    Every form answers on 127.0.0.1, and keeps its ports across restarts.
    """

    def __init__(self, name, args=(), env=None, world=None, keys=None, balanced=False):
        if not os.access(binary(), os.X_OK):
            raise ServerFailed(f"{binary()} is not built: make build")
        self.balancer = Balancer() if balanced else None
        self.owns_world, self.world = world is None, world or World()
        self.base, self.name = self.world.base, self.world.unique_name(name)
        self.args, self.extra_env = list(args), dict(env or {})
        self.keys = keys or ("TEST" + secrets.token_hex(8).upper(), secrets.token_hex(19) + "-_")
        self.gateway_port, self.admin_port, self.website_port = free_ports(3)
        self.world.cleanup.callback(self.discard)
        if self.owns_world:
            self.timeout = None  # Benchmarks have such stores, and their commands may take long.

    @abc.abstractmethod
    def launch(self):
        """Starts the processes that do not run, and returns when the store serves."""

    @abc.abstractmethod
    def stop(self):
        """Sends SIGTERM and waits. Returns 0 if every process has ended properly."""

    @abc.abstractmethod
    def kill(self):
        """Sends SIGKILL to every process and waits, so nothing is flushed."""

    @abc.abstractmethod
    def missing(self):
        """The names of the processes that do not run."""

    @abc.abstractmethod
    def gateway_pids(self):
        """The processes that serve requests."""

    @abc.abstractmethod
    def log_paths(self):
        """The files that the processes log to."""

    @property
    def balanced(self):
        return self.balancer is not None

    @property
    def port(self):
        return self.balancer.port if self.balanced else self.gateway_port

    @property
    def log(self):
        return "".join(Path(path).read_text(errors="replace") for path in self.log_paths())

    def log_tail(self, lines=12):
        paths = [Path(path) for path in self.log_paths() if os.path.exists(path)]
        return "".join(line for path in paths for line in path.read_text(errors="replace").splitlines(True)[-lines:]) or "(no log)"

    def server_variables(self):
        return {"CAIRN_ROOT_ACCESS_KEY": self.access, "CAIRN_ROOT_SECRET_KEY": self.secret, **self.extra_env}

    def listen_options(self, host):
        """The addresses of one `cairn server`. It serves websites if it has a domain for them."""
        options = ["--s3-listen", f"{host}:{self.gateway_port}", "--admin-listen", f"{host}:{self.admin_port}"]
        if "--website-domain" in self.args and "--website-listen" not in self.args:
            options += ["--website-listen", f"{host}:{self.website_port}"]
        return options

    def start(self):
        self.launch()
        if self.balanced:
            self.balancer.start(self)
        return self

    def restart(self):
        """Returns the exit status of the stop."""
        status = self.stop()
        self.start()
        return status

    def alive(self):
        return not self.missing() and (not self.balanced or self.balancer.is_running())

    def memory_bytes(self):
        """The resident memory of the processes that serve requests."""
        statuses = (Path(f"/proc/{pid}/status").read_text(errors="replace") for pid in self.gateway_pids())
        return sum(int(re.search(r"VmRSS:\s+(\d+)", status)[1]) * 1024 for status in statuses)

    def discard(self):
        """Ends the processes before the world removes their files."""
        self.kill()

    def open(self):
        """The first start. If it fails, nothing is left behind."""
        try:
            return self.start()
        except BaseException:
            self.close()
            raise

    def close(self):
        if self.owns_world:
            self.world.close()
        else:
            self.discard()

    def __enter__(self):
        return self.open()

    def __exit__(self, *_):
        self.close()
