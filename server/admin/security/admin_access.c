/*
 * Admin verbs of `cairn access report`: who reaches a bucket, which keys and roles lie idle, which policies allow much.
 *
 * Each looks at the records page by page; "next" is KIND/NAME of the last one. A page ends early when its time is over, since other verbs
 * wait meanwhile.
 */
#include "common/base/duration.h"
#include "common/base/mem.h"
#include "features/identity/iam/bucket_walk.h"
#include "features/identity/store/key_use.h"
#include "gateway/access/policy/minio_action.h"
#include "gateway/access/policy/policy_review.h"
#include "server/admin/buckets/admin_journal.h"
#include "server/admin/buckets/admin_transform.h"
#include "server/admin/security/admin_identities.h"
#include "server/admin/security/bucket_reach.h"
#include "server/server.h"

#define PAGE_RECORDS 2000
#define PAGE_NS UINT64_C(500000000)
#define DAY_S UINT64_C(86400)
#define IDLE_DAYS_MAX 3650
#define BUCKETS "bucket/"
#define KIND(kind) (1u << (kind))

struct report {
    const struct admin_query *query;
    struct identity_set *set;
    struct error *e;
    enum errc status;
    void (*see)(struct report *report, const struct identity *identity);
    json_t *rows;
    unsigned seen;
    uint64_t until_ns;
    char last[IDENTITY_RECORD_NAME_BYTES];
    bool has_more;

    struct bucket_reach *reach;
    uint64_t idle_before_ms;
};

/* ---- pages ---- */

static struct report report_begin(const struct admin_query *query, struct identity_set *set, struct error *e,
                                  void (*see)(struct report *report, const struct identity *identity))
{
    return (struct report){ .query = query, .set = set, .e = e, .see = see, .rows = json_array(),
                            .until_ns = env_now_ns(query->server->env) + PAGE_NS };
}

/* False: the page is full, and this one is the next page's. */
static bool report_takes(struct report *report)
{
    report->has_more = report->has_more || report->seen >= PAGE_RECORDS ||
                       (report->seen > 0 && env_now_ns(report->query->server->env) >= report->until_ns);
    report->seen++;
    return !report->has_more && report->status == ERRC_OK;
}

static bool record_visit(void *data, const struct identity *identity)
{
    struct report *report = data;
    if (!report_takes(report)) {
        return false;
    }
    identity_record_name(identity->kind, identity->name, report->last);
    report->see(report, identity);
    return true;
}

static void records_walk(struct report *report, unsigned kinds)
{
    enum identity_kind from = IDENTITY_USER;
    struct slice after = slice_str(admin_param_or(report->query, "after", "")), name;
    if (after.len > 0 && !identity_record_name_split(after, &from, &name)) {
        return; /* behind all records */
    }
    for (enum identity_kind kind = from; kind < IDENTITY_KIND_END && !report->has_more; kind++) {
        if ((kinds & KIND(kind)) != 0) {
            (void)identity_set_walk(report->set, identity_term_all(kind), kind == from ? after : SLICE_EMPTY, record_visit, report);
        }
    }
}

static json_t *report_end(struct report *report, const char *member, unsigned *ret_status)
{
    *ret_status = report->status == ERRC_OK ? 200 : report->status == ERRC_NOT_FOUND ? 404 : 503;
    return json_pack("{s:o,s:s*}", member, report->rows, "next", report->has_more ? report->last : NULL);
}

/* ---- who reaches a bucket ---- */

static void reach_see(struct report *report, const struct identity *holder)
{
    bucket_reach_holder(report->reach, holder, report->rows);
}

static json_t *bucket_show(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    struct report report = report_begin(query, set, e, reach_see);
    report.status = bucket_reach_open(query->server, set, slice_str(admin_param_or(query, "name", "")), &report.reach, e);
    if (report.status == ERRC_OK) {
        bucket_reach_public(report.reach, report.rows);
        bucket_reach_root(report.reach, report.rows);
        if (admin_param(query, "after") != NULL) { /* the first page has said them */
            (void)json_array_clear(report.rows);
        }
        records_walk(&report, KIND(IDENTITY_USER) | KIND(IDENTITY_ROLE) | KIND(IDENTITY_MAPPING));
    }
    const bool obeys_acls = report.reach != NULL && bucket_reach_obeys_public_acls(report.reach);
    bucket_reach_close(report.reach);
    json_t *json = report_end(&report, "access", ret_status);
    (void)json_object_set_new(json, "acls_can_publish", json_boolean(obeys_acls));
    return json;
}

