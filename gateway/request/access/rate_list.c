#include "gateway/request/access/rate_list.h"

#include "common/base/mem.h"

#define VERSION 1

static int order(const struct rate *rate, uint8_t scope, struct slice id)
{
    return rate->scope != scope ? rate->scope - scope : slice_compare(rate->id, id);
}

/* Of the first that is not before it. */
static size_t place(const struct rate_list *list, uint8_t scope, struct slice id)
{
    size_t low = 0, high = list->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (order(&list->rates[middle], scope, id) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static bool rate_decode(struct dec *dec, struct rate *ret)
{
    ret->scope = dec_u8(dec);
    ret->id = dec_bytes(dec);
    ret->name = dec_bytes(dec);
    for (unsigned kind = 0; kind < RATE_KINDS; kind++) {
        ret->per_second[kind] = dec_uint(dec);
    }
    return (ret->scope == RATE_OF_ACCOUNT || ret->scope == RATE_OF_KEY) && ret->id.len > 0 && ret->id.len <= RATE_NAME_BYTES_MAX &&
           ret->name.len <= RATE_NAME_BYTES_MAX;
}

enum errc rate_list_decode(struct slice bytes, struct rate_list *ret_list)
{
    struct dec dec = dec_of(bytes);
    *ret_list = (struct rate_list){ .count = 0 };
    if (bytes.len == 0) {
        return ERRC_OK;
    }
    uint8_t version = dec_u8(&dec);
    uint64_t count = dec_uint(&dec);
    if (version != VERSION || count > RATES_MAX) {
        return version > VERSION ? ERRC_FORMAT : ERRC_CORRUPT;
    }
    struct rate *rates = ret_list->rates = mem_zalloc((count + 1) * sizeof(*rates));
    bool good = true;
    for (size_t i = 0; good && i < count; i++) {
        good = rate_decode(&dec, &rates[i]) && (i == 0 || order(&rates[i - 1], rates[i].scope, rates[i].id) < 0);
    }
    if (!good || !dec_done(&dec)) {
        return ERRC_CORRUPT;
    }
    ret_list->count = count;
    return ERRC_OK;
}

void rate_list_encode(struct enc *out, const struct rate_list *list)
{
    enc_u8(out, VERSION);
    enc_uint(out, list->count);
    for (size_t i = 0; i < list->count; i++) {
        const struct rate *rate = &list->rates[i];
        enc_u8(out, rate->scope);
        enc_bytes(out, rate->id);
        enc_bytes(out, rate->name);
        for (unsigned kind = 0; kind < RATE_KINDS; kind++) {
            enc_uint(out, rate->per_second[kind]);
        }
    }
}

void rate_list_free(struct rate_list *list)
{
    mem_free(list->rates);
    *list = (struct rate_list){ .count = 0 };
}

const struct rate *rate_list_find(const struct rate_list *list, uint8_t scope, struct slice id)
{
    size_t at = place(list, scope, id);
    return at < list->count && order(&list->rates[at], scope, id) == 0 ? &list->rates[at] : NULL;
}

bool rate_list_remove(struct rate_list *list, uint8_t scope, struct slice id)
{
    if (rate_list_find(list, scope, id) == NULL) {
        return false;
    }
    size_t at = place(list, scope, id);
    list->count--;
    memmove(&list->rates[at], &list->rates[at + 1], (list->count - at) * sizeof(list->rates[0]));
    return true;
}

enum errc rate_list_put(struct rate_list *list, const struct rate *rate)
{
    (void)rate_list_remove(list, rate->scope, rate->id); /* there may be none */
    if ((rate->per_second[RATE_REQUESTS] | rate->per_second[RATE_BYTES_IN] | rate->per_second[RATE_BYTES_OUT]) == 0) {
        return ERRC_OK;
    }
    if (list->count == RATES_MAX) {
        return ERRC_LIMIT;
    }
    size_t at = place(list, rate->scope, rate->id);
    list->rates = mem_realloc(list->rates, (list->count + 1) * sizeof(list->rates[0]));
    memmove(&list->rates[at + 1], &list->rates[at], (list->count - at) * sizeof(list->rates[0]));
    list->rates[at] = *rate;
    list->count++;
    return ERRC_OK;
}

const char *rate_scope_text(uint8_t scope)
{
    return scope == RATE_OF_ACCOUNT ? "account" : "key";
}

const char *rate_kind_text(enum rate_kind kind)
{
    return kind == RATE_REQUESTS ? "requests" : kind == RATE_BYTES_IN ? "bytes_in" : "bytes_out";
}
