"""Names of buckets and keys, and how a request says which one it means."""
import secrets

from tests.harness.s3http import EMPTY, quote
from tests.s3.s3_world import answered, case, equal, refused, true

DOMAIN = "s3.cairn.test"  # of run_s3.py's server

# ---- names of buckets ----

TAIL = secrets.token_hex(4)
GOOD = {"three characters": "a" + TAIL[:2], "63 characters": ("b" + TAIL).ljust(63, "b"), "digits at both ends": "1" + TAIL + "1",
        "hyphens inside": f"a-{TAIL}--b", "dots inside": f"a.{TAIL}.b", "digits only": "77" + str(int(TAIL, 16))}
for what, name in GOOD.items():
    @case("CreateBucket", f"a name with {what} is valid", "userguide/bucketnamingrules")
    def name_good(world, name=name):
        answered(world.raw.request("PUT", f"/{name}"), 200)
        answered(world.raw.request("HEAD", f"/{name}"), 200)
        answered(world.raw.request("DELETE", f"/{name}"), 204)

BAD = {"two characters": "ab", "64 characters": "a" * 64, "an upper-case letter": "aBc", "an underscore": "a_bc", "a hyphen first": "-abc",
       "a hyphen last": "abc-", "a dot first": ".abc", "a dot last": "abc.", "two dots in a row": "a..bc", "a hyphen before a dot": "ab-.c",
       "a hyphen after a dot": "ab.-c",
       "the form of an IP address": "192.168.5.4",
       "the prefix xn--": "xn--abc", "the prefix sthree-": "sthree-abc", "the prefix amzn-s3-demo-": "amzn-s3-demo-abc",
       "the suffix -s3alias": "abc-s3alias", "the suffix --ol-s3": "abc--ol-s3", "the suffix .mrap": "abc.mrap",
       "the suffix --x-s3": "abc--x-s3",
       "the suffix --table-s3": "abc--table-s3", "a space": "a%20bc", "a letter beyond ASCII": "a%C3%A4bc", "an asterisk": "a%2Abc",
       "a colon": "a%3Abc"}
for what, name in BAD.items():
    @case("CreateBucket", f"a name with {what} is 400 InvalidBucketName", "userguide/bucketnamingrules")
    def name_bad(world, name=name):
        answered(world.raw.request("PUT", f"/{name}"), 400, "InvalidBucketName")


@case("GetObject", "a bucket name that is not valid is 400 InvalidBucketName, with the element BucketName", "API_Error")
def name_bad_elsewhere(world):
    response = answered(world.raw.request("GET", "/Not_Valid/key"), 400, "InvalidBucketName")
    equal(response.value("BucketName"), "Not_Valid", "BucketName")


# ---- keys: any UTF-8 ----

KEYS = {"a slash first": "/a", "a slash last": "a/", "slashes in a row": "a//b", "dot segments": "a/./b/../c", "only dots": "..",
        "a plus sign": "a+b",
        "a space": "a b", "spaces at both ends": " a ", "percent signs": "a%41%zz", "an ampersand and angle brackets": "a&b<c>d",
        "quotes": "a\"b'c",
        "a question mark and a hash": "a?b#c", "a backslash": "a\\b", "letters beyond ASCII": "grüße/日本語",
        "characters beyond the BMP": "a😀b",
        "a tab and line ends": "a\tb\r\nc", "controls that XML cannot carry": "a\x01b\x1fc", "a DEL": "a\x7fb",
        "signs of delimiters": "a:b;c=d,e@f$g!h*(i)[j]{k}|^~`",
        "a combining accent": "e\u0301", "the accent composed": "\u00e9", "1024 bytes": "k" * 1024,
        "1024 bytes of three each": "日" * 341 + "a"}
for what, key in KEYS.items():
    @case("PutObject", f"a key with {what} comes back as it was given, from GET, HEAD and listings", "userguide/object-keys")
    def key_kept(world, key=key):
        bucket = world.bucket()
        path = f"/{bucket}/{quote(key)}"
        answered(world.raw.request("PUT", path, body=key.encode()), 200)
        equal(answered(world.raw.request("GET", path), 200).body, key.encode(), "content")
        answered(world.raw.request("HEAD", path), 200)
        equal([o["Key"] for o in world.s3.list_objects_v2(Bucket=bucket)["Contents"]], [key], "key in the list")
        answered(world.raw.request("DELETE", path), 204)
        answered(world.raw.request("GET", path), 404, "NoSuchKey")


@case("PutObject", "keys that differ only in case, in a trailing slash or in Unicode's normal form are different objects",
      "userguide/object-keys")
def keys_differ(world):
    bucket = world.bucket()
    keys = ["a", "A", "a/", "/a", "a//", "e\u0301", "\u00e9"]
    for key in keys:
        world.s3.put_object(Bucket=bucket, Key=key, Body=key.encode())
    for key in keys:
        equal(world.s3.get_object(Bucket=bucket, Key=key)["Body"].read(), key.encode(), "content")
    equal([o["Key"] for o in world.s3.list_objects_v2(Bucket=bucket)["Contents"]], sorted(keys, key=str.encode), "order of bytes")


