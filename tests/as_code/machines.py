"""Machines for `cairn apply` to set up: each a real sshd in a mount namespace of its own, whose /etc, /usr and /var are layers over this
machine's. So the real package is installed by the real apt, with its user and its files, and nothing of it reaches this machine.

One stand-in: systemctl, which runs the installed unit's ExecStart as its User and waits for READY=1; without the unit's sandbox.
The caller is root, and alone in namespaces of network, mounts and processes (`isolate`): every address is its own, and all ends with it.
"""
import os
import signal
import socket
import subprocess
import sys

from tests.harness import scratch
from tests.harness.counter import NeedsPrivilege, Skip
from tests.harness.waiting import until

SYSTEMCTL = """#!/usr/bin/python3
# A stand-in: systemctl daemon-reload | enable --now UNIT | disable --now UNIT
import os, signal, socket, subprocess, sys, time
if sys.argv[1] == "daemon-reload":
    sys.exit()
verb, now, unit = sys.argv[1:]
keys = dict(line.strip().split("=", 1) for line in open(f"/usr/lib/systemd/system/{unit}.service") if "=" in line)
pid_file = f"/run/{unit}.pid"

def running():
    try:
        pid = int(open(pid_file).read())
        return pid if open(f"/proc/{pid}/stat").read().rpartition(")")[2].split()[0] not in "ZX" else 0
    except (OSError, ValueError):
        return 0

if verb == "disable" and running():
    os.kill(running(), signal.SIGTERM)
    while running():
        time.sleep(0.05)
if verb == "enable" and not running():
    sock, name = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM), f"/run/notify-{os.getpid()}"
    sock.bind(name)
    os.chmod(name, 0o666)
    sock.settimeout(0.2)
    log = open(f"/var/log/{unit}.log", "ab")
    child = subprocess.Popen(keys["ExecStart"].split(), user=keys["User"], group=keys["Group"], extra_groups=[],
                             env={"NOTIFY_SOCKET": name},
                             stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
    with open(pid_file, "w") as file:
        file.write(str(child.pid))
    while child.poll() is None:
        try:
            if b"READY=1" in sock.recv(4096):
                sys.exit()
        except TimeoutError:
            pass
    sys.exit(open(log.name).read()[-1500:])
"""

BOOT = """
set -eu
for folder in etc usr var; do
    mkdir -p "$LAYERS/$folder" "$LAYERS/$folder.work"
    mount -t overlay layer -o "lowerdir=/$folder,upperdir=$LAYERS/$folder,workdir=$LAYERS/$folder.work" /$folder
done
mount -t tmpfs -o mode=755 run /run
mount --bind "$OWN/srv" /srv
mkdir /run/sshd
install -m 755 "$OWN/systemctl" /usr/local/bin/systemctl
id sshd >/dev/null 2>&1 || useradd --system sshd
useradd --password '*' --home-dir / operator1
echo 'operator1 ALL=(ALL) NOPASSWD: ALL' >>/etc/sudoers
sed -i 's|^root:.*|root:*:0:0::/run:/bin/sh|' /etc/passwd
sed -i 's|^root:[^:]*|root:*|' /etc/shadow
install -m 644 "$KEYS/user.pub" /etc/authorized_keys
exec "$@" -D -e -f /dev/null -h "$KEYS/host" -o "ListenAddress=$ADDRESS" -o AuthorizedKeysFile=/etc/authorized_keys -o PidFile=none
"""

UNSHARE = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]


def need_namespaces() -> None:
    if os.geteuid() != 0 or subprocess.run([*UNSHARE, "true"], capture_output=True, check=False).returncode != 0:
        raise NeedsPrivilege("machines are namespaces, which only root can make, and not everywhere")


def isolate() -> None:
    """Runs this program again in namespaces of its own; returns there."""
    if os.environ.get("CAIRN_TEST_ISOLATED"):
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        return
    signal.alarm(0)  # the case's time-out would survive the exec, and end the whole suite
    os.execvpe(UNSHARE[0], [*UNSHARE, sys.executable, *sys.argv], dict(os.environ, CAIRN_TEST_ISOLATED="1"))


class Machines:
    def __init__(self, base: str, sshd: str):
        self.base, self.sshd = base, sshd
        self.processes: dict[str, subprocess.Popen] = {}
        os.chmod(base, 0o755)
        os.mkdir(f"{base}/layers")
        subprocess.run(["mount", "-t", "tmpfs", "layers", f"{base}/layers"], check=True)
        for key in ("host", "user"):
            subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", f"{base}/{key}"], check=True)
        with open(f"{base}/host.pub", encoding="ascii") as public, open(f"{base}/known_hosts", "w", encoding="ascii") as known:
            known.write("* " + public.read())
        with open(f"{base}/ssh_config", "w", encoding="utf-8") as config:
            config.write(f"IdentityFile {base}/user\nIdentitiesOnly yes\nUserKnownHostsFile {base}/known_hosts\nUpdateHostKeys no\n"
                         "KexAlgorithms curve25519-sha256\n")
        subprocess.run(["mount", "--bind", f"{base}/ssh_config", "/etc/ssh/ssh_config"], check=True)

    def boot(self, name: str, address: str, disks: list[str], wrap: tuple[str, ...] = ()) -> None:
        own = f"{self.base}/{name}"
        for disk in ["", *disks]:
            os.makedirs(f"{own}/srv/cairn/{disk}")
        with open(f"{own}/systemctl", "w", encoding="utf-8") as file:
            file.write(SYSTEMCTL)
        subprocess.run(["ip", "address", "add", address, "dev", "lo"], check=True)
        env = dict(os.environ, OWN=own, LAYERS=f"{self.base}/layers/{name}", KEYS=self.base, ADDRESS=address)
        with open(f"{own}/sshd.log", "wb") as log:
            process = subprocess.Popen(["unshare", "--mount", "sh", "-c", BOOT, "boot", *wrap, self.sshd], env=env, stdout=log, stderr=log)
        self.processes[name] = process

        def listens() -> bool:
            with socket.socket() as sock:
                return sock.connect_ex((address, 22)) == 0

        until(f"sshd of {name} listens", lambda: process.poll() is not None or listens())
        if process.poll() is not None:
            with open(f"{own}/sshd.log", encoding="utf-8") as file:
                said = file.read()
            raise (NeedsPrivilege if "mount: " in said else Skip)(f"no machine can be made here: {said[-300:]}")

    def run(self, name: str, command: str) -> str:
        """As root there, past ssh."""
        enter = ["nsenter", "--mount", f"--target={self.processes[name].pid}", "/bin/sh", "-ec", command]
        return subprocess.run(enter, env={"PATH": "/usr/local/bin:/usr/sbin:/usr/bin"}, stdout=subprocess.PIPE, text=True,
                              check=True).stdout

    def remove(self) -> None:
        subprocess.run(["umount", "--lazy", f"{self.base}/layers"], check=False)
        scratch.remove(self.base)
