#include "server/cluster/disks/dir_change.h"

#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/cluster/disks/cluster_watch.h"
#include "server/cluster/disks/dir_release.h"
#include "server/cluster/disks/dir_spare.h"
#include "server/cluster/disks/disk_media.h"
#include "server/cluster/keys/dir_keys.h"
#include "server/cluster/keys/key_keeper.h"
#include "server/cluster/roles/server_background.h"
#include "server/cluster/roles/server_disks.h"
#include "server/cluster/roles/server_node.h"
#include "server/datadir/dir_limits.h"
#include "server/datadir/dir_proof.h"
#include "server/server.h"
#include "storage-node/superblock.h"

#include <string.h>
#include <unistd.h>

#define LOOK_PAUSE_FACTOR 20
#define DISK_WAIT_NS UINT64_C(30000000000)
#define DISK_LEAVE_WAIT_NS UINT64_C(2000000000) /* where nothing hangs it takes milliseconds */
#define DISK_POLL_US 2000

/* ---- replacement ---- */

static bool disk_is_here(const struct server *server, struct disk_id id)
{
    return node_disk_state(server->node, id) == DISK_ONLINE || node_disk_state(server->node, id) == DISK_FULL;
}

struct lost_disk {
    struct disk_id id;
    char path[SERVER_PATH_BYTES]; /* as the map has it */
    bool was_given_up;
};

static void lost_disk_set(struct lost_disk *lost, const struct meta_disk *disk)
{
    size_t len = disk->path.len < sizeof(lost->path) ? disk->path.len : sizeof(lost->path) - 1;
    lost->id = disk->id;
    lost->was_given_up = disk->state == META_DISK_OUT;
    memcpy(lost->path, disk->path.data, len);
    lost->path[len] = '\0';
}

/* The lost disk that `path` stands for: named, recorded at that path, or the only one that is missing. */
static enum errc lost_disk_choose(const struct server *server, const struct meta_cluster_reply *map, const char *path,
                                  const char *for_disk, struct lost_disk *ret_lost, struct error *e)
{
    unsigned lost_count = 0;
    const struct meta_disk *lost = NULL;
    struct disk_id named = { { 0 } };
    if (for_disk != NULL && !id_from_hex(for_disk, strlen(for_disk), named.bytes)) {
        return error_set(e, ERRC_INVALID, "'%s' is not a disk id: see 'cairn disk list'", for_disk);
    }
    for (uint32_t i = 0; i < map->disk_count; i++) {
        const struct meta_disk *disk = &map->disks[i];
        if (disk->state == META_DISK_REMOVED || disk_is_here(server, disk->id)) {
            continue;
        }
        if (for_disk != NULL ? disk_id_equal(disk->id, named) : slice_equal_str(disk->path, path)) {
            lost_disk_set(ret_lost, disk);
            return ERRC_OK;
        }
        lost_count++;
        lost = disk;
    }
    if (for_disk != NULL) {
        return error_set(e, ERRC_INVALID, "disk %s is not a lost disk of this server", for_disk);
    }
    if (lost_count != 1) {
        return error_set(e, ERRC_INVALID, lost_count == 0 ? "no disk is missing"
                                                          : "%u disks are missing: name one with --for DISK-ID",
                         lost_count);
    }
    lost_disk_set(ret_lost, lost);
    return ERRC_OK;
}

static struct data_dir *dir_slot(struct server *server, const char *path)
{
    for (unsigned i = 0; i < server->dirs.count; i++) {
        if (strcmp(server->dirs.dirs[i].path, path) == 0) {
            return &server->dirs.dirs[i];
        }
    }
    return NULL;
}

/* Waits on the admin executor, which may block. False: the time is up. */
static bool disk_await(struct server *server, struct disk_id id, bool there, uint64_t wait_ns)
{
    uint64_t deadline_ns = env_now_ns(server->env) + wait_ns;
    while ((node_disk_state(server->node, id) != DISK_ABSENT) != there) {
        if (env_now_ns(server->env) > deadline_ns) {
            return false;
        }
        (void)usleep(DISK_POLL_US);
    }
    return true;
}

