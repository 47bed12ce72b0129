#include "features/replication/site/site_items.h"

#include "common/base/level.h"
#include "common/base/mem.h"
#include "features/identity/store/limits_walk.h"
#include "features/identity/store/users_change.h"
#include "features/identity/store/users_directory.h"
#include "features/identity/store/users_read.h"
#include "features/identity/store/users_write.h"
#include "features/replication/site/site_kept.h"
#include "features/service/default_scheme.h"
#include "features/service/service_context.h"
#include "features/service/speedtest_bucket.h"
#include "gateway/access/bucket_compat.h"
#include "gateway/access/session_revocation.h"

#include <stdio.h>
#include <stdlib.h>

#define PAGE_ROWS 1000
#define KMS_RECORDS "kms-" /* docs/formats/keys.md */
#define BLOCK_SETTING_BYTES (sizeof(META_SETTING_BLOCKS) + CANONICAL_ID_BYTES)
/* The others name targets and remotes of their own site, or have a site write objects of its own. */
#define KINDS_MIRRORED                                                                                                                     \
    ((META_DOC_BIT(META_DOC_OPAQUE_ETAGS + 1) - META_DOC_BIT(META_DOC_POLICY)) | META_DOC_BIT(META_DOC_ABAC) |                             \
     META_DOC_BIT(META_DOC_SNAPSHOT) | META_DOC_BIT(META_DOC_MIGRATED) | BUCKET_COMPAT_DOCUMENTS | META_DOC_BIT(META_DOC_COMPRESSION))
#define KINDS_OF_MIGRATION (META_DOC_BIT(META_DOC_MIGRATION) | META_DOC_BIT(META_DOC_MIGRATED))

/* ---- lists ---- */

void site_items_add(struct site_items *items, struct slice name, struct slice value)
{
    struct enc bytes = ENC_INIT;
    if ((items->count & (items->count - 1)) == 0) {
        items->all = mem_realloc(items->all, (items->count > 0 ? 2 * items->count : 1) * sizeof(*items->all));
    }
    (void)enc_reserve(&bytes, name.len + value.len + 1); /* at once: a block that grows leaves copies of secrets */
    enc_reset(&bytes);
    enc_raw(&bytes, name.data, name.len);
    enc_raw(&bytes, value.data, value.len);
    items->all[items->count++] = (struct site_item){ .name = slice_of(bytes.data, name.len),
                                                     .value = slice_of(bytes.data + name.len, value.len) };
}

static int item_order(const void *x, const void *y)
{
    return slice_compare(((const struct site_item *)x)->name, ((const struct site_item *)y)->name);
}

void site_items_sort(struct site_items *items)
{
    if (items->count > 0) {
        qsort(items->all, items->count, sizeof(*items->all), item_order);
    }
}

struct site_item *site_items_find(const struct site_items *items, struct slice name)
{
    const struct site_item wanted = { .name = name };
    return items->count > 0 ? bsearch(&wanted, items->all, items->count, sizeof(wanted), item_order) : NULL;
}

void site_items_end(struct site_items *items)
{
    for (size_t i = 0; i < items->count; i++) {
        void *bytes = (void *)(uintptr_t)items->all[i].name.data;
        mem_wipe(bytes, items->all[i].name.len + items->all[i].value.len);
        mem_free(bytes);
    }
    mem_free(items->all);
    *items = (struct site_items){ .count = 0 };
}

static unsigned refuse(struct error *e, const char *what, struct slice name, const char *why)
{
    return identity_fail(e, SITE_ITEM_REFUSED, "%s '%.*s' %s", what, (int)name.len, (const char *)name.data, why);
}

unsigned site_status_of(enum errc rc)
{
    return rc == ERRC_CONFLICT ? SITE_REPLACED : http_status_of(rc);
}

static unsigned mirror_propose(struct service_context *process, const struct meta_command *command, struct error *e)
{
    uint8_t outcome = META_OK;
    unsigned status = site_status_of(site_propose(process, *command, true, &outcome, e));
    return status != 200 || outcome == META_OK
               ? status
               : identity_fail(e, SITE_ITEM_REFUSED, "its metadata service refused the change: outcome %u", outcome);
}

/* ---- identities ---- */

