#include "server/config/medium_option.h"

#include "common/base/medium.h"
#include "server/config/dir_value.h"
#include "server/config/supervision.h"

#include <string.h>

static enum errc value_medium(const char *value, uint8_t *ret_medium, struct error *e)
{
    char word[DIR_VALUE_WORD_BYTES];
    return medium_parse(dir_value_word(value, word), NULL, ret_medium, e);
}

enum errc medium_option_check(const struct server_options *options, struct error *e)
{
    for (unsigned i = 0; i < options->media_count; i++) {
        uint8_t medium;
        if (value_medium(options->media[i], &medium, e) != ERRC_OK) {
            return error_wrap(e, "--medium");
        }
        if (!dir_value_is_used(options, options->media[i])) {
            return error_set(e, ERRC_INVALID, "--medium: '%s' matches none of the directories", options->media[i]);
        }
    }
    return ERRC_OK;
}

uint8_t medium_option_find(const struct server_options *options, const char *path)
{
    const struct supervision *shared = options->supervision;
    for (unsigned i = 0; shared != NULL && i < shared->dir_count; i++) {
        if (strcmp(shared->dirs[i], path) == 0) {
            return shared->dir_media[i];
        }
    }
    uint8_t medium = MEDIUM_ANY;
    return value_medium(dir_value_find(options->media, options->media_count, path), &medium, NULL) == ERRC_OK ? medium : MEDIUM_ANY;
}
