"""Requests that want what they may not have, or more of the server than one request is worth."""
import base64
import hashlib
import json
import socket
import threading

from tests.harness.s3http import S3
from tests.s3.access_cases import grants
from tests.s3.s3_post_form import BOUNDARY, part, send
from tests.s3.s3_world import answered, case, equal, refused, true

ACL_PAGE = "userguide/acl-overview"
EVERYBODY = '<Grant><Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="Group"><URI>' \
            'http://acs.amazonaws.com/groups/global/AllUsers</URI></Grantee><Permission>FULL_CONTROL</Permission></Grant>'


def md5(body):
    return base64.b64encode(hashlib.md5(body).digest()).decode()


def stranger(world):
    return S3("127.0.0.1", world.server.port, "", "")


# ---- authorised at one time, done at another ----

def send_head(client, method, target, headers):
    """Returns once the server has decided: True if it asks for the body, False if it has answered without it."""
    client.connect().sendall(client.head(method, target, {**headers, "Expect": "100-continue"}))
    return client.sock.recv(12, socket.MSG_PEEK) == b"HTTP/1.1 100"  # read_response() passes over it


@case("PutObjectAcl", "of an object that came while the request was under way, nobody sets the ACL who may not", ACL_PAGE)
def acl_of_object_to_be(world):
    alice = world.user("alice").client
    bucket = world.bucket(alice, ACL="public-read")
    body = f"<AccessControlPolicy><AccessControlList>{EVERYBODY}</AccessControlList></AccessControlPolicy>".encode()
    client = stranger(world)
    wants_body = send_head(client, "PUT", f"/{bucket}/k?acl", {"Host": "localhost", "Content-Length": str(len(body))})
    alice.put_object(Bucket=bucket, Key="k", Body=b"abc")
    if wants_body:  # it may refuse at once
        client.sock.sendall(body)
    answered(client.read_response("PUT"), 403, "AccessDenied")
    equal(len(grants(alice.get_object_acl(Bucket=bucket, Key="k"))), 1, "grants")


def sent_late(alice, bucket, client, method, target, headers, body):
    """The answer to a request whose body is sent only after alice has put the object k."""
    true(send_head(client, method, f"/{bucket}/{target}", headers), "the head is refused")
    alice.put_object(Bucket=bucket, Key="k", Body=b"abc")
    client.sock.sendall(body)
    answered(client.read_response(method), 403, "AccessDenied")
    equal(alice.get_object(Bucket=bucket, Key="k")["Body"].read(), b"abc", "object")


@case("PutObject", "an object that came while another's upload was under way is not replaced by it, where WRITE is all he has", ACL_PAGE)
def put_over_new(world):
    alice = world.user("alice").client
    bucket = world.bucket(alice, ACL="public-read-write")
    sent_late(alice, bucket, stranger(world), "PUT", "k", {"Host": "localhost", "Content-Length": "5"}, b"other")


@case("CompleteMultipartUpload", "an object that came while the list was under way is not replaced, where WRITE is all one has", ACL_PAGE)
def complete_over_new(world):
    alice, bob = world.user("alice").client, world.user("bob")
    bucket = world.bucket(alice, ACL="public-read-write")
    upload = bob.client.create_multipart_upload(Bucket=bucket, Key="k")["UploadId"]
    etag = bob.client.upload_part(Bucket=bucket, Key="k", UploadId=upload, PartNumber=1, Body=b"other")["ETag"]
    body = f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part></CompleteMultipartUpload>".encode()
    client, query = bob.raw, f"uploadId={upload}"
    headers = client.sign("POST", f"/{bucket}/k", query, {"content-length": str(len(body))}, "UNSIGNED-PAYLOAD")
    sent_late(alice, bucket, client, "POST", f"k?{query}", headers, body)


LATE = [("PutObjectTagging", "tagging", "<Tagging><TagSet><Tag><Key>open</Key><Value>yes</Value></Tag></TagSet></Tagging>"),
        ("PutObjectRetention", "retention",
         "<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>2100-01-01T00:00:00Z</RetainUntilDate></Retention>"),
        ("PutObjectLegalHold", "legal-hold", "<LegalHold><Status>ON</Status></LegalHold>")]