/* One that does not open has no value. Revocations stay at their site, as tokens do: its revisions mean nothing at another. */
static unsigned identities_read(struct service_context *process, struct site_items *ret, struct error *e)
{
    META_PAGES(pages, .type = META_QRY_IDENTITIES);
    const struct meta_identities_reply *page = &pages.call.op.identities;
    uint8_t key[SEALED_BOX_KEY_BYTES];
    identity_record_key(process->credentials, key);
    while (meta_pages_next(process, &pages, e)) {
        for (uint32_t i = 0; i < page->count; i++) {
            const struct meta_identity *row = &page->identities[i];
            if (slice_starts(row->access_key, slice_str(META_REVOCATIONS_PREFIX))) {
                continue;
            }
            struct enc text = ENC_INIT;
            bool opens = sealed_box_open(key, row->access_key, row->record, &text) == ERRC_OK;
            site_items_add(ret, row->access_key, opens ? enc_slice(&text) : SLICE_EMPTY);
            if (opens) {
                mem_wipe(text.data, text.len);
            }
            enc_free(&text);
        }
    }
    mem_wipe(key, sizeof(key));
    return http_status_of(pages.status);
}

/* *ret_is: the stand-by is at level 9, and its records have terms. */
static unsigned index_ensure(struct service_context *process, bool *ret_is, struct error *e)
{
    META_CALL(call);
    unsigned level = 0;
    uint8_t outcome;
    if (meta_level_read(process, &level, e) != ERRC_OK) {
        return 503;
    }
    *ret_is = level >= META_IDENTITY_LEVEL;
    unsigned status =
        *ret_is ? http_status_of(meta_call_query(process, &call, &(struct meta_query){ .type = META_QRY_IDENTITY_FIND }, e)) : 200;
    if (*ret_is && status == 200 && !call.op.identity_find.is_indexed) {
        status = users_index_build(process, call.op.identity_find.revision, &outcome, e) == ERRC_OK ? 200 : 503;
    }
    return status;
}

static unsigned kms_level_check(struct service_context *process, struct slice name, struct error *e)
{
    unsigned level = 0;
    if (!slice_starts(name, slice_str(KMS_RECORDS))) {
        return 200;
    }
    if (meta_level_read(process, &level, e) != ERRC_OK) {
        return 503;
    }
    return level >= META_SEAL_LEVEL ? 200 : refuse(e, "the record", name, "needs level 10 at the standby: upgrade all of its processes");
}

static unsigned identity_take(struct service_context *process, struct slice name, const struct slice *value, struct error *e)
{
    uint8_t key[SEALED_BOX_KEY_BYTES], nonce[SEALED_BOX_NONCE_BYTES];
    struct enc record = ENC_INIT;
    struct identity_terms terms;
    bool is_indexed = false;
    if (name.len >= IDENTITY_RECORD_NAME_BYTES || (value != NULL && value->len == 0)) {
        return refuse(e, "the record", name, "cannot be read at the primary site: delete it and create it again");
    }
    bool is_kept = false;
    unsigned status = kms_level_check(process, name, e);
    if (status == 200 && value == NULL && slice_starts(name, slice_str(KMS_RECORDS))) {
        status = site_kept_has_key(process, name, &is_kept, e);
    }
    if (is_kept) {
        return status;
    }
    status = status == 200 ? index_ensure(process, &is_indexed, e) : status;
    if (status != 200) {
        return status;
    }
    if (value != NULL) {
        identity_record_key(process->credentials, key);
        env_random(process->env, nonce, sizeof(nonce));
        sealed_box_close(key, nonce, name, *value, &record);
        mem_wipe(key, sizeof(key));
    }
    const struct meta_command command = users_write_command(process, name, enc_slice(&record), is_indexed ? &terms : NULL);
    status = mirror_propose(process, &command, e);
    enc_free(&record);
    return status;
}

/* ---- buckets ---- */

void site_bucket_encode(struct enc *out, const struct meta_bucket *in)
{
    enc_bytes(out, in->owner);
    enc_uint(out, in->created_ms);
    enc_u8(out, in->versioning);
    enc_u8(out, in->lock.enabled);
    enc_u8(out, in->lock.mode);
    enc_uint(out, in->lock.days);
    enc_uint(out, in->lock.years);
    enc_uint(out, in->lock.event_days);
    enc_uint(out, in->lock.event_years);
}

static bool bucket_decode(struct slice bytes, struct meta_bucket *ret)
{
    struct dec dec = dec_of(bytes);
    ret->owner = dec_bytes(&dec);
    ret->created_ms = dec_uint(&dec);
    ret->versioning = dec_u8(&dec);
    ret->lock.enabled = dec_u8(&dec) != 0;
    ret->lock.mode = dec_u8(&dec);
    ret->lock.days = dec_uint32(&dec);
    ret->lock.years = dec_uint32(&dec);
    ret->lock.event_days = dec_uint32(&dec);
    ret->lock.event_years = dec_uint32(&dec);
    return dec_done(&dec) && ret->owner.len == CANONICAL_ID_BYTES && ret->versioning <= META_VERSIONING_SUSPENDED &&
           ret->lock.mode <= META_LOCK_COMPLIANCE;
}