/* ---- what lies idle ---- */

static void idle_ask(struct report *report, const struct identity *holder, const struct identity_key *key)
{
    const struct identity_term term = key != NULL ? identity_term_key(key->access_key) : identity_term_name(IDENTITY_ROLE, holder->name);
    const uint64_t created_ms = key != NULL ? key->created_ms : holder->created_ms;
    uint64_t used_ms = 0;
    if (created_ms > report->idle_before_ms || report->status != ERRC_OK) {
        return;
    }
    report->status = key_use_read(report->query->process, term, &used_ms, report->e);
    if (used_ms <= report->idle_before_ms) {
        const bool is_off = holder->disabled || (key != NULL && key->disabled);
        const bool has_ended = key != NULL && key->expires_ms != 0 && key->expires_ms <= env_wall_ms(report->query->server->env);
        (void)json_array_append_new(report->rows, json_pack("{s:s,s:o,s:o,s:s,s:o,s:o}", "kind", key != NULL ? "key" : "role", "name",
                                                            identity_text_json(key != NULL ? key->access_key : holder->name), "user",
                                                            key != NULL ? identity_text_json(holder->name) : json_null(), "state",
                                                            is_off ? "disabled" : has_ended ? "expired" : "enabled", "created",
                                                            identity_time_json(created_ms), "last_used", identity_time_json(used_ms)));
    }
}

static void idle_see(struct report *report, const struct identity *holder)
{
    if (holder->kind == IDENTITY_ROLE && holder->damage == ERRC_OK) {
        idle_ask(report, holder, NULL);
    }
    for (uint32_t i = 0; i < holder->key_count; i++) {
        idle_ask(report, holder, &holder->keys[i]);
    }
}

/* Nothing is called idle for longer than uses have been noted: after an upgrade every key would be. */
static json_t *unused_show(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    const uint64_t seconds = duration_seconds(admin_param_or(query, "since", "90d"), IDLE_DAYS_MAX * DAY_S);
    uint64_t since_ms = 0;
    if (seconds < DAY_S) {
        *ret_status = identity_fail(e, 400, "the idle period must be 1d to %dd, because use is recorded only once an hour", IDLE_DAYS_MAX);
        return NULL;
    }
    struct report report = report_begin(query, set, e, idle_see);
    report.idle_before_ms = env_wall_ms(query->server->env) - seconds * 1000;
    report.status = key_use_since(query->process, &since_ms, e);
    const bool is_known = since_ms != 0 && since_ms <= report.idle_before_ms;
    if (is_known) {
        records_walk(&report, KIND(IDENTITY_USER) | KIND(IDENTITY_ROLE));
    }
    json_t *json = report_end(&report, "unused", ret_status);
    (void)json_object_update_new(json, json_pack("{s:I,s:o,s:b}", "unused_seconds", (json_int_t)seconds, "noted_since",
                                                 identity_time_json(since_ms), "noted_long_enough", is_known));
    return json;
}

/* ---- what allows much ---- */

#define ANY_NAME "no-policy-names-this"
#define ANY_BUCKET "arn:aws:s3:::" ANY_NAME
#define ANY_OF_IAM(kind) NULL, kind "/" ANY_NAME

