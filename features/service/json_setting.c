#include "features/service/json_setting.h"

#include "common/base/assert.h"
#include "features/service/service_context.h"

#include <stdlib.h>

json_t *json_setting_get(struct service_context *process, const char *name, struct error *e)
{
    META_CALL(call);
    if (meta_call_setting(process, &call, name, e) != ERRC_OK) {
        return NULL;
    }
    const struct meta_setting_reply *setting = &call.op.setting;
    if (setting->outcome != META_OK || setting->value.len == 0) {
        return json_object();
    }
    json_t *value = json_loadb((const char *)setting->value.data, setting->value.len, JSON_ALLOW_NUL, NULL);
    if (value == NULL) {
        (void)error_set(e, ERRC_CORRUPT, "the setting '%s' is malformed", name);
    }
    return value;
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
