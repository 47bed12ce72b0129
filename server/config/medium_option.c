#include "server/config/medium_option.h"

#include "common/base/medium.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#define WORD_BYTES 64

static enum errc value_medium(const char *value, uint8_t *ret_medium, struct error *e)
{
    char word[WORD_BYTES];
    (void)snprintf(word, sizeof(word), "%.*s", (int)strcspn(value, ":"), value);
    return medium_parse(word, NULL, ret_medium, e);
}

static bool value_names(const char *value, const char *path)
{
    const char *colon = strchr(value, ':');
    return colon != NULL && colon[1] != '\0' && (strcmp(colon + 1, path) == 0 || fnmatch(colon + 1, path, FNM_LEADING_DIR) == 0);
}

static bool value_is_used(const struct server_options *options, const char *value)
{
    for (unsigned i = 0; i < options->dir_count; i++) {
        if (value_names(value, options->dirs[i])) {
            return true;
        }
    }
    return strchr(value, ':') == NULL;
}

enum errc medium_option_check(const struct server_options *options, struct error *e)
{
    for (unsigned i = 0; i < options->media_count; i++) {
        uint8_t medium;
        if (value_medium(options->media[i], &medium, e) != ERRC_OK) {
            return error_wrap(e, "--medium");
        }
        if (!value_is_used(options, options->media[i])) {
            return error_set(e, ERRC_INVALID, "--medium: '%s' matches none of the directories", options->media[i]);
        }
    }
    return ERRC_OK;
}

uint8_t medium_option_find(const struct server_options *options, const char *path)
{
    const char *general = "", *specific = NULL;
    for (unsigned i = 0; i < options->media_count; i++) {
        if (strchr(options->media[i], ':') == NULL) {
            general = options->media[i];
        } else if (value_names(options->media[i], path)) {
            specific = options->media[i];
        }
    }
    uint8_t medium = MEDIUM_ANY;
    return value_medium(specific != NULL ? specific : general, &medium, NULL) == ERRC_OK ? medium : MEDIUM_ANY;
}
