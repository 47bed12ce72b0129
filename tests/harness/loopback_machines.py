"""Machines of `cairn server --cluster` on loopback addresses of their own, for tests that need no network between them."""
import json

from tests.harness.ports import free_port
from tests.harness.server_world import S3, equal

KEYS = ("machines", "a-long-secret-for-loopback-machines")
ENVIRONMENT = {f"CAIRN_{root}{name}_KEY": key for root in ("", "ROOT_") for name, key in zip(("ACCESS", "SECRET"), KEYS, strict=True)}


class LoopbackMachines:
    """They end with the world. Each has two disks."""

    def __init__(self, world, count, *options):
        high, low = divmod(free_port(), 256)  # no other test has this number, and so none has these addresses
        self.world, self.options = world, options
        self.names = [f"127.{high}.{low}.{number + 1}" for number in range(count)]
        self.admins = [f"{name}:9001" for name in self.names]
        self.running = {}
        for name in self.names:
            self.start(name)
        for machine in self.running.values():
            machine.wait()

    def start(self, name, disks="d"):
        folders = [self.world.dir(f"{name}/{disks}{number}") for number in (1, 2)]
        self.running[name] = self.world.spawn_any(["server", "--cluster", ",".join(self.names), "--name", name, *self.options, *folders],
                                                  env=ENVIRONMENT)

    def s3(self):
        return S3(self.names[0], 9000, *KEYS)

    def cairn(self, *arguments):
        done = self.world.cairn(*arguments, "--json", "--admin", ",".join(self.admins), env=ENVIRONMENT)
        equal(done.returncode, 0, done.stderr)
        return json.loads(done.stdout)

    def listed(self):
        return {machine["name"]: machine for machine in self.cairn("machine", "list")["machines"]}
