/*
 * `cairn metadata backup` and `cairn metadata backups`: a checkpoint of a voter, into a bucket.
 *
 *   1 ask for a checkpoint that covers what is applied now   2 the newest backup says which files the bucket has
 *   3 each other file: brought here, checked, put under its SHA-256   4 what the bucket had: is it there in its size?
 *   5 the backup's own file, with the names of all: only now is there a new backup
 * A crash before 5 leaves files that no backup names; the next one uses them where they fit. Only then old ones go (backup_thin.h).
 * The cluster hears of the destination before 1, and of its oldest backup at the end (backup_destination.h).
 */
#include "common/base/crc32c.h"
#include "common/base/duration.h"
#include "common/base/env.h"
#include "common/base/hex.h"
#include "common/base/mem.h"
#include "common/base/wording.h"
#include "features/remote/backup_transfer.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/cluster/backup_destination.h"
#include "tools/cli/cluster/backup_source.h"
#include "tools/cli/cluster/backup_thin.h"

#include <stdatomic.h>
#include <string.h>
#include <time.h>

#define KEEP_S_MAX (100 * 365 * UINT64_C(86400))
#define ROUNDS_MAX 3 /* a checkpoint that goes while it is read: from a newer one */

struct backup_run {
    const struct command_call *call;
    struct s3_client client;
    struct backup_destination destination;
    struct backup backup; /* that is being made */
    struct backup known;  /* files that the bucket has */
    struct backup_source source;
    _Atomic uint64_t sent_files, sent_bytes;
    atomic_bool behind; /* what failed is the checkpoint's source: worth another round */
};

/* ---- files, each on one of several threads ---- */

/* One piece, appended to the file; *ret_len 0: the file ends. */
static enum errc piece_take(struct backup_run *run, const char *name, uint64_t offset, FILE *file, struct digest *digest,
                            uint32_t *crc, size_t *ret_len, struct error *e)
{
    struct enc bytes = ENC_INIT;
    enum errc rc = backup_source_read(&run->source, name, offset, &bytes, e);
    *ret_len = bytes.len;
    if (rc != ERRC_OK) {
        run->behind = true;
    } else if (bytes.len > 0) {
        digest_update(digest, bytes.data, bytes.len);
        *crc = crc32c_update(*crc, bytes.data, bytes.len);
        if (fwrite(bytes.data, 1, bytes.len, file) != bytes.len) {
            rc = error_set(e, ERRC_IO, "cannot write a temporary file: check the free space in /tmp");
        }
    }
    enc_free(&bytes);
    return rc;
}

/* The whole file, checked against the checkpoint's list. */
static enum errc file_bring(struct backup_run *run, struct backup_file *want, FILE *file, uint8_t sha256[SHA256_BYTES],
                            struct error *e)
{
    struct digest digest;
    uint64_t size = 0;
    uint32_t crc = 0;
    size_t len = 1;
    enum errc rc = ERRC_OK;
    digest_init(&digest, DIGEST_SHA256);
    while (rc == ERRC_OK && len > 0 && size < want->size) {
        rc = piece_take(run, want->name, size, file, &digest, &crc, &len, e);
        size += len;
    }
    digest_final(&digest, sha256);
    digest_done(&digest);
    hex_encode(sha256, SHA256_BYTES, want->sha256);
    if (rc == ERRC_OK && (size != want->size || crc != want->crc32c)) {
        run->behind = true;
        rc = error_set(e, ERRC_CORRUPT, "'%s' does not match the size and checksum in its checkpoint: run the backup again", want->name);
    }
    return rc == ERRC_OK && fflush(file) != 0 ? error_set(e, ERRC_IO, "cannot write a temporary file: check the free space in /tmp") : rc;
}

static enum errc there_check(struct backup_run *run, const char *key, uint64_t want, struct error *e)
{
    uint64_t size = 0;
    enum errc rc = s3_client_size(&run->client, key, &size, e);
    return rc == ERRC_OK && size != want ? error_set(e, ERRC_NOT_FOUND, "%s has the wrong size in the bucket: run the backup again", key)
                                         : rc;
}

