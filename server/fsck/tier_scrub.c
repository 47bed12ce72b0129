#include "server/fsck/tier_scrub.h"

#include "common/base/assert.h"
#include "common/base/bytes.h"
#include "common/io/log.h"
#include "features/tiering/tier_probe.h"
#include "server/cluster/class_codes.h"
#include "server/fsck/bundle_fetch.h"
#include "server/fsck/fsck_parts.h"
#include "server/server.h"

#define SAMPLE_BUNDLES_MAX 16
#define SAMPLE_BYTES       (64u << 20) /* no further bundle is begun after this much */
#define RETRY_MS           UINT64_C(3600000)

struct scrub {
    struct tier_findings findings;
    unsigned sample_count;
    uint64_t sample_bytes;
    bool has_more_to_sample;
};

/* ---- one bundle ---- */

/* A bundle's extents come from its own session. A failure of the metadata leaves the bundle bad. */
static bool are_extents_sound(struct bundle_fetch *fetch, uint64_t live_extents)
{
    META_PAGES(pages, .type = META_QRY_TIERED_ROWS, .limit = LIST_ROWS_MAX);
    const uint64_t session = load_be64(fetch->id.bytes);
    store_be64(pages.query.extent.bytes, session);
    while (meta_pages_next(&fetch->server->context, &pages, NULL)) {
        for (uint32_t i = 0; i < pages.call.op.repair.count; i++) {
            const struct extent *extent = &pages.call.op.repair.extents[i];
            if (live_extents == 0 || load_be64(extent->id.bytes) != session) {
                return true;
            }
            if (!extent_id_equal(extent->remote.bundle, fetch->id)) {
                continue;
            }
            if (bundle_fetch_verify_blocks(fetch, extent) != ERRC_OK) {
                return false;
            }
            live_extents--;
        }
    }
    return pages.status == ERRC_OK;
}

static bool marker_is_readable(const struct tier_walk *walk)
{
    const struct storage_tier *tier = &walk->class->tier;
    struct tier_probe probe = { .bucket = slice_str(tier->bucket), .prefix = slice_str(tier->prefix) };
    struct error e = ERROR_INIT;
    if (remote_open(walk->server->context.sources, slice_str(tier->remote), &walk->server->proof.fsck->cancel, &probe.source, &e) !=
        ERRC_OK) {
        return false;
    }
    const enum errc rc = tier_probe_marker_read(&probe, &e);
    remote_close(probe.source);
    return rc == ERRC_OK;
}

/* A refusal before and after the marker was read is no outage: the bundle is archived, forbidden or lost there. */
static enum errc bundle_verify(struct tier_walk *walk, struct bundle_fetch *fetch)
{
    const enum errc first = bundle_fetch_verify(fetch);
    if (!fetch->is_refused || !marker_is_readable(walk)) {
        return first;
    }
    error_clear(&walk->outage);
    enc_reset(&fetch->index);
    const enum errc second = bundle_fetch_verify(fetch);
    if (!fetch->is_refused) {
        return second;
    }
    error_clear(&walk->outage);
    return ERRC_DENIED;
}

static enum bundle_health contents_check(struct tier_walk *walk, const struct walked_bundle *bundle)
{
    struct bundle_fetch fetch = {
        .server = walk->server, .tier = walk->class->tier.id, .id = bundle->id, .size = bundle->size, .outage = &walk->outage
    };
    enum bundle_health health = BUNDLE_SOUND;
    const enum errc rc = bundle->size == bundle->row->bytes ? bundle_verify(walk, &fetch) : ERRC_CORRUPT;
    if (rc == ERRC_CORRUPT || rc == ERRC_FORMAT) {
        enc_reset(&fetch.window); /* the damage may have happened on the way */
        health = are_extents_sound(&fetch, bundle->row->live_extents) ? BUNDLE_FLAWED : BUNDLE_BAD;
    } else if (rc == ERRC_DENIED) {
        health = fetch.is_forbidden ? BUNDLE_FORBIDDEN : BUNDLE_MISSING;
    } else if (rc == ERRC_NOT_FOUND) { /* the collector may have deleted it since the listing */
        health = are_extents_sound(&fetch, bundle->row->live_extents) ? BUNDLE_SOUND : BUNDLE_MISSING;
    }
    bundle_fetch_done(&fetch);
    return health;
}

