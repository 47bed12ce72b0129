#include "server/admin/admin_turn.h"

#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "common/base/mem.h"
#include "features/identity/store/users_change.h"
#include "features/identity/store/users_directory.h"
#include "server/server.h"

#include <limits.h>

/* The limit on connections bounds the calls that wait. */
static const struct fair_lane_config readers_config = {
    .name = "admin-read", .threads = 6, .account_threads = 2, .places = UINT_MAX, .account_places = UINT_MAX - 1
};

struct admin_threads {
    struct fair_lane *readers;
    struct executor *changer; /* NULL until the first long change */
    bool is_changing;         /* the changer is at work */
    struct list waiting;      /* the changes that wait for it, the oldest first */
};

static void turn_advance(struct admin_turn *run);

static struct admin_turn *turn_of(struct task *task)
{
    return container_of(task, struct admin_turn, timer.task);
}

static void turn_post(struct admin_turn *run, struct executor *executor, void (*next)(struct task *task))
{
    run->timer.task.run = next;
    executor_post(executor, &run->timer.task);
}

bool admin_work_is_long(enum admin_work work)
{
    return work != WORK_SHORT_CHANGE && work != WORK_SHORT_READ;
}

bool admin_turn_changes(const struct admin_turn *run)
{
    return run->work != WORK_SHORT_READ && run->work != WORK_LONG_READ;
}

void admin_cleanup_flush(struct server *server)
{
    struct admin_turn *run = server->admin.cleanup_owner;
    struct error e = ERROR_INIT;
    if (run == NULL) {
        return;
    }
    if (users_change_finish(run->wait.unfinished, &e) != ERRC_OK) {
        run->cleanup_error = e;
    }
    run->wait.unfinished = NULL;
    server->admin.cleanup_owner = NULL;
}

/* ---- a step, and what follows it ---- */

static void step_run(struct admin_turn *run)
{
    run->wait.repeats = false;
    run->wait.delay_ms = 0;
    run->caller.must_finish = run->caller.must_finish || run->work == WORK_SITE_CHANGE;
    caller_watch_set(admin_work_is_long(run->work) ? &run->caller : NULL);
    run->step(run);
    caller_watch_set(NULL);
    run->has_cleanup = admin_turn_changes(run) && run->wait.unfinished != NULL;
}

static void on_waited(struct task *task)
{
    turn_advance(turn_of(task));
}

static void on_identities(void *data, enum errc status)
{
    struct admin_turn *run = data;
    (void)status; /* after a failure the directory tries again by itself */
    turn_post(run, run->server->admin_jobs, on_waited);
}

static void wait_begin(struct admin_turn *run)
{
    struct task *suspension = run->suspension;
    run->suspension = NULL;
    if (suspension != NULL) {
        suspension->run(suspension);
    } else if (run->wait.delay_ms > 0 || run->wait.repeats) {
        run->timer.task.run = on_waited;
        timer_start(run->server->admin_jobs, &run->timer, run->wait.delay_ms);
    } else if (run->wait.needs_identities) {
        users_directory_refresh(run->server->context.identities, on_identities, run);
    } else {
        turn_advance(run);
    }
}

/* ---- beside the admin thread ---- */

static struct admin_threads *threads_of(struct server *server)
{
    if (server->admin.threads == NULL) {
        server->admin.threads = mem_zalloc(sizeof(struct admin_threads));
        server->admin.threads->readers = fair_lane_create(server->env, &readers_config);
        list_init(&server->admin.threads->waiting);
    }
    return server->admin.threads;
}

static void on_read(struct task *task)
{
    wait_begin(turn_of(task));
}

static void read_step_run(struct fair_call *call)
{
    struct admin_turn *run = container_of(call, struct admin_turn, reading);
    step_run(run);
    turn_post(run, run->server->admin_jobs, on_read);
}

static void long_read_run(struct fair_call *call)
{
    struct admin_turn *run = container_of(call, struct admin_turn, reading);
    caller_watch_set(&run->caller);
    run->wait.long_read(run->server, run->wait.state);
    caller_watch_set(NULL);
    run->wait.long_read = NULL;
    turn_post(run, run->server->admin_jobs, on_waited);
}

