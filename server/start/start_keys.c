/* The root keys at a start of `cairn server`: made, read, rotated. */
#include "common/io/log.h"
#include "server/cluster/keys/dir_keys.h"
#include "server/cluster/keys/key_keeper.h"
#include "server/config/environment.h"
#include "server/server.h"
#include "server/start/server_steps.h"

static enum errc start_credentials_first(struct server *server, struct error *e)
{
    bool given = false;
    env_random(server->env, server->dirs.cluster.bytes, ID_BYTES);
    credentials_generate(server->env, server->dirs.cluster, &server->credentials);
    enum errc rc = credentials_from_environment(&server->credentials, &given, e);
    rc = rc == ERRC_OK ? key_keeper_begin(server->keeper, e) : rc;
    for (unsigned i = 0; i < server->dirs.count && rc == ERRC_OK; i++) {
        rc = data_dir_prepare(server->env, &server->dirs.dirs[i], e);
        env_random(server->env, server->dirs.dirs[i].disk.bytes, ID_BYTES);
    }
    rc = rc == ERRC_OK ? dir_keys_make(server, e) : rc;
    server->print_keys = !given;
    return rc;
}

enum errc server_step_credentials(struct server *server, struct error *e)
{
    if (server->first_start) {
        return start_credentials_first(server, e);
    }
    enum errc rc = dir_keys_open(server, e);
    return rc == ERRC_OK ? key_keeper_root_keys_take(server->keeper, e) : rc;
}

/*
 * A DIR that cannot be written gets the new keys at the next start, from the others: the highest generation wins. That needs
 * one that has it at each later start, and more than half of the DIRs are there at any that needs no word of the operator.
 */
static enum errc rotation_judge(struct server *server, struct error *e)
{
    const struct error *why = &server->keeper->failure;
    unsigned written = server->keeper->standing.current;
    if (2 * written <= server->dirs.count) {
        return error_set(e, why->code != ERRC_OK ? why->code : ERRC_UNAVAILABLE,
                         "the new root keys are on %u of %u directories, which is not enough to keep them%s%s%s", written,
                         server->dirs.count, written > 0 ? ", though they take effect at the next start" : "",
                         why->code != ERRC_OK ? ": " : "", why->code != ERRC_OK ? why->text : "");
    }
    LOG_WARN(log_event("root_keys_rotated"), log_text("access_key", server->credentials.access_key),
             log_u64("generation", server->credentials.generation), log_u64("directories", written));
    return ERRC_OK;
}

enum errc server_step_master_key(struct server *server, struct error *e)
{
    enum errc rc = dir_keys_settle(server, e);
    return rc == ERRC_OK && server->keeper->root_keys_are_new ? rotation_judge(server, e) : rc;
}
