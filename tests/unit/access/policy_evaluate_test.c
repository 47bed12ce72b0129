/*
 * Goal: each element of a policy means what AWS documents.
 * Method: tables of one policy element and one request each; expected values from S3-SURFACE 4.17 and AWS's pages "Condition operators",
 * "Set operators for multi-valued context keys", "Variables and tags". Random cases against a second evaluator: tests/iam.
 */
#include "tests/unit/access/policy_world.h"

#define OBJECT "arn:aws:s3:::photos/a"

struct condition_row {
    const char *condition;
    const char *keys; /* of the request */
    bool holds;
};

static void conditions_hold(const struct condition_row *rows, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        char text[1024];
        snprintf(text, sizeof(text), "{'Version':'2012-10-17','Statement':[{'Effect':'Allow','Action':'s3:*','Resource':'*','Condition':{%s}}]}",
                 rows[i].condition);
        struct policy *policy = parse_good(text, POLICY_IDENTITY);
        if ((decide(policy, &alice, "s3:GetObject", OBJECT, rows[i].keys).effect == POLICY_ALLOW) != rows[i].holds) {
            fail_msg("%s with %s: not %s", rows[i].condition, rows[i].keys, rows[i].holds ? "true" : "false");
        }
        policy_destroy(policy);
    }
}

static void strings_are_compared(void **state)
{
    (void)state;
    const struct condition_row rows[] = {
        { "'StringEquals':{'s3:prefix':'home/'}", "s3:prefix=home/", true }, { "'StringEquals':{'s3:prefix':'home/'}", "s3:prefix=Home/", false },
        { "'StringEquals':{'s3:prefix':'home/*'}", "s3:prefix=home/a", false }, { "'StringEquals':{'s3:prefix':'home/*'}", "s3:prefix=home/*", true },
        { "'StringEquals':{'s3:prefix':''}", "s3:prefix=", true }, { "'StringEquals':{'s3:prefix':''}", "", false },
        { "'StringEquals':{'S3:Prefix':'a'}", "s3:prefix=a", true }, { "'StringEquals':{'s3:prefix':['a','b']}", "s3:prefix=b", true },
        { "'StringNotEquals':{'s3:prefix':'a'}", "s3:prefix=b", true }, { "'StringNotEquals':{'s3:prefix':['a','b']}", "s3:prefix=b", false },
        { "'StringNotEquals':{'s3:prefix':'a'}", "", true },
        { "'StringEqualsIgnoreCase':{'s3:prefix':'home'}", "s3:prefix=HOME", true },
        { "'StringNotEqualsIgnoreCase':{'s3:prefix':'home'}", "s3:prefix=HOME", false },
        { "'StringLike':{'s3:prefix':'home/*'}", "s3:prefix=home/a/b", true }, { "'StringLike':{'s3:prefix':'home/*'}", "s3:prefix=home", false },
        { "'StringLike':{'s3:prefix':'h?me'}", "s3:prefix=home", true }, { "'StringLike':{'s3:prefix':'h?me'}", "s3:prefix=hme", false },
        { "'StringLike':{'s3:prefix':'h?me'}", "s3:prefix=h\xc3\xb6me", true }, { "'StringLike':{'s3:prefix':'h??me'}", "s3:prefix=h\xc3\xb6me", false },
        { "'StringLike':{'s3:prefix':'*a*b'}", "s3:prefix=xaab", true }, { "'StringLike':{'s3:prefix':'*a*b'}", "s3:prefix=xaabc", false },
        { "'StringLike':{'s3:prefix':'a*b*c'}", "s3:prefix=abbcbc", true }, { "'StringLike':{'s3:prefix':'*'}", "s3:prefix=", true },
        { "'StringNotLike':{'s3:prefix':'home/*'}", "s3:prefix=home/a", false }, { "'StringNotLike':{'s3:prefix':'home/*'}", "s3:prefix=x", true },
    };
    conditions_hold(rows, sizeof(rows) / sizeof(rows[0]));
}

