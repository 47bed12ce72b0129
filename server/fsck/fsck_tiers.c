/* Checks that each tier has the bundles that the metadata needs, and names the objects of those that are missing or damaged. */
#include "common/base/mem.h"
#include "server/cluster/class_codes.h"
#include "server/fsck/bundle_fetch.h"
#include "server/fsck/fsck_parts.h"
#include "server/fsck/tier_scrub.h"
#include "server/server.h"

#include <stdlib.h>

struct bad_bundle {
    struct extent_id id; /* first, for bsearch() */
    uint64_t size;       /* at the remote */
};

struct tier_check {
    struct fsck_walk *run;
    struct tier_walk walk;
    struct tier_findings findings;
    size_t bad_count, lost_count;
    struct bad_bundle bad[FSCK_LOST_MAX]; /* ascending, like the next */
    struct extent_id lost[FSCK_LOST_MAX];
};

static void bundle_report(struct tier_check *check, const struct walked_bundle *bundle, const char *kind, const char *problem)
{
    char name[BUNDLE_NAME_BYTES];
    bundle_name(check->walk.server->dirs.cluster, bundle->id, name);
    char *text = mem_format("class %s: the bundle %s %s", check->walk.class->name, name, problem);
    fsck_found(check->run->fsck, kind, text);
    mem_free(text);
}

static void bad_add(struct tier_check *check, const struct walked_bundle *bundle, const char *problem)
{
    bundle_report(check, bundle, bundle->is_present ? "bundle_damaged" : "bundle_missing", problem);
    if (check->bad_count < FSCK_LOST_MAX) {
        check->bad[check->bad_count++] = (struct bad_bundle){ bundle->id, bundle->is_present ? bundle->size : 0 };
    }
}

/* A run that the operator has started also reads the bundles that are known to be bad, because they may have been put back. */
static bool is_to_be_read(const struct tier_check *check, struct extent_id id)
{
    const struct fsck *fsck = check->run->fsck;
    return fsck->reads_tiers || (fsck->scope == FSCK_ALL_HERE && tier_damage_find(&check->findings.damage, id) != NULL);
}

static enum errc on_bundle(struct tier_walk *walk, const struct walked_bundle *bundle)
{
    struct tier_check *check = walk->data;
    struct fsck *fsck = check->run->fsck;
    atomic_fetch_add(&fsck->bundles, 1);
    atomic_fetch_add(&fsck->done, 1);
    if (bundle->is_present && (bundle->row == NULL || bundle->row->awaits_salvage) && !check->run->keeps_forgotten) {
        bundle_report(check, bundle, "bundle_unknown", "holds data that the metadata does not know");
    }
    if (bundle->row == NULL || bundle->row->live_extents == 0) {
        return ERRC_OK;
    }
    const enum bundle_health health = tier_findings_check(&check->findings, walk, bundle, is_to_be_read(check, bundle->id));
    if (health == BUNDLE_FORBIDDEN) { /* its objects are not named, or they might be deleted as lost */
        bundle_report(check, bundle, "bundle_forbidden", "may not be read with the remote's keys");
    } else if (!bundle->is_present || health == BUNDLE_MISSING) {
        bad_add(check, &(const struct walked_bundle){ .id = bundle->id, .is_present = false },
                bundle->is_present ? "is not returned: check whether it is archived there" : "is not at the remote");
    } else if (bundle->size != bundle->row->bytes) {
        bad_add(check, bundle, bundle->size < bundle->row->bytes ? "is too short" : "is too long");
    } else if (health != BUNDLE_SOUND) {
        bad_add(check, bundle, "has a wrong checksum");
    }
    return ERRC_OK;
}

static int id_order(const void *a, const void *b)
{
    return memcmp(a, b, ID_BYTES);
}

/* The other extents of a damaged bundle can still be read. */
static bool is_lost(struct tier_check *check, const struct extent *extent)
{
    const struct bad_bundle *bad = bsearch(&extent->remote.bundle, check->bad, check->bad_count, sizeof(*bad), id_order);
    if (bad == NULL) {
        return false;
    }
    if (extent->remote.offset + bundle_framed_bytes(extent->stored_bytes) > bad->size) {
        return true;
    }
    return is_to_be_read(check, bad->id) && check->walk.outage.code == ERRC_OK &&
           bundle_fetch_verify_extent(check->walk.server, extent, &check->walk.outage) == ERRC_CORRUPT;
}

static enum errc objects_name(struct tier_check *check)
{
    META_PAGES(pages, .type = META_QRY_TIERED_ROWS, .limit = LIST_ROWS_MAX);
    while (!fsck_stopped(check->run->fsck) && meta_pages_next(&check->walk.server->context, &pages, check->walk.e)) {
        for (uint32_t i = 0; i < pages.call.op.repair.count && check->lost_count < FSCK_LOST_MAX; i++) {
            if (is_lost(check, &pages.call.op.repair.extents[i])) {
                check->lost[check->lost_count++] = pages.call.op.repair.extents[i].id;
            }
        }
    }
    if (pages.status != ERRC_OK || check->lost_count == 0) {
        return pages.status;
    }
    return fsck_tiered_objects(check->run, check->lost, check->lost_count);
}

static enum errc class_check(struct fsck_walk *run, const struct storage_class *class)
{
    struct tier_check *check = mem_zalloc(sizeof(*check));
    check->run = run;
    check->walk =
        (struct tier_walk){ .server = run->server, .class = class, .visit = on_bundle, .data = check, .visits_refused = true, .e = run->e };
    fsck_phase(run->fsck, "tiers");
    enum errc rc = tier_damage_load(&run->server->context, class->tier.id, &check->findings.damage, run->e);
    const bool had_findings = tier_damage_total(&check->findings.damage) > 0 || check->findings.damage.has_scrub_failed;
    if (rc == ERRC_OK) {
        rc = tier_walk_run(&check->walk);
    }
    if (rc == ERRC_OK && (had_findings || tier_damage_total(&check->findings.damage) > 0)) {
        rc = tier_findings_store(&check->findings, &check->walk);
    }
    if (rc == ERRC_OK && check->bad_count > 0) {
        rc = objects_name(check);
    }
    if (rc == ERRC_OK && check->walk.outage.code != ERRC_OK) {
        char *text = mem_format("class %s was not checked: %s", class->name, check->walk.outage.text);
        fsck_found(run->fsck, "tier_unreachable", text);
        mem_free(text);
    }
    mem_free(check);
    return rc;
}

enum errc fsck_tiers(struct fsck_walk *walk)
{
    struct storage_classes list;
    enum errc rc = class_list_get(walk->server, &list, walk->e);
    for (unsigned i = 0; rc == ERRC_OK && i < list.count; i++) {
        if (storage_class_is_remote(&list.classes[i])) {
            rc = class_check(walk, &list.classes[i]);
        }
    }
    return rc;
}
