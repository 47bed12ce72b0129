/*
 * A version becomes the current one of another key, or of its own again, by reference: its records are copied, its extents shared. With
 * `moves` that is a rename.
 *
 * Where there are versions the copy has the time of now, whatever was asked: lifecycle rules count the age of the version below it from
 * that time, and a default retention counts from it.
 */
#include "common/base/bytes.h"
#include "metadata/machine/apply/adopt_parts.h"
#include "metadata/machine/apply/apply_tier.h"
#include "metadata/machine/machine_state.h"
#include "metadata/machine/pack_queue.h"

#define RENAMES_KEPT (1u << 18) /* slots; a token takes the place of whichever was in its own */

struct copy {
    const struct meta_version_copy *cmd;
    struct stack source, target;
    struct meta_row row;       /* the source's, then the copy's */
    struct body_record body;   /* likewise */
    struct slice given;        /* the command's bytes, unless they are of another version */
    struct slice inline_bytes;
    struct meta_attributes attributes;
    uint32_t refs;             /* taken so far */
};

/* ---- done before? ---- */

static void token_key(struct key *key, const struct meta_version_copy *cmd)
{
    key_begin(key, TABLE_RENAMED);
    key_u32(key, load_be32(cmd->token.data) % RENAMES_KEPT);
}

/* EXISTS: it was done. INVALID: something else was, under this token. */
static enum errc token_check(struct apply *a, const struct meta_version_copy *cmd)
{
    struct key key;
    struct slice there;
    struct enc *record = machine_record(a->m);
    token_key(&key, cmd);
    enum errc rc = apply_get(a, &key, record);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    if (record_bytes_decode(enc_slice(record), &there) != ERRC_OK || there.len != META_TOKEN_BYTES) {
        return record_error(a->e, ERRC_CORRUPT, "a rename");
    }
    if (memcmp(there.data, cmd->token.data, META_TOKEN_BYTES / 2) == 0) {
        apply_outcome(a, slice_equal(there, cmd->token) ? META_EXISTS : META_INVALID);
    }
    return ERRC_OK;
}

static void token_keep(struct apply *a, const struct meta_version_copy *cmd)
{
    struct key key;
    struct enc *record = machine_record(a->m);
    token_key(&key, cmd);
    record_bytes_encode(record, cmd->token);
    apply_put(a, &key, record);
}

/* ---- the source ---- */

static enum errc source_find(struct apply *a, struct copy *c)
{
    const struct meta_version_copy *cmd = c->cmd;
    const struct meta_version_ref ref = { .seq = cmd->source_seq, .nonce = cmd->source_nonce };
    bool found = false;
    enum errc rc = stack_load_in(a, cmd->source_bucket, cmd->source_key, &c->source);
    rc = rc == ERRC_OK ? stack_find(a, &c->source, &ref, &found, &c->row) : rc;
    c->given = found ? cmd->bytes : SLICE_EMPTY;
    if (rc == ERRC_OK && !found && cmd->or_null) {
        rc = stack_find(a, &c->source, &(const struct meta_version_ref){ .null_version = true }, &found, &c->row);
    }
    if (rc == ERRC_OK && (!found || c->row.delete_marker || (cmd->moves && c->row.seq != c->source.current.row.seq))) {
        apply_outcome(a, META_NO_VERSION);
    }
    return rc;
}

/* A record that the source's row says is there. */
static enum errc source_get(struct apply *a, const struct copy *c, enum key_table table, struct slice *ret_record)
{
    struct key key;
    struct enc *value = machine_scratch(a->m);
    key_version(&key, table, c->cmd->source_bucket, c->cmd->source_key, c->row.seq);
    enum errc rc = apply_get(a, &key, value);
    *ret_record = enc_slice(value);
    return rc == ERRC_NOT_FOUND ? record_error(a->e, ERRC_CORRUPT, "a version: a part of it is missing") : rc;
}

static bool source_is_as_authorized(const struct copy *c, const struct meta_attributes *attributes)
{
    uint8_t digest[META_VERSION_DIGEST_BYTES];
    if (c->cmd->source_digest.len == 0) {
        return true;
    }
    meta_version_digest(attributes, &(struct meta_body){ .user_metadata = c->body.user_metadata }, digest);
    return slice_equal(c->cmd->source_digest, slice_of(digest, sizeof(digest)));
}

