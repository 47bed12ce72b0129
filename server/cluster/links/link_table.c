#include "server/cluster/links/link_table.h"

#include "common/base/cluster_size.h"
#include "server/cluster/links/link_history.h"

#define QUIET_MS      5000 /* greetings are at most 4 s apart */
#define RECONNECT_MS  4000 /* until others notice that a process is back: their longest back-off, and a greeting */
#define PROCESSES_MAX (2 * CLUSTER_PROCESSES_MAX)

struct reporter {
    struct link_report report; /* begins with the id */
    uint64_t heard_ms;
    uint64_t back_ms; /* when it was first heard after a silence */
    bool is_relayed;
};

static uint64_t time_before(uint64_t time_ms, uint64_t age_ms)
{
    return time_ms > age_ms ? time_ms - age_ms : 0;
}

static uint64_t later_of(uint64_t a_ms, uint64_t b_ms)
{
    return a_ms > b_ms ? a_ms : b_ms;
}

static bool is_heard_directly(const struct reporter *reporter, uint64_t now_ms)
{
    return !reporter->is_relayed && now_ms - reporter->heard_ms < QUIET_MS;
}

void link_table_put(struct link_table *table, const struct link_report *report, bool is_relayed, uint64_t now_ms)
{
    const struct reporter *known = id_table_find(&table->processes, report->from.bytes);
    if (known == NULL && table->processes.count >= PROCESSES_MAX) {
        return;
    }
    if (known != NULL && is_relayed && is_heard_directly(known, now_ms)) {
        return;
    }
    const uint64_t back_ms = known != NULL && now_ms - known->heard_ms < QUIET_MS ? known->back_ms : now_ms;
    struct reporter *reporter = id_table_put(&table->processes, report->from.bytes, sizeof(*reporter));
    *reporter = (struct reporter){ *report, now_ms, back_ms, is_relayed };
}

void link_table_expire(struct link_table *table, uint64_t now_ms)
{
    for (uint32_t i = table->processes.count; i-- > 0;) {
        const struct reporter *reporter = id_table_at(&table->processes, i);
        const struct node_id id = reporter->report.from;
        if (now_ms - reporter->heard_ms >= LINK_REPORT_LIFE_MS) {
            id_table_remove(&table->processes, id.bytes);
        }
    }
}

static bool report_names(const struct link_report *report, struct node_id to)
{
    for (uint32_t i = 0; i < report->link_count; i++) {
        if (node_id_equal(report->links[i].to, to)) {
            return true;
        }
    }
    return false;
}

void link_table_relay(const struct link_table *table, struct node_id voter, uint64_t now_ms, struct link_reports *reports)
{
    for (uint32_t i = 0; i < table->processes.count && reports->count < LINK_REPORTS_MAX; i++) {
        const struct reporter *reporter = id_table_at(&table->processes, i);
        if (is_heard_directly(reporter, now_ms) && report_names(&reporter->report, voter)) {
            reports->reports[reports->count++] = reporter->report;
        }
    }
}

/* From when on the trouble is the link's fault, and not explained by a restart, a pause or a pulled cable that is over. */
static uint64_t blamed_since_ms(const struct reporter *from, const struct reporter *to, const struct reported_link *link)
{
    uint64_t back_ms = time_before(to->heard_ms, to->report.uptime_ms);
    if (link_trouble_is_outage(link->trouble)) {
        back_ms = later_of(back_ms, later_of(to->back_ms, from->is_relayed ? 0 : from->back_ms));
    }
    return later_of(time_before(from->heard_ms, link->age_ms), back_ms + RECONNECT_MS);
}

static bool link_fails(const struct link_table *table, const struct reporter *from, const struct reported_link *link)
{
    const struct reporter *to = id_table_find(&table->processes, link->to.bytes);
    if (to == NULL) {
        return false;
    }
    const uint64_t lasted_ms = blamed_since_ms(from, to, link) + LINK_LASTING_MS;
    return from->heard_ms >= lasted_ms && to->heard_ms >= lasted_ms;
}

void link_table_walk(const struct link_table *table, link_table_see *see, void *data)
{
    for (uint32_t i = 0; i < table->processes.count; i++) {
        const struct reporter *from = id_table_at(&table->processes, i);
        struct link_report failing = from->report;
        failing.link_count = 0;
        for (uint32_t j = 0; j < from->report.link_count; j++) {
            if (link_fails(table, from, &from->report.links[j])) {
                failing.links[failing.link_count++] = from->report.links[j];
            }
        }
        if (failing.link_count > 0) {
            see(data, &failing);
        }
    }
}

void link_table_free(struct link_table *table)
{
    id_table_free(&table->processes);
}
