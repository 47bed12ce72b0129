#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""A URL or form that was signed for one bucket does not work in another account's later bucket of that name.

    tests/tenants/old_urls.py [CASE...]
"""
import time

from tests.console.console_client import fetch
from tests.harness.form import Form
from tests.s3.s3_post_form import BOUNDARY, part
from tests.tenants.tenant_world import allow, arns, equal, has, policy, root_of, run_cases, two_tenants, upgraded, with_release

VERSIONS = {2: "s3", 4: "s3v4"}
DATE_MARGIN_S = 2


def post(form):
    body = b"".join(part(name, value.encode()) for name, value in form["fields"].items()) + part("file", b"new", "f")
    return fetch(form["url"], "POST", body + f"--{BOUNDARY}--\r\n".encode(), {"Content-Type": f"multipart/form-data; boundary={BOUNDARY}"})


def signed(caller, bucket, version):
    """Returns a function that uses each kind of URL and a form, and gives the set of statuses."""
    s3 = caller.client("s3", signature_version=VERSIONS[version])
    key = {"Bucket": bucket, "Key": "k"}
    get, put = s3.generate_presigned_url("get_object", key), s3.generate_presigned_url("put_object", key)
    listing, form = s3.generate_presigned_url("list_objects", {"Bucket": bucket}), s3.generate_presigned_post(bucket, "k")
    return lambda: {answer.status // 100 for answer in (fetch(put, "PUT", b"new"), fetch(get), fetch(listing), post(form))}


def hand_over(bucket, before, after):
    before.s3.delete_object(Bucket=bucket, Key="k")
    before.s3.delete_bucket(Bucket=bucket)
    after.s3.create_bucket(Bucket=bucket)


def nothing_passes_to_another_account(world):
    up, acme, beta = two_tenants(world)
    root = root_of(up)
    root.s3.create_bucket(Bucket="roots")
    beta.s3.create_bucket(Bucket="betas")
    old = [signed(root, bucket, version) for bucket in ("roots", "betas") for version in VERSIONS]
    old.append(signed(beta, "betas", 4))
    equal([use() for use in reversed(old)], [{2}] * len(old), "in the first buckets")
    time.sleep(DATE_MARGIN_S + 1)
    for bucket, owner in (("roots", root), ("betas", beta)):
        hand_over(bucket, owner, acme)
        acme.s3.put_object(Bucket=bucket, Key="k", Body=b"acme's")
    grantee = beta.sts.get_caller_identity()["Account"]
    acme.s3.put_bucket_policy(Bucket="betas", Policy=policy(allow("s3:*", arns("betas"), Principal={"AWS": grantee})))
    equal([use() for use in old], [{4}] * len(old), "in the later buckets")
    equal([acme.s3.get_object(Bucket=bucket, Key="k")["Body"].read() for bucket in ("roots", "betas")], [b"acme's"] * 2, "the objects")
    equal([signed(*new)() for new in ((acme, "roots", 2), (root, "roots", 4), (beta, "betas", 4))], [{2}] * 3, "new signatures")
    url = root.client("s3", signature_version="s3").generate_presigned_url("list_objects", {"Bucket": "roots"})
    has(fetch(url).body.decode(), "sign with Signature Version 4")
    hand_over("roots", acme, acme)
    equal(signed(root, "roots", 2)(), {4}, "after the tenant has created it once more")


def a_name_with_one_owner_takes_roots_undated_urls(world):
    up, acme, _ = two_tenants(world)
    acme.s3.create_bucket(Bucket="acmes")
    use = signed(root_of(up), "acmes", 2)
    equal(use(), {2}, "the first bucket")
    hand_over("acmes", acme, acme)
    equal(use(), {2}, "the same account's later bucket")


def an_upgraded_store_trusts_only_what_it_can_prove(world):
    world.form = Form.SERVER
    with with_release():
        up, acme, _ = two_tenants(world)
        acme.s3.create_bucket(Bucket="early")
        for bucket in ("taken", "free"):
            root_of(up).s3.create_bucket(Bucket=bucket)
        hand_over("taken", root_of(up), acme)
        root_of(up).s3.delete_bucket(Bucket="free")
    up, acme = upgraded(world, up, acme)
    acme.s3.create_bucket(Bucket="free")
    equal([signed(root_of(up), bucket, 2)() for bucket in ("early", "taken", "free")], [{2}, {4}, {4}])


if __name__ == "__main__":
    run_cases("old_urls", [nothing_passes_to_another_account, a_name_with_one_owner_takes_roots_undated_urls,
                           an_upgraded_store_trusts_only_what_it_can_prove])
