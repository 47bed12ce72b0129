#include "common/rpc/rpc_own_links.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_client_parts.h"
#include "common/rpc/rpc_urgency.h"

#include <string.h>

#define OWN_BULK_CONNECTIONS 2 /* several loops transfer at once, and together they have enough for a long distance */
#define SECOND_NS            UINT64_C(1000000000)

/* One loop's dealings with one server. */
struct own_peer {
    struct rpc_client *client; /* NULL until the loop is busy with that server */
    unsigned move_count;       /* of the family, when the client got its address */
    unsigned call_count;       /* since counted_ns */
    uint64_t counted_ns;
    uint64_t took_over_ns;     /* when its long call last followed another loop's; 0: never */
    uint64_t crowded_until_ns; /* other loops make long calls to it too */
};

struct own_links {
    struct loop *loop;
    struct own_peer *peers; /* by the families' numbers */
    unsigned peer_count;
    unsigned closing_count;
    void (*ended)(void *data);
    void *ended_data;
};

static _Thread_local struct own_links *own_links;
static atomic_uint family_count;

/* ---- families ---- */

struct client_family *family_create(const struct rpc_client_config *config)
{
    struct client_family *family = mem_zalloc(sizeof(*family));
    family->number = atomic_fetch_add(&family_count, 1);
    family->config = *config;
    family->config.allows_own_links = false;
    family->config.on_hello = NULL; /* the first member keeps reporting what the server is */
    family->address = mem_strdup(config->address);
    spin_lock_init(&family->lock);
    return family;
}

void family_destroy(struct client_family *family)
{
    mem_free(family->address);
    mem_free(family);
}

void family_move(struct client_family *family, const char *address)
{
    char *copy = mem_strdup(address);
    spin_lock_take(&family->lock);
    char *old = family->address;
    family->address = copy;
    atomic_fetch_add(&family->move_count, 1);
    spin_lock_give(&family->lock);
    mem_free(old);
}

/* ---- one loop's members ---- */

static struct own_peer *peer_of(const struct client_family *family)
{
    struct own_links *links = own_links;
    if (family->number >= links->peer_count) {
        const unsigned count = 2 * family->number + 1;
        links->peers = mem_realloc(links->peers, count * sizeof(*links->peers));
        memset(links->peers + links->peer_count, 0, (count - links->peer_count) * sizeof(*links->peers));
        links->peer_count = count;
    }
    return &links->peers[family->number];
}

/* Gives. */
static char *address_take(struct own_peer *peer, struct client_family *family)
{
    spin_lock_take(&family->lock);
    char *address = mem_strdup(family->address);
    peer->move_count = atomic_load(&family->move_count);
    spin_lock_give(&family->lock);
    return address;
}

static void member_create(struct own_peer *peer, struct client_family *family)
{
    struct rpc_client_config config = family->config;
    char *address = address_take(peer, family);
    config.address = address;
    config.loop = own_links->loop;
    config.bulk_connections = OWN_BULK_CONNECTIONS;
    peer->client = rpc_client_create(&config);
    peer->client->family = family;
    mem_free(address);
}

static bool call_makes_busy(struct own_peer *peer, uint64_t now_ns)
{
    if (now_ns - peer->counted_ns > SECOND_NS) {
        peer->counted_ns = now_ns;
        peer->call_count = 0;
    }
    return ++peer->call_count >= RPC_OWN_LINK_CALLS;
}

static bool member_is_ready(struct own_peer *peer, struct client_family *family, uint64_t now_ns)
{
    const bool is_busy = call_makes_busy(peer, now_ns);
    if (peer->client == NULL && is_busy) {
        member_create(peer, family);
    }
    return peer->client != NULL && client_is_connected(peer->client, is_busy);
}

/* A lone transfer is faster with a second thread for the encryption. When several loops transfer, that thread would limit them all.
 * Taking over once only shows that another transfer came before, and over a distance, cold connections would slow this one. */
static bool long_calls_crowd(struct own_peer *peer, struct client_family *family, uint64_t now_ns)
{
    const void *previous = atomic_exchange(&family->long_caller, own_links);
    if (previous != own_links && previous != NULL) {
        if (peer->took_over_ns != 0 && now_ns - peer->took_over_ns < SECOND_NS) {
            peer->crowded_until_ns = now_ns + SECOND_NS;
        }
        peer->took_over_ns = now_ns;
    }
    return now_ns < peer->crowded_until_ns;
}

static bool is_long(const struct rpc_call *call)
{
    const struct rpc_method_info *info = rpc_method_find(call->method);
    return info != NULL && info->lane == RPC_LANE_BULK && !rpc_urgency_is_short(call);
}

struct rpc_client *family_choose(struct rpc_client *client, const struct rpc_call *call)
{
    /* An echo tests the client's own connections. */
    if (!client->config.allows_own_links || own_links == NULL || call->method == RPC_NODE_ECHO) {
        return client;
    }
    struct client_family *family = client->family;
    struct own_peer *peer = peer_of(family);
    if (peer->client != NULL && peer->move_count != atomic_load(&family->move_count)) {
        client_move_now(peer->client, address_take(peer, family));
    }
    const uint64_t now_ns = env_now_ns(client->config.env);
    const bool is_wanted = !is_long(call) || long_calls_crowd(peer, family, now_ns);
    const bool is_ready = is_wanted && member_is_ready(peer, family, now_ns);
    const bool uses_own = call->order != 0 ? call->keeps_to_own_link && peer->client != NULL : is_ready;
    return uses_own ? peer->client : client;
}

bool rpc_own_link_is_chosen(struct rpc_channel *channel)
{
    const struct rpc_client *client = client_of_channel(channel);
    if (client == NULL || !client->config.allows_own_links || own_links == NULL) {
        return false;
    }
    const struct own_peer *peer = peer_of(client->family);
    return peer->client != NULL && env_now_ns(client->config.env) < peer->crowded_until_ns && client_is_connected(peer->client, false);
}

/* ---- life ---- */

void rpc_own_links_begin(struct loop *loop)
{
    ASSERT(loop_is_current(loop) && own_links == NULL);
    own_links = mem_zalloc(sizeof(*own_links));
    own_links->loop = loop;
}

static void on_member_closed(void *data)
{
    struct own_links *links = data;
    if (--links->closing_count == 0) {
        links->ended(links->ended_data);
        mem_free(links->peers);
        mem_free(links);
    }
}

void rpc_own_links_end(void (*ended)(void *data), void *data)
{
    struct own_links *links = own_links;
    if (links == NULL) {
        ended(data);
        return;
    }
    own_links = NULL;
    links->ended = ended;
    links->ended_data = data;
    links->closing_count = 1;
    for (unsigned i = 0; i < links->peer_count; i++) {
        if (links->peers[i].client != NULL) {
            links->closing_count++;
            rpc_client_destroy(links->peers[i].client, on_member_closed, links);
        }
    }
    on_member_closed(links);
}
