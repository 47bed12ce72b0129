#include "tests/sim/lib/env_sim.h"

#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "tests/sim/lib/disk_sim.h"
#include "tests/sim/lib/fiber_sim.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define TASK_NS_MAX    50000 /* a task takes up to this long, virtually, unless the test says otherwise */
#define NAME_MAX_BYTES 16

struct sim_executor {
    struct executor executor;
    struct list link;
    struct list busy;          /* in the simulation's list, while there are tasks; perhaps a little longer */
    bool listed;
    struct task *head, *tail;
    unsigned timers;           /* armed */
    unsigned threads;
    char name[NAME_MAX_BYTES];
    bool paused;
    struct fiber_sim *fiber;   /* NULL: its tasks do not wait */
};

struct sim_timer {
    struct timer *timer;
    uint64_t order;            /* of its start: decides between equal deadlines */
    unsigned at;               /* in the heap */
};

/* What one process sees: its own disk and wall clock. */
struct sim_machine {
    struct env env;
    struct env_sim *sim;
    struct disk_sim *disk;
    int64_t wall_offset_ms;
    unsigned fail_calls;       /* enum env_sim_calls */
    int fail_error;
    bool paused;
};

struct env_sim {
    struct sim_machine first;
    uint64_t state;            /* of the generator */
    uint64_t now_ns;
    uint64_t task_ns_max;      /* 0: TASK_NS_MAX */
    struct sim_timer **timers; /* a binary heap, the earliest first */
    unsigned timer_count, timer_capacity;
    uint64_t timer_order;
    uint64_t trace;            /* hash of which executor ran when */
    struct list executors, busy;
    void (*hook)(void *data);
    void *hook_data;
};

struct env_file {
    struct sim_node *node;
    bool read_only, direct;
    bool may_fail;             /* env_sim_machine_fail() */
    bool is_log;               /* of a voter: likewise, with ENV_SIM_LOGS */
};

static struct sim_machine *machine_of(struct env *env)
{
    return container_of(env, struct sim_machine, env);
}

static struct env_sim *sim_of(struct env *env)
{
    return machine_of(env)->sim;
}

uint64_t env_sim_random(struct env_sim *sim)
{
    /* splitmix64 (Steele, Lea, Flood 2014) */
    uint64_t z = (sim->state += 0x9e3779b97f4a7c15ull);
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9ull;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebull;
    return z ^ (z >> 31);
}

/* ---- clock and randomness ---- */

static uint64_t sim_now(struct env *env)
{
    return sim_of(env)->now_ns;
}

static uint64_t sim_wall(struct env *env)
{
    return 1700000000000ull + sim_of(env)->now_ns / 1000000 + (uint64_t)machine_of(env)->wall_offset_ms;
}

static void sim_random(struct env *env, void *target, size_t len)
{
    uint8_t *bytes = target;
    for (size_t i = 0; i < len; i++) {
        bytes[i] = (uint8_t)env_sim_random(sim_of(env));
    }
}

/* ---- timers ---- */

static bool timer_before(const struct sim_timer *a, const struct sim_timer *b)
{
    uint64_t a_ns = a->timer->deadline_ns;
    uint64_t b_ns = b->timer->deadline_ns;
    return a_ns < b_ns || (a_ns == b_ns && a->order < b->order);
}

static void timer_place(struct env_sim *sim, struct sim_timer *entry, unsigned at)
{
    sim->timers[at] = entry;
    entry->at = at;
}

/* Puts the entry where it belongs, from the free place `at` on. */
static void timer_sift(struct env_sim *sim, struct sim_timer *entry, unsigned at)
{
    while (at > 0 && timer_before(entry, sim->timers[(at - 1) / 2])) {
        timer_place(sim, sim->timers[(at - 1) / 2], at);
        at = (at - 1) / 2;
    }
    for (;;) {
        unsigned child = 2 * at + 1;
        child += child + 1 < sim->timer_count && timer_before(sim->timers[child + 1], sim->timers[child]) ? 1 : 0;
        if (child >= sim->timer_count || !timer_before(sim->timers[child], entry)) {
            break;
        }
        timer_place(sim, sim->timers[child], at);
        at = child;
    }
    timer_place(sim, entry, at);
}

