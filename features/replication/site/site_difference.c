#include "features/replication/site/site_difference.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "features/identity/store/users_change.h"
#include "features/kms/kms_record.h"
#include "features/replication/site/site_baseline.h"
#include "features/replication/site/site_kept.h"
#include "features/service/json_set.h"
#include "features/service/speedtest_bucket.h"
#include "gateway/access/acl.h"
#include "gateway/s3/version_id.h"

#include <stdio.h>

#define PAGE_VERSIONS 200 /* the other site looks them up on its admin thread */
#define KEPT_BYTES_MAX (UINT64_C(1) << 40) /* META_COPY_REFS_MAX */

enum other_bucket { OTHER_BUCKET_ABSENT, OTHER_BUCKET_SAME, OTHER_BUCKET_DIFFERENT };

const char *difference_kind_word(enum difference_kind kind)
{
    static const char *const words[DIFFERENCE_KIND_END] = { "unmirrored",   "superseded", "changed", "settings",  "identities",
                                                            SITE_KEPT_KEYS, "buckets",    "deleted", "only-there" };
    return words[kind];
}

static json_t *attributes_json(const struct meta_attributes *attributes)
{
    static const char *const modes[] = { [META_LOCK_GOVERNANCE] = "GOVERNANCE", [META_LOCK_COMPLIANCE] = "COMPLIANCE" };
    json_t *grants = json_array();
    struct acl_grant grant;
    for (size_t at = 0; acl_next(attributes->acl, &at, &grant);) {
        const char *group = grant.grantee == ACL_OWNER ? "owner" : acl_group_uri(grant.grantee);
        (void)json_array_append_new(grants, json_pack("{s:o,s:s}", "grantee",
                                                      json_safe_text(grant.grantee == ACL_ACCOUNT ? grant.canonical_id : slice_str(group)),
                                                      "permission", s3_permission_name(grant.permission)));
    }
    return json_pack("{s:s?,s:o,s:b,s:b,s:o}", "lock_mode", modes[attributes->lock_mode], "retain_until",
                     identity_time_json(attributes->retain_until_ms), "legal_hold", attributes->hold == META_HOLD_ON, "event_hold",
                     attributes->event_hold == META_HOLD_ON, "acl", grants);
}

/* Gives. */
static char *subject_of(const struct site_difference *difference)
{
    const struct slice item = difference->item_name, label = difference->name, bucket = difference->place->bucket;
    enum identity_kind kind;
    struct slice name;
    switch ((enum site_scope)difference->place->scope) {
    case SITE_BUCKETS:
        return mem_format("bucket %.*s", (int)item.len, (const char *)item.data);
    case SITE_BLOCKS:
        return mem_format("the public access block of account %.*s", (int)item.len, (const char *)item.data);
    case SITE_LIMITS:
        return mem_format("the set of limits of account %.*s", (int)item.len, (const char *)item.data);
    case SITE_DOCUMENTS:
        return mem_format("the %.*s%s of bucket %.*s", (int)label.len, (const char *)label.data,
                          item.data[0] == META_DOC_POLICY ? "" : " setting", (int)bucket.len, (const char *)bucket.data);
    default:
        return identity_record_name_split(item, &kind, &name)
                   ? mem_format("%s %.*s", identity_kind_text(kind), (int)name.len, (const char *)name.data)
                   : mem_format("record %.*s", (int)item.len, (const char *)item.data);
    }
}

static void change_json_add(json_t *list, struct enc *text, enum site_origin origin, bool is_revocation)
{
    (void)json_array_append_new(list, json_pack("{s:o,s:s,s:b}", "text", json_safe_text(enc_slice(text)), "made", site_origin_word(origin),
                                                "revocation", is_revocation));
    enc_free(text);
}

static json_t *changes_json(const struct site_difference *difference)
{
    json_t *list = json_array();
    char *subject = subject_of(difference);
    for (size_t i = 0; i < difference->change_count; i++) {
        const struct site_change *change = &difference->changes[i];
        struct enc text = ENC_INIT;
        site_change_describe(&text, change, subject);
        change_json_add(list, &text, change->origin, change->is_revocation);
    }
    if (difference->change_count == 0) {
        struct enc text = ENC_INIT;
        enc_format(&text, "%s differs, and it is unknown how", subject);
        change_json_add(list, &text, SITE_ORIGIN_UNKNOWN, false);
    }
    mem_free(subject);
    return list;
}

