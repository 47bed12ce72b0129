"""An S3 client that never repeats a request, and objects whose contents follow from their keys."""
import contextlib
import dataclasses
import random
import time
import zlib

from tests.harness.s3http import EMPTY, S3, Broken, Response
from tests.harness.waiting import PATIENCE_SECONDS
from tests.machines.rig import ACCESS_KEY, SECRET_KEY

KIB, MIB = 1 << 10, 1 << 20
S3_PORT = 9000
BUCKET = "machines"
NO_ANSWER = 0  # the status after a refused or broken connection, or a time-out
PIECE_BYTES = 256 * KIB
NOISE = memoryview(random.Random(0).randbytes(33 * MIB))


@dataclasses.dataclass(frozen=True)
class Shape:
    name: str
    size: int
    part_bytes: int = 0
    is_encrypted: bool = False


INLINE = Shape("inline", 4 * KIB)
COPIED = Shape("copied", 32 * KIB)
ONE_CALL = Shape("one-call", 256 * KIB)
STREAMED = Shape("streamed", 3 * MIB)
MULTIPART = Shape("multipart", 5 * MIB + 20 * KIB, part_bytes=5 * MIB)
SHAPES = (INLINE, COPIED, ONE_CALL, STREAMED, MULTIPART)


@dataclasses.dataclass(frozen=True)
class Result:
    method: str
    key: str
    shape: Shape
    machine: object
    began: float
    ended: float
    status: int
    error: str  # empty after a success

    @property
    def ok(self):
        return not self.error

    @property
    def seconds(self):
        return self.ended - self.began

    def __repr__(self):
        return f"<{self.method} {self.key} through {self.machine}: {self.status} {self.error or 'OK'} after {self.seconds:.1f} s>"


def contents(key, shape):
    start = zlib.crc32(key.encode()) % MIB
    assert start + shape.size <= len(NOISE), f"{shape} is too large"
    return NOISE[start:start + shape.size]


class Client(S3):
    def __init__(self, machine, port=S3_PORT, timeout=PATIENCE_SECONDS, bucket=BUCKET):
        super().__init__(machine.network.client_address, port, ACCESS_KEY, SECRET_KEY, timeout=timeout)
        self.machine, self.bucket = machine, bucket

    def request(self, method, path, query="", body=b"", headers=None):
        """Unlike that of S3, it does not repeat a GET on a new connection, and spends no processor time on hashing a body."""
        headers = self.sign(method, path, query, headers or {}, "UNSIGNED-PAYLOAD" if body else EMPTY)
        try:
            self.close_if_expired()
            if self.sock is None:
                self.connect()
            with contextlib.suppress(ConnectionError):  # an early refusal may be waiting to be read
                self.transmit(method, f"{path}?{query}" if query else path, {**headers, "content-length": len(body)}, body)
            return self.read_response(method)
        except (Broken, OSError) as error:
            self.close()
            return Response(NO_ANSWER, {}, f"<Code>{error}</Code>".encode())

    def transmit(self, method, target, headers, body):
        self.sock.sendall(self.head(method, target, headers))
        self.send_body(body)

    def send_body(self, body):
        for start in range(0, len(body), PIECE_BYTES):  # the time-out applies to each piece
            self.sock.sendall(body[start:start + PIECE_BYTES])

    def write(self, key, shape):
        began, body = time.monotonic(), contents(key, shape)
        headers = {"x-amz-server-side-encryption": "AES256"} if shape.is_encrypted else {}
        if shape.part_bytes:
            parts = [body[start:start + shape.part_bytes] for start in range(0, len(body), shape.part_bytes)]
            response = self.multipart_put(self.bucket, key, parts, headers)
        else:
            response = self.put(self.bucket, key, body, headers)
        error = response.code or ("" if response.status == 200 else "no error code")  # a completion can fail after its 200
        return Result("PUT", key, shape, self.machine, began, time.monotonic(), response.status, error)

    def read(self, key, shape):
        began = time.monotonic()
        response = self.get(self.bucket, key)
        if response.status == 200:
            assert response.body == bytes(contents(key, shape)), f"{self.machine} returned wrong bytes for {key}"
        assert response.status != 404, f"{self.machine} says that {key} does not exist"
        error = "" if response.status == 200 else response.code or "no error code"
        return Result("GET", key, shape, self.machine, began, time.monotonic(), response.status, error)
