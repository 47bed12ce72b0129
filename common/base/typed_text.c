#include "common/base/typed_text.h"

#define NO_BREAK_SPACE  "\xc2\xa0"
#define BYTE_ORDER_MARK "\xef\xbb\xbf"

static size_t leading_blank_bytes(struct slice text)
{
    if (slice_starts(text, slice_str(NO_BREAK_SPACE))) {
        return 2;
    }
    return text.len > 0 && (text.data[0] == ' ' || text.data[0] == '\t') ? 1 : 0;
}

static size_t trailing_blank_bytes(struct slice text)
{
    for (size_t bytes = 1; bytes <= 2 && bytes <= text.len; bytes++) {
        if (leading_blank_bytes(slice_skip(text, text.len - bytes)) == bytes) {
            return bytes;
        }
    }
    return 0;
}

struct slice typed_text_trim(struct slice text)
{
    while (trailing_blank_bytes(text) > 0) {
        text.len -= trailing_blank_bytes(text);
    }
    while (leading_blank_bytes(text) > 0) {
        text = slice_skip(text, leading_blank_bytes(text));
    }
    return text;
}

struct slice typed_text_skip_mark(struct slice text)
{
    return slice_starts(text, slice_str(BYTE_ORDER_MARK)) ? slice_skip(text, strlen(BYTE_ORDER_MARK)) : text;
}

struct slice typed_text_take_line(struct slice *rest)
{
    struct slice line = slice_of(rest->data, 0);
    while (line.len < rest->len && rest->data[line.len] != '\n' && rest->data[line.len] != '\r') {
        line.len++;
    }
    const struct slice end = slice_skip(*rest, line.len);
    *rest = slice_skip(end, slice_starts(end, slice_str("\r\n")) ? 2 : 1);
    return line;
}

void typed_text_shell_word(struct enc *out, const char *word)
{
    static const char safe[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-:,=+";
    if (word[0] != '\0' && word[strspn(word, safe)] == '\0') {
        enc_format(out, "%s", word);
        return;
    }
    enc_u8(out, '\'');
    for (const char *at = word; *at != '\0'; at++) {
        enc_format(out, "%c%s", *at, *at == '\'' ? "\\''" : "");
    }
    enc_u8(out, '\'');
}
