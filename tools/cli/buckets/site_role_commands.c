/* `cairn site switch` and `cairn site rejoin`: preview, confirm, start and wait. The sites go on if the command is interrupted. */
#include "common/base/duration.h"
#include "common/base/mem.h"
#include "common/base/wording.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/buckets/site_verb.h"
#include "tools/cli/objects/dialog.h"
#include "tools/cli/terminal.h"

#include <unistd.h>

#define POLL_US        200000
#define HELD_POLLS_MAX 150

static bool text_is(const json_t *json, const char *name, const char *text)
{
    return strcmp(format_text(json, name), text) == 0;
}

static enum errc change_post(const struct command_call *call, bool is_dry_run, json_t **ret_answer, struct error *e)
{
    const char *timeout = command_value(call, "--timeout");
    json_auto_t *body =
        admin_body_text(json_pack("{s:b}", "dry_run", is_dry_run), "reverse_remote", command_value(call, "--reverse-remote"));
    body = admin_body_text(body, "remote", command_value(call, "--remote"));
    if (body == NULL) {
        return error_set(e, ERRC_INVALID, "the name of a remote must be UTF-8");
    }
    if (command_has(call, "--apply-revocations")) {
        (void)json_object_set_new(body, "apply_revocations", json_true());
    }
    if (timeout != NULL) {
        (void)json_object_set_new(body, "timeout_seconds", json_integer((json_int_t)duration_seconds(timeout, INT32_MAX)));
    }
    char *text = json_dumps(body, JSON_COMPACT);
    const char *target = command_is(call, "switch") ? "/admin/v1/site/switch" : "/admin/v1/site/rejoin";
    const enum errc rc = admin_request(&call->connection, "POST", target, text, ret_answer, e);
    free(text);
    return rc;
}

/* ---- the preview ---- */

static void format_plan(const json_t *plan)
{
    const json_t *stops = json_object_get(plan, "stops");
    (void)printf("This site will become a read-only standby of %s. %lld incomplete uploads will be aborted.\n",
                 format_text(plan, "new_primary"), format_number(plan, "uploads"));
    if (json_array_size(stops) > 0) {
        (void)printf("These stop until you start or configure them at the new primary:\n");
    }
    for (size_t i = 0; i < json_array_size(stops); i++) {
        (void)printf("  %-13s %s\n", format_text(json_array_get(stops, i), "feature"), format_text(json_array_get(stops, i), "name"));
    }
    (void)printf("Quotas, rate limits, transforms, change feed readers and temporary credentials also apply only at their own site.\n");
}

static void format_switch_plan(const json_t *plan)
{
    format_plan(plan);
    (void)printf("Writes will pause until the standby has everything: %s pending now.\n",
                 COUNT_WITH(format_number(plan, "pending"), "object is", "objects are"));
    if (format_number(plan, "kept_keys") > 0) {
        (void)printf(
            "The standby has kept %lld KMS keys or key services at a rejoin. They will be usable at both sites, even if they were\n"
            "destroyed here.\n",
            format_number(plan, "kept_keys"));
    }
    if (format_number(plan, "left_over") > 0) {
        (void)printf("Up to %lld deleted versions and buckets remain at the standby, and will reappear.\n",
                     format_number(plan, "left_over"));
    }
}

static void format_rejoin_plan(const json_t *plan)
{
    format_plan(plan);
    (void)printf("The other site wins each difference below, and this site's side is kept in the private bucket %s.\n"
                 "Whatever was deleted or revoked only here comes back, unless it is repeated there.\n",
                 format_text(plan, "kept_bucket"));
}

static void format_changes(const json_t *changes)
{
    for (size_t i = 0; i < json_array_size(changes); i++) {
        const json_t *change = json_array_get(changes, i);
        (void)printf("              %s%s\n", format_text(change, "text"), format_flag(change, "revocation") ? "  REVOCATION" : "");
    }
}

