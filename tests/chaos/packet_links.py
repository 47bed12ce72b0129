"""Links between network namespaces: each process has one, with an address of its own, and this run is the router between them.

A harmed link is routed (`ip rule`) through a tun device, whose other end is packet_carrier.py; all others never leave the kernel.
So connecting to who is cut off times out, what was sent is sent again later and later, and one side may hold a connection that
the other has forgotten.

The router is in a namespace too, with mounts and processes of the run's own: others see nothing of it, several runs may go at once
with the same addresses, and the kernel takes all of it away with the run's first process, however that ends.
"""
import ctypes
import fcntl
import os
import shutil
import signal
import socket
import struct
import subprocess
import sys

from tests.chaos.links import Links
from tests.chaos.packet_carrier import carry

CLONE_NEWNS, CLONE_NEWPID, CLONE_NEWNET = 0x00020000, 0x20000000, 0x40000000
PR_SET_PDEATHSIG = 1
TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000
TUN, TABLE = "harmed", 100
ROUTER, ADDRESS = "10.71.0.1", "10.71.1.{}"


def enter():
    """From here on this run has networks, mounts and processes of its own, which end with it, however it ends. False: not here."""
    libc = ctypes.CDLL(None, use_errno=True)
    if shutil.which("ip") is None or not os.access("/dev/net/tun", os.R_OK | os.W_OK):
        return False
    if libc.unshare(CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWNET) != 0:
        return False
    inner = os.fork()
    if inner != 0:
        signal.signal(signal.SIGINT, signal.SIG_IGN)  # the terminal tells the inner one too
        sys.exit(os.waitstatus_to_exitcode(os.waitpid(inner, 0)[1]))
    libc.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
    for words in (["--make-rprivate", "/"], ["-t", "proc", "proc", "/proc"], ["-t", "tmpfs", "tmpfs", "/run"]):
        subprocess.run(["mount", *words], check=True)
    return True


def _ip(lines):
    if lines:
        subprocess.run(["ip", "-batch", "-"], input="\n".join(lines) + "\n", text=True, check=True)


class PacketLinks(Links):
    """After enter()."""

    def __init__(self):
        tun = os.open("/dev/net/tun", os.O_RDWR)
        fcntl.ioctl(tun, TUNSETIFF, struct.pack("16sH22x", TUN.encode(), IFF_TUN | IFF_NO_PI))
        super().__init__(carry, tun)
        os.close(tun)
        self.addresses, self.rules = {}, set()
        for path, value in (("ip_forward", 1), ("conf/all/rp_filter", 0), ("conf/default/rp_filter", 0)):
            with open(f"/proc/sys/net/ipv4/{path}", "w", encoding="ascii") as file:
                file.write(str(value))
        _ip(["link set lo up", f"addr add {ROUTER}/32 dev lo", f"link set {TUN} up", f"route add default dev {TUN} table {TABLE}"])

    def place(self, process):
        """Before the process starts: its namespace, and its addresses there."""
        name, address = process["name"], ADDRESS.format(len(self.addresses) + 1)
        self.addresses[name] = address
        _ip([f"netns add {name}", f"link add {name} type veth peer name eth0 netns {name}", f"link set {name} up",
             f"route add {address} dev {name}"])
        subprocess.run(["ip", "-netns", name, "-batch", "-"], check=True, text=True, input=f"""link set lo up
            link set eth0 up
            addr add {address}/32 dev eth0
            route add {ROUTER} dev eth0
            route add default via {ROUTER}
            """)
        for port in ("listen", "admin"):
            process[port] = f"{address}:{process[port].rpartition(':')[2]}"

    @staticmethod
    def inside(name):
        """The words before a process's own command."""
        return ["nsenter", f"--net=/run/netns/{name}", "--"]

    def changed(self):
        harms = self.harms()
        self.tell("harms", {tuple(socket.inet_aton(self.addresses[name]) for name in link): harm for link, harm in harms.items()})
        rules = {f"iif {source} to {self.addresses[target]} lookup {TABLE}" for source, target in harms}
        _ip([f"rule add {rule}" for rule in rules - self.rules] + [f"rule del {rule}" for rule in self.rules - rules])
        self.rules = rules