static void timer_add(struct env_sim *sim, struct sim_timer *entry)
{
    if (sim->timer_count == sim->timer_capacity) {
        sim->timer_capacity = sim->timer_capacity > 0 ? 2 * sim->timer_capacity : 64;
        sim->timers = mem_realloc(sim->timers, sim->timer_capacity * sizeof(struct sim_timer *));
    }
    entry->order = sim->timer_order++;
    timer_sift(sim, entry, sim->timer_count++);
}

static void timer_remove(struct env_sim *sim, const struct sim_timer *entry)
{
    struct sim_timer *last = sim->timers[--sim->timer_count];
    if (last != entry) {
        timer_sift(sim, last, entry->at);
    }
}

/* ---- executors ---- */

static void executor_run_one(struct sim_executor *executor)
{
    struct env_sim *sim = sim_of(executor->executor.env);
    if (executor->fiber != NULL && fiber_sim_busy(executor->fiber)) {
        fiber_sim_resume(executor->fiber);
        return;
    }
    struct task **place = &executor->head;
    if (executor->threads > 1) { /* threads overtake one another */
        while ((*place)->next != NULL && env_sim_random(sim) % 2 == 0) {
            place = &(*place)->next;
        }
    }
    struct task *task = *place;
    *place = task->next;
    if (executor->tail == task) {
        executor->tail = place != &executor->head ? container_of(place, struct task, next) : NULL;
    }
    task->next = NULL;
    if (executor->fiber != NULL) {
        fiber_sim_run(executor->fiber, task);
    } else {
        task->run(task);
    }
}

void env_sim_may_wait(struct executor *base)
{
    container_of(base, struct sim_executor, executor)->fiber = fiber_sim_create();
}

bool env_sim_idle(const struct executor *base)
{
    const struct sim_executor *executor = container_of(base, const struct sim_executor, executor);
    return executor->head == NULL && !(executor->fiber != NULL && fiber_sim_busy(executor->fiber));
}

static void executor_post_sim(struct executor *base, struct task *task)
{
    struct sim_executor *executor = container_of(base, struct sim_executor, executor);
    if (!executor->listed) {
        list_append(&sim_of(base->env)->busy, &executor->busy);
        executor->listed = true;
    }
    task->next = NULL;
    if (executor->tail != NULL) {
        executor->tail->next = task;
    } else {
        executor->head = task;
    }
    executor->tail = task;
}

/* Takes a task out of the queue, if it is there. */
static void executor_forget(struct sim_executor *executor, struct task *task)
{
    struct task **place = &executor->head;
    executor->tail = NULL;
    while (*place != NULL) {
        if (*place == task) {
            *place = task->next;
            continue;
        }
        executor->tail = *place;
        place = &(*place)->next;
    }
}

static void executor_timer_stop(struct executor *base, struct timer *timer)
{
    executor_forget(container_of(base, struct sim_executor, executor), &timer->task); /* due, not run yet */
    if (timer->armed) {
        struct sim_timer *entry = timer->impl;
        timer_remove(sim_of(base->env), entry);
        container_of(base, struct sim_executor, executor)->timers--;
        mem_free(entry);
        timer->armed = false;
        timer->impl = NULL;
    }
}

static void executor_timer_start(struct executor *base, struct timer *timer, uint64_t delay_ms)
{
    struct sim_executor *executor = container_of(base, struct sim_executor, executor);
    executor_timer_stop(base, timer);
    struct sim_timer *entry = mem_zalloc(sizeof(*entry));
    entry->timer = timer;
    timer->impl = entry;
    timer->executor = base;
    timer->armed = true;
    timer->deadline_ns = sim_of(base->env)->now_ns + delay_ms * 1000000;
    timer_add(sim_of(base->env), entry);
    executor->timers++;
}

static void executor_destroy_sim(struct executor *base)
{
    struct sim_executor *executor = container_of(base, struct sim_executor, executor);
    while (executor->head != NULL) {
        executor_run_one(executor);
    }
    ASSERT(executor->timers == 0);
    fiber_sim_free(executor->fiber);
    if (executor->listed) {
        list_remove(&executor->busy);
    }
    list_remove(&executor->link);
    mem_free(executor);
}

static const struct executor_vt executor_sim_vt = {
    .post = executor_post_sim,
    .timer_start = executor_timer_start,
    .timer_stop = executor_timer_stop,
    .destroy = executor_destroy_sim,
};