json_t *site_difference_json(const struct site_difference *difference)
{
    json_t *json = json_pack("{s:s,s:o,s:o,s:s*,s:s*}", "kind", difference_kind_word(difference->kind), "bucket",
                             difference->bucket != NULL ? json_safe_text(difference->bucket->name) : json_null(), "name",
                             json_safe_text(difference->name), "version_id", difference->version_id, "obstacle", difference->obstacle);
    if (difference->place != NULL) {
        (void)json_object_set_new(json, "changes", changes_json(difference));
    }
    if (difference->is_unknown) {
        (void)json_object_set_new(json, "unknown", json_true());
    }
    if (difference->version != NULL && difference->bucket != NULL) {
        const struct meta_row *row = &difference->version->row;
        (void)json_object_update_new(json, json_pack("{s:I,s:o,s:b,s:o}", "size", (json_int_t)row->size, "modified",
                                                     identity_time_json(row->mtime_ms), "delete_marker", row->delete_marker, "owner",
                                                     json_safe_text(row->owner.len > 0 ? row->owner : difference->bucket->owner)));
        (void)json_object_update_new(json, attributes_json(difference->attributes));
    }
    return json;
}

/* ---- the other site's part ---- */

static unsigned versions_look_up(struct service_context *process, const struct block_cipher *cipher, uint64_t bucket_id, struct slice pairs,
                                 struct enc *ret_answer, struct error *e)
{
    META_CALL(call);
    struct meta_pair pair;
    for (size_t at = 0; meta_pairs_next(pairs, &at, &pair);) {
        struct meta_version_id id;
        if (pair.name.len > KEY_BYTES_MAX || version_id_import(cipher, pair.value, &id) != ERRC_OK) {
            return server_fail(e, 400, "it cannot read a key or a version id");
        }
        const struct meta_query query = { .type = META_QRY_OBJECT,
                                          .bucket_id = bucket_id,
                                          .key = pair.name,
                                          .has_version = true,
                                          .version = version_id_ref(&id),
                                          .want_body = true };
        if (meta_call_query(process, &call, &query, e) != ERRC_OK) {
            return 503;
        }
        enc_u8(ret_answer, call.op.object.outcome == META_OK);
        for (unsigned part = 0; part < META_STAMP_COUNT; part++) {
            enc_uint(ret_answer, call.op.object.attributes.stamps[part]);
        }
    }
    return 200;
}

unsigned site_difference_answer(struct service_context *process, const struct site_message *message, struct enc *ret_answer,
                                struct error *e)
{
    META_CALL(call);
    if (meta_call_bucket(process, &call, message->place.bucket, e) != ERRC_OK) {
        return 503;
    }
    if (call.op.buckets.count == 0 || !site_bucket_can_follow(message->name, &call.op.buckets.buckets[0])) {
        enc_u8(ret_answer, call.op.buckets.count == 0 ? OTHER_BUCKET_ABSENT : OTHER_BUCKET_DIFFERENT);
        return 200;
    }
    enc_u8(ret_answer, OTHER_BUCKET_SAME);
    struct block_cipher *cipher = process->hooks->version_cipher_create(process);
    const unsigned status = versions_look_up(process, cipher, call.op.buckets.buckets[0].id, message->value, ret_answer, e);
    block_cipher_destroy(cipher);
    return status;
}

/* ---- identities and settings ---- */

/* Gives. */
static char *item_label(enum site_scope scope, struct slice name)
{
    static const char *const folders[SITE_SCOPE_END] = {
        [SITE_IDENTITIES] = "", [SITE_BUCKETS] = "_buckets/", [SITE_BLOCKS] = "_public-access-block/", [SITE_LIMITS] = "_limits/"
    };
    static const char *const documents[] = { "",          "policy",       "acl",        "ownership",       "public-access-block",
                                             "cors",      "tags",         "website",    "request-payment", "encryption",
                                             "lifecycle", "acceleration", "analytics/", "metrics/",        "inventory/",
                                             "tiering/" };
    if (scope != SITE_DOCUMENTS) {
        return mem_format("%s%.*s", folders[scope], (int)name.len, (const char *)name.data);
    }
    if (name.data[0] >= sizeof(documents) / sizeof(documents[0])) {
        return mem_format("document-%u", name.data[0]);
    }
    return mem_format("%s%.*s", documents[name.data[0]], (int)name.len - 1, (const char *)name.data + 1);
}

