/* `cairn bucket grants` */
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/objects/dialog.h"
#include "tools/cli/objects/grant_statement.h"
#include "tools/cli/objects/policy_edit.h"
#include "tools/cli/objects/publication.h"

#define ROW_FORMAT "%-24s  %-11s  "

/* One row has all rights of a grantee in one folder. */
static json_t *row_obtain(json_t *rows, const struct grant_terms *terms)
{
    json_t *user = terms->user_arn != NULL ? json_string(object_key_last_name(terms->user_arn)) : json_null();
    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);
        if (json_equal(json_object_get(row, "user"), user) && strcmp(format_text(row, "prefix"), terms->place.key) == 0) {
            json_decref(user);
            return row;
        }
    }
    json_t *row = json_pack("{s:o,s:b,s:s,s:b,s:b}", "user", user, "public", terms->user_arn == NULL, "prefix", terms->place.key, "read",
                            false, "write", false);
    (void)json_array_append_new(rows, row);
    return row;
}

static json_t *result_make(const char *bucket, const json_t *statements, const char *block_holder)
{
    json_t *rows = json_array();
    json_int_t other_count = 0;
    for (size_t i = 0; i < json_array_size(statements); i++) {
        struct grant_terms terms;
        if (grant_statement_read(json_array_get(statements, i), bucket, &terms)) {
            (void)json_object_set_new(row_obtain(rows, &terms), terms.right == GRANT_READ ? "read" : "write", json_true());
        } else {
            other_count++;
        }
    }
    return json_pack("{s:s,s:o,s:I,s:s?}", "bucket", bucket, "grants", rows, "other_statements", other_count, "public_blocked_by",
                     block_holder);
}

static const char *rights_text(const json_t *row, bool is_blocked)
{
    if (format_flag(row, "public")) {
        return is_blocked ? "blocked" : "download";
    }
    if (!format_flag(row, "write")) {
        return "read";
    }
    return format_flag(row, "read") ? "read, write" : "write";
}

static void format_grants(const json_t *json)
{
    const json_t *rows = json_object_get(json, "grants");
    const bool is_blocked = json_is_string(json_object_get(json, "public_blocked_by"));
    const long long other_count = format_number(json, "other_statements");
    (void)printf(ROW_FORMAT "%s\n", "WHO", "RIGHTS", "WHERE");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        (void)printf(ROW_FORMAT "s3://%s/%s\n", format_flag(row, "public") ? "(public)" : format_text(row, "user"),
                     rights_text(row, is_blocked), format_text(json, "bucket"), format_text(row, "prefix"));
    }
    (void)fflush(stdout);
    if (is_blocked) {
        dialog_say("the %s's public access block stops public downloads", format_text(json, "public_blocked_by"));
    }
    if (other_count > 0) {
        dialog_say("the bucket's policy also has %lld other statement%s", other_count, dialog_plural((uint64_t)other_count));
    }
}

static enum errc grants_run(const struct command_call *call, struct s3_session *session, struct error *e)
{
    struct object_url url;
    json_auto_t *statements = NULL;
    if (object_url_parse_bucket(call->arguments[0], &url, e) != ERRC_OK ||
        policy_edit_read(session, url.bucket, &statements, e) != ERRC_OK) {
        return e->code;
    }
    struct grant_owner owner;
    struct error unknown = ERROR_INIT;
    const bool knows_users = grant_owner_find(&owner, &call->connection, url.bucket, &unknown) == ERRC_OK;
    if (!knows_users || grant_owner_stale_drop(&owner, statements, e) == ERRC_OK) {
        const char *block_holder = publication_block_holder(session, &owner, url.bucket, PUBLIC_BLOCK_ACCESS);
        (void)admin_answer_print(call, result_make(url.bucket, statements, block_holder), format_grants);
    }
    grant_owner_done(&owner);
    return e->code;
}

int bucket_grants_command(const struct command_call *call)
{
    return s3_session_command(call, grants_run);
}
