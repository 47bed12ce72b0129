/* `cairn migrate`, except for `plan` and `users`. Each route acts on one bucket, so these commands repeat it for each. */
#include "common/base/mem.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/buckets/migrate_format.h"
#include "tools/cli/buckets/migrate_plan.h"
#include "tools/cli/objects/dialog.h"

#include <stdlib.h>
#include <unistd.h>

#define ROUTES          "/admin/v1/migrations"
#define POLL_US         250000
#define POLL_US_PER_ROW 5000
#define FAILED_POLLS_MAX 240 /* at least a minute: another voter leads long before */

/* The functions that return a bool have printed the reason when they return false. */
struct migrate {
    const struct command_call *call;
    json_t *names; /* of the buckets */
    json_t *body;  /* of the requests, which differ only in "bucket" */
    json_t *rows;  /* the latest answer for each bucket */
    json_t *unmigrated; /* names of the source's other buckets, or JSON's null if it did not list them; NULL: it was not asked */
    json_t *unproved;   /* names of the source's other buckets that have a migration, but no finished and proved one */
    json_t *import;     /* how the import from MinIO's drives stood when the rows were last listed; NULL: there is none */
};

static bool fail(const struct error *e)
{
    (void)admin_fail(e);
    return false;
}

static void flag_set(struct migrate *m, const char *name, bool value)
{
    (void)json_object_set_new(m->body, name, json_boolean(value));
}

static json_t *row_find(const json_t *rows, const json_t *name)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        if (json_equal(json_object_get(json_array_get(rows, i), "bucket"), name)) {
            return json_array_get(rows, i);
        }
    }
    return NULL;
}

static enum errc rows_choose(struct migrate *m, json_t *all, struct error *e)
{
    (void)json_array_clear(m->rows);
    if (json_array_size(m->names) == 0) {
        (void)json_array_extend(m->rows, all);
    }
    for (size_t i = 0; i < json_array_size(m->names); i++) {
        const json_t *name = json_array_get(m->names, i);
        if (json_array_append(m->rows, row_find(all, name)) != 0) {
            return error_set(e, ERRC_NOT_FOUND, "the bucket %s has no migration from this remote: see 'cairn migrate status'",
                             json_string_value(name));
        }
    }
    return ERRC_OK;
}

static enum errc migrations_fetch(const struct migrate *m, json_t **ret_answer, struct error *e)
{
    char *remote = admin_escape(m->call->argument_count > 0 ? m->call->arguments[0] : "");
    char *target = mem_format(ROUTES "?remote=%s", remote);
    const enum errc rc = admin_pages_join(&m->call->connection, target, ret_answer, e);
    mem_free(target);
    mem_free(remote);
    return rc;
}

static enum errc rows_read(struct migrate *m, struct error *e)
{
    json_t *answer = NULL;
    enum errc rc = migrations_fetch(m, &answer, e);
    if (rc == ERRC_OK) {
        rc = rows_choose(m, json_object_get(answer, "migrations"), e);
        json_decref(m->import);
        m->import = json_incref(json_object_get(answer, "minio_drives"));
        json_decref(answer);
    }
    return rc;
}

static bool named_read(struct migrate *m)
{
    struct error e = ERROR_INIT;
    return (migrate_named_buckets(m->call, m->names, &e) == ERRC_OK && rows_read(m, &e) == ERRC_OK) || fail(&e);
}

static void names_collect(struct migrate *m, bool (*is_wanted)(const json_t *row))
{
    for (size_t i = 0; i < json_array_size(m->rows); i++) {
        if (is_wanted(json_array_get(m->rows, i))) {
            (void)json_array_append(m->names, json_object_get(json_array_get(m->rows, i), "bucket"));
        }
    }
}

static bool is_finished(const json_t *row)
{
    return migrate_state_is(row, "finished");
}

static bool is_open(const json_t *row)
{
    return !is_finished(row) && !migrate_state_is(row, "abandoned");
}

/* Without names, a command acts on the buckets that are migrating from the remote. */
static bool migrations_choose(struct migrate *m)
{
    if (!named_read(m)) {
        return false;
    }
    if (json_array_size(m->names) == 0) {
        names_collect(m, is_open);
    }
    if (json_array_size(m->names) == 0 && command_is(m->call, "finish")) {
        names_collect(m, is_finished); /* so that it can be repeated */
    }
    if (json_array_size(m->names) == 0) {
        dialog_say("no bucket is migrating from '%s': see 'cairn migrate status'", m->call->arguments[0]);
    }
    return json_array_size(m->names) > 0;
}