static void numbers_and_dates_are_compared(void **state)
{
    (void)state;
    const struct condition_row rows[] = {
        { "'NumericEquals':{'s3:max-keys':'10'}", "s3:max-keys=10", true }, { "'NumericEquals':{'s3:max-keys':10}", "s3:max-keys=10.0", true },
        { "'NumericNotEquals':{'s3:max-keys':'10'}", "s3:max-keys=10", false }, { "'NumericNotEquals':{'s3:max-keys':'10'}", "s3:max-keys=x", true },
        { "'NumericLessThan':{'s3:max-keys':'10'}", "s3:max-keys=9", true }, { "'NumericLessThan':{'s3:max-keys':'10'}", "s3:max-keys=10", false },
        { "'NumericLessThanEquals':{'s3:max-keys':'10'}", "s3:max-keys=10", true },
        { "'NumericLessThanEquals':{'s3:max-keys':'10'}", "s3:max-keys=11", false },
        { "'NumericGreaterThan':{'s3:max-keys':'10'}", "s3:max-keys=100", true }, { "'NumericGreaterThan':{'s3:max-keys':'10'}", "s3:max-keys=10", false },
        { "'NumericGreaterThanEquals':{'s3:max-keys':'10'}", "s3:max-keys=10", true },
        { "'NumericGreaterThanEquals':{'s3:max-keys':'-1.5'}", "s3:max-keys=-2", false },
        { "'NumericEquals':{'s3:max-keys':'10'}", "s3:max-keys=", false }, { "'NumericEquals':{'s3:max-keys':'0'}", "s3:max-keys=abc", false },
        { "'DateLessThan':{'aws:CurrentTime':'2026-01-01T00:00:00Z'}", "aws:CurrentTime=2025-12-31T23:59:59Z", true },
        { "'DateLessThan':{'aws:CurrentTime':'2026-01-01T00:00:00Z'}", "aws:CurrentTime=2026-01-01T00:00:00Z", false },
        { "'DateLessThanEquals':{'aws:CurrentTime':'2026-01-01'}", "aws:CurrentTime=2026-01-01T00:00:00Z", true },
        { "'DateGreaterThan':{'aws:CurrentTime':'2026-01-01T00:00:00+02:00'}", "aws:CurrentTime=2025-12-31T22:00:01Z", true },
        { "'DateGreaterThanEquals':{'aws:EpochTime':'2026-01-01T00:00:00Z'}", "aws:EpochTime=1767225600", true },
        { "'DateGreaterThan':{'aws:CurrentTime':'1767225600'}", "aws:CurrentTime=2026-01-01T00:00:00Z", false },
        { "'DateEquals':{'aws:EpochTime':1767225600}", "aws:EpochTime=1767225600", true },
        { "'DateNotEquals':{'aws:EpochTime':'1767225600'}", "aws:EpochTime=1767225601", true },
    };
    conditions_hold(rows, sizeof(rows) / sizeof(rows[0]));
}

