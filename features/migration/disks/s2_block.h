/* s2_block - decodes one block of S2, the extension of Snappy with which MinIO compresses. Any bytes are safe. Pure. */
#ifndef FEATURES_MIGRATION_DISKS_S2_BLOCK_H
#define FEATURES_MIGRATION_DISKS_S2_BLOCK_H

#include "common/base/codec.h"

#define S2_BLOCK_BYTES_MAX (4u << 20)

/* Replaces the contents of `out`. False: the block is malformed, or too large. */
bool s2_block_decode(struct slice block, struct enc *out);

#endif
