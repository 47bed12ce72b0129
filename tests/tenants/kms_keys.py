#!/usr/bin/python3
"""KMS keys of tenants: a list reads only the caller's."""
import os
import re
from unittest import mock

from tenant_world import equal, run_cases, two_tenants, until

# isort: split
from past_program import program_of


def make_keys(owner, count):
    kms = owner.client("kms")
    ids = sorted(kms.create_key()["KeyMetadata"]["KeyId"] for _ in range(count))
    for key in ids:
        kms.create_alias(AliasName=f"alias/of-{key}", TargetKeyId=key)
    return ids


def records_read_by(up, call):
    def total():
        return int(re.findall(r"^cairn_key_records_listed_total (\d+)", up.http("/metrics")[1], re.M)[0])
    before = total()
    call()
    return total() - before


def check_lists(owner, ids):
    kms = owner.client("kms")
    for action, query in (("list_keys", "Keys[].KeyId"), ("list_aliases", "Aliases[].TargetKeyId")):
        equal(sorted(kms.get_paginator(action).paginate(PaginationConfig={"PageSize": 7}).search(query)), ids, action)


def check_costs(up, beta, ids):
    """It asks until the figure is right, because the server's own tasks read records too."""
    kms = beta.client("kms")
    until("ListKeys reads only beta's keys", lambda: records_read_by(up, kms.list_keys) == len(ids))
    until("ListAliases reads only beta's aliases", lambda: records_read_by(up, kms.list_aliases) == len(ids))
    check_lists(beta, ids)
    until("CreateKey reads only beta's keys", lambda: len(kms.list_keys()["Keys"]) == records_read_by(up, kms.create_key))


def lists_read_only_the_callers_records(world):
    up, acme, beta = two_tenants(world)
    acme_ids, beta_ids = make_keys(acme, 20), make_keys(beta, 2)
    check_costs(up, beta, beta_ids)
    check_lists(acme, acme_ids)


def keys_of_the_release_are_indexed(world):
    with mock.patch.dict(os.environ, {"CAIRN_BINARY": program_of("34b47c5")}):
        up, acme, beta = two_tenants(world)
        acme_ids, beta_ids = make_keys(acme, 20), make_keys(beta, 2)
        equal(up.stop(), 0, "exit status")
    up = world.up(world.dirs(1))
    check_lists(acme.at(up.port), acme_ids)
    check_costs(up, beta.at(up.port), beta_ids)
    check_lists(acme.at(up.port), acme_ids)


if __name__ == "__main__":
    run_cases("tenant_keys", [lists_read_only_the_callers_records, keys_of_the_release_are_indexed])
