#include "server/cluster/roles/server_disks.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/base/memory_limit.h"
#include "common/io/dir_limit.h"
#include "common/io/log.h"
#include "common/messages/scheme_setting.h"
#include "server/cluster/disks/cluster_layout.h"
#include "server/cluster/disks/cluster_watch.h"
#include "server/cluster/disks/disk_media.h"
#include "server/cluster/disks/disk_sizing.h"
#include "server/config/environment.h"
#include "server/datadir/dir_proof.h"
#include "server/server.h"

#include <stdlib.h>
#include <string.h>

#define UPLOADS_SPARE_BYTES (64u << 20) /* repair, and cells rounded up */
#define SCRUB_EVERY_S_DEFAULT (14u * 86400)

enum errc server_class_record(struct server *server, struct error *e)
{
    const uint8_t value[3] = { server->context.class_k, server->context.class_m, 0 };
    size_t len = server->cluster == NULL && server->print_keys ? 3 : 2;
    const struct meta_command command = { .type = META_CMD_SETTING_PUT,
                                          .setting_put = { slice_str(SCHEME_SETTING), slice_of(value, len) } };
    return meta_call_require(&server->context, &command, "the erasure scheme", e);
}

/*
 * The uploads' budget bounds what waits for disks; a disk's own queue must hold all of it, since in a code with k = 1 every
 * byte goes to every disk. A smaller queue refused shards of 64 concurrent 16 MiB uploads (96 MiB a disk at 4+2).
 */
uint64_t server_uploads_bytes_max(void)
{
    return memory_share_growing(data_config_default().write_budget_bytes, 8) + UPLOADS_SPARE_BYTES;
}

struct node_disk_config server_disk_config(const struct server *server, const struct data_dir *dir)
{
    const uint8_t medium = disk_medium_of_dir(server, dir).medium;
    const uint32_t given_s = server->options.scrub_every_s;
    struct node_disk_options options = disk_sizing(host_resources(), server->dirs.count, medium);
    options.queue_bytes_max = server_uploads_bytes_max();
    options.scrub_period_ms = (given_s > 0 ? given_s : SCRUB_EVERY_S_DEFAULT) * UINT64_C(1000);
    options.limits_scrub_reads = given_s == 0 && (medium == MEDIUM_HDD || medium == MEDIUM_ANY); /* pools and RAID hide hard disks */
    return (struct node_disk_config){ .id = dir->disk, .path = dir->path, .options = options };
}

/* The code that an earlier start recorded; *ret_recorded: there is one. *ret_shown: and there are no keys to be shown. */
static enum errc class_recorded(struct server *server, bool *ret_recorded, bool *ret_shown, uint8_t *ret_k, uint8_t *ret_m,
                                struct error *e)
{
    META_CALL(call);
    enum errc rc = meta_call_setting(&server->context, &call, SCHEME_SETTING, e);
    *ret_recorded = rc == ERRC_OK && call.op.setting.outcome == META_OK && call.op.setting.value.len >= 2;
    *ret_shown = *ret_recorded && call.op.setting.value.len == 2;
    *ret_k = *ret_recorded ? call.op.setting.value.data[0] : 0;
    *ret_m = *ret_recorded ? call.op.setting.value.data[1] : 0;
    return rc;
}

enum errc server_class_check(struct server *server, struct error *e)
{
    const struct server_options *options = &server->options;
    unsigned needed = (unsigned)options->erasure_k + options->erasure_m;
    if (!options->has_erasure || needed <= server->dirs.count) {
        return ERRC_OK;
    }
    bool recorded;
    bool shown;
    uint8_t k;
    uint8_t m;
    enum errc rc = class_recorded(server, &recorded, &shown, &k, &m, e);
    if (rc != ERRC_OK || (recorded && k == options->erasure_k && m == options->erasure_m)) {
        return rc;
    }
    return error_set(e, ERRC_INVALID, "--erasure %u+%u needs %u directories, %u are given", options->erasure_k,
                     options->erasure_m, needed, server->dirs.count);
}

