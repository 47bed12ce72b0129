/*
 * key_service - where the keys come from that wrap the keys of objects: the cluster's own for SSE-S3, those of a KMS for SSE-KMS.
 *
 * Who implements it (kms) caches, and decides by the key's policy and the asker's.
 * Thread: key_service_ask() from any; it never waits. Memory: all that a call points to is borrowed until it is answered.
 */
#ifndef GATEWAY_KEYS_KEY_SERVICE_H
#define GATEWAY_KEYS_KEY_SERVICE_H

#include "common/base/codec.h"
#include "common/base/env.h"
#include "gateway/access/principal.h"

#define WRAPPING_KEY_BYTES 32
#define KEY_ARN_BYTES_MAX 2048
#define KEY_BLOB_BYTES_MAX 6144
#define KEY_CONTEXT_BYTES_MAX 6144

/* For whom a key of a KMS is used. */
struct key_asker {
    const struct principal *principal; /* NULL: the store itself, which no policy is asked about */
    struct slice address;              /* aws:SourceIp */
    bool is_tls;
    struct slice lender; /* canonical id of the account whose keys need no Allow, as in MinIO; empty: none */
};

enum key_step {
    KEY_CLUSTER_MAKE, /* the cluster's key for objects, of the generation in force; the blob names that */
    KEY_CLUSTER_OPEN, /* the one that a blob names; always answered at once */
    KEY_KMS_MAKE,     /* as kms:GenerateDataKey */
    KEY_KMS_OPEN,     /* as kms:Decrypt */
    KEY_KMS_FIND,     /* only the ARN that MAKE would answer; no right is needed, and a disabled key has one too */
};

enum key_status {
    KEY_OK,
    KEY_NOT_FOUND,
    KEY_DISABLED,
    KEY_PENDING_DELETION,
    KEY_WRONG_USAGE,
    KEY_DENIED,
    KEY_DAMAGED,     /* the blob is none of this key and context */
    KEY_UNAVAILABLE, /* the message names the service that is away */
    KEY_TOO_EARLY,   /* MAKE: the cluster has not come to META_SEAL_LEVEL */
};

struct key_call {
    enum key_step step;
    struct key_asker asker;
    struct slice key_id;    /* MAKE, FIND: id, ARN, alias or its ARN; empty: the account's default key. OPEN: the ARN that MAKE gave */
    struct slice owner;     /* MAKE, FIND: canonical id of the bucket's owner, whose account counts where the asker has none */
    struct slice context;   /* a JSON object of texts, its names sorted, without white space */
    bool is_shared;         /* a bucket key: MAKE may give the same one again while it is cached, and OPEN is asked for it again */
    struct slice blob;      /* OPEN */
    struct executor *executor;
    void (*done)(struct key_call *call);

    /* the answer; zero before, and the caller's to wipe and free */
    enum key_status status;
    char message[ERROR_TEXT_BYTES]; /* unless OK: a sentence for the client */
    uint8_t key[WRAPPING_KEY_BYTES];
    struct enc made_arn, made_blob; /* MAKE, FIND */

    struct task task; /* the service's */
    void *own;        /* likewise */
};

struct key_service {
    /* True: answered already. Else `done` runs once, later, on the call's executor. */
    bool (*ask)(struct key_service *service, struct key_call *call);
    bool seals_all;        /* --encryption on: what asks for nothing is SSE-S3, or is refused */
    bool seals_by_default; /* --bucket-defaults aws: likewise, but only once the cluster can */
};

static inline bool key_service_ask(struct key_service *service, struct key_call *call)
{
    return service->ask(service, call);
}

#endif
