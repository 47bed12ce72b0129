"""The World of a case, which owns its files, processes and mounts, and the servers that a case starts by itself."""
import collections
import contextlib
import hashlib
import os
import re
import shutil
import signal
import struct
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.harness import scratch
from tests.harness.counter import Counter, NeedsPrivilege, Skip, choose, equal, true  # noqa: F401
from tests.harness.paths import binary
from tests.harness.process import kill_group
from tests.harness.store_client import StoreClient
from tests.harness.waiting import until

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
NOBODY = 65534
START_SECONDS = 60
# Runs a command in which every new descriptor is too high for select(), as in a gateway with many clients.
TAKE_LOW_DESCRIPTORS = [sys.executable, "-c", """import os, resource, sys
resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
for descriptor in range(3, 1024):
    os.dup2(0, descriptor)
os.execvp(sys.argv[1], sys.argv[1:])"""]


def has(text, words, what="text"):
    for word in [words] if isinstance(words, str) else words:
        if word not in text:
            raise AssertionError(f"{what}: no {word!r} in {text!r}")


def erase(disk):
    """A running server may create a file in a folder that has just been emptied."""
    true(os.path.isdir(disk), f"{disk} is not there to be deleted")
    until(f"{disk} is deleted", lambda: shutil.rmtree(disk, ignore_errors=True) or not os.path.exists(disk))


def listing(path):
    """Everything below path: name, kind, mode, size, digest of a file. What was written anywhere shows."""
    found = {}
    for folder, folders, files in os.walk(path):
        for name in folders:
            full = os.path.join(folder, name)
            found[os.path.relpath(full, path)] = ("folder", os.lstat(full).st_mode)
        for name in files:
            full = os.path.join(folder, name)
            with open(full, "rb") as f:
                digest = hashlib.sha256(f.read()).hexdigest()
            found[os.path.relpath(full, path)] = ("file", os.lstat(full).st_mode, os.lstat(full).st_size, digest)
    return found


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def superblock_edit(path, offset, value):
    """Changes bytes of DIR/disk, with a CRC that is right."""
    name = os.path.join(path, "disk")
    with open(name, "rb") as f:
        raw = bytearray(f.read())
    true(raw[:8] == b"CAIRNDSK" and crc32c(raw[:12] + bytes(4) + raw[16:]) == struct.unpack_from("<I", raw, 12)[0],
         "the superblock is not as documented")
    raw[offset:offset + len(value)] = value
    struct.pack_into("<I", raw, 12, 0)
    struct.pack_into("<I", raw, 12, crc32c(raw))
    with open(name, "wb") as f:
        f.write(raw)


class Up(StoreClient):
    """One run of a process. After wait(), it is a server that answers."""

    def __init__(self, world, process, out, err):
        self.world, self.process, self.out_path, self.err_path = world, process, out, err
        self.access = self.secret = None

    @property
    def out(self):
        with open(self.out_path) as f:
            return f.read()

    @property
    def log(self):
        with open(self.err_path, errors="replace") as f:
            return f.read()

    @property
    def console_url(self):
        return re.search(r"web console\s+(\S+)", self.out).group(1) + "/"

    def wait(self):
        until(lambda: f"the server is ready: {self.log[-2000:]}", lambda: "  access key" in self.out or self.process.poll() is not None,
              pause_seconds=0.02)
        if "  access key" not in self.out:
            raise AssertionError(f"the server ended with {self.process.returncode}: {self.log[-2000:]}")
        self.port = int(re.search(r"serves S3 on https?://\S*:(\d+)", self.out).group(1))
        self.admin_port = int(re.search(r"admin, health, metrics\s+https?://\S*:(\d+)", self.out).group(1))
        self.access = re.search(r"access key\s+(\S+)", self.out).group(1)
        secret = re.search(r"secret key\s+(\S+)", self.out)
        if secret:
            self.world.keys = (self.access, secret.group(1))
        self.secret = self.world.keys[1]
        return self

    def kill(self):
        """kill -9, also of what was wrapped around it or into it."""
        kill_group(self.process)

    def stop(self, number=signal.SIGTERM):
        if self.process.poll() is None:
            self.process.send_signal(number)
        return self.wait_for_end()

    def wait_for_end(self):
        try:
            return self.process.wait(60)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
            raise AssertionError(f"no end within 60 s of the signal: {self.log[-2000:]}") from None


