#include "server/cluster/keys/voter_shares.h"

#include "common/base/digest.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "common/rpc/rpc_schema.h"
#include "server/cluster/cluster.h"
#include "server/cluster/keys/key_keeper.h"

#include <string.h>

#define MAP_ARENA_BYTES (4u << 20)
#define CALL_TIMEOUT_NS UINT64_C(5000000000)
#define LOOK_AGAIN_NS UINT64_C(60000000000)
#define TRY_AGAIN_NS UINT64_C(10000000000) /* a voter that hangs may not keep the admin port waiting all the time */

static enum errc own_query(struct server *server, const struct meta_query *query, struct enc *ret_reply)
{
    struct enc head = ENC_INIT;
    meta_query_encode(&head, query);
    enum errc rc = voter_query_own(server->voter, enc_slice(&head), ret_reply, NULL);
    enc_free(&head);
    return rc;
}

bool voter_shares_are_wanted(struct server *server)
{
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(SHARES_SETTING) };
    struct meta_setting_reply setting;
    struct enc reply = ENC_INIT;
    bool wanted = own_query(server, &query, &reply) == ERRC_OK && meta_setting_reply_decode(enc_slice(&reply), NULL, &setting) == ERRC_OK &&
                  setting.outcome == META_OK && setting.value.len == 1 && setting.value.data[0] == 1;
    enc_free(&reply);
    return wanted;
}

/* ---- a voter's own file ---- */

static void file_encode(const struct sealed_credentials *file, struct enc *out)
{
    char text[TEXT_FILE_BYTES_MAX];
    if (file->seal_count > 0) {
        enc_raw(out, text, sealed_credentials_print(file, text));
        mem_wipe(text, sizeof(text));
    }
}

static enum errc file_decode(const struct server *server, struct slice bytes, struct sealed_credentials *ret, struct error *e)
{
    char *text = mem_strndup(bytes.len > 0 ? (const char *)bytes.data : "", bytes.len);
    enum errc rc = sealed_credentials_parse(text, "what a voter sent", ret, e);
    mem_wipe(text, strlen(text));
    mem_free(text);
    if (rc == ERRC_OK && !cluster_id_equal(ret->cluster, server->dirs.cluster)) {
        mem_wipe(ret, sizeof(*ret));
        rc = error_set(e, ERRC_CORRUPT, "a voter sent keys of another cluster");
    }
    return rc;
}

static void secret_free(struct enc *enc)
{
    mem_wipe(enc->data, enc->len);
    enc_free(enc);
}

static void file_hash(const struct sealed_credentials *file, uint8_t ret_hash[SHA256_BYTES])
{
    struct enc text = ENC_INIT;
    file_encode(file, &text);
    sha256_once(text.len > 0 ? text.data : (const uint8_t *)"", text.len, ret_hash);
    secret_free(&text);
}

/* One that cannot be read holds nothing, and is written anew. */
static void own_read(struct server *server, struct sealed_credentials *ret)
{
    if (sealed_credentials_read(server->env, server->options.data, SHARES_NAME, ret, NULL) != ERRC_OK || ret->is_clear ||
        !cluster_id_equal(ret->cluster, server->dirs.cluster)) {
        mem_wipe(ret, sizeof(*ret));
    }
}

/* Only over the file that the dealer has seen: two that both believe to lead must not drop one another's shares. */
static enum errc own_put(struct server *server, struct slice head, struct error *e)
{
    struct sealed_credentials file;
    uint8_t hash[SHA256_BYTES];
    (void)pthread_mutex_lock(&server->keeper->shares_lock);
    own_read(server, &file);
    file_hash(&file, hash);
    enum errc rc = head.len > SHA256_BYTES && memcmp(hash, head.data, SHA256_BYTES) == 0
                       ? file_decode(server, slice_of(head.data + SHA256_BYTES, head.len - SHA256_BYTES), &file, e)
                       : error_set(e, ERRC_CONFLICT, "another voter has distributed new key shares in the meantime");
    rc = rc == ERRC_OK && file.is_clear ? error_set(e, ERRC_CORRUPT, "the key shares are malformed") : rc;
    rc = rc == ERRC_OK ? sealed_credentials_write(server->env, server->options.data, SHARES_NAME, &file, e) : rc;
    (void)pthread_mutex_unlock(&server->keeper->shares_lock);
    mem_wipe(&file, sizeof(file));
    return rc;
}

