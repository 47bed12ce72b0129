/*
 * voter_book - the addresses of the voters as one process knows them, and which source it believes.
 *
 * The cluster map is the authority on who the voters are, but it can only change while there is a leader, and electing one requires
 * current addresses. So an address that a voter has just reported itself is *confirmed*, and no other source overrides it.
 * Pure. Functions that return bool tell whether a voter or an address has changed.
 */
#ifndef SERVER_DATADIR_VOTER_BOOK_H
#define SERVER_DATADIR_VOTER_BOOK_H

#include "common/messages/cluster_messages.h"

#define VOTER_BOOK_CONFIRMED_NS UINT64_C(10000000000)

struct voter_book_entry {
    struct node_id node;
    char address[CLUSTER_ADDRESS_BYTES_MAX + 1];
    uint64_t confirmed_until_ns; /* not stored */
};

struct voter_book {
    unsigned count;
    struct voter_book_entry voters[CLUSTER_VOTERS_MAX];
};

enum voter_source {
    VOTER_SOURCE_FOLLOWER, /* a state that may be old: it only adds voters */
    VOTER_SOURCE_LEADER,   /* the current map: there are no other voters */
    VOTER_SOURCE_GREETING, /* the first voter speaks for itself, and has confirmed the others */
};

bool voter_book_learn(struct voter_book *book, const struct cluster_voter *voters, unsigned count, enum voter_source source,
                      uint64_t now_ns);
/* NULL: the voter is unknown. */
const char *voter_book_address(const struct voter_book *book, struct node_id node);
/* What `self` answers to a greeting; borrows the addresses. Returns the count. */
unsigned voter_book_greeting(const struct voter_book *book, struct cluster_voter self, uint64_t now_ns,
                             struct cluster_voter ret_voters[CLUSTER_VOTERS_MAX]);

#endif