static enum bundle_health health_of(const struct tier_damage *damage, struct tier_walk *walk, const struct walked_bundle *bundle,
                                    bool reads)
{
    const struct damaged_bundle *known = tier_damage_find(damage, bundle->id);
    if (!bundle->is_present) {
        return BUNDLE_MISSING;
    }
    if (reads) {
        return contents_check(walk, bundle);
    }
    if (known != NULL) {
        return known->is_missing ? contents_check(walk, bundle) : BUNDLE_BAD;
    }
    if (bundle->size == bundle->row->bytes) {
        return BUNDLE_SOUND;
    }
    return damage->count < TIER_DAMAGE_LISTED_MAX ? contents_check(walk, bundle) : BUNDLE_BAD;
}

/* The stored overflow learns of it at once, because the walk may not reach its end. */
static void overflow_add(struct tier_findings *findings, const struct walked_bundle *bundle)
{
    struct damage_overflow *stored = &findings->damage.overflow;
    if (++findings->overflow.count > stored->count) {
        stored->count = findings->overflow.count;
    }
    if (bundle->is_present && bundle->size == bundle->row->bytes) {
        damage_overflow_extend(&findings->overflow, bundle->id);
        damage_overflow_extend(stored, bundle->id);
    }
}

enum bundle_health tier_findings_check(struct tier_findings *findings, struct tier_walk *walk, const struct walked_bundle *bundle,
                                       bool reads)
{
    ASSERT(bundle->row != NULL && bundle->row->live_extents > 0);
    struct tier_damage *damage = &findings->damage;
    /* A bundle in the overflow's range stays in doubt until the list has room for the result of reading it. */
    const bool is_in_doubt = damage_overflow_covers(&damage->overflow, bundle->id) && tier_damage_find(damage, bundle->id) == NULL;
    const bool is_read = reads || bundle->is_refused || (is_in_doubt && damage->count < TIER_DAMAGE_LISTED_MAX);
    const enum bundle_health health = health_of(damage, walk, bundle, is_read);
    if (walk->outage.code != ERRC_OK) {
        return BUNDLE_SOUND;
    }
    if (health == BUNDLE_SOUND && is_in_doubt && !is_read) {
        damage_overflow_extend(&findings->overflow, bundle->id);
    } else if (health == BUNDLE_SOUND || health == BUNDLE_FLAWED) {
        tier_damage_remove(damage, bundle->id);
    } else if (!tier_damage_add(damage, (struct damaged_bundle){ bundle->id, health != BUNDLE_BAD })) {
        overflow_add(findings, bundle);
    }
    return health;
}

/* ---- the list ---- */

/* Drops the bundles whose objects have been deleted or moved. True if there were any. */
static bool unused_drop(struct server *server, struct tier_damage *damage)
{
    META_CALL(call);
    const unsigned count = damage->count;
    for (unsigned i = count; i-- > 0;) {
        const struct meta_query query = { .type = META_QRY_BUNDLES, .from = META_BUNDLES_ONE, .extent = damage->bundles[i].id, .limit = 1 };
        if (meta_call_query(&server->context, &call, &query, NULL) != ERRC_OK) {
            break;
        }
        if (call.op.bundles.count == 0 || call.op.bundles.bundles[0].live_extents == 0) {
            tier_damage_remove(damage, query.extent);
        }
    }
    return damage->count < count;
}

/* A former leader would overwrite what its successor has found. */
static enum errc damage_store(const struct tier_damage *damage, struct tier_walk *walk)
{
    return voter_leads(walk->server->voter) ? tier_damage_store(&walk->server->context, walk->class->tier.id, damage, walk->e) : ERRC_OK;
}

enum errc tier_findings_store(struct tier_findings *findings, struct tier_walk *walk)
{
    if (walk->outage.code == ERRC_OK) {
        findings->damage.overflow = findings->overflow;
        findings->damage.has_scrub_failed = false;
    }
    (void)unused_drop(walk->server, &findings->damage);
    return damage_store(&findings->damage, walk);
}

/* ---- in the background ---- */

static bool sample_take(struct scrub *scrub, const struct walked_bundle *bundle)
{
    struct tier_damage *damage = &scrub->findings.damage;
    if (!bundle->is_present || memcmp(bundle->id.bytes, damage->sampled.bytes, ID_BYTES) <= 0) {
        return false;
    }
    if (scrub->sample_count == SAMPLE_BUNDLES_MAX || scrub->sample_bytes >= SAMPLE_BYTES) {
        scrub->has_more_to_sample = true;
        return false;
    }
    scrub->sample_count++;
    scrub->sample_bytes += bundle->size;
    damage->sampled = bundle->id;
    return true;
}