static struct executor *sim_executor_create(struct env *env, const char *name, unsigned threads)
{
    ASSERT(strlen(name) < NAME_MAX_BYTES);
    struct sim_executor *executor = mem_zalloc(sizeof(*executor));
    executor->executor.vt = &executor_sim_vt;
    executor->executor.env = env;
    executor->threads = threads;
    memcpy(executor->name, name, strlen(name));
    list_append(&sim_of(env)->executors, &executor->link);
    return &executor->executor;
}

static void sim_fire(struct timer *timer)
{
    struct executor *executor = timer->executor;
    executor_timer_stop(executor, timer);
    executor_post_sim(executor, &timer->task);
}

static bool executor_ready(const struct sim_executor *executor)
{
    bool waits = executor->fiber != NULL && fiber_sim_busy(executor->fiber);
    bool has = waits ? fiber_sim_ready(executor->fiber) : executor->head != NULL;
    return has && !executor->paused && !machine_of(executor->executor.env)->paused;
}

/* How many executors have something to run; those that have no task at all leave the list. */
static unsigned ready_count(struct env_sim *sim)
{
    unsigned ready = 0;
    struct list *next;
    for (struct list *node = sim->busy.next; node != &sim->busy; node = next) {
        struct sim_executor *executor = container_of(node, struct sim_executor, busy);
        next = node->next;
        if (env_sim_idle(&executor->executor)) {
            list_remove(node);
            executor->listed = false;
        } else {
            ready += executor_ready(executor) ? 1 : 0;
        }
    }
    return ready;
}

bool env_sim_step(struct env_sim *sim)
{
    while (sim->timer_count > 0 && sim->timers[0]->timer->deadline_ns <= sim->now_ns) {
        sim_fire(sim->timers[0]->timer);
    }
    unsigned ready = ready_count(sim);
    if (ready == 0) {
        sim->now_ns = sim->timer_count > 0 ? sim->timers[0]->timer->deadline_ns : sim->now_ns;
        return sim->timer_count > 0;
    }
    uint64_t chosen = env_sim_random(sim) % ready;
    sim->now_ns += env_sim_random(sim) % (sim->task_ns_max > 0 ? sim->task_ns_max : TASK_NS_MAX);
    sim->trace = (sim->trace ^ chosen ^ sim->now_ns) * 0x9e3779b97f4a7c15ull;
    list_for_each (node, &sim->busy) {
        struct sim_executor *executor = container_of(node, struct sim_executor, busy);
        if (executor_ready(executor) && chosen-- == 0) {
            executor_run_one(executor);
            return true;
        }
    }
    UNREACHABLE();
}

void env_sim_task_time(struct env_sim *sim, uint64_t max_ns)
{
    sim->task_ns_max = max_ns;
}

void env_sim_run_until(struct env_sim *sim, atomic_bool *flag)
{
    while (!atomic_load(flag)) {
        bool more = env_sim_step(sim);
        ASSERT(more);
    }
}

void env_sim_run_ms(struct env_sim *sim, uint64_t ms)
{
    uint64_t end = sim->now_ns + ms * 1000000;
    while (sim->now_ns < end && env_sim_step(sim)) {
    }
}

/* ---- files ---- */

static void sim_changes(struct env *env)
{
    struct env_sim *sim = sim_of(env);
    if (sim->hook != NULL) {
        sim->hook(sim->hook_data);
    }
}

static bool sim_fails(struct env *env, const struct env_file *file, unsigned call)
{
    const struct sim_machine *machine = machine_of(env);
    bool meant = (machine->fail_calls & ENV_SIM_LOGS) != 0 ? file->is_log : file->may_fail;
    return machine->fail_error != 0 && meant && (machine->fail_calls & call) != 0 && env_sim_random(machine->sim) % 4 == 0;
}

