#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Differential test of policies: random policies and requests, made so that they often match, are decided by our engine and by
the reference evaluator. Usage: policy_differential.py path/to/policy_verify [count [seed]]."""
import json
import random
import subprocess
import sys
from collections import Counter

from tests.iam import policy_reference

REQUESTS = 20   # for each policy
BATCH = 2000    # policies asked at a time
SESSION_KEYS = {"aws:principaltag/team": ["ab"], "jwt:groups": ["a", "a/b"]}
PRINCIPALS = [  # those of policy_verify.c
    {"type": "Anonymous", "name": "", "id": "anonymous", "arn": "", "number": "", "canonical": ""},
    {"type": "Account", "name": "", "id": "1" * 12, "arn": f"arn:aws:iam::{'1' * 12}:root", "number": "1" * 12, "canonical": "a" * 64},
    {"type": "User", "name": "ab", "id": "AIDAAB", "arn": f"arn:aws:iam::{'1' * 12}:user/ab", "number": "1" * 12, "canonical": "a" * 64},
    {"type": "User", "name": "b", "id": "AIDAB", "arn": f"arn:aws:iam::{'2' * 12}:user/b", "number": "2" * 12, "canonical": "b" * 64},
    {"type": "AssumedRole", "name": "", "id": "AROA:s", "arn": f"arn:aws:sts::{'1' * 12}:assumed-role/r/s", "number": "1" * 12,
     "canonical": "a" * 64, "role": f"arn:aws:iam::{'1' * 12}:role/r", "keys": SESSION_KEYS},
    {"type": "AssumedRole", "name": "", "id": "AROB:s", "arn": f"arn:aws:sts::{'2' * 12}:assumed-role/r/s", "number": "2" * 12,
     "canonical": "b" * 64, "role": f"arn:aws:iam::{'2' * 12}:role/r"},
    {"type": "FederatedUser", "name": "b", "id": "1" * 12 + ":b", "arn": f"arn:aws:sts::{'1' * 12}:federated-user/b", "number": "1" * 12,
     "canonical": "a" * 64, "keys": SESSION_KEYS},
]
NAMED = ["*", "1" * 12, "2" * 12, f"arn:aws:iam::{'1' * 12}:root", f"arn:aws:iam::{'1' * 12}:user/ab", "arn:aws:iam:::user/b",
         f"arn:aws:iam::{'2' * 12}:user/b", *(who[name] for who in PRINCIPALS[4:] for name in ("arn", "role") if name in who)]
OTHER_ACTIONS = ["iam:CreateUser", "cairn:StatusRead", "sts:AssumeRole", "sts:AssumeRole"]
ACTIONS = ["s3:GetObject", "s3:GetObjectAcl", "s3:PutObject", "s3:ListBucket", "s3:GetBucketAcl"]
RESOURCES = ["arn:aws:s3:::pics", "arn:aws:s3:::pics/a", "arn:aws:s3:::pics/ab/a.b", "arn:aws:s3:::pics/b/\u00f6", "arn:aws:s3:::pics/a*"]
VARIABLES = ["${aws:username}", "${aws:userid}", "${s3:prefix}", "${*}", "${?}", "${$}", "${aws:TagKeys}", "${aws:username, 'a'}",
             "${S3:Delimiter}", "${aws:PrincipalTag/Team}"]
TEXTS = ["a", "ab", "A", "a/b", "", "a*", "\u00f6", "ab/"]
TYPES = {  # operators, keys, values of policies, values of requests
    "text": (["StringEquals", "StringNotEquals", "StringEqualsIgnoreCase", "StringNotEqualsIgnoreCase", "StringLike", "StringNotLike"],
             ["s3:prefix", "s3:delimiter", "aws:TagKeys", "aws:username", "aws:PrincipalType", "aws:PrincipalTag/team", "jwt:groups"],
             None, TEXTS),
    "number": (["NumericEquals", "NumericNotEquals", "NumericLessThan", "NumericLessThanEquals", "NumericGreaterThan",
                "NumericGreaterThanEquals"], ["s3:max-keys"], ["1", 2, "3", "-1.5"], ["1", "2", "2.0", "3", "x", "-2"]),
    "date": (["DateEquals", "DateNotEquals", "DateLessThan", "DateLessThanEquals", "DateGreaterThan", "DateGreaterThanEquals"],
             ["aws:CurrentTime"], ["2026-01-01T00:00:00Z", "2026-01-01", "1767225600", "2026-01-01T00:00:00+01:00"],
             ["2026-01-01T00:00:00Z", "2025-12-31T23:00:00Z", "1767225601"]),
    "bool": (["Bool"], ["aws:SecureTransport"], ["true", False, "false", True], ["true", "false"]),
    "binary": (["BinaryEquals"], ["s3:x-amz-content-sha256"], ["YWI=", "YQ==", "YWJj"], ["a", "ab", "abc"]),
    "address": (["IpAddress", "NotIpAddress"], ["aws:SourceIp"],
                ["10.0.0.0/8", "10.128.0.0/9", "0.0.0.0/0", "::/0", "2001:db8::/33", "10.0.0.1"],
                ["10.0.0.1", "10.200.0.1", "192.0.2.1", "2001:db8::1", "2001:db8:8000::1"]),
    "arn": (["ArnEquals", "ArnLike", "ArnNotEquals", "ArnNotLike"], ["aws:SourceArn", "aws:PrincipalArn"],
            ["arn:aws:s3:::a", "arn:aws:s3:::*", "arn:*:s3:::?", "arn:aws:*:a", "arn:aws:iam::*:user/ab", "${aws:PrincipalArn}"],
            ["arn:aws:s3:::a", "arn:aws:s3:::a:b", "a"]),
}


def blurred(rng, text, variables=True):
    """A pattern that the text fits, or nearly."""
    head = len("arn:aws:s3:::pics/") if text.startswith("arn:") else text.find(":") + 1
    out, rest = text[:head], text[head:]
    for c in rest:
        roll = rng.random()
        changed = "*" if roll < 0.85 else "?" if roll < 0.93 else rng.choice(VARIABLES) if variables and roll < 0.98 else ""
        out += c if roll < 0.75 else changed
    return out


def some(rng, make):
    return make() if rng.random() < 0.6 else [make() for _ in range(rng.randint(1, 3))]


def condition(rng):
    operators, keys, values, _ = TYPES[rng.choice(list(TYPES) + ["text"] * 4)]
    if rng.random() < 0.1:
        return "Null", rng.choice(keys), rng.choice(["true", "false", True, ["true", "false"]])
    name = rng.choice(operators) + rng.choice(["", "", "IfExists"])
    name = rng.choice(["", "", "", "ForAllValues:", "ForAnyValue:"]) + name
    return name, rng.choice(keys), some(rng, lambda: rng.choice(values or VARIABLES) if values or rng.random() < 0.2
                                       else blurred(rng, rng.choice(TEXTS)))


def statement(rng, kind, is_wide):
    """A wide one mostly allows: else no request would pass five policies."""
    out = {"Effect": rng.choice(["Allow"] * (12 if is_wide else 2) + ["Deny"])}
    if kind in "BT":
        names = some(rng, lambda: rng.choice(NAMED))
        who = rng.choice(["*", "*", {"AWS": names}, {"AWS": names}, {"CanonicalUser": "a" * 64}, {"Service": "s3.amazonaws.com"}])
        out["Principal" if out["Effect"] == "Allow" or rng.random() < 0.6 else "NotPrincipal"] = who
    actions = {"B": ACTIONS, "T": ["sts:AssumeRole", "sts:TagSession"]}.get(kind, ACTIONS + OTHER_ACTIONS)
    action = some(rng, lambda: rng.choice([rng.choice(actions).partition(":")[0] + ":*", "*", rng.choice(actions).upper(),
                                           blurred(rng, rng.choice(actions), False)]))
    out["Action" if rng.random() < 0.85 else "NotAction"] = action
    if kind != "T":
        resource = some(rng, lambda: rng.choice(["arn:aws:s3:::pics*"] * (4 if is_wide else 1) + [blurred(rng, rng.choice(RESOURCES))]))
        out["Resource" if rng.random() < 0.85 else "NotResource"] = resource
    for _ in range(rng.choice([0, 0, 0, 0, 1] if is_wide else [0, 0, 1, 1, 2])):
        name, key, values = condition(rng)
        out.setdefault("Condition", {}).setdefault(name, {})[key] = values
    return out


def context(rng):
    out = {}
    for _, keys, _, values in TYPES.values():
        for key in keys:
            if rng.random() < 0.7 and not key.startswith(("aws:Principal", "aws:username", "jwt:")):
                out[key] = [rng.choice(values) for _ in range(rng.randint(1, 3) if key == "aws:TagKeys" else 1)]
    return out


def case(rng):
    """One policy and what it says, or several and what they allow together."""
    is_whole = rng.random() < 0.3
    kinds = [kind for kind in "IJLKSBT" if rng.random() < (0.3 if kind in "LKS" else 0.8)] if is_whole else rng.choice("BBIJT")
    policies = {kind: {"Version": rng.choice(["2012-10-17"] * 4 + ["2008-10-17"]),
                       "Statement": [statement(rng, kind, is_whole) for _ in range(rng.randint(1, 3))]} for kind in kinds}
    actions = {"B": ACTIONS, "T": ["sts:AssumeRole"]}.get("" if is_whole else kinds, ACTIONS + OTHER_ACTIONS)
    requests = [(rng.choice(actions), rng.choice(RESOURCES), rng.randrange(len(PRINCIPALS)), context(rng)) for _ in range(REQUESTS)]
    return is_whole, policies, [r for r in requests if r[2] > 0 or r[0] in ACTIONS]  # only S3 has anonymous requests


def ask(verify, lines):
    return iter(subprocess.run([verify], input="".join(line + "\n" for line in lines), stdout=subprocess.PIPE, check=True,
                               encoding="utf-8").stdout.splitlines())


def lines_of(is_whole, policies, requests):
    yield "C"
    yield from (kind + "\t" + json.dumps(policy) for kind, policy in policies.items())
    for action, resource, who, keys in requests:
        pairs = [f"{key}={value}" for key, values in keys.items() for value in values]
        yield "\t".join(["RQ"[is_whole], action, resource, str(who), *pairs])


def reference(is_whole, policies, action, resource, who, keys):
    if is_whole:
        return "NY"[policy_reference.allowed(policies, action, resource, PRINCIPALS[who], keys, "1" * 12)]
    (kind, policy), = policies.items()
    return policy_reference.decide(policy, action, resource, PRINCIPALS[who], keys, kind)


def batch(verify, rng, count, seen):
    """Policies that both take; those that ours refuses (an action that fits no resource) are made again."""
    cases = [case(rng) for _ in range(count)]
    heads = ask(verify, (line for c in cases for line in lines_of(*c[:2], [])))
    cases = [c for c in cases if [next(heads) for _ in c[1]] == ["ok"] * len(c[1])]
    answers = ask(verify, (line for c in cases for line in lines_of(*c)))
    differences = []
    for is_whole, policies, requests in cases:
        for _ in policies:
            next(answers)
        for request in requests:
            ours, theirs = next(answers), reference(is_whole, policies, *request)
            seen[theirs.lower() if is_whole else theirs[0]] += 1
            if ours != theirs:
                differences.append((ours, theirs, json.dumps(policies), *request))
    return differences


def main():
    count = int(sys.argv[2]) if len(sys.argv) > 2 else 50000
    seed = int(sys.argv[3]) if len(sys.argv) > 3 else 1
    rng, seen, differences = random.Random(seed), Counter(), []
    while sum(seen.values()) < count:
        differences += batch(sys.argv[1], rng, min(BATCH, (count - sum(seen.values())) // REQUESTS + 1), seen)
    for ours, theirs, *rest in differences[:5]:
        print("ours", ours, "reference", theirs, *rest, sep="\n    ")
    print(f"{sum(seen.values())} requests: {seen['A']} allowed, {seen['D']} denied, {seen['N']} not matched by one policy; "
          f"{seen['y']} allowed, {seen['n']} refused by several; "
          f"{len(differences)} differences (seed {seed})")
    return 1 if differences or min(seen[outcome] for outcome in "ADNyn") < count / 25 else 0


if __name__ == "__main__":
    sys.exit(main())
