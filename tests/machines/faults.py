"""The faults of a machine. Each is a context manager that takes the cluster and the bad machine, and heals on exit."""
import contextlib
import dataclasses
import functools
import threading

from tests.harness.preload import slow_disk
from tests.harness.waiting import until
from tests.machines import background
from tests.machines.machine import insert, pull
from tests.machines.network import BLOATED_QUEUE, SHORT_QUEUE

FLAP_SECONDS = 3
REJECT = "reject with tcp reset"


@dataclasses.dataclass(frozen=True)
class Effect:
    """What the checks may assume while a fault lasts."""
    suspects: tuple                # the bad machine, and for a fault between two machines the other one
    cut_from: tuple = ()           # the machines with which the bad one cannot exchange any message
    must_be_named: bool = True     # whether the status has to name a suspect
    is_steady: bool = True         # what fails once keeps failing
    stops_heartbeats: bool = True  # whether the leader may hold a storage node offline

    def separates(self, one, other):
        return any({one, other} == {self.suspects[0], peer} for peer in self.cut_from)


@contextlib.contextmanager
def _between(begin, end, effect):
    begin()
    try:
        yield effect
    finally:
        end()


@contextlib.contextmanager
def _firewall(rules, effect):
    with contextlib.ExitStack() as undo:
        for machine, rule in rules:
            machine.network.add_rule(rule)
            undo.callback(machine.network.clear_rules)
        yield effect


def _from(source, target, rule):
    return target, f"ip saddr {source.network.address} {rule}"


def _both_ways(machine, peers, rule):
    return [_from(*link, rule) for peer in peers for link in ((machine, peer), (peer, machine))]


def _peer(cluster, machine, *positions):
    """Another machine, in the first of these positions that has one."""
    return next(peer for position in positions for peer in cluster.in_position(position) if peer is not machine)


def between(inside, outside, is_one_way=False):
    """Cuts two sets of machines apart, such as a zone from the others. One way, those inside receive nothing."""
    rules = [_from(far, near, "drop") for near in inside for far in outside]
    rules += [] if is_one_way else [_from(near, far, "drop") for near in inside for far in outside]
    return _firewall(rules, Effect(tuple(inside), tuple(outside)))


def cable(cluster, machine):
    return _between(machine.network.unplug, machine.network.plug, Effect((machine,), tuple(cluster.others(machine))))


def receives_nothing(cluster, machine):
    return _firewall([(machine, "drop")], Effect((machine,), tuple(cluster.others(machine))))


def cut_from_leader(cluster, machine, is_one_way=False):
    """The leader itself is cut from a follower."""
    peer = _peer(cluster, machine, "leader", "follower", "non-voter")
    rules = [_from(peer, machine, "drop")] if is_one_way else _both_ways(machine, [peer], "drop")
    return _firewall(rules, Effect((machine, peer), (peer,)))


def cut_from_follower(cluster, machine):
    peer = _peer(cluster, machine, "follower", "non-voter", "leader")
    return _firewall(_both_ways(machine, [peer], "drop"), Effect((machine, peer), (peer,)))


def hidden_from_one_gateway(cluster, machine):
    peer = _peer(cluster, machine, "follower", "non-voter", "leader")
    rule = _from(peer, machine, f"tcp dport {cluster.storage_port} drop")
    return _firewall([rule], Effect((machine, peer), stops_heartbeats=False))


def closed_port(cluster, machine, verdict="drop"):
    return _firewall([(machine, f"tcp dport {cluster.storage_port} {verdict}")], Effect((machine,), stops_heartbeats=False))


def all_ports_closed(cluster, _machine=None, verdict="drop"):
    rules = [(machine, f"tcp dport {cluster.storage_port} {verdict}") for machine in cluster.machines]
    return _firewall(rules, Effect(tuple(cluster.machines), stops_heartbeats=False))


