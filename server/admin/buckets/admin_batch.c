/*
 * The admin verb that begins a job of an operator's: `cairn batch`, `cairn bucket clone` and `snapshot`.
 *
 * What a kind does not take is refused, not passed over; so is a member of another type, for without it a job may reach further.
 */
#include "common/base/level.h"
#include "common/base/storage_class.h"
#include "features/identity/store/users_change.h"
#include "features/jobs/own_object.h"
#include "features/jobs/reencrypt_job.h"
#include "gateway/s3/s3_headers.h"
#include "gateway/s3/s3_name.h"
#include "gateway/s3/s3_tags.h"
#include "gateway/s3/s3_time.h"
#include "metadata/voter/voter.h"
#include "server/admin/buckets/admin_job.h"
#include "server/admin/buckets/admin_site.h"
#include "server/admin/buckets/bucket_clone.h"
#include "server/cluster/class_codes.h"
#include "server/cluster/roles/server_jobs.h"
#include "server/server.h"

#include <stdlib.h>

#define RATE_MAX 1000000

/* Members of the body: each between spaces. */
static const struct batch_kind {
    const char *name;
    enum job_kind_number kind;
    bool versions;      /* it walks them all, whatever is asked */
    const char *needs, *may_have;
} kinds[] = {
    { "delete", JOB_DELETE, false, "", " list all_versions " },
    { "copy", JOB_COPY, false, " target ", " list " },
    { "tag", JOB_TAG, false, " tags ", " list all_versions " },
    { "restore-version", JOB_RESTORE, true, "", " list " },
    { "change-class", JOB_CHANGE_CLASS, false, " class ", " list all_versions " },
    { "repack", JOB_REPACK, true, "", "" },
    { "compress", JOB_COMPRESS, false, "", " list all_versions " },
    { "expand", JOB_EXPAND, false, "", " list all_versions " },
    { "verify", JOB_VERIFY, false, "", " list all_versions " },
    { "reencrypt", JOB_REENCRYPT, true, "", " list all_versions mode key bucket_key seal " },
    { "undo", JOB_UNDO, true, " time ", "" },
    { "rename", JOB_RENAME, false, " target ", "" },
    { "clone", JOB_CLONE, true, " target ", " time " },
    { "snapshot", JOB_CLONE, true, " target ", " time " },
};
static const char common[] = " author kind source report dry_run rate ";
static const char booleans[] = " dry_run list all_versions bucket_key seal ";

/* As the command line has them. */
static const struct {
    const char *member, *option;
} options[] = { { "list", "a list of keys" }, { "all_versions", "--all-versions" }, { "target", "--to" }, { "tags", "--tags" },
                { "class", "--class" }, { "time", "a time" }, { "mode", "--mode" }, { "key", "--key" },
                { "bucket_key", "--bucket-key" }, { "seal", "--seal" } };

struct batch {
    struct server *server;
    const json_t *body;
    const struct batch_kind *kind;
    struct job_head head;
    struct meta_bucket source; /* its numbers only */
    struct enc text;
    struct error *e;
};

static bool is_among(const char *words, const char *word)
{
    size_t len = strlen(word);
    for (const char *at = strstr(words, word); at != NULL && len > 0; at = strstr(at + 1, word)) {
        if (at > words && at[-1] == ' ' && at[len] == ' ') {
            return true;
        }
    }
    return false;
}

static struct slice member_text(const json_t *json, const char *name)
{
    const json_t *text = json_object_get(json, name);
    return json_is_string(text) ? slice_of(json_string_value(text), json_string_length(text)) : SLICE_EMPTY;
}

