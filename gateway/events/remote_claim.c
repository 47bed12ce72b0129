#include "gateway/events/remote_claim.h"

#include "common/base/assert.h"
#include "common/base/storage_class.h"
#include "gateway/events/account_use.h"

#include <jansson.h>

const struct remote_use_row remote_uses[REMOTE_USE_COUNT] = {
    [REMOTE_USE_TIER] = { "the storage class ", "run 'cairn class remove'", "the destination holds a storage class: choose another bucket",
                          .writes = true, .needs_contents = true },
    [REMOTE_USE_BACKUP] = { "the metadata backup", "run 'cairn recovery backup --off'",
                            "the destination holds the metadata backup: choose another bucket", .writes = true },
    [REMOTE_USE_MIGRATION] = { "the migration of ", "run 'cairn migrate finish' or 'cairn migrate abandon'",
                               "the destination is the source of a migration: choose another bucket, or wait for its end",
                               .needs_contents = true },
    [REMOTE_USE_SITE] = { "the pair of sites", "run 'cairn site remove'",
                          "the remote is the other site, which only root's account may use: choose another remote", .writes = false },
    [REMOTE_USE_ROOT_RULES] = { "the replication of ", "delete that bucket's rules", .pause = NULL },
    [REMOTE_USE_TENANT_RULES] = { "the replication of another account's bucket ", "delete that bucket's rules", .pause = NULL },
};

/* ---- the rule ---- */

/* What two claims at one service must not have in common. */
enum extent_shared { NOTHING, FOLDER, KEYS, BUCKET, SERVICE };

/*
 * By the wanted use, and then the held one. A replica or a delete marker can replace any object, and some services resolve "../" in a key,
 * so rules are kept out of the whole bucket. Only root's may stay beside the backup, which is not the only copy of anything.
 * The source of a migration is only read, and is deleted afterwards; root's own rules may wait for that migration's end.
 * Which accounts share a destination is decided in apply_owners.c.
 */
static const enum extent_shared forbidden[REMOTE_USE_COUNT][REMOTE_USE_COUNT] = {
    /* clang-format off */
    /*                            tier     backup   migration site     root's   a tenant's */
    [REMOTE_USE_TIER] =         { FOLDER,  FOLDER,  BUCKET,   NOTHING, BUCKET,  BUCKET },
    [REMOTE_USE_BACKUP] =       { FOLDER,  NOTHING, BUCKET,   NOTHING, KEYS,    BUCKET },
    [REMOTE_USE_MIGRATION] =    { NOTHING, NOTHING, NOTHING,  NOTHING, NOTHING, BUCKET },
    [REMOTE_USE_SITE] =         { NOTHING, NOTHING, NOTHING,  NOTHING, NOTHING, SERVICE },
    [REMOTE_USE_ROOT_RULES] =   { BUCKET,  KEYS,    BUCKET,   NOTHING, NOTHING, NOTHING },
    [REMOTE_USE_TENANT_RULES] = { BUCKET,  BUCKET,  BUCKET,   SERVICE, NOTHING, NOTHING },
    /* clang-format on */
};
_Static_assert(REMOTE_USE_COUNT == 6, "a new use needs a row and a column");

static bool is_rules(enum remote_use use)
{
    return use == REMOTE_USE_ROOT_RULES || use == REMOTE_USE_TENANT_RULES;
}

static bool names_meet(enum extent_shared extent, const struct remote_claim *a, const struct remote_claim *b)
{
    switch (extent) {
    case FOLDER:
        return slice_equal(a->bucket, b->bucket) && slice_equal(a->prefix, b->prefix);
    case KEYS:
        return slice_equal(a->bucket, b->bucket) && (slice_starts(a->prefix, b->prefix) || slice_starts(b->prefix, a->prefix));
    case BUCKET:
        return slice_equal(a->bucket, b->bucket);
    case SERVICE:
        return true;
    case NOTHING:
        break;
    }
    return false;
}

enum remote_clash remote_claim_clash(const struct remote_claim *wanted, const struct remote_claim *held)
{
    const enum extent_shared extent = forbidden[wanted->use][held->use];
    const bool is_replaced = wanted->use == held->use && slice_equal(wanted->holder, held->holder);
    if (is_replaced || !names_meet(extent, wanted, held)) {
        return REMOTE_CLASH_NONE;
    }
    if (wanted->service.len > 0 && slice_equal(wanted->service, held->service)) {
        return REMOTE_CLASH_CERTAIN;
    }
    return extent == SERVICE ? REMOTE_CLASH_NONE : REMOTE_CLASH_POSSIBLE;
}

static const struct remote_claim *obstacle_find(const struct remote_claim *held, const struct remote_claim *wanted)
{
    while (held != NULL && remote_claim_clash(wanted, held) != REMOTE_CLASH_CERTAIN) {
        held = held->next;
    }
    return held;
}

const struct remote_claim *remote_claims_obstacle(const struct remote_claims *claims, const struct remote_claim *wanted)
{
    const struct remote_claim *obstacle = obstacle_find(claims->reserved, wanted);
    return obstacle != NULL || is_rules(wanted->use) ? obstacle : obstacle_find(claims->rules, wanted);
}

