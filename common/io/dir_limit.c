#include "common/io/dir_limit.h"

#include "common/base/mem.h"
#include "common/io/dir_ballast.h"
#include "common/io/log.h"
#include "common/io/tree_bytes.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define MIB               (UINT64_C(1) << 20)
#define WALK_REST_FACTOR  20          /* times as long as the last walk took */
#define BALLAST_REST      200         /* the same, where only the ballast's size depends on it */
#define BALLAST_SHARE     20          /* of what the directory holds, like the reserve */
#define BALLAST_LOG_BYTES (512 * MIB) /* the metadata must still absorb its log, which may be all that a small store holds */
#define BALLAST_POOL_PART 50
#define BALLAST_BYTES_MAX (2048 * MIB)
#define BALLAST_DROP_PART 10 /* with less than this part of the file system free, it is the nearer limit, and the ballast goes */
#define BALLAST_GROW_PART 5
#define QUOTA_MARGIN_MAX  (16 * MIB) /* btrfs counts its reservations for metadata against the quota too */
#define QUOTA_MARGIN_PART 8
/* Beyond its limit a directory still shows this much: too little for new objects, and enough for deletes (metadata/voter/voter_space.c). */
#define FLOOR_PER_MILLE 28
#define FLOOR_BYTES_MAX (560 * MIB)

struct limited_dir {
    struct limited_dir *next; /* constant, like the next three */
    char *path;
    uint64_t cap_bytes;
    const char *own_name;

    pthread_mutex_t lock; /* held while the disk is asked; it guards the following */
    struct dir_pool pool;
    uint64_t pool_total_bytes;
    char own_space[DIR_POOL_NAME_BYTES]; /* its name under a limit that covers only this directory */
    uint64_t used_bytes, walk_free_bytes, walk_ended_ns, walk_took_ns;
    bool has_hidden_limit, is_limit_unsaved;
    uint64_t hidden_bytes, limit_stamp, released_ns;

    char space[DIR_POOL_NAME_BYTES]; /* under views_lock, like the view: that of `pool`; empty until it is measured */
    struct dir_limit_view view;
};

static _Atomic(struct limited_dir *) first_dir;
static pthread_mutex_t views_lock = PTHREAD_MUTEX_INITIALIZER; /* never held during a call to a disk */

/* The innermost one, because a directory may lie within another. */
static struct limited_dir *dir_of(const char *path)
{
    struct limited_dir *found = NULL;
    for (struct limited_dir *dir = atomic_load(&first_dir); dir != NULL; dir = dir->next) {
        const size_t len = strlen(dir->path);
        if (strncmp(path, dir->path, len) == 0 && (path[len] == '/' || path[len] == '\0') && (found == NULL || len > strlen(found->path))) {
            found = dir;
        }
    }
    return found;
}

void dir_limit_add(const char *path, uint64_t cap_bytes, const char *own_name)
{
    (void)pthread_mutex_lock(&views_lock);
    const struct limited_dir *known = dir_of(path);
    if (known == NULL || strcmp(known->path, path) != 0) {
        struct limited_dir *dir = mem_alloc(sizeof(*dir));
        *dir =
            (struct limited_dir){ .next = atomic_load(&first_dir), .path = mem_strdup(path), .cap_bytes = cap_bytes, .own_name = own_name };
        (void)pthread_mutex_init(&dir->lock, NULL);
        atomic_store(&first_dir, dir);
    }
    (void)pthread_mutex_unlock(&views_lock);
}

static uint64_t bytes_left(uint64_t limit_bytes, uint64_t used_bytes)
{
    return limit_bytes - MIN(limit_bytes, used_bytes);
}

/* ---- what the directory is, and holds ---- */

/* Another disk may have been mounted there. */
static bool pool_follow(struct limited_dir *dir, int fd, const struct env_space *space)
{
    struct stat status;
    if (fstat(fd, &status) != 0) {
        return false;
    }
    const bool is_same_volume = dir->pool.space[0] != '\0' && dir->pool.volume == status.st_dev;
    if (!is_same_volume) {
        dir->walk_ended_ns = 0;
        dir->has_hidden_limit = dir->is_limit_unsaved = false;
        dir->limit_stamp = 0;
    }
    if ((!is_same_volume || dir->pool_total_bytes != space->total_bytes) && !dir_pool_find(dir->path, &dir->pool)) {
        return false;
    }
    dir->pool_total_bytes = space->total_bytes;
    (void)snprintf(dir->own_space, sizeof(dir->own_space), "folder:%" PRIx64 ":%" PRIx64, dir->pool.volume, (uint64_t)status.st_ino);
    (void)pthread_mutex_lock(&views_lock);
    memcpy(dir->space, dir->pool.space, sizeof(dir->space));
    (void)pthread_mutex_unlock(&views_lock);
    return true;
}

