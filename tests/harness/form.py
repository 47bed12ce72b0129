"""The three forms of a store, and the variable that chooses among them."""
import os
from enum import StrEnum

VARIABLE = "CAIRN_TEST_FORM"


class Form(StrEnum):
    SERVER = "server"    # one `cairn server`
    CLUSTER = "cluster"  # machines of `cairn server --cluster`
    ROLES = "roles"      # voters, storage nodes and gateways as separate processes


class UnknownForm(ValueError):
    pass


def chosen_form() -> Form:
    """The form for cases that name none. A mistyped name must not give a passing run on the default."""
    name = os.environ.get(VARIABLE, Form.SERVER)
    if name not in list(Form):
        raise UnknownForm(f"{VARIABLE} is {name!r}; it must be one of {', '.join(Form)}, or not be set")
    return Form(name)
