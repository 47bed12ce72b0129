/*
 * live_commit - proposes a command again that gave NOT_ARRIVED.
 *
 * A command with conditions takes the source's current object along, and the state machine uses it only if the local answer is still not
 * final. A command that changes or removes a version of the source gets the key copied first, so the version's lock applies.
 */
#include "features/migration/live/live_order.h"

#include "features/migration/source/source_object.h"

struct slice live_commit_key_to_pull(const struct meta_command *command)
{
    switch (command->type) {
    case META_CMD_OBJECT_DELETE:
        return command->object_delete.has_version ? command->object_delete.key : SLICE_EMPTY;
    case META_CMD_VERSION_SET:
        return command->version_set.key;
    case META_CMD_VERSION_REWRAP:
        return command->version_rewrap.key;
    case META_CMD_VERSION_COPY:
        return command->version_copy.source_key;
    default:
        return SLICE_EMPTY;
    }
}

/* The key to which the command's conditions refer, if it can have any. */
static struct slice condition_key(const struct meta_command *command)
{
    switch (command->type) {
    case META_CMD_OBJECT_PUT:
        return command->object_put.key;
    case META_CMD_UPLOAD_COMPLETE:
        return command->upload_complete.key;
    case META_CMD_OBJECT_DELETE:
        return command->object_delete.has_version ? SLICE_EMPTY : command->object_delete.key;
    case META_CMD_VERSION_COPY:
        return command->version_copy.key;
    default:
        return SLICE_EMPTY;
    }
}

static enum errc source_object_attach(struct live_order *live, struct slice key, struct error *e)
{
    const struct source_request request = { .bucket = live->step.migration.source_bucket, .key = key };
    struct source_object object;
    enum errc rc = live_step_connect(&live->step, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = source_head(live->step.source, &request, &live->arena, &object, e);
    if (rc == ERRC_NOT_FOUND) {
        error_clear(e);
        live->command.source = (struct meta_source_object){ .given = true };
        return ERRC_OK;
    }
    if (rc == ERRC_OK) {
        live->command.source = (struct meta_source_object){
            .given = true, .exists = true, .etag = object.etag, .size = object.size, .mtime_ms = object.mtime_ms
        };
    }
    return rc;
}

static enum errc command_propose(struct live_order *live, struct error *e)
{
    META_CALL(call);
    memset(&live->command.request, 0, sizeof(live->command.request)); /* under its old name it would get its old result */
    const enum errc rc = meta_call_propose(live->step.lane->process, &call, &live->command, e);
    if (rc == ERRC_LIMIT || rc == ERRC_NO_SPACE) {
        return rc;
    }
    if (rc != ERRC_OK) {
        return ERRC_TIMEOUT; /* it may have been applied, so the handler must keep its extents */
    }
    if (call.op.result.outcome == META_NOT_ARRIVED) {
        return error_set(e, ERRC_UNAVAILABLE, "the key has not arrived from the source of the migration");
    }
    enc_raw(&live->order->reply, call.op.call.reply.data, call.op.call.reply.len);
    return ERRC_OK;
}

enum errc live_commit_answer(struct live_order *live, struct error *e)
{
    const struct slice pulled = live_commit_key_to_pull(&live->command), compared = condition_key(&live->command);
    enum errc rc = pulled.len > 0 ? live_pull(live->pulls, &live->step, pulled, e) : ERRC_OK;
    if (rc == ERRC_OK && compared.len > 0) {
        rc = source_object_attach(live, compared, e);
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    return command_propose(live, e);
}