static enum errc file_send(struct backup_run *run, struct backup_file *want, struct error *e)
{
    uint8_t sha256[SHA256_BYTES];
    char *key = NULL;
    FILE *file = tmpfile();
    enum errc rc = file != NULL ? file_bring(run, want, file, sha256, e)
                                : error_set(e, ERRC_IO, "cannot create a temporary file: check that /tmp is writable");
    if (rc == ERRC_OK) {
        key = backup_file_key(run->backup.cluster, want->sha256);
        rc = s3_client_put(&run->client, key, file, want->size, sha256, e);
        rc = rc == ERRC_OK ? there_check(run, key, want->size, e) : rc;
    }
    if (rc == ERRC_OK) {
        run->sent_files++;
        run->sent_bytes += want->size;
    } else {
        want->sha256[0] = '\0'; /* for known_extend() */
    }
    if (file != NULL) {
        (void)fclose(file); /* it is gone with that */
    }
    mem_free(key);
    return rc;
}

/* Steps 3 and 4. */
static enum errc file_settle(void *data, size_t file, struct error *e)
{
    struct backup_run *run = data;
    struct backup_file *want = &run->backup.files[file];
    const struct backup_file *known = backup_find(&run->known, want);
    struct error why = ERROR_INIT;
    if (known == NULL) {
        return file_send(run, want, e);
    }
    memcpy(want->sha256, known->sha256, sizeof(want->sha256));
    char *key = backup_file_key(run->backup.cluster, want->sha256);
    enum errc rc = there_check(run, key, want->size, &why);
    mem_free(key);
    if (rc == ERRC_NOT_FOUND) {
        return file_send(run, want, e); /* somebody deleted it */
    }
    return rc == ERRC_OK ? rc : error_set(e, rc, "%s", why.text);
}

static enum errc known_read(struct backup_run *run, struct error *e)
{
    struct error why = ERROR_INIT;
    char *name = NULL;
    enum errc rc = backup_newest(&run->client, run->backup.cluster, &name, &why);
    rc = rc == ERRC_OK ? backup_read(&run->client, run->backup.cluster, name, &run->known, &why) : rc;
    mem_free(name);
    /* none yet, or a damaged one: everything is sent */
    return rc == ERRC_OK || rc == ERRC_NOT_FOUND || rc == ERRC_CORRUPT ? ERRC_OK : error_set(e, rc, "%s", why.text);
}

static void on_tick(void *data)
{
    const struct backup_run *run = data;
    backup_source_renew(&run->source, &run->backup.files[0]);
}

/* The next round need not send again what this one has sent. */
static void known_extend(struct backup_run *run)
{
    for (size_t i = 0; i < run->backup.count; i++) {
        if (run->backup.files[i].sha256[0] != '\0') {
            *backup_add(&run->known) = run->backup.files[i];
        }
    }
}

/* The chosen voter may be unable to make a checkpoint, while the leader is not. */
static enum errc source_open(struct backup_run *run, bool may_be_direct, struct error *e)
{
    backup_free(&run->backup);
    const enum errc rc = backup_source_open(&run->source, &run->call->connection, may_be_direct, &run->backup, e);
    if (rc == ERRC_OK || !run->source.is_direct) {
        return rc;
    }
    (void)fprintf(stderr, "cairn: continuing with the leader: %s\n", e->text);
    error_clear(e);
    backup_free(&run->backup);
    return backup_source_open(&run->source, &run->call->connection, false, &run->backup, e);
}

static enum errc round_run(struct backup_run *run, unsigned round, struct error *e)
{
    known_extend(run);
    enum errc rc = source_open(run, round < ROUNDS_MAX, e);
    if (rc == ERRC_OK && round == 0) {
        rc = known_read(run, e);
    }
    run->behind = false;
    if (rc == ERRC_OK) {
        backup_sort(&run->known);
        rc = backup_transfer_run(&(struct backup_transfer){ run->backup.count, file_settle, on_tick, run }, e);
    }
    if (rc == ERRC_OK) {
        rc = backup_destination_confirm(&run->destination, &run->backup, e);
        run->behind = rc != ERRC_OK;
    }
    return rc;
}

/* ---- the verbs ---- */

