#include "common/base/medium.h"

#include "common/base/assert.h"

#include <strings.h>

#define MEDIUM_FOLLOWS 0x80u

const char *medium_name(uint8_t medium)
{
    static const char *const names[MEDIUM_COUNT] = { "any", "hdd", "ssd", "nvme" };
    ASSERT(medium < MEDIUM_COUNT);
    return names[medium];
}

const char *medium_name_or_null(uint8_t medium)
{
    return medium != MEDIUM_ANY ? medium_name(medium) : NULL;
}

const char *medium_disk_name(uint8_t medium)
{
    return medium != MEDIUM_ANY ? medium_name(medium) : "unknown";
}

const char *medium_source_name(uint8_t source)
{
    static const char *const names[] = { "detected", "option", "command" };
    ASSERT(source <= MEDIUM_FROM_COMMAND);
    return names[source];
}

enum errc medium_parse(const char *text, const char *none, uint8_t *ret_medium, struct error *e)
{
    for (uint8_t medium = MEDIUM_ANY; medium < (uint8_t)MEDIUM_COUNT; medium++) {
        const char *name = medium == MEDIUM_ANY ? none : medium_name(medium);
        if (name != NULL && strcasecmp(text, name) == 0) {
            *ret_medium = medium;
            return ERRC_OK;
        }
    }
    if (none == NULL) {
        return error_set(e, ERRC_INVALID, "'%s' is not a medium: use hdd, ssd or nvme", text);
    }
    return error_set(e, ERRC_INVALID, "'%s' is not a medium: use hdd, ssd, nvme or %s", text, none);
}

void medium_encode_after(struct enc *enc, uint8_t byte, uint8_t medium)
{
    if (medium == MEDIUM_ANY) {
        enc_u8(enc, byte);
        return;
    }
    enc_u8(enc, byte | MEDIUM_FOLLOWS);
    enc_u8(enc, medium);
}

uint8_t medium_decode_after(struct dec *dec, uint8_t least, uint8_t most, uint8_t *ret_medium)
{
    const uint8_t first = dec_u8(dec);
    const uint8_t byte = first & (MEDIUM_FOLLOWS - 1);
    const bool follows = first != byte;
    *ret_medium = follows ? dec_u8(dec) : MEDIUM_ANY;
    dec->failed = dec->failed || byte < least || byte > most || *ret_medium >= MEDIUM_COUNT || follows != (*ret_medium != MEDIUM_ANY);
    return byte;
}
