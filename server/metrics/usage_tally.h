/*
 * usage_tally - what the largest buckets and the largest accounts store, as series of /metrics.
 *
 * An account's figures are of all its buckets, shown or not. Pure. Memory: 300 KiB, and 200 bytes for each account.
 */
#ifndef SERVER_METRICS_USAGE_TALLY_H
#define SERVER_METRICS_USAGE_TALLY_H

#include "common/base/codec.h"
#include "common/base/id_table.h"
#include "common/messages/metadata_messages.h"

#define USAGE_TALLY_SHOWN_MAX 1000 /* of buckets, and of accounts */

struct identity_set;

struct usage_tally { /* all zero: empty */
    struct enc buckets, accounts;
    struct id_table places; /* of the accounts, by a digest of their canonical ids */
};

void usage_tally_add(struct usage_tally *tally, const struct meta_bucket *bucket);
/* An account that the set does not know goes by its canonical id; NULL knows none. Nothing may be added afterwards. */
void usage_tally_write(struct usage_tally *tally, struct identity_set *set, struct enc *out);
void usage_tally_done(struct usage_tally *tally); /* leaves it empty */

#endif