/* The lost disk leaves the node, before anything is written: a disk that hangs does so in its own time, which only one at the
 * same path must wait for. A removal that an earlier attempt began is awaited too. */
static enum errc lost_disk_leave(struct server *server, struct disk_id lost, bool same_path, struct error *e)
{
    if (node_disk_remove(server->node, lost) == ERRC_NOT_FOUND && node_disk_state(server->node, lost) == DISK_ABSENT) {
        return ERRC_OK;
    }
    if (disk_await(server, lost, false, same_path ? DISK_WAIT_NS : DISK_LEAVE_WAIT_NS)) {
        return ERRC_OK;
    }
    if (same_path) {
        return error_set(e, ERRC_TIMEOUT, "the lost disk is still in use: try again");
    }
    LOG_WARN(log_event("lost_disk_hangs"), log_text("note", "the disk has been replaced and is no longer used"));
    return ERRC_OK;
}

/* An attempt that failed behind this may have left it in service. */
static enum errc disk_into_service(struct server *server, const struct data_dir *dir, struct error *e)
{
    dir_limits_add(&server->options, &server->dirs, dir->path);
    const struct node_disk_config config = server_disk_config(server, dir);
    enum errc rc = node_disk_state(server->node, dir->disk) == DISK_ABSENT ? node_disk_add(server->node, &config, e) : ERRC_OK;
    if (rc != ERRC_OK) {
        return rc;
    }
    if (!disk_await(server, dir->disk, true, DISK_WAIT_NS) || node_disk_state(server->node, dir->disk) == DISK_FENCED) {
        return error_set(e, ERRC_IO, "'%s' could not be put into service: see the log", dir->path);
    }
    return node_scrub_start(server->node, dir->disk, SERVER_SCRUB_BYTES_PER_SECOND);
}

/* Other threads read the entry under dirs_lock, which must not be held while a disk is written. So a copy is formatted. */
static enum errc dir_format(struct server *server, struct data_dir *dir, struct error *e)
{
    (void)pthread_mutex_lock(&server->dirs_lock);
    struct data_dir copy = *dir;
    (void)pthread_mutex_unlock(&server->dirs_lock);

    enum errc rc = data_dir_prepare(server->env, &copy, e);
    if (rc == ERRC_OK) {
        rc = data_dir_format(server->env, &copy, server->dirs.cluster, e);
    }
    if (server->options.supervision == NULL) {
        dir_proof_note(server->env, &copy);
    }

    (void)pthread_mutex_lock(&server->dirs_lock);
    dir->kind = copy.kind;
    dir->cluster = copy.cluster;
    dir->made = copy.made;
    dir->device = copy.device;
    dir->medium = copy.medium;
    dir->lock = copy.lock;
    dir->lock_made = copy.lock_made;
    (void)pthread_mutex_unlock(&server->dirs_lock);
    return rc;
}

/* Formats the DIR, unless an earlier attempt did, and gives it to the node and to the metadata mirrors; nothing refers to it
 * before DISK_PUT. */
static enum errc dir_adopt(struct server *server, struct data_dir *dir, const struct lost_disk *lost, struct error *e)
{
    enum errc rc = lost_disk_leave(server, lost->id, strcmp(lost->path, dir->path) == 0, e);
    rc = rc == ERRC_OK && dir->kind != DATA_DIR_KNOWN ? dir_format(server, dir, e) : rc;
    rc = rc == ERRC_OK ? disk_into_service(server, dir, e) : rc;
    rc = rc == ERRC_OK ? server_disk_put(server, dir, lost->id, e) : rc;
    if (rc == ERRC_OK) {
        voter_mirror_replace(server->voter, lost->id, dir->disk, dir->path);
        cluster_map_refresh(server->map, NULL, NULL);
        struct server_background *background = atomic_load(&server->background);
        if (background != NULL) {
            background_disk_changed(background, dir->disk, true); /* the sweep begins at once */
        }
        rc = dir_keys_settle(server, e);
    }
    const bool has_medium = disk_medium_reported(server, &(struct meta_disk){ .id = dir->disk }).medium != MEDIUM_ANY;
    if (rc == ERRC_OK && (lost->was_given_up || has_medium)) { /* the groups were planned without it, or perhaps for another medium */
        rc = server_groups_plan(server, e);
        cluster_map_refresh(server->map, NULL, NULL);
    }
    return rc;
}

