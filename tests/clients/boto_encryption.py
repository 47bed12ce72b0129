"""Run by client_encryption.py with a current boto3: boto_encryption.py ARN OTHER_ARN, two keys of the KMS."""
import base64
import hashlib
import io
import json
import os
import sys
import zlib

import boto3
import urllib3
from boto3.s3.transfer import TransferConfig
from botocore.config import Config
from botocore.exceptions import ClientError

from tests.harness.counter import Counter, equal, true
from tests.harness.sealed import CUSTOMER, KEY, KEY_BASE64, SSE

ARN, OTHER_ARN = sys.argv[1:]
B, MIB = "boto", 1 << 20
C = boto3.client("s3", endpoint_url=os.environ["CAIRN_ENDPOINT"],
                 config=Config(signature_version="s3v4", retries={"total_max_attempts": 1}))
WEB = urllib3.PoolManager(ca_certs=os.environ["AWS_CA_BUNDLE"], retries=False)
OWN_KEY = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": KEY}
KMS = {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": ARN}
MODES = ({"ServerSideEncryption": "AES256"}, KMS, {**KMS, "BucketKeyEnabled": True},
         {**KMS, "ServerSideEncryption": "aws:kms:dsse"}, OWN_KEY)
BODY = os.urandom(100000)


def refused(status, code, function, **named):
    try:
        function(Bucket=B, **named)
    except ClientError as error:
        equal((error.response["ResponseMetadata"]["HTTPStatusCode"], error.response["Error"]["Code"]), (status, code), "refusal")
    else:
        raise AssertionError(f"not refused: {code} was wanted")


def says(answer, mode):
    equal({name: answer.get(name) for name in mode if name != "SSECustomerKey"},
          {name: value for name, value in mode.items() if name != "SSECustomerKey"}, "encryption")


def needs(mode):
    return mode if mode is OWN_KEY else {}


def each_mode_with_checksums_and_etags():
    crc = base64.b64encode(zlib.crc32(BODY).to_bytes(4, "big")).decode()
    for mode in MODES:
        put = C.put_object(Bucket=B, Key="k", Body=BODY, **mode)
        got = C.get_object(Bucket=B, Key="k", **needs(mode))
        true(got["Body"].read() == BODY, "other bytes")
        for answer in put, got, C.head_object(Bucket=B, Key="k", ChecksumMode="ENABLED", **needs(mode)):
            says(answer, mode)
            equal((answer["ETag"], answer["ChecksumCRC32"]), (put["ETag"], crc), "ETag and checksum")
        equal(put["ETag"] == f'"{hashlib.md5(BODY).hexdigest()}"', mode is MODES[0], "the ETag is the MD5")
        encoded = {**OWN_KEY, "SSECustomerKey": KEY_BASE64, "SSECustomerKeyMD5": CUSTOMER[f"{SSE}-customer-key-md5"]}  # not done for it
        told = C.get_object_attributes(Bucket=B, Key="k", ObjectAttributes=["Checksum", "ObjectSize"], **(needs(mode) and encoded))
        equal((told["Checksum"]["ChecksumCRC32"], told["ObjectSize"]), (crc, len(BODY)), "attributes")


def the_transfer_manager():
    body, parts = os.urandom(6 * MIB), TransferConfig(multipart_threshold=5 * MIB, multipart_chunksize=5 * MIB)
    source = {"CopySource" + name: value for name, value in OWN_KEY.items()}
    C.upload_fileobj(io.BytesIO(body), B, "parts", OWN_KEY, Config=parts)
    C.copy({"Bucket": B, "Key": "parts"}, B, "copied", {**source, **KMS}, Config=parts)
    for key, mode in ("parts", OWN_KEY), ("copied", KMS):
        C.download_fileobj(B, key, back := io.BytesIO(), needs(mode), Config=parts)
        true(back.getvalue() == body, f"other bytes in {key}")
        says(C.head_object(Bucket=B, Key=key, **needs(mode)), mode)


def wrong_and_needless_keys():
    wrong = {**OWN_KEY, "SSECustomerKey": KEY[::-1]}
    C.put_object(Bucket=B, Key="own", Body=BODY, **OWN_KEY)
    C.put_object(Bucket=B, Key="plain", Body=BODY)
    refused(403, "AccessDenied", C.get_object, Key="own", **wrong)
    refused(403, "AccessDenied", C.copy_object, Key="k", CopySource=f"{B}/own", **{"CopySource" + name: wrong[name] for name in wrong})
    refused(400, "InvalidRequest", C.get_object, Key="own")
    refused(400, "InvalidRequest", C.get_object, Key="plain", **OWN_KEY)
    upload = C.create_multipart_upload(Bucket=B, Key="k", **OWN_KEY)["UploadId"]
    for named in wrong, {}:
        refused(400, "InvalidRequest", C.upload_part, Key="k", UploadId=upload, PartNumber=1, Body=b"x", **named)


def presigned_urls():
    for mode, headers in (OWN_KEY, CUSTOMER), (KMS, {SSE: "aws:kms", f"{SSE}-aws-kms-key-id": ARN}):
        url = C.generate_presigned_url("put_object", {"Bucket": B, "Key": "url", **mode})
        equal(WEB.request("PUT", url, body=BODY).status, 403, "without the headers that are signed")
        equal(WEB.request("PUT", url, body=BODY, headers=headers).status, 200, "with them")
        says(C.head_object(Bucket=B, Key="url", **needs(mode)), mode)
        url = C.generate_presigned_url("get_object", {"Bucket": B, "Key": "url", **needs(mode)})
        true(WEB.request("GET", url, headers=headers if mode is OWN_KEY else {}).data == BODY, "other bytes")


def forms():
    for mode, fields in (OWN_KEY, CUSTOMER), (KMS, {SSE: "aws:kms", f"{SSE}-aws-kms-key-id": ARN}):
        form = C.generate_presigned_post(B, "form", dict(fields), [{name: value} for name, value in fields.items()])
        answer = WEB.request("POST", form["url"], fields={**form["fields"], "file": ("f", BODY)})
        equal(answer.status, 204, f"status: {answer.data}")
        got = C.get_object(Bucket=B, Key="form", **needs(mode))
        says(got, mode)
        true(got["Body"].read() == BODY, "other bytes")


def update_object_encryption():
    C.put_object(Bucket=B, Key="k", Body=BODY, ServerSideEncryption="AES256", Metadata={"a": "b"})
    before = C.head_object(Bucket=B, Key="k", ChecksumMode="ENABLED")
    for arn in ARN, OTHER_ARN:
        C.update_object_encryption(Bucket=B, Key="k", ObjectEncryption={"SSEKMS": {"KMSKeyArn": arn, "BucketKeyEnabled": True}})
        got = C.get_object(Bucket=B, Key="k")
        says(got, {**KMS, "SSEKMSKeyId": arn, "BucketKeyEnabled": True})
        for name in "ETag", "LastModified", "ChecksumCRC32", "Metadata":
            equal(got[name], before[name], name)
        true(got["Body"].read() == BODY, "other bytes")
    C.put_object(Bucket=B, Key="k", Body=BODY, **OWN_KEY)
    refused(400, "InvalidRequest", C.update_object_encryption, Key="k", ObjectEncryption={"SSEKMS": {"KMSKeyArn": ARN}})


def a_policy_denies_unencrypted_uploads():
    """In parts too, whose requests do not name the encryption."""
    deny = {"Effect": "Deny", "Principal": "*", "Action": "s3:PutObject", "Resource": f"arn:aws:s3:::{B}/strict/*"}
    C.put_bucket_policy(Bucket=B, Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        {**deny, "Condition": {"StringNotEquals": {f"s3:{SSE}": "aws:kms"}}}, {**deny, "Condition": {"Null": {f"s3:{SSE}": "true"}}},
        {**deny, "Condition": {"StringNotEquals": {f"s3:{SSE}-aws-kms-key-id": ARN}}}]}))
    for mode in {}, MODES[0], {**KMS, "SSEKMSKeyId": OTHER_ARN}:
        refused(403, "AccessDenied", C.put_object, Key="strict/k", Body=b"x", **mode)
        refused(403, "AccessDenied", C.create_multipart_upload, Key="strict/k", **mode)
    C.put_object(Bucket=B, Key="strict/k", Body=b"x", **KMS)
    C.upload_fileobj(io.BytesIO(BODY), B, "strict/parts", KMS, Config=TransferConfig(multipart_threshold=1))
    says(C.head_object(Bucket=B, Key="strict/parts"), KMS)


def a_bucket_blocks_customers_keys():
    def block(kind):
        rule = {"BlockedEncryptionTypes": {"EncryptionType": [kind]}}
        C.put_bucket_encryption(Bucket=B, ServerSideEncryptionConfiguration={"Rules": [rule]})

    C.put_object(Bucket=B, Key="own", Body=b"x", **OWN_KEY)
    block("SSE-C")
    refused(403, "AccessDenied", C.put_object, Key="k", Body=b"x", **OWN_KEY)
    equal(C.get_object(Bucket=B, Key="own", **OWN_KEY)["Body"].read(), b"x", "what was there")
    block("NONE")
    C.put_object(Bucket=B, Key="k", Body=b"x", **OWN_KEY)


def main():
    counter = Counter("clients")
    C.create_bucket(Bucket=B)
    for case in (each_mode_with_checksums_and_etags, the_transfer_manager, wrong_and_needless_keys, presigned_urls, forms,
                 update_object_encryption, a_policy_denies_unencrypted_uploads, a_bucket_blocks_customers_keys):
        counter.case("encryption: boto3: " + case.__name__.replace("_", " "), case)
    print(f"cases: {counter.passed} passed, {counter.failed} failed, {counter.skipped} skipped")


main()
