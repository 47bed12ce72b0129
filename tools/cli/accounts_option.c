#include "tools/cli/accounts_option.h"

#include <stdio.h>
#include <string.h>

json_t *accounts_option_add(json_t *body, const char *text)
{
    if (text == NULL) {
        return body;
    }
    if (strcmp(text, "*") == 0) {
        (void)json_object_set_new(body, "accounts", json_null());
        return body;
    }
    json_t *names = json_array();
    do {
        text += strspn(text, " ");
        const size_t len = strcspn(text, ",");
        json_t *name = json_stringn(text, len);
        (void)json_array_append_new(names, name != NULL ? name : json_string("")); /* the server refuses an empty name */
        text += len;
    } while (*text++ == ',');
    (void)json_object_set_new(body, "accounts", names);
    return body;
}

void accounts_option_print(const char *label, const json_t *row)
{
    const json_t *names = json_object_get(row, "accounts");
    (void)printf("%s", label);
    if (json_array_size(names) == 0) {
        (void)printf("%s", json_is_array(names) ? "none yet" : "all");
    }
    for (size_t i = 0; i < json_array_size(names); i++) {
        (void)printf("%s%s", i > 0 ? ", " : "", json_string_value(json_array_get(names, i)));
    }
    (void)putchar('\n');
}
