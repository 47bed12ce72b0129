"""A store for the cases that do not depend on its form."""
from tests.harness.cluster_store import Machines
from tests.harness.form import Form, chosen_form
from tests.harness.roles_store import Roles
from tests.harness.server import Server


def new_store(form=None, disks=6, **options):
    """A store that is not started yet. `disks` applies to a single server; the other forms always have six."""
    form = chosen_form() if form is None else Form(form)
    if form is Form.SERVER:
        return Server(disks, **options)
    if form is Form.CLUSTER:
        return Machines(**options)
    return Roles(**options)


def any_store(world, *args, form=None, disks=1, **options):
    """A new, running store that ends with the world. `args` are options of `cairn server`."""
    return new_store(form or world.form, disks=disks, args=args, world=world, **options).start()
