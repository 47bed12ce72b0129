/*
 * journal_shop - what delivery, its duties and their workers share in one process. Fixed once it runs, but for the counters.
 */
#ifndef FEATURES_JOURNAL_JOURNAL_SHOP_H
#define FEATURES_JOURNAL_JOURNAL_SHOP_H

#include "common/base/crypto/block_cipher.h"
#include "common/base/id.h"
#include "features/remote/targets/target_kind.h"
#include "features/service/job_call.h"

struct journal_metrics {
    _Atomic uint64_t delivered, delivered_bytes, failures, passed_over;
    _Atomic unsigned duties; /* that this process holds */
};

struct data_store;
struct principal;
struct remote;
struct trade;

/* May a mirror send over this link now? Else it says why not. Blocks. */
typedef bool mirror_check(void *data, struct remote *remote, struct error *e);

/* Whose is this access key now? Empty: root's. Gives a reference. NOT_FOUND: nobody's. Blocks. */
typedef enum errc author_find(void *data, struct slice access_key, struct principal **ret_principal);

struct journal_shop {
    const struct trade *trade;
    struct job_caller caller;
    const struct block_cipher *cipher;   /* of version ids */
    uint8_t key[SEALED_BOX_KEY_BYTES];   /* of the targets' settings */
    struct cluster_id cluster;           /* makes ids of messages differ from those of other stores */
    struct node_id node;
    const char *name;                    /* of this process, for people */
    bool alone;                          /* no other process delivers */
    struct slice region;
    const char *forbidden;               /* targets/target_address.h */
    const char *audit_target;            /* of this process; NULL: none */
    const struct target_kind *(*kind_find)(struct slice name);
    struct data_store *store;            /* from here on: for replication */
    uint64_t origin;                     /* gateway_config.origin */
    mirror_check *mirror_check;
    author_find *author_find;
    struct service_context *process; /* the data of both */
    struct journal_metrics metrics;
};

#endif
