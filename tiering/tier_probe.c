#include "tiering/tier_probe.h"

#include "common/base/mem.h"
#include "gateway/s3/documents/s3_xml_tree.h"
#include "remote/s3_link.h"
#include "service/service_context.h"

#define MARKER_NAME       "cairn-probe"
#define CONTENT           "A Cairn store keeps object data beside this file. Do not change, archive or delete anything here.\n"
#define RANGE             "bytes=2-"
#define RANGE_FIRST       2
#define RULES_BYTES_MAX   (1u << 20)
#define RULES_ARENA_BYTES (16u << 20)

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

static enum errc probe_list(const struct tier_probe *probe, struct slice key, struct error *e)
{
    S3_CALL(call, "GET", probe->bucket, SLICE_EMPTY);
    s3_call_param(&call, "list-type", slice_str("2"));
    s3_call_param(&call, "prefix", key);
    const enum errc rc = call_run(probe, &call, "s3:ListBucket", e);
    if (rc == ERRC_OK && !slice_equal(s3_call_answer_text(&call, "Key"), key)) {
        return error_set(e, ERRC_CORRUPT, "the remote does not list a test object that it has just stored");
    }
    return rc;
}

static enum errc probe_delete(const struct tier_probe *probe, struct slice key, struct error *e)
{
    S3_CALL(call, "DELETE", probe->bucket, key);
    return call_run(probe, &call, "s3:DeleteObject", e);
}

/* Addresses cannot show that the remote is this store, but the test object's random name in our own metadata does. */
static enum errc written_check(const struct tier_probe *probe, const struct service_context *process, struct slice key, struct error *e)
{
    META_CALL(call);
    const struct meta_query query = { .type = META_QRY_OBJECT, .bucket = probe->bucket, .key = key };
    enum errc rc = meta_call_query(process, &call, &query, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (call.op.object.outcome == META_OK) {
        return error_set(e, ERRC_INVALID, "the remote is this store itself: a class needs another store, or an erasure scheme");
    }
    rc = probe_get(probe, key, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    return probe_list(probe, key, e);
}

enum errc tier_probe_access(const struct tier_probe *probe, const struct service_context *process, struct error *e)
{
    unsigned long long nonce;
    env_random(process->env, &nonce, sizeof(nonce));
    char *key = mem_format("%.*s" MARKER_NAME "-%016llx", (int)probe->prefix.len, (const char *)probe->prefix.data, nonce);
    enum errc rc = probe_put(probe, slice_str(key), e);
    if (rc == ERRC_OK) {
        struct error deletion = ERROR_INIT;
        rc = written_check(probe, process, slice_str(key), e);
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
    char *key = mem_format("%.*s" MARKER_NAME, (int)probe->prefix.len, (const char *)probe->prefix.data);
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

/* ---- the bucket's settings ---- */

/* Bundles have no tags, and can have any size. */
static bool rule_may_match(const struct s3_xml_node *rule, struct slice prefix)
{
    const struct s3_xml_node *filter = s3_xml_child(rule, "Filter");
    if (s3_xml_child(filter, "And") != NULL) {
        filter = s3_xml_child(filter, "And");
    }
    const struct slice matched = s3_xml_child_text(s3_xml_child(filter, "Prefix") != NULL ? filter : rule, "Prefix");
    return slice_equal_str(s3_xml_child_text(rule, "Status"), "Enabled") &&
           s3_xml_child_text(s3_xml_child(filter, "Tag"), "Key").len == 0 &&
           (slice_starts(prefix, matched) || slice_starts(matched, prefix));
}

static bool rule_takes_data(const struct s3_xml_node *rule)
{
    for (const struct s3_xml_node *move = s3_xml_child(rule, "Transition"); move != NULL; move = s3_xml_again(move)) {
        const struct slice class = s3_xml_child_text(move, "StorageClass");
        if (slice_equal_str(class, "GLACIER") || slice_equal_str(class, "DEEP_ARCHIVE")) {
            return true;
        }
    }
    const struct s3_xml_node *expiration = s3_xml_child(rule, "Expiration");
    return s3_xml_child(expiration, "Days") != NULL || s3_xml_child(expiration, "Date") != NULL;
}

/* NULL: the bucket does not have the setting, or it could not be read. */
static const struct s3_xml_node *setting_read(const struct tier_probe *probe, const char *name, struct arena *arena,
                                              struct tier_bucket_traits *traits)
{
    S3_CALL(call, "GET", probe->bucket, SLICE_EMPTY);
    struct s3_error_info malformed = { .code = S3_ERROR_NONE };
    struct s3_xml_node *root = NULL;
    s3_call_param(&call, name, SLICE_EMPTY);
    if (remote_call(probe->source, &call, NULL) == ERRC_OK &&
        s3_xml_tree_read(arena, enc_slice(&call.answer), RULES_BYTES_MAX, &root, &malformed) == S3_ERROR_NONE) {
        return root;
    }
    traits->is_unknown |= call.status != 404 && call.status != 405 && call.status != 501;
    return NULL;
}

static enum errc rules_check(const struct tier_probe *probe, const struct s3_xml_node *rules, struct error *e)
{
    for (const struct s3_xml_node *rule = s3_xml_child(rules, "Rule"); rule != NULL; rule = s3_xml_again(rule)) {
        if (rule_may_match(rule, probe->prefix) && rule_takes_data(rule)) {
            const struct slice id = s3_xml_child_text(rule, "ID");
            return error_set(e, ERRC_INVALID,
                             "the lifecycle rule '%.*s' of the remote's bucket could delete or archive the class's data: "
                             "remove the rule, or keep it and the class to separate prefixes",
                             S3_SHOWN(id));
        }
    }
    return ERRC_OK;
}

enum errc tier_probe_settings(const struct tier_probe *probe, struct tier_bucket_traits *ret, struct error *e)
{
    struct arena arena;
    arena_init(&arena, RULES_ARENA_BYTES);
    *ret = (struct tier_bucket_traits){ .is_unknown = false };
    ret->is_versioned = slice_equal_str(s3_xml_child_text(setting_read(probe, "versioning", &arena, ret), "Status"), "Enabled");
    ret->is_locked = s3_xml_child(setting_read(probe, "object-lock", &arena, ret), "Rule") != NULL;
    const enum errc rc = rules_check(probe, setting_read(probe, "lifecycle", &arena, ret), e);
    arena_done(&arena);
    return rc;
}
