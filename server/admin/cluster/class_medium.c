#include "server/admin/cluster/class_medium.h"

#include "features/identity/store/users_change.h"
#include "features/service/caller_watch.h"
#include "server/admin/cluster/admin_class.h"
#include "server/cluster/class_codes.h"
#include "server/cluster/cluster.h"
#include "server/cluster/disks/cluster_layout.h"
#include "server/cluster/keys/dir_keys.h"
#include "server/cluster/medium_room.h"

#define BUCKETS_PAGE     1000
#define TURN_CHANGES_MAX 1000 /* then other changes get their turn */

struct standard_change {
    const struct admin_query *query;
    const struct meta_cluster_reply *map;
    struct layout_class standard;
    struct code_set codes;
    unsigned changes;
};

unsigned class_medium_read(const struct admin_query *query, const char *none, uint8_t *medium, struct error *e)
{
    const json_t *given = json_object_get(query->body, "medium");
    if (given == NULL) {
        return 200;
    }
    if (medium_parse(json_is_null(given) ? none : identity_body_text(query, "medium"), none, medium, e) != ERRC_OK) {
        return 400;
    }
    if (*medium != MEDIUM_ANY && voter_level(query->server->voter) < LEVEL_MEDIA) {
        return server_fail(e, 409, "media can be used once every process runs this release: see 'cairn node list'");
    }
    return 200;
}

static unsigned groups_make(struct server *server, struct layout_class class, struct error *e)
{
    META_CALL(call);
    cluster_map_begin(server);
    if (meta_call_map(&server->context, &call, e) != ERRC_OK) {
        return 503;
    }
    const enum errc rc = cluster_layout_class(server, &call.op.cluster, class, e);
    if (rc != ERRC_OK) {
        return rc == ERRC_UNAVAILABLE || rc == ERRC_LIMIT || rc == ERRC_CONFLICT ? 409 : 503;
    }
    if (server->cluster != NULL) {
        cluster_topology_changed(server);               /* disks that are offline now belong into its groups when they are back */
    } else if (dir_keys_settle(server, e) != ERRC_OK) { /* more directories may be lost now */
        return 503;
    }
    return server_map_await(server, e) == ERRC_OK ? 200 : 503;
}

unsigned class_groups_make(struct server *server, struct layout_class class, struct error *e)
{
    if (caller_watch_check(e) != ERRC_OK) {
        return 503;
    }
    caller_watch_note_change(); /* the map and the shares of the key change by other ways than meta_call.h */
    (void)pthread_mutex_lock(&server->topology_lock);
    const unsigned status = groups_make(server, class, e);
    (void)pthread_mutex_unlock(&server->topology_lock);
    return status;
}

static unsigned code_check(struct standard_change *change, uint8_t k, uint8_t m, struct error *e)
{
    const struct layout_class code = { k, m, change->standard.medium };
    const bool is_forced = json_is_true(json_object_get(change->query->body, "force"));
    return !code_set_add(&change->codes, code) || medium_room_check(change->map, code, is_forced, e) == ERRC_OK ? 200 : 409;
}

static unsigned bucket_check(struct standard_change *change, const struct meta_bucket *bucket, struct error *e)
{
    const unsigned status = code_check(change, bucket->class_k, bucket->class_m, e);
    if (status != 200) {
        (void)error_wrap(e, "the bucket %.*s", (int)bucket->name.len, (const char *)bucket->name.data);
    }
    return status;
}

static unsigned bucket_change(struct standard_change *change, const struct meta_bucket *bucket, struct error *e)
{
    const struct meta_command command = {
        .type = META_CMD_BUCKET_CLASS, .bucket_class = { bucket->name, bucket->class_k, bucket->class_m, change->standard.medium, false }
    };
    uint8_t outcome;
    if (meta_call_outcome(change->query->process, &command, &outcome, e) != ERRC_OK) {
        return 503;
    }
    if (outcome != META_OK && outcome != META_NO_BUCKET) {
        return identity_fail(e, 409, "the bucket %.*s could not be changed", (int)bucket->name.len, (const char *)bucket->name.data);
    }
    if (++change->changes == TURN_CHANGES_MAX && change->query->wait != NULL) {
        caller_watch_allow_stop(); /* the same command goes on from here */
        admin_repeat(change->query->wait, 0);
        return server_fail(e, 503, "some buckets have yet to be changed: repeat the command");
    }
    return 200;
}

/* Visits the buckets that follow STANDARD and do not have the new medium yet. */
static unsigned buckets_visit(struct standard_change *change,
                              unsigned (*visit)(struct standard_change *, const struct meta_bucket *, struct error *), struct error *e)
{
    META_PAGES(pages, .type = META_QRY_BUCKETS, .limit = BUCKETS_PAGE);
    const struct meta_buckets_reply *page = &pages.call.op.buckets;
    unsigned status = 200;
    while (status == 200 && meta_pages_next(change->query->process, &pages, e)) {
        for (uint32_t i = 0; i < page->count && status == 200; i++) {
            if (!page->buckets[i].has_own_medium && page->buckets[i].class_medium != change->standard.medium) {
                status = visit(change, &page->buckets[i], e);
            }
        }
    }
    return pages.status == ERRC_OK ? status : 503;
}

static unsigned buckets_follow(struct standard_change *change, struct error *e)
{
    const unsigned prepared = change->codes.count;
    unsigned status = code_check(change, change->standard.k, change->standard.m, e);
    if (status == 200) {
        status = buckets_visit(change, bucket_check, e);
    }
    for (unsigned i = prepared; i < change->codes.count && status == 200; i++) {
        status = class_groups_make(change->query->server, change->codes.at[i], e);
    }
    return status == 200 ? buckets_visit(change, bucket_change, e) : status;
}

/* The list changes after the buckets, so that an interrupted command does not look finished. A second pass finds new buckets. */
unsigned class_medium_set_standard(const struct admin_query *query, const struct meta_cluster_reply *map, struct layout_class standard,
                                   struct error *e)
{
    struct standard_change change = { .query = query, .map = map, .standard = standard };
    struct storage_classes list;
    unsigned status = buckets_follow(&change, e);
    if (status != 200) {
        return status;
    }
    if (class_list_get(query->server, &list, e) != ERRC_OK) {
        return 503;
    }
    list.standard_medium = standard.medium;
    status = admin_class_list_put(query->server, &list, e);
    return status == 200 ? buckets_follow(&change, e) : status;
}
