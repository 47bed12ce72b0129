/*
 * Who may ask this process: start and end of its directory of users.
 */
#include "features/identity/store/users_lookup.h"
#include "common/base/mem.h"
#include "features/identity/store/key_use.h"
#include "features/identity/store/users_directory.h"
#include "features/service/service_context.h"

bool server_root_find(const struct service_context *process, struct slice access_key, struct auth_identity *ret_identity)
{
    const char *secret = process->credentials->secret_key;
    if (process->refuses_root || !slice_equal_str(access_key, process->credentials->access_key)) {
        return false;
    }
    *ret_identity = (struct auth_identity){ .secret_len = strlen(secret), .principal = principal_ref(process->root) };
    memcpy(ret_identity->secret, secret, ret_identity->secret_len);
    return true;
}

static void start_there(void *data)
{
    struct service_context *process = data;
    const struct users_directory_config config = {
        .env = process->env,
        .executor = process->completions,
        .meta = process->meta,
        .credentials = process->credentials,
        .root = process->root,
        .on_demand = process->is_cluster && process->has_voter,
        .refuses_root = process->refuses_root,
        .use = key_use_create(process),
    };
    process->identities = users_directory_start(&config);
}

void server_identities_await(struct service_context *process)
{
    struct waiter waiter;
    if (process->identities != NULL) { /* a storage node has none */
        waiter_init(&waiter);
        users_directory_refresh(process->identities, waiter_on_status, &waiter);
        (void)waiter_wait(&waiter); /* what is not known now will be: it looks twice a second */
    }
}

void server_identities_on_demand(struct service_context *process)
{
    if (process->identities == NULL) {
        wait_run(process->completions, start_there, process);
    }
}

struct stop {
    struct users_directory *identities;
    struct waiter waiter;
};

static void stop_there(void *data)
{
    struct stop *stop = data;
    users_directory_stop(stop->identities, waiter_on_done, &stop->waiter);
}

void server_identities_stop(struct service_context *process)
{
    struct stop stop = { .identities = process->identities };
    if (stop.identities == NULL) {
        return;
    }
    key_use_destroy(users_directory_use(stop.identities)); /* no request is left that could note one */
    waiter_init(&stop.waiter);
    wait_run(process->completions, stop_there, &stop);
    (void)waiter_wait(&stop.waiter); /* always OK */
    process->identities = NULL;
}
