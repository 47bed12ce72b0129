#include "tools/cli/buckets/limit_format.h"

#include "tools/cli/admin_format.h"

#include <stdio.h>
#include <string.h>

const char format_quota_header[] = "SCOPE    STATE        SIZE        SOFT       LIMIT     OBJECTS        SOFT       LIMIT  NAME";
const char format_rate_header[] = "SCOPE    REQUESTS/S        IN/S       OUT/S  NAME";

static bool is_set(const json_t *json, const char *name)
{
    return json_is_integer(json_object_get(json, name));
}

static const char *size_text(const json_t *json, const char *name, char text[FORMAT_AMOUNT_BYTES])
{
    return is_set(json, name) ? format_bytes(format_number(json, name), text) : "-";
}

static const char *count_text(const json_t *json, const char *name, char text[FORMAT_AMOUNT_BYTES])
{
    (void)snprintf(text, FORMAT_AMOUNT_BYTES, "%lld", format_number(json, name));
    return is_set(json, name) ? text : "-";
}

void format_quota_row(const json_t *quota)
{
    char texts[6][FORMAT_AMOUNT_BYTES];
    (void)printf("%-7s  %-5s  %10s  %10s  %10s  %10s  %10s  %10s  %s\n", format_text(quota, "scope"), format_text(quota, "state"),
                 size_text(quota, "bytes", texts[0]), size_text(quota, "soft_bytes", texts[1]), size_text(quota, "max_bytes", texts[2]),
                 count_text(quota, "objects", texts[3]), count_text(quota, "soft_objects", texts[4]),
                 count_text(quota, "max_objects", texts[5]), format_text(quota, "name"));
}

void format_rate_row(const json_t *rate)
{
    char texts[3][FORMAT_AMOUNT_BYTES];
    (void)printf("%-7s  %10s  %10s  %10s  %s\n", format_text(rate, "scope"), count_text(rate, "requests_per_second", texts[0]),
                 size_text(rate, "bytes_in_per_second", texts[1]), size_text(rate, "bytes_out_per_second", texts[2]),
                 format_text(rate, "name"));
}

/* ---- in words ---- */

typedef const char *amount_format(const json_t *json, const char *name, char text[FORMAT_AMOUNT_BYTES]);

/* names: of what is used, of the limit, of the soft one. */
static void use_print(const json_t *quota, const char *const names[3], amount_format *format, const char *unit)
{
    char text[FORMAT_AMOUNT_BYTES];
    (void)printf("%s", format(quota, names[0], text));
    if (is_set(quota, names[1])) {
        (void)printf(" of %s", format(quota, names[1], text));
    }
    (void)printf("%s", unit);
    if (is_set(quota, names[2])) {
        (void)printf(" (soft limit %s)", format(quota, names[2], text));
    }
}

static void quota_words(const json_t *quota)
{
    static const char *const bytes[] = { "bytes", "max_bytes", "soft_bytes" };
    static const char *const objects[] = { "objects", "max_objects", "soft_objects" };
    const char *state = format_text(quota, "state");
    (void)printf("%s %s%s: ", format_text(quota, "scope"), format_text(quota, "name"),
                 strcmp(state, "full") == 0   ? " is full"
                 : strcmp(state, "soft") == 0 ? " is over its soft limit"
                                              : "");
    use_print(quota, bytes, size_text, "");
    (void)printf(", ");
    use_print(quota, objects, count_text,
              format_number(quota, is_set(quota, "max_objects") ? "max_objects" : "objects") == 1 ? " object" : " objects");
}

void format_rate_words(const json_t *rate)
{
    static const char *const kinds[][2] = { { "requests_per_second", "requests" }, { "bytes_in_per_second", "in" },
                                            { "bytes_out_per_second", "out" } };
    char text[FORMAT_AMOUNT_BYTES];
    unsigned count = 0;
    (void)printf("%s %s: ", format_text(rate, "scope"), format_text(rate, "name"));
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if (is_set(rate, kinds[i][0])) {
            (void)printf("%s%s %s", count++ > 0 ? ", " : "", (i == 0 ? count_text : size_text)(rate, kinds[i][0], text), kinds[i][1]);
        }
    }
    (void)printf("%s", count > 0 ? " per second" : "no limit");
}

static void lines_print(const char *label, int width, const json_t *rows, void (*words)(const json_t *row))
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        (void)printf("%-*s  ", width, i == 0 ? label : "");
        words(json_array_get(rows, i));
        (void)putchar('\n');
    }
    if (json_array_size(rows) == 0) {
        (void)printf("%-*s  -\n", width, label);
    }
}

void format_quota_lines(const char *label, int width, const json_t *quotas)
{
    lines_print(label, width, quotas, quota_words);
}

void format_rate_lines(const char *label, int width, const json_t *rates)
{
    lines_print(label, width, rates, format_rate_words);
}
