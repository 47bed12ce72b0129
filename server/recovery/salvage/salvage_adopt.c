/*
 * Salvage commits an object again without destroying another.
 *
 * Shards record the key of their PUT, not later renames. So two contents may claim one key although no client overwrote either. The newer
 * gets the key. The other is *set aside* in the salvage bucket, which is root's and private: in its own bucket it would be subject to
 * other policies than under its key, and to lifecycle rules.
 *
 *   1 the version that would be replaced is copied aside, by reference    a crash leaves it in both places; the next run finds the copy
 *   2 the object is adopted, if the key still has that version
 */
#include "common/base/level.h"
#include "common/base/mem.h"
#include "features/service/default_scheme.h"
#include "gateway/s3/s3_time.h"
#include "server/fsck/stored_bytes.h"
#include "server/recovery/salvage/salvage_parts.h"
#include "server/server.h"

#include <stdio.h>

#define ASIDE_KEY_KEPT_BYTES  (KEY_BYTES_MAX - 128) /* leaves room for the bucket's name, the time and the nonce */
#define ASIDE_BUCKET_ATTEMPTS 1000
#define ASIDE_BUCKET_FORMAT   "cairn-salvage-%u"

struct adoption {
    struct salvage_walk *walk;
    struct meta_command *command;
    struct salvage_bucket bucket;
    char replaced_etag[ETAG_BYTES_MAX + 1];
};

static enum errc bucket_ask(struct salvage_walk *walk, const struct meta_query *query, struct salvage_bucket *ret, bool *ret_is_roots)
{
    struct server *server = walk->server;
    META_CALL(call);
    enum errc rc = meta_call_query(&server->context, &call, query, walk->e);
    *ret = (struct salvage_bucket){ .exists = rc == ERRC_OK && call.op.buckets.count == 1 };
    *ret_is_roots = ret->exists && slice_equal(call.op.buckets.buckets[0].owner, server->context.root->account.canonical_id);
    if (ret->exists) {
        ret->record = call.op.buckets.buckets[0];
        (void)snprintf(ret->name, sizeof(ret->name), "%.*s", (int)ret->record.name.len, (const char *)ret->record.name.data);
        ret->record.name = ret->record.owner = ret->record.region = SLICE_EMPTY;
    } else {
        (void)snprintf(ret->name, sizeof(ret->name), "unknown-bucket-%llu", (unsigned long long)query->bucket_id);
    }
    return rc == ERRC_OK && !ret->exists ? default_scheme_assign(&server->context, &ret->record, walk->e) : rc;
}

enum errc salvage_bucket_find(struct salvage_walk *walk, uint64_t id, struct salvage_bucket *ret)
{
    bool is_roots = false;
    return bucket_ask(walk, &(struct meta_query){ .type = META_QRY_BUCKET, .bucket_id = id }, ret, &is_roots);
}

/* A command above the cluster's level, or at a fenced site, gets the outcome LOCKED: its object is held back, as by a lock. */
static enum errc propose(struct salvage_walk *walk, const struct meta_command *command, uint8_t *ret_outcome)
{
    struct error e = ERROR_INIT;
    enum errc rc = meta_call_outcome(&walk->server->context, command, ret_outcome, &e);
    if (rc == ERRC_UNSUPPORTED || *ret_outcome == META_SITE_FENCED || *ret_outcome == META_SITE_PAUSED) {
        *ret_outcome = META_LOCKED;
        return ERRC_OK;
    }
    return rc == ERRC_OK ? rc : error_set(walk->e, rc, "%s", e.text);
}

/* ---- the salvage bucket ---- */

/* It will hold objects of any tenant. So a bucket of that name is passed over if it is not root's, or has a policy or any other setting. */
static enum errc aside_bucket_try(struct salvage_walk *walk, uint8_t *ret_outcome)
{
    struct server *server = walk->server;
    struct meta_command command = {
        .type = META_CMD_BUCKET_CREATE,
        .bucket_create.bucket = { .name = slice_str(walk->aside_name),
                                  .owner = server->context.root->account.canonical_id,
                                  .region = server->s3.config.region,
                                  .created_ms = env_wall_ms(server->env) },
    };
    struct salvage_bucket found = { .exists = false };
    bool is_roots = false;
    enum errc rc = default_scheme_assign(&server->context, &command.bucket_create.bucket, walk->e);
    if (rc == ERRC_OK) {
        rc = propose(walk, &command, ret_outcome);
    }
    if (rc == ERRC_OK) {
        rc = bucket_ask(walk, &(struct meta_query){ .type = META_QRY_BUCKET, .bucket = slice_str(walk->aside_name) }, &found, &is_roots);
    }
    uint64_t own_documents = META_DOC_BIT(META_DOC_JOURNAL) | META_DOC_BIT(META_DOC_REPLICATION_PLAN); /* of a site's mirror */
    if (rc == ERRC_OK && is_roots && (found.record.documents & ~own_documents) == 0) {
        walk->aside_bucket = found.record.id;
    }
    return rc;
}

