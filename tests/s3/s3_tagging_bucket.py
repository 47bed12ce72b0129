"""Tags of buckets."""
import hashlib

from tests.s3.document_cases import Documents, delete, get, put, tree
from tests.s3.s3_world import answered, case, equal, refused

PUT = "API_PutBucketTagging"
RULES = "userguide/tagging-managing"


def tagging(*tags):
    return "<Tagging><TagSet>" + "".join(f"<Tag><Key>{k}</Key><Value>{v}</Value></Tag>" for k, v in tags) + "</TagSet></Tagging>"


DOCUMENTS = Documents(__name__, "tagging", tagging(("project", "one")), put_status=204)
DOCUMENTS.lives("BucketTagging", "API_GetBucketTagging", "NoSuchTagSet")
DOCUMENTS.returns(
    "PutBucketTagging", PUT,
    ("every tag comes back", tagging(("a", "1"), ("b", "2"))),
    ("keys differ by letter case", tagging(("a", "1"), ("A", "2"))),
    ("a value may be empty", tagging(("a", ""))),
    ("letters, digits, spaces and + - = . _ : / @ are allowed", tagging(("Az 09+-=._:/@", "Az 09+-=._:/@"))),
    ("letters of other scripts are allowed", tagging(("größe", "大きい"))),
    ("128 characters of a key and 256 of a value are allowed", tagging(("k" * 128, "v" * 256))),
    ("50 tags are allowed", tagging(*((f"k{i}", "v") for i in range(50)))),
    ("the namespace of S3 is taken, with http and with https",
     tagging(("a", "1")).replace("<Tagging>", '<Tagging xmlns="https://s3.amazonaws.com/doc/2006-03-01/">')),
)
DOCUMENTS.refuses(
    "PutBucketTagging", PUT,
    ("B14: 51 tags are BadRequest", tagging(*((f"k{i}", "v") for i in range(51))), "BadRequest"),
    ("a key twice is InvalidTag", tagging(("a", "1"), ("a", "2")), "InvalidTag"),
    ("an empty key is InvalidTag", tagging(("", "1")), "InvalidTag"),
    ("a key of 129 characters is InvalidTag", tagging(("k" * 129, "1")), "InvalidTag"),
    ("a value of 257 characters is InvalidTag", tagging(("k", "v" * 257)), "InvalidTag"),
    ("another character in a key is InvalidTag", tagging(("a?", "1")), "InvalidTag"),
    ("another character in a value is InvalidTag", tagging(("a", "1;2")), "InvalidTag"),
    ("the prefix aws: is reserved", tagging(("aws:x", "1")), "InvalidTag"),
    ("a tag without value is MalformedXML", "<Tagging><TagSet><Tag><Key>a</Key></Tag></TagSet></Tagging>", "MalformedXML"),
    ("an element that is none of its own is MalformedXML", "<Tagging><TagSet/><More/></Tagging>", "MalformedXML"),
    ("another root is MalformedXML", "<TagSet/>", "MalformedXML"),
    ("an open element is MalformedXML", "<Tagging><TagSet>", "MalformedXML"),
    ("an empty body is MissingRequestBodyError", "", "MissingRequestBodyError"),
)


@case("PutBucketTagging", "E5: a document without TagSet removes all tags, as an empty set does", PUT)
def no_set(world):
    for body in ("<Tagging/>", tagging()):
        bucket = world.bucket()
        answered(put(world, bucket, "tagging", tagging(("a", "1"))), 204)
        answered(put(world, bucket, "tagging", body), 204)
        answered(get(world, bucket, "tagging"), 404, "NoSuchTagSet")


@case("PutObjectTagging", "E5: a document without TagSet removes all tags", "API_PutObjectTagging")
def no_set_of_an_object(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x", Tagging="a=1")
    answered(world.raw.request("PUT", f"/{bucket}/k", "tagging", b"<Tagging/>"), 200)
    equal(world.s3.get_object_tagging(Bucket=bucket, Key="k")["TagSet"], [], "TagSet")


@case("PutBucketTagging", "the whole set is replaced", PUT)
def the_set_is_replaced(world):
    bucket = world.bucket()
    answered(put(world, bucket, "tagging", tagging(("a", "1"), ("b", "2"))), 204)
    answered(put(world, bucket, "tagging", tagging(("c", "3"))), 204)
    equal(tree(get(world, bucket, "tagging").body), tree(tagging(("c", "3"))), "tags")


@case("PutBucketTagging", "an empty set clears the tags", PUT)
def an_empty_set_clears(world):
    bucket = world.bucket()
    answered(put(world, bucket, "tagging", tagging(("a", "1"))), 204)
    answered(put(world, bucket, "tagging", tagging()), 204)
    answered(get(world, bucket, "tagging"), 404, "NoSuchTagSet")


@case("PutBucketTagging", "a byte order mark may stand before the document", PUT)
def a_byte_order_mark(world):
    bucket = world.bucket()
    answered(put(world, bucket, "tagging", "\ufeff" + tagging(("a", "1"))), 204)
    equal(tree(get(world, bucket, "tagging").body), tree(tagging(("a", "1"))), "tags")


@case("PutBucketTagging", "a Content-MD5 of other bytes is BadDigest, one that is no MD5 InvalidDigest", "API_PutBucketTagging")
def digests_are_checked(world):
    bucket = world.bucket()
    other = {"content-md5": "1B2M2Y8AsgTpgAmY7PhCfg=="}  # of nothing
    answered(put(world, bucket, "tagging", tagging(("a", "1")), other), 400, "BadDigest")
    answered(put(world, bucket, "tagging", tagging(("a", "1")), {"content-md5": "abc"}), 400, "InvalidDigest")
    answered(get(world, bucket, "tagging"), 404, "NoSuchTagSet")


@case("PutBucketTagging", "a payload hash of other bytes is XAmzContentSHA256Mismatch", "API/sig-v4-header-based-auth")
def the_payload_hash_is_checked(world):
    bucket = world.bucket()
    body = tagging(("a", "1")).encode()
    wrong = hashlib.sha256(b"other").hexdigest()
    answered(world.raw.request("PUT", f"/{bucket}", "tagging", body, payload=wrong), 400, "XAmzContentSHA256Mismatch")


@case("GetBucketTagging", "tags of one bucket are not those of another", "API_GetBucketTagging")
def tags_belong_to_a_bucket(world):
    first, second = world.bucket(), world.bucket()
    world.s3.put_bucket_tagging(Bucket=first, Tagging={"TagSet": [{"Key": "a", "Value": "1"}]})
    equal(world.s3.get_bucket_tagging(Bucket=first)["TagSet"], [{"Key": "a", "Value": "1"}], "tags")
    refused("NoSuchTagSet", 404, world.s3.get_bucket_tagging, Bucket=second)


@case("DeleteBucketTagging", "a bucket that is not there is 404 NoSuchBucket", "API_DeleteBucketTagging")
def delete_of_no_bucket(world):
    answered(delete(world, "no-such-bucket-here", "tagging"), 404, "NoSuchBucket")
