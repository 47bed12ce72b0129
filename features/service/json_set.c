#include "features/service/json_set.h"

#include "common/base/medium.h"
#include "common/base/safe_text.h"

void json_number_set(json_t *json, const char *name, uint64_t value)
{
    (void)json_object_set_new(json, name, json_integer((json_int_t)value));
}

json_t *json_eta(uint64_t amount, double per_second)
{
    if (amount == 0) {
        return json_integer(0);
    }
    return per_second > 0 ? json_integer((json_int_t)((double)amount / per_second) + 1) : json_null();
}

void json_id_set(json_t *json, const char *name, const uint8_t bytes[ID_BYTES])
{
    char id[ID_HEX_BYTES];
    id_hex(bytes, id);
    (void)json_object_set_new(json, name, json_string(id));
}

json_t *json_safe_text(struct slice text)
{
    struct enc safe = ENC_INIT;
    safe_text_terminal(&safe, text);
    enc_u8(&safe, 0);
    json_t *json = json_string((const char *)safe.data);
    enc_free(&safe);
    return json;
}

void json_medium_set(json_t *json, uint8_t medium)
{
    (void)json_object_set_new(json, "medium", medium != MEDIUM_ANY ? json_string(medium_name(medium)) : json_null());
}
