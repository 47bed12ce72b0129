"""A real file system on a loop device, which can shut down as it does after I/O errors."""
import contextlib
import fcntl
import os
import struct
import subprocess
from pathlib import Path

from tests.harness import process
from tests.harness.counter import NeedsPrivilege
from tests.harness.waiting import until

EXT4, XFS = "ext4", "xfs"
SHUTDOWN, WITHOUT_FLUSH = 0x8004587D, 2  # the same ioctl for both


def shut_down(path):
    descriptor = os.open(path, os.O_RDONLY)
    fcntl.ioctl(descriptor, SHUTDOWN, struct.pack("I", WITHOUT_FLUSH))
    os.close(descriptor)


def make_image(image, file_system):
    process.need(f"mkfs.{file_system}")
    with image.open("wb") as file:
        file.truncate(5 << 30)
    subprocess.run([f"mkfs.{file_system}", "-q", image], check=True, capture_output=True)


@contextlib.contextmanager
def loop_devices(images, file_system):
    """Yields a device with a new file system for each image. None is mounted."""
    with contextlib.ExitStack() as detachments:
        devices = []
        for image in images:
            make_image(image, file_system)
            done = subprocess.run(["losetup", "--find", "--show", image], capture_output=True, text=True, check=False)
            if done.returncode != 0:
                raise NeedsPrivilege(f"there is no loop device: {done.stderr}")
            devices.append(done.stdout.strip())
            detachments.callback(subprocess.run, ["losetup", "--detach", devices[-1]], check=False)
        yield devices


class LoopDisk:
    """It is mounted at `path`, in place of what was mounted there."""

    def __init__(self, path, file_system):
        self.path, self.file_system, self.image = path, file_system, path.with_suffix(".image")
        make_image(self.image, file_system)
        subprocess.run(["umount", path], check=True)
        if subprocess.run(["mount", "-o", "loop", self.image, path], check=False).returncode != 0:
            raise NeedsPrivilege(f"{file_system} cannot be mounted on a loop device")

    def mount(self, path=None):
        subprocess.run(["mount", "-o", "loop", self.image, path or self.path], check=True)

    def shut_down(self):
        shut_down(self.path)

    def open_files(self):
        names = []
        for link in Path("/proc").glob("[0-9]*/fd/*"):
            with contextlib.suppress(OSError):
                names.append(os.readlink(link))
        return [name for name in names if name.startswith(str(self.path))]

    def _when_free(self, script):
        until(lambda: f"{self.path} can be unmounted; open are {self.open_files()}",
              lambda: subprocess.run(["sh", "-c", script, self.path, self.image], capture_output=True, check=False).returncode == 0,
              pause_seconds=0.5)

    def unmount_when_free(self):
        self._when_free('umount "$0"')

    def mount_again_when_free(self):
        self._when_free('umount "$0" && mount -o loop "$1" "$0"')

    def repair(self):
        """XFS replays its log only by a mount. Both steps fail while any process still has the old mount."""
        assert self.file_system == XFS
        aside = self.path.with_suffix(".aside")
        aside.mkdir(exist_ok=True)
        self.mount(aside)
        subprocess.run(["umount", aside], check=True)
        subprocess.run(["xfs_repair", self.image], check=True, capture_output=True)
