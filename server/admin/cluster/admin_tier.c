/*
 * The admin routes that define a class at a remote, and that claim the remote data for this store. A definition takes these steps:
 *
 *   checks -> probe, on another thread -> the checks again -> restrict the remote to root's account -> store the class
 */
#include "common/io/log.h"
#include "features/identity/store/users_change.h"
#include "features/service/json_set.h"
#include "features/tiering/tier_probe.h"
#include "gateway/s3/s3_name.h"
#include "server/admin/admin_api.h"
#include "server/admin/buckets/remote_guard.h"
#include "server/admin/cluster/admin_class.h"
#include "server/admin/cluster/tier_view.h"
#include "server/cluster/class_codes.h"
#include "server/cluster/copy_guard.h"
#include "server/metrics/tier_watch.h"
#include "server/server.h"

#define KEEP_DELETED_S_MAX (INT64_C(3650) * 86400)
#define PRICE_MAX          1e9
#define PREFIX_CHARACTERS  "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./"

struct definition {
    const struct admin_query *query;
    const char *name;
    struct storage_classes list;
    struct storage_tier tier;
    bool is_new_place;
    json_t *warnings;
};

/* ---- the request; what it leaves out stays as it is ---- */

static bool text_take(const json_t *body, const char *member, char *text, size_t bytes_max)
{
    const json_t *given = json_object_get(body, member);
    if (given == NULL) {
        return true;
    }
    return json_is_string(given) && (size_t)snprintf(text, bytes_max + 1, "%s", json_string_value(given)) <= bytes_max;
}

/* Only what every S3 service stores and lists unchanged. */
static bool prefix_take(const json_t *body, char *prefix)
{
    if (!text_take(body, "prefix", prefix, STORAGE_TIER_PREFIX_BYTES_MAX - 1)) {
        return false;
    }
    const size_t len = strlen(prefix);
    if (len > 0 && prefix[len - 1] != '/') {
        memcpy(prefix + len, "/", 2);
    }
    return prefix[strspn(prefix, PREFIX_CHARACTERS)] == '\0' && prefix[0] != '/' && strstr(prefix, "//") == NULL &&
           strstr(prefix, "./") == NULL;
}

static unsigned place_read(const json_t *body, struct storage_tier *tier, struct error *e)
{
    if (!text_take(body, "remote", tier->remote, STORAGE_TIER_NAME_BYTES_MAX) || tier->remote[0] == '\0') {
        return server_fail(e, 400, "a remote class needs --remote, with a name from 'cairn remote list'");
    }
    if (!text_take(body, "bucket", tier->bucket, STORAGE_TIER_NAME_BYTES_MAX) || !s3_bucket_name_valid(slice_str(tier->bucket))) {
        return server_fail(e, 400, "a remote class needs --bucket, with only the name of a bucket there: a folder goes in --prefix");
    }
    if (!prefix_take(body, tier->prefix)) {
        return server_fail(e, 400, "the prefix must be a folder such as cairn/cold, with up to 255 letters, digits, '-', '_', '.' and '/'");
    }
    return 200;
}

static unsigned options_read(const json_t *body, struct storage_tier *tier, struct error *e)
{
    const json_t *archive = json_object_get(body, "archive");
    const json_t *delay = json_object_get(body, "keep_deleted_seconds");
    const json_t *price = json_object_get(body, "cost_per_gib_month");
    if (archive != NULL) {
        if (!json_is_boolean(archive)) {
            return server_fail(e, 400, "'archive' must be true or false");
        }
        tier->is_archival = json_is_true(archive);
    }
    if (delay != NULL) {
        if (!json_is_integer(delay) || json_integer_value(delay) < 0 || json_integer_value(delay) > KEEP_DELETED_S_MAX) {
            return server_fail(e, 400, "deleted data can be kept for a whole number of seconds, from 0 to 3650 days");
        }
        tier->keep_deleted_ms = (uint64_t)json_integer_value(delay) * 1000;
    }
    if (price != NULL) {
        if ((!json_is_number(price) && !json_is_null(price)) || json_number_value(price) < 0 || json_number_value(price) > PRICE_MAX) {
            return server_fail(e, 400, "the price must be a number from 0 to 1000000000");
        }
        tier->has_price = json_is_number(price);
        tier->price_nanos = (uint64_t)(json_number_value(price) * TIER_PRICE_NANOS + 0.5);
    }
    return 200;
}