static enum errc answer(struct server *server, struct rpc_call *call)
{
    struct sealed_credentials file;
    char text[TEXT_FILE_BYTES_MAX];
    if (call->method == RPC_SHARES_PUT) {
        return own_put(server, call->head, &call->error);
    }
    if (call->method == RPC_SHARES_GET) {
        (void)pthread_mutex_lock(&server->keeper->shares_lock);
        own_read(server, &file);
        (void)pthread_mutex_unlock(&server->keeper->shares_lock);
        file_encode(&file, &call->reply);
        mem_wipe(&file, sizeof(file));
        return ERRC_OK;
    }
    if (!atomic_load(&server->keeper->is_open)) {
        return error_set(&call->error, ERRC_UNAVAILABLE, "this voter is waiting for the master key");
    }
    enc_raw(&call->reply, text, credentials_print(&server->credentials, text));
    mem_wipe(text, sizeof(text));
    return ERRC_OK;
}

/* ---- calls of others ---- */

struct served_call {
    struct task task;
    struct server *server;
    struct rpc_call *call;
};

/* A certificate outlives the removal of its process, and is on the disk that was given away. */
static enum errc caller_check(struct server *server, const struct rpc_peer *peer, struct error *e)
{
    struct meta_cluster_reply map;
    struct enc reply = ENC_INIT;
    struct arena arena;
    arena_init(&arena, MAP_ARENA_BYTES);
    bool mapped = voter_own_map(server, &arena, &reply, &map);
    const struct meta_node *node = mapped ? meta_cluster_node(&map, peer->node) : NULL;
    enum errc rc = ERRC_OK;
    if (node == NULL && mapped) {
        rc = error_set(e, ERRC_UNAVAILABLE,
                       "the voter does not know this process yet. If it joined after a restored backup, "
                       "delete the file 'identity' in its --data and start it with a new --token");
    } else if (node == NULL || voter_level(server->voter) < MASTER_KEY_LEVEL) {
        rc = error_set(e, ERRC_UNAVAILABLE, "this voter has no map yet, or the cluster's level is below %u", MASTER_KEY_LEVEL);
    } else if (node->state == META_NODE_REMOVED_FOR_EVER || node->role != peer->role) {
        rc = error_set(e, ERRC_DENIED, "this process was removed from the cluster: join with an empty --data");
        LOG_WARN(log_event("credentials_refused"), log_text("peer", peer->address), log_slice("name", node->name));
    }
    arena_done(&arena);
    enc_free(&reply);
    return rc;
}

static void on_served(struct task *task)
{
    struct served_call *served = container_of(task, struct served_call, task);
    struct rpc_call *call = served->call;
    enum errc rc = caller_check(served->server, call->peer, &call->error);
    rc = rc == ERRC_OK ? answer(served->server, call) : rc;
    if (rc == ERRC_OK && call->method == RPC_CREDENTIALS_GET) {
        LOG_INFO(log_event("credentials_given"), log_text("peer", call->peer->address),
                 log_text("role", cluster_role_name(call->peer->role)));
    }
    mem_free(served);
    rpc_call_finish(call, rc);
}

void voter_shares_call(struct server *server, struct rpc_call *call)
{
    if (call->peer == NULL) {
        rpc_call_finish(call, error_set(&call->error, ERRC_DENIED, "only callers with a certificate can request keys"));
        return;
    }
    struct served_call *served = mem_zalloc(sizeof(*served));
    *served = (struct served_call){ .task.run = on_served, .server = server, .call = call };
    executor_post(server->query_pool, &served->task);
}

/* ---- calls to others ---- */

