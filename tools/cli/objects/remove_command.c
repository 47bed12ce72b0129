/* `cairn rm` */
#include "common/base/mem.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/objects/dialog.h"
#include "tools/cli/objects/object_head.h"
#include "tools/cli/objects/removal.h"

#include <inttypes.h>
#include <stdlib.h>

/* The arguments, in order and without those that another one covers. */
struct targets {
    struct object_url *urls;
    unsigned count;
    bool are_folders;
};

struct search {
    const char *version_id; /* NULL: the current version */
    bool is_found;
};

static int url_compare(const void *a, const void *b)
{
    const struct object_url *left = a, *right = b;
    const int order = strcmp(left->bucket, right->bucket);
    return order != 0 ? order : strcmp(left->key, right->key);
}

/* In a versioned bucket, a key that is removed twice would get two delete markers. */
static void duplicates_drop(struct targets *targets)
{
    qsort(targets->urls, targets->count, sizeof(targets->urls[0]), url_compare);
    unsigned kept = 1;
    for (unsigned i = 1; i < targets->count; i++) {
        const struct object_url *last = &targets->urls[kept - 1], *url = &targets->urls[i];
        const bool is_inside = strcmp(last->bucket, url->bucket) == 0 && slice_starts(slice_str(url->key), slice_str(last->key));
        if (targets->are_folders ? !is_inside : url_compare(last, url) != 0) {
            targets->urls[kept++] = *url;
        }
    }
    targets->count = kept;
}

/* Without quotes, `rm s3://box/my photos/a.jpg` would reach the bucket photos. Only argv still shows how each argument was written. */
static bool has_mixed_spellings(const struct command_call *call)
{
    unsigned url_count = 0;
    for (int at = 0; at < call->argc; at++) {
        url_count += object_url_has_scheme(call->argv[at]);
    }
    return url_count > 0 && url_count < call->argument_count;
}

