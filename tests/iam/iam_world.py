"""boto3's clients of S3, STS and IAM for a server or a gateway."""
import json

import boto3
import botocore.config
import botocore.exceptions

from tests.harness.server_world import equal

ROOT_ACCOUNT = "000000000000"
SESSION = boto3.session.Session()  # reads each service's model once


class Caller:
    """Somebody with keys, at one port. `keys`: an answer of `cairn user create`, or Credentials or AccessKey of the APIs."""

    def __init__(self, port, keys):
        self.port, self.keys = port, keys
        self.access = keys.get("AccessKeyId") or keys["access_key"]
        self.secret = keys.get("SecretAccessKey") or keys["secret_key"]
        self.token = keys.get("SessionToken")
        self.clients = {}

    def client(self, service, **config):
        return SESSION.client(service, endpoint_url=f"http://127.0.0.1:{self.port}", region_name="us-east-1", aws_access_key_id=self.access,
                              aws_secret_access_key=self.secret, aws_session_token=self.token,
                              config=botocore.config.Config(retries={"total_max_attempts": 1}, proxies={}, **config))

    def __getattr__(self, service):
        if service not in ("s3", "sts", "iam"):
            raise AttributeError(service)
        if service not in self.clients:
            self.clients[service] = self.client(service)
        return self.clients[service]

    def at(self, port):
        return Caller(port, self.keys)

    def session(self, answer):
        """Whom an answer of STS has made."""
        return Caller(self.port, answer["Credentials"])


def root_of(up):
    return Caller(up.port, {"access_key": up.access, "secret_key": up.secret})


def verb(up, *words, code=0):
    """A verb with --json; what it printed, or its complaint."""
    status, out, err = up.cli(*words)
    equal(status, code, f"cairn {words}: {out} {err}")
    return out if code == 0 else err


def user(up, name, *words):
    return Caller(up.port, verb(up, "user", "create", name, *words))


def outcome(call, **arguments):
    """"ok", or the code of the error."""
    try:
        call(**arguments)
    except botocore.exceptions.ClientError as error:
        return error.response["Error"]["Code"]
    return "ok"


def allow(action, resource="*", **more):
    return {"Effect": "Allow", "Action": action, "Resource": resource, **more}


def policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": list(statements)})


def trust(principal, action="sts:AssumeRole", **more):
    return policy({"Effect": "Allow", "Action": action, "Principal": {"AWS": principal}, **more})


def tenant(up, name):
    """The administrator of an account of his own."""
    return user(up, name, "--policy", "aws/AdministratorAccess")


def account_of(caller):
    return caller.sts.get_caller_identity()["Account"]


def member(admin, name, *statements, **more):
    """A user whom IAM makes, with a key and a policy of his own."""
    arn = admin.iam.create_user(UserName=name, **more)["User"]["Arn"]
    if statements:
        admin.iam.put_user_policy(UserName=name, PolicyName="own", PolicyDocument=policy(*statements))
    return Caller(admin.port, {**admin.iam.create_access_key(UserName=name)["AccessKey"], "arn": arn})


def tags(**pairs):
    return [{"Key": key, "Value": value} for key, value in pairs.items()]
