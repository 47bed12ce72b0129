/*
 * Measures disks with a temporary file in each directory.
 *
 * The file is unlinked before it is written, so a crash frees it. The storage node knows nothing of it: an error here fences no disk, and
 * with one call at a time, the node's own calls never wait long.
 */
#include "common/base/buffer.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "features/service/json_set.h"
#include "gateway/request/disk_room.h"
#include "server/admin/speedtest/speedtest_probe.h"
#include "server/server.h"

#include <sys/param.h>

#define FILE_NAME         "speedtest.tmp"
#define PIECE_BYTES       (2U << 20)
#define PIECES_PER_SYNC   8
#define SYNCED_BYTES      4096
#define ROOM_DIVISOR      4 /* the files on one file system take at most this part of its room */
#define SYNC_TIME_DIVISOR 5

struct disk_test {
    const struct speedtest_probe *probe;
    struct env *env;
    struct disk_id disk;
    char *dir;
    uint64_t device;
    uint64_t dead_bytes;    /* when the test began */
    unsigned sharing_count; /* tests on this file system */
    struct executor *thread;
    struct task task;
    struct env_file *file;
    bool is_direct;
    struct buffer *piece;
    uint64_t file_bytes;
    json_t *result;
};

static bool has_time(const struct disk_test *test, uint64_t start_ns, unsigned divisor)
{
    const uint64_t duration_ns = survey_number(test->probe->order, "duration_ms") * 1000000 / divisor;
    return !atomic_load(test->probe->is_canceled) && env_now_ns(test->env) - start_ns < duration_ns;
}

static void rate_note(struct disk_test *test, const char *name, uint64_t amount, uint64_t start_ns)
{
    json_number_set(test->result, name, speedtest_rate(amount, env_now_ns(test->env) - start_ns));
}

