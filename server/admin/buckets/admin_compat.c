#include "server/admin/buckets/admin_compat.h"

#include "common/base/duration.h"
#include "common/base/level.h"
#include "features/service/json_set.h"
#include "features/service/json_setting.h"
#include "gateway/access/bucket_compat.h"
#include "gateway/request/access/public_grant.h"
#include "server/admin/admin_api.h"
#include "server/admin/admin_routes.h"
#include "server/admin/buckets/compat_effects.h"
#include "server/cluster/machine_json.h"
#include "server/compat_mode.h"
#include "server/server.h"

#include <stdlib.h>

#define NAMED_BUCKETS_MAX 5

static const struct setting {
    const char *name, *off, *on; /* on NULL: a duration */
    enum meta_document_kind kind;
} settings[BUCKET_COMPAT_COUNT] = {
    { "acls", "obey", "ignore", META_DOC_IGNORES_ACLS },
    { "access", "aws", "minio", META_DOC_MINIO_ACCESS },
    { "slashes", "keep", "trim", META_DOC_TRIMS_SLASHES },
    { "upload_expiry", "off", NULL, META_DOC_UPLOAD_EXPIRY },
};

static json_t *expiry_json(unsigned long long seconds)
{
    return seconds % 3600 == 0 ? json_sprintf("%lluh", seconds / 3600) : json_sprintf("%llus", seconds);
}

json_t *admin_compat_settings(struct server *server, const struct meta_bucket *bucket, struct error *e)
{
    META_CALL(call);
    const struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket_id = bucket->id, .from = META_DOC_BIT(META_DOC_UPLOAD_EXPIRY) };
    if (bucket_has(bucket, META_DOC_UPLOAD_EXPIRY) && meta_call_query(&server->context, &call, &query, e) != ERRC_OK) {
        return NULL;
    }
    json_t *json = json_object();
    for (const struct setting *setting = settings; setting < settings + BUCKET_COMPAT_COUNT; setting++) {
        (void)json_object_set_new(json, setting->name,
                                  json_string(setting->on != NULL && bucket_has(bucket, setting->kind) ? setting->on : setting->off));
    }
    if (bucket_has(bucket, META_DOC_UPLOAD_EXPIRY) && call.op.documents.count > 0) {
        (void)json_object_set_new(json, "upload_expiry", expiry_json(upload_expiry_seconds(call.op.documents.documents[0].value)));
    }
    return json;
}

json_t *admin_compat_public_grants(struct server *server, struct error *e)
{
    json_auto_t *entries = json_setting_get(&server->context, PUBLIC_GRANTS_SETTING, e);
    json_auto_t *names = entries != NULL ? json_array() : NULL;
    META_CALL(call);
    for (void *at = json_object_iter(entries); at != NULL && json_array_size(names) < NAMED_BUCKETS_MAX;
         at = json_object_iter_next(entries, at)) {
        const struct meta_query query = { .type = META_QRY_BUCKET, .bucket_id = strtoull(json_object_iter_key(at), NULL, 10) };
        if (json_is_true(json_object_iter_value(at))) {
            continue;
        }
        if (meta_call_query(&server->context, &call, &query, e) != ERRC_OK) {
            return NULL;
        }
        if (call.op.buckets.count > 0 && !bucket_has(&call.op.buckets.buckets[0], META_DOC_IGNORES_ACLS)) {
            (void)json_array_append_new(names, json_safe_text(call.op.buckets.buckets[0].name));
        }
    }
    return json_incref(names);
}

/* ---- changes ---- */

struct change {
    struct server *server;
    const json_t *body;
    const struct meta_bucket *bucket;
    json_t *values;  /* of all settings, as they will be */
    json_t *changed; /* the part of them that is new */
    json_t *effects;
};

/* Gives the value in the form in which it is shown. NULL: it is invalid. */
static json_t *value_parse(const struct setting *setting, const char *text)
{
    if (strcmp(text, setting->off) == 0 || (setting->on != NULL && strcmp(text, setting->on) == 0)) {
        return json_string(text);
    }
    const uint64_t seconds = setting->on == NULL ? duration_seconds(text, UPLOAD_EXPIRY_MAX_S) : 0;
    return seconds > 0 ? expiry_json(seconds) : NULL;
}

static json_t *value_wanted(const struct change *change, const struct setting *setting)
{
    char text[UPLOAD_EXPIRY_TEXT_BYTES];
    if (json_object_get(change->body, setting->name) != NULL) {
        return value_parse(setting, member_text(change->body, setting->name));
    }
    if (!member_flag(change->body, "adopt") || bucket_has(change->bucket, setting->kind)) {
        return json_incref(json_object_get(change->values, setting->name));
    }
    return setting->on != NULL
               ? json_string(setting->on)
               : expiry_json(upload_expiry_seconds(upload_expiry_write(change->server->options.minio.upload_expiry_ms, text)));
}

static struct meta_document_put document_of(const struct change *change, const struct setting *setting, const char *value,
                                            char text[UPLOAD_EXPIRY_TEXT_BYTES])
{
    struct meta_document_put put = { .bucket_id = change->bucket->id,
                                     .document.kind = (uint8_t)setting->kind,
                                     .remove = strcmp(value, setting->off) == 0 };
    if (setting->on == NULL && !put.remove) {
        put.document.value = upload_expiry_write(1000 * duration_seconds(value, UPLOAD_EXPIRY_MAX_S), text);
    }
    return put;
}

