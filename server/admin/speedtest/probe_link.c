/*
 * Measures the link to a storage node with echoes, so both directions carry the same load at once.
 *
 * The window grows while replies are prompt and shrinks when they are not. A slow link is thus filled without a long queue in front of
 * the shards of clients.
 */
#include "common/base/mem.h"
#include "common/rpc/rpc_echo.h"
#include "features/service/json_set.h"
#include "features/service/wait.h"
#include "server/admin/speedtest/speedtest_probe.h"
#include "server/cluster/cluster.h"

#include <netdb.h>
#include <stdio.h>
#include <sys/param.h>
#include <unistd.h>

#define ECHO_BYTES  (256U << 10)
#define WINDOW_MIN  2
#define WINDOW_MAX  128
#define QUEUEING_NS UINT64_C(100000000) /* a prompt reply takes at most this much longer than the round trip */
#define PING_BYTES  64
#define PING_COUNT  5

struct echo {
    struct rpc_call call;
    struct waiter waiter;
    uint64_t sent_ns;
};

struct link_test {
    const struct speedtest_probe *probe;
    struct rpc_channel *channel;
    struct echo echoes[WINDOW_MAX]; /* a ring */
    uint64_t sent_count, answered_count;
    struct error error; /* of the first echo that failed */
};

/* The system reaches an address of its own from that same address, or from another one of the loopback network. */
static bool is_own_address(const struct addrinfo *target)
{
    struct sockaddr_storage source;
    socklen_t len = sizeof(source);
    char from[NI_MAXHOST], to[NI_MAXHOST];
    const int fd = socket(target->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0); /* nothing is sent */
    if (fd < 0) {
        return false;
    }
    const bool is_known = connect(fd, target->ai_addr, target->ai_addrlen) == 0 && getsockname(fd, (struct sockaddr *)&source, &len) == 0 &&
                          getnameinfo((struct sockaddr *)&source, len, from, sizeof(from), NULL, 0, NI_NUMERICHOST) == 0 &&
                          getnameinfo(target->ai_addr, target->ai_addrlen, to, sizeof(to), NULL, 0, NI_NUMERICHOST) == 0;
    (void)close(fd);
    return is_known && (strcmp(from, to) == 0 || slice_starts(slice_str(to), slice_str("127.")));
}

static bool is_on_this_machine(const char *text)
{
    struct server_address address;
    struct addrinfo *found = NULL;
    if (server_address_parse_named(text, &address, NULL) != ERRC_OK ||
        getaddrinfo(address.host, "9", &(struct addrinfo){ .ai_socktype = SOCK_DGRAM }, &found) != 0) {
        return false;
    }
    const bool is_own = is_own_address(found);
    freeaddrinfo(found);
    return is_own;
}

static void on_echo(struct rpc_call *call)
{
    waiter_wake(call->data, call->status);
}

static void echo_send(struct link_test *test, size_t bytes)
{
    struct server *server = test->probe->server;
    struct echo *echo = &test->echoes[test->sent_count++ % WINDOW_MAX];
    echo->call = (struct rpc_call){ .reply_to = server->completions, .done = on_echo, .data = &echo->waiter };
    echo->sent_ns = env_now_ns(server->env);
    waiter_init(&echo->waiter);
    rpc_echo_start(test->channel, &echo->call, bytes);
}

/* Waits for the oldest echo, and returns how long it took. */
static uint64_t echo_await(struct link_test *test)
{
    struct echo *echo = &test->echoes[test->answered_count++ % WINDOW_MAX];
    const enum errc rc = waiter_wait(&echo->waiter);
    if (rc != ERRC_OK && test->error.code == ERRC_OK) {
        (void)error_set(&test->error, rc, "%s", echo->call.error.code != ERRC_OK ? echo->call.error.text : errc_text(rc));
    }
    rpc_echo_release(&echo->call);
    return env_now_ns(test->probe->server->env) - echo->sent_ns;
}

static bool continues(const struct link_test *test)
{
    return test->error.code == ERRC_OK && !atomic_load(test->probe->is_canceled);
}

static uint64_t round_trip_measure(struct link_test *test)
{
    uint64_t best_ns = UINT64_MAX;
    do {
        echo_send(test, PING_BYTES);
        const uint64_t took_ns = echo_await(test);
        best_ns = MIN(best_ns, took_ns);
    } while (test->sent_count < PING_COUNT && continues(test));
    return best_ns;
}

static uint64_t rate_measure(struct link_test *test, uint64_t round_trip_ns)
{
    struct env *env = test->probe->server->env;
    const uint64_t start_ns = env_now_ns(env), end_ns = start_ns + survey_number(test->probe->order, "duration_ms") * 1000000;
    unsigned window = WINDOW_MIN;
    for (uint64_t bytes = 0;; bytes += ECHO_BYTES) {
        while (test->sent_count - test->answered_count < window && continues(test) && env_now_ns(env) < end_ns) {
            echo_send(test, ECHO_BYTES);
        }
        if (test->sent_count == test->answered_count) {
            return speedtest_rate(bytes, env_now_ns(env) - start_ns);
        }
        const bool is_prompt = echo_await(test) < round_trip_ns + QUEUEING_NS;
        window = is_prompt ? MIN(window + 1, WINDOW_MAX) : MAX(window - 1, WINDOW_MIN);
    }
}

json_t *probe_link(const struct speedtest_probe *probe)
{
    const char *id = survey_text(probe->order, "node"), *address = survey_text(probe->order, "address");
    struct node_id node;
    if (id == NULL || address == NULL || !id_from_hex(id, strlen(id), node.bytes)) {
        return json_pack("{s:s}", "error", "the order names no storage node");
    }
    if (is_on_this_machine(address)) {
        return json_pack("{s:b}", "is_local", true);
    }
    struct link_test *test = mem_zalloc(sizeof(*test));
    test->probe = probe;
    test->channel = cluster_node_reach(probe->server, node, slice_str(address));
    const uint64_t round_trip_ns = round_trip_measure(test), rate = rate_measure(test, round_trip_ns);
    json_t *result = test->error.code != ERRC_OK ? json_pack("{s:o}", "error", json_safe_text(slice_str(test->error.text)))
                                                 : json_pack("{s:I,s:I}", "bytes_per_second", (json_int_t)rate, "round_trip_us",
                                                             (json_int_t)(round_trip_ns / 1000));
    mem_free(test);
    return result;
}
