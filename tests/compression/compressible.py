"""Data that compresses, and how to tell that a store has compressed it."""
import random

from tests.harness.counter import true
from tests.recovery.model import Model

SMALL_BYTES_MAX = 64 << 10
LINE_BYTES = 64


def log_text(seed, size):
    """Every line differs, so that misplaced bytes are noticed. It shrinks to well under a half."""
    digits = random.Random(seed).randbytes(size // 8 + 8).hex()
    lines = (f"level=info event=request status=200 request_id={digits[at:at + 16]}\n" for at in range(0, size // LINE_BYTES * 16 + 1, 16))
    return "".join(lines).encode()[:size]


def check_compressed(explained):
    """Looks at the shards, and not only at the reported saving."""
    name, size = f"{explained['bucket']}/{explained['key']}", explained["size"]
    data_shards = [shard for extent in explained["extents"] for shard in extent["shards"] if shard["kind"] == "data"]
    true(explained["saved_bytes"] > size / 2, f"{name} saves {explained['saved_bytes']} of {size} bytes")
    true(sum(shard.get("bytes", 0) for shard in data_shards) < size / 2, f"the shards of {name} are not compressed: {data_shards}")


class CompressibleModel(Model):
    def body(self, size):
        return log_text(self.random.random(), size)

    def encryption(self):
        return super().encryption() if self.random.random() < 0.3 else {}

    def check(self):
        super().check()
        compressed_count = 0
        for version in self.versions:
            if version.is_deleted:
                continue
            explained = self.store.ask("explain", version.bucket, version.key, *(["--version-id", version.id] if version.id else []))
            is_local = all(extent["kind"] != "tiered" for extent in explained["extents"])
            if is_local and explained["size"] > SMALL_BYTES_MAX and explained["encryption"]["mode"] == "NOT-SSE":
                check_compressed(explained)
                compressed_count += 1
        print(f"{compressed_count} versions are compressed", flush=True)
