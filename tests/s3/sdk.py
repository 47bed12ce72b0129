"""The botocore under the cases: Debian's, or with CAIRN_BOTOCORE=current the one inside the current aws-cli, whose defaults differ:
checksums in trailers, and answers whose checksums are compared."""
import os
import sys

from tests.harness.counter import Skip

LACKING = None
if os.environ.get("CAIRN_BOTOCORE") == "current":
    from tests.clients import client_awscli_current
    try:
        sys.path.insert(0, client_awscli_current.folder())
        import awscli.botocore  # noqa: F401  it puts itself in the place of `botocore`
    except Skip as reason:
        LACKING = reason

from botocore import UNSIGNED, __version__  # noqa: E402
from botocore.config import Config  # noqa: E402
from botocore.exceptions import ClientError  # noqa: E402
from botocore.session import Session  # noqa: E402

__all__ = ["UNSIGNED", "ClientError", "Config", "s3_client", "say_version"]
SESSION = Session()


def s3_client(url, region="us-east-1", **options):
    return SESSION.create_client("s3", endpoint_url=url, region_name=region, **options)


def say_version():
    """A case: skipped where the current one was wanted and Debian's had to do."""
    print("botocore", __version__)
    if LACKING is not None:
        raise LACKING
