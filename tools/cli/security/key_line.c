#include "tools/cli/security/key_line.h"

#include "common/base/hex.h"

#define FIELDS 3

struct slice key_line_bare(struct slice line, bool is_first)
{
    const struct slice mark = slice_str("\xef\xbb\xbf");
    line = is_first && slice_starts(line, mark) ? slice_skip(line, mark.len) : line;
    line.len -= line.len > 0 && line.data[line.len - 1] == '\n';
    line.len -= line.len > 0 && line.data[line.len - 1] == '\r';
    return line;
}

/* Takes the quotes away, and leaves *at behind the comma. False: a quote does not end, or something follows it. */
static bool field_take(uint8_t *line, size_t len, size_t *at, struct slice *ret)
{
    bool quoted = *at < len && line[*at] == '"', open = quoted;
    size_t first = *at, to = *at, from = *at + quoted;
    for (; from < len && (open || line[from] != ','); from++) {
        bool is_quote = open && line[from] == '"';
        if (quoted && !open) {
            return false;
        }
        if (is_quote && (from + 1 == len || line[from + 1] != '"')) {
            open = false;
            continue;
        }
        line[to++] = line[from];
        from += is_quote;
    }
    *ret = slice_of(line + first, to - first);
    *at = from + 1;
    return !open;
}

static bool key_decode(uint8_t *key, size_t len, size_t *ret_len)
{
    *ret_len = 0;
    for (size_t i = 0; i < len; i++) {
        uint8_t byte = key[i] == '+' ? ' ' : key[i];
        if (byte == '%' && (i + 2 >= len || !hex_decode((const char *)key + i + 1, 2, &byte))) {
            return false;
        }
        i += key[i] == '%' ? 2 : 0;
        key[(*ret_len)++] = byte;
    }
    return true;
}

const char *key_line_parse(uint8_t *line, size_t len, struct key_line *ret)
{
    struct slice fields[FIELDS] = { SLICE_EMPTY, SLICE_EMPTY, SLICE_EMPTY };
    size_t at = 0;
    for (unsigned i = 0; i < FIELDS && at < len; i++) {
        if (!field_take(line, len, &at, &fields[i])) {
            return "its quotes do not pair";
        }
    }
    if (fields[0].len == 0 || fields[1].len == 0) {
        return "it is not BUCKET,KEY or BUCKET,KEY,VERSION (a file of keys alone needs --bucket)";
    }
    if (!key_decode(line + (fields[1].data - line), fields[1].len, &fields[1].len)) {
        return "its key is not URL-encoded: a % must be %25";
    }
    *ret = (struct key_line){ fields[0], fields[1], fields[2] };
    return NULL;
}
