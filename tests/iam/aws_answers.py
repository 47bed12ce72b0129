#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Fields and error codes of IAM and STS that programs written for AWS rely on."""
import datetime
import http.client
import json
import re
import urllib.parse

from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from tests.harness.server_world import equal, run_cases
from tests.harness.waiting import until
from tests.iam.federation_world import written
from tests.iam.iam import READS, acme, errors
from tests.iam.iam_world import Caller, account_of, allow, member, outcome, policy, root_of, tags, trust, verb


def presigned(caller, service, minutes_ago=0, **params):
    """The status and code of a GET that is signed in its query, without X-Amz-Expires."""
    date = (datetime.datetime.now(datetime.UTC) - datetime.timedelta(minutes=minutes_ago)).strftime("%Y%m%dT%H%M%SZ")
    target = "/?" + urllib.parse.urlencode({
        **params, "X-Amz-Algorithm": "AWS4-HMAC-SHA256", "X-Amz-Date": date, "X-Amz-SignedHeaders": "host",
        "X-Amz-Credential": f"{caller.access}/{date[:8]}/us-east-1/{service}/aws4_request"})
    request = AWSRequest("GET", f"http://127.0.0.1:{caller.port}{target}")
    request.context["timestamp"] = date
    signer = SigV4Auth(Credentials(caller.access, caller.secret), service, "us-east-1")
    signature = signer.signature(signer.string_to_sign(request, signer.canonical_request(request)), request)
    connection = http.client.HTTPConnection("127.0.0.1", caller.port, timeout=120)
    connection.request("GET", f"{target}&X-Amz-Signature={signature}")
    answer = connection.getresponse()
    return answer.status, "".join(re.findall("<Code>(.*?)<", answer.read().decode()))


def signatures_in_the_query(world):
    _, admin = acme(world)
    who = {"Action": "GetCallerIdentity", "Version": "2011-06-15"}
    equal([presigned(admin, "sts", age, **who)[0] for age in (0, 10, 16)], [200, 200, 400], "by their age in minutes")
    equal(presigned(admin, "iam", Action="ListUsers", Version="2010-05-08"), (200, ""), "IAM")
    equal(presigned(admin, "ec2", **who), (403, "SignatureDoesNotMatch"), "the scope of another service")
    equal(presigned(admin, "s3"), (400, "AuthorizationQueryParametersError"), "S3")


def a_renamed_group_keeps_its_members(world):
    up, tenant = acme(world)
    for admin in (tenant, root_of(up)):
        iam, users = admin.iam, {name: member(admin, name) for name in ("ann", "bob", "eve")}
        group_id = iam.create_group(GroupName="web")["Group"]["GroupId"]
        iam.create_group(GroupName="all")
        iam.put_group_policy(GroupName="web", PolicyName="reads", PolicyDocument=READS)
        for name in users:
            iam.add_user_to_group(GroupName="web", UserName=name)
        iam.add_user_to_group(GroupName="all", UserName="bob")
        equal(outcome(iam.update_group, GroupName="web", NewGroupName="all"), "EntityAlreadyExists", "a name that is taken")
        for old, new in (("web", "site"), ("site", "Site")):
            iam.update_group(GroupName=old, NewGroupName=new)
            shown = iam.get_group(GroupName=new)
            equal((shown["Group"]["GroupId"], [one["UserName"] for one in shown["Users"]]), (group_id, list(users)), new)
            for listed in (iam.list_groups(), iam.list_groups_for_user(UserName="bob")):
                equal({one["GroupName"] for one in listed["Groups"]}, {"all", new}, "groups")
            equal({outcome(one.s3.list_buckets) for one in users.values()}, {"ok"}, "the members' rights")
        iam.remove_user_from_group(GroupName="Site", UserName="eve")
        equal(outcome(users["eve"].s3.list_buckets), "AccessDenied", "a former member")


def an_interrupted_rename_loses_no_policy(world):
    up, _ = acme(world)
    iam, long_name = root_of(up).iam, "g" * 128
    iam.create_group(GroupName="web")
    for name in ("ann", "bob"):
        iam.create_user(UserName=name)
        iam.add_user_to_group(GroupName="web", UserName=name)

    def document(size):
        return written(world, "policy.json", policy(allow("s3:GetObject", Sid="s" * size)))

    def fits(name, size):
        return up.cli("policy", "put", name, document(size), "--user", "bob")[0] == 0

    def rename():
        return outcome(iam.update_group, GroupName="web", NewGroupName=long_name)

    # Fill bob's record, so that the longer name does not fit and the rename stops after ann.
    for _ in range(5):
        verb(up, "key", "create", "bob", "--policy", document(19000))
    last, size = next(name for name in "abcdefghij" if not fits(name, 19000)), 0
    for step in (2**power for power in range(14, 4, -1)):
        size += step if fits(last, size + step) else 0
    equal((rename(), len(iam.list_groups()["Groups"])), ("LimitExceeded", 2), "interrupted")
    iam.delete_user_policy(UserName="bob", PolicyName="a")
    iam.put_group_policy(GroupName=long_name, PolicyName="later", PolicyDocument=READS)
    equal(rename(), "ConcurrentModification", "while only the new name has the policy")
    iam.put_group_policy(GroupName="web", PolicyName="later", PolicyDocument=READS)
    equal((rename(), len(iam.list_groups()["Groups"]), len(iam.get_group(GroupName=long_name)["Users"])), ("ok", 1, 2), "resumed")