/* *ret_outcome is OK if walk->aside_bucket is set. */
static enum errc aside_bucket_settle(struct salvage_walk *walk, uint8_t *ret_outcome)
{
    enum errc rc = ERRC_OK;
    *ret_outcome = META_BUCKET_EXISTS;
    for (unsigned i = 1; rc == ERRC_OK && walk->aside_bucket == 0 && *ret_outcome == META_BUCKET_EXISTS && i <= ASIDE_BUCKET_ATTEMPTS;
         i++) {
        (void)snprintf(walk->aside_name, sizeof(walk->aside_name), ASIDE_BUCKET_FORMAT, i);
        rc = aside_bucket_try(walk, ret_outcome);
    }
    *ret_outcome = walk->aside_bucket != 0 ? META_OK : *ret_outcome;
    return rc;
}

/* The same version always gets the same key. Gives. */
static char *aside_key(const struct salvage_bucket *bucket, struct slice key, const struct meta_row *row)
{
    char time[S3_TIME_ISO_BYTES];
    size_t len = key.len < ASIDE_KEY_KEPT_BYTES ? key.len : ASIDE_KEY_KEPT_BYTES;
    while (len > 0 && len < key.len && (key.data[len] & 0xc0) == 0x80) { /* not within a UTF-8 sequence */
        len--;
    }
    s3_time_iso(row->mtime_ms, time);
    return mem_format("%s/%.*s.%s.%016llx", bucket->name, (int)len, (const char *)key.data, time, (unsigned long long)row->nonce);
}

enum errc salvage_is_set_aside(struct salvage_walk *walk, uint64_t bucket_id, struct slice key, const struct meta_row *row,
                               bool *ret_is_aside)
{
    struct salvage_bucket bucket;
    enum errc rc = salvage_bucket_find(walk, bucket_id, &bucket);
    char *name = aside_key(&bucket, key, row);
    char aside_name[BUCKET_NAME_BYTES_MAX + 1];
    META_CALL(call);
    *ret_is_aside = false;
    for (unsigned i = 1; rc == ERRC_OK && !*ret_is_aside && call.op.object.outcome != META_NO_BUCKET && i <= ASIDE_BUCKET_ATTEMPTS; i++) {
        (void)snprintf(aside_name, sizeof(aside_name), ASIDE_BUCKET_FORMAT, i);
        const struct meta_query query = { .type = META_QRY_OBJECT, .bucket = slice_str(aside_name), .key = slice_str(name) };
        rc = meta_call_query(&walk->server->context, &call, &query, walk->e);
        *ret_is_aside = rc == ERRC_OK && call.op.object.outcome == META_OK && call.op.object.row.nonce == row->nonce;
    }
    mem_free(name);
    return rc;
}

static void aside_report(const struct adoption *adoption, const char *key, const char *reason)
{
    char *url = mem_format("s3://%s/%s", adoption->walk->aside_name, key);
    atomic_fetch_add(&adoption->walk->salvage->counts.set_aside, 1);
    salvage_report(adoption->walk, adoption->bucket.name, adoption->command->object_put.key, reason, url);
    mem_free(url);
}

static const char *aside_reason(const struct adoption *adoption, uint8_t refusal)
{
    if (!adoption->bucket.exists) {
        return "its bucket is not in the backup";
    }
    return refusal == META_NO_KEY ? "its key was deleted or overwritten after the restore" : "a newer object has this key";
}

