#include "server/fsck/bundle_fetch.h"

#include "server/server.h"

#define WINDOW_BYTES (8u << 20)
#define TAIL_BYTES   4096u /* enough for the index of one extent, as a rule */

static void on_answer(struct tier_call *call)
{
    waiter_wake(call->data, call->status);
}

enum errc tier_call_wait(struct server *server, struct tier_call *call, struct error *outage)
{
    struct waiter waiter;
    waiter_init(&waiter);
    call->executor = server->completions;
    call->done = on_answer;
    call->data = &waiter;
    tier_io_start(server->store.tiers, call);
    const enum errc rc = waiter_wait(&waiter);
    call->data = NULL;
    if (rc == ERRC_UNAVAILABLE || rc == ERRC_CANCELED) {
        *outage = call->error;
    }
    return rc;
}

/* Reads ahead, so that many small extents take one request. */
static enum errc bytes_get(struct bundle_fetch *fetch, uint64_t offset, uint64_t length, uint8_t **ret_bytes)
{
    if (offset < fetch->window_offset || offset + length > fetch->window_offset + fetch->window.len) {
        struct tier_call call = { .verb = TIER_GET, .tier = fetch->tier, .bundle = fetch->id, .offset = offset };
        call.length = fetch->size - offset < WINDOW_BYTES + length ? fetch->size - offset : WINDOW_BYTES + length;
        enc_reset(&fetch->window);
        call.target = enc_reserve(&fetch->window, call.length);
        fetch->window_offset = offset;
        const enum errc rc = tier_call_wait(fetch->server, &call, fetch->outage);
        fetch->is_refused = call.is_refused;
        fetch->is_forbidden = call.is_forbidden;
        if (rc != ERRC_OK) {
            enc_reset(&fetch->window);
            return rc;
        }
    }
    *ret_bytes = fetch->window.data + (offset - fetch->window_offset);
    return ERRC_OK;
}

static enum errc trailer_get(struct bundle_fetch *fetch)
{
    const uint64_t length = fetch->size < TAIL_BYTES ? fetch->size : TAIL_BYTES;
    uint8_t *tail = NULL;
    if (length < BUNDLE_TRAILER_BYTES) {
        return ERRC_CORRUPT;
    }
    const enum errc rc = bytes_get(fetch, fetch->size - length, length, &tail);
    return rc != ERRC_OK ? rc : bundle_trailer_read(slice_of(tail, length), fetch->id, fetch->size, &fetch->trailer);
}

enum errc bundle_fetch_index(struct bundle_fetch *fetch)
{
    uint8_t *index = NULL;
    enum errc rc = trailer_get(fetch);
    if (rc == ERRC_OK) {
        rc = bytes_get(fetch, fetch->trailer.index_offset, fetch->trailer.index_bytes, &index);
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    enc_raw(&fetch->index, index, fetch->trailer.index_bytes);
    return bundle_index_check(&fetch->trailer, enc_slice(&fetch->index));
}

enum errc bundle_fetch_verify_blocks(struct bundle_fetch *fetch, const struct extent *extent)
{
    if (extent->remote.offset + bundle_framed_bytes(extent->stored_bytes) > fetch->size) {
        return ERRC_CORRUPT;
    }
    for (uint64_t at = 0; at < extent->stored_bytes; at += BUNDLE_BLOCK_BYTES) {
        const uint64_t length = extent->stored_bytes - at < BUNDLE_BLOCK_BYTES ? extent->stored_bytes - at : BUNDLE_BLOCK_BYTES;
        uint8_t *block = NULL;
        const enum errc rc = bytes_get(fetch, extent->remote.offset + bundle_framed_bytes(at), bundle_framed_bytes(length), &block);
        if (rc != ERRC_OK) {
            return rc;
        }
        if (!bundle_blocks_open(extent->id, (uint32_t)(at / BUNDLE_BLOCK_BYTES), block, length)) {
            return ERRC_CORRUPT;
        }
    }
    return ERRC_OK;
}

enum errc bundle_fetch_verify(struct bundle_fetch *fetch)
{
    struct bundle_entry entry;
    enum errc rc = bundle_fetch_index(fetch);
    struct dec index = dec_of(enc_slice(&fetch->index));
    while (rc == ERRC_OK && bundle_entry_next(&index, &fetch->trailer, &entry)) {
        rc = bundle_fetch_verify_blocks(fetch, &entry.reference.extent);
    }
    return rc;
}

void bundle_fetch_done(struct bundle_fetch *fetch)
{
    enc_free(&fetch->index);
    enc_free(&fetch->window);
}

enum errc bundle_fetch_verify_extent(struct server *server, const struct extent *extent, struct error *outage)
{
    struct bundle_fetch fetch = { .server = server,
                                  .tier = extent->remote.tier,
                                  .id = extent->remote.bundle,
                                  .size = extent->remote.offset + bundle_framed_bytes(extent->stored_bytes),
                                  .outage = outage };
    const enum errc rc = bundle_fetch_verify_blocks(&fetch, extent);
    bundle_fetch_done(&fetch);
    return rc;
}
