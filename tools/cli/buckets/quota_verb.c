/* `cairn quota` */
#include "common/base/mem.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/buckets/limit_format.h"
#include "tools/cli/buckets/limit_options.h"

#include <stdio.h>

#define BUCKETS_SHOWN 20

static const struct limit_option limit_rows[] = {
    { "--size", "max_bytes", true, 0 },       { "--objects", "max_objects", false, 0 },
    { "--soft-size", "soft_bytes", true, 0 }, { "--soft-objects", "soft_objects", false, 0 },
    { NULL, NULL, false, 0 },
};

static void buckets_print(const json_t *json)
{
    const json_t *buckets = json_object_get(json, "buckets");
    long long count = format_number(json, "bucket_count");
    long long unassigned = format_number(json, "unassigned_bucket_count");
    (void)printf("%-7s  %s", "buckets", count == 0 ? "-" : "");
    for (size_t i = 0; i < json_array_size(buckets) && i < BUCKETS_SHOWN; i++) {
        (void)printf("%s%s", i > 0 ? ", " : "", json_string_value(json_array_get(buckets, i)));
    }
    if (count > BUCKETS_SHOWN) {
        (void)printf(" and %lld more", count - BUCKETS_SHOWN);
    }
    (void)putchar('\n');
    if (unassigned > 0) {
        (void)printf("\n%lld %s in this user's account %s for no user. To assign one to this user: cairn quota assign BUCKET %s\n",
                     unassigned, unassigned == 1 ? "bucket" : "buckets", unassigned == 1 ? "counts" : "count", format_text(json, "name"));
    }
}

static bool is_beyond(const json_t *quota, const char *used, const char *limit)
{
    return json_is_integer(json_object_get(quota, limit)) && format_number(quota, used) > format_number(quota, limit);
}

static void format_holder(const json_t *json)
{
    size_t index;
    json_t *quota;
    bool beyond = false;
    format_quota_lines("quotas", 7, json_object_get(json, "quotas"));
    if (json_object_get(json, "buckets") != NULL) {
        buckets_print(json);
    } else {
        (void)printf("%-7s  %s\n", "user", format_text(json, "quota_user"));
    }
    json_array_foreach(json_object_get(json, "quotas"), index, quota) {
        beyond = beyond || is_beyond(quota, "bytes", "max_bytes") || is_beyond(quota, "objects", "max_objects");
    }
    if (beyond) {
        (void)printf("\nMore is stored than a quota allows: writes are refused until enough is deleted. Reads and deletes still work.\n");
    }
}

static void format_removed(const json_t *json)
{
    (void)printf("The %s %s no longer has a quota.\n", format_text(json, "scope"), format_text(json, "name"));
}

int quota_show_command(const struct command_call *call)
{
    if (call->argument_count < 2) {
        return call->argument_count == 0 ? quota_list_command(call) : admin_syntax_fail(call, "NAME is missing");
    }
    char *name = admin_escape(call->arguments[1]);
    char *target = mem_format("/admin/v1/quotas/%s?name=%s", call->arguments[0], name);
    int status = admin_request_print(call, "GET", target, NULL, format_holder);
    mem_free(target);
    mem_free(name);
    return status;
}

int quota_set_command(const struct command_call *call)
{
    return limit_options_post(call, limit_rows, "/admin/v1/quotas", limit_options_body(call), format_holder);
}

int quota_remove_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/quotas/remove", limit_options_body(call), format_removed);
}

int quota_list_command(const struct command_call *call)
{
    const struct admin_pages pages = { "/admin/v1/quotas?", "quotas", format_quota_header, "There are no quotas.", format_quota_row, NULL };
    return admin_pages_print(call, &pages);
}

int quota_assign_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/quotas/assign",
                            json_pack("{s:s,s:s?}", "bucket", call->arguments[0], "user", call->arguments[1]), format_holder);
}
