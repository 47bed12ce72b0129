/*
 * medium - the kind of device behind a disk. A storage class, a bucket and a placement group can ask for one.
 *
 * The numbers are stored (docs/formats/metadata.md). Pure functions.
 */
#ifndef COMMON_BASE_MEDIUM_H
#define COMMON_BASE_MEDIUM_H

#include "common/base/codec.h"
#include "common/base/error.h"

#define LEVEL_MEDIA 11u

/* For a disk, MEDIUM_ANY means that its medium is not known. */
enum medium { MEDIUM_ANY, MEDIUM_HDD, MEDIUM_SSD, MEDIUM_NVME, MEDIUM_COUNT };

/* Where a disk's medium comes from. Each overrides those before it. */
enum medium_source { MEDIUM_DETECTED, MEDIUM_FROM_OPTION, MEDIUM_FROM_COMMAND };

static inline bool medium_fits(uint8_t wanted, uint8_t of_disk)
{
    return wanted == MEDIUM_ANY || wanted == of_disk;
}

const char *medium_name(uint8_t medium);         /* "any", "hdd", "ssd" or "nvme" */
const char *medium_name_or_null(uint8_t medium); /* NULL for MEDIUM_ANY */
const char *medium_disk_name(uint8_t medium);    /* "unknown" for MEDIUM_ANY */
const char *medium_source_name(uint8_t source);
/* `none` is the word that stands for MEDIUM_ANY, or NULL if a medium is required. The error is INVALID. */
MUST_CHECK enum errc medium_parse(const char *text, const char *none, uint8_t *ret_medium, struct error *e);

/* A medium follows an older byte whose top bit announces it, so that a record without one keeps its encoding. */
void medium_encode_after(struct enc *enc, uint8_t byte, uint8_t medium);
/* Returns the older byte, which must lie between the bounds. */
uint8_t medium_decode_after(struct dec *dec, uint8_t least, uint8_t most, uint8_t *ret_medium);

#endif
