"""A folder as one archive. More cases: tests/console/archives.py."""
import io
import zipfile

from tests.s3.s3_world import answered, case, equal


@case("GetBucketArchive", "a ZIP file of the objects under the prefix, named from its last folder on", "Choice",
      differs="Cairn's own: docs/reference/s3.md")
def folder(world):
    bucket = world.bucket()
    for key in ("a/b/inside", "a/outside"):
        world.s3.put_object(Bucket=bucket, Key=key, Body=b"x")
    response = answered(world.raw.request("GET", f"/{bucket}", "cairn-archive=&prefix=a%2Fb%2F"), 200)
    with zipfile.ZipFile(io.BytesIO(response.body)) as archive:
        equal({name: archive.read(name) for name in archive.namelist()}, {"b/inside": b"x"}, "entries")