/* The object that was found cannot have its key, for the reason in *ret_outcome. */
static enum errc found_set_aside(struct adoption *adoption, uint8_t *ret_outcome)
{
    struct salvage_walk *walk = adoption->walk;
    const char *reason = aside_reason(adoption, *ret_outcome);
    enum errc rc = aside_bucket_settle(walk, ret_outcome);
    if (rc != ERRC_OK || *ret_outcome != META_OK) {
        return rc;
    }
    struct meta_command command = { .type = META_CMD_OBJECT_ADOPT, .object_put = adoption->command->object_put };
    struct meta_object_put *put = &command.object_put;
    char *key = aside_key(&adoption->bucket, put->key, &put->row);
    put->bucket_id = walk->aside_bucket;
    put->key = slice_str(key);
    put->conditions = (struct meta_conditions){ .has_size = false };
    put->row.owner = SLICE_EMPTY;
    put->attributes = (struct meta_attributes){ .tags = put->attributes.tags };
    rc = propose(walk, &command, ret_outcome);
    if (rc == ERRC_OK && *ret_outcome == META_OK) {
        aside_report(adoption, key, reason);
    }
    mem_free(key);
    return rc;
}

/* ---- step 1 ---- */

static enum errc version_copy_aside(struct adoption *adoption, const struct meta_object_reply *old, uint8_t *ret_outcome)
{
    struct salvage_walk *walk = adoption->walk;
    const struct meta_object_put *put = &adoption->command->object_put;
    struct enc bytes = ENC_INIT;
    bool is_packed = old->extent_count == 1 && old->extents[0].extent.packed > 0; /* such an extent takes no second reference */
    if (is_packed && stored_bytes_read(&walk->server->context, &old->extents[0], &bytes) != ERRC_OK) {
        enc_free(&bytes);
        *ret_outcome = META_STALE;
        return ERRC_OK;
    }
    char *key = aside_key(&adoption->bucket, put->key, &old->row);
    const struct meta_command command = {
        .type = META_CMD_VERSION_COPY,
        .version_copy = { .source_bucket = put->bucket_id,
                          .source_key = put->key,
                          .source_seq = old->row.seq,
                          .source_nonce = old->row.nonce,
                          .bucket_id = walk->aside_bucket,
                          .key = slice_str(key),
                          .keeps_time = true,
                          .nonce = old->row.nonce,
                          .mtime_ms = old->row.mtime_ms,
                          .bytes = enc_slice(&bytes) },
    };
    enum errc rc = propose(walk, &command, ret_outcome);
    if (rc == ERRC_OK && (*ret_outcome == META_OK || *ret_outcome == META_EXISTS)) {
        *ret_outcome = META_OK;
        atomic_fetch_add(&walk->salvage->counts.displaced, 1);
        aside_report(adoption, key, "it was renamed or overwritten, and a newer object has this key");
    }
    mem_free(key);
    enc_free(&bytes);
    return rc;
}

static enum errc old_version_keep(struct adoption *adoption, const struct meta_object_reply *old, uint8_t *ret_outcome)
{
    struct meta_object_put *put = &adoption->command->object_put;
    bool exists = old->outcome == META_OK && !old->row.delete_marker;
    if (exists && old->row.nonce == put->row.nonce) {
        *ret_outcome = META_EXISTS;
        return ERRC_OK;
    }
    if (adoption->bucket.record.versioning == META_VERSIONING_UNSET && exists) { /* clients may rename onto the key meanwhile */
        (void)snprintf(adoption->replaced_etag, sizeof(adoption->replaced_etag), "%.*s", (int)old->row.etag.len,
                       (const char *)old->row.etag.data);
        put->conditions.if_match = slice_str(adoption->replaced_etag);
    } else if (adoption->bucket.record.versioning == META_VERSIONING_UNSET) {
        put->conditions.if_none_match = slice_str("*");
    }
    const bool is_same_kind = old->row.is_imported == adoption->command->import.given; /* imports are below all other versions */
    bool is_replaced = exists && (is_same_kind ? old->row.mtime_ms <= put->row.mtime_ms : old->row.is_imported);
    if (!is_replaced || (old->extent_count > 0 && salvage_extent_is_freed(adoption->walk, &old->extents[0].extent))) {
        return ERRC_OK;
    }
    if (old->attributes.hold == META_HOLD_ON || old->attributes.retain_until_ms > env_wall_ms(adoption->walk->server->env)) {
        *ret_outcome = META_LOCKED; /* both can come back once versioning is enabled again */
        return ERRC_OK;
    }
    enum errc rc = aside_bucket_settle(adoption->walk, ret_outcome);
    return rc == ERRC_OK && *ret_outcome == META_OK ? version_copy_aside(adoption, old, ret_outcome) : rc;
}

