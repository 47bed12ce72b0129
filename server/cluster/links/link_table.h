/*
 * link_table - the latest link report of each running process, at a voter.
 *
 * Calls to a stopped process fail too. So a link counts as failing only if its trouble has lasted while its other end was known to run.
 * Pure: the caller brings the time and the lock. A zeroed struct is empty.
 */
#ifndef SERVER_CLUSTER_LINKS_LINK_TABLE_H
#define SERVER_CLUSTER_LINKS_LINK_TABLE_H

#include "common/base/id_table.h"
#include "common/messages/link_report.h"

#define LINK_REPORT_LIFE_MS 10000

struct link_table {
    struct id_table processes;
};

/* Gets a report that has only the failing links, and at least one. */
typedef void link_table_see(void *data, const struct link_report *report);

/* `is_relayed`: another voter has passed it on. */
void link_table_put(struct link_table *table, const struct link_report *report, bool is_relayed, uint64_t now_ms);
/* Forgets processes that have gone quiet. */
void link_table_expire(struct link_table *table, uint64_t now_ms);
/* Appends the reports that fit, of processes that cannot reach this other voter. */
void link_table_relay(const struct link_table *table, struct node_id voter, uint64_t now_ms, struct link_reports *reports);
void link_table_walk(const struct link_table *table, link_table_see *see, void *data);
void link_table_free(struct link_table *table);

#endif
