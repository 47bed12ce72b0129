#include "features/telemetry/json_line.h"

#include "common/base/assert.h"
#include "common/base/safe_text.h"

/* jansson ends a piece only between characters. */
static int on_text(const char *text, size_t len, void *data)
{
    safe_text_json(data, slice_of(text, len));
    return 0;
}

void json_line_end(struct enc *out, json_t *json)
{
    int rc = json_dump_callback(json, on_text, out, JSON_COMPACT);
    ASSERT(rc == 0);
    enc_u8(out, '\n');
    json_decref(json);
}
