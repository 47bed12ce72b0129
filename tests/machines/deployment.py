"""Installs a cluster on a rig, as `cairn server --cluster` or with separate roles."""
import contextlib
import os

from tests.harness.form import VARIABLE, Form, chosen_form
from tests.harness.waiting import until
from tests.machines.rig import Rig
from tests.machines.separate_roles import SeparateRoles
from tests.machines.supervised import SupervisedCluster

CLUSTERS = {Form.CLUSTER: SupervisedCluster, Form.ROLES: SeparateRoles}


def rig_form(default=Form.CLUSTER):
    """The form that CAIRN_TEST_FORM chooses."""
    form = chosen_form() if VARIABLE in os.environ else default
    if form not in CLUSTERS:
        raise SystemExit(f"{VARIABLE} is {form}, but the rig of machines runs only cluster or roles")
    return form


@contextlib.contextmanager
def running_cluster(layout, form=None, is_healthy=True, **rig_options):
    """Yields a cluster with an empty bucket, and fails if one of its roles crashes.

    Only a caller that needs one form names it. `is_healthy` is false for a layout whose status cannot become ok.
    """
    cluster_class = CLUSTERS[form or rig_form()]
    with Rig(layout, **rig_options) as rig:
        cluster = cluster_class(rig)
        try:
            _install(cluster, is_healthy)
            yield cluster
        finally:  # A crash is likely to be the cause of any other failure.
            crashes = cluster.hidden_crashes()
            assert not crashes, "; ".join(crashes)


def _install(cluster, is_healthy):
    cluster.install()
    cluster.command("recovery", "export", cluster.machines[0].folder / "recovery.txt")
    cluster.await_connected()
    if is_healthy:
        cluster.await_healthy()
        until("the placement groups include every disk", lambda: not cluster.query("rebalance", "status")["planning"])
    cluster.make_bucket()
