/*
 * tier_read - fetches consecutive blocks of a tiered extent with one ranged GET, and verifies them.
 *
 * Thread: its executor.
 */
#ifndef GATEWAY_DATA_TIER_READ_H
#define GATEWAY_DATA_TIER_READ_H

#include "common/base/buffer.h"
#include "common/base/extent.h"
#include "gateway/data/tier_io.h"

struct tier_read;

struct tier_read_params {
    struct tier_io *io;
    struct executor *executor;
    uint32_t first_block, end_block;
    bool is_for_client;
    uint64_t account_tag;
    /* Once, later; the read is gone then. OK gives the stored bytes. CORRUPT: the bundle is missing, short or damaged. UNAVAILABLE. */
    void (*done)(void *data, enum errc status, struct buffer *buffer);
    void *data;
};

struct tier_read *tier_read_start(const struct extent *extent, const struct tier_read_params *params);
/* Before `done`, which will not run. The buffer counts for the tier's budget until the call has ended. */
void tier_read_abandon(struct tier_read *read);

#endif
