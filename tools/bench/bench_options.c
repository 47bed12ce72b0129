#include "tools/bench/bench_options.h"

#include "common/base/duration.h"
#include "common/base/mem.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef enum errc (*option_apply)(struct bench_options *options, const char *value, struct error *e);

struct option_row {
    const char *name;
    option_apply apply;
};

static enum errc parse_count(const char *text, uint64_t max, uint64_t *ret, struct error *e)
{
    char *end = NULL;
    unsigned long long value = strtoull(text, &end, 10);
    if (!isdigit((unsigned char)text[0]) || *end != '\0' || value == 0 || value > max) {
        return error_set(e, ERRC_INVALID, "'%s' is not a number from 1 to %" PRIu64, text, max);
    }
    *ret = value;
    return ERRC_OK;
}

/* 4096, 4KiB, 10MiB, 1GiB; KB, MB, GB are powers of ten. */
static enum errc parse_size(const char *text, uint64_t *ret, struct error *e)
{
    static const struct {
        const char *unit;
        uint64_t bytes;
    } units[] = { { "", 1 },         { "B", 1 },          { "KiB", 1024 },    { "MiB", 1u << 20 },
                  { "GiB", 1u << 30 }, { "KB", 1000 },      { "MB", 1000000 },  { "GB", 1000000000 } };
    char *end = NULL;
    unsigned long long number = strtoull(text, &end, 10);
    for (size_t i = 0; isdigit((unsigned char)text[0]) && i < sizeof(units) / sizeof(units[0]); i++) {
        if (strcmp(end, units[i].unit) == 0 && number <= BENCH_OBJECT_BYTES_MAX / units[i].bytes) {
            *ret = number * units[i].bytes;
            return ERRC_OK;
        }
    }
    return error_set(e, ERRC_INVALID, "'%s' is not a size such as 4KiB or 10MiB, at most 5GiB", text);
}

/* 500ms, 30s, 5m */
static enum errc parse_duration(const char *text, uint64_t *ret_ms, struct error *e)
{
    char *end = NULL;
    unsigned long long number = strtoull(text, &end, 10);
    *ret_ms = strcmp(end, "ms") == 0 ? number : duration_seconds(text, UINT64_MAX / 1000) * 1000;
    if (!isdigit((unsigned char)text[0]) || *ret_ms == 0 || number > 86400000) {
        return error_set(e, ERRC_INVALID, "'%s' is not a duration such as 30s, 500ms or 5m", text);
    }
    return ERRC_OK;
}

static enum errc apply_endpoint(struct bench_options *options, const char *value, struct error *e)
{
    options->is_https = strncmp(value, "https://", strlen("https://")) == 0;
    const char *scheme = options->is_https ? "https://" : "http://";
    if (strncmp(value, scheme, strlen(scheme)) != 0) {
        return error_set(e, ERRC_INVALID, "'%s': the endpoint must be http://HOST:PORT or https://HOST:PORT", value);
    }
    const char *authority = value + strlen(scheme);
    size_t len = strcspn(authority, "/");
    if (len == 0 || len >= BENCH_HOST_BYTES || strlen(authority + len) > 1) {
        return error_set(e, ERRC_INVALID, "'%s' is not %sHOST:PORT", value, scheme);
    }
    (void)snprintf(options->host_header, sizeof(options->host_header), "%.*s", (int)len, authority);
    const char *host = options->host_header;
    const char *close = strchr(host, ']');
    const char *colon = strrchr(close != NULL ? close : host, ':');
    size_t host_len = colon != NULL ? (size_t)(colon - host) : strlen(host);
    if (host_len >= 2 && host[0] == '[' && host[host_len - 1] == ']') {
        host++;
        host_len -= 2;
    }
    (void)snprintf(options->host, sizeof(options->host), "%.*s", (int)host_len, host);
    uint64_t port = options->is_https ? 443 : 80;
    if (colon != NULL && parse_count(colon + 1, UINT16_MAX, &port, NULL) != ERRC_OK) {
        return error_set(e, ERRC_INVALID, "'%s' has no valid port", value);
    }
    (void)snprintf(options->service, sizeof(options->service), "%u", (unsigned)port);
    return ERRC_OK;
}