for method in ("PUT", "GET", "HEAD", "DELETE"):
    @case({"PUT": "PutObject", "GET": "GetObject", "HEAD": "HeadObject", "DELETE": "DeleteObject"}[method],
          "a key of 1025 bytes is 400 KeyTooLongError", "API_Error")
    def key_too_long(world, method=method):
        response = answered(world.raw.request(method, f"/{world.bucket()}/{'k' * 1025}"), 400,
                            "" if method == "HEAD" else "KeyTooLongError")
        equal((response.value("Size"), response.value("MaxSizeAllowed")), ("", "") if method == "HEAD" else ("1025", "1024"), "elements")


@case("PutObject", "the 1024 bytes of a key are counted in UTF-8", "userguide/object-keys")
def key_too_long_utf8(world):
    answered(world.raw.request("PUT", f"/{world.bucket()}/{quote('日' * 342)}"), 400, "KeyTooLongError")


for what, key in (("a byte that is no UTF-8", "a%FF"), ("a surrogate", "%ED%A0%80"), ("an overlong slash", "%C0%AF"), ("a broken escape",
                                                                                                                       "a%4"),
                  ("an escape that is no number", "a%GG")):
    @case("PutObject", f"a path with {what} is 400 InvalidURI", "API_Error")
    def key_invalid(world, key=key):
        s3 = world.raw
        headers = s3.sign("PUT", f"/{world.bucket()}/k", "", {}, "UNSIGNED-PAYLOAD")
        answered(s3.raw(s3.head("PUT", f"/bucket/{key}", {**headers, "content-length": "0"})), 400, "InvalidURI")


@case("GetObject", "%2F in the path is the same as a slash", "userguide/object-keys")
def key_encoded_slash(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="a/b", Body=b"x")
    equal(answered(world.raw.request("GET", f"/{bucket}/a%2Fb"), 200).body, b"x", "content")


@case("GetObject", "a plus sign in the path is a plus sign, not a space", "userguide/object-keys")
def key_plus(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="a+b", Body=b"plus")
    world.s3.put_object(Bucket=bucket, Key="a b", Body=b"space")
    equal([world.raw.request("GET", f"/{bucket}/a{c}b").body for c in ("+", "%2B", "%20")], [b"plus", b"plus", b"space"], "content")


# ---- addressing ----

def hosted(world, method, host, path, query="", body=b"", **headers):
    return world.raw.request(method, path, query, body, {"host": host, **headers})


@case("PutObject", "virtual-hosted style: the bucket is in the Host header, the path is the key", "userguide/VirtualHosting")
def virtual_hosted(world):
    bucket = world.bucket()
    answered(hosted(world, "PUT", f"{bucket}.{DOMAIN}", "/a/b", body=b"x"), 200)
    equal(answered(hosted(world, "GET", f"{bucket}.{DOMAIN}", "/a/b"), 200).body, b"x", "the same way")
    equal(world.s3.get_object(Bucket=bucket, Key="a/b")["Body"].read(), b"x", "path style")