static unsigned definition_read(struct definition *definition, struct error *e)
{
    const struct admin_query *query = definition->query;
    struct storage_tier *tier = &definition->tier;
    if (class_list_get(query->server, &definition->list, e) != ERRC_OK) {
        return 503;
    }
    const struct storage_class *old = storage_classes_find(&definition->list, slice_str(definition->name));
    if (old != NULL && !storage_class_is_remote(old)) {
        return identity_fail(
            e, 409, "%s is a local class, and uploads that name it would fail: choose another name, or run 'cairn class remove %s' first",
            old->name, old->name);
    }
    if (old == NULL && json_object_get(query->body, "remote") == NULL) {
        return identity_fail(e, 400, "there is no class %s: see 'cairn class list', or create it with --remote and --bucket",
                             definition->name);
    }
    *tier = old != NULL ? old->tier : (struct storage_tier){ .keep_deleted_ms = STORAGE_TIER_KEEP_DELETED_MS };
    if (place_read(query->body, tier, e) != 200 || options_read(query->body, tier, e) != 200) {
        return 400;
    }
    if (old != NULL && storage_tier_same_place(&old->tier, tier)) {
        return 200;
    }
    definition->is_new_place = true;
    do {
        env_random(query->server->env, &tier->id, sizeof(tier->id));
    } while (tier->id == 0);
    return admin_class_empty_check(query->server, old, e);
}

/* ---- the remote ---- */

static json_t *warnings_json(const struct tier_bucket_traits *traits)
{
    json_t *warnings = json_array();
    if (traits->is_versioned) {
        (void)json_array_append_new(warnings,
                                    json_string("The remote's bucket is versioned, so deleting data there frees no space. Give it a "
                                                "lifecycle rule that expires noncurrent versions and delete markers."));
    }
    if (traits->is_locked) {
        (void)json_array_append_new(warnings,
                                    json_string("The remote's bucket has a default retention, so deleted data takes up space until "
                                                "that ends. Use a bucket without Object Lock to avoid this."));
    }
    if (traits->is_unknown) {
        (void)json_array_append_new(warnings,
                                    json_string("The versioning or Object Lock settings of the remote's bucket could not be read. If it "
                                                "has either, deleting data there may free no space."));
    }
    if (traits->doubt.code != ERRC_OK) {
        json_auto_t *doubt = json_safe_text(slice_str(traits->doubt.text));
        (void)json_array_append_new(
            warnings, json_sprintf("Make sure that nothing expires or archives the class's data: %s.", json_string_value(doubt)));
    }
    return warnings;
}

/* On the errand's thread. */
static enum errc place_test(const struct source_survey *survey, bool is_new, json_t *answer, struct error *e)
{
    const struct tier_probe probe = { survey->source, survey->bucket, survey->prefix };
    struct tier_bucket_traits traits;
    if (tier_probe_access(&probe, survey->process, e) != ERRC_OK || tier_probe_settings(&probe, &traits, e) != ERRC_OK) {
        return e->code;
    }
    if (is_new && traits.doubt.code == ERRC_UNSUPPORTED) {
        return error_set(e, ERRC_INVALID, "%s: remove the rule, or choose another bucket", traits.doubt.text);
    }
    (void)json_object_set_new(answer, "warnings", warnings_json(&traits));
    (void)json_object_set_new(answer, "lacked_marker", json_boolean(tier_probe_marker_read(&probe, NULL) == ERRC_NOT_FOUND));
    return tier_probe_marker_write(&probe, e);
}

