"""Judges from the locations of shards what a write survives. It uses none of Cairn's own verdicts."""
import collections
import contextlib
import dataclasses
import json

from tests.harness.waiting import until
from tests.machines.client import BUCKET, INLINE, Client
from tests.machines.cluster import ADMIN_PORT


@dataclasses.dataclass(frozen=True)
class Extent:
    write: object
    data_shards: int
    parity_shards: int
    holders: tuple  # a machine for each shard that is recorded, and that its node could read and verify

    def __repr__(self):
        return f"<{self.write.key} through {self.write.machine}: {self.scheme} on {' '.join(sorted(map(str, self.holders)))}>"

    @property
    def scheme(self):
        return f"{self.data_shards}+{self.parity_shards}"

    @property
    def spare_shards(self):
        return len(self.holders) - self.data_shards

    def needs(self, machine):
        return self.holders.count(machine) > self.spare_shards

    def survives(self, domain):
        """Whether K shards remain after the loss of any one "disk", "machine" or "zone"."""
        places = {"disk": range(len(self.holders)), "machine": self.holders, "zone": [holder.zone for holder in self.holders]}[domain]
        return max(collections.Counter(places).values(), default=0) <= self.spare_shards


@contextlib.contextmanager
def repair_paused(cluster):
    """Nothing is rebuilt or moved inside the block, so shards stay where they were when their write was acknowledged."""
    cluster.command("repair", "pause")
    yield
    cluster.await_connected()
    cluster.command("repair", "resume")


def locate(cluster, writes):
    """The extents of acknowledged writes. Every machine that holds a shard must be reachable, or about to be."""
    admin, machines, extents = Client(cluster.leader(), ADMIN_PORT), {machine.name: machine for machine in cluster.machines}, []
    for write in writes:
        rows = _explain(admin, write.key)["extents"]
        assert sum(row["length"] for row in rows) >= write.shape.size or write.shape == INLINE, f"{write} lacks extents: {rows}"
        for row in rows:
            holders = tuple(machines[shard["node"]] for shard in row["shards"] if shard["state"] == "ok")
            extents.append(Extent(write, *map(int, row["erasure"].split("+")), holders))
    return extents


def _explain(admin, key):
    response = None

    def answered_by_all():
        nonlocal response
        response = admin.request("GET", "/admin/v1/explain", f"bucket={BUCKET}&key={key}")
        if response.status == 503:  # an election
            return None
        assert response.status == 200, f"the acknowledged object {key} cannot be located: {response.status} {response.body}"
        answer = json.loads(response.body)
        return all(shard["state"] != "away" for row in answer["extents"] for shard in row["shards"]) and answer
    return until(lambda: f"the nodes with the shards of {key} answer: {response.body}", answered_by_all)


def unsafe(extents, domain="machine"):
    return [extent for extent in extents if not extent.survives(domain)]


def assert_safe(extents, domain="machine"):
    assert extents, "there is no extent to judge"
    found = unsafe(extents, domain)
    assert not found, f"{len(found)} of {len(extents)} acknowledged extents do not survive the loss of a {domain}: {found[:3]}"
