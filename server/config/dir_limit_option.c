#include "server/config/dir_limit_option.h"

#include "common/base/amount_text.h"
#include "server/config/dir_value.h"

#include <stdlib.h>

#define BYTES_MIN (UINT64_C(128) << 20) /* the reserve of a smaller one has no room for deletes */

static uint64_t value_bytes(const char *value)
{
    char word[DIR_VALUE_WORD_BYTES];
    uint64_t bytes = 0;
    return amount_text_read_size(dir_value_word(value, word), &bytes) ? bytes : 0;
}

void dir_limit_option_inherit(struct server_options *options)
{
    const char *value = getenv("CAIRN_DIR_LIMIT");
    if (options->dir_limit_count == 0 && (options->command & (SERVER_ALL | SERVER_STORAGE_NODE)) != 0 && value != NULL &&
        value[0] != '\0') {
        options->dir_limits[options->dir_limit_count++] = value;
    }
}

enum errc dir_limit_option_check(const struct server_options *options, struct error *e)
{
    for (unsigned i = 0; i < options->dir_limit_count; i++) {
        if (value_bytes(options->dir_limits[i]) < BYTES_MIN) {
            return error_set(e, ERRC_INVALID, "--dir-limit: '%s' does not begin with a size of at least 128MiB", options->dir_limits[i]);
        }
        if (!dir_value_is_used(options, options->dir_limits[i])) {
            return error_set(e, ERRC_INVALID, "--dir-limit: '%s' matches none of the directories", options->dir_limits[i]);
        }
    }
    return ERRC_OK;
}

uint64_t dir_limit_option_find(const struct server_options *options, const char *path)
{
    return value_bytes(dir_value_find(options->dir_limits, options->dir_limit_count, path));
}
