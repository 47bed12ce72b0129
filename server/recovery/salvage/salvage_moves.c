/*
 * Salvage of versions that went to another storage class after the backup: the extents that it knows were freed. Each new one carries the
 * command that put it into its version (features/jobs/class_move.h), which is given again.
 */
#include "server/recovery/salvage/salvage_parts.h"

#include "server/server.h"

static bool move_read(const struct salvage_extent *found, struct arena *arena, struct meta_command *ret)
{
    return found->footer.len > 0 && meta_command_decode(found->footer, arena, ret) == ERRC_OK && ret->type == META_CMD_VERSION_MOVE &&
           ret->version_move.bucket_id == found->bucket && slice_equal(ret->version_move.key, found->key);
}

bool salvage_is_move(const struct salvage_extent *found)
{
    struct meta_command command;
    struct arena arena;
    arena_init(&arena, SALVAGE_ARENA_BYTES);
    bool is_move = move_read(found, &arena, &command);
    arena_done(&arena);
    return is_move;
}

bool salvage_is_twin(const struct salvage_extent *found)
{
    struct meta_command command;
    struct arena arena;
    arena_init(&arena, SALVAGE_ARENA_BYTES);
    const bool is_twin = found->footer.len > 0 && meta_command_decode(found->footer, &arena, &command) == ERRC_OK &&
                         command.type == META_CMD_VERSION_RESTORE;
    arena_done(&arena);
    return is_twin;
}

enum errc salvage_version_find(struct salvage_walk *walk, const struct salvage_version *version, struct meta_call *call)
{
    const struct meta_version_ref names[] = { { .seq = version->seq, .nonce = version->nonce },
                                              { .null_version = true },
                                              { .seq = version->public_seq, .nonce = version->nonce } };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        const struct meta_query query = {
            .type = META_QRY_OBJECT, .bucket_id = version->bucket, .key = version->key, .has_version = true, .version = names[i]
        };
        const enum errc rc = meta_call_query(&walk->server->context, call, &query, walk->e);
        if (rc != ERRC_OK || (call->op.object.outcome == META_OK && call->op.object.row.nonce == version->nonce)) {
            return rc;
        }
    }
    return ERRC_NOT_FOUND;
}

/* The version may have come back from a bundle or from shards a moment ago. */
static enum errc seq_update(struct salvage_walk *walk, struct meta_version_move *move)
{
    META_CALL(call);
    const enum errc rc =
        salvage_version_find(walk, &(struct salvage_version){ move->bucket_id, move->key, move->seq, move->seq, move->nonce }, &call);
    if (rc == ERRC_OK) {
        move->seq = call.op.object.row.seq;
    }
    return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
}

enum errc salvage_move_adopt(struct salvage_walk *walk, const struct salvage_extent *found, struct arena *arena)
{
    struct salvage_counts *counts = &walk->salvage->counts;
    struct meta_command command;
    uint8_t outcome;
    if (!move_read(found, arena, &command)) {
        return ERRC_CORRUPT;
    }
    struct meta_version_move *move = &command.version_move;
    if (seq_update(walk, move) != ERRC_OK) {
        return walk->e->code;
    }
    move->session = found->session;
    move->adopted = true;
    move->extent_count = 1;
    move->extents = &found->extent;
    enum errc rc = meta_call_outcome(&walk->server->context, &command, &outcome, walk->e);
    if (rc == ERRC_UNSUPPORTED) {
        *walk->e = (struct error)ERROR_INIT;
        atomic_fetch_add(&counts->held, 1);
        return ERRC_OK;
    }
    if (rc == ERRC_OK && outcome == META_OK) {
        atomic_fetch_add(&counts->objects, move->sets_class ? 1 : 0);
        atomic_fetch_add(&counts->bytes, found->extent.logical_bytes);
    } else if (rc == ERRC_OK) {
        atomic_fetch_add(&counts->lone_extents, 1);
    }
    return rc;
}
