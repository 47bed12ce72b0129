/* `cairn credentials`: the root keys, or a recovery file, from directories. It writes nothing there, so their server may run. */
#include "common/base/mem.h"
#include "server/cluster/keys/key_files.h"
#include "server/cluster/keys/voter_shares.h"
#include "server/datadir/recovery_file.h"
#include "server/key_commands/credentials_export.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/terminal.h"

#include <stdio.h>
#include <string.h>

#define GIVEN_UP_GENERATION 1000000 /* what was given up never wins, should its shares come back */

struct request {
    struct key_files files;
    const char *export;
    bool json, gives_up;
    unsigned dir_count;
    char *const *dirs;
};

/* A file that cannot be read is named, and the others may do. */
static enum errc holder_add(struct key_holders *holders, const char *dir, const char *name, struct error *e)
{
    struct sealed_credentials *file = &holders->of[holders->count].file;
    struct error why = ERROR_INIT;
    if (holders->count == KEY_HOLDERS_MAX) {
        return ERRC_OK;
    }
    enum errc rc = sealed_credentials_read(holders->env, dir, name, file, &why);
    if (rc != ERRC_OK) {
        if (rc != ERRC_NOT_FOUND || strcmp(name, CREDENTIALS_NAME) == 0) {
            (void)fprintf(stderr, "cairn: %s\n", why.text);
        }
        return ERRC_OK;
    }
    if (holders->count++ > 0 && !cluster_id_equal(file->cluster, holders->cluster)) {
        return error_set(e, ERRC_INVALID, "'%s' belongs to another data set: give only the directories of one store", dir);
    }
    holders->cluster = file->cluster;
    return ERRC_OK;
}

/* `opened`: how the attempt to open them ended, of which `e` tells. */
static enum errc give_up(const struct request *request, const struct key_holders *holders, enum errc opened, struct credentials *ret,
                         struct error *e)
{
    const struct error cause = *e;
    error_clear(e);
    if (opened == ERRC_OK) {
        return error_set(e, ERRC_INVALID,
                         "the credentials in these directories can be decrypted: run the command without --i-accept-data-loss");
    }
    if (holders->count == 0) {
        return error_set(e, ERRC_CORRUPT, "no directory has a credentials file that identifies the data set: check the paths");
    }
    if (request->files.master_key != NULL) { /* a typing error, or a service that is away, is no loss */
        return error_set(e, ERRC_INVALID, "%s; if that key is permanently lost, leave --master-key-file out", cause.text);
    }
    (void)fprintf(stderr, "cairn: the credentials cannot be decrypted: %s\n", cause.text);
    credentials_generate(holders->env, holders->cluster, ret);
    ret->generation = GIVEN_UP_GENERATION;
    return ERRC_OK;
}

static enum errc dirs_open(const struct request *request, struct credentials *ret, struct error *e)
{
    struct key_holders *holders = key_holders_create(env_real(), (struct cluster_id){ { 0 } });
    struct master_key key;
    struct error why = ERROR_INIT;
    enum errc rc = ERRC_OK;
    for (unsigned i = 0; i < request->dir_count && rc == ERRC_OK; i++) {
        rc = holder_add(holders, request->dirs[i], CREDENTIALS_NAME, &why);
        rc = rc == ERRC_OK ? holder_add(holders, request->dirs[i], SHARES_NAME, &why) : rc;
    }
    if (rc == ERRC_OK) {
        rc = key_files_open(&request->files, holders, ret, &key, &why);
        rc = request->gives_up ? give_up(request, holders, rc, ret, &why) : rc;
    }
    mem_wipe(&key, sizeof(key));
    key_holders_destroy(holders);
    return rc == ERRC_OK ? rc : error_set(e, rc, "%s%s", why.text, rc == ERRC_UNAVAILABLE ? ": give more directories" : "");
}

static enum errc export_write(const struct request *request, const struct credentials *credentials, struct error *e)
{
    struct recovery_file file = { .credentials = *credentials };
    struct error fault = ERROR_INIT;
    enum errc rc = ERRC_NOT_FOUND; /* only voters have a certificate authority */
    for (unsigned i = 0; i < request->dir_count && rc != ERRC_OK && !request->gives_up; i++) {
        struct error why = ERROR_INIT;
        rc = recovery_file_authority_read(env_real(), request->dirs[i], &file, &why);
        if (rc != ERRC_NOT_FOUND) {
            fault = why;
        }
    }
    if (fault.code != ERRC_OK) { /* the credentials alone are still worth saving */
        (void)fprintf(stderr, "cairn: the file lacks the certificate authority, which a rebuild needs: %s. Export from another voter.\n",
                      fault.text);
    }
    rc = recovery_file_create(request->export, &file, e);
    mem_wipe(&file, sizeof(file));
    return rc;
}

static void answer_print(const struct request *request, const struct credentials *credentials)
{
    char cluster[ID_HEX_BYTES];
    id_hex(credentials->cluster.bytes, cluster);
    if (request->json) {
        json_t *json = request->export != NULL ? json_pack("{s:s}", "cluster_id", cluster)
                                               : json_pack("{s:s,s:s,s:s}", "cluster_id", cluster, "access_key", credentials->access_key,
                                                           "secret_key", credentials->secret_key);
        terminal_json_print(json, stdout, JSON_INDENT(2));
        (void)putchar('\n');
        json_decref(json);
    } else if (request->gives_up) {
        (void)printf("'%s' has new root keys and a new cluster secret; nothing else has changed yet. Copy the file 'credentials' of each\n"
                     "directory to a safe place, in case the key is found later. Then start once with --recovery-file.\n",
                     request->export);
    } else if (request->export != NULL) {
        (void)printf("'%s' can decrypt all data of %s. Store it in a safe place, off these machines.\n", request->export, cluster);
    } else {
        (void)printf("access_key=%s\nsecret_key=%s\n", credentials->access_key, credentials->secret_key);
    }
}

static int request_run(struct request request)
{
    struct credentials credentials;
    struct error e = ERROR_INIT;
    if (request.dir_count > KEY_HOLDERS_MAX) {
        return admin_usage_fail("too many directories: give only as many as the master key needs");
    }
    if (request.gives_up && request.export == NULL) {
        return admin_usage_fail("--i-accept-data-loss requires --export FILE");
    }
    enum errc rc = dirs_open(&request, &credentials, &e);
    rc = rc == ERRC_OK && request.export != NULL ? export_write(&request, &credentials, &e) : rc;
    if (rc == ERRC_OK) {
        answer_print(&request, &credentials);
    } else {
        (void)fprintf(stderr, "cairn: %s\n", e.text);
    }
    mem_wipe(&credentials, sizeof(credentials));
    return rc == ERRC_OK ? 0 : EXIT_FAILED;
}

int credentials_command(const struct command_call *call)
{
    return request_run((struct request){ .files.master_key = command_value(call, "--master-key-file"),
                                         .export = command_value(call, "--export"),
                                         .json = call->json,
                                         .gives_up = command_has(call, "--i-accept-data-loss"),
                                         .dir_count = call->argument_count,
                                         .dirs = call->arguments });
}

int recovery_export_from_dirs(const struct command_call *call)
{
    return request_run((struct request){ .files.master_key = command_value(call, "--master-key-file"),
                                         .export = call->arguments[0],
                                         .json = call->json,
                                         .dir_count = call->argument_count - 1,
                                         .dirs = call->arguments + 1 });
}
