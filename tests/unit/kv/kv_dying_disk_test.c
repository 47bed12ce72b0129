/*
 * Goal: a disk that fails or fills up ends a map, never the process: RocksDB asserts, and Debian builds it so that it means it. Each
 * call that RocksDB makes on files fails in turn, once, or from then on, as on a disk that is dying or full; a child process
 * goes on using the map, closes it and opens it again. It may be told of failures. It may not be ended by a signal.
 *
 * The functions below take the place of the C library's for the whole program, librocksdb included.
 */
#include "common/base/kv.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <fcntl.h>
#include <rocksdb/c.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

enum call { CALL_OPEN, CALL_WRITE, CALL_SYNC, CALL_RENAME, CALL_CLOSE, CALL_TRUNCATE, CALL_ALLOCATE, CALL_LINK, CALL_COUNT };
enum mode { MODE_ONCE, MODE_DYING, MODE_FULL, MODE_FULL_FOR_A_WHILE, MODE_COUNT };
static const char *const call_names[] = { "open", "write", "sync", "rename", "close", "truncate", "allocate", "link" };
static const char *const mode_names[] = { "once", "from then on", "no space from then on", "no space for some calls" };

#ifdef __SANITIZE_ADDRESS__
#define TRIES_PER_CALL 4u /* five times as slow */
#else
#define TRIES_PER_CALL 20u
#endif
#define CALLS_FULL 12     /* then there is room again: RocksDB recovers by itself, and may be closed while it does */
#define CHILDREN_MAX 64u  /* at once: after a failure RocksDB sleeps for a second before it tries again */

struct plan {
    atomic_uint seen[CALL_COUNT];
    enum call call;
    enum mode mode;
    unsigned number;      /* of the call that fails; from 1 */
    atomic_bool broken;
    atomic_int calls_full;
    atomic_bool armed;
};
static struct plan *plan; /* of this child; shared with its parent */

static bool fails(enum call call)
{
    if (plan == NULL || !atomic_load(&plan->armed)) {
        return false;
    }
    bool hit = atomic_fetch_add(&plan->seen[call], 1) + 1 == plan->number && call == plan->call;
    if (hit && plan->mode != MODE_ONCE) {
        atomic_store(&plan->broken, true);
    }
    bool takes_space = call != CALL_SYNC && call != CALL_CLOSE;
    bool later = atomic_load(&plan->broken) && (plan->mode == MODE_DYING || takes_space);
    if (later && plan->mode == MODE_FULL_FOR_A_WHILE && atomic_fetch_add(&plan->calls_full, 1) >= CALLS_FULL) {
        atomic_store(&plan->broken, false);
    }
    errno = plan->mode >= MODE_FULL ? ENOSPC : EIO;
    return hit || later;
}

int open(const char *path, int flags, ...)
{
    va_list args;
    va_start(args, flags);
    mode_t mode = (flags & O_CREAT) != 0 ? va_arg(args, mode_t) : 0;
    va_end(args);
    bool is_ours = strstr(path, "cairn-dying") != NULL;
    bool is_new = (flags & O_CREAT) != 0 || (plan != NULL && plan->mode < MODE_FULL);
    return is_ours && is_new && fails(CALL_OPEN) ? -1 : (int)syscall(SYS_openat, AT_FDCWD, path, flags, mode);
}

ssize_t write(int fd, const void *bytes, size_t len)
{
    return fd > 2 && fails(CALL_WRITE) ? -1 : syscall(SYS_write, fd, bytes, len);
}

ssize_t pwrite(int fd, const void *bytes, size_t len, off_t offset)
{
    return fails(CALL_WRITE) ? -1 : syscall(SYS_pwrite64, fd, bytes, len, offset);
}

int fsync(int fd)
{
    return fails(CALL_SYNC) ? -1 : (int)syscall(SYS_fsync, fd);
}

int fdatasync(int fd)
{
    return fails(CALL_SYNC) ? -1 : (int)syscall(SYS_fdatasync, fd);
}

