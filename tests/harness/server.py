"""The store as a single `cairn server`."""
import os
import signal
import subprocess

from tests.harness.form import Form
from tests.harness.paths import binary
from tests.harness.process import kill_group
from tests.harness.store import Store
from tests.harness.store_client import ServerFailed
from tests.harness.waiting import NotReached, until

START_SECONDS = 60
STOP_SECONDS = 60


class Server(Store):
    """`disks` is a number of directories, or a list of paths. `wrap` is a command that runs the server, such as strace."""

    form = Form.SERVER

    def __init__(self, disks=6, args=(), wrap=(), name="server", **options):
        super().__init__(name, args, **options)
        if isinstance(disks, int):
            disks = self.default_disks(disks)
        self.disks = [os.path.abspath(disk) for disk in disks]
        for disk in self.disks:
            os.makedirs(disk, exist_ok=True)
        self.wrap, self.process, self.start_seconds = list(wrap), None, START_SECONDS
        self.log_path, self.log_start = os.path.join(self.base, f"{self.name}.log"), 0

    def default_disks(self, count):
        if self.owns_world:
            return [os.path.join(self.base, f"disk{number}") for number in range(1, count + 1)]
        if self.name == "server":  # This is the world's first, so a case can start it again with world.up(world.dirs(count)).
            return self.world.dirs(count)
        return [self.world.dir(f"{self.name}/d{number}") for number in range(1, count + 1)]

    @property
    def log(self):
        """What it has written since its last start."""
        with open(self.log_path, "rb") as file:
            file.seek(self.log_start)
            return file.read().decode(errors="replace")

    def log_paths(self):
        return [self.log_path]

    def command(self):
        return [*self.wrap, binary(), "server", *self.listen_options(self.host), *self.args, *self.disks]

    def attempt(self, *words, env=None, **options):
        """Commands share the server's variables, because a server with a shifted clock refuses requests that are signed by another."""
        return super().attempt(*words, env={**self.extra_env, **(env or {})}, **options)

    def spawn(self):
        self.world.keys = self.keys  # A case may later start these directories with world.up().
        with open(self.log_path, "ab") as log:
            self.log_start = log.tell()
            self.process = self.world.launch(self.command(), log, log, self.server_variables())

    def launch(self):
        self.spawn()
        try:
            until("the server is ready or has ended", lambda: self.missing() or self.is_ready(), self.start_seconds, 0.05)
        except NotReached:
            raise ServerFailed(f"the server was not ready after {self.start_seconds} s:\n{self.log_tail()}") from None
        if self.process.returncode is not None:
            raise ServerFailed(f"the server ended with status {self.process.returncode}: {self.log_tail(1)}{self.log_tail()}")

    def is_ready(self):
        try:
            return self.http("/readyz", timeout=5)[0] == 200
        except OSError:
            return False

    def kill(self):
        if self.process is not None and self.process.returncode is None:
            kill_group(self.process)

    def send_signal(self, number):
        if not self.wrap:
            self.process.send_signal(number)
            return
        children = subprocess.run(["pgrep", "-P", str(self.process.pid)], capture_output=True, text=True, check=False).stdout
        for pid in children.split():  # The wrapper's only child is the server.
            os.kill(int(pid), number)

    def stop(self, number=signal.SIGTERM):
        if self.process is None:
            return 0
        if not self.missing():
            self.send_signal(number)
        try:
            return self.process.wait(STOP_SECONDS)
        except subprocess.TimeoutExpired:
            self.kill()
            raise ServerFailed(f"the server did not end within {STOP_SECONDS} s of the signal:\n{self.log_tail()}") from None

    def restart(self):
        self.disks.reverse()  # Their order must not matter.
        return super().restart()

    def missing(self):
        return [] if self.process is not None and self.process.poll() is None else [self.name]

    def gateway_pids(self):
        return [self.process.pid]