static void format_differences(const json_t *differences)
{
    char size[FORMAT_AMOUNT_BYTES];
    for (size_t i = 0; i < json_array_size(differences); i++) {
        const json_t *row = json_array_get(differences, i);
        (void)printf("  %-10s  ", format_text(row, "kind"));
        if (json_is_string(json_object_get(row, "bucket"))) {
            (void)printf("%s/", format_text(row, "bucket"));
        }
        (void)printf("%s", format_text(row, "name"));
        if (json_object_get(row, "size") != NULL) {
            (void)printf("  (%s, %s, version %s)",
                         format_flag(row, "delete_marker") ? "delete marker" : format_bytes(format_number(row, "size"), size),
                         format_text(row, "modified"), format_text(row, "version_id"));
        }
        if (json_is_string(json_object_get(row, "lock_mode"))) {
            (void)printf("  %s until %s", format_text(row, "lock_mode"), format_text(row, "retain_until"));
        }
        (void)printf("%s\n", format_flag(row, "legal_hold") ? "  LEGAL HOLD" : "");
        format_changes(json_object_get(row, "changes"));
    }
}

struct tally {
    size_t differences, revocations, other_changes_here, unknown_changes, unknown_deletes;
};

static void tally_add(struct tally *tally, const json_t *differences)
{
    tally->differences += json_array_size(differences);
    for (size_t i = 0; i < json_array_size(differences); i++) {
        const json_t *row = json_array_get(differences, i), *changes = json_object_get(row, "changes");
        tally->unknown_deletes += format_flag(row, "unknown");
        for (size_t k = 0; k < json_array_size(changes); k++) {
            const json_t *change = json_array_get(changes, k);
            if (format_flag(change, "revocation")) {
                tally->revocations++;
            } else if (text_is(change, "made", "unknown")) {
                tally->unknown_changes++;
            } else if (!text_is(change, "made", "there")) {
                tally->other_changes_here++;
            }
        }
    }
}

static void tally_print(const struct tally *tally, bool applies_revocations)
{
    (void)printf("%zu differences.\n", tally->differences);
    if (tally->revocations > 0) {
        (void)printf("Revocations made only here: %zu. %s\n", tally->revocations,
                     applies_revocations ? "They will be applied at the other site."
                                         : "THAT ACCESS COMES BACK, unless you add --apply-revocations.");
    }
    if (tally->other_changes_here > 0) {
        (void)printf("Other changes of identities and settings made here: %zu. Repeat those that you need at the other site.\n",
                     tally->other_changes_here);
    }
    if (tally->unknown_changes > 0) {
        (void)printf("Changes of unknown origin: %zu. Any of them may be a revocation that you must repeat at the other site.\n",
                     tally->unknown_changes);
    }
    if (tally->unknown_deletes > 0) {
        (void)printf("Buckets with unknown deletes: %zu. Objects that were deleted only here come back, and cannot be listed.\n",
                     tally->unknown_deletes);
    }
}

static enum errc obstacles_check(const json_t *differences, struct error *e)
{
    for (size_t i = 0; i < json_array_size(differences); i++) {
        const json_t *row = json_array_get(differences, i);
        if (json_object_get(row, "obstacle") != NULL) {
            return error_set(e, ERRC_CONFLICT, "an object prevents the rejoin, because %s: %s/%s", format_text(row, "obstacle"),
                             format_text(row, "bucket"), format_text(row, "name"));
        }
    }
    return ERRC_OK;
}

static enum errc differences_show(const struct command_call *call, json_t *plan, struct error *e)
{
    json_auto_t *page = json_pack("{s:s}", "next", "");
    struct tally tally = { .differences = 0 };
    (void)json_object_set_new(plan, "differences", json_array());
    while (json_is_string(json_object_get(page, "next"))) {
        char *remote = admin_escape(format_text(plan, "new_primary"));
        char *target = mem_format("/admin/v1/site/differences?after=%s&remote=%s", format_text(page, "next"), remote);
        json_decrefp(&page);
        const enum errc rc = admin_request(&call->connection, "GET", target, NULL, &page, e);
        mem_free(remote);
        mem_free(target);
        if (rc != ERRC_OK) {
            return rc;
        }
        json_t *differences = json_object_get(page, "differences");
        tally_add(&tally, differences);
        if (call->json) {
            (void)json_array_extend(json_object_get(plan, "differences"), differences);
        } else {
            terminal_format(differences, format_differences);
        }
        if (obstacles_check(differences, e) != ERRC_OK) {
            return e->code;
        }
    }
    if (!call->json) {
        tally_print(&tally, format_flag(plan, "apply_revocations"));
    }
    return ERRC_OK;
}

