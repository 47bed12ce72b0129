#include "tools/cli/terminal.h"

#include "common/base/mem.h"
#include "common/base/safe_text.h"

#include <stdlib.h>

char *terminal_text(const char *text, size_t len)
{
    struct enc out = ENC_INIT;
    safe_text_terminal(&out, slice_of(text, len));
    enc_u8(&out, 0);
    return (char *)out.data;
}

json_t *terminal_json_string(struct slice bytes)
{
    const char *text = bytes.len > 0 ? (const char *)bytes.data : "";
    json_t *json = json_stringn(text, bytes.len);
    if (json == NULL) {
        char *escaped = terminal_text(text, bytes.len);
        json = json_string(escaped);
        mem_free(escaped);
    }
    return json;
}

/* A user can name a tag "Statement", but its value is then a string. */
static bool is_policy(const json_t *json)
{
    const json_t *statements = json_object_get(json, "Statement");
    return json_is_object(statements) || json_is_object(json_array_get(statements, 0));
}

static void escape_in_place(json_t *json);

static void members_escape(json_t *object)
{
    json_t *members = json_copy(object);
    (void)json_object_clear(object);
    for (void *at = json_object_iter(members); at != NULL; at = json_object_iter_next(members, at)) {
        char *name = terminal_text(json_object_iter_key(at), json_object_iter_key_len(at));
        escape_in_place(json_object_iter_value(at));
        (void)json_object_set(object, name, json_object_iter_value(at));
        mem_free(name);
    }
    json_decref(members);
}

/* The parser's limit on nesting bounds the recursion. */
static void escape_in_place(json_t *json)
{
    if (json_is_string(json)) {
        char *text = terminal_text(json_string_value(json), json_string_length(json));
        (void)json_string_set(json, text);
        mem_free(text);
        return;
    }
    if (json_is_object(json) && !is_policy(json)) {
        members_escape(json);
        return;
    }
    for (size_t i = 0; i < json_array_size(json); i++) {
        escape_in_place(json_array_get(json, i));
    }
}

json_t *terminal_escaped(const json_t *json)
{
    json_t *copy = json_deep_copy(json);
    escape_in_place(copy);
    return copy;
}

void terminal_format(const json_t *json, void (*format)(const json_t *json))
{
    json_t *escaped = terminal_escaped(json);
    format(escaped);
    json_decref(escaped);
}

void terminal_json_print(const json_t *json, FILE *out, size_t flags)
{
    char *text = json_dumps(json, flags);
    if (text == NULL) {
        return;
    }
    struct enc safe = ENC_INIT;
    safe_text_json(&safe, slice_str(text));
    (void)fwrite(safe.data, 1, safe.len, out);
    enc_free(&safe);
    free(text);
}
