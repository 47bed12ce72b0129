/*
 * Goal: small calls and short transfers are answered although no bulk connection moves, and the metadata's packets have priority.
 *
 * Method: the service holds long calls until the server has stopped reading from each bulk connection. A call that is queued there
 * could never be answered, so nothing depends on speed.
 */
#include "common/base/extent.h"
#include "common/io/local_socket.h"
#include "common/messages/node_messages.h"
#include "common/rpc/rpc_urgency.h"
#include "tests/lib/waiting.h"
#include "tests/lib/wire_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define BULK_CONNECTIONS 2
#define FDS_MAX          256

static struct wire_world world;
static struct tls_context *tls;
static struct rpc_client *client;

static int setup(void **state)
{
    (void)state;
    wire_world_open(&world, ROLE_METADATA, &(struct rpc_server_limits){ .connection_requests = 1 });
    tls = wire_context(&world.ca, ROLE_METADATA, 7, -10, 3600);
    struct rpc_client_config config = wire_client_config(&world, tls, 7);
    config.bulk_connections = BULK_CONNECTIONS;
    client = rpc_client_create(&config);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    wire_client_destroy(client);
    wire_world_release(&world);
    wire_world_close(&world);
    tls_context_destroy(tls);
    return 0;
}

static uint64_t connections(void)
{
    struct rpc_client_status status;
    rpc_client_status(client, &status);
    return status.connections;
}

static struct enc read_head(uint32_t cell_count)
{
    struct enc head = ENC_INIT;
    node_shard_read_encode(&head, &(struct node_shard_read){ .disk.bytes = { WIRE_ECHO }, .cell_count = cell_count });
    return head;
}

static struct buffer *zeros(size_t len)
{
    struct buffer *buffer = buffer_new(len);
    memset(buffer->data, 0, len);
    buffer->len = len;
    return buffer;
}

static void assert_answered(struct wire_call *call, uint16_t method, const char *head)
{
    wire_call_start(call, &world, client, method, head, 30000);
    if (wire_call_wait(call) != ERRC_OK) {
        fail_msg("%s", call->call.error.text);
    }
    rpc_call_release(&call->call);
}

static void small_things_pass_blocked_shards(void **state)
{
    (void)state;
    static struct wire_call blockers[3];
    assert_answered(&(struct wire_call){ 0 }, RPC_NODE_SHARD_STAT, "e");
    for (unsigned i = 0; i < 3; i++) { /* the second waits behind the first, and opens the connection for the third */
        wire_call_start(&blockers[i], &world, client, RPC_NODE_SHARD_WRITE, i == 1 ? "e" : "hold", 0);
        WAIT_UNTIL(connections() == (i == 0 ? 2 : 1 + BULK_CONNECTIONS));
    }
    WAIT_UNTIL(atomic_load(&world.calls) == 1 + BULK_CONNECTIONS);

    assert_answered(&(struct wire_call){ 0 }, RPC_RAFT_MESSAGE, "e");
    assert_answered(&(struct wire_call){ 0 }, RPC_NODE_SHARD_COMMIT, "e");
    struct buffer *cell = zeros(CELL_BYTES_MAX);
    assert_answered(&(struct wire_call){ .call = { .payloads = { cell }, .payload_count = 1 } }, RPC_NODE_SHARD_PUT, "e");
    buffer_unref(cell);
    struct enc head = read_head(1);
    assert_answered(&(struct wire_call){ .call.head = enc_slice(&head) }, RPC_NODE_SHARD_READ, NULL);
    enc_free(&head);
    assert_int_equal(atomic_load(&world.calls), 1 + BULK_CONNECTIONS + 4);
}

static void longer_and_ordered_transfers_are_not_short(void **state)
{
    (void)state;
    struct enc one = read_head(1), two = read_head(2);
    struct buffer *large = zeros(CELL_BYTES_MAX + 1);
    assert_true(rpc_urgency_is_short(&(struct rpc_call){ .method = RPC_NODE_SHARD_READ, .head = enc_slice(&one) }));
    assert_false(rpc_urgency_is_short(&(struct rpc_call){ .method = RPC_NODE_SHARD_READ, .head = enc_slice(&one), .order = 1 }));
    assert_false(rpc_urgency_is_short(&(struct rpc_call){ .method = RPC_NODE_SHARD_READ, .head = enc_slice(&two) }));
    assert_false(rpc_urgency_is_short(&(struct rpc_call){ .method = RPC_NODE_SHARD_FETCH, .head = enc_slice(&one) }));
    assert_false(rpc_urgency_is_short(&(struct rpc_call){ .method = RPC_NODE_SHARD_PUT, .payloads = { large }, .payload_count = 1 }));
    buffer_unref(large);
    enc_free(&one);
    enc_free(&two);
}

static unsigned sockets_with_priority(void)
{
    unsigned count = 0;
    for (int fd = 0; fd < FDS_MAX; fd++) {
        int priority = 0;
        socklen_t len = sizeof(priority);
        count += getsockopt(fd, SOL_SOCKET, SO_PRIORITY, &priority, &len) == 0 && priority > 0;
    }
    return count;
}

static void only_both_ends_of_the_metadatas_connection_have_priority(void **state)
{
    (void)state;
    const unsigned inherited_count = sockets_with_priority();
    assert_answered(&(struct wire_call){ 0 }, RPC_NODE_SHARD_STAT, "e");
    assert_answered(&(struct wire_call){ 0 }, RPC_RAFT_SNAPSHOT_READ, "e");
    assert_int_equal(sockets_with_priority(), inherited_count);
    assert_answered(&(struct wire_call){ 0 }, RPC_RAFT_MESSAGE, "e");
    assert_int_equal(sockets_with_priority(), inherited_count + 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(small_things_pass_blocked_shards, setup, teardown),
        cmocka_unit_test(longer_and_ordered_transfers_are_not_short),
        cmocka_unit_test_setup_teardown(only_both_ends_of_the_metadatas_connection_have_priority, setup, teardown),
    };
    (void)setenv(LOCAL_SOCKET_VARIABLE, "off", 1);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
