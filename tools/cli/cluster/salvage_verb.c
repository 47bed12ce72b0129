/* `cairn metadata salvage` */
#include "common/base/wording.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/cluster/salvage_run.h"

#include <string.h>
#include <time.h>

static void finding_text_print(const json_t *json, const char *name)
{
    const json_t *text = json_object_get(json, name);
    format_key(json_string_value(text), json_string_length(text));
}

static void format_findings(const json_t *json)
{
    const json_t *findings = json_object_get(json, "findings");
    const char *id;
    json_t *outcome;
    for (size_t i = 0; i < json_array_size(findings); i++) {
        const json_t *finding = json_array_get(findings, i);
        (void)printf("Object      s3://%s/", format_text(finding, "bucket"));
        finding_text_print(finding, "key");
        (void)printf(": %s%s", format_text(finding, "reason"),
                     json_is_string(json_object_get(finding, "kept_as")) ? "\n              kept as " : "");
        finding_text_print(finding, "kept_as");
        (void)printf("\n");
    }
    if (json_array_size(findings) > 0) {
        (void)printf("            The leader's log has the complete list, as salvage_finding.\n");
    }
    json_object_foreach(json_object_get(json, "kms_keys"), id, outcome)
    {
        (void)printf("KMS key     %s %s\n", id, json_string_value(outcome));
    }
}

static void format_tiers(const json_t *json)
{
    if (format_number(json, "bundles") > 0) {
        (void)printf("            %lld newer bundles at the remotes of storage classes\n", format_number(json, "bundles"));
    }
    if (format_number(json, "bundles_damaged") > 0) {
        (void)printf("WARNING     %lld newer bundles have a damaged index, so nothing is recovered from them. 'cairn fsck' names them.\n",
                     format_number(json, "bundles_damaged"));
    }
    if (format_number(json, "tiers_away") > 0) {
        (void)printf("WARNING     %lld remote classes were not searched. Run this again when their remotes are back.\n",
                     format_number(json, "tiers_away"));
    }
}

static void format_losses(const json_t *json)
{
    if (format_number(json, "voters_read") == 0 && format_flag(json, "restore_was_current")) {
        (void)printf("Lost        Nothing that the data disks know of: the restored metadata was current.\n");
    } else if (format_number(json, "voters_read") == 0) {
        (void)printf("Lost        Changes after the backup that leave no record in shards: most objects up to 8 KiB, copies, clones,\n"
                     "            renames, deletes, changes of tags, ACLs and locks, buckets and settings. See docs/guides/restore.md.\n");
    } else {
        (void)printf("Lost        %s, named above. Also, without a list: deletes, renames, changes of tags, ACLs and locks,\n"
                     "            buckets, users and settings. Repeat your revocations. See docs/guides/restore.md.\n",
                     COUNT_OF(format_number(json, "objects_lost"), "version"));
    }
    if (format_number(json, "voters_away") > 0) {
        (void)printf("WARNING     %s with lost changes could not be read.\n", COUNT_OF(format_number(json, "voters_away"), "voter"));
    }
}

static void format_salvage(const json_t *json)
{
    format_findings(json);
    (void)printf("Found       %s in %s that no object refers to\n", COUNT_OF(format_number(json, "extents"), "extent"),
                 COUNT_OF(format_number(json, "shards"), "shard"));
    format_tiers(json);
    (void)printf("Relocated   %s whose shards had moved since the backup\n", COUNT_OF(format_number(json, "extents_relocated"), "extent"));
    (void)printf("Recovered   %s, %lld bytes\n", COUNT_OF(format_number(json, "objects_back"), "object"),
                 format_number(json, "bytes_back"));
    (void)printf("Unrecovered %s (%lld are kept under another name, %lld cannot be read),\n"
                 "            %s of incomplete objects, %lld of multipart uploads\n",
                 COUNT_OF(format_number(json, "objects_refused") + format_number(json, "objects_displaced") +
                              format_number(json, "objects_unreadable"),
                          "object"),
                 format_number(json, "objects_set_aside"), format_number(json, "objects_unreadable"),
                 COUNT_OF(format_number(json, "lone_extents"), "extent"), format_number(json, "part_extents"));
    if (format_number(json, "objects_set_aside") > 0) {
        (void)printf("            Those under another name are private to root, and have no object lock.\n");
    }
    format_losses(json);
    const long long incomplete = format_number(json, "lone_extents") + format_number(json, "extents_incomplete");
    if (incomplete > 0 && !json_is_true(json_object_get(json, "discard"))) {
        (void)printf("WARNING     %s too few shards. If a storage node joined after the backup, start it and run this again\n"
                     "            before --discard, which would destroy objects that need its shards.\n",
                     COUNT_WITH(incomplete, "extent has", "extents have"));
    }
    if (format_number(json, "part_extents") > 0) {
        (void)printf("WARNING     Multipart uploads since the backup are lost, even completed ones. Upload those objects again.\n");
    }
    if (format_number(json, "objects_held") > 0) {
        (void)printf("Held back   %s, by an object lock or a process of an older version: resolve that, and run this again\n",
                     COUNT_OF(format_number(json, "objects_held"), "object"));
    }
    if (format_number(json, "disks_away") > 0) {
        (void)printf("Offline     %s\n", COUNT_OF(format_number(json, "disks_away"), "disk"));
    }
    if (json_is_true(json_object_get(json, "discard"))) {
        (void)printf("Discarded   the rest of %s\n", COUNT_OF(format_number(json, "sessions_discarded"), "session"));
    }
}

