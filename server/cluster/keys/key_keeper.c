#include "server/cluster/keys/key_keeper.h"

#include "common/base/hex.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/config/environment.h"
#include "server/server.h"

#include <stdlib.h>
#include <string.h>

struct key_keeper *key_keeper_create(struct server *server)
{
    struct key_keeper *keeper = mem_zalloc(sizeof(*keeper));
    keeper->server = server;
    (void)pthread_mutex_init(&keeper->shares_lock, NULL);
    return keeper;
}

void key_keeper_destroy(struct key_keeper *keeper)
{
    (void)pthread_mutex_destroy(&keeper->shares_lock);
    mem_wipe(keeper, sizeof(*keeper));
    mem_free(keeper);
}

enum errc key_file_place_check(const char *path, const char *folder, struct error *e)
{
    char *file = realpath(path, NULL), *dir = realpath(folder, NULL);
    const bool is_in = file != NULL && dir != NULL && strncmp(file, dir, strlen(dir)) == 0 && file[strlen(dir)] == '/';
    free(file);
    free(dir);
    return is_in ? error_set(e, ERRC_INVALID, "the key file '%s' is inside the directory '%s': keep it on another disk", path, folder)
                 : ERRC_OK;
}

/* There it would be lost with that disk, and leave the house with it. */
static enum errc place_check(const struct server *server, const char *path, struct error *e)
{
    enum errc rc = path != NULL && server->options.data != NULL ? key_file_place_check(path, server->options.data, e) : ERRC_OK;
    for (unsigned i = 0; path != NULL && i < server->dirs.count && rc == ERRC_OK; i++) {
        rc = key_file_place_check(path, server->dirs.dirs[i].path, e);
    }
    return rc;
}

enum errc key_keeper_open(struct key_keeper *keeper, struct key_holders *holders, struct error *e)
{
    struct server *server = keeper->server;
    const struct key_files files = { server->options.master_key_file, server->options.old_master_key_file, server->options.recovery_file };
    keeper->has_key = files.master_key != NULL;
    enum errc rc = place_check(server, files.master_key, e);
    return rc == ERRC_OK ? key_files_open(&files, holders, &server->credentials, &keeper->key, e) : rc;
}

enum errc key_keeper_begin(struct key_keeper *keeper, struct error *e)
{
    const char *path = keeper->server->options.master_key_file;
    keeper->has_key = path != NULL;
    enum errc rc = place_check(keeper->server, path, e);
    return rc == ERRC_OK && keeper->has_key ? key_file_fresh(keeper->server->env, path, &keeper->key, e) : rc;
}

enum errc key_keeper_root_keys_take(struct key_keeper *keeper, struct error *e)
{
    enum errc rc = credentials_from_environment(&keeper->server->credentials, &keeper->root_keys_are_new, e);
    keeper->server->credentials.generation += keeper->root_keys_are_new ? 1 : 0;
    return rc;
}

enum errc key_keeper_settle(struct key_keeper *keeper, struct key_holders *holders, const struct key_plan *plan, struct error *e)
{
    struct key_standing *standing = &keeper->standing;
    const enum errc rc = key_holders_settle(holders, &keeper->server->credentials, plan, standing, e);
    const bool is_split = standing->opens && standing->kind == MASTER_KEY_SHARES;
    atomic_store(&keeper->shares, is_split ? standing->threshold << 16 | standing->holding : 0);
    return rc;
}

struct key_shares key_keeper_shares(struct key_keeper *keeper)
{
    const uint32_t shares = atomic_load(&keeper->shares);
    return (struct key_shares){ .threshold = (uint16_t)(shares >> 16), .holders = (uint16_t)shares };
}

void key_keeper_log(const struct key_standing *standing, const struct error *failure)
{
    char id[MASTER_KEY_ID_TEXT_BYTES];
    hex_encode(standing->key_id, MASTER_KEY_ID_BYTES, id);
    if (failure->code != ERRC_OK) {
        LOG_WARN(log_event("credentials_not_written"), log_error_of(failure));
    }
    if (standing->is_new) {
        LOG_INFO(log_event("master_key_changed"), log_text("id", id), log_text("kept", master_key_kind_name(standing->kind)),
                 log_u64("threshold", standing->threshold), log_u64("holders", standing->holding));
    }
}
