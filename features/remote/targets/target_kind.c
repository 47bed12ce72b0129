#include "features/remote/targets/target_kind.h"

static const struct target_kind *const kinds[] = { &target_webhook, &target_lambda, &target_kafka, &target_nats, &target_amqp,
                                                   &target_redis,
                                                   &target_postgresql, &target_mqtt, &target_purge };
const char target_kind_names[] = "webhook, lambda, kafka, nats, amqp, redis, postgresql, mqtt or purge";

const struct target_kind *target_kind_find(struct slice name)
{
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if (slice_equal_str(name, kinds[i]->name)) {
            return kinds[i];
        }
    }
    return NULL;
}

enum errc target_kind_check_tls(const struct target_config *config, struct error *e)
{
    const bool has_tls = config->scheme[strlen(config->scheme) - 1] == 's';
    if (!has_tls && target_config_text(config, "ca-file", NULL) != NULL) {
        return error_set(e, ERRC_INVALID, "ca-file needs TLS: use a URL that begins with %ss://, or leave ca-file out", config->scheme);
    }
    return ERRC_OK;
}
