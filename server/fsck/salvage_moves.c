/*
 * Salvage of versions that went to another storage class after the backup: the extents that it knows were freed. Each new one carries the
 * command that put it into its version (jobs/class_move.h), which is given again.
 */
#include "server/fsck/salvage_parts.h"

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

enum errc salvage_move_adopt(struct salvage_walk *walk, const struct salvage_extent *found, struct arena *arena)
{
    struct salvage_counts *counts = &walk->salvage->counts;
    struct meta_command command;
    uint8_t outcome;
    if (!move_read(found, arena, &command)) {
        return ERRC_CORRUPT;
    }
    struct meta_version_move *move = &command.version_move;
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