/* The lock that this server holds on a DIR, lent to whoever looks at it anew; NULL: none is held. */
static struct env_file *lock_lend(struct server *server, const char *path)
{
    (void)pthread_mutex_lock(&server->dirs_lock);
    struct data_dir *dir = dir_slot(server, path);
    struct env_file *lock = dir != NULL ? dir->lock : NULL;
    if (dir != NULL) {
        dir->lock = NULL;
    }
    (void)pthread_mutex_unlock(&server->dirs_lock);
    return lock;
}

/* May it stand for a lost disk? An empty DIR may, and one that an earlier attempt formatted and did not put into the map. */
static enum errc adoptable(const struct server *server, const struct meta_cluster_reply *map, const struct data_dir *looked,
                           struct error *e)
{
    const struct meta_disk *found = NULL;
    switch (looked->kind) {
    case DATA_DIR_EMPTY:
    case DATA_DIR_ABSENT:
        return ERRC_OK;
    case DATA_DIR_KNOWN:
        if (!cluster_id_equal(looked->cluster, server->dirs.cluster)) {
            break;
        }
        found = meta_cluster_disk(map, looked->disk);
        if (found == NULL) {
            return ERRC_OK;
        }
        if (slice_equal(found->path, slice_str(looked->path))) {
            return error_set(e, ERRC_INVALID,
                             "'%s' is not empty: it holds a disk of this server, which returns to service within seconds, or after a "
                             "restart if it had failed",
                             looked->path);
        }
        break;
    case DATA_DIR_UNREADABLE:
    case DATA_DIR_UNKNOWN:
        break;
    }
    return error_set(e, ERRC_INVALID, "'%s' is not empty", looked->path);
}

/* A disk is at one path: where it was before there is none now, and another one may come. Under the lock. */
static void former_place_empty(struct server *server, const struct data_dir *dir)
{
    for (unsigned i = 0; i < server->dirs.count; i++) {
        struct data_dir *other = &server->dirs.dirs[i];
        if (other != dir && other->kind == DATA_DIR_KNOWN && disk_id_equal(other->disk, dir->disk)) {
            if (other->lock != NULL) {
                server->env->vt->close(server->env, other->lock);
            }
            *other = (struct data_dir){ .path = other->path, .kind = DATA_DIR_ABSENT };
        }
    }
}

static enum errc dirs_limit_error(const struct server *server, struct error *e)
{
    const enum server_command command = server->options.command;
    return error_set(e, ERRC_LIMIT, "a %s can have at most %u directories", command == SERVER_STORAGE_NODE ? "storage node" : "server",
                     server_dirs_max(command));
}

/* The place in server->dirs for a DIR that was looked at by itself: path and lock move over. NULL: no place. Where the DIR is
 * refused only a lock that was lent goes back. */
static struct data_dir *dir_take(struct server *server, struct data_dir *looked, bool adopted)
{
    (void)pthread_mutex_lock(&server->dirs_lock);
    struct data_dir *dir = dir_slot(server, looked->path);
    if (dir != NULL && !adopted) {
        dir->lock = looked->lock; /* it stays what it was */
        looked->lock = NULL;
    } else if (dir != NULL) {
        mem_free(dir->path);
    } else if (adopted && server->dirs.count < server_dirs_max(server->options.command)) {
        dir = &server->dirs.dirs[server->dirs.count++];
    }
    if (dir != NULL && adopted) {
        *dir = *looked;
        *looked = (struct data_dir){ .path = NULL };
        if (dir->kind == DATA_DIR_KNOWN) {
            former_place_empty(server, dir);
        } else {
            env_random(server->env, dir->disk.bytes, ID_BYTES);
        }
    }
    (void)pthread_mutex_unlock(&server->dirs_lock);
    return dir;
}