static enum errc apply_bucket(struct bench_options *options, const char *value, struct error *e)
{
    size_t len = strlen(value);
    if (len < 3 || len > BENCH_BUCKET_BYTES_MAX || strspn(value, "abcdefghijklmnopqrstuvwxyz0123456789.-") != len) {
        return error_set(e, ERRC_INVALID, "'%s' is not a bucket name", value);
    }
    options->bucket = value;
    return ERRC_OK;
}

static enum errc apply_prefix(struct bench_options *options, const char *value, struct error *e)
{
    size_t len = strlen(value);
    for (size_t i = 0; i < len; i++) {
        if (!isalnum((unsigned char)value[i]) && strchr("-_./", value[i]) == NULL) {
            return error_set(e, ERRC_INVALID, "the prefix '%s' may hold letters, digits and -_./ only", value);
        }
    }
    if (len > BENCH_PREFIX_BYTES_MAX) {
        return error_set(e, ERRC_INVALID, "the prefix is longer than %d bytes", BENCH_PREFIX_BYTES_MAX);
    }
    options->prefix = value;
    return ERRC_OK;
}

static enum errc apply_size(struct bench_options *options, const char *value, struct error *e)
{
    return parse_size(value, &options->object_bytes, e);
}

static enum errc apply_part_size(struct bench_options *options, const char *value, struct error *e)
{
    enum errc rc = parse_size(value, &options->part_bytes, e);
    if (rc == ERRC_OK && options->part_bytes < BENCH_PART_BYTES_MIN) {
        return error_set(e, ERRC_INVALID, "--part-size must be at least 5MiB, not '%s'", value);
    }
    return rc;
}

static enum errc apply_range_size(struct bench_options *options, const char *value, struct error *e)
{
    if (options->op != BENCH_GET) {
        return error_set(e, ERRC_INVALID, "--range-size works only with get");
    }
    enum errc rc = parse_size(value, &options->range_bytes, e);
    if (rc == ERRC_OK && (options->range_bytes == 0 || options->range_bytes > options->object_bytes)) {
        return error_set(e, ERRC_INVALID, "--range-size must be from 1 byte to the object size (--size), not '%s'", value);
    }
    return rc;
}

static enum errc apply_range_order(struct bench_options *options, const char *value, struct error *e)
{
    if (options->range_bytes == 0) {
        return error_set(e, ERRC_INVALID, "--range-order needs --range-size");
    }
    if (strcmp(value, "sequential") == 0) {
        options->range_order = BENCH_RANGE_SEQUENTIAL;
    } else if (strcmp(value, "random") != 0) {
        return error_set(e, ERRC_INVALID, "--range-order must be 'random' or 'sequential', not '%s'", value);
    }
    return ERRC_OK;
}

static enum errc apply_objects(struct bench_options *options, const char *value, struct error *e)
{
    return parse_count(value, 1000000000, &options->objects, e);
}

static enum errc apply_duration(struct bench_options *options, const char *value, struct error *e)
{
    return parse_duration(value, &options->duration_ms, e);
}

static enum errc parse_unsigned(const char *value, unsigned max, unsigned *ret, struct error *e)
{
    uint64_t number = 0;
    enum errc rc = parse_count(value, max, &number, e);
    if (rc == ERRC_OK) {
        *ret = (unsigned)number;
    }
    return rc;
}

static enum errc apply_concurrency(struct bench_options *options, const char *value, struct error *e)
{
    return parse_unsigned(value, BENCH_CONCURRENCY_MAX, &options->concurrency, e);
}

static enum errc apply_threads(struct bench_options *options, const char *value, struct error *e)
{
    return parse_unsigned(value, BENCH_THREADS_MAX, &options->threads, e);
}

static enum errc apply_page(struct bench_options *options, const char *value, struct error *e)
{
    return parse_unsigned(value, 1000, &options->page_keys, e);
}

static enum errc apply_sign(struct bench_options *options, const char *value, struct error *e)
{
    if (strcmp(value, "payload") == 0) {
        options->sign = BENCH_SIGN_PAYLOAD;
    } else if (strcmp(value, "unsigned") == 0) {
        options->sign = BENCH_SIGN_UNSIGNED;
    } else {
        return error_set(e, ERRC_INVALID, "--sign must be 'payload' or 'unsigned', not '%s'", value);
    }
    return ERRC_OK;
}

