"""The same cases with the current botocore that the current aws-cli carries: new checksums and trailers by default."""
from tests.clients import client_awscli_current, client_boto3
from tests.harness.paths import python_path


def run(server, counter):
    if counter.case("botocore-current: fetched", client_awscli_current.folder):
        client_boto3.cases(server, counter, "current", python_path(client_awscli_current.folder()))
