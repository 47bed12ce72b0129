#include "migration/source/source.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/messages/metadata_targets.h"
#include "gateway/s3/metric_text.h"
#include "migration/source/source_answer.h"
#include "remote/bandwidth.h"
#include "replication/bucket/remote_config.h"
#include "service/service_context.h"

#include <semaphore.h>

#define TURN_CHECK_S      1
#define SETTINGS_LEASE_NS UINT64_C(1000000000)
#define CONNECT_MS        5000
#define IDLE_MAX          (2 * REMOTE_PARALLEL_MAX) /* connections to one remote */

/* One edition of a remote's settings. It leaves the pool's list when they change, and is freed with its last source. */
struct source_remote {
    struct list node;
    char *name;
    struct enc box;
    struct remote_config config;
    uint64_t confirmed_ns;
    struct list idle;
    unsigned idle_count, open_count;
    sem_t turns; /* for throttled calls */
    _Atomic uint64_t paid_until_ns;
};

struct source_pool {
    struct service_context *process;
    pthread_mutex_t lock; /* of the remotes, their lists and their counts */
    struct list remotes;
    atomic_bool stops;
    _Atomic uint64_t requests, failures, bytes;
};

struct source {
    struct list node;
    struct source_pool *pool;
    struct source_remote *remote;
    struct s3_link_config config;
    struct s3_link *link;
    unsigned sharing_count; /* processes that share the bandwidth; 0: it is not limited */
    bool has_turn;
    struct slice held;      /* received, and held back by the bandwidth */
    uint64_t left_bytes;    /* of the download, not yet received */
};

/* ---- remotes; the pool is locked ---- */

static void source_free(struct source *source)
{
    s3_link_destroy(source->link);
    mem_free(source);
}

static void remote_retire(struct source_remote *remote)
{
    list_remove(&remote->node);
    for (struct list *node; (node = list_pop(&remote->idle)) != NULL;) {
        source_free(container_of(node, struct source, node));
    }
    if (remote->open_count == 0) {
        remote_config_end(&remote->config);
        (void)sem_destroy(&remote->turns);
        enc_free(&remote->box);
        mem_free(remote->name);
        mem_free(remote);
    }
}

static struct source_remote *remote_find(struct source_pool *pool, struct slice name)
{
    list_for_each(node, &pool->remotes)
    {
        struct source_remote *remote = container_of(node, struct source_remote, node);
        if (slice_equal_str(name, remote->name)) {
            return remote;
        }
    }
    return NULL;
}

static struct source_remote *remote_add(struct source_pool *pool, const struct target *target, struct error *e)
{
    uint8_t key[SEALED_BOX_KEY_BYTES];
    struct source_remote *remote = mem_zalloc(sizeof(*remote));
    remote->name = mem_strndup((const char *)target->name.data, target->name.len);
    enc_raw(&remote->box, target->box.data, target->box.len);
    list_init(&remote->idle);
    list_append(&pool->remotes, &remote->node);
    server_targets_key(pool->process, key);
    const enum errc rc = remote_config_unseal(key, target->name, target->box, &remote->config, NULL);
    mem_wipe(key, sizeof(key));
    (void)sem_init(&remote->turns, 0, rc == ERRC_OK ? remote->config.parallel : 0);
    if (rc != ERRC_OK) {
        (void)error_set(e, ERRC_INVALID, "the settings of the remote '%s' cannot be read: add it again", remote->name);
        remote_retire(remote);
        return NULL;
    }
    return remote;
}

static struct source_remote *remote_confirm(struct source_pool *pool, const struct target_list *list, struct slice name, struct error *e)
{
    const struct target *target = target_list_find(list, name);
    struct source_remote *remote = remote_find(pool, name);
    if (remote != NULL && target != NULL && slice_equal(enc_slice(&remote->box), target->box)) {
        return remote;
    }
    if (remote != NULL) {
        remote_retire(remote);
    }
    if (target == NULL) {
        (void)error_set(e, ERRC_INVALID, "there is no remote named '%.*s': see 'cairn remote list'", (int)name.len,
                        (const char *)name.data);
        return NULL;
    }
    return remote_add(pool, target, e);
}

/* `asked_ns` is when the query for `list` began. A slow answer must not replace the settings from a later query. */
static struct source_remote *remote_refresh(struct source_pool *pool, const struct target_list *list, struct slice name, uint64_t asked_ns,
                                            struct error *e)
{
    struct source_remote *remote = remote_find(pool, name);
    if (remote != NULL && remote->confirmed_ns > asked_ns) {
        return remote;
    }
    remote = remote_confirm(pool, list, name, e);
    if (remote != NULL) {
        remote->confirmed_ns = asked_ns;
    }
    return remote;
}

