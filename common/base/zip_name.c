#include "common/base/zip_name.h"

#include "common/base/hex.h"

static bool is_control(uint8_t c)
{
    return c < ' ' || c == 0x7f;
}

static bool looks_escaped(struct slice text)
{
    uint8_t c;
    return text.len >= 3 && hex_decode((const char *)text.data + 1, 2, &c) && (is_control(c) || strchr("./\\:%", c) != NULL);
}

/* Windows ignores dots and spaces at the end of a name, so ".. " also means the parent. */
static bool is_dot_segment(struct slice text)
{
    size_t at = 0;
    while (at < text.len && (text.data[at] == '.' || text.data[at] == ' ')) {
        at++;
    }
    return at == text.len || text.data[at] == '/';
}

static bool needs_escape(struct slice path, size_t at, bool is_folder)
{
    const bool begins_segment = at == 0 || path.data[at - 1] == '/';
    switch (path.data[at]) {
    case '/':
        return begins_segment || (at + 1 == path.len && !is_folder);
    case '.':
        return begins_segment && is_dot_segment(slice_skip(path, at));
    case ':':
        return at == 1; /* a drive letter */
    case '%':
        return looks_escaped(slice_skip(path, at));
    case '\\':
        return true;
    default:
        return is_control(path.data[at]);
    }
}

void zip_name_write(struct enc *out, struct slice path, bool is_folder)
{
    for (size_t at = 0; at < path.len; at++) {
        if (needs_escape(path, at, is_folder)) {
            enc_format(out, "%%%02X", path.data[at]);
        } else {
            enc_u8(out, path.data[at]);
        }
    }
}
