"""boto3 with no signature version given, which presigns with version 2, in every addressing style: boto_defaults.py, with the botocore of
Debian and the current one."""
from tests.clients import client_awscli_current, client_boto3
from tests.harness.paths import python_path

DOMAIN = "s3.cairn.test"
SERVER_ARGS = ["--domain", DOMAIN]


def run(server, counter):
    client_boto3.cases(server, counter, "boto3", {"CAIRN_DOMAIN": DOMAIN}, "boto_defaults.py")
    if counter.case("boto3_defaults: the current botocore fetched", client_awscli_current.folder):
        client_boto3.cases(server, counter, "current", {"CAIRN_DOMAIN": DOMAIN, **python_path(client_awscli_current.folder())},
                           "boto_defaults.py")
