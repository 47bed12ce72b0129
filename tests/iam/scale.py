#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Many identities and many sessions in one `cairn server`: its start, its memory, and the first and later requests of each.

    tests/iam/scale.py [USERS [SESSIONS [SECONDS]]]     default: 100,000 and 10,000; no more users are made after SECONDS

Users are made by CreateUser; one in fifty gets a key. Sessions are of one role, each limited to a prefix of its own.
"""
import re
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from tests.harness.query_api import query
from tests.harness.server_world import World, equal, true
from tests.iam.iam_world import ROOT_ACCOUNT, allow, policy, root_of

CALLERS = 4


def many(up, what, count, make, seconds=float("inf")):
    began = time.monotonic()

    def share(first):
        link = up.s3()
        return [make(link, number) for number in range(first, count, CALLERS) if time.monotonic() - began < seconds]
    with ThreadPoolExecutor(CALLERS) as pool:
        made = [one for part in pool.map(share, range(CALLERS)) for one in part]
    print(f"{what}: {len(made):,}, {len(made) / (time.monotonic() - began):,.0f} a second", flush=True)
    return made


def keys_of(answer, key):
    return (*(answer.value(name) for name in ("AccessKeyId", "SecretAccessKey", "SessionToken")), key)


def memory(up):
    with open(f"/proc/{up.process.pid}/status", encoding="utf-8") as file:
        resident = int(re.search(r"VmRSS:\s+(\d+)", file.read())[1])
    held = dict(re.findall(r"^cairn_identities_(\w+) (\d+)$", up.http("/metrics")[1], re.MULTILINE))
    print(f"  resident {resident >> 10} MiB; held {int(held['held']):,} in {int(held['held_bytes']) / 2**20:.1f} MiB", flush=True)
    return int(held["held"])


def requests(up, what, callers):
    """One after the other. Nothing is at the keys: who may read them and list the bucket is told so."""
    link, times = up.s3(), []
    for link.access, link.secret, token, key in callers:
        began = time.perf_counter()
        answer = link.get("lake", key, {"x-amz-security-token": token} if token else {})
        times.append((time.perf_counter() - began) * 1000)
        equal(answer.code, "NoSuchKey", what)
    times.sort()
    print(f"{what}: median {times[len(times) // 2]:.2f} ms, 99% {times[len(times) * 99 // 100]:.2f} ms", flush=True)


def started(world):
    began = time.monotonic()
    up = world.up(world.dirs(1))
    print(f"start: {time.monotonic() - began:.2f} s")
    equal(memory(up), 0, "identities that a start reads")
    return up


def main(users=100000, sessions=10000, seconds=float("inf")):
    with World() as world:
        up = started(world)
        root, account = root_of(up), {"StringEquals": {"aws:PrincipalAccount": ROOT_ACCOUNT}}
        root.s3.create_bucket(Bucket="lake")
        root.s3.put_bucket_policy(Bucket="lake", Policy=policy(allow("s3:*", "arn:aws:s3:::lake*", Principal="*", Condition=account)))
        trust = policy({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": ROOT_ACCOUNT}})
        role = root.iam.create_role(RoleName="job", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
        names = many(up, "users", users, lambda link, n: query(link, "iam", Action="CreateUser", UserName=f"u{n}").value("UserName"),
                     seconds)
        keys = many(up, "keys", len(names) // 50,
                    lambda link, n: keys_of(query(link, "iam", Action="CreateAccessKey", UserName=names[n * 50]), "k"))
        tokens = many(up, "sessions", sessions, lambda link, n: keys_of(query(
            link, "sts", Action="AssumeRole", RoleArn=role, RoleSessionName=f"s{n}",
            Policy=policy(allow("s3:GetObject", f"arn:aws:s3:::lake/t{n}/*"), allow("s3:ListBucket", "arn:aws:s3:::lake"))), f"t{n}/k"))
        equal(up.stop(), 0, "end")
        up = started(world)
        for what, callers in (("user", keys), ("session", tokens)):
            requests(up, f"the first request of a {what}", callers)
            requests(up, f"a later one of a {what}", callers)
        true(memory(up) <= len(keys) + len(tokens) + 1, "only who has asked is held, and the role")
        root_of(up).iam.create_user(UserName="one-more")
        root_of(up).iam.delete_user(UserName="one-more")
        requests(up, "a session's first after a change", tokens)


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
