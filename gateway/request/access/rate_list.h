/*
 * rate_list - the rates of accounts and access keys, as the setting `rates` holds them (docs/formats/rates.md).
 *
 * Pure. Memory: a list owns its array; the texts of its rates are borrowed.
 */
#ifndef GATEWAY_REQUEST_ACCESS_RATE_LIST_H
#define GATEWAY_REQUEST_ACCESS_RATE_LIST_H

#include "common/base/codec.h"
#include "common/base/error.h"

#define RATES_SETTING "rates"
#define RATES_MAX 5000 /* one for each user that there can be: every gateway reads all of them each second */
#define RATE_NAME_BYTES_MAX 128

enum rate_scope { RATE_OF_ACCOUNT = 1, RATE_OF_KEY };
enum rate_kind { RATE_REQUESTS, RATE_BYTES_IN, RATE_BYTES_OUT, RATE_KINDS };

struct rate {
    uint8_t scope;                   /* enum rate_scope */
    struct slice id;                 /* the account's number, or the access key */
    struct slice name;               /* for people: the user whose account it is, root, or the access key */
    uint64_t per_second[RATE_KINDS]; /* 0: no limit */
};

struct rate_list {
    size_t count;
    struct rate *rates; /* by scope, then id */
};

/* Empty bytes are an empty list. FORMAT: a newer program's; CORRUPT. The list is to be freed in any case, and empty after an error. */
MUST_CHECK enum errc rate_list_decode(struct slice bytes, struct rate_list *ret_list);
void rate_list_encode(struct enc *out, const struct rate_list *list);
void rate_list_free(struct rate_list *list);

const struct rate *rate_list_find(const struct rate_list *list, uint8_t scope, struct slice id); /* NULL: none */
/* Inserts or replaces; one without any limit is taken out. LIMIT: there are RATES_MAX. */
MUST_CHECK enum errc rate_list_put(struct rate_list *list, const struct rate *rate);
bool rate_list_remove(struct rate_list *list, uint8_t scope, struct slice id); /* false: there was none */

const char *rate_scope_text(uint8_t scope);      /* "account", "key" */
const char *rate_kind_text(enum rate_kind kind); /* "requests", "bytes_in", "bytes_out" */

#endif