def packet_loss(cluster, machine, percent):
    rules = _both_ways(machine, cluster.others(machine), f"numgen random mod 100 < {percent} drop")
    return _firewall(rules, Effect((machine,), must_be_named=False, is_steady=False))


def wrong_mtu(cluster, machine):
    """The switch port drops jumbo frames, so connections open and small messages pass."""
    return _firewall(_both_ways(machine, cluster.others(machine), "meta length > 1500 drop"), Effect((machine,), is_steady=False))


def slow_link(cluster, machine, mbit=10, queue=SHORT_QUEUE):
    """With two machines, there is no faster link for the status to compare it with."""
    effect = Effect((machine,), must_be_named=len(cluster.machines) > 2, is_steady=False)
    return _between(lambda: machine.network.limit_rate(mbit, queue), machine.network.clear_rate, effect)


@contextlib.contextmanager
def flapping(cluster, machine):
    healed = threading.Event()

    def flap():
        while not healed.is_set():
            with cable(cluster, machine):
                healed.wait(FLAP_SECONDS)
            healed.wait(FLAP_SECONDS)
    flapper = background.start(flap)
    try:
        yield Effect((machine,), is_steady=False)
    finally:
        healed.set()
        flapper.result()


def frozen(cluster, machine):
    return _between(machine.freeze, machine.thaw, Effect((machine,), tuple(cluster.others(machine))))


def killed(cluster, machine):
    return _between(machine.kill, machine.start, Effect((machine,), tuple(cluster.others(machine))))


def stopped(cluster, machine):
    return _between(machine.stop, machine.start, Effect((machine,), tuple(cluster.others(machine))))


@contextlib.contextmanager
def late_mounts(cluster, machine):
    machine.kill()
    shelves = {disk: pull(disk) for disk in machine.disks}
    machine.start()
    try:
        until(f"{machine} says that it waits", lambda: cluster.probe(machine) == 503)
        yield Effect((machine,), tuple(cluster.others(machine)))
        assert not any(path for disk in machine.disks for path in disk.iterdir()), f"{machine} has written below its mount points"
    finally:
        for disk, shelf in shelves.items():
            insert(disk, shelf)


@contextlib.contextmanager
def delayed_syncs(cluster, machine, delay_ms):
    """Of its first disk. The machine is restarted before, to load the delay, and after, to end the calls that hang."""
    switch, environment = machine.folder / "slow", machine.environment
    machine.kill()
    machine.environment = {**environment, **slow_disk(machine.folder, switch, syncs=True)}
    machine.start()
    try:
        until(f"{machine} is ready", lambda: cluster.probe(machine) == 200)
        switch.write_text(f"{delay_ms} {machine.disks[0]}")
        yield Effect((machine,), must_be_named=False, is_steady=False)
    finally:
        machine.kill()
        switch.unlink(missing_ok=True)
        machine.environment = environment
        machine.start()


FAULTS = {
    "cable": cable,
    "receives-nothing": receives_nothing,
    "cut-from-leader": cut_from_leader,
    "cut-one-way": functools.partial(cut_from_leader, is_one_way=True),
    "cut-from-follower": cut_from_follower,
    "hidden-node": hidden_from_one_gateway,
    "port-drop": closed_port,
    "port-reject": functools.partial(closed_port, verdict=REJECT),
    "all-ports": all_ports_closed,
    "flapping": flapping,
    "loss-1": functools.partial(packet_loss, percent=1),
    "loss-5": functools.partial(packet_loss, percent=5),
    "mtu": wrong_mtu,
    "slow": slow_link,
    "slow-bloated": functools.partial(slow_link, queue=BLOATED_QUEUE),
    "frozen": frozen,
    "kill": killed,
    "restart": stopped,
    "slow-disk": functools.partial(delayed_syncs, delay_ms=500),
    "hung-disk": functools.partial(delayed_syncs, delay_ms=3_600_000),
    "late-mounts": late_mounts,
}
SUPERVISED_FAULTS = ("late-mounts",)