static void reader_enter(struct admin_turn *run, void (*work)(struct fair_call *call))
{
    const uint32_t name_hash = crc32c(run->name, strlen(run->name));
    uint8_t queue[ACCOUNT_NUMBER_BYTES] = { 0 };
    memcpy(queue, &name_hash, sizeof(name_hash));
    run->reading = (struct fair_call){ .run = work, .places = 1 };
    const bool has_room = fair_lane_submit(threads_of(run->server)->readers, slice_of(queue, sizeof(queue)), &run->reading);
    ASSERT(has_room);
}

/* `first` goes on before the changes that have waited. */
static void changer_leave(struct admin_turn *run, void (*first)(struct admin_turn *run))
{
    struct admin_threads *threads = run->server->admin.threads;
    threads->is_changing = false;
    first(run);
    while (!threads->is_changing && !list_empty(&threads->waiting)) {
        turn_advance(container_of(list_pop(&threads->waiting), struct admin_turn, link));
    }
}

static void on_changed(struct task *task)
{
    changer_leave(turn_of(task), wait_begin);
}

static void change_step_run(struct task *task)
{
    struct admin_turn *run = turn_of(task);
    step_run(run);
    turn_post(run, run->server->admin_jobs, on_changed);
}

static void on_cleaned(struct task *task)
{
    changer_leave(turn_of(task), turn_advance);
}

/* It reads all buckets. */
static void cleanup_run(struct task *task)
{
    struct admin_turn *run = turn_of(task);
    admin_cleanup_flush(run->server);
    run->has_cleanup = false;
    turn_post(run, run->server->admin_jobs, on_cleaned);
}

static void changer_enter(struct admin_turn *run, void (*work)(struct task *task))
{
    struct env *env = run->server->env;
    struct admin_threads *threads = threads_of(run->server);
    ASSERT(!threads->is_changing);
    if (threads->changer == NULL) {
        threads->changer = env->vt->executor_create(env, "admin-change", 1);
    }
    threads->is_changing = true;
    turn_post(run, threads->changer, work);
}

void admin_threads_stop(struct server *server)
{
    struct admin_threads *threads = server->admin.threads;
    if (threads == NULL) {
        return;
    }
    ASSERT(!threads->is_changing && list_empty(&threads->waiting));
    fair_lane_destroy(threads->readers);
    if (threads->changer != NULL) {
        executor_destroy(threads->changer);
    }
    mem_free(threads);
    server->admin.threads = NULL;
}

/* ---- on the admin thread ---- */

/* True: it advances again later. */
static bool change_waits(struct admin_turn *run)
{
    struct admin_threads *threads = threads_of(run->server);
    if (threads->is_changing) {
        list_append(&threads->waiting, &run->link);
        return true;
    }
    if (run->server->admin.cleanup_owner != NULL) {
        changer_enter(run, cleanup_run);
        return true;
    }
    return false;
}

static void step_begin(struct admin_turn *run)
{
    run->work = run->work_of(run);
    if (admin_turn_changes(run) && change_waits(run)) {
        return;
    }
    if (!admin_work_is_long(run->work)) {
        step_run(run);
        wait_begin(run);
    } else if (admin_turn_changes(run)) {
        changer_enter(run, change_step_run);
    } else {
        reader_enter(run, read_step_run);
    }
}

static void turn_end(struct admin_turn *run)
{
    struct server *server = run->server;
    const bool may_need_cleanup = run->has_cleanup && (threads_of(server)->is_changing || server->admin.cleanup_owner == run);
    if (may_need_cleanup && change_waits(run)) {
        return;
    }
    mem_free(run->wait.state);
    run->finish(run);
    (void)atomic_fetch_sub(&server->admin.runs, 1);
}

static void turn_advance(struct admin_turn *run)
{
    if (!run->wait.repeats) {
        turn_end(run);
    } else if (run->wait.long_read != NULL) {
        reader_enter(run, long_read_run);
    } else {
        step_begin(run);
    }
}

void admin_turn_suspend(struct admin_turn *run, struct task *begin)
{
    run->wait.repeats = true; /* discards this step's answer */
    run->suspension = begin;
}

void admin_turn_resume(struct admin_turn *run)
{
    ASSERT(run->wait.repeats);
    turn_advance(run);
}

void admin_turn_start(struct admin_turn *run)
{
    run->wait = (struct admin_wait){ .repeats = true };
    (void)atomic_fetch_add(&run->server->admin.runs, 1);
    turn_post(run, run->server->admin_jobs, on_waited);
}