static enum errc sim_open(struct env *env, const char *path, unsigned flags, struct env_file **ret_file,
                          struct error *e)
{
    struct disk_sim *disk = machine_of(env)->disk;
    struct sim_node *node = disk_sim_find(disk, path);
    if (node == NULL && (flags & ENV_OPEN_CREATE) == 0) {
        return error_set_sys(e, ENOENT, "open '%s'", path);
    }
    if (node != NULL && (flags & ENV_OPEN_EXCLUSIVE) != 0) {
        return error_set_sys(e, EEXIST, "open '%s'", path);
    }
    if (node == NULL) {
        sim_changes(env);
        node = disk_sim_create(disk, path, false);
        if (node == NULL) {
            return error_set_sys(e, ENOENT, "create '%s'", path);
        }
    }
    if ((flags & ENV_OPEN_TRUNCATE) != 0) {
        sim_changes(env);
        disk_sim_truncate(node, 0);
    }
    struct env_file *file = mem_zalloc(sizeof(*file));
    file->node = node;
    file->read_only = (flags & ENV_OPEN_READ) != 0;
    file->direct = (flags & ENV_OPEN_DIRECT) != 0;
    file->may_fail = strstr(path, "/segments/") != NULL;
    file->is_log = strstr(path, "/metadata/log-") != NULL;
    *ret_file = file;
    return ERRC_OK;
}

static void sim_close(struct env *env, struct env_file *file)
{
    (void)env;
    mem_free(file);
}

static enum errc sim_pread(struct env *env, struct env_file *file, void *target, size_t len, uint64_t offset,
                           size_t *ret_len, struct error *e)
{
    if (sim_fails(env, file, ENV_SIM_READS)) {
        return error_set_sys(e, machine_of(env)->fail_error, "read");
    }
    *ret_len = disk_sim_read(file->node, target, len, offset);
    return ERRC_OK;
}

static enum errc sim_pread_nowait(struct env *env, struct env_file *file, void *target, size_t len,
                                  uint64_t offset, size_t *ret_len)
{
    if (env_sim_random(sim_of(env)) % 3 == 0) {
        return ERRC_WOULD_BLOCK;
    }
    *ret_len = disk_sim_read(file->node, target, len, offset);
    return ERRC_OK;
}

static enum errc sim_pwritev(struct env *env, struct env_file *file, const struct iovec *parts, unsigned count,
                             uint64_t offset, struct error *e)
{
    ASSERT(!file->read_only);
    sim_changes(env);
    bool fails = sim_fails(env, file, ENV_SIM_WRITES);
    unsigned written = fails ? (unsigned)(env_sim_random(sim_of(env)) % count) : count;
    for (unsigned i = 0; i < written; i++) {
        ASSERT(IMPLIES(file->direct, offset % 4096 == 0));
        ASSERT(IMPLIES(file->direct, parts[i].iov_len % 4096 == 0));
        ASSERT(IMPLIES(file->direct, (uintptr_t)parts[i].iov_base % 4096 == 0));
        if (!disk_sim_write(machine_of(env)->disk, file->node, parts[i].iov_base, parts[i].iov_len, offset)) {
            return error_set_sys(e, ENOSPC, "write");
        }
        offset += parts[i].iov_len;
    }
    return fails ? error_set_sys(e, machine_of(env)->fail_error, "write") : ERRC_OK;
}

static enum errc sim_fdatasync(struct env *env, struct env_file *file, struct error *e)
{
    sim_changes(env);
    if (sim_fails(env, file, ENV_SIM_SYNCS)) {
        disk_sim_sync_fail(file->node);
        return error_set_sys(e, machine_of(env)->fail_error, "fdatasync");
    }
    disk_sim_sync(file->node);
    return ERRC_OK;
}

static enum errc sim_fsync_dir(struct env *env, const char *path, struct error *e)
{
    sim_changes(env);
    struct sim_node *node = disk_sim_find(machine_of(env)->disk, path);
    if (node == NULL) {
        return error_set_sys(e, ENOENT, "sync folder '%s'", path);
    }
    disk_sim_sync_names(node);
    return ERRC_OK;
}

static enum errc sim_fallocate(struct env *env, struct env_file *file, uint64_t offset, uint64_t len,
                               struct error *e)
{
    sim_changes(env);
    return disk_sim_allocate(machine_of(env)->disk, file->node, offset, len) ? ERRC_OK
                                                                         : error_set_sys(e, ENOSPC, "fallocate");
}

static enum errc sim_punch_hole(struct env *env, struct env_file *file, uint64_t offset, uint64_t len,
                                struct error *e)
{
    (void)e;
    sim_changes(env);
    disk_sim_punch(file->node, offset, len);
    return ERRC_OK;
}

static enum errc sim_truncate(struct env *env, struct env_file *file, uint64_t size, struct error *e)
{
    (void)e;
    sim_changes(env);
    disk_sim_truncate(file->node, size);
    return ERRC_OK;
}

