#include "server/admin/admin_run.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "identity/store/users_change.h"
#include "identity/store/users_directory.h"
#include "server/server.h"

void admin_cleanup_flush(struct server *server)
{
    struct admin_run *run = server->admin.cleanup_owner;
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

static void on_waited(struct task *task)
{
    struct admin_run *run = container_of(task, struct admin_run, timer.task);
    struct server *server = run->server;
    if (run->wait.repeats) {
        admin_run_resume(run);
        return;
    }
    if (run->wait.unfinished != NULL) {
        ASSERT(server->admin.cleanup_owner == run);
        admin_cleanup_flush(server);
    }
    mem_free(run->wait.state);
    run->finish(run);
    (void)atomic_fetch_sub(&server->admin.runs, 1);
}

static void on_identities(void *data, enum errc status)
{
    struct admin_run *run = data;
    (void)status; /* after a failure the directory tries again by itself */
    executor_post(run->server->admin_jobs, &run->timer.task);
}

void admin_run_resume(struct admin_run *run)
{
    run->is_suspended = run->wait.repeats = false;
    run->wait.delay_ms = 0;
    run->step(run);
    if (run->is_suspended) {
        return;
    }
    if (run->wait.delay_ms > 0 || run->wait.repeats) {
        timer_start(run->server->admin_jobs, &run->timer, run->wait.delay_ms);
    } else if (run->wait.needs_identities) {
        users_directory_refresh(run->server->context.identities, on_identities, run);
    } else {
        run->timer.task.run(&run->timer.task);
    }
}

void admin_run_start(struct admin_run *run)
{
    run->wait = (struct admin_wait){ .repeats = true };
    run->timer.task.run = on_waited;
    (void)atomic_fetch_add(&run->server->admin.runs, 1);
    executor_post(run->server->admin_jobs, &run->timer.task);
}
