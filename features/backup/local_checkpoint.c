#include "features/backup/local_checkpoint.h"

#include "common/rpc/rpc_schema.h"
#include "features/service/wait.h"
#include "metadata/log/snapshot_message.h"

#include <sys/param.h>

static enum errc voter_ask(struct local_checkpoint checkpoint, const struct snapshot_request *request, struct enc *ret_reply,
                           struct error *e)
{
    struct enc head = ENC_INIT;
    snapshot_request_encode(&head, request);
    struct rpc_call call = { .method = RPC_RAFT_SNAPSHOT_READ, .head = enc_slice(&head) };
    const enum errc rc = wait_call(checkpoint.voter, checkpoint.completions, &call);
    if (rc == ERRC_OK) {
        enc_raw(ret_reply, call.reply.data, call.reply.len);
    } else {
        (void)error_set(e, rc, "%s", call.error.code != ERRC_OK ? call.error.text : errc_text(rc));
    }
    rpc_call_release(&call);
    enc_free(&head);
    return rc;
}

enum errc local_checkpoint_read(struct local_checkpoint checkpoint, const char *name, uint64_t offset, size_t length, struct enc *ret_bytes,
                                struct error *e)
{
    const size_t start = ret_bytes->len;
    for (size_t done = 0; done < length && ret_bytes->len == start + done; done += SNAPSHOT_PIECE_BYTES) {
        const struct snapshot_request request = { SNAPSHOT_PIECE, checkpoint.index, slice_str(name), offset + done,
                                                  (uint32_t)MIN(length - done, SNAPSHOT_PIECE_BYTES) };
        const enum errc rc = voter_ask(checkpoint, &request, ret_bytes, e);
        if (rc != ERRC_OK) {
            return rc;
        }
    }
    return ERRC_OK;
}

static enum errc manifest_take(struct local_checkpoint checkpoint, struct enc *memory, struct manifest *ret, struct error *e)
{
    const struct snapshot_request request = { .kind = SNAPSHOT_BACKUP, .index = checkpoint.index };
    struct snapshot_description description;
    if (voter_ask(checkpoint, &request, memory, NULL) != ERRC_OK ||
        snapshot_description_decode(enc_slice(memory), &description) != ERRC_OK) {
        return error_set(e, ERRC_WOULD_BLOCK, "the voter is making a checkpoint");
    }
    checkpoint.index = description.index;
    enc_reset(memory);
    const enum errc rc = local_checkpoint_read(checkpoint, MANIFEST_NAME, 0, MANIFEST_BYTES_MAX, memory, e);
    if (rc == ERRC_OK && (!manifest_parse(enc_slice(memory), ret) || ret->info.index != checkpoint.index)) {
        return error_set(e, ERRC_UNAVAILABLE, "the checkpoint's manifest is damaged");
    }
    return rc;
}

enum errc local_checkpoint_describe(struct local_checkpoint wanted, struct manifest *ret, struct error *e)
{
    struct enc memory = ENC_INIT;
    *ret = (struct manifest){ .count = 0 };
    const enum errc rc = manifest_take(wanted, &memory, ret, e);
    enc_free(&memory);
    return rc;
}
