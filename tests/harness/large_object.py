"""An object with very many references to extents, made with part copies, so that it takes little time and space."""
from tests.harness.counter import equal
from tests.harness.s3http import S3, quote


def join(s3: S3, bucket: str, key: str, ranges: list[tuple[str, int, int]]) -> None:
    """Each range is a source's key, an offset and a length."""
    path = f"/{bucket}/{key}"
    upload = "uploadId=" + quote(s3.request("POST", path, "uploads=").value("UploadId"))
    parts = ""
    for number, (source, offset, length) in enumerate(ranges, 1):
        headers = {"x-amz-copy-source": f"{bucket}/{source}", "x-amz-copy-source-range": f"bytes={offset}-{offset + length - 1}"}
        etag = s3.request("PUT", path, f"partNumber={number}&{upload}", headers=headers).value("ETag")
        parts += f"<Part><PartNumber>{number}</PartNumber><ETag>{etag}</ETag></Part>"
    equal(s3.request("POST", path, upload, f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>".encode()).status, 200, key)


def many_references(s3: S3, bucket: str, key: str, body: bytes, count: int) -> None:
    """The object has `body`, which is one extent of at least 5 MiB, `count` times."""
    equal(s3.put(bucket, f"{key}-source", body).status, 200, "the source")
    join(s3, bucket, key, [(f"{key}-source", 0, len(body))] * count)