static unsigned members_check(struct batch *b)
{
    size_t known = 0;
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
        bool given = json_object_get(b->body, options[i].member) != NULL, needed = is_among(b->kind->needs, options[i].member);
        if (given ? !needed && !is_among(b->kind->may_have, options[i].member) : needed) {
            return identity_fail(b->e, 400, given ? "%s does not take %s" : "%s needs %s", b->kind->name, options[i].option);
        }
        known += given;
    }
    const char *name;
    json_t *value;
    json_object_foreach((json_t *)b->body, name, value) {
        known += is_among(common, name);
        if (is_among(booleans, name) && !json_is_boolean(value)) {
            return identity_fail(b->e, 400, "\"%s\" must be true or false", name);
        }
    }
    return known == json_object_size(b->body) ? 200 : server_fail(b->e, 400, "the request body has an unknown field");
}

/* ---- places ---- */

static unsigned place_read(struct batch *b, const char *member, struct job_place *ret)
{
    const char *bucket, *prefix = "";
    if (json_unpack(json_object_get(b->body, member), "{s:s,s?s!}", "bucket", &bucket, "prefix", &prefix) != 0) {
        return identity_fail(b->e, 400, "the %s must have the string \"bucket\", optionally the string \"prefix\", and nothing else",
                             member);
    }
    *ret = (struct job_place){ .bucket = slice_str(bucket), .prefix = slice_str(prefix) };
    if (!s3_bucket_name_valid(ret->bucket)) {
        return identity_fail(b->e, 400, "the %s is not a valid bucket name", member);
    }
    return ret->prefix.len <= KEY_BYTES_MAX ? 200 : identity_fail(b->e, 400, "the prefix of the %s exceeds the maximum key length", member);
}

/* A new class or key leaves objects as readers see them, and retiring a disk or a key must reach snapshots too. */
static bool is_changed(const struct job_head *head, const struct job_place *place)
{
    if (place == &head->report) {
        return true;
    }
    const bool keeps_source = head->kind == JOB_COPY || head->kind == JOB_CLONE || head->kind == JOB_VERIFY ||
                              head->kind == JOB_CHANGE_CLASS || head->kind == JOB_REPACK || head->kind == JOB_REENCRYPT ||
                              job_changes_compression(head->kind);
    return !head->dry_run && (place == &head->target || !keeps_source);
}

static unsigned place_find(struct batch *b, const char *member, struct job_place *ret, struct meta_bucket *ret_bucket)
{
    META_CALL(call);
    unsigned status = place_read(b, member, ret);
    const struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket = ret->bucket, .from = META_DOC_BIT(META_DOC_SNAPSHOT) };
    if (status != 200) {
        return status;
    }
    if (meta_call_query(&b->server->context, &call, &query, b->e) != ERRC_OK) {
        status = 503;
    } else if (call.op.documents.outcome != META_OK) {
        status = identity_fail(b->e, 404, "there is no bucket '%.*s': see 'cairn bucket list'", (int)ret->bucket.len,
                               (const char *)ret->bucket.data);
    } else if (meta_bucket_is_migrating(&call.op.documents.bucket) && ret != &b->head.report) {
        status = identity_fail(b->e, 409, "the %s is being migrated, and a job would miss what has not arrived: see 'cairn migrate status'",
                               member);
    } else if (own_bucket_is_read_only(&call.op.documents) && is_changed(&b->head, ret)) {
        status = identity_fail(b->e, 409, "the %s is a read-only snapshot; deleting its policy makes it an ordinary bucket", member);
    } else {
        *ret_bucket = call.op.documents.bucket;
        ret->bucket_id = ret_bucket->id;
    }
    return status;
}

/* Where one prefix begins with the other, a copy might take the place of a source whose turn has not come. */
static unsigned target_read(struct batch *b)
{
    struct job_head *head = &b->head;
    struct meta_bucket bucket;
    unsigned status = head->kind == JOB_CLONE ? place_read(b, "target", &head->target) : place_find(b, "target", &head->target, &bucket);
    bool same = head->target.bucket_id == head->source.bucket_id;
    bool overlap = slice_starts(head->source.prefix, head->target.prefix) || slice_starts(head->target.prefix, head->source.prefix);
    if (status == 200 && head->kind == JOB_CLONE && head->source.prefix.len + head->target.prefix.len > 0) {
        return server_fail(b->e, 400, "only a whole bucket can be cloned: use 'cairn batch copy' for a prefix");
    }
    if (status == 200 && head->kind == JOB_RENAME && !same) {
        return server_fail(b->e, 400, "a rename must stay within its bucket: copy, then delete");
    }
    if (status == 200 && same && (head->from_list ? head->target.prefix.len == 0 : overlap)) {
        return server_fail(b->e, 400, "within one bucket, neither of the two prefixes may begin with the other");
    }
    return status;
}

