/*
 * Admin verbs of storage classes: names of x-amz-storage-class with a code of their own, and the code of a bucket.
 *
 * A class gets placement groups first and its name last: what a gateway finds in the list can be written. A crash between leaves
 * groups that nothing uses yet; the same verb again goes on. Changes are made one at a time, by the voter that leads.
 */
#include "server/admin/cluster/admin_class.h"

#include "common/io/log.h"
#include "features/identity/store/users_change.h"
#include "features/service/default_scheme.h"
#include "gateway/data/cluster_map_durability.h"
#include "server/admin/admin_api.h"
#include "server/admin/cluster/class_medium.h"
#include "server/admin/cluster/tier_forget.h"
#include "server/admin/cluster/tier_view.h"
#include "server/cluster/class_codes.h"
#include "server/cluster/cluster.h"
#include "server/cluster/keys/dir_keys.h"
#include "server/cluster/medium_room.h"
#include "server/metrics/tier_watch.h"
#include "server/server.h"

#include <string.h>

#define CODE_TEXT_BYTES 8
#define STANDARD "STANDARD"
#define NEEDS_PARITY    "a class needs at least one parity shard, to survive the loss of a disk"

static void code_text(uint8_t k, uint8_t m, char text[CODE_TEXT_BYTES])
{
    (void)snprintf(text, CODE_TEXT_BYTES, "%u+%u", k, m); /* two digits each at most */
}

unsigned admin_class_list_put(struct server *server, const struct storage_classes *list, struct error *e)
{
    struct enc value = ENC_INIT;
    storage_classes_encode(&value, list);
    const enum errc rc = meta_setting_write(&server->context, STORAGE_CLASSES_SETTING, enc_slice(&value), e);
    enc_free(&value);
    return http_status_of(rc);
}

unsigned admin_class_empty_check(struct server *server, const struct storage_class *class, struct error *e)
{
    if (!storage_class_is_remote(class)) {
        return 200;
    }
    META_CALL(call);
    if (meta_call_query(&server->context, &call, &(const struct meta_query){ .type = META_QRY_TIERS }, e) != ERRC_OK) {
        return 503;
    }
    const struct tier_figures figures = tier_figures_of(&call.op.tiers, class);
    if (figures.total.bundles > 0 && call.op.tiers.awaits_salvage) {
        return server_fail(e, 409, "the metadata was restored, so the remote may hold newer data: first run 'cairn recovery finish'");
    }
    if (figures.usage.versions > 0) {
        return identity_fail(
            e, 409,
            "the class %s holds data at its remote: first move its versions with "
            "'cairn batch change-class s3://BUCKET --class STANDARD --all-versions'. If it is lost, see docs/guides/restore.md",
            class->name);
    }
    if (figures.total.bundles > figures.total.dead_bundles) {
        return identity_fail(e, 409,
                             "the class %s has no versions, but a deletion or move of its data has not ended: try again later, "
                             "or finish an interrupted move with 'cairn batch change-class'",
                             class->name);
    }
    if (figures.total.bundles > 0) {
        return identity_fail(e, 409,
                             "the class %s still keeps deleted data at its remote: 'cairn class list' shows why. "
                             "To leave that data there, run 'cairn class remove %s --force'",
                             class->name, class->name);
    }
    return 200;
}

static json_t *class_json(const char *name, uint8_t k, uint8_t m, uint8_t medium)
{
    char code[CODE_TEXT_BYTES];
    code_text(k, m, code);
    return json_pack("{s:s,s:s,s:i,s:i,s:f,s:s?}", "name", name, "erasure", code, "disks", k + m, "losses", m, "overhead",
                     (double)(k + m) / k, "medium", medium_name_or_null(medium));
}

unsigned admin_classes(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    struct storage_classes list;
    struct scheme scheme;
    if (class_list_get(server, &list, e) != ERRC_OK || default_scheme_read(query->process, &scheme, e) != ERRC_OK) {
        return 503;
    }
    json_t *classes = json_array();
    (void)json_array_append_new(classes, class_json(STANDARD, scheme.k, scheme.m, list.standard_medium));
    for (unsigned i = 0; i < list.count; i++) {
        if (!storage_class_is_remote(&list.classes[i])) {
            (void)json_array_append_new(classes,
                                        class_json(list.classes[i].name, list.classes[i].k, list.classes[i].m, list.classes[i].medium));
        }
    }
    *ret_json = json_pack("{s:o}", "classes", classes);
    return tier_view_rows(server, &list, classes, e) == ERRC_OK && tier_view_keepers(server, &list, classes, e) == ERRC_OK ? 200 : 503;
}

unsigned admin_class_name_check(const char *name, struct error *e)
{
    if (!storage_class_name_valid(slice_str(name))) {
        return server_fail(e, 400, "a class name must have 1 to 32 characters from A-Z, 0-9, '_' and '-'");
    }
    if (strcmp(name, STANDARD) == 0) {
        return server_fail(e, 400, "STANDARD always uses each bucket's own erasure scheme: see 'cairn bucket class'");
    }
    return 200;
}