static enum difference_kind item_kind(enum site_scope scope, struct slice name, const struct site_items *there)
{
    if (scope != SITE_IDENTITIES) {
        return DIFFERENCE_SETTING;
    }
    const bool decrypts = slice_starts(name, slice_str(KMS_KEY_RECORDS)) || slice_starts(name, slice_str(KMS_SERVICE_RECORDS));
    return decrypts && site_items_find(there, name) == NULL ? DIFFERENCE_KEY : DIFFERENCE_IDENTITY;
}

struct place_comparison {
    const struct site_comparison *comparison;
    const struct meta_bucket *bucket;
    struct site_place place;
    bool has_asked; /* for `other`, which only a place with a difference needs */
    struct site_other_parts other;
};

static size_t changes_find(const struct place_comparison *run, struct slice name, struct slice here, struct site_change *ret_changes)
{
    const struct site_item *there = site_items_find(&run->other.items, name);
    const struct slice baseline = enc_slice(&run->other.baseline);
    const struct site_change_query query = { &run->place, name, here, there != NULL ? there->value : SLICE_EMPTY,
                                             baseline.len > 0 ? &baseline : NULL };
    return run->other.is_known ? site_changes_find(&query, ret_changes) : 0;
}

/* item NULL: only the other site has one of this name. */
static unsigned item_visit(struct place_comparison *run, enum difference_kind kind, struct slice name, const struct site_item *item,
                           struct error *e)
{
    const unsigned status = run->has_asked ? 200 : site_other_parts_ask(run->comparison->link, &run->place, &run->other, e);
    run->has_asked = true;
    if (status != 200) {
        return status;
    }
    struct site_change changes[SITE_CHANGES_MAX];
    struct enc parts = ENC_INIT;
    if (item != NULL) {
        site_parts_encode(&parts, run->place.scope, item);
    }
    char *label = item_label(run->place.scope, name);
    const struct site_difference difference = { .kind = kind,
                                                .bucket = run->bucket,
                                                .name = slice_str(label),
                                                .value = item != NULL ? item->value : SLICE_EMPTY,
                                                .place = &run->place,
                                                .item_name = name,
                                                .changes = changes,
                                                .change_count = changes_find(run, name, enc_slice(&parts), changes) };
    const unsigned visited = run->comparison->visit(run->comparison->data, &difference, e);
    mem_free(label);
    enc_free(&parts);
    return visited;
}

static unsigned items_visit(struct place_comparison *run, const struct site_items *here, const struct site_items *there, struct error *e)
{
    const enum site_scope scope = run->place.scope;
    unsigned status = 200;
    for (size_t i = 0; status == 200 && i < here->count; i++) {
        const struct site_item *item = &here->all[i];
        if (site_index_has(there, item) || (scope == SITE_BLOCKS && item->value.len == 0) ||
            (scope == SITE_BUCKETS && site_items_find(there, item->name) == NULL)) {
            continue;
        }
        status = item_visit(run, item_kind(scope, item->name, there), item->name, item, e);
    }
    for (size_t i = 0; status == 200 && scope != SITE_BLOCKS && i < there->count; i++) {
        if (there->all[i].name.len > 0 && site_items_find(here, there->all[i].name) == NULL) {
            status = item_visit(run, DIFFERENCE_ONLY_THERE, there->all[i].name, NULL, e);
        }
    }
    return status;
}

static unsigned items_compare(const struct site_comparison *comparison, enum site_scope scope, const struct meta_bucket *bucket,
                              struct error *e)
{
    SITE_ITEMS(here);
    SITE_ITEMS(there);
    struct place_comparison run = { .comparison = comparison,
                                    .bucket = bucket,
                                    .place = { .scope = (uint8_t)scope, .bucket = bucket != NULL ? bucket->name : SLICE_EMPTY } };
    unsigned status = site_link_index(comparison->link, SITE_SURVEY, &run.place, &there, e);
    if (status != 200 && status != SITE_ITEM_REFUSED) { /* the latter: it has no such bucket */
        return status;
    }
    error_clear(e);
    status = site_items_read(comparison->link->process, &run.place, &here, e);
    if (status == 200) {
        status = items_visit(&run, &here, &there, e);
    }
    site_other_parts_end(&run.other);
    return status;
}