/* ---- what some kinds have ---- */

static unsigned tags_read(struct batch *b)
{
    json_t *json = json_object_get(b->body, "tags"), *value;
    struct s3_tag tags[S3_OBJECT_TAGS_MAX];
    struct s3_error_info why = S3_ERROR_INFO_INIT;
    const char *key;
    size_t count = 0;
    bool fits = json_is_object(json) && json_object_size(json) <= S3_OBJECT_TAGS_MAX;
    json_object_foreach(json, key, value) {
        fits = fits && json_is_string(value);
        if (fits) {
            tags[count++] = (struct s3_tag){ slice_str(key), member_text(json, key) };
        }
    }
    if (!fits || s3_tags_check(tags, count, S3_OBJECT_TAGS_MAX, S3_ERROR_INVALID_REQUEST, &why) != S3_ERROR_NONE) {
        return server_fail(
            b->e, 400,
            "an object can have at most 10 tags: keys of up to 128 and values of up to 256 letters, digits, spaces and +-=._:/@");
    }
    for (size_t i = 0; i < count; i++) {
        meta_pairs_append(&b->text, tags[i].key, tags[i].value);
    }
    b->head.text = enc_slice(&b->text);
    return 200;
}

static unsigned class_read(struct batch *b)
{
    struct storage_classes own;
    b->head.text = member_text(b->body, "class");
    if (class_list_get(b->server, &own, b->e) != ERRC_OK) {
        return 503;
    }
    return storage_classes_find(&own, b->head.text) != NULL || s3_storage_class_valid(b->head.text)
               ? 200 : server_fail(b->e, 404, "there is no such class: see 'cairn class list'");
}

/* What is not named is as the bucket's default has it. */
static unsigned order_make(struct batch *b, const struct s3_bucket_encryption *bucket)
{
    const json_t *mode = json_object_get(b->body, "mode"), *key = json_object_get(b->body, "key");
    const json_t *bucket_key = json_object_get(b->body, "bucket_key");
    struct reencrypt_order order = { .mode = key != NULL && !sse_has_kms(bucket->mode) ? SSE_KMS : bucket->mode,
                                     .seals = json_is_true(json_object_get(b->body, "seal")), .key_id = member_text(b->body, "key") };
    if (mode != NULL) {
        for (order.mode = SSE_NONE; order.mode < SSE_CUSTOMER; order.mode++) {
            if (slice_equal_str(member_text(b->body, "mode"), reencrypt_mode_word(order.mode))) {
                break;
            }
        }
    }
    if (order.mode == SSE_CUSTOMER) {
        return server_fail(b->e, 400, "--mode must be sse-s3, sse-kms, dsse or keep");
    }
    if (key != NULL && (!sse_has_kms(order.mode) || order.key_id.len == 0 || order.key_id.len > SSE_KEY_ID_BYTES_MAX)) {
        return server_fail(b->e, 400, "--key must be the id, ARN or alias of a key ('cairn kms key list'), and requires sse-kms or dsse");
    }
    if (bucket_key != NULL && order.mode != SSE_KMS) {
        return server_fail(b->e, 400, "only sse-kms has bucket keys: add --key, or --mode sse-kms");
    }
    order.key_id = key == NULL && sse_has_kms(order.mode) ? bucket->key_id : order.key_id;
    order.bucket_key = order.mode == SSE_KMS && (bucket_key != NULL ? json_is_true(bucket_key) : bucket->bucket_key);
    order.is_default_key = key == NULL && sse_has_kms(order.mode) && voter_level(b->server->voter) >= LEVEL_TENANTS;
    reencrypt_order_encode(&b->text, &order);
    b->head.text = enc_slice(&b->text);
    return 200;
}