static bool post_one(struct migrate *m, const char *route, json_t *name)
{
    struct error e = ERROR_INIT;
    json_t *row = NULL;
    (void)json_object_set(m->body, "bucket", name);
    char *text = json_dumps(m->body, JSON_COMPACT);
    const enum errc rc = admin_request(&m->call->connection, "POST", route, text, &row, &e);
    free(text);
    if (rc != ERRC_OK) {
        dialog_say("%s: %s", json_string_value(name), e.text);
        return false;
    }
    (void)json_array_append_new(m->rows, row);
    return true;
}

static bool post_all(struct migrate *m, const char *route)
{
    (void)json_array_clear(m->rows);
    json_decref(m->import); /* the requests outdate it */
    m->import = NULL;
    for (size_t i = 0; i < json_array_size(m->names); i++) {
        if (!post_one(m, route, json_array_get(m->names, i))) {
            return false;
        }
    }
    return true;
}

static bool dry_run_all(struct migrate *m, const char *route)
{
    flag_set(m, "dry_run", true);
    const bool is_accepted = post_all(m, route);
    (void)json_object_del(m->body, "dry_run");
    return is_accepted;
}

static size_t rows_count(const struct migrate *m, bool (*matches)(const json_t *row))
{
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(m->rows); i++) {
        count += matches(json_array_get(m->rows, i)) ? 1 : 0;
    }
    return count;
}

static bool rows_print(const struct migrate *m)
{
    json_t *answer = json_pack("{s:O,s:O*,s:O*,s:O*}", "migrations", m->rows, "unmigrated", m->unmigrated, "unproved", m->unproved,
                               "minio_drives", m->import);
    return admin_answer_print(m->call, answer, migrate_format_list) == 0;
}

/* ---- waiting ---- */

/* Says once for each bucket why it makes no progress. */
static void troubles_tell(const struct migrate *m, json_t *told)
{
    for (size_t i = 0; i < json_array_size(m->rows); i++) {
        const json_t *row = json_array_get(m->rows, i);
        const char *bucket = format_text(row, "bucket");
        if (!migrate_is_working(row) || !json_is_string(json_object_get(row, "trouble"))) {
            (void)json_object_del(told, bucket);
        } else if (json_object_get(told, bucket) == NULL) {
            (void)json_object_set_new(told, bucket, json_true());
            dialog_say("%s is waiting: %s", bucket, format_text(row, "trouble"));
        }
    }
}

/* A server that restarts, or a cluster that elects a leader, is waited for. */
static bool rows_wait(struct migrate *m)
{
    const bool shows = isatty(STDERR_FILENO) && !m->call->json;
    struct error e = ERROR_INIT;
    json_t *told = json_object();
    unsigned failed_polls = 0;
    if (shows && rows_count(m, migrate_is_working) > 0) {
        dialog_say("%s", command_is(m->call, "finish")
                             ? "comparing both sides once more; if you press Ctrl-C, the migration is not finished"
                             : "if you press Ctrl-C, the server continues: see 'cairn migrate status'");
    }
    while (rows_count(m, migrate_is_working) > 0 && failed_polls < FAILED_POLLS_MAX && e.code != ERRC_NOT_FOUND) {
        troubles_tell(m, told);
        if (shows) {
            migrate_format_progress(m->rows);
        }
        (void)usleep((useconds_t)(POLL_US + POLL_US_PER_ROW * json_array_size(m->rows)));
        error_clear(&e);
        failed_polls = rows_read(m, &e) == ERRC_OK ? 0 : failed_polls + 1;
        (void)fputs(shows ? "\r\033[K" : "", stderr);
    }
    json_decref(told);
    return failed_polls == 0 || fail(&e);
}

static bool is_stuck(const json_t *row)
{
    return json_is_string(json_object_get(row, "trouble")) || migrate_state_is(row, "paused");
}

static bool outcome_print(struct migrate *m)
{
    if (!command_has(m->call, "--wait")) {
        return rows_print(m);
    }
    return rows_wait(m) && rows_print(m) && rows_count(m, is_stuck) == 0;
}

/* ---- the commands ---- */

/* Prints what a bucket's plan has found, and returns whether that prevents the start. */
static bool obstacles_tell(const json_t *plan)
{
    const json_t *problems = json_object_get(plan, "problems");
    bool blocks = json_is_string(json_object_get(plan, "refusal"));
    if (blocks) {
        dialog_say("%s: %s", format_text(plan, "bucket"), format_text(plan, "refusal"));
    }
    for (size_t i = 0; i < json_array_size(problems); i++) {
        const json_t *problem = json_array_get(problems, i);
        const char *setting = format_text(problem, "setting");
        dialog_say("%s: %s: %s", format_text(plan, "bucket"), setting, format_text(problem, "reason"));
        if (format_flag(problem, "blocks")) {
            dialog_say("solve that, or accept it with --without %s", setting);
            blocks = true;
        }
    }
    return blocks;
}

