#include "features/service/default_scheme.h"

struct scheme default_scheme_last_seen(const struct service_context *process)
{
    const unsigned seen = atomic_load(&process->scheme_seen);
    if (seen == 0) {
        return (struct scheme){ process->class_k, process->class_m };
    }
    return (struct scheme){ (uint8_t)(seen >> 8), (uint8_t)seen };
}

void default_scheme_remember(struct service_context *process, const struct meta_setting_reply *reply)
{
    const struct scheme scheme = scheme_setting_of(reply, default_scheme_last_seen(process));
    atomic_store(&process->scheme_seen, (unsigned)scheme.k << 8 | scheme.m);
}

enum errc default_scheme_read(const struct service_context *process, struct scheme *ret, struct error *e)
{
    META_CALL(call);
    *ret = default_scheme_last_seen(process);
    const enum errc rc = meta_call_setting(process, &call, SCHEME_SETTING, e);
    if (rc == ERRC_OK) {
        *ret = scheme_setting_of(&call.op.setting, *ret);
    }
    return rc;
}

enum errc default_scheme_assign(const struct service_context *process, struct meta_bucket *bucket, struct error *e)
{
    struct scheme scheme;
    const enum errc rc = default_scheme_read(process, &scheme, e);
    bucket->class_k = scheme.k;
    bucket->class_m = scheme.m;
    return rc;
}
