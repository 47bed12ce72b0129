#include "features/service/service_context.h"

#include "features/service/admin_query.h"

unsigned http_status_of(enum errc rc)
{
    switch (rc) {
    case ERRC_OK:
        return 200;
    case ERRC_CONFLICT:
        return 409;
    case ERRC_INTERNAL:
        return 500;
    default:
        return 503;
    }
}

unsigned http_status_of_refusal(enum errc rc)
{
    switch (rc) {
    case ERRC_INVALID:
        return 400;
    case ERRC_NOT_FOUND:
        return 404;
    case ERRC_EXISTS:
    case ERRC_UNSUPPORTED:
        return 409;
    default:
        return http_status_of(rc);
    }
}

unsigned server_fail(struct error *e, unsigned status, const char *text)
{
    (void)error_set(e, status == 404 ? ERRC_NOT_FOUND : ERRC_INVALID, "%s", text);
    return status;
}

enum errc service_level_check(struct service_context *process, const char *what, unsigned needed, struct error *e)
{
    unsigned level = 0;
    const enum errc rc = meta_level_read(process, &level, e);
    if (rc != ERRC_OK || level >= needed) {
        return rc;
    }
    return error_set(e, ERRC_CONFLICT,
                     "%s need level %u, and the cluster is at level %u: upgrade every process, and the format level rises automatically. "
                     "'cairn node list' shows which are behind",
                     what, needed, level);
}

void server_targets_key(const struct service_context *process, uint8_t ret_key[SEALED_BOX_KEY_BYTES])
{
    credentials_derive(process->credentials, "targets of events", ret_key, SEALED_BOX_KEY_BYTES);
}

const char *site_refusal_text(uint8_t outcome)
{
    switch (outcome) {
    case META_STAND_BY:
        return ADMIN_STAND_BY;
    case META_SITE_PAUSED:
        return "the sites are switching roles: see 'cairn site status'";
    case META_SITE_FENCED:
        return "this site has been replaced: make this change at the promoted site, and run 'cairn site rejoin' here";
    default:
        return NULL;
    }
}
