#include "tools/cli/buckets/migrate_plan.h"

#include "common/base/wording.h"
#include "gateway/s3/s3_uri.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/buckets/migrate_format.h"

#include <unistd.h>

#define COUNT_TRIES 4 /* of a part after the first, so that one lost answer does not end a count of hours */

static void param_add(struct enc *target, const char *prefix, const char *value)
{
    if (value != NULL) {
        enc_format(target, "%s=", prefix);
        s3_uri_encode(target, slice_str(value), false);
    }
}

static enum errc ask(const struct command_call *call, const char *route, const char *bucket, const char *after, json_t **ret_json,
                     struct error *e)
{
    struct enc target = ENC_INIT;
    enc_format(&target, "/admin/v1/migrations/%s", route);
    param_add(&target, "?remote", call->arguments[0]);
    param_add(&target, "&bucket", bucket);
    param_add(&target, "&account", command_value(call, "--account"));
    param_add(&target, "&after", after);
    enc_u8(&target, 0);
    const enum errc rc = admin_request(&call->connection, "GET", (const char *)target.data, NULL, ret_json, e);
    enc_free(&target);
    return rc;
}

enum errc migrate_named_buckets(const struct command_call *call, json_t *names, struct error *e)
{
    for (unsigned i = 1; i < call->argument_count; i++) {
        unsigned first = 1;
        while (strcmp(call->arguments[first], call->arguments[i]) != 0) {
            first++;
        }
        if (first == i && json_array_append_new(names, json_string(call->arguments[i])) != 0) {
            return error_set(e, ERRC_INVALID, "a bucket's name is not UTF-8");
        }
    }
    return ERRC_OK;
}

enum errc migrate_listed_buckets(const struct command_call *call, json_t *names, struct error *e)
{
    json_t *answer = NULL;
    const enum errc rc = ask(call, "source", NULL, NULL, &answer, e);
    (void)json_array_extend(names, json_object_get(answer, "buckets"));
    json_decref(answer);
    return rc;
}

enum errc migrate_source_buckets(const struct command_call *call, json_t *names, struct error *e)
{
    if (call->argument_count > 1) {
        return migrate_named_buckets(call, names, e);
    }
    const enum errc rc = migrate_listed_buckets(call, names, e);
    if (rc == ERRC_OK && json_array_size(names) == 0) {
        return error_set(e, ERRC_NOT_FOUND, "the source lists no buckets for the remote's keys");
    }
    return rc;
}

enum errc migrate_source_probe(const struct command_call *call, const char *bucket, struct error *e)
{
    json_t *answer = NULL;
    const enum errc rc = ask(call, "count", bucket, NULL, &answer, e);
    json_decref(answer);
    return rc;
}

static void number_add(json_t *sum, const char *name, long long more)
{
    (void)json_object_set_new(sum, name, json_integer(format_number(sum, name) + more));
}

static void counts_add(json_t *sum, const json_t *part)
{
    static const char *const names[] = { "objects", "versions", "delete_markers", "bytes", "archived", "unusable_ids" };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        number_add(sum, names[i], format_number(part, names[i]));
    }
}

static enum errc part_ask(const struct command_call *call, const char *bucket, const char *after, json_t **ret_part, struct error *e)
{
    for (unsigned tries = 1;; tries++) {
        const enum errc rc = ask(call, "count", bucket, after, ret_part, e);
        if (rc == ERRC_OK || after == NULL || tries == COUNT_TRIES) {
            return rc;
        }
        error_clear(e);
        (void)sleep(tries);
    }
}

/* Takes each part in turn. A source whose pages lead back to each other would be counted for ever. */
static enum errc cursor_check(json_t *seen_cursors, const json_t *part, struct error *e)
{
    const char *cursor = json_string_value(json_object_get(part, "next"));
    if (cursor == NULL) {
        return ERRC_OK;
    }
    if (json_object_get(seen_cursors, cursor) != NULL) {
        return error_set(e, ERRC_CORRUPT, "the source's listing does not advance");
    }
    (void)json_object_set_new(seen_cursors, cursor, json_true());
    return ERRC_OK;
}

static enum errc bucket_count(const struct command_call *call, const char *bucket, json_t *row, struct error *e)
{
    const bool shows = isatty(STDERR_FILENO) && !call->json;
    json_t *last = NULL, *seen_cursors = json_object();
    enum errc rc;
    do {
        json_t *part = NULL;
        if (shows) {
            (void)fprintf(stderr, "\r\033[Kcounting %s: %s", bucket, COUNT_OF(format_number(row, "versions"), "version"));
        }
        rc = part_ask(call, bucket, json_string_value(json_object_get(last, "next")), &part, e);
        if (format_number(row, "archived") == 0) {
            (void)json_object_set(row, "archived_keys", json_object_get(part, "archived_keys"));
        }
        counts_add(row, part);
        json_decref(last);
        last = part;
        if (rc == ERRC_OK) {
            rc = cursor_check(seen_cursors, part, e);
        }
    } while (rc == ERRC_OK && json_is_string(json_object_get(last, "next")));
    (void)fputs(shows ? "\r\033[K" : "", stderr);
    json_decref(seen_cursors);
    json_decref(last);
    return rc;
}

static enum errc bucket_add(const struct command_call *call, const char *bucket, json_t *plan, struct error *e)
{
    json_t *row = NULL;
    if (ask(call, "plan", bucket, NULL, &row, e) != ERRC_OK) {
        return error_wrap(e, "%s", bucket);
    }
    (void)json_array_append_new(json_object_get(plan, "buckets"), row);
    counts_add(row, NULL);
    if (json_is_null(json_object_get(row, "refusal")) && bucket_count(call, bucket, row, e) != ERRC_OK) {
        return error_wrap(e, "%s", bucket);
    }
    const long long missing = format_number(row, "bytes") - format_number(row, "bytes_here");
    counts_add(plan, row);
    json_t *quota_room = json_object_get(row, "quota_free_bytes");
    if (quota_room != NULL && json_integer_value(quota_room) < format_number(plan, "free_bytes")) {
        (void)json_object_set(plan, "free_bytes", quota_room);
        (void)json_object_set_new(plan, "limited_by_quota", json_true());
    }
    number_add(plan, "needed_bytes", missing > 0 && !migrate_state_is(row, "finished") ? missing : 0);
    return ERRC_OK;
}

static enum errc plan_fill(const struct command_call *call, json_t *plan, struct error *e)
{
    json_t *names = json_array();
    (void)json_object_set_new(plan, "remote", json_string(call->arguments[0]));
    (void)json_object_set_new(plan, "buckets", json_array());
    (void)json_object_set_new(plan, "limited_by_quota", json_false());
    enum errc rc = migrate_source_buckets(call, names, e);
    for (size_t i = 0; rc == ERRC_OK && i < json_array_size(names); i++) {
        rc = bucket_add(call, json_string_value(json_array_get(names, i)), plan, e);
    }
    (void)json_object_set_new(plan, "fits", json_boolean(format_number(plan, "needed_bytes") <= format_number(plan, "free_bytes")));
    json_decref(names);
    return rc;
}

int migrate_plan_command(const struct command_call *call)
{
    struct error e = ERROR_INIT;
    json_t *plan = NULL;
    if (ask(call, "room", NULL, NULL, &plan, &e) != ERRC_OK || plan_fill(call, plan, &e) != ERRC_OK) {
        json_decref(plan);
        return admin_fail(&e);
    }
    return admin_answer_print(call, plan, migrate_format_plan);
}
