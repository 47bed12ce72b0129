#include "common/messages/link_report.h"

#include "common/base/assert.h"
#include "common/messages/fields.h"

/* clang-format off */
static FIELDS(reported_link,
    RAW(reported_link, to.bytes),
    U8(reported_link, trouble, TROUBLE_SLOW, TROUBLE_UNREACHABLE),
    UINT(reported_link, age_ms));

static FIELDS(link_report,
    RAW(link_report, from.bytes),
    UINT(link_report, uptime_ms),
    FLAGS,
    FLAG(link_report, cannot_read),
    FLAG(link_report, cannot_write),
    LIST(link_report, link_count, links, LINK_REPORT_LINKS_MAX, reported_link));
/* clang-format on */

static FIELDS(link_reports, LIST(link_reports, count, reports, LINK_REPORTS_MAX, link_report));

FIELDS_MESSAGE(link_reports)

const char *link_trouble_name(uint8_t trouble)
{
    static const char *const names[] = { "slow", "unstable", "stalled", "unreachable" };
    ASSERT(trouble >= TROUBLE_SLOW && trouble <= TROUBLE_UNREACHABLE);
    return names[trouble - TROUBLE_SLOW];
}
