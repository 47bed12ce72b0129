/*
 * class_codes - the codes that new extents are written in: of storage classes and of buckets, besides that of new buckets.
 *
 * Thread: any that may block.
 */
#ifndef SERVER_CLUSTER_CLASS_CODES_H
#define SERVER_CLUSTER_CLASS_CODES_H

#include "common/base/storage_class.h"
#include "common/cluster/layout.h"

struct meta_setting_reply;
struct server;

/* The operator's storage classes. */
MUST_CHECK enum errc class_list_get(struct server *server, struct storage_classes *ret, struct error *e);
/* Likewise from an answer, for threads that must not wait. */
MUST_CHECK enum errc class_list_of(const struct meta_setting_reply *setting, struct storage_classes *ret);
/* Calls add(data, code) for each code of a storage class or a bucket; the same one may come often. Reads all buckets. */
MUST_CHECK enum errc class_codes_walk(struct server *server, void (*add)(void *data, struct layout_class code), void *data,
                                      struct error *e);

/* Distinct codes, each with its medium. There is room for all that can exist. */
struct code_set {
    struct layout_class at[(CODE_K_MAX + 1) * (CODE_M_MAX + 1) * MEDIUM_COUNT];
    unsigned count;
};

/* Returns false if the set has it already. */
bool code_set_add(struct code_set *set, struct layout_class code);
/* The code and medium of new buckets. */
MUST_CHECK enum errc class_code_standard(struct server *server, struct layout_class *ret, struct error *e);
/* Those of class_codes_walk(), and that of new buckets. */
MUST_CHECK enum errc class_codes_in_use(struct server *server, struct code_set *ret, struct error *e);

#endif
