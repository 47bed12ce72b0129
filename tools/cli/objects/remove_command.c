/* `cairn rm` */
#include "common/base/mem.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/objects/dialog.h"
#include "tools/cli/objects/removal.h"

struct search {
    const char *version_id; /* NULL: the current version */
    bool is_found;
};

static const char *wildcard_hint(const char *key)
{
    return strchr(key, '*') != NULL ? " (a '*' in a key is not a wildcard)" : "";
}

static enum errc entry_match(void *data, const struct listed_entry *entry, struct error *e)
{
    struct search *search = data;
    (void)e;
    if (search->version_id == NULL || (entry->version_id != NULL && strcmp(entry->version_id, search->version_id) == 0)) {
        search->is_found = true;
    }
    return ERRC_OK;
}

/* DeleteObject succeeds for a missing key, which would hide a typing error and leave a delete marker. */
static enum errc one_remove(const struct command_call *call, struct s3_session *session, struct removal *removal, struct error *e)
{
    struct search search = { .version_id = command_value(call, "--version-id") };
    const struct object_listing listing = { removal->url, LISTING_KEY, search.version_id != NULL, entry_match, &search };
    const enum errc rc = object_listing_run(session, &listing, e);
    if (rc != ERRC_OK && rc != ERRC_DENIED) { /* keys that may delete need not be allowed to list */
        return rc;
    }
    error_clear(e);
    if (rc == ERRC_OK && !search.is_found && search.version_id != NULL) {
        return error_set(e, ERRC_NOT_FOUND, "%.150s has no such version: see 'cairn ls --versions'", call->arguments[0]);
    }
    if (rc == ERRC_OK && !search.is_found) {
        return error_set(e, ERRC_NOT_FOUND, "there is no object %.150s; to remove a folder, add -r%s", call->arguments[0],
                         wildcard_hint(removal->url->key));
    }
    return removal_run_one(removal, session, removal->url->key, search.version_id != NULL ? search.version_id : "", e);
}

static enum errc many_remove(const struct command_call *call, struct s3_session *session, struct removal *removal, struct error *e)
{
    const struct object_url *url = removal->url;
    const bool is_recursive = command_has(call, "--recursive");
    const char *relation = is_recursive ? "under" : "at";
    const struct object_listing listing = { url, is_recursive ? LISTING_TREE : LISTING_KEY, removal->has_versions, removal_add, removal };
    if (object_listing_run(session, &listing, e) != ERRC_OK) {
        return e->code;
    }
    if (removal->listed_count == 0 && url->key[0] != '\0') {
        return error_set(e, ERRC_NOT_FOUND, "there are no objects %s s3://%s/%s%s", relation, url->bucket, url->key,
                         wildcard_hint(url->key));
    }
    char *amount = removal_describe(removal);
    char *what = mem_format("%s %s s3://%s/%s%s", amount, relation, url->bucket, url->key, removal->has_versions ? ", permanently" : "");
    const enum errc rc = dialog_confirm(call, what, e);
    mem_free(what);
    mem_free(amount);
    return rc == ERRC_OK ? removal_run(removal, session, e) : rc;
}

static void format_removed(const json_t *json)
{
    const long long removed = format_number(json, "removed");
    (void)printf("Removed %lld %s%s.\n", removed, format_flag(json, "versions") ? "version" : "object", dialog_plural((uint64_t)removed));
    if (format_number(json, "delete_markers") > 0) {
        (void)puts("The bucket is versioned: 'cairn ls --versions' shows the versions that remain.");
    }
}

static enum errc rm_run(const struct command_call *call, struct s3_session *session, struct error *e)
{
    const bool is_recursive = command_has(call, "--recursive"), takes_all_versions = command_has(call, "--all-versions");
    const char *version_id = command_value(call, "--version-id");
    if (version_id != NULL && (is_recursive || takes_all_versions)) {
        return error_set(e, ERRC_INVALID, "--version-id names one version, and cannot be combined with -r or --all-versions");
    }
    struct object_url url;
    enum errc rc = is_recursive ? object_url_parse(call->arguments[0], &url, e) : object_url_parse_object(call->arguments[0], &url, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (is_recursive) {
        object_url_make_folder(&url);
    }
    struct removal removal = { .url = &url, .has_versions = takes_all_versions || version_id != NULL };
    rc = is_recursive || takes_all_versions ? many_remove(call, session, &removal, e) : one_remove(call, session, &removal, e);
    if (rc == ERRC_OK || removal.removed_count > 0 || (call->json && removal.failed_count > 0)) {
        json_t *totals =
            json_pack("{s:I,s:I,s:I,s:b}", "removed", (json_int_t)removal.removed_count, "failed", (json_int_t)removal.failed_count,
                      "delete_markers", (json_int_t)removal.marked_count, "versions", removal.has_versions);
        (void)admin_answer_print(call, totals, format_removed);
    }
    removal_done(&removal);
    return rc;
}

int rm_command(const struct command_call *call)
{
    return s3_session_command(call, rm_run);
}
