"""Links on loopback: a TCP proxy between the processes of a cluster.

Each process that others reach advertises a port of this proxy. Who connects is found by the connection's own end: its port
in /proc/net/tcp, that socket among the descriptors of the cluster's processes, and the word after --name. A stalled
direction passes nothing, not even the end of the stream; what was stalled arrives when it is healed, late but in order. A
dropped one can be no more than that here: the kernel acknowledges what the proxy has not read.
"""
import asyncio
import os
import socket

from tests.chaos.links import DELAY, DELAY_S, DROP, RESET, STALL, Links

PIECE = 1 << 16


def inode_of(local, remote):
    """The inode of the socket whose own end is `local`."""
    wanted = f"0100007F:{local:04X} 0100007F:{remote:04X} "
    with open("/proc/net/tcp", encoding="ascii") as table:
        for line in table:
            if wanted in line:
                return line.split()[9]
    return None


def name_of(folder, local, remote):
    """The process of the cluster below `folder` that owns the socket; "" for a stranger."""
    inode = inode_of(local, remote)
    for pid in os.listdir("/proc") if inode else []:
        if not pid.isdigit():
            continue
        try:
            with open(f"/proc/{pid}/cmdline", "rb") as file:
                words = file.read().decode(errors="replace").split("\0")
            if "--name" not in words or not any(word.startswith(folder) for word in words):
                continue
            for fd in os.listdir(f"/proc/{pid}/fd"):
                if os.readlink(f"/proc/{pid}/fd/{fd}") == f"socket:[{inode}]":
                    return words[words.index("--name") + 1]
        except OSError:
            continue
    return ""


class _Proxy:
    def __init__(self, pipe, folder):
        self.pipe, self.folder, self.harms = pipe, folder, {}
        self.links, self.changed = {}, asyncio.Event()

    async def passing(self, source, target):
        while self.harms.get((source, target)) in (STALL, DROP):
            await self.changed.wait()
        if self.harms.get((source, target)) == DELAY:
            await asyncio.sleep(DELAY_S)

    async def pump(self, reader, writer, source, target):
        try:
            while True:
                piece = await reader.read(PIECE)
                await self.passing(source, target)
                if not piece:
                    writer.write_eof()
                    return
                writer.write(piece)
                await writer.drain()
        except (OSError, RuntimeError):
            writer.transport.abort()

    async def serve(self, target, port, reader, writer):
        own = writer.get_extra_info("sockname")[1]
        peer = writer.get_extra_info("peername")[1]
        source = name_of(self.folder, peer, own)
        writers = [writer]
        self.links.setdefault((source, target), []).append(writers)
        try:
            await self.passing(source, target)
            await self.passing(target, source)
            if RESET in (self.harms.get((source, target)), self.harms.get((target, source))):
                return
            back_reader, back_writer = await asyncio.open_connection("127.0.0.1", port)
            writers.append(back_writer)
            for one in writers:
                one.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            await asyncio.gather(self.pump(reader, back_writer, source, target), self.pump(back_reader, writer, target, source))
        except (OSError, asyncio.CancelledError):  # a connection that broke, or the end of the run
            pass
        finally:
            self.links[source, target].remove(writers)
            for one in writers:
                one.transport.abort()

    # ---- verbs ----

    async def listen(self, name, port):
        """A port of the proxy, for the process that listens on `port`."""
        def served(reader, writer):
            return self.serve(name, port, reader, writer)
        server = await asyncio.start_server(served, "127.0.0.1", 0)
        return server.sockets[0].getsockname()[1]

    async def harmed(self, harms):
        self.harms = harms
        for (source, target), harm in harms.items():
            for writers in self.links.get((source, target), []) + self.links.get((target, source), []) if harm == RESET else []:
                for one in writers:
                    one.transport.abort()
        self.changed.set()
        self.changed = asyncio.Event()

    async def run(self):
        loop, heard = asyncio.get_running_loop(), asyncio.Event()
        loop.add_reader(self.pipe.fileno(), heard.set)
        verbs = {"listen": self.listen, "harms": self.harmed}
        while True:
            await heard.wait()
            heard.clear()
            try:
                while self.pipe.poll():
                    verb, *words = self.pipe.recv()
                    self.pipe.send(await verbs[verb](*words))
            except EOFError:
                return


def _carry(pipe, folder):
    async def begin():
        await _Proxy(pipe, folder).run()
    asyncio.run(begin())


class StreamLinks(Links):
    def __init__(self, folder):
        super().__init__(_carry, folder)

    def place(self, process):
        """Before the process starts: how others reach it."""
        if process["role"] != "gateway":
            process["advertise"] = f"127.0.0.1:{self.tell('listen', process['name'], int(process['listen'].rpartition(':')[2]))}"

    @staticmethod
    def inside(_name):
        """The words before a process's own command."""
        return []
