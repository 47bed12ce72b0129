#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""AssumeRole with boto3: whom a role trusts, what its sessions may, and when they end.

    tests/iam/roles.py [CASE...]
"""
import json
import time

from tests.cluster.cluster_world import with_cluster
from tests.harness.any_store import any_store
from tests.harness.server_world import equal, run_cases, true
from tests.iam.iam_world import Caller, account_of, allow, member, outcome, policy, root_of, tags, tenant, trust

OBJECTS = "arn:aws:s3:::lake/"
ALL = ["sts:AssumeRole", "sts:TagSession", "sts:SetSourceIdentity"]
BOTH, MINE, NONE = ["ok", "ok"], ["ok", "AccessDenied"], ["AccessDenied"] * 2
READER = allow("s3:GetObject", OBJECTS + "*")


def lake(world):
    up = any_store(world)
    admin = tenant(up, "acme")
    admin.s3.create_bucket(Bucket="lake")
    for key in ("mine/a", "theirs/a"):
        admin.s3.put_object(Bucket="lake", Key=key, Body=b"x")
    return up, admin


def role(admin, name, trusted, *statements, **more):
    arn = admin.iam.create_role(RoleName=name, AssumeRolePolicyDocument=trusted, **more)["Role"]["Arn"]
    if statements:
        admin.iam.put_role_policy(RoleName=name, PolicyName="own", PolicyDocument=policy(*statements))
    return arn


def assume(caller, arn, name="one", **more):
    return caller.session(caller.sts.assume_role(RoleArn=arn, RoleSessionName=name, **more))


def tries(caller, arn, **more):
    return outcome(assume, caller=caller, arn=arn, **more)


def reads(caller):
    return [outcome(caller.s3.get_object, Bucket="lake", Key=key) for key in ("mine/a", "theirs/a")]


def a_role_trusts_whom_it_names(world):
    up, admin = lake(world)
    zeta, may = tenant(up, "zeta"), allow("sts:AssumeRole")
    people = [member(admin, "bob"), member(admin, "carl", may), member(zeta, "dora"), member(zeta, "emil", may)]
    arn = role(admin, "job", trust("*"), READER, Path="/etl/")
    for trusted, wanted in ((people[0].keys["arn"], [0]), (f"arn:aws:iam::{account_of(admin)}:root", [1]), (account_of(zeta), [3]),
                            ([people[2].keys["arn"], people[3].keys["arn"]], [3])):
        admin.iam.update_assume_role_policy(RoleName="job", PolicyDocument=trust(trusted))
        equal([tries(x, arn) for x in people], ["ok" if n in wanted else "AccessDenied" for n in range(4)], f"trusting {trusted}")
    session = assume(people[3], arn)
    equal(session.sts.get_caller_identity()["Arn"], f"arn:aws:sts::{account_of(admin)}:assumed-role/job/one", "the session")
    equal((reads(people[3]), reads(session)), (NONE, BOTH), "from another account")
    equal([tries(people[3], x) for x in (arn + "x", arn.replace("/etl/", "/"))], NONE, "no such role")

    secret = trust(account_of(zeta), Condition={"StringEquals": {"sts:ExternalId": "k-7", "sts:RoleSessionName": "one"}})
    admin.iam.update_assume_role_policy(RoleName="job", PolicyDocument=secret)
    equal([tries(people[3], arn, **x) for x in ({"ExternalId": "k-7"}, {}, {"ExternalId": "k-8"}, {"ExternalId": "k-7", "name": "two"})],
          ["ok"] + ["AccessDenied"] * 3, "an external id")
    equal(admin.iam.get_role(RoleName="job")["Role"]["AssumeRolePolicyDocument"], json.loads(secret), "the trust policy")
    for text in (trust(people[0].keys["arn"] + "x"), policy(READER), "{"):
        equal(outcome(admin.iam.update_assume_role_policy, RoleName="job", PolicyDocument=text), "MalformedPolicyDocument", text)


def sessions_have_no_more_than_they_ask_for(world):
    up, admin = lake(world)
    bob = member(admin, "bob")
    arn = role(admin, "job", trust(bob.keys["arn"]), READER, allow("iam:ListRoles"))
    mine, theirs = (policy(allow("s3:*", f"{OBJECTS}{x}/*")) for x in ("mine", "theirs"))
    shared, foreign = (x.iam.create_policy(PolicyName="mine", PolicyDocument=mine)["Policy"]["Arn"] for x in (admin, root_of(up)))
    limited = assume(bob, arn, Policy=mine)
    equal((reads(limited), outcome(limited.s3.put_object, Bucket="lake", Key="mine/b")), (MINE, "AccessDenied"), "a policy")
    equal([outcome(x.iam.list_roles) for x in (assume(bob, arn), limited)], MINE, "IAM")
    equal(reads(assume(bob, arn, PolicyArns=[{"arn": shared}])), MINE, "a managed policy")
    equal(reads(assume(bob, arn, PolicyArns=[{"arn": shared}], Policy=theirs)), BOTH, "both")
    equal(tries(bob, arn, PolicyArns=[{"arn": foreign}]), "MalformedPolicyDocument", "another account's")
    session = assume(bob, arn)
    admin.iam.put_role_permissions_boundary(RoleName="job", PermissionsBoundary=shared)
    equal(reads(session), MINE, "the role's boundary")
    admin.iam.delete_role_permissions_boundary(RoleName="job")
    equal(reads(session), BOTH, "without it")

    admin.iam.delete_role_policy(RoleName="job", PolicyName="own")
    named = f"arn:aws:sts::{account_of(admin)}:assumed-role/job/two"
    admin.s3.put_bucket_policy(Bucket="lake", Policy=policy(allow("s3:GetObject", OBJECTS + "mine/*", Principal={"AWS": arn}),
                                                            allow("s3:GetObject", OBJECTS + "theirs/*", Principal={"AWS": named})))
    equal([reads(x) for x in (bob, session, assume(bob, arn, "two"))], [NONE, MINE, BOTH], "the bucket names the role, and a session")
    admin.iam.delete_role(RoleName="job")
    equal(reads(session), ["InvalidAccessKeyId"] * 2, "a deleted role")
    role(admin, "job", trust(bob.keys["arn"]), READER)
    equal((reads(session), reads(assume(bob, arn))), (["InvalidAccessKeyId"] * 2, BOTH), "another role of its name")


def tags_and_source_identity_pass_along_a_chain(world):
    _, admin = lake(world)
    bob, by_tag = member(admin, "bob"), allow("s3:GetObject", OBJECTS + "${aws:PrincipalTag/team}/*")
    first = role(admin, "first", trust(bob.keys["arn"]), by_tag, Tags=tags(team="theirs"))
    second = role(admin, "second", trust(first, ALL), by_tag, MaxSessionDuration=7200)
    team = {"Tags": tags(Team="mine")}
    equal([tries(bob, first, **x) for x in (team, {"SourceIdentity": "bob"})], NONE, "each needs its action")
    admin.iam.update_assume_role_policy(RoleName="first", PolicyDocument=trust(bob.keys["arn"], ALL))
    equal((reads(assume(bob, first)), reads(assume(bob, first, **team))), (MINE[::-1], MINE), "the role's tag, the session's")
    equal((tries(bob, second), reads(assume(assume(bob, first, **team), second))), ("AccessDenied", NONE), "a tag that stays behind")
    passing = assume(bob, first, TransitiveTagKeys=["team"], SourceIdentity="bob", **team)
    answer = passing.sts.assume_role(RoleArn=second, RoleSessionName="one")
    equal((reads(bob.session(answer)), answer["SourceIdentity"]), (MINE, "bob"), "what is passed on")
    equal([tries(passing, second, **x) for x in ({"Tags": tags(team="theirs")}, {"SourceIdentity": "eve"}, {"DurationSeconds": 3601})],
          ["InvalidParameterValue", "ValidationError", "ValidationError"], "and is not changed; a chain lasts an hour")
    admin.iam.put_role_policy(RoleName="second", PolicyName="own",
                              PolicyDocument=policy({**READER, "Condition": {"StringEquals": {"aws:SourceIdentity": "bob"}}}))
    equal((reads(bob.session(answer)), reads(assume(assume(bob, first), second))), (BOTH, NONE), "by source identity")

    equal(tries(bob, first, DurationSeconds=3601), "ValidationError", "longer than the role allows")
    admin.iam.update_role(RoleName="first", MaxSessionDuration=43200)
    shown = admin.iam.update_role_description(RoleName="first", Description="night")["Role"]
    equal((shown["MaxSessionDuration"], shown["Description"]), (43200, "night"), "the role")
    before = time.time()
    ends = bob.sts.assume_role(RoleArn=first, RoleSessionName="one", DurationSeconds=43200)["Credentials"]["Expiration"].timestamp()
    true(before - 1 <= ends - 43200 <= time.time(), "twelve hours")
    equal(outcome(admin.iam.update_role, RoleName="first", MaxSessionDuration=43201), "ValidationError", "longer than any")


def a_change_is_in_force_at_every_gateway(_world):
    with_cluster(changes, nodes=3, disks=1, gateways=2)


def changes(cluster):
    here, there = (int(url.rpartition(":")[2]) for url in cluster.shown["gateways"])
    root = Caller(here, cluster.shown)
    bob = member(root, "bob").at(there)
    session = assume(bob, role(root, "job", trust(bob.keys["arn"])))
    equal(outcome(session.s3.list_buckets), "AccessDenied", "what is new is known at once")
    root.iam.attach_role_policy(RoleName="job", PolicyArn="arn:aws:iam::aws:policy/readonly")
    equal((outcome(session.s3.list_buckets), outcome(bob.sts.get_caller_identity)), ("ok", "ok"), "a policy")
    root.iam.delete_access_key(UserName="bob", AccessKeyId=bob.access)
    equal(outcome(bob.sts.get_caller_identity), "InvalidClientTokenId", "a deleted key")


CASES = {case.__name__: case for case in (
    a_role_trusts_whom_it_names, sessions_have_no_more_than_they_ask_for, tags_and_source_identity_pass_along_a_chain,
    a_change_is_in_force_at_every_gateway)}

if __name__ == "__main__":
    run_cases("roles", CASES)
