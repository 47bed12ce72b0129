#include "server/admin/cluster/tier_view.h"

#include "features/service/json_set.h"
#include "features/tiering/bundle_keeper.h"
#include "features/tiering/tier_damage.h"
#include "gateway/data/tier_io.h"
#include "gateway/s3/s3_time.h"
#include "server/cluster/class_codes.h"
#include "server/cluster/copy_guard.h"
#include "server/cluster/roles/server_jobs.h"
#include "server/metrics/tier_watch.h"
#include "server/server.h"

#define BUNDLE_PAGES_MAX 20 /* the reason comes from a sample, so that a mass deletion does not hold up the admin thread */

json_t *tier_view_settings(const struct storage_class *class)
{
    const struct storage_tier *tier = &class->tier;
    return json_pack("{s:s,s:s,s:s,s:s,s:b,s:I,s:o}", "name", class->name, "remote", tier->remote, "bucket", tier->bucket, "prefix",
                     tier->prefix, "archive", tier->is_archival, "keep_deleted_seconds", (json_int_t)(tier->keep_deleted_ms / 1000),
                     "cost_per_gib_month", tier->has_price ? json_real((double)tier->price_nanos / TIER_PRICE_NANOS) : json_null());
}

static json_t *error_json(const struct error *error)
{
    return error->code != ERRC_OK ? json_safe_text(slice_str(error->text)) : json_null();
}

static void health_add(json_t *row, const struct tier_health *health, const struct tier_damage *damage)
{
    const bool is_damaged = health->condition == TIER_WORKING && tier_damage_total(damage) > 0;
    (void)json_object_set_new(row, "state", json_string(is_damaged ? "damaged" : tier_condition_name(health->condition)));
    (void)json_object_set_new(row, "error",
                              is_damaged ? json_string("bundles are missing or damaged: run 'cairn fsck'") : error_json(&health->error));
    json_number_set(row, "bad_bundles", tier_damage_total(damage));
    (void)json_object_set_new(row, "check_failed", json_boolean(damage->has_scrub_failed));
    (void)json_object_set_new(row, "rules_doubt", error_json(&health->rules_doubt));
    (void)json_object_set_new(row, "owner_error", error_json(&health->owner_error));
}

static json_t *row_json(struct server *server, const struct storage_class *class, const struct meta_tiers_reply *reply,
                        const struct tier_damage *damage)
{
    const struct tier_figures figures = tier_figures_of(reply, class);
    const struct tier_health health = tier_watch_health(server->admin.tiers, class->tier.id);
    json_t *row = tier_view_settings(class);
    json_number_set(row, "versions", figures.usage.versions);
    json_number_set(row, "bytes", figures.usage.bytes);
    json_number_set(row, "bundles", figures.total.bundles);
    json_number_set(row, "stored_bytes", figures.total.bytes);
    json_number_set(row, "live_bytes", figures.total.live_bytes);
    json_number_set(row, "deleted_bundles", figures.total.dead_bundles);
    json_number_set(row, "deleted_bytes", figures.total.dead_bytes);
    json_number_set(row, "restoring", figures.usage.restoring);
    json_number_set(row, "restored", figures.usage.restored);
    json_number_set(row, "restored_bytes", figures.usage.restored_bytes);
    (void)json_object_set_new(row, "deletions_held", json_boolean(copy_guard_is_held(reply)));
    health_add(row, &health, damage);
    return row;
}

enum errc tier_view_rows(struct server *server, const struct storage_classes *list, json_t *rows, struct error *e)
{
    if (!storage_classes_have_tier(list)) {
        return ERRC_OK;
    }
    META_CALL(call);
    enum errc rc = meta_call_query(&server->context, &call, &(const struct meta_query){ .type = META_QRY_TIERS, .want_body = true }, e);
    for (unsigned i = 0; rc == ERRC_OK && i < list->count; i++) {
        if (storage_class_is_remote(&list->classes[i])) {
            struct tier_damage damage;
            rc = tier_damage_load(&server->context, list->classes[i].tier.id, &damage, e);
            (void)json_array_append_new(rows, row_json(server, &list->classes[i], &call.op.tiers, &damage));
        }
    }
    return rc;
}

