#include "server/admin/security/bucket_reach.h"

#include "common/base/mem.h"
#include "features/identity/iam/access_trial.h"
#include "features/identity/store/users_change.h"
#include "gateway/access/access_actions.h"
#include "gateway/access/policy/policy_samples.h"
#include "gateway/access/text_list.h"
#include "server/server.h"

#define ARN_PREFIX "arn:aws:s3:::"
#define STRANGER "999999999999"

static const struct right {
    const char *word, *action;
    enum access_on on;
} rights[] = { { "read", "s3:GetObject", ACCESS_ON_OBJECT }, { "list", "s3:ListBucket", ACCESS_ON_BUCKET },
               { "write", "s3:PutObject", ACCESS_ON_OBJECT }, { "delete", "s3:DeleteObject", ACCESS_ON_OBJECT },
               { "policy", "s3:PutBucketPolicy", ACCESS_ON_BUCKET } };

struct bucket_reach {
    struct identity_set *set;
    struct access_trial trial;
    struct slice bucket, arn, all; /* its name, its ARN, that of all its keys */
    json_t *public;    /* [right, row] of what everybody has */
};

struct asker {
    const char *kind;
    struct slice name;
    const struct principal *principal;
    bool is_public;
    json_t *rows;      /* his */
};

bool bucket_reach_no_value(void *data, struct slice key, struct policy_values *ret)
{
    (void)data;
    (void)key;
    (void)ret;
    return false;
}

struct principal bucket_reach_stranger(void)
{
    return (struct principal){ .kind = PRINCIPAL_USER, .name = slice_str("-"), .user_id = slice_str("-"),
                               .account = { .number = slice_str(STRANGER), .canonical_id = slice_str("-") },
                               .arn = slice_str("arn:aws:iam::" STRANGER ":user/-") };
}

const struct policy *bucket_reach_policy(const struct bucket_reach *reach)
{
    return reach->trial.documents->policy;
}

/* ---- one question ---- */

static bool is_allowed(const struct bucket_reach *reach, const struct principal *principal, const struct right *right, struct slice arn,
                       enum policy_assume assume, struct access_ground *ret_ground)
{
    const struct access_need need = access_action_need(right->action, right->on);
    struct access_question question = reach->trial.question;
    const struct access_object object = { .exists = need.object_acl != 0, .owner = question.bucket_owner };
    question.principal = principal;
    question.resource = arn;
    question.object = &object;
    question.value = bucket_reach_no_value;
    question.ground = ret_ground;
    question.assume = assume;
    const char *why;
    return access_decide(&question, &need, &why) == ACCESS_ALLOWED;
}

static json_t *ground_json(const struct access_ground *ground, struct slice on, bool is_conditional)
{
    static const char *const by[] = { [ACCESS_BY_ROOT] = "root",
                                      [ACCESS_BY_USER_POLICY] = "policy",
                                      [ACCESS_BY_BUCKET_POLICY] = "bucket policy",
                                      [ACCESS_BY_ACL] = "ACL",
                                      [ACCESS_BY_RULE] = "ownership" };
    return json_pack("{s:o,s:b,s:s,s:o,s:I,s:o}", "on", identity_text_json(slice_skip(on, strlen(ARN_PREFIX))), "conditional",
                     is_conditional, "by", by[ground->by], "policy",
                     identity_text_json(ground->by == ACCESS_BY_USER_POLICY ? ground->policy : SLICE_EMPTY), "statement",
                     (json_int_t)ground->statement, "sid", identity_text_json(ground->sid));
}

static bool is_among(const json_t *pairs, const json_t *pair)
{
    bool is = false;
    for (size_t i = 0; i < json_array_size(pairs) && !is; i++) {
        is = json_equal(json_array_get(pairs, i), pair) != 0;
    }
    return is;
}

/* Rights of one ground share a row: [ground, rights]. Takes the ground. */
static void right_add(struct bucket_reach *reach, struct asker *asker, const struct right *right, json_t *ground)
{
    json_t *pair = json_pack("[s,o]", right->word, ground);
    if (!is_among(reach->public, pair)) {
        size_t at = 0;
        while (at < json_array_size(asker->rows) && json_equal(json_array_get(json_array_get(asker->rows, at), 0), ground) == 0) {
            at++;
        }
        if (at == json_array_size(asker->rows)) {
            (void)json_array_append_new(asker->rows, json_pack("[O,[]]", ground));
        }
        (void)json_array_append_new(json_array_get(json_array_get(asker->rows, at), 1), json_string(right->word));
        if (asker->is_public) {
            (void)json_array_append(reach->public, pair);
        }
    }
    json_decref(pair);
}

enum degree { DEGREE_NONE, DEGREE_CONDITIONAL, DEGREE_ALWAYS };

/* A row only where he has more than `known`. */
static enum degree right_ask(struct bucket_reach *reach, struct asker *asker, const struct right *right, struct slice arn,
                             enum degree known)
{
    struct access_ground best, worst;
    if (!is_allowed(reach, asker->principal, right, arn, POLICY_ASSUME_BEST, &best)) {
        return DEGREE_NONE;
    }
    const bool always = is_allowed(reach, asker->principal, right, arn, POLICY_ASSUME_WORST, &worst);
    const enum degree degree = always ? DEGREE_ALWAYS : DEGREE_CONDITIONAL;
    if (degree > known) {
        right_add(reach, asker, right, ground_json(always ? &worst : &best, right->on == ACCESS_ON_BUCKET ? reach->all : arn, !always));
    }
    return degree;
}

/* ---- one principal ---- */