static enum errc on_listed(struct tier_walk *walk, const struct walked_bundle *bundle)
{
    struct scrub *scrub = walk->data;
    if (bundle->row != NULL && bundle->row->live_extents > 0) {
        (void)tier_findings_check(&scrub->findings, walk, bundle, sample_take(scrub, bundle));
    }
    return ERRC_OK;
}

static enum errc on_suspect(struct tier_walk *walk, const struct walked_bundle *bundle)
{
    struct scrub *scrub = walk->data;
    if (bundle->row->live_extents > 0) {
        (void)tier_findings_check(&scrub->findings, walk, bundle, true);
    }
    return damage_store(&scrub->findings.damage, walk);
}

static enum errc suspect_check(struct scrub *scrub, struct tier_walk *walk, struct extent_id id)
{
    const struct tier_damage *damage = &scrub->findings.damage;
    if (tier_damage_find(damage, id) == NULL && !damage_overflow_covers(&damage->overflow, id)) {
        walk->visit = on_suspect;
        const enum errc rc = tier_walk_one(walk, id);
        if (rc != ERRC_OK) {
            return rc;
        }
    }
    /* Also after an outage, so that a download is not repeated without end. The next failed read reports it again. */
    return tier_suspect_store(&walk->server->context, walk->class->tier.id, (struct extent_id){ { 0 } });
}

static bool is_pass_due(const struct server *server, const struct tier_damage *damage)
{
    const uint64_t now_ms = env_wall_ms(server->env), then_ms = damage->scrubbed_wall_ms;
    const uint64_t distance_ms = now_ms > then_ms ? now_ms - then_ms : then_ms - now_ms;
    if (distance_ms >= server->options.fsck_every_s * UINT64_C(1000)) {
        return true;
    }
    return damage->has_scrub_failed ? distance_ms >= RETRY_MS : damage->count == 0 && damage->overflow.count > 0;
}

/* It begins with a write, because a pass whose end cannot be recorded would be repeated at once. */
static enum errc pass_run(struct scrub *scrub, struct tier_walk *walk)
{
    struct tier_damage *damage = &scrub->findings.damage;
    walk->visit = on_listed;
    scrub->findings.overflow = (struct damage_overflow){ .count = 0 };
    enum errc rc = damage_store(damage, walk);
    if (rc == ERRC_OK) {
        rc = tier_walk_run(walk);
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    damage->scrubbed_wall_ms = env_wall_ms(walk->server->env);
    damage->has_scrub_failed = walk->outage.code != ERRC_OK;
    if (damage->has_scrub_failed) {
        LOG_WARN(log_event("tier_check_failed"), log_text("class", walk->class->name), log_error_of(&walk->outage));
    } else if (!scrub->has_more_to_sample) {
        damage->sampled = (struct extent_id){ { 0 } };
    }
    return tier_findings_store(&scrub->findings, walk);
}

static enum errc class_scrub(struct server *server, const struct storage_class *class)
{
    struct scrub scrub = { .sample_count = 0 };
    struct tier_damage *damage = &scrub.findings.damage;
    struct tier_walk walk = { .server = server, .class = class, .data = &scrub, .skips_unknown = true, .visits_refused = true };
    enum errc rc = tier_damage_load(&server->context, class->tier.id, damage, NULL);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (damage->scrubbed_wall_ms == 0) {
        damage->scrubbed_wall_ms = env_wall_ms(server->env);
        return damage_store(damage, &walk);
    }
    const struct extent_id suspect = tier_suspect_load(&server->context, class->tier.id);
    if (!extent_id_is_zero(suspect) && (rc = suspect_check(&scrub, &walk, suspect)) != ERRC_OK) {
        return rc;
    }
    if (is_pass_due(server, damage)) {
        return pass_run(&scrub, &walk);
    }
    return unused_drop(server, damage) ? damage_store(damage, &walk) : ERRC_OK;
}

void tier_scrub_run(struct server *server)
{
    struct storage_classes list;
    if (class_list_get(server, &list, NULL) != ERRC_OK) {
        return;
    }
    for (unsigned i = 0; i < list.count && voter_leads(server->voter); i++) {
        if (storage_class_is_remote(&list.classes[i])) {
            (void)class_scrub(server, &list.classes[i]); /* what has failed is still due at the next call */
        }
    }
}