static void other_types_are_compared(void **state)
{
    (void)state;
    const struct condition_row rows[] = {
        { "'Bool':{'aws:SecureTransport':'true'}", "aws:SecureTransport=true", true }, { "'Bool':{'aws:SecureTransport':false}", "aws:SecureTransport=true", false },
        { "'Bool':{'aws:SecureTransport':'True'}", "aws:SecureTransport=true", true }, { "'Bool':{'aws:SecureTransport':'false'}", "", false },
        { "'BinaryEquals':{'s3:x':'QmluYXJ5'}", "s3:x=Binary", true }, { "'BinaryEquals':{'s3:x':'QmluYQ=='}", "s3:x=Bina", true },
        { "'BinaryEquals':{'s3:x':'QmluYXJ5'}", "s3:x=Binar", false }, { "'BinaryEquals':{'s3:x':'QmluYXJ5'}", "s3:x=BinaryX", false },
        { "'IpAddress':{'aws:SourceIp':'203.0.113.0/24'}", "aws:SourceIp=203.0.113.255", true },
        { "'IpAddress':{'aws:SourceIp':'203.0.113.0/24'}", "aws:SourceIp=203.0.114.0", false },
        { "'IpAddress':{'aws:SourceIp':'203.0.113.7'}", "aws:SourceIp=203.0.113.7", true }, { "'IpAddress':{'aws:SourceIp':'203.0.113.7'}", "aws:SourceIp=203.0.113.6", false },
        { "'IpAddress':{'aws:SourceIp':'10.1.2.3/9'}", "aws:SourceIp=10.127.0.1", true }, { "'IpAddress':{'aws:SourceIp':'10.1.2.3/9'}", "aws:SourceIp=10.128.0.1", false },
        { "'IpAddress':{'aws:SourceIp':'2001:db8::/33'}", "aws:SourceIp=2001:db8:7fff::1", true },
        { "'IpAddress':{'aws:SourceIp':'2001:db8::/33'}", "aws:SourceIp=2001:db8:8000::1", false },
        { "'IpAddress':{'aws:SourceIp':'0.0.0.0/0'}", "aws:SourceIp=198.51.100.1", true }, { "'IpAddress':{'aws:SourceIp':'0.0.0.0/0'}", "aws:SourceIp=2001:db8::1", false },
        { "'IpAddress':{'aws:SourceIp':'::/0'}", "aws:SourceIp=198.51.100.1", false }, { "'IpAddress':{'aws:SourceIp':'::/0'}", "aws:SourceIp=2001:db8::1", true },
        { "'IpAddress':{'aws:SourceIp':'198.51.100.1'}", "aws:SourceIp=::ffff:198.51.100.1", true },
        { "'NotIpAddress':{'aws:SourceIp':['10.0.0.0/8','192.0.2.0/24']}", "aws:SourceIp=192.0.2.1", false },
        { "'NotIpAddress':{'aws:SourceIp':['10.0.0.0/8','192.0.2.0/24']}", "aws:SourceIp=192.0.3.1", true },
        { "'ArnLike':{'aws:SourceArn':'arn:aws:s3:::*'}", "aws:SourceArn=arn:aws:s3:::logs/a:b", true },
        { "'ArnEquals':{'aws:SourceArn':'arn:aws:s3:*:*:logs'}", "aws:SourceArn=arn:aws:s3:::logs", true },
        { "'ArnEquals':{'aws:SourceArn':'arn:aws:*:logs'}", "aws:SourceArn=arn:aws:s3:::logs", false },
        { "'ArnLike':{'aws:SourceArn':'arn:aws:s3:::*'}", "aws:SourceArn=logs", false }, { "'ArnNotLike':{'aws:SourceArn':'arn:aws:s3:::logs'}", "aws:SourceArn=arn:aws:s3:::x", true },
        { "'ArnNotEquals':{'aws:SourceArn':'arn:aws:s3:::log?'}", "aws:SourceArn=arn:aws:s3:::logs", false },
        { "'Null':{'s3:prefix':'true'}", "", true }, { "'Null':{'s3:prefix':'true'}", "s3:prefix=a", false },
        { "'Null':{'s3:prefix':'false'}", "s3:prefix=a", true }, { "'Null':{'s3:prefix':false}", "", false },
    };
    conditions_hold(rows, sizeof(rows) / sizeof(rows[0]));
}

