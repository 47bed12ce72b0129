/*
 * storage_class - names of S3's x-amz-storage-class that stand for an erasure code of their own, or for a remote tier.
 *
 * The list is the operator's (`cairn class`) and stands in the metadata as setting STORAGE_CLASSES_SETTING. An object of a listed
 * class is written in that code, any other in its bucket's, which is what STANDARD means.
 *
 * Bytes of the setting: `u8` version (1), `uint` count, and for each class `bytes` name, `u8` k, `u8` m; names ascend.
 * A list with a tier has version 2 (docs/formats/tiering.md), and one with a medium version 3 (docs/formats/metadata.md).
 * Pure functions.
 */
#ifndef COMMON_BASE_STORAGE_CLASS_H
#define COMMON_BASE_STORAGE_CLASS_H

#include "common/base/codec.h"
#include "common/base/error.h"
#include "common/base/medium.h"
#include "common/base/slice.h"

#include <stdbool.h>
#include <stdint.h>

#define STORAGE_CLASSES_SETTING "storage-classes"
#define STORAGE_CLASSES_MAX 16
#define STORAGE_CLASS_NAME_BYTES_MAX 32

#define STORAGE_CLASSES_WITH_TIERS    2 /* the version */
#define STORAGE_CLASSES_WITH_MEDIA    3
#define STORAGE_TIER_NAME_BYTES_MAX   64
#define STORAGE_TIER_PREFIX_BYTES_MAX 256
#define STORAGE_TIER_KEEP_DELETED_MS  (UINT64_C(7) * 24 * 3600 * 1000) /* the default */

/* The place of one class. While it holds data, the metadata service keeps its id and place from changing. */
struct storage_tier {
    uint64_t id; /* random, so that a metadata restore cannot repeat it; 0: the class is local */
    char remote[STORAGE_TIER_NAME_BYTES_MAX + 1];
    char bucket[STORAGE_TIER_NAME_BYTES_MAX + 1];
    char prefix[STORAGE_TIER_PREFIX_BYTES_MAX + 1];
    bool is_archival; /* for the versions that move there from now on */
    uint64_t keep_deleted_ms;
    bool has_price;
    uint64_t price_nanos; /* for a GiB-month */
};

struct storage_class {
    char name[STORAGE_CLASS_NAME_BYTES_MAX + 1];
    uint8_t k, m; /* 0 with a tier */
    uint8_t medium; /* enum medium; MEDIUM_ANY with a tier */
    struct storage_tier tier;
};

/* False for NULL. */
static inline bool storage_class_is_remote(const struct storage_class *class)
{
    return class != NULL && class->tier.id != 0;
}

struct storage_classes {
    unsigned count;
    struct storage_class classes[STORAGE_CLASSES_MAX]; /* by name */
    uint8_t standard_medium;                           /* of buckets without a medium of their own */
};

/* "K+M", k from 1 to 16, m to 6; without parity only 1+0. INVALID. */
MUST_CHECK enum errc storage_class_code_parse(const char *text, uint8_t *ret_k, uint8_t *ret_m, struct error *e);
/* 1 to 32 of A-Z, 0-9, '_' and '-': what S3's own names are made of. */
bool storage_class_name_valid(struct slice name);
/* NULL: not in the list. */
const struct storage_class *storage_classes_find(const struct storage_classes *list, struct slice name);
/* Adds the class, or changes its code and medium. `name` is valid. LIMIT: the list is full. */
MUST_CHECK enum errc storage_classes_set(struct storage_classes *list, struct slice name, uint8_t k, uint8_t m, uint8_t medium);
/* Likewise for a remote class. The tier has an id, a remote and a bucket. */
MUST_CHECK enum errc storage_classes_set_tier(struct storage_classes *list, struct slice name, const struct storage_tier *tier);
/* NULL: no class has this tier. */
const struct storage_class *storage_classes_find_tier(const struct storage_classes *list, uint64_t tier);
bool storage_classes_have_tier(const struct storage_classes *list);
bool storage_tier_same_place(const struct storage_tier *a, const struct storage_tier *b);
/* False: there was none. */
bool storage_classes_remove(struct storage_classes *list, struct slice name);

void storage_classes_encode(struct enc *enc, const struct storage_classes *in);
/* FORMAT: a newer version. CORRUPT: not such a list. */
MUST_CHECK enum errc storage_classes_decode(struct slice bytes, struct storage_classes *ret);

#endif
