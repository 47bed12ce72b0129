"""Two switches, one for the cluster and one for clients, and the network namespaces that are plugged into them.

The test itself runs in private network, mount and PID namespaces. There is no route out of them, and the kernel removes every
process, mount and interface when the test ends, even by SIGKILL.
"""
import functools
import json
import signal
import subprocess
import sys

from tests.chaos import packet_links
from tests.harness.counter import NeedsPrivilege
from tests.harness.process import need

CLUSTER_NETWORK, CLIENT_NETWORK = "10.72.0", "10.72.1"
CLUSTER_MTU = 9000
SHORT_QUEUE, BLOATED_QUEUE = "latency 50ms", "limit 30mb"


def _run(*words, text=None):
    return subprocess.run(words, input=text, text=True, stdout=subprocess.PIPE, check=True).stdout


@functools.cache
def isolate():
    """Enters the private namespaces and creates the switches. It forks, so call it before starting a thread."""
    for program in ("ip", "tc", "nft", "nsenter"):
        need(program)
    sys.stdout.flush()
    seconds_left = signal.alarm(0)  # the case's time-out has to move to the child, which runs the case
    has_entered = packet_links.enter()
    signal.alarm(seconds_left)
    if not has_entered:
        raise NeedsPrivilege("network namespaces need root and /dev/net/tun")
    try:
        _run("ip", "-batch", "-", text=f"""link set lo up
            link add cluster up type bridge
            link add clients address 02:00:00:00:00:01 up type bridge
            addr add {CLIENT_NETWORK}.254/24 dev clients
            """)
        _run("nft", "--check", "add table ip probe")
        _run("tc", "-batch", "-", text="qdisc add dev lo root tbf rate 1mbit burst 128k limit 1mb\nqdisc del dev lo root\n")
    except subprocess.CalledProcessError as error:
        raise NeedsPrivilege("this kernel lacks bridges, nftables or the tbf queue") from error


class Network:
    """One machine's namespace. Faults affect only eth0, the cluster's link, so clients and the operator can always reach eth1."""

    def __init__(self, number):
        self.namespace, self.port, self.client_port = f"m{number}", f"cluster{number}", f"clients{number}"
        self.address, self.client_address = f"{CLUSTER_NETWORK}.{number}", f"{CLIENT_NETWORK}.{number}"
        self.prefix = packet_links.PacketLinks.inside(self.namespace)
        _run("ip", "-batch", "-", text=f"""netns add {self.namespace}
            link add {self.port} mtu {CLUSTER_MTU} type veth peer name eth0 mtu {CLUSTER_MTU} netns {self.namespace}
            link add {self.client_port} type veth peer name eth1 netns {self.namespace}
            link set {self.port} master cluster up
            link set {self.client_port} master clients up
            link set {self.client_port} type bridge_slave isolated on
            neigh flush dev clients
            """)  # Isolated ports keep the machines from reaching each other over the clients' switch.
        _run(*self.prefix, "ip", "-batch", "-", text=f"""addr add {self.address}/24 dev eth0
            addr add {self.client_address}/24 dev eth1
            link set lo up
            link set eth0 up
            link set eth1 up
            route replace {CLUSTER_NETWORK}.0/24 dev eth0 congctl cubic
            """)  # Most systems use CUBIC, which fills queues. A host with BBR would hide that.

    def unplug(self):
        """The interface stays up, so the machine notices only that nothing answers."""
        _run("ip", "link", "set", self.port, "nomaster")

    def plug(self):
        _run("ip", "link", "set", self.port, "master", "cluster")

    def add_rule(self, rule):
        """An nftables rule for incoming packets. Dropping outgoing ones would give their sender an error."""
        _run(*self.prefix, "nft", "-f", "-", text=f"""add table ip faults
            add chain ip faults incoming {{ type filter hook input priority 0; }}
            add rule ip faults incoming iifname != {{ eth1, lo }} {rule}
            """)

    def clear_rules(self):
        _run(*self.prefix, "nft", "flush", "ruleset")

    def limit_rate(self, mbit, queue):
        self._set_queues("add", f"tbf rate {mbit}mbit burst 128k {queue}")

    def clear_rate(self):
        self._set_queues("del", "")

    def _set_queues(self, action, settings):
        for prefix, device in ((self.prefix, "eth0"), ([], self.port)):
            _run(*prefix, "tc", "qdisc", action, "dev", device, "root", *settings.split())

    def received_bytes(self):
        return json.loads(_run("ip", "-json", "-stats", "link", "show", self.port))[0]["stats64"]["tx"]["bytes"]

    def remove(self):
        _run("ip", "-batch", "-", text=f"link del {self.port}\nlink del {self.client_port}\nnetns del {self.namespace}\n")
