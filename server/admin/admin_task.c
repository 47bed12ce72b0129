#include "server/admin/admin_task.h"

#include "gateway/request/access/gate.h"
#include "server/admin/admin_relay.h"
#include "server/admin/admin_verb.h"
#include "server/server.h"

static const atomic_bool *client_watch(struct admin_task *task)
{
    struct http_request *http = task->call->http;
    return task->call->respond != NULL ? admin_relay_has_left(http) : admin_client_watch(&task->client, http);
}

static void on_loop(struct task *posted)
{
    struct admin_task *task = container_of(posted, struct admin_task, task);
    admin_client_unwatch(&task->client);
    task->reply(task);
}

static enum admin_work work_of(struct admin_turn *turn)
{
    struct admin_task *task = container_of(turn, struct admin_task, turn);
    return task->work_of(task);
}

static void on_step(struct admin_turn *turn)
{
    struct admin_task *task = container_of(turn, struct admin_task, turn);
    task->status = task->run(task);
}

static void on_finish(struct admin_turn *turn)
{
    struct admin_task *task = container_of(turn, struct admin_task, turn);
    struct server *server = task->server;
    if (turn->cleanup_error.code != ERRC_OK) {
        task->status = admin_failure_status(503, &turn->cleanup_error);
        task->fail(task, task->status, turn->cleanup_error.text);
    }
    task->caller->change = task->needs_no_record ? NULL : &task->change;
    gate_leave(task->call->gate, task->status);
    task->task.run = on_loop;
    executor_post(task->call->http->executor, &task->task);
    (void)atomic_fetch_sub(&server->admin.verbs, 1);
}

void admin_task_start(struct admin_task *task)
{
    ASSERT(task->caller->status == 200);
    task->change = (struct admin_request){ .method = task->call->request.method, .path = task->call->request.path };
    task->turn = (struct admin_turn){ .server = task->server,
                                      .name = task->name,
                                      .work_of = work_of,
                                      .step = on_step,
                                      .finish = on_finish,
                                      .caller.has_left = client_watch(task) };
    (void)atomic_fetch_add(&task->server->admin.verbs, 1);
    admin_turn_start(&task->turn);
}
