#include "server/config/dir_value.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

const char *dir_value_word(const char *value, char word[DIR_VALUE_WORD_BYTES])
{
    (void)snprintf(word, DIR_VALUE_WORD_BYTES, "%.*s", (int)strcspn(value, ":"), value);
    return word;
}

static bool value_names(const char *value, const char *path)
{
    const char *colon = strchr(value, ':');
    return colon != NULL && colon[1] != '\0' && (strcmp(colon + 1, path) == 0 || fnmatch(colon + 1, path, FNM_LEADING_DIR) == 0);
}

bool dir_value_is_used(const struct server_options *options, const char *value)
{
    for (unsigned i = 0; i < options->dir_count; i++) {
        if (value_names(value, options->dirs[i])) {
            return true;
        }
    }
    return strchr(value, ':') == NULL;
}

const char *dir_value_find(const char *const *values, unsigned count, const char *path)
{
    const char *general = "", *specific = NULL;
    for (unsigned i = 0; i < count; i++) {
        if (strchr(values[i], ':') == NULL) {
            general = values[i];
        } else if (value_names(values[i], path)) {
            specific = values[i];
        }
    }
    return specific != NULL ? specific : general;
}