static enum errc sim_stat_file(struct env *env, struct env_file *file, struct env_stat *ret, struct error *e)
{
    (void)env;
    (void)e;
    *ret = disk_sim_stat(file->node);
    return ERRC_OK;
}

static enum errc sim_stat_path(struct env *env, const char *path, struct env_stat *ret, struct error *e)
{
    struct sim_node *node = disk_sim_find(machine_of(env)->disk, path);
    if (node == NULL) {
        return error_set_sys(e, ENOENT, "stat '%s'", path);
    }
    *ret = disk_sim_stat(node);
    return ERRC_OK;
}

static enum errc sim_space(struct env *env, const char *path, struct env_space *ret, struct error *e)
{
    (void)path;
    (void)e;
    ret->pins_extents = false;
    disk_sim_space(machine_of(env)->disk, &ret->total_bytes, &ret->free_bytes);
    return ERRC_OK;
}

static enum errc sim_rename(struct env *env, const char *source, const char *target, struct error *e)
{
    sim_changes(env);
    enum errc rc = disk_sim_link(machine_of(env)->disk, source, target, true);
    return rc == ERRC_OK ? disk_sim_unlink(machine_of(env)->disk, source)
                         : error_set(e, rc, "rename '%s' to '%s'", source, target);
}

static enum errc sim_link(struct env *env, const char *source, const char *target, struct error *e)
{
    sim_changes(env);
    enum errc rc = disk_sim_link(machine_of(env)->disk, source, target, false);
    return rc == ERRC_OK ? rc : error_set(e, rc, "link '%s' to '%s'", source, target);
}

static enum errc sim_unlink(struct env *env, const char *path, struct error *e)
{
    sim_changes(env);
    enum errc rc = disk_sim_unlink(machine_of(env)->disk, path);
    return rc == ERRC_OK ? rc : error_set(e, rc, "unlink '%s'", path);
}

static enum errc sim_rmdir(struct env *env, const char *path, struct error *e)
{
    struct sim_node *node = disk_sim_find(machine_of(env)->disk, path);
    if (node != NULL && !disk_sim_empty(node)) {
        return error_set_sys(e, ENOTEMPTY, "rmdir '%s'", path);
    }
    return sim_unlink(env, path, e);
}

static enum errc sim_mkdir(struct env *env, const char *path, struct error *e)
{
    sim_changes(env);
    if (disk_sim_find(machine_of(env)->disk, path) != NULL) {
        return error_set_sys(e, EEXIST, "mkdir '%s'", path);
    }
    return disk_sim_create(machine_of(env)->disk, path, true) != NULL ? ERRC_OK
                                                                  : error_set_sys(e, ENOENT, "mkdir '%s'", path);
}

static enum errc sim_list(struct env *env, const char *path, void (*visit)(void *data, const char *name),
                          void *data, struct error *e)
{
    struct sim_node *node = disk_sim_find(machine_of(env)->disk, path);
    if (node == NULL) {
        return error_set_sys(e, ENOENT, "list '%s'", path);
    }
    disk_sim_list(node, visit, data);
    return ERRC_OK;
}

static enum errc sim_lock(struct env *env, struct env_file *file, struct error *e)
{
    (void)env; /* one process on this machine: it gets every lock */
    (void)file;
    (void)e;
    return ERRC_OK;
}

static const struct env_vt sim_vt = {
    .now_ns = sim_now,
    .wall_ms = sim_wall,
    .random = sim_random,
    .executor_create = sim_executor_create,
    .open = sim_open,
    .close = sim_close,
    .pread = sim_pread,
    .pread_nowait = sim_pread_nowait,
    .pwritev = sim_pwritev,
    .fdatasync = sim_fdatasync,
    .fsync_dir = sim_fsync_dir,
    .fallocate = sim_fallocate,
    .punch_hole = sim_punch_hole,
    .truncate = sim_truncate,
    .stat_file = sim_stat_file,
    .stat_path = sim_stat_path,
    .space = sim_space,
    .rename = sim_rename,
    .link = sim_link,
    .unlink = sim_unlink,
    .mkdir = sim_mkdir,
    .rmdir = sim_rmdir,
    .list = sim_list,
    .lock = sim_lock,
};

/* ---- the machine ---- */

