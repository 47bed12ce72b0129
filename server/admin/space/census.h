/* census - the shard bytes of every bucket and queue, as the metadata records them. Thread: any that may block. */
#ifndef SERVER_ADMIN_SPACE_CENSUS_H
#define SERVER_ADMIN_SPACE_CENSUS_H

#include "common/messages/metadata_messages.h"

#include <stdatomic.h>

struct server;

struct census_row {
    uint64_t bucket_id; /* 0 for a queue */
    enum meta_space_holder holder;
    struct meta_space_sum sum;
};

struct census_bucket {
    uint64_t id;
    char *name, *owner; /* the census frees them. NULL for the queues, and for a bucket that is newer than the census */
    uint64_t rows; /* versions and parts */
    bool is_sampled;
    struct meta_space_unused unused[META_SPACE_UPLOADS]; /* of current and of old versions */
    size_t first_row, row_count; /* in the census */
};

struct census {
    struct census_row *rows;
    struct census_bucket *buckets; /* in the order of their ids */
    size_t row_count, bucket_count;
    bool is_sampled;
    uint64_t began_ns, ended_ns;
};

/* It fails with CANCELED once *stop is true. The caller frees the result with census_free(), also after an error. */
MUST_CHECK enum errc census_take(struct server *server, const atomic_bool *stop, struct census *ret, struct error *e);
void census_free(struct census *census);
/* One without rows if the bucket is newer than the census. */
struct census_bucket census_bucket_find(const struct census *census, uint64_t id);

#endif
