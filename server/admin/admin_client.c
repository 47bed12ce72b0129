#include "server/admin/admin_client.h"

#include "common/base/list.h"

static void on_closed(struct http_request *http)
{
    struct admin_client *client = http->user;
    atomic_store(&client->has_left, true);
}

static void on_check(struct task *task)
{
    struct admin_client *client = container_of(task, struct admin_client, check.task);
    if (http_client_has_ended(client->http)) {
        atomic_store(&client->has_left, true);
    } else {
        timer_start(client->http->executor, &client->check, ADMIN_CLIENT_CHECK_MS);
    }
}

const atomic_bool *admin_client_watch(struct admin_client *client, struct http_request *http)
{
    client->http = http;
    client->check.task.run = on_check;
    http->user = client;
    http->on_closed = on_closed;
    timer_start(http->executor, &client->check, ADMIN_CLIENT_CHECK_MS);
    return &client->has_left;
}

void admin_client_unwatch(struct admin_client *client)
{
    if (client->http != NULL) {
        timer_stop(client->http->executor, &client->check);
        client->http->on_closed = NULL;
    }
}
