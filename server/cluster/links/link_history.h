/*
 * link_history - how long each link of this process has been in trouble.
 *
 * The caller notes every link that is in trouble, and then ends the round. Pure: it brings the time. A zeroed struct is empty.
 */
#ifndef SERVER_CLUSTER_LINKS_LINK_HISTORY_H
#define SERVER_CLUSTER_LINKS_LINK_HISTORY_H

#include "common/base/id_table.h"
#include "common/messages/link_report.h"

#define LINK_LASTING_MS 5000 /* shorter trouble is neither logged nor reported */

struct link_history {
    struct id_table links;
};

/* `trouble` is 0 if the link has recovered. */
typedef void link_history_changed(void *data, struct node_id to, uint8_t trouble);

void link_history_note(struct link_history *history, struct node_id to, enum link_trouble trouble, uint64_t now_ms);
/* Links that were not noted have recovered. Calls `changed` once when a trouble has lasted, and once when that one ends. */
void link_history_round_end(struct link_history *history, uint64_t now_ms, link_history_changed *changed, void *data);
/* Appends the lasting troubles that fit, the worst first. */
void link_history_report(const struct link_history *history, uint64_t now_ms, struct link_report *report);
/* Whether the link has an outage, however short. */
bool link_history_is_down(const struct link_history *history, struct node_id to);
void link_history_free(struct link_history *history);

#endif
