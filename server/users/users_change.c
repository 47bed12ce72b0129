/*
 *   READ everything -> DECIDE -> WRITE -> what the gateways knew is void
 *     ^ something has changed meanwhile ---'
 */
#include "server/users/users_change.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "gateway/s3/s3_time.h"
#include "server/server.h"
#include "server/users/users_directory.h"
#include "server/users/users_lookup.h"
#include "server/users/users_read.h"

#include <stdarg.h>
#include <stdio.h>
#include <time.h>

#define ATTEMPTS_MAX 10

/* ---- reading and writing ---- */

struct read_there {
    struct users_read read;
    struct waiter waiter;
};

static void on_read(struct users_read *read)
{
    waiter_wake(read->data, read->status);
}

static void read_there(void *data)
{
    users_read_start(&((struct read_there *)data)->read);
}

enum errc users_set_read(struct server *server, struct identity_set **ret_set, struct error *e)
{
    struct read_there there = { .read = { .meta = &server->meta, .executor = server->completions, .root = server->root, .done = on_read } };
    there.read.data = &there.waiter;
    identity_record_key(&server->credentials, there.read.key);
    waiter_init(&there.waiter);
    wait_run(server->completions, read_there, &there);
    if (waiter_wait(&there.waiter) != ERRC_OK) {
        return error_set(e, there.read.status, "%s", there.read.error.text);
    }
    *ret_set = there.read.set;
    return ERRC_OK;
}

static unsigned target_write(struct users_change *change, bool *ret_stale)
{
    struct server *server = change->server;
    struct enc record = ENC_INIT;
    struct meta_op op;
    char name[IDENTITY_RECORD_NAME_BYTES];
    uint8_t key[SEALED_BOX_KEY_BYTES], nonce[SEALED_BOX_NONCE_BYTES];
    enum errc rc = ERRC_OK;
    if (!change->remove) {
        identity_record_key(&server->credentials, key);
        env_random(server->env, nonce, sizeof(nonce));
        rc = identity_record_seal(&change->target, key, nonce, &record);
        mem_wipe(key, sizeof(key));
    }
    if (rc != ERRC_OK) {
        enc_free(&record);
        return identity_fail(change->e, 409, "all that belongs to '%.*s' is more than %u KiB: use policies that are shared",
                             (int)change->target.name.len, (const char *)change->target.name.data, IDENTITY_RECORD_BYTES_MAX >> 10);
    }
    identity_record_name(change->target.kind, change->target.name, name);
    const struct meta_command command = {
        .type = META_CMD_IDENTITY_PUT,
        .identity_put = { slice_str(name), enc_slice(&record), change->remove, true, identity_set_revision(change->set) },
    };
    rc = wait_propose(&server->meta, server->completions, &op, &command, change->e);
    *ret_stale = rc == ERRC_OK && op.result.outcome == META_STALE;
    bool taken = rc == ERRC_OK && op.result.outcome == META_OK;
    bool is_stand_by = rc == ERRC_OK && op.result.outcome == META_STAND_BY;
    meta_op_release(&op);
    enc_free(&record);
    if (is_stand_by) {
        return server_fail(change->e, 409, ADMIN_STAND_BY);
    }
    return taken || *ret_stale ? 200 : rc == ERRC_OK ? server_fail(change->e, 500, "the change was not taken") : 503;
}

/* When the verb has ended, the change is in force at every gateway: what one knew before it does not count any more. */
static void gateways_await(struct server *server)
{
    server_identities_await(server);
    if (server->cluster != NULL) {
        const long ms = (long)IDENTITY_DIRECTORY_LEASE_MS + 100; /* clocks do not run quite alike */
        struct timespec rest = { .tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000 };
        while (nanosleep(&rest, &rest) != 0) {
        }
    }
}

static void change_log(const struct users_change *change)
{
    LOG_INFO(log_event(change->remove ? "identity_removed" : "identity_changed"), log_text("kind", identity_kind_text(change->target.kind)),
             log_slice("name", change->target.name));
}

/* The answer says what is there now: a reader of it need not guess what the change has done. */
static unsigned answer_make(const struct users_change *change, identity_answer *answer, json_t **ret_json, struct error *e)
{
    struct identity_set *set = NULL;
    if (users_set_read(change->server, &set, e) != ERRC_OK) {
        return 503;
    }
    *ret_json = answer(change, set);
    identity_set_unref(set);
    return 200;
}

