#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Imitate Veeam's requests to one server: blocks of 512 KiB under compliance locks, their retention extended, and deletes by version.

This is not Veeam, and its mix of requests is not taken from a recording. The client is written in Python and may limit the rates, so
compare the server's CPU time. The default load needs about 3 GiB of disk space.
"""
import argparse
import math
import os
import tempfile
import threading
import time
import uuid
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from tests.harness.s3http import md5_base64
from tests.harness.server import Server

ROOT = Path(__file__).resolve().parents[2]
BLOCK_BYTES = 512 << 10
DELETE_BATCH = 1000
CAPACITY = "/veeam/.system-d26a9498-cb7c-4a87-a44a-8ae204f5ba6c/capacity.xml"
Version = tuple[str, str]  # key and version id


class Load:
    def __init__(self, server: Server, clients: int, lock_seconds: int) -> None:
        self.server, self.clients, self.lock_seconds = server, clients, lock_seconds
        self.block = os.urandom(BLOCK_BYTES)
        self.block_md5 = md5_base64(self.block)
        self.thread = threading.local()

    def send(self, method: str, path: str, query: str = "", body: bytes = b"", headers: dict[str, str] | None = None) -> Any:
        if not hasattr(self.thread, "s3"):
            self.thread.s3 = self.server.s3()
        md5 = self.block_md5 if body is self.block else md5_base64(body)
        answer = self.thread.s3.request(method, path, query, body, {"content-md5": md5, **(headers or {})}, "UNSIGNED-PAYLOAD")
        if answer.status != 200 or answer.code:
            raise SystemExit(f"{method} {path}?{query}: {answer}")
        return answer

    def lock_end(self) -> str:
        return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(math.ceil(time.time()) + self.lock_seconds))

    def put(self, key: str) -> Version:
        lock = {"x-amz-object-lock-mode": "COMPLIANCE", "x-amz-object-lock-retain-until-date": self.lock_end()}
        return key, self.send("PUT", f"/veeam/{key}", "", self.block, lock).headers["x-amz-version-id"]

    def extend(self, version: Version) -> None:
        body = f"<Retention><Mode>COMPLIANCE</Mode><RetainUntilDate>{self.lock_end()}</RetainUntilDate></Retention>"
        self.send("PUT", f"/veeam/{version[0]}", f"retention&versionId={version[1]}", body.encode())

    def delete(self, versions: Sequence[Version]) -> None:
        entries = "".join(f"<Object><Key>{key}</Key><VersionId>{version}</VersionId></Object>" for key, version in versions)
        self.send("POST", "/veeam", "delete", f"<Delete><Quiet>true</Quiet>{entries}</Delete>".encode())

    def expect_blocks(self, count: int) -> None:
        used = int(self.send("GET", CAPACITY).value("Used"))
        if used != count * BLOCK_BYTES:
            raise SystemExit(f"the bucket has {used} bytes instead of {count} blocks")

    def cpu_seconds(self) -> float:
        assert self.server.process is not None
        fields = Path(f"/proc/{self.server.process.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def measure(self, name: str, count: int, work: Callable[[Any], Any], items: Sequence[Any]) -> list[Any]:
        began, cpu_before = time.monotonic(), self.cpu_seconds()
        with ThreadPoolExecutor(self.clients) as pool:
            results = list(pool.map(work, items))
        print(f"{name}: {count:,} objects, {count / (time.monotonic() - began):,.0f} a second, "
              f"{(self.cpu_seconds() - cpu_before) * 1000 / count:.2f} ms of server CPU time each", flush=True)
        return results

    def run(self, count: int) -> None:
        self.send("PUT", "/veeam", headers={"x-amz-bucket-object-lock-enabled": "true"})
        folder = f"Veeam/Backup/bench/{uuid.uuid4()}/blocks"
        versions = self.measure("PUT under a lock", count, self.put, [f"{folder}/{i}_{uuid.uuid4().hex}" for i in range(count)])
        self.expect_blocks(count)
        self.lock_seconds += 1  # so that every date is later than the one it replaces
        self.measure("Extend the retention", count, self.extend, versions)
        time.sleep(self.lock_seconds + 2)  # nothing can end a compliance lock early
        self.measure("Delete by version", count, self.delete, [versions[i:i + DELETE_BATCH] for i in range(0, count, DELETE_BATCH)])
        self.expect_blocks(0)


def positive(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError("must be at least 1")
    return int(text)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--objects", type=positive, default=4000)
    parser.add_argument("--clients", type=positive, default=64)
    parser.add_argument("--lock-seconds", type=positive, default=60, help="how long a lock lasts; the deletes wait for that")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=ROOT / "build") as data, Server([f"{data}/disk{i}" for i in range(6)]) as server:
        Load(server, options.clients, options.lock_seconds).run(options.objects)


if __name__ == "__main__":
    main()