static bool disk_was_here(const struct server *server, struct disk_id id)
{
    for (unsigned i = 0; i < server->dirs.count; i++) {
        if (server->dirs.dirs[i].kind == DATA_DIR_KNOWN && disk_id_equal(server->dirs.dirs[i].disk, id)) {
            return true;
        }
    }
    return false;
}

/* May what stood on it be given up? By --start-without the operator has done so: a path means the disk that was missing there at the
 * start, not one that was lost since. */
static enum errc lost_disk_judge(struct server *server, const struct meta_cluster_reply *map, const struct lost_disk *lost,
                                 struct error *e)
{
    const struct server_options *options = &server->options;
    bool was_here = disk_was_here(server, lost->id);
    char id[ID_HEX_BYTES];
    id_hex(lost->id.bytes, id);
    for (unsigned i = 0; i < options->start_without_count; i++) {
        const char *word = options->start_without[i];
        if (was_here ? strcmp(word, id) == 0 : voter_dir_meant(word, lost->id, lost->path)) {
            return ERRC_OK;
        }
    }
    enum errc rc = cluster_watch_replaceable(server, map, lost->id, true, e);
    if (rc == ERRC_CONFLICT) {
        error_clear(e);
        (void)error_set(e, rc,
                        "data would be lost: bring back the other offline disks (a restart retries failed ones). If this disk is gone for "
                        "good, restart with --start-without %s, and likewise for each other lost disk",
                        id);
    }
    return rc;
}

/* The DIR's place in server->dirs, NULL and *e where it cannot be adopted. */
static struct data_dir *dir_claim(struct server *server, const struct meta_cluster_reply *map, const char *path,
                                  const struct lost_disk *lost, struct error *e)
{
    struct data_dirs looked;
    enum errc rc = data_dirs_open_held(server->env, path, lock_lend(server, path), &looked, e);
    rc = rc == ERRC_OK ? adoptable(server, map, &looked.dirs[0], e) : rc;
    rc = rc == ERRC_OK ? lost_disk_judge(server, map, lost, e) : rc;
    struct data_dir *dir = dir_take(server, &looked.dirs[0], rc == ERRC_OK);
    data_dirs_close(&looked);
    if (rc == ERRC_OK && dir == NULL) {
        (void)dirs_limit_error(server, e);
    }
    return rc == ERRC_OK ? dir : NULL;
}

enum errc server_disk_replace(struct server *server, const char *path, const char *for_disk, struct disk_id *ret_new,
                              struct disk_id *ret_replaced, struct error *e)
{
    META_CALL(call);
    struct lost_disk lost = { .id = { { 0 } } };
    struct data_dir *dir = NULL;
    enum errc rc = meta_call_map(&server->context, &call, e);
    rc = rc == ERRC_OK ? lost_disk_choose(server, &call.op.cluster, path, for_disk, &lost, e) : rc;
    if (rc == ERRC_OK) {
        dir = dir_claim(server, &call.op.cluster, path, &lost, e);
        rc = dir == NULL ? e->code : dir_adopt(server, dir, &lost, e);
    }
    if (dir != NULL) {
        *ret_new = dir->disk;
        *ret_replaced = lost.id;
    }
    return rc;
}

/* ---- return ---- */

/* A disk of this server, which takes part no longer or has never left: nothing to take in. map: NULL for a storage node, whose disks
 * the voters judge. */
static enum errc returnable(const struct server *server, const struct meta_cluster_reply *map, const struct data_dir *looked,
                            struct error *e)
{
    if (looked->kind != DATA_DIR_KNOWN || !cluster_id_equal(looked->cluster, server->dirs.cluster)) {
        return error_set(e, ERRC_CONFLICT, "'%s' is not a disk of this server", looked->path);
    }
    const struct meta_disk *known = map != NULL ? meta_cluster_disk(map, looked->disk) : NULL;
    if (map != NULL && (known == NULL || known->state == META_DISK_REMOVED)) {
        return error_set(e, ERRC_CONFLICT, "'%s' holds a disk that %s: empty it to use it again", looked->path,
                         known == NULL ? "is not known" : "was replaced");
    }
    return ERRC_OK;
}

