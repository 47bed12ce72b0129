/*
 * `cairn apply`: makes a cluster match a file.
 *
 *   plan -> shown -> asked -> the turn taken -> planned again, the same? -> step by step -> planned again, empty?
 *
 * Each step leaves a cluster from which a new plan goes on: nothing is kept between runs.
 */

#include "common/base/mem.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/apply/apply_machine.h"
#include "tools/cli/apply/apply_parts.h"
#include "tools/cli/apply/apply_turn.h"
#include "tools/cli/profile_store.h"

#include <string.h>
#include <strings.h>
#include <unistd.h>

#define ANSWER_BYTES 16

struct run {
    const struct command_call *call;
    struct apply apply;
    bool yes, dry_run;
    const char *endpoint;
    struct apply_turn *turn;
    bool asks_voters;               /* those of the file */
    size_t done_count;
};

/* ---- the plan ---- */

static enum errc cluster_check(struct run *run, struct apply_plan *plan, struct error *e)
{
    struct apply *apply = &run->apply;
    const json_t *named = json_object_get(apply->file.root, "cluster");
    apply->is_new = false;
    enum errc rc = apply_ask(apply, "status", NULL, &plan->status, e);
    if (rc == ERRC_UNAVAILABLE && run->asks_voters && run->apply.cluster_id[0] == '\0') {
        apply->is_new = true; /* if the machines say so, too */
        error_clear(e);
        return ERRC_OK;
    }
    if (rc != ERRC_OK) {
        bool has_keys = apply->admin.access_key[0] != '\0';
        const char *words = has_keys ? "the cluster rejected these keys" : "set CAIRN_ACCESS_KEY and CAIRN_SECRET_KEY";
        return rc == ERRC_DENIED ? error_wrap(e, "%s", words) : rc;
    }
    (void)snprintf(run->apply.cluster_id, sizeof(run->apply.cluster_id), "%s", format_text(plan->status, "cluster_id"));
    if (named != NULL && !apply_same(run->apply.cluster_id, json_string_value(named))) {
        return apply_file_fail(&apply->file, named, e, "this file is for the cluster %s, but %s is the cluster %s. Nothing was changed",
                               json_string_value(named), apply->admin.admins[0], run->apply.cluster_id);
    }
    return ERRC_OK;
}

/* On any result the plan is for apply_plan_done(). */
static enum errc plan_make(struct run *run, struct apply_plan *plan, struct error *e)
{
    apply_plan_init(plan, &run->apply);
    enum errc rc = cluster_check(run, plan, e);
    rc = rc == ERRC_OK ? apply_nodes_plan(plan, e) : rc;
    if (rc == ERRC_OK) {
        rc = apply_media_plan(plan, e);
    }
    rc = rc == ERRC_OK ? apply_classes_plan(plan, e) : rc;
    rc = rc == ERRC_OK ? apply_identities_plan(plan, e) : rc;
    rc = rc == ERRC_OK ? apply_buckets_plan(plan, e) : rc;
    apply_leavers_plan(plan);
    return rc;
}

static void plan_print(const struct run *run, const struct apply_plan *plan)
{
    size_t index;
    json_t *note;
    for (size_t i = 0; i < plan->count; i++) {
        apply_step_print(&plan->steps[i]);
    }
    json_array_foreach(plan->notes, index, note) {
        (void)printf("  note: %s\n", json_string_value(note));
    }
    if (plan->count == 0) {
        (void)printf("Nothing to do: the cluster %s matches %s.\n", run->apply.cluster_id, run->apply.file.path);
    } else {
        (void)printf("\n%zu change%s to %s%s%s.\n", plan->count, plan->count == 1 ? "" : "s",
                     run->apply.is_new ? "machines on which no cluster runs" : "the cluster ", run->apply.cluster_id,
                     run->dry_run ? "; nothing was changed (--dry-run)" : "");
    }
    (void)fflush(stdout); /* before whatever goes to the standard error */
}

/* ---- doing it ---- */

