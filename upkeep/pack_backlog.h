/*
 * pack_backlog - estimates how many bytes wait for the packer, and decides when gateways must stop adding to them.
 *
 * The estimate rises with what enters the pack queue and falls with what is packed. Whatever a whole pass has left behind was deleted or
 * cannot be packed now, so it stops counting. No clock, no calls. A struct that is all zero is an empty backlog.
 */
#ifndef UPKEEP_PACK_BACKLOG_H
#define UPKEEP_PACK_BACKLOG_H

#include <stdbool.h>
#include <stdint.h>

#define PACK_BACKLOG_BYTES_MAX (UINT64_C(256) << 20)

struct pack_backlog {
    uint64_t bytes;
    uint64_t pass_bytes; /* queued since the pass began */
    uint64_t counter;    /* the last one observed */
    bool has_counter;
    bool overflows; /* from the limit on, until half of it is left */
};

/* `counter` is meta_inline_reply.queued_bytes, in the order in which the voter read it. */
void pack_backlog_observe(struct pack_backlog *backlog, uint64_t counter);
void pack_backlog_packed(struct pack_backlog *backlog, uint64_t bytes);
void pack_backlog_pass_begin(struct pack_backlog *backlog);
/* Only for a pass that has reached the end of the queue. */
void pack_backlog_pass_end(struct pack_backlog *backlog);
/* Updates and returns `overflows`. */
bool pack_backlog_judge(struct pack_backlog *backlog, uint64_t limit_bytes);

#endif
