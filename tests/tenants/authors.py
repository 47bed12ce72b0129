#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Replication destinations have owners. Replication and jobs act with the rights of their author, for as long as those last.

    tests/tenants/authors.py [CASE...]
"""
from tests.harness.form import Form
from tests.iam.iam_world import tenant, trust
from tests.replication.replica_world import Partner
from tests.replication.replication import manifest
from tests.tenants.tenant_world import (Caller, allow, arns, deny, equal, file_of, has, link, member, outcome, policy, read, refusal,
                                        root_of, run_cases, two_tenants, until, upgraded, user, verb, versioned, warnings_of, with_release)


def with_remote(world):
    up, acme, beta = two_tenants(world)
    far = Partner(world, "far")
    versioned(root_of(far), "copy")
    versioned(acme, "acmes")
    versioned(beta, "betas")
    remote_add(up, far)
    return up, acme, beta, far


def with_standby(world):
    up, acme, beta = two_tenants(world)
    far = Partner(world, "far")
    versioned(acme, "acmes")
    remote_add(up, far)
    verb(up, "site", "add", "far")
    return up, acme, beta, far


def remote_add(up, far, *options, name="far"):
    verb(up, "remote", "add", name, f"http://127.0.0.1:{far.port}", f"access-key={far.access}", f"secret-key={far.secret}", *options)


def replicate(caller, bucket="acmes", to="far:copy"):
    rule = {"Status": "Enabled", "Prefix": "", "Destination": {"Bucket": f"arn:cairn:replication::{to}"}}
    caller.s3.put_bucket_replication(Bucket=bucket, ReplicationConfiguration={"Role": "", "Rules": [rule]})


def outcome_of_write(caller, key, bucket="acmes", **more):
    caller.s3.put_object(Bucket=bucket, Key=key, Body=b"data", **more)
    return settled(caller, key, bucket)


def settled(caller, key, bucket="acmes"):
    return until(f"{key} is settled",
                 lambda: (state := caller.s3.head_object(Bucket=bucket, Key=key)["ReplicationStatus"]) != "PENDING" and state)


def says(up, words):
    row = verb(up, "replication", "status", "acmes")["destinations"][0]
    return row["state"] == "waiting" and words in row["error"]


def assert_waits(up, far, key, words):
    root_of(up).s3.put_object(Bucket="acmes", Key=key, Body=b"data", ACL="bucket-owner-full-control")
    until(f"the status says '{words}'", lambda: says(up, words))
    equal(far.s3().get("copy", key).status, 404, key)


def a_destination_belongs_to_its_first_account(world):
    up, acme, beta, far = with_remote(world)
    equal(verb(up, "remote", "share", "far", "copy")["accounts"], [], "at first")
    replicate(acme)
    acme.s3.delete_bucket_replication(Bucket="acmes")
    has(refusal(replicate, caller=beta, bucket="betas")[1], "belongs to another account")
    equal(outcome(beta.s3.get_bucket_replication, Bucket="betas"), "ReplicationConfigurationNotFoundError")
    replicate(acme)
    equal(verb(up, "remote", "share", "far", "copy", "--accounts=beta")["accounts"], ["beta"])
    assert_waits(up, far, "waited", "belongs to another account")
    verb(up, "remote", "share", "far", "copy", "--accounts=*")
    replicate(beta, "betas")
    equal([outcome_of_write(beta, "k", "betas"), settled(acme, "waited")], ["COMPLETED"] * 2, "once it is shared")
    verb(up, "account", "limits", "acme", "--destinations=1")
    has(refusal(replicate, caller=acme, to="far:second")[1], "1 replication destinations")
    remote_add(up, far, "--replace", "--accounts=beta")
    equal(refusal(replicate, caller=acme), refusal(replicate, caller=acme, to="absent:copy"), "as if absent")
    until("the status says why", lambda: acme.s3.put_object(Bucket="acmes", Key="probe") and says(up, "--accounts"))
    verb(up, "remote", "remove", "far", "--force")


def a_destination_has_one_owner_through_all_remotes(world):
    up, acme, beta, far = with_remote(world)
    replicate(acme)
    remote_add(up, far, name="twin")
    has(refusal(replicate, caller=beta, bucket="betas", to="twin:copy")[1], "belongs to another account")
    for name, url, more in (("spelled", f"https://127.0.0.1:{far.port}/", []), ("far", f"http://localhost:{far.port}", ["--replace"]),
                            ("moved", f"http://LOCALHOST:{far.port}", [])):
        verb(up, "remote", "add", name, url, f"access-key={far.access}", f"secret-key={far.secret}", *more)
        equal(outcome(replicate, caller=beta, bucket="betas", to=f"{name}:copy"), "AccessDenied", name)
    remote_add(up, up, name="other")
    equal(verb(up, "remote", "share", "other", "copy")["accounts"], [], "a bucket of that name at another service")
    verb(up, "remote", "share", "twin", "copy", "--accounts=beta")
    assert_waits(up, far, "waited", "belongs to another account")


def status_names_a_removed_remote(world):
    up, acme, _, far = with_remote(world)
    replicate(acme)
    verb(up, "remote", "remove", "far", "--force")
    acme.s3.put_object(Bucket="acmes", Key="k")
    equal(says(up, "the remote was removed"), True, "the destination waits")
    has(up.cli("status", "--verbose", json_wanted=False)[1], "the remote was removed")
    remote_add(up, far)
    equal(settled(acme, "k"), "COMPLETED", "once it is added again")
    verb(up, "remote", "remove", "far", "--force")
    acme.s3.delete_bucket_replication(Bucket="acmes")
    equal(verb(up, "journal")["readers"], [], "readers")


def rules_of_a_role_stop_with_who_assumed_it(world):
    up, acme, _, far = with_remote(world)
    bob = user(up, "bob", "--account=acme")
    trusted = trust([bob.keys["arn"], root_of(up).sts.get_caller_identity()["Arn"]])
    role = acme.iam.create_role(RoleName="role", AssumeRolePolicyDocument=trusted)["Role"]["Arn"]
    acme.iam.put_role_policy(RoleName="role", PolicyName="all", PolicyDocument=policy(allow("s3:*")))
    bobs, roots = (who.session(who.sts.assume_role(RoleArn=role, RoleSessionName="any")) for who in (bob, root_of(up)))
    replicate(bobs)
    verb(up, "key", "delete", bob.access)
    equal(outcome_of_write(acme, "rotated"), "COMPLETED", "after the user's key is deleted")
    verb(up, "user", "disable", "bob")
    assert_waits(up, far, "disabled", "disabled")
    verb(up, "user", "enable", "bob")
    equal(settled(acme, "disabled"), "COMPLETED")
    verb(up, "user", "delete", "bob")
    user(up, "bob", "--account=acme")
    assert_waits(up, far, "namesake", "is deleted")
    has(refusal(replicate, caller=bobs)[1], "assume the role again")
    replicate(roots)
    equal(settled(acme, "namesake"), "COMPLETED", "through root's session")
    verb(up, "session", "revoke", f"--key={roots.access}")
    assert_waits(up, far, "revoked", "revoked")


def replicas_are_judged_by_what_they_carry(world):
    _, acme, _, far = with_remote(world)
    replicate(acme)

    def forbid(action, condition):
        root_of(far).s3.put_bucket_policy(Bucket="copy", Policy=policy(deny(action, arns("copy"), Principal="*", Condition=condition)))

    forbid("s3:PutObject", {"StringNotEquals": {"s3:x-amz-acl": "bucket-owner-full-control"}})
    equal([far.s3().put("copy", "k", b"data", {**manifest(), **claim}).code for claim in ({}, {"x-amz-acl": "bucket-owner-full-control"})],
          ["AccessDenied", "InvalidArgument"], "an ACL that the replica would not get")
    for action in ("s3:PutObject", "s3:PutObjectTagging", "s3:ReplicateObject"):
        forbid(action, {"StringEquals": {"s3:RequestObjectTag/class": "secret"}})
        equal([outcome_of_write(acme, action + value, Tagging=f"class={value}") for value in ("open", "secret")], ["COMPLETED", "FAILED"],
              action)
    forbid("s3:PutObject", {"StringNotEquals": {"s3:x-amz-server-side-encryption": "AES256"}})
    equal([outcome_of_write(acme, "encrypted", ServerSideEncryption="AES256"), outcome_of_write(acme, "plain")], ["COMPLETED", "FAILED"])


def rules_copy_what_their_author_may_read(world):
    _, acme, _, far = with_remote(world)
    elsewhere = {"NotIpAddress": {"aws:SourceIp": "127.0.0.0/8"}}
    unsigned = {"StringNotEquals": {"s3:signatureversion": "AWS4-HMAC-SHA256"}}
    acme.s3.put_bucket_policy(Bucket="acmes", Policy=policy(*(deny("s3:*", arns("acmes"), Principal="*", Condition=condition)
                                                              for condition in (elsewhere, unsigned))))
    statements = [allow("s3:*"), deny("s3:GetObject", "arn:aws:s3:::acmes/hr/*"),
                  deny("s3:Get*", Condition={"StringEquals": {"s3:ExistingObjectTag/class": "secret"}})]
    for author in (member(acme, "author", *statements),
                   acme.session(acme.sts.get_federation_token(Name="guest", Policy=policy(*statements)))):
        replicate(author)
        equal([outcome_of_write(acme, "open", ServerSideEncryption="AES256"), outcome_of_write(acme, "hr/pay"),
               outcome_of_write(acme, "tagged", Tagging="class=secret")], ["COMPLETED", "FAILED", "FAILED"])
    replicate(member(acme, "blind", allow("s3:PutReplicationConfiguration")))
    equal([outcome_of_write(acme, "later"), far.s3().list_all("copy")], ["FAILED", ["open"]])


def rules_stop_with_their_author(world):
    up, acme, _, far = with_remote(world)
    author = user(up, "author", "--account=acme", "--policy=readwrite")
    replicate(author)
    verb(up, "key", "delete", author.access)
    equal(outcome_of_write(acme, "rotated"), "COMPLETED", "after the author's key is deleted")
    for words, stop, start in [("disabled", ["user", "disable", "author"], ["user", "enable", "author"]),
                               ("suspended", ["account", "suspend", "acme"], ["account", "resume", "acme"]),
                               ("lost", ["policy", "detach", "readwrite", "--user=author"],
                                ["policy", "attach", "readwrite", "--user=author"])]:
        verb(up, *stop)
        assert_waits(up, far, words, words)
        has(up.cli("status", "--verbose", json_wanted=False)[1], words)
        verb(up, *start)
        equal(settled(acme, words), "COMPLETED", words)
    verb(up, "user", "delete", "author")
    user(up, "author", "--account=acme", "--policy=readwrite")
    assert_waits(up, far, "namesake", "is deleted")
    role = acme.iam.create_role(RoleName="role", AssumeRolePolicyDocument=trust(acme.keys["arn"]))["Role"]["Arn"]
    acme.iam.put_role_policy(RoleName="role", PolicyName="all", PolicyDocument=policy(allow("s3:*")))
    replicate(acme.session(acme.sts.assume_role(RoleArn=role, RoleSessionName="any")))
    equal(settled(acme, "namesake"), "COMPLETED", "with a new author")
    acme.iam.delete_role_policy(RoleName="role", PolicyName="all")
    assert_waits(up, far, "role", "has lost")


def a_job_pauses_when_its_operator_is_deleted(world):
    up, acme, _ = two_tenants(world)
    acme.s3.create_bucket(Bucket="bucket")
    raw = link(acme)
    for number in range(1200):  # at one a second, the job outlasts the case's time-out
        equal(raw.put("bucket", f"k{number}", b"x").status, 200, "put")
    verb(up, "policy", "put", "jobs", file_of(world, policy(allow("cairn:*"))))
    first, second = (user(up, name, "--account=root", "--policy=jobs") for name in ("first", "second"))

    def run(caller: Caller, *words):
        return up.cli(*words, env={"CAIRN_ACCESS_KEY": caller.access, "CAIRN_SECRET_KEY": caller.secret})[1]

    def paused():
        return until("it is paused", lambda: (job := verb(up, "job", "show", number))["state"] == "paused" and job["why"])

    other, number = (str(run(who, "batch", "verify", "--from=s3://bucket", "--rate=1")["id"]) for who in (second, first))
    verb(up, "user", "delete", "first")
    has(paused(), "user/first")
    equal([verb(up, "job", "show", other)["why"], run(second, "job", "resume", number)["why"]], [None, None], "jobs of the second")
    verb(up, "policy", "detach", "jobs", "--user=second")
    has(paused(), "user/second")


def rules_of_the_release_go_on(world):
    world.form = Form.SERVER
    with with_release():
        up, acme, beta, far = with_remote(world)
        replicate(member(acme, "blind", allow("s3:PutReplicationConfiguration")))
        remote_add(up, far, name="twin")
        replicate(beta, "betas", "twin:copy")
    up, acme, beta = upgraded(world, up, acme, beta)
    equal([outcome_of_write(acme, "a"), outcome_of_write(beta, "b", "betas")], ["COMPLETED"] * 2, "a shared destination")
    equal(sorted(verb(up, "remote", "share", "far", "copy")["accounts"]), ["acme", "beta"])
    has(warnings_of(up, "acmes"), "no author")
    replicate(acme)
    third = tenant(up, "third")
    versioned(third, "thirds")
    equal([warnings_of(up, "acmes"), outcome(replicate, caller=third, bucket="thirds")], ["", "AccessDenied"])


def objects_keep_their_owner_at_a_standby(world):
    up, acme, beta, far = with_standby(world)
    keys = []
    for name, more in (("plain", {}), ("encrypted", {"ServerSideEncryption": "AES256"})):
        acme.s3.put_object(Bucket="acmes", Key=name, Body=b"data", **more)
        upload = {"Bucket": "acmes", "Key": f"{name}-parts"}
        upload["UploadId"] = acme.s3.create_multipart_upload(**upload, **more)["UploadId"]
        parts = [{"PartNumber": number, "ETag": acme.s3.upload_part(**upload, PartNumber=number, Body=bytes(5 << 20))["ETag"]}
                 for number in (1, 2)]
        acme.s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})
        keys += [name, upload["Key"]]
    root_of(up).s3.put_object(Bucket="acmes", Key="roots", Body=b"data")
    until("all have arrived", lambda: all(far.s3().get("acmes", key).status == 200 for key in [*keys, "roots"]))
    until("the users have arrived", lambda: all(outcome(caller.at(far.port).s3.list_buckets) == "ok" for caller in (acme, beta)))
    for port in (up.port, far.port):
        equal([read(acme.at(port), "acmes", key) for key in [*keys, "roots"]], ["ok"] * 4 + ["AccessDenied"])
        equal(read(beta.at(port), "acmes", "plain"), "AccessDenied", "another tenant")


def the_standbys_remote_is_closed_to_tenants(world):
    _, acme, _, _ = with_standby(world)
    equal(refusal(replicate, caller=acme), refusal(replicate, caller=acme, to="absent:copy"), "as if absent")


def an_old_rule_into_the_standby_is_paused(world):
    world.form = Form.SERVER
    with with_release():
        up, acme, _, _ = with_standby(world)
        replicate(acme)
    up, acme = upgraded(world, up, acme)
    acme.s3.put_object(Bucket="acmes", Key="k")
    until("the status says why", lambda: "only root's account" in str(verb(up, "replication", "status", "acmes")))


def deletes_reach_a_full_destination(world):
    up, acme, _ = two_tenants(world)
    far = Partner(world, "far")
    holder = tenant(far, "holder")
    versioned(holder, "copy")
    versioned(acme, "acmes")
    remote_add(up, holder, "parallel=1")
    replicate(member(acme, "author", allow("s3:PutReplicationConfiguration"),
                     allow("s3:GetObject", Condition={"StringEquals": {"s3:ExistingObjectTag/class": "open"}})))
    equal(outcome_of_write(acme, "k", Tagging="class=open"), "COMPLETED")
    verb(far, "quota", "set", "account", "holder", "--size=4")
    for key in ("absent", "k"):
        acme.s3.delete_object(Bucket="acmes", Key=key)
    until("the delete has arrived", lambda: far.s3().get("copy", "k").status == 404)


if __name__ == "__main__":
    run_cases("authors", [a_destination_belongs_to_its_first_account, rules_copy_what_their_author_may_read, rules_stop_with_their_author,
                          a_job_pauses_when_its_operator_is_deleted, rules_of_the_release_go_on,
                          objects_keep_their_owner_at_a_standby,
                          the_standbys_remote_is_closed_to_tenants, an_old_rule_into_the_standby_is_paused,
                          deletes_reach_a_full_destination, a_destination_has_one_owner_through_all_remotes, status_names_a_removed_remote,
                          rules_of_a_role_stop_with_who_assumed_it, replicas_are_judged_by_what_they_carry])