bool site_bucket_can_follow(struct slice standby, const struct meta_bucket *primary)
{
    struct meta_bucket bucket = { .id = 0 };
    return bucket_decode(standby, &bucket) && bucket.created_ms == primary->created_ms && slice_equal(bucket.owner, primary->owner) &&
           (bucket.versioning == META_VERSIONING_UNSET || primary->versioning != META_VERSIONING_UNSET) &&
           (!bucket.lock.enabled || primary->lock.enabled);
}

static unsigned buckets_read(struct service_context *process, struct site_items *ret, struct error *e)
{
    META_PAGES(pages, .type = META_QRY_BUCKETS, .limit = PAGE_ROWS);
    const struct site_kept kept = site_kept_of(process);
    const struct meta_buckets_reply *page = &pages.call.op.buckets;
    struct enc value = ENC_INIT;
    while (meta_pages_next(process, &pages, e)) {
        for (uint32_t i = 0; i < page->count; i++) {
            if (slice_equal_str(page->buckets[i].name, kept.name) || speedtest_bucket_is(process, &page->buckets[i])) {
                continue;
            }
            enc_reset(&value);
            site_bucket_encode(&value, &page->buckets[i]);
            site_items_add(ret, page->buckets[i].name, enc_slice(&value));
            ret->all[ret->count - 1].id = page->buckets[i].id;
            ret->all[ret->count - 1].revision = page->buckets[i].revision;
        }
    }
    enc_free(&value);
    return http_status_of(pages.status);
}

/* Never with its objects: they may be the last copy of what a first site has forgotten. */
static unsigned bucket_remove(struct service_context *process, const struct meta_bucket *bucket, struct error *e)
{
    const struct meta_command command = { .type = META_CMD_BUCKET_DELETE, .bucket_delete = { bucket->name, bucket->id } };
    uint8_t outcome = META_OK;
    unsigned status = site_status_of(site_propose(process, command, true, &outcome, e));
    return status != 200 || outcome != META_BUCKET_NOT_EMPTY
               ? status : identity_fail(e, SITE_ITEM_STAYS, "it still has objects in an earlier bucket '%.*s'", (int)bucket->name.len,
                                        (const char *)bucket->name.data);
}

static unsigned bucket_change(struct service_context *process, const struct meta_bucket *there, const struct meta_bucket *wanted,
                              struct error *e)
{
    const struct meta_command versioning = { .type = META_CMD_BUCKET_VERSIONING,
                                             .bucket_versioning = { there->name, wanted->versioning, there->id } };
    const struct meta_command lock = { .type = META_CMD_BUCKET_LOCK, .bucket_lock = { there->id, wanted->lock } };
    const struct meta_command no_rules = { .type = META_CMD_REPLICATION_PUT, .replication_put.bucket_id = there->id };
    /* The replication rules that a former primary has kept would forbid the suspension. */
    if (wanted->versioning == META_VERSIONING_SUSPENDED && (there->documents & META_DOC_BIT(META_DOC_REPLICATION)) != 0 &&
        mirror_propose(process, &no_rules, e) != 200) {
        return 503;
    }
    unsigned status = wanted->versioning != there->versioning ? mirror_propose(process, &versioning, e) : 200;
    return status == 200 && (wanted->lock.enabled || there->lock.enabled) ? mirror_propose(process, &lock, e) : status;
}

static unsigned bucket_create(struct service_context *process, const struct meta_bucket *wanted, struct error *e)
{
    struct meta_command command = { .type = META_CMD_BUCKET_CREATE, .bucket_create.bucket = *wanted };
    if (default_scheme_assign(process, &command.bucket_create.bucket, e) != ERRC_OK) {
        return 503;
    }
    return mirror_propose(process, &command, e);
}

/* A bucket is the same one while it has the same time of creation. Region and code are this site's own. */
static unsigned bucket_take(struct service_context *process, struct slice name, const struct slice *value, struct error *e)
{
    struct meta_bucket wanted = { .name = name, .region = slice_str(process->region) };
    META_CALL(call);
    if (name.len > BUCKET_NAME_BYTES_MAX || (value != NULL && !bucket_decode(*value, &wanted))) {
        return refuse(e, "the bucket", name, "is malformed");
    }
    const struct site_kept kept = site_kept_of(process);
    if (slice_equal_str(name, kept.name)) {
        return refuse(e, "the bucket", name, "has a name that is reserved at the standby");
    }
    unsigned status = http_status_of(meta_call_bucket(process, &call, name, e));
    const struct meta_bucket *there = status == 200 && call.op.buckets.count > 0 ? &call.op.buckets.buckets[0] : NULL;
    if (there != NULL && value != NULL && there->created_ms == wanted.created_ms && slice_equal(there->owner, wanted.owner)) {
        status = bucket_change(process, there, &wanted, e);
    } else {
        status = there != NULL ? bucket_remove(process, there, e) : status;
        if (status == 200 && value != NULL) {
            status = bucket_create(process, &wanted, e);
        }
    }
    return status;
}

