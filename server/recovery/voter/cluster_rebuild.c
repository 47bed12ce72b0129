/*
 * `cairn metadata rebuild`: all voters are lost, and one is made out of a backup in a bucket. Offline.
 *
 * | # | step                                                  | a crash behind it leaves                       | and then       |
 * | 1 | the backup's files, verified, into metadata/rebuild   | a folder that the next try wipes               | again          |
 * | 2 | keys and certificates if needed, then `identity`      | the same; new keys count only with `identity`  | again          |
 * | 3 | a checkpoint of the new history (voter_rebuild.h)     | the same, and a checkpoint that no state names | again          |
 * | 4 | metadata/state says that it is to be installed        | done: the voter can be started                 | start it       |
 */
#include "common/base/mem.h"
#include "common/rpc/rpc_epoch.h"
#include "common/secrets/sealed_credentials.h"
#include "features/service/json_setting.h"
#include "metadata/voter/voter_rebuild.h"
#include "server/cluster/cluster.h"
#include "server/datadir/recovery_file.h"
#include "server/recovery/voter/backup_survey.h"
#include "server/recovery/voter/remote_restore.h"
#include "server/recovery/voter/restored_voter.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* What the operator has saved: a recovery file, the small files of a voter in --data, or both. */
struct saved {
    struct recovery_file secrets;
    bool has_credentials; /* in `secrets` */
    bool has_identity;    /* --data has the small files */
    bool has_clear_file;  /* and their credentials are not encrypted */
};

/* Everything that a voter cannot be without, and that a backup does not hold. */
static enum errc data_take(struct server *server, struct error *e)
{
    const char *data = server->options.data;
    static const char *const names[] = { "node.key", "node.pem", "ca.pem", "ca.key", "credentials" };
    enum errc rc = cluster_voter_data_take(server, e);
    for (size_t i = 0; rc == ERRC_OK && i < sizeof(names) / sizeof(names[0]); i++) {
        struct env_stat stat;
        char *path = mem_format("%s/%s", data, names[i]);
        if (server->env->vt->stat_path(server->env, path, &stat, NULL) != ERRC_OK) {
            rc = error_set(e, ERRC_NOT_FOUND, "'%s' does not exist: a backup does not include a voter's identity and key files", path);
        }
        mem_free(path);
    }
    return rc;
}

static enum errc node_key_check(struct env *env, const char *data, struct error *e)
{
    char *key = NULL;
    char *certificate = NULL;
    const bool fits = certificate_file_read(env, data, "node.key", &key, NULL) == ERRC_OK &&
                      certificate_file_read(env, data, "node.pem", &certificate, NULL) == ERRC_OK &&
                      certificate_key_fits(certificate, key, NULL) == ERRC_OK;
    certificate_key_free(key);
    mem_free(certificate);
    return fits ? ERRC_OK
                : error_set(e, ERRC_INVALID, "'%s/node.key' or node.pem is damaged: use an empty --data and --recovery-file", data);
}

static enum errc clear_credentials_take(struct server *server, struct saved *saved, struct error *e)
{
    struct sealed_credentials file = { .is_clear = false };
    const enum errc rc = sealed_credentials_read(server->env, server->options.data, CREDENTIALS_NAME, &file, e);
    if (rc == ERRC_OK && file.is_clear) {
        saved->secrets.credentials = file.clear;
        saved->has_credentials = saved->has_clear_file = true;
    }
    mem_wipe(&file, sizeof(file));
    return rc;
}

/* The credentials come first, because the key of a rotated certificate authority is derived from them. */
static enum errc small_files_take(struct server *server, struct saved *saved, struct error *e)
{
    const struct server_options *options = &server->options;
    if (data_take(server, e) != ERRC_OK) {
        return e->code;
    }
    if (saved->has_credentials && !cluster_id_equal(saved->secrets.credentials.cluster, server->dirs.cluster)) {
        return error_set(e, ERRC_INVALID, "'%s' is the recovery file of another cluster than '%s'", options->recovery_file, options->data);
    }
    if (clear_credentials_take(server, saved, e) != ERRC_OK) {
        return e->code;
    }
    const enum errc rc = recovery_file_authority_read(server->env, options->data, &saved->secrets, e);
    return rc == ERRC_OK || saved->has_credentials ? rc : error_wrap(e, "the credentials are encrypted, so give --recovery-file");
}