static unsigned accounts_compare(const struct site_comparison *comparison, struct error *e)
{
    static const enum site_scope scopes[] = { SITE_IDENTITIES, SITE_LIMITS, SITE_BLOCKS, SITE_BUCKETS };
    unsigned status = 200;
    for (size_t i = 0; status == 200 && i < sizeof(scopes) / sizeof(scopes[0]); i++) {
        status = items_compare(comparison, scopes[i], NULL, e);
    }
    return status;
}

/* ---- versions ---- */

struct other_version {
    bool exists;
    uint64_t stamps[META_STAMP_COUNT];
};

struct version_page {
    const struct meta_list_reply *list;
    struct block_cipher *cipher;
    uint8_t other_bucket; /* enum other_bucket */
    struct other_version there[PAGE_VERSIONS];
};

/* A null version also has an id that both sites know, although clients never see it. */
static unsigned page_ask(struct site_link *link, struct version_page *page, struct error *e)
{
    const struct meta_list_reply *list = page->list;
    struct enc bucket = ENC_INIT, pairs = ENC_INIT;
    ASSERT(list->count <= PAGE_VERSIONS);
    site_bucket_encode(&bucket, &list->bucket);
    for (uint32_t i = 0; i < list->count; i++) {
        const struct meta_row *row = &list->entries[i].row;
        char id[VERSION_ID_TEXT_BYTES];
        version_id_format(page->cipher, &(struct meta_version_id){ meta_row_public_seq(row), row->nonce, false, row->foreign_id }, id);
        meta_pairs_append(&pairs, list->entries[i].key, slice_str(id));
    }
    const struct site_message message = {
        .ask = SITE_VERSIONS, .place.bucket = list->bucket.name, .name = enc_slice(&bucket), .value = enc_slice(&pairs)
    };
    const unsigned status = site_link_ask(link, message, e);
    enc_free(&bucket);
    enc_free(&pairs);
    if (status != 200) {
        return status;
    }
    struct dec dec = dec_of(link->answer);
    page->other_bucket = dec_u8(&dec);
    for (uint32_t i = 0; page->other_bucket == OTHER_BUCKET_SAME && i < list->count; i++) {
        page->there[i].exists = dec_u8(&dec) != 0;
        for (unsigned part = 0; part < META_STAMP_COUNT; part++) {
            page->there[i].stamps[part] = dec_uint(&dec);
        }
    }
    return dec_done(&dec) ? 200 : server_fail(e, 502, "the other site's list of versions is malformed");
}

static bool is_unconfirmed(const struct meta_row *row)
{
    return ((row->replication.pending | row->replication.failed) >> META_SLOT_MIRROR) != 0;
}

/* As bits of enum meta_version_part. */
static unsigned parts_changed_here(const struct meta_row *row, const struct meta_attributes *attributes, const struct other_version *there)
{
    unsigned parts = 0;
    for (unsigned part = 0; part < META_STAMP_COUNT; part++) {
        if (attributes->stamps[part] > (is_unconfirmed(row) ? 0 : there->stamps[part])) {
            parts |= 1u << part;
        }
    }
    return parts;
}

static const char *obstacle_of(const struct site_difference *difference, const struct version_page *page, uint64_t now_ms)
{
    if (page->other_bucket == OTHER_BUCKET_DIFFERENT && difference->attributes->lock_mode == META_LOCK_COMPLIANCE &&
        meta_retained_until(difference->attributes, now_ms) > now_ms) {
        return "its compliance retention keeps this bucket from giving way to the other site's bucket of that name";
    }
    return difference->version->row.size > KEPT_BYTES_MAX ? "it is too large to keep" : NULL;
}

