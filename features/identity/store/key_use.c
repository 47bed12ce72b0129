#include "features/identity/store/key_use.h"

#include "common/base/hex.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/messages/metadata_last_use.h"
#include "features/identity/store/users_view.h"
#include "features/service/service_context.h"

#define SINCE "last-use-since"
#define NAME_BYTES     (sizeof(META_SETTING_LAST_USE) + 2 * IDENTITY_TERM_BYTES)
#define NOTED_MAX 16384u
#define VIEW_TERMS_MAX 256 /* a view keeps what it has read */

struct noted_use {
    struct identity_term term;
    const char *service;
};

struct key_use {
    struct service_context *process;
    struct task task;
    atomic_bool stopping;
    pthread_mutex_t lock;
    struct executor *executor; /* under it, like the next ones; made when it is first needed */
    struct enc noted;          /* of struct noted_use */
    bool is_posted;
};

/* ---- settings ---- */

static const char *name_of(struct identity_term term, char name[NAME_BYTES])
{
    memcpy(name, META_SETTING_LAST_USE, sizeof(META_SETTING_LAST_USE));
    hex_encode(term.bytes, sizeof(term.bytes), name + strlen(META_SETTING_LAST_USE));
    return name;
}

static enum errc use_read(struct service_context *process, const char *name, uint64_t *ret_ms, char ret_service[KEY_USE_SERVICE_BYTES],
                          struct error *e)
{
    META_CALL(call);
    const enum errc rc = meta_call_setting(process, &call, name, e);
    struct dec dec = dec_of(call.op.setting.value);
    *ret_ms = dec_left(&dec) > 0 ? dec_uint(&dec) : 0;
    const struct slice service = dec_left(&dec) > 0 ? dec_bytes(&dec) : SLICE_EMPTY;
    memset(ret_service, 0, KEY_USE_SERVICE_BYTES);
    if (service.len > 0 && service.len < KEY_USE_SERVICE_BYTES) {
        memcpy(ret_service, service.data, service.len);
    }
    return rc;
}

static enum errc time_read(struct service_context *process, const char *name, uint64_t *ret_ms, struct error *e)
{
    char service[KEY_USE_SERVICE_BYTES];
    return use_read(process, name, ret_ms, service, e);
}

/* 0: the setting goes. `service` may be NULL; earlier releases ignore it. */
static enum errc time_write(struct service_context *process, const char *name, uint64_t wall_ms, const char *service, struct error *e)
{
    struct enc value = ENC_INIT;
    uint8_t outcome;
    if (wall_ms != 0) {
        enc_uint(&value, wall_ms);
    }
    if (service != NULL) {
        enc_bytes(&value, slice_str(service));
    }
    const struct meta_command command = { .type = META_CMD_SETTING_PUT, .setting_put = { slice_str(name), enc_slice(&value) } };
    const enum errc rc = meta_call_outcome(process, &command, &outcome, e);
    enc_free(&value);
    return rc;
}

enum errc key_use_read(struct service_context *process, struct identity_term term, uint64_t *ret_ms, struct error *e)
{
    char name[NAME_BYTES];
    return time_read(process, name_of(term, name), ret_ms, e);
}

enum errc key_use_read_service(struct service_context *process, struct identity_term term, uint64_t *ret_ms,
                               char ret_service[KEY_USE_SERVICE_BYTES], struct error *e)
{
    char name[NAME_BYTES];
    return use_read(process, name_of(term, name), ret_ms, ret_service, e);
}

enum errc key_use_since(struct service_context *process, uint64_t *ret_ms, struct error *e)
{
    return time_read(process, SINCE, ret_ms, e);
}

enum errc key_use_begin(struct service_context *process, struct error *e)
{
    uint64_t since_ms = 0;
    const enum errc rc = key_use_since(process, &since_ms, e);
    return rc == ERRC_OK && since_ms == 0 ? time_write(process, SINCE, env_wall_ms(process->env), NULL, e) : rc;
}

/* A failure leaves a row that nobody asks for. */
static void term_forget(struct service_context *process, struct identity_term term)
{
    struct error e = ERROR_INIT;
    char name[NAME_BYTES];
    uint64_t used_ms = 0;
    if (time_read(process, name_of(term, name), &used_ms, &e) == ERRC_OK && used_ms != 0 &&
        time_write(process, name, 0, NULL, &e) != ERRC_OK) {
        error_clear(&e);
    }
}

