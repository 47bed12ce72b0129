/* The metadata goes into one directory, and the next start copies it to others. Until its last step, the command can be repeated. */
#include "server/recovery/server_restore.h"

#include "common/base/mem.h"
#include "common/base/wording.h"
#include "metadata/machine/machine.h"
#include "server/cluster/cluster.h"
#include "server/config/dir_pattern.h"
#include "server/datadir/data_dir.h"
#include "server/recovery/voter/remote_restore.h"
#include "server/recovery/voter/restored_voter.h"
#include "server/start/server_steps.h"

#include <unistd.h>

#define MAP_ARENA_BYTES    (16u << 20)
#define SINGLE_RAFT_ID     1
#define GENERATIONS_PER_MS 65536 /* so that a directory which returns with the lost metadata is never taken for the newer one */

static enum errc options_check(const struct restore_session *session, struct error *e)
{
    static const char *const of_clusters[] = { "--machine", "--nodes", "--data", "--listen", "--advertise", "--name" };
    for (size_t i = 0; i < sizeof(of_clusters) / sizeof(of_clusters[0]); i++) {
        if (command_has(session->call, of_clusters[i])) {
            return error_set(e, ERRC_INVALID, "%s is for a cluster, and directories are for a single server", of_clusters[i]);
        }
    }
    if (session->secrets.ca_pem[0] != '\0') {
        return error_set(e, ERRC_INVALID, "the recovery file is a cluster's: give --machine or --nodes instead of directories");
    }
    return command_has(session->call, "--from") ? ERRC_OK
                                                : error_set(e, ERRC_INVALID, "a single server needs a remote backup: give --from");
}

static enum errc dirs_open(const struct command_call *call, struct data_dirs *ret, struct error *e)
{
    char *paths[SERVER_DIRS_MAX];
    unsigned count = 0;
    enum errc rc = ERRC_OK;
    for (unsigned i = 0; i < call->argument_count && rc == ERRC_OK; i++) {
        unsigned added = 0;
        rc = count < SERVER_DIRS_MAX ? dir_pattern_expand(call->arguments[i], SERVER_DIRS_MAX - count, paths + count, &added, e)
                                     : error_set(e, ERRC_INVALID, "there are too many directories");
        count += added;
    }
    if (rc == ERRC_OK) {
        rc = data_dirs_open_single(env_real(), (const char *const *)paths, count, ret, e);
    }
    dir_pattern_free(paths, count);
    return rc;
}

static enum errc dirs_check(const struct data_dirs *dirs, struct cluster_id cluster, bool is_partial, struct error *e)
{
    if (dirs->known_count > 0 && !cluster_id_equal(dirs->cluster, cluster)) {
        return error_set(e, ERRC_DENIED, "the recovery file belongs to another store than these directories");
    }
    for (unsigned i = 0; i < dirs->count; i++) {
        if (dirs->dirs[i].kind != DATA_DIR_KNOWN && !is_partial) {
            return error_set(e, ERRC_UNAVAILABLE,
                             "'%s' is missing or empty, and its disk may have the metadata. Mount it, or add --partial if it is lost",
                             dirs->dirs[i].path);
        }
        char *state = mem_format("%s/metadata/state", dirs->dirs[i].path);
        const bool has_metadata = access(state, F_OK) == 0;
        mem_free(state);
        if (has_metadata) {
            return error_set(e, ERRC_EXISTS,
                             "'%s' has metadata, which may be newer than the backup. To replace it, first move the folder "
                             "'metadata' out of every directory",
                             dirs->dirs[i].path);
        }
    }
    return cluster_from_refuse(dirs->env, dirs, e);
}

/* Empty directories take the ids of the lost disks. The server then treats them as wiped, and does not wait for those disks. */
static enum errc disk_ids_take(void *data, struct machine *machine, struct error *e)
{
    struct data_dirs *dirs = data;
    struct enc question = ENC_INIT, answer = ENC_INIT;
    struct meta_cluster_reply map = { .disk_count = 0 };
    struct arena arena;
    arena_init(&arena, MAP_ARENA_BYTES);
    meta_query_encode(&question, &(struct meta_query){ .type = META_QRY_CLUSTER });
    if (machine_query(machine, enc_slice(&question), false, &answer, e) == ERRC_OK &&
        meta_cluster_reply_decode(enc_slice(&answer), &arena, &map) != ERRC_OK) {
        (void)error_set(e, ERRC_CORRUPT, "the backup's list of disks is malformed");
    }
    unsigned count = 0;
    for (uint32_t i = 0; e->code == ERRC_OK && i < map.disk_count; i++) {
        if (map.disks[i].state != META_DISK_REMOVED && count++ < dirs->count) {
            dirs->dirs[count - 1].disk = map.disks[i].id;
        }
    }
    if (e->code == ERRC_OK && count != dirs->count) {
        (void)error_set(e, ERRC_INVALID, "the server had %s: give as many empty directories", COUNT_OF(count, "disk"));
    }
    arena_done(&arena);
    enc_free(&question);
    enc_free(&answer);
    return e->code;
}