/* What stood at this path and is out of service: false where nothing did. */
static bool disk_before(struct server *server, const char *path, struct disk_id *ret_disk)
{
    (void)pthread_mutex_lock(&server->dirs_lock);
    const struct data_dir *dir = dir_slot(server, path);
    bool there = dir != NULL && !disk_id_is_zero(dir->disk);
    *ret_disk = there ? dir->disk : (struct disk_id){ { 0 } };
    (void)pthread_mutex_unlock(&server->dirs_lock);
    return there;
}

/* A disk that failed here, or under another path, leaves the node before it is opened anew. */
static enum errc fenced_leave(struct server *server, struct disk_id disk, struct error *e)
{
    return node_disk_state(server->node, disk) == DISK_FENCED ? lost_disk_leave(server, disk, true, e) : ERRC_OK;
}

static enum errc dir_return(struct server *server, const struct meta_cluster_reply *map, const char *path, struct error *e)
{
    struct data_dirs looked;
    struct disk_id before;
    enum errc rc = data_dirs_open_held(server->env, path, lock_lend(server, path), &looked, e);
    rc = rc == ERRC_OK ? returnable(server, map, &looked.dirs[0], e) : rc;
    rc = rc == ERRC_OK && disk_before(server, path, &before) ? fenced_leave(server, before, e) : rc;
    rc = rc == ERRC_OK ? fenced_leave(server, looked.dirs[0].disk, e) : rc;
    struct data_dir *dir = dir_take(server, &looked.dirs[0], rc == ERRC_OK);
    data_dirs_close(&looked);
    if (rc != ERRC_OK || dir == NULL) {
        return rc != ERRC_OK ? rc : dirs_limit_error(server, e);
    }
    rc = disk_into_service(server, dir, e);
    if (rc == ERRC_OK) {
        LOG_INFO(log_event("disk_returned"), log_text("path", dir->path));
    }
    if (rc == ERRC_OK && server->cluster == NULL) { /* it may be at another path than before; a cluster's voters see to that */
        rc = server_disks_register(server, e);
    }
    if (rc == ERRC_OK && server->voter != NULL) {
        voter_mirror_replace(server->voter, dir->disk, dir->disk, dir->path);
    }
    return rc;
}

/* Does this process have the disk at another path, where it still is? Then it is but shown here, or copied. */
static bool is_elsewhere(const struct server *server, struct disk_id id)
{
    bool displaced;
    return node_disk_state(server->node, id) != DISK_ABSENT && !node_disk_gone(server->node, id, &displaced);
}

/* Is there a disk where none was, or another one than before? */
static bool dir_is_back(struct server *server, const struct data_dir *dir, struct disk_id *ret_disk)
{
    struct superblock found;
    bool displaced = dir->kind != DATA_DIR_KNOWN;
    if (!displaced) {
        (void)node_disk_gone(server->node, dir->disk, &displaced);
    }
    if (!displaced || superblock_read(server->env, dir->path, &server->dirs.cluster, &found, NULL) != ERRC_OK) {
        return false;
    }
    *ret_disk = found.disk;
    return !disk_id_equal(found.disk, dir->refused) && !is_elsewhere(server, found.disk) &&
           (dir->kind != DATA_DIR_KNOWN || !disk_id_equal(found.disk, dir->disk));
}

/* The lock of a disk that is here now is still held where it was before: by this process, which would refuse itself. */
static void former_lock_drop(struct server *server, struct disk_id disk)
{
    bool displaced;
    (void)pthread_mutex_lock(&server->dirs_lock);
    for (unsigned i = 0; i < server->dirs.count; i++) {
        struct data_dir *dir = &server->dirs.dirs[i];
        if (dir->lock != NULL && disk_id_equal(dir->disk, disk) && node_disk_gone(server->node, disk, &displaced)) {
            server->env->vt->close(server->env, dir->lock);
            dir->lock = NULL;
        }
    }
    (void)pthread_mutex_unlock(&server->dirs_lock);
}