/* Its lock stays with the source. */
static enum errc source_read(struct apply *a, struct copy *c)
{
    struct slice record;
    struct meta_attributes attributes = { .tags = SLICE_EMPTY };
    enum errc rc = source_get(a, c, TABLE_BODY, &record);
    if (rc == ERRC_OK && record_body_decode(record, &c->body) != ERRC_OK) {
        return record_error(a->e, ERRC_CORRUPT, "a version's body");
    }
    if (rc == ERRC_OK && c->body.data_kind == META_DATA_INLINE) {
        rc = source_get(a, c, TABLE_INLINE, &record);
        if (rc == ERRC_OK && record_bytes_decode(record, &c->inline_bytes) != ERRC_OK) {
            return record_error(a->e, ERRC_CORRUPT, "inline bytes");
        }
    }
    if (rc == ERRC_OK && c->row.has_attributes) {
        rc = source_get(a, c, TABLE_ATTRIBUTES, &record);
        if (rc == ERRC_OK && record_attributes_decode(record, &attributes) != ERRC_OK) {
            return record_error(a->e, ERRC_CORRUPT, "a version's attributes");
        }
    }
    if (rc == ERRC_OK && !source_is_as_authorized(c, &attributes)) {
        apply_outcome(a, META_NO_VERSION);
    }
    bool stays = c->cmd->source_bucket == c->cmd->bucket_id; /* another bucket has its own idea of who may read */
    c->attributes = (struct meta_attributes){ .tags = attributes.tags, .acl = stays ? attributes.acl : SLICE_EMPTY };
    c->row.owner = stays ? c->row.owner : SLICE_EMPTY;
    return rc;
}

/* ---- its data ---- */

static enum errc refs_take(struct apply *a, struct copy *c, struct slice encoded, uint32_t count)
{
    struct dec refs = dec_of(encoded);
    c->refs += count;
    if (c->refs > META_COPY_REFS_MAX) {
        apply_outcome(a, META_TOO_LARGE);
        return ERRC_OK;
    }
    return extent_take(a, &refs, count);
}

static enum errc part_copy(struct apply *a, struct copy *c, uint32_t place, struct meta_part_ref *part, struct enc *value)
{
    struct key key;
    struct manifest_record manifest;
    enum errc rc = apply_manifest_get(a, part->part_id, value, &manifest);
    if (rc != ERRC_OK) {
        return rc;
    }
    adopt_part_id_make(a, c->body.upload_id, c->cmd->bucket_id, place, part->part_id);
    key_table_raw(&key, TABLE_MANIFEST, part->part_id, sizeof(part->part_id));
    apply_put(a, &key, value);
    return refs_take(a, c, manifest.refs, manifest.ref_count);
}

/* The list of parts and their manifests, under a name that is made as an upload's. */
static enum errc parts_copy(struct apply *a, struct copy *c)
{
    struct enc *source = machine_scratch(a->m), *target = machine_scratch(a->m), *manifest = machine_scratch(a->m);
    uint8_t source_id[16];
    enum errc rc = ERRC_OK;
    memcpy(source_id, c->body.upload_id, sizeof(source_id));
    store_be64(c->body.upload_id, a->bucket->counts.next_seq++);
    store_be64(c->body.upload_id + 8, c->cmd->nonce);
    for (uint32_t place = 0; rc == ERRC_OK && apply_ok(a) && place < c->body.part_count; place += RECORD_PART_CHUNK) {
        struct key key;
        struct dec parts;
        rc = apply_chunk_get(a, c->cmd->source_bucket, source_id, place / RECORD_PART_CHUNK, source, &parts);
        record_chunk_begin(target);
        for (uint32_t i = place; rc == ERRC_OK && apply_ok(a) && dec_left(&parts) > 0; i++) {
            struct meta_part_ref part;
            meta_part_ref_decode(&parts, &part);
            rc = parts.failed ? record_error(a->e, ERRC_CORRUPT, "a part list") : part_copy(a, c, i, &part, manifest);
            meta_part_ref_encode(target, &part);
        }
        key_of_upload(&key, TABLE_PART_LIST, c->cmd->bucket_id, c->body.upload_id);
        key_u32(&key, place / RECORD_PART_CHUNK);
        apply_put(a, &key, target);
    }
    return rc;
}

