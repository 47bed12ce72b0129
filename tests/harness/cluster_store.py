"""The store as machines of `cairn server --cluster`. Each has a loopback address of its own, which needs no privileges."""
from tests.harness.form import Form
from tests.harness.process import role_pids
from tests.harness.store import Store


class Machines(Store):
    """`names` are the machines' names in the cluster, and `running` has the latest process of each."""

    form = Form.CLUSTER

    def __init__(self, count=3, disks=2, args=(), **options):
        super().__init__("machine", args, **options)
        high, low = divmod(self.gateway_port, 256)  # No other test has this port, and so none has these addresses.
        self.addresses = [f"127.{high}.{low}.{number + 1}" for number in range(count)]
        self.names = [f"{address}-{self.gateway_port}" for address in self.addresses]
        self.hosts = [self.host, *self.addresses[1:]]  # Clients find the first machine where they find the other forms.
        self.disks_each, self.folders, self.running = disks, {}, {}
        for name in self.names:
            self.give_new_disks(name)

    @property
    def disks(self):
        return [folder for name in self.names for folder in self.folders[name]]

    @property
    def gateway_addresses(self):
        return [f"{host}:{self.gateway_port}" for host in self.hosts]

    @property
    def gateway_admins(self):
        return [f"{host}:{self.admin_port}" for host in self.hosts]

    @property
    def admin(self):
        return ",".join(self.gateway_admins)

    def metric_pages(self):
        return super().metric_pages() + [(admin, "/metrics/voter") for admin in self.gateway_admins]

    def give_new_disks(self, name):
        self.folders[name] = [self.world.dir(self.world.unique_name(f"{name}/d")) for _ in range(self.disks_each)]

    def start_machine(self, name):
        number, listed = self.names.index(name), ",".join(f"{address}:{self.gateway_port}" for address in self.addresses)
        words = ["server", "--cluster", listed, "--name", self.addresses[number], *self.listen_options(self.hosts[number])]
        self.running[name] = self.world.spawn_any([*words, *self.args, *self.folders[name]], env=self.server_variables())

    def launch(self):
        for name in self.missing():
            self.start_machine(name)
        for machine in self.running.values():
            machine.wait()
        self.run("status", "--wait", "2m")  # A machine serves before the others have joined.

    def listed(self):
        return {machine["name"]: machine for machine in self.ask("machine", "list")["machines"]}

    def stop(self):
        for machine in self.running.values():
            machine.process.terminate()
        return next(filter(None, [machine.wait_for_end() for machine in self.running.values()]), 0)

    def kill(self):
        for machine in self.running.values():
            if machine.process.returncode is None:
                machine.kill()

    def missing(self):
        return [name for name in self.names if name not in self.running or self.running[name].process.poll() is not None]

    def role_failures(self):
        """A supervisor starts a failed role again, so only its log shows the failure."""
        return [line for line in self.log.splitlines(True) if "event=role_failed" in line]

    def alive(self):
        return super().alive() and not self.role_failures()

    def log_tail(self, lines=12):
        return "".join(self.role_failures()) + super().log_tail(lines)

    def gateway_pids(self):
        return [role_pids(machine.process.pid)["gateway"] for machine in self.running.values()]

    def log_paths(self):
        return [machine.err_path for machine in self.running.values()]
