#include "metadata/machine/machine_growth.h"

#include "common/messages/metadata_messages.h"
#include "metadata/machine/machine_state.h"

#define ARENA_BYTES (64u << 20) /* a limit, not an allocation */

static bool state_ask(struct machine *machine, const struct meta_query *query, struct enc *reply)
{
    struct enc question = ENC_INIT;
    struct error e = ERROR_INIT;
    meta_query_encode(&question, query);
    const enum errc rc = machine_query(machine, enc_slice(&question), false, reply, &e);
    enc_free(&question);
    return rc == ERRC_OK;
}

static uint8_t bucket_versioning(struct machine *machine, uint64_t bucket_id, struct arena *arena)
{
    const struct meta_query query = { .type = META_QRY_BUCKET, .bucket_id = bucket_id };
    struct enc bytes = ENC_INIT;
    struct meta_buckets_reply reply;
    uint8_t versioning = META_VERSIONING_UNSET;
    if (state_ask(machine, &query, &bytes) && meta_buckets_reply_decode(enc_slice(&bytes), arena, &reply) == ERRC_OK && reply.count == 1) {
        versioning = reply.buckets[0].versioning;
    }
    enc_free(&bytes);
    return versioning;
}

static bool version_exists(struct machine *machine, const struct meta_query *query, struct arena *arena)
{
    struct enc bytes = ENC_INIT;
    struct meta_object_reply reply;
    const bool exists = state_ask(machine, query, &bytes) && meta_object_reply_decode(enc_slice(&bytes), arena, &reply) == ERRC_OK &&
                        reply.outcome == META_OK && !reply.row.delete_marker;
    enc_free(&bytes);
    return exists;
}

/* Markers over existing objects are limited by their number. Markers for other keys are not. */
static enum machine_growth delete_growth(struct machine *machine, const struct meta_object_delete *request, struct arena *arena)
{
    const uint8_t versioning = bucket_versioning(machine, request->bucket_id, arena);
    if (request->has_version || versioning == META_VERSIONING_UNSET) {
        return GROWTH_NONE;
    }
    const struct meta_query current = { .type = META_QRY_OBJECT, .bucket_id = request->bucket_id, .key = request->key };
    struct meta_query null_version = current;
    null_version.has_version = null_version.version.null_version = true;
    if (versioning == META_VERSIONING_SUSPENDED && version_exists(machine, &null_version, arena)) {
        return GROWTH_NONE; /* the marker replaces it */
    }
    return version_exists(machine, &current, arena) ? GROWTH_ESSENTIAL : GROWTH_ORDINARY;
}

/* An operator expires data and shuts writers out with these documents. */
static enum machine_growth document_growth(const struct meta_document_put *put)
{
    if (put->remove) {
        return GROWTH_NONE;
    }
    const unsigned kind = put->document.kind;
    return kind == META_DOC_LIFECYCLE || kind == META_DOC_POLICY || kind == META_DOC_PUBLIC_ACCESS ? GROWTH_ESSENTIAL : GROWTH_ORDINARY;
}

static enum machine_growth attributes_growth(const struct meta_version_set *set)
{
    const bool adds_tags = (set->parts & META_SET_TAGS) != 0 && set->attributes.tags.len > 0;
    const bool adds_grants = (set->parts & META_SET_ACL) != 0 && set->attributes.acl.len > 0;
    return adds_tags || adds_grants ? GROWTH_ORDINARY : GROWTH_ESSENTIAL;
}

/*
 * Records are encrypted, so a revocation looks like any other change of a record that exists. It must always work. A list of share links
 * is the exception: every user can make it grow, and a revocation shrinks it.
 */
static enum machine_growth identity_growth(struct machine *machine, struct slice name, bool is_put, size_t record_bytes)
{
    struct key key;
    struct enc record = ENC_INIT;
    key_table_raw(&key, TABLE_IDENTITY, name.data, name.len);
    const bool is_new = is_put && machine->kv->vt->get(machine->kv, key_slice(&key), false, &record, NULL) == ERRC_NOT_FOUND;
    const bool adds_link = is_put && slice_starts(name, slice_str(META_REVOCATIONS_PREFIX "links-")) && record_bytes > record.len;
    enc_free(&record);
    return is_new || adds_link ? GROWTH_ESSENTIAL : GROWTH_NONE;
}