static unsigned version_compare(const struct site_comparison *comparison, const struct version_page *page, uint32_t index, struct error *e)
{
    struct service_context *process = comparison->link->process;
    const struct meta_list_entry *version = &page->list->entries[index];
    const struct meta_row *row = &version->row;
    META_CALL(call);
    const struct meta_query query = { .type = META_QRY_OBJECT,
                                      .bucket_id = page->list->bucket.id,
                                      .key = version->key,
                                      .has_version = true,
                                      .version = { .seq = row->seq, .nonce = row->nonce },
                                      .want_body = true };
    if (row->has_attributes && meta_call_query(process, &call, &query, e) != ERRC_OK) {
        return 503;
    }
    const struct meta_object_reply object = row->has_attributes ? call.op.object : (struct meta_object_reply){ .outcome = META_OK };
    const unsigned changed_parts = parts_changed_here(row, &object.attributes, &page->there[index]);
    if (page->there[index].exists && changed_parts == 0) {
        return 200;
    }
    char id[VERSION_ID_TEXT_BYTES];
    version_id_of_row(page->cipher, row, id);
    struct site_difference difference = {
        .kind = DIFFERENCE_CHANGED,
        .bucket = &page->list->bucket,
        .name = version->key,
        .version = version,
        .version_id = id,
        .attributes = &object.attributes,
        .may_be_rewrapped = (changed_parts & META_SET_ACL) != 0 && meta_is_envelope(object.body.user_metadata), /* apply_rewrap.c */
    };
    if (!page->there[index].exists) { /* a clone keeps the time, so that tells nothing in a new bucket */
        const bool had_arrived = page->other_bucket == OTHER_BUCKET_SAME && !is_unconfirmed(row) && row->mtime_ms < comparison->cursor_ms;
        difference.kind = had_arrived ? DIFFERENCE_SUPERSEDED : DIFFERENCE_UNMIRRORED;
    }
    difference.obstacle = obstacle_of(&difference, page, env_wall_ms(process->env));
    return comparison->visit(comparison->data, &difference, e);
}

static enum errc journal_read(const struct site_comparison *comparison, const struct meta_bucket *bucket, uint64_t after, uint32_t limit,
                              struct meta_call *call, struct error *e)
{
    char text[META_REPLICA_READER_BYTES];
    const struct slice reader = meta_replica_reader_name(slice_str(remote_name_of(comparison->link->remote)), META_SLOT_MIRROR, text);
    const struct meta_query query = meta_changes_query(bucket->id, META_READER_REPLICA, reader, after, limit);
    return meta_call_query(comparison->link->process, call, &query, e);
}

static unsigned unknown_deletions_visit(const struct site_comparison *comparison, const struct meta_bucket *bucket, const char *text,
                                        struct error *e)
{
    const struct site_difference unknown = { .kind = DIFFERENCE_DELETED, .bucket = bucket, .name = slice_str(text), .is_unknown = true };
    return comparison->visit(comparison->data, &unknown, e);
}

/* Deletes are known only from the mirror's place in the journal. A promoted site never had one, and `cairn site remove` discards it. */
static unsigned journal_check(const struct site_comparison *comparison, const struct meta_bucket *bucket, struct error *e)
{
    META_CALL(call);
    if (comparison->has_only_followed) {
        return 200;
    }
    if (journal_read(comparison, bucket, 0, 1, &call, e) != ERRC_OK) {
        return 503;
    }
    return call.op.changes.outcome == META_OK ? 200
                                              : unknown_deletions_visit(comparison, bucket, "(unknown: deletes were not recorded here)", e);
}

static unsigned page_compare(const struct site_comparison *comparison, const struct meta_list_reply *list, struct error *e)
{
    struct service_context *process = comparison->link->process;
    struct version_page page = { .list = list, .cipher = process->hooks->version_cipher_create(process) };
    unsigned status = page_ask(comparison->link, &page, e);
    for (uint32_t i = 0; status == 200 && i < list->count; i++) {
        status = version_compare(comparison, &page, i, e);
    }
    block_cipher_destroy(page.cipher);
    if (status != 200 || list->truncated) {
        return status;
    }
    status = items_compare(comparison, SITE_DOCUMENTS, &list->bucket, e);
    if (status != 200) {
        return status;
    }
    if (page.other_bucket == OTHER_BUCKET_SAME) {
        return journal_check(comparison, &list->bucket, e);
    }
    return comparison->visit(comparison->data,
                             &(struct site_difference){ .kind = DIFFERENCE_BUCKET, .bucket = &list->bucket, .name = slice_str("") }, e);
}

/* ---- the walk ---- */