for OPERATION, QUERY, DOCUMENT in LATE:
    @case(OPERATION, "a condition on s3:ExistingObjectTag holds for an object that came while the document was under way",
          "userguide/tagging-and-policies")
    def document_for_new(world, operation=OPERATION, query=QUERY, body=DOCUMENT.encode()):
        alice = world.user("alice").client
        bucket = world.bucket(alice, ObjectLockEnabledForBucket=True)
        statement = {"Effect": "Allow", "Principal": "*", "Action": f"s3:{operation}", "Resource": f"arn:aws:s3:::{bucket}/*",
                     "Condition": {"StringEquals": {"s3:ExistingObjectTag/open": "yes"}}}
        alice.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
        alice.put_object(Bucket=bucket, Key="k", Body=b"open", Tagging="open=yes")
        headers = {"Host": "localhost", "Content-Length": str(len(body)), "Content-MD5": md5(body)}
        client = stranger(world)
        answered(client.raw(client.head("PUT", f"/{bucket}/k?{query}", headers) + body), 200)
        sent_late(alice, bucket, client, "PUT", f"k?{query}", headers, body)


@case("PutBucketVersioning", "of a bucket that came under the same name while the request was under way, nobody sets it who may not",
      "API_PutBucketVersioning")
def versioning_of_another(world):
    alice, bob = world.user("alice").client, world.user("bob")
    bucket = world.bucket(bob.client)
    body = b"<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>"
    client = bob.raw
    headers = client.sign("PUT", f"/{bucket}", "versioning", {"content-length": str(len(body))}, "UNSIGNED-PAYLOAD")
    true(send_head(client, "PUT", f"/{bucket}?versioning", headers), "the head is refused")
    bob.client.delete_bucket(Bucket=bucket)
    alice.create_bucket(Bucket=bucket)
    alice.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    client.sock.sendall(body)
    answered(client.read_response("PUT"), 403, "AccessDenied")
    equal(alice.get_bucket_versioning(Bucket=bucket)["Status"], "Enabled", "status")


@case("PostObject", "a versionId in the query does not open other people's objects to a form", ACL_PAGE)
def form_with_version(world):
    alice = world.user("alice").client
    bucket = world.bucket(alice, ACL="public-read-write")
    alice.put_object(Bucket=bucket, Key="k", Body=b"abc")
    form = part("key", b"k") + part("file", b"other", "f") + b"--" + BOUNDARY.encode() + b"--\r\n"
    answered(send(world, bucket, form), 403, "AccessDenied")
    answered(send(world, bucket + "?versionId=null", form), 400, "InvalidArgument")
    answered(send(world, bucket + "?versionId=nonsense", form), 400, "InvalidArgument")
    equal(alice.get_object(Bucket=bucket, Key="k")["Body"].read(), b"abc", "object")


@case("CreateBucket", "a bucket that blocks public ACLs gets none by being created again", "userguide/access-control-block-public-access")
def created_again_public(world):
    alice = world.user("alice").client
    bucket = world.bucket(alice)
    alice.put_public_access_block(Bucket=bucket, PublicAccessBlockConfiguration={"BlockPublicAcls": True})
    refused("AccessDenied", 403, alice.create_bucket, Bucket=bucket, ACL="public-read")
    equal(len(grants(alice.get_bucket_acl(Bucket=bucket))), 1, "grants")


@case("CreateBucket", "a policy that denies PutBucketAcl holds when the bucket is created again",
      "userguide/access-policy-language-overview")
def created_again_denied(world):
    alice = world.user("alice").client
    bucket = world.bucket(alice, ACL="public-read")
    statement = {"Effect": "Deny", "Principal": "*", "Action": "s3:PutBucketAcl", "Resource": f"arn:aws:s3:::{bucket}"}
    alice.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
    refused("AccessDenied", 403, alice.create_bucket, Bucket=bucket)
    equal(len(grants(alice.get_bucket_acl(Bucket=bucket))), 2, "grants")


