"""Loopback ports for tests. No two processes on the machine get the same one, whichever checkout they run from.

A reservation is an abstract Unix socket. It needs no file, and the kernel drops it when the process ends, however that happens.
A port stays reserved while its server is stopped. All ports are below 32768, so no outgoing connection can take one.
"""
import contextlib
import random
import socket
from collections.abc import Iterator

from tests.harness.waiting import until

SINGLE_PORTS = range(24576, 32768)
BLOCK_PORTS = 112  # deploy/local-cluster takes three for each process
BLOCK_STARTS = range(10240, 24576, BLOCK_PORTS)

_reservations: list[socket.socket] = []


def _reserve(name: str) -> socket.socket | None:
    reservation = socket.socket(socket.AF_UNIX)
    try:
        reservation.bind(f"\0cairn-test-{name}")
    except OSError:
        reservation.close()
        return None
    return reservation


def _is_unused(port: int) -> bool:
    with socket.socket() as probe:
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


def _from_anywhere(numbers: range) -> Iterator[int]:
    first = random.SystemRandom().randrange(len(numbers))  # leaves a test's seeded generator alone
    yield from numbers[first:]
    yield from numbers[:first]


def free_port() -> int:
    for port in _from_anywhere(SINGLE_PORTS):
        # Reserve first: a probe of another process's port could make its server fail to bind.
        if reservation := _reserve(f"port-{port}"):
            _reservations.append(reservation)
            if _is_unused(port):
                return port
    raise RuntimeError("every port for tests is reserved or in use")


def free_ports(count: int) -> list[int]:
    return [free_port() for _ in range(count)]


def cluster_ports() -> tuple[int, int]:
    """The first and last port of a block for one cluster."""
    for start in _from_anywhere(BLOCK_STARTS):
        if reservation := _reserve(f"block-{start}"):
            _reservations.append(reservation)
            return start, start + BLOCK_PORTS - 1
    raise RuntimeError("every block of ports for test clusters is reserved")


def cluster_environment() -> dict[str, str]:
    """Gives one cluster of deploy/local-cluster a block of its own."""
    first, last = cluster_ports()
    return {"CAIRN_CLUSTER_PORTS": f"{first}-{last}"}


@contextlib.contextmanager
def exclusive(name: str) -> Iterator[None]:
    """For addresses that a test cannot choose. Waits until no other test on the machine uses them."""
    reservation = until(f"another test stops using {name}", lambda: _reserve(name), seconds=1800)
    assert reservation is not None
    with reservation:
        yield