static struct env_sim *sim_new(uint64_t seed, struct disk_sim *disk)
{
    struct env_sim *sim = mem_zalloc(sizeof(*sim));
    asserts_slow = true;
    sim->first = (struct sim_machine){ .env.vt = &sim_vt, .sim = sim, .disk = disk };
    sim->state = seed;
    sim->now_ns = 1000000000;
    list_init(&sim->executors);
    list_init(&sim->busy);
    return sim;
}

struct env_sim *env_sim_create(uint64_t seed, uint64_t disk_bytes)
{
    return sim_new(seed, disk_sim_new(disk_bytes));
}

struct env *env_sim_env(struct env_sim *sim)
{
    return &sim->first.env;
}

struct env_sim *env_sim_crash_clone(struct env_sim *sim, uint64_t seed)
{
    struct env_sim *clone = sim_new(seed, NULL);
    clone->now_ns = sim->now_ns + 1000000000;
    clone->first.disk = disk_sim_crash(sim->first.disk, clone);
    return clone;
}

static struct env *machine_new(struct env_sim *sim, struct disk_sim *disk)
{
    struct sim_machine *machine = mem_zalloc(sizeof(*machine));
    *machine = (struct sim_machine){ .env.vt = &sim_vt, .sim = sim, .disk = disk };
    return &machine->env;
}

struct env *env_sim_machine_add(struct env_sim *sim, uint64_t disk_bytes)
{
    return machine_new(sim, disk_sim_new(disk_bytes));
}

struct env *env_sim_machine_crash(struct env *env)
{
    struct sim_machine *machine = machine_of(env);
    struct env *left = machine_new(machine->sim, disk_sim_crash(machine->disk, machine->sim));
    machine_of(left)->wall_offset_ms = machine->wall_offset_ms;
    return left;
}

void env_sim_machine_free(struct env *env)
{
    struct sim_machine *machine = machine_of(env);
    list_for_each (node, &machine->sim->executors) {
        ASSERT(container_of(node, struct sim_executor, link)->executor.env != env);
    }
    disk_sim_free(machine->disk);
    mem_free(machine);
}

struct pick {
    struct env_sim *sim;
    unsigned seen;
    char name[64];
};

static void pick_one(void *data, const char *name)
{
    struct pick *pick = data;
    if (env_sim_random(pick->sim) % ++pick->seen == 0) {
        (void)snprintf(pick->name, sizeof(pick->name), "%s", name);
    }
}

bool env_sim_machine_flip(struct env *env, const char *folder)
{
    struct pick pick = { .sim = sim_of(env) };
    if (env->vt->list(env, folder, pick_one, &pick, NULL) != ERRC_OK || pick.seen == 0) {
        return false;
    }
    char *path = mem_format("%s/%s", folder, pick.name);
    struct sim_node *node = disk_sim_find(machine_of(env)->disk, path);
    mem_free(path);
    return node != NULL && disk_sim_flip(node, pick.sim);
}

void env_sim_machine_wall(struct env *env, int64_t offset_ms)
{
    machine_of(env)->wall_offset_ms = offset_ms;
}

void env_sim_executors_pause(struct env *env, const char *name, bool paused)
{
    list_for_each(node, &sim_of(env)->executors) {
        struct sim_executor *executor = container_of(node, struct sim_executor, link);
        if (executor->executor.env == env && strcmp(executor->name, name) == 0) {
            executor->paused = paused;
        }
    }
}

void env_sim_machine_pause(struct env *env, bool paused)
{
    machine_of(env)->paused = paused;
}

void env_sim_machine_fail(struct env *env, unsigned calls, int error)
{
    machine_of(env)->fail_calls = calls;
    machine_of(env)->fail_error = error;
}

void env_sim_sync_failed(struct env *env, struct env_file *file)
{
    (void)env;
    disk_sim_sync_fail(file->node);
}

uint64_t env_sim_trace(const struct env_sim *sim)
{
    return sim->trace;
}

void env_sim_on_change(struct env_sim *sim, void (*hook)(void *data), void *data)
{
    sim->hook = hook;
    sim->hook_data = data;
}

bool env_sim_flip(struct env_sim *sim, const char *path)
{
    struct sim_node *node = disk_sim_find(sim->first.disk, path);
    return node != NULL && disk_sim_flip(node, sim);
}

void env_sim_destroy(struct env_sim *sim)
{
    ASSERT(list_empty(&sim->executors));
    disk_sim_free(sim->first.disk);
    mem_free(sim->timers);
    mem_free(sim);
}
