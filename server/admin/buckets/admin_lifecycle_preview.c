/*
 * `cairn lifecycle preview`: what the rules of a bucket would take away or move until some day, if nobody touched it.
 * They need not act yet.
 *
 * Page by page: a page of versions or of unfinished uploads is looked at for each request, whatever it has; "next" says where to go on.
 */
#include "common/base/hex.h"
#include "common/base/mem.h"
#include "features/identity/store/users_change.h"
#include "features/jobs/lifecycle/lifecycle_walk.h"
#include "features/service/json_set.h"
#include "gateway/keys/tag_seal.h"
#include "gateway/s3/version_id.h"
#include "server/admin/admin_api.h"
#include "server/admin/buckets/bucket_rules.h"
#include "server/cluster/class_codes.h"
#include "server/server.h"

#include <stdlib.h>

#define PAGE           1000
#define DAYS_MAX 36500
#define NEXT_BYTES_MAX (KEY_BYTES_MAX + 64)

struct preview {
    struct server *server;
    uint64_t bucket_id;
    uint64_t now_ms, until_ms, day_ms;
    const char *draft; /* NULL: the stored rules */
    struct bucket_rules rules;
    struct storage_classes classes;
    bool of_uploads;
    struct slice key;             /* it is behind this version, or upload */
    uint64_t seq;
    struct lifecycle_above above;
    uint8_t upload_id[UPLOAD_ID_BYTES];
    uint8_t after[NEXT_BYTES_MAX];
    json_t *versions;
};

/* ---- one version ---- */

static json_t *entry_json(const char *action, struct slice key, uint64_t due_ms, const struct lifecycle_rule *rule)
{
    return json_pack("{s:o,s:s,s:o,s:o}", "key", identity_text_json(key), "action", action, "when", identity_time_json(due_ms), "rule",
                     identity_text_json(rule->id));
}

struct extras {
    struct meta_call call;
    struct s3_tag tags[S3_OBJECT_TAGS_MAX];
};

/* Tags and locks of a version that has some. */
static enum errc extras_ask(struct preview *preview, const struct meta_list_entry *entry, struct extras *extras,
                            struct lifecycle_version *version, struct error *e)
{
    const struct meta_query query = { .type = META_QRY_OBJECT, .bucket_id = preview->bucket_id, .key = entry->key, .has_version = true,
                                      .version = { .seq = entry->row.seq, .nonce = entry->row.nonce } };
    enum errc rc = meta_call_query(&preview->server->context, &extras->call, &query, e);
    if (rc == ERRC_OK && tags_open(preview->server->store.keys, &extras->call.arena, &extras->call.op.object.attributes.tags) == ERRC_OK) {
        lifecycle_walk_tags(version, extras->call.op.object.attributes.tags, extras->tags);
    }
    return rc;
}

static bool is_locked(const struct meta_attributes *attributes, uint64_t then_ms)
{
    return attributes->hold == META_HOLD_ON || attributes->event_hold == META_HOLD_ON ||
           (attributes->lock_mode != META_LOCK_NONE && attributes->retain_until_ms > then_ms);
}

static void end_tell(struct preview *preview, const struct meta_list_entry *entry, const struct lifecycle_end *end,
                     const struct meta_attributes *attributes)
{
    static const char *const actions[] = { [LIFECYCLE_EXPIRE] = "expire",
                                           [LIFECYCLE_DROP_MARKER] = "remove delete marker",
                                           [LIFECYCLE_DROP] = "remove version",
                                           [LIFECYCLE_MOVE] = "transition",
                                           [LIFECYCLE_DROP_LAST] = "remove version" };
    char id[VERSION_ID_TEXT_BYTES];
    uint64_t when_ms = end->due_ms > preview->now_ms ? end->due_ms : preview->now_ms;
    json_t *json = entry_json(actions[end->act], entry->key, when_ms, end->rule);
    version_id_of_row(preview->server->admin.version_cipher, &entry->row, id);
    (void)json_object_set_new(json, "version_id", json_string(id));
    json_number_set(json, "bytes", entry->row.size);
    (void)json_object_set_new(
        json, "locked", json_boolean((end->act == LIFECYCLE_DROP || end->act == LIFECYCLE_DROP_LAST) && is_locked(attributes, when_ms)));
    if (end->act == LIFECYCLE_MOVE) {
        (void)json_object_set_new(json, "storage_class", identity_text_json(end->storage_class));
    }
    (void)json_array_append_new(preview->versions, json);
}