static enum errc targets_read(const struct command_call *call, struct targets *targets, struct error *e)
{
    if (has_mixed_spellings(call)) {
        return error_set(e, ERRC_INVALID, "only some of the names begin with s3://: put a key that has spaces in quotes");
    }
    for (unsigned i = 0; i < targets->count; i++) {
        struct object_url *url = &targets->urls[i];
        const char *text = call->arguments[i];
        if ((targets->are_folders ? object_url_parse(text, url, e) : object_url_parse_object(text, url, e)) != ERRC_OK) {
            return e->code;
        }
        if (url->key[0] == '\0' && targets->count > 1) { /* as in `rm -r s3://box/my photos`, without quotes */
            return error_set(e, ERRC_INVALID, "'%s' is a whole bucket, which can only be emptied by a command of its own", text);
        }
        if (targets->are_folders) {
            object_url_make_folder(url);
        }
    }
    duplicates_drop(targets);
    return ERRC_OK;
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
static enum errc presence_check(struct s3_session *session, const struct object_url *url, const char *version_id, struct error *e)
{
    struct search search = { .version_id = version_id };
    const struct object_listing listing = { url, LISTING_KEY, version_id != NULL, entry_match, .data = &search };
    if (object_listing_run(session, &listing, e) == ERRC_DENIED) { /* keys that may delete need not be allowed to list */
        error_clear(e);
        return ERRC_OK;
    }
    if (e->code != ERRC_OK || search.is_found) {
        return e->code;
    }
    if (version_id != NULL) {
        return error_set(e, ERRC_NOT_FOUND, "it has no such version: see 'cairn ls --versions'");
    }
    if (object_name_is_folder(session, url)) {
        return error_set(e, ERRC_NOT_FOUND, "this is a folder: add -r");
    }
    return error_set(e, ERRC_NOT_FOUND, "there is no such object%s", object_key_wildcard_hint(url->key));
}

static enum errc one_remove(struct s3_session *session, struct removal *removal, const char *version_id, struct error *e)
{
    const struct object_url *url = removal->url;
    if (presence_check(session, url, version_id, e) != ERRC_OK) {
        removal->failed_count++;
        return e->code;
    }
    return removal_run_one(removal, session, &(struct removal_key){ url->bucket, url->key, version_id != NULL ? version_id : "" }, e);
}

static enum errc each_remove(const struct command_call *call, struct s3_session *session, const struct targets *targets,
                             struct removal *removal, struct error *e)
{
    struct error problem = ERROR_INIT;
    for (unsigned i = 0; i < targets->count && problem.code != ERRC_UNAVAILABLE; i++) {
        error_clear(&problem);
        removal->url = &targets->urls[i];
        if (one_remove(session, removal, command_value(call, "--version-id"), &problem) != ERRC_OK) {
            dialog_say("s3://%s/%s: %s", removal->url->bucket, removal->url->key, problem.text);
        }
    }
    removal->failed_count = targets->count - removal->removed_count;
    if (removal->failed_count > 0) {
        return error_set(e, ERRC_IO, "%" PRIu64 " of %u could not be removed", removal->failed_count, targets->count);
    }
    return ERRC_OK;
}

/* Appends the target to `places`, for the question. */
static enum errc target_list(struct s3_session *session, struct removal *removal, bool is_folder, struct enc *places, struct error *e)
{
    const struct object_url *url = removal->url;
    const char *relation = is_folder ? "under" : "at";
    const uint64_t count_before = removal->listed_count;
    const struct object_listing listing = { url, is_folder ? LISTING_TREE : LISTING_KEY, removal->has_versions, removal_add,
                                            .data = removal };
    if (object_listing_run(session, &listing, e) != ERRC_OK) {
        return e->code;
    }
    if (removal->listed_count == count_before && url->key[0] != '\0') {
        return error_set(e, ERRC_NOT_FOUND, "there are no objects %s s3://%s/%.100s%s", relation, url->bucket, url->key,
                         object_key_wildcard_hint(url->key));
    }
    enc_format(places, "%s s3://%s/%s", places->len == 0 ? relation : ",", url->bucket, url->key);
    return ERRC_OK;
}

static enum errc many_remove(const struct command_call *call, struct s3_session *session, const struct targets *targets,
                             struct removal *removal, struct error *e)
{
    struct enc places = ENC_INIT;
    enum errc rc = ERRC_OK;
    for (unsigned i = 0; i < targets->count && rc == ERRC_OK; i++) {
        removal->url = &targets->urls[i];
        rc = target_list(session, removal, targets->are_folders, &places, e);
    }
    if (rc == ERRC_OK) {
        char *amount = removal_describe(removal);
        char *what =
            mem_format("%s %.*s%s", amount, (int)places.len, (const char *)places.data, removal->has_versions ? ", permanently" : "");
        rc = dialog_confirm(call, what, e);
        mem_free(what);
        mem_free(amount);
    }
    enc_free(&places);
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
    if (version_id != NULL && (is_recursive || takes_all_versions || call->argument_count > 1)) {
        return error_set(e, ERRC_INVALID, "--version-id names one version, and cannot be combined with -r, --all-versions or several keys");
    }
    struct targets targets = { mem_alloc(call->argument_count * sizeof(struct object_url)), call->argument_count, is_recursive };
    struct removal removal = { .has_versions = takes_all_versions || version_id != NULL };
    enum errc rc = targets_read(call, &targets, e);
    if (rc == ERRC_OK && (is_recursive || takes_all_versions)) {
        rc = many_remove(call, session, &targets, &removal, e);
    } else if (rc == ERRC_OK) {
        rc = each_remove(call, session, &targets, &removal, e);
    }
    if (rc == ERRC_OK || removal.removed_count > 0 || (call->json && removal.failed_count > 0)) {
        json_t *totals =
            json_pack("{s:I,s:I,s:I,s:b}", "removed", (json_int_t)removal.removed_count, "failed", (json_int_t)removal.failed_count,
                      "delete_markers", (json_int_t)removal.marked_count, "versions", removal.has_versions);
        (void)admin_answer_print(call, totals, format_removed);
    }
    removal_done(&removal);
    mem_free(targets.urls);
    return rc;
}

int rm_command(const struct command_call *call)
{
    return s3_session_command(call, rm_run);
}