static enum errc preview_show(const struct command_call *call, struct error *e)
{
    json_auto_t *plan = NULL;
    if (change_post(call, true, &plan, e) != ERRC_OK) {
        return e->code;
    }
    if (command_has(call, "--apply-revocations") && !format_flag(plan, "apply_revocations")) {
        return error_set(e, ERRC_UNSUPPORTED, "this site runs an earlier release, which cannot apply revocations: upgrade it");
    }
    if (!call->json) {
        terminal_format(plan, command_is(call, "switch") ? format_switch_plan : format_rejoin_plan);
    }
    if (command_is(call, "rejoin") && differences_show(call, plan, e) != ERRC_OK) {
        return e->code;
    }
    if (call->json && command_has(call, "--dry-run")) {
        (void)admin_answer_print(call, json_incref(plan), NULL);
    }
    return ERRC_OK;
}

/* ---- the change ---- */

/* A rejoin that cannot reach its end starts again. So does one that may have begun without the revocations. */
static bool is_under_way(const struct command_call *call, const json_t *site)
{
    if (command_is(call, "switch")) {
        return text_is(site, "next_command", "cairn site switch");
    }
    return text_is(site, "step", "comparing") && !command_has(call, "--apply-revocations");
}

static enum errc change_await(const struct command_call *call, json_t **site, struct error *e)
{
    const bool is_taking_over = text_is(*site, "step", "taking-over");
    for (unsigned held_polls = 0; json_is_string(json_object_get(*site, "step"));) {
        const bool is_held = json_is_string(json_object_get(*site, "held_by")) && !text_is(*site, "step", "draining");
        held_polls = is_held ? held_polls + 1 : 0;
        if (held_polls > HELD_POLLS_MAX) {
            return error_set(e, ERRC_UNAVAILABLE, "it is not complete, and this site keeps trying: %s", format_text(*site, "held_by"));
        }
        (void)usleep(POLL_US);
        json_decrefp(site);
        if (admin_request(&call->connection, "GET", "/admin/v1/site", NULL, site, e) != ERRC_OK) {
            return error_wrap(e, "the outcome is unknown, see 'cairn site status'");
        }
    }
    if (text_is(*site, "role", is_taking_over ? "first" : "stand-by")) {
        return ERRC_OK;
    }
    return error_set(e, ERRC_UNAVAILABLE, "%s: see 'cairn site status'",
                     text_is(*site, "role", "first") ? "the standby has not caught up in time, so this site accepts writes again"
                                                     : "a site was promoted or removed meanwhile");
}

static enum errc change_run(const struct command_call *call, struct error *e)
{
    json_auto_t *site = NULL;
    if (admin_request(&call->connection, "GET", "/admin/v1/site", NULL, &site, e) != ERRC_OK) {
        return e->code;
    }
    if (!is_under_way(call, site)) {
        json_decrefp(&site);
        if (preview_show(call, e) != ERRC_OK || dialog_ask(call, "nothing was changed", e) != ERRC_OK ||
            change_post(call, false, &site, e) != ERRC_OK) {
            return e->code;
        }
    }
    (void)fflush(stdout);
    if (change_await(call, &site, e) != ERRC_OK) {
        return e->code;
    }
    (void)admin_answer_print(call, json_incref(site), format_site);
    if (!call->json && text_is(site, "role", "stand-by")) {
        (void)printf("The other site is the primary. Point your clients there.\n");
    }
    return ERRC_OK;
}

int site_role_command(const struct command_call *call)
{
    struct error e = ERROR_INIT;
    const bool is_dry_run = command_has(call, "--dry-run");
    if (call->json && !is_dry_run && !command_has(call, "--yes")) {
        return admin_syntax_fail(call, "--json needs --dry-run or --yes");
    }
    return (is_dry_run ? preview_show(call, &e) : change_run(call, &e)) == ERRC_OK ? 0 : admin_fail(&e);
}