static void samples_make(const struct bucket_reach *reach, const struct principal *principal, struct enc *arns)
{
    enc_bytes(arns, reach->all);
    policy_samples(reach->trial.documents->policy, principal, reach->bucket, arns);
    for (size_t i = 0; i < principal->policy_count; i++) {
        policy_samples(principal->policies[i], principal, reach->bucket, arns);
    }
    for (size_t kind = 0; kind < PRINCIPAL_LIMITS; kind++) {
        for (size_t i = 0; i < principal->limits[kind].count; i++) {
            policy_samples(principal->limits[kind].policies[i], principal, reach->bucket, arns);
        }
    }
}

static void asker_run(struct bucket_reach *reach, struct asker asker, json_t *rows)
{
    struct enc arns = ENC_INIT;
    asker.rows = json_array();
    samples_make(reach, asker.principal, &arns);
    for (const struct right *right = rights; right < rights + sizeof(rights) / sizeof(rights[0]); right++) {
        struct slice rest = enc_slice(&arns), arn;
        (void)text_list_next(&rest, &arn); /* all keys: who always has that needs no more rows */
        const enum degree of_all = right_ask(reach, &asker, right, right->on == ACCESS_ON_BUCKET ? reach->arn : arn, DEGREE_NONE);
        while (of_all != DEGREE_ALWAYS && right->on == ACCESS_ON_OBJECT && text_list_next(&rest, &arn)) {
            (void)right_ask(reach, &asker, right, arn, of_all);
        }
    }
    for (size_t i = 0; i < json_array_size(asker.rows); i++) {
        json_t *found = json_array_get(asker.rows, i);
        json_t *row =
            json_pack("{s:s,s:o,s:O}", "kind", asker.kind, "name", identity_text_json(asker.name), "may", json_array_get(found, 1));
        (void)json_object_update(row, json_array_get(found, 0));
        (void)json_array_append_new(rows, row);
    }
    json_decref(asker.rows);
    enc_free(&arns);
}

/* What the bucket's side allows an account is any of its users', once its administrator says so. */
static void account_run(struct bucket_reach *reach, struct asker asker, const struct account *account, json_t *rows)
{
    const struct policy *all = identity_entry_of(identity_set_find(reach->set, IDENTITY_POLICY, slice_str("readwrite")))->policy;
    struct principal anybody = bucket_reach_stranger();
    anybody.account = account != NULL ? *account : anybody.account;
    anybody.policies = &all;
    anybody.policy_count = 1;
    asker.principal = &anybody;
    asker_run(reach, asker, rows);
}

void bucket_reach_public(struct bucket_reach *reach, json_t *rows)
{
    asker_run(reach, (struct asker){ .kind = "everybody", .principal = principal_anonymous(), .is_public = true }, rows); /* static */
    account_run(reach, (struct asker){ .kind = "every account", .is_public = true }, NULL, rows);
}

void bucket_reach_root(struct bucket_reach *reach, json_t *rows)
{
    asker_run(reach, (struct asker){ .kind = "root", .principal = identity_set_config(reach->set)->root }, rows);
}

void bucket_reach_holder(struct bucket_reach *reach, const struct identity *holder, json_t *rows)
{
    if (holder->damage != ERRC_OK) {
        return;
    }
    const struct principal *principal = identity_principal(reach->set, holder);
    if (holder->owns_account && !slice_equal(principal->account.canonical_id, reach->trial.question.bucket_owner)) {
        account_run(reach, (struct asker){ .kind = "account", .name = holder->name }, &principal->account, rows);
    }
    if (!holder->disabled && !identity_is_refused(reach->set, holder)) {
        const struct slice name = holder->kind == IDENTITY_MAPPING ? holder->subject : holder->name;
        asker_run(reach, (struct asker){ .kind = identity_kind_text(holder->kind), .name = name, .principal = principal }, rows);
    }
}

/* ---- life ---- */

enum errc bucket_reach_open(struct server *server, struct identity_set *set, struct slice bucket, struct bucket_reach **ret,
                            struct error *e)
{
    if (bucket.len == 0 || bucket.len > BUCKET_NAME_BYTES_MAX) {
        return error_set(e, ERRC_NOT_FOUND, "there is no such bucket: see 'cairn bucket list'");
    }
    struct bucket_reach *reach = mem_zalloc(sizeof(*reach));
    struct error why = ERROR_INIT;
    *reach = (struct bucket_reach){ .set = set, .bucket = bucket, .public = json_array() };
    access_trial_begin(&reach->trial, &server->context, &why);
    reach->all = slice_str(arena_format(&reach->trial.arena, ARN_PREFIX "%.*s/*", (int)bucket.len, (const char *)bucket.data));
    reach->arn = slice_of(reach->all.data, reach->all.len - 2);
    const unsigned status = access_trial_load(&reach->trial, bucket);
    reach->trial.e = NULL; /* nothing more is read */
    if (status != 200) {
        bucket_reach_close(reach);
        return status == 404 ? error_set(e, ERRC_NOT_FOUND, "%s: see 'cairn bucket list'", why.text)
                             : error_set(e, ERRC_UNAVAILABLE, "%s", why.text);
    }
    *ret = reach;
    return ERRC_OK;
}

void bucket_reach_close(struct bucket_reach *reach)
{
    if (reach != NULL) {
        access_trial_end(&reach->trial);
        json_decref(reach->public);
        mem_free(reach);
    }
}

bool bucket_reach_obeys_public_acls(const struct bucket_reach *reach)
{
    return bucket_access_obeys_public_acls(reach->trial.documents, &reach->trial.block);
}
