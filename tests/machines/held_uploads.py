"""Uploads that a gateway has admitted and that wait partway, so that a fault is certain to hit them."""
import socket
import threading
import time

from tests.harness.waiting import until
from tests.machines import background
from tests.machines.client import MIB, Client
from tests.machines.load import new_key


class _HeldClient(Client):
    def __init__(self, machine, uploads):
        super().__init__(machine)
        self.uploads, self.is_held = uploads, False

    def transmit(self, method, target, headers, body):
        if method != "PUT" or self.is_held:
            super().transmit(method, target, headers, body)
            return
        self.sock.sendall(self.head(method, target, {**headers, "expect": "100-continue"}))
        self.sock.recv(1, socket.MSG_PEEK)
        sent_bytes = int(len(body) * self.uploads.sent_share)
        self.send_body(body[:sent_bytes])
        self.is_held = True
        self.uploads.released.wait()
        for start in range(sent_bytes, len(body), MIB):
            self.send_body(body[start:start + MIB])
            time.sleep(self.uploads.seconds_per_mib)


class HeldUploads:
    """Starts an upload of each shape through each machine, and returns when all have sent `sent_share` of their body or first part."""

    def __init__(self, machines, shapes, sent_share=0.0, seconds_per_mib=0.0):
        self.sent_share, self.seconds_per_mib, self.released = sent_share, seconds_per_mib, threading.Event()
        clients = [(_HeldClient(machine, self), shape) for machine in machines for shape in shapes]
        self.uploads = {client: background.start(client.write, new_key(shape), shape) for client, shape in clients}
        until("each upload is admitted or refused", lambda: all(client.is_held or upload.done() for client, upload in self.uploads.items()))

    def release(self):
        self.released.set()

    def results(self):
        return [upload.result() for upload in self.uploads.values()]