/* Its place is filled anew, so it has a path of its own. */
static void dir_try_by(struct server *server, struct data_dir *dir, struct disk_id found, const struct meta_cluster_reply *map)
{
    struct error e = ERROR_INIT;
    char *path = mem_strdup(dir->path);
    former_lock_drop(server, found);
    enum errc rc = dir_return(server, map, path, &e);
    if (rc != ERRC_OK) {
        LOG_ERROR(log_event("disk_return_failed"), log_text("path", path), log_error_of(&e));
    }
    (void)pthread_mutex_lock(&server->dirs_lock);
    bool taken = rc == ERRC_OK && dir->kind == DATA_DIR_KNOWN; /* else it is a link by now: the disk has another place */
    dir->refused = taken ? (struct disk_id){ { 0 } } : found;
    (void)pthread_mutex_unlock(&server->dirs_lock);
    mem_free(path);
}

/* One that cannot be taken in is tried once; without metadata nothing is tried, and the next look asks again. */
static void dir_try(struct server *server, struct data_dir *dir, struct disk_id found)
{
    META_CALL(call);
    struct error e = ERROR_INIT;
    if (server->cluster != NULL) {
        dir_try_by(server, dir, found, NULL);
        return;
    }
    if (meta_call_map(&server->context, &call, &e) == ERRC_OK) {
        dir_try_by(server, dir, found, &call.op.cluster);
    }
}

/* Only the holder of topology_lock changes the DIRs of a server that is up. */
static void dirs_look(struct server *server)
{
    struct disk_id found;
    for (unsigned i = 0; i < server->dirs.count; i++) {
        if (dir_is_back(server, &server->dirs.dirs[i], &found)) {
            dir_try(server, &server->dirs.dirs[i], found);
        }
        dir_release_look(server, i);
    }
    if (server->cluster == NULL && atomic_load(&server->context.ready)) {
        (void)dir_spare_look(server, false);
    }
    dir_keys_follow(server);
}

/* A disk that answers slowly may not hold the admin port: the next look waits for many times what this one took. */
static void on_look(struct task *task)
{
    struct server *server = container_of(task, struct server, look.task);
    uint64_t begun_ns = env_now_ns(server->env);
    (void)pthread_mutex_lock(&server->topology_lock);
    dirs_look(server);
    (void)pthread_mutex_unlock(&server->topology_lock);
    uint64_t ended_ns = env_now_ns(server->env);
    atomic_store(&server->look.again_ns, ended_ns + LOOK_PAUSE_FACTOR * (ended_ns - begun_ns));
    atomic_store(&server->look.under_way, false);
}

void server_dirs_look(struct server *server)
{
    bool missing = atomic_load(&server->keeper->lacks_dirs) || dir_keys_are_due(server) ||
                   (server->cluster == NULL && !atomic_load(&server->look.is_settled));
    if (server->context.jobs_ended || env_now_ns(server->env) < atomic_load(&server->look.again_ns)) {
        return;
    }
    (void)pthread_mutex_lock(&server->dirs_lock);
    for (unsigned i = 0; i < server->dirs.count; i++) {
        const struct data_dir *dir = &server->dirs.dirs[i];
        missing = missing || dir->kind != DATA_DIR_KNOWN || dir->fenced;
    }
    (void)pthread_mutex_unlock(&server->dirs_lock);
    if (missing && !atomic_exchange(&server->look.under_way, true)) {
        server->look.task.run = on_look;
        /* In a cluster this decides nothing about the map, and shares its state with the key keeper. */
        executor_post(server->cluster == NULL ? server->topology_jobs : server->admin_jobs, &server->look.task);
    }
}

/* ---- one more ---- */