static enum errc data_take(struct apply *a, struct copy *c)
{
    if (c->given.len > 0 && (c->given.len != c->row.size || c->body.data_kind == META_DATA_PARTS)) {
        apply_outcome(a, META_INVALID);
        return ERRC_OK;
    }
    if (c->given.len > 0) {
        c->inline_bytes = c->given;
        c->body.data_kind = META_DATA_INLINE;
        c->body.ref_count = 0;
        c->body.refs = SLICE_EMPTY;
    }
    return c->body.data_kind == META_DATA_PARTS ? parts_copy(a, c) : refs_take(a, c, c->body.refs, c->body.ref_count);
}

/* ---- the copy ---- */

static enum errc target_check(struct apply *a, const struct copy *c)
{
    const struct stack *target = &c->target;
    if (target->exists && target->current.row.nonce == c->cmd->nonce) {
        apply_outcome(a, META_EXISTS);
    } else if (c->cmd->has_below && target->exists && target->current.row.seq >= c->cmd->below_seq) {
        apply_outcome(a, META_PRECONDITION);
    } else {
        return stack_check(a, target, &c->cmd->conditions);
    }
    return ERRC_OK;
}

static enum errc target_push(struct apply *a, struct copy *c)
{
    bool has_versions = a->bucket->bucket.versioning != META_VERSIONING_UNSET;
    c->row.nonce = c->cmd->nonce;
    c->row.has_time_id = c->row.is_salvaged = false; /* the source's id is not the copy's */
    c->row.is_restoring = false;
    c->row.restored_until_ms = 0;
    c->row.mtime_ms = c->cmd->keeps_time && !has_versions ? c->row.mtime_ms : c->cmd->mtime_ms;
    enum errc rc = apply_version_push(a, &c->target, &c->row, &c->attributes);
    if (rc == ERRC_OK && apply_ok(a)) {
        apply_body_put(a, c->cmd->key, c->row.seq, &c->body, c->inline_bytes);
        pack_queue_add(a, a->bucket->bucket.id, c->cmd->key, &c->row, &c->body);
        apply_journal_version(a, META_CHANGE_COPY, c->cmd->key, &c->row);
        rc = apply_tier_count(a, &c->row, true);
    }
    return rc;
}

static enum errc source_remove(struct apply *a, struct copy *c)
{
    const enum errc rc = apply_migration_await(a, &c->source, NULL);
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    return a->bucket->bucket.versioning != META_VERSIONING_UNSET ? apply_marker_push(a, &c->source, ~c->cmd->nonce, c->cmd->mtime_ms)
                                                                 : stack_remove_current(a, &c->source);
}

static enum errc copy_decide(struct apply *a, struct copy *c)
{
    const struct meta_version_copy *cmd = c->cmd;
    enum errc rc = cmd->token.len > 0 ? token_check(a, cmd) : ERRC_OK;
    rc = rc == ERRC_OK && apply_ok(a) ? stack_load(a, cmd->key, &c->target) : rc;
    if (rc == ERRC_OK && apply_ok(a)) {
        rc = target_check(a, c);
    }
    rc = rc == ERRC_OK && apply_ok(a) ? source_find(a, c) : rc;
    rc = rc == ERRC_OK && apply_ok(a) ? source_read(a, c) : rc;
    rc = rc == ERRC_OK && apply_ok(a) ? data_take(a, c) : rc; /* before anything is dropped that has the same extents */
    rc = rc == ERRC_OK && apply_ok(a) ? target_push(a, c) : rc;
    return rc == ERRC_OK && apply_ok(a) && cmd->moves ? source_remove(a, c) : rc;
}

static bool copy_valid(const struct meta_version_copy *cmd)
{
    return cmd->key.len > 0 && (cmd->token.len == 0 || cmd->token.len == META_TOKEN_BYTES) &&
           (!cmd->moves || (cmd->source_bucket == cmd->bucket_id && !slice_equal(cmd->source_key, cmd->key)));
}

enum errc apply_version_copy(struct apply *a, const struct meta_version_copy *cmd)
{
    struct copy c = { .cmd = cmd };
    if (!copy_valid(cmd)) {
        apply_outcome(a, META_INVALID);
        return ERRC_OK;
    }
    a->guard = cmd->moves ? QUOTA_GUARD_GROWTH : QUOTA_GUARD_WRITE;
    enum errc rc = apply_bucket_load(a, cmd->bucket_id);
    rc = rc == ERRC_OK && apply_ok(a) ? copy_decide(a, &c) : rc;
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    if (cmd->token.len > 0) {
        token_keep(a, cmd);
    }
    apply_version_result(a, &c.row);
    a->result.delete_marker = false;
    a->result.made_marker = false;
    a->result.etag = c.row.etag;
    return ERRC_OK;
}
