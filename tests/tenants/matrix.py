#!/usr/bin/python3
"""Every S3 operation and admin route, called by a stranger, another tenant, a user without rights and a suspended account.

The calls are generated from the program's tables, so a new operation or route is covered at once.

    tests/tenants/matrix.py [CASE...]
"""
import os
import re

from tenant_world import ROOT, S3, account_of, equal, link, member, run_cases, true, two_tenants, unsigned, user, verb

# isort: split
from auth_routes import rows
from s3http import md5_base64

SECRET = "s3cr3t"
# They do not act on the bucket, or have no authorization: CORS preflights, and forms, which carry their signature in the body.
NOT_OF_THE_BUCKET = {"ListBuckets", "Preflight", "PostObject"}

# These two are refused only once they have a body.
BODIES = {"DeleteObjects": b"<Delete><Object><Key>good</Key></Object></Delete>",
          "PutAccountPublicAccessBlock": b"<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls>"
                                         b"</PublicAccessBlockConfiguration>"}


def outsiders(up, acme, beta):
    suspended = user(up, "gone", "--policy", "aws/AdministratorAccess")
    acme.s3.put_bucket_acl(Bucket="victim", GrantFullControl=f"id={verb(up, 'account', 'show', 'gone')['canonical_id']},"
                                                             f"id={verb(up, 'account', 'show', 'acme')['canonical_id']}")
    verb(up, "account", "suspend", "gone")
    return {"a stranger": None, "another tenant": beta, "a user without rights": member(acme, "nobody"), "a suspended account": suspended}


def victim_make(acme):
    acme.s3.create_bucket(Bucket="victim")
    acme.s3.put_bucket_tagging(Bucket="victim", Tagging={"TagSet": [{"Key": "tag", "Value": SECRET}]})
    for key in ("good", SECRET):
        acme.s3.put_object(Bucket="victim", Key=key, Body=SECRET.encode(), Tagging=f"tag={SECRET}", Metadata={"note": SECRET})
    acme.s3.create_multipart_upload(Bucket="victim", Key=SECRET)


def call(port, caller, method, path, query="", headers=None, body=b""):
    if caller is None:
        return unsigned(port, method, f"{path}?{query}" if query else path, headers, body)
    return S3("127.0.0.1", port, caller.access, caller.secret).request(method, path, query, body, headers)


def s3_operations_refuse_outsiders(world):
    up, acme, beta = two_tenants(world)
    victim_make(acme)
    callers = outsiders(up, acme, beta)
    operations = [row for row in rows("victim") if row.offered and row.name not in NOT_OF_THE_BUCKET]
    true(len(operations) > 90, "the table is read")
    account = {"x-amz-account-id": account_of(acme)}

    def headers_of(row):
        return {**row.headers, **(account if "x-amz-account-id" in row.headers else {})}

    def state():
        answers = {row.name: link(acme).request("GET", row.path, row.selector, headers=headers_of(row))
                   for row in operations if row.method == "GET" and row.name != "ListenBucketNotification"}
        return {name: (answer.status, answer.body if answer.status == 200 else b"") for name, answer in answers.items()}
    before, wrong = state(), []
    for who, caller in callers.items():
        for row in operations:
            body = BODIES.get(row.name, b"")
            headers = {**headers_of(row), **({"content-md5": md5_base64(body)} if body else {})}
            answer = call(up.port, caller, row.method, row.path, row.selector, headers, body)
            is_refused = answer.status == 403 or (row.name, answer.status) == ("CreateBucket", 409) or \
                (row.name == "DeleteObjects" and answer.values("Code") == ["AccessDenied"])
            if not is_refused or SECRET in f"{answer.body} {answer.headers}":
                wrong.append(f"{row.name} by {who}: {answer}")
    equal(wrong, [], "answers")
    equal(state(), before, "the bucket")


def admin_routes_refuse_outsiders(world):
    up, acme, beta = two_tenants(world)
    victim_make(acme)
    callers = outsiders(up, acme, beta)
    with open(os.path.join(ROOT, "server", "admin", "admin_routes.c"), encoding="utf-8") as file:
        routes = re.findall(r'\{ "(\w+)", "(/admin/[^"]+)"', file.read())
    true(len(routes) > 100, "the table is read")
    before = verb(up, "user", "list")
    body = b'{"name":"acme","bucket":"victim","user":"acme","enabled":false,"suspended":true,"force":true}'
    for who, caller in callers.items():
        for method, path in routes:
            answer = call(up.admin_port, caller, method, path, "bucket=victim&name=acme", body=body if method == "POST" else b"")
            equal((answer.status, SECRET in str(answer.body)), (403, False), f"{method} {path} by {who}")
    equal(verb(up, "user", "list"), before, "the users")


if __name__ == "__main__":
    run_cases("matrix", [s3_operations_refuse_outsiders, admin_routes_refuse_outsiders])
