#!/usr/bin/python3
"""Opens the credentials of a data set by docs/formats/data-dir.md alone, with no line of Cairn.

    tests/encryption/open_credentials.py [--master-key-file FILE] DIR...

DIRs are those of a `cairn server`, or the --data of voters; a folder with a recovery file under the name `credentials` does as well.
It prints root keys and cluster secret. Needs python3-cryptography.
"""
import argparse
import base64
import hmac
import os
from collections.abc import Iterable
from pathlib import Path

from cryptography.hazmat.primitives.ciphers.aead import AESGCM


class Locked(Exception):
    """Too few shares, or no key file."""


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def lines_of(text: bytes) -> list[tuple[str, str]]:
    """Names and values; none where the text is damaged."""
    body, _, crc = text.partition(b"\ncrc32c=")
    if crc[:8] != b"%08x" % crc32c(body + b"\n"):
        return []
    return [(name, value) for name, _, value in (line.partition("=") for line in body.decode().split("\n") if not line.startswith("#"))]


def times(a: int, b: int) -> int:
    product = 0
    while b:
        product ^= a if b & 1 else 0
        a, b = a << 1 ^ (0x11D if a & 0x80 else 0), b >> 1
    return product


INVERSE = {a: b for a in range(1, 256) for b in range(1, 256) if times(a, b) == 1}


def join(shares: dict[int, bytes]) -> bytes:
    """The value at 0 of the polynomial through the shares."""
    key = bytes(32)
    for x, y in shares.items():
        weight = 1
        for other in shares.keys() - {x}:
            weight = times(weight, times(other, INVERSE[other ^ x]))
        key = bytes(k ^ times(weight, byte) for k, byte in zip(key, y))
    return key


def key_id(key: bytes) -> str:
    return hmac.digest(key, b"master key id", "sha256")[:8].hex()


def key_of_file(path: "str | os.PathLike[str]") -> bytes:
    text = Path(path).read_text().strip()
    return bytes.fromhex(text) if len(text) == 64 else base64.b64decode(text)


def open_credentials(dirs: "Iterable[str | os.PathLike[str]]", master_key: "bytes | None" = None) -> dict[str, str]:
    """The lines of the newest credentials: access_key, secret_key, cluster_secret (hex), generation, cluster."""
    paths = [Path(folder, name) for folder in dirs for name in ("credentials", "shares")]
    files = [lines_of(path.read_bytes()) for path in paths if path.exists()]
    found = [dict(lines) for lines in files if ("format", "1") in lines]
    seals = [value.split(" ") for lines in files for name, value in lines if name == "seal"]
    keys = [master_key] if master_key else []
    for wanted in {seal[1] for seal in seals if seal[0] == "shares"}:
        keys.append(join({int(seal[5]): bytes.fromhex(seal[6]) for seal in seals if seal[1] == wanted}))

    def unseal(key: bytes) -> list[dict[str, str]]:
        boxes = [bytes.fromhex(seal[2]) for seal in seals if seal[1] == key_id(key)]
        return [dict(lines_of(AESGCM(key).decrypt(box[:12], box[12:], b"credentials"))) for box in boxes]

    found += [credentials for key in keys for credentials in unseal(key)]
    if not found:
        raise Locked("these directories do not open the credentials: give more of them, or the master key")
    found += unseal(hmac.digest(bytes.fromhex(found[0]["cluster_secret"]), b"credentials of a process", "sha256"))
    return max(found, key=lambda credentials: int(credentials["generation"]))


def main() -> None:
    parser = argparse.ArgumentParser(description="Print root keys and cluster secret of a data set.")
    parser.add_argument("--master-key-file")
    parser.add_argument("dirs", nargs="+", metavar="DIR")
    args = parser.parse_args()
    try:
        credentials = open_credentials(args.dirs, key_of_file(args.master_key_file) if args.master_key_file else None)
    except Locked as why:
        raise SystemExit(str(why)) from None
    for name in ("access_key", "secret_key", "cluster_secret"):
        print(f"{name}={credentials[name]}")


if __name__ == "__main__":
    main()
