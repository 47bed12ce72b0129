"""Installs a cluster with separate roles on a rig."""
import contextlib

from tests.harness.waiting import until
from tests.machines.rig import Rig
from tests.machines.separate_roles import SeparateRoles


@contextlib.contextmanager
def running_cluster(layout, is_healthy=True, **rig_options):
    """Yields a cluster with an empty bucket. `is_healthy` is false for a layout whose status cannot become ok."""
    with Rig(layout, **rig_options) as rig:
        cluster = SeparateRoles(rig)
        cluster.install()
        cluster.command("recovery", "export", cluster.machines[0].folder / "recovery.txt")
        cluster.await_connected()
        if is_healthy:
            cluster.await_healthy()
            until("the placement groups include every disk", lambda: not cluster.query("rebalance", "status")["planning"])
        cluster.make_bucket()
        yield cluster