/* If every disk is lost, the objects in remote classes and in the metadata itself can still be had. */
static enum errc dirs_format(struct data_dirs *dirs, struct voter_rebuild_config *config, struct error *e)
{
    struct voter_rebuild_config for_ids = *config;
    for_ids.data = dirs;
    enum errc rc = voter_rebuild_inspect(&for_ids, disk_ids_take, e);
    for (unsigned i = 0; rc == ERRC_OK && i < dirs->count; i++) {
        rc = data_dir_format(dirs->env, &dirs->dirs[i], config->cluster, e);
    }
    config->dir.disk = dirs->dirs[0].disk;
    return rc;
}

static void on_voter_removed(void *data, struct slice name)
{
    (void)data;
    (void)printf("Warning: this backup is from a cluster with the voter %.*s.\n", (int)name.len, (const char *)name.data);
}

static enum errc metadata_create(const struct remote_restore *source, struct restore_terms terms, struct data_dirs *dirs,
                                 const struct data_dir *dir, struct error *e)
{
    struct backup_survey survey = { .credentials = source->credentials };
    struct voter_rebuild_config config = { .env = env_real(),
                                           .kv_factory = kv_factory_rocksdb(),
                                           .cluster = source->cluster,
                                           .dir = { dir->disk, dir->path },
                                           .raft_id = SINGLE_RAFT_ID,
                                           .last_generation = env_wall_ms(env_real()) * GENERATIONS_PER_MS,
                                           .on_removed = on_voter_removed,
                                           .data = &survey };
    memcpy(config.node.bytes, source->cluster.bytes, ID_BYTES);
    char *folder = voter_rebuild_folder(dir->path);
    if (voter_rebuild_begin(config.env, config.cluster, &config.dir, e) != ERRC_OK || remote_restore_fetch(source, folder, e) != ERRC_OK ||
        (dirs->known_count == 0 && dirs_format(dirs, &config, e) != ERRC_OK) ||
        voter_rebuild_inspect(&config, backup_survey_run, e) != ERRC_OK || restored_state_create(config, &survey, terms, e) != ERRC_OK) {
        voter_rebuild_abandon(config.env, dir->path);
        *strrchr(folder, '/') = '\0';
        (void)rmdir(folder); /* an empty directory stays empty */
    }
    backup_survey_free(&survey);
    mem_free(folder);
    return e->code;
}

static enum errc dirs_restore(const struct restore_session *session, struct data_dirs *dirs, struct error *e)
{
    struct remote_restore source = restore_session_remote(session);
    struct remote_backup backup;
    if (dirs_check(dirs, source.cluster, command_has(session->call, "--partial"), e) != ERRC_OK ||
        remote_restore_find(&source, &backup, e) != ERRC_OK) {
        return e->code;
    }
    remote_backup_print(&backup);
    source.backup = backup.name;
    const struct restore_terms terms = { remote_backup_origin(&backup), .admits_only_root = command_has(session->call, "--root-only") };
    for (unsigned i = 0; dirs->known_count == 0 && i < dirs->count; i++) {
        if (data_dir_prepare(dirs->env, &dirs->dirs[i], e) != ERRC_OK) {
            return e->code;
        }
    }
    const struct data_dir *dir = dirs->dirs;
    while (dirs->known_count > 0 && dir->kind != DATA_DIR_KNOWN) {
        dir++;
    }
    if (metadata_create(&source, terms, dirs, dir, e) == ERRC_OK) {
        (void)printf(
            "The metadata is restored. Start the server once with --recovery-file, and run 'cairn recovery finish', unless this is\n"
            "a trial.\n");
    }
    return e->code;
}

enum errc server_restore_run(struct restore_session *session, struct error *e)
{
    struct data_dirs *dirs = mem_zalloc(sizeof(*dirs));
    if (options_check(session, e) == ERRC_OK && dirs_open(session->call, dirs, e) == ERRC_OK) {
        (void)dirs_restore(session, dirs, e);
        data_dirs_unlock_empty(dirs);
        data_dirs_close(dirs);
    }
    mem_free(dirs);
    return e->code;
}
