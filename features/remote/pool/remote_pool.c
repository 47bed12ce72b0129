#include "features/remote/pool/remote_pool.h"

#include "common/base/leased_cache.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/base/role.h"
#include "common/messages/metadata_targets.h"
#include "features/remote/http/backoff.h"
#include "features/remote/pool/local_source.h"
#include "features/remote/pool/remote_config.h"
#include "features/remote/remote_answer.h"
#include "features/service/service_context.h"
#include "gateway/s3/metric_text.h"

#include <errno.h>
#include <semaphore.h>
#include <unistd.h>

#define TURN_CHECK_S      1
#define HOUR_MS           3600000
#define LEASE_MS          1000
#define NS_PER_MS         UINT64_C(1000000)
#define NS_PER_S          UINT64_C(1000000000)
#define BURST_NS          (NS_PER_S / 10)
#define PIECES_EACH_S     128 /* so that no thread waits long for its turn */
#define ATTEMPTS_MAX      3
#define PERSIST_MS        3000
#define BACKOFF           ((struct backoff){ .first_ms = 100, .most_ms = 1000 })
#define CONNECT_MS        5000
#define IDLE_MAX          (2 * REMOTE_PARALLEL_MAX) /* connections to one remote */

/* One edition of a remote's settings. Unless it is the current one, it is freed with its last connection. */
struct edition {
    struct list node;
    char *name;
    struct enc box;
    struct remote_config config;
    bool is_current;
    struct leased_cache lease;
    struct list idle;
    unsigned idle_count, open_count;
    sem_t turns;                 /* for throttled calls */
    atomic_bool has_generations; /* as in struct remote_listing */
    atomic_bool is_google;
    _Atomic uint64_t paid_until_ns, replicas_paid_until_ns, total_paid_until_ns;
    _Atomic uint64_t held_until_ns; /* the remote has asked for a pause */
};

struct remote_pool {
    struct service_context *process;
    pthread_mutex_t lock; /* of the editions, their lists and their counts */
    struct list editions;
    struct leased_cache shares_lease;
    _Atomic(const struct local_source *) local; /* NULL: there is none */
    atomic_uint share_count; /* of every total-bandwidth */
    atomic_bool stops;
    _Atomic uint64_t paid_until_ns, requests, failures, bytes;
};

struct remote {
    struct list node;
    struct remote_pool *pool;
    struct edition *edition;
    struct s3_link_config config;
    struct s3_link *link;
    struct local_download *local_download;
    unsigned sharing_count; /* processes that share the bandwidth; 0: it is not limited */
    bool has_turn, persists;
    uint64_t opened_ns;
    struct slice held;   /* received, and held back by the bandwidth */
    uint64_t left_bytes; /* of the download, not yet received */
};

/* ---- editions; the pool is locked ---- */

static void remote_free(struct remote *remote)
{
    s3_link_destroy(remote->link);
    mem_free(remote);
}

static void edition_retire(struct edition *edition)
{
    edition->is_current = false;
    if (edition->open_count > 0) {
        return;
    }
    list_remove(&edition->node);
    for (struct list *node; (node = list_pop(&edition->idle)) != NULL;) {
        remote_free(container_of(node, struct remote, node));
    }
    remote_config_end(&edition->config);
    (void)sem_destroy(&edition->turns);
    enc_free(&edition->box);
    mem_free(edition->name);
    mem_free(edition);
}

/* The one with these sealed settings, or the current one if `box` is NULL. */
static struct edition *edition_find(struct remote_pool *pool, struct slice name, const struct slice *box)
{
    list_for_each(node, &pool->editions)
    {
        struct edition *edition = container_of(node, struct edition, node);
        if (slice_equal_str(name, edition->name) && (box != NULL ? slice_equal(*box, enc_slice(&edition->box)) : edition->is_current)) {
            return edition;
        }
    }
    return NULL;
}