/* Only a null version is ever replaced. *ret_outcome is OK if the adoption may go ahead. */
static enum errc null_version_keep(struct adoption *adoption, uint8_t *ret_outcome)
{
    struct salvage_walk *walk = adoption->walk;
    const struct meta_object_put *put = &adoption->command->object_put;
    const struct meta_query query = { .type = META_QRY_OBJECT,
                                      .bucket_id = put->bucket_id,
                                      .key = put->key,
                                      .has_version = true,
                                      .version.null_version = true,
                                      .want_body = true,
                                      .want_data = true,
                                      .range_length = INLINE_BYTES_MAX };
    META_CALL(call);
    enum errc rc = meta_call_query(&walk->server->context, &call, &query, walk->e);
    rc = rc == ERRC_OK ? old_version_keep(adoption, &call.op.object, ret_outcome) : rc;
    /* A standby site has no renames of its own, and the primary has every content. */
    *ret_outcome = *ret_outcome == META_STAND_BY ? META_OK : *ret_outcome;
    return rc;
}

/* ---- step 2 ---- */

/* As the current version, or below the newer ones where the bucket has versions. */
static enum errc key_adopt(struct adoption *adoption, uint8_t *ret_outcome)
{
    uint8_t versioning = adoption->bucket.record.versioning;
    *ret_outcome = META_OK;
    const struct meta_import *import = &adoption->command->import;
    const bool is_null = import->given ? import->id.null_version : versioning != META_VERSIONING_ENABLED;
    enum errc rc = is_null ? null_version_keep(adoption, ret_outcome) : ERRC_OK;
    if (rc != ERRC_OK || *ret_outcome != META_OK) {
        return rc;
    }
    adoption->command->type = META_CMD_OBJECT_ADOPT;
    rc = propose(adoption->walk, adoption->command, ret_outcome);
    if (rc != ERRC_OK || *ret_outcome != META_PRECONDITION || versioning == META_VERSIONING_UNSET) {
        return rc;
    }
    adoption->command->type = META_CMD_VERSION_ADOPT;
    return propose(adoption->walk, adoption->command, ret_outcome);
}

/* An object whose key is unusable is committed all the same: the key may be enabled, or its service come back. */
static void adopted_count(const struct adoption *adoption)
{
    struct salvage_counts *counts = &adoption->walk->salvage->counts;
    const struct meta_object_put *put = &adoption->command->object_put;
    struct error why = ERROR_INIT;
    if (!salvage_key_verify(adoption->walk, &put->body, &why)) {
        atomic_fetch_add(&counts->unreadable, 1);
        salvage_report(adoption->walk, adoption->bucket.name, put->key, why.text, NULL);
        return;
    }
    if (put->lost_seq == 0 && adoption->bucket.record.versioning == META_VERSIONING_ENABLED) {
        salvage_report(adoption->walk, adoption->bucket.name, put->key, "it has a new version id: the upgrade is not finished", NULL);
    }
    atomic_fetch_add(&counts->objects, 1);
    atomic_fetch_add(&counts->bytes, put->row.size);
}

enum errc salvage_adopt(struct salvage_walk *walk, struct meta_command *command, uint64_t lost_seq)
{
    struct adoption adoption = { .walk = walk, .command = command };
    struct meta_object_put *put = &command->object_put;
    uint8_t outcome = META_NO_BUCKET;
    put->map_revision = 0;
    put->conditions = (struct meta_conditions){ .has_size = false }; /* they held when it was written, on what may not come back */
    if (command->replica.alias != 0) {
        lost_seq = command->replica.alias;
        put->row.nonce = command->replica.nonce;
    }
    put->lost_seq = voter_level(walk->server->voter) >= LEVEL_RECOVERY ? lost_seq : 0;
    enum errc rc = salvage_bucket_find(walk, put->bucket_id, &adoption.bucket);
    rc = rc == ERRC_OK && adoption.bucket.exists ? key_adopt(&adoption, &outcome) : rc;
    if (rc != ERRC_OK || outcome == META_EXISTS) {
        return rc;
    }
    if (outcome == META_OK) {
        adopted_count(&adoption);
        return ERRC_OK;
    }
    rc = outcome != META_LOCKED ? found_set_aside(&adoption, &outcome) : ERRC_OK;
    if (rc != ERRC_OK || outcome == META_EXISTS) {
        return rc;
    }
    atomic_fetch_add(outcome == META_LOCKED ? &walk->salvage->counts.held : &walk->salvage->counts.refused, 1);
    if (outcome != META_OK) {
        salvage_report(walk, adoption.bucket.name, put->key,
                       outcome == META_LOCKED ? "it is held back" : "it could not be committed; --discard frees it", NULL);
    }
    return ERRC_OK;
}