int rename(const char *from, const char *to)
{
    return fails(CALL_RENAME) ? -1 : (int)syscall(SYS_renameat, AT_FDCWD, from, AT_FDCWD, to);
}

/* The file is closed all the same, as Linux does it. */
int close(int fd)
{
    bool failed = fd > 2 && fails(CALL_CLOSE);
    int rc = (int)syscall(SYS_close, fd);
    return failed ? -1 : rc;
}

int ftruncate(int fd, off_t len)
{
    return fails(CALL_TRUNCATE) ? -1 : (int)syscall(SYS_ftruncate, fd, len);
}

int fallocate(int fd, int mode, off_t offset, off_t len)
{
    return fails(CALL_ALLOCATE) ? -1 : (int)syscall(SYS_fallocate, fd, mode, offset, len);
}

int link(const char *from, const char *to)
{
    return fails(CALL_LINK) ? -1 : (int)syscall(SYS_linkat, AT_FDCWD, from, AT_FDCWD, to, 0);
}

/* ---- what a child does ---- */

static void fill(struct kv *kv, unsigned round)
{
    uint8_t value[1000];
    memset(value, (int)round, sizeof(value));
    struct kv_batch *batch = kv->vt->batch_create(kv);
    for (unsigned i = 0; i < 400; i++) {
        char key[16];
        (void)snprintf(key, sizeof(key), "%04u", (i * 37 + round) % 1000);
        kv->vt->batch_put(batch, slice_str(key), slice_of(value, sizeof(value)));
        if (i % 40 == 39) {
            (void)kv->vt->write(kv, batch, NULL);
            kv->vt->batch_clear(batch);
        }
    }
    kv->vt->batch_destroy(batch);
}

static void use(const char *folder, bool create)
{
    char path[100];
    char copy[100];
    struct kv *kv = NULL;
    const struct kv_options options = { .memtable_bytes = 64u << 10, .table_bytes = 32u << 10, .create = create,
                                        .blob_min_bytes = create ? 900 : 0, .ranges_first = slice_str("0"),
                                        .ranges_end = slice_str("1") };
    (void)snprintf(path, sizeof(path), "%s/kv", folder);
    if (kv_factory_rocksdb()->open(kv_factory_rocksdb(), path, &options, &kv, NULL) != ERRC_OK) {
        return;
    }
    for (unsigned round = 0; round < 3; round++) {
        fill(kv, round);
        (void)kv->vt->flush(kv, NULL);
        (void)snprintf(copy, sizeof(copy), "%s/copy%u%d", folder, round, create);
        (void)kv->vt->checkpoint(kv, copy, NULL);
        struct enc value = ENC_INIT;
        (void)kv->vt->get(kv, slice_str("0100"), false, &value, NULL);
        enc_free(&value);
    }
    kv->vt->close(kv);
}

/* As cairn 0.1.0 leaves one: it is compacted when it is opened. */
static void with_range_deletion(const char *folder)
{
    char path[100];
    char *text = NULL;
    (void)snprintf(path, sizeof(path), "%s/kv", folder);
    rocksdb_options_t *options = rocksdb_options_create();
    rocksdb_writeoptions_t *write = rocksdb_writeoptions_create();
    rocksdb_flushoptions_t *flush = rocksdb_flushoptions_create();
    rocksdb_writebatch_t *batch = rocksdb_writebatch_create();
    rocksdb_options_set_create_if_missing(options, 1);
    rocksdb_t *db = rocksdb_open(options, path, &text);
    for (unsigned i = 0; i < 2 && text == NULL; i++) {
        rocksdb_writebatch_put(batch, i == 0 ? "0001" : "2", i == 0 ? 4 : 1, "x", 1);
        if (i == 1) {
            rocksdb_writebatch_delete_range(batch, "0", 1, "00011", 5);
        }
        rocksdb_write(db, write, batch, &text);
        rocksdb_flush(db, flush, &text);
        rocksdb_writebatch_clear(batch);
    }
    if (text != NULL) {
        _exit(1);
    }
    rocksdb_close(db);
    rocksdb_writebatch_destroy(batch);
    rocksdb_flushoptions_destroy(flush);
    rocksdb_writeoptions_destroy(write);
    rocksdb_options_destroy(options);
}