static enum errc addable(const struct server *server, const struct data_dir *looked, const struct disk_id *known,
                         unsigned known_count, struct error *e)
{
    switch (looked->kind) {
    case DATA_DIR_EMPTY:
        return ERRC_OK;
    case DATA_DIR_KNOWN:
        if (!cluster_id_equal(looked->cluster, server->dirs.cluster)) {
            return error_set(e, ERRC_CONFLICT, "'%s' belongs to another cluster", looked->path);
        }
        if (node_disk_state(server->node, looked->disk) != DISK_ABSENT) {
            return error_set(e, ERRC_EXISTS, "'%s' is a disk of this node already", looked->path);
        }
        for (unsigned i = 0; i < known_count; i++) {
            if (disk_id_equal(known[i], looked->disk)) {
                return error_set(e, ERRC_CONFLICT,
                                 "'%s' holds a current or former disk of the cluster, which its node opens at startup; if it was replaced "
                                 "or removed, empty it to use it again",
                                 looked->path);
            }
        }
        return ERRC_OK;
    case DATA_DIR_UNREADABLE:
        return error_set(e, looked->problem.code, "cannot use '%s': %s", looked->path, looked->problem.text);
    case DATA_DIR_ABSENT:
    case DATA_DIR_UNKNOWN:
        break;
    }
    return error_set(e, ERRC_NOT_FOUND, "'%s' does not exist: create it, or mount the disk, first", looked->path);
}

enum errc server_dir_add(struct server *server, const char *path, const struct disk_id *known, unsigned known_count,
                         struct disk_id *ret_disk, struct error *e)
{
    struct data_dirs looked;
    struct disk_id before;
    enum errc rc = data_dirs_open_held(server->env, path, lock_lend(server, path), &looked, e);
    rc = rc == ERRC_OK ? addable(server, &looked.dirs[0], known, known_count, e) : rc;
    if (rc == ERRC_OK && disk_before(server, looked.dirs[0].path, &before)) {
        rc = lost_disk_leave(server, before, true, e);
    }
    struct data_dir *dir = dir_take(server, &looked.dirs[0], rc == ERRC_OK);
    data_dirs_close(&looked);
    if (rc != ERRC_OK || dir == NULL) {
        return rc != ERRC_OK ? rc : dirs_limit_error(server, e);
    }
    if (dir->kind != DATA_DIR_KNOWN) {
        rc = dir_format(server, dir, e);
    }
    rc = rc == ERRC_OK ? disk_into_service(server, dir, e) : rc;
    *ret_disk = dir->disk;
    return rc;
}

enum errc server_dir_judge(struct server *server, const char *path, const struct disk_id *known, unsigned known_count,
                           uint64_t *ret_bytes, struct error *e)
{
    struct data_dirs looked;
    struct env_space space = { 0 };
    enum errc rc = data_dirs_open_held(server->env, path, lock_lend(server, path), &looked, e);
    rc = rc == ERRC_OK ? addable(server, &looked.dirs[0], known, known_count, e) : rc;
    rc = rc == ERRC_OK ? server->env->vt->space(server->env, path, &space, e) : rc;
    *ret_bytes = space.total_bytes;
    if (!looked.dirs[0].lock_made) {
        (void)dir_take(server, &looked.dirs[0], false); /* the lock goes back */
    }
    data_dirs_abandon(&looked);
    return rc;
}

bool server_dir_holds(struct server *server, const char *path, struct disk_id *ret_disk)
{
    struct superblock superblock;
    struct error e = ERROR_INIT;
    if (superblock_read(server->env, path, NULL, &superblock, &e) != ERRC_OK) {
        return false;
    }
    *ret_disk = superblock.disk;
    return true;
}

char *server_disk_writable_path(struct server *server, struct disk_id disk)
{
    char *path = NULL;
    const enum disk_state state = node_disk_state(server->node, disk);
    (void)pthread_mutex_lock(&server->dirs_lock);
    for (unsigned i = 0; i < server->dirs.count && path == NULL && (state == DISK_ONLINE || state == DISK_FULL); i++) {
        if (disk_id_equal(server->dirs.dirs[i].disk, disk)) {
            path = mem_strdup(server->dirs.dirs[i].path);
        }
    }
    (void)pthread_mutex_unlock(&server->dirs_lock);
    /* The node needs a moment to notice that a disk was unmounted or swapped. A file in the new directory would keep it from being used. */
    struct disk_id found;
    if (path != NULL && (!server_dir_holds(server, path, &found) || !disk_id_equal(found, disk))) {
        mem_free(path);
        return NULL;
    }
    return path;
}
