#include "server/recovery/restore_session.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "metadata/machine/machine.h"
#include "server/config/dir_pattern.h"
#include "server/config/environment.h"
#include "tools/cli/admin_run.h"

#include <signal.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <time.h>

#define CALL_STALL_MS   20000
#define MAP_ARENA_BYTES (512u << 20)

const char *restore_moment_text(uint64_t wall_ms, char text[MOMENT_TEXT_BYTES])
{
    struct tm parts = { 0 };
    (void)gmtime_r(&(time_t){ (time_t)(wall_ms / 1000) }, &parts);
    const size_t len = strftime(text, MOMENT_TEXT_BYTES, "%Y-%m-%dT%H:%M:%S", &parts);
    (void)snprintf(text + len, MOMENT_TEXT_BYTES - len, ".%03uZ", (unsigned)(wall_ms % 1000));
    return text;
}

/* ---- the cluster ---- */

static enum errc pattern_add(struct cluster_reach *cluster, const char *pattern, struct error *e)
{
    char **texts = mem_alloc(CLUSTER_PROCESSES_MAX * sizeof(*texts));
    unsigned count = 0;
    enum errc rc = dir_pattern_expand(pattern, CLUSTER_PROCESSES_MAX, texts, &count, e);
    for (unsigned i = 0; i < count && rc == ERRC_OK; i++) {
        rc = server_address_parse_named(texts[i], &(struct server_address){ .port = 0 }, e);
        if (rc == ERRC_OK) {
            (void)cluster_reach_add(cluster, ROLE_STORAGE_NODE, slice_str(texts[i]));
        }
    }
    dir_pattern_free(texts, count);
    mem_free(texts);
    return rc;
}

enum errc restore_session_reach_nodes(struct restore_session *session, struct error *e)
{
    machine_reach_add_roles(&session->machines, ROLE_STORAGE_NODE, &session->cluster);
    for (const char *at = session->target.nodes; at != NULL && *at != '\0'; at += strspn(at, ",")) {
        char *pattern = mem_strndup(at, strcspn(at, ","));
        const enum errc rc = pattern_add(&session->cluster, pattern, e);
        at += strlen(pattern);
        mem_free(pattern);
        if (rc != ERRC_OK) {
            return error_wrap(e, "--nodes");
        }
    }
    for (const struct reached_process *node = session->cluster.processes; node != NULL; node = node->next) {
        if (node->role == ROLE_STORAGE_NODE && node->client == NULL) {
            (void)fprintf(stderr, "cairn: warning: the storage node at %s cannot be used: %s\n", node->address, node->error.text);
        }
    }
    return session->cluster.disks.count > 0 ? ERRC_OK : error_set(e, ERRC_UNAVAILABLE, "no storage node with a working disk can be used");
}

/* ---- the database ---- */

static enum errc database_ask(struct restore_session *session, struct meta_query query, struct enc *ret_answer, struct error *e)
{
    struct enc question = ENC_INIT;
    meta_query_encode(&question, &query);
    enc_reset(ret_answer);
    const enum errc rc = machine_query(session->machine, enc_slice(&question), false, ret_answer, e);
    enc_free(&question);
    return rc;
}

uint64_t restore_session_objects(struct restore_session *session)
{
    struct enc answer = ENC_INIT;
    struct error ignored = ERROR_INIT;
    struct meta_status status;
    const bool is_known = database_ask(session, (struct meta_query){ .type = META_QRY_STATUS }, &answer, &ignored) == ERRC_OK &&
                          meta_status_decode(enc_slice(&answer), &session->map_arena, &status) == ERRC_OK;
    enc_free(&answer);
    return is_known ? status.objects : 0;
}

enum errc restore_session_setting(struct restore_session *session, const char *name, struct enc *ret_value, struct error *e)
{
    struct enc answer = ENC_INIT;
    struct meta_setting_reply reply;
    if (database_ask(session, (struct meta_query){ .type = META_QRY_SETTING, .name = slice_str(name) }, &answer, e) == ERRC_OK) {
        if (meta_setting_reply_decode(enc_slice(&answer), &session->map_arena, &reply) != ERRC_OK) {
            (void)error_set(e, ERRC_CORRUPT, "its setting '%s' is malformed", name);
        } else if (reply.outcome == META_OK) {
            enc_raw(ret_value, reply.value.data, reply.value.len);
        }
    }
    enc_free(&answer);
    return e->code;
}

