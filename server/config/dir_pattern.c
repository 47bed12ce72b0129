#include "server/config/dir_pattern.h"

#include "common/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DIGITS            "0123456789"
#define NUMBER_DIGITS_MAX 9
#define VALUE_BYTES       16

/* What stands between braces. */
struct range {
    const char *begin, *end; /* of the text: at '{', behind '}' */
    unsigned long first, last;
    bool is_letter;
    int digits; /* at least; of numbers */
};

/* The first braces with points within; false: there are none. */
static bool braces_find(const char *text, const char **ret_begin, const char **ret_end)
{
    for (const char *open = strchr(text, '{'); open != NULL; open = strchr(open + 1, '{')) {
        const char *close = strpbrk(open + 1, "{}");
        const char *points = strstr(open, "..");
        if (close != NULL && *close == '}' && points != NULL && points < close) {
            *ret_begin = open;
            *ret_end = close + 1;
            return true;
        }
    }
    return false;
}

bool dir_pattern_is(const char *text)
{
    const char *begin, *end;
    return braces_find(text, &begin, &end);
}

static bool numbers_read(const char *first, size_t first_len, const char *last, size_t last_len, struct range *range)
{
    if (first_len == 0 || last_len == 0 || first_len > NUMBER_DIGITS_MAX || last_len > NUMBER_DIGITS_MAX ||
        strspn(first, DIGITS) != first_len || strspn(last, DIGITS) != last_len) {
        return false;
    }
    range->first = strtoul(first, NULL, 10);
    range->last = strtoul(last, NULL, 10);
    range->digits = *first == '0' ? (int)first_len : 1;
    return true;
}

static bool letters_read(const char *first, size_t first_len, const char *last, size_t last_len, struct range *range)
{
    range->is_letter = first_len == 1 && last_len == 1 && *first >= 'a' && *last <= 'z';
    range->first = (unsigned char)*first;
    range->last = (unsigned char)*last;
    return range->is_letter;
}

static enum errc range_read(const char *begin, const char *end, struct range *ret, struct error *e)
{
    const char *points = strstr(begin, "...");
    *ret = (struct range){ .begin = begin, .end = end };
    if (points == NULL || points > end) {
        return error_set(e, ERRC_INVALID, "%.*s was not expanded by a shell: write it with three dots, as in {1...4}", (int)(end - begin),
                         begin);
    }
    const char *last = points + 3;
    size_t first_len = (size_t)(points - begin - 1), last_len = (size_t)(end - last - 1);
    if ((!numbers_read(begin + 1, first_len, last, last_len, ret) && !letters_read(begin + 1, first_len, last, last_len, ret)) ||
        ret->first > ret->last) {
        return error_set(e, ERRC_INVALID, "%.*s is not an ascending range, such as {1...4} or {a...d}", (int)(end - begin), begin);
    }
    return ERRC_OK;
}

void dir_pattern_free(char **texts, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        mem_free(texts[i]);
    }
}

/* Replaces the first braces; what has more of them is taken apart again. */
static enum errc expand(const char *pattern, unsigned most, char **texts, unsigned *count, struct error *e)
{
    const char *begin, *end;
    struct range range;
    if (!braces_find(pattern, &begin, &end)) {
        if (*count == most) {
            return error_set(e, ERRC_INVALID, "it expands to more than %u names", most);
        }
        texts[(*count)++] = mem_strdup(pattern);
        return ERRC_OK;
    }
    enum errc rc = range_read(begin, end, &range, e);
    for (unsigned long at = range.first; rc == ERRC_OK && at <= range.last; at++) {
        char value[VALUE_BYTES];
        if (range.is_letter) {
            (void)snprintf(value, sizeof(value), "%c", (int)at);
        } else {
            (void)snprintf(value, sizeof(value), "%0*lu", range.digits, at);
        }
        char *text = mem_format("%.*s%s%s", (int)(begin - pattern), pattern, value, end);
        rc = expand(text, most, texts, count, e);
        mem_free(text);
    }
    return rc;
}

enum errc dir_pattern_expand(const char *pattern, unsigned most, char **ret_texts, unsigned *ret_count, struct error *e)
{
    unsigned count = 0;
    enum errc rc = expand(pattern, most, ret_texts, &count, e);
    if (rc != ERRC_OK) {
        dir_pattern_free(ret_texts, count);
        return error_wrap(e, "'%s'", pattern);
    }
    *ret_count = count;
    return ERRC_OK;
}
