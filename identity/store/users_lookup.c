/*
 * Who may ask this process: start and end of its directory of users.
 */
#include "common/base/mem.h"
#include "identity/store/key_use.h"
#include "identity/store/users_directory.h"
#include "identity/store/users_lookup.h"
#include "server/server.h"

bool server_root_find(void *data, struct slice access_key, struct auth_identity *ret_identity)
{
    const struct server *server = data;
    const char *secret = server->credentials.secret_key;
    if (!slice_equal_str(access_key, server->credentials.access_key)) {
        return false;
    }
    *ret_identity = (struct auth_identity){ .secret_len = strlen(secret), .principal = principal_ref(server->root) };
    memcpy(ret_identity->secret, secret, ret_identity->secret_len);
    return true;
}

static void start_there(void *data)
{
    struct server *server = data;
    const struct users_directory_config config = {
        .env = server->env, .executor = server->completions, .meta = &server->meta, .credentials = &server->credentials,
        .root = server->root, .on_demand = server->cluster != NULL && server->voter != NULL, .use = key_use_create(server),
    };
    server->identities = users_directory_start(&config);
}

static void on_refreshed(void *data, enum errc status)
{
    waiter_wake(data, status);
}

void server_identities_await(struct server *server)
{
    struct waiter waiter;
    if (server->identities != NULL) { /* a storage node has none */
        waiter_init(&waiter);
        users_directory_refresh(server->identities, on_refreshed, &waiter);
        (void)waiter_wait(&waiter); /* what is not known now will be: it looks twice a second */
    }
}

enum errc server_step_identities(struct server *server, struct error *e)
{
    (void)e;
    wait_run(server->completions, start_there, server);
    server_identities_await(server);
    return ERRC_OK;
}

void server_identities_on_demand(struct server *server)
{
    if (server->identities == NULL) {
        wait_run(server->completions, start_there, server);
    }
}

struct stop {
    struct users_directory *identities;
    struct waiter waiter;
};

static void on_stopped(void *data)
{
    waiter_wake(data, ERRC_OK);
}

static void stop_there(void *data)
{
    struct stop *stop = data;
    users_directory_stop(stop->identities, on_stopped, &stop->waiter);
}

void server_identities_stop(struct server *server)
{
    struct stop stop = { .identities = server->identities };
    if (stop.identities == NULL) {
        return;
    }
    key_use_destroy(users_directory_use(stop.identities)); /* no request is left that could note one */
    waiter_init(&stop.waiter);
    wait_run(server->completions, stop_there, &stop);
    (void)waiter_wait(&stop.waiter); /* always OK */
    server->identities = NULL;
}
