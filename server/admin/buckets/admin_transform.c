/* All transforms are one setting, which is read, changed and written in one job of admin_jobs. */
#include "server/admin/buckets/admin_transform.h"

#include "common/base/level.h"
#include "common/base/mem.h"
#include "features/identity/store/users_change.h"
#include "features/transforms/function_caller.h"
#include "features/transforms/function_post.h"
#include "gateway/events/account_use.h"
#include "gateway/events/target_list.h"
#include "gateway/request/transform_view.h"
#include "server/admin/buckets/admin_journal.h"
#include "server/admin/buckets/limit_verbs.h"
#include "server/admin/buckets/outbound_settings.h"
#include "server/admin/security/account_sets.h"
#include "server/cluster/roles/server_journal.h"
#include "server/server.h"

#include <inttypes.h>

#define TIMEOUT_S 60 /* as at AWS */
#define TIMEOUT_S_MAX 900
#define PARALLEL 32
#define SIZE_BYTES (UINT64_C(5) << 30)
#define PREFIX_BYTES_MAX 1024

struct transforms {
    struct server *server;
    const struct admin_query *query;
    struct meta_call call; /* that the list borrows */
    struct transform_list list;
    struct transform room[TRANSFORMS_MAX];
    struct transform_path path_room[TRANSFORM_PATHS_MAX];
};

typedef unsigned transforms_verb(struct transforms *all, const struct admin_query *query, json_t **ret_json, struct error *e);

static unsigned verb_run(const struct admin_query *query, transforms_verb *verb, json_t **ret_json, struct error *e)
{
    struct transforms *all = mem_zalloc(sizeof(*all));
    struct transform_list stored = { .count = 0 };
    unsigned status = http_status_of(meta_call_setting(query->process, &all->call, TRANSFORMS_SETTING, e));
    if (status == 200 && transform_list_decode(all->call.op.setting.value, &all->call.arena, &stored) != ERRC_OK) {
        status = server_fail(e, 500, "the list of transforms cannot be read");
    }
    if (status == 200) {
        all->server = query->server;
        all->query = query;
        all->list = (struct transform_list){ stored.count, stored.path_count, all->room, all->path_room };
        for (uint32_t i = 0; i < stored.count; i++) {
            all->room[i] = stored.transforms[i];
        }
        for (uint32_t i = 0; i < stored.path_count; i++) {
            all->path_room[i] = stored.paths[i];
        }
        status = verb(all, query, ret_json, e);
    }
    meta_call_end(&all->call);
    mem_free(all);
    return status;
}

/* The answer says that every gateway goes by the new list. */
static void gateways_await(const struct admin_query *query, struct slice setting)
{
    struct server *server = query->server;
    if (server->cluster != NULL || gateway_transforms_set(server->s3.gateway, setting, env_now_ns(server->env)) != ERRC_OK) {
        admin_delay(query, leased_cache_wait_ms(TRANSFORM_LEASE_MS));
    }
}

static unsigned transforms_put(const struct transforms *all, struct error *e)
{
    struct enc value = ENC_INIT;
    transform_list_encode(&value, &all->list);
    unsigned status = http_status_of(service_level_check(&all->server->context, "transforms", TRANSFORMS_LEVEL, e));
    status = status == 200 ? journal_setting_put(all->server, TRANSFORMS_SETTING, enc_slice(&value), e) : status;
    if (status == 200) {
        gateways_await(all->query, enc_slice(&value));
    }
    enc_free(&value);
    return status;
}

static json_t *transform_json(const struct transforms *all, const struct transform *transform)
{
    const struct transform_list *list = &all->list;
    json_t *paths = json_array();
    for (const struct transform_path *path = list->paths; path < list->paths + list->path_count; path++) {
        if (slice_equal(path->name, transform->name)) {
            json_t *row = json_pack("{s:o,s:o}", "bucket", identity_text_json(path->bucket), "prefix", identity_text_json(path->prefix));
            (void)json_object_set_new(row, "accounts", account_set_json(all->server, path->owner));
            (void)json_array_append_new(paths, row);
        }
    }
    return json_pack("{s:o,s:o,s:I,s:I,s:I,s:I,s:o,s:o}", "name", identity_text_json(transform->name), "url",
                     identity_text_json(transform->place), "timeout_seconds", (json_int_t)transform->timeout_s, "parallel",
                     (json_int_t)transform->parallel, "max_object_bytes", (json_int_t)transform->object_bytes_max, "max_answer_bytes",
                     (json_int_t)transform->answer_bytes_max, "paths", paths, "accounts",
                     account_set_json(all->server, transform->accounts));
}

static unsigned put_show(struct transforms *all, const struct transform *transform, json_t **ret_json, struct error *e)
{
    unsigned status = transforms_put(all, e);
    *ret_json = status == 200 ? transform_json(all, transform) : NULL;
    return status;
}