# ---- memory and time ----

@case("DeleteObjects", "a long x-amz-tagging and a policy that asks for tags do not use up the server", "Choice")
def tags_asked_often(world):
    bucket = world.bucket()
    keys = {f"s3:RequestObjectTag/t{i}": "never" for i in range(200)}
    statement = {"Effect": "Deny", "Principal": "*", "Action": "s3:*", "Resource": f"arn:aws:s3:::{bucket}/*",
                 "Condition": {"StringNotEquals": keys, "StringEquals": {"s3:RequestObjectTag/a": "never"}}}
    world.s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
    body = "<Delete>" + "".join(f"<Object><Key>{i}</Key></Object>" for i in range(1000)) + "</Delete>"
    tags = "&".join(f"%61{i}=%61" for i in range(250))
    answer = world.raw.request("POST", f"/{bucket}", "delete", body.encode(), {"x-amz-tagging": tags, "content-md5": md5(body.encode())})
    equal(answer.status, 200, "status")
    equal(len(answer.values("Key")), 1000, "entries")
    answered(world.raw.request("HEAD", f"/{bucket}"), 200)


@case("DeleteObjects", "a policy that is slow to decide holds up nobody else", "Choice")
def slow_policy(world):
    bucket = world.bucket()
    patterns = [f"arn:aws:s3:::{bucket}/*{'a?' * 250}b{i}*" for i in range(6)]  # each is tried at every position of a key
    statement = {"Effect": "Deny", "Principal": "*", "Action": "s3:*", "Resource": patterns}
    world.s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
    body = "<Delete><Quiet>true</Quiet>" + "".join(f"<Object><Key>{'a' * 1000}{i}</Key></Object>" for i in range(1000)) + "</Delete>"
    clients, rounds = [world.root.raw for _ in range(8)], 0
    for client in clients:  # some are on the thread of the request
        answered(client.request("HEAD", f"/{bucket}"), 200)
    deleting = threading.Thread(target=world.root.raw.request, args=("POST", f"/{bucket}", "delete", body.encode(),
                                                                     {"content-md5": md5(body.encode())}))
    deleting.start()
    while deleting.is_alive():
        for client in clients:
            answered(client.request("HEAD", f"/{bucket}"), 200)
        rounds += 1
    deleting.join()
    true(rounds > 5, f"{rounds} rounds of requests while it decided: one of them waited for its end")


@case("CompleteMultipartUpload", "a million elements are refused", "Choice")
def million_elements(world):
    bucket = world.bucket()
    body = b"<CompleteMultipartUpload>" + b"<a/>" * 1_040_000 + b"</CompleteMultipartUpload>"
    upload = world.s3.create_multipart_upload(Bucket=bucket, Key="k")["UploadId"]
    answer = world.raw.request("POST", f"/{bucket}/k", f"uploadId={upload}", body)
    true(answer.status == 400, f"{answer}")
    answered(world.raw.request("HEAD", f"/{bucket}"), 200)


@case("PutBucketTagging", "an element with a hundred thousand attributes is refused", "Choice")
def many_attributes(world):
    bucket = world.bucket()
    for count, answer in ((2, (204, "")), (90_000, (400, "MalformedXML"))):  # read to the end, the latter would take seconds
        attributes = b" ".join(b'a%x=""' % i for i in range(count))
        body = b"<Tagging " + attributes + b"><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"
        answered(world.raw.request("PUT", f"/{bucket}", "tagging", body), *answer)


@case("GetObject", "a hundred headers that are not signed are refused", "Choice")
def many_unsigned(world):
    client = stranger(world)
    headers = {f"x-amz-{i:03}-" + "a" * 140: "" for i in range(90)}
    signed = world.raw.sign("GET", "/", "", {}, "UNSIGNED-PAYLOAD")
    answered(client.raw(client.head("GET", "/", {**signed, **headers})), 403, "AccessDenied")