/* ---- the list ---- */

struct remote_claim remote_claim_of_rules(struct slice bucket, struct slice owner, const struct meta_destination *destination)
{
    return (struct remote_claim){ .use = account_is_root(owner) ? REMOTE_USE_ROOT_RULES : REMOTE_USE_TENANT_RULES,
                                  .holder = bucket,
                                  .remote = destination->remote,
                                  .bucket = destination->bucket,
                                  .prefix = meta_replication_rules_prefix(destination->rules) };
}

struct slice remote_claims_service(const struct remote_claims *claims, struct slice remote, char room[REMOTE_SERVICE_BYTES])
{
    const struct target *target = target_list_find(&claims->remotes, remote);
    return target != NULL ? remote_service(target, room) : SLICE_EMPTY;
}

static bool text_keep(struct arena *arena, struct slice *text)
{
    if (text->len > 0) {
        *text = arena_copy(arena, *text);
    } else {
        *text = slice_str("");
    }
    return text->data != NULL;
}

enum errc remote_claims_add(struct remote_claims *claims, struct remote_claim claim)
{
    char room[REMOTE_SERVICE_BYTES];
    struct arena *arena = claims->arena;
    struct remote_claim **list = is_rules(claim.use) ? &claims->rules : &claims->reserved;
    struct remote_claim *kept = arena_alloc(arena, sizeof(*kept));
    claim.service = remote_claims_service(claims, claim.remote, room);
    if (kept == NULL || !text_keep(arena, &claim.holder) || !text_keep(arena, &claim.remote) || !text_keep(arena, &claim.bucket) ||
        !text_keep(arena, &claim.prefix) || !text_keep(arena, &claim.service)) {
        return ERRC_LIMIT;
    }
    *kept = claim;
    kept->next = *list;
    *list = kept;
    return ERRC_OK;
}

/* ---- the settings ---- */

static enum errc remotes_take(struct remote_claims *claims, struct slice value)
{
    return text_keep(claims->arena, &value) ? target_list_decode(value, claims->arena, &claims->remotes) : ERRC_LIMIT;
}

static enum errc tiers_take(struct remote_claims *claims, struct slice value)
{
    struct storage_classes list;
    enum errc rc = storage_classes_decode(value, &list);
    for (unsigned i = rc == ERRC_OK ? list.count : 0; rc == ERRC_OK && i-- > 0;) {
        const struct storage_class *class = &list.classes[i];
        if (storage_class_is_remote(class)) {
            rc = remote_claims_add(claims, (struct remote_claim){ .use = REMOTE_USE_TIER,
                                                                  .holder = slice_str(class->name),
                                                                  .remote = slice_str(class->tier.remote),
                                                                  .bucket = slice_str(class->tier.bucket),
                                                                  .prefix = slice_str(class->tier.prefix) });
        }
    }
    return rc;
}

/* docs/formats/backup.md */
static enum errc backup_take(struct remote_claims *claims, struct slice value)
{
    const char *remote = "", *bucket = "", *prefix = "";
    json_auto_t *json = json_loadb((const char *)value.data, value.len, 0, NULL);
    if (json_unpack(json, "{s?s,s?s,s?s}", "remote", &remote, "bucket", &bucket, "prefix", &prefix) != 0) {
        return ERRC_FORMAT;
    }
    const struct remote_claim claim = {
        .use = REMOTE_USE_BACKUP, .remote = slice_str(remote), .bucket = slice_str(bucket), .prefix = slice_str(prefix)
    };
    return claim.remote.len > 0 ? remote_claims_add(claims, claim) : ERRC_OK;
}

/* docs/formats/sites.md. The remote has root's keys there, also after a change of roles. */
static enum errc site_take(struct remote_claims *claims, struct slice value)
{
    struct cluster_id partner;
    struct dec dec = dec_of(slice_skip(value, 1));
    const uint8_t role = dec_u8(&dec);
    dec_copy(&dec, partner.bytes, sizeof(partner.bytes));
    (void)dec_uint(&dec); /* since when */
    const struct remote_claim claim = { .use = REMOTE_USE_SITE, .remote = dec_bytes(&dec) };
    if (dec.failed) {
        return ERRC_FORMAT;
    }
    return role != META_SITE_NONE && claim.remote.len > 0 ? remote_claims_add(claims, claim) : ERRC_OK;
}

static const struct {
    const char *name;
    enum errc (*take)(struct remote_claims *claims, struct slice value);
} settings[REMOTE_CLAIM_SETTINGS] = {
    { REMOTES_SETTING, remotes_take },
    { META_SETTING_SITE, site_take },
    { "backup-schedule", backup_take },
    { STORAGE_CLASSES_SETTING, tiers_take },
};

const char *remote_claims_setting(unsigned index)
{
    ASSERT(index < REMOTE_CLAIM_SETTINGS);
    return settings[index].name;
}

enum errc remote_claims_take_setting(struct remote_claims *claims, unsigned index, struct slice value)
{
    ASSERT(index < REMOTE_CLAIM_SETTINGS);
    return value.len > 0 ? settings[index].take(claims, value) : ERRC_OK;
}
