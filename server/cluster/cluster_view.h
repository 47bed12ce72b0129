/*
 * cluster_view - the answer of GET /admin/v1/machines as structs, which supervisors decide by. Pure.
 *
 * An answer is taken whole or not at all. If a leader of another release leaves out a member or sends an unknown value, there is no view,
 * and so nothing is concluded from what it lacks.
 */
#ifndef SERVER_CLUSTER_CLUSTER_VIEW_H
#define SERVER_CLUSTER_CLUSTER_VIEW_H

#include "common/base/error.h"
#include "common/base/for_each.h"
#include "common/base/id.h"
#include "common/base/role.h"
#include "common/base/scheme.h"

#include <jansson.h>

/* What the operator has ordered for the machine of a storage node. */
enum machine_intent { INTENT_STAY, INTENT_REPLACE, INTENT_REMOVE };

struct view_process {
    struct node_id id;
    enum cluster_role role;
    const char *name, *zone, *address; /* the name is its machine's */
    bool is_running, is_in_maintenance;
    bool is_of_witness;
    bool votes, leads;          /* only a metadata node */
    bool is_stalled;            /* likewise: it answers, but stores nothing */
    bool is_salvaged;           /* likewise: it has another history, which the salvage has read */
    enum machine_intent intent; /* only a storage node */
    uint64_t shard_count;       /* known only if the intent is not STAY */
};

struct view_disk {
    struct disk_id id;
    struct node_id node;
    const char *path;
    bool is_online;
    bool has_failed; /* its running storage node has taken it out of service */
    bool is_slow;
    uint64_t total_bytes;
};

struct view_machine {
    const char *name;
    bool is_offline;
    struct view_process *processes;
    struct view_disk *disks;
    size_t process_count, disk_count;
};

struct cluster_view {
    uint64_t epoch, authority_step, usable_bytes;
    struct scheme scheme; /* of new buckets */
    bool is_supervised, is_planning, needs_salvage, scheme_survives_machine;
    bool is_forked; /* a leader of 0.10.0 leaves it out, like is_salvaged, is_stalled and is_slow */
    unsigned level; /* likewise: then 0 */
    bool shares_filesystem; /* likewise */
    bool has_zone_rule, scheme_survives_zone; /* likewise */
    struct view_machine *machines;
    struct node_id *removed;
    size_t machine_count, removed_count;
    json_t *source; /* holds the texts */
};

/* Gives the view, which keeps a reference to the answer. NULL: *e names what is missing or unknown. */
struct cluster_view *cluster_view_parse(json_t *answer, struct error *e);
void cluster_view_destroy(struct cluster_view *view); /* NULL is fine */

/* Each returns NULL if there is none. */
const struct view_machine *view_machine_named(const struct cluster_view *view, const char *name);
const struct view_process *view_process_with_id(const struct cluster_view *view, struct node_id id);
const struct view_disk *view_disk_with_id(const struct cluster_view *view, struct disk_id id);
/* Of several in one role, the one that is running, or else one that stays. The machine may be NULL, here and in the next. */
const struct view_process *view_machine_process(const struct view_machine *machine, enum cluster_role role);
bool view_machine_runs(const struct view_machine *machine, enum cluster_role role);

/* It has a storage node, and is not being removed. */
bool view_machine_stays(const struct view_machine *machine);
unsigned view_staying_count(const struct cluster_view *view);
bool view_machine_is_witness(const struct view_machine *machine); /* it may be NULL */
unsigned view_witness_count(const struct cluster_view *view);     /* of those that stay */
/* Three, or five from five machines on. Both of two machines vote, so that neither holds the only copy of a write. */
unsigned machine_voter_target(unsigned machine_count);
/* How many voters there should be, and how many of them one zone may have. */
struct voter_quota {
    unsigned target, per_zone;
};
/* With three zones or more, no zone gets half of the voters if the rule is that for zones, or if there is a witness. */
struct voter_quota view_voter_quota(const struct cluster_view *view, unsigned machine_count);
bool view_id_is_removed(const struct cluster_view *view, struct node_id id);
/* Whether a storage node is known to hold nothing. Restored metadata does not know that until the salvage has looked. */
bool view_storage_is_empty(const struct cluster_view *view, const struct view_process *storage);
/* The disks of the machines that stay, for machine_scheme.h. Gives. */
json_t *view_layout(const struct cluster_view *view);

#endif
