/*
 *   SLEEPING -> (half a second is over, or somebody waits) READING -> SLEEPING
 */
#include "features/identity/store/users_directory.h"

#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/base/memory_limit.h"
#include "common/base/poll_delay.h"
#include "common/io/log.h"
#include "features/identity/store/key_use.h"
#include "features/identity/store/recent_logins.h"
#include "features/identity/store/root_keys.h"
#include "features/identity/store/users_read.h"
#include "features/service/json_setting.h"
#include "gateway/access/identity_login.h"

#include <pthread.h>

#define POLL_MS 500
#define PAUSE_MS 100           /* between two reads that somebody waits for, and that ask for nothing new */
#define READ_NS UINT64_C(5000000000)
#define WAITING_MAX 4096u
#define SETTING_ARENA_BYTES (64u << 10)

struct waiting {
    struct list node;
    void (*done)(void *data, enum errc status);
    void *data;
};

struct users_directory {
    struct users_directory_config config;
    struct users_read read;     /* the executor's, like the next ones */
    struct timer timer;
    enum errc said;                /* of the last read: each change is logged once */
    uint64_t began_ns;
    struct list served;            /* those who wait for the read under way */
    void (*stopped)(void *data);
    void *stopped_data;

    struct meta_op root_only_op;
    struct arena root_only_arena;
    bool knows_root_only;
    uint64_t root_only_revision; /* of the identities, when that was read */
    atomic_bool admits_only_root;

    struct recent_logins *recent; /* empty while a read may change the set */

    pthread_mutex_t lock;
    struct identity_set *set;
    bool set_may_change;
    struct leased_cache cache;
    struct list waiting;           /* for the next read */
    unsigned waiting_count;
    struct task kick;
    bool kicked;
    bool stopping;
};

/* ---- reading ---- */

static void directory_sleep(struct users_directory *directory);

static void directory_free(struct users_directory *directory)
{
    void (*done)(void *data) = directory->stopped;
    void *data = directory->stopped_data;
    timer_stop(directory->config.executor, &directory->timer);
    recent_logins_destroy(directory->recent);
    identity_set_destroy(directory->set);
    (void)pthread_mutex_destroy(&directory->lock);
    mem_free(directory);
    done(data);
}

static void list_answer(struct list *list, enum errc status)
{
    for (struct list *node = list_pop(list); node != NULL; node = list_pop(list)) {
        struct waiting *waiting = container_of(node, struct waiting, node);
        waiting->done(waiting->data, status);
        mem_free(waiting);
    }
}

static void read_end(struct users_directory *directory)
{
    const struct users_read *read = &directory->read;
    (void)pthread_mutex_lock(&directory->lock);
    directory->set_may_change = false;
    (void)pthread_mutex_unlock(&directory->lock);
    if (read->status == ERRC_OK) {
        leased_cache_renew(&directory->cache, directory->began_ns);
    }
    if (read->status != directory->said && read->status != ERRC_OK) {
        LOG_WARN(log_event("identities_not_read"), log_error_of(&read->error));
    }
    directory->said = read->status;
    leased_cache_read_end(&directory->cache);
    list_answer(&directory->served, read->status);
    directory_sleep(directory);
}

static uint64_t revision_of(struct users_directory *directory)
{
    (void)pthread_mutex_lock(&directory->lock);
    const uint64_t revision = identity_set_revision(directory->set);
    (void)pthread_mutex_unlock(&directory->lock);
    return revision;
}

static void on_root_only(struct meta_op *op)
{
    struct users_directory *directory = op->data;
    if (op->status == ERRC_OK) {
        atomic_store(&directory->admits_only_root, op->setting.outcome == META_OK && op->setting.value.len > 0);
        directory->knows_root_only = true;
        directory->root_only_revision = revision_of(directory);
    } else {
        directory->read.status = error_set(&directory->read.error, op->status, "%s", errc_text(op->status));
    }
    meta_op_release(op);
    arena_done(&directory->root_only_arena);
    read_end(directory);
}

/* Only a restore turns that setting on, so it is not read at other times. Nobody is served from the new identities before it is known. */
static void on_read(struct users_read *read)
{
    struct users_directory *directory = read->data;
    const bool may_differ = !directory->knows_root_only || atomic_load(&directory->admits_only_root) ||
                            revision_of(directory) - directory->root_only_revision > IDENTITY_RESTORE_JUMP_MIN;
    if (read->status != ERRC_OK || !may_differ) {
        read_end(directory);
        return;
    }
    arena_init(&directory->root_only_arena, SETTING_ARENA_BYTES);
    meta_op_init(&directory->root_only_op, directory->config.executor, &directory->root_only_arena, on_root_only, directory);
    directory->root_only_op.deadline_ns = read->deadline_ns;
    meta_query(directory->config.meta, &directory->root_only_op,
               &(struct meta_query){ .type = META_QRY_SETTING, .name = slice_str(SETTING_ROOT_ONLY) });
}

