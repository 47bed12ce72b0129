#include "features/service/json_setting.h"

#include "common/base/assert.h"
#include "features/service/service_context.h"

#include <stdlib.h>

json_t *json_setting_get(struct service_context *process, const char *name, struct error *e)
{
    META_CALL(call);
    json_t *value = NULL;
    enum errc rc = meta_call_setting(process, &call, name, e);
    if (rc == ERRC_OK && call.op.setting.outcome == META_OK) {
        value = json_loadb((const char *)call.op.setting.value.data, call.op.setting.value.len, 0, NULL);
    }
    return rc == ERRC_OK && value == NULL ? json_object() : value;
}

enum errc json_setting_put(struct service_context *process, const char *name, json_t *value, struct error *e)
{
    char *text = json_dumps(value, JSON_COMPACT);
    ASSERT(text != NULL);
    const enum errc rc = meta_setting_write(process, name, slice_str(text), e);
    free(text);
    json_decref(value);
    return rc;
}
