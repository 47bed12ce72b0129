/*
 * key_holders - the files of sealed credentials that are at hand, of DIRs or of voters: opens them, and brings them to one master key.
 *
 * What could be opened before can be opened after a crash at any write, with as many holders missing. A seal is dropped only when its
 * successor is with every holder; the steps: server/README.md, "The master key".
 * Thread: one owner; blocks where `write` does. Memory: key_holders_destroy() wipes.
 */
#ifndef COMMON_SECRETS_KEY_HOLDERS_H
#define COMMON_SECRETS_KEY_HOLDERS_H

#include "common/secrets/sealed_credentials.h"

#define KEY_HOLDERS_MAX 64
#define KEY_HOLDERS_GIVEN_MAX 3

struct key_holder {
    const char *name; /* borrowed; of a DIR its path */
    struct sealed_credentials file;
};

struct key_holders {
    struct env *env;
    struct cluster_id cluster;
    unsigned count;
    struct key_holder of[KEY_HOLDERS_MAX];
    unsigned given_count;
    struct master_key given[KEY_HOLDERS_GIVEN_MAX]; /* keys that rest elsewhere */
    /* Replaces a holder's file, durably. By default: the file `credentials` in the folder of its name. */
    enum errc (*write)(struct key_holders *holders, unsigned index, const struct sealed_credentials *file, struct error *e);
    void *data;
};

/* How the credentials are to rest. */
struct key_plan {
    const struct master_key *key; /* under this one, which is among those given; NULL: under one in shares */
    unsigned threshold;           /* of these; 0: make none now. At most as many as there are holders */
    bool is_whole;                /* no holder is away */
    bool rotates;                 /* new shares although those that are there would do; only where it is whole */
};

/* How they rest. */
struct key_standing {
    bool opens;                   /* a master key does: the one that is planned, else the one that most may be missing of */
    enum master_key_kind kind;
    uint8_t key_id[MASTER_KEY_ID_BYTES];
    unsigned threshold;           /* of its shares */
    unsigned holding;             /* holders that have its seal */
    unsigned current;             /* holders whose newest credentials that can be opened are those in force */
    unsigned in_clear;
    bool is_settled;              /* every holder has that seal, as planned, and no other */
    bool is_new;                  /* the key is new to them */
};

struct key_holders *key_holders_create(struct env *env, struct cluster_id cluster);
void key_holders_destroy(struct key_holders *holders);
/* One more, with the file of that name in a folder. It counts after an error too, holding nothing; so it does with another cluster's. */
MUST_CHECK enum errc key_holders_read(struct key_holders *holders, const char *dir, const char *name, struct error *e);

/* The newest credentials that can be opened. False: none. */
bool key_holders_open(const struct key_holders *holders, struct credentials *ret);
/* A seal of that kind that most holders have, and how many; NULL: there is none. */
const struct seal *key_holders_seal(const struct key_holders *holders, enum master_key_kind kind, unsigned *ret_count);
/* Writes what has to be written, as far as it can: the error is the first that a write had. *ret_standing in any case. */
MUST_CHECK enum errc key_holders_settle(struct key_holders *holders, const struct credentials *credentials, const struct key_plan *plan,
                                        struct key_standing *ret_standing, struct error *e);

#endif