@case("GetObject", "virtual-hosted style: a port in the Host header, and its letter case, do not matter", "userguide/VirtualHosting")
def virtual_hosted_port(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    for host in (f"{bucket}.{DOMAIN}:{world.server.port}", f"{bucket}.{DOMAIN}".upper()):
        equal(answered(hosted(world, "GET", host, "/k"), 200).body, b"x", host)


@case("ListObjectsV2", "virtual-hosted style: the path / is the bucket", "userguide/VirtualHosting")
def virtual_hosted_bucket(world):
    bucket = world.bucket()
    equal(answered(hosted(world, "GET", f"{bucket}.{DOMAIN}", "/", "list-type=2"), 200).value("Name"), bucket, "Name")


@case("CreateBucket", "virtual-hosted style: PUT / makes the bucket of the Host header", "userguide/VirtualHosting")
def virtual_hosted_create(world):
    bucket = "case-" + secrets.token_hex(8)
    answered(hosted(world, "PUT", f"{bucket}.{DOMAIN}", "/"), 200)
    answered(world.raw.request("HEAD", f"/{bucket}"), 200)
    answered(hosted(world, "DELETE", f"{bucket}.{DOMAIN}", "/"), 204)


@case("GetObject", "virtual-hosted style: a key may begin with a slash, or with the bucket's name", "userguide/VirtualHosting")
def virtual_hosted_keys(world):
    bucket = world.bucket()
    for path in ("//k", f"/{bucket}/k"):
        answered(hosted(world, "PUT", f"{bucket}.{DOMAIN}", path, body=path.encode()), 200)
        equal(world.s3.get_object(Bucket=bucket, Key=path[1:])["Body"].read(), path.encode(), "content")


@case("GetObject", "virtual-hosted style: a bucket's name may hold dots", "userguide/VirtualHosting")
def virtual_hosted_dots(world):
    bucket = f"a.b.{secrets.token_hex(6)}"
    world.s3.create_bucket(Bucket=bucket)
    answered(hosted(world, "HEAD", f"{bucket}.{DOMAIN}", "/"), 200)


@case("GetObject", "virtual-hosted style: a bucket that is not there is 404 NoSuchBucket", "userguide/VirtualHosting")
def virtual_hosted_missing(world):
    answered(hosted(world, "GET", f"case-{secrets.token_hex(8)}.{DOMAIN}", "/k"), 404, "NoSuchBucket")


@case("CreateBucket", "virtual-hosted style: the same rules hold for the name", "userguide/bucketnamingrules")
def virtual_hosted_bad(world):
    answered(hosted(world, "PUT", f"under_score.{DOMAIN}", "/"), 400, "InvalidBucketName")


@case("GetObject", "path style works with the base domain as Host", "userguide/VirtualHosting")
def path_style_domain(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    equal(answered(hosted(world, "GET", DOMAIN, f"/{bucket}/k"), 200).body, b"x", "content")
    answered(hosted(world, "GET", DOMAIN, "/"), 200)


@case("GetObject", "a Host that is no base domain means path style", "Choice",
      differs="AWS takes an unknown Host for a bucket's name (CNAME)")
def path_style_unknown(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    equal(answered(hosted(world, "GET", "storage.example.com", f"/{bucket}/k"), 200).body, b"x", "content")


@case("ListObjects", "a slash after the bucket's name changes nothing", "userguide/VirtualHosting")
def trailing_slash(world):
    bucket = world.bucket()
    equal(answered(world.raw.request("GET", f"/{bucket}/"), 200).value("Name"), bucket, "Name")
    answered(world.raw.request("HEAD", f"/{bucket}/"), 200)


@case("PutObject", "a presigned URL in virtual-hosted style works", "API_sigv4-query-string-auth")
def virtual_presigned(world):
    bucket = world.bucket()
    s3, signer = world.raw, world.root.raw
    signer.host, signer.port = f"{bucket}.{DOMAIN}", 80
    target = signer.presign("PUT", "/k", 60)
    answered(s3.raw(s3.head("PUT", target, {"host": f"{bucket}.{DOMAIN}:80", "content-length": "1"}) + b"x"), 200)
    equal(world.s3.get_object(Bucket=bucket, Key="k")["Body"].read(), b"x", "content")


# ---- subresources ----

@case("GetObject", "query parameters that S3 does not know are ignored", "API_GetObject")
def query_unknown(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    equal(answered(world.raw.request("GET", f"/{bucket}/k", "x-id=GetObject&never=heard&Acl"), 200).body, b"x", "content")


for query in ("acl&policy", "tagging&versioning", "location&uploads"):
    @case("GetBucketLocation", f"two subresources in one request (?{query}) are 400 InvalidArgument that names both", "API_Error")
    def query_conflict(world, query=query):
        response = answered(world.raw.request("GET", "/" + world.bucket(), query), 400, "InvalidArgument")
        equal(response.value("Message"), "Conflicting query string parameters: " + query.replace("&", ", "), "Message")
        equal((response.value("ArgumentName"), response.value("ArgumentValue")), ("ResourceType", query.split("&")[0]), "argument")


@case("GetBucketLocation", "a subresource is found with and without an equals sign", "API_GetBucketLocation")
def query_equals(world):
    bucket = world.bucket()
    for query in ("location", "location="):
        true(b"LocationConstraint" in answered(world.raw.request("GET", "/" + bucket, query), 200).body, query)


@case("ListObjectsV2", "a plus sign in a query value is a space, %2B a plus sign", "Choice")
def query_plus(world):
    bucket, s3 = world.bucket(), world.raw
    for key in ("a b", "a+b"):
        world.s3.put_object(Bucket=bucket, Key=key, Body=b"")
    headers = s3.sign("GET", f"/{bucket}", "list-type=2&prefix=a%20b", {}, EMPTY)
    for query, key in (("prefix=a+b", "a b"), ("prefix=a%20b", "a b")):
        equal(answered(s3.raw(s3.head("GET", f"/{bucket}?list-type=2&{query}", headers)), 200).values("Key"), [key], query)
    equal(s3.request("GET", f"/{bucket}", "list-type=2&prefix=a%2Bb").values("Key"), ["a+b"], "%2B")


@case("ListObjectsV2", "names of query parameters are case-sensitive: Prefix is none", "API_ListObjectsV2")
def query_case(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"")
    equal(answered(world.raw.request("GET", f"/{bucket}", "list-type=2&Prefix=z&Max-Keys=0"), 200).values("Key"), ["k"], "keys")


@case("ListObjectsV2", "a parameter without a value is one with an empty value", "API_ListObjectsV2")
def query_no_value(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"")
    for query in ("list-type=2&prefix", "list-type=2&prefix=", "prefix&list-type=2&delimiter"):
        equal(answered(world.raw.request("GET", f"/{bucket}", query), 200).values("Key"), ["k"], query)
