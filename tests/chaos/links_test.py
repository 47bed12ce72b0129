#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Each harm does to a link what links.py says, on loopback and between namespaces; and the shapes of partitions.

    tests/chaos/links_test.py [CASE...]
"""
import random
import shutil
import subprocess
import sys
import tempfile
import time

from tests.chaos import packet_links, partitions
from tests.chaos.links import DELAY, DELAY_S, DROP, RESET, STALL, both_ways
from tests.chaos.stream_links import StreamLinks
from tests.harness.counter import Counter, NeedsPrivilege, Skip, choose, equal, true
from tests.harness.ports import free_port
from tests.harness.waiting import PATIENCE_SECONDS, until

SILENCE_S = 1  # how long the client listens where nothing may come
# Answers each byte. It reports an "h", and answers that only after a line on its input.
SERVER = """
import socket, sys, threading
def serve(peer):
    try:
        while byte := peer.recv(1):
            if byte == b"h":
                print("held", flush=True)
                sys.stdin.readline()
            peer.sendall(byte)
    except OSError:
        pass
host, port = sys.argv[1].split(":")
listener = socket.create_server((host, int(port)))
while True:
    threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()
"""
# Connects, sends a byte, or waits for one; says what came of it.
CLIENT = """
import socket, sys
host, port = sys.argv[1].split(":")
peer = None
for line in sys.stdin:
    word, seconds = line.split()
    try:
        if word == "connect":
            peer = socket.create_connection((host, int(port)), timeout=int(seconds))
        elif word in ("send", "hold"):
            peer.sendall(b"h" if word == "hold" else b"x")
        else:
            peer.settimeout(int(seconds))
            if not peer.recv(1):
                raise ConnectionError
        print("done", flush=True)
    except TimeoutError:
        print("nothing", flush=True)
    except OSError:
        print("ended", flush=True)
"""


class World:
    """Two processes, "client" and "server", and the links between them."""

    def __init__(self, make):
        self.folder = tempfile.TemporaryDirectory()
        self.links = make(self.folder.name)
        server = {"name": "server", "role": "metadata", "listen": f"127.0.0.1:{free_port()}", "admin": f"127.0.0.1:{free_port()}"}
        self.links.place(server)
        self.links.place({"name": "client", "role": "gateway", "listen": f"127.0.0.1:{free_port()}", "admin": f"127.0.0.1:{free_port()}"})
        self.server = self.start("server", SERVER, server["listen"])
        self.client = self.start("client", CLIENT, server.get("advertise", server["listen"]))
        until("the server answers", lambda: self.ask("connect", "send", "receive") == "done")

    def start(self, name, program, address):
        return subprocess.Popen(self.links.inside(name) + [sys.executable, "-c", program, address, "--name", name, self.folder.name],
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def ask(self, *words, seconds=PATIENCE_SECONDS):
        """What came of the first that was not done, or of the last."""
        for word in words:
            self.client.stdin.write(f"{word} {seconds}\n")
            self.client.stdin.flush()
            answer = self.client.stdout.readline().strip()
            if answer != "done":
                break
        return answer

    def close(self):
        for process in (self.client, self.server):
            process.kill()
            process.communicate()
        self.links.close()
        self.folder.cleanup()


THERE, BACK = ("client", "server"), ("server", "client")


def harms(make):
    world = World(make)
    try:
        delayed(world)
        dropped(world)
        one_way(world)
        reset(world)
        overlapping(world)
    finally:
        world.close()


def delayed(world):
    def trip():
        begun = time.monotonic()
        equal(world.ask("send", "receive"), "done", "an answer")
        return time.monotonic() - begun
    mend = world.links.harm(DELAY, [THERE, BACK])
    later = min(trip() for _ in range(3))
    mend()
    true(later > 1.8 * DELAY_S, f"{later:.3f} s with both ways delayed")


def dropped(world):
    mend = world.links.harm(DROP, both_ways(["client"], ["server"]))
    equal(world.ask("send", "receive", seconds=SILENCE_S), "nothing", "while nothing passes")
    mend()
    late(world)
    mend = world.links.harm(DROP, both_ways(["client"], ["server"]))
    equal(world.ask("connect", "send", "receive", seconds=SILENCE_S), "nothing", "a new connection while nothing passes")
    mend()
    equal(world.ask("connect", "send", "receive"), "done", "a new connection afterwards")


def late(world):
    """What was sent meanwhile is answered once."""
    equal(world.ask("receive"), "done", "the answer when it flows again")
    equal(world.ask("receive", seconds=SILENCE_S), "nothing", "a second answer")


def one_way(world):
    equal(world.ask("hold"), "done", "sending")
    equal(world.server.stdout.readline(), "held\n", "what the server says")
    mend = world.links.harm(STALL, [THERE])
    print(file=world.server.stdin, flush=True)
    equal(world.ask("receive"), "done", "the answer, which goes the other way")
    equal(world.ask("send", "receive", seconds=SILENCE_S), "nothing", "what is sent the stalled way")
    mend()
    late(world)


def reset(world):
    mend = world.links.harm(RESET, both_ways(["client"], ["server"]))
    equal(world.ask("send", "receive"), "ended", "a connection that is reset")
    equal(world.ask("connect", "send", "receive"), "ended", "a new one")
    mend()
    equal(world.ask("connect", "send", "receive"), "done", "a new one afterwards")


def overlapping(world):
    mends = [world.links.harm(harm, [THERE, BACK]) for harm in (DROP, DELAY, DROP)]
    mends[0]()
    equal(world.ask("connect", "send", "receive", seconds=SILENCE_S), "nothing", "with one of two equal harms gone")
    mends[2]()
    equal(world.ask("connect", "send", "receive"), "done", "with the delay alone")
    mends[1]()


def on_loopback():
    harms(StreamLinks)


def between_namespaces():
    if shutil.which("ip") is None:
        raise Skip("iproute2 is not installed")
    if not packet_links.enter():
        raise NeedsPrivilege("network namespaces need root and /dev/net/tun")
    harms(lambda folder: packet_links.PacketLinks())


def shapes_of_partitions():
    nodes, gateways = [f"node{i}" for i in range(6)], ["gateway1", "gateway2"]
    for seed in range(300):
        source = random.Random(seed)
        voters = [f"voter{i}" for i in range(source.choice((3, 5)))]
        everybody, leader = voters + nodes + gateways, source.choice(voters)
        for shape in partitions.SHAPES:
            names, more = partitions.draw(source, shape, nodes, gateways, voters)
            groups, order = partitions.groups(shape, names, more, everybody, voters, leader)
            dropped = set().union(*groups)
            equal(sorted(order), list(range(len(groups))), "what is cut is restored")
            true(dropped and all((other, one) in dropped for one, other in dropped), f"{shape} is the same from both sides")
            alone = partitions.severed(dropped, gateways, voters)
            if shape == "half":
                equal(alone, [name for name in gateways if name in names[:more]], "gateways on the side of the minority")
                equal(len(alone), 1, "their number")
            if shape == "leader":
                equal(alone, names, "the gateway that is with the old leader")
            if shape == "ring":
                equal({sum((one, other) not in dropped for other in everybody) - 1 for one in everybody}, {2}, "neighbours")


CASES = [shapes_of_partitions, on_loopback, between_namespaces]  # the last one leaves this machine's network

if __name__ == "__main__":
    counter = Counter("links")
    cases = {case.__name__: case for case in CASES}
    for name in choose(list(cases), sys.argv[1:]):
        counter.case(name, cases[name])
    counter.finish()