/* What the request leaves out stays as it is. */
static unsigned class_read(const struct admin_query *query, const struct storage_class *old, struct layout_class *ret, struct error *e)
{
    *ret = old != NULL ? (struct layout_class){ old->k, old->m, old->medium } : (struct layout_class){ 0 };
    const bool has_code = json_object_get(query->body, "erasure") != NULL;
    if (!has_code && old == NULL) {
        return server_fail(e, 400, "a new class needs an erasure scheme K+M, such as 4+2");
    }
    if (has_code && storage_class_code_parse(identity_body_text(query, "erasure"), &ret->k, &ret->m, e) != ERRC_OK) {
        return 400;
    }
    if (ret->m == 0) {
        return server_fail(e, 400, NEEDS_PARITY);
    }
    return class_medium_read(query, "any", &ret->medium, e);
}

/* Groups alone prove nothing: they outlive the disks that they were planned for. */
static unsigned class_prepare(const struct admin_query *query, const struct meta_cluster_reply *map, struct layout_class class,
                              struct error *e)
{
    const bool is_forced = json_is_true(json_object_get(query->body, "force"));
    if (medium_room_check(map, class, is_forced, e) != ERRC_OK) {
        return 409;
    }
    if (!is_forced && cluster_map_rule(query->server->map) == DURABILITY_ZONE && !medium_room_survives_zone(map, class, NULL)) {
        return identity_fail(e, 409,
                             "the durability rule is 'zone', and %u+%u cannot survive the loss of a zone with these disks: choose a "
                             "narrower scheme, or accept the risk with --force",
                             class.k, class.m);
    }
    const unsigned width = (unsigned)class.k + class.m, count = medium_room_disks(map, MEDIUM_ANY);
    if (count < width && json_object_get(query->body, "erasure") != NULL) {
        return identity_fail(e, 409, "%u+%u needs %u disks that accept writes, and the store has %u", class.k, class.m, width, count);
    }
    return class_groups_make(query->server, class, e);
}

static unsigned named_set(const struct admin_query *query, const struct meta_cluster_reply *map, struct layout_class *class,
                          struct error *e)
{
    const char *name = identity_body_text(query, "name");
    struct storage_classes list;
    unsigned status = admin_class_name_check(name, e);
    if (status != 200) {
        return status;
    }
    if (class_list_get(query->server, &list, e) != ERRC_OK) {
        return 503;
    }
    const struct storage_class *old = storage_classes_find(&list, slice_str(name));
    if (storage_class_is_remote(old)) {
        return identity_fail(e, 409,
                             "%s is a remote class, which has no erasure scheme: choose another name, or run 'cairn class remove %s' first",
                             name, name);
    }
    status = class_read(query, old, class, e);
    if (status != 200) {
        return status;
    }
    if (storage_classes_set(&list, slice_str(name), class->k, class->m, class->medium) != ERRC_OK) {
        return server_fail(e, 409, "there are 16 storage classes already: remove one");
    }
    status = class_prepare(query, map, *class, e);
    return status == 200 ? admin_class_list_put(query->server, &list, e) : status;
}

static unsigned standard_read(const struct admin_query *query, struct layout_class *class, struct error *e)
{
    const bool has_scheme = json_object_get(query->body, "erasure") != NULL;
    if (!has_scheme && json_object_get(query->body, "medium") == NULL) {
        return server_fail(e, 400, "STANDARD takes an erasure scheme K+M, a medium, or both");
    }
    if (has_scheme && storage_class_code_parse(identity_body_text(query, "erasure"), &class->k, &class->m, e) != ERRC_OK) {
        return 400;
    }
    return class_medium_read(query, "any", &class->medium, e);
}

static unsigned scheme_prepare(const struct admin_query *query, const struct meta_cluster_reply *map, struct layout_class class,
                               struct error *e)
{
    if (class.m == 0) {
        return server_fail(e, 400, NEEDS_PARITY);
    }
    if (query->server->options.has_erasure) {
        return server_fail(e, 409,
                           "this server runs with --erasure or MINIO_STORAGE_CLASS_STANDARD, which would undo the change at its next "
                           "start: change or remove that option, and restart it");
    }
    /* Older processes read the scheme only when they start. */
    const enum errc rc = service_level_check(query->process, "changes of the default scheme", LEVEL_MACHINES, e);
    return rc == ERRC_OK ? class_prepare(query, map, class, e) : http_status_of(rc);
}

static unsigned scheme_store(struct server *server, struct layout_class class, struct error *e)
{
    const uint8_t value[] = { class.k, class.m };
    enum errc rc = meta_setting_write(&server->context, SCHEME_SETTING, slice_of(value, sizeof(value)), e);
    if (rc == ERRC_OK && server->cluster == NULL) { /* the number of key shares that a start needs depends on k */
        (void)pthread_mutex_lock(&server->topology_lock);
        rc = dir_keys_settle(server, e);
        (void)pthread_mutex_unlock(&server->topology_lock);
    }
    return http_status_of(rc);
}

