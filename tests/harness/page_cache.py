"""Removes files from the page cache or keeps them there, and finds out what it holds of them."""
import contextlib
import ctypes
import fcntl
import mmap
import os
import struct
from collections.abc import Iterable, Iterator
from pathlib import Path

from tests.harness.counter import Skip

FS_IOC_FIEMAP = 0xC020660B
FIEMAP, FIEMAP_EXTENT = struct.Struct("QQIIII"), struct.Struct("8xQQ32x")
EXTENTS_MAX = 16
RWF_NOWAIT = 8


def need_reads_from_memory(path: Path) -> None:
    with path.open("rb") as file:
        file.read(1)
        byte = ctypes.create_string_buffer(1)
        vector = struct.pack("PN", ctypes.addressof(byte), 1)
        # A Python that was built for older kernels cannot pass flags to os.preadv.
        if ctypes.CDLL(None).preadv2(file.fileno(), vector, 1, ctypes.c_long(0), RWF_NOWAIT) < 0:
            raise Skip("the file system does not support RWF_NOWAIT")


def evict(paths: Iterable[Path]) -> None:
    for path in paths:
        with path.open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def is_cached(path: Path, offset: int) -> bool:
    """Uses mincore, because even a read that does not wait would load the page."""
    first = offset - offset % mmap.PAGESIZE
    flags = ctypes.c_ubyte()
    with path.open("rb") as file, mmap.mmap(file.fileno(), 1, access=mmap.ACCESS_COPY, offset=first) as page:
        address = ctypes.addressof(ctypes.c_char.from_buffer(page))
        if ctypes.CDLL(None).mincore(ctypes.c_void_p(address), ctypes.c_size_t(1), ctypes.byref(flags)) != 0:
            raise OSError(f"mincore failed for {path}")
    return bool(flags.value & 1)


def extents_of(path: Path) -> list[tuple[int, int]]:
    """The offset and length of each on the device. A folder has extents too."""
    answer = bytearray(FIEMAP.pack(0, 2**64 - 1, 0, 0, EXTENTS_MAX, 0) + bytes(EXTENTS_MAX * FIEMAP_EXTENT.size))
    file = os.open(path, os.O_RDONLY)
    try:
        fcntl.ioctl(file, FS_IOC_FIEMAP, answer)
    finally:
        os.close(file)
    count = FIEMAP.unpack_from(answer)[3]
    return list(FIEMAP_EXTENT.iter_unpack(answer[FIEMAP.size:]))[:count]


@contextlib.contextmanager
def pinned(path: Path, ranges: Iterable[tuple[int, int]]) -> Iterator[None]:
    """Reads these offsets and lengths of a file or block device, and keeps them cached even on a host that reclaims idle memory."""
    libc = ctypes.CDLL(None)
    libc.mmap.restype = ctypes.c_void_p
    with path.open("rb", buffering=0) as file:
        size = ctypes.c_size_t(file.seek(0, os.SEEK_END))
        address = libc.mmap(None, size, mmap.PROT_READ, mmap.MAP_SHARED, file.fileno(), ctypes.c_long(0))
        try:
            libc.madvise(ctypes.c_void_p(address), size, mmap.MADV_RANDOM)  # or locking a page could read ahead
            for offset, length in ranges:
                if libc.mlock(ctypes.c_void_p(address + offset), ctypes.c_size_t(length)) != 0:
                    raise OSError(f"mlock failed for {path}")
            yield
        finally:
            libc.munmap(ctypes.c_void_p(address), size)