static struct source *source_create(struct source_pool *pool, struct source_remote *remote)
{
    struct source *source = mem_alloc(sizeof(*source));
    *source = (struct source){ .pool = pool, .remote = remote, .config = remote->config.link };
    source->config.stops = &pool->stops;
    source->config.connect_ms = CONNECT_MS;
    source->config.route.filter.forbidden = pool->process->forbid_targets;
    source->link = s3_link_create(&source->config);
    return source;
}

static struct source *source_take(struct source_pool *pool, struct source_remote *remote, const atomic_bool *stops)
{
    struct list *node = list_pop(&remote->idle);
    struct source *source = node != NULL ? container_of(node, struct source, node) : source_create(pool, remote);
    remote->idle_count -= node != NULL;
    remote->open_count++;
    source->config.cancels = stops != NULL ? stops : &pool->stops;
    source->sharing_count = 0;
    return source;
}

/* ---- the pool ---- */

struct source_pool *source_pool_create(struct service_context *process)
{
    struct source_pool *pool = mem_zalloc(sizeof(*pool));
    pool->process = process;
    (void)pthread_mutex_init(&pool->lock, NULL);
    list_init(&pool->remotes);
    return pool;
}

void source_pool_stop(struct source_pool *pool)
{
    atomic_store(&pool->stops, true);
}

void source_pool_destroy(struct source_pool *pool)
{
    for (struct list *node; (node = list_pop(&pool->remotes)) != NULL;) {
        remote_retire(container_of(node, struct source_remote, node));
    }
    (void)pthread_mutex_destroy(&pool->lock);
    mem_free(pool);
}

void source_pool_metrics_write(struct source_pool *pool, struct enc *text)
{
    metric_text_single(text, "cairn_migration_source_requests_total", "counter", "Requests sent to the sources of migrations.",
                       atomic_load(&pool->requests));
    metric_text_single(text, "cairn_migration_source_failures_total", "counter",
                       "Requests to the sources of migrations that found the source unavailable or failing.", atomic_load(&pool->failures));
    metric_text_single(text, "cairn_migration_source_bytes_total", "counter", "Object data read from the sources of migrations.",
                       atomic_load(&pool->bytes));
}

enum errc source_open_fresh(struct source_pool *pool, struct slice name, const atomic_bool *stops, struct source **ret, struct error *e)
{
    META_CALL(call);
    struct target_list list;
    const uint64_t asked_ns = env_now_ns(pool->process->env);
    if (meta_call_setting(pool->process, &call, REMOTES_SETTING, NULL) != ERRC_OK ||
        target_list_decode(call.op.setting.value, &call.arena, &list) != ERRC_OK) {
        return error_set(e, ERRC_UNAVAILABLE, "the list of remotes cannot be read");
    }
    (void)pthread_mutex_lock(&pool->lock);
    struct source_remote *remote = remote_refresh(pool, &list, name, asked_ns, e);
    if (remote != NULL) {
        *ret = source_take(pool, remote, stops);
    }
    (void)pthread_mutex_unlock(&pool->lock);
    return remote != NULL ? ERRC_OK : ERRC_INVALID;
}

enum errc source_open(struct source_pool *pool, struct slice remote, const atomic_bool *stops, struct source **ret, struct error *e)
{
    (void)pthread_mutex_lock(&pool->lock);
    struct source_remote *known = remote_find(pool, remote);
    const bool is_fresh = known != NULL && env_now_ns(pool->process->env) - known->confirmed_ns < SETTINGS_LEASE_NS;
    *ret = is_fresh ? source_take(pool, known, stops) : NULL;
    (void)pthread_mutex_unlock(&pool->lock);
    return is_fresh ? ERRC_OK : source_open_fresh(pool, remote, stops, ret, e);
}

void source_close(struct source *source)
{
    if (source == NULL) {
        return;
    }
    struct source_pool *pool = source->pool;
    struct source_remote *remote = source->remote;
    source_download_end(source);
    (void)pthread_mutex_lock(&pool->lock);
    remote->open_count--;
    if (remote->idle_count < IDLE_MAX) {
        remote->idle_count++;
        list_prepend(&remote->idle, &source->node);
    } else {
        source_free(source);
    }
    if (list_empty(&remote->node)) {
        remote_retire(remote);
    }
    (void)pthread_mutex_unlock(&pool->lock);
}

