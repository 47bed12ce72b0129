"""Delays the packets between machines. Not every kernel has netem, so a process of ours carries them through TUN devices."""
import collections
import contextlib
import fcntl
import json
import multiprocessing
import os
import select
import socket
import struct
import subprocess
import time

from tests.chaos.packet_links import IFF_NO_PI, IFF_TUN, TUNSETIFF
from tests.machines.network import CLUSTER_MTU, CLUSTER_NETWORK

IFF_VNET_HDR, TUNSETOFFLOAD, CHECKSUMS_AND_SEGMENTS = 0x4000, 0x400454D0, 0x03  # packets of 64 KiB, so that carrying them costs little
DESTINATION = slice(26, 30)  # in the IPv4 header, behind the ten bytes that describe the offloads
PACKET_BYTES_MAX = 1 << 17


def _attach(network, destinations):
    name, tun = f"far{network.namespace}", os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(tun, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN | IFF_NO_PI | IFF_VNET_HDR))
    fcntl.ioctl(tun, TUNSETOFFLOAD, CHECKSUMS_AND_SEGMENTS)
    subprocess.run(["ip", "link", "set", name, "netns", network.namespace], check=True)
    subprocess.run([*network.prefix, "ip", "-batch", "-"], check=True, text=True, input=f"""
        link set {name} mtu {CLUSTER_MTU} txqueuelen 10000 up
        addr add {network.address}/32 dev {name}
        """ + "".join(f"route replace {far} dev {name} src {network.address} congctl cubic\n" for far in destinations))
    return tun


def _carry(tuns, delay_seconds):
    under_way = collections.deque()
    while True:
        wait_seconds = max(0, under_way[0][0] - time.monotonic()) if under_way else None
        for tun in select.select(tuns.values(), [], [], wait_seconds)[0]:
            with contextlib.suppress(BlockingIOError):
                while True:
                    under_way.append((time.monotonic() + delay_seconds, os.read(tun, PACKET_BYTES_MAX)))
        while under_way and under_way[0][0] <= time.monotonic():
            packet = under_way.popleft()[1]
            if packet[DESTINATION] in tuns:
                os.write(tuns[packet[DESTINATION]], packet)


def far_bytes(machines):
    """What has been carried so far."""
    links = (subprocess.check_output([*machine.network.prefix, "ip", "-json", "-stats", "link", "show", f"far{machine.network.namespace}"])
             for machine in machines)
    return sum(json.loads(link)[0]["stats64"]["tx"]["bytes"] for link in links)


@contextlib.contextmanager
def apart(machines, round_trip_ms, only_zones=False):
    """Takes the place of the cluster's switch for good, or with `only_zones` between different zones. No packet is lost.

    Of the faults in network.py, only the firewall rules apply to these packets.
    """
    def destinations(machine):
        return [other.network.address for other in machines if other.zone != machine.zone] if only_zones else [f"{CLUSTER_NETWORK}.0/24"]
    tuns = {socket.inet_aton(machine.network.address): _attach(machine.network, destinations(machine)) for machine in machines}
    carrier = multiprocessing.get_context("fork").Process(target=_carry, args=(tuns, round_trip_ms / 2000), daemon=True)
    carrier.start()
    try:
        yield
    finally:
        carrier.kill()
        carrier.join()
        for tun in tuns.values():
            os.close(tun)