/*
 * A voter takes the certificate authority that nodes offer only if it is newer than all that it has. Saved in the first phase of a
 * rotation, it would already have the new one, yet issue with the old one, which nobody trusts any more.
 */
static void rotation_forget(char *ca_pem)
{
    struct authority_bundle bundle;
    if (authority_bundle_parse(ca_pem, &bundle, NULL) == ERRC_OK && bundle.step % AUTHORITY_PHASE_COUNT == AUTHORITY_TRUSTING) {
        ca_pem[certificate_next(ca_pem) - ca_pem] = '\0';
    }
}

static enum errc saved_take(struct server *server, struct saved *saved, struct error *e)
{
    const struct server_options *options = &server->options;
    saved->has_credentials = options->recovery_file != NULL;
    if (saved->has_credentials && recovery_file_load(options->recovery_file, &saved->secrets, e) != ERRC_OK) {
        return e->code;
    }
    if (options->listen.port != 0 && options->advertise.port == 0 && server_address_is_any(&options->listen)) {
        return error_set(e, ERRC_INVALID,
                         "--listen is a wildcard address: use --advertise to give the address at which others reach this machine");
    }
    saved->has_identity = process_identity_read(server->env, options->data, &server->cluster->identity, NULL) != ERRC_NOT_FOUND;
    if (saved->has_identity) {
        return small_files_take(server, saved, e);
    }
    if (!saved->has_credentials) {
        return error_set(e, ERRC_INVALID, "'%s/identity' does not exist: give --recovery-file, or put a voter's saved files there",
                         options->data);
    }
    if (saved->secrets.ca_pem[0] == '\0') {
        return error_set(e, ERRC_INVALID, "'%s' has no certificate authority: put the voter's files that were saved with it into '%s'",
                         options->recovery_file, options->data);
    }
    if (options->listen.port == 0) {
        return error_set(e, ERRC_INVALID, "--listen ADDR:PORT is needed: the address of the new voter");
    }
    server->dirs.cluster = server->cluster->identity.cluster = saved->secrets.credentials.cluster;
    return ERRC_OK;
}

static struct remote_restore remote_of(const struct server *server, const struct saved *saved)
{
    return (struct remote_restore){ server->options.from,
                                    server->options.endpoint,
                                    server->options.backup,
                                    server->dirs.cluster,
                                    saved->has_credentials ? &saved->secrets.credentials : NULL,
                                    NULL };
}

static enum errc backup_find_print(struct server *server, const struct remote_restore *source, struct remote_backup *ret, struct error *e)
{
    const enum errc rc = remote_restore_find(source, ret, e);
    if (rc == ERRC_OK) {
        remote_backup_print(ret);
        (void)printf(OTHER_SOURCES_WARNING);
    }
    bool may_be_foreign = rc == ERRC_NOT_FOUND && server->options.recovery_file != NULL;
    return may_be_foreign ? error_wrap(e, "with the recovery file '%s'", server->options.recovery_file) : rc;
}

static void on_removed(void *data, struct slice name)
{
    (void)data;
    (void)printf("The former voter of %.*s is retired.\n", (int)name.len, (const char *)name.data);
}

/* Its key is checked only now: a rebuild that was killed while it replaced the key leaves one that does not fit, and replaces it again. */
static enum errc identity_keep(struct server *server, const struct saved *saved, struct error *e)
{
    const enum errc rc = node_key_check(server->env, server->options.data, e);
    return rc == ERRC_OK ? certificate_file_write(server->env, server->options.data, "ca.pem", saved->secrets.ca_pem, e) : rc;
}

static enum errc identity_replace(struct server *server, const struct saved *saved, struct error *e)
{
    const enum errc rc = cluster_identity_create(server, &saved->secrets, e);
    return rc == ERRC_OK || saved->has_credentials ? rc : error_wrap(e, "this voter needs a new certificate; give --recovery-file");
}