/* ---- blocks of accounts ---- */

static const char *block_setting(struct slice owner, char ret_name[BLOCK_SETTING_BYTES])
{
    (void)snprintf(ret_name, BLOCK_SETTING_BYTES, META_SETTING_BLOCKS "%.*s", (int)owner.len, (const char *)owner.data);
    return ret_name;
}

unsigned site_blocks_read(struct service_context *process, const struct site_items *buckets, struct site_items *ret, struct error *e)
{
    struct site_item *owners = mem_zalloc((buckets->count + 1) * sizeof(*owners));
    META_CALL(call);
    char name[BLOCK_SETTING_BYTES];
    unsigned status = 200;
    *ret = (struct site_items){ .count = 0 };
    for (size_t i = 0; i < buckets->count; i++) {
        struct dec dec = dec_of(buckets->all[i].value);
        owners[i].name = dec_bytes(&dec);
    }
    qsort(owners, buckets->count, sizeof(*owners), item_order);
    for (size_t i = 0; status == 200 && i < buckets->count; i++) {
        if (i == 0 || !slice_equal(owners[i].name, owners[i - 1].name)) {
            status = http_status_of(meta_call_setting(process, &call, block_setting(owners[i].name, name), e));
            site_items_add(ret, owners[i].name, call.op.setting.value);
        }
    }
    mem_free(owners);
    return status;
}

static unsigned blocks_read(struct service_context *process, struct site_items *ret, struct error *e)
{
    struct site_items buckets = { .count = 0 };
    unsigned status = buckets_read(process, &buckets, e);
    status = status == 200 ? site_blocks_read(process, &buckets, ret, e) : status;
    site_items_end(&buckets);
    return status;
}

/* An account that has no bucket at the first site any more keeps its block. */
static unsigned block_take(struct service_context *process, struct slice owner, const struct slice *value, struct error *e)
{
    char name[BLOCK_SETTING_BYTES];
    const struct meta_command command = { .type = META_CMD_SETTING_PUT,
                                          .setting_put = { slice_str(block_setting(owner, name)), value != NULL ? *value : SLICE_EMPTY } };
    return value != NULL ? mirror_propose(process, &command, e) : 200;
}

/* ---- limits of accounts ---- */

/* Each site counts for itself what is used. */
static void limits_add(void *items, struct slice account, const struct meta_limits *limits)
{
    struct meta_limits unused = *limits;
    struct enc value = ENC_INIT;
    memset(unused.used, 0, sizeof(unused.used));
    meta_limits_encode(&value, &unused);
    site_items_add(items, account, enc_slice(&value));
    enc_free(&value);
}

static unsigned limits_take(struct service_context *process, struct slice account, const struct slice *value, struct error *e)
{
    struct meta_command command = { .type = META_CMD_LIMITS_PUT, .limits_put = { .account = account, .remove = value == NULL } };
    unsigned level = 0;
    if (account.len != CANONICAL_ID_BYTES || (value != NULL && !meta_limits_decode(*value, &command.limits_put.limits))) {
        return refuse(e, "the limits of the account", account, "cannot be read");
    }
    if (meta_level_read(process, &level, e) != ERRC_OK) {
        return 503;
    }
    if (level < LEVEL_TENANTS) {
        return server_fail(e, SITE_SCOPE_UNKNOWN, "limits of accounts need format level 11");
    }
    return mirror_propose(process, &command, e);
}

/* ---- documents: the kind's byte and the id are the name ---- */

/* A standby cannot continue a migration. It gets a finished record without a finish time, which tells it that objects are missing. */
static void running_migration_add(struct slice record, struct site_items *ret)
{
    const uint8_t name = META_DOC_MIGRATED;
    struct meta_migration migration;
    struct enc value = ENC_INIT;
    if (meta_migration_decode(record, &migration) == ERRC_OK) { /* otherwise the standby refuses the empty value */
        migration.phase = META_MIGRATION_FINISHED;
        meta_migration_encode(&value, &migration);
    }
    site_items_add(ret, slice_of(&name, 1), enc_slice(&value));
    enc_free(&value);
}

