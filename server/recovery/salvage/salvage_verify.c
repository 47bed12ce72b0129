/* Salvage's evidence: that an object can be read, or that its data is gone. */
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "gateway/keys/key_service.h"
#include "gateway/keys/key_wrap.h"
#include "server/recovery/salvage/salvage_parts.h"
#include "server/server.h"

#define CALL_TIMEOUT_NS UINT64_C(60000000000)

struct shard_check {
    struct rpc_call call;
    struct enc head;
    struct extent_code code; /* of an intact shard */
    struct waiter waiter;
};

static void on_checked(struct rpc_call *call)
{
    waiter_wake(&container_of(call, struct shard_check, call)->waiter, call->status);
}

static void check_start(struct server *server, struct shard_check *check, struct rpc_channel *channel, uint16_t method,
                        struct node_shard_name name)
{
    check->head = (struct enc)ENC_INIT;
    node_shard_name_encode(&check->head, &name);
    check->call = (struct rpc_call){ .method = method,
                                     .head = enc_slice(&check->head),
                                     .reply_to = server->completions,
                                     .done = on_checked,
                                     .deadline_ns = env_now_ns(server->env) + CALL_TIMEOUT_NS };
    waiter_init(&check->waiter);
    rpc_call_start(channel, &check->call);
}

static enum errc check_end(struct shard_check *check)
{
    enum errc rc = waiter_wait(&check->waiter);
    struct node_shard_stat_reply reply;
    if (rc == ERRC_OK && node_shard_stat_reply_decode(enc_slice(&check->call.reply), &reply) == ERRC_OK) {
        check->code = reply.header.code;
    }
    rpc_call_release(&check->call);
    enc_free(&check->head);
    return rc;
}

bool salvage_extent_verify(struct salvage_walk *walk, struct extent *extent)
{
    struct cluster_map_shard shards[CODE_SHARDS_MAX];
    unsigned count = (unsigned)extent->code.k + extent->code.m;
    unsigned whole = 0;
    if (cluster_map_locate(walk->server->map, extent, shards) != ERRC_OK) {
        atomic_fetch_add(&walk->salvage->counts.disks_away, 1);
        return false;
    }
    struct shard_check *checks = mem_zalloc(count * sizeof(*checks));
    for (unsigned i = 0; i < count; i++) {
        extent->missing |= shards[i].channel == NULL ? UINT32_C(1) << i : 0;
        if (shards[i].channel != NULL && (extent->missing >> i & 1) == 0) {
            check_start(walk->server, &checks[i], shards[i].channel, RPC_NODE_SHARD_VERIFY,
                        (struct node_shard_name){ shards[i].disk, extent->id, (uint8_t)i });
        }
    }
    for (unsigned i = 0; i < count; i++) {
        enum errc rc = (extent->missing >> i & 1) == 0 ? check_end(&checks[i]) : ERRC_NOT_FOUND;
        if (rc == ERRC_OK && !salvage_code_equal(&checks[i].code, &extent->code)) {
            rc = ERRC_NOT_FOUND;
        }
        whole += rc == ERRC_OK ? 1 : 0;
        if (rc == ERRC_CORRUPT || rc == ERRC_NOT_FOUND) {
            extent->missing |= UINT32_C(1) << i;
        } else if (rc != ERRC_OK) {
            atomic_fetch_add(&walk->salvage->counts.disks_away, 1); /* so nothing is discarded */
        }
    }
    mem_free(checks);
    return whole >= extent->code.k;
}

bool salvage_code_equal(const struct extent_code *a, const struct extent_code *b)
{
    return a->matrix == b->matrix && a->k == b->k && a->m == b->m && a->cell_bytes == b->cell_bytes;
}

/* How many of its shards the code has beyond k. */
static int code_spare_count(const struct extent_code *code, const struct salvage_shard *shards, const struct shard_check *checks,
                            uint32_t count)
{
    uint32_t indexes = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (shards[i].index < code->k + code->m && salvage_code_equal(code, &checks[i].code)) {
            indexes |= UINT32_C(1) << shards[i].index;
        }
    }
    return code->k > 0 ? __builtin_popcount(indexes) - code->k : -1;
}

