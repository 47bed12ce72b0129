/* `cairn transform` */
#include "common/base/duration.h"
#include "common/base/mem.h"
#include "tools/cli/accounts_option.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/buckets/journal_verb.h"

#include <stdio.h>
#include <string.h>

static void format_transform(const json_t *row)
{
    char object[FORMAT_AMOUNT_BYTES], answer[FORMAT_AMOUNT_BYTES];
    size_t index;
    json_t *path;
    (void)printf("%s\n  URL      %s\n  Limits   %lld s, %lld at a time, objects up to %s, responses up to %s\n", format_text(row, "name"),
                 format_text(row, "url"), format_number(row, "timeout_seconds"), format_number(row, "parallel"),
                 format_bytes(format_number(row, "max_object_bytes"), object),
                 format_bytes(format_number(row, "max_answer_bytes"), answer));
    accounts_option_print("  Accounts ", row);
    json_array_foreach(json_object_get(row, "paths"), index, path) {
        const json_t *prefix = json_object_get(path, "prefix");
        (void)printf("  Path     %s/", format_text(path, "bucket"));
        format_key(json_string_value(prefix), json_string_length(prefix));
        accounts_option_print("  of account: ", path);
    }
    if (index == 0) {
        (void)printf("  Paths    none: clients request it with ?transform=%s\n", format_text(row, "name"));
    }
}

static void format_transforms(const json_t *json)
{
    size_t index;
    json_t *row;
    json_array_foreach(json_object_get(json, "transforms"), index, row) {
        format_transform(row);
    }
    if (index == 0) {
        (void)printf("There are no transforms.\n");
    }
}

static void format_removed(const json_t *json)
{
    (void)printf("The transform %s was removed.\n", format_text(json, "name"));
}

static json_t *name_body(const struct command_call *call)
{
    return admin_body_text(json_pack("{s:b}", "replace", command_has(call, "--replace")), "name", call->arguments[0]);
}

static bool seconds_read(const char *text, uint64_t *ret_seconds)
{
    *ret_seconds = duration_seconds(text, UINT32_MAX);
    return *ret_seconds > 0;
}

static enum errc limits_add(json_t *body, const struct command_call *call, struct error *e)
{
    const struct { const char *name, *text, *form; bool (*read)(const char *text, uint64_t *ret);
    } limits[] = {
        { "timeout_seconds", command_value(call, "--timeout"), "--timeout takes a time like 30s or 5m", seconds_read },
        { "max_object_bytes", command_value(call, "--max-object"), "--max-object takes a size like 100MiB", amount_text_read_size },
        { "max_answer_bytes", command_value(call, "--max-answer"), "--max-answer takes a size like 100MiB", amount_text_read_size },
        { "parallel", command_value(call, "--parallel"), "--parallel takes a whole number", amount_text_read_count },
    };
    for (size_t i = 0; i < sizeof(limits) / sizeof(limits[0]); i++) {
        uint64_t value;
        if (limits[i].text == NULL) {
            continue;
        }
        if (!limits[i].read(limits[i].text, &value)) {
            return error_set(e, ERRC_INVALID, "%s, not '%.64s'", limits[i].form, limits[i].text);
        }
        (void)json_object_set_new(body, limits[i].name, json_integer((json_int_t)value));
    }
    return ERRC_OK;
}

int transform_add_command(const struct command_call *call)
{
    struct error e = ERROR_INIT;
    json_t *body = name_body(call), *settings = NULL;
    if (limits_add(body, call, &e) != ERRC_OK || target_settings_read(call, 1, &settings, &e) != ERRC_OK) {
        json_decref(body);
        return admin_fail(&e);
    }
    (void)json_object_set_new(body, "settings", settings);
    return admin_post_print(call, "/admin/v1/transforms", accounts_option_add(body, command_value(call, "--accounts")), format_transform);
}

int transform_bind_command(const struct command_call *call)
{
    const char *target = command_is(call, "bind") ? "/admin/v1/transforms/bind" : "/admin/v1/transforms/unbind";
    const char *path = call->arguments[1];
    size_t len = strcspn(path, "/");
    char *bucket = mem_strndup(path, len);
    json_t *body = admin_body_text(name_body(call), "bucket", bucket);
    body = admin_body_text(body, "prefix", path + len + (path[len] == '/'));
    mem_free(bucket);
    return admin_post_print(call, target, body, format_transform);
}

int transform_list_command(const struct command_call *call)
{
    return admin_request_print(call, "GET", "/admin/v1/transforms", NULL, format_transforms);
}

int transform_remove_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/transforms/remove", name_body(call), format_removed);
}