/* channel NULL: this voter. ret_file: what the reply holds; NULL: none is expected. */
static enum errc ask(struct server *server, struct rpc_channel *channel, uint16_t method, struct slice head,
                     struct sealed_credentials *ret_file, struct error *e)
{
    struct rpc_call call = { .method = method, .head = head, .deadline_ns = env_now_ns(server->env) + CALL_TIMEOUT_NS };
    enum errc rc = channel != NULL ? wait_call(channel, server->completions, &call) : answer(server, &call);
    if (rc != ERRC_OK) {
        (void)error_set(e, rc, "%s", call.error.code != ERRC_OK ? call.error.text : errc_text(rc));
    } else if (ret_file != NULL && call.reply.len > 0) {
        rc = file_decode(server, enc_slice(&call.reply), ret_file, e);
    }
    mem_wipe(call.reply.data, call.reply.len);
    rpc_call_release(&call);
    return rc;
}

static bool is_connected(struct server *server, struct node_id node)
{
    char version[IDENTITY_TEXT_BYTES];
    unsigned level = 0;
    return voter_links_program(server, node, version, &level) && level >= MASTER_KEY_LEVEL;
}

/* Those that are connected first: one that is gone may take its time to say so. */
enum errc voter_credentials_ask(struct server *server, bool connected_only, struct credentials *ret, struct error *e)
{
    struct metadata_voter voters[CLUSTER_VOTERS_MAX];
    struct sealed_credentials file = { .is_clear = false };
    unsigned count = voter_links_list(server, voters);
    struct error why = ERROR_INIT;
    for (unsigned i = 0; i < (connected_only ? count : 2 * count) && !file.is_clear && why.code != ERRC_DENIED; i++) {
        if (is_connected(server, voters[i % count].node) == (i < count)) {
            struct error answer = ERROR_INIT;
            (void)ask(server, voters[i % count].channel, RPC_CREDENTIALS_GET, SLICE_EMPTY, &file, &answer);
            if (why.code == ERRC_OK || answer.code == ERRC_DENIED) { /* connected voters come first, and have more to say */
                why = answer;
            }
        }
    }
    bool told = file.is_clear;
    *ret = file.clear;
    mem_wipe(&file, sizeof(file));
    return told ? ERRC_OK
                : error_set(e, why.code == ERRC_DENIED ? ERRC_DENIED : ERRC_UNAVAILABLE, "%s",
                            why.code != ERRC_OK ? why.text : "no voter answers");
}

enum errc voter_shares_open(struct server *server, struct credentials *ret, struct error *e)
{
    struct metadata_voter voters[CLUSTER_VOTERS_MAX];
    struct key_holders *holders = key_holders_create(server->env, server->dirs.cluster);
    unsigned count = voter_links_list(server, voters);
    bool opens = false;
    for (unsigned i = 0; i <= 2 * count && !opens; i++) {
        const struct metadata_voter *other = i > 0 ? &voters[(i - 1) % count] : NULL;
        if (other == NULL || is_connected(server, other->node) == (i <= count)) {
            (void)ask(server, other != NULL ? other->channel : NULL, RPC_SHARES_GET, SLICE_EMPTY, &holders->of[holders->count++].file, NULL);
            opens = key_holders_open(holders, ret);
        }
    }
    const struct seal *seal = key_holders_seal(holders, MASTER_KEY_SHARES, &count);
    enum errc rc = opens          ? ERRC_OK
                   : seal != NULL ? error_set(e, ERRC_UNAVAILABLE, "only %u of %u needed key shares", count, seal->threshold)
                                  : error_set(e, ERRC_UNAVAILABLE, "none of the voters' key shares");
    key_holders_destroy(holders);
    return rc;
}

/* ---- dealing ---- */

/* The members that vote, and those of them that can be called. */
struct dealing {
    struct server *server;
    unsigned voters, count;
    struct rpc_channel *channels[VOTER_MEMBERS_MAX]; /* NULL: this one */
    bool has_self;
    uint64_t sum;                                    /* another one where any of this is another */
    bool is_overtaken;
};