static unsigned encryption_read(struct batch *b)
{
    const struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket_id = b->source.id, .from = META_DOC_BIT(META_DOC_ENCRYPTION) };
    struct s3_bucket_encryption bucket;
    META_CALL(call);
    if (voter_level(b->server->voter) < META_SEAL_LEVEL) {
        return server_fail(b->e, 409, "encryption needs level 10: upgrade every process of the cluster, and see 'cairn status'");
    }
    return meta_call_query(&b->server->context, &call, &query, b->e) != ERRC_OK ? 503
           : !own_bucket_encryption(&call.op.documents, &call.arena, &bucket)   ? server_fail(b->e, 409, OWN_ENCRYPTION_UNREADABLE)
                                                                                : order_make(b, &bucket);
}

/* A time, a day's beginning in UTC, or so long ago: 90s, 15m, 2h, 3d. */
static bool time_parse(const char *text, uint64_t now_ms, uint64_t *ret_ms)
{
    static const char units[] = "smhd";
    static const uint64_t unit_ms[] = { 1000, 60000, 3600000, 86400000 };
    char *end, midnight[32];
    uint64_t count = strtoull(text, &end, 10);
    if (text[0] >= '0' && text[0] <= '9' && end[0] != '\0' && end[1] == '\0' && strchr(units, end[0]) != NULL) {
        uint64_t each_ms = unit_ms[strchr(units, end[0]) - units];
        *ret_ms = count < now_ms / each_ms ? now_ms - count * each_ms : 0;
        return true;
    }
    (void)snprintf(midnight, sizeof(midnight), "%.10sT00:00:00Z", text);
    return s3_time_parse_iso(slice_str(strlen(text) == 10 ? midnight : text), ret_ms);
}

static unsigned time_read(struct batch *b)
{
    const char *text = json_string_value(json_object_get(b->body, "time"));
    uint64_t now_ms = env_wall_ms(b->server->env);
    if (text == NULL || !time_parse(text, now_ms, &b->head.number) || b->head.number == 0) {
        return server_fail(b->e, 400, "a time must look like 2026-12-24T18:00:00Z or 2026-12-24, or be an age such as 90s, 15m, 2h or 3d");
    }
    if (b->head.number > now_ms || b->head.number < b->source.created_ms) {
        return server_fail(
            b->e, 400, b->head.number > now_ms ? "that time is in the future: times are in UTC" : "the bucket was created after that time");
    }
    return 200;
}

/* The time left is estimated from it. The query for a bucket's documents does not return its counters. */
static unsigned total_read(struct batch *b)
{
    META_CALL(call);
    const struct meta_query query = { .type = META_QRY_BUCKET, .bucket = b->head.source.bucket };
    if (meta_call_query(&b->server->context, &call, &query, b->e) != ERRC_OK) {
        return 503;
    }
    b->head.total = call.op.buckets.count > 0 ? call.op.buckets.buckets[0].objects : 0;
    return 200;
}

