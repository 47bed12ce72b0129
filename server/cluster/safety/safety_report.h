/*
 * safety_report - how many disks, machines and zones can fail right now (docs/reference/status.md).
 *
 * It takes time in proportion to the disks and groups. Thread: any that may block, on the leader.
 */
#ifndef SERVER_CLUSTER_SAFETY_SAFETY_REPORT_H
#define SERVER_CLUSTER_SAFETY_SAFETY_REPORT_H

#include "server/cluster/class_codes.h"
#include "server/cluster/links/failing_links.h"
#include "server/cluster/safety/metadata_tolerance.h"
#include "server/cluster/stripe_strength.h"

enum census_age { CENSUS_MISSING, CENSUS_EARLIER, CENSUS_CURRENT };

/* From strength_count_all(). */
struct stripe_census {
    enum census_age age;
    struct strength strength;
};

struct safety_report {
    struct loss_tolerance data, service; /* the result */
    struct loss_tolerance stripes;       /* by storage nodes, like the next */
    struct loss_tolerance writes;
    struct metadata_tolerance metadata;
    unsigned nodes_per_host, disks_per_device;
    struct failing_links links;
    unsigned offline_zone_count, offline_witness_count;
    struct code_set codes; /* in use; the default comes first */
};

MUST_CHECK enum errc safety_report_make(struct server *server, const struct meta_cluster_reply *map, const struct stripe_census *census,
                                        struct safety_report *ret, struct error *e);

#endif
