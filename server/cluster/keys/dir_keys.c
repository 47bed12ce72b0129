#include "server/cluster/keys/dir_keys.h"

#include "common/base/daily_window.h"
#include "common/base/mem.h"
#include "features/service/default_scheme.h"
#include "features/service/json_setting.h"
#include "metadata/log/mirror.h"
#include "server/cluster/keys/key_keeper.h"
#include "server/cluster/stripe_strength.h"
#include "server/server.h"
#include "storage-node/superblock.h"

#include <stdio.h>
#include <string.h>

#define RETRY_NS UINT64_C(10000000000)  /* after a write that failed */

_Static_assert(SERVER_ALL_DIRS_MAX <= KEY_HOLDERS_MAX, "every DIR can be a holder");

static unsigned least(unsigned a, unsigned b)
{
    return a < b ? a : b;
}

/*
 * k, but never more than a start needs for its metadata (metadata/voter/voter_census.c): more than half of the DIRs that took part
 * last, and at least half of all.
 */
unsigned dir_keys_threshold(unsigned k, unsigned m, unsigned count, unsigned here)
{
    unsigned start_needs = here / 2 + 1 > (count + 1) / 2 ? here / 2 + 1 : (count + 1) / 2;
    return least(least(k, count > m ? count - m : 1), least(start_needs, here));
}

static struct key_holders *holders_create(struct server *server)
{
    struct key_holders *holders = key_holders_create(server->env, server->dirs.cluster);
    if (server->keeper->has_key) {
        holders->given[holders->given_count++] = server->keeper->key;
    }
    return holders;
}

enum errc dir_keys_make(struct server *server, struct error *e)
{
    struct key_keeper *keeper = server->keeper;
    struct key_holders *holders = holders_create(server);
    unsigned count = server->dirs.count;
    const struct key_plan plan = { .key = keeper->has_key ? &keeper->key : NULL,
                                   .is_whole = true,
                                   .threshold = dir_keys_threshold(server->context.class_k, server->context.class_m, count, count) };
    for (holders->count = 0; holders->count < count; holders->count++) {
        holders->of[holders->count].name = server->dirs.dirs[holders->count].path;
    }
    enum errc rc = key_keeper_settle(keeper, holders, &plan, e);
    key_holders_destroy(holders);
    return rc;
}

/* ---- opening ---- */

static bool is_known(const struct data_dirs *dirs, struct disk_id disk)
{
    for (unsigned i = 0; i < dirs->count; i++) {
        if (dirs->dirs[i].kind == DATA_DIR_KNOWN && disk_id_equal(dirs->dirs[i].disk, disk)) {
            return true;
        }
    }
    return false;
}

/* The paths of the DIRs that the newest state of the metadata has, and that are not here. */
static void missing_print(const struct data_dirs *dirs, char *text, size_t size)
{
    struct mirror_state *state = mem_zalloc(sizeof(*state));
    uint64_t generation = 0;
    for (unsigned i = 0; i < dirs->count; i++) {
        struct mirror mirror;
        mirror_init(&mirror, dirs->env, dirs->cluster, dirs->dirs[i].disk, dirs->dirs[i].path);
        if (dirs->dirs[i].kind == DATA_DIR_KNOWN && mirror_state_read(&mirror, state, NULL) == ERRC_OK && state->generation > generation) {
            generation = state->generation;
            text[0] = '\0';
            for (uint32_t d = 0; d < state->dir_count; d++) {
                size_t used = strlen(text);
                if (!is_known(dirs, state->dirs[d].disk)) {
                    (void)snprintf(text + used, size - used, "%s%s", used > 0 ? ", " : "", state->dirs[d].path);
                }
            }
        }
        mirror_done(&mirror);
    }
    mem_free(state);
}

bool dir_keys_miss_dirs(const struct server *server)
{
    char missing[ERROR_TEXT_BYTES] = "";
    missing_print(&server->dirs, missing, sizeof(missing));
    return missing[0] != '\0';
}

static enum errc too_few(const struct server *server, const struct error *why, const struct error *unread, struct error *e)
{
    char missing[ERROR_TEXT_BYTES] = "";
    missing_print(&server->dirs, missing, sizeof(missing));
    if (missing[0] == '\0') {
        return error_set(e, why->code, "%s%s%s. You can use a --recovery-file instead", why->text, unread->code != ERRC_OK ? ": " : "",
                         unread->text);
    }
    return error_set(e, why->code, "%s; missing: %.130s. Bring them back, or give --recovery-file and --start-without", why->text, missing);
}

