"""Removes files from the page cache, and finds out what it holds of them."""
import ctypes
import mmap
import os
from collections.abc import Iterable
from pathlib import Path

from tests.harness.counter import Skip


def need_reads_from_memory(path: Path) -> None:
    with path.open("rb") as file:
        file.read(1)
        try:
            os.preadv(file.fileno(), [bytearray(1)], 0, os.RWF_NOWAIT)
        except OSError as error:
            raise Skip("the file system does not support RWF_NOWAIT") from error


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
