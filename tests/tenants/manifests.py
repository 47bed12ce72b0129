#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""A manifest that one tenant wrote does not turn an operator's job on another tenant's bucket."""
import gzip
import hashlib
import json

from tests.tenants.tenant_world import arns, equal, has, read, run_cases, two_tenants, until, verb


def payroll_with_an_inventory(world):
    up, acme, beta = two_tenants(world)
    for owner, bucket in ((acme, "payroll"), (acme, "acme-reports"), (beta, "beta-reports"), (beta, "copies")):
        owner.s3.create_bucket(Bucket=bucket)
    acme.s3.put_object(Bucket="payroll", Key="wages", Body=b"secret")
    acme.s3.put_bucket_inventory_configuration(Bucket="payroll", Id="all", InventoryConfiguration={
        "Id": "all", "IsEnabled": True, "IncludedObjectVersions": "Current", "Schedule": {"Frequency": "Daily"},
        "Destination": {"S3BucketDestination": {"Bucket": arns("acme-reports")[0], "Format": "CSV", "Prefix": "lists"}}})
    return up, acme, beta


def forge(author, bucket, folder):
    rows = gzip.compress(b'"payroll","wages"\n')
    manifest = json.dumps({"sourceBucket": "payroll", "fileFormat": "CSV", "fileSchema": "Bucket, Key", "files": [
        {"key": "rows.csv.gz", "size": len(rows), "MD5checksum": hashlib.md5(rows).hexdigest()}]}).encode()
    stem = f"{folder}/2020-01-01T00-00Z/manifest"
    for key, body in (("rows.csv.gz", rows), (f"{stem}.json", manifest), (f"{stem}.checksum", hashlib.md5(manifest).hexdigest())):
        author.s3.put_object(Bucket=bucket, Key=key, Body=body)
    return f"s3://{bucket}/{stem}.json"


def a_manifest_in_another_place_is_refused(world):
    up, acme, beta = payroll_with_an_inventory(world)
    places = [forge(beta, "beta-reports", "lists/payroll/all")]
    places += [forge(acme, "acme-reports", folder) for folder in ("payroll/all", "lists/payroll/other", "lists/payroll/all/payroll/all")]
    for place in places:
        for job in (["copy", "--to", "s3://copies/"], ["tag", "--tags", "a=b"], ["verify", "--report", "s3://copies/"]):
            has(verb(up, "batch", *job, "--from", place, "--wait", code=1), ["no inventory of the bucket 'payroll'", "--bucket"])
    equal(beta.s3.list_objects_v2(Bucket="copies")["KeyCount"], 0, "objects that beta got")
    equal(acme.s3.get_object_tagging(Bucket="payroll", Key="wages")["TagSet"], [], "tags")


def the_configuration_or_the_operator_confirms_the_bucket(world):
    up, acme, beta = payroll_with_an_inventory(world)
    verb(up, "lifecycle", "confirm-day")

    def checksums():
        rows = acme.s3.list_objects_v2(Bucket="acme-reports").get("Contents", [])
        return [row["Key"] for row in rows if row["Key"].endswith(".checksum")]
    place = "s3://acme-reports/" + until("the inventory is written", checksums)[0].replace(".checksum", ".json")
    verb(up, "batch", "copy", "--from", place, "--to", "s3://copies/first/", "--wait")
    acme.s3.delete_bucket_inventory_configuration(Bucket="payroll", Id="all")
    has(verb(up, "batch", "copy", "--from", place, "--to", "s3://copies/second/", code=1), "--bucket")
    verb(up, "batch", "copy", "--from", place, "--to", "s3://copies/second/", "--bucket", "payroll", "--wait")
    equal([read(beta, "copies", key) for key in ("first/wages", "second/wages")], ["ok", "ok"], "the copies")


if __name__ == "__main__":
    run_cases("tenant_manifests", [a_manifest_in_another_place_is_refused, the_configuration_or_the_operator_confirms_the_bucket])
