"""Machines of the rig that boot systemd as PID 1, under systemd-nspawn.

Each has a fresh /etc and /var, and a layer over this machine's /usr with the files of Cairn's package. Its /etc/fstab is empty.
Instead, a test may bring whole systems in which it has installed the package.
"""
import contextlib
import os
import shutil
import signal
import subprocess
import uuid
from pathlib import Path

from tests.harness import process
from tests.harness.counter import NeedsPrivilege, equal
from tests.harness.paths import ROOT
from tests.harness.waiting import PATIENCE_SECONDS, until

CGROUPS = Path("/sys/fs/cgroup")
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin", "LANG": "C.UTF-8"}
SHELF = "/media"  # where a container finds its disks before it mounts them
PACKAGE_FILES = {"cairn-server.service": "usr/lib/systemd/system/cairn-server.service", "cairn.sysusers": "usr/lib/sysusers.d/cairn.conf",
                 "cairn-mounts": "usr/lib/systemd/system-generators/cairn-mounts"}
POWER_OFF = signal.SIGRTMIN + 4


def _run_privileged(what, *words):
    done = subprocess.run(words, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise NeedsPrivilege(f"{what}: {done.stderr.strip()}")


@contextlib.contextmanager
def _own_cgroup():
    """Yields a new cgroup below that of the test. The rig's mount namespace then shows only version 2, which has one tree to clean."""
    mounts = process.run(["findmnt", "--noheadings", "--list", "--types=cgroup2", "--output=TARGET"], ENVIRONMENT, status=None).split()
    if not mounts:
        raise NeedsPrivilege("systemd needs cgroups of version 2, and none are mounted")
    if str(CGROUPS) not in mounts:
        _run_privileged("the cgroups cannot be mounted", "mount", "--bind", mounts[0], CGROUPS)
    own = next(line[len("0::/"):] for line in Path("/proc/self/cgroup").read_text().splitlines() if line.startswith("0::/"))
    cgroup = CGROUPS / own / f"cairn-test-{uuid.uuid4().hex}"
    try:
        cgroup.mkdir()
    except OSError as error:
        raise NeedsPrivilege(f"systemd needs a cgroup of its own: {error}") from error
    try:
        yield cgroup
    finally:
        _remove_cgroup(cgroup)


def _remove_cgroup(cgroup):
    until(f"{cgroup} is empty", lambda: "populated 0" in (cgroup / "cgroup.events").read_text())
    for folder, _, _ in os.walk(cgroup, topdown=False):
        os.rmdir(folder)


class Container:
    def __init__(self, machine, cgroup, system=None):
        self.machine, self.cgroup, self.root = machine, cgroup / machine.name, system or machine.folder / "root"
        self.console = machine.logs / f"{machine}-console.log"
        self.nspawn = self.init_pid = None
        self.devices = []  # block devices that it may mount
        if system is None:
            self._make_system()
            self._install_cairn()
        self._configure()

    def __repr__(self):
        return self.machine.name

    def path(self, name):
        """The file on the system disk. The container's mounts do not hide it."""
        return self.root / name.lstrip("/")

    def _make_system(self):
        for folder in ("usr", "etc/systemd/system", "../upper", "../work"):
            self.path(folder).mkdir(parents=True)
        layers = f"lowerdir=/usr,upperdir={self.machine.folder}/upper,workdir={self.machine.folder}/work"
        _run_privileged("no layer can be put over /usr", "mount", "-t", "overlay", "-o", layers, "layer", self.path("usr"))
        for link in Path("/").iterdir():
            if link.is_symlink() and os.readlink(link).startswith("usr/"):
                self.path(link.name).symlink_to(os.readlink(link))
        shutil.copytree("/etc/alternatives", self.path("etc/alternatives"), symlinks=True)  # awk is one of them
        shutil.copy("/etc/os-release", self.path("etc"))

    def _configure(self):
        self.path("var/log/journal").mkdir(parents=True, exist_ok=True)
        shutil.copy("/etc/hosts", self.path("etc"))
        # Without an id, systemd would take this for a first boot, and enable every service that /usr has.
        for name, text in (("machine-id", f"{uuid.uuid4().hex}\n"), ("hostname", f"{self}\n"), ("fstab", "")):
            self.path(f"etc/{name}").write_text(text)
        for unit in ("console-getty.service", "systemd-logind.service"):
            self.path(f"etc/systemd/system/{unit}").symlink_to("/dev/null")

    def _install_cairn(self):
        self.path("usr/bin/cairn").unlink(missing_ok=True)
        shutil.copy(self.machine.program, self.path("usr/bin/cairn"))
        for source, target in PACKAGE_FILES.items():
            shutil.copy(ROOT / "deploy/systemd" / source, self.path(target))
        self.path("etc/cairn").mkdir()

    def _nspawn_words(self, *words):
        disks = [f"--bind={disk}:{SHELF}/{disk.name}" for disk in self.machine.disks]
        disks += [f"--bind={device}" for device in self.devices]
        return ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', self.cgroup, "systemd-nspawn", "--quiet", "--register=no",
                "--keep-unit", "--settings=no", "--link-journal=no", "--resolv-conf=off", "--timezone=off", "--console=pipe",
                f"--machine={self}", f"--directory={self.root}", f"--network-namespace-path=/run/netns/{self.machine.network.namespace}",
                "--capability=CAP_IPC_LOCK", *disks, *words]  # Without that capability, systemd-nspawn forbids mlock() to everybody.

    def probe(self):
        """Runs nothing of Cairn's, so a failure is the environment's."""
        self.cgroup.mkdir()
        _run_privileged("systemd-nspawn starts no container", *self._nspawn_words("true"))
        _remove_cgroup(self.cgroup)

    def power_on(self):
        self.cgroup.mkdir()
        with self.console.open("ab") as log:
            self.nspawn = subprocess.Popen(self._nspawn_words("--boot", "systemd.unit=multi-user.target"), env=ENVIRONMENT,
                                           stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    def await_boot(self):
        def has_booted():
            assert self.nspawn.poll() is None, f"{self} ended while it booted: {self.console.read_text()[-1500:]}"
            for pid in process.child_pids(self.nspawn.pid):
                with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                    if Path(f"/proc/{pid}/comm").read_text() == "systemd\n":
                        self.init_pid = pid
            return self.init_pid and self.run("systemctl is-system-running", status=None).strip() in ("running", "degraded")
        until(lambda: f"{self} has booted: {self.console.read_text()[-1500:]}", has_booted, pause_seconds=1)

    def run(self, script, status=0):
        """As root in the container. Returns the standard output."""
        return process.run(["nsenter", f"--target={self.init_pid}", "--all", "sh", "-ec", script], ENVIRONMENT, status=status)

    def power_off(self):
        os.kill(self.init_pid, POWER_OFF)

    def await_off(self):
        equal(self.nspawn.wait(2 * PATIENCE_SECONDS), 0, f"the exit status of systemd-nspawn for {self}")
        self.nspawn = self.init_pid = None
        _remove_cgroup(self.cgroup)

    def journal(self, *options):
        """Also while the container is off."""
        return process.run(["journalctl", f"--directory={self.path('var/log/journal')}", "--no-pager", *options], ENVIRONMENT, status=None)

    def remove(self):
        if self.nspawn and self.nspawn.poll() is None:
            for pid in process.child_pids(self.nspawn.pid):
                os.kill(pid, signal.SIGKILL)
            process.kill_group(self.nspawn)
        (self.machine.logs / f"{self}-journal.log").write_text(self.journal())


@contextlib.contextmanager
def containers_on(rig, systems=None):
    """Yields a container for each machine, powered off. `systems` are their root folders."""
    process.need("systemd-nspawn")
    with _own_cgroup() as cgroup, contextlib.ExitStack() as removals:
        systems = systems or [None] * len(rig.machines)
        containers = [Container(machine, cgroup, system) for machine, system in zip(rig.machines, systems, strict=False)]
        containers[0].probe()
        for container in containers:
            removals.callback(container.remove)
        yield containers