def root_manages_further_keys(world):
    up, _ = acme(world)
    iam = root_of(up).iam
    equal((iam.list_access_keys()["AccessKeyMetadata"], outcome(iam.delete_access_key, AccessKeyId=up.access)), ([], "NoSuchEntity"))
    keys = [iam.create_access_key()["AccessKey"] for _ in range(2)]
    first, second = (Caller(up.port, {"access_key": key["AccessKeyId"], "secret_key": key["SecretAccessKey"]}) for key in keys)
    equal([outcome(first.s3.create_bucket, Bucket="made"), outcome(second.iam.list_users)], ["ok", "AccessDenied"], "their rights")
    iam.update_access_key(AccessKeyId=first.access, Status="Inactive")
    iam.delete_access_key(AccessKeyId=second.access)
    equal([(key["AccessKeyId"], key["Status"]) for key in iam.list_access_keys()["AccessKeyMetadata"]], [(first.access, "Inactive")])
    equal({outcome(one.s3.list_buckets) for one in (first, second)}, {"InvalidAccessKeyId"}, "afterwards")


def last_uses_are_shown(world):
    _, admin = acme(world)
    iam, ann, bob = admin.iam, member(admin, "ann"), member(admin, "bob")

    def last_use(user):
        used = iam.get_access_key_last_used(AccessKeyId=user.access)["AccessKeyLastUsed"]
        return used["ServiceName"], used["Region"]

    role = iam.create_role(RoleName="r", AssumeRolePolicyDocument=trust(account_of(admin)))["Role"]
    equal((len(role["RoleId"]), iam.get_role(RoleName="r")["Role"]["RoleLastUsed"], last_use(ann)), (21, {}, ("N/A", "N/A")), "unused")
    equal(iam.get_role(RoleName="r")["Role"]["RoleId"], role["RoleId"], "the id as it was stored")
    outcome(ann.s3.list_buckets)
    account_of(bob)
    account_of(admin.session(admin.sts.assume_role(RoleArn=role["Arn"], RoleSessionName="once")))
    used = until("the role's use is noted", lambda: iam.get_role(RoleName="r")["Role"]["RoleLastUsed"])
    equal((sorted(used), last_use(ann), last_use(bob)), (["LastUsedDate", "Region"], ("s3", "us-east-1"), ("sts", "us-east-1")), "used")


def simulations_give_reasons(world):
    _, admin = acme(world)
    iam, bob = admin.iam, member(admin, "bob", allow("s3:PutObject", Condition={"Bool": {"aws:SecureTransport": "true"}}))
    first, second = json.dumps(allow("s3:ListBucket", Condition={"StringEquals": {"s3:prefix": '"}{'}})), json.dumps(allow("s3:GetObject"))
    iam.create_group(GroupName="web")
    iam.add_user_to_group(GroupName="web", UserName="bob")
    iam.put_group_policy(GroupName="web", PolicyName="own",
                         PolicyDocument=f'{{"Version": "2012-10-17", "Statement": [{first},\n{second}]}}')
    managed = iam.create_policy(PolicyName="deletes", PolicyDocument=policy(allow("s3:DeleteObject")))["Policy"]["Arn"]
    iam.attach_user_policy(UserName="bob", PolicyArn=managed)
    get, put, delete = iam.simulate_principal_policy(PolicySourceArn=bob.keys["arn"], ResourceArns=["arn:aws:s3:::lake/a"],
                                                     ActionNames=["s3:GetObject", "s3:PutObject", "s3:DeleteObject"])["EvaluationResults"]
    equal(get["ResourceSpecificResults"], [{
        "EvalResourceName": "arn:aws:s3:::lake/a", "EvalResourceDecision": "allowed", "MissingContextValues": [],
        "MatchedStatements": [{"SourcePolicyId": "own", "SourcePolicyType": "group", "StartPosition": {"Line": 2, "Column": 2},
                               "EndPosition": {"Line": 2, "Column": len(second) + 1}}]}], "a statement of the group")
    equal((put["MissingContextValues"], delete["MissingContextValues"]), (["aws:SecureTransport"], []), "missing keys")
    equal(delete["MatchedStatements"][0]["SourcePolicyType"], "user-managed", "an attached policy")


def parameters_are_checked_as_on_aws(world):
    up, admin = acme(world)
    iam, twins, typo = admin.iam, tags(Team="a", team="b"), "this is not an ARN at all"
    errors((admin.sts.assume_role, {"RoleArn": typo, "RoleSessionName": "ann"}, "ValidationError"),
           (iam.attach_user_policy, {"UserName": "acme", "PolicyArn": typo}, "ValidationError"),
           (iam.detach_user_policy, {"UserName": "acme", "PolicyArn": typo}, "ValidationError"),
           (iam.get_role, {"RoleName": "r" * 65}, "ValidationError"),
           (admin.sts.get_federation_token, {"Name": "guest", "Tags": twins}, "InvalidParameterValue"),
           (iam.tag_user, {"UserName": "acme", "Tags": twins}, "InvalidInput"))
    arn = iam.create_open_id_connect_provider(Url="https://issuer.example", ThumbprintList=["z" * 40],
                                              Tags=twins)["OpenIDConnectProviderArn"]
    iam.untag_open_id_connect_provider(OpenIDConnectProviderArn=arn, TagKeys=["Team"])
    equal(iam.get_open_id_connect_provider(OpenIDConnectProviderArn=arn)["Tags"], tags(team="b"), "tags of a provider")
    equal(root_of(up).iam.get_account_summary()["SummaryMap"]["UsersQuota"], 2**31 - 1, "the quota of root's account")


if __name__ == "__main__":
    run_cases("aws_answers", {case.__name__: case for case in (
        signatures_in_the_query, a_renamed_group_keeps_its_members, last_uses_are_shown, simulations_give_reasons,
        parameters_are_checked_as_on_aws, an_interrupted_rename_loses_no_policy, root_manages_further_keys)})
