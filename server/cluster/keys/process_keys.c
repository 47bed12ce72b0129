#include "server/cluster/keys/process_keys.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/cluster/cluster.h"
#include "server/cluster/keys/key_keeper.h"
#include "server/cluster/keys/voter_shares.h"
#include "server/config/supervision.h"

#include <string.h>
#include <time.h>

#define LOOK_MS 2000
#define WAIT_LOG_NS         UINT64_C(15000000000)
#define ASK_PAUSE_NS        250000000

/* key NULL: in clear. */
static void file_make(struct server *server, const struct master_key *key, struct sealed_credentials *ret)
{
    *ret =
        (struct sealed_credentials){ .cluster = server->credentials.cluster, .is_clear = key == NULL, .seal_count = key != NULL ? 1 : 0 };
    if (key != NULL) {
        seal_close(server->env, key, &server->credentials, &ret->seals[0]);
    } else {
        ret->clear = server->credentials;
    }
}

static enum errc file_write(struct server *server, const struct master_key *key, struct error *e)
{
    struct key_keeper *keeper = server->keeper;
    struct sealed_credentials file;
    file_make(server, key, &file);
    enum errc rc = sealed_credentials_write(server->env, server->options.data, CREDENTIALS_NAME, &file, e);
    if (rc == ERRC_OK) {
        keeper->is_clear = key == NULL;
        keeper->kind = file.seals[0].kind;
        memcpy(keeper->key_id, file.seals[0].key_id, MASTER_KEY_ID_BYTES);
    }
    mem_wipe(&file, sizeof(file));
    return rc;
}

enum errc process_keys_make(struct server *server, struct error *e)
{
    const struct key_keeper *keeper = server->keeper; /* is_clear: by --from, of a data set whose level is still to be raised */
    return file_write(server, keeper->has_key && !keeper->is_clear ? &keeper->key : NULL, e);
}

size_t process_keys_print(struct server *server, char text[TEXT_FILE_BYTES_MAX])
{
    struct sealed_credentials file;
    struct master_key key;
    if (voter_level(server->voter) < MASTER_KEY_LEVEL && server->options.supervision == NULL) {
        return credentials_print(&server->credentials, text);
    }
    master_key_of_cluster(&server->credentials, &key);
    file_make(server, &key, &file);
    mem_wipe(&key, sizeof(key));
    return sealed_credentials_print(&file, text);
}

/* ---- how they are to rest ---- */

/* Writes the file, if it is to be another. */
static enum errc file_settle(struct server *server, bool may_seal, bool under_cluster, struct error *e)
{
    struct key_keeper *keeper = server->keeper;
    struct master_key of_cluster;
    master_key_of_cluster(&server->credentials, &of_cluster);
    const struct master_key *key = !may_seal ? NULL : keeper->has_key ? &keeper->key : under_cluster ? &of_cluster : NULL;
    bool stays = key == NULL ? keeper->is_clear : !keeper->is_clear && memcmp(key->id, keeper->key_id, MASTER_KEY_ID_BYTES) == 0;
    enum errc rc = stays && !keeper->root_keys_are_new ? ERRC_OK : file_write(server, key, e);
    if (rc == ERRC_OK && !stays) {
        LOG_INFO(log_event("credentials_moved"), log_text("kept", key != NULL ? master_key_kind_name(key->kind) : "clear"));
    }
    if (rc == ERRC_OK && keeper->root_keys_are_new) {
        LOG_WARN(log_event("root_keys_rotated"), log_text("access_key", server->credentials.access_key),
                 log_u64("generation", server->credentials.generation));
        keeper->root_keys_are_new = false;
    }
    mem_wipe(&of_cluster, sizeof(of_cluster));
    return rc;
}

/* A voter gives up its own way in only when it has been dealt a share: after a rebuild the setting may be there, and no share. */
static bool may_rely_on_voters(struct server *server)
{
    struct env_stat stat;
    char *path = mem_format("%s/" SHARES_NAME, server->options.data);
    bool dealt = server->env->vt->stat_path(server->env, path, &stat, NULL) == ERRC_OK;
    mem_free(path);
    return !voter_shares_is_holder(server) || (dealt && (!voter_leads(server->voter) || server->keeper->standing.opens));
}