void key_use_forget(struct service_context *process, const struct identity *before, const struct identity *after)
{
    if (before->kind == IDENTITY_ROLE && after == NULL) {
        term_forget(process, identity_term_name(IDENTITY_ROLE, before->name));
    }
    for (uint32_t i = 0; i < before->key_count; i++) {
        bool stays = false;
        for (uint32_t k = 0; after != NULL && k < after->key_count; k++) {
            stays = stays || slice_equal(after->keys[k].access_key, before->keys[i].access_key);
        }
        if (!stays) {
            term_forget(process, identity_term_key(before->keys[i].access_key));
        }
    }
}

/* ---- the writer ---- */

static enum errc term_write(struct service_context *process, struct identity_set *set, struct identity_term term, const char *service,
                            struct error *e)
{
    char name[NAME_BYTES];
    uint64_t used_ms = 0;
    const uint64_t now_ms = env_wall_ms(process->env);
    const enum errc rc = time_read(process, name_of(term, name), &used_ms, e);
    const bool is_due = rc == ERRC_OK && used_ms + KEY_USE_EVERY_MS <= now_ms;
    return is_due && identity_set_get(set, term) != NULL ? time_write(process, name, now_ms, service, e) : rc; /* else deleted meanwhile */
}

/* False: the metadata do not answer, or are below level 9. */
static bool terms_write(struct key_use *use, const struct noted_use *terms, size_t count)
{
    struct error e = ERROR_INIT;
    struct identity_set *set = NULL;
    bool ok = users_view_open(use->process, &set, &e) == ERRC_OK && users_view_level(set) >= META_IDENTITY_LEVEL &&
              key_use_begin(use->process, &e) == ERRC_OK;
    for (size_t i = 0; ok && i < count; i++) {
        ok = !atomic_load(&use->stopping) && term_write(use->process, set, terms[i].term, terms[i].service, &e) == ERRC_OK;
    }
    users_view_close(set);
    return ok;
}

/* What cannot be written is dropped: a key that is in use is noted again in an hour. */
static void on_noted(struct task *task)
{
    struct key_use *use = container_of(task, struct key_use, task);
    (void)pthread_mutex_lock(&use->lock);
    struct enc noted = use->noted;
    use->noted = (struct enc)ENC_INIT;
    use->is_posted = false;
    (void)pthread_mutex_unlock(&use->lock);
    const struct noted_use *terms = (const void *)noted.data;
    const size_t count = noted.len / sizeof(*terms);
    bool ok = true;
    for (size_t at = 0; ok && at < count; at += VIEW_TERMS_MAX) {
        ok = !atomic_load(&use->stopping) && terms_write(use, terms + at, count - at < VIEW_TERMS_MAX ? count - at : VIEW_TERMS_MAX);
    }
    enc_free(&noted);
}

bool key_use_note(struct key_use *use, struct identity_term term, const char *service)
{
    const struct noted_use noted = { .term = term, .service = service };
    struct env *env = use->process->env;
    (void)pthread_mutex_lock(&use->lock);
    const bool has_room = use->noted.len / sizeof(noted) < NOTED_MAX;
    if (has_room) {
        enc_raw(&use->noted, &noted, sizeof(noted));
    }
    if (!use->is_posted) {
        use->executor = use->executor != NULL ? use->executor : env->vt->executor_create(env, "key-use", 1);
        use->is_posted = true;
        executor_post(use->executor, &use->task);
    }
    (void)pthread_mutex_unlock(&use->lock);
    return has_room;
}

struct key_use *key_use_create(struct service_context *process)
{
    struct key_use *use = mem_zalloc(sizeof(*use));
    use->process = process;
    use->task.run = on_noted;
    (void)pthread_mutex_init(&use->lock, NULL);
    return use;
}

void key_use_destroy(struct key_use *use)
{
    atomic_store(&use->stopping, true);
    if (use->executor != NULL) {
        executor_destroy(use->executor);
    }
    enc_free(&use->noted);
    (void)pthread_mutex_destroy(&use->lock);
    mem_free(use);
}