static unsigned meant_find(struct transforms *all, const struct admin_query *query, struct transform **ret, struct error *e)
{
    const char *name = identity_body_text(query, "name");
    *ret = transform_list_find(&all->list, slice_str(name));
    return *ret != NULL ? 200 : identity_fail(e, 404, "there is no transform '%.64s': see 'cairn transform list'", name);
}

static bool replaces(const struct admin_query *query)
{
    return json_is_true(json_object_get(query->body, "replace"));
}

/* ---- list, add, remove ---- */

static unsigned list_show(struct transforms *all, const struct admin_query *query, json_t **ret_json, struct error *e)
{
    (void)query;
    (void)e;
    *ret_json = json_pack("{s:[]}", "transforms");
    for (uint32_t i = 0; i < all->list.count; i++) {
        (void)json_array_append_new(json_object_get(*ret_json, "transforms"), transform_json(all, &all->room[i]));
    }
    return 200;
}

static unsigned limits_read(const json_t *body, struct transform *transform, struct error *e)
{
    uint64_t timeout_s = TIMEOUT_S, parallel = PARALLEL;
    transform->object_bytes_max = transform->answer_bytes_max = SIZE_BYTES;
    const struct { const char *name; uint64_t most, *value; } limits[] = {
        { "timeout_seconds", TIMEOUT_S_MAX, &timeout_s }, { "parallel", FUNCTION_PARALLEL_MAX, &parallel },
        { "max_object_bytes", INT64_MAX, &transform->object_bytes_max }, { "max_answer_bytes", INT64_MAX, &transform->answer_bytes_max },
    };
    for (size_t i = 0; i < sizeof(limits) / sizeof(limits[0]); i++) {
        const json_t *given = json_object_get(body, limits[i].name);
        if (given != NULL && (json_integer_value(given) < 1 || (uint64_t)json_integer_value(given) > limits[i].most)) {
            return identity_fail(e, 400, "'%s' must be a whole number from 1 to %" PRIu64, limits[i].name, limits[i].most);
        }
        *limits[i].value = given != NULL ? (uint64_t)json_integer_value(given) : *limits[i].value;
    }
    transform->timeout_s = (uint32_t)timeout_s;
    transform->parallel = (uint32_t)parallel;
    return 200;
}

static unsigned transform_place(struct transforms *all, const struct admin_query *query, const struct transform *transform,
                                json_t **ret_json, struct error *e)
{
    struct transform *place = transform_list_find(&all->list, transform->name);
    if (place != NULL && !replaces(query)) {
        return server_fail(e, 409, "a transform with this name already exists: --replace changes its URL, settings and limits");
    }
    if (place == NULL && all->list.count == TRANSFORMS_MAX) {
        return identity_fail(e, 409, "there are %d transforms already: remove some", TRANSFORMS_MAX);
    }
    struct enc accounts = ENC_INIT;
    unsigned status = account_set_read(query, place != NULL ? place->accounts : SLICE_EMPTY, &accounts, e);
    if (status == 200) {
        if (place == NULL) {
            place = &all->room[all->list.count++];
        }
        *place = *transform;
        place->accounts = enc_slice(&accounts);
        status = put_show(all, place, ret_json, e);
    }
    enc_free(&accounts);
    return status;
}

static unsigned transform_add(struct transforms *all, const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct transform transform = { .name = slice_str(identity_body_text(query, "name")) };
    json_t *settings = json_object_get(query->body, "settings");
    if (!target_name_valid(transform.name) || !json_is_object(settings)) {
        return server_fail(e, 400, "a transform needs a URL, and a name of 1 to 64 letters, digits, '-', '_' and '.'");
    }
    struct target_config config;
    struct enc box = ENC_INIT;
    unsigned status = function_config_read(settings, &config, e) == ERRC_OK ? limits_read(query->body, &transform, e) : 400;
    if (status == 200) {
        status = outbound_settings_check(query, e);
    }
    if (status == 200) {
        uint8_t key[SEALED_BOX_KEY_BYTES];
        server_transforms_key(all->server, key);
        target_config_seal(&config, all->server->env, key, transform.name, &box);
        mem_wipe(key, sizeof(key));
        transform.place = slice_str(config.place);
        transform.box = enc_slice(&box);
        status = transform_place(all, query, &transform, ret_json, e);
    }
    enc_free(&box);
    target_config_end(&config);
    return status;
}

static unsigned transform_remove(struct transforms *all, const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct transform *meant;
    if (meant_find(all, query, &meant, e) != 200) {
        return 404;
    }
    for (const struct transform_path *path = all->path_room; path < all->path_room + all->list.path_count; path++) {
        if (slice_equal(path->name, meant->name)) {
            return identity_fail(e, 409,
                                 "a path of the bucket %.*s is bound to it: run 'cairn transform unbind' first, after which objects there "
                                 "are served untransformed",
                                 (int)path->bucket.len, (const char *)path->bucket.data);
        }
    }
    const struct transform removed = *meant;
    memmove(meant, meant + 1, (size_t)(&all->room[--all->list.count] - meant) * sizeof(*meant));
    return put_show(all, &removed, ret_json, e);
}

