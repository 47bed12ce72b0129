/* `cairn explain` */

#include "common/base/mem.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"

#define PAGE_EXTENTS 1000

static bool is_same_version(const json_t *all, const json_t *page)
{
    static const char *const members[] = { "version_id", "etag", "size", "last_modified" };
    for (size_t i = 0; i < sizeof(members) / sizeof(members[0]); i++) {
        if (!json_equal(json_object_get(all, members[i]), json_object_get(page, members[i]))) {
            return false;
        }
    }
    return true;
}

static enum errc next_page_join(const struct command_call *call, const char *target, json_t *all, struct error *e)
{
    json_auto_t *page = NULL;
    char *further = mem_format("%s&offset=%lld", target, (long long)json_integer_value(json_object_get(all, "next_offset")));
    const enum errc rc = admin_request(&call->connection, "GET", further, NULL, &page, e);
    mem_free(further);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (!is_same_version(all, page)) {
        return error_set(e, ERRC_CONFLICT, "the object was replaced while its shards were verified: repeat the command");
    }
    json_t *saved = json_object_get(all, "saved_bytes");
    (void)json_integer_set(saved, json_integer_value(saved) + json_integer_value(json_object_get(page, "saved_bytes")));
    (void)json_array_extend(json_object_get(all, "extents"), json_object_get(page, "extents"));
    (void)json_object_del(all, "next_offset");
    (void)json_object_set(all, "next_offset", json_object_get(page, "next_offset")); /* does nothing on the last page */
    return ERRC_OK;
}

static int pages_print(const struct command_call *call, const char *target)
{
    struct error e = ERROR_INIT;
    json_auto_t *all = NULL;
    enum errc rc = admin_request(&call->connection, "GET", target, NULL, &all, &e);
    while (rc == ERRC_OK && json_object_get(all, "next_offset") != NULL) {
        rc = next_page_join(call, target, all, &e);
    }
    return rc == ERRC_OK ? admin_answer_print(call, json_incref(all), format_explain) : admin_fail(&e);
}

int explain_command(const struct command_call *call)
{
    char *bucket = admin_escape(call->arguments[0]);
    char *key = admin_escape(call->arguments[1]);
    char *version = command_has(call, "--version-id") ? admin_escape(command_value(call, "--version-id")) : NULL;
    char *target = mem_format("/admin/v1/explain?limit=%d&bucket=%s&key=%s%s%s", PAGE_EXTENTS, bucket, key,
                              version != NULL ? "&version-id=" : "", version != NULL ? version : "");
    int status = pages_print(call, target);
    mem_free(target);
    mem_free(version);
    mem_free(key);
    mem_free(bucket);
    return status;
}