/* What stands at the end of the time; of one that is taken away then, also the last class that it gets before. */
static enum lifecycle_act version_tell(struct preview *preview, const struct meta_list_entry *entry,
                                       const struct lifecycle_version *version, const struct meta_attributes *attributes)
{
    struct lifecycle_end end = lifecycle_due(&preview->rules.rules, version, preview->until_ms, preview->day_ms);
    preview->above.purged_by = lifecycle_purging_rule(&preview->rules.rules, version, preview->until_ms, preview->day_ms);
    if (preview->above.purged_by > 0 && end.act == LIFECYCLE_KEEP) { /* it goes in the pass after its older versions */
        struct lifecycle_version alone = *version;
        alone.is_alone = true;
        end = lifecycle_due(&preview->rules.rules, &alone, preview->until_ms, preview->day_ms);
    }
    if (end.act != LIFECYCLE_KEEP && end.act != LIFECYCLE_MOVE && end.due_ms > preview->now_ms) {
        struct lifecycle_end before = lifecycle_due(&preview->rules.rules, version, end.due_ms - 1, preview->day_ms);
        if (before.act == LIFECYCLE_MOVE) {
            end_tell(preview, entry, &before, attributes);
        }
    }
    if (end.act != LIFECYCLE_KEEP) {
        end_tell(preview, entry, &end, attributes);
    }
    return end.act;
}

static enum errc version_look(struct preview *preview, const struct meta_list_reply *page, uint32_t at, struct error *e)
{
    const struct meta_list_entry *entry = &page->entries[at];
    struct extras *extras = mem_zalloc(sizeof(*extras));
    enum errc rc = ERRC_OK;
    if (entry->latest || !slice_equal(entry->key, preview->key)) {
        preview->above = (struct lifecycle_above){ .seq = 0 };
    }
    preview->key = entry->key;
    preview->seq = entry->row.seq;
    struct lifecycle_version version = lifecycle_walk_look(&preview->above, entry,
                                                           at + 1 == page->count || !slice_equal(entry[1].key, entry->key));
    if (entry->row.has_attributes) {
        rc = extras_ask(preview, entry, extras, &version, e);
    }
    if (rc == ERRC_OK) {
        lifecycle_walk_pass(&preview->above, entry, version_tell(preview, entry, &version, &extras->call.op.object.attributes));
    }
    meta_call_end(&extras->call);
    mem_free(extras);
    return rc;
}

/* ---- a page ---- */

/* Where a preview goes on, in hexadecimal digits. Gives. */
static json_t *next_json(const struct preview *preview)
{
    struct enc next = ENC_INIT;
    enc_u8(&next, preview->of_uploads);
    enc_bytes(&next, preview->key);
    enc_raw(&next, preview->upload_id, UPLOAD_ID_BYTES);
    enc_uint(&next, preview->seq);
    enc_uint(&next, preview->above.seq);
    enc_uint(&next, preview->above.mtime_ms);
    enc_uint(&next, preview->above.newer);
    char *text = mem_alloc(2 * next.len + 1);
    hex_encode(next.data, next.len, text);
    json_t *json = json_string(text);
    mem_free(text);
    enc_free(&next);
    return json;
}

/* False: that was no "next" of ours. */
static bool next_read(struct preview *preview, const char *text)
{
    size_t len = text != NULL ? strlen(text) : 0;
    if (len == 0) {
        return true;
    }
    if (len % 2 != 0 || len > 2 * NEXT_BYTES_MAX || !hex_decode(text, len, preview->after)) {
        return false;
    }
    struct dec dec = dec_of(slice_of(preview->after, len / 2));
    preview->of_uploads = dec_u8(&dec) != 0;
    preview->key = dec_bytes(&dec);
    dec_copy(&dec, preview->upload_id, UPLOAD_ID_BYTES);
    preview->seq = dec_uint(&dec);
    preview->above.seq = dec_uint(&dec);
    preview->above.mtime_ms = dec_uint(&dec);
    preview->above.newer = (uint32_t)dec_uint(&dec);
    return dec_done(&dec) && preview->key.len <= KEY_BYTES_MAX;
}

static void upload_look(struct preview *preview, const struct meta_upload *upload)
{
    uint64_t due_ms;
    const struct lifecycle_rule *rule =
        lifecycle_of_upload(&preview->rules.rules, upload->key, upload->initiated_ms, preview->day_ms, &due_ms);
    if (rule != NULL && due_ms <= preview->until_ms) {
        json_t *json = entry_json("abort upload", upload->key, due_ms > preview->now_ms ? due_ms : preview->now_ms, rule);
        (void)json_array_append_new(preview->versions, json);
    }
}