static struct edition *edition_find_or_add(struct remote_pool *pool, const struct target *target, struct error *e)
{
    uint8_t key[SEALED_BOX_KEY_BYTES];
    struct edition *edition = edition_find(pool, target->name, &target->box);
    if (edition != NULL) {
        return edition;
    }
    edition = mem_zalloc(sizeof(*edition));
    edition->name = mem_strndup((const char *)target->name.data, target->name.len);
    enc_raw(&edition->box, target->box.data, target->box.len);
    edition->lease.lease_ms = LEASE_MS;
    list_init(&edition->idle);
    list_append(&pool->editions, &edition->node);
    server_targets_key(pool->process, key);
    const enum errc rc = remote_config_unseal(key, target->name, target->box, &edition->config, NULL);
    mem_wipe(key, sizeof(key));
    (void)sem_init(&edition->turns, 0, rc == ERRC_OK ? edition->config.parallel : 0);
    if (rc != ERRC_OK) {
        (void)error_set(e, ERRC_FORMAT, "the settings of the remote '%s' cannot be read: add it again", edition->name);
        edition_retire(edition);
        return NULL;
    }
    return edition;
}

/* Replaces the edition of this name, unless it is the same or comes from a later query. `target` is NULL if the remote is gone. */
static struct edition *edition_confirm(struct remote_pool *pool, struct slice name, const struct target *target, uint64_t asked_ns,
                                       struct error *e)
{
    struct edition *edition = edition_find(pool, name, NULL);
    if (edition != NULL) {
        if (!leased_cache_is_newer(&edition->lease, asked_ns) || (target != NULL && slice_equal(enc_slice(&edition->box), target->box))) {
            return edition;
        }
        edition_retire(edition);
    }
    if (target == NULL) {
        (void)error_set(e, ERRC_INVALID, "there is no remote named '%.*s': see 'cairn remote list'", S3_SHOWN(name));
        return NULL;
    }
    return edition_find_or_add(pool, target, e);
}

static struct remote *remote_take(struct remote_pool *pool, struct edition *edition, const atomic_bool *stops)
{
    struct list *node = list_pop(&edition->idle);
    struct remote *remote = node != NULL ? container_of(node, struct remote, node) : mem_zalloc(sizeof(*remote));
    struct s3_link *kept = remote->link;
    edition->idle_count -= node != NULL;
    edition->open_count++;
    *remote =
        (struct remote){ .pool = pool, .edition = edition, .config = edition->config.link, .opened_ns = env_now_ns(pool->process->env) };
    remote->config.stops = &pool->stops;
    remote->config.cancels = stops != NULL ? stops : &pool->stops;
    remote->config.connect_ms = CONNECT_MS;
    remote->config.route.filter.forbidden = pool->process->forbid_targets;
    remote->link = kept != NULL ? kept : s3_link_create(&remote->config);
    return remote;
}

/* ---- the pool ---- */

struct remote_pool *remote_pool_create(struct service_context *process)
{
    struct remote_pool *pool = mem_zalloc(sizeof(*pool));
    pool->process = process;
    pool->shares_lease.lease_ms = LEASE_MS;
    pool->share_count = 1;
    (void)pthread_mutex_init(&pool->lock, NULL);
    list_init(&pool->editions);
    return pool;
}

void remote_pool_attach(struct remote_pool *pool, const struct local_source *local)
{
    atomic_store(&pool->local, local);
}

void remote_pool_stop(struct remote_pool *pool)
{
    atomic_store(&pool->stops, true);
}

void remote_pool_destroy(struct remote_pool *pool)
{
    for (struct list *node; (node = list_pop(&pool->editions)) != NULL;) {
        edition_retire(container_of(node, struct edition, node));
    }
    (void)pthread_mutex_destroy(&pool->lock);
    mem_free(pool);
}

