/* link_report - what a process tells the voters about its failing links, as a part of CLUSTER_GREET (docs/formats/rpc.md, "Level 12"). */
#ifndef COMMON_MESSAGES_LINK_REPORT_H
#define COMMON_MESSAGES_LINK_REPORT_H

#include "common/base/codec.h"
#include "common/base/error.h"
#include "common/base/id.h"

#define LINK_REPORT_LINKS_MAX 16
#define LINK_REPORTS_MAX      32

/* From bad to worse. The numbers are sent. */
enum link_trouble { TROUBLE_SLOW = 1, TROUBLE_UNSTABLE, TROUBLE_STALLED, TROUBLE_UNREACHABLE };

struct reported_link {
    struct node_id to;
    uint8_t trouble; /* enum link_trouble */
    uint64_t age_ms;
};

struct link_report {
    struct node_id from;
    uint64_t uptime_ms;             /* 0 while the process starts or stops */
    bool cannot_read, cannot_write; /* a gateway, because of its links to storage nodes */
    uint32_t link_count;
    struct reported_link links[LINK_REPORT_LINKS_MAX];
};

/* The sender's own report comes first. Only a voter adds those of others. */
struct link_reports {
    uint32_t count;
    struct link_report reports[LINK_REPORTS_MAX];
};

static inline bool link_trouble_is_outage(uint8_t trouble)
{
    return trouble >= TROUBLE_STALLED;
}

const char *link_trouble_name(uint8_t trouble);
void link_reports_encode(struct enc *enc, const struct link_reports *in);
MUST_CHECK enum errc link_reports_decode(struct slice bytes, struct link_reports *ret);

#endif
