#include "server/admin/buckets/remote_settings.h"

#include "common/base/mem.h"
#include "features/identity/store/users_change.h"
#include "features/remote/pool/claim_list.h"
#include "features/remote/pool/remote_config.h"
#include "features/remote/pool/remote_self.h"
#include "features/tiering/tier_probe.h"
#include "server/admin/migration/source_errand.h"
#include "server/server.h"

static const char *const limits[] = { "bandwidth", "total-bandwidth", "parallel", "timeout", NULL };
static const char *const other_public[] = { "region", "ca-file", "addressing", "requester-pays", NULL };

static bool is_among(const char *name, const char *const *names)
{
    while (*names != NULL && strcmp(*names, name) != 0) {
        names++;
    }
    return *names != NULL;
}

/* Empty if they cannot be decrypted. */
static json_t *settings_open(const struct service_context *process, const struct target *remote)
{
    uint8_t key[SEALED_BOX_KEY_BYTES];
    struct remote_config config;
    server_targets_key(process, key);
    const enum errc rc = remote_config_unseal(key, remote->name, remote->box, &config, NULL);
    json_t *settings = rc == ERRC_OK ? json_incref(config.target.settings) : json_object();
    mem_wipe(key, sizeof(key));
    remote_config_end(&config);
    return settings;
}

static json_t *settings_show(const struct service_context *process, const struct target *remote, const json_t *except)
{
    json_t *settings = settings_open(process, remote), *shown = json_object(), *value;
    const char *name;
    json_object_foreach(settings, name, value)
    {
        const bool is_plain_proxy = strcmp(name, "proxy") == 0 && strchr(json_string_value(value), '@') == NULL;
        if (strcmp(name, "url") != 0 && json_object_get(except, name) == NULL) {
            (void)json_object_set(shown, name,
                                  is_plain_proxy || is_among(name, limits) || is_among(name, other_public) ? value : json_null());
        }
    }
    json_decref(settings);
    return shown;
}

json_t *remote_settings_json(const struct service_context *process, const struct target *remote)
{
    return settings_show(process, remote, NULL);
}

json_t *remote_settings_dropped(const struct admin_query *query, const struct target *replaced)
{
    return settings_show(query->process, replaced, json_object_get(query->body, "settings"));
}

/* Limits can change during an outage. */
static bool changes_only_limits(const struct admin_query *query, const struct target *replaced)
{
    json_t *before = settings_open(query->process, replaced), *after = json_copy(json_object_get(query->body, "settings"));
    for (const char *const *name = limits; *name != NULL; name++) {
        (void)json_object_del(before, *name);
        (void)json_object_del(after, *name);
    }
    const bool is_same = json_equal(before, after);
    json_decref(before);
    json_decref(after);
    return is_same;
}

static enum errc place_probe(const struct source_survey *survey, const struct remote_claim *claim, struct error *e)
{
    const struct tier_probe probe = { .source = survey->source, .bucket = claim->bucket, .prefix = claim->prefix };
    enum errc rc = remote_self_refuse(survey->process, survey->source, claim->bucket, claim->prefix, e);
    if (rc == ERRC_OK && claim->use == REMOTE_USE_TIER) {
        rc = tier_probe_access(&probe, survey->process, e);
        return rc == ERRC_OK ? tier_probe_marker_read(&probe, e) : rc;
    }
    return rc;
}

/* On a thread of its own. */
static enum errc places_probe(const struct source_survey *survey, json_t *answer, struct error *e)
{
    CLAIM_LIST(claims);
    (void)answer;
    const enum errc rc = claim_list_read(survey->process, &claims, e);
    for (const struct remote_claim *claim = claims.reserved; rc == ERRC_OK && claim != NULL; claim = claim->next) {
        if (remote_uses[claim->use].writes && slice_equal_str(claim->remote, remote_name_of(survey->source)) &&
            place_probe(survey, claim, e) != ERRC_OK) {
            return error_wrap(e, "%s%.*s", REMOTE_CLAIM_SHOWN(claim));
        }
    }
    return rc;
}

unsigned remote_settings_try(const struct admin_query *query, const struct target *replaced, const struct target *added, struct error *e)
{
    struct error cause = ERROR_INIT;
    if (json_is_true(json_object_get(query->body, "force")) || changes_only_limits(query, replaced)) {
        return 200;
    }
    json_t *answer = NULL;
    const unsigned status = source_errand_try(query, added, places_probe, &answer, &cause);
    json_decref(answer);
    if (status == 200 || status == SOURCE_ERRAND_PENDING) {
        return status;
    }
    return identity_fail(e, status, "the old settings were kept (--force skips this test): %s", cause.text);
}
