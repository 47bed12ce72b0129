#include "common/base/safe_text.h"

#define NOT_UTF8 UINT32_MAX
#define DEL      0x7f

struct character {
    uint32_t code;
    size_t len;
};

/* The text is not empty. RFC 3629, section 3. */
static struct character first_character(struct slice text)
{
    static const uint32_t least_of_len[] = { [2] = 0x80, [3] = 0x800, [4] = 0x10000 };
    const struct character invalid = { NOT_UTF8, 1 };
    const uint8_t lead = text.data[0];
    if (lead < 0x80) {
        return (struct character){ lead, 1 };
    }
    const size_t len = 2u + (lead >= 0xe0) + (lead >= 0xf0);
    if (lead < 0xc0 || lead > 0xf4 || len > text.len) {
        return invalid;
    }
    uint32_t code = lead & (0x7fu >> len);
    for (size_t i = 1; i < len; i++) {
        if ((text.data[i] & 0xc0) != 0x80) {
            return invalid;
        }
        code = code << 6 | (text.data[i] & 0x3fu);
    }
    if (code < least_of_len[len] || code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff)) {
        return invalid;
    }
    return (struct character){ code, len };
}

static bool is_unsafe(uint32_t code)
{
    static const uint32_t ranges[][2] = {
        { 0x0000, 0x001f }, /* C0 */
        { 0x007f, 0x009f }, /* DEL and C1 */
        { 0x061c, 0x061c }, /* the Arabic letter mark */
        { 0x200e, 0x200f }, /* left-to-right and right-to-left marks */
        { 0x2028, 0x202e }, /* line and paragraph separators, embeddings, overrides */
        { 0x2066, 0x2069 }, /* isolates */
    };
    for (size_t i = 0; i < sizeof(ranges) / sizeof(ranges[0]); i++) {
        if (code >= ranges[i][0] && code <= ranges[i][1]) {
            return true;
        }
    }
    return false;
}

void safe_text_terminal(struct enc *out, struct slice text)
{
    while (text.len > 0) {
        const struct character next = first_character(text);
        if (next.code == NOT_UTF8 || is_unsafe(next.code)) {
            for (size_t i = 0; i < next.len; i++) {
                enc_format(out, "\\x%02x", text.data[i]);
            }
        } else {
            enc_raw(out, text.data, next.len);
        }
        text = slice_skip(text, next.len);
    }
}

void safe_text_json(struct enc *out, struct slice json)
{
    size_t written = 0;
    for (size_t at = 0; at < json.len;) {
        const struct character next = first_character(slice_skip(json, at));
        /* Within strings C0 is escaped already; between them it is the layout. */
        if (next.code >= DEL && is_unsafe(next.code)) {
            enc_raw(out, json.data + written, at - written);
            enc_format(out, "\\u%04X", next.code);
            written = at + next.len;
        }
        at += next.len;
    }
    const struct slice rest = slice_skip(json, written);
    enc_raw(out, rest.data, rest.len);
}

void safe_text_cell(struct enc *out, struct slice text)
{
    struct enc shown = ENC_INIT;
    safe_text_terminal(&shown, text);
    enc_u8(out, '"');
    /* A space counts because some spreadsheets trim a cell before they look at it. */
    if (shown.len > 0 && strchr("=+-@ ", shown.data[0]) != NULL) {
        enc_u8(out, '\'');
    }
    for (size_t i = 0; i < shown.len; i++) {
        if (shown.data[i] == '"') {
            enc_u8(out, '"');
        }
        enc_u8(out, shown.data[i]);
    }
    enc_u8(out, '"');
    enc_free(&shown);
}