static void absent_keys_and_many_values(void **state)
{
    (void)state;
    const struct condition_row rows[] = {
        { "'StringEqualsIfExists':{'s3:prefix':'a'}", "", true }, { "'StringEqualsIfExists':{'s3:prefix':'a'}", "s3:prefix=b", false },
        { "'NumericLessThanIfExists':{'s3:max-keys':'5'}", "", true }, { "'BoolIfExists':{'aws:SecureTransport':'true'}", "aws:SecureTransport=false", false },
        { "'ForAllValues:StringEquals':{'aws:TagKeys':['a','b']}", "aws:TagKeys=a|b", true },
        { "'ForAllValues:StringEquals':{'aws:TagKeys':['a','b']}", "aws:TagKeys=a|c", false },
        { "'ForAllValues:StringEquals':{'aws:TagKeys':['a','b']}", "", true },
        { "'ForAnyValue:StringEquals':{'aws:TagKeys':['a','b']}", "aws:TagKeys=c|b", true },
        { "'ForAnyValue:StringEquals':{'aws:TagKeys':['a','b']}", "aws:TagKeys=c|d", false },
        { "'ForAnyValue:StringEquals':{'aws:TagKeys':['a','b']}", "", false }, { "'ForAnyValue:StringEqualsIfExists':{'aws:TagKeys':'a'}", "", false },
        { "'ForAllValues:StringNotEquals':{'aws:TagKeys':['a','b']}", "aws:TagKeys=c|b", false },
        { "'ForAllValues:StringNotEquals':{'aws:TagKeys':['a','b']}", "aws:TagKeys=c|d", true },
        { "'ForAnyValue:StringNotEquals':{'aws:TagKeys':['a','b']}", "aws:TagKeys=a|c", true },
        { "'ForAnyValue:StringNotEquals':{'aws:TagKeys':['a','b']}", "aws:TagKeys=a|b", false }, { "'ForAnyValue:StringNotEquals':{'aws:TagKeys':'a'}", "", false },
        { "'ForAnyValue:StringLike':{'aws:TagKeys':'pro*'}", "aws:TagKeys=x|project", true },
        { "'StringEquals':{'s3:prefix':'a','s3:delimiter':'/'}", "s3:prefix=a;s3:delimiter=/", true },
        { "'StringEquals':{'s3:prefix':'a','s3:delimiter':'/'}", "s3:prefix=a", false },
        { "'StringEquals':{'s3:prefix':'a'},'Bool':{'aws:SecureTransport':'true'}", "s3:prefix=a;aws:SecureTransport=false", false },
        { "'StringEquals':{'s3:prefix':[]}", "s3:prefix=a", false },
    };
    conditions_hold(rows, sizeof(rows) / sizeof(rows[0]));
}

static void variables_stand_for_values(void **state)
{
    (void)state;
    const struct condition_row rows[] = {
        { "'StringLike':{'s3:prefix':'${aws:username}/*'}", "s3:prefix=alice/x", true }, { "'StringLike':{'s3:prefix':'${aws:username}/*'}", "s3:prefix=bob/x", false },
        { "'StringEquals':{'s3:prefix':'${aws:userid}'}", "s3:prefix=AIDAALICE", true }, { "'StringEquals':{'s3:prefix':'${AWS:UserName}'}", "s3:prefix=alice", true },
        { "'StringEquals':{'aws:PrincipalArn':'arn:aws:iam::${aws:PrincipalAccount}:user/alice'}", "", true }, { "'StringEquals':{'aws:PrincipalType':'User'}", "", true },
        { "'StringLike':{'s3:prefix':'a${*}b'}", "s3:prefix=a*b", true }, { "'StringLike':{'s3:prefix':'a${*}b'}", "s3:prefix=axb", false },
        { "'StringLike':{'s3:prefix':'a${?}'}", "s3:prefix=a?", true }, { "'StringEquals':{'s3:prefix':'${$}{x}'}", "s3:prefix=${x}", true },
        { "'StringEquals':{'s3:prefix':'${aws:PrincipalTag/team}'}", "s3:prefix=red;aws:PrincipalTag/team=red", true },
        { "'StringEquals':{'s3:prefix':'${aws:PrincipalTag/team}'}", "s3:prefix=", false }, { "'StringNotEquals':{'s3:prefix':'${aws:PrincipalTag/team}'}", "s3:prefix=a", true },
        { "'StringEquals':{'s3:prefix':'${aws:PrincipalTag/team, `x`}'}", "s3:prefix=x", true },
        { "'StringEquals':{'s3:prefix':'${aws:TagKeys}'}", "s3:prefix=a;aws:TagKeys=a|b", false },
        { "'StringLike':{'s3:prefix':'${s3:delimiter}'}", "s3:prefix=abc;s3:delimiter=*", false }, /* a value is no wildcard */
        { "'StringLike':{'s3:prefix':'${s3:delimiter}'}", "s3:prefix=abc;s3:delimiter=\xff", false },
    };
    conditions_hold(rows, sizeof(rows) / sizeof(rows[0]));
}

struct statement_row {
    const char *statement; /* after the effect */
    const struct principal *principal;
    const char *action;
    const char *resource;
    bool matches;
};

