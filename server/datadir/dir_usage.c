#include "server/datadir/dir_usage.h"

#include "common/base/mem.h"
#include "common/io/dir_limit.h"
#include "common/io/tree_bytes.h"

#include <dirent.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/vfs.h>
#include <unistd.h>

#define SEGMENT_FILES_MAX 2048
#define PATIENCE_S        3
#define MEASUREMENTS_MAX  8

static atomic_uint measurement_count; /* of the process, because a hung thread can outlive its server */

/* A disk may hang, so a thread measures while the caller waits for a limited time. The last of the two frees this. */
struct measurement {
    pthread_mutex_t lock;
    pthread_cond_t ended;
    unsigned users;
    json_t *dirs, *measured;
};

static DIR *folder_open(int parent, const char *name)
{
    const int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    DIR *folder = fd >= 0 ? fdopendir(fd) : NULL;
    if (folder == NULL && fd >= 0) {
        (void)close(fd);
    }
    return folder;
}

static bool has_few_segments(int dir)
{
    DIR *folder = folder_open(dir, "segments");
    if (folder == NULL) {
        return false;
    }
    unsigned count = 0;
    while (count <= SEGMENT_FILES_MAX && readdir(folder) != NULL) {
        count++;
    }
    (void)closedir(folder);
    return count <= SEGMENT_FILES_MAX;
}

/* Containers on a host share its boot id. */
static void names_add(const struct dir_pool *pool, json_t *figures)
{
    char host[HOST_NAME_MAX + 1] = "";
    FILE *boot_id = fopen("/proc/sys/kernel/random/boot_id", "re");
    if (boot_id == NULL || fgets(host, sizeof(host), boot_id) == NULL) {
        (void)gethostname(host, sizeof(host) - 1);
    }
    if (boot_id != NULL) {
        (void)fclose(boot_id);
    }
    host[strcspn(host, "\n")] = '\0';
    (void)json_object_set_new(figures, "filesystem", json_sprintf("%s/%s", host, pool->space));
    (void)json_object_set_new(figures, "device", json_sprintf("%s/%s", host, pool->device));
    (void)json_object_set_new(figures, "volume", json_sprintf("%s/%llx", host, (unsigned long long)pool->volume));
}

/* NULL after an error. */
static json_t *figures_read(int dir, const char *path)
{
    /* The folder "voter" is left out, because a voter measures its own directory. */
    static const char *const databases[] = { "index", "metadata", "metadata-moved", "voter.removed", "voter.forked", "key-copies" };
    struct statfs filesystem;
    struct env_space space;
    struct dir_limit_view view = { .kind = DIR_LIMIT_NONE };
    if (fstatfs(dir, &filesystem) != 0 || env_real()->vt->space(env_real(), path, &space, NULL) != ERRC_OK ||
        (!dir_limit_view(path, &view) && !dir_pool_find(path, &view.pool))) {
        return NULL;
    }
    uint64_t database_bytes = 0, segment_bytes = 0;
    for (size_t i = 0; i < sizeof(databases) / sizeof(databases[0]); i++) {
        if (!tree_bytes_add(dir, databases[i], &database_bytes)) {
            return NULL;
        }
    }
    const bool knows_segments = has_few_segments(dir) && tree_bytes_add(dir, "segments", &segment_bytes);
    const uint64_t block_bytes = (uint64_t)filesystem.f_frsize;
    const bool is_whole = space.total_bytes == filesystem.f_blocks * block_bytes;
    const uint64_t unused_bytes = space.free_bytes + (is_whole ? (filesystem.f_bfree - filesystem.f_bavail) * block_bytes : 0);
    json_t *figures =
        json_pack("{s:I,s:I,s:I,s:I,s:o*,s:s*}", "size_bytes", (json_int_t)space.total_bytes, "unused_bytes", (json_int_t)unused_bytes,
                  "available_bytes", (json_int_t)space.free_bytes, "database_bytes", (json_int_t)database_bytes, "segment_bytes",
                  knows_segments ? json_integer((json_int_t)segment_bytes) : NULL, "limit", dir_limit_kind_name(view.kind));
    names_add(&view.pool, figures);
    return figures;
}

static void dir_measure(struct measurement *measurement, json_t *dir)
{
    const char *path = json_string_value(json_object_get(dir, "path"));
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return;
    }
    const bool is_measured = json_object_update_new(dir, figures_read(fd, path)) == 0;
    (void)close(fd);
    if (is_measured) {
        (void)pthread_mutex_lock(&measurement->lock);
        (void)json_array_append(measurement->measured, dir);
        (void)pthread_mutex_unlock(&measurement->lock);
    }
}

/* The caller holds the lock. */
static void measurement_leave(struct measurement *measurement)
{
    const bool is_last = --measurement->users == 0;
    (void)pthread_cond_signal(&measurement->ended);
    (void)pthread_mutex_unlock(&measurement->lock);
    if (is_last) {
        json_decref(measurement->dirs);
        json_decref(measurement->measured);
        mem_free(measurement);
        atomic_fetch_sub(&measurement_count, 1);
    }
}

static void *measurement_run(void *data)
{
    struct measurement *measurement = data;
    (void)pthread_setname_np(pthread_self(), "dir-usage");
    for (size_t i = 0; i < json_array_size(measurement->dirs); i++) {
        dir_measure(measurement, json_array_get(measurement->dirs, i));
    }
    (void)pthread_mutex_lock(&measurement->lock);
    measurement_leave(measurement);
    return NULL;
}

json_t *dir_usage_measure(const json_t *dirs, struct error *e)
{
    if (atomic_fetch_add(&measurement_count, 1) >= MEASUREMENTS_MAX) {
        atomic_fetch_sub(&measurement_count, 1);
        (void)error_set(e, ERRC_UNAVAILABLE, "earlier measurements are still waiting for a disk: see 'cairn disk list'");
        return NULL;
    }
    struct measurement *measurement = mem_alloc(sizeof(*measurement));
    *measurement = (struct measurement){ PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER, 1, json_deep_copy(dirs), json_array() };
    struct timespec deadline;
    pthread_t thread;
    (void)clock_gettime(CLOCK_REALTIME, &deadline);
    deadline.tv_sec += PATIENCE_S;
    (void)pthread_mutex_lock(&measurement->lock);
    if (pthread_create(&thread, NULL, measurement_run, measurement) != 0) {
        measurement_leave(measurement);
        (void)error_set(e, ERRC_UNAVAILABLE, "cannot start a thread to measure the disks");
        return NULL;
    }
    measurement->users++;
    (void)pthread_detach(thread);
    bool is_late = false;
    while (measurement->users > 1 && !is_late) {
        is_late = pthread_cond_timedwait(&measurement->ended, &measurement->lock, &deadline) != 0;
    }
    json_t *measured = json_deep_copy(measurement->measured);
    measurement_leave(measurement);
    return measured;
}
