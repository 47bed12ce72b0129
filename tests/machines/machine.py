"""A machine: a network namespace, disks in memory, and named processes. It knows nothing about Cairn's roles."""
import contextlib
import itertools
import os
import shutil
import signal
import subprocess

from tests.harness import process
from tests.harness.waiting import PATIENCE_SECONDS
from tests.machines.network import Network

_shelf_numbers = itertools.count()


def mount_memory(path, options="mode=700"):
    path.mkdir(parents=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", options, "tmpfs", path], check=True)


def pull(disk):
    """Leaves the bare mount point, and returns where the disk is now."""
    shelf = disk.parents[1] / f"shelf{next(_shelf_numbers)}"
    shelf.mkdir()
    subprocess.run(["mount", "--move", disk, shelf], check=True)
    return shelf


def insert(disk, shelf=None):
    """Mounts the disk from that shelf, or an empty one."""
    subprocess.run(["mount", *(["--move", shelf] if shelf else ["-t", "tmpfs", "-o", "mode=700,size=4096m", "tmpfs"]), disk], check=True)


def _reap_group(group):
    """Returns the exit codes of the orphans in a process group. The test inherits them, as the first process of its PID namespace."""
    codes = []
    with contextlib.suppress(ChildProcessError):
        while True:
            codes.append(os.waitstatus_to_exitcode(os.waitpid(-group, 0)[1]))
    return codes


class Machine:
    """Methods that take names of processes act on all processes if there is none.

    Each named process leads a process group. Killing and freezing hit the whole group, as a fault of the machine would.
    """

    def __init__(self, number, folder, disks_mib, zone, program, environment):
        self.name, self.zone, self.program, self.environment = f"m{number}", zone, program, environment
        self.folder, self.logs = folder / self.name, folder / "logs"
        self.network = Network(number)
        self.disks = [self.folder / f"disk{index + 1}" for index in range(len(disks_mib))]
        for disk, mib in zip(self.disks, disks_mib, strict=True):
            mount_memory(disk, f"mode=700,size={mib}m")
        self.arguments = {}  # of the program, by the name of the process
        self.processes = {}
        self.is_frozen = False
        self.unreaped_exit_codes = []  # of children that had already ended when their parent was killed

    def __repr__(self):
        return self.name

    @property
    def is_running(self):
        return bool(self.processes) and not self.is_frozen

    def run(self, *words):
        return process.run([*self.network.prefix, self.program, *words], self.environment)

    def start(self, *names):
        for name in names or self.arguments:
            assert name not in self.processes, f"{name} is already running on {self}"
            with open(self.logs / f"{self}-{name}.log", "ab") as log:
                self.processes[name] = subprocess.Popen([*self.network.prefix, self.program, *self.arguments[name]], env=self.environment,
                                                        stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    def send(self, number, *names):
        for name in names or self.processes:
            self.processes[name].send_signal(number)

    def wait_for_exit(self, name, expected=0):
        code = self.processes[name].wait(PATIENCE_SECONDS)
        del self.processes[name]
        assert code == expected, f"{name} on {self} exited with {code}, not {expected}"

    def stop(self, *names):
        """One process after another, in the reverse of the order in which they start."""
        for name in names or reversed(self.arguments):
            self.send(signal.SIGTERM, name)
            self.wait_for_exit(name)

    def kill(self):
        self._send_to_groups(signal.SIGKILL)
        for name, child in list(self.processes.items()):
            self.wait_for_exit(name, -signal.SIGKILL)
            self.unreaped_exit_codes += [code for code in _reap_group(child.pid) if code != -signal.SIGKILL]

    def freeze(self):
        self.is_frozen = True
        self._send_to_groups(signal.SIGSTOP)
        for child in self.processes.values():
            process.freeze(child.pid)
            for pid in process.child_pids(child.pid):
                process.freeze(pid)

    def thaw(self):
        self._send_to_groups(signal.SIGCONT)
        self.is_frozen = False

    def _send_to_groups(self, number):
        for child in self.processes.values():
            with contextlib.suppress(ProcessLookupError):  # A process that has crashed is reported with its exit code instead.
                os.killpg(child.pid, number)

    def crashes(self):
        return [f"{name} on {self} exited with {child.returncode}" for name, child in self.processes.items() if child.poll() is not None]

    def fill_disks(self):
        """Leaves 4.5% free. That is within the reserve that takes no new shards, but still enough for a voter."""
        for disk in self.disks:
            usage = shutil.disk_usage(disk)
            with open(disk / "ballast", "wb") as file:
                os.posix_fallocate(file.fileno(), 0, usage.free - usage.total * 45 // 1000)

    def free_disks(self):
        for disk in self.disks:
            (disk / "ballast").unlink()

    def remove(self):
        for child in self.processes.values():
            process.kill_group(child)
        self.network.remove()