void remote_pool_metrics_write(struct remote_pool *pool, struct enc *text)
{
    metric_text_single(text, "cairn_migration_source_requests_total", "counter", "Requests sent to the sources of migrations.",
                       atomic_load(&pool->requests));
    metric_text_single(text, "cairn_migration_source_failures_total", "counter",
                       "Requests to the sources of migrations that found the source unavailable or failing.", atomic_load(&pool->failures));
    metric_text_single(text, "cairn_migration_source_bytes_total", "counter", "Object data read from the sources of migrations.",
                       atomic_load(&pool->bytes));
}

enum errc remote_open_fresh(struct remote_pool *pool, struct slice name, const atomic_bool *stops, struct remote **ret, struct error *e)
{
    META_CALL(call);
    struct target_list list;
    const uint64_t asked_ns = env_now_ns(pool->process->env);
    const enum errc rc = remotes_read(pool->process, &call, &list, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    (void)pthread_mutex_lock(&pool->lock);
    struct edition *edition = edition_confirm(pool, name, target_list_find(&list, name), asked_ns, e);
    if (edition != NULL) {
        edition->is_current = true;
        leased_cache_renew(&edition->lease, asked_ns);
        *ret = remote_take(pool, edition, stops);
    }
    (void)pthread_mutex_unlock(&pool->lock);
    return edition != NULL ? ERRC_OK : e->code;
}

enum errc remote_open(struct remote_pool *pool, struct slice name, const atomic_bool *stops, struct remote **ret, struct error *e)
{
    (void)pthread_mutex_lock(&pool->lock);
    struct edition *known = edition_find(pool, name, NULL);
    const bool is_fresh = known != NULL && leased_cache_state(&known->lease, env_now_ns(pool->process->env)) != LEASED_EXPIRED;
    *ret = is_fresh ? remote_take(pool, known, stops) : NULL;
    (void)pthread_mutex_unlock(&pool->lock);
    return is_fresh ? ERRC_OK : remote_open_fresh(pool, name, stops, ret, e);
}

enum errc remote_open_with(struct remote_pool *pool, const struct target *target, const atomic_bool *stops, struct remote **ret,
                           struct error *e)
{
    (void)pthread_mutex_lock(&pool->lock);
    struct edition *edition = edition_find_or_add(pool, target, e);
    if (edition != NULL) {
        *ret = remote_take(pool, edition, stops);
    }
    (void)pthread_mutex_unlock(&pool->lock);
    return edition != NULL ? ERRC_OK : ERRC_FORMAT;
}

void remote_close(struct remote *remote)
{
    if (remote == NULL) {
        return;
    }
    struct remote_pool *pool = remote->pool;
    struct edition *edition = remote->edition;
    remote_download_end(remote);
    (void)pthread_mutex_lock(&pool->lock);
    edition->open_count--;
    if (edition->idle_count < IDLE_MAX) {
        edition->idle_count++;
        list_prepend(&edition->idle, &remote->node);
    } else {
        remote_free(remote);
    }
    if (!edition->is_current) {
        edition_retire(edition);
    }
    (void)pthread_mutex_unlock(&pool->lock);
}

bool remote_keeps_encoded_words(const struct remote *remote)
{
    return remote->pool->process->is_minio_exact;
}

const char *remote_name_of(const struct remote *remote)
{
    return remote->edition->name;
}

struct s3_link_config *remote_link_config(struct remote *remote)
{
    return &remote->config;
}

unsigned remote_parallel(const struct remote *remote)
{
    return remote->edition->config.parallel;
}

void remote_throttle(struct remote *remote, unsigned process_count)
{
    remote->sharing_count = process_count;
}

/* The map also lists stopped gateways, of which an autoscaler leaves thousands. Those have no open session. */
static enum errc running_gateways_count(struct service_context *process, unsigned *ret_count)
{
    META_CALL(map);
    META_PAGES(pages, .type = META_QRY_SESSIONS, .part_number = META_SESSIONS_ONLY_OPEN);
    const struct meta_sessions_reply *page = &pages.call.op.sessions;
    pages.status = meta_call_map(process, &map, NULL);
    while (meta_pages_next(process, &pages, NULL)) {
        for (uint32_t i = 0; i < page->count; i++) {
            const struct meta_node *node = meta_cluster_node(&map.op.cluster, page->sessions[i].node);
            *ret_count += page->sessions[i].open && node != NULL && node->role == ROLE_GATEWAY;
        }
    }
    return pages.status;
}

/* Each running gateway has one share, and so has the leader, for fsck. While the metadata is unavailable, the last count holds. */
static unsigned shares_count(struct remote_pool *pool)
{
    const uint64_t now_ns = env_now_ns(pool->process->env);
    if (pool->process->is_cluster && leased_cache_state(&pool->shares_lease, now_ns) == LEASED_EXPIRED &&
        leased_cache_read_begin(&pool->shares_lease)) {
        unsigned count = 0;
        if (running_gateways_count(pool->process, &count) == ERRC_OK) {
            atomic_store(&pool->share_count, count + 1);
        }
        leased_cache_renew(&pool->shares_lease, now_ns);
        leased_cache_read_end(&pool->shares_lease);
    }
    return atomic_load(&pool->share_count);
}

/* How many of the wanted bytes pass at once. `rate` is per second; 0: no limit. */
static size_t piece_size(uint64_t rate, size_t wanted)
{
    const size_t piece = rate > PIECES_EACH_S ? (size_t)(rate / PIECES_EACH_S) : 1;
    return rate == 0 || wanted < piece ? wanted : piece;
}

static void piece_pay(struct remote *remote, _Atomic uint64_t *paid_until_ns, uint64_t rate, size_t len)
{
    struct env *env = remote->pool->process->env;
    uint64_t paid_ns = atomic_load(paid_until_ns), now_ns = env_now_ns(env), turn_ns;
    do {
        turn_ns = paid_ns + BURST_NS > now_ns ? paid_ns : now_ns - BURST_NS;
    } while (!atomic_compare_exchange_weak(paid_until_ns, &paid_ns, turn_ns + len * NS_PER_S / rate));
    (void)backoff_sleep(env, turn_ns, &remote->pool->stops, remote->config.cancels); /* the transfer notices a stop itself */
}

/* Every kind of work pays for the total into the same one of the process's pools. */
static size_t total_wait(struct remote *remote, uint64_t total, size_t wanted)
{
    struct remote_pool *pool = remote->pool->process->sources;
    struct error e = ERROR_INIT;
    struct remote *shared = NULL;
    const uint64_t rate = total / shares_count(pool) + 1;
    _Atomic uint64_t *paid_until_ns = &pool->paid_until_ns; /* for all remotes, while the metadata is unavailable */
    if (remote_open(pool, slice_str(remote->edition->name), NULL, &shared, &e) == ERRC_OK && shared != NULL) {
        paid_until_ns = &shared->edition->total_paid_until_ns;
    }
    piece_pay(remote, paid_until_ns, rate, piece_size(rate, wanted));
    remote_close(shared);
    return piece_size(rate, wanted);
}

static size_t rates_wait(struct remote *remote, _Atomic uint64_t *paid_until_ns, unsigned sharing_count, size_t wanted)
{
    if (sharing_count == 0 || wanted == 0 || atomic_load(&remote->pool->stops)) {
        return wanted;
    }
    const struct remote_config *config = &remote->edition->config;
    const uint64_t hour = env_wall_ms(remote->pool->process->env) / HOUR_MS % REMOTE_HOURS;
    const uint64_t rate = config->rates[hour] / sharing_count, total = config->total_rates[hour];
    const size_t len = total > 0 ? total_wait(remote, total, piece_size(rate, wanted)) : piece_size(rate, wanted);
    if (rate > 0) {
        piece_pay(remote, paid_until_ns, rate, len);
    }
    return len;
}

size_t remote_bandwidth_wait(struct remote *remote, size_t wanted)
{
    return rates_wait(remote, &remote->edition->paid_until_ns, remote->sharing_count, wanted);
}

size_t remote_replica_wait(struct remote *remote, size_t wanted)
{
    return rates_wait(remote, &remote->edition->replicas_paid_until_ns, 1, wanted);
}

/* ---- the local source ---- */

static bool is_local(const struct remote *remote)
{
    return strcmp(remote->edition->config.target.host, LOCAL_SOURCE_HOST) == 0;
}

/* NULL: this process has none. */
static const struct local_source *local_find(const struct remote *remote, struct error *e)
{
    const struct local_source *local = atomic_load(&remote->pool->local);
    if (local == NULL) {
        (void)error_set(e, ERRC_UNAVAILABLE, "MinIO's drives were not found when the server started: mount them, and restart it");
    }
    return local;
}

const struct local_source *remote_local_source(const struct remote *remote)
{
    return is_local(remote) ? atomic_load(&remote->pool->local) : NULL;
}

bool remote_is_being_freed(const struct remote *remote)
{
    const struct local_source *local = remote_local_source(remote);
    return local != NULL && local->is_being_freed(local);
}

static void local_download_end(struct remote *remote)
{
    if (remote->local_download != NULL) {
        atomic_load(&remote->pool->local)->download_end(remote->local_download);
        remote->local_download = NULL;
    }
}

static enum errc local_call(struct remote *remote, struct s3_call *call, struct error *e)
{
    const struct local_source *local = local_find(remote, e);
    if (local == NULL) {
        return ERRC_UNAVAILABLE;
    }
    local_download_end(remote);
    local->answer(local, call, &remote->local_download);
    return ERRC_OK;
}

static enum errc local_read(struct remote *remote, struct error *e)
{
    remote->held = SLICE_EMPTY;
    if (atomic_load(remote->config.cancels) || atomic_load(&remote->pool->stops)) {
        return error_set(e, ERRC_CANCELED, "the request was canceled");
    }
    return remote->local_download != NULL ? atomic_load(&remote->pool->local)->read(remote->local_download, &remote->held, e) : ERRC_OK;
}

/* ---- calls ---- */

enum errc remote_send(struct remote *remote, struct s3_call *call, struct error *e)
{
    if (is_local(remote)) {
        return error_set(e, ERRC_UNAVAILABLE, "MinIO's drives can only be the source of a migration");
    }
    remote->config.connect_ms = 0; /* no client is waiting */
    return s3_call_run(remote->link, call, e);
}

void remote_persist(struct remote *remote)
{
    remote->persists = true;
}

uint64_t remote_deadline_ns(const struct remote *remote, uint64_t duration_ns)
{
    return remote->persists ? 0 : env_now_ns(remote->pool->process->env) + duration_ns;
}

bool remote_was_throttled(const struct remote *remote)
{
    return atomic_load(&remote->edition->held_until_ns) > remote->opened_ns;
}

bool remote_retry(struct remote *remote, unsigned failures, uint64_t until_ns)
{
    struct env *env = remote->pool->process->env;
    const uint64_t paused_ns = env_now_ns(env) + backoff_pause_ms(env, BACKOFF, failures, 0) * NS_PER_MS;
    const uint64_t held_ns = atomic_load(&remote->edition->held_until_ns), again_ns = held_ns > paused_ns ? held_ns : paused_ns;
    return (failures < ATTEMPTS_MAX || remote_was_throttled(remote)) && again_ns <= until_ns &&
           backoff_sleep(env, again_ns, &remote->pool->stops, remote->config.cancels);
}

static void hold_extend(struct remote *remote, uint32_t retry_after_ms)
{
    struct env *env = remote->pool->process->env;
    const uint64_t until_ns = env_now_ns(env) + backoff_pause_ms(env, BACKOFF, 1, retry_after_ms) * NS_PER_MS;
    uint64_t held_ns = atomic_load(&remote->edition->held_until_ns);
    while (held_ns < until_ns && !atomic_compare_exchange_weak(&remote->edition->held_until_ns, &held_ns, until_ns)) {
    }
}

/* False: it was canceled. */
static bool turn_take(struct remote *remote)
{
    while (remote->sharing_count > 0 && !remote->has_turn) {
        if (atomic_load(remote->config.cancels) || atomic_load(&remote->pool->stops)) {
            return false;
        }
        const struct timespec until = { .tv_sec = (time_t)(env_wall_ms(env_real()) / 1000) + TURN_CHECK_S };
        remote->has_turn = TEMP_FAILURE_RETRY(sem_timedwait(&remote->edition->turns, &until)) == 0;
    }
    const bool may_wait = remote->persists || remote->sharing_count > 0;
    return !may_wait || backoff_sleep(remote->pool->process->env, atomic_load(&remote->edition->held_until_ns), &remote->pool->stops,
                                      remote->config.cancels);
}

static void turn_give(struct remote *remote)
{
    if (remote->has_turn) {
        remote->has_turn = false;
        (void)sem_post(&remote->edition->turns);
    }
}

void remote_download_end(struct remote *remote)
{
    s3_link_download_end(remote->link);
    local_download_end(remote);
    turn_give(remote);
}

static enum errc failure_report(struct remote *remote, const struct error *cause, struct error *e)
{
    const enum errc rc = cause->code == ERRC_LIMIT ? ERRC_UNSUPPORTED : cause->code;
    (void)atomic_fetch_add(&remote->pool->failures, rc == ERRC_UNAVAILABLE || rc == ERRC_IO);
    return error_set(e, rc, "remote '%s': %s", remote->edition->name, cause->text);
}

static enum errc call_attempt(struct remote *remote, struct s3_call *call, bool is_download, struct error *e)
{
    (void)atomic_fetch_add(&remote->pool->requests, 1);
    const enum errc rc =
        is_local(remote) ? local_call(remote, call, e) : (is_download ? s3_call_download : s3_call_run)(remote->link, call, e);
    if (rc != ERRC_OK || call->status / 100 == 2) {
        return rc;
    }
    if (remote_answer_is_throttle(call->status, enc_slice(&call->answer_headers), enc_slice(&call->answer))) {
        hold_extend(remote, call->retry_after_ms);
    }
    return remote_answer_refusal(call->status, enc_slice(&call->answer_headers), enc_slice(&call->answer), e);
}

static enum errc call_send(struct remote *remote, struct s3_call *call, bool is_download, struct error *e)
{
    if (!turn_take(remote)) {
        return error_set(e, ERRC_CANCELED, "the request was canceled");
    }
    const bool may_repeat = remote->persists && (strcmp(call->method, "GET") == 0 || strcmp(call->method, "HEAD") == 0);
    const uint64_t until_ns = env_now_ns(remote->pool->process->env) + PERSIST_MS * NS_PER_MS;
    struct error cause = ERROR_INIT;
    for (unsigned failures = 1; call_attempt(remote, call, is_download, &cause) != ERRC_OK; failures++) {
        const bool is_transient = call->status < 300 ? cause.code == ERRC_UNAVAILABLE : backoff_is_transient(call->status);
        if (!may_repeat || !is_transient || !remote_retry(remote, failures, until_ns)) {
            return failure_report(remote, &cause, e);
        }
        error_clear(&cause);
    }
    return ERRC_OK;
}

static void service_note(struct remote *remote, const struct s3_call *call)
{
    if (s3_call_answer_header(call, "x-goog-generation").len > 0 || s3_name_equal(s3_call_answer_header(call, "Server"), "UploadServer")) {
        atomic_store(&remote->edition->is_google, true);
    }
}

bool remote_is_google(const struct remote *remote)
{
    return atomic_load(&remote->edition->is_google);
}

enum errc remote_call(struct remote *remote, struct s3_call *call, struct error *e)
{
    const enum errc rc = call_send(remote, call, false, e);
    service_note(remote, call);
    turn_give(remote);
    return rc;
}

static enum errc page_fetch(struct remote *remote, const struct remote_listing *listing, struct arena *arena, struct remote_page *ret,
                            struct error *e)
{
    S3_CALL(call, "GET", listing->bucket, SLICE_EMPTY);
    remote_listing_ask(listing, &call);
    *ret = (struct remote_page){ .count = 0 };
    if (listing->deadline_ns != 0 && env_now_ns(remote->pool->process->env) > listing->deadline_ns) {
        return error_set(e, ERRC_UNAVAILABLE, "remote '%s': the listing has not ended in time", remote->edition->name);
    }
    enum errc rc = remote_call(remote, &call, e);
    if (rc == ERRC_OK) {
        rc = remote_listing_read(listing, enc_slice(&call.answer), arena, ret, e);
    }
    ret->has_folder_order = s3_name_starts(s3_call_answer_header(&call, "Server"), "SeaweedFS");
    ret->may_be_minio = s3_call_answer_header(&call, "X-Xss-Protection").len > 0; /* unlike Server, it passes proxies */
    return rc;
}

enum errc remote_list(struct remote *remote, const struct remote_listing *listing, struct arena *arena, struct remote_page *ret,
                      struct error *e)
{
    struct error cause = ERROR_INIT;
    if (is_local(remote)) {
        const struct local_source *local = local_find(remote, &cause);
        *ret = (struct remote_page){ .count = 0 };
        const bool is_listed = local != NULL && local->list(local, listing, remote->persists, arena, ret, &cause) == ERRC_OK;
        return is_listed ? ERRC_OK : failure_report(remote, &cause, e);
    }
    struct remote_listing asked = *listing;
    asked.has_generations = atomic_load(&remote->edition->has_generations);
    const enum errc rc = page_fetch(remote, &asked, arena, ret, &cause);
    if (ret->has_generations && !asked.has_generations) { /* it has not understood the markers */
        asked.has_generations = true;
        atomic_store(&remote->edition->has_generations, true);
        return page_fetch(remote, &asked, arena, ret, e);
    }
    return rc == ERRC_OK ? rc : error_set(e, rc, "%s", cause.text);
}

enum errc remote_download(struct remote *remote, struct s3_call *call, struct error *e)
{
    remote->held = SLICE_EMPTY;
    const enum errc rc = call_send(remote, call, true, e);
    service_note(remote, call);
    if (rc == ERRC_OK && !remote_answer_number(s3_call_answer_header(call, "Content-Length"), &remote->left_bytes)) {
        return error_set(e, ERRC_CORRUPT, "the remote's answer has no Content-Length");
    }
    if (rc != ERRC_OK || remote->left_bytes == 0) {
        turn_give(remote);
    }
    return rc;
}

static enum errc remote_receive(struct remote *remote, struct error *e)
{
    struct error cause = ERROR_INIT;
    if ((is_local(remote) ? local_read(remote, &cause) : s3_link_read(remote->link, &remote->held, &cause)) != ERRC_OK) {
        return failure_report(remote, &cause, e);
    }
    if (remote->held.len > remote->left_bytes || (remote->held.len == 0 && remote->left_bytes > 0)) {
        remote->held = SLICE_EMPTY;
        return error_set(e, ERRC_CORRUPT, "the remote's answer does not have the length that it announced");
    }
    remote->left_bytes -= remote->held.len;
    (void)atomic_fetch_add(&remote->pool->bytes, remote->held.len);
    return ERRC_OK;
}

enum errc remote_read(struct remote *remote, struct slice *ret_bytes, struct error *e)
{
    const enum errc rc = remote->held.len == 0 ? remote_receive(remote, e) : ERRC_OK;
    *ret_bytes = slice_of(remote->held.data, remote_bandwidth_wait(remote, remote->held.len));
    remote->held = slice_skip(remote->held, ret_bytes->len);
    if (remote->held.len == 0 && remote->left_bytes == 0) {
        turn_give(remote);
    }
    return rc;
}
