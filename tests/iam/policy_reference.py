"""A second evaluator of policies, written from AWS's pages and as plainly as can be: it decides the same questions as
gateway/access and shares nothing with it. Source: "IAM JSON policy elements reference", S3-SURFACE 4.17."""
import base64
import datetime
import ipaddress
import re

MANY, ONE = object(), object()
ACCOUNT, HIM, HIS_ARN = range(3)  # how closely a principal is named
VARIABLE = re.compile(r"\$\{([^}]*)\}")


class Unresolved(Exception):
    """A variable has no value."""


def listed(value):
    return value if isinstance(value, list) else [value]


def text_of(value):
    return str(value).lower() if isinstance(value, bool) else str(value)


def expand(value, context, variables, wildcards=True):
    """The characters of a value, with MANY and ONE for its wildcards."""
    out, at = [], 0
    while at < len(value):
        found = VARIABLE.match(value, at) if variables and value[at] == "$" else None
        if found is None:
            out.append({"*": MANY, "?": ONE}.get(value[at], value[at]) if wildcards else value[at])
            at += 1
            continue
        at = found.end()
        name, comma, default = found[1].partition(",")
        have = context.get(name.strip().lower(), [])
        if name in ("*", "?", "$"):
            out += name
        elif len(have) == 1:
            out += have[0]
        elif comma:
            out += default.strip()[1:-1]
        else:
            raise Unresolved
    return out


def fits(pattern, text):
    for at, c in enumerate(pattern):
        if c is MANY:
            return any(fits(pattern[at + 1:], text[rest:]) for rest in range(at, len(text) + 1))
        if at == len(text) or (c is not ONE and c != text[at]):
            return False
    return len(pattern) == len(text)


def arn_fits(pattern, text):
    parts = [[]]
    for c in pattern:
        if c == ":" and len(parts) < 6:
            parts.append([])
        else:
            parts[-1].append(c)
    texts = text.split(":", 5)
    return len(parts) == 6 == len(texts) and all(fits(p, t) for p, t in zip(parts, texts))


def moment(text):
    if re.fullmatch("[0-9]+", text):
        return float(text)
    when = datetime.datetime.fromisoformat(text.replace("Z", "+00:00"))
    return (when if when.tzinfo else when.replace(tzinfo=datetime.timezone.utc)).timestamp()


def plain(pattern):
    return "".join({MANY: "*", ONE: "?"}.get(c, c) for c in pattern)


def ordered(kind, parse):
    """Comparisons that a value which can't be read never meets."""
    compare = {"Equals": lambda a, b: a == b, "LessThan": lambda a, b: a < b, "LessThanEquals": lambda a, b: a <= b,
               "GreaterThan": lambda a, b: a > b, "GreaterThanEquals": lambda a, b: a >= b}

    def holds(test, pattern, text):
        try:
            return test(parse(text), parse(plain(pattern)))
        except ValueError:
            return False
    return {kind + name: (lambda p, t, test=test: holds(test, p, t)) for name, test in compare.items()}


POSITIVE = {
    "StringEquals": lambda p, t: plain(p) == t,
    "StringEqualsIgnoreCase": lambda p, t: plain(p).lower() == t.lower(),
    "StringLike": fits, "ArnLike": arn_fits, "ArnEquals": arn_fits,
    "Bool": lambda p, t: plain(p).lower() == t.lower() and t.lower() in ("true", "false"),
    "BinaryEquals": lambda p, t: base64.b64decode(plain(p)) == t.encode(),
    "IpAddress": lambda p, t: ipaddress.ip_address(t) in ipaddress.ip_network(plain(p), strict=False),
    **ordered("Numeric", float), **ordered("Date", moment),
}
NEGATIVE = {"StringNotEquals": "StringEquals", "StringNotEqualsIgnoreCase": "StringEqualsIgnoreCase", "StringNotLike": "StringLike",
            "NumericNotEquals": "NumericEquals", "DateNotEquals": "DateEquals", "NotIpAddress": "IpAddress",
            "ArnNotEquals": "ArnEquals", "ArnNotLike": "ArnLike"}


def condition_holds(operator, key, values, context, variables):
    have = context.get(key.lower(), [])
    if operator == "Null":
        return any((text_of(v).lower() == "true") == (not have) for v in listed(values))
    several, colon, name = operator.rpartition(":")
    name, if_exists = (name[:-8], True) if name.endswith("IfExists") else (name, False)
    negative = name in NEGATIVE
    test = POSITIVE[NEGATIVE.get(name, name)]
    if not have:
        return several == "ForAllValues" if colon else negative or if_exists

    def met(one):
        for value in listed(values):
            try:
                literal = NEGATIVE.get(name, name) in ("StringEquals", "StringEqualsIgnoreCase")
                if test(expand(text_of(value), context, variables, not literal), one):
                    return True
            except Unresolved:
                pass
        return False
    results = [met(one) != negative for one in have]
    return all(results) if several == "ForAllValues" or (not colon and negative) else any(results)