static unsigned next_bucket_find(struct service_context *process, struct site_position *position, struct error *e)
{
    META_CALL(call);
    const struct meta_query query = { .type = META_QRY_BUCKETS, .marker = slice_str(position->bucket), .limit = 1 };
    if (meta_call_query(process, &call, &query, e) != ERRC_OK) {
        return 503;
    }
    *position = (struct site_position){ .is_at_end = call.op.buckets.count == 0 };
    if (!position->is_at_end) {
        const struct slice name = call.op.buckets.buckets[0].name;
        (void)snprintf(position->bucket, sizeof(position->bucket), "%.*s", (int)name.len, (const char *)name.data);
    }
    return 200;
}

static unsigned deletion_visit(const struct site_comparison *comparison, const struct meta_bucket *bucket, const struct meta_change *change,
                               struct error *e)
{
    struct service_context *process = comparison->link->process;
    struct block_cipher *cipher = process->hooks->version_cipher_create(process);
    char id[VERSION_ID_TEXT_BYTES];
    version_id_format(
        cipher, &(struct meta_version_id){ change->version_seq, change->version_nonce, change->null_version, change->foreign_id }, id);
    block_cipher_destroy(cipher);
    return comparison->visit(
        comparison->data, &(struct site_difference){ .kind = DIFFERENCE_DELETED, .bucket = bucket, .name = change->key, .version_id = id },
        e);
}

/* What the former mirror has not read of the journal. The rejoin's own deletes are a replica's. */
static unsigned deletions_next(const struct site_comparison *comparison, const struct meta_bucket *bucket, struct site_position *position,
                               struct error *e)
{
    META_CALL(call);
    const struct meta_changes_reply *page = &call.op.changes;
    unsigned status = http_status_of(journal_read(comparison, bucket, position->seq - 1, PAGE_VERSIONS, &call, e));
    if (status == 200 && page->has_gap) {
        status = unknown_deletions_visit(comparison, bucket, "(the journal has dropped earlier deletes)", e);
    }
    for (uint32_t i = 0; status == 200 && i < page->count; i++) {
        const struct meta_change *change = &page->changes[i];
        if (change->what == META_CHANGE_DELETE && change->cause != META_CAUSE_REPLICA && change->cause != META_CAUSE_RULE) {
            status = deletion_visit(comparison, bucket, change, e);
        }
    }
    if (status != 200) {
        return status;
    }
    if (page->outcome != META_OK || page->through >= page->journal.last) {
        return next_bucket_find(comparison->link->process, position, e);
    }
    position->seq = page->through + 1;
    return 200;
}

unsigned site_difference_next(const struct site_comparison *comparison, struct site_position *position, struct error *e)
{
    struct service_context *process = comparison->link->process;
    ASSERT(!position->is_at_end);
    if (position->bucket[0] == '\0') {
        const unsigned status = accounts_compare(comparison, e);
        return status == 200 ? next_bucket_find(process, position, e) : status;
    }
    META_CALL(call);
    const struct meta_list_reply *list = &call.op.list;
    const struct site_kept kept = site_kept_of(process);
    const bool is_at_journal = position->key_len == 0 && position->seq != 0;
    const struct meta_query query = { .type = META_QRY_LIST_VERSIONS,
                                      .bucket = slice_str(position->bucket),
                                      .marker = slice_of(position->key, position->key_len),
                                      .marker_seq = is_at_journal ? 0 : position->seq,
                                      .limit = PAGE_VERSIONS };
    if (meta_call_query(process, &call, &query, e) != ERRC_OK) {
        return 503;
    }
    if (list->outcome == META_NO_BUCKET || strcmp(position->bucket, kept.name) == 0 || speedtest_bucket_is(process, &list->bucket)) {
        return next_bucket_find(process, position, e);
    }
    if (list->outcome != META_OK || (list->truncated && list->count == 0)) {
        return server_fail(e, 503, "the versions of a bucket cannot be listed");
    }
    if (is_at_journal) {
        return deletions_next(comparison, &list->bucket, position, e);
    }
    const unsigned status = page_compare(comparison, list, e);
    if (status != 200) {
        return status;
    }
    if (!list->truncated) {
        position->key_len = 0;
        position->seq = 1;
        return 200;
    }
    const struct meta_list_entry *last = &list->entries[list->count - 1];
    memcpy(position->key, last->key.data, last->key.len);
    position->key_len = last->key.len;
    position->seq = last->row.seq;
    return 200;
}