static enum errc backup_make(struct backup_run *run, char **ret_name, struct error *e)
{
    run->destination = (struct backup_destination){ .call = run->call, .client = &run->client };
    enum errc rc = backup_destination_test(&run->destination, e);
    if (rc == ERRC_OK) {
        rc = backup_destination_register(&run->destination, e);
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = round_run(run, 0, e);
    /* One more round goes through the leader: the voter may have a damaged file, or its address may be a load balancer's. */
    for (unsigned round = 1; rc != ERRC_OK && run->behind && (round < ROUNDS_MAX || run->source.is_direct); round++) {
        (void)fprintf(stderr, "cairn: continuing with %s: %s\n", round < ROUNDS_MAX ? "a newer checkpoint" : "the leader", e->text);
        error_clear(e);
        rc = round_run(run, round, e);
    }
    if (rc == ERRC_OK) {
        backup_stamp((time_t)(env_wall_ms(env_real()) / 1000), run->backup.made);
        rc = backup_write(&run->client, &run->backup, ret_name, e);
    }
    return rc;
}

static json_t *backup_json(const struct backup *backup, const char *name)
{
    return json_pack("{s:s,s:s,s:s,s:I,s:I,s:I}", "name", name, "cluster", backup->cluster, "made", backup->made, "index",
                     (json_int_t)backup->index, "files", (json_int_t)backup->count, "bytes", (json_int_t)backup_bytes(backup));
}

static void made_print(const json_t *json)
{
    (void)printf(
        "Backup %s\n  %s, %lld bytes; %s, %lld bytes were uploaded in this run\n", json_string_value(json_object_get(json, "name")),
        COUNT_OF(json_integer_value(json_object_get(json, "files")), "file"), json_integer_value(json_object_get(json, "bytes")),
        COUNT_OF(json_integer_value(json_object_get(json, "sent_files")), "file"), json_integer_value(json_object_get(json, "sent_bytes")));
    if (json_object_get(json, "deleted_backups") != NULL) {
        (void)printf("  %lld old backups were deleted, and %lld files that only they used\n",
                     json_integer_value(json_object_get(json, "deleted_backups")),
                     json_integer_value(json_object_get(json, "deleted_files")));
    } else if (json_is_true(json_object_get(json, "has_tiered_data"))) {
        (void)printf("  Deleted data stays in remote classes while an older backup exists. Use --keep to delete old backups.\n");
    }
}

/* 0, or 1 with the backup made all the same. */
static int old_delete(const struct backup_run *run, time_t keep_s, json_t *json)
{
    struct backup_thinned thinned;
    struct error e = ERROR_INIT, why = ERROR_INIT;
    time_t now = (time_t)(env_wall_ms(env_real()) / 1000);
    if (backup_thin(&run->client, run->backup.cluster, now - keep_s, &thinned, &why) != ERRC_OK) {
        (void)error_set(&e, why.code, "the backup was made, but old ones were not all deleted: %s", why.text);
        return admin_fail(&e);
    }
    (void)json_object_set_new(json, "deleted_backups", json_integer((json_int_t)thinned.backups));
    (void)json_object_set_new(json, "deleted_files", json_integer((json_int_t)thinned.files));
    return 0;
}

/* Likewise. */
static int oldest_report(const struct backup_run *run)
{
    struct error e = ERROR_INIT, why = ERROR_INIT;
    if (backup_destination_report(&run->destination, &run->backup, &why) != ERRC_OK) {
        (void)error_set(&e, why.code, "the backup was made, but the cluster could not be told which backups are left: %s", why.text);
        return admin_fail(&e);
    }
    return 0;
}

int metadata_backup_command(const struct command_call *call)
{
    struct backup_run run = { .call = call };
    struct error e = ERROR_INIT;
    char *name = NULL;
    int status;
    time_t keep_s = command_has(call, "--keep") ? (time_t)duration_seconds(command_value(call, "--keep"), KEEP_S_MAX) : 0;
    if (command_has(call, "--keep") && keep_s < BACKUP_KEEP_MIN_S) {
        return admin_usage_fail("--keep must be a duration of at least one day, such as 14d");
    }
    enum errc rc = s3_client_init(&run.client, command_value(call, "--to"), command_value(call, "--endpoint"), &e);
    rc = rc == ERRC_OK ? backup_make(&run, &name, &e) : rc;
    if (rc == ERRC_OK) {
        json_t *json = backup_json(&run.backup, name);
        (void)json_object_set_new(json, "sent_files", json_integer((json_int_t)run.sent_files));
        (void)json_object_set_new(json, "sent_bytes", json_integer((json_int_t)run.sent_bytes));
        (void)json_object_set_new(json, "source", json_string(run.source.is_direct ? run.source.connection.admins[0] : "leader"));
        int thinned = command_has(call, "--keep") ? old_delete(&run, keep_s, json) : 0;
        int reported = oldest_report(&run);
        (void)json_object_set_new(json, "has_tiered_data", json_boolean(run.destination.has_tiered_data));
        status = admin_answer_print(call, json, made_print);
        status = status == 0 ? thinned | reported : status;
    } else {
        status = admin_fail(&e);
    }
    mem_free(name);
    backup_free(&run.known);
    backup_free(&run.backup);
    return status;
}

struct backup_walk {
    const struct s3_client *client;
    json_t *backups;
    enum errc rc;
    struct error *e;
};

static void encrypted_add(struct backup_walk *walk, const char *key)
{
    const char *folder = strstr(key, BACKUP_PIECES_FOLDER);
    const struct backup_label label = backup_label_of_piece(folder != NULL ? folder + strlen(BACKUP_PIECES_FOLDER) : "");
    if (label.name[0] != '\0' && folder - key == BACKUP_CLUSTER_BYTES - 1) {
        (void)json_array_append_new(walk->backups, json_pack("{s:s,s:s#,s:s,s:b}", "name", label.name, "cluster", key,
                                                             BACKUP_CLUSTER_BYTES - 1, "made", label.made, "encrypted", true));
    }
}

/* Of every cluster below the prefix: "<cluster>/backups/<name>". */
static void on_key(void *data, const char *key)
{
    struct backup_walk *walk = data;
    const char *under = strstr(key, "/backups/");
    struct backup backup;
    encrypted_add(walk, key);
    if (walk->rc != ERRC_OK || under == NULL || under - key != BACKUP_CLUSTER_BYTES - 1) {
        return;
    }
    char *cluster = mem_strndup(key, BACKUP_CLUSTER_BYTES - 1);
    const char *name = under + strlen("/backups/");
    struct error why = ERROR_INIT;
    enum errc rc = backup_read(walk->client, cluster, name, &backup, &why);
    if (rc == ERRC_OK) {
        (void)json_array_append_new(walk->backups, backup_json(&backup, name));
        backup_free(&backup);
    } else if (rc == ERRC_CORRUPT) { /* the others are worth the more */
        (void)json_array_append_new(walk->backups, json_pack("{s:s,s:s,s:b,s:s}", "name", name, "cluster", cluster, "damaged", 1,
                                                             "error", why.text));
    } else {
        walk->rc = error_set(walk->e, rc, "%s", why.text);
    }
    mem_free(cluster);
}

static void list_print(const json_t *json)
{
    size_t i;
    json_t *backup;
    (void)printf("%-32s  %-16s  %12s  %s\n", "CLUSTER", "MADE", "BYTES", "NAME");
    json_array_foreach(json_object_get(json, "backups"), i, backup) {
        const char *made = json_string_value(json_object_get(backup, "made"));
        char bytes[24] = "encrypted";
        if (!json_is_true(json_object_get(backup, "encrypted"))) {
            (void)snprintf(bytes, sizeof(bytes), "%lld", json_integer_value(json_object_get(backup, "bytes")));
        }
        (void)printf("%-32s  %-16s  %12s  %s\n", json_string_value(json_object_get(backup, "cluster")), made != NULL ? made : "damaged",
                     bytes, json_string_value(json_object_get(backup, "name")));
    }
}

int metadata_backups_command(const struct command_call *call)
{
    struct s3_client client;
    struct error e = ERROR_INIT;
    struct backup_walk walk = { &client, json_array(), ERRC_OK, &e };
    enum errc rc = s3_client_init(&client, command_value(call, "--from"), command_value(call, "--endpoint"), &e);
    rc = rc == ERRC_OK ? s3_client_list(&client, "", on_key, &walk, &e) : rc;
    rc = rc == ERRC_OK ? walk.rc : rc;
    if (rc != ERRC_OK) {
        json_decref(walk.backups);
        return admin_fail(&e);
    }
    return admin_answer_print(call, json_pack("{s:o}", "backups", walk.backups), list_print);
}