static enum errc new_place_test(const struct source_survey *survey, json_t *answer, struct error *e)
{
    return place_test(survey, true, answer, e);
}

static enum errc known_place_test(const struct source_survey *survey, json_t *answer, struct error *e)
{
    return place_test(survey, false, answer, e);
}

static unsigned place_prepare(const struct definition *definition, struct error *e)
{
    const struct storage_tier *tier = &definition->tier;
    const struct remote_claim claim = { .use = REMOTE_USE_TIER,
                                        .holder = slice_str(definition->name),
                                        .remote = slice_str(tier->remote),
                                        .bucket = slice_str(tier->bucket),
                                        .prefix = slice_str(tier->prefix) };
    json_auto_t *found = NULL;
    const unsigned status =
        remote_guard_claim(definition->query, claim, definition->is_new_place ? new_place_test : known_place_test, &found, e);
    if (status != 200) {
        return status;
    }
    (void)json_array_extend(definition->warnings, json_object_get(found, "warnings"));
    if (!definition->is_new_place && json_is_true(json_object_get(found, "lacked_marker"))) {
        (void)json_array_append_new(definition->warnings,
                                    json_string("The class's marker was missing, so its data may be missing too. Run 'cairn fsck'."));
    }
    return 200;
}

/* A request that names no place needs no answer from the remote, so settings can change during an outage. */
static bool names_place(const json_t *body)
{
    return json_object_get(body, "remote") != NULL || json_object_get(body, "bucket") != NULL || json_object_get(body, "prefix") != NULL;
}

static unsigned definition_store(struct definition *definition, struct error *e)
{
    const struct admin_query *query = definition->query;
    unsigned status = http_status_of(service_level_check(query->process, "remote classes", META_TIER_LEVEL, e));
    if (status == 200) {
        status = definition_read(definition, e);
    }
    if (status == 200 && storage_classes_set_tier(&definition->list, slice_str(definition->name), &definition->tier) != ERRC_OK) {
        return server_fail(e, 409, "there are 16 storage classes already: remove one");
    }
    if (status == 200 && names_place(query->body)) {
        status = place_prepare(definition, e);
    }
    if (status != 200) {
        return status;
    }
    return admin_class_list_put(query->server, &definition->list, e);
}

unsigned admin_tier_set(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    const char *name = identity_body_text(query, "name");
    if (admin_class_name_check(name, e) != 200) {
        return 400;
    }
    struct definition definition = { .query = query, .name = name, .warnings = json_array() };
    const unsigned status = definition_store(&definition, e);
    if (status == 200) {
        LOG_INFO(log_event("remote_class_set"), log_text("name", name), log_text("remote", definition.tier.remote),
                 log_text("bucket", definition.tier.bucket));
        tier_watch_hurry(query->server->admin.tiers);
        *ret_json = tier_view_settings(storage_classes_find(&definition.list, slice_str(name)));
        (void)json_object_set(*ret_json, "warnings", definition.warnings);
    }
    json_decref(definition.warnings);
    return status;
}

unsigned admin_tier_claim(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    const struct meta_command command = { .type = META_CMD_BACKUP_PUT,
                                          .backup_put = { .step = META_BACKUP_FORGET, .name = slice_str(COPY_GUARD_DESTINATION) } };
    struct storage_classes list;
    uint8_t outcome;
    if (class_list_get(query->server, &list, e) != ERRC_OK) {
        return 503;
    }
    if (!storage_classes_have_tier(&list)) {
        return server_fail(e, 409, "this store has no remote class");
    }
    if (meta_call_outcome(query->process, &command, &outcome, e) != ERRC_OK) {
        return 503;
    }
    LOG_INFO(log_event("tiers_claimed"));
    tier_watch_claim(query->server->admin.tiers);
    *ret_json = json_pack("{s:b}", "was_held", outcome == META_OK);
    return 200;
}
