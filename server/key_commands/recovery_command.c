/* `cairn recovery` */
#include "common/base/mem.h"
#include "common/secrets/master_key.h"
#include "server/datadir/recovery_file.h"
#include "server/key_commands/credentials_export.h"
#include "server/recovery/backup_check.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/cluster/cluster_verb.h"

#include <stdio.h>

static void format_checked(const json_t *json)
{
    (void)printf("'%s' is a valid recovery file of cluster %s.\n"
                 "It is not encrypted. Keep it in a safe place, off these machines and apart from the backups.\n",
                 format_text(json, "file"), format_text(json, "cluster_id"));
    if (json_is_false(json_object_get(json, "has_current_root_keys"))) {
        (void)printf("It holds earlier root keys, and a restore would bring them back. Export a new one.\n");
    }
}

static enum errc file_export(const struct command_call *call, const char *path, struct error *e)
{
    struct recovery_file file;
    json_t *answer = NULL;
    enum errc rc = cluster_post(&call->connection, "/admin/v1/recovery/export", json_object(), &answer, e);
    rc = rc == ERRC_OK ? recovery_file_unwrap(format_text(answer, "file"), call->connection.secret_key, &file, e) : rc;
    rc = rc == ERRC_OK ? recovery_file_create(path, &file, e) : rc;
    mem_wipe(&file, sizeof(file));
    json_decref(answer);
    return rc;
}

static enum errc file_check(const struct command_call *call, const char *path, json_t **ret_answer, struct error *e)
{
    struct recovery_file file;
    char proof[MASTER_KEY_ID_TEXT_BYTES];
    enum errc rc = recovery_file_load(path, &file, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    recovery_proof(&file.credentials, proof);
    json_t *body = json_pack("{s:s,s:b,s:I}", "proof", proof, "has_ca", file.ca_pem[0] != '\0', "generation",
                             (json_int_t)file.credentials.generation);
    mem_wipe(&file, sizeof(file));
    return cluster_post(&call->connection, "/admin/v1/recovery/check", body, ret_answer, e) == ERRC_OK
               ? ERRC_OK
               : error_wrap(e, "checking '%s'", path);
}

static int file_command(const struct command_call *call)
{
    struct error e = ERROR_INIT;
    /* An export is checked too: `cairn status` stops asking only for a file that was read back from the disk. */
    const char *path = call->arguments[0];
    json_t *answer = NULL;
    if ((command_is(call, "export") && file_export(call, path, &e) != ERRC_OK) || file_check(call, path, &answer, &e) != ERRC_OK) {
        (void)fprintf(stderr, "cairn: %s\n", e.text);
        return EXIT_FAILED;
    }
    (void)json_object_set_new(answer, "file", json_string(path));
    return admin_answer_print(call, answer, format_checked);
}

int recovery_export_command(const struct command_call *call)
{
    if (call->argument_count > 1) {
        return recovery_export_from_dirs(call);
    }
    if (command_has(call, "--master-key-file")) {
        return admin_syntax_fail(call, "--master-key-file needs directories");
    }
    const int status = admin_keys_check(call);
    return status != 0 ? status : file_command(call);
}

int recovery_check_command(const struct command_call *call)
{
    if (!command_has(call, "--backups")) {
        const bool has_others = command_has(call, "--scratch") || command_has(call, "--from") || command_has(call, "--endpoint");
        return has_others ? admin_syntax_fail(call, "--scratch, --from and --endpoint need --backups") : file_command(call);
    }
    if (call->json) {
        return admin_syntax_fail(call, "--backups has no JSON output: use its exit status");
    }
    const int status = file_command(call);
    return status != 0 ? status : backup_check_run(call, call->arguments[0]);
}