static bool restricts_remote(const json_t *plan)
{
    return format_flag(plan, "restricts_remote");
}

static bool start_run(struct migrate *m)
{
    struct error e = ERROR_INIT;
    flag_set(m, "paused", command_has(m->call, "--paused"));
    flag_set(m, "prune", command_has(m->call, "--prune"));
    if (migrate_source_buckets(m->call, m->names, &e) != ERRC_OK) {
        return fail(&e);
    }
    if (!dry_run_all(m, ROUTES) || rows_count(m, obstacles_tell) > 0) {
        dialog_say("nothing was started");
        return false;
    }
    if (rows_count(m, restricts_remote) > 0) {
        dialog_say("restricting the remote '%s' to root's account, so that other accounts cannot replicate to the source",
                   m->call->arguments[0]);
    }
    if (!post_all(m, ROUTES)) {
        dialog_say("%zu of %zu buckets were started: repeat the command to continue", json_array_size(m->rows), json_array_size(m->names));
        return false;
    }
    return outcome_print(m);
}

static bool status_run(struct migrate *m)
{
    return named_read(m) && outcome_print(m);
}

static bool state_run(struct migrate *m)
{
    (void)json_object_set_new(m->body, "action", json_string(m->call->action));
    return migrations_choose(m) && post_all(m, ROUTES "/state") && outcome_print(m);
}

static bool is_unverified(const json_t *row)
{
    return !migrate_state_is(row, "verified") && !is_finished(row);
}

static bool is_proved(const json_t *row)
{
    return is_finished(row) && json_array_size(json_object_get(json_object_get(row, "proof"), "proved")) > 0;
}

static enum errc unmigrated_find(struct migrate *m, struct error *e)
{
    json_t *names = json_array(), *answer = NULL;
    enum errc rc = migrate_listed_buckets(m->call, names, e);
    if (rc == ERRC_OK) {
        rc = migrations_fetch(m, &answer, e);
    }
    m->unmigrated = rc == ERRC_OK ? json_array() : json_null();
    m->unproved = json_array();
    for (size_t i = 0; rc == ERRC_OK && i < json_array_size(names); i++) {
        const json_t *row = row_find(json_object_get(answer, "migrations"), json_array_get(names, i));
        if (row == NULL || migrate_state_is(row, "abandoned")) {
            (void)json_array_append(m->unmigrated, json_array_get(names, i));
        } else if (!is_proved(row) && row_find(m->rows, json_array_get(names, i)) == NULL) {
            (void)json_array_append(m->unproved, json_array_get(names, i));
        }
    }
    json_decref(answer);
    json_decref(names);
    return rc;
}

/* A command that names no buckets vouches for the whole source, which may have gained some since the start. */
static bool source_is_covered(struct migrate *m, bool needs_source, bool needs_all)
{
    struct error e = ERROR_INIT;
    const enum errc rc = unmigrated_find(m, &e);
    if (m->call->argument_count > 1 || !needs_all) {
        return true;
    }
    if (rc != ERRC_OK && needs_source) {
        dialog_say("the source's buckets cannot be listed, so name those that you mean: %s", e.text);
        return false;
    }
    for (size_t i = 0; i < json_array_size(m->unmigrated); i++) {
        dialog_say("%s: this bucket of the source is not migrated: start its migration, or leave it behind by naming the other buckets",
                   json_string_value(json_array_get(m->unmigrated, i)));
    }
    return json_array_size(m->unmigrated) == 0;
}

static bool verify_run(struct migrate *m)
{
    flag_set(m, "bytes", command_has(m->call, "--bytes"));
    if (!migrations_choose(m) || !post_all(m, ROUTES "/verify")) {
        return false;
    }
    if (command_has(m->call, "--no-wait")) {
        return rows_print(m);
    }
    if (!rows_wait(m)) {
        return false;
    }
    const bool is_covered = source_is_covered(m, true, true);
    return rows_print(m) && is_covered && rows_count(m, is_unverified) == 0;
}

