#include "features/tiering/tier_probe.h"

#include "common/base/mem.h"
#include "features/remote/remote_answer.h"
#include "features/remote/s3_link.h"
#include "features/service/service_context.h"
#include "features/tiering/tier_rules.h"
#include "gateway/data/bundle.h"

#define CONTENT           "A Cairn store keeps object data beside this file. Do not change, archive or delete anything here.\n"
#define RANGE             "bytes=2-"
#define RANGE_FIRST       2

typedef enum errc probe_step(const struct tier_probe *probe, struct slice key, struct error *e);

static enum errc call_run(const struct tier_probe *probe, struct s3_call *call, const char *action, struct error *e)
{
    struct error cause = ERROR_INIT;
    const enum errc rc = remote_call(probe->source, call, &cause);
    return rc == ERRC_OK ? rc : error_set(e, rc, "%s failed in the bucket %.*s: %s", action, S3_SHOWN(probe->bucket), cause.text);
}

static enum errc probe_put(const struct tier_probe *probe, struct slice key, struct error *e)
{
    S3_CALL(call, "PUT", probe->bucket, key);
    call.body = slice_str(CONTENT);
    return call_run(probe, &call, "s3:PutObject", e);
}

static enum errc probe_get(const struct tier_probe *probe, struct slice key, struct error *e)
{
    S3_CALL(call, "GET", probe->bucket, key);
    s3_call_header(&call, "range", slice_str(RANGE));
    const enum errc rc = call_run(probe, &call, "s3:GetObject", e);
    if (rc == ERRC_OK && !slice_equal(enc_slice(&call.answer), slice_skip(slice_str(CONTENT), RANGE_FIRST))) {
        return error_set(e, ERRC_CORRUPT, "the remote returned wrong bytes for a range of a test object");
    }
    return rc;
}

static enum errc probe_list(const struct tier_probe *probe, struct slice key, bool *ret_is_listed, struct error *e)
{
    REMOTE_SCRATCH(arena);
    struct remote_page page;
    const enum errc rc = remote_list(probe->source, &(struct remote_listing){ .bucket = probe->bucket, .prefix = key }, &arena, &page, e);
    *ret_is_listed = rc == ERRC_OK && (page.count > 0 ? slice_equal(page.entries[0].key, key) : page.is_truncated);
    return rc == ERRC_OK ? rc : error_wrap(e, "s3:ListBucket failed in the bucket %.*s", S3_SHOWN(probe->bucket));
}

static enum errc probe_delete(const struct tier_probe *probe, struct slice key, struct error *e)
{
    S3_CALL(call, "DELETE", probe->bucket, key);
    return call_run(probe, &call, "s3:DeleteObject", e);
}

