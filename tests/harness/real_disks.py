"""ext4 file systems on loop devices: disks that can really fail and really be full. For root, where the machine allows mounts."""
import fcntl
import os
import struct
import subprocess
import tempfile

from tests.harness.process import need

MEGABYTES = 400
EXT4_IOC_SHUTDOWN = 0x8004587D
WITHOUT_FLUSH = 2


class RealDisk:
    """Mounted at `path`, which is made; the image lies beside it."""

    def __init__(self, path: str) -> None:
        self.path, self.image = path, path + ".img"
        os.makedirs(path, exist_ok=True)
        self.mount_new()

    def mount_new(self) -> None:
        """An empty disk in the place of whatever was there."""
        self.unmount()
        if os.path.exists(self.image):
            os.unlink(self.image)  # a file system that is still in use keeps it
        with open(self.image, "wb") as file:
            file.truncate(MEGABYTES << 20)
        subprocess.run(["mkfs.ext4", "-q", "-F", "-m", "0", self.image], check=True, capture_output=True)
        subprocess.run(["mount", "-o", "loop", self.image, self.path], check=True, capture_output=True)

    def unmount(self) -> None:
        if os.path.ismount(self.path):
            subprocess.run(["umount", "--lazy", self.path], check=True)

    def fail(self) -> None:
        """From now on every call answers EIO; what was not on the disk is lost."""
        folder = os.open(self.path, os.O_RDONLY)
        try:
            fcntl.ioctl(folder, EXT4_IOC_SHUTDOWN, struct.pack("I", WITHOUT_FLUSH))
        finally:
            os.close(folder)

    def fill(self) -> str:
        """Another program takes all that is free; returns its file."""
        path = os.path.join(self.path, "of-others")
        with open(path, "wb", buffering=0) as file:
            try:
                while file.write(bytes(1 << 20)) > 0:
                    pass
            except OSError:
                pass
        return path


def offered() -> bool:
    """Whether this machine lets us have them."""
    if os.geteuid() != 0:
        return False
    need("mkfs.ext4")
    with tempfile.TemporaryDirectory() as folder:
        try:
            disk = RealDisk(os.path.join(folder, "disk"))
            disk.unmount()
        except (OSError, subprocess.CalledProcessError):
            return False
    return True
