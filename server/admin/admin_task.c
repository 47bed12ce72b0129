#include "server/admin/admin_task.h"

#include "gateway/request/access/gate.h"
#include "server/server.h"

static void on_loop(struct task *posted)
{
    struct admin_task *task = container_of(posted, struct admin_task, task);
    task->reply(task);
}

static void on_admin_thread(struct task *posted)
{
    struct admin_task *task = container_of(posted, struct admin_task, task);
    struct server *server = task->server;
    const unsigned status = task->run(task);
    task->caller->change = task->needs_no_record ? NULL : &task->change;
    gate_leave(task->call->gate, status);
    posted->run = on_loop;
    executor_post(task->call->http->executor, posted);
    (void)atomic_fetch_sub(&server->admin.verbs, 1);
}

void admin_task_start(struct admin_task *task)
{
    ASSERT(task->caller->status == 200);
    task->change = (struct admin_request){ .method = task->call->request.method, .path = task->call->request.path };
    task->task.run = on_admin_thread;
    (void)atomic_fetch_add(&task->server->admin.verbs, 1);
    executor_post(task->server->admin_jobs, &task->task);
}
