/*
 * shard_choice - which k shards of an extent a reader of whole stripes asks for.
 *
 * Decoding costs less than a trip over the network, so parity on the gateway's own machine replaces data on other machines. That stops
 * while the machine's own disks answer more slowly than the others, as they do when one gateway serves all clients from hard disks.
 * Next come all shards in the gateway's zone. The choice is the same for all stripes of an extent, so that disks can read ahead.
 */
#ifndef GATEWAY_DATA_SHARD_CHOICE_H
#define GATEWAY_DATA_SHARD_CHOICE_H

#include "gateway/data/data_store.h"

/* Bits by shard index. There are fewer than k if fewer shards are known to be in good order. */
uint32_t shard_choice(const struct data_store *store, const struct extent *extent, const struct cluster_map_shard where[CODE_SHARDS_MAX]);

#endif
