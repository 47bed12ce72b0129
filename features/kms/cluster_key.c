/*
 *   IDLE -> (until the level is reached) ASKING FOR THE LEVEL -> ASKING FOR THE GENERATION -> IDLE
 *
 * A call waits for a look that begins after it came: "too early" is never older than the call that is told so.
 */
#include "features/kms/cluster_key.h"

#include "common/base/digest.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/messages/metadata_envelope.h"
#include "features/kms/external/key_answer.h"
#include "features/kms/locked_memory.h"
#include "features/service/job_call.h"
#include "features/service/service_context.h"

#define SETTING "cluster-key"
#define GENERATIONS_READY 120 /* later ones are derived at each use */

struct secrets {
    uint8_t root[SHA256_BYTES];
    uint8_t ready[GENERATIONS_READY][WRAPPING_KEY_BYTES]; /* from generation 1 */
};

struct cluster_key {
    struct service_context *process;
    struct secrets *secrets;
    atomic_uint_fast64_t generation;
    struct leased_cache cache;

    pthread_mutex_t lock;     /* of the next two, and of changes of cache.is_reading */
    struct key_call *waiting; /* for the next look; linked by `own` */
    struct waiter *end;

    /* on process->completions */
    struct task task;
    struct key_call *served;  /* by this look */
    bool has_level;
    uint64_t begun_ns;
    struct meta_call call;
};

static void key_derive(const struct secrets *secrets, uint64_t generation, uint8_t ret_key[WRAPPING_KEY_BYTES])
{
    uint8_t number[sizeof(generation)];
    for (size_t i = 0; i < sizeof(number); i++) {
        number[i] = (uint8_t)(generation >> (8 * i));
    }
    hmac_sha256(slice_of(secrets->root, sizeof(secrets->root)), slice_of(number, sizeof(number)), ret_key);
}

static void key_give(const struct cluster_key *keys, uint64_t generation, struct key_call *call)
{
    if (generation <= GENERATIONS_READY) {
        memcpy(call->key, keys->secrets->ready[generation - 1], WRAPPING_KEY_BYTES);
    } else {
        key_derive(keys->secrets, generation, call->key);
    }
    call->status = KEY_OK;
}

static void made_give(struct cluster_key *keys, struct key_call *call)
{
    const uint64_t generation = atomic_load(&keys->generation);
    key_give(keys, generation, call);
    enc_uint(&call->made_blob, generation);
}

/* Of the level as of the generation: 1 where nothing was ever set. */
static uint64_t number_of(const struct meta_setting_reply *reply)
{
    struct dec dec = dec_of(reply->value);
    const uint64_t number = reply->outcome == META_OK ? dec_uint(&dec) : 0;
    return number > 0 ? number : 1;
}

static void look_end(struct cluster_key *keys, const struct kms_fault *fault)
{
    for (struct key_call *call = keys->served, *next; call != NULL; call = next) {
        next = call->own;
        if (fault->trouble == KMS_FINE) {
            made_give(keys, call);
        } else {
            key_refuse(call, fault);
        }
        key_answer_post(call);
    }
    (void)pthread_mutex_lock(&keys->lock);
    const bool again = keys->waiting != NULL;
    struct waiter *end = again ? NULL : keys->end;
    if (!again) {
        leased_cache_read_end(&keys->cache);
    }
    (void)pthread_mutex_unlock(&keys->lock);
    if (again) {
        executor_post(keys->process->completions, &keys->task);
    } else if (end != NULL) {
        waiter_wake(end, ERRC_OK);
    }
}

static void setting_ask(struct cluster_key *keys);

static void on_setting(struct meta_op *op)
{
    struct cluster_key *keys = op->data;
    struct kms_fault fault = { .trouble = KMS_FINE };
    const uint64_t number = op->status == ERRC_OK ? number_of(&op->setting) : 0;
    meta_call_end(&keys->call);
    if (number == 0) {
        (void)kms_fail(&fault, KMS_UNAVAILABLE,
                       "The key for new objects cannot be determined, because the metadata service does not answer.");
    } else if (keys->has_level) {
        atomic_store(&keys->generation, number);
        leased_cache_renew(&keys->cache, keys->begun_ns);
    } else if (number < META_SEAL_LEVEL) {
        (void)kms_fail_early(&fault);
    } else {
        keys->has_level = true;
        setting_ask(keys);
        return;
    }
    look_end(keys, &fault);
}