#define PHOTOS ",'Action':'s3:*','Resource':['arn:aws:s3:::photos','arn:aws:s3:::photos/*']"
#define ANYONE "'Principal':'*',"

static void statements_name_principals_actions_and_resources(void **state)
{
    (void)state;
    const struct statement_row rows[] = {
        { "'Principal':'*'" PHOTOS, &nobody, "s3:GetObject", OBJECT, true }, { "'Principal':{'AWS':'*'}" PHOTOS, &nobody, "s3:GetObject", OBJECT, true },
        { "'Principal':{'AWS':'111111111111'}" PHOTOS, &alice, "s3:GetObject", OBJECT, true },
        { "'Principal':{'AWS':'111111111111'}" PHOTOS, &root, "s3:GetObject", OBJECT, true },
        { "'Principal':{'AWS':'111111111111'}" PHOTOS, &bob, "s3:GetObject", OBJECT, false },
        { "'Principal':{'AWS':'111111111111'}" PHOTOS, &nobody, "s3:GetObject", OBJECT, false },
        { "'Principal':{'AWS':'arn:aws:iam::111111111111:root'}" PHOTOS, &alice, "s3:GetObject", OBJECT, true },
        { "'Principal':{'AWS':'arn:aws:iam::111111111111:user/alice'}" PHOTOS, &alice, "s3:GetObject", OBJECT, true },
        { "'Principal':{'AWS':'arn:aws:iam::111111111111:user/alice'}" PHOTOS, &root, "s3:GetObject", OBJECT, false },
        { "'Principal':{'AWS':'arn:aws:iam:::user/bob'}" PHOTOS, &bob, "s3:GetObject", OBJECT, true },
        { "'Principal':{'AWS':'arn:aws:iam:::user/bob'}" PHOTOS, &alice, "s3:GetObject", OBJECT, false },
        { "'Principal':{'CanonicalUser':'" ALICE_CANONICAL "'}" PHOTOS, &alice, "s3:GetObject", OBJECT, true },
        { "'Principal':{'Service':'s3.amazonaws.com'}" PHOTOS, &alice, "s3:GetObject", OBJECT, false },
        { "'Principal':{'Federated':'accounts.google.com'}" PHOTOS, &nobody, "s3:GetObject", OBJECT, false },
        { "'NotPrincipal':{'AWS':'arn:aws:iam:::user/bob'}" PHOTOS, &bob, "s3:GetObject", OBJECT, false },
        { "'NotPrincipal':{'AWS':'arn:aws:iam:::user/bob'}" PHOTOS, &nobody, "s3:GetObject", OBJECT, true },
        { "'NotPrincipal':{'AWS':'111111111111'}" PHOTOS, &alice, "s3:GetObject", OBJECT, true },
        { "'NotPrincipal':{'AWS':'111111111111'}" PHOTOS, &root, "s3:GetObject", OBJECT, false },
        { ANYONE "'Action':'s3:Get*','Resource':'arn:aws:s3:::photos/*'", &alice, "s3:GetObjectAcl", OBJECT, true },
        { ANYONE "'Action':'S3:GETOBJECT','Resource':'arn:aws:s3:::photos/*'", &alice, "s3:GetObject", OBJECT, true },
        { ANYONE "'Action':'s3:GetObject','Resource':'arn:aws:s3:::photos/*'", &alice, "s3:GetObjectAcl", OBJECT, false },
        { ANYONE "'Action':['s3:PutObject','s3:GetObject?cl'],'Resource':'arn:aws:s3:::photos/*'", &alice, "s3:GetObjectAcl", OBJECT, true },
        { ANYONE "'NotAction':['s3:PutObject','s3:Get*'],'Resource':'arn:aws:s3:::photos/*'", &alice, "s3:GetObjectAcl", OBJECT, false },
        { ANYONE "'NotAction':['s3:PutObject','s3:Get*'],'Resource':'arn:aws:s3:::photos/*'", &alice, "s3:DeleteObject", OBJECT, true },
        { ANYONE "'Action':'s3:*','Resource':'arn:aws:s3:::photos'", &alice, "s3:GetObject", OBJECT, false },
        { ANYONE "'Action':'s3:*','Resource':'arn:aws:s3:::photos/A'", &alice, "s3:GetObject", OBJECT, false },
        { ANYONE "'Action':'s3:*','Resource':'arn:aws:s3:::photos/*.jpg'", &alice, "s3:GetObject", "arn:aws:s3:::photos/2026/a.jpg", true },
        { ANYONE "'Action':'s3:*','Resource':'arn:aws:s3:::photos/${aws:username}/*'", &alice, "s3:GetObject", "arn:aws:s3:::photos/alice/a", true },
        { ANYONE "'Action':'s3:*','Resource':'arn:aws:s3:::photos/${aws:username}/*'", &bob, "s3:GetObject", "arn:aws:s3:::photos/alice/a", false },
        { ANYONE "'Action':'s3:*','Resource':'arn:aws:s3:::photos/${aws:username}*'", &nobody, "s3:GetObject", OBJECT, false },
        { ANYONE "'Action':'s3:*','NotResource':'arn:aws:s3:::photos/private/*'", &alice, "s3:GetObject", OBJECT, true },
        { ANYONE "'Action':'s3:*','NotResource':'arn:aws:s3:::photos/private/*'", &alice, "s3:GetObject", "arn:aws:s3:::photos/private/a", false },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        char text[1024];
        snprintf(text, sizeof(text), "{'Version':'2012-10-17','Statement':{'Sid':'it','Effect':'Deny',%s}}", rows[i].statement);
        struct policy *policy = parse_good(text, POLICY_BUCKET);
        struct policy_decision decision = decide(policy, rows[i].principal, rows[i].action, rows[i].resource, "");
        if (decision.effect != (rows[i].matches ? POLICY_DENY : POLICY_NONE) || decision.statement != rows[i].matches) {
            fail_msg("%s, %s on %s", rows[i].statement, rows[i].action, rows[i].resource);
        }
        policy_destroy(policy);
    }
}

