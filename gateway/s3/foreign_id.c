#include "gateway/s3/foreign_id.h"

#define TOKEN_BYTES_MIN 31

static bool is_alnum(uint8_t c)
{
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

/* A UUID (MinIO), a ULID of 26 characters (versitygw), or 32 of letters, digits, '.' and '_' (AWS). */
static bool is_common(struct slice text)
{
    bool is_uuid = text.len == 36;
    bool has_dots = text.len == 32;
    if (!is_uuid && !has_dots && text.len != 26) {
        return false;
    }
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];
        bool is_dash = is_uuid && (i == 8 || i == 13 || i == 18 || i == 23);
        if (is_dash ? c != '-' : !is_alnum(c) && !(has_dots && (c == '.' || c == '_'))) {
            return false;
        }
    }
    return true;
}

/* Random text in a variant of base64, such as Ceph's 31 characters and the longer ids in AWS's documentation. */
static bool is_token(struct slice text)
{
    const char *symbols = text.len == TOKEN_BYTES_MIN ? "._-" : "._+/=";
    bool has_lower = false, has_upper = false;
    if (text.len < TOKEN_BYTES_MIN) {
        return false;
    }
    for (size_t i = 0; i < text.len; i++) {
        const uint8_t c = text.data[i];
        if (!is_alnum(c) && (c == '\0' || strchr(symbols, c) == NULL)) {
            return false;
        }
        has_lower = has_lower || (c >= 'a' && c <= 'z');
        has_upper = has_upper || (c >= 'A' && c <= 'Z');
    }
    return has_lower && has_upper;
}

/* Ids go into headers, XML, JSON and CSV as they are. */
static bool is_printable(struct slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] <= ' ' || text.data[i] > '~' || strchr("\",<>&%\\", text.data[i]) != NULL) {
            return false;
        }
    }
    return text.len > 0;
}

enum foreign_id_form foreign_id_form(struct slice text)
{
    if (is_common(text)) {
        return FOREIGN_ID_COMMON;
    }
    if (is_token(text)) {
        return FOREIGN_ID_TOKEN;
    }
    return is_printable(text) && !slice_equal_str(text, "null") ? FOREIGN_ID_OTHER : FOREIGN_ID_NONE;
}