static void documents_add(const struct meta_documents_reply *page, struct site_items *ret)
{
    struct enc name = ENC_INIT;
    for (uint32_t i = 0; i < page->count; i++) {
        if (page->documents[i].kind == META_DOC_MIGRATION) {
            running_migration_add(page->documents[i].value, ret);
            continue;
        }
        enc_reset(&name);
        enc_u8(&name, page->documents[i].kind);
        enc_raw(&name, page->documents[i].name.data, page->documents[i].name.len);
        site_items_add(ret, enc_slice(&name), page->documents[i].value);
    }
    enc_free(&name);
}

static unsigned documents_read(struct service_context *process, const struct site_place *place, struct site_items *ret, struct error *e)
{
    for (uint64_t left = KINDS_MIRRORED | KINDS_OF_MIGRATION; left != 0;) {
        const uint64_t lowest = left & -left;
        const uint64_t kind = (lowest & KINDS_OF_MIGRATION) != 0 ? KINDS_OF_MIGRATION : lowest; /* one may turn into the other */
        META_PAGES(pages, .type = META_QRY_DOCUMENTS, .bucket = place->bucket_id == 0 ? place->bucket : SLICE_EMPTY,
                   .bucket_id = place->bucket_id, .from = kind);
        const struct meta_documents_reply *page = &pages.call.op.documents;
        while (meta_pages_next(process, &pages, e)) {
            if (page->outcome != META_OK) {
                return refuse(e, "the bucket", place->bucket, "has just been deleted");
            }
            documents_add(page, ret);
            left &= page->bucket.documents & ~kind;
        }
        if (pages.status != ERRC_OK) {
            return 503;
        }
    }
    return 200;
}

static unsigned migration_level_check(struct service_context *process, struct slice bucket, struct error *e)
{
    unsigned level = 0;
    if (meta_level_read(process, &level, e) != ERRC_OK) {
        return 503;
    }
    return level >= META_MIGRATION_LEVEL ? 200 : refuse(e, "the migrated bucket", bucket, "needs level 11 at the standby: upgrade it");
}

static unsigned document_take(struct service_context *process, struct slice bucket, struct slice name, const struct slice *value,
                              struct error *e)
{
    META_CALL(call);
    if (name.data[0] >= META_DOC_COUNT || (KINDS_MIRRORED & META_DOC_BIT(name.data[0])) == 0 || name.len > 1 + META_DOCUMENT_NAME_MAX) {
        return refuse(e, "a configuration of the bucket", bucket, "is of a kind that the standby does not support: upgrade the standby");
    }
    unsigned status = name.data[0] == META_DOC_MIGRATED ? migration_level_check(process, bucket, e) : 200;
    if (status != 200) {
        return status;
    }
    status = http_status_of(meta_call_bucket(process, &call, bucket, e));
    if (status == 200 && call.op.buckets.count == 0) {
        status = refuse(e, "the bucket", bucket, "does not exist");
    } else if (status == 200) {
        const struct meta_command command = { .type = META_CMD_DOCUMENT_PUT,
                                              .document_put = {
                                                  .bucket_id = call.op.buckets.buckets[0].id,
                                                  .document = { name.data[0], slice_skip(name, 1), value != NULL ? *value : SLICE_EMPTY },
                                                  .remove = value == NULL } };
        status = mirror_propose(process, &command, e);
    }
    return status;
}

/* ---- any ---- */

unsigned site_items_read(struct service_context *process, const struct site_place *place, struct site_items *ret, struct error *e)
{
    *ret = (struct site_items){ .count = 0 };
    switch (place->scope) {
    case SITE_IDENTITIES:
        return identities_read(process, ret, e);
    case SITE_BUCKETS:
        return buckets_read(process, ret, e);
    case SITE_BLOCKS:
        return blocks_read(process, ret, e);
    case SITE_LIMITS:
        return limits_walk(process, limits_add, ret, e) == ERRC_OK ? 200 : 503;
    default:
        return documents_read(process, place, ret, e);
    }
}

unsigned site_item_take(struct service_context *process, const struct site_place *place, struct slice name, const struct slice *value,
                        struct error *e)
{
    if (name.len == 0) {
        return server_fail(e, 400, "an item must have a name");
    }
    switch (place->scope) {
    case SITE_IDENTITIES:
        return identity_take(process, name, value, e);
    case SITE_BUCKETS:
        return bucket_take(process, name, value, e);
    case SITE_BLOCKS:
        return block_take(process, name, value, e);
    case SITE_LIMITS:
        return limits_take(process, name, value, e);
    default:
        return document_take(process, place->bucket, name, value, e);
    }
}