static bool is_running(const json_t *json)
{
    const char *state = json_string_value(json_object_get(json, "state"));
    return state != NULL && strcmp(state, "running") == 0;
}

static enum errc run_await(const struct command_call *call, json_t **json, struct error *e)
{
    const struct timespec pause = { .tv_nsec = 300000000 };
    long long run = format_number(*json, "run");
    enum errc rc = ERRC_OK;
    while (rc == ERRC_OK && is_running(*json)) {
        (void)nanosleep(&pause, NULL);
        json_decref(*json);
        *json = NULL;
        rc = admin_request(&call->connection, "GET", "/admin/v1/metadata/salvage", NULL, json, e);
        if (rc == ERRC_OK && format_number(*json, "run") != run) {
            rc = error_set(e, ERRC_IO, "the salvage was interrupted by a restart or a change of leader: run it again");
        }
    }
    const char *failed = json_string_value(json_object_get(*json, "error"));
    return rc == ERRC_OK && failed != NULL ? error_set(e, ERRC_IO, "%s", failed) : rc;
}

/* A run that the leader began by itself does not have the operator's options, so this waits for its end. */
static enum errc run_begin(const struct command_call *call, bool is_existing_only, json_t **ret_json, struct error *e)
{
    const struct timespec pause = { .tv_sec = 1 };
    char body[96];
    (void)snprintf(body, sizeof(body), "{\"partial\":%s,\"discard\":%s,\"existing_only\":%s}",
                   command_has(call, "--partial") ? "true" : "false", command_has(call, "--discard") ? "true" : "false",
                   is_existing_only ? "true" : "false");
    for (;;) {
        const enum errc rc = admin_request(&call->connection, "POST", "/admin/v1/metadata/salvage", body, ret_json, e);
        if (rc != ERRC_OK || !json_is_true(json_object_get(*ret_json, "automatic"))) {
            return rc;
        }
        json_decref(*ret_json);
        *ret_json = NULL;
        (void)nanosleep(&pause, NULL);
    }
}

/* An older voter would ignore --existing-only, and adopt objects. */
static enum errc existing_only_check(const struct command_call *call, struct error *e)
{
    json_t *json = NULL;
    enum errc rc = admin_request(&call->connection, "GET", "/admin/v1/metadata/salvage", NULL, &json, e);
    if (rc == ERRC_OK && json_object_get(json, "existing_only") == NULL) {
        rc = error_set(e, ERRC_UNSUPPORTED, "the leader does not support --existing-only: upgrade it");
    }
    json_decref(json);
    return rc;
}

enum errc salvage_run(const struct command_call *call, bool is_existing_only, struct error *e)
{
    json_auto_t *json = NULL;
    if ((is_existing_only && existing_only_check(call, e) != ERRC_OK) || run_begin(call, is_existing_only, &json, e) != ERRC_OK ||
        run_await(call, &json, e) != ERRC_OK) {
        return e->code;
    }
    (void)admin_answer_print(call, json_incref(json), format_salvage);
    return ERRC_OK;
}

int metadata_salvage_command(const struct command_call *call)
{
    struct error e = ERROR_INIT;
    return salvage_run(call, command_has(call, "--existing-only"), &e) == ERRC_OK ? 0 : admin_fail(&e);
}
