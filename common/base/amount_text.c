#include "common/base/amount_text.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define FRACTION_SCALE_MAX 1000 /* three digits: times a unit they fit 64 bits */

struct number {
    uint64_t whole, fraction, scale; /* whole + fraction / scale */
};

/* Returns what follows it; NULL: there is none. */
static const char *number_read(const char *text, struct number *ret)
{
    *ret = (struct number){ .scale = 1 };
    if (!isdigit((unsigned char)*text)) {
        return NULL;
    }
    for (; isdigit((unsigned char)*text); text++) {
        if (ret->whole > AMOUNT_MAX / 10) {
            return NULL;
        }
        ret->whole = ret->whole * 10 + (uint64_t)(*text - '0');
    }
    if (text[0] != '.' || !isdigit((unsigned char)text[1])) {
        return text;
    }
    for (text++; isdigit((unsigned char)*text) && ret->scale < FRACTION_SCALE_MAX; text++) {
        ret->fraction = ret->fraction * 10 + (uint64_t)(*text - '0');
        ret->scale *= 10;
    }
    return text;
}

/* Returns what follows it. */
static const char *unit_read(const char *text, uint64_t *ret_unit)
{
    static const char letters[] = "kmgtp";
    const char *letter = *text != '\0' ? strchr(letters, tolower((unsigned char)*text)) : NULL;
    *ret_unit = 1;
    if (letter == NULL) {
        return text;
    }
    bool is_binary = tolower((unsigned char)text[1]) == 'i';
    for (const char *at = letters; at <= letter; at++) {
        *ret_unit *= is_binary ? 1024 : 1000;
    }
    return text + (is_binary ? 2 : 1);
}

static bool amount_read(const char *text, bool is_size, uint64_t *ret)
{
    struct number number;
    uint64_t unit;
    text = number_read(text, &number);
    if (text == NULL) {
        return false;
    }
    text = unit_read(text[0] == ' ' && text[1] != '\0' ? text + 1 : text, &unit);
    text += is_size && tolower((unsigned char)*text) == 'b' ? 1 : 0;
    uint64_t part = number.fraction * unit / number.scale;
    bool is_whole = number.fraction * unit % number.scale == 0;
    if (*text != '\0' || number.whole > (AMOUNT_MAX - part) / unit || (!is_whole && (unit == 1 || !is_size))) {
        return false;
    }
    *ret = number.whole * unit + part;
    return true;
}

bool amount_text_read_size(const char *text, uint64_t *ret_bytes)
{
    return amount_read(text, true, ret_bytes);
}

bool amount_text_read_count(const char *text, uint64_t *ret_count)
{
    return amount_read(text, false, ret_count);
}

const char *amount_text_size(uint64_t bytes, char text[AMOUNT_TEXT_BYTES])
{
    static const char *const units[] = { "B", "KiB", "MiB", "GiB", "TiB", "PiB" };
    double amount = (double)bytes;
    unsigned unit = 0;
    while (amount >= 1024 && unit < 5) {
        amount /= 1024;
        unit++;
    }
    (void)snprintf(text, AMOUNT_TEXT_BYTES, unit == 0 ? "%.0f %s" : "%.1f %s", amount, units[unit]);
    return text;
}