static enum errc consent_get(const struct run *run, struct error *e)
{
    char answer[ANSWER_BYTES] = "";
    if (run->yes) {
        return ERRC_OK;
    }
    if (run->call->json || !isatty(STDIN_FILENO) || strcmp(run->apply.file.path, "-") == 0) {
        return error_set(
            e, ERRC_INVALID,
            "nothing was changed: confirmation needs a terminal. Use --yes to apply the changes, or --dry-run to only show them");
    }
    (void)fprintf(stderr, "Apply these changes? [y/N] ");
    answer[fgets(answer, sizeof(answer), stdin) != NULL ? strcspn(answer, "\r\n") : 0] = '\0';
    return strcasecmp(answer, "y") == 0 || strcasecmp(answer, "yes") == 0 ? ERRC_OK : error_set(e, ERRC_CANCELED, "nothing was changed");
}

/* What was agreed to is done only if it is still what has to be done, now that nobody else has the turn. */
static enum errc plan_confirm(struct run *run, const struct apply_plan *shown, struct error *e)
{
    struct apply_plan now;
    enum errc rc = plan_make(run, &now, e);
    json_t *before = apply_plan_json(shown, run->done_count), *after = apply_plan_json(&now, 0);
    if (rc == ERRC_OK && !json_equal(before, after)) {
        rc = error_set(e, ERRC_CONFLICT, "the cluster has changed since the difference was shown, perhaps by another 'cairn apply'. "
                       "Run this again");
    }
    json_decref(before);
    json_decref(after);
    apply_plan_done(&now);
    return rc;
}

static enum errc steps_run(struct run *run, const struct apply_plan *plan, size_t end, struct error *e)
{
    for (; run->done_count < end; run->done_count++) {
        const struct apply_step *step = &plan->steps[run->done_count];
        if (!run->call->json) {
            (void)printf("[%zu/%zu] %s %s%s", run->done_count + 1, plan->count, step->kind, step->name, step->what[0] != '\0' ? ": " : "");
            format_key(step->what, strcspn(step->what, "\n"));
            (void)putchar('\n');
            (void)fflush(stdout);
        }
        if (apply_turn_check(run->turn, e) != ERRC_OK || step->run(&run->apply, step->data, e) != ERRC_OK) {
            return error_wrap(e, "%s %s", step->kind, step->name);
        }
    }
    return ERRC_OK;
}

/* Every 200 was believed; this looks. */
static enum errc result_check(struct run *run, struct error *e)
{
    struct apply_plan left;
    enum errc rc = plan_make(run, &left, e);
    if (rc == ERRC_OK && left.count > 0) {
        rc = error_set(
            e, ERRC_CONFLICT,
            "%s %s still differs from the file: check whether something else is changing it, or whether 's3' points to another cluster",
            left.steps[0].kind, left.steps[0].name);
    }
    apply_plan_done(&left);
    return rc;
}

static enum errc plan_run(struct run *run, const struct apply_plan *plan, struct error *e)
{
    enum errc rc = consent_get(run, e);
    if (rc == ERRC_OK && run->apply.is_new) { /* there is nobody yet to ask for the turn; a lock on the machine stands in */
        rc = run->yes ? ERRC_OK : plan_confirm(run, plan, e);
        rc = rc == ERRC_OK ? steps_run(run, plan, plan->founding_count, e) : rc;
    }
    rc = rc == ERRC_OK ? apply_turn_take(&run->apply, &run->turn, e) : rc;
    rc = rc == ERRC_OK ? plan_confirm(run, plan, e) : rc;
    rc = rc == ERRC_OK ? steps_run(run, plan, plan->count, e) : rc;
    rc = rc == ERRC_OK ? result_check(run, e) : rc;
    apply_turn_end(run->turn);
    if (rc == ERRC_OK && !run->call->json) {
        (void)printf("Done: the cluster %s matches %s.\n", run->apply.cluster_id, run->apply.file.path);
    }
    return rc;
}

/* ---- the door ---- */

static enum errc endpoint_choose(struct run *run, struct error *e)
{
    struct apply *apply = &run->apply;
    const char *endpoint = run->endpoint != NULL ? run->endpoint : apply_text(apply->file.root, "s3");
    apply->s3 = (struct s3_client){ .region = "us-east-1",
                                    .access_key = apply->admin.access_key,
                                    .secret_key = apply->admin.secret_key,
                                    .session_token = apply->admin.session_token,
                                    .ca_file = connection_ca_file(&apply->admin) };
    apply->has_endpoint = endpoint != NULL;
    return endpoint != NULL ? s3_client_endpoint_set(&apply->s3, endpoint, e) : ERRC_OK;
}

