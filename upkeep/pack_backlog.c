#include "upkeep/pack_backlog.h"

/* The counter starts again when the voter reopens its state. */
void pack_backlog_observe(struct pack_backlog *backlog, uint64_t counter)
{
    const uint64_t added = backlog->has_counter && counter > backlog->counter ? counter - backlog->counter : 0;
    backlog->bytes += added;
    backlog->pass_bytes += added;
    backlog->counter = counter;
    backlog->has_counter = true;
}

void pack_backlog_packed(struct pack_backlog *backlog, uint64_t bytes)
{
    backlog->bytes -= bytes < backlog->bytes ? bytes : backlog->bytes;
}

void pack_backlog_pass_begin(struct pack_backlog *backlog)
{
    backlog->pass_bytes = 0;
}

void pack_backlog_pass_end(struct pack_backlog *backlog)
{
    if (backlog->bytes > backlog->pass_bytes) {
        backlog->bytes = backlog->pass_bytes;
    }
}

bool pack_backlog_judge(struct pack_backlog *backlog, uint64_t limit_bytes)
{
    backlog->overflows = backlog->bytes >= (backlog->overflows ? limit_bytes / 2 : limit_bytes);
    return backlog->overflows;
}