/* Finds what was written to the source since the operator's comparison. */
static bool last_comparison_run(struct migrate *m)
{
    struct error e = ERROR_INIT;
    if (rows_count(m, is_open) == 0) {
        return true;
    }
    (void)json_array_clear(m->names);
    names_collect(m, is_open);
    if (migrate_source_probe(m->call, json_string_value(json_array_get(m->names, 0)), &e) != ERRC_OK) {
        dialog_say("the source is needed for a last comparison, unless you pass --no-recheck");
        return fail(&e);
    }
    if (!post_all(m, ROUTES "/verify") || !rows_wait(m)) {
        return false;
    }
    return rows_count(m, is_unverified) == 0 || (rows_print(m) && dry_run_all(m, ROUTES "/finish"));
}

static bool finish_run(struct migrate *m)
{
    const bool is_forced = command_has(m->call, "--force");
    const bool compares = !is_forced && !command_has(m->call, "--no-recheck");
    flag_set(m, "force", is_forced);
    flag_set(m, "accept_count", command_has(m->call, "--accept-count"));
    if (!migrations_choose(m) || !dry_run_all(m, ROUTES "/finish") || (compares && !last_comparison_run(m))) {
        return false;
    }
    const bool needs_source = compares && rows_count(m, is_open) > 0;
    return source_is_covered(m, needs_source, !is_forced) && post_all(m, ROUTES "/finish") && rows_print(m);
}

static bool reclaim_run(struct migrate *m)
{
    flag_set(m, "force", command_has(m->call, "--force"));
    flag_set(m, "accept_weaker", command_has(m->call, "--accept-weaker"));
    flag_set(m, "accept_writes", command_has(m->call, "--accept-writes"));
    return migrations_choose(m) && post_all(m, ROUTES "/reclaim") && outcome_print(m);
}

static bool abandon_run(struct migrate *m)
{
    flag_set(m, "force", command_has(m->call, "--force"));
    return migrations_choose(m) && post_all(m, ROUTES "/abandon") && rows_print(m);
}

/* This and the next two return NULL for text that is malformed or not UTF-8. */
static json_t *report_json(const char *text)
{
    static const char scheme[] = "s3://";
    if (strncmp(text, scheme, strlen(scheme)) != 0) {
        return NULL;
    }
    const char *bucket = text + strlen(scheme), *slash = strchrnul(bucket, '/');
    return json_pack("{s:s%,s:s}", "bucket", bucket, (size_t)(slash - bucket), "prefix", slash + (*slash != '\0'));
}

static json_t *list_json(const char *text)
{
    json_t *list = json_array();
    while (*text != '\0') {
        const char *end = strchrnul(text, ',');
        if (json_array_append_new(list, json_stringn(text, (size_t)(end - text))) != 0) {
            json_decref(list);
            return NULL;
        }
        text = end + (*end != '\0');
    }
    return list;
}

static json_t *body_make(const struct command_call *call)
{
    const char *report = command_value(call, "--report"), *without = command_value(call, "--without");
    json_t *body =
        admin_body_text(admin_body_text(json_object(), "remote", call->arguments[0]), "account", command_value(call, "--account"));
    if ((report != NULL && json_object_set_new(body, "report", report_json(report)) != 0) ||
        (without != NULL && json_object_set_new(body, "without", list_json(without)) != 0)) {
        json_decref(body);
        return NULL;
    }
    return body;
}

int migrate_command(const struct command_call *call)
{
    static const struct {
        const char *action;
        bool (*run)(struct migrate *m);
    } actions[] = { { "start", start_run },   { "status", status_run }, { "pause", state_run },     { "resume", state_run },
                    { "verify", verify_run }, { "finish", finish_run }, { "abandon", abandon_run }, { "reclaim", reclaim_run } };
    if (command_has(call, "--paused") && command_has(call, "--wait")) {
        return admin_syntax_fail(call, "--paused and --wait cannot be combined");
    }
    json_t *body = body_make(call);
    if (body == NULL) {
        return admin_syntax_fail(call, "the arguments must be UTF-8, and --report must have the form s3://BUCKET/PREFIX");
    }
    struct migrate m = { call, json_array(), body, json_array(), NULL, NULL, NULL };
    bool has_succeeded = false;
    for (size_t i = 0; i < sizeof(actions) / sizeof(actions[0]); i++) {
        if (command_is(call, actions[i].action)) {
            has_succeeded = actions[i].run(&m);
        }
    }
    json_decref(m.names);
    json_decref(m.body);
    json_decref(m.rows);
    json_decref(m.unmigrated);
    json_decref(m.unproved);
    json_decref(m.import);
    return has_succeeded ? 0 : EXIT_FAILED;
}