enum errc server_class_settle(struct server *server, bool *ret_changed, struct error *e)
{
    bool recorded;
    bool shown;
    uint8_t k;
    uint8_t m;
    enum errc rc = class_recorded(server, &recorded, &shown, &k, &m, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    const struct server_options *options = &server->options;
    if (options->has_erasure) {
        server->context.class_k = options->erasure_k;
        server->context.class_m = options->erasure_m;
    } else if (recorded) {
        server->context.class_k = k;
        server->context.class_m = m;
    } else {
        server_erasure_default(server->dirs.count, &server->context.class_k, &server->context.class_m);
    }
    if (!shown && !environment_has_keys()) {
        server->print_keys = true; /* a first start that did not come to its end has not shown them */
    }
    *ret_changed = recorded && (k != server->context.class_k || m != server->context.class_m);
    if (*ret_changed) {
        LOG_INFO(log_event("erasure_changed"), log_u64("k", server->context.class_k), log_u64("m", server->context.class_m),
                 log_text("note", "applies to new buckets only; 'cairn bucket upgrade' converts the others"));
    }
    return shown || *ret_changed ? ERRC_OK : server_class_record(server, e);
}

bool server_dir_may_format(const struct server *server, const struct data_dir *dir)
{
    struct error e = ERROR_INIT;
    if (dir_proof_check(&server->dirs, dir, server->options.allows_system_disk, &e) != ERRC_OK) {
        LOG_ERROR(log_event("dir_not_used"), log_text("path", dir->path), log_error_of(&e));
    }
    return e.code == ERRC_OK;
}

void server_dirs_note(const struct server *server)
{
    for (unsigned i = 0; i < server->dirs.count; i++) {
        dir_proof_note(server->env, &server->dirs.dirs[i]);
    }
}

void server_dir_formatted(struct server *server, const struct data_dir *dir)
{
    if (dir->kind == DATA_DIR_KNOWN && data_dir_is_plain(server->env, dir)) { /* not KNOWN: it could not be */
        LOG_WARN(log_event("dir_not_mounted"), log_text("path", dir->path),
                 log_text("note", "this new directory is not a mount point: check that its disk is mounted"));
    }
}

static bool dirs_are_plain(const struct server *server)
{
    for (unsigned i = 0; i < server->dirs.count; i++) {
        if (!data_dir_is_plain(server->env, &server->dirs.dirs[i])) {
            return false;
        }
    }
    return true;
}

const char *server_dirs_common_place(const struct server *server)
{
    struct dir_pool first, own;
    if (server->dirs.count < 2 || !dir_pool_find(server->dirs.dirs[0].path, &first)) {
        return NULL;
    }
    const char *place = "file system";
    for (unsigned i = 1; i < server->dirs.count; i++) {
        if (!dir_pool_find(server->dirs.dirs[i].path, &own) || strcmp(own.device, first.device) != 0) {
            return NULL;
        }
        place = strcmp(own.space, first.space) == 0 ? place : "device";
    }
    return place;
}

void server_dirs_formatted(struct server *server)
{
    const bool are_together = dirs_are_plain(server) && server_dirs_common_place(server) != NULL;
    for (unsigned i = 0; i < server->dirs.count; i++) {
        if (!are_together) {
            server_dir_formatted(server, &server->dirs.dirs[i]);
        } else if (server->options.dirs[i][0] == '/') { /* relative paths are a trial, for which the banner's note is enough */
            LOG_WARN(log_event("dir_not_mounted"), log_text("path", server->dirs.dirs[i].path),
                     log_text("note", "none of the directories is a mount point: check that their disks are mounted"));
            return;
        }
    }
}

/* A fenced disk may hang whoever looks at its file system. */
static bool may_look(const struct server *server, const struct data_dir *dir)
{
    return node_disk_state(server->node, dir->disk) != DISK_FENCED;
}

static bool dir_measure(struct server *server, const struct data_dir *dir, struct dir_limit_view *ret)
{
    struct env_space space;
    return may_look(server, dir) && server->env->vt->space(server->env, dir->path, &space, NULL) == ERRC_OK &&
           dir_limit_view(dir->path, ret);
}

/* What the directory can hold, by which disks are written to; 0: not known. DIRs of one pool share it. */
static uint64_t dir_bytes(struct server *server, const struct data_dir *dir)
{
    struct dir_limit_view own, other;
    unsigned sharers = 0;
    if (!dir_measure(server, dir, &own)) {
        return 0;
    }
    for (unsigned i = 0; i < server->dirs.count; i++) {
        sharers += dir_measure(server, &server->dirs.dirs[i], &other) && strcmp(other.pool.space, own.pool.space) == 0;
    }
    return own.total_bytes / (sharers > 0 ? sharers : 1);
}

enum errc server_disk_put(struct server *server, const struct data_dir *dir, struct disk_id replaces, struct error *e)
{
    struct meta_command command = {
        .type = META_CMD_DISK_PUT,
        .disk_put.disk = { .id = dir->disk,
                           .node = server->node_id,
                           .state = META_DISK_IN,
                           .bytes = dir_bytes(server, dir),
                           .path = slice_str(dir->path),
                           .replaces = replaces },
    };
    if (!disk_id_is_zero(replaces)) {
        META_CALL(call);
        const enum errc rc = meta_call_map(&server->context, &call, e);
        if (rc != ERRC_OK) {
            return rc;
        }
        disk_medium_inherit(&command.disk_put.disk, meta_cluster_disk(&call.op.cluster, replaces));
    }
    return meta_call_require(&server->context, &command, "a disk", e);
}

/* The disk that the map has at this DIR's path, and that is in none. NULL: none. */
static const struct meta_disk *disk_displaced(const struct server *server, const struct meta_cluster_reply *map,
                                              const struct data_dir *dir)
{
    const struct meta_disk *found = NULL;
    for (uint32_t i = 0; i < map->disk_count; i++) {
        const struct meta_disk *disk = &map->disks[i];
        bool here = false;
        for (unsigned d = 0; d < server->dirs.count; d++) {
            here = here || disk_id_equal(server->dirs.dirs[d].disk, disk->id);
        }
        found = !here && disk->state != META_DISK_REMOVED && slice_equal_str(disk->path, dir->path) ? disk : found;
    }
    return found;
}

static enum errc dir_register(struct server *server, const struct meta_cluster_reply *map, const struct data_dir *dir,
                              struct error *e)
{
    const struct meta_disk *known = meta_cluster_disk(map, dir->disk);
    if (known != NULL && known->state == META_DISK_REMOVED) {
        return error_set(e, ERRC_CONFLICT, "'%s' holds a disk that was replaced: empty it to use it again", dir->path);
    }
    if (known != NULL) { /* where it is now, and its size: cairn 0.1.0 did not tell that, and file systems grow */
        bool stays = slice_equal_str(known->path, dir->path);
        struct meta_disk sized = *known;
        uint64_t bytes = dir_bytes(server, dir);
        sized.bytes = bytes > 0 ? bytes : known->bytes;
        return stays && sized.bytes == known->bytes
                   ? ERRC_OK
                   : cluster_disk_path_put(server, &sized, slice_str(dir->path), stays ? NULL : disk_displaced(server, map, dir), e);
    }
    if (map->disk_count > 0) {
        LOG_INFO(log_event("disk_joins"), log_text("path", dir->path));
    }
    return server_disk_put(server, dir, (struct disk_id){ { 0 } }, e);
}

/* Runs `step` on the map as it is now. */
static enum errc with_map(struct server *server,
                          enum errc (*step)(struct server *server, const struct meta_cluster_reply *map, struct error *e),
                          struct error *e)
{
    META_CALL(call);
    enum errc rc = meta_call_map(&server->context, &call, e);
    if (rc == ERRC_OK) {
        rc = step(server, &call.op.cluster, e);
    }
    return rc;
}

static enum errc dirs_register(struct server *server, const struct meta_cluster_reply *map, struct error *e)
{
    enum errc rc = ERRC_OK;
    for (unsigned i = 0; i < server->dirs.count && rc == ERRC_OK; i++) {
        if (server->dirs.dirs[i].kind == DATA_DIR_KNOWN) {
            rc = dir_register(server, map, &server->dirs.dirs[i], e);
        }
    }
    return rc;
}

static enum errc groups_plan(struct server *server, const struct meta_cluster_reply *map, struct error *e)
{
    unsigned changed;
    return cluster_layout_settle(server, map, &changed, e);
}

static enum errc media_register(struct server *server, const struct meta_cluster_reply *map, struct error *e)
{
    enum errc rc = ERRC_OK;
    for (uint32_t i = 0; i < map->disk_count && rc == ERRC_OK; i++) {
        struct meta_disk disk = map->disks[i];
        if (disk_medium_follow(server, &disk, disk_medium_reported(server, &disk))) {
            rc = disk_medium_put(server, &disk, e);
        }
    }
    return rc;
}

enum errc server_groups_plan(struct server *server, struct error *e)
{
    const enum errc rc = with_map(server, media_register, e);
    return rc == ERRC_OK ? with_map(server, groups_plan, e) : rc;
}

enum errc server_disks_register(struct server *server, struct error *e)
{
    enum errc rc = with_map(server, dirs_register, e);
    return rc == ERRC_OK ? server_groups_plan(server, e) : rc;
}