static enum errc voter_follow(struct server *server, bool wants_shares, struct error *e)
{
    const struct key_keeper *keeper = server->keeper;
    bool was_under_cluster = !keeper->is_clear && keeper->kind == MASTER_KEY_CLUSTER;
    if (wants_shares && voter_leads(server->voter)) {
        voter_shares_follow(server);
    }
    return file_settle(server, !keeper->is_clear || voter_level(server->voter) >= MASTER_KEY_LEVEL,
                       wants_shares && (was_under_cluster || may_rely_on_voters(server)), e);
}

/* It seals once a voter has shown that it tells the secret. */
static enum errc gateway_follow(struct server *server, struct error *e)
{
    struct credentials told;
    bool may_seal = !server->keeper->is_clear || voter_credentials_ask(server, true, &told, NULL) == ERRC_OK;
    mem_wipe(&told, sizeof(told));
    return file_settle(server, may_seal, true, e);
}

/* A voter's own state may be behind: by it alone nothing that is sealed is laid open again. */
void process_keys_follow(struct server *server)
{
    struct key_keeper *keeper = server->keeper;
    struct error e = ERROR_INIT;
    bool is_under_cluster = !keeper->is_clear && keeper->kind == MASTER_KEY_CLUSTER;
    enum errc rc = server->voter != NULL ? voter_follow(server, is_under_cluster || voter_shares_are_wanted(server), &e)
                                         : gateway_follow(server, &e);
    if (rc != ERRC_OK && keeper->failure.code == ERRC_OK) {
        LOG_WARN(log_event("credentials_not_written"), log_error_of(&e));
    }
    keeper->failure = e;
}

static void on_duty(struct cluster_duty *duty)
{
    process_keys_follow(container_of(duty, struct key_keeper, duty)->server);
    cluster_duty_repeat(duty, LOOK_MS);
}

/* ---- the start ---- */

static enum errc opened(struct server *server, struct error *e)
{
    enum errc rc = key_keeper_root_keys_take(server->keeper, e);
    atomic_store(&server->keeper->is_open, rc == ERRC_OK);
    return rc;
}

/* The supervisor stores the credentials. Only `cairn metadata rebuild` leaves an unencrypted copy with a voter. */
static enum errc supervised_read(struct server *server, struct error *e)
{
    struct sealed_credentials file = { .is_clear = false };
    server->credentials = server->options.supervision->credentials;
    atomic_store(&server->keeper->is_open, true);
    const bool has_clear_copy = server->options.data != NULL &&
                                sealed_credentials_read(server->env, server->options.data, CREDENTIALS_NAME, &file, NULL) == ERRC_OK &&
                                file.is_clear;
    mem_wipe(&file, sizeof(file));
    return has_clear_copy ? file_settle(server, true, true, e) : ERRC_OK;
}

enum errc process_keys_read(struct server *server, struct error *e)
{
    if (server->options.supervision != NULL) {
        return supervised_read(server, e);
    }
    struct key_keeper *keeper = server->keeper;
    struct key_holders *holders = key_holders_create(server->env, server->cluster->identity.cluster);
    struct error why = ERROR_INIT;
    enum errc rc = key_holders_read(holders, server->options.data, CREDENTIALS_NAME, &why);
    const struct sealed_credentials *file = &holders->of[0].file;
    keeper->is_clear = file->is_clear;
    keeper->kind = file->seals[0].kind;
    memcpy(keeper->key_id, file->seals[0].key_id, MASTER_KEY_ID_BYTES);
    if (rc == ERRC_OK || (rc != ERRC_FORMAT && server->options.recovery_file != NULL)) {
        error_clear(&why);
        rc = key_keeper_open(keeper, holders, &why);
    }
    key_holders_destroy(holders);
    if (rc == ERRC_UNAVAILABLE && keeper->kind == MASTER_KEY_CLUSTER) {
        return key_keeper_begin(keeper, e);
    }
    return rc == ERRC_OK ? opened(server, e) : error_set(e, rc, "%s", why.text);
}