bool salvage_code_choose(struct salvage_walk *walk, uint16_t method, struct salvage_shard *shards, uint32_t *count,
                         struct extent_code *ret_code)
{
    const uint32_t asked = *count;
    struct shard_check *checks = mem_zalloc((asked + 1) * sizeof(*checks));
    for (uint32_t i = 0; i < asked; i++) {
        const struct salvage_disk *disk = &walk->disks[shards[i].disk];
        check_start(walk->server, &checks[i], disk->channel, method,
                    (struct node_shard_name){ disk->id, shards[i].extent, shards[i].index });
    }
    for (uint32_t i = 0; i < asked; i++) {
        const enum errc rc = check_end(&checks[i]);
        if (rc != ERRC_OK && rc != ERRC_CORRUPT && rc != ERRC_NOT_FOUND) {
            atomic_fetch_add(&walk->salvage->counts.disks_away, 1);
        }
    }
    int most_spare = -1;
    for (uint32_t i = 0; i < asked; i++) {
        const int spare = code_spare_count(&checks[i].code, shards, checks, asked);
        if (spare > most_spare) {
            most_spare = spare;
            *ret_code = checks[i].code;
        }
    }
    *count = 0;
    for (uint32_t i = 0; i < asked && most_spare >= 0; i++) {
        if (salvage_code_equal(&checks[i].code, ret_code)) {
            shards[(*count)++] = shards[i];
        }
    }
    mem_free(checks);
    return most_spare >= 0;
}

/* On any disk, since repair may have moved it after the backup. */
static bool shard_may_exist(struct salvage_walk *walk, struct extent_id extent, uint8_t index)
{
    struct shard_check *checks = mem_zalloc((walk->disk_count + 1) * sizeof(*checks));
    bool may_exist = false;
    for (unsigned i = 0; i < walk->disk_count; i++) {
        check_start(walk->server, &checks[i], walk->disks[i].channel, RPC_NODE_SHARD_STAT,
                    (struct node_shard_name){ walk->disks[i].id, extent, index });
    }
    for (unsigned i = 0; i < walk->disk_count; i++) {
        may_exist |= check_end(&checks[i]) != ERRC_NOT_FOUND;
    }
    mem_free(checks);
    return may_exist;
}

bool salvage_extent_is_freed(struct salvage_walk *walk, const struct extent *extent)
{
    uint64_t possible = atomic_load(&walk->salvage->counts.disks_away); /* each of those may have one shard */
    for (unsigned i = 0; i < (unsigned)extent->code.k + extent->code.m && possible < extent->code.k; i++) {
        possible += shard_may_exist(walk, extent->id, (uint8_t)i) ? 1 : 0;
    }
    return possible < extent->code.k;
}

struct key_check {
    struct key_call call;
    struct waiter waiter;
};

static void on_key(struct key_call *call)
{
    waiter_wake(&container_of(call, struct key_check, call)->waiter, ERRC_OK);
}

bool salvage_key_verify(struct salvage_walk *walk, const struct meta_body *body, struct error *e)
{
    struct key_wrap wrap;
    if (!key_wrap_find(body->user_metadata, &wrap)) {
        (void)error_set(e, ERRC_CORRUPT, "its wrapped data key is malformed");
        return false;
    }
    if (wrap.mode != SSE_KMS && wrap.mode != SSE_DSSE) {
        return true;
    }
    struct key_check check = { .call = { .step = KEY_KMS_OPEN,
                                         .key_id = wrap.arn,
                                         .context = wrap.context,
                                         .blob = wrap.blob,
                                         .is_shared = wrap.bucket_key,
                                         .executor = walk->server->completions,
                                         .done = on_key } };
    waiter_init(&check.waiter);
    if (key_service_ask(walk->server->store.keys, &check.call)) {
        on_key(&check.call);
    }
    (void)waiter_wait(&check.waiter); /* always OK */
    mem_wipe(check.call.key, sizeof(check.call.key));
    enc_free(&check.call.made_arn);
    enc_free(&check.call.made_blob);
    if (check.call.status != KEY_OK) {
        (void)error_set(e, ERRC_DENIED, "its KMS key does not decrypt it: %s", check.call.message);
    }
    return check.call.status == KEY_OK;
}
