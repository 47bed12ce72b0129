#include "common/rpc/rpc_echo.h"

#include "common/rpc/rpc_schema.h"

#include <string.h>

void rpc_echo_start(struct rpc_channel *channel, struct rpc_call *call, size_t bytes)
{
    struct buffer *payload = buffer_new(bytes);
    memset(payload->data, 0, bytes);
    payload->len = bytes;
    call->method = RPC_NODE_ECHO;
    call->payloads[call->payload_count++] = payload;
    call->progress.stall_ms = RPC_ECHO_STALL_MS;
    rpc_call_start(channel, call);
}

void rpc_echo_release(struct rpc_call *call)
{
    buffer_unref(call->payloads[0]);
    rpc_call_release(call);
}

void rpc_echo_serve(struct rpc_call *call)
{
    for (unsigned i = 0; i < call->payload_count; i++) {
        call->reply_payloads[call->reply_payload_count++] = buffer_ref(call->payloads[i]);
    }
    rpc_call_finish(call, ERRC_OK);
}