static enum errc apply_region(struct bench_options *options, const char *value, struct error *e)
{
    (void)e;
    options->region = value;
    return ERRC_OK;
}

static enum errc apply_server_pid(struct bench_options *options, const char *value, struct error *e)
{
    unsigned pid = 0;
    enum errc rc = parse_unsigned(value, INT32_MAX, &pid, e);
    options->server_pid = (int)pid;
    return rc;
}

/* Applied in this order, so a row can check its value against those above it. */
static const struct option_row rows[] = {
    { "--endpoint", apply_endpoint },
    { "--bucket", apply_bucket },
    { "--prefix", apply_prefix },
    { "--size", apply_size },
    { "--part-size", apply_part_size },
    { "--range-size", apply_range_size },
    { "--range-order", apply_range_order },
    { "--objects", apply_objects },
    { "--duration", apply_duration },
    { "--concurrency", apply_concurrency },
    { "--threads", apply_threads },
    { "--page", apply_page },
    { "--sign", apply_sign },
    { "--region", apply_region },
    { "--server-pid", apply_server_pid },
};
#define ROW_COUNT (sizeof(rows) / sizeof(rows[0]))

static const char *first_of_environment(const char *a, const char *b)
{
    const char *value = getenv(a);
    return value != NULL && value[0] != '\0' ? value : getenv(b);
}

static enum errc keys_find(struct bench_options *options, struct error *e)
{
    options->access_key = first_of_environment("CAIRN_ACCESS_KEY", "AWS_ACCESS_KEY_ID");
    options->secret_key = first_of_environment("CAIRN_SECRET_KEY", "AWS_SECRET_ACCESS_KEY");
    if (options->access_key == NULL || options->secret_key == NULL) {
        return error_set(e, ERRC_INVALID, "no keys: set CAIRN_ACCESS_KEY and CAIRN_SECRET_KEY");
    }
    return ERRC_OK;
}

/* As in other commands, CAIRN_ENDPOINT may lack its scheme. */
static enum errc apply_exported_endpoint(struct bench_options *options, const char *value, struct error *e)
{
    char *url = mem_format("%s%s", strstr(value, "://") == NULL ? "http://" : "", value);
    const enum errc rc = apply_endpoint(options, url, e);
    mem_free(url);
    return rc == ERRC_OK ? rc : error_wrap(e, "CAIRN_ENDPOINT");
}

enum errc bench_options_parse(const struct command_call *call, struct bench_options *ret_options, struct error *e)
{
    struct bench_options options = { .bucket = "cairn-bench", .prefix = "bench/", .region = "us-east-1",
                                     .object_bytes = 4096, .concurrency = 32, .threads = 1, .page_keys = 1000 };
    const struct connection_settings exported = connection_environment();
    const bool uses_exported = exported.endpoint != NULL && !command_has(call, "--endpoint");
    enum errc rc =
        uses_exported ? apply_exported_endpoint(&options, exported.endpoint, e) : apply_endpoint(&options, "http://127.0.0.1:9000", e);
    if (exported.region != NULL) {
        options.region = exported.region;
    }
    options.ca_file = command_has(call, "--ca") ? command_value(call, "--ca") : exported.ca_file;
    options.keep = command_has(call, "--keep");
    options.prepared = command_has(call, "--prepared");
    options.verify = command_has(call, "--verify");
    options.json = call->json;
    while (options.op < BENCH_MIXED && strcmp(bench_op_name(options.op), call->arguments[0]) != 0) {
        options.op++;
    }
    for (size_t i = 0; i < ROW_COUNT && rc == ERRC_OK; i++) {
        const char *value = command_value(call, rows[i].name);
        rc = value != NULL ? rows[i].apply(&options, value, e) : ERRC_OK;
    }
    if (rc == ERRC_OK) {
        rc = keys_find(&options, e);
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    if (options.threads > options.concurrency) {
        options.threads = options.concurrency;
    }
    if (options.objects == 0 && (options.op != BENCH_PUT || options.duration_ms == 0)) {
        options.objects = 1000;
    }
    *ret_options = options;
    return ERRC_OK;
}
