#include "server/cluster/links/link_history.h"

struct troubled_link {
    struct node_id to;
    uint8_t trouble;
    uint64_t since_ms, outage_since_ms;
    bool is_noted; /* in this round */
    bool has_lasted;
};

void link_history_note(struct link_history *history, struct node_id to, enum link_trouble trouble, uint64_t now_ms)
{
    struct troubled_link *link = id_table_put(&history->links, to.bytes, sizeof(*link));
    if (link->trouble == 0) {
        link->since_ms = now_ms;
    }
    if (!link_trouble_is_outage(link->trouble)) {
        link->outage_since_ms = now_ms;
    }
    link->trouble = (uint8_t)trouble;
    link->is_noted = true;
}

/* Short outages that follow each other make a link unstable. */
static struct reported_link reported_of(const struct troubled_link *link, uint64_t now_ms)
{
    if (!link_trouble_is_outage(link->trouble)) {
        return (struct reported_link){ link->to, link->trouble, now_ms - link->since_ms };
    }
    if (now_ms - link->outage_since_ms < LINK_LASTING_MS) {
        return (struct reported_link){ link->to, TROUBLE_UNSTABLE, now_ms - link->since_ms };
    }
    return (struct reported_link){ link->to, link->trouble, now_ms - link->outage_since_ms };
}

void link_history_round_end(struct link_history *history, uint64_t now_ms, link_history_changed *changed, void *data)
{
    for (uint32_t i = history->links.count; i-- > 0;) {
        struct troubled_link *link = id_table_at(&history->links, i);
        const struct node_id to = link->to;
        if (!link->is_noted) {
            if (link->has_lasted) {
                changed(data, to, 0);
            }
            id_table_remove(&history->links, to.bytes);
            continue;
        }
        link->is_noted = false;
        if (!link->has_lasted && now_ms - link->since_ms >= LINK_LASTING_MS) {
            link->has_lasted = true;
            changed(data, to, reported_of(link, now_ms).trouble);
        }
    }
}

void link_history_report(const struct link_history *history, uint64_t now_ms, struct link_report *report)
{
    for (unsigned trouble = TROUBLE_UNREACHABLE; trouble >= TROUBLE_SLOW; trouble--) {
        for (uint32_t i = 0; i < history->links.count && report->link_count < LINK_REPORT_LINKS_MAX; i++) {
            const struct troubled_link *link = id_table_at(&history->links, i);
            const struct reported_link reported = reported_of(link, now_ms);
            if (link->has_lasted && reported.trouble == trouble) {
                report->links[report->link_count++] = reported;
            }
        }
    }
}

bool link_history_is_down(const struct link_history *history, struct node_id to)
{
    const struct troubled_link *link = id_table_find(&history->links, to.bytes);
    return link != NULL && link_trouble_is_outage(link->trouble);
}

void link_history_free(struct link_history *history)
{
    id_table_free(&history->links);
}
