/* `cairn stat` */
#include "common/base/checksum.h"
#include "gateway/s3/s3_meta.h"
#include "gateway/s3/s3_time.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/objects/dialog.h"
#include "tools/cli/objects/entry_table.h"
#include "tools/cli/objects/object_head.h"
#include "tools/cli/terminal.h"

#define LABEL_FORMAT "  %-20s  "

static const struct detail {
    const char *header, *member, *label;
} details[] = {
    { "ETag", "etag", "ETag" },
    { "Content-Type", "content_type", "type" },
    { "Content-Encoding", "content_encoding", "encoding" },
    { "Content-Language", "content_language", "language" },
    { "Content-Disposition", "content_disposition", "disposition" },
    { "Cache-Control", "cache_control", "cache control" },
    { "Expires", "expires", "cache expiry" },
    { "x-amz-website-redirect-location", "redirect", "redirect" },
    { "x-amz-version-id", "version_id", "version" },
    { "x-amz-storage-class", "storage_class", "storage class" },
    { "x-amz-restore", "restore", "restore" },
    { SSE_HEADER_MODE, "encryption", "encryption" },
    { SSE_HEADER_KEY, "kms_key", "KMS key" },
    { "x-amz-object-lock-mode", "lock_mode", "lock mode" },
    { "x-amz-object-lock-retain-until-date", "retain_until", "locked until" },
    { "x-amz-object-lock-legal-hold", "legal_hold", "legal hold" },
    { "x-amz-object-lock-event-hold", "event_hold", "event hold" },
    { "x-amz-replication-status", "replication", "replication" },
    { "x-amz-expiration", "expiration", "lifecycle" },
};
#define DETAIL_COUNT (sizeof(details) / sizeof(details[0]))

static json_t *metadata_json(struct s3_call *head)
{
    json_t *metadata = json_object();
    struct s3_header header;
    for (struct slice lines = enc_slice(&head->answer_headers); object_head_next_metadata(&lines, &header);) {
        const size_t prefix_len = s3_name_starts(header.name, "x-amz-meta-") ? strlen("x-amz-meta-") : 0;
        const struct slice name = slice_skip(header.name, prefix_len);
        (void)s3_meta_decode(&head->arena, header.value, &header.value); /* otherwise it is shown encoded */
        (void)json_object_setn_new(metadata, (const char *)name.data, name.len, terminal_json_string(header.value));
    }
    return metadata;
}

static json_t *checksums_json(const struct s3_call *head)
{
    json_t *checksums = json_object();
    for (enum checksum_kind kind = CHECKSUM_NONE + 1; kind < CHECKSUM_KIND_COUNT; kind++) {
        const struct slice value = s3_call_answer_header(head, checksum_header(kind));
        if (value.len > 0) {
            (void)json_object_set_new(checksums, checksum_name(kind), terminal_json_string(value));
        }
    }
    return checksums;
}

static json_t *object_json(const struct object_url *url, struct s3_call *head)
{
    char modified[S3_TIME_ISO_BYTES] = "";
    uint64_t modified_ms;
    if (s3_time_parse_http(s3_call_answer_header(head, "Last-Modified"), &modified_ms)) {
        s3_time_iso_seconds(modified_ms, modified);
    }
    json_t *row = json_pack("{s:s+++,s:s,s:I,s:s,s:s}", "url", "s3://", url->bucket, "/", url->key, "key", url->key, "bytes",
                            (json_int_t)object_head_bytes(head), "modified", modified, "storage_class", "STANDARD");
    for (size_t i = 0; i < DETAIL_COUNT; i++) {
        const struct slice value = s3_call_answer_header(head, details[i].header);
        if (value.len > 0) {
            (void)json_object_set_new(row, details[i].member, terminal_json_string(value));
        }
    }
    (void)json_object_set_new(row, "checksums", checksums_json(head));
    (void)json_object_set_new(row, "metadata", metadata_json(head));
    return row;
}

static void pairs_print(const json_t *row, const char *member, const char *label)
{
    const char *name;
    json_t *value;
    json_object_foreach(json_object_get(row, member), name, value)
    {
        (void)printf(LABEL_FORMAT "%s: %s\n", label, name, json_string_value(value));
    }
}

static void format_object(const json_t *row)
{
    char amount[FORMAT_AMOUNT_BYTES];
    const long long bytes = format_number(row, "bytes");
    (void)printf("%s\n" LABEL_FORMAT "%s (%lld byte%s)\n", format_text(row, "url"), "size", format_bytes(bytes, amount), bytes,
                 dialog_plural((uint64_t)bytes));
    (void)printf(LABEL_FORMAT "%s\n", "modified", format_text(row, "modified"));
    for (size_t i = 0; i < DETAIL_COUNT; i++) {
        if (json_object_get(row, details[i].member) != NULL) {
            (void)printf(LABEL_FORMAT "%s\n", details[i].label, format_text(row, details[i].member));
        }
    }
    pairs_print(row, "checksums", "checksum");
    pairs_print(row, "metadata", "metadata");
    pairs_print(row, "tags", "tag");
}

static enum errc object_print(struct s3_session *session, const char *name, const char *version_id, struct entry_table *table,
                              struct error *e)
{
    struct object_url url;
    if (object_url_parse(name, &url, e) != ERRC_OK) {
        return e->code;
    }
    if (url.key[0] == '\0') {
        return error_set(e, ERRC_INVALID, "'%s' is a bucket: see 'cairn du', 'cairn bucket versioning' and 'cairn bucket show'", name);
    }
    struct s3_call head;
    json_auto_t *tags = json_object();
    if (object_head_read(session, &url, version_id, &head, e) != ERRC_OK) {
        object_name_explain(session, &url, "'cairn du' shows its size", e);
    } else if (s3_call_answer_header(&head, "x-amz-tagging-count").len == 0 ||
               object_tags_read(session, &url, version_id, tags, e) == ERRC_OK) {
        json_t *row = object_json(&url, &head);
        (void)json_object_set(row, "tags", tags);
        e->code = entry_table_print(table, row, e);
    }
    s3_call_end(&head);
    return e->code;
}

static enum errc stat_run(const struct command_call *call, struct s3_session *session, struct error *e)
{
    const char *version_id = command_value(call, "--version-id");
    struct entry_table table = { .is_json = call->json, .format = format_object };
    if (version_id != NULL && call->argument_count > 1) {
        return error_set(e, ERRC_INVALID, "--version-id applies only to one object");
    }
    for (unsigned i = 0; i < call->argument_count; i++) {
        const enum errc rc = object_print(session, call->arguments[i], version_id, &table, e);
        if (rc == ERRC_INVALID || rc == ERRC_UNAVAILABLE) {
            return rc;
        }
        if (rc != ERRC_OK) {
            dialog_say("%s: %s", call->arguments[i], e->text);
            error_clear(e);
        }
    }
    if (table.row_count < call->argument_count) {
        return error_set(e, ERRC_IO, "%u of %u could not be shown", call->argument_count - (unsigned)table.row_count, call->argument_count);
    }
    entry_table_end(&table);
    return ERRC_OK;
}

int stat_command(const struct command_call *call)
{
    return s3_session_command(call, stat_run);
}
