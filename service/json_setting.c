#include "service/json_setting.h"

#include "common/base/assert.h"
#include "service/service_context.h"

#include <stdlib.h>

#define ARENA_BYTES 4096

json_t *json_setting_get(struct service_context *process, const char *name, struct error *e)
{
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(name) };
    struct arena arena;
    struct meta_op op;
    json_t *value = NULL;
    arena_init(&arena, ARENA_BYTES);
    enum errc rc = wait_query(process->meta, process->completions, &arena, &op, &query, e);
    if (rc == ERRC_OK && op.setting.outcome == META_OK) {
        value = json_loadb((const char *)op.setting.value.data, op.setting.value.len, 0, NULL);
    }
    meta_op_release(&op);
    arena_done(&arena);
    return rc == ERRC_OK && value == NULL ? json_object() : value;
}

enum errc json_setting_put(struct service_context *process, const char *name, json_t *value, struct error *e)
{
    char *text = json_dumps(value, JSON_COMPACT);
    ASSERT(text != NULL);
    const struct meta_command command = { .type = META_CMD_SETTING_PUT, .setting_put = { slice_str(name), slice_str(text) } };
    uint8_t outcome = META_OK;
    enum errc rc = wait_outcome(process->meta, process->completions, &command, &outcome, e);
    free(text);
    json_decref(value);
    return rc == ERRC_OK && outcome != META_OK ? error_set(e, ERRC_CONFLICT, "the setting '%s' was refused: outcome %u", name, outcome)
                                               : rc;
}
