/* `cairn ls` */
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/objects/object_listing.h"
#include "tools/cli/terminal.h"

#define JSON_OPENING "{\"entries\": ["

/* Rows are printed as they arrive, also as JSON. */
struct table {
    bool is_json;
    uint64_t row_count;
};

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

static void row_print(struct table *table, json_t *row)
{
    if (table->is_json) {
        (void)fputs(table->row_count == 0 ? JSON_OPENING "\n  " : ",\n  ", stdout);
        terminal_json_print(row, stdout, JSON_PRESERVE_ORDER);
    } else {
        terminal_format(row, format_row);
    }
    table->row_count++;
    json_decref(row);
}

static enum errc entry_print(void *data, const struct listed_entry *entry, struct error *e)
{
    static const char *const types[] = { [LISTED_OBJECT] = "object", [LISTED_FOLDER] = "folder", [LISTED_DELETE_MARKER] = "delete-marker" };
    json_t *row = json_pack("{s:s,s:s,s:s*,s:s*,s:s*,s:s*}", "type", types[entry->kind], "key", entry->key, "modified", entry->modified,
                            "etag", entry->etag, "storage_class", entry->storage_class, "version_id", entry->version_id);
    if (entry->kind == LISTED_OBJECT) {
        (void)json_object_set_new(row, "bytes", json_integer((json_int_t)entry->size_bytes));
    }
    if (entry->version_id != NULL) {
        (void)json_object_set_new(row, "latest", json_boolean(entry->is_latest));
    }
    row_print(data, row);
    return ferror(stdout) ? error_set(e, ERRC_IO, "cannot write to standard output") : ERRC_OK;
}

static enum errc buckets_print(const struct command_call *call, struct s3_session *session, struct table *table, struct error *e)
{
    if (command_has(call, "--recursive") || command_has(call, "--versions")) {
        return error_set(e, ERRC_INVALID, "-r and --versions need a bucket");
    }
    struct s3_call request;
    struct s3_xml_node *root;
    s3_call_init(&request, "GET", slice_str(""), SLICE_EMPTY);
    const enum errc rc = s3_session_run_xml(session, &request, "ListAllMyBucketsResult", &root, e);
    for (const struct s3_xml_node *node = s3_xml_child(s3_xml_child(root, "Buckets"), "Bucket"); node != NULL; node = s3_xml_again(node)) {
        const struct slice name = s3_xml_child_text(node, "Name"), created = s3_xml_child_text(node, "CreationDate");
        row_print(table, json_pack("{s:s,s:s%,s:s%}", "type", "bucket", "name", name.data, name.len, "created", created.data, created.len));
    }
    s3_call_end(&request);
    return rc == ERRC_DENIED ? error_wrap(e, "these keys may not list buckets; try 'cairn ls s3://BUCKET'") : rc;
}

/* A name without a final slash can be an object, a folder, or both. */
static enum errc objects_print(const struct command_call *call, struct s3_session *session, struct table *table, struct error *e)
{
    struct object_url url;
    if (object_url_parse(call->arguments[0], &url, e) != ERRC_OK) {
        return e->code;
    }
    struct object_listing listing = { &url, LISTING_KEY, command_has(call, "--versions"), entry_print, table };
    if (!object_key_is_folder(url.key) && object_listing_run(session, &listing, e) != ERRC_OK && e->code != ERRC_DENIED) {
        return e->code;
    }
    error_clear(e); /* a policy may allow the prefix only with its slash */
    object_url_make_folder(&url);
    listing.scope = command_has(call, "--recursive") ? LISTING_TREE : LISTING_FOLDER;
    if (strlen(url.key) <= S3_KEY_BYTES_MAX && object_listing_run(session, &listing, e) != ERRC_OK) {
        return e->code;
    }
    if (table->row_count == 0 && url.key[0] != '\0') {
        return error_set(e, ERRC_NOT_FOUND, "there is no object or folder %s", call->arguments[0]);
    }
    return ERRC_OK;
}

static enum errc ls_run(const struct command_call *call, struct s3_session *session, struct error *e)
{
    struct table table = { .is_json = call->json };
    const bool lists_buckets = call->argument_count == 0 || strcmp(call->arguments[0], "s3://") == 0;
    const enum errc rc = lists_buckets ? buckets_print(call, session, &table, e) : objects_print(call, session, &table, e);
    if (rc == ERRC_OK && call->json) { /* after an error the document stays open, so that it cannot pass for complete */
        (void)puts(table.row_count == 0 ? JSON_OPENING "]}" : "\n]}");
    }
    return rc;
}

int ls_command(const struct command_call *call)
{
    return s3_session_command(call, ls_run);
}