/* Of each group the first that a policy allows is said. */
static const struct probe {
    unsigned group;
    const char *action, *resource, *of_iam, *text;
} probes[] = {
    { 1, "s3:PutBucketPolicy", ANY_BUCKET, NULL, "sets the policy of any bucket" },
    { 1, "s3:DeleteObject", ANY_BUCKET "/" ANY_NAME, NULL, "deletes in any bucket" },
    { 1, "s3:PutObject", ANY_BUCKET "/" ANY_NAME, NULL, "writes into any bucket" },
    { 1, "s3:GetObject", ANY_BUCKET "/" ANY_NAME, NULL, "reads any bucket" },
    { 2, "iam:AttachUserPolicy", ANY_OF_IAM("user"), "gives any user any right" },
    { 2, "iam:PutUserPolicy", ANY_OF_IAM("user"), "gives any user any right" },
    { 2, "iam:CreateAccessKey", ANY_OF_IAM("user"), "makes keys of any user" },
    { 2, "iam:AttachGroupPolicy", ANY_OF_IAM("group"), "gives any group any right" },
    { 2, "iam:PutGroupPolicy", ANY_OF_IAM("group"), "gives any group any right" },
    { 2, "iam:AddUserToGroup", ANY_OF_IAM("group"), "joins any group" },
    { 2, "iam:AttachRolePolicy", ANY_OF_IAM("role"), "gives any role any right" },
    { 2, "iam:PutRolePolicy", ANY_OF_IAM("role"), "gives any role any right" },
    { 2, "iam:UpdateAssumeRolePolicy", ANY_OF_IAM("role"), "says whom any role trusts" },
    { 2, "iam:CreatePolicyVersion", ANY_OF_IAM("policy"), "rewrites any policy" },
    { 3, "cairn:IdentityWrite", "*", NULL, "is as good as root" },
    { 3, "cairn:TokenCreate", "*", NULL, "is as good as root" },
    { 3, "cairn:MetadataBackup", "*", NULL, "is as good as root" },
    { 3, "cairn:MetadataWrite", "*", NULL, "is as good as root" },
    { 3, "cairn:JobWrite", "*", NULL, "is as good as root" },
    { 3, "cairn:SiteWrite", "*", NULL, "is as good as root" },
    { 3, "cairn:EventWrite", "*", NULL, "is as good as root" },
    { 3, "admin:CreateUser", MINIO_ACTION_RESOURCE, NULL, "is as good as root" },
    { 3, "admin:CreatePolicy", MINIO_ACTION_RESOURCE, NULL, "is as good as root" },
    { 3, "admin:UpdatePolicyAssociation", MINIO_ACTION_RESOURCE, NULL, "is as good as root" },
    { 3, "admin:AttachUserOrGroupPolicy", MINIO_ACTION_RESOURCE, NULL, "is as good as root" },
    { 3, "admin:AddUserToGroup", MINIO_ACTION_RESOURCE, NULL, "is as good as root" },
    { 3, "admin:CreateServiceAccount", MINIO_ACTION_RESOURCE, NULL, "is as good as root" },
    { 3, "admin:UpdateServiceAccount", MINIO_ACTION_RESOURCE, NULL, "is as good as root" },
    { 3, "admin:ConfigUpdate", MINIO_ACTION_RESOURCE, NULL, "is as good as root" },
};

/* `policy`: the name of one of the holder's own; else empty. */
static void finding_add(struct report *report, const char *kind, struct slice name, struct slice policy, json_t *finding)
{
    json_t *row = json_pack("{s:s,s:o,s:o}", "kind", kind, "name", identity_text_json(name), "policy", identity_text_json(policy));
    (void)json_object_update_new(row, finding);
    (void)json_array_append_new(report->rows, row);
}

/* NULL: it does not allow that. */
static json_t *probe_run(const struct policy *policy, struct policy_request request, const char *text)
{
    request.value = bucket_reach_no_value;
    request.assume = POLICY_ASSUME_WORST;
    const struct policy_decision worst = policy_evaluate(policy, &request);
    request.assume = POLICY_ASSUME_BEST;
    const struct policy_decision said = worst.effect == POLICY_ALLOW ? worst : policy_evaluate(policy, &request);
    return said.effect != POLICY_ALLOW ? NULL
                                       : json_pack("{s:I,s:o,s:s,s:o,s:b}", "statement", (json_int_t)said.statement, "sid",
                                                   identity_text_json(said.sid), "finding", text, "action", identity_text_json(request.action),
                                                   "conditional", worst.effect != POLICY_ALLOW);
}

static void policy_probe(struct report *report, const struct identity *of, const struct policy *policy, struct slice own_name)
{
    struct principal holder = bucket_reach_stranger();
    unsigned said = 0;
    holder.kind = PRINCIPAL_FEDERATED; /* whose tags may be any */
    holder.account.number = of->account.len > 0 ? of->account : slice_str(ACCOUNT_ROOT);
    for (const struct probe *probe = probes; policy != NULL && probe < probes + sizeof(probes) / sizeof(probes[0]); probe++) {
        char arn[sizeof("arn:aws:iam:::policy/" ANY_NAME) + ACCOUNT_NUMBER_BYTES];
        (void)snprintf(arn, sizeof(arn), "arn:aws:iam::%.12s:%s", (const char *)holder.account.number.data,
                       probe->of_iam != NULL ? probe->of_iam : "");
        const struct policy_request request = { .action = slice_str(probe->action), .principal = &holder,
                                                .resource = slice_str(probe->resource != NULL ? probe->resource : arn) };
        json_t *finding = probe->group != said ? probe_run(policy, request, probe->text) : NULL;
        if (finding != NULL) {
            finding_add(report, identity_kind_text(of->kind), of->name, own_name, finding);
            said = probe->group;
        }
    }
}

