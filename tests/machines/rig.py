"""The machines of a layout, with nothing running on them yet. One rig can exist in a process at a time."""
import os
import shutil
import subprocess
from pathlib import Path

from tests.harness import scratch
from tests.harness.paths import ROOT
from tests.machines import network
from tests.machines.machine import Machine, mount_memory

PROGRAM = os.path.abspath(os.environ.get("CAIRN_BINARY", ROOT / "build" / "release" / "cairn"))
ACCESS_KEY, SECRET_KEY = "MACHINESTESTROOT", "machines-test-secret-0123456789"
FOLDER = Path("/run/rig")  # network.isolate() mounts a private /run


class Rig:
    """A context manager. All files are in memory; the logs are copied out after a failure or on request."""

    def __init__(self, layout, program=PROGRAM, keep_logs=False):
        network.isolate()
        self.layout, self.program, self.logs = layout, program, FOLDER / "logs"
        self.keep_logs = keep_logs or bool(os.environ.get("CAIRN_TEST_KEEP"))
        self.environment = {name: value for name, value in os.environ.items() if name == "PATH" or name.endswith("SAN_OPTIONS")}
        self.environment.update(HOME=str(FOLDER), CAIRN_ROOT_ACCESS_KEY=ACCESS_KEY, CAIRN_ROOT_SECRET_KEY=SECRET_KEY)
        self.machines = []
        mount_memory(FOLDER)
        self.logs.mkdir()
        for disks_mib, zone in zip(layout.disks_mib, layout.zones, strict=True):
            self.add_machine(disks_mib, zone)

    def add_machine(self, disks_mib, zone=""):
        self.machines.append(Machine(len(self.machines) + 1, FOLDER, disks_mib, zone, self.program, self.environment))
        return self.machines[-1]

    def __enter__(self):
        return self

    def __exit__(self, _kind, error, _traceback):
        crashes = [crash for machine in self.machines for crash in machine.crashes()]
        for machine in self.machines:
            machine.remove()
        if self.keep_logs or crashes or (error and not isinstance(error, KeyboardInterrupt)):
            print("kept the logs in", shutil.copytree(self.logs, scratch.make("cairn-machines-"), dirs_exist_ok=True), flush=True)
        subprocess.run(["umount", "--lazy", FOLDER], check=True)
        FOLDER.rmdir()
        assert not crashes, "; ".join(crashes)
