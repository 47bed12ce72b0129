"""The botocore under the cases. It adds and compares checksums only where S3 requires them, as older clients do. With
CAIRN_BOTOCORE=current it keeps its own defaults: checksums in trailers, and answers whose checksums are compared."""
import os

from botocore import UNSIGNED, __version__
from botocore.config import Config
from botocore.exceptions import ClientError
from botocore.session import Session

__all__ = ["UNSIGNED", "ClientError", "Config", "s3_client", "__version__"]
SESSION = Session()
if os.environ.get("CAIRN_BOTOCORE") != "current":
    SESSION.set_config_variable("request_checksum_calculation", "when_required")
    SESSION.set_config_variable("response_checksum_validation", "when_required")


def s3_client(url, region="us-east-1", **options):
    return SESSION.create_client("s3", endpoint_url=url, region_name=region, **options)