struct review {
    struct report *report;
    const char *kind;
    struct slice name, own_name;
};

static void warning_add(void *data, const struct policy_warning *warning)
{
    const struct review *review = data;
    finding_add(review->report, review->kind, review->name, review->own_name,
                json_pack("{s:I,s:o,s:s,s:b}", "statement", (json_int_t)warning->statement, "sid", identity_text_json(warning->sid),
                          "finding", warning->text, "conditional", false));
}

static const struct principal *holder_find(void *data, struct slice arn)
{
    return identity_holder_of(((const struct review *)data)->report->set, arn);
}

static void identity_review(struct report *report, const struct identity *of, const struct policy *policy, struct slice own_name)
{
    if (policy != NULL && !of->canned) {
        policy_review(policy, SLICE_EMPTY, warning_add, &(struct review){ report, identity_kind_text(of->kind), of->name, own_name });
    }
}

static void trust_probe(struct report *report, const struct identity *role, const struct policy *trust)
{
    const struct principal stranger = bucket_reach_stranger();
    const struct policy_request request = { .action = slice_str("sts:AssumeRole"), .resource = slice_str("*"), .principal = &stranger };
    json_t *finding = probe_run(trust, request, "trusts every account");
    if (finding != NULL) {
        finding_add(report, "role", role->name, slice_str("(trust)"), finding);
    }
}

static void broad_see(struct report *report, const struct identity *identity)
{
    const struct identity_entry *entry = identity_entry_of(identity);
    if (identity->kind == IDENTITY_POLICY) {
        const size_t first = json_array_size(report->rows);
        policy_probe(report, identity, entry->policy, SLICE_EMPTY);
        identity_review(report, identity, entry->policy, SLICE_EMPTY);
        const struct identity_term having = identity_term_having(IDENTITY_POLICY, identity->name);
        const size_t holders = json_array_size(report->rows) > first ? identity_set_walk(report->set, having, SLICE_EMPTY, NULL, NULL) : 0;
        for (size_t i = json_array_size(report->rows); i > first; i--) {
            (void)(holders == 0 && identity->canned
                       ? json_array_remove(report->rows, i - 1)
                       : json_object_set_new(json_array_get(report->rows, i - 1), "attached", json_integer((json_int_t)holders)));
        }
    }
    if (identity->kind == IDENTITY_ROLE && entry->policy != NULL) {
        trust_probe(report, identity, entry->policy);
        policy_review_names(entry->policy, holder_find, warning_add,
                            &(struct review){ report, "role", identity->name, slice_str("(trust)") });
    }
    for (uint32_t i = 0; i < identity->inline_count; i++) {
        policy_probe(report, identity, entry->inlines[i], identity->inlines[i].name);
        identity_review(report, identity, entry->inlines[i], identity->inlines[i].name);
    }
    for (uint32_t i = 0; i < identity->key_count; i++) {
        identity_review(report, identity, entry->of_keys[i], identity->keys[i].access_key);
    }
}

static void public_add(struct report *report, struct slice bucket, json_t *row)
{
    struct enc text = ENC_INIT;
    const json_t *may = json_object_get(row, "may");
    enc_format(&text, "%s may", json_string_value(json_object_get(row, "kind")));
    for (size_t i = 0; i < json_array_size(may); i++) {
        enc_format(&text, "%s %s", i > 0 ? "," : "", json_string_value(json_array_get(may, i)));
    }
    enc_format(&text, ": %s", json_string_value(json_object_get(row, "on")));
    finding_add(report, "bucket", bucket, slice_str(json_integer_value(json_object_get(row, "statement")) > 0 ? "" : "(ACL)"),
                json_pack("{s:O,s:O,s:o,s:O}", "statement", json_object_get(row, "statement"), "sid", json_object_get(row, "sid"), "finding",
                          identity_text_json(enc_slice(&text)), "conditional", json_object_get(row, "conditional")));
    enc_free(&text);
}

