/*
 * users_read - brings a set of identities up to date, and reads what it wants with all that this names in turn.
 *
 * Where the metadata have no index of identities yet (below level 9, and until the first change there) it reads them all.
 * Thread: starts on and calls back on `executor` (serial). Memory: the caller's, left alone until done.
 */
#ifndef FEATURES_IDENTITY_STORE_USERS_READ_H
#define FEATURES_IDENTITY_STORE_USERS_READ_H

#include "common/secrets/credentials.h"
#include "gateway/access/identity_set.h"
#include "gateway/data/metadata_client.h"

#include <pthread.h>

struct users_read {
    /* set by the caller */
    struct metadata_client *meta;
    struct executor *executor;
    const struct credentials *credentials;
    struct identity_set *set;
    pthread_mutex_t *lock;             /* under which the set is used; NULL: nobody else does */
    uint64_t deadline_ns;              /* env_now_ns base; 0: the client's default for each question */
    void (*done)(struct users_read *read);
    void *data;

    /* set before done */
    enum errc status;
    struct error error;
    bool is_indexed;

    struct meta_op op;
    struct arena arena;
    struct enc terms;                  /* to be asked for */
    struct enc entries;                /* of struct identity_entry *: read, and not in the set yet */
    bool reads_all;
    uint64_t revision;                 /* of which it does */
    char last[META_IDENTITY_NAME_BYTES_MAX]; /* name of the last record read */
    size_t last_len;
    unsigned attempts;
};

void users_read_start(struct users_read *read);

/* The key that seals records of identities. */
void identity_record_key(const struct credentials *credentials, uint8_t ret_key[SEALED_BOX_KEY_BYTES]);
/* An empty set with the keys of this cluster. source: NULL or copied. */
struct identity_set *users_set_create(const struct credentials *credentials, struct principal *root, const struct identity_source *source);

#endif