/* The files are counted only after the file system's free space has changed, so a resting disk is left alone. */
static uint64_t used_bytes(struct limited_dir *dir, int fd, const struct env_space *space, unsigned rest_factor)
{
    const uint64_t now_ns = env_now_ns(env_real());
    const bool has_rested = now_ns - dir->walk_ended_ns >= dir->walk_took_ns * rest_factor;
    if (dir->walk_ended_ns == 0 || (has_rested && dir->walk_free_bytes != space->free_bytes)) {
        uint64_t file_bytes = 0;
        const bool is_whole = tree_bytes_add(fd, ".", &file_bytes);
        const uint64_t counted_bytes = bytes_left(file_bytes, dir_ballast_bytes(fd));
        dir->used_bytes = is_whole ? counted_bytes : MAX(counted_bytes, dir->used_bytes);
        dir->walk_free_bytes = is_whole ? space->free_bytes : UINT64_MAX; /* a partial count is repeated after the rest */
        dir->walk_ended_ns = env_now_ns(env_real());
        dir->walk_took_ns = dir->walk_ended_ns - now_ns;
    }
    return dir->used_bytes;
}

/* ---- the three limits ---- */

static void view_narrow(struct dir_limit_view *view, enum dir_limit_kind kind, uint64_t total_bytes, uint64_t free_bytes, const char *name)
{
    const bool is_tighter = total_bytes <= view->total_bytes || free_bytes < view->free_bytes;
    if (is_tighter) {
        if (free_bytes < view->free_bytes) {
            view->kind = kind;
        }
        view->total_bytes = total_bytes;
        view->free_bytes = MIN(free_bytes, view->free_bytes);
        (void)snprintf(view->pool.space, sizeof(view->pool.space), "%s", name);
    }
}

static uint64_t qgroup_number(const struct dir_pool *pool, const char *name)
{
    char text[32] = "";
    char *path = mem_format("%s/%s", pool->qgroup, name);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    mem_free(path);
    if (fd < 0) {
        return 0;
    }
    const bool is_read = read(fd, text, sizeof(text) - 1) > 0;
    (void)close(fd);
    return is_read ? strtoull(text, NULL, 10) : 0;
}

/* Returns whether the subvolume has a quota. */
static bool quota_apply(const struct dir_pool *pool, struct dir_limit_view *view)
{
    static const char *const counts[][2] = { { "max_referenced", "referenced" }, { "max_exclusive", "exclusive" } };
    bool has_quota = false;
    for (size_t i = 0; pool->qgroup[0] != '\0' && i < sizeof(counts) / sizeof(counts[0]); i++) {
        const uint64_t quota_bytes = qgroup_number(pool, counts[i][0]);
        if (quota_bytes > 0) {
            const uint64_t total_bytes = quota_bytes - MIN(quota_bytes / QUOTA_MARGIN_PART, QUOTA_MARGIN_MAX);
            const uint64_t pending_bytes = qgroup_number(pool, "rsv_data"); /* first, because a commit moves it into the other count */
            const uint64_t taken_bytes = pending_bytes + qgroup_number(pool, counts[i][1]);
            view_narrow(view, DIR_LIMIT_QUOTA, total_bytes, bytes_left(total_bytes, taken_bytes), pool->qgroup);
            has_quota = true;
        }
    }
    return has_quota;
}

static uint64_t room_under(uint64_t limit_bytes, uint64_t stored_bytes)
{
    const uint64_t floor_bytes = MIN(MAX(limit_bytes, stored_bytes) / 1000 * FLOOR_PER_MILLE, FLOOR_BYTES_MAX);
    return MAX(bytes_left(limit_bytes, stored_bytes), floor_bytes);
}

/* The directory's part of the caps in its pool. */
static double cap_share(const struct limited_dir *dir)
{
    double sum_bytes = 0;
    (void)pthread_mutex_lock(&views_lock);
    for (const struct limited_dir *other = atomic_load(&first_dir); other != NULL; other = other->next) {
        sum_bytes += strcmp(other->space, dir->space) == 0 ? (double)other->cap_bytes : 0;
    }
    (void)pthread_mutex_unlock(&views_lock);
    return (double)dir->cap_bytes / sum_bytes;
}

