/* `cairn recovery finish`. Every step can be repeated, and one that is done is skipped. */
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/cluster/cluster_verb.h"
#include "tools/cli/cluster/fsck_run.h"
#include "tools/cli/cluster/salvage_run.h"
#include "tools/cli/objects/dialog.h"

#include <stdio.h>
#include <time.h>
#include <unistd.h>

#define LEADER_WAIT_S   30
#define SALVAGE_WAIT_S  90 /* for the disks to come online after the restore */
#define SALVAGE_PAUSE_S 2

static bool has_paused_work(const json_t *state)
{
    const json_t *paused = json_object_get(state, "paused");
    return json_array_size(json_object_get(paused, "lifecycle")) > 0 || json_array_size(json_object_get(paused, "inventories")) > 0 ||
           json_is_string(json_object_get(paused, "backups")) || format_flag(paused, "remote_classes") ||
           json_is_string(json_object_get(paused, "mirror"));
}

static void format_paused(const json_t *state)
{
    const json_t *paused = json_object_get(state, "paused"), *rules = json_object_get(paused, "lifecycle");
    const json_t *inventories = json_object_get(paused, "inventories");
    (void)printf(has_paused_work(state) ? "This will delete data or write elsewhere again:\n"
                                        : "Nothing that deletes data or writes elsewhere is paused.\n");
    for (size_t i = 0; i < json_array_size(rules); i++) {
        (void)printf("  the lifecycle rules of %s, as they were at the restored moment\n", json_string_value(json_array_get(rules, i)));
    }
    for (size_t i = 0; i < json_array_size(inventories); i++) {
        const json_t *inventory = json_array_get(inventories, i);
        (void)printf("  the inventory %s of %s\n", format_text(inventory, "id"), format_text(inventory, "bucket"));
    }
    if (json_is_string(json_object_get(paused, "backups"))) {
        (void)printf("  backups to %s, and the deletion of old ones\n", format_text(paused, "backups"));
    }
    if (format_flag(paused, "remote_classes")) {
        (void)printf("  deletions in remote storage classes\n");
    }
    if (json_is_string(json_object_get(paused, "mirror"))) {
        (void)printf("  the mirror to the standby site %s\n", format_text(paused, "mirror"));
    }
}

static void format_discard(const json_t *state)
{
    const json_t *newer = json_object_get(state, "newer_backup");
    (void)printf("This frees everything that the salvage cannot recover, and the backups of the lost history. It cannot be undone.\n");
    if (json_is_object(newer)) {
        (void)printf("Warning: that includes the backup %s, with changes up to %s that this store lacks.\n", format_text(newer, "name"),
                     format_text(newer, "moment"));
    }
}

static void format_next(const json_t *state)
{
    if (format_flag(state, "needs_review")) {
        (void)printf("Next: repeat the revocations that were lost, and confirm it with 'cairn recovery finish --access-reviewed'.%s\n",
                     format_flag(state, "root_only") ? " Until then, only root is served." : "");
    }
    if (format_flag(state, "on_hold")) {
        (void)printf("Next: run 'cairn recovery finish', unless this is a trial.\n");
    } else if (format_flag(state, "has_leftovers")) {
        (void)printf("Later: when you know that nothing is missing, free the leftovers with 'cairn recovery finish --discard'.\n");
    }
}

static bool needs_salvage(const json_t *state)
{
    return format_flag(state, "needs_salvage") || format_flag(state, "shards_kept");
}

static bool needs_resuming(const json_t *state)
{
    return needs_salvage(state) || format_flag(state, "on_hold") || (format_flag(state, "has_leftovers") && has_paused_work(state));
}

static enum errc salvage_insist(const struct command_call *call, struct error *e)
{
    const time_t began_s = time(NULL);
    struct error said = ERROR_INIT;
    while (salvage_run(call, false, e) != ERRC_OK && e->code != ERRC_DENIED && time(NULL) - began_s < SALVAGE_WAIT_S) {
        if (strcmp(said.text, e->text) != 0) {
            dialog_say("waiting for the salvage: %s", e->text);
        }
        said = *e;
        error_clear(e);
        (void)sleep(SALVAGE_PAUSE_S);
    }
    return e->code;
}

static enum errc consent_ask(const struct command_call *call, json_t *state, bool resumes, bool discards, struct error *e)
{
    if (resumes) {
        (void)admin_answer_print(call, json_incref(state), format_paused);
        (void)printf("Go on only if the original store is gone for good. A trial restore must never be finished.\n");
    }
    if (discards) {
        (void)admin_answer_print(call, json_incref(state), format_discard);
    }
    (void)fflush(stdout);
    return resumes || discards ? dialog_ask(call, "nothing was changed", e) : ERRC_OK;
}

/* The machines need a few seconds to start the restored voter. */
static enum errc state_await(const struct command_call *call, json_t **ret_state, struct error *e)
{
    const time_t began_s = time(NULL);
    while (admin_request(&call->connection, "GET", "/admin/v1/recovery", NULL, ret_state, e) == ERRC_UNAVAILABLE &&
           time(NULL) - began_s < LEADER_WAIT_S) {
        error_clear(e);
        (void)sleep(SALVAGE_PAUSE_S);
    }
    return e->code;
}

static enum errc finish_post(const struct command_call *call, bool resumes, json_t **ret_state, struct error *e)
{
    json_t *body = json_pack("{s:b,s:b}", "resume", resumes, "access_reviewed", command_has(call, "--access-reviewed"));
    return cluster_post(&call->connection, "/admin/v1/recovery/finish", body, ret_state, e);
}

/* This alone is safe in a trial. */
static int review_confirm(const struct command_call *call)
{
    struct error e = ERROR_INIT;
    json_t *after = NULL;
    if (finish_post(call, false, &after, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    (void)printf("The review of access is confirmed.\n");
    return admin_answer_print(call, after, format_next);
}

int recovery_finish_command(const struct command_call *call)
{
    struct error e = ERROR_INIT;
    json_auto_t *state = NULL;
    json_t *after = NULL;
    if (state_await(call, &state, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    if (!format_flag(state, "was_restored")) {
        (void)printf("This store was never restored.\n");
        return 0;
    }
    const bool resumes = needs_resuming(state), discards = command_has(call, "--discard");
    if (command_has(call, "--access-reviewed") && !discards) {
        return review_confirm(call);
    }
    if (!resumes && !discards && !format_flag(state, "has_leftovers")) {
        (void)printf("The restore is finished.\n");
        return admin_answer_print(call, json_incref(state), format_next);
    }
    /* With --partial, disks may have returned since the last salvage. */
    if (consent_ask(call, state, resumes, discards, &e) != ERRC_OK || salvage_insist(call, &e) != ERRC_OK ||
        finish_post(call, resumes, &after, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    /* Discarded shards stay on the disks until the next sweep. */
    const int status = fsck_run(call, discards ? "shard_orphan" : NULL);
    if (discards) {
        (void)printf("Discarded shards are freed within minutes. Until then, the check lists them as shard_orphan.\n");
    }
    (void)printf(status == 0
                     ? "The restore is finished.\n"
                     : "The restore is finished, but the check was not clean. Run 'cairn fsck' again once 'cairn status' says ok.\n");
    (void)admin_answer_print(call, after, format_next);
    return status;
}
