#include "server/config/minio_restrictions.h"

#include "common/io/log.h"

#include <stdlib.h>
#include <strings.h>

#define ROOT_ACCESS  "MINIO_API_ROOT_ACCESS"
#define CORS_ORIGINS "MINIO_API_CORS_ALLOW_ORIGIN"
#define NO_PLUGIN    "Cairn asks no external service for access decisions. Write its rules as policies"

static const struct {
    const char *name, *advice;
} unsupported[] = {
    { "MINIO_POLICY_PLUGIN_URL", NO_PLUGIN },
    { "MINIO_POLICY_OPA_URL", NO_PLUGIN },
    { "MINIO_IAM_OPA_URL", NO_PLUGIN },
    { "MINIO_STS_DURATION", "temporary keys may last longer. Use roles with a maximum session duration" },
    { "MINIO_BROWSER_SESSION_DURATION", "console sessions may last longer. Accept that or set MINIO_BROWSER=off" },
    { "MINIO_WORM", "objects can be overwritten and deleted. Use Object Lock" },
};
#define UNSUPPORTED_COUNT (sizeof(unsupported) / sizeof(unsupported[0]))

static const char *value_of(const char *name)
{
    const char *value = getenv(name);
    return value != NULL && *value != '\0' ? value : NULL;
}

static bool is_in_force(const char *name)
{
    const char *value = value_of(name);
    return value != NULL && strcasecmp(value, "off") != 0;
}

void minio_restrictions_apply(struct server_options *options)
{
    const char *root_access = value_of(ROOT_ACCESS);
    options->minio.cors_origins = value_of(CORS_ORIGINS);
    options->minio.refuses_root = root_access != NULL && strcasecmp(root_access, "on") != 0 && strcasecmp(root_access, "true") != 0;
    if (options->minio.refuses_root) {
        LOG_WARN(log_event("root_access_off"), log_text("note", "the root keys are refused until a start without " ROOT_ACCESS));
    }
    for (size_t i = 0; i < UNSUPPORTED_COUNT; i++) {
        if (is_in_force(unsupported[i].name)) {
            LOG_ERROR(log_event("restriction_ignored"), log_text("name", unsupported[i].name), log_text("note", unsupported[i].advice));
        }
    }
}

bool minio_restrictions_include(struct slice name)
{
    for (size_t i = 0; i < UNSUPPORTED_COUNT; i++) {
        if (slice_equal_str(name, unsupported[i].name)) {
            return true;
        }
    }
    return slice_equal_str(name, ROOT_ACCESS) || slice_equal_str(name, CORS_ORIGINS);
}

enum errc minio_restrictions_check(struct error *e)
{
    for (size_t i = 0; i < UNSUPPORTED_COUNT; i++) {
        if (is_in_force(unsupported[i].name)) {
            return error_set(e, ERRC_INVALID, "%s restricts access in MinIO, but not here: %s, and unset the variable", unsupported[i].name,
                             unsupported[i].advice);
        }
    }
    return ERRC_OK;
}
