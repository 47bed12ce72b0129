/*
 * entry_plan - whether a machine that is not a member yet joins a cluster, founds one, or waits (README.md). Pure.
 *
 * Silence never founds a cluster: every listed machine must say that it belongs to none, and that it agrees.
 */
#ifndef SERVER_SUPERVISOR_DECISIONS_ENTRY_PLAN_H
#define SERVER_SUPERVISOR_DECISIONS_ENTRY_PLAN_H

#include "server/supervisor/decisions/round_state.h"

enum entry_step { ENTRY_WAIT, ENTRY_JOIN, ENTRY_FOUND, ENTRY_CONVERT };

struct entry_plan {
    enum entry_step step;
    bool agrees;                      /* for this machine's next hello */
    char waiting[MACHINE_TEXT_BYTES]; /* WAIT; and JOIN as a replacement, for the case that it is none */
    const struct peer_reply *member;  /* JOIN */
    bool only_as_replacement;         /* JOIN: its disks look unmounted, which only `cairn machine replace` overrides */
    struct scheme scheme;             /* FOUND */
    bool has_zone_rule;               /* FOUND */
};

bool entry_is_needed(const struct machine_record *record);
/* INVALID: --witness is given for directories of another kind, or is missing for those of a witness. */
MUST_CHECK enum errc entry_witness_check(const struct machine_facts *facts, const struct machine_record *record, struct error *e);
/* It changes when a disk or a voter of any cluster comes or goes. The machine must then start again, to read its cluster's id and record.
 */
uint32_t entry_disks_checksum(const struct machine_facts *facts);
/* Sets the stage, the cluster, the zone and the disks. */
void entry_hello_update(const struct machine_facts *facts, const struct machine_record *record, struct peer_hello *hello);
/* Whether neither this machine nor any that answers belongs to a cluster. Test the ports of the others then, before making the plan. */
bool entry_would_found(const struct peer_hello *own, const struct peer_survey *others);
/* The disks of this machine and of those that have answered, for machine_scheme.h. `others` may be NULL. Gives. */
json_t *entry_layout(const struct peer_hello *own, const struct peer_survey *others);

/* Needs facts->others, and no stale directory. An error is one that waiting cannot cure. */
MUST_CHECK enum errc entry_plan_make(const struct machine_facts *facts, const struct machine_record *record, const struct peer_hello *own,
                                     struct entry_plan *ret, struct error *e);

/* A disk's key is good only while the disk is in the cluster, and its storage node is stopped and expected back. A witness's disks
 * are not in the cluster, so its key has the id of its storage node. */
bool entry_disk_may_unlock(const struct cluster_view *view, struct disk_id id);
/* What a machine says about itself when it asks to join. */
struct entry_applicant {
    const char *name;
    const char *zone; /* as in its hello */
    bool is_witness;
};
/* A member's side of a join. */
MUST_CHECK enum errc entry_admission_check(const struct cluster_view *view, struct entry_applicant applicant, bool *ret_is_replacement,
                                           struct error *e);

#endif
