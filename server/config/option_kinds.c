#include "server/config/option_kinds.h"

#include "common/base/amount_text.h"
#include "common/base/duration.h"
#include "common/base/extent.h"
#include "common/base/storage_class.h"
#include "common/messages/cluster_messages.h"
#include "common/messages/metadata_messages.h"
#include "features/remote/http/url_parts.h"
#include "gateway/access/policy/policy_value.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define DOMAIN_BYTES_MAX 253 /* of the DNS */
#define REGION_BYTES_MAX 32
#define SMALL "abcdefghijklmnopqrstuvwxyz"
#define CAPITAL "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define DIGITS "0123456789"

typedef enum errc (*value_parse)(const struct option_row *row, const char *value, struct server_options *options, struct error *e);

static void *at_offset(struct server_options *options, size_t offset)
{
    return (char *)options + offset;
}

/* Into the member, or behind the last of its list. */
static enum errc text_parse(const struct option_row *row, const char *value, struct server_options *options, struct error *e)
{
    const char **target = at_offset(options, row->member);
    if (row->list_count != 0) {
        unsigned *count = at_offset(options, row->list_count);
        if (*count == row->list_max) {
            return error_set(e, ERRC_INVALID, "at most %u %ss", row->list_max, row->argument);
        }
        target += (*count)++;
    }
    *target = value;
    return ERRC_OK;
}

static enum errc path_parse(const struct option_row *row, const char *value, struct server_options *options, struct error *e)
{
    return *value != '\0' ? text_parse(row, value, options, e) : error_set(e, ERRC_INVALID, "the path is empty");
}

static bool consists_of(const char *value, const char *allowed, size_t bytes_max)
{
    size_t len = strlen(value);
    return len > 0 && len <= bytes_max && strspn(value, allowed) == len;
}

static enum errc label_parse(const struct option_row *row, const char *value, struct server_options *options, struct error *e)
{
    if (!consists_of(value, SMALL CAPITAL DIGITS "-_.", CLUSTER_NAME_BYTES_MAX)) {
        return error_set(e, ERRC_INVALID, "'%s' is not 1 to %d letters, digits, '-', '_' and '.'", value, CLUSTER_NAME_BYTES_MAX);
    }
    return text_parse(row, value, options, e);
}

static enum errc region_parse(const struct option_row *row, const char *value, struct server_options *options, struct error *e)
{
    if (!consists_of(value, SMALL DIGITS "-", REGION_BYTES_MAX)) {
        return error_set(e, ERRC_INVALID, "'%s' is not a region name", value);
    }
    return text_parse(row, value, options, e);
}

static enum errc ranges_parse(const struct option_row *row, const char *value, struct server_options *options, struct error *e)
{
    if (!policy_ranges_valid(slice_str(value))) {
        return error_set(e, ERRC_INVALID, "'%s' is not a list of address ranges, such as 10.0.0.0/8,fd00::/8", value);
    }
    return text_parse(row, value, options, e);
}

static enum errc proxy_parse(const struct option_row *row, const char *value, struct server_options *options, struct error *e)
{
    if (!url_is_proxy(value)) {
        return error_set(e, ERRC_INVALID, "a proxy must look like " PROXY_URL_FORM);
    }
    return text_parse(row, value, options, e);
}

static enum errc domain_parse(const struct option_row *row, const char *value, struct server_options *options, struct error *e)
{
    if (!consists_of(value, SMALL CAPITAL DIGITS "-.", DOMAIN_BYTES_MAX) || strchr(".-", value[0]) != NULL ||
        strchr(".-", value[strlen(value) - 1]) != NULL) {
        return error_set(e, ERRC_INVALID, "'%s' is not a domain name", value);
    }
    return text_parse(row, value, options, e);
}

static enum errc word_parse(const struct option_row *row, const char *value, struct server_options *options, struct error *e)
{
    size_t len = strlen(value);
    for (const char *word = row->argument; word != NULL;) {
        const char *end = strchr(word, '|');
        if ((end != NULL ? (size_t)(end - word) : strlen(word)) == len && memcmp(word, value, len) == 0) {
            return text_parse(row, value, options, e);
        }
        word = end != NULL ? end + 1 : NULL;
    }
    return error_set(e, ERRC_INVALID, "'%s' is not one of %s", value, row->argument);
}

static enum errc switch_parse(const struct option_row *row, const char *value, struct server_options *options, struct error *e)
{
    static const char *const words[][2] = { { "yes", "no" }, { "true", "false" }, { "on", "off" } };
    bool *target = at_offset(options, row->member);
    for (size_t i = 0; value != NULL && i < sizeof(words) / sizeof(words[0]); i++) {
        if (strcasecmp(value, words[i][0]) == 0 || strcasecmp(value, words[i][1]) == 0) {
            *target = strcasecmp(value, words[i][0]) == 0;
            return ERRC_OK;
        }
    }
    if (value != NULL) {
        return error_set(e, ERRC_INVALID, "'%s' is not yes or no", value);
    }
    *target = true;
    return ERRC_OK;
}

static enum errc address_parse(const struct option_row *row, const char *value, struct server_options *options, struct error *e)
{
    return server_address_parse(value, at_offset(options, row->member), e);
}

static enum errc reachable_parse(const struct option_row *row, const char *value, struct server_options *options, struct error *e)
{
    struct server_address *address = at_offset(options, row->member);
    enum errc rc = server_address_parse_named(value, address, e);
    if (rc == ERRC_OK && (address->port == 0 || server_address_is_any(address))) {
        return error_set(e, ERRC_INVALID, "'%s' is not an address that other processes can reach", value);
    }
    return rc;
}