static unsigned batch_read(struct batch *b)
{
    struct job_head *head = &b->head;
    struct meta_bucket bucket;
    const json_t *rate = json_object_get(b->body, "rate");
    head->kind = (uint8_t)b->kind->kind;
    head->dry_run = json_is_true(json_object_get(b->body, "dry_run"));
    head->from_list = json_is_true(json_object_get(b->body, "list"));
    head->versions = b->kind->versions || json_is_true(json_object_get(b->body, "all_versions"));
    head->rate = (uint64_t)json_integer_value(rate);
    unsigned status = place_find(b, "source", &head->source, &b->source);
    bool has_time = json_object_get(b->body, "time") != NULL;
    if (status == 200 && rate != NULL && (head->rate == 0 || head->rate > RATE_MAX)) {
        status = server_fail(b->e, 400, "a rate must be from 1 to 1000000 rows a second");
    } else if (status == 200 && head->from_list && (head->source.prefix.len > 0 || (head->versions && !b->kind->versions))) {
        status = server_fail(b->e, 400, "a list of keys cannot be combined with a prefix or with --all-versions");
    } else if (status == 200 && (has_time || head->kind == JOB_RESTORE) && b->source.versioning != META_VERSIONING_ENABLED) {
        status = server_fail(b->e, 409, "an earlier state is available only for a bucket with versioning enabled");
    }
    status = status == 200 && has_time ? time_read(b) : status;
    status = status == 200 && head->kind == JOB_TAG ? tags_read(b) : status;
    status = status == 200 && head->kind == JOB_CHANGE_CLASS ? class_read(b) : status;
    status = status == 200 && head->kind == JOB_REENCRYPT ? encryption_read(b) : status;
    status = status == 200 && json_object_get(b->body, "target") != NULL ? target_read(b) : status;
    status = status == 200 && json_object_get(b->body, "report") != NULL ? place_find(b, "report", &head->report, &bucket) : status;
    if (status != 200 || head->versions || head->from_list || head->source.prefix.len > 0) {
        return status;
    }
    return total_read(b);
}

/* ---- its beginning ---- */

static unsigned room_check(struct server *server, struct error *e)
{
    struct voter_status voter;
    voter_status(server->voter, &voter);
    return voter.room == VOTER_ROOM_ENOUGH ? 200 : server_fail(e, 507, "the disks are full: only jobs that delete or read can start");
}

static const char *clone_warning(struct server *server, bool is_snapshot)
{
    if (voter_level(server->voter) >= LEVEL_TENANTS) {
        return NULL;
    }
    if (!is_snapshot) {
        return "the cluster is below format level 11, so this clone does not inherit its source's denials";
    }
    return "the cluster is below format level 11, so this snapshot does not inherit its source's denials, "
           "and only its policy keeps it read-only. Take a new one after the upgrade";
}

unsigned admin_batch_begin(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct batch b = { .server = query->server, .body = query->body, .e = e };
    uint64_t number = 0;
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        b.kind = slice_equal_str(member_text(b.body, "kind"), kinds[i].name) ? &kinds[i] : b.kind;
    }
    if (b.kind == NULL) {
        return server_fail(e, 400, "there is no such kind of job: see 'cairn batch --help'");
    }
    unsigned status = admin_job_level_check(b.server, e);
    if (status == 200 && b.kind->kind == JOB_REPACK) {
        status = http_status_of(service_level_check(query->process, "repack jobs", JOB_REPACK_LEVEL, e));
    }
    if (status == 200 && job_changes_compression(b.kind->kind)) {
        status = http_status_of(service_level_check(query->process, "jobs that compress or expand", LEVEL_COMPRESSION, e));
    }
    status = status == 200 ? members_check(&b) : status;
    status = status == 200 ? batch_read(&b) : status;
    bool only_reads = (b.head.kind == JOB_VERIFY || b.head.dry_run) && b.head.report.bucket_id == 0;
    status = status == 200 && !only_reads ? admin_site_writes_check(b.server, e) : status;
    if (status == 200 && !only_reads && b.head.kind != JOB_DELETE) {
        status = room_check(b.server, e);
    }
    const char *warning = NULL;
    if (status == 200 && b.head.kind == JOB_CLONE && !b.head.dry_run) {
        const bool is_snapshot = strcmp(b.kind->name, "snapshot") == 0;
        warning = clone_warning(b.server, is_snapshot);
        status = bucket_clone_make(b.server, b.source.id, b.head.target.bucket, is_snapshot, &b.head.target.bucket_id, e);
    }
    admin_job_author_set(query, &b.head);
    if (status == 200) {
        status = admin_job_submit(b.server, &b.head, &number, e);
    }
    enc_free(&b.text);
    if (status != 200) {
        return status;
    }
    status = admin_job_answer(b.server, number, ret_json, e);
    if (status == 200 && warning != NULL) {
        (void)json_object_set_new(*ret_json, "warning", json_string(warning));
    }
    return status;
}