static void read_begin(struct users_directory *directory)
{
    const bool was_idle = leased_cache_read_begin(&directory->cache);
    ASSERT(was_idle);
    directory->began_ns = env_now_ns(directory->config.env);
    (void)pthread_mutex_lock(&directory->lock);
    directory->set_may_change = true;
    recent_logins_clear(directory->recent);
    list_move_all(&directory->served, &directory->waiting);
    directory->waiting_count = 0;
    if (identity_set_bytes(directory->set) > memory_share_growing(IDENTITY_DIRECTORY_BYTES, 16)) {
        identity_set_shrink(directory->set);
    }
    (void)pthread_mutex_unlock(&directory->lock);
    directory->read = (struct users_read){
        .meta = directory->config.meta, .executor = directory->config.executor, .credentials = directory->config.credentials,
        .set = directory->set, .lock = &directory->lock, .deadline_ns = directory->began_ns + READ_NS, .done = on_read, .data = directory,
    };
    users_read_start(&directory->read);
}

static void on_timer(struct task *task)
{
    read_begin(container_of(container_of(task, struct timer, task), struct users_directory, timer));
}

/* Until the next look: soon where somebody waits. */
static void directory_sleep(struct users_directory *directory)
{
    uint64_t since_ms = (env_now_ns(directory->config.env) - directory->began_ns) / 1000000u;
    (void)pthread_mutex_lock(&directory->lock);
    bool stopping = directory->stopping;
    bool kicked = directory->kicked;
    bool rests = directory->config.on_demand && directory->waiting_count == 0;
    uint64_t pause_ms = directory->waiting_count == 0 ? POLL_MS : identity_set_wants(directory->set) ? 0 : PAUSE_MS;
    (void)pthread_mutex_unlock(&directory->lock);
    if (directory->cache.is_reading || kicked) {
        return; /* either comes here again */
    }
    if (stopping) {
        list_answer(&directory->waiting, ERRC_CANCELED);
        directory_free(directory);
        return;
    }
    if (!rests) {
        timer_start(directory->config.executor, &directory->timer, poll_rest_ms(directory->config.env, pause_ms, since_ms));
    }
}

static void on_kick(struct task *task)
{
    struct users_directory *directory = container_of(task, struct users_directory, kick);
    (void)pthread_mutex_lock(&directory->lock);
    directory->kicked = false;
    (void)pthread_mutex_unlock(&directory->lock);
    directory_sleep(directory);
}

struct users_directory *users_directory_start(const struct users_directory_config *config)
{
    struct users_directory *directory = mem_zalloc(sizeof(*directory));
    directory->config = *config;
    directory->cache.lease_ms = IDENTITY_DIRECTORY_LEASE_MS;
    directory->set = users_set_create(config->credentials, config->root, NULL);
    directory->recent = recent_logins_create();
    directory->timer.task.run = on_timer;
    directory->kick.run = on_kick;
    list_init(&directory->served);
    list_init(&directory->waiting);
    (void)pthread_mutex_init(&directory->lock, NULL);
    if (!config->on_demand) {
        read_begin(directory);
    }
    return directory;
}

struct key_use *users_directory_use(const struct users_directory *directory)
{
    return directory->config.use;
}

void users_directory_stop(struct users_directory *directory, void (*done)(void *data), void *data)
{
    directory->stopped = done;
    directory->stopped_data = data;
    (void)pthread_mutex_lock(&directory->lock);
    directory->stopping = true;
    (void)pthread_mutex_unlock(&directory->lock);
    directory_sleep(directory);
}

struct refused {
    struct task task;
    struct waiting waiting;
    enum errc status;
};

static void on_refused(struct task *task)
{
    struct refused *refused = container_of(task, struct refused, task);
    refused->waiting.done(refused->waiting.data, refused->status);
    mem_free(refused);
}

