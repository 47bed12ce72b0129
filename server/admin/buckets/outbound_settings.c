#include "server/admin/buckets/outbound_settings.h"

#include "common/base/level.h"
#include "server/admin/buckets/limit_verbs.h"

unsigned outbound_settings_check(const struct admin_query *query, struct error *e)
{
    const json_t *settings = json_object_get(query->body, "settings");
    if (json_object_get(settings, "total-bandwidth") != NULL || json_object_get(settings, "requester-pays") != NULL) {
        return http_status_of(service_level_check(query->process, "the settings total-bandwidth and requester-pays", LEVEL_MACHINES, e));
    }
    static const char *const names[] = { "proxy", "session-token", "addressing" };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (json_object_get(settings, names[i]) != NULL) {
            return http_status_of(
                service_level_check(query->process, "the settings proxy, session-token and addressing", LEVEL_TENANTS, e));
        }
    }
    return 200;
}