enum errc dir_keys_open(struct server *server, struct error *e)
{
    struct key_holders *holders = key_holders_create(server->env, server->dirs.cluster);
    struct error unread = ERROR_INIT;
    struct error why = ERROR_INIT;
    enum errc rc = ERRC_OK;
    for (unsigned i = 0; i < server->dirs.count && rc == ERRC_OK; i++) {
        struct error problem = ERROR_INIT;
        if (server->dirs.dirs[i].kind == DATA_DIR_KNOWN &&
            key_holders_read(holders, server->dirs.dirs[i].path, CREDENTIALS_NAME, &problem) != ERRC_OK) {
            unread = problem;
            rc = problem.code == ERRC_FORMAT ? error_set(&why, problem.code, "%s", problem.text) : ERRC_OK;
        }
        server->keeper->is_clear = server->keeper->is_clear || (holders->count > 0 && holders->of[holders->count - 1].file.is_clear);
    }
    rc = rc == ERRC_OK ? key_keeper_open(server->keeper, holders, &why) : rc;
    key_holders_destroy(holders);
    if (rc == ERRC_UNAVAILABLE) {
        return too_few(server, &why, &unread, e);
    }
    if (rc == ERRC_CORRUPT && unread.code != ERRC_OK) {
        return error_set(e, rc, "%s (%s)", why.text, unread.text);
    }
    return rc == ERRC_OK ? rc : error_set(e, rc, "%s", why.text);
}

/* ---- while it runs ---- */

static bool serves(const struct server *server, const struct data_dir *dir)
{
    const struct key_keeper *keeper = server->keeper;
    bool mapped = false;
    for (unsigned i = 0; i < keeper->disk_count; i++) {
        mapped = mapped || disk_id_equal(keeper->disks[i], dir->disk);
    }
    return mapped && dir->kind == DATA_DIR_KNOWN &&
           (node_disk_state(server->node, dir->disk) == DISK_ONLINE || node_disk_state(server->node, dir->disk) == DISK_FULL);
}

static uint64_t serving_sum(const struct server *server)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i < server->dirs.count; i++) {
        sum += serves(server, &server->dirs.dirs[i]) ? load_le64(server->dirs.dirs[i].disk.bytes) : 0;
    }
    return sum;
}

/* The node may not have seen yet that a disk is gone: a share in the folder below its mount would count, and be nobody's. */
static struct key_holders *holders_read(struct server *server)
{
    struct key_holders *holders = holders_create(server);
    server->keeper->settled_for = 0;
    for (unsigned i = 0; i < server->dirs.count; i++) {
        const struct data_dir *dir = &server->dirs.dirs[i];
        struct superblock found;
        if (serves(server, dir) && superblock_read(server->env, dir->path, &server->dirs.cluster, &found, NULL) == ERRC_OK &&
            disk_id_equal(found.disk, dir->disk)) {
            enum errc rc = key_holders_read(holders, dir->path, CREDENTIALS_NAME, NULL);
            (void)rc; /* it holds nothing then, and is written anew */
            server->keeper->settled_for += load_le64(dir->disk.bytes);
        }
    }
    return holders;
}

/* Takes the holders. While it runs, the last DIR that is left is not given the whole key: the others may only be unplugged. */
static enum errc holders_settle(struct server *server, struct key_holders *holders, bool rotates, struct error *e)
{
    struct key_keeper *keeper = server->keeper;
    struct key_plan plan = { .key = keeper->has_key ? &keeper->key : NULL,
                             .is_whole = holders->count == keeper->disk_count,
                             .threshold = dir_keys_threshold(keeper->data_shards, keeper->parity_max, keeper->disk_count, holders->count),
                             .rotates = rotates };
    if (holders->count == 1 && !plan.is_whole && keeper->has_settled) {
        plan.threshold = 0;
    }
    keeper->has_settled = true;
    atomic_store(&keeper->lacks_dirs, !plan.is_whole);
    enum errc rc = key_keeper_settle(keeper, holders, &plan, e);
    key_holders_destroy(holders);
    const uint64_t routine_ns = daily_window_in_ns(env_wall_ms(server->env)); /* a share may rot like any other bytes */
    atomic_store(&keeper->check_ns, env_now_ns(server->env) + (e->code != ERRC_OK ? RETRY_NS : routine_ns));
    key_keeper_log(&keeper->standing, e);
    return rc;
}

static void parity_note(void *data, const struct meta_group *group, uint64_t up, const struct extent *extent)
{
    unsigned *parity = data;
    (void)group;
    (void)up;
    *parity = extent->code.m > *parity ? extent->code.m : *parity;
}