/* There is no default case, so that the compiler asks for a decision about each new command. */
static enum machine_growth command_growth(struct machine *machine, const struct meta_command *command, struct arena *arena)
{
    switch ((enum meta_command_type)command->type) {
    case META_CMD_OBJECT_DELETE:
        return delete_growth(machine, &command->object_delete, arena);
    case META_CMD_DOCUMENT_PUT:
        return document_growth(&command->document_put);
    case META_CMD_VERSION_SET:
        return attributes_growth(&command->version_set);
    case META_CMD_BUCKET_CREATE:
    case META_CMD_OBJECT_PUT:
    case META_CMD_UPLOAD_CREATE:
    case META_CMD_UPLOAD_PART:
    case META_CMD_OBJECT_ADOPT:
    case META_CMD_VERSION_ADOPT:
    case META_CMD_JOURNAL_READS:
    case META_CMD_VERSION_COPY:
        return GROWTH_ORDINARY;
    case META_CMD_UPLOAD_COMPLETE:
    case META_CMD_USAGE_PUT:
    case META_CMD_OBJECTS_UNPACK: /* it frees a mostly deleted extent */
    case META_CMD_NOTIFICATION_PUT:
    case META_CMD_REPLICATION_PUT:
    case META_CMD_VERSION_REWRAP:
        return GROWTH_ESSENTIAL;
    case META_CMD_VERSION_RESTORE:
        return command->version_restore.step <= META_RESTORE_TWIN ? GROWTH_ORDINARY : GROWTH_NONE;
    case META_CMD_MIGRATION_PUT:
        return command->migration_put.key_count > 0 ? GROWTH_ESSENTIAL : GROWTH_NONE;
    case META_CMD_IDENTITY_PUT:
        return identity_growth(machine, command->identity_put.access_key, !command->identity_put.remove, 0);
    case META_CMD_IDENTITY_SET:
        return identity_growth(machine, command->identity_set.name, command->identity_set.step == META_IDENTITY_PUT,
                               command->identity_set.record.len);
    case META_CMD_BUCKET_DELETE:
    case META_CMD_BUCKET_VERSIONING:
    case META_CMD_BUCKET_CLASS:
    case META_CMD_BUCKET_LOCK:
    case META_CMD_BUCKET_USER:
    case META_CMD_UPLOAD_ABORT:
    case META_CMD_SESSION_OPEN:
    case META_CMD_SESSION_RESERVE:
    case META_CMD_SESSION_CLOSE:
    case META_CMD_SESSION_SETTLE:
    case META_CMD_HISTORY_RESUME:
    case META_CMD_HISTORY_PUT:
    case META_CMD_INDEX_FILL:
    case META_CMD_GC_DONE:
    case META_CMD_GC_EXPAND:
    case META_CMD_EXTENT_REPAIRED:
    case META_CMD_EXTENT_MISSING:
    case META_CMD_EXTENT_MOVES:
    case META_CMD_EXTENT_UPGRADE:
    case META_CMD_DISK_PUT:
    case META_CMD_GROUP_PUT:
    case META_CMD_GROUPS_PUT:
    case META_CMD_GROUP_SWEEP:
    case META_CMD_SETTING_PUT:
    case META_CMD_NODE_PUT:
    case META_CMD_TOKEN_PUT:
    case META_CMD_TOKEN_USE:
    case META_CMD_CERTIFICATE_PUT:
    case META_CMD_SITE_PUT:
    case META_CMD_OBJECTS_PACK:
    case META_CMD_JOB_PUT:
    case META_CMD_JOB_STEP:
    case META_CMD_VERSION_EXPIRE:
    case META_CMD_VERSION_MOVE:
    case META_CMD_BUNDLE_PUT: /* tiering is a way out of full disks */
    case META_CMD_BACKUP_PUT:
    case META_CMD_QUOTA_PUT:
    case META_CMD_LIMITS_PUT:
    case META_CMD_READER_PUT:
    case META_CMD_JOURNAL_TRIM:
    case META_CMD_REPLICATION_ACK:
        return GROWTH_NONE;
    }
    return GROWTH_ORDINARY;
}

enum errc machine_inner_command_decode(struct slice command, struct arena *arena, struct meta_command *ret)
{
    const enum errc rc = meta_command_decode(command, arena, ret);
    if (rc == ERRC_OK && ret->type == META_CMD_JOB_STEP && ret->job_step.command.len > 0) {
        return meta_command_decode(ret->job_step.command, arena, ret);
    }
    return rc;
}

enum machine_growth machine_command_growth(struct machine *machine, struct slice command)
{
    struct arena arena;
    struct meta_command decoded;
    arena_init(&arena, ARENA_BYTES);
    const enum errc rc = machine_inner_command_decode(command, &arena, &decoded);
    const enum machine_growth growth = rc == ERRC_OK ? command_growth(machine, &decoded, &arena) : GROWTH_ORDINARY;
    arena_done(&arena);
    return growth;
}
