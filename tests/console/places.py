#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""ListPlaces and CheckPublic of the console, compared with what real requests experience.

    tests/console/places.py [CASE...]
"""
import json
import random
from typing import Any

from tests.console.api_world import run_cases
from tests.console.console_client import Console
from tests.harness.s3http import quote
from tests.iam.iam_world import Caller, account_of
from tests.tenants.tenant_world import allow, arns, deny, equal, link, member, policy, root_of, true, two_tenants, unsigned, until, verb


def console_of(up: Any, caller: Caller) -> Console:
    return Console(f"http://127.0.0.1:{up.admin_port}/", {"access_key": caller.access, "secret_key": caller.secret}).session()


def places(console: Console, **params: str) -> list[str]:
    return [f"{place['bucket']}/{place['prefix']}" for place in console.call("ListPlaces", **params)["places"]]


def exposures(console: Console, bucket: str, keys: list[str]) -> list[str]:
    return list(console.call("CheckPublic", Bucket=bucket, Keys=json.dumps(keys))["access"])


def listing(bucket: str, *prefixes: str, **more: Any) -> dict[str, Any]:
    return dict(allow("s3:ListBucket", arns(bucket)[0], Condition={"StringLike": {"s3:prefix": list(prefixes)}}, **more))


def places_follow_the_policies(world: Any) -> None:
    up, acme, _ = two_tenants(world)
    for bucket in ("books", "homes"):
        acme.s3.create_bucket(Bucket=bucket)
    cases = {
        "nothing": ([], []),
        "whole": ([allow("s3:*", arns("books"))], ["books/"]),
        "denied": ([allow("s3:*", "arn:aws:s3:::*o*"), deny("s3:*", arns("homes")), deny("s3:*", "arn:aws:s3:::absent")], ["books/"]),
        "ann": ([listing("homes", "", "home/", "home/${aws:username}/*"),
                 allow("s3:GetObject", "arn:aws:s3:::homes/home/${aws:username}/*")], ["homes/home/ann/"]),
        "nested": ([listing("books", "a/*", "a/b/*", "c${*}/*", "log-*")], ["books/a/", "books/c*/", "books/log-"]),
        "elsewhere": ([allow("s3:ListBucket", Condition={"IpAddress": {"aws:SourceIp": "192.0.2.0/24"}})], []),
        "uploader": ([allow("s3:PutObject", "arn:aws:s3:::books/in/*")], ["books/in/"]),
    }
    for name, (statements, wanted) in cases.items():
        equal(places(console_of(up, member(acme, name, *statements))), wanted, name)

    granted = verb(up, "bucket", "allow", "homes", "--user", "app", "--prefix", "home/app", "--read", "--write",
                   "--endpoint", f"http://127.0.0.1:{up.port}")
    equal(places(console_of(up, Caller(up.port, granted))), ["homes/home/app/"], "a folder from `cairn bucket allow`")

    blinded = console_of(up, member(acme, "blinded", allow("s3:*", arns("books")), deny("s3:ListAllMyBuckets")))
    equal((blinded.outcome("ListPlaces"), places(blinded, Bucket="books")), ("AccessDenied", ["books/"]), "an explicit Deny")
    equal([blinded.outcome("ListPlaces", Bucket=name) for name in ("", "a/b", "x" * 300)], ["ValidationError"] * 3, "bad names")


def other_tenants_stay_unknown(world: Any) -> None:
    up, acme, beta = two_tenants(world)
    for bucket in ("open", "closed", "shared"):
        acme.s3.create_bucket(Bucket=bucket)
        acme.s3.put_object(Bucket=bucket, Key="unlisted/file")
    acme.s3.put_bucket_policy(Bucket="open", Policy=policy(listing("open", "unlisted/*", Principal="*")))
    acme.s3.put_bucket_policy(Bucket="closed", Policy=policy(
        allow("s3:GetObject", arns("closed")[1], Principal="*", Condition={"IpAddress": {"aws:SourceIp": "192.0.2.0/24"}})))
    acme.s3.put_bucket_policy(Bucket="shared", Policy=policy(listing("shared", "beta/*", Principal={"AWS": account_of(beta)})))
    console = console_of(up, member(beta, "guest", allow("s3:ListBucket"), listing("shared", "beta/*")))
    equal([places(console), *(places(console, Bucket=name) for name in ("open", "closed", "absent"))], [[]] * 4)
    equal(places(console, Bucket="shared"), ["shared/beta/"], "a folder that the user's own policy names")
    keys = ["unlisted/file", "unlisted/absent"]
    equal(exposures(console_of(up, acme), "closed", keys), ["conditional", "private"], "for the owner")
    for stranger in (console, console_of(up, member(acme, "outsider"))):
        equal(exposures(stranger, "closed", keys), ["private"] * 2, "for a user who may not list")
    for text in ("{}", "[1]", "[", json.dumps(["k"] * 101), json.dumps(["k" * 1025])):
        equal(console.outcome("CheckPublic", Bucket="closed", Keys=text), "ValidationError", text[:20])


def public_means_what_an_anonymous_client_gets(world: Any) -> None:
    up, acme, _ = two_tenants(world)
    acme.s3.create_bucket(Bucket="site")
    kinds: dict[str, dict[str, str]] = {
        "plain": {}, "acl": {"ACL": "public-read"}, "members": {"ACL": "authenticated-read"}, "tagged": {"Tagging": "public=yes"},
        "sse-s3": {"ServerSideEncryption": "AES256", "Tagging": "public=yes"}, "sse-kms": {"ServerSideEncryption": "aws:kms"}}
    for folder in ("www/", "notes/"):
        for kind, options in kinds.items():
            acme.s3.put_object(Bucket="site", Key=folder + kind, **options)
    keys = [folder + kind for folder in ("www/", "notes/") for kind in (*kinds, "absent")]
    everything = arns("site")[1]
    statements = [allow("s3:GetObject", "arn:aws:s3:::site/www/*", Principal="*"),
                  allow("s3:GetObject", everything, Principal="*", Condition={"StringEquals": {"s3:ExistingObjectTag/public": "yes"}}),
                  allow("s3:GetObject", everything, Principal="*", Condition={"DateLessThan": {"aws:CurrentTime": "2001-01-01T00:00:00Z"}}),
                  deny("s3:GetObject", "arn:aws:s3:::site/*/acl", Principal="*"),
                  deny("s3:GetObject", "arn:aws:s3:::site/notes/*", Principal="*", Condition={"Bool": {"aws:SecureTransport": "false"}})]
    consoles, rng, seen = [console_of(up, acme), console_of(up, root_of(up))], random.Random(1), set()
    for _ in range(40):
        chosen = rng.sample(statements, rng.randint(1, 3))
        block = {name: rng.random() < 0.25 for name in ("IgnorePublicAcls", "RestrictPublicBuckets")}
        ownership = rng.choice(["ObjectWriter", "ObjectWriter", "BucketOwnerEnforced"])
        acme.s3.put_bucket_policy(Bucket="site", Policy=policy(*chosen))
        acme.s3.put_public_access_block(Bucket="site", PublicAccessBlockConfiguration=block)
        acme.s3.put_bucket_ownership_controls(Bucket="site", OwnershipControls={"Rules": [{"ObjectOwnership": ownership}]})
        real = ["public" if unsigned(up.port, "GET", f"/site/{quote(key)}").status == 200 else "private" for key in keys]
        for console in consoles:
            equal(dict(zip(keys, exposures(console, "site", keys), strict=True)), dict(zip(keys, real, strict=True)),
                  f"{chosen} {block} {ownership}")
        seen.add(tuple(real))
    true(len(seen) > 8, f"only {len(seen)} outcomes were compared")


def the_key_decides_as_for_a_request(world: Any) -> None:
    up, acme, _ = two_tenants(world, "--compat", "minio-exact")
    acme.s3.create_bucket(Bucket="site")
    acme.s3.put_bucket_policy(Bucket="site", Policy=policy(allow("s3:GetObject", arns("site")[1], Principal="*")))
    kms, own = acme.client("kms"), allow("kms:*", Principal={"AWS": account_of(acme)})
    elsewhere = {"NotIpAddress": {"aws:SourceIp": "127.0.0.0/8"}}
    denials = {"lent": [], "disabled": [], "denied": [deny("kms:Decrypt", Principal="*")],
               "office": [deny("kms:Decrypt", Principal="*", Condition=elsewhere)]}
    for name, statements in denials.items():
        key = kms.create_key(Policy=policy(own, *statements))["KeyMetadata"]["Arn"]
        acme.s3.put_object(Bucket="site", Key=name, ServerSideEncryption="aws:kms", SSEKMSKeyId=key)
        if name == "disabled":
            kms.disable_key(KeyId=key)
    equal([unsigned(up.port, "GET", f"/site/{name}").status == 200 for name in denials], [True, False, False, True], "downloads")
    equal(exposures(console_of(up, acme), "site", list(denials)), ["public", "private", "private", "conditional"], "marks")


def the_state_of_the_account_counts(world: Any) -> None:
    up, acme, _ = two_tenants(world)
    acme.s3.create_bucket(Bucket="site")
    acme.s3.put_object(Bucket="site", Key="www/page")
    acme.s3.put_bucket_policy(Bucket="site", Policy=policy(allow("s3:GetObject", "arn:aws:s3:::site/www/*", Principal="*")))
    console, keys = console_of(up, acme), ["", "www/", "www/page"]
    equal(exposures(console, "site", keys), ["private", "public", "public"])
    operator = console_of(up, root_of(up))
    equal(exposures(operator, "site", keys), ["private", "public", "public"], "for root")
    verb(up, "account", "suspend", "acme")
    until("the account is suspended", lambda: unsigned(up.port, "GET", "/site/www/page").status == 403)
    equal(exposures(operator, "site", keys), ["private"] * 3, "while the account is suspended")
    verb(up, "account", "resume", "acme")
    until("the account is back", lambda: unsigned(up.port, "GET", "/site/www/page").status == 200)
    block = b"<PublicAccessBlockConfiguration><RestrictPublicBuckets>true</RestrictPublicBuckets></PublicAccessBlockConfiguration>"
    headers = {"x-amz-account-id": account_of(acme)}
    equal(link(acme).request("PUT", "/v20180820/configuration/publicAccessBlock", "", block, headers).status, 200)
    equal((exposures(console, "site", keys), unsigned(up.port, "GET", "/site/www/page").status), (["private"] * 3, 403))


if __name__ == "__main__":
    run_cases("places", [places_follow_the_policies, other_tenants_stay_unknown, public_means_what_an_anonymous_client_gets,
                         the_key_decides_as_for_a_request, the_state_of_the_account_counts])