/* Step 2. A voter that had been removed is not taken back, because its key is on a disk that may have been given away. */
static enum errc identity_settle(struct server *server, const struct saved *saved, bool is_removed, struct error *e)
{
    enum errc rc = saved->has_identity && !is_removed ? identity_keep(server, saved, e) : identity_replace(server, saved, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (saved->has_credentials && !saved->has_clear_file) { /* the first start encrypts them again */
        struct sealed_credentials file = { .cluster = server->dirs.cluster, .is_clear = true, .clear = saved->secrets.credentials };
        rc = sealed_credentials_write(server->env, server->options.data, CREDENTIALS_NAME, &file, e);
        mem_wipe(&file, sizeof(file));
    }
    cluster_identity_fill(server);
    server->cluster->identity.epoch = rpc_epoch_next(server->cluster->identity.epoch, env_wall_ms(server->env));
    return rc == ERRC_OK ? cluster_voter_alone(server, e) : rc;
}

static void gap_print(const struct backup_survey *survey, uint64_t gap_ms)
{
    if (gap_ms == 0) {
        (void)printf("Missing time: none that the data disks know of. They hear of each change within about two seconds.\n");
    } else if (gap_ms == RESTORE_GAP_UNKNOWN) {
        (void)printf("Missing time: unknown.\n");
    } else {
        const unsigned long long seconds = (gap_ms + 999) / 1000;
        (void)printf("Missing time: up to %lluh %02llum %02llus.\n", seconds / 3600, seconds / 60 % 60, seconds % 60);
    }
    if (gap_ms > 0) {
        (void)printf(
            "Whatever was disabled, deleted, detached, suspended or revoked in that time is valid again, so repeat those changes.\n");
    }
    if (gap_ms > 0 && survey->report.len > 0) {
        (void)printf(
            "These keys, access keys and policies may be out of date. KMS keys are brought up to date from the storage nodes.\n%.*s",
            (int)survey->report.len, (const char *)survey->report.data);
    }
    (void)fflush(stdout);
}

/* Steps 3 and 4. The report comes first, since a rebuild that is killed after step 4 does not run again. */
enum errc restored_state_create(struct voter_rebuild_config config, const struct backup_survey *survey, struct restore_terms terms,
                                struct error *e)
{
    struct restore_record record = survey->record;
    restore_record_add(&record, terms.origin);
    record.needs_review |= terms.admits_only_root;
    json_auto_t *record_json = restore_record_json(&record);
    char *record_text = json_dumps(record_json, JSON_COMPACT);
    uint8_t now_ms[sizeof(uint64_t)];
    store_le64(now_ms, MAX(env_wall_ms(config.env), 1));
    const struct meta_setting_put settings[] = { { slice_str(SETTING_RESTORED_KEYS), slice_str(survey->restored_keys) },
                                                 { slice_str(UPKEEP_SETTING), slice_of(survey->upkeep, sizeof(survey->upkeep)) },
                                                 { slice_str(SETTING_RESTORE), slice_str("{\"needs_salvage\":true}") },
                                                 { slice_str(SETTING_RESTORE_RECORD), slice_str(record_text) },
                                                 { slice_str(SETTING_RESTORE_HOLD), slice_str("1") },
                                                 { slice_str(META_SETTING_LEFTOVERS), slice_of(now_ms, sizeof(now_ms)) },
                                                 { slice_str(SETTING_ROOT_ONLY), slice_str("1") } };
    gap_print(survey, terms.origin.gap_ms);
    config.term = MAX(terms.origin.point.term, terms.highest_term);
    config.settings = settings;
    config.setting_count = sizeof(settings) / sizeof(settings[0]) - (terms.admits_only_root ? 0 : 1);
    const enum errc rc = voter_rebuild(&config, e);
    free(record_text);
    return rc;
}

/* Steps 2 to 4. */
static enum errc voter_create(struct server *server, const struct saved *saved, struct restore_terms terms, struct error *e)
{
    struct backup_survey survey = { .credentials = saved->has_credentials ? &saved->secrets.credentials : NULL, .voter = server->node_id };
    struct voter_rebuild_config config = { .env = server->env,
                                           .kv_factory = kv_factory_rocksdb(),
                                           .cluster = server->dirs.cluster,
                                           .dir.path = server->options.data,
                                           .on_removed = on_removed,
                                           .data = &survey };
    enum errc rc = voter_rebuild_inspect(&config, backup_survey_run, e);
    rc = rc == ERRC_OK ? identity_settle(server, saved, survey.is_voter_removed, e) : rc;
    config.node = server->node_id;
    config.raft_id = cluster_raft_id(server->node_id);
    memcpy(config.dir.disk.bytes, server->node_id.bytes, ID_BYTES);
    if (rc == ERRC_OK) {
        rc = restored_state_create(config, &survey, terms, e);
    }
    backup_survey_free(&survey);
    return rc;
}

enum errc restored_voter_create(const struct restored_voter *voter, struct process_identity *ret_identity, struct error *e)
{
    struct saved saved = { .secrets = *voter->secrets, .has_credentials = true };
    struct server *server = mem_zalloc(sizeof(*server));
    struct cluster *cluster = server->cluster = mem_zalloc(sizeof(*cluster));
    server->env = env_real();
    server->options = *voter->options;
    server->dirs.cluster = cluster->identity.cluster = saved.secrets.credentials.cluster;
    cluster->identity.epoch = voter->epoch;
    const enum errc rc = voter_create(server, &saved, voter->terms, e);
    *ret_identity = cluster->identity;
    mem_wipe(&saved, sizeof(saved));
    certificate_key_free(cluster->key_pem);
    mem_free(cluster->certificate_pem);
    mem_free(cluster);
    mem_free(server);
    return rc;
}

static enum errc rebuild(struct server *server, const struct saved *saved, struct error *e)
{
    const char *data = server->options.data;
    struct remote_restore source = remote_of(server, saved);
    struct remote_backup backup;
    if (backup_find_print(server, &source, &backup, e) != ERRC_OK) {
        return e->code;
    }
    if (!server->options.accepts_data_loss) {
        return error_set(e, ERRC_INVALID,
                         "nothing was changed: if no voter is left, and this is the backup that you want, add --i-accept-data-loss");
    }
    if ((!saved->has_identity && process_identity_lock(server->env, data, &server->cluster->lock, e) != ERRC_OK) ||
        voter_rebuild_begin(server->env, server->dirs.cluster, &(struct voter_dir){ .path = data }, e) != ERRC_OK) {
        return e->code;
    }
    char *folder = voter_rebuild_folder(data);
    const struct restore_terms terms = { .origin = remote_backup_origin(&backup) };
    source.backup = backup.name;
    const enum errc rc = remote_restore_fetch(&source, folder, e) == ERRC_OK ? voter_create(server, saved, terms, e) : e->code;
    if (rc != ERRC_OK) {
        voter_rebuild_abandon(server->env, data);
    }
    mem_free(folder);
    return rc;
}

enum errc cluster_step_rebuild(struct server *server, struct error *e)
{
    struct saved saved = { .has_identity = false };
    if (server->options.from == NULL) {
        return error_set(e, ERRC_INVALID, "specify the location of the backups with --from s3://BUCKET/PREFIX");
    }
    enum errc rc = saved_take(server, &saved, e);
    rotation_forget(saved.secrets.ca_pem);
    if (rc == ERRC_OK) {
        rc = rebuild(server, &saved, e);
    }
    mem_wipe(&saved, sizeof(saved));
    return rc;
}

void cluster_rebuild_print(const struct server *server)
{
    const struct process_identity *identity = &server->cluster->identity;
    (void)printf("Voter '%s' has the metadata of the backup. No other voter of this cluster may ever run again.\n"
                 "Start it:  cairn metadata --data %s --listen %s\n"
                 "Then restart storage nodes and gateways, with this address in --join if it is new. Run 'cairn recovery finish',\n"
                 "and let other voters join.\n",
                 identity->name, server->options.data, identity->address);
}
