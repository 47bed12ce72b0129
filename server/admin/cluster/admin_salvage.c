/* The admin API's side of salvage: begin a run, show how it stands. */
#include "features/kms/key_copies.h"
#include "features/kms/kms_parts.h"
#include "features/replication/bucket/site_state.h"
#include "features/service/json_setting.h"
#include "server/admin/admin_api.h"
#include "server/cluster/restore_state.h"
#include "server/recovery/salvage/salvage.h"
#include "server/server.h"

static json_t *answer_json(struct server *server)
{
    struct error e = ERROR_INIT;
    json_t *json = salvage_answer(server->proof.salvage);
    json_t *restored = json_setting_get(&server->context, SETTING_RESTORED_KEYS, &e);
    json_t *keys = json_object_get(restored, "keys");
    (void)json_object_set_new(json, "kms_keys", keys != NULL ? json_incref(keys) : json_object());
    json_decref(restored);
    struct restore_record record;
    const bool lost_nothing = restore_record_get(server, &record, &(struct error)ERROR_INIT) == ERRC_OK && record.gap_ms == 0;
    (void)json_object_set_new(json, "restore_was_current", json_boolean(lost_nothing));
    return json;
}

unsigned admin_salvage_begin(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    if (server->proof.salvage == NULL) {
        return server_fail(e, 409, "this server is not a cluster, and its metadata was not restored from a backup");
    }
    struct site_state site;
    if (site_state_get(query->process, &site, e) != ERRC_OK) {
        return 503;
    }
    if (site.role == META_SITE_REPLACED) {
        return server_fail(e, 409,
                           "a fenced site cannot store what it finds: keep clients away, and run 'cairn site remove'. It can still rejoin");
    }
    bool is_partial = json_is_true(json_object_get(query->body, "partial"));
    if (key_copies_pass(kms_of(&server->context)->copies, is_partial, e) !=
        ERRC_OK) { /* the keys first: salvage tries them on every object */
        return 503;
    }
    const struct salvage_options options = { .partial = is_partial,
                                             .discard = json_is_true(json_object_get(query->body, "discard")),
                                             .existing_only = json_is_true(json_object_get(query->body, "existing_only")) };
    bool started = salvage_start(server->proof.salvage, options);
    *ret_json = answer_json(server);
    (void)json_object_set_new(*ret_json, "started", json_boolean(started));
    return 200;
}

unsigned admin_salvage_show(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    if (query->server->proof.salvage == NULL) {
        return server_fail(e, 409, "this server is not a cluster, and its metadata was not restored from a backup");
    }
    *ret_json = answer_json(query->server);
    return 200;
}
