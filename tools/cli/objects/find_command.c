/* `cairn find` */
#include "common/base/duration.h"
#include "common/base/env.h"
#include "common/base/mem.h"
#include "gateway/s3/s3_time.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/objects/composed_text.h"
#include "tools/cli/objects/entry_table.h"

#include <fnmatch.h>
#include <locale.h>
#include <unistd.h>

/* Both ends are excluded. */
struct bounds {
    bool has_low, has_high;
    uint64_t low, high;
};

struct search {
    struct object_url url;
    const char *name, *name_any_case, *path; /* NULL: any */
    struct bounds bytes, modified_ms;
    bool prints_raw;
    struct entry_table table;
};

/* ---- the conditions ---- */

static enum errc size_read(const struct command_call *call, const char *option, bool *ret_is_given, uint64_t *ret, struct error *e)
{
    *ret_is_given = command_has(call, option);
    if (*ret_is_given && !amount_text_read_size(command_value(call, option), ret)) {
        return error_set(e, ERRC_INVALID, "%s must be a size such as 500kB or 2GiB", option);
    }
    return ERRC_OK;
}

static bool time_parse(const char *text, uint64_t *ret_ms)
{
    const uint64_t now_ms = env_wall_ms(env_real()), age_s = duration_seconds(text, now_ms / 1000);
    if (age_s > 0) {
        *ret_ms = now_ms - age_s * 1000;
        return true;
    }
    char *midnight = mem_format("%sT00:00:00Z", text);
    const bool is_time = s3_time_parse_iso(slice_str(text), ret_ms) || s3_time_parse_iso(slice_str(midnight), ret_ms);
    mem_free(midnight);
    return is_time;
}

static enum errc time_read(const struct command_call *call, const char *option, bool *ret_is_given, uint64_t *ret_ms, struct error *e)
{
    *ret_is_given = command_has(call, option);
    if (*ret_is_given && !time_parse(command_value(call, option), ret_ms)) {
        return error_set(e, ERRC_INVALID, "%s must be 2026-12-24T18:00:00Z, 2026-12-24, or an age such as 90m or 7d", option);
    }
    return ERRC_OK;
}

static enum errc search_read(const struct command_call *call, struct search *search, struct error *e)
{
    struct bounds *bytes = &search->bytes, *times = &search->modified_ms;
    if ((search->name != NULL && strchr(search->name, '/') != NULL) ||
        (search->name_any_case != NULL && strchr(search->name_any_case, '/') != NULL)) {
        return error_set(e, ERRC_INVALID, "a name has no slash: use --path to match the whole key");
    }
    if (search->prints_raw && (call->json || isatty(STDOUT_FILENO))) {
        return error_set(e, ERRC_INVALID, "--print0 is for a pipe or a file, and cannot be combined with --json");
    }
    if (size_read(call, "--larger", &bytes->has_low, &bytes->low, e) != ERRC_OK ||
        size_read(call, "--smaller", &bytes->has_high, &bytes->high, e) != ERRC_OK ||
        time_read(call, "--newer-than", &times->has_low, &times->low, e) != ERRC_OK ||
        time_read(call, "--older-than", &times->has_high, &times->high, e) != ERRC_OK) {
        return e->code;
    }
    return object_url_parse(call->arguments[0], &search->url, e);
}

static bool is_within(const struct bounds *bounds, uint64_t value)
{
    return (!bounds->has_low || value > bounds->low) && (!bounds->has_high || value < bounds->high);
}

/* macOS writes an accent as a character of its own, and most keyboards do not. */
static bool pattern_matches(const char *pattern, const char *text, int flags)
{
    if (pattern == NULL || fnmatch(pattern, text, flags) == 0) {
        return true;
    }
    char *composed_pattern = composed_text(pattern), *composed = composed_text(text);
    const bool matches = fnmatch(composed_pattern, composed, flags) == 0;
    mem_free(composed_pattern);
    mem_free(composed);
    return matches;
}

static bool entry_matches(const struct search *search, const struct listed_entry *entry)
{
    char key[S3_KEY_BYTES_MAX + 1]; /* a folder's marker has the folder's name */
    (void)snprintf(key, sizeof(key), "%.*s", (int)strlen(entry->key) - object_key_is_folder(entry->key), entry->key);
    const char *name = object_key_last_name(key);
    return is_within(&search->bytes, entry->size_bytes) && is_within(&search->modified_ms, entry->modified_ms) &&
           pattern_matches(search->name, name, 0) && pattern_matches(search->name_any_case, name, FNM_CASEFOLD) &&
           pattern_matches(search->path, entry->key, 0);
}

/* ---- the results ---- */

static void format_row(const json_t *row)
{
    (void)puts(format_text(row, "url"));
}

static enum errc entry_visit(void *data, const struct listed_entry *entry, struct error *e)
{
    struct search *search = data;
    if (!entry_matches(search, entry)) {
        return ERRC_OK;
    }
    if (search->prints_raw) {
        const bool is_written = printf("s3://%s/%s%c", search->url.bucket, entry->key, '\0') >= 0;
        return is_written ? ERRC_OK : error_set(e, ERRC_IO, "cannot write to standard output");
    }
    json_t *row = entry_table_row(entry);
    (void)json_object_set_new(row, "url", json_sprintf("s3://%s/%s", search->url.bucket, entry->key));
    return entry_table_print(&search->table, row, e);
}

static enum errc find_run(const struct command_call *call, struct s3_session *session, struct error *e)
{
    struct search search = {
        .name = command_value(call, "--name"),
        .name_any_case = command_value(call, "--iname"),
        .path = command_value(call, "--path"),
        .prints_raw = command_has(call, "--print0"),
        .table = { .is_json = call->json, .format = format_row },
    };
    const struct object_listing listing = { .url = &search.url, .scope = LISTING_TREE, .visit = entry_visit, .data = &search };
    if (search_read(call, &search, e) != ERRC_OK || object_listing_run_named(session, &listing, e) != ERRC_OK) {
        return e->code;
    }
    entry_table_end(&search.table);
    return ERRC_OK;
}

int find_command(const struct command_call *call)
{
    /* Keys are UTF-8, whatever the user's locale is. Without this locale, patterns work on bytes. No other thread runs yet. */
    (void)setlocale(LC_CTYPE, "C.UTF-8");
    return s3_session_command(call, find_run);
}
