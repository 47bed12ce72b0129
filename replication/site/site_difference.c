#include "replication/site/site_difference.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "gateway/s3/version_id.h"
#include "kms/kms_record.h"
#include "replication/site/site_kept.h"

#include <stdio.h>

#define PAGE_VERSIONS 200 /* the other site looks them up on its admin thread */

const char *difference_kind_word(enum difference_kind kind)
{
    static const char *const words[DIFFERENCE_KIND_END] = { "unmirrored", "superseded",   "changed", "settings",
                                                            "identities", SITE_KEPT_KEYS, "buckets" };
    return words[kind];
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
    const bool is_shared = call.op.buckets.count > 0 && site_bucket_can_follow(message->name, &call.op.buckets.buckets[0]);
    enc_u8(ret_answer, is_shared);
    if (!is_shared) {
        return 200;
    }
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
        [SITE_IDENTITIES] = "", [SITE_BLOCKS] = "_public-access-block/", [SITE_LIMITS] = "_limits/"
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

static unsigned items_compare(const struct site_comparison *comparison, enum site_scope scope, const struct meta_bucket *bucket,
                              struct error *e)
{
    SITE_ITEMS(here);
    SITE_ITEMS(there);
    const struct site_place place = { .scope = (uint8_t)scope, .bucket = bucket != NULL ? bucket->name : SLICE_EMPTY };
    unsigned status = site_link_index(comparison->link, SITE_SURVEY, &place, &there, e);
    if (status != 200 && status != SITE_ITEM_REFUSED) { /* the latter: it has no such bucket */
        return status;
    }
    error_clear(e);
    status = site_items_read(comparison->link->process, &place, &here, e);
    for (size_t i = 0; status == 200 && i < here.count; i++) {
        const struct site_item *item = &here.all[i];
        if (site_index_has(&there, item) || (scope == SITE_BLOCKS && item->value.len == 0)) {
            continue;
        }
        char *label = item_label(scope, item->name);
        const struct site_difference difference = {
            .kind = item_kind(scope, item->name, &there), .bucket = bucket, .name = slice_str(label), .value = item->value
        };
        status = comparison->visit(comparison->data, &difference, e);
        mem_free(label);
    }
    return status;
}

static unsigned accounts_compare(const struct site_comparison *comparison, struct error *e)
{
    static const enum site_scope scopes[] = { SITE_IDENTITIES, SITE_LIMITS, SITE_BLOCKS };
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
    bool is_bucket_shared;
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
    page->is_bucket_shared = dec_u8(&dec) != 0;
    for (uint32_t i = 0; page->is_bucket_shared && i < list->count; i++) {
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

static unsigned attributes_compare(const struct site_comparison *comparison, struct site_difference *difference,
                                   const struct other_version *there, struct error *e)
{
    META_CALL(call);
    const struct meta_row *row = &difference->version->row;
    const struct meta_query query = { .type = META_QRY_OBJECT,
                                      .bucket_id = difference->bucket->id,
                                      .key = difference->name,
                                      .has_version = true,
                                      .version = { .seq = row->seq, .nonce = row->nonce },
                                      .want_body = true };
    if (meta_call_query(comparison->link->process, &call, &query, e) != ERRC_OK) {
        return 503;
    }
    const uint64_t *stamps = call.op.object.attributes.stamps;
    unsigned changed_parts = 0;
    for (unsigned part = 0; part < META_STAMP_COUNT; part++) {
        if (stamps[part] > (is_unconfirmed(row) ? 0 : there->stamps[part])) {
            changed_parts |= 1u << part;
        }
    }
    /* A rewrap counts as a change of the ACL (apply_rewrap.c). */
    difference->may_be_rewrapped = (changed_parts & META_SET_ACL) != 0 && meta_is_envelope(call.op.object.body.user_metadata);
    return changed_parts != 0 ? comparison->visit(comparison->data, difference, e) : 200;
}

static unsigned version_compare(const struct site_comparison *comparison, const struct version_page *page, uint32_t index, struct error *e)
{
    const struct meta_list_entry *version = &page->list->entries[index];
    char id[VERSION_ID_TEXT_BYTES];
    version_id_of_row(page->cipher, &version->row, id);
    struct site_difference difference = {
        .kind = DIFFERENCE_CHANGED, .bucket = &page->list->bucket, .name = version->key, .version = version, .version_id = id
    };
    if (page->there[index].exists) {
        return version->row.has_attributes ? attributes_compare(comparison, &difference, &page->there[index], e) : 200;
    }
    /* A clone or a rename keeps the time, so only a bucket that both have can tell by it. */
    const bool had_arrived = page->is_bucket_shared && !is_unconfirmed(&version->row) && version->row.mtime_ms < comparison->cursor_ms;
    difference.kind = had_arrived ? DIFFERENCE_SUPERSEDED : DIFFERENCE_UNMIRRORED;
    return comparison->visit(comparison->data, &difference, e);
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
    if (status != 200 || page.is_bucket_shared) {
        return status;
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
    const struct meta_query query = { .type = META_QRY_LIST_VERSIONS,
                                      .bucket = slice_str(position->bucket),
                                      .marker = slice_of(position->key, position->key_len),
                                      .marker_seq = position->seq,
                                      .limit = PAGE_VERSIONS };
    if (meta_call_query(process, &call, &query, e) != ERRC_OK) {
        return 503;
    }
    if (list->outcome == META_NO_BUCKET || strcmp(position->bucket, kept.name) == 0) {
        return next_bucket_find(process, position, e);
    }
    if (list->outcome != META_OK || (list->truncated && list->count == 0)) {
        return server_fail(e, 503, "the versions of a bucket cannot be listed");
    }
    const unsigned status = page_compare(comparison, list, e);
    if (status != 200) {
        return status;
    }
    if (!list->truncated) {
        return next_bucket_find(process, position, e);
    }
    const struct meta_list_entry *last = &list->entries[list->count - 1];
    memcpy(position->key, last->key.data, last->key.len);
    position->key_len = last->key.len;
    position->seq = last->row.seq;
    return 200;
}
