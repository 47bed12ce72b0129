#include "server/cluster/space_watch.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/dir_limit.h"
#include "features/service/cluster_duty.h"
#include "server/cluster/cluster.h"
#include "server/cluster/voter_folders.h"
#include "server/server.h"

#include <stdio.h>

#define RESERVE_PERCENT         5                   /* the same that shards leave free */
#define VOTER_RESERVE_BYTES_MAX (UINT64_C(1) << 30) /* a cluster's voter shares its reserve with no shards */
#define NEARLY_FULL_BYTES       (UINT64_C(4) << 30)
#define NEARLY_FULL_MS          200
#define USUAL_MS                3000

struct space_watch {
    struct server *server;
    struct executor *executor;
    struct cluster_duty duty;
};

/* Beyond such a limit a directory shows only a little room, and a larger reserve would then refuse delete markers. */
static bool has_own_limit(const char *path)
{
    struct dir_limit_view view;
    return dir_limit_view(path, &view) && (view.kind == DIR_LIMIT_OPTION || view.kind == DIR_LIMIT_HIDDEN);
}

static bool dir_measure(struct server *server, const char *path, struct voter_dir_space *ret)
{
    struct env_space space;
    if (server->env->vt->space(server->env, path, &space, NULL) != ERRC_OK || space.total_bytes == 0) {
        return false;
    }
    ret->free_bytes = space.free_bytes;
    ret->reserve_bytes = space.total_bytes / 100 * RESERVE_PERCENT;
    if ((server->cluster != NULL || has_own_limit(path)) && ret->reserve_bytes > VOTER_RESERVE_BYTES_MAX) {
        ret->reserve_bytes = VOTER_RESERVE_BYTES_MAX;
    }
    return true;
}

/* False: there is no disk in service at that index. One that has failed may block whoever looks at it. */
static bool server_dir_measure(struct server *server, unsigned index, struct voter_dir_space *ret)
{
    char path[VOTER_PATH_BYTES] = "";
    (void)pthread_mutex_lock(&server->dirs_lock);
    if (index < server->dirs.count) {
        (void)snprintf(path, sizeof(path), "%s", server->dirs.dirs[index].path);
        ret->disk = server->dirs.dirs[index].disk;
    }
    (void)pthread_mutex_unlock(&server->dirs_lock);
    const unsigned state = path[0] != '\0' ? node_disk_state(server->node, ret->disk) : DISK_ABSENT;
    return (state == DISK_ONLINE || state == DISK_FULL) && dir_measure(server, path, ret);
}

static unsigned folders_measure(struct server *server, struct voter_dir_space ret[VOTER_DIRS_MAX])
{
    struct voter_dir folders[VOTER_DIRS_MAX];
    const unsigned folder_count = voter_folders_list(server, folders);
    unsigned count = 0;
    for (unsigned i = 0; i < folder_count; i++) {
        ret[count] = (struct voter_dir_space){ folders[i].disk, .is_unsuitable = !voter_folders_may_mirror(server, folders[i].disk) };
        count += dir_measure(server, folders[i].path, &ret[count]) ? 1 : 0;
    }
    return count;
}

static void on_due(struct cluster_duty *duty)
{
    struct server *server = container_of(duty, struct space_watch, duty)->server;
    struct voter_dir_space dirs[VOTER_DIRS_MAX] = { { .free_bytes = 0 } };
    unsigned count = 0;
    const bool is_changing = server->cluster != NULL && voter_folders_tend(server);
    if (server->cluster != NULL) {
        count = folders_measure(server, dirs);
    }
    for (unsigned i = 0; server->cluster == NULL && i < VOTER_DIRS_MAX; i++) {
        count += server_dir_measure(server, i, &dirs[count]) ? 1 : 0;
    }
    bool is_nearly_full = false;
    for (unsigned i = 0; i < count; i++) {
        is_nearly_full = is_nearly_full || dirs[i].free_bytes < dirs[i].reserve_bytes + NEARLY_FULL_BYTES;
    }
    const uint64_t metadata_bytes = voter_space_report(server->voter, dirs, count);
    atomic_store(&server->metadata_bytes, metadata_bytes); /* a cluster's storage nodes learn it from their heartbeats */
    if (server->cluster == NULL) {
        node_set_metadata_bytes(server->node, metadata_bytes);
    }
    cluster_duty_repeat(duty, is_nearly_full || is_changing ? NEARLY_FULL_MS : USUAL_MS);
}

struct space_watch *space_watch_start(struct server *server)
{
    struct space_watch *watch = mem_zalloc(sizeof(*watch));
    watch->server = server;
    watch->executor = server->env->vt->executor_create(server->env, "space", 1);
    cluster_duty_init(&watch->duty, watch->executor, on_due);
    cluster_duty_begin(&watch->duty);
    return watch;
}

void space_watch_stop(struct space_watch *watch)
{
    if (watch == NULL) {
        return;
    }
    cluster_duty_stop(&watch->duty);
    executor_destroy(watch->executor);
    mem_free(watch);
}