/* A file with machines says where its cluster is; a profile may be another cluster's. */
static void voters_choose(struct run *run)
{
    struct connection *admin = &run->apply.admin;
    run->asks_voters = json_object_get(run->apply.file.root, "nodes") != NULL && !command_has(run->call, "--admin");
    if (run->asks_voters) {
        char *voters = apply_machine_voters(&run->apply.file, MACHINE_ADMIN_PORT), *rest = voters;
        for (admin->admin_count = 0; rest != NULL; admin->admin_count++) {
            (void)snprintf(admin->admins[admin->admin_count], CONNECTION_TEXT_BYTES, "http://%s", strsep(&rest, ","));
        }
        mem_free(voters);
    }
}

/* The default profile is exempt: `cairn apply` has written it for this cluster, whose voters may have changed since. */
static bool current_profile_is_foreign(const struct run *run)
{
    const struct connection *profile = &run->call->connection;
    if (!run->asks_voters || profile->source != CONNECTION_FROM_CURRENT_PROFILE || strcmp(profile->profile, PROFILE_DEFAULT) == 0) {
        return false;
    }
    for (unsigned i = 0; i < profile->admin_count; i++) {
        for (unsigned k = 0; k < run->apply.admin.admin_count; k++) {
            if (strcmp(profile->admins[i], run->apply.admin.admins[k]) == 0) {
                return false;
            }
        }
    }
    return true;
}

static enum errc run_prepare(struct run *run, struct error *e)
{
    enum errc rc = apply_file_read(&run->apply.file, run->call->arguments[0], e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (run->apply.removes && json_object_get(run->apply.file.root, "nodes") == NULL) {
        return error_set(e, ERRC_INVALID, "--remove applies to nodes and disks, but this file has no 'nodes'");
    }
    voters_choose(run);
    if (current_profile_is_foreign(run)) {
        return error_set(e, ERRC_INVALID,
                         "the current profile '%s' names none of this file's voters: choose the cluster's root keys with "
                         "--profile, or with CAIRN_ACCESS_KEY and CAIRN_SECRET_KEY",
                         run->call->connection.profile);
    }
    return endpoint_choose(run, e);
}

static int file_apply(struct run *run)
{
    struct apply_plan plan;
    struct error e = ERROR_INIT;
    if (plan_make(run, &plan, &e) != ERRC_OK) {
        apply_plan_done(&plan);
        return admin_fail(&e);
    }
    if (!run->call->json) {
        plan_print(run, &plan);
    }
    enum errc rc = plan.count > 0 && !run->dry_run ? plan_run(run, &plan, &e) : ERRC_OK;
    if (run->call->json) {
        const char *cluster_id = run->apply.cluster_id;
        json_t *json = json_pack("{s:s?,s:o,s:O,s:b,s:I,s:s?}", "cluster_id", cluster_id[0] != '\0' ? cluster_id : NULL,
                                 "changes", apply_plan_json(&plan, 0), "notes",
                                 plan.notes, "dry_run", run->dry_run, "done", (json_int_t)run->done_count, "error",
                                 rc != ERRC_OK ? e.text : NULL);
        (void)admin_answer_print(run->call, json, NULL);
    }
    int status = rc == ERRC_OK ? 0 : admin_fail(&e);
    if (rc != ERRC_OK && run->done_count > 0) {
        (void)fprintf(stderr, "cairn: %zu of %zu changes were made; run the same command again to continue\n", run->done_count, plan.count);
        status = EXIT_FAILED;
    }
    apply_plan_done(&plan);
    return status;
}

int apply_command(const struct command_call *call)
{
    struct run run = { .call = call,
                       .apply = { .admin = call->connection, .removes = command_has(call, "--remove") },
                       .yes = command_has(call, "--yes"),
                       .dry_run = command_has(call, "--dry-run"),
                       .endpoint = command_value(call, "--endpoint") };
    struct error e = ERROR_INIT;
    int status = EXIT_USAGE;
    if (run_prepare(&run, &e) != ERRC_OK) {
        status = admin_fail(&e);
    } else if (run.asks_voters || admin_keys_check(call) == 0) {
        status = file_apply(&run);
    }
    apply_file_done(&run.apply.file);
    return status;
}
