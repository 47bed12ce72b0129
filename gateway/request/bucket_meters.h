/*
 * bucket_meters - the counters of buckets' metrics configurations, at this gateway.
 *
 * Holds the configurations of the buckets that have been asked for, by name, each as of a revision. Where there are too many, the bucket
 * that has been left alone longest goes, and counts from 0 when it is back.
 * Thread: any; one lock, which is not taken while no bucket here has a configuration.
 */
#ifndef GATEWAY_REQUEST_BUCKET_METERS_H
#define GATEWAY_REQUEST_BUCKET_METERS_H

#include "common/base/codec.h"
#include "common/messages/metadata_messages.h"

#define BUCKET_METERS_MAX 10000             /* configurations of all buckets; each has 11 series at most */
#define BUCKET_METERS_BYTES_MAX (32u << 20) /* of their filters: more than one bucket's can be */

struct bucket_meters;

enum metered_kind { METERED_GET, METERED_PUT, METERED_DELETE, METERED_HEAD, METERED_POST, METERED_LIST, METERED_OTHER, METERED_KINDS };

struct metered_request {
    struct slice bucket;
    struct slice key;  /* empty: it is not about one object */
    struct slice tags; /* of that, as meta_attributes has them */
    enum metered_kind kind;
    unsigned status;
    uint64_t received_bytes, sent_bytes;
};

enum bucket_meters_need {
    METERS_NEED_NOTHING,
    METERS_NEED_FILTERS, /* what is here is older than that record */
    METERS_NEED_TAGS,    /* of the object of that key */
};

struct bucket_meters *bucket_meters_create(void);
void bucket_meters_destroy(struct bucket_meters *meters);
bool bucket_meters_any(const struct bucket_meters *meters);

/* A request has seen this record. */
enum bucket_meters_need bucket_meters_look(struct bucket_meters *meters, const struct meta_bucket *bucket, struct slice key);
/* Appends what a stored configuration asks for; one that cannot be read, or names an access point, counts nothing. Pure. */
void bucket_meters_filter(struct enc *filters, const struct meta_document *document);
/* All of the bucket's, in order of their ids; copied. Those that are as they were count on. Nothing where newer ones are here. */
void bucket_meters_put(struct bucket_meters *meters, const struct meta_bucket *bucket, struct slice filters);
void bucket_meters_forget(struct bucket_meters *meters, struct slice bucket); /* it is no more */

void bucket_meters_count(struct bucket_meters *meters, const struct metered_request *request);
/* Prometheus text; nothing where there never was a configuration. */
void bucket_meters_write(struct bucket_meters *meters, struct enc *out);

#endif
