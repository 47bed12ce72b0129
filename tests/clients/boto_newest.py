"""Run by client_boto3_newest.py, with CAIRN_ENDPOINT and keys in the environment."""
import datetime
import os

import boto3

from tests.harness.counter import Counter, equal, true

C = boto3.client("s3", endpoint_url=os.environ["CAIRN_ENDPOINT"], region_name="us-east-1")
B, BODY = "newest", b"a part"


def near(got, days):
    wanted = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days=days)
    true(abs(got - wanted) < datetime.timedelta(seconds=60), f"{got} is {days} days from now")


def default_storage_class():
    C.create_bucket(Bucket=B, ObjectLockEnabledForBucket=True)
    tiering = {"DefaultStorageClass": "INTELLIGENT_TIERING"}
    C.put_bucket_default_storage_class(Bucket=B, DefaultStorageClassConfiguration=tiering)
    equal(C.get_bucket_default_storage_class(Bucket=B)["DefaultStorageClassConfiguration"], tiering, "configuration")


def get_part():
    upload = C.create_multipart_upload(Bucket=B, Key="k")["UploadId"]
    sent = C.upload_part(Bucket=B, Key="k", UploadId=upload, PartNumber=1, Body=BODY)
    for status in ("IN_PROGRESS", "COMPLETED"):
        got = C.get_part(Bucket=B, Key="k", UploadId=upload, PartNumber=1)  # compares the checksum, too
        equal((got["Body"].read(), got["MultipartUploadStatus"], got["ETag"], got["StorageClass"]),
              (BODY, status, sent["ETag"], "INTELLIGENT_TIERING"), status)
        try:
            C.get_part(Bucket=B, Key="k", UploadId=upload, PartNumber=2)
            true(False, "part 2 is there")
        except C.exceptions.NoSuchPart:
            pass
        if status == "IN_PROGRESS":
            C.complete_multipart_upload(Bucket=B, Key="k", UploadId=upload,
                                        MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": sent["ETag"]}]})


def event_hold():
    C.put_object_retention(Bucket=B, Key="k", Retention={"Mode": "GOVERNANCE", "EventHold": "ON", "EventHoldDuration": {"Days": 30}})
    got = C.head_object(Bucket=B, Key="k")
    equal((got["ObjectLockMode"], got["ObjectLockEventHold"], got["ObjectLockEventHoldDurationDays"]), ("GOVERNANCE", "ON", 30), "held")
    near(got["ObjectLockRetainUntilDate"], 30)
    C.put_object_retention(Bucket=B, Key="k", Retention={"Mode": "GOVERNANCE", "EventHold": "OFF"})
    got = C.get_object_retention(Bucket=B, Key="k")["Retention"]
    equal(got["EventHold"], "OFF", "released")
    near(got["RetainUntilDate"], 30)


def main():
    print("boto3", boto3.__version__)
    counter = Counter("boto3 of 2026")
    for function in (default_storage_class, get_part, event_hold):
        counter.case(function.__name__.replace("_", " "), function)
    print(f"cases: {counter.passed} passed, {counter.failed} failed, {counter.skipped} skipped")


main()