json_t *restore_session_setting_json(struct restore_session *session, const char *name, struct error *e)
{
    struct enc value = ENC_INIT;
    json_t *json = NULL;
    if (restore_session_setting(session, name, &value, e) == ERRC_OK) {
        json = value.len > 0 ? json_loadb((const char *)value.data, value.len, 0, NULL) : json_object();
    }
    if (json == NULL && e->code == ERRC_OK) {
        (void)error_set(e, ERRC_CORRUPT, "its setting '%s' is malformed", name);
    }
    enc_free(&value);
    return json;
}

enum errc restore_session_reach_members(struct restore_session *session, struct error *e)
{
    arena_done(&session->map_arena);
    if (database_ask(session, (struct meta_query){ .type = META_QRY_CLUSTER }, &session->map_bytes, e) != ERRC_OK) {
        return e->code;
    }
    if (meta_cluster_reply_decode(enc_slice(&session->map_bytes), &session->map_arena, &session->map) != ERRC_OK) {
        return error_set(e, ERRC_CORRUPT, "the backup's cluster map is malformed");
    }
    for (uint32_t i = 0; i < session->map.node_count; i++) {
        const struct meta_node *node = &session->map.nodes[i];
        if (node->state != META_NODE_REMOVED_FOR_EVER && node->address.len > 0 && cluster_reach_find(&session->cluster, node->id) == NULL) {
            (void)cluster_reach_add(&session->cluster, node->role, node->address);
        }
    }
    return ERRC_OK;
}

enum errc restore_session_open_database(struct restore_session *session, const char *folder, struct error *e)
{
    struct kv_factory *factory = kv_factory_rocksdb();
    struct kv_options options = { .cache_bytes = 64u << 20, .memtable_bytes = 32u << 20, .blob_min_bytes = 1024 };
    machine_kv_ranges(&options);
    return factory->open(factory, folder, &options, &session->kv, e) == ERRC_OK ? machine_open(session->kv, &session->machine, e) : e->code;
}

void restore_session_unload(struct restore_session *session)
{
    machine_close(session->machine);
    if (session->kv != NULL) {
        session->kv->vt->close(session->kv);
    }
    session->machine = NULL;
    session->kv = NULL;
    session->loaded_catalog = (struct piece_name){ .kind = 0 };
    session->replay = (struct log_replay){ .piece_count = 0 };
}

enum errc restore_session_clear(struct restore_session *session, const char *folder, struct error *e)
{
    struct env *env = env_real();
    restore_session_unload(session);
    return checkpoint_folder_remove(env, folder, e) == ERRC_OK ? env->vt->mkdir(env, folder, e) : e->code;
}

/* ---- the backup ---- */

struct remote_restore restore_session_remote(const struct restore_session *session)
{
    return (struct remote_restore){ command_value(session->call, "--from"),
                                    command_value(session->call, "--endpoint"),
                                    command_value(session->call, "--backup"),
                                    session->secrets.credentials.cluster,
                                    &session->secrets.credentials,
                                    NULL };
}

static enum errc named_find(struct restore_session *session, const char *wanted, struct error *e)
{
    struct piece_store *store = &session->disks->pieces;
    for (size_t i = 0; i < store->list.count && store->list.entries[i].name.kind == PIECE_CATALOG; i++) {
        char id[CATALOG_ID_BYTES];
        if (strcmp(catalog_id(store->list.entries[i].name, id), wanted) == 0) {
            return backup_catalog_read(store, store->list.entries[i].name, &session->catalog, e);
        }
    }
    return error_set(e, ERRC_NOT_FOUND, "there is no backup '%s'", wanted);
}

enum errc restore_session_find(struct restore_session *session, const char *name, struct error *e)
{
    struct piece_store *store = &session->disks->pieces;
    catalog_free(&session->catalog);
    if (store->vt->list(store, e) != ERRC_OK) {
        return e->code;
    }
    const enum errc rc = name != NULL ? named_find(session, name, e) : backup_catalog_find(store, &session->catalog, &(unsigned){ 0 }, e);
    return rc == ERRC_OK ? rc : error_wrap(e, "on the %u disks that were reached", session->cluster.disks.count);
}

