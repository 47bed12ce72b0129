#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""IAM, STS and KMS answer for another account's resources exactly as for resources that do not exist.

The calls are generated from botocore's models, so a new action is covered at once.
"""
import json
import uuid

import botocore
import botocore.exceptions

from tests.iam.federation_world import web
from tests.iam.iam_world import trust
from tests.iam.mock_issuer import CLIENT, MockIssuer
from tests.tenants.tenant_world import account_of, allow, equal, member, outcome, policy, run_cases, true, two_tenants, verb

OTHER_ARGUMENTS = {"Plaintext": b"x", "AliasName": "alias/new", "Policy": policy(allow("kms:*", Principal="*")),
                   "PolicyDocument": policy(allow("s3:*")), "VersionId": "v1", "Status": "Inactive", "ActionNames": ["s3:GetObject"]}


def actions_of(client):
    model = client.meta.service_model
    return [model.operation_model(name) for name in model.operation_names]


def answer(call, **arguments):
    try:
        return str({name: value for name, value in call(**arguments).items() if name != "ResponseMetadata"})
    except botocore.exceptions.ClientError as error:
        return str((error.response["ResponseMetadata"]["HTTPStatusCode"], error.response["Error"]))


def call_with(client, action, given):
    """It passes those of `given` that the action takes, and something valid for the rest of what it requires."""
    shape, arguments = action.input_shape, {}
    for name, part in shape.members.items() if shape else ():
        if name in given:
            arguments[name] = given[name]
        elif name in shape.required_members:
            arguments[name] = OTHER_ARGUMENTS.get(name, {"list": [], "structure": {}, "map": {}}.get(part.type_name, "default"))
    return answer(getattr(client, botocore.xform_name(action.name)), **arguments)


def differences(first, second):
    return "\n".join(f"{name}: {first[name]} != {second[name]}" for name in first if first[name] != second[name])


def key_answers(caller, name, blob):
    kms = caller.client("kms", parameter_validation=False)
    naming = dict.fromkeys(("KeyId", "TargetKeyId", "DestinationKeyId"), name)
    answers = {action.name: call_with(kms, action, {**naming, "CiphertextBlob": blob, "NumberOfBytes": 32})
               for action in actions_of(kms) if naming.keys() & action.input_shape.members.keys()}
    true(sum("NotFoundException" in text for text in answers.values()) > 20, f"too few calls say that the key is absent: {answers}")
    answers["PutObject"] = answer(caller.s3.put_object, Bucket="beta", Key="k", ServerSideEncryption="aws:kms", SSEKMSKeyId=name)
    return answers


def foreign_keys_answer_as_absent_ones(world):
    _, acme, beta = two_tenants(world)
    beta.s3.create_bucket(Bucket="beta")
    theirs, own = acme.client("kms"), beta.client("kms")
    blob = own.encrypt(KeyId=own.create_key()["KeyMetadata"]["KeyId"], Plaintext=b"x")["CiphertextBlob"]
    arn, absent = f"arn:aws:kms:us-east-1:{account_of(acme)}:", str(uuid.uuid4())
    names = [absent, f"{arn}key/{absent}", f"{arn}alias/merger", f"{arn}alias/aws/s3"]
    before = [key_answers(beta, name, blob) for name in names]
    for_acme = allow("kms:*", Principal="*", Condition={"StringEquals": {"kms:CallerAccount": account_of(acme)}})
    key = theirs.create_key(Policy=policy(for_acme))["KeyMetadata"]["KeyId"]
    theirs.create_alias(AliasName="alias/merger", TargetKeyId=key)
    theirs.describe_key(KeyId="alias/aws/s3")  # creates the default key
    for name, wanted in zip(names, before, strict=True):
        got = {action: text.replace(key, absent) for action, text in key_answers(beta, name.replace(absent, key), blob).items()}
        true(got == wanted, f"{name}\n{differences(got, wanted)}")
    their_blob = theirs.encrypt(KeyId=key, Plaintext=b"x")["CiphertextBlob"]
    equal(outcome(own.decrypt, CiphertextBlob=their_blob), "NotFoundException", "a key that only the ciphertext names")


def shared_keys_work_and_explain_refusals(world):
    _, acme, beta = two_tenants(world)
    kms, owner = beta.client("kms"), allow("kms:*", Principal={"AWS": account_of(acme)})
    by_name = allow("kms:Encrypt", Principal={"AWS": account_of(beta)})
    by_condition = allow("kms:Encrypt", Principal="*", Condition={"StringEquals": {"kms:CallerAccount": account_of(beta)}})
    for statement, code in ((by_name, "AccessDeniedException"), (by_condition, "NotFoundException")):
        key = acme.client("kms").create_key(Policy=policy(owner, statement))["KeyMetadata"]["Arn"]
        equal([outcome(kms.encrypt, KeyId=key, Plaintext=b"x"), outcome(kms.disable_key, KeyId=key)], ["ok", code], str(statement))


def identity_answers(caller, account, access_key):
    iam, arn = caller.client("iam", parameter_validation=False), f"arn:aws:iam::{account}:"
    foreign = {"PolicyArn": arn + "policy/theirs", "PermissionsBoundary": arn + "policy/theirs", "PolicySourceArn": arn + "user/theirs",
               "OpenIDConnectProviderArn": arn + "oidc-provider/127.0.0.1", "AccessKeyId": access_key}
    answers = {}
    for action in actions_of(iam):
        if action.name in ("CreateGroup", "CreatePolicy"):  # they name nothing foreign, and would succeed
            continue
        takes_foreign = action.input_shape and foreign.keys() & action.input_shape.members.keys()
        for name in ("theirs", "mine") if takes_foreign else ("theirs",):
            answers[action.name, name] = call_with(iam, action, {**foreign, **dict.fromkeys(("UserName", "GroupName", "RoleName"), name)})
    true(sum("NoSuchEntity" in text or "AccessDenied" in text for text in answers.values()) > 80, "too few calls got to the resource")
    answers["holders"] = answer(iam.list_entities_for_policy, PolicyArn="arn:aws:iam::aws:policy/AdministratorAccess")
    answers["role"] = answer(caller.sts.assume_role, RoleArn=arn + "role/theirs", RoleSessionName="probe", DurationSeconds=7200)
    answers["session policy"] = answer(caller.sts.get_federation_token, Name="probe", PolicyArns=[{"arn": foreign["PolicyArn"]}])
    return {name: text.replace(access_key, "KEY") for name, text in answers.items()}


def make_identities(admin, name):
    admin.iam.create_group(GroupName=name)
    admin.iam.create_role(RoleName=name, AssumeRolePolicyDocument=trust(account_of(admin)))
    admin.iam.attach_role_policy(RoleName=name, PolicyArn="arn:aws:iam::aws:policy/AdministratorAccess")
    admin.iam.create_policy(PolicyName=name, PolicyDocument=policy(allow("s3:*")))
    return member(admin, name)


def foreign_identities_answer_as_absent_ones(world):
    _, acme, beta = two_tenants(world)
    callers = (beta, make_identities(beta, "mine"))
    before = [identity_answers(caller, account_of(acme), "AKIA" + "A" * 16) for caller in callers]
    access_key = make_identities(acme, "theirs").access
    acme.iam.create_open_id_connect_provider(Url="https://127.0.0.1", ClientIDList=["app"], ThumbprintList=["0" * 40])
    for caller, wanted in zip(callers, before, strict=True):
        got = identity_answers(caller, account_of(acme), access_key)
        true(got == wanted, differences(got, wanted))


def policies_do_not_reveal_foreign_principals(world):
    _, acme, beta = two_tenants(world)
    account = account_of(acme)
    role = beta.iam.create_role(RoleName="mine", AssumeRolePolicyDocument=trust(account))["Role"]["Arn"]
    names = [f"arn:aws:iam::{account}:role/theirs", f"arn:aws:sts::{account}:assumed-role/theirs/session",
             f"arn:aws:iam:::user/{account}/theirs", f"arn:aws:iam::{account}:user/theirs"]

    def put(principal):
        return outcome(beta.iam.update_assume_role_policy, RoleName="mine", PolicyDocument=trust(principal))
    equal([put(name) for name in [*names, names]], ["ok"] * 5, "absent names")
    equal(put(f"arn:aws:iam::{account_of(beta)}:user/absent"), "MalformedPolicyDocument", "a name in the author's account")
    beta.s3.create_bucket(Bucket="betas")
    shared = policy(allow("s3:ListBucket", "arn:aws:s3:::betas", Principal={"AWS": names}))
    beta.s3.put_bucket_policy(Bucket="betas", Policy=shared)
    latecomer = member(acme, "theirs", allow("*"))
    equal(outcome(latecomer.s3.list_objects, Bucket="betas"), "AccessDenied", "a bucket policy that is older than the user")
    beta.s3.put_bucket_policy(Bucket="betas", Policy=shared)
    equal(outcome(latecomer.s3.list_objects, Bucket="betas"), "ok", "a bucket policy that is put again")
    equal(outcome(latecomer.sts.assume_role, RoleArn=role, RoleSessionName="late"), "AccessDenied", "whoever takes the name later")
    equal([put(names), outcome(latecomer.sts.assume_role, RoleArn=role, RoleSessionName="late")], ["ok", "ok"], "once it is put again")


def bad_tokens_do_not_reveal_a_tenants_provider(world):
    up, acme, _ = two_tenants(world)
    issuer, arn = MockIssuer(), f"arn:aws:iam::{account_of(acme)}:"
    url = issuer.url = f"https://{issuer.name}"
    tokens = {"forged": MockIssuer().token(iss=url), "unknown key": issuer.token(header={"kid": "other"}),
              "another audience": issuer.token(aud="other"), "another audience, expired": issuer.token(aud="other", exp=1),
              "forged, expired": MockIssuer().token(iss=url, exp=1), "unreachable": issuer.token(iss=f"{url}/unreachable")}

    def exchange(token):
        said = web(up, token, RoleArn=arn + "role/web", RoleSessionName="probe")
        return said["Code"], said.get("Message")
    before = {name: exchange(token) for name, token in tokens.items()}
    provider = verb(up, "idp", "add", "theirs", "oidc", url, f"client-id={CLIENT}", "keys=" + json.dumps(issuer.key_set()),
                    "--account", "acme")["arn"]
    acme.iam.create_open_id_connect_provider(Url=f"{url}/unreachable", ClientIDList=[CLIENT], ThumbprintList=["0" * 40])
    acme.iam.create_role(RoleName="web", AssumeRolePolicyDocument=policy(
        {"Effect": "Allow", "Action": "sts:AssumeRoleWithWebIdentity", "Principal": {"Federated": provider}}))
    equal(differences({name: exchange(token) for name, token in tokens.items()}, before), "", "bad tokens")
    equal([exchange(issuer.token())[0], exchange(issuer.token(exp=1))[0]], ["ok", "ExpiredTokenException"], "the tenant's own tokens")


if __name__ == "__main__":
    run_cases("tenant_foreign", [foreign_keys_answer_as_absent_ones, shared_keys_work_and_explain_refusals,
                                 foreign_identities_answer_as_absent_ones, policies_do_not_reveal_foreign_principals,
                                 bad_tokens_do_not_reveal_a_tenants_provider])
