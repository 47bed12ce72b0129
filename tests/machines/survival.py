"""Really kills machines, and shows what clients can still do."""
import contextlib
import itertools

from tests.harness.waiting import until
from tests.machines import faults, placement
from tests.machines.client import SHAPES, Client
from tests.machines.load import new_key


def assert_ok(results):
    errors = [result for result in results if not result.ok]
    assert not errors, f"{len(errors)} of {len(results)} requests failed: {errors[:4]}"


def store(machines, shapes=SHAPES):
    """Writes each shape through each machine. Every write must succeed."""
    writes = []
    for client, shape in itertools.product(map(Client, machines), shapes):
        writes.append(client.write(new_key(shape), shape))
        assert_ok(writes)
    return writes


def assert_readable(machines, writes):
    """Reads each object once, through the machines in turn."""
    assert writes, "there is nothing to read"
    for client, write in zip(itertools.cycle(map(Client, machines)), writes):
        read = client.read(write.key, write.shape)
        assert read.ok, f"an acknowledged object cannot be read: {read}"


@contextlib.contextmanager
def without(cluster, *victims):
    """Kills the machines, waits until the others have noticed, and yields those. Afterwards the cluster is connected again."""
    with contextlib.ExitStack() as restarts:
        for victim in victims:
            restarts.enter_context(faults.killed(cluster, victim))
        for victim in victims:
            cluster.await_offline(victim)
        survivors = cluster.others(*victims)
        until("the other gateways are ready", lambda: all(cluster.probe(machine) == 200 for machine in survivors))
        yield survivors
    cluster.await_connected()


def assert_survives(cluster, writes, victim):
    """Judges the loss of every machine by the shards' locations, and tries the loss of one. Returns the extents."""
    cluster.await_connected()
    extents = placement.locate(cluster, writes)
    placement.assert_safe(extents)
    with without(cluster, victim) as survivors:
        assert_readable(survivors, writes)
    return extents