static enum errc addresses_parse(const struct option_row *row, const char *value, struct server_options *options, struct error *e)
{
    struct server_address *addresses = at_offset(options, row->member);
    unsigned *count = at_offset(options, row->list_count);
    enum errc rc = ERRC_OK;
    for (const char *at = value; rc == ERRC_OK && at != NULL;) {
        char text[SERVER_ADDRESS_TEXT_BYTES];
        const char *comma = strchr(at, ',');
        size_t len = comma != NULL ? (size_t)(comma - at) : strlen(at);
        if (*count == row->list_max || len >= sizeof(text)) {
            return error_set(e, ERRC_INVALID, "'%s' is not a list of at most %u ADDR:PORT", value, row->list_max);
        }
        memcpy(text, at, len);
        text[len] = '\0';
        rc = server_address_parse_named(text, &addresses[(*count)++], e);
        at = comma != NULL ? comma + 1 : NULL;
    }
    return rc;
}

static enum errc number_parse(const struct option_row *row, const char *value, struct server_options *options, struct error *e)
{
    char *end = NULL;
    unsigned long number = strtoul(value, &end, 10);
    if (end == value || *end != '\0' || number < strtoul(row->least, NULL, 10) || number > strtoul(row->most, NULL, 10)) {
        return error_set(e, ERRC_INVALID, "'%s' is not a number from %s to %s", value, row->least, row->most);
    }
    *(unsigned *)at_offset(options, row->member) = (unsigned)number;
    return ERRC_OK;
}

static enum errc duration_parse(const struct option_row *row, const char *value, struct server_options *options, struct error *e)
{
    uint64_t seconds = duration_seconds(value, duration_seconds(row->most, UINT32_MAX));
    if (seconds < duration_seconds(row->least, UINT32_MAX)) {
        return error_set(e, ERRC_INVALID, "'%s' is not a duration between %s and %s", value, row->least, row->most);
    }
    *(uint32_t *)at_offset(options, row->member) = (uint32_t)seconds;
    return ERRC_OK;
}

static enum errc size_parse(const struct option_row *row, const char *value, struct server_options *options, struct error *e)
{
    uint64_t bytes, least, most;
    if (!amount_text_read_size(value, &bytes) || !amount_text_read_size(row->least, &least) || !amount_text_read_size(row->most, &most) ||
        bytes < least || bytes > most) {
        return error_set(e, ERRC_INVALID, "'%s' is not a size between %s and %s", value, row->least, row->most);
    }
    *(uint64_t *)at_offset(options, row->member) = bytes;
    return ERRC_OK;
}

static enum errc price_parse(const struct option_row *row, const char *value, struct server_options *options, struct error *e)
{
    char *end = NULL;
    double price = strtod(value, &end);
    if (!consists_of(value, DIGITS ".", 16) || *end != '\0') {
        return error_set(e, ERRC_INVALID, "'%s' is not a number like 0.02: use a decimal point and no currency", value);
    }
    *(double *)at_offset(options, row->member) = price;
    return ERRC_OK;
}

static enum errc code_parse(const struct option_row *row, const char *value, struct server_options *options, struct error *e)
{
    (void)row;
    enum errc rc = storage_class_code_parse(value, &options->erasure_k, &options->erasure_m, e);
    options->has_erasure = rc == ERRC_OK;
    return rc;
}

/* INLINE:COPIES, both in bytes. An experiment, for measuring the classes against each other. */
static enum errc small_classes_parse(const struct option_row *row, const char *value, struct server_options *options, struct error *e)
{
    (void)row;
    char *end = NULL;
    unsigned long inline_bytes = strtoul(value, &end, 10);
    unsigned long copies_bytes = 0;
    bool ok = value[0] >= '0' && value[0] <= '9' && *end == ':' && end[1] >= '0' && end[1] <= '9';
    if (ok) {
        copies_bytes = strtoul(end + 1, &end, 10);
        ok = *end == '\0';
    }
    if (!ok || inline_bytes > INLINE_BYTES_MAX || copies_bytes > CELL_BYTES_MAX) {
        return error_set(e, ERRC_INVALID, "'%s' is not INLINE:COPIES, at most %u:%u bytes", value, INLINE_BYTES_MAX,
                         CELL_BYTES_MAX);
    }
    options->has_small_classes = true;
    options->inline_bytes_max = (uint32_t)inline_bytes;
    options->copies_bytes_max = (uint32_t)copies_bytes;
    return ERRC_OK;
}

static const value_parse parsers[OPTION_KIND_COUNT] = {
    [OPTION_SWITCH] = switch_parse,   [OPTION_TEXT] = text_parse,           [OPTION_PATH] = path_parse,
    [OPTION_LABEL] = label_parse,     [OPTION_REGION] = region_parse,       [OPTION_DOMAIN] = domain_parse,
    [OPTION_PROXY] = proxy_parse,     [OPTION_RANGES] = ranges_parse,       [OPTION_WORD] = word_parse,
    [OPTION_ADDRESS] = address_parse, [OPTION_REACHABLE] = reachable_parse, [OPTION_ADDRESSES] = addresses_parse,
    [OPTION_NUMBER] = number_parse,   [OPTION_DURATION] = duration_parse,   [OPTION_SIZE] = size_parse,
    [OPTION_PRICE] = price_parse,     [OPTION_CODE] = code_parse,           [OPTION_SMALL_CLASSES] = small_classes_parse,
};

enum errc option_apply(const struct option_row *row, const char *value, struct server_options *options, struct error *e)
{
    enum errc rc = parsers[row->kind](row, value, options, e);
    if (rc == ERRC_OK && row->instead != 0) {
        *(const char **)at_offset(options, row->instead) = NULL;
    }
    return rc;
}