static unsigned setting_plan(struct change *change, const struct setting *setting, struct error *e)
{
    char text[UPLOAD_EXPIRY_TEXT_BYTES];
    json_auto_t *wanted = value_wanted(change, setting);
    if (wanted == NULL) {
        (void)error_set(e, ERRC_INVALID, "%s must be %s or %s", setting->name, setting->off,
                        setting->on != NULL ? setting->on : "a duration from 1s to 3650d");
        return 400;
    }
    if (json_equal(wanted, json_object_get(change->values, setting->name))) {
        return 200;
    }
    const struct meta_document_put put = document_of(change, setting, json_string_value(wanted), text);
    const bool is_named = json_object_get(change->body, setting->name) != NULL;
    const enum errc rc = compat_effects_add(&change->server->context, &put, is_named, change->effects, e);
    if (rc == ERRC_CONFLICT && !is_named) {
        (void)json_array_append_new(change->effects, json_string(e->text)); /* the other settings are still adopted */
        error_clear(e);
        return 200;
    }
    if (rc != ERRC_OK) {
        return rc == ERRC_CONFLICT ? 409 : 503;
    }
    (void)json_object_set(change->values, setting->name, wanted);
    (void)json_object_set(change->changed, setting->name, wanted);
    return 200;
}

static unsigned setting_store(const struct change *change, const struct setting *setting, struct error *e)
{
    char text[UPLOAD_EXPIRY_TEXT_BYTES];
    uint8_t outcome = META_OK;
    if (json_object_get(change->changed, setting->name) == NULL) {
        return 200;
    }
    const struct meta_command command = { .type = META_CMD_DOCUMENT_PUT,
                                          .document_put = document_of(change, setting, member_text(change->changed, setting->name), text) };
    if (meta_call_outcome(&change->server->context, &command, &outcome, e) != ERRC_OK) {
        return 503;
    }
    if (site_refusal_text(outcome) != NULL) {
        return server_fail(e, 409, site_refusal_text(outcome));
    }
    return outcome == META_OK ? 200 : server_fail(e, 409, "the bucket is being deleted or prepared for a migration: try again");
}

static unsigned grants_accept(const struct change *change, struct error *e)
{
    json_t *entries = json_setting_get(&change->server->context, PUBLIC_GRANTS_SETTING, e);
    if (entries == NULL) {
        return 503;
    }
    (void)public_grant_enter(entries, change->bucket->id, true);
    return json_setting_put(&change->server->context, PUBLIC_GRANTS_SETTING, entries, e) == ERRC_OK ? 200 : 503;
}

static unsigned level_check(struct server *server, struct error *e)
{
    unsigned level = 0;
    if (meta_level_read(&server->context, &level, e) != ERRC_OK) {
        return 503;
    }
    return level >= LEVEL_MINIO_EXACT ? 200 : server_fail(e, 409, "this needs format level 12: upgrade every process of the cluster");
}

/* Each setting is a command of its own, so an interrupted change is simply repeated. */
static unsigned change_run(struct change *change, struct error *e)
{
    unsigned status = level_check(change->server, e);
    for (unsigned i = 0; i < BUCKET_COMPAT_COUNT && status == 200; i++) {
        status = setting_plan(change, &settings[i], e);
    }
    if (member_flag(change->body, "dry_run")) {
        return status;
    }
    for (unsigned i = 0; i < BUCKET_COMPAT_COUNT && status == 200; i++) {
        status = setting_store(change, &settings[i], e);
    }
    return status == 200 && member_is(change->body, "acls", "obey") ? grants_accept(change, e) : status;
}

unsigned admin_bucket_compat(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    const char *name = member_text(query->body, "bucket");
    META_CALL(call);
    if (name[0] == '\0' || strlen(name) > BUCKET_NAME_BYTES_MAX) {
        return server_fail(e, 400, "specify the bucket's name");
    }
    if (meta_call_bucket(query->process, &call, slice_str(name), e) != ERRC_OK) {
        return 503;
    }
    if (call.op.buckets.count == 0) {
        (void)error_set(e, ERRC_NOT_FOUND, "there is no bucket '%s': see 'cairn bucket list'", name);
        return 404;
    }
    json_auto_t *values = admin_compat_settings(query->server, &call.op.buckets.buckets[0], e);
    json_auto_t *changed = json_object();
    json_auto_t *effects = json_array();
    struct change change = { query->server, query->body, &call.op.buckets.buckets[0], values, changed, effects };
    const unsigned status = values != NULL ? change_run(&change, e) : 503;
    if (status == 200) {
        *ret_json = json_pack("{s:s,s:b,s:O,s:O,s:O}", "bucket", name, "dry_run", member_flag(query->body, "dry_run"), "compat", values,
                              "changed", changed, "effects", effects);
    }
    return status;
}

unsigned admin_compat_set(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    if (!member_is(query->body, "compat", compat_mode_name(COMPAT_MINIO_EXACT))) {
        return server_fail(e, 400, "compat must be minio-exact: to choose another mode, restart with --compat");
    }
    const unsigned status = level_check(query->server, e);
    if (status != 200) {
        return status;
    }
    if (compat_mode_store(query->server, COMPAT_MINIO_EXACT, e) != ERRC_OK) {
        return 503;
    }
    *ret_json = json_pack("{s:s}", "compat", compat_mode_name(COMPAT_MINIO_EXACT));
    return 200;
}
