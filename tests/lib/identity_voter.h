/*
 * identity_voter - the real state machine behind a channel, for whoever reads identities. No log and no network: a mock of those.
 *
 * Thread: queries and changes from any.
 */
#ifndef TESTS_LIB_IDENTITY_VOTER_H
#define TESTS_LIB_IDENTITY_VOTER_H

#include "common/rpc/rpc.h"
#include "gateway/access/identity_record.h"
#include "tests/lib/machine_fixture.h"

#include <pthread.h>

enum identity_voter_age {
    VOTER_INDEXED,
    VOTER_UNINDEXED, /* of this program, in a cluster of level 8 */
    VOTER_OLDER,     /* answers FORMAT to the queries of level 9 */
};

struct identity_voter {
    struct rpc_channel channel; /* first */
    enum identity_voter_age age;
    struct fixture machine;
    pthread_mutex_t lock;
    uint8_t key[SEALED_BOX_KEY_BYTES];
    uint64_t revision;
    unsigned finds_asked, pages_asked;
    enum errc fail;                           /* not OK: the answer to every query */
    void (*answered)(enum meta_query_type type); /* called behind each answer, before it is given; may be NULL */
};

void identity_voter_open(struct identity_voter *voter, enum identity_voter_age age, const uint8_t key[SEALED_BOX_KEY_BYTES]);
void identity_voter_close(struct identity_voter *voter);

void identity_voter_put(struct identity_voter *voter, const struct identity *identity);
void identity_voter_remove(struct identity_voter *voter, enum identity_kind kind, struct slice name);
/* Rises to level 9, if it is not there, and gives every record its terms. */
void identity_voter_index(struct identity_voter *voter);

#endif
