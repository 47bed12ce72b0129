#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Groups that are many, left out or spelled differently: with a real slapd, and a mock issuer whose tokens are shaped as Entra ID's."""
import json
import os
import uuid
from unittest import mock

from tests.harness.form import Form
from tests.harness.past_program import program_of
from tests.harness.server_world import equal, run_cases
from tests.iam.federation import issuer_add, refused
from tests.iam.federation_world import GROUPS, PEOPLE, SERVICE, SERVICE_PASSWORD, Slapd, lake, ldap, policy_make, readable, web
from tests.iam.iam_world import allow, policy, verb
from tests.iam.mock_issuer import jwk_of

ANN, BOB = "arn:aws:s3:::lake/ann/*", "arn:aws:s3:::lake/bob/*"
IN, NOT_IN = "ForAnyValue:StringEquals", "ForAllValues:StringNotEquals"


def reads(effect, resource, operator, key, group):
    return allow("s3:GetObject", resource, Effect=effect, Condition={operator: {key: group}})


def partial_list_check(up, login, key, mapped, unmapped):
    """The user is in both groups and in too many others. The provider is called corp."""
    policy_make(up, "rule", reads("Allow", ANN, IN, key, mapped), reads("Allow", BOB, NOT_IN, key, unmapped))
    verb(up, "idp", "attach", "corp", "rule", "--group", mapped)
    keys = login()
    equal(readable(up, keys), ["ann"], "under Allows")
    policy_make(up, "rule", allow("s3:GetObject"), reads("Deny", ANN, IN, key, unmapped), reads("Deny", BOB, NOT_IN, key, mapped))
    equal(readable(up, keys), ["bob"], "under Denies")
    verb(up, "idp", "set", "corp", "session-groups=mapped")
    equal(readable(up, login()), ["ann", "bob"], "where only groups with policies count")


def a_token_names_500_groups(world):
    up, _ = lake(world)
    issuer, groups = issuer_add(up, "corp"), [str(uuid.UUID(int=number)) for number in range(500)]
    partial_list_check(up, lambda: web(up, issuer.token(groups=groups)), "jwt:groups", groups[-1], groups[-2])


def withheld_groups_are_not_taken_for_none(world):
    up, root = lake(world)
    policy_make(up, "rule", allow("s3:GetObject"), reads("Deny", BOB, IN, "jwt:groups", "contractors"))
    issuer = issuer_add(up, "corp", "policy=rule")
    role = {"RoleSessionName": "ann", "RoleArn": root.iam.create_role(RoleName="staff", AssumeRolePolicyDocument=policy({
        "Effect": "Allow", "Action": "sts:AssumeRoleWithWebIdentity", "Principal": {"Federated": issuer.arn},
        "Condition": {NOT_IN: {"jwt:groups": "contractors"}}}))["Role"]["Arn"]}
    equal((readable(up, web(up, issuer.token())), web(up, issuer.token(), **role)["Code"]), (["ann", "bob"], "ok"), "in no group")
    tokens = [issuer.token(_claim_names={"groups": "src1"}), issuer.token(hasgroups=True)]
    for token in tokens:
        equal((readable(up, web(up, token)), web(up, token, **role)["Code"]), (["ann"], "AccessDenied"), "in unknown groups")
    verb(up, "idp", "attach", "corp", "anns", "--group", "contractors")
    verb(up, "idp", "set", "corp", "policy-claim=roles")
    for token in (*tokens, issuer.token(_claim_names={"roles": "src1"})):
        refused(web(up, token), "IDPRejectedClaim", "out of the token")
    equal(readable(up, web(up, issuer.token(_claim_names={"address": "src1"}))), ["ann", "bob"], "without a claim that nothing uses")


def an_issuer_without_a_scheme_is_https(world):
    up, _ = lake(world)
    issuer = issuer_add(up, "plain", "policy=bobs")
    name = issuer.url.removeprefix("http://")
    equal(web(up, issuer.token(iss=name))["Code"], "InvalidIdentityToken", "for a provider with http")
    keys = json.dumps({"keys": [jwk_of("p256", issuer.keys["p256"])]})
    verb(up, "idp", "add", "secure", "oidc", f"https://{name}/secure", "client-id=app", "policy=anns", f"keys={keys}")
    equal(readable(up, web(up, issuer.token(iss=f"{name}/secure", aud="app"))), ["ann"], "for one with https")


def bob(up):
    return ldap(up, "bob", "password of bob")