def principal_named(named, who, closeness=ACCOUNT):
    if named == "*":
        return closeness <= HIM
    ids = {"AWS": {who["arn"]} | ({f"arn:aws:iam:::user/{who['name']}"} if who["type"] == "User" else set())}
    if closeness <= HIM:
        ids["AWS"] |= {"*", who.get("role")}
    if closeness <= ACCOUNT:
        ids["AWS"] |= {who["number"], f"arn:aws:iam::{who['number']}:root"}
        ids["CanonicalUser"] = {who["canonical"]}
    return any(name in ids.get(kind, ()) for kind, names in named.items() for name in listed(names))


def matches(statement, action, resource, who, context, variables, guarded, closeness):
    def any_fits(names, text, fold, expanded):
        for name in listed(names):
            try:
                pattern = expand(name.lower() if fold else name, context, expanded)
                if fits(pattern, text.lower() if fold else text):
                    return True
            except Unresolved:
                pass
        return False
    allows = statement["Effect"] == "Allow"
    if "Principal" in statement and not principal_named(statement["Principal"], who, closeness if allows else ACCOUNT):
        return False
    if "NotPrincipal" in statement and principal_named(statement["NotPrincipal"], who, ACCOUNT if who["type"] == "Account" else HIM):
        return False
    service = action.partition(":")[0]
    if allows and service in guarded and not any_fits([name for name in listed(statement.get("Action", []))
                                                       if name.lower().startswith(service + ":")], action, True, False):
        return False
    named = "Action" in statement
    if any_fits(statement["Action" if named else "NotAction"], action, True, False) != named:
        return False
    named = "Resource" in statement
    if any_fits(statement.get("Resource" if named else "NotResource", []), resource, False, variables) != named:
        return False
    return all(condition_holds(operator, key, values, context, variables)
               for operator, keys in statement.get("Condition", {}).items() for key, values in keys.items())


GUARDED = {"I": ("iam", "cairn"), "J": ("cairn",), "B": ("iam", "cairn"), "T": ("iam", "cairn")}  # which "*" does not give, by kind


def decide(policy, action, resource, who, context, kind, closeness=ACCOUNT):
    """N, A or D, and the number of the statement that decided."""
    variables = policy.get("Version") == "2012-10-17"
    own = {"aws:username": who["name"], "aws:userid": who["id"], "aws:principalarn": who.get("role", who["arn"]),
           "aws:principalaccount": who["number"], "aws:principaltype": who["type"]}
    context = {**{k.lower(): v for k, v in context.items()}, **{k: [v] for k, v in own.items() if v}, **who.get("keys", {})}
    hits = [(s["Effect"], i) for i, s in enumerate(listed(policy["Statement"]), 1)
            if matches(s, action, resource, who, context, variables, GUARDED.get(kind, ()), closeness)]
    for effect in ("Deny", "Allow"):
        for have, number in hits:
            if have == effect:
                return f"{effect[0]}{number}"
    return "N0"


def allowed(policies, action, resource, who, context, owner):
    """By all policies together, as "Policy evaluation logic" has it. `policies`: by their kinds of policy_verify.c."""
    def says(kind, closeness=ACCOUNT):
        return decide(policies[kind], action, resource, who, context, kind, closeness)[0] if kind in policies else "N"
    is_role = action == "sts:AssumeRole"
    theirs = "T" if is_role else "B" if action.startswith("s3:") else None
    said = {kind: says(kind) for kind in "IJLKS" if kind in policies and who["type"] not in ("Account", "Anonymous")}
    resource_says = says(theirs)
    if "D" in (*said.values(), resource_says) or (is_role and resource_says != "A"):
        return False
    if who["type"] in ("Account", "Anonymous"):
        return who["type"] == "Account" or resource_says == "A"
    limits = [said[kind] for kind in "LKS" if kind in said]
    within, own = "N" not in limits, "A" in (said.get("I"), said.get("J"))
    if who["number"] != owner:
        return within and own and (theirs is None or resource_says == "A")
    if within and (own or (theirs == "B" and says(theirs, ACCOUNT if who["type"] == "User" else HIM) == "A")):
        return True
    shares_arn = who["type"] == "User" and ("K" in said or "S" in said)  # with the user, who has more
    return not shares_arn and says(theirs, HIS_ARN if limits else HIM) == "A"
