/*
 *   plan -> shown -> asked -> the turn taken -> planned again, the same? -> step by step -> planned again, empty?
 *
 * Each step leaves a cluster from which a new plan goes on: nothing is kept between runs.
 */
#include "tools/cli/apply/apply_verb.h"

#include "common/base/mem.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/apply/apply_machine.h"
#include "tools/cli/apply/apply_parts.h"
#include "tools/cli/apply/apply_turn.h"

#include <string.h>
#include <strings.h>
#include <unistd.h>

#define ANSWER_BYTES 16

static const char help[] =
    "Usage: cairn apply FILE [--yes] [--dry-run] [--remove] [--endpoint URL] [OPTION]...\n"
    "Make the cluster what FILE (YAML or JSON; '-': the standard input) says: show the difference, ask, do it.\n"
    "Only what is named is managed; no bucket, user or policy is ever deleted. All keys: man cairn-apply\n\n"
    "  s3: http://127.0.0.1:9000\n"
    "  users:\n"
    "    ann: {policies: [readwrite], access_key: ANNKEY123456, secret_key_file: ann.secret}\n"
    "  buckets:\n"
    "    logs: {owner: ann, versioning: true, quota: {size: 100GB}}\n\n"
    "With 'nodes' it makes the cluster itself, over ssh, and later adds to it; --admin is then the file's voters:\n\n"
    "  package: cairn.deb\n"
    "  erasure: 1+1\n"
    "  nodes:\n"
    "    m1: {address: 10.0.0.1, roles: [metadata, storage-node, gateway], disks: [/srv/cairn/d1, /srv/cairn/d2]}\n\n"
    "  --yes           do not ask; needed without a terminal\n"
    "  --dry-run       show the difference only\n"
    "  --remove        drain and take out the nodes and disks that the file's 'nodes' have not\n"
    "  --endpoint URL  the S3 port, in place of the file's 's3'\n";

struct run {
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
        const char *words = has_keys ? "these keys are not this cluster's" : "set CAIRN_ACCESS_KEY and CAIRN_SECRET_KEY";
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
        (void)printf("Nothing to do: the cluster %s is as %s says.\n", run->apply.cluster_id, run->apply.file.path);
    } else {
        (void)printf("\n%zu change%s to %s%s%s.\n", plan->count, plan->count == 1 ? "" : "s",
                     run->apply.is_new ? "machines on which no cluster runs" : "the cluster ", run->apply.cluster_id,
                     run->dry_run ? "; none is made (--dry-run)" : "");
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
    if (run->apply.admin.json || !isatty(STDIN_FILENO) || strcmp(run->apply.file.path, "-") == 0) {
        return error_set(e, ERRC_INVALID, "nothing was changed: there is no terminal to ask at. --yes does it, --dry-run only shows it");
    }
    (void)fprintf(stderr, "Make them? [y/N] ");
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
        if (!run->apply.admin.json) {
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
        rc = error_set(e, ERRC_CONFLICT, "%s %s still differs from the file: somebody else changes it, or 's3' is another cluster's",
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
    if (rc == ERRC_OK && !run->apply.admin.json) {
        (void)printf("Done: the cluster %s is as %s says.\n", run->apply.cluster_id, run->apply.file.path);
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
                                    .ca_file = apply->admin.ca_file };
    apply->has_endpoint = endpoint != NULL;
    return endpoint != NULL ? s3_client_endpoint_set(&apply->s3, endpoint, e) : ERRC_OK;
}

/* A file with machines says where its cluster is; a profile may be another cluster's. */
static void voters_choose(struct run *run, int argc, char **argv)
{
    struct admin_options *admin = &run->apply.admin;
    run->asks_voters = json_object_get(run->apply.file.root, "nodes") != NULL;
    for (int i = 1; i < argc; i++) {
        run->asks_voters = run->asks_voters && strcmp(argv[i], "--admin") != 0 && strncmp(argv[i], "--admin=", strlen("--admin=")) != 0;
    }
    if (run->asks_voters) {
        char *voters = apply_machine_voters(&run->apply.file, MACHINE_ADMIN_PORT), *rest = voters;
        for (admin->admin_count = 0; rest != NULL; admin->admin_count++) {
            (void)snprintf(admin->admins[admin->admin_count], ADMIN_TEXT_BYTES, "http://%s", strsep(&rest, ","));
        }
        mem_free(voters);
    }
}

static enum errc run_prepare(struct run *run, int argc, char **argv, struct error *e)
{
    enum errc rc = apply_file_read(&run->apply.file, run->apply.admin.arguments[0], e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (run->apply.removes && json_object_get(run->apply.file.root, "nodes") == NULL) {
        return error_set(e, ERRC_INVALID, "--remove takes out nodes and disks, and this file has no 'nodes'");
    }
    voters_choose(run, argc, argv);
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
    if (!run->apply.admin.json) {
        plan_print(run, &plan);
    }
    enum errc rc = plan.count > 0 && !run->dry_run ? plan_run(run, &plan, &e) : ERRC_OK;
    if (run->apply.admin.json) {
        const char *cluster_id = run->apply.cluster_id;
        json_t *json = json_pack("{s:s?,s:o,s:O,s:b,s:I,s:s?}", "cluster_id", cluster_id[0] != '\0' ? cluster_id : NULL,
                                 "changes", apply_plan_json(&plan, 0), "notes",
                                 plan.notes, "dry_run", run->dry_run, "done", (json_int_t)run->done_count, "error",
                                 rc != ERRC_OK ? e.text : NULL);
        (void)admin_answer_print(&run->apply.admin, json, NULL);
    }
    int status = rc == ERRC_OK ? 0 : admin_fail(&e);
    if (rc != ERRC_OK && run->done_count > 0) {
        (void)fprintf(stderr, "cairn: %zu of %zu changes were made; the same command goes on from there\n", run->done_count, plan.count);
        status = EXIT_FAILED;
    }
    apply_plan_done(&plan);
    return status;
}

int apply_run(int argc, char **argv)
{
    struct run run = { .yes = false };
    struct apply *apply = &run.apply;
    struct error e = ERROR_INIT;
    const struct admin_own_option own[] = {
        { "--yes", NULL, &run.yes }, { "--dry-run", NULL, &run.dry_run }, { "--remove", NULL, &apply->removes },
        { "--endpoint", &run.endpoint, NULL }, { NULL, NULL, NULL },
    };
    if (admin_options_parse_own(argc, argv, own, &apply->admin, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    if (apply->admin.help) {
        (void)printf("%s%s", help, admin_common_help);
        return 0;
    }
    if (apply->admin.argument_count != 1) {
        return admin_usage_fail("usage: cairn apply FILE [--yes] [--dry-run]");
    }
    int status = run_prepare(&run, argc, argv, &e) != ERRC_OK ? admin_fail(&e) : run.asks_voters ? 0 : admin_keys_check(&apply->admin);
    status = status == 0 ? file_apply(&run) : status;
    apply_file_done(&apply->file);
    return status;
}