unsigned users_change_run(const struct admin_query *query, identity_decide *decide, identity_answer *answer, json_t **ret_json,
                             struct error *e)
{
    struct server *server = query->server;
    unsigned status = 200;
    bool stale = true;
    for (unsigned attempt = 0; status == 200 && stale; attempt++) {
        struct identity_set *set = NULL;
        if (attempt == ATTEMPTS_MAX) {
            return server_fail(e, 503, "others change users, groups or policies all the time: try again");
        }
        if (users_set_read(server, &set, e) != ERRC_OK) {
            return 503;
        }
        struct users_change change = { .server = server, .query = query, .set = set, .now_ms = env_wall_ms(server->env), .e = e };
        status = decide(&change);
        stale = false;
        if (status == 200 && !change.same) {
            status = target_write(&change, &stale);
        }
        if (status == 200 && !stale) {
            change_log(&change);
            gateways_await(server);
            status = change.afterwards != NULL ? change.afterwards(&change) : 200;
            status = status == 200 ? answer_make(&change, answer, ret_json, e) : status;
        }
        mem_wipe(change.secret_key, sizeof(change.secret_key));
        identity_set_unref(set);
    }
    return status;
}

unsigned identity_show_run(const struct admin_query *query, json_t *(*show)(const struct admin_query *query, const struct identity_set *set,
                                                                           unsigned *ret_status, struct error *e),
                           json_t **ret_json, struct error *e)
{
    struct identity_set *set = NULL;
    unsigned status = 200;
    if (users_set_read(query->server, &set, e) != ERRC_OK) {
        return 503;
    }
    *ret_json = show(query, set, &status, e);
    identity_set_unref(set);
    return status;
}

/* ---- what a request means ---- */

const char *identity_body_text(const struct admin_query *query, const char *name)
{
    const char *text = json_string_value(json_object_get(query->body, name));
    return text != NULL ? text : "";
}

unsigned identity_fail(struct error *e, unsigned status, const char *format, ...)
{
    char text[ERROR_TEXT_BYTES];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args); /* a long list is cut off */
    va_end(args);
    return server_fail(e, status, text);
}

unsigned identity_target(struct users_change *change, enum identity_kind kind, const char *name)
{
    const struct identity *found = identity_set_find(change->set, kind, slice_str(name));
    const char *what = identity_kind_text(kind);
    if (found == NULL) {
        return identity_fail(change->e, 404, "there is no %s '%.128s': see 'cairn %s list'", what, name, what);
    }
    if (found->damage != ERRC_OK && !found->canned) {
        return identity_fail(change->e, 409, "the record of %s '%.128s' cannot be read (%s): delete it and make it anew", what, name,
                             errc_text(found->damage));
    }
    change->target = *found;
    return 200;
}

unsigned identity_target_new(struct users_change *change, enum identity_kind kind, const char *name, const char *id_prefix)
{
    const char *what = identity_kind_text(kind);
    if (!identity_name_valid(kind, slice_str(name))) {
        return identity_fail(change->e, 400, "a %s is called by 1 to %d of A-Z, a-z, 0-9 and _+=,.@-", what,
                             kind == IDENTITY_USER ? USER_NAME_BYTES_MAX : IDENTITY_NAME_BYTES_MAX);
    }
    if (identity_set_find(change->set, kind, slice_str(name)) != NULL) {
        return identity_fail(change->e, 409, "there is a %s '%s' already (names differ in more than case)", what, name);
    }
    if (identity_set_count(change->set) >= IDENTITIES_MAX) {
        return identity_fail(change->e, 409, "there are %d users, groups and policies already: delete some", IDENTITIES_MAX);
    }
    credentials_id_make(change->server->env, id_prefix, change->id);
    change->target = (struct identity){ .kind = kind, .name = slice_str(name), .id = slice_str(change->id), .created_ms = change->now_ms };
    return 200;
}

unsigned identity_target_holder(struct users_change *change)
{
    const char *user = identity_body_text(change->query, "user");
    const char *group = identity_body_text(change->query, "group");
    if ((*user != '\0') == (*group != '\0')) {
        return server_fail(change->e, 400, "name a user or a group: --user NAME or --group NAME");
    }
    return *user != '\0' ? identity_target(change, IDENTITY_USER, user) : identity_target(change, IDENTITY_GROUP, group);
}