void users_directory_refresh(void *data, void (*done)(void *data, enum errc status), void *done_data)
{
    struct users_directory *directory = data;
    const struct waiting who = { .done = done, .data = done_data };
    (void)pthread_mutex_lock(&directory->lock);
    enum errc status = directory->stopping ? ERRC_CANCELED : directory->waiting_count >= WAITING_MAX ? ERRC_LIMIT : ERRC_OK;
    bool kick = status == ERRC_OK && !directory->kicked;
    if (status == ERRC_OK) {
        struct waiting *waiting = mem_alloc(sizeof(*waiting));
        *waiting = who;
        list_append(&directory->waiting, &waiting->node);
        directory->waiting_count++;
        directory->kicked = true;
    }
    (void)pthread_mutex_unlock(&directory->lock);
    if (kick) {
        executor_post(directory->config.executor, &directory->kick);
    }
    if (status != ERRC_OK) {
        struct refused *refused = mem_alloc(sizeof(*refused));
        *refused = (struct refused){ .task.run = on_refused, .waiting = who, .status = status };
        executor_post(directory->config.executor, &refused->task);
    }
}

/* ---- questions ---- */

static void identity_fill(struct slice secret, struct principal *principal, struct auth_identity *ret_identity)
{
    ASSERT(secret.len <= sizeof(ret_identity->secret));
    *ret_identity = (struct auth_identity){ .secret_len = secret.len, .principal = principal_ref(principal) };
    memcpy(ret_identity->secret, secret.data, secret.len);
}

/* A session counts for its role, or else for the key that asked for it. */
static __attribute__((cold)) void use_note(const struct users_directory *directory, struct slice access_key,
                                           const struct identity_login *found, uint64_t wall_ms, const char *service)
{
    const struct session_token *session = found->principal->session;
    if (session != NULL && session->use == SESSION_FOR_OWN_KEYS) {
        session = NULL;
    }
    const struct identity_term term = session == NULL                 ? identity_term_key(access_key)
                                      : session->kind == SESSION_ROLE ? identity_term_name(IDENTITY_ROLE, session->source)
                                                                      : identity_term_key(session->parent_key);
    const bool has_record = session == NULL || session->source.len > 0;
    if (directory->config.use == NULL || !has_record || key_use_note(directory->config.use, term, service)) {
        *found->note_ms = wall_ms + KEY_USE_EVERY_MS;
    }
}

/* Root's sessions, its service accounts, and their sessions. An import adds suffixes to the name of the service accounts' holder. */
static bool stems_from_root(const struct users_directory *directory, const struct principal *principal)
{
    const struct session_token *session = principal->session;
    if (session == NULL) {
        return slice_starts(principal_full_name(principal), slice_str(ROOT_KEY_HOLDER));
    }
    if (session->kind == SESSION_USER || session->kind == SESSION_FEDERATED) {
        return session->source.len == 0 || slice_starts(session->source, slice_str(ROOT_KEY_HOLDER));
    }
    return slice_equal_str(session->parent_key, directory->config.credentials->access_key);
}

static void root_refuse(struct auth_identity *ret_identity)
{
    ret_identity->refusal = S3_ERROR_INVALID_ACCESS_KEY_ID;
    ret_identity->why = "Root access is turned off by MINIO_API_ROOT_ACCESS.";
}

/* Root's share links are in other people's hands, and may have been revoked. */
static bool is_root_in_person(const struct principal *principal)
{
    return principal->kind == PRINCIPAL_ROOT && (principal->session == NULL || principal->session->use != SESSION_FOR_LINK);
}