static _Noreturn void child_run(const char *folder)
{
    with_range_deletion(folder);
    atomic_store(&plan->armed, true);
    use(folder, true);
    use(folder, false); /* still broken */
    atomic_store(&plan->armed, false);
    use(folder, true);
    _exit(0);
}

/* ---- the parent ---- */

struct child {
    pid_t pid;
    struct plan *plan;
};
struct children {
    struct child list[CHILDREN_MAX];
    struct plan *plans;
    char folder[32];
    unsigned running, ended; /* ended: by a signal */
};

static void child_wait(struct children *all)
{
    int status = 0;
    pid_t pid = (pid_t)TEMP_FAILURE_RETRY(wait(&status));
    assert_true(pid > 0);
    all->running--;
    for (unsigned i = 0; i < CHILDREN_MAX; i++) {
        if (all->list[i].pid == pid) {
            const struct plan *was = all->list[i].plan;
            all->list[i].pid = 0;
            all->ended += status != 0;
            if (status != 0) {
                print_message("%s %u fails %s: status %x\n", call_names[was->call], was->number, mode_names[was->mode], (unsigned)status);
            }
            char command[100];
            (void)snprintf(command, sizeof(command), "rm -rf %s/%u", all->folder, i);
            assert_int_equal(system(command), 0);
        }
    }
}

static struct plan *child_begin(struct children *all, enum call call, enum mode mode, unsigned number)
{
    unsigned place = 0;
    while (all->running == CHILDREN_MAX) {
        child_wait(all);
    }
    while (all->list[place].pid != 0) {
        place++;
    }
    struct plan *own = &all->plans[place];
    char folder[64];
    (void)snprintf(folder, sizeof(folder), "%s/%u", all->folder, place);
    assert_int_equal(mkdir(folder, 0700), 0);
    memset(own, 0, sizeof(*own));
    own->call = call;
    own->mode = mode;
    own->number = number;
    (void)fflush(NULL);
    pid_t pid = fork();
    if (pid == 0) {
        plan = own;
        child_run(folder);
    }
    assert_true(pid > 0);
    all->list[place] = (struct child){ pid, own };
    all->running++;
    return own;
}

static void call_fails_in_turn(struct children *all, enum call call, unsigned count)
{
    for (unsigned number = 1; number <= count; number += count / TRIES_PER_CALL + 1) {
        for (unsigned mode = 0; mode < MODE_COUNT; mode++) {
            (void)child_begin(all, call, (enum mode)mode, number);
        }
    }
}

static void no_failed_call_ends_the_process(void **state)
{
    (void)state;
    static struct children all = { .folder = "/dev/shm/cairn-dying-XXXXXX" };
    const size_t bytes = CHILDREN_MAX * sizeof(*all.plans);
    all.plans = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    assert_true(all.plans != MAP_FAILED);
    assert_non_null(mkdtemp(all.folder));
    const struct plan *counted = child_begin(&all, CALL_OPEN, MODE_ONCE, 0); /* nothing fails: how many calls are there? */
    child_wait(&all);
    unsigned counts[CALL_COUNT];
    for (unsigned call = 0; call < CALL_COUNT; call++) {
        counts[call] = atomic_load(&counted->seen[call]);
        assert_true(counts[call] > 0);
    }
    for (unsigned call = 0; call < CALL_COUNT; call++) {
        call_fails_in_turn(&all, (enum call)call, counts[call]);
    }
    while (all.running > 0) {
        child_wait(&all);
    }
    assert_int_equal(all.ended, 0);
    assert_int_equal(rmdir(all.folder), 0);
    assert_int_equal(munmap(all.plans, bytes), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_failed_call_ends_the_process),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