static void variables_came_with_2012(void **state)
{
    (void)state;
    struct policy *policy = parse_good("{'Version':'2008-10-17','Statement':{'Effect':'Allow','Action':'s3:*',"
                                       "'Resource':'arn:aws:s3:::photos/${aws:username}'}}", POLICY_IDENTITY);
    assert_int_equal(decide(policy, &alice, "s3:GetObject", "arn:aws:s3:::photos/alice", "").effect, POLICY_NONE);
    assert_int_equal(decide(policy, &alice, "s3:GetObject", "arn:aws:s3:::photos/${aws:username}", "").effect, POLICY_ALLOW);
    policy_destroy(policy);
}

static void deny_wins_and_is_named(void **state)
{
    (void)state;
    struct policy *policy = parse_good("{'Statement':[{'Sid':'first','Effect':'Allow','Action':'s3:Get*','Resource':'*'},"
                                       "{'Sid':'second','Effect':'Allow','Action':'s3:*','Resource':'*'},"
                                       "{'Sid':'third','Effect':'Deny','Action':'s3:GetObjectAcl','Resource':'*'}]}", POLICY_IDENTITY);
    struct policy_decision decision = decide(policy, &alice, "s3:GetObject", OBJECT, "");
    assert_int_equal(decision.effect, POLICY_ALLOW);
    assert_int_equal(decision.statement, 1);
    assert_true(slice_equal_str(decision.sid, "first"));
    decision = decide(policy, &alice, "s3:GetObjectAcl", OBJECT, "");
    assert_int_equal(decision.effect, POLICY_DENY);
    assert_int_equal(decision.statement, 3);
    assert_true(slice_equal_str(decision.sid, "third"));
    policy_destroy(policy);
}

static bool must_not_ask(void *data, struct slice key, struct policy_values *ret)
{
    (void)data;
    (void)ret;
    fail_msg("%.*s was asked for", (int)key.len, (const char *)key.data);
    return false;
}

