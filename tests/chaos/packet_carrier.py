"""The far end of a tun device, to which the packets of harmed links are routed: drops them, holds them back, resets connections.

What it writes to the device is routed on as if it had never been harmed.
"""
import asyncio
import os
import socket
import struct

from tests.chaos.links import DELAY, DELAY_S, RESET, STALL

FIN, SYN, RST, ACK = 1, 2, 4, 16


def _sum(data):
    """The Internet checksum."""
    total = sum(struct.unpack(f"!{len(data) // 2}H", data))
    while total >> 16:
        total = (total & 0xFFFF) + (total >> 16)
    return ~total & 0xFFFF


def _reset_packet(source, target, ports, sequence, acknowledged):
    """source, target: 4 bytes each."""
    tcp = struct.pack("!HHIIBBHHH", *ports, sequence, acknowledged, 5 << 4, RST | ACK, 0, 0, 0)
    check = _sum(source + target + struct.pack("!HH", socket.IPPROTO_TCP, len(tcp)) + tcp)
    tcp = tcp[:16] + struct.pack("!H", check) + tcp[18:]
    head = struct.pack("!BBHHHBBH4s4s", 0x45, 0, 20 + len(tcp), 0, 0, 64, socket.IPPROTO_TCP, 0, source, target)
    return head[:10] + struct.pack("!H", _sum(head)) + head[12:] + tcp


class _Tcp:
    """What is needed of a packet's TCP head."""

    def __init__(self, packet):
        at = (packet[0] & 15) * 4
        self.source, self.target = packet[12:16], packet[16:20]
        self.ports, self.sequence, self.acknowledged = struct.unpack_from("!HH", packet, at), *struct.unpack_from("!II", packet, at + 4)
        self.flags = packet[at + 13]
        self.length = len(packet) - at - (packet[at + 12] >> 4) * 4 + bool(self.flags & SYN) + bool(self.flags & FIN)

    def resets(self):
        """As if each side had been told by the other that the connection is no more."""
        if self.flags & RST:
            return []
        return [_reset_packet(self.source, self.target, self.ports, self.sequence, self.acknowledged),
                _reset_packet(self.target, self.source, self.ports[::-1], self.acknowledged, (self.sequence + self.length) % (1 << 32))]


class _Carrier:
    def __init__(self, pipe, tun):
        self.pipe, self.tun, self.harms, self.done = pipe, tun, {}, asyncio.Event()

    def packet(self):
        packet = os.read(self.tun, 1 << 16)
        if packet[0] >> 4 != 4:
            return
        harm = self.harms.get((packet[12:16], packet[16:20]))
        tcp = _Tcp(packet) if packet[9] == socket.IPPROTO_TCP else None
        if harm is None or (harm == STALL and tcp and tcp.length == 0):  # an acknowledgement belongs to the other direction
            os.write(self.tun, packet)
        elif harm == DELAY:
            asyncio.get_running_loop().call_later(DELAY_S, os.write, self.tun, packet)
        elif harm == RESET and tcp:
            for answer in tcp.resets():
                os.write(self.tun, answer)

    def heard(self):
        try:
            _, self.harms = self.pipe.recv()
            self.pipe.send(None)
        except EOFError:
            self.done.set()

    async def run(self):
        loop = asyncio.get_running_loop()
        loop.add_reader(self.tun, self.packet)
        loop.add_reader(self.pipe.fileno(), self.heard)
        await self.done.wait()


def carry(pipe, tun):
    async def begin():
        await _Carrier(pipe, tun).run()
    asyncio.run(begin())