/* ---- paths ---- */

/* Returns the entry of just this path; NULL: it has none. */
static struct transform_path *path_read(struct transforms *all, const struct admin_query *query, struct transform_path *ret)
{
    *ret = (struct transform_path){ slice_str(identity_body_text(query, "bucket")), slice_str(identity_body_text(query, "prefix")),
                                    slice_str(identity_body_text(query, "name")), SLICE_EMPTY };
    struct transform_path *longest = transform_list_path(&all->list, ret->bucket, SLICE_EMPTY, ret->prefix);
    return longest != NULL && longest->prefix.len == ret->prefix.len ? longest : NULL;
}

/* The path keeps no owner below level 11, nor if its bucket does not exist. */
static unsigned owner_fill(struct transforms *all, struct transform_path *path, struct error *e)
{
    META_CALL(call);
    const unsigned status = http_status_of(meta_call_bucket(&all->server->context, &call, path->bucket, e));
    if (status == 200 && call.op.buckets.count > 0 && voter_level(all->server->voter) >= LEVEL_TENANTS) {
        path->owner = arena_copy(&all->call.arena, call.op.buckets.buckets[0].owner);
    }
    return status;
}

static unsigned owners_fill(struct transforms *all, const struct admin_query *query, json_t **ret_json, struct error *e)
{
    bool has_changed = false;
    (void)query;
    (void)ret_json;
    for (struct transform_path *path = all->path_room; path < all->path_room + all->list.path_count; path++) {
        if (path->owner.len > 0) {
            continue;
        }
        if (owner_fill(all, path, e) != 200) {
            return 503;
        }
        has_changed = has_changed || path->owner.len > 0;
    }
    return has_changed ? transforms_put(all, e) : 200;
}

bool admin_transform_owners_fill(struct server *server)
{
    return verb_run(&(struct admin_query){ .server = server, .process = &server->context }, owners_fill, NULL, &(struct error)ERROR_INIT) ==
           200;
}

static unsigned path_bind(struct transforms *all, const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct transform *meant;
    struct transform_path path, *place = path_read(all, query, &path);
    uint64_t bucket_id;
    unsigned status = meant_find(all, query, &meant, e);
    /* A name that is mistyped would leave the bucket that was meant open. */
    status = status == 200 ? journal_bucket_find(all->server, identity_body_text(query, "bucket"), &bucket_id, e) : status;
    if (status == 200) {
        status = owner_fill(all, &path, e);
    }
    if (status != 200) {
        return status;
    }
    if (!account_may_use(meant->accounts, path.owner)) {
        return server_fail(e, 409, "the transform's --accounts do not include the bucket's account");
    }
    if (path.prefix.len > PREFIX_BYTES_MAX) {
        return identity_fail(e, 400, "a prefix can have at most %d bytes", PREFIX_BYTES_MAX);
    }
    if (place != NULL && !slice_equal(place->name, path.name) && !replaces(query)) {
        return identity_fail(e, 409, "the path is bound to %.*s: --replace binds it to this one instead", (int)place->name.len,
                             (const char *)place->name.data);
    }
    if (place == NULL && all->list.path_count == TRANSFORM_PATHS_MAX) {
        return identity_fail(e, 409, "%d paths are bound already: unbind some", TRANSFORM_PATHS_MAX);
    }
    *(place != NULL ? place : &all->path_room[all->list.path_count++]) = path;
    return put_show(all, meant, ret_json, e);
}

static unsigned path_unbind(struct transforms *all, const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct transform *meant;
    struct transform_path path, *place = path_read(all, query, &path);
    if (meant_find(all, query, &meant, e) != 200) {
        return 404;
    }
    if (place == NULL || !slice_equal(place->name, path.name)) {
        return server_fail(e, 404, "this path is not bound to the transform: see 'cairn transform list'");
    }
    memmove(place, place + 1, (size_t)(&all->path_room[--all->list.path_count] - place) * sizeof(*place));
    return put_show(all, meant, ret_json, e);
}

/* ---- the routes ---- */

unsigned admin_transforms(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return verb_run(query, list_show, ret_json, e);
}

unsigned admin_transform_add(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return verb_run(query, transform_add, ret_json, e);
}

unsigned admin_transform_remove(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return verb_run(query, transform_remove, ret_json, e);
}

unsigned admin_transform_bind(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return verb_run(query, path_bind, ret_json, e);
}

unsigned admin_transform_unbind(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return verb_run(query, path_unbind, ret_json, e);
}