enum errc tier_view_status_add(struct server *server, json_t *status, struct error *e)
{
    struct storage_classes list;
    const enum errc rc = class_list_get(server, &list, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    (void)json_object_set_new(status, "tiers", json_array());
    (void)json_object_set_new(status, "restores_lack_space", json_boolean(server_jobs_restores_lack_space(atomic_load(&server->jobs))));
    return tier_view_rows(server, &list, json_object_get(status, "tiers"), e);
}

/* ---- why deleted data is kept ---- */

/* For each class of the list, the bundle that was deleted first. */
static enum errc oldest_find(struct server *server, const struct storage_classes *list, struct meta_bundle *oldest, struct error *e)
{
    META_PAGES(pages, .type = META_QRY_BUNDLES, .from = META_BUNDLES_IDLE);
    for (unsigned page = 0; page < BUNDLE_PAGES_MAX && meta_pages_next(&server->context, &pages, e); page++) {
        for (uint32_t i = 0; i < pages.call.op.bundles.count; i++) {
            const struct meta_bundle *bundle = &pages.call.op.bundles.bundles[i];
            const struct storage_class *class = storage_classes_find_tier(list, bundle->tier);
            if (class == NULL || bundle->state == META_BUNDLE_OPEN) {
                continue;
            }
            struct meta_bundle *known = &oldest[class - list->classes];
            if (known->state == 0 || bundle->dead_index < known->dead_index) {
                *known = *bundle;
            }
        }
    }
    return pages.status;
}

static json_t *backup_json(const struct meta_backup *backup)
{
    json_t *name = json_safe_text(backup->name);
    json_t *text = json_sprintf("a metadata backup in %s may need it: see 'cairn recovery backup --destinations'", json_string_value(name));
    json_decref(name);
    return text;
}

static json_t *delay_json(uint64_t until_ms)
{
    char until[S3_TIME_ISO_BYTES];
    s3_time_iso_seconds(until_ms, until);
    return json_sprintf("the class's delay (--keep-deleted) lasts until %s for the oldest of it", until);
}

static json_t *keeper_json(struct server *server, const struct meta_tiers_reply *reply, const struct storage_tier *tier,
                           const struct meta_bundle *bundle)
{
    if (copy_guard_is_held(reply)) {
        return json_string("a copy of this store, or its original, may need it: see 'cairn class claim --help'");
    }
    if (bundle->state == META_BUNDLE_CONDEMNED) {
        return json_string(bundle->is_unsure ? "an interrupted upload may still arrive, so its deletion is repeated after a day"
                                             : "the remote has not confirmed its deletion yet");
    }
    if (server_jobs_day_waits_ms(atomic_load(&server->jobs)) > 0) {
        return json_string("the clock has jumped: if it is correct, run 'cairn lifecycle confirm-day'");
    }
    const uint64_t now_ms = env_wall_ms(server->env);
    const struct bundle_holds holds = bundle_holds_of(reply, tier->keep_deleted_ms, now_ms);
    switch (bundle_keeper_of(bundle, &holds)) {
    case META_KEPT_BY_SALVAGE:
        return json_string("the metadata was restored: run 'cairn recovery finish'");
    case META_KEPT_BY_DELAY:
        return delay_json((bundle->dead_ms != 0 ? bundle->dead_ms : now_ms) + tier->keep_deleted_ms);
    case META_KEPT_BY_BACKUP:
        return backup_json(bundle_oldest_backup(reply));
    default:
        return json_string(tier_io_may_delete(server->store.tiers, tier->id)
                               ? "reads that began before its deletion may still use it"
                               : "the remote has not confirmed yet that no copy of this store uses it");
    }
}

enum errc tier_view_keepers(struct server *server, const struct storage_classes *list, json_t *rows, struct error *e)
{
    if (!storage_classes_have_tier(list)) {
        return ERRC_OK;
    }
    META_CALL(call);
    struct meta_bundle oldest[STORAGE_CLASSES_MAX] = { { .state = 0 } };
    enum errc rc = oldest_find(server, list, oldest, e);
    if (rc == ERRC_OK) {
        rc = meta_call_query(&server->context, &call, &(const struct meta_query){ .type = META_QRY_TIERS, .want_body = true }, e);
    }
    for (size_t i = 0; rc == ERRC_OK && i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);
        const struct storage_class *class = storage_classes_find(list, slice_str(json_string_value(json_object_get(row, "name"))));
        if (storage_class_is_remote(class)) {
            const struct meta_bundle *bundle = &oldest[class - list->classes];
            (void)json_object_set_new(row, "kept_because",
                                      bundle->state != 0 ? keeper_json(server, &call.op.tiers, &class->tier, bundle) : json_null());
        }
    }
    return rc;
}