/* Each capped directory counts as a disk of its own, so together they must not show more than their pool has. */
static void cap_apply(struct limited_dir *dir, uint64_t stored_bytes, struct dir_limit_view *view)
{
    const double share = view->kind == DIR_LIMIT_NONE ? cap_share(dir) : 1;
    const uint64_t cap_bytes = MIN(dir->cap_bytes, (uint64_t)((double)view->total_bytes * share));
    const uint64_t free_bytes = room_under(cap_bytes, stored_bytes);
    const uint64_t shared_bytes = (uint64_t)((double)view->free_bytes * share);
    if (cap_bytes == dir->cap_bytes && free_bytes < shared_bytes) {
        view->kind = DIR_LIMIT_OPTION;
    }
    view->free_bytes = MIN(free_bytes, shared_bytes);
    view->total_bytes = MAX(cap_bytes, stored_bytes + view->free_bytes);
    (void)snprintf(view->pool.space, sizeof(view->pool.space), "%s", dir->own_space);
}

/* Another process may have written the file, and the operator deletes it after raising the limit. */
static void hidden_follow(struct limited_dir *dir, int fd)
{
    if (dir->is_limit_unsaved) {
        dir->is_limit_unsaved = !dir_ballast_limit_write(fd, dir->hidden_bytes);
        return;
    }
    const uint64_t stamp = dir_ballast_limit_stamp(fd);
    dir->has_hidden_limit = stamp != 0;
    if (dir->has_hidden_limit && (stamp != dir->limit_stamp || dir->hidden_bytes == 0)) { /* a failed read may pass */
        dir->hidden_bytes = dir_ballast_limit_read(fd);
    }
    dir->limit_stamp = stamp;
}

/* ---- the ballast ---- */

/*
 * Each refusal frees half of the ballast. Only the first half is for new data. A later refusal shows that the limit counts more than the
 * files do, as btrfs does after overwrites, or that others share it.
 */
static void hidden_learn(struct limited_dir *dir, int fd, uint64_t ballast_bytes)
{
    const uint64_t kept_bytes = ballast_bytes / 2 / DIR_BALLAST_STEP_BYTES * DIR_BALLAST_STEP_BYTES;
    uint64_t file_bytes = 0;
    if (!tree_bytes_add(fd, ".", &file_bytes)) {
        return; /* a limit that is too low would stay, so the next refusal tries again */
    }
    dir->hidden_bytes = bytes_left(file_bytes, dir->has_hidden_limit ? ballast_bytes : kept_bytes);
    dir_ballast_shrink(fd, kept_bytes);
    env_real()->vt->commit_frees(env_real(), dir->path);
    dir->has_hidden_limit = true;
    dir->is_limit_unsaved = !dir_ballast_limit_write(fd, dir->hidden_bytes);
    dir->released_ns = env_now_ns(env_real());
    dir->walk_ended_ns = 0;
    LOG_WARN(log_event("dir_limit_found"), log_text("path", dir->path), log_u64("bytes", dir->hidden_bytes));
}

/* Returns false if the limit has refused it. */
static bool ballast_tend(struct limited_dir *dir, int fd, const struct env_space *space, bool is_wanted)
{
    struct stat own;
    if (dir->own_name == NULL || fstatat(fd, dir->own_name, &own, 0) != 0) {
        return true;
    }
    const uint64_t ballast_bytes = dir_ballast_bytes(fd);
    if (ballast_bytes > 0 && (!is_wanted || space->free_bytes < space->total_bytes / BALLAST_DROP_PART)) {
        dir_ballast_shrink(fd, 0);
    }
    if (!is_wanted || space->free_bytes < space->total_bytes / BALLAST_GROW_PART + 2 * DIR_BALLAST_STEP_BYTES) {
        return true;
    }
    const uint64_t most_bytes = MAX(MIN(space->total_bytes / BALLAST_POOL_PART, BALLAST_BYTES_MAX), DIR_BALLAST_STEP_BYTES);
    if (ballast_bytes > most_bytes) {
        return true; /* so the files of a large store are not counted */
    }
    const uint64_t stored_bytes = used_bytes(dir, fd, space, BALLAST_REST);
    const uint64_t wanted_bytes = MAX(stored_bytes / BALLAST_SHARE, MIN(2 * stored_bytes, BALLAST_LOG_BYTES));
    const int failure = ballast_bytes <= MAX(wanted_bytes, DIR_BALLAST_STEP_BYTES) ? dir_ballast_grow(fd) : 0;
    return failure != EDQUOT && failure != ENOSPC;
}

/* Another program may fill it between two measurements. That passes, so it must not be recorded as a limit. */
static bool pool_is_nearly_full(int fd)
{
    struct statvfs pool;
    return fstatvfs(fd, &pool) == 0 && pool.f_bavail < pool.f_blocks / BALLAST_DROP_PART;
}

static void ballast_give_up(struct limited_dir *dir, int fd)
{
    dir_ballast_shrink(fd, 0);
    env_real()->vt->commit_frees(env_real(), dir->path);
    dir->released_ns = env_now_ns(env_real());
}

