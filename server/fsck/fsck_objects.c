/*
 * The third phase of fsck, where the second one met extents that cannot be read: they are looked at again, and who uses those that
 * still cannot is named. What counts as unreadable is what `cairn status` counts (stripe_strength.h).
 */
#include "server/fsck/fsck_parts.h"

#include "common/base/mem.h"
#include "gateway/s3/version_id.h"
#include "metadata/machine/machine_users.h"
#include "metadata/voter/voter.h"
#include "server/cluster/stripe_strength.h"
#include "server/server.h"

#include <stdlib.h>
#include <string.h>

static bool unreadable(const struct meta_cluster_reply *map, uint64_t up, const struct extent *extent)
{
    struct strength strength = { .extents = 0 };
    strength_add(&strength, map, up, extent, false, &(struct meta_tally_amount){ .stripes = meta_extent_stripes(extent) });
    return strength.stripes_unreadable > 0;
}

void fsck_lost_begin(struct fsck_walk *walk)
{
    const struct meta_cluster_reply *map = &walk->map.reply;
    walk->up = mem_alloc((map->group_count + 1) * sizeof(*walk->up));
    for (uint32_t i = 0; i < map->group_count; i++) {
        walk->up[i] = strength_group_up(walk->server, &map->groups[i]);
    }
}

void fsck_lost_look(struct fsck_walk *walk, const struct extent *extent)
{
    const struct meta_cluster_reply *map = &walk->map.reply;
    const struct meta_group *group = fsck_group(map, extent->group);
    if (group != NULL && walk->lost_count < FSCK_LOST_MAX && unreadable(map, walk->up[group - map->groups], extent)) {
        if (walk->lost == NULL) {
            walk->lost = mem_alloc(FSCK_LOST_MAX * sizeof(*walk->lost));
        }
        walk->lost[walk->lost_count++] = extent->id;
    }
}

void fsck_lost_free(struct fsck_walk *walk)
{
    mem_free(walk->lost);
    mem_free(walk->up);
}

/* A node that was started anew, or a repair: nothing is lost. */
static enum errc lost_again(struct fsck_walk *walk)
{
    struct fsck_map map;
    size_t kept = 0;
    enum errc rc = fsck_map_get(walk, &map);
    if (rc != ERRC_OK) {
        return rc;
    }
    for (size_t i = 0; rc == ERRC_OK && i < walk->lost_count && !fsck_stopped(walk->fsck); i++) {
        struct extent extent;
        bool there;
        rc = fsck_record_get(walk, walk->lost[i], &extent, &there);
        const struct meta_group *group = rc == ERRC_OK && there ? fsck_group(&map.reply, extent.group) : NULL;
        if (group != NULL && unreadable(&map.reply, strength_group_up(walk->server, group), &extent)) {
            walk->lost[kept++] = extent.id;
        }
    }
    walk->lost_count = kept;
    fsck_map_free(&map);
    return rc;
}

/* "BUCKET/KEY", and the version where it has an id. Give back by mem_free. */
static char *version_name(const struct fsck_walk *walk, const struct machine_user *user)
{
    char version[VERSION_ID_TEXT_BYTES];
    version_id_of_row(walk->server->admin.version_cipher, &user->row, version);
    return mem_format("%.*s/%.*s%s%s%s", (int)user->bucket.len, (const char *)user->bucket.data, (int)user->key.len,
                      (const char *)user->key.data, user->row.null_version ? "" : " (version ",
                      user->row.null_version ? "" : version, user->row.null_version ? "" : ")");
}

static void on_user(void *data, const struct machine_user *user)
{
    const struct fsck_walk *walk = data;
    bool part = user->key.len == 0;
    char *name = part ? mem_format("%.*s", (int)user->bucket.len, (const char *)user->bucket.data) : version_name(walk, user);
    char *text = mem_format("%s: too few of %s shards can be read", name, part ? "an incomplete upload's" : "its");
    fsck_found(walk->fsck, FSCK_OBJECT_UNREADABLE, text);
    mem_free(text);
    mem_free(name);
}

static void version_report(const struct fsck_walk *walk, const struct machine_user *user, const char *kind, const char *problem)
{
    char *name = version_name(walk, user);
    char *text = mem_format("%s: %s", name, problem);
    fsck_found(walk->fsck, kind, text);
    mem_free(text);
    mem_free(name);
}

static void on_tiered_user(void *data, const struct machine_user *user)
{
    version_report(data, user, "tiered_object_unreadable", "its data is missing or damaged at the remote");
}

static void on_twin_user(void *data, const struct machine_user *user)
{
    if (user->row.is_restoring || user->row.restored_until_ms != 0) {
        version_report(data, user, "restored_copy_unreadable", "too few shards of its temporary copy can be read");
    }
}

enum errc fsck_tiered_objects(struct fsck_walk *walk, const struct extent_id *ascending, size_t count)
{
    const struct machine_audit audit = { .cancel = &walk->fsck->cancel, .done_rows = &walk->fsck->done };
    const struct machine_users users = { .extents = ascending, .extent_count = count, .found = on_tiered_user, .data = walk };
    fsck_phase(walk->fsck, "objects");
    return voter_users(walk->server->voter, &audit, &users, walk->e);
}

enum errc fsck_objects(struct fsck_walk *walk)
{
    struct fsck *fsck = walk->fsck;
    enum errc rc = walk->lost_count > 0 ? lost_again(walk) : ERRC_OK;
    if (rc != ERRC_OK || walk->lost_count == 0) {
        return rc;
    }
    fsck_phase(fsck, "objects");
    const struct machine_audit audit = { .cancel = &fsck->cancel, .done_rows = &fsck->done };
    struct machine_users users = { .extents = walk->lost, .extent_count = walk->lost_count, .found = on_user, .data = walk };
    rc = voter_users(fsck->server->voter, &audit, &users, walk->e);
    if (rc != ERRC_OK) {
        return rc;
    }
    users.are_twins = true;
    users.found = on_twin_user;
    return voter_users(fsck->server->voter, &audit, &users, walk->e);
}
