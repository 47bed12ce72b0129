/* A client's side of shared memory (README.md, "Shared memory"). */
#include "common/base/assert.h"
#include "common/base/buffer_arena.h"
#include "common/base/buffer_shared.h"
#include "common/base/level.h"
#include "common/rpc/rpc_client_parts.h"

#define ROOM_BYTES_MAX (64u << 20) /* for one server: calls to a hung disk keep their rooms after their callers have left */

void sharing_offer(struct link *link)
{
    if (!link->client->config.shares_memory || !tls_stream_is_plain(link->stream) || link->peer_level < LEVEL_SHARED_MEMORY) {
        return;
    }
    const int descriptor = buffer_arena_descriptor();
    uint8_t frame[RPC_HEADER_BYTES];
    rpc_frame_header_encode(&(struct rpc_frame_header){ .version = link->reader.version, .kind = RPC_FRAME_SHARE }, frame);
    if (descriptor >= 0) {
        (void)tls_stream_send_descriptor(link->stream, descriptor,
                                         slice_of(frame, sizeof(frame))); /* without an answer, nothing is shared */
    }
}

static void place_set(struct client_call *call, enum rpc_place_use use, struct buffer *buffer, size_t bytes)
{
    call->shared = buffer;
    call->header.place =
        (struct rpc_place){ (uint8_t)use, (uint32_t)(buffer_arena_offset(buffer->data) / RPC_PLACE_PAGE_BYTES), (uint32_t)bytes };
}

static _Atomic uint64_t *room_bytes_of(struct rpc_client *client)
{
    return client->family != NULL ? &client->family->room_bytes : &client->room_bytes;
}

static void room_offer(struct client_call *call)
{
    struct rpc_client *client = call->client;
    if (call->call->reply_bytes < BUFFER_SHARED_BYTES_MIN || atomic_load(room_bytes_of(client)) >= ROOM_BYTES_MAX) {
        return;
    }
    struct buffer *room = buffer_new_shared(call->call->reply_bytes);
    if (!buffer_is_shared(room)) {
        buffer_unref(room);
        return;
    }
    place_set(call, RPC_PLACE_ROOM, room, room->capacity);
    atomic_fetch_add(room_bytes_of(client), room->capacity);
}

void sharing_begin(struct link *link, struct client_call *call)
{
    ASSERT(call->shared == NULL);
    if (link->shares_memory && call->payload_count == 0) {
        room_offer(call);
    } else if (link->shares_memory && call->payload_count == 1 && call->payloads[0]->len > 0 && buffer_is_shared(call->payloads[0])) {
        place_set(call, RPC_PLACE_PAYLOAD, buffer_ref(call->payloads[0]), call->payloads[0]->len);
    }
    const unsigned sent_count = call->shared != NULL ? 0 : call->payload_count;
    if (call->header.payload_count != sent_count) {
        const enum errc rc = client_call_frame(call, sent_count, NULL);
        ASSERT(rc == ERRC_OK); /* it fitted with all its payloads */
    }
}

bool sharing_reply_take(struct client_call *call, struct rpc_frame *frame)
{
    const struct rpc_place *room = &call->header.place, *named = &frame->header.place;
    if (named->use == RPC_PLACE_NONE) {
        return true;
    }
    if (room->use != RPC_PLACE_ROOM || named->page != room->page || named->bytes > room->bytes) {
        return false;
    }
    call->shared->len = named->bytes;
    frame->payloads[frame->payload_count++] = buffer_ref(call->shared);
    return true;
}

/* Only an answer proves that the server is done with the memory. After a time-out or a lost connection, its disk may still use it. */
void sharing_end(struct client_call *call, bool is_answered)
{
    if (call->shared == NULL) {
        return;
    }
    if (!is_answered && call->write.started) {
        buffer_abandon(call->shared);
    }
    if (call->header.place.use == RPC_PLACE_ROOM) {
        atomic_fetch_sub(room_bytes_of(call->client), call->header.place.bytes);
    }
    buffer_unref(call->shared);
    call->shared = NULL;
    call->header.place = (struct rpc_place){ .use = RPC_PLACE_NONE };
}
