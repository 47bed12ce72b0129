/*
 * handlers - the S3 operations: from a parsed HTTP request to the answer.
 *
 * The program that composes the roles creates one gateway and gives gateway_handler() to the HTTP
 * front; every request then passes parse, route, authentication (one choke point, before anything
 * else looks at it), bucket check, and the handler of its operation. Life of a PUT and a GET:
 * gateway/README.md. Behaviour by operation: docs/reference/s3.md.
 *
 * Thread: one gateway is shared by all loops; state that may not be shared is kept by loop index.
 * Memory: borrows what the config points to until gateway_destroy().
 */
#ifndef GATEWAY_REQUEST_HANDLERS_H
#define GATEWAY_REQUEST_HANDLERS_H

#include "common/base/env.h"
#include "common/base/slice.h"
#include "common/http/http_request.h"
#include "gateway/access/principal.h"
#include "gateway/auth/auth_request.h"
#include "gateway/data/data_store.h"
#include "gateway/request/access/proxy_headers.h"
#include "gateway/s3/s3_request.h"

#include <stddef.h>
#include <stdint.h>

#define GATEWAY_LOOPS_MAX 256
#define GATEWAY_VERSION_KEY_BYTES 16
#define GATEWAY_TOKEN_KEY_BYTES 32

/* What one request was: for the access log and for metrics of the composition's own. */
struct gateway_access {
    struct slice request_id;
    struct slice method;
    struct slice target;     /* path and query as received: percent-encoded; signatures must not be logged */
    enum s3_operation operation; /* NONE: it did not parse that far */
    struct slice bucket, key;
    unsigned status;         /* 0: the client left before there was one */
    bool cut;                /* the response was begun and could not be finished */
    struct slice error_code; /* empty: none */
    struct slice cause;      /* of an error that came from inside, in our words; empty: none */
    uint64_t received_bytes; /* of the body, decoded */
    uint64_t sent_bytes;     /* of the body */
    uint64_t duration_us;
    struct slice principal;  /* access key, empty: none */
    const char *peer;
    unsigned loop_index;     /* that it ran on */
};

struct edge_answers;
struct edge_cache;
struct fair_lane;
struct migration_caller;
struct request_record;
struct sign_in_guard;
struct span_sink;
struct transform_caller;

struct gateway_config {
    struct env *env;
    struct data_store *store;             /* metadata client, session, cluster map, limits */
    struct s3_config s3;                  /* base domains, region */
    struct s3_config site;                /* base domains of the website endpoint */
    struct auth_identities identities;    /* find() is called on every loop: must be safe from any thread */
    bool (*identities_are_current)(void *identities_data); /* no: accounts.refresh() first. NULL: they do not change */
    const atomic_bool *is_unadmitted;                      /* while it is set, every request gets 503. NULL: never */
    struct account_source accounts;       /* who canonical ids and addresses are; functions NULL: nobody is known */
    struct transform_caller *transform_caller; /* NULL: there are no transforms */
    struct migration_caller *migration_caller; /* may be NULL only if no bucket is ever migrated */
    struct edge_cache *edge_cache;             /* NULL: none, like the next (docs/reference/serve.md) */
    struct edge_answers *edge_answers;
    struct fair_lane *costly_lane; /* request_offload.h. NULL: such work runs on the loops */
    struct sign_in_guard *sign_ins; /* NULL: failed sign-ins are neither counted nor slowed */
    bool any_region;
    bool answers_as_minio;                /* --compat minio or minio-exact */
    bool is_minio_exact;
    uint64_t upload_expiry_ms;            /* of new buckets with --compat minio-exact; 0: the default */
    bool accepts_signature_v2;
    bool buckets_as_aws;                  /* new ones: BucketOwnerEnforced, all public access and SSE-C blocked */
    bool buckets_opaque;                  /* new ones have opaque ETags */
    bool refuse_unsigned_without_tls;
    struct proxy_trust proxies;
    const char *cors_origins;             /* the only origins that CORS may allow: patterns with commas between them. NULL: any */
    struct slice ignored_headers;         /* see s3_known_names.h */
    struct slice account;                 /* 12 digits; empty: "000000000000" */
    struct slice display_name;            /* of the owner; empty: "root" */
    uint8_t class_k, class_m;             /* scheme of new buckets, if the metadata has none */
    uint8_t version_key[GATEWAY_VERSION_KEY_BYTES]; /* cluster secrets: the same in every gateway, for ever */
    uint8_t token_key[GATEWAY_TOKEN_KEY_BYTES];
    uint64_t origin;                      /* plus a bucket's id: meta_replica.here */
    const char *audit_target;             /* NULL: none */
    uint64_t lifecycle_day_ms;            /* of lifecycle rules, where a test has made it short; 0: 24 hours */
    size_t loop_count;                    /* of the S3 port. The admin port's loop has this as its http_request.loop_index */
    /* Called once for each request at its end, on its loop. May be NULL. */
    void (*access_log)(void *data, const struct gateway_access *access);
    void *access_log_data;
    /* Likewise, once or more, for requests to buckets with access logs, or for all (request_record.h). May be NULL. */
    void (*record)(void *data, const struct request_record *record);
    void *record_data;
    bool records_all;
    struct span_sink *spans;              /* NULL: nothing is traced */
    /* A loop begins or ends to refuse new requests, because questions or commands to the metadata service wait too long (overload.h).
     * On that loop. May be NULL. */
    void (*overload_changed)(unsigned loop_index, const char *what, bool refusing);
};

struct gateway;

/* Copies the config; gives (gateway_destroy, when no request is left). */
struct gateway *gateway_create(const struct gateway_config *config);
void gateway_destroy(struct gateway *gateway); /* NULL is fine; wipes the keys */

/* For struct http_front_options. */
struct http_handler gateway_handler(struct gateway *gateway);

/* Likewise, for a front of its own on the same loops: the website endpoint. */
struct http_handler gateway_website_handler(struct gateway *gateway);

/* ---- counters, for /metrics ---- */

#define GATEWAY_LATENCY_BUCKETS 16

struct gateway_operation_stats {
    uint64_t requests;
    uint64_t by_status[5];       /* 1xx to 5xx; a request without status counts as canceled only */
    uint64_t canceled;           /* the client left first */
    uint64_t latency_us_sum;
    uint64_t latency[GATEWAY_LATENCY_BUCKETS]; /* not cumulative; see gateway_latency_bound_us */
};
/* Upper bound of bucket i in microseconds; UINT64_MAX for the last. */
uint64_t gateway_latency_bound_us(size_t bucket);

struct gateway_stats {
    uint64_t received_bytes, sent_bytes; /* of bodies */
    uint64_t active;                     /* requests that are being worked on */
    uint64_t refused;                    /* because of overload */
    uint64_t ignored_headers;            /* of reads, which nobody here knows */
};
/* Safe from any thread. operation NONE: what did not parse. */
void gateway_operation_stats(struct gateway *gateway, enum s3_operation operation,
                             struct gateway_operation_stats *ret_stats);
void gateway_stats(struct gateway *gateway, struct gateway_stats *ret_stats);
/* The process stops: within a second no request waits for a rate or for changes any more. One that did would outlive its loop. */
void gateway_waits_end(struct gateway *gateway);

/* Appends the counters above in Prometheus text (names begin with cairn_s3_). */
void gateway_metrics_write(struct gateway *gateway, struct enc *out);
/* Those of rates: their labels name accounts and access keys. */
void gateway_metrics_write_named(struct gateway *gateway, struct enc *out);

#endif