static enum errc written_check(const struct tier_probe *probe, struct slice key, struct error *e)
{
    enum errc rc = probe_get(probe, key, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    bool is_listed;
    rc = probe_list(probe, key, &is_listed, e);
    return rc != ERRC_OK || is_listed ? rc : error_set(e, ERRC_CORRUPT, "the remote does not list a test object that it has just stored");
}

enum errc tier_probe_access(const struct tier_probe *probe, const struct service_context *process, struct error *e)
{
    unsigned long long nonce;
    env_random(process->env, &nonce, sizeof(nonce));
    char *key = mem_format("%.*s" TIER_MARKER_NAME "-%016llx", (int)probe->prefix.len, (const char *)probe->prefix.data, nonce);
    enum errc rc = probe_put(probe, slice_str(key), e);
    if (rc == ERRC_OK) {
        struct error deletion = ERROR_INIT;
        rc = written_check(probe, slice_str(key), e);
        if (probe_delete(probe, slice_str(key), &deletion) != ERRC_OK && rc == ERRC_OK) {
            *e = deletion;
            rc = deletion.code;
        }
    }
    mem_free(key);
    return rc;
}

static enum errc marker_run(const struct tier_probe *probe, probe_step *step, struct error *e)
{
    char *key = mem_format("%.*s" TIER_MARKER_NAME, (int)probe->prefix.len, (const char *)probe->prefix.data);
    const enum errc rc = step(probe, slice_str(key), e);
    mem_free(key);
    return rc;
}

enum errc tier_probe_marker_write(const struct tier_probe *probe, struct error *e)
{
    return marker_run(probe, probe_put, e);
}

enum errc tier_probe_marker_read(const struct tier_probe *probe, struct error *e)
{
    return marker_run(probe, probe_get, e);
}

/* ---- the record of ownership ---- */

/* Unrelated stores may share a place. */
static char *owner_key(const struct tier_probe *probe, struct cluster_id cluster)
{
    char id[ID_HEX_BYTES];
    id_hex(cluster.bytes, id);
    return mem_format("%.*s" TIER_MARKER_NAME "-owner-%s", (int)probe->prefix.len, (const char *)probe->prefix.data, id);
}

enum errc tier_probe_owner_read(const struct tier_probe *probe, struct cluster_id cluster, struct owner_record *ret, struct error *e)
{
    char *key = owner_key(probe, cluster);
    S3_CALL(call, "GET", probe->bucket, slice_str(key));
    enum errc rc = call_run(probe, &call, "s3:GetObject", e);
    struct error ignored = ERROR_INIT;
    bool is_listed;
    /* Keys that may list only a prefix can get 403 for an object that does not exist. */
    if (rc == ERRC_DENIED && probe_list(probe, slice_str(key), &is_listed, &ignored) == ERRC_OK && !is_listed) {
        rc = ERRC_NOT_FOUND;
    }
    mem_free(key);
    if (rc == ERRC_OK && !owner_record_decode(enc_slice(&call.answer), ret)) {
        return error_set(e, ERRC_FORMAT, "the record is damaged, or from a newer release");
    }
    return rc;
}

enum errc tier_probe_owner_write(const struct tier_probe *probe, struct cluster_id cluster, const struct owner_record *record,
                                 struct error *e)
{
    struct enc body = ENC_INIT;
    char *key = owner_key(probe, cluster);
    S3_CALL(call, "PUT", probe->bucket, slice_str(key));
    mem_free(key);
    owner_record_encode(&body, record);
    call.body = enc_slice(&body);
    const enum errc rc = call_run(probe, &call, "s3:PutObject", e);
    enc_free(&body);
    return rc;
}

/* ---- the bucket's settings ---- */

struct setting {
    enum errc status;
    long http_status;
    const struct s3_xml_node *root; /* NULL after an error, or if it is malformed */
};

static struct setting setting_read(const struct tier_probe *probe, const char *name, struct arena *arena)
{
    S3_CALL(call, "GET", probe->bucket, SLICE_EMPTY);
    s3_call_param(&call, name, SLICE_EMPTY);
    struct setting setting = { .status = remote_call(probe->source, &call, NULL) };
    setting.http_status = call.status;
    if (setting.status != ERRC_OK) {
        return setting;
    }
    setting.root = remote_answer_tree(enc_slice(&call.answer), arena);
    /* A service that ignores the parameter lists the bucket. */
    if (call.answer.len == 0 || remote_answer_is_named(setting.root, "ListBucketResult")) {
        setting.status = ERRC_UNSUPPORTED;
    }
    return setting;
}

static bool is_hidden(const struct setting *setting)
{
    return setting->root == NULL && setting->http_status != 404 && setting->http_status != 405 && setting->http_status != 501;
}

static void unread_explain(enum errc status, struct error *doubt)
{
    const char *cause = "the request failed";
    if (status == ERRC_DENIED) {
        cause = "the keys need s3:GetLifecycleConfiguration";
    } else if (status == ERRC_UNSUPPORTED) {
        cause = "the service does not show them";
    }
    (void)error_set(doubt, status == ERRC_UNAVAILABLE ? status : ERRC_DENIED,
                    "the lifecycle rules of the remote's bucket could not be read (%s)", cause);
}

static enum errc rules_check(const struct tier_probe *probe, struct arena *arena, struct error *doubt, struct error *e)
{
    const struct setting rules = setting_read(probe, "lifecycle", arena);
    if (rules.status == ERRC_NOT_FOUND) {
        return ERRC_OK;
    }
    if (rules.status != ERRC_OK) {
        unread_explain(rules.status, doubt);
        return ERRC_OK;
    }
    struct tier_rules_verdict verdict = tier_rules_judge(rules.root, probe->prefix);
    const char *rule = verdict.rule.len > 0 ? arena_format(arena, "the lifecycle rule '%.*s'", S3_SHOWN(verdict.rule)) : NULL;
    const char *unknown = "is of a kind that Cairn does not understand";
    if (rule == NULL) {
        rule = "a lifecycle rule";
    }
    if (verdict.risk == TIER_RULES_INTELLIGENT) {
        verdict.risk = tier_rules_judge_archives(setting_read(probe, "intelligent-tiering", arena).root, probe->prefix);
        unknown = "may archive data, and s3:GetIntelligentTieringConfiguration failed";
    }
    if (verdict.risk == TIER_RULES_HARMFUL) {
        return error_set(e, ERRC_INVALID,
                         "%s of the remote's bucket could delete or archive the class's data: "
                         "remove the rule, or keep it and the class to separate prefixes",
                         rule);
    }
    if (verdict.risk == TIER_RULES_UNKNOWN) {
        (void)error_set(doubt, ERRC_UNSUPPORTED, "%s of the remote's bucket %s", rule, unknown);
    }
    return ERRC_OK;
}

enum errc tier_probe_settings(const struct tier_probe *probe, struct tier_bucket_traits *ret, struct error *e)
{
    REMOTE_SCRATCH(arena);
    const struct setting versioning = setting_read(probe, "versioning", &arena);
    const struct setting lock = setting_read(probe, "object-lock", &arena);
    *ret = (struct tier_bucket_traits){ .is_versioned = slice_equal_str(s3_xml_child_text(versioning.root, "Status"), "Enabled"),
                                        .is_locked = s3_xml_child(lock.root, "Rule") != NULL,
                                        .is_unknown = is_hidden(&versioning) || is_hidden(&lock) };
    return rules_check(probe, &arena, &ret->doubt, e);
}