/* Dead bytes count as free, but the file needs real blocks, and must leave the storage node its reserve. */
static enum errc room_require(const struct disk_test *test, uint64_t *ret_room_bytes, struct error *e)
{
    struct env_space space;
    const enum errc rc = test->env->vt->space(test->env, test->dir, &space, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    const uint64_t available_bytes = disk_space_available(space.total_bytes, space.free_bytes, test->dead_bytes);
    const uint64_t room_bytes = speedtest_room_bytes(space.total_bytes, available_bytes) / ROOM_DIVISOR / test->sharing_count;
    const uint64_t spare_bytes = space.free_bytes - MIN(space.free_bytes, space.total_bytes / DISK_ROOM_RESERVE_DIVISOR);
    *ret_room_bytes = MIN(room_bytes, spare_bytes / ROOM_DIVISOR / test->sharing_count);
    if (*ret_room_bytes >= PIECE_BYTES) {
        return ERRC_OK;
    }
    if (room_bytes >= PIECE_BYTES) {
        return error_set(e, ERRC_NO_SPACE, "its free space is in deleted data that has not been reclaimed yet: try 'cairn speedtest s3'");
    }
    return error_set(e, ERRC_NO_SPACE, "it has too little free space for a test");
}

static enum errc head_write(struct disk_test *test, size_t bytes, uint64_t offset, struct error *e)
{
    return test->env->vt->pwritev(test->env, test->file, &(struct iovec){ test->piece->data, bytes }, 1, offset, e);
}

static enum errc file_open(struct disk_test *test, unsigned flags, struct error *e)
{
    char *path = mem_format("%s/" FILE_NAME, test->dir);
    enum errc rc = test->env->vt->open(test->env, path, ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE | flags, &test->file, e);
    const enum errc unlinked = test->env->vt->unlink(test->env, path, rc == ERRC_OK ? e : NULL); /* a failed open may create it too */
    mem_free(path);
    rc = rc == ERRC_OK ? unlinked : rc;
    rc = rc == ERRC_OK ? head_write(test, SYNCED_BYTES, 0, e) : rc;
    if (rc != ERRC_OK && test->file != NULL) {
        test->env->vt->close(test->env, test->file);
        test->file = NULL;
    }
    return rc;
}

/* Others may fill the disk meanwhile, so each sync is followed by a look at the free space. */
static enum errc writes_settle(struct disk_test *test, struct error *e)
{
    uint64_t room_bytes = 0;
    const enum errc rc = test->env->vt->fdatasync(test->env, test->file, e);
    return rc == ERRC_OK ? room_require(test, &room_bytes, e) : rc;
}

static enum errc writes_measure(struct disk_test *test, uint64_t limit_bytes, struct error *e)
{
    const uint64_t start_ns = env_now_ns(test->env), pieces_max = MAX(limit_bytes / PIECE_BYTES, 1);
    uint64_t count = 0;
    enum errc rc = ERRC_OK;
    do {
        rc = head_write(test, PIECE_BYTES, count++ % pieces_max * PIECE_BYTES, e);
        rc = rc == ERRC_OK && count % PIECES_PER_SYNC == 0 ? writes_settle(test, e) : rc;
    } while (rc == ERRC_OK && has_time(test, start_ns, 1));
    rc = rc == ERRC_OK ? test->env->vt->fdatasync(test->env, test->file, e) : rc;
    test->file_bytes = MIN(count, pieces_max) * PIECE_BYTES;
    if (rc == ERRC_OK) {
        rate_note(test, "write_bytes_per_second", count * PIECE_BYTES, start_ns);
    }
    return rc;
}

static enum errc reads_measure(struct disk_test *test, struct error *e)
{
    const uint64_t start_ns = env_now_ns(test->env);
    uint64_t bytes = 0;
    do {
        size_t read_bytes = 0;
        const enum errc rc =
            test->env->vt->pread(test->env, test->file, test->piece->data, PIECE_BYTES, bytes % test->file_bytes, &read_bytes, e);
        if (rc != ERRC_OK || read_bytes != PIECE_BYTES) {
            return rc != ERRC_OK ? rc : error_set(e, ERRC_IO, "the test file is shorter than what was written");
        }
        bytes += PIECE_BYTES;
    } while (has_time(test, start_ns, 1));
    rate_note(test, "read_bytes_per_second", bytes, start_ns);
    return ERRC_OK;
}

static enum errc syncs_measure(struct disk_test *test, struct error *e)
{
    const uint64_t start_ns = env_now_ns(test->env);
    uint64_t count = 0;
    do {
        enum errc rc = head_write(test, SYNCED_BYTES, count++ * SYNCED_BYTES % test->file_bytes, e);
        rc = rc == ERRC_OK ? test->env->vt->fdatasync(test->env, test->file, e) : rc;
        if (rc != ERRC_OK) {
            return rc;
        }
    } while (has_time(test, start_ns, SYNC_TIME_DIVISOR));
    rate_note(test, "syncs_per_second", count, start_ns);
    return ERRC_OK;
}

static enum errc disk_measure(struct disk_test *test, struct error *e)
{
    uint64_t room_bytes = 0;
    enum errc rc = room_require(test, &room_bytes, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    test->is_direct = file_open(test, ENV_OPEN_DIRECT, NULL) == ERRC_OK;
    rc = test->is_direct ? ERRC_OK : file_open(test, 0, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = writes_measure(test, MIN(room_bytes, survey_number(test->probe->order, "space_bytes")), e);
    rc = rc == ERRC_OK && test->is_direct ? reads_measure(test, e) : rc; /* otherwise it would measure the page cache */
    rc = rc == ERRC_OK ? syncs_measure(test, e) : rc;
    test->env->vt->close(test->env, test->file);
    return rc;
}

static void test_run(struct task *task)
{
    struct disk_test *test = container_of(task, struct disk_test, task);
    struct error e = ERROR_INIT;
    test->piece = buffer_new(PIECE_BYTES);
    env_random(test->env, test->piece->data, PIECE_BYTES); /* some file systems compress */
    if (disk_measure(test, &e) != ERRC_OK) {
        (void)json_object_set_new(test->result, "error", json_safe_text(slice_str(e.text)));
    }
    buffer_unref(test->piece);
}

/* Returns the number of disks in service. */
static unsigned tests_list(const struct speedtest_probe *probe, struct disk_test tests[SERVER_DIRS_MAX])
{
    struct server *server = probe->server;
    unsigned count = 0;
    (void)pthread_mutex_lock(&server->dirs_lock);
    for (unsigned i = 0; i < server->dirs.count; i++) {
        const struct data_dir *dir = &server->dirs.dirs[i];
        const enum disk_state state = node_disk_state(server->node, dir->disk);
        if (state == DISK_ONLINE || state == DISK_FULL) {
            tests[count++] = (struct disk_test){ .probe = probe,
                                                 .env = server->env,
                                                 .disk = dir->disk,
                                                 .dir = mem_format("%s", dir->path),
                                                 .device = dir->device,
                                                 .dead_bytes = node_disk_dead_bytes(server->node, dir->disk),
                                                 .task.run = test_run,
                                                 .result = json_object() };
        }
    }
    (void)pthread_mutex_unlock(&server->dirs_lock);
    return count;
}

json_t *probe_disks(const struct speedtest_probe *probe)
{
    struct env *env = probe->server->env;
    struct disk_test *tests = mem_zalloc(SERVER_DIRS_MAX * sizeof(*tests));
    const unsigned count = tests_list(probe, tests);
    json_t *results = json_object();
    for (unsigned i = 0; i < count; i++) {
        for (unsigned other = 0; other < count; other++) {
            tests[i].sharing_count += tests[other].device == tests[i].device;
        }
        tests[i].thread = env->vt->executor_create(env, "speed-disk", 1);
        executor_post(tests[i].thread, &tests[i].task);
    }
    for (unsigned i = 0; i < count; i++) {
        char id[ID_HEX_BYTES];
        executor_destroy(tests[i].thread);
        id_hex(tests[i].disk.bytes, id);
        (void)json_object_set_new(results, id, tests[i].result);
        mem_free(tests[i].dir);
    }
    mem_free(tests);
    return results;
}