/* Extents from before groups had classes can be stronger than every group. No such extent is added, so they are counted once. */
static enum errc stored_parity_find(struct server *server, const struct meta_cluster_reply *map, unsigned *ret_parity, struct error *e)
{
    json_t *setting = json_setting_get(&server->context, SETTING_STORED_PARITY, e);
    if (setting == NULL) {
        return e->code;
    }
    const bool is_counted = json_is_integer(json_object_get(setting, "parity"));
    *ret_parity = (unsigned)json_integer_value(json_object_get(setting, "parity"));
    json_decref(setting);
    if (is_counted) {
        return ERRC_OK;
    }
    enum errc rc = ERRC_OK;
    for (uint32_t i = 0; i < map->group_count && rc == ERRC_OK; i++) {
        rc = strength_walk(server, &map->groups[i], parity_note, ret_parity, e);
    }
    return rc == ERRC_OK ? json_setting_put(&server->context, SETTING_STORED_PARITY, json_pack("{s:i}", "parity", (int)*ret_parity), e)
                         : rc;
}

static enum errc map_take(struct server *server, struct error *e)
{
    struct key_keeper *keeper = server->keeper;
    struct scheme scheme;
    enum errc rc = default_scheme_read(&server->context, &scheme, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    META_CALL(call);
    rc = meta_call_map(&server->context, &call, e);
    unsigned stored_parity = 0;
    if (rc == ERRC_OK) {
        rc = stored_parity_find(server, &call.op.cluster, &stored_parity, e);
    }
    if (rc == ERRC_OK) {
        keeper->disk_count = 0;
        keeper->data_shards = scheme.k;
        keeper->parity_max = scheme.m > stored_parity ? scheme.m : (uint8_t)stored_parity;
        for (uint32_t i = 0; i < call.op.cluster.disk_count && keeper->disk_count < SERVER_ALL_DIRS_MAX; i++) {
            if (call.op.cluster.disks[i].state != META_DISK_REMOVED) {
                keeper->disks[keeper->disk_count++] = call.op.cluster.disks[i].id;
            }
        }
        for (uint32_t i = 0; i < call.op.cluster.group_count; i++) {
            keeper->parity_max =
                call.op.cluster.groups[i].class_m > keeper->parity_max ? call.op.cluster.groups[i].class_m : keeper->parity_max;
        }
        voter_mirrors_want(server->voter, keeper->parity_max + 1u); /* the metadata survives what the strongest data survives */
    }
    return rc;
}

enum errc dir_keys_settle(struct server *server, struct error *e)
{
    enum errc rc = map_take(server, e);
    if (rc == ERRC_OK) {
        error_clear(&server->keeper->failure);
        (void)holders_settle(server, holders_read(server), false, &server->keeper->failure);
    }
    return rc;
}

void dir_keys_check(struct server *server)
{
    if (server->keeper->disk_count > 0) {
        error_clear(&server->keeper->failure);
        (void)holders_settle(server, holders_read(server), false, &server->keeper->failure);
    }
}

bool dir_keys_are_due(const struct server *server)
{
    const uint64_t check_ns = atomic_load(&server->keeper->check_ns);
    return check_ns != 0 && env_now_ns(server->env) >= check_ns;
}

void dir_keys_follow(struct server *server)
{
    if (dir_keys_are_due(server) || (server->keeper->disk_count > 0 && serving_sum(server) != server->keeper->settled_for)) {
        dir_keys_check(server);
    }
}

enum errc dir_keys_rotate(struct server *server, struct error *e)
{
    struct key_keeper *keeper = server->keeper;
    struct master_key fresh;
    enum errc rc = map_take(server, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    struct key_holders *holders = holders_read(server);
    if (holders->count < keeper->disk_count) {
        rc = error_set(e, ERRC_CONFLICT,
                       "%u of %u directories are present: bring the others back or replace them, which creates new key shares",
                       holders->count, keeper->disk_count);
    } else if (keeper->has_key) {
        rc = key_file_fresh(server->env, server->options.master_key_file, &fresh, e);
    }
    if (rc != ERRC_OK) {
        keeper->settled_for = 0; /* what has changed is still to be followed */
        key_holders_destroy(holders);
        return rc;
    }
    if (keeper->has_key) {
        holders->given[holders->given_count++] = keeper->key = fresh;
        mem_wipe(&fresh, sizeof(fresh));
    }
    return holders_settle(server, holders, true, e);
}
