#include "tools/cli/setting_words.h"

#include "common/base/duration.h"
#include "common/io/text_input.h"

#include <string.h>

#define FILE_BYTES_MAX (64u << 10)

enum errc setting_file_read(const char *path, json_t **ret_text, struct error *e)
{
    char *text = NULL;
    if (text_input_read(path, FILE_BYTES_MAX, &text, e) != ERRC_OK) {
        return error_wrap(e, "a value that begins with @ names a file");
    }
    size_t len = strlen(text);
    while (len > 0 && (text[len - 1] == '\n' || text[len - 1] == '\r')) {
        len--;
    }
    *ret_text = json_stringn(text, len);
    text_input_free(text);
    return *ret_text != NULL ? ERRC_OK : error_set(e, ERRC_INVALID, "'%s' is not text in UTF-8 or UTF-16", path);
}

enum errc setting_words_read(const struct command_call *call, unsigned first, json_t *settings, struct error *e)
{
    for (unsigned i = first; i < call->argument_count; i++) {
        const char *word = call->arguments[i], *equals = strchr(word, '=');
        json_t *value = NULL;
        if (equals == NULL || json_object_getn(settings, word, (size_t)(equals - word)) != NULL) {
            return error_set(e, ERRC_INVALID, "argument %u is not of the form SETTING=VALUE, or that setting is given twice", i + 1);
        }
        if (equals[1] == '@' && setting_file_read(equals + 2, &value, e) != ERRC_OK) {
            return e->code;
        }
        if (value != NULL && json_string_length(value) == 0) {
            json_decref(value);
            return error_set(e, ERRC_INVALID, "'%s' is empty", equals + 2);
        }
        if (json_object_setn_new(settings, word, (size_t)(equals - word), value != NULL ? value : json_string(equals + 1)) != 0) {
            return error_set(e, ERRC_INVALID, "argument %u is not UTF-8", i + 1);
        }
    }
    setting_durations_convert(settings);
    return ERRC_OK;
}

void setting_durations_convert(json_t *settings)
{
    static const char *const names[] = { "timeout", "max-seconds", "keys-seconds", "refetch-seconds" };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        const char *text = json_string_value(json_object_get(settings, names[i]));
        const uint64_t seconds = text != NULL ? duration_seconds(text, UINT32_MAX) : 0;
        if (seconds > 0) {
            (void)json_object_set_new(settings, names[i], json_sprintf("%u", (unsigned)seconds));
        }
    }
}
