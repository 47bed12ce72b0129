"""A tenant that has one thing of every kind, the requests that aim at those things, and their state. For matrix.py."""
import base64
import json
import re
import urllib.parse

from tests.harness.auth_routes import rows
from tests.iam.iam_world import tags, trust
from tests.iam.mock_issuer import CLIENT, MockIssuer
from tests.tenants.matrix_calls import actions, admin_routes, call, service_call
from tests.tenants.tenant_world import account_of, allow, file_of, link, member, policy, root_of, two_tenants, user, verb

SECRET = "s3cr3t"
# They do not act on the bucket, or have no authorization (CORS preflights). Forms have their own case.
NOT_OF_THE_BUCKET = {"ListBuckets", "ListDirectoryBuckets", "Preflight", "PostObject"}
VERSIONS = {"iam": "2010-05-08", "sts": "2011-06-15"}
# What changes without anybody's request, or through a refused one.
VOLATILE = re.compile(r'<(RequestId|RoleLastUsed|AccessKeyLastUsed)>.*?</\1>|"(last_used\w*|lag_seconds)": ?[^,}]*', re.S)
VOLATILE_ROUTES = {"/admin/v1/usage", "/admin/v1/access/unused"}


class Victim:
    """The account acme. Its things are called `theirs` or `victim`, and hold SECRET wherever they can."""

    def __init__(self, world):
        self.up, self.owner, beta = two_tenants(world, "--slow-failed-sign-ins", "off")
        self.account = account_of(self.owner)
        self.operations = [row for row in rows("victim") if row.offered and row.name not in NOT_OF_THE_BUCKET]
        suspended = user(self.up, "gone", "--policy", "aws/AdministratorAccess")
        trusted = [self.account, account_of(suspended)]  # so that only the suspension keeps it out
        self.make_bucket()
        identities = self.make_identities(trusted)
        self.arguments = {"iam": identities, "sts": identities, "kms": self.make_key(trusted)}
        verb(self.up, "account", "suspend", "gone")
        verb(self.up, "policy", "put", "keys", file_of(world, policy(allow("cairn:OwnKeyWrite"))), "--user", "beta")
        self.outsiders = {"a stranger": None, "a user without rights": member(self.owner, "nobody"), "a suspended account": suspended,
                          "another tenant": beta}

    def make_bucket(self):
        s3 = self.owner.s3
        s3.create_bucket(Bucket="victim")
        s3.put_bucket_tagging(Bucket="victim", Tagging={"TagSet": tags(tag=SECRET)})
        for key in ("good", SECRET):
            s3.put_object(Bucket="victim", Key=key, Body=SECRET.encode(), Tagging=f"tag={SECRET}", Metadata={"note": SECRET})
        s3.create_multipart_upload(Bucket="victim", Key=SECRET)
        grantees = [f"id={verb(self.up, 'account', 'show', name)['canonical_id']}" for name in ("gone", "acme")]
        s3.put_bucket_acl(Bucket="victim", GrantFullControl=",".join(grantees))

    def make_identities(self, trusted):
        iam, text = self.owner.iam, policy(allow("s3:GetObject", f"arn:aws:s3:::{SECRET}/*"))
        marked = {"Tags": tags(tag=SECRET)}
        managed = iam.create_policy(PolicyName="theirs", PolicyDocument=text, Description=SECRET, **marked)["Policy"]["Arn"]
        iam.create_policy_version(PolicyArn=managed, PolicyDocument=text)
        worker = member(self.owner, "theirs", PermissionsBoundary=managed, **marked)
        iam.create_user(UserName=SECRET)
        iam.create_group(GroupName="theirs", Path=f"/{SECRET}/")
        iam.add_user_to_group(GroupName="theirs", UserName="theirs")
        role = iam.create_role(RoleName="theirs", AssumeRolePolicyDocument=trust(trusted, "sts:*"), Description=SECRET,
                               PermissionsBoundary=managed, **marked)["Role"]["Arn"]
        for kind in ("User", "Group", "Role"):
            getattr(iam, f"put_{kind.lower()}_policy")(**{f"{kind}Name": "theirs"}, PolicyName="theirs", PolicyDocument=text)
            getattr(iam, f"attach_{kind.lower()}_policy")(**{f"{kind}Name": "theirs"}, PolicyArn=managed)
        issuer = MockIssuer()
        url = f"https://{issuer.name}"
        provider = verb(self.up, "idp", "add", "theirs", "oidc", url, f"client-id={CLIENT},{SECRET}", f"login-client={SECRET}",
                        "keys=" + json.dumps(issuer.key_set()), "--account", "acme")["arn"]
        return {**dict.fromkeys(("UserName", "GroupName", "RoleName", "PolicyName", "InstanceProfileName", "LDAPUsername"), "theirs"),
                **dict.fromkeys(("Description", "RoleSessionName", "Name", "ClientID", "Password", "LDAPPassword"), "changed"),
                "PolicyArn": managed, "PermissionsBoundary": managed, "PolicyArns.member.1.arn": managed, "RoleArn": role,
                "PolicySourceArn": worker.keys["arn"], "AccessKeyId": worker.access, "OpenIDConnectProviderArn": provider, "Url": url,
                "ProviderId": f"{self.account}/theirs", "WebIdentityToken": MockIssuer().token(iss=url), "NewPath": "/changed/",
                "PolicyDocument": policy(allow("*")), "PolicyInputList.member.1": policy(allow("*")),
                "AssumeRolePolicyDocument": trust("*"), "Status": "Inactive", "VersionId": "v2", "ActionNames.member.1": "s3:GetObject",
                "ThumbprintList.member.1": "1" * 40, "Tags.member.1.Key": "tag", "Tags.member.1.Value": "changed",
                "TagKeys.member.1": "tag"}

    def make_key(self, trusted):
        kms = self.owner.client("kms")
        key = kms.create_key(Description=SECRET, Tags=[{"TagKey": "tag", "TagValue": SECRET}],
                             Policy=policy(allow("kms:*", Principal={"AWS": trusted})))["KeyMetadata"]["Arn"]
        for alias in ("theirs", SECRET):
            kms.create_alias(AliasName=f"alias/{alias}", TargetKeyId=key)
        blob = kms.encrypt(KeyId=key, Plaintext=SECRET)["CiphertextBlob"]
        return {**dict.fromkeys(("KeyId", "TargetKeyId", "DestinationKeyId"), key), "CiphertextBlob": base64.b64encode(blob).decode(),
                "AliasName": "alias/theirs", "Plaintext": "eA==", "NumberOfBytes": 32, "Description": "changed", "PolicyName": "default",
                "Policy": policy(allow("kms:*", Principal="*")), "Tags": [{"TagKey": "tag", "TagValue": "changed"}], "TagKeys": ["tag"]}

    def arguments_of(self, service, action):
        given = {name: value for name, value in self.arguments[service].items() if name.split(".")[0] in actions(service)[action]}
        if action == "UpdateAssumeRolePolicy":
            given["PolicyDocument"] = trust("*")
        if action in ("CreateUser", "CreateRole"):  # so that another tenant gets namesakes
            del given["PermissionsBoundary"]
        return given

    def act(self, caller, service, action):
        given = self.arguments_of(service, action)
        if service == "kms":
            headers, body = {"content-type": "application/x-amz-json-1.1", "x-amz-target": f"TrentService.{action}"}, json.dumps(given)
        else:
            headers = {"content-type": "application/x-www-form-urlencoded"}
            body = urllib.parse.urlencode({"Action": action, "Version": VERSIONS[service], **given})
        return service_call(self.up.port, caller, service, headers, body.encode())

    def headers_of(self, row):
        return {**row.headers, **({"x-amz-account-id": self.account} if "x-amz-account-id" in row.headers else {})}

    def own_state(self):
        """Everything that the owner can read through S3, IAM and KMS."""
        answers = {row.name: call(self.up.port, self.owner, "GET", row.path, row.selector, self.headers_of(row))
                   for row in self.operations if row.method == "GET" and row.name not in ("ListenBucketNotification", "GetBucketArchive")}
        answers |= {(service, action): self.act(self.owner, service, action) for service in ("iam", "kms") for action in actions(service)
                    if action.startswith(("Get", "List", "Describe"))}
        return comparable(answers)

    def state(self):
        """That, and all identities, settings, keys and jobs that the operator can read."""
        names = ("acme", "beta", f"{self.account}/theirs", self.arguments["kms"]["KeyId"], self.arguments["iam"]["AccessKeyId"])
        queries = ["", "bucket=victim", *(urllib.parse.urlencode({"name": name}) for name in names)]
        paths = {path for method, path, right in admin_routes()
                 if method == "GET" and right in ("IDENTITY_READ", "SETTING_READ", "KMS_READ")}
        paths = (paths - VOLATILE_ROUTES) | {"/admin/v1/jobs", "/admin/v1/site", "/admin/v1/master-key"}
        admin = link(root_of(self.up).at(self.up.admin_port))
        answers = {(path, query): admin.request("GET", path, query) for path in paths for query in queries}
        return self.own_state() | comparable(answers)


def comparable(answers):
    return {name: VOLATILE.sub("", answer.body.decode()) if answer.status == 200 else answer.status for name, answer in answers.items()}