static void remark_add(struct report *report, const char *kind, struct slice name, const char *text)
{
    warning_add(&(struct review){ report, kind, name, SLICE_EMPTY }, &(struct policy_warning){ .text = text });
}

/* Targets, remotes and transforms that have no --accounts. */
static enum errc shared_see(struct report *report)
{
    static const struct {
        const char *kind, *member;
        unsigned (*list)(const struct admin_query *query, json_t **ret_json, struct error *e);
    } lists[] = { { "target", "targets", admin_targets },
                  { "remote", "remotes", admin_remotes },
                  { "transform", "transforms", admin_transforms } };
    unsigned status = 200;
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]) && status == 200; i++) {
        json_t *json = NULL, *row;
        size_t index;
        status = lists[i].list(report->query, &json, report->e);
        json_array_foreach(json_object_get(json, lists[i].member), index, row)
        {
            if (json_is_null(json_object_get(row, "accounts"))) {
                remark_add(report, lists[i].kind, slice_str(json_string_value(json_object_get(row, "name"))),
                           "is open to every account: add it again with --replace and --accounts");
            }
        }
        json_decref(json);
    }
    return status == 200 ? ERRC_OK : ERRC_UNAVAILABLE;
}

static enum errc bucket_see(void *data, const struct meta_bucket *bucket, struct slice user, struct error *e)
{
    struct report *report = data;
    const struct slice after = slice_str(admin_param_or(report->query, "after", ""));
    struct bucket_reach *reach = NULL;
    (void)user;
    if ((slice_starts(after, slice_str(BUCKETS)) && slice_compare(bucket->name, slice_skip(after, strlen(BUCKETS))) <= 0) ||
        !report_takes(report)) {
        return ERRC_OK;
    }
    (void)snprintf(report->last, sizeof(report->last), BUCKETS "%.*s", (int)bucket->name.len, (const char *)bucket->name.data);
    const enum errc rc = bucket_reach_open(report->query->server, report->set, bucket->name, &reach, e);
    if (rc == ERRC_NOT_FOUND) { /* deleted meanwhile */
        error_clear(e);
        return ERRC_OK;
    }
    json_t *rows = json_array();
    if (rc == ERRC_OK) {
        bucket_reach_public(reach, rows);
    }
    for (size_t i = 0; i < json_array_size(rows); i++) {
        public_add(report, bucket->name, json_array_get(rows, i));
    }
    if (rc == ERRC_OK && bucket_reach_policy(reach) != NULL) {
        struct review review = { report, "bucket", bucket->name, SLICE_EMPTY };
        policy_review(bucket_reach_policy(reach), bucket->owner, warning_add, &review);
        policy_review_names(bucket_reach_policy(reach), holder_find, warning_add, &review);
    }
    if ((bucket->documents & META_DOC_BIT(META_DOC_REPLICATION)) != 0 &&
        (bucket->documents & META_DOC_BIT(META_DOC_REPLICATION_AUTHOR)) == 0) {
        remark_add(report, "bucket", bucket->name,
                   "its replication rules have no author, so they copy objects without checking read permissions until they are put again");
    }
    json_decref(rows);
    bucket_reach_close(reach);
    return rc;
}

static json_t *broad_show(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    struct report report = report_begin(query, set, e, broad_see);
    for (size_t i = 0; i < POLICY_CANNED_COUNT && admin_param(query, "after") == NULL; i++) {
        broad_see(&report, identity_set_find(set, IDENTITY_POLICY, slice_str(policy_canned_name(i))));
    }
    records_walk(&report, KIND(IDENTITY_USER) | KIND(IDENTITY_GROUP) | KIND(IDENTITY_POLICY) | KIND(IDENTITY_ROLE) | KIND(IDENTITY_MAPPING));
    if (!report.has_more) {
        report.status = bucket_walk_run(query->process, &(struct bucket_walk){ false, bucket_see, &report }, e);
    }
    if (!report.has_more && report.status == ERRC_OK) {
        report.status = shared_see(&report);
    }
    return report_end(&report, "broad", ret_status);
}

unsigned admin_access_bucket(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, bucket_show, ret_json, e);
}

unsigned admin_access_unused(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, unused_show, ret_json, e);
}

unsigned admin_access_broad(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, broad_show, ret_json, e);
}
