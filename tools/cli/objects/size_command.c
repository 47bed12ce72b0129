/*
 * `cairn du`
 *
 * Keys arrive in order, so those of one folder arrive together. Only the folders that contain the last key are kept.
 */
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/objects/dialog.h"
#include "tools/cli/objects/entry_table.h"

#define DEPTH_MAX 64

struct folder_total {
    size_t key_len; /* the folder is this much of the last key */
    uint64_t bytes, object_count;
};

struct tally {
    struct s3_session *session;
    uint64_t depth;
    bool has_versions;
    struct entry_table table;

    struct object_url url;
    char last_key[S3_KEY_BYTES_MAX + 1];
    struct folder_total open[DEPTH_MAX + 1]; /* the first is the argument */
    unsigned open_count;
};

static void format_row(const json_t *row)
{
    char amount[FORMAT_AMOUNT_BYTES];
    const bool has_versions = json_object_get(row, "versions") != NULL;
    const long long count = format_number(row, has_versions ? "versions" : "objects");
    (void)printf("%10s  %10lld %s%-1s  %s\n", format_bytes(format_number(row, "bytes"), amount), count, has_versions ? "version" : "object",
                 dialog_plural((uint64_t)count), format_text(row, "url"));
}

static enum errc total_print(struct tally *tally, const struct folder_total *total, const char *key, struct error *e)
{
    json_t *url = json_sprintf("s3://%s/%.*s", tally->url.bucket, (int)total->key_len, key);
    json_t *row = json_pack("{s:o,s:I,s:I}", "url", url, "bytes", (json_int_t)total->bytes, tally->has_versions ? "versions" : "objects",
                            (json_int_t)total->object_count);
    return entry_table_print(&tally->table, row, e);
}

/* Prints the subfolders that do not contain the key. */
static enum errc folders_close(struct tally *tally, const char *key, struct error *e)
{
    while (tally->open_count > 1 && strncmp(key, tally->last_key, tally->open[tally->open_count - 1].key_len) != 0) {
        if (total_print(tally, &tally->open[--tally->open_count], tally->last_key, e) != ERRC_OK) {
            return e->code;
        }
    }
    return ERRC_OK;
}

static void folders_open(struct tally *tally, const char *key)
{
    size_t at = tally->open[tally->open_count - 1].key_len;
    if (tally->open_count == 1 && !object_key_is_folder(tally->url.key) && key[at] == '/') { /* the argument was typed without it */
        at++;
    }
    for (const char *slash; tally->open_count <= tally->depth && (slash = strchr(key + at, '/')) != NULL;) {
        at = (size_t)(slash - key) + 1;
        tally->open[tally->open_count++] = (struct folder_total){ .key_len = at };
    }
    (void)snprintf(tally->last_key, sizeof(tally->last_key), "%s", key);
}

static enum errc entry_add(void *data, const struct listed_entry *entry, struct error *e)
{
    struct tally *tally = data;
    if (entry->kind != LISTED_OBJECT || folders_close(tally, entry->key, e) != ERRC_OK) {
        return e->code;
    }
    folders_open(tally, entry->key);
    for (unsigned i = 0; i < tally->open_count; i++) {
        tally->open[i].bytes += entry->size_bytes;
        tally->open[i].object_count++;
    }
    return ERRC_OK;
}

static enum errc place_measure(struct tally *tally, const char *place, struct error *e)
{
    const struct object_listing listing = { &tally->url, LISTING_TREE, tally->has_versions, entry_add, .data = tally };
    if (object_url_parse(place, &tally->url, e) != ERRC_OK) {
        return e->code;
    }
    tally->open[0] = (struct folder_total){ .key_len = strlen(tally->url.key) };
    tally->open_count = 1;
    if (object_listing_run_named(tally->session, &listing, e) != ERRC_OK || folders_close(tally, "", e) != ERRC_OK) {
        return e->code;
    }
    return total_print(tally, &tally->open[0], tally->url.key, e);
}

struct survey {
    struct tally tally;
    uint64_t failed_count;
};

/* One place that cannot be listed does not hide the others. */
static enum errc place_visit(void *data, const char *place, const char *created, struct error *e)
{
    struct survey *survey = data;
    (void)created;
    if (place_measure(&survey->tally, place, e) == ERRC_DENIED || e->code == ERRC_NOT_FOUND) {
        dialog_say("%s: %s", place, e->text);
        survey->failed_count++;
        error_clear(e);
    }
    return e->code;
}

static enum errc du_run(const struct command_call *call, struct s3_session *session, struct error *e)
{
    struct survey survey = { .tally = { .session = session,
                                        .has_versions = command_has(call, "--versions"),
                                        .table = { .is_json = call->json, .format = format_row } } };
    const char *depth = command_value(call, "--depth");
    if (depth != NULL && (!amount_text_read_count(depth, &survey.tally.depth) || survey.tally.depth > DEPTH_MAX)) {
        return error_set(e, ERRC_INVALID, "--depth must be a number from 0 to %d", DEPTH_MAX);
    }
    enum errc rc = call->argument_count == 0 ? bucket_listing_run(session, place_visit, &survey, e) : ERRC_OK;
    for (unsigned i = 0; i < call->argument_count && rc == ERRC_OK; i++) {
        rc = place_visit(&survey, call->arguments[i], NULL, e);
    }
    if (rc == ERRC_OK && survey.failed_count > 0) {
        return error_set(e, ERRC_IO, "not everything could be measured");
    }
    if (rc == ERRC_OK) {
        entry_table_end(&survey.tally.table);
    }
    return rc;
}

int du_command(const struct command_call *call)
{
    return s3_session_command(call, du_run);
}