static void setting_ask(struct cluster_key *keys)
{
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(keys->has_level ? SETTING : META_SETTING_LEVEL) };
    const struct job_caller caller = { keys->process->meta, keys->process->env, keys->process->completions };
    job_call_query(&caller, &keys->call, &query, on_setting, keys);
}

static void look_begin(struct task *task)
{
    struct cluster_key *keys = container_of(task, struct cluster_key, task);
    (void)pthread_mutex_lock(&keys->lock);
    keys->served = keys->waiting;
    keys->waiting = NULL;
    (void)pthread_mutex_unlock(&keys->lock);
    keys->begun_ns = env_now_ns(keys->process->env);
    setting_ask(keys);
}

/* call: NULL, or waits for it. */
static void look_want(struct cluster_key *keys, struct key_call *call)
{
    (void)pthread_mutex_lock(&keys->lock);
    if (call != NULL) {
        call->own = keys->waiting;
        keys->waiting = call;
    }
    const bool begins = leased_cache_read_begin(&keys->cache);
    (void)pthread_mutex_unlock(&keys->lock);
    if (begins) {
        executor_post(keys->process->completions, &keys->task);
    }
}

bool cluster_key_make(struct cluster_key *keys, struct key_call *call)
{
    const enum leased_state lease = leased_cache_state(&keys->cache, env_now_ns(keys->process->env));
    if (lease == LEASED_EXPIRED) {
        look_want(keys, call);
        return false;
    }
    if (lease == LEASED_AGING && !atomic_load(&keys->cache.is_reading)) {
        look_want(keys, NULL);
    }
    made_give(keys, call);
    return true;
}

void cluster_key_open(const struct cluster_key *keys, struct key_call *call)
{
    struct dec dec = dec_of(call->blob);
    const uint64_t generation = dec_uint(&dec);
    if (dec_done(&dec) && generation > 0) {
        key_give(keys, generation, call);
    } else {
        key_refuse(call, &(struct kms_fault){ KMS_DAMAGED, "The object does not refer to a valid generation of the cluster key." });
    }
}

struct cluster_key *cluster_key_create(struct service_context *process)
{
    struct cluster_key *keys = mem_zalloc(sizeof(*keys));
    keys->process = process;
    keys->cache.lease_ms = CLUSTER_KEY_LEASE_MS;
    keys->task.run = look_begin;
    keys->secrets = locked_memory_create(sizeof(*keys->secrets));
    (void)pthread_mutex_init(&keys->lock, NULL);
    credentials_derive(process->credentials, "cluster keys", keys->secrets->root, sizeof(keys->secrets->root));
    for (uint64_t i = 0; i < GENERATIONS_READY; i++) {
        key_derive(keys->secrets, i + 1, keys->secrets->ready[i]);
    }
    return keys;
}

void cluster_key_destroy(struct cluster_key *keys)
{
    struct waiter end;
    waiter_init(&end);
    (void)pthread_mutex_lock(&keys->lock);
    keys->end = &end;
    const bool is_looking = atomic_load(&keys->cache.is_reading);
    (void)pthread_mutex_unlock(&keys->lock);
    if (!is_looking) {
        waiter_wake(&end, ERRC_OK);
    }
    (void)waiter_wait(&end); /* always OK */
    (void)pthread_mutex_destroy(&keys->lock);
    locked_memory_destroy(keys->secrets, sizeof(*keys->secrets));
    mem_free(keys);
}

enum errc cluster_key_generation(struct service_context *process, uint64_t *ret_generation, struct error *e)
{
    META_CALL(call);
    const enum errc rc = meta_call_setting(process, &call, SETTING, e);
    if (rc == ERRC_OK) {
        *ret_generation = number_of(&call.op.setting);
    }
    return rc;
}

enum errc cluster_key_generation_put(struct service_context *process, uint64_t generation, struct error *e)
{
    struct enc value = ENC_INIT;
    enc_uint(&value, generation);
    const enum errc rc = meta_setting_write(process, SETTING, enc_slice(&value), e);
    enc_free(&value);
    return rc;
}