static void keys_are_asked_for_only_when_needed(void **state)
{
    (void)state;
    struct policy *policy = parse_good("{'Version':'2012-10-17','Statement':{'Effect':'Allow','Action':'s3:GetObject',"
                                       "'Resource':'arn:aws:s3:::photos/x',"
                                       "'Condition':{'StringEquals':{'S3:existingObjectTag/a':'${aws:RequestTag/b}'}}}}", POLICY_IDENTITY);
    struct policy_request request = { .action = slice_str("s3:PutObject"), .resource = slice_str("arn:aws:s3:::photos/x"),
                                      .principal = &alice, .value = must_not_ask };
    assert_int_equal(policy_evaluate(policy, &request).effect, POLICY_NONE);
    request.action = slice_str("s3:GetObject");
    request.resource = slice_str(OBJECT);
    assert_int_equal(policy_evaluate(policy, &request).effect, POLICY_NONE);
    assert_true(policy_wants(policy, POLICY_WANTS_EXISTING_TAGS));
    assert_true(policy_wants(policy, POLICY_WANTS_BUCKET_TAGS));
    assert_false(policy_wants(policy, POLICY_WANTS_OBJECT_TAGS));
    policy_destroy(policy);
}

/* A policy that can't be evaluated forbids: here its variables stand for more than an evaluation may hold. */
static void too_much_to_evaluate_is_denied(void **state)
{
    (void)state;
    char text[POLICY_TEXT_BYTES_MAX];
    const char *head = "{'Version':'2012-10-17','Statement':{'Effect':'Allow','Action':'*','Resource':'arn:";
    size_t len = (size_t)snprintf(text, sizeof(text), "%s", head);
    while (len < 19000) {
        len += (size_t)snprintf(text + len, sizeof(text) - len, "${s3:prefix}");
    }
    snprintf(text + len, sizeof(text) - len, "'}}");
    char keys[1024] = "s3:prefix=";
    memset(keys + strlen(keys), 'a', sizeof(keys) - strlen(keys) - 1);
    keys[sizeof(keys) - 1] = '\0';
    struct policy *policy = parse_good(text, POLICY_IDENTITY);
    assert_int_equal(decide(policy, &alice, "s3:GetObject", OBJECT, keys).effect, POLICY_DENY);
    assert_int_equal(decide(policy, &alice, "s3:GetObject", OBJECT, "s3:prefix=a").effect, POLICY_NONE);
    policy_destroy(policy);
}

/* Wildcards that are tried at every place of a long header, each time nearly to the end. */
static void too_long_to_evaluate_is_denied(void **state)
{
    (void)state;
    char text[POLICY_TEXT_BYTES_MAX];
    const char *head = "{'Statement':{'Effect':'Allow','Action':'*','Resource':'*','Condition':{'StringLike':{'aws:UserAgent':'*";
    size_t len = (size_t)snprintf(text, sizeof(text), "%s", head);
    while (len < 12000) {
        len += (size_t)snprintf(text + len, sizeof(text) - len, "a?");
    }
    snprintf(text + len, sizeof(text) - len, "b*'}}}}");
    static char keys[16000] = "aws:UserAgent=";
    memset(keys + strlen(keys), 'a', sizeof(keys) - strlen(keys) - 1);
    struct policy *policy = parse_good(text, POLICY_IDENTITY);
    assert_int_equal(decide(policy, &alice, "s3:GetObject", OBJECT, keys).effect, POLICY_DENY);
    assert_int_equal(decide(policy, &alice, "s3:GetObject", OBJECT, "aws:UserAgent=aaaa").effect, POLICY_NONE);
    policy_destroy(policy);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(strings_are_compared),
        cmocka_unit_test(numbers_and_dates_are_compared),
        cmocka_unit_test(other_types_are_compared),
        cmocka_unit_test(absent_keys_and_many_values),
        cmocka_unit_test(variables_stand_for_values),
        cmocka_unit_test(statements_name_principals_actions_and_resources),
        cmocka_unit_test(variables_came_with_2012),
        cmocka_unit_test(deny_wins_and_is_named),
        cmocka_unit_test(keys_are_asked_for_only_when_needed),
        cmocka_unit_test(too_much_to_evaluate_is_denied),
        cmocka_unit_test(too_long_to_evaluate_is_denied),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