def a_directory_names_500_groups(world):
    up, _ = lake(world)
    groups = [f"cn=g{number},{GROUPS}" for number in range(500)]
    with Slapd(world, [f"dn: {group}\nobjectClass: posixGroup\ngidNumber: 1\nmemberUid: bob" for group in groups]) as slapd:
        verb(up, "idp", "add", "corp", "ldap", slapd.url, *slapd.settings, "group-filter=(memberUid=%s)")
        partial_list_check(up, lambda: bob(up), "ldap:groups", groups[-1], groups[-2])
        equal(slapd.logged("(memberUid=bob)"), 2, "searches for the groups of two logins")
        verb(up, "idp", "set", "corp", "group-filter=(|(memberUid=%s)(cn=staff))")
        refused(bob(up), "AccessDenied", "than the directory returns")  # slapd ends a list after 500 entries


def names_compare_as_in_the_directory(world):
    up, _ = lake(world)
    with Slapd(world, [f"dn: cn=Ärzte Süd,{GROUPS}\nobjectClass: groupOfNames\nmember: cn=Bob,{PEOPLE}"]) as slapd:
        verb(up, "idp", "add", "corp", "ldap", slapd.url, *slapd.settings, "policy=readwrite")
        for name in ("ärzte süd", "Ärzte süd", "ÄRZTE  SÜD", "A\u0308rzte Su\u0308d"):
            policy_make(up, "rule", reads("Deny", ANN, "ForAnyValue:StringLike", "ldap:groups", f"cn={name},*"))
            verb(up, "idp", "attach", "corp", "rule", "--group", f"cn={name},{GROUPS}")
            equal(readable(up, bob(up)), ["bob"], f"with a Deny for {name}")
            verb(up, "idp", "detach", "corp", "rule", "--group", f"cn=ärzte sÜd,{GROUPS}")
        verb(up, "idp", "attach", "corp", "rule", "--group", f"cn=arzte sud,{GROUPS}")
        equal(readable(up, bob(up)), ["ann", "bob"], "with a Deny for another group")


def every_spelling_of_the_release_applies(world):
    world.form = Form.SERVER
    with Slapd(world, [f"dn: cn=Ärzte Süd,{GROUPS}\nobjectClass: groupOfNames\nmember: cn=Bob,{PEOPLE}"]) as slapd:
        with mock.patch.dict(os.environ, {"CAIRN_BINARY": program_of("34b47c5")}):
            up, _ = lake(world)
            verb(up, "idp", "add", "corp", "ldap", slapd.url, *slapd.settings)
            policy_make(up, "rule", allow("s3:GetObject", ANN, Effect="Deny"))
            for name, given in (("Ärzte Süd", "anns"), ("ärzte süd", "bobs"), ("ÄRZTE SÜD", "rule")):
                verb(up, "idp", "attach", "corp", given, "--group", f"cn={name},{GROUPS}")
            up.stop()
        up = world.up(world.dirs(1))
        equal(readable(up, bob(up)), ["bob"], "after the upgrade")
        equal(sorted(verb(up, "idp", "test", "corp", "--user", "bob")["user"]["policies"]), ["anns", "bobs", "rule"], "as shown")
        verb(up, "idp", "detach", "corp", "rule", "--group", f"cn=ÄRZTE SÜD,{GROUPS}")
        equal(readable(up, bob(up)), ["ann", "bob"], "without the Deny")


def a_refused_bind_password_is_not_repeated(world):
    up, _ = lake(world)
    with Slapd(world) as slapd:
        verb(up, "idp", "add", "corp", "ldap", f"{slapd.url},{slapd.tls_url}", *slapd.settings, "policy=bobs")
        verb(up, "idp", "set", "corp", "bind-password=outdated")
        equal({bob(up)["Code"] for _ in range(10)}, {"IDPCommunicationError"}, "logins")
        equal(slapd.logged(f'BIND dn="{SERVICE}" method'), 1, "attempts")
        verb(up, "idp", "set", "corp", f"bind-password={SERVICE_PASSWORD}")
        equal([ldap(up, "bob", "wrong")["Code"], bob(up)["Code"]], ["AccessDenied", "ok"], "logins with the new bind-password")


if __name__ == "__main__":
    run_cases("provider_groups", {case.__name__: case for case in (
        a_token_names_500_groups, withheld_groups_are_not_taken_for_none, an_issuer_without_a_scheme_is_https, a_directory_names_500_groups,
        names_compare_as_in_the_directory, every_spelling_of_the_release_applies, a_refused_bind_password_is_not_repeated)})