static enum errc page_look(struct preview *preview, json_t **ret_next, struct error *e)
{
    META_CALL(call);
    struct meta_query query = { .type = preview->of_uploads ? META_QRY_LIST_UPLOADS : META_QRY_LIST_VERSIONS,
                                .bucket_id = preview->bucket_id, .marker = preview->key, .marker_seq = preview->seq, .limit = PAGE };
    memcpy(query.upload_id, preview->upload_id, UPLOAD_ID_BYTES);
    enum errc rc = meta_call_query(&preview->server->context, &call, &query, e);
    /* Whether the last version of a page that is cut off is its key's last is known with the next page, which begins with it. */
    uint32_t count = rc != ERRC_OK         ? 0
                     : preview->of_uploads ? call.op.uploads.count
                                           : call.op.list.count - (call.op.list.truncated ? 1 : 0);
    bool more = count > 0 && (preview->of_uploads ? call.op.uploads.truncated : call.op.list.truncated);
    for (uint32_t i = 0; rc == ERRC_OK && i < count; i++) {
        if (preview->of_uploads) {
            upload_look(preview, &call.op.uploads.uploads[i]);
            preview->key = call.op.uploads.uploads[i].key;
            memcpy(preview->upload_id, call.op.uploads.uploads[i].upload_id, UPLOAD_ID_BYTES);
        } else {
            rc = version_look(preview, &call.op.list, i, e);
        }
    }
    if (!more && !preview->of_uploads) { /* then its uploads, from the first one on */
        preview->of_uploads = true;
        preview->key = SLICE_EMPTY;
        preview->seq = 0;
        more = true;
    }
    *ret_next = more ? next_json(preview) : json_null();
    return rc;
}

static unsigned rules_load(struct preview *preview, struct error *e)
{
    if (preview->draft != NULL) {
        return bucket_rules_draft(slice_str(preview->draft), &preview->rules, e) == ERRC_OK ? 200 : 400;
    }
    if (bucket_rules_get(preview->server, preview->bucket_id, &preview->rules, e) != ERRC_OK) {
        return 503;
    }
    if (preview->rules.document.op.documents.count == 0) {
        return server_fail(e, 404, "the bucket has no lifecycle rules");
    }
    return preview->rules.unreadable ? server_fail(e, 409, "the bucket's lifecycle rules cannot be read: store them again") : 200;
}

static unsigned preview_run(struct preview *preview, const struct admin_query *query, json_t **ret_json, struct error *e)
{
    json_t *next = NULL;
    const unsigned status = rules_load(preview, e);
    if (status != 200) {
        return status;
    }
    if (!next_read(preview, admin_param(query, "after"))) {
        return server_fail(e, 400, "'after' must be the \"next\" value of the previous page");
    }
    if (class_list_get(preview->server, &preview->classes, e) != ERRC_OK) {
        return 503;
    }
    preview->rules.rules.classes = &preview->classes;
    if (page_look(preview, &next, e) != ERRC_OK) {
        json_decref(next);
        return 503;
    }
    *ret_json = json_pack("{s:O,s:o}", "versions", preview->versions, "next", next);
    return 200;
}

static unsigned preview_answer(const struct admin_query *query, const char *draft, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    char *end = NULL;
    unsigned long days = admin_param(query, "days") != NULL ? strtoul(admin_param(query, "days"), &end, 10) : 1;
    if (end != NULL && (*end != '\0' || end == admin_param(query, "days") || days > DAYS_MAX)) {
        return server_fail(e, 400, "'days' must be a number from 0 to 36500");
    }
    struct preview *preview = mem_zalloc(sizeof(*preview));
    preview->server = server;
    preview->draft = draft;
    preview->now_ms = env_wall_ms(server->env);
    preview->day_ms = server->options.lifecycle_day_s * UINT64_C(1000);
    preview->until_ms = preview->now_ms + days * preview->day_ms;
    preview->versions = json_array();
    unsigned status = 503;
    if (lifecycle_bucket_find(server, slice_str(admin_param_or(query, "name", "")), &preview->bucket_id, e) == ERRC_OK) {
        status = preview->bucket_id == 0 ? server_fail(e, 404, "there is no such bucket: see 'cairn bucket list'")
                                         : preview_run(preview, query, ret_json, e);
    }
    if (preview->rules.arena.limit_bytes > 0) {
        bucket_rules_end(&preview->rules);
    }
    json_decref(preview->versions);
    mem_free(preview);
    return status;
}

unsigned admin_lifecycle_preview(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return preview_answer(query, NULL, ret_json, e);
}

unsigned admin_lifecycle_preview_draft(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    const char *draft = json_string_value(json_object_get(query->body, "rules"));
    if (draft == NULL) {
        return server_fail(e, 400, "'rules' must be a string that holds a LifecycleConfiguration in XML");
    }
    return preview_answer(query, draft, ret_json, e);
}