/* token NULL: a permanent key. `recent` is the name under which the login is remembered, or NULL. */
static bool login(struct users_directory *directory, struct slice access_key, const struct slice *token, const struct identity_term *recent,
                  struct auth_identity *ret_identity)
{
    static const enum s3_error refusals[] = { [LOGIN_UNKNOWN] = S3_ERROR_INVALID_ACCESS_KEY_ID, [LOGIN_BAD_TOKEN] = S3_ERROR_INVALID_TOKEN,
                                              [LOGIN_EXPIRED] = S3_ERROR_EXPIRED_TOKEN, [LOGIN_VOID] = S3_ERROR_INVALID_ACCESS_KEY_ID };
    struct identity_set *set = directory->set;
    struct identity_login found;
    const char *service = ret_identity->service;
    const uint64_t wall_ms = env_wall_ms(directory->config.env);
    const uint64_t as_of_ms = ret_identity->as_of_ms != 0 ? ret_identity->as_of_ms : wall_ms;
    (void)pthread_mutex_lock(&directory->lock);
    const uint64_t misses = identity_set_misses(set);
    const enum login_outcome outcome = token != NULL ? identity_login_session(set, access_key, *token, as_of_ms, &found)
                                                     : identity_login_key(set, access_key, wall_ms, &found);
    const bool is_turned_off = outcome == LOGIN_OK && directory->config.refuses_root && stems_from_root(directory, found.principal);
    const bool must_wait = outcome == LOGIN_OK && atomic_load(&directory->admits_only_root) && !is_root_in_person(found.principal);
    if (is_turned_off) {
        root_refuse(ret_identity);
    } else if (must_wait) { /* not 403, which would tell a client that its key is gone */
        ret_identity->refusal = S3_ERROR_SERVICE_UNAVAILABLE;
        ret_identity->why = ROOT_ONLY_TEXT;
    } else if (outcome == LOGIN_OK) {
        identity_fill(found.secret_key, found.principal, ret_identity);
        if (wall_ms >= *found.note_ms) {
            use_note(directory, access_key, &found, wall_ms, service);
        }
        if (recent != NULL && !directory->set_may_change) {
            recent_logins_add(directory->recent, *recent, &found);
        }
    } else if (identity_set_misses(set) != misses) {
        ret_identity->refusal = S3_ERROR_SLOW_DOWN;
    } else {
        ret_identity->refusal = refusals[outcome];
        ret_identity->why =
            outcome == LOGIN_VOID ? "This session has been revoked, or the identity that it was issued for no longer exists." : NULL;
    }
    (void)pthread_mutex_unlock(&directory->lock);
    return outcome == LOGIN_OK && !is_turned_off && !must_wait;
}

static bool login_again(struct users_directory *directory, struct identity_term term, struct auth_identity *ret_identity)
{
    struct principal *principal = NULL;
    struct slice secret = SLICE_EMPTY;
    if (!recent_logins_find(directory->recent, term, env_wall_ms(directory->config.env), &principal, &secret)) {
        return false;
    }
    identity_fill(secret, principal, ret_identity);
    principal_unref(principal);
    return true;
}

static bool key_find(void *data, struct slice access_key, struct auth_identity *ret_identity)
{
    struct users_directory *directory = data;
    const struct credentials *root = directory->config.credentials;
    if (!slice_equal_str(access_key, root->access_key)) {
        const struct identity_term term = identity_term_key(access_key);
        return login_again(directory, term, ret_identity) || login(directory, access_key, NULL, &term, ret_identity);
    }
    if (directory->config.refuses_root) {
        root_refuse(ret_identity);
        return false;
    }
    identity_fill(slice_str(root->secret_key), directory->config.root, ret_identity);
    return true;
}

static bool session_find(void *data, struct slice access_key, struct slice token, struct auth_identity *ret_identity)
{
    if (ret_identity->as_of_ms != 0) { /* what held at another time is neither remembered nor taken from memory */
        return login(data, access_key, &token, NULL, ret_identity);
    }
    const struct identity_term term = identity_login_session_term(access_key, token);
    return login_again(data, term, ret_identity) || login(data, access_key, &token, &term, ret_identity);
}

struct auth_identities users_directory_identities(struct users_directory *directory)
{
    return (struct auth_identities){ key_find, directory, session_find };
}

bool users_directory_is_current(void *data)
{
    const struct users_directory *directory = data;
    return leased_cache_state(&directory->cache, env_now_ns(directory->config.env)) != LEASED_EXPIRED;
}

static bool account_find(void *data, enum account_question question, struct slice text, struct principal **ret_found)
{
    struct users_directory *directory = data;
    (void)pthread_mutex_lock(&directory->lock);
    const uint64_t misses = identity_set_misses(directory->set);
    struct principal *found = identity_account(directory->set, question, text);
    const bool is_known = identity_set_misses(directory->set) == misses;
    *ret_found = is_known && found != NULL ? principal_ref(found) : NULL;
    (void)pthread_mutex_unlock(&directory->lock);
    return is_known;
}

static bool admits_only_root(void *data)
{
    return atomic_load(&((struct users_directory *)data)->admits_only_root);
}

struct account_source users_directory_accounts(struct users_directory *directory)
{
    return (struct account_source){ account_find, users_directory_refresh, directory, admits_only_root };
}

struct users_directory_stats users_directory_stats(struct users_directory *directory)
{
    (void)pthread_mutex_lock(&directory->lock);
    const struct users_directory_stats stats = { identity_set_count(directory->set), identity_set_bytes(directory->set) };
    (void)pthread_mutex_unlock(&directory->lock);
    return stats;
}
