/*
 * kms_store - the records of the KMS in the metadata, and those of them that this process has read.
 *
 * What it knows counts for KMS_LEASE_MS from the begin of the last look at the identities' revision, and is forgotten when that has
 * changed: who waits so long after a change knows that no process goes by what was before. It looks only while somebody asks. Thread: any
 * that may wait, which process->completions may not; with KMS_KNOWN any.
 */
#ifndef FEATURES_KMS_KMS_STORE_H
#define FEATURES_KMS_KMS_STORE_H

#include "common/base/leased_cache.h"
#include "features/kms/kms_fault.h"
#include "features/kms/kms_record.h"

#define KMS_LEASE_MS 1000

struct kms_store;
struct service_context;

enum kms_how {
    KMS_KNOWN,  /* from memory, or not at all */
    KMS_LEASED, /* from memory where that counts */
    KMS_FRESH,  /* as new as this call */
};

enum kms_got { KMS_GOT, KMS_FAILED, KMS_MUST_WAIT };

struct kms_store *kms_store_create(struct service_context *process);
void kms_store_drain(struct kms_store *store);   /* runs what was posted; nobody asks any more */
void kms_store_destroy(struct kms_store *store); /* no record is left */
void kms_store_post(struct kms_store *store, struct task *task); /* to a thread that may wait. From any */

/* *ret_record: a reference; NULL: there is none. */
enum kms_got kms_store_get(struct kms_store *store, const char *name, enum kms_how how, struct kms_record **ret_record,
                           struct kms_fault *fault);
/* Those whose names begin so, behind `after` (NULL: all), in order and without their policies. visit false: enough. */
bool kms_store_walk(struct kms_store *store, const char *prefix, const char *after, bool (*visit)(void *data, struct kms_record *record),
                    void *data, struct kms_fault *fault);
/* The same, limited to the records that have this term. NULL: no such limit. */
bool kms_store_walk_term(struct kms_store *store, const struct identity_term *term, const char *prefix, const char *after,
                         bool (*visit)(void *data, struct kms_record *record), void *data, struct kms_fault *fault);
uint64_t kms_store_listed_count(struct kms_store *store); /* records that walks have fetched */
/* Gives a stored record the terms that it would be written with now. One that is gone is fine. */
bool kms_store_terms_renew(struct kms_store *store, const char *name, struct kms_fault *fault);

struct kms_record *kms_store_open(struct kms_store *store, struct slice name, struct slice box); /* as kms_record_open() */
bool kms_store_level_check(struct kms_store *store, struct kms_fault *fault); /* KMS_TOO_EARLY */

/* One record, written unless any record of the identities has changed since it was read; then it is decided anew. */
struct kms_change {
    const char *name;
    bool (*decide)(struct kms_change *change); /* false: it has set the fault */
    void *data;
    struct kms_fault *fault;
    bool is_restore; /* by key_restore.c: it is permitted while a restore is pending, and leaves the copies alone */

    /* for `decide` */
    const struct kms_record *before; /* NULL: there is none */
    json_t *json;                    /* a copy of its, or an empty object */
    struct enc secret;               /* likewise */
    bool remove, same;
    bool only_adds;                  /* nobody can have gone by its absence */

    uint64_t wait_ms;                /* afterwards: it is in force everywhere in so long */
};

bool kms_change_make(struct kms_store *store, struct kms_change *change);

#endif