class World:
    """Owns the files, processes and mounts of one case. Whatever else must end with the case goes into `cleanup`."""

    def __init__(self, below=None):
        """`below` is the parent of its folder, for a benchmark that measures a certain file system."""
        self.base = os.path.abspath(tempfile.mkdtemp(dir=below)) if below else scratch.make("cairn-server-test-")
        os.chmod(self.base, 0o755)
        self.folder, self.mounts = Path(self.base), []
        self.running, self.count, self.keys = [], 0, (None, None)
        self.cleanup, self.names = contextlib.ExitStack(), collections.Counter()
        self.form = None  # A case that depends on one form sets it, for the helpers that call any_store().

    def unique_name(self, name):
        self.names[name] += 1
        return name if self.names[name] == 1 else f"{name}-{self.names[name]}"

    def dir(self, name, make=True, mode=0o755):
        path = os.path.join(self.base, "data", name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        if make:
            os.makedirs(path, exist_ok=True)
            os.chmod(path, mode)
        return path

    def dirs(self, count, first=1, make=True):
        return [self.dir(f"d{i}", make) for i in range(first, first + count)]

    def mount(self, path, megabytes):
        path.mkdir(parents=True, exist_ok=True)
        if subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={megabytes}m,mode=700", "tmpfs", path], capture_output=True,
                          check=False).returncode != 0:
            raise NeedsPrivilege("this user may not mount a file system")
        self.mounts.append(path)

    def environment(self, env=None):
        plain = {k: v for k, v in os.environ.items() if not k.startswith(("CAIRN_", "AWS_", "MINIO_"))}
        home = os.path.join(self.base, "home")
        os.makedirs(home, exist_ok=True)
        return {**plain, "HOME": home, **(env or {})}

    def cairn(self, *args, env=None, wrap=(), timeout=300, program=None):
        return subprocess.run([*wrap, program or binary(), *args], env=self.environment(env), capture_output=True, text=True,
                              stdin=subprocess.DEVNULL, timeout=timeout, cwd=self.base)

    def spawn(self, dirs, *args, env=None, wrap=(), s3="127.0.0.1:0", admin="127.0.0.1:0"):
        return self.spawn_any(["server", "--s3-listen", s3, "--admin-listen", admin, *args, *dirs], wrap, env)

    def launch(self, command, out, err, env=None):
        if os.environ.get("CAIRN_TEST_HIGH_DESCRIPTORS"):
            command = [*TAKE_LOW_DESCRIPTORS, *command]
        return subprocess.Popen(command, env=self.environment(env), stdin=subprocess.DEVNULL, stdout=out, stderr=err,
                                start_new_session=True, cwd=self.base)

    def spawn_any(self, args, wrap=(), env=None):
        """Any command that goes on running."""
        self.count += 1
        out, err = (os.path.join(self.base, f"server-{self.count}.{x}") for x in ("out", "err"))
        with open(out, "wb") as o, open(err, "wb") as e:
            process = self.launch([*wrap, binary(), *args], o, e, env)
        up = Up(self, process, out, err)
        self.running.append(up)
        return up

    def up(self, dirs, *args, **more):
        return self.spawn(dirs, *args, **more).wait()

    def refused(self, dirs, words, *args, code=1, **more):
        """The start must fail, name what is wrong, and write nothing."""
        data = os.path.join(self.base, "data")
        before = listing(data)
        up = self.spawn(dirs, *args, **more)
        try:
            status = up.process.wait(START_SECONDS)
        except subprocess.TimeoutExpired:
            raise AssertionError(f"it started: {up.out}") from None
        equal(status, code, f"exit status; it said {up.log[-500:]!r}")
        message = [line for line in up.log.splitlines() if line.startswith("cairn server:")]
        equal(len(message), 1, f"lines for a person in {up.log!r}")
        has(message[0], words, "message")
        equal(up.out, "", "standard output")
        after = listing(data)
        equal({k: v for k, v in after.items() if before.get(k) != v}, {}, "written")
        equal({k: v for k, v in before.items() if k not in after}, {}, "removed")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        try:
            self.cleanup.close()
        finally:
            self.remove()

    def remove(self):
        for up in self.running:
            if up.process.poll() is None:
                up.process.kill()
                up.process.wait()
        for mount in reversed(self.mounts):
            subprocess.run(["umount", "--lazy", mount], check=True)
        for parent, folders, _ in os.walk(self.base):
            for path in (os.path.join(parent, name) for name in folders):
                if not os.path.islink(path):
                    with contextlib.suppress(OSError):  # It may be a mount that a case has made to fail.
                        os.chmod(path, 0o755)
        scratch.remove(self.base)


def as_nobody(world):
    """A command prefix that gives up root, so that permissions count; the world's folders become nobody's."""
    if os.geteuid() != 0:
        return []
    if shutil.which("setpriv") is None:
        raise Skip("root, and no setpriv to give it up")
    for folder, _, files in os.walk(world.base):
        os.chown(folder, NOBODY, NOBODY)
        for name in files:
            os.chown(os.path.join(folder, name), NOBODY, NOBODY)
    probe = subprocess.run(["setpriv", "--reuid", str(NOBODY), "--regid", str(NOBODY), "--clear-groups", binary(), "version"],
                           capture_output=True)
    if probe.returncode != 0:
        raise NeedsPrivilege("another user may not run the binary where it lies")
    return ["setpriv", "--reuid", str(NOBODY), "--regid", str(NOBODY), "--clear-groups"]


def open_files(pid):
    """Paths; the server opens and closes others meanwhile."""
    folder, files = f"/proc/{pid}/fd", set()
    for fd in os.listdir(folder):
        try:
            files.add(os.readlink(os.path.join(folder, fd)))
        except FileNotFoundError:
            pass
    return files


def run_cases(suite, cases, new_world=World):
    """Each case gets a world of its own. Names on the command line choose."""
    counter = Counter(suite)

    def in_a_world(case):
        with new_world() as world:
            case(world)
    for name in choose(cases, sys.argv[1:]):
        counter.case(name, in_a_world, cases[name])
    counter.finish()