/* Returns whether the directory has been given room since the refusal. Threads that were refused together spend only once. */
static bool ballast_spend(struct limited_dir *dir, uint64_t refused_ns)
{
    const int fd = open(dir->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    (void)pthread_mutex_lock(&dir->lock);
    hidden_follow(dir, fd);
    const uint64_t ballast_bytes = dir_ballast_bytes(fd);
    const bool must_spend = ballast_bytes > 0 && dir->released_ns < refused_ns;
    if (must_spend && pool_is_nearly_full(fd)) {
        ballast_give_up(dir, fd);
    } else if (must_spend) {
        hidden_learn(dir, fd, ballast_bytes);
    }
    const bool has_room = dir->released_ns >= refused_ns;
    (void)pthread_mutex_unlock(&dir->lock);
    (void)close(fd);
    return has_room;
}

static bool are_in_one_pool(const struct limited_dir *a, const struct limited_dir *b)
{
    (void)pthread_mutex_lock(&views_lock);
    const bool are_together = a->space[0] != '\0' && strcmp(a->space, b->space) == 0;
    (void)pthread_mutex_unlock(&views_lock);
    return are_together;
}

/* A user's quota covers all directories of the pool. If only one stopped, the others would take the room that it has made. */
bool dir_limit_refused(const char *path)
{
    struct limited_dir *dir = dir_of(path);
    const uint64_t refused_ns = env_now_ns(env_real());
    if (dir == NULL || !ballast_spend(dir, refused_ns)) {
        return false;
    }
    for (struct limited_dir *other = atomic_load(&first_dir); other != NULL; other = other->next) {
        if (other != dir && are_in_one_pool(dir, other)) {
            (void)ballast_spend(other, refused_ns);
        }
    }
    return true;
}

/* ---- measurements ---- */

/* Returns false if the ballast could not grow. */
static bool dir_measure(struct limited_dir *dir, int fd, struct env_space *space)
{
    struct dir_limit_view view = { .pool = dir->pool, .total_bytes = space->total_bytes, .free_bytes = space->free_bytes };
    bool may_grow = true;
    const bool has_quota = quota_apply(&dir->pool, &view);
    if (dir->pool.may_hide_limit || dir->has_hidden_limit) {
        hidden_follow(dir, fd);
    }
    if (dir->has_hidden_limit) {
        const uint64_t stored_bytes = used_bytes(dir, fd, space, WALK_REST_FACTOR);
        const uint64_t room_bytes = room_under(dir->hidden_bytes, stored_bytes);
        view_narrow(&view, DIR_LIMIT_HIDDEN, stored_bytes + room_bytes, room_bytes, dir->own_space);
    } else if (dir->pool.may_hide_limit) {
        view.free_bytes = MIN(view.free_bytes + dir_ballast_bytes(fd), view.total_bytes); /* it goes before its space is needed */
        may_grow = ballast_tend(dir, fd, space, !has_quota && dir->cap_bytes == 0);
    }
    if (dir->cap_bytes > 0) {
        cap_apply(dir, used_bytes(dir, fd, space, WALK_REST_FACTOR), &view);
    }
    space->total_bytes = view.total_bytes;
    space->free_bytes = view.free_bytes;
    (void)pthread_mutex_lock(&views_lock);
    dir->view = view;
    (void)pthread_mutex_unlock(&views_lock);
    return may_grow;
}

void dir_limit_apply(const char *path, struct env_space *space)
{
    struct limited_dir *dir = dir_of(path);
    const int fd = dir != NULL ? open(dir->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    if (fd < 0) {
        struct dir_limit_view last;
        if (dir_limit_view(path, &last) && last.kind != DIR_LIMIT_NONE) { /* a lack of descriptors must not lift the limit */
            space->total_bytes = last.total_bytes;
            space->free_bytes = MIN(space->free_bytes, last.free_bytes);
        }
        return;
    }
    (void)pthread_mutex_lock(&dir->lock);
    const bool is_refused = pool_follow(dir, fd, space) && !dir_measure(dir, fd, space);
    (void)pthread_mutex_unlock(&dir->lock);
    (void)close(fd);
    if (is_refused) {
        (void)dir_limit_refused(path);
    }
}

bool dir_limit_view(const char *path, struct dir_limit_view *ret)
{
    const struct limited_dir *dir = dir_of(path);
    if (dir == NULL) {
        return false;
    }
    (void)pthread_mutex_lock(&views_lock);
    *ret = dir->view;
    (void)pthread_mutex_unlock(&views_lock);
    return ret->pool.space[0] != '\0';
}

const char *dir_limit_kind_name(enum dir_limit_kind kind)
{
    static const char *const names[] = { [DIR_LIMIT_OPTION] = "option", [DIR_LIMIT_QUOTA] = "quota", [DIR_LIMIT_HIDDEN] = "hidden" };
    return names[kind];
}
