/* `cairn ls` */
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/objects/entry_table.h"

static void format_row(const json_t *row)
{
    char amount[FORMAT_AMOUNT_BYTES];
    const char *type = format_text(row, "type");
    if (strcmp(type, "bucket") == 0) {
        (void)printf("%-24s  s3://%s/\n", format_text(row, "created"), format_text(row, "name"));
        return;
    }
    const char *size = strcmp(type, "object") == 0 ? format_bytes(format_number(row, "bytes"), amount) : type;
    (void)printf("%-24s  %13s  ", format_text(row, "modified"), size);
    if (json_object_get(row, "version_id") != NULL) {
        (void)printf("%-32s  %-6s  ", format_text(row, "version_id"), format_flag(row, "latest") ? "latest" : "-");
    }
    (void)printf("%s\n", format_text(row, "key"));
}

static enum errc entry_print(void *data, const struct listed_entry *entry, struct error *e)
{
    return entry_table_print(data, entry_table_row(entry), e);
}

static enum errc bucket_print(void *data, const char *name, const char *created, struct error *e)
{
    return entry_table_print(data, json_pack("{s:s,s:s,s:s}", "type", "bucket", "name", name, "created", created), e);
}

static enum errc buckets_print(const struct command_call *call, struct s3_session *session, struct entry_table *table, struct error *e)
{
    if (command_has(call, "--recursive") || command_has(call, "--versions")) {
        return error_set(e, ERRC_INVALID, "-r and --versions need a bucket");
    }
    return bucket_listing_run(session, bucket_print, table, e);
}

static enum errc objects_print(const struct command_call *call, struct s3_session *session, struct entry_table *table, struct error *e)
{
    struct object_url url;
    const enum listing_scope scope = command_has(call, "--recursive") ? LISTING_TREE : LISTING_FOLDER;
    const struct object_listing listing = { &url, scope, command_has(call, "--versions"), entry_print, .data = table };
    return object_url_parse(call->arguments[0], &url, e) == ERRC_OK ? object_listing_run_named(session, &listing, e) : e->code;
}

static enum errc ls_run(const struct command_call *call, struct s3_session *session, struct error *e)
{
    struct entry_table table = { .is_json = call->json, .format = format_row };
    const bool lists_buckets = call->argument_count == 0 || strcmp(call->arguments[0], "s3://") == 0;
    const enum errc rc = lists_buckets ? buckets_print(call, session, &table, e) : objects_print(call, session, &table, e);
    if (rc == ERRC_OK) {
        entry_table_end(&table);
    }
    return rc;
}

int ls_command(const struct command_call *call)
{
    return s3_session_command(call, ls_run);
}
