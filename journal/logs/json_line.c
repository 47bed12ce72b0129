#include "journal/logs/json_line.h"

#include "common/base/assert.h"

static int on_text(const char *text, size_t len, void *data)
{
    enc_raw(data, text, len);
    return 0;
}

void json_line_end(struct enc *out, json_t *json)
{
    int rc = json_dump_callback(json, on_text, out, JSON_COMPACT);
    ASSERT(rc == 0);
    enc_u8(out, '\n');
    json_decref(json);
}