static unsigned standard_set(const struct admin_query *query, const struct meta_cluster_reply *map, struct layout_class *class,
                             struct error *e)
{
    struct layout_class old;
    if (class_code_standard(query->server, &old, e) != ERRC_OK) {
        return 503;
    }
    *class = old;
    unsigned status = standard_read(query, class, e);
    const bool changes_scheme = class->k != old.k || class->m != old.m;
    if (status == 200 && json_object_get(query->body, "erasure") != NULL) {
        status = changes_scheme ? scheme_prepare(query, map, *class, e) : class_prepare(query, map, *class, e);
    }
    if (status == 200 && json_object_get(query->body, "medium") != NULL) {
        status = class_medium_set_standard(query, map, *class, e);
    }
    return status == 200 && changes_scheme ? scheme_store(query->server, *class, e) : status;
}

static unsigned class_set(const struct admin_query *query, const struct meta_cluster_reply *map, json_t **ret_json, struct error *e)
{
    const char *name = identity_body_text(query, "name");
    struct layout_class class = { 0 };
    const unsigned status = strcmp(name, STANDARD) == 0 ? standard_set(query, map, &class, e) : named_set(query, map, &class, e);
    if (status == 200) {
        LOG_INFO(log_event("class_set"), log_text("name", name), log_u64("k", class.k), log_u64("m", class.m),
                 log_text("medium", medium_name(class.medium)));
        *ret_json = class_json(name, class.k, class.m, class.medium);
    }
    return status;
}

unsigned admin_class_set(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    META_CALL(map);
    return meta_call_map(query->process, &map, e) == ERRC_OK ? class_set(query, &map.op.cluster, ret_json, e) : 503;
}

unsigned admin_class_remove(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    const char *name = identity_body_text(query, "name");
    struct storage_classes list;
    if (class_list_get(server, &list, e) != ERRC_OK) {
        return 503;
    }
    const struct storage_class *found = storage_classes_find(&list, slice_str(name));
    if (found == NULL) {
        return server_fail(e, 404, "there is no such storage class: see 'cairn class list'");
    }
    const struct storage_class class = *found;
    const bool is_forced = storage_class_is_remote(&class) && json_is_true(json_object_get(query->body, "force"));
    bool has_more = false;
    if (is_forced && tier_forget_some(&server->context, &class, &has_more, e) != ERRC_OK) {
        return http_status_of(e->code);
    }
    if (has_more) {
        *ret_json = json_pack("{s:s,s:b}", "name", name, "unfinished", true);
        return 200;
    }
    unsigned status = admin_class_empty_check(server, &class, e);
    if (status == 200) {
        (void)storage_classes_remove(&list, slice_str(name));
        status = admin_class_list_put(server, &list, e);
    }
    if (status == 200) {
        LOG_INFO(log_event("class_removed"), log_text("name", name));
        *ret_json = json_pack("{s:s,s:s*}", "name", name, "remote", storage_class_is_remote(&class) ? class.tier.remote : NULL);
    }
    return status;
}

unsigned admin_bucket_class(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    const char *bucket = identity_body_text(query, "bucket");
    const char *name = identity_body_text(query, "class");
    struct storage_classes list;
    struct scheme scheme;
    uint8_t outcome;
    if (class_list_get(server, &list, e) != ERRC_OK || default_scheme_read(query->process, &scheme, e) != ERRC_OK) {
        return 503;
    }
    const struct storage_class *class = storage_classes_find(&list, slice_str(name));
    if (class == NULL && strcmp(name, STANDARD) != 0) {
        return server_fail(e, 404, "there is no such storage class: see 'cairn class list'");
    }
    if (storage_class_is_remote(class)) {
        return server_fail(e, 409, "uploads cannot go to a remote class: move objects there with a lifecycle transition");
    }
    struct meta_command command = { .type = META_CMD_BUCKET_CLASS,
                                    .bucket_class = { slice_str(bucket), scheme.k, scheme.m, list.standard_medium, false } };
    if (class != NULL) {
        command.bucket_class.class_k = class->k;
        command.bucket_class.class_m = class->m;
        command.bucket_class.class_medium = class->medium;
        command.bucket_class.has_own_medium = voter_level(server->voter) >= LEVEL_MEDIA;
    }
    if (meta_call_outcome(&server->context, &command, &outcome, e) != ERRC_OK) {
        return 503;
    }
    if (outcome != META_OK) {
        return server_fail(e, outcome == META_NO_BUCKET ? 404 : 409,
                           outcome == META_NO_BUCKET ? "no such bucket" : "the change could not be saved");
    }
    char code[CODE_TEXT_BYTES];
    code_text(command.bucket_class.class_k, command.bucket_class.class_m, code);
    LOG_INFO(log_event("bucket_class_set"), log_text("bucket", bucket), log_text("class", name), log_text("erasure", code));
    *ret_json = json_pack("{s:s,s:s,s:s,s:s?}", "bucket", bucket, "class", name, "erasure", code, "medium",
                          medium_name_or_null(command.bucket_class.class_medium));
    return 200;
}
