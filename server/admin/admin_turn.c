#include "server/admin/admin_turn.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "features/identity/store/users_change.h"
#include "features/identity/store/users_directory.h"
#include "server/server.h"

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

static void on_waited(struct task *task)
{
    struct admin_turn *run = container_of(task, struct admin_turn, timer.task);
    struct server *server = run->server;
    if (run->wait.repeats) {
        admin_turn_resume(run);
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
    struct admin_turn *run = data;
    (void)status; /* after a failure the directory tries again by itself */
    executor_post(run->server->admin_jobs, &run->timer.task);
}

void admin_turn_resume(struct admin_turn *run)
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

void admin_turn_start(struct admin_turn *run)
{
    run->wait = (struct admin_wait){ .repeats = true };
    run->timer.task.run = on_waited;
    (void)atomic_fetch_add(&run->server->admin.runs, 1);
    executor_post(run->server->admin_jobs, &run->timer.task);
}
