#include "server/cluster/safety/safety_report.h"

#include "server/cluster/disks/disk_filesystems.h"
#include "server/cluster/keys/voter_shares.h"
#include "server/cluster/safety/machine_count.h"
#include "server/cluster/safety/tolerance.h"
#include "server/cluster/safety/write_tolerance.h"
#include "server/cluster/safety/zone_census.h"
#include "server/server.h"

#define SAMPLE_GROUPS_MAX 256 /* of a class. One group that accepts writes is enough, so a sample never overstates the service */

struct new_writes {
    bool may_write_alone, wants_data;
    struct loss_tolerance service, data;
};

static bool group_takes(const struct meta_group *group, struct layout_class code)
{
    const bool has_code = group->class_k == 0 || (group->class_k == code.k && group->class_m == code.m);
    return group->writable && has_code && group->medium == code.medium;
}

static unsigned sample_step(const struct meta_cluster_reply *map, struct layout_class code)
{
    unsigned count = 0;
    for (uint32_t i = 0; i < map->group_count; i++) {
        count += group_takes(&map->groups[i], code);
    }
    return count / SAMPLE_GROUPS_MAX + 1;
}

static void class_judge(struct server *server, const struct meta_cluster_reply *map, struct layout_class code, struct new_writes *writes)
{
    const struct scheme class = { code.k, code.m };
    const unsigned step = sample_step(map, code);
    struct loss_tolerance best = TOLERANCE_NONE;
    for (uint32_t i = 0, seen = 0; i < map->group_count; i++) {
        struct group_site site;
        if (!group_takes(&map->groups[i], code) || seen++ % step != 0 || !cluster_map_site(server->map, map->groups[i].id, &site)) {
            continue;
        }
        best = tolerance_max(best, write_tolerance_of_service(&site, class, writes->may_write_alone && code.medium == MEDIUM_ANY));
        if (writes->wants_data) {
            writes->data = tolerance_min(writes->data, write_tolerance_of_data(&site, class));
        }
    }
    writes->service = tolerance_min(writes->service, best);
}

/* New writes stand in for the stripes of an empty store, and for those that are newer than the census. */
static void storage_judge(struct server *server, const struct meta_cluster_reply *map, const struct stripe_census *census,
                          struct safety_report *report)
{
    const struct machine_count machines = machine_count_of(server, map, MEDIUM_ANY, NULL);
    struct new_writes writes = {
        .may_write_alone = machines.in_layout == 2 && !machines.has_full_disk,
        .wants_data = census->age == CENSUS_EARLIER || census->strength.weakest.disks == INT_MAX,
        .service = TOLERANCE_UNLIMITED,
        .data = TOLERANCE_UNLIMITED,
    };
    for (unsigned i = 0; i < report->codes.count; i++) {
        class_judge(server, map, report->codes.at[i], &writes);
    }
    report->writes = writes.service;
    report->stripes = tolerance_min(census->strength.weakest, writes.data);
    if (census->age == CENSUS_MISSING || report->stripes.disks == INT_MAX) {
        report->stripes = TOLERANCE_NONE;
    }
}

static struct metadata_tolerance metadata_judge(struct server *server, const struct meta_cluster_reply *map,
                                                const struct voter_status *voter)
{
    struct key_shares shares = key_keeper_shares(server->keeper);
    if (server->cluster != NULL) {
        if (shares.threshold == 0 && voter_shares_are_wanted(server)) { /* a new leader has not looked at them yet */
            shares = (struct key_shares){ .threshold = 1, .holders = 0 };
        }
        return metadata_tolerance_of_voters(voter, map, shares);
    }
    unsigned count = 0, online = 0;
    for (uint32_t i = 0; i < map->disk_count; i++) {
        if (map->disks[i].state != META_DISK_REMOVED) {
            count++;
            online += strength_disk_up(server, map->disks[i].id);
        }
    }
    return metadata_tolerance_of_mirrors(voter, count, online, shares);
}

static void outages_count(struct server *server, const struct meta_cluster_reply *map, struct safety_report *report)
{
    report->offline_zone_count = report->offline_witness_count = 0;
    if (server->cluster == NULL) {
        return;
    }
    struct zone_census zones = zone_census_take(server, map);
    for (unsigned i = 0; i < zones.count; i++) {
        report->offline_zone_count += zone_is_offline(server, &zones.rows[i]);
        report->offline_witness_count += zones.rows[i].silent_witness_count;
    }
    zone_census_free(&zones);
}

static struct loss_tolerance by_hosts(const struct safety_report *report, struct loss_tolerance by_nodes)
{
    by_nodes.nodes /= (int)report->nodes_per_host;
    return by_nodes;
}

/* A device takes all its disks with it, but never more than its machine. */
static struct loss_tolerance by_devices(const struct safety_report *report, struct loss_tolerance by_disks)
{
    by_disks.disks = MAX(by_disks.disks / (int)report->disks_per_device, by_disks.nodes);
    return by_disks;
}

enum errc safety_report_make(struct server *server, const struct meta_cluster_reply *map, const struct stripe_census *census,
                             struct safety_report *ret, struct error *e)
{
    const enum errc rc = class_codes_in_use(server, &ret->codes, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    struct voter_status voter;
    voter_status(server->voter, &voter);
    storage_judge(server, map, census, ret);
    ret->metadata = metadata_judge(server, map, &voter);
    ret->nodes_per_host = machine_most_nodes(map);
    ret->disks_per_device = disk_filesystems_per_device(server, map);
    ret->links = failing_links_find(server, map, NULL);
    outages_count(server, map, ret);

    const struct loss_tolerance metadata = tolerance_min(ret->metadata.copies, ret->metadata.key_shares);
    const struct loss_tolerance changes = tolerance_min(by_hosts(ret, ret->writes), ret->metadata.quorum);
    const bool is_hindered = ret->links.hinders_service || voter.is_read_only || voter.room != VOTER_ROOM_ENOUGH;
    ret->data = tolerance_normalized(tolerance_min(by_hosts(ret, ret->stripes), metadata));
    ret->service = is_hindered ? TOLERANCE_NONE : tolerance_normalized(tolerance_min(ret->data, changes));
    ret->data = by_devices(ret, ret->data);
    ret->service = by_devices(ret, ret->service);
    return ERRC_OK;
}