static enum errc checkpoint_load(struct restore_session *session, const char *folder, struct error *e)
{
    if (restore_session_clear(session, folder, e) != ERRC_OK ||
        backup_checkpoint_fetch(&session->disks->pieces, &session->catalog, folder, e) != ERRC_OK ||
        restore_session_open_database(session, folder, e) != ERRC_OK) {
        return e->code;
    }
    session->loaded_catalog = session->catalog.name;
    return ERRC_OK;
}

enum errc restore_session_load(struct restore_session *session, const char *folder, struct error *e)
{
    if (piece_name_compare(session->loaded_catalog, session->catalog.name) != 0 && checkpoint_load(session, folder, e) != ERRC_OK) {
        return e->code;
    }
    return backup_log_replay(&session->disks->pieces, &session->catalog, session->machine, UINT64_MAX, &session->replay, e);
}

/* ---- the session ---- */

enum errc restore_target_of_cluster(const struct command_call *call, struct restore_target *ret, struct error *e)
{
    *ret =
        (struct restore_target){ command_value(call, "--recovery-file"), command_value(call, "--machine"), command_value(call, "--nodes") };
    if ((ret->machine != NULL) == (ret->nodes != NULL)) {
        return error_set(e, ERRC_INVALID, "give either --machine, for 'cairn server --cluster', or --nodes, for separate roles");
    }
    return ret->machine == NULL && ret->recovery_file == NULL ? error_set(e, ERRC_INVALID, "--nodes needs --recovery-file") : ERRC_OK;
}

static enum errc session_open(struct restore_session *session, struct error *e)
{
    const char *file = session->target.recovery_file, *machine = session->target.machine;
    if (machine == NULL && session->target.nodes == NULL) {
        return file != NULL
                   ? recovery_file_load(file, &session->secrets, e)
                   : error_set(e, ERRC_INVALID,
                               "give --recovery-file. If you have none, 'cairn recovery export FILE DIR...' makes one from the disks");
    }
    if ((file != NULL ? recovery_file_load(file, &session->secrets, e) : environment_load(e)) != ERRC_OK ||
        (machine != NULL && machine_reach_open(&session->machines, machine, &session->secrets, e) != ERRC_OK)) {
        return e->code;
    }
    if (session->secrets.ca_pem[0] == '\0') {
        return error_set(e, ERRC_INVALID, "the cluster's certificate authority is missing: use a file from 'cairn recovery export'");
    }
    if (cluster_reach_open(&session->cluster, &session->secrets, e) != ERRC_OK) {
        return e->code;
    }
    machine_reach_add_roles(&session->machines, ROLE_METADATA, &session->cluster);
    session->disks = disk_store_create(&(struct disk_store_config){ session->cluster.completions, &session->secrets.credentials,
                                                                    cluster_reach_roster, &session->cluster, CALL_STALL_MS });
    return ERRC_OK;
}

void restore_process_prepare(void)
{
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
        (void)setrlimit(RLIMIT_NOFILE, &(struct rlimit){ files.rlim_max, files.rlim_max });
    }
    (void)umask(077);
    (void)signal(SIGPIPE, SIG_IGN);
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    log_set_level(LOG_LEVEL_ERROR);
}

int restore_session_run(const struct command_call *call, struct restore_target target,
                        enum errc (*work)(struct restore_session *session, struct error *e))
{
    struct restore_session session = { .call = call, .target = target };
    struct error e = ERROR_INIT;
    restore_process_prepare();
    arena_init(&session.map_arena, MAP_ARENA_BYTES);
    const enum errc rc = session_open(&session, &e) == ERRC_OK ? work(&session, &e) : e.code;
    restore_session_unload(&session);
    catalog_free(&session.catalog);
    disk_store_destroy(session.disks);
    cluster_reach_close(&session.cluster);
    machine_reach_close(&session.machines);
    arena_done(&session.map_arena);
    enc_free(&session.map_bytes);
    mem_wipe(&session.secrets, sizeof(session.secrets));
    if (rc == ERRC_OK) {
        return 0;
    }
    (void)fprintf(stderr, "cairn: %s\n", e.text);
    return rc == ERRC_INVALID ? EXIT_USAGE : EXIT_FAILED;
}
