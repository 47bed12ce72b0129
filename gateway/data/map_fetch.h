/*
 * map_fetch - brings a copy of the cluster map up to date: decides what to ask next, and assembles the answers.
 *
 *   changes since the copy -> done
 *     | the voter does not know that state
 *   pages of rows -> changes since the first page -> done
 *
 * Each answer may come from another voter. The result must have the digest that the last answer states, so it is never partial or a
 * mixture of two histories. Otherwise the fetch starts again without a copy. It does no I/O. Thread: one at a time.
 */
#ifndef GATEWAY_DATA_MAP_FETCH_H
#define GATEWAY_DATA_MAP_FETCH_H

#include "common/messages/map_copy.h"

struct map_fetch {
    struct map_copy *result; /* NULL until it is done; then a reference of the fetch */
    struct map_copy *base;   /* that `changes` apply to; NULL: nothing */
    struct enc changes, cursor;
    struct map_stamp since; /* of the next question for changes */
    unsigned start_count, page_count;
    bool asks_whole; /* the voter knows only META_QRY_CLUSTER */
};

struct map_fetch *map_fetch_create(struct map_copy *known); /* which may be NULL; takes its own reference */
void map_fetch_destroy(struct map_fetch *fetch);            /* accepts NULL */
struct meta_query map_fetch_query(const struct map_fetch *fetch);
/*
 * Takes the answer to that query.
 *
 * newest  may be NULL; the result if it is the same state, so that fetches which run at once share one copy
 * Errors  CORRUPT the answer does not decode; UNAVAILABLE no consistent map after several attempts
 */
MUST_CHECK enum errc map_fetch_take(struct map_fetch *fetch, struct slice answer, struct map_copy *newest, struct error *e);
/* The voter did not know the query. False if there is no older one to ask. */
bool map_fetch_fall_back(struct map_fetch *fetch);

#endif
