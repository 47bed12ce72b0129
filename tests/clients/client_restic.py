"""restic: a repository on S3, backup, check of every byte, restore, comparison; the same under object lock."""
import os
import xml.etree.ElementTree

from tests.harness.counter import equal, true
from tests.harness.process import fill_tree, need, run as execute, same_tree
from tests.harness.s3http import md5_base64

RETENTION = b"""<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>
<Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>"""


def delete(s3, entry):
    """A version or a delete marker of a listing, for good."""
    return s3.request("DELETE", f"/restic-lock/{entry.findtext('{*}Key')}", f"versionId={entry.findtext('{*}VersionId')}")


def run(server, counter):
    if not counter.case("restic: installed", lambda: need("restic")):
        return
    env = dict(server.client_environment(), RESTIC_REPOSITORY=f"s3:{server.url}/restic-repo", RESTIC_PASSWORD="test-only",
               RESTIC_CACHE_DIR=os.path.join(server.base, "restic-cache"))
    source, target = os.path.join(server.base, "restic-src"), os.path.join(server.base, "restic-dst")

    def first():
        fill_tree(source, 2, [0, 5, 4000, 200000, 9 << 20] * 4)
        execute(["restic", "init"], env)
        execute(["restic", "backup", "."], env, cwd=source)
        execute(["restic", "check", "--read-data"], env)

    def second():
        fill_tree(os.path.join(source, "more"), 3, [1 << 20] * 5)
        execute(["restic", "backup", "."], env, cwd=source)
        execute(["restic", "restore", "latest", "--target", target], env)
        same_tree(source, target)

    def forget():
        execute(["restic", "forget", "--keep-last", "1", "--prune"], env)
        execute(["restic", "check", "--read-data"], env)
        true(len(execute(["restic", "snapshots", "--json"], env)) > 2, "no snapshot left")

    def locked():
        """Somebody with the keys deletes the whole repository; the lock has kept what is needed to bring it back."""
        s3, home = server.s3(), dict(env, RESTIC_REPOSITORY=f"s3:{server.url}/restic-lock")
        equal(s3.request("PUT", "/restic-lock", headers={"x-amz-bucket-object-lock-enabled": "true"}).status, 200, "bucket")
        put = s3.request("PUT", "/restic-lock", "object-lock=", RETENTION, {"content-md5": md5_base64(RETENTION)})
        equal((put.status, put.code), (200, ""), "default retention")
        execute(["restic", "init"], home)
        execute(["restic", "backup", "."], home, cwd=source)
        execute(["restic", "forget", "--keep-last", "1", "--prune"], home)
        kept = s3.list_all("restic-lock")
        for key in kept:
            equal(s3.delete("restic-lock", key).status, 204, f"delete {key}")
        equal(s3.list_all("restic-lock"), [], "keys")
        listing = xml.etree.ElementTree.fromstring(s3.request("GET", "/restic-lock", "versions=").body)
        for entry in listing.iterfind("{*}Version"):
            equal(delete(s3, entry).code, "AccessDenied", f"delete a version of {entry.findtext('{*}Key')}")
        for entry in listing.iterfind("{*}DeleteMarker"):
            if entry.findtext("{*}Key") in kept:
                equal(delete(s3, entry).status, 204, "delete a delete marker")
        equal(s3.list_all("restic-lock"), kept, "keys brought back")
        execute(["restic", "check", "--read-data"], home)

    for name, function in (("init, backup, check --read-data", first), ("second backup, restore, compare", second),
                           ("forget and prune", forget), ("object lock keeps a repository that was deleted", locked)):
        counter.case(f"restic: {name}", function)
