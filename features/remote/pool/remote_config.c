#include "features/remote/pool/remote_config.h"

#include "common/base/amount_text.h"
#include "common/base/mem.h"
#include "features/remote/targets/target_post.h"

#include <stdlib.h>

#define PARALLEL  8
#define TIMEOUT_S 30
#define RATE_MIN  10000 /* below it the other side would give up on a request */

static const struct target_setting settings_known[] = {
    { "access-key", NULL, true },
    { "secret-key", NULL, true },
    { "region", NULL, false },
    { "ca-file", NULL, false },
    { "parallel", "#", false },
    { "bandwidth", NULL, false },
    { "proxy", NULL, false },
    { "session-token", NULL, false },
    { "addressing", "path|virtual", false },
    { "total-bandwidth", NULL, false },
    { "requester-pays", "on|off", false },
    { NULL, NULL, false },
};

const struct target_kind remote_kind = {
    .name = "s3", .schemes = "http|https", .example = "https://s3.example.com[:9000]", .settings = settings_known
};

enum errc remotes_read(const struct service_context *process, struct meta_call *call, struct target_list *ret, struct error *e)
{
    struct error cause = ERROR_INIT;
    if (meta_call_setting(process, call, REMOTES_SETTING, &cause) != ERRC_OK) {
        return error_set(e, ERRC_UNAVAILABLE, "%s", cause.text);
    }
    const enum errc rc = target_list_decode(call->op.setting.value, &call->arena, ret);
    return rc == ERRC_OK ? rc : error_set(e, ERRC_FORMAT, "the list of remotes cannot be read");
}

static bool hour_read(const char **text, char end, unsigned *ret)
{
    size_t digits = strspn(*text, "0123456789");
    *ret = (unsigned)strtoul(*text, NULL, 10);
    bool is_hour = digits >= 1 && digits <= 2 && (*text)[digits] == end && *ret <= REMOTE_HOURS;
    *text += is_hour ? digits + 1 : 0;
    return is_hour;
}

/* An hour keeps the first rate that it is given. */
static bool rate_read(const char *text, uint64_t rates[REMOTE_HOURS])
{
    unsigned from = 0, until = REMOTE_HOURS;
    uint64_t rate = 0;
    if (strchr(text, '=') != NULL && (!hour_read(&text, '-', &from) || !hour_read(&text, '=', &until) || from == until)) {
        return false;
    }
    for (unsigned hour = 0; amount_text_read_size(text, &rate) && hour < REMOTE_HOURS; hour++) {
        bool is_meant = from < until ? hour >= from && hour < until : hour >= from || hour < until;
        rates[hour] = is_meant && rates[hour] == 0 ? rate : rates[hour];
    }
    return rate >= RATE_MIN;
}

bool remote_rates_read(const char *text, uint64_t ret_rates[REMOTE_HOURS])
{
    bool is_valid = true;
    memset(ret_rates, 0, REMOTE_HOURS * sizeof(*ret_rates));
    for (bool more = true; more && is_valid;) {
        char *part = mem_strndup(text, strcspn(text, ","));
        more = text[strlen(part)] == ',';
        is_valid = rate_read(part, ret_rates) && (!more || strchr(part, '=') != NULL);
        text += strlen(part) + 1;
        mem_free(part);
    }
    return is_valid;
}

static enum errc rest_read(struct remote_config *config, struct error *e)
{
    const struct target_config *target = &config->target;
    const char *url = target_config_text(target, "url", ""), *rates = target_config_text(target, "bandwidth", NULL);
    config->parallel = target_config_number(target, "parallel", PARALLEL);
    if (target->path[0] != '\0' || strpbrk(url, "?#") != NULL || target_config_text(target, "format", NULL) != NULL) {
        return error_set(e, ERRC_INVALID,
                         "a remote's URL must look like %s, without a bucket (rules name the buckets), and 'format' is not allowed",
                         remote_kind.example);
    }
    if (config->parallel > REMOTE_PARALLEL_MAX) {
        return error_set(e, ERRC_INVALID, "'parallel' must be at most %d", REMOTE_PARALLEL_MAX);
    }
    const char *total = target_config_text(target, "total-bandwidth", NULL);
    const bool is_total_valid = total == NULL || remote_rates_read(total, config->total_rates);
    if (!is_total_valid || (rates != NULL && !remote_rates_read(rates, config->rates))) {
        return error_set(e, ERRC_INVALID,
                         "'%s' must be at least 10kB per second, such as 50MiB, or a schedule in UTC hours, such as 8-18=10MiB,100MiB",
                         is_total_valid ? "bandwidth" : "total-bandwidth");
    }
    const bool uses_virtual_hosts = strcmp(target_config_text(target, "addressing", "path"), "virtual") == 0;
    if (uses_virtual_hosts && (strchr(target->host, ':') != NULL || target->host[strspn(target->host, "0123456789.")] == '\0')) {
        return error_set(e, ERRC_INVALID, "addressing=virtual needs a host name in the URL, not an IP address");
    }
    const char *format = strchr(target->host, ':') != NULL ? "[" : "";
    char *port = target->port != 0 ? mem_format(":%u", target->port) : mem_strdup("");
    config->endpoint = mem_format("%s://%s%s%s%s", target->scheme, format, target->host, format[0] != '\0' ? "]" : "", port);
    mem_free(port);
    config->link = (struct s3_link_config){ .endpoint = config->endpoint,
                                            .keys = target_post_keys(target),
                                            .route = target_post_route(target),
                                            .uses_virtual_hosts = uses_virtual_hosts,
                                            .pays_requests = strcmp(target_config_text(target, "requester-pays", "off"), "on") == 0,
                                            .timeout_ms = target_config_number(target, "timeout", TIMEOUT_S) * 1000 };
    return ERRC_OK;
}

enum errc remote_config_read(json_t *settings, struct remote_config *ret, struct error *e)
{
    *ret = (struct remote_config){ .endpoint = NULL };
    enum errc rc = target_config_read(&remote_kind, settings, &ret->target, e);
    return rc == ERRC_OK ? rest_read(ret, e) : rc;
}

enum errc remote_config_unseal(const uint8_t key[SEALED_BOX_KEY_BYTES], struct slice name, struct slice box, struct remote_config *ret,
                               struct error *e)
{
    *ret = (struct remote_config){ .endpoint = NULL };
    enum errc rc = target_config_unseal(&remote_kind, key, name, box, &ret->target, e);
    return rc == ERRC_OK ? rest_read(ret, e) : rc;
}

void remote_config_end(struct remote_config *config)
{
    target_config_end(&config->target);
    mem_free(config->endpoint);
}
