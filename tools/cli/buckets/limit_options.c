#include "tools/cli/buckets/limit_options.h"

#include "common/base/amount_text.h"
#include "tools/cli/admin_run.h"

#include <inttypes.h>
#include <string.h>

static enum errc limit_add(const struct limit_option *limit, const char *text, json_t *limits, struct error *e)
{
    uint64_t value = 0;
    bool is_none = strcmp(text, "none") == 0;
    if (!is_none && !(limit->is_size ? amount_text_read_size : amount_text_read_count)(text, &value)) {
        return error_set(e, ERRC_INVALID, "%s must be %s, or none; not '%.40s'", limit->name,
                         limit->is_size ? "a size such as 500MiB, 10GB or 1.5TiB" : "a number such as 500 or 20k", text);
    }
    if (!is_none && value < limit->least) {
        return error_set(e, ERRC_INVALID, "%s must be at least %" PRIu64 "%s; use 'none' to remove the limit", limit->name, limit->least,
                         limit->is_size ? " bytes" : "");
    }
    (void)json_object_set_new(limits, limit->member, is_none ? json_null() : json_integer((json_int_t)value));
    return ERRC_OK;
}

bool limit_options_given(const struct command_call *call, const struct limit_option *rows)
{
    while (rows->name != NULL && !command_has(call, rows->name)) {
        rows++;
    }
    return rows->name != NULL;
}

int limit_options_post(const struct command_call *call, const struct limit_option *rows, const char *target, json_t *body,
                       void (*format)(const json_t *json))
{
    struct error e = ERROR_INIT;
    if (!limit_options_given(call, rows)) {
        json_decref(body);
        return admin_syntax_fail(call, "specify a limit to set");
    }
    for (; rows->name != NULL; rows++) {
        const char *text = command_value(call, rows->name);
        if (text != NULL && limit_add(rows, text, body, &e) != ERRC_OK) {
            json_decref(body);
            return admin_fail(&e);
        }
    }
    return admin_post_print(call, target, body, format);
}

json_t *limit_options_body(const struct command_call *call)
{
    return json_pack("{s:s,s:s}", "scope", call->arguments[0], "name", call->arguments[1]);
}
