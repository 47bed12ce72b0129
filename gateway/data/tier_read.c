#include "gateway/data/tier_read.h"

#include "common/base/mem.h"
#include "gateway/data/bundle.h"

#define DAMAGED_ATTEMPTS_MAX 2 /* the damage may have happened on the way */

struct tier_read {
    struct tier_read_params params;
    struct extent_id extent;
    struct buffer *buffer;
    struct tier_call call;
    unsigned attempt_count;
    bool is_abandoned;
};

static struct data_budget *budget_of(const struct tier_read *read)
{
    return tier_io_read_budget(read->params.io, read->call.tier, read->params.is_for_client);
}

static void read_free(struct tier_read *read)
{
    buffer_unref(read->buffer);
    mem_free(read);
}

static void read_fail(const struct tier_read *read)
{
    struct tier_io *io = read->params.io;
    const bool is_damaged = read->call.status == ERRC_CORRUPT || read->call.status == ERRC_NOT_FOUND;
    atomic_fetch_add(&io->counters.damaged_reads, is_damaged);
    if (io->read_failed != NULL && read->call.status != ERRC_CANCELED) {
        io->read_failed(io, &read->call);
    }
    read->params.done(read->params.data, is_damaged ? ERRC_CORRUPT : ERRC_UNAVAILABLE, NULL);
}

static void on_answer(struct tier_call *call)
{
    struct tier_read *read = call->data;
    if (read->is_abandoned) {
        data_budget_give(budget_of(read), call->length);
        read_free(read);
        return;
    }
    if (call->status == ERRC_OK && !bundle_blocks_open(read->extent, read->params.first_block, read->buffer->data, read->buffer->len)) {
        call->status = error_set(&call->error, ERRC_CORRUPT, "a block has a wrong checksum");
    }
    if (call->status == ERRC_CORRUPT && ++read->attempt_count < DAMAGED_ATTEMPTS_MAX) {
        tier_io_start(read->params.io, call);
        return;
    }
    if (call->status == ERRC_OK) {
        read->params.done(read->params.data, ERRC_OK, buffer_ref(read->buffer));
    } else {
        read_fail(read);
    }
    read_free(read);
}

struct tier_read *tier_read_start(const struct extent *extent, const struct tier_read_params *params)
{
    const uint64_t first = (uint64_t)params->first_block * BUNDLE_BLOCK_BYTES, end = (uint64_t)params->end_block * BUNDLE_BLOCK_BYTES;
    const uint64_t stored_bytes = (end < extent->stored_bytes ? end : extent->stored_bytes) - first;
    struct tier_read *read = mem_alloc(sizeof(*read));
    *read = (struct tier_read){ .params = *params, .extent = extent->id, .buffer = buffer_new(bundle_framed_bytes(stored_bytes)) };
    read->buffer->len = stored_bytes;
    read->call = (struct tier_call){ .verb = TIER_GET,
                                     .tier = extent->remote.tier,
                                     .bundle = extent->remote.bundle,
                                     .offset = extent->remote.offset + bundle_framed_bytes(first),
                                     .length = bundle_framed_bytes(stored_bytes),
                                     .target = read->buffer->data,
                                     .is_for_client = params->is_for_client,
                                     .account_tag = params->account_tag,
                                     .executor = params->executor,
                                     .done = on_answer,
                                     .data = read };
    tier_io_start(params->io, &read->call);
    return read;
}

void tier_read_abandon(struct tier_read *read)
{
    read->is_abandoned = true;
    data_budget_force(budget_of(read), read->call.length);
    tier_io_cancel(&read->call);
}