bool source_keeps_encoded_words(const struct source *source)
{
    return source->pool->process->is_minio_exact;
}

unsigned source_parallel(const struct source *source)
{
    return source->remote->config.parallel;
}

void source_throttle(struct source *source, unsigned process_count)
{
    source->sharing_count = process_count;
}

size_t source_bandwidth_wait(struct source *source, size_t wanted)
{
    struct env *env = source->pool->process->env;
    if (source->sharing_count == 0 || wanted == 0 || atomic_load(&source->pool->stops)) {
        return wanted;
    }
    const uint64_t rate = remote_rate(&source->remote->config, env_wall_ms(env)) / source->sharing_count;
    return bandwidth_wait(env, &source->remote->paid_until_ns, rate, source->config.cancels, wanted);
}

/* ---- calls ---- */

/* False: it was canceled. */
static bool turn_take(struct source *source)
{
    while (source->sharing_count > 0 && !source->has_turn) {
        if (atomic_load(source->config.cancels) || atomic_load(&source->pool->stops)) {
            return false;
        }
        const struct timespec until = { .tv_sec = (time_t)(env_wall_ms(env_real()) / 1000) + TURN_CHECK_S };
        source->has_turn = sem_timedwait(&source->remote->turns, &until) == 0;
    }
    return true;
}

static void turn_give(struct source *source)
{
    if (source->has_turn) {
        source->has_turn = false;
        (void)sem_post(&source->remote->turns);
    }
}

void source_download_end(struct source *source)
{
    s3_link_download_end(source->link);
    turn_give(source);
}

static enum errc failure_report(struct source *source, const struct error *cause, struct error *e)
{
    const enum errc rc = cause->code == ERRC_LIMIT ? ERRC_UNSUPPORTED : cause->code;
    (void)atomic_fetch_add(&source->pool->failures, rc == ERRC_UNAVAILABLE || rc == ERRC_IO);
    return error_set(e, rc, "remote '%s': %s", source->remote->name, cause->text);
}

static enum errc call_send(struct source *source, struct s3_call *call, bool is_download, struct error *e)
{
    struct error cause = ERROR_INIT;
    if (!turn_take(source)) {
        return error_set(e, ERRC_CANCELED, "the request was canceled");
    }
    (void)atomic_fetch_add(&source->pool->requests, 1);
    enum errc rc = (is_download ? s3_call_download : s3_call_run)(source->link, call, &cause);
    if (rc == ERRC_OK && call->status / 100 != 2) {
        rc = source_answer_refusal(call->status, enc_slice(&call->answer_headers), enc_slice(&call->answer), &cause);
    }
    return rc == ERRC_OK ? ERRC_OK : failure_report(source, &cause, e);
}

enum errc source_call(struct source *source, struct s3_call *call, struct error *e)
{
    const enum errc rc = call_send(source, call, false, e);
    turn_give(source);
    return rc;
}

enum errc source_download(struct source *source, struct s3_call *call, struct error *e)
{
    source->held = SLICE_EMPTY;
    const enum errc rc = call_send(source, call, true, e);
    if (rc == ERRC_OK && !source_answer_number(s3_call_answer_header(call, "Content-Length"), &source->left_bytes)) {
        return error_set(e, ERRC_CORRUPT, "the source's answer has no Content-Length");
    }
    if (rc != ERRC_OK || source->left_bytes == 0) {
        turn_give(source);
    }
    return rc;
}

static enum errc source_receive(struct source *source, struct error *e)
{
    struct error cause = ERROR_INIT;
    if (s3_link_read(source->link, &source->held, &cause) != ERRC_OK) {
        return failure_report(source, &cause, e);
    }
    if (source->held.len > source->left_bytes || (source->held.len == 0 && source->left_bytes > 0)) {
        source->held = SLICE_EMPTY;
        return error_set(e, ERRC_CORRUPT, "the source's answer does not have the length that it announced");
    }
    source->left_bytes -= source->held.len;
    (void)atomic_fetch_add(&source->pool->bytes, source->held.len);
    return ERRC_OK;
}

enum errc source_read(struct source *source, struct slice *ret_bytes, struct error *e)
{
    const enum errc rc = source->held.len == 0 ? source_receive(source, e) : ERRC_OK;
    *ret_bytes = slice_of(source->held.data, source_bandwidth_wait(source, source->held.len));
    source->held = slice_skip(source->held, ret_bytes->len);
    if (source->held.len == 0 && source->left_bytes == 0) {
        turn_give(source);
    }
    return rc;
}