static void dealing_init(struct dealing *dealing, struct server *server)
{
    struct voter_status *status = mem_zalloc(sizeof(*status));
    voter_status(server->voter, status);
    *dealing = (struct dealing){ .server = server, .sum = status->term };
    for (unsigned i = 0; i < status->member_count; i++) {
        const struct voter_member_status *member = &status->members[i];
        struct node_id node;
        if (!member->votes) {
            continue;
        }
        bool is_other = !member->self && id_from_hex(member->node, strlen(member->node), node.bytes) && is_connected(server, node);
        struct rpc_channel *channel = is_other ? cluster_voter_channel(server, member->node) : NULL;
        dealing->voters++;
        dealing->has_self = dealing->has_self || member->self;
        dealing->sum += member->id * (member->self || channel != NULL ? 3 : 1);
        if (member->self || channel != NULL) {
            dealing->channels[dealing->count++] = channel;
        }
    }
    mem_free(status);
}

bool voter_shares_is_holder(struct server *server)
{
    struct dealing dealing;
    dealing_init(&dealing, server);
    return dealing.has_self;
}

static enum errc holder_write(struct key_holders *holders, unsigned index, const struct sealed_credentials *file, struct error *e)
{
    struct dealing *dealing = holders->data;
    struct enc head = ENC_INIT;
    uint8_t hash[SHA256_BYTES];
    if (dealing->is_overtaken || !voter_leads(dealing->server->voter)) {
        return error_set(e, ERRC_UNAVAILABLE, "another voter is now the leader");
    }
    file_hash(&holders->of[index].file, hash);
    enc_raw(&head, hash, sizeof(hash));
    file_encode(file, &head);
    enum errc rc = ask(dealing->server, dealing->channels[index], RPC_SHARES_PUT, enc_slice(&head), NULL, e);
    dealing->is_overtaken = rc == ERRC_CONFLICT;
    secret_free(&head);
    return rc;
}

static enum errc dealing_run(struct dealing *dealing, bool rotates, struct error *e)
{
    struct server *server = dealing->server;
    struct key_keeper *keeper = server->keeper;
    struct key_holders *holders = key_holders_create(server->env, server->dirs.cluster);
    holders->write = holder_write;
    holders->data = dealing;
    for (unsigned i = 0; i < dealing->count; i++) {
        if (ask(server, dealing->channels[i], RPC_SHARES_GET, SLICE_EMPTY, &holders->of[holders->count].file, NULL) == ERRC_OK) {
            dealing->channels[holders->count++] = dealing->channels[i];
        }
    }
    unsigned majority = dealing->voters / 2 + 1;
    const struct key_plan plan = { .threshold = holders->count >= majority ? majority : 0, .is_whole = holders->count == dealing->voters,
                                   .rotates = rotates };
    enum errc rc = rotates && !plan.is_whole ? error_set(e, ERRC_CONFLICT, "%u of %u voters answer: bring the others back, or remove them",
                                                         holders->count, dealing->voters)
                                             : key_keeper_settle(keeper, holders, &plan, e);
    if (plan.is_whole || !rotates) {
        key_keeper_log(&keeper->standing, e);
    }
    keeper->settled_for = dealing->sum;
    keeper->settle_ns = env_now_ns(server->env) + (rc == ERRC_OK && holders->count == dealing->count ? LOOK_AGAIN_NS : TRY_AGAIN_NS);
    key_holders_destroy(holders);
    return rc;
}

void voter_shares_follow(struct server *server)
{
    struct dealing dealing;
    struct error e = ERROR_INIT;
    dealing_init(&dealing, server);
    if (dealing.sum != server->keeper->settled_for || env_now_ns(server->env) >= server->keeper->settle_ns) {
        (void)dealing_run(&dealing, false, &e); /* logged, and tried again */
    }
}

enum errc voter_shares_deal(struct server *server, struct error *e)
{
    struct dealing dealing;
    dealing_init(&dealing, server);
    return dealing_run(&dealing, true, e);
}
