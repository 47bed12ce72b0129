/*
 * tier_damage - what the checks of a tier's bundles have found. It is kept in the metadata, so it survives restarts and elections.
 *
 * Bytes: docs/formats/tiering.md. Thread: any that may block; only the leader's fsck thread stores the findings.
 */
#ifndef FEATURES_TIERING_TIER_DAMAGE_H
#define FEATURES_TIERING_TIER_DAMAGE_H

#include "common/base/codec.h"
#include "common/base/error.h"
#include "common/base/id.h"

#define TIER_DAMAGE_LISTED_MAX 100

struct service_context;

struct damaged_bundle {
    struct extent_id id;
    bool is_missing;
};

/* Bad bundles for which the list had no room. */
struct damage_overflow {
    uint64_t count;               /* at least */
    struct extent_id first, last; /* of those that only a read reveals; zero: there are none */
};

struct tier_damage {
    uint64_t scrubbed_wall_ms; /* the end of the latest background check; 0: none is planned yet */
    bool has_scrub_failed;
    struct extent_id sampled; /* the next one reads the bundles after this */
    struct damage_overflow overflow;
    unsigned count;
    struct damaged_bundle bundles[TIER_DAMAGE_LISTED_MAX];
};

static inline uint64_t tier_damage_total(const struct tier_damage *damage)
{
    return damage->count + damage->overflow.count;
}

const struct damaged_bundle *tier_damage_find(const struct tier_damage *damage, struct extent_id id);
void tier_damage_remove(struct tier_damage *damage, struct extent_id id);
bool tier_damage_add(struct tier_damage *damage, struct damaged_bundle bundle); /* false: there is no room */
void damage_overflow_extend(struct damage_overflow *overflow, struct extent_id id);
bool damage_overflow_covers(const struct damage_overflow *overflow, struct extent_id id);

void tier_damage_encode(struct enc *out, const struct tier_damage *damage);
MUST_CHECK bool tier_damage_decode(struct slice bytes, struct tier_damage *ret); /* no bytes are no findings */
MUST_CHECK enum errc tier_damage_load(const struct service_context *process, uint64_t tier, struct tier_damage *ret, struct error *e);
MUST_CHECK enum errc tier_damage_store(const struct service_context *process, uint64_t tier, const struct tier_damage *damage,
                                       struct error *e);

/* A bundle in which a read has met damage, for the leader to check. Each tier has room for one; a zero id means none. */
MUST_CHECK enum errc tier_suspect_store(const struct service_context *process, uint64_t tier, struct extent_id id);
struct extent_id tier_suspect_load(const struct service_context *process, uint64_t tier);

#endif