/* The cluster secret opens the own file, which has this process's root keys. */
static void own_open(struct server *server, const struct credentials *told)
{
    struct key_holders *holders = key_holders_create(server->env, server->dirs.cluster);
    master_key_of_cluster(told, &holders->given[holders->given_count++]);
    if (key_holders_read(holders, server->options.data, CREDENTIALS_NAME, NULL) != ERRC_OK ||
        !key_holders_open(holders, &server->credentials)) {
        server->credentials = *told;
    }
    key_holders_destroy(holders);
}

/* A signal ends the process meanwhile (start_watch.h). */
static enum errc secret_await(struct server *server, struct error *e)
{
    const struct timespec pause = { 0, ASK_PAUSE_NS };
    struct metadata_voter others[CLUSTER_VOTERS_MAX];
    struct credentials told;
    uint64_t log_due_ns = 0;
    for (bool said = false;; said = true) {
        struct error why = ERROR_INIT;
        enum errc rc = voter_credentials_ask(server, server->voter != NULL && !said, &told, &why);
        if (rc == ERRC_UNAVAILABLE && server->voter != NULL) {
            error_clear(&why);
            rc = voter_shares_open(server, &told, &why);
        }
        if (rc == ERRC_OK) {
            own_open(server, &told);
            mem_wipe(&told, sizeof(told));
            return opened(server, e);
        }
        if (rc == ERRC_DENIED) {
            return error_set(e, rc, "%s", why.text);
        }
        if (voter_links_list(server, others) == 0) {
            return error_set(e, rc, "%s, and no other voter to ask: start once with --recovery-file", why.text);
        }
        if (env_now_ns(server->env) >= log_due_ns) {
            log_due_ns = env_now_ns(server->env) + WAIT_LOG_NS;
            LOG_WARN(log_event("waits_for_master_key"), log_error_of(&why));
        }
        (void)nanosleep(&pause, NULL);
    }
}

static enum errc voter_begin(struct server *server, struct error *e)
{
    META_CALL(call);
    enum errc rc = meta_call_setting(&server->context, &call, SHARES_SETTING, e);
    bool wants_shares =
        rc == ERRC_OK && call.op.setting.outcome == META_OK && call.op.setting.value.len == 1 && call.op.setting.value.data[0] == 1;
    return rc == ERRC_OK ? voter_follow(server, wants_shares, e) : rc;
}

enum errc process_keys_start(struct server *server, struct error *e)
{
    if (server->options.supervision != NULL) {
        return ERRC_OK;
    }
    struct key_keeper *keeper = server->keeper;
    enum errc rc = atomic_load(&keeper->is_open) ? ERRC_OK : secret_await(server, e);
    if (rc == ERRC_OK) {
        rc = server->voter != NULL ? voter_begin(server, e) : gateway_follow(server, e);
    }
    if (rc == ERRC_OK) {
        cluster_duty_init(&keeper->duty, server->admin_jobs, on_duty);
        cluster_duty_begin(&keeper->duty);
        keeper->has_duty = true;
    }
    return rc;
}

static void follow_there(void *server)
{
    process_keys_follow(server);
}

/* Voters that were removed a moment ago must not be needed for the next start. */
void process_keys_stop(struct server *server)
{
    if (server->keeper->has_duty) {
        cluster_duty_stop(&server->keeper->duty);
    }
    if (server->keeper->has_duty && server->voter != NULL) {
        wait_run(server->admin_jobs, follow_there, server);
    }
}

enum errc process_keys_rotate(struct server *server, struct error *e)
{
    struct master_key fresh;
    enum errc rc = key_file_fresh(server->env, server->options.master_key_file, &fresh, e);
    if (rc == ERRC_OK) {
        server->keeper->key = fresh;
        rc = file_write(server, &fresh, e);
    }
    mem_wipe(&fresh, sizeof(fresh));
    return rc;
}
