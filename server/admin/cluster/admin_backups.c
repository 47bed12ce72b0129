/* Admin commands about the destinations of metadata backups, which keep deleted data at the tiers (features/tiering/README.md,
 * "Backups"). */
#include "features/service/json_set.h"
#include "server/admin/admin_api.h"
#include "server/server.h"

static bool tracks_backups(struct server *server)
{
    return voter_level(server->voter) >= META_TIER_LEVEL;
}

/* The answer is empty where backups are not tracked. */
static enum errc destinations_read(struct server *server, struct meta_call *call, struct error *e)
{
    const struct meta_query query = { .type = META_QRY_TIERS, .want_body = true };
    if (!tracks_backups(server)) {
        call->op.tiers = (struct meta_tiers_reply){ .backup_count = 0 };
        return ERRC_OK;
    }
    return meta_call_query(&server->context, call, &query, e);
}

static json_t *destination_json(const struct meta_backup *backup, uint64_t now_ms)
{
    json_t *json = json_pack("{s:o}", "name", json_safe_text(backup->name));
    json_number_set(json, "oldest_index", backup->oldest_index);
    json_number_set(json, "unused_seconds", now_ms > backup->noted_ms ? (now_ms - backup->noted_ms) / 1000 : 0);
    return json;
}

unsigned admin_backup_destinations(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    META_CALL(call);
    if (destinations_read(query->server, &call, e) != ERRC_OK) {
        return 503;
    }
    json_t *list = json_array();
    for (uint32_t i = 0; i < call.op.tiers.backup_count; i++) {
        (void)json_array_append_new(list, destination_json(&call.op.tiers.backups[i], env_wall_ms(query->server->env)));
    }
    *ret_json = json_pack("{s:o}", "destinations", list);
    return 200;
}

/* Only printable ASCII, so that the name which is listed can be typed to forget it. */
static unsigned name_read(const struct admin_query *query, struct slice *ret_name, struct error *e)
{
    const json_t *name = json_object_get(query->body, "name");
    *ret_name = slice_of(json_string_value(name), json_string_length(name));
    bool is_valid = ret_name->len > 0 && ret_name->len <= META_BACKUP_NAME_BYTES_MAX;
    for (size_t i = 0; is_valid && i < ret_name->len; i++) {
        is_valid = ret_name->data[i] >= ' ' && ret_name->data[i] <= '~';
    }
    return is_valid ? 200 : server_fail(e, 400, "the name of a backup destination must have 1 to 1024 printable ASCII characters");
}

static bool is_listed(const struct meta_tiers_reply *tiers, struct slice name)
{
    for (uint32_t i = 0; i < tiers->backup_count; i++) {
        if (slice_equal(tiers->backups[i].name, name)) {
            return true;
        }
    }
    return false;
}

static unsigned destination_write(struct server *server, const struct meta_backup_put *put, json_t **ret_json, struct error *e)
{
    META_CALL(before);
    META_CALL(call);
    const struct meta_command command = { .type = META_CMD_BACKUP_PUT, .backup_put = *put };
    if (destinations_read(server, &before, e) != ERRC_OK || meta_call_propose(&server->context, &call, &command, e) != ERRC_OK) {
        return 503;
    }
    if (call.op.result.outcome != META_OK) {
        return server_fail(e, 409, "the cluster cannot track any more backup destinations: see 'cairn recovery backup --destinations'");
    }
    *ret_json = json_pack("{s:b,s:b,s:b,s:I}", "tracked", true, "new", !is_listed(&before.op.tiers, put->name), "has_tiered_data",
                          before.op.tiers.total_count > 0, "oldest_index", (json_int_t)call.op.result.value);
    return 200;
}

unsigned admin_backup_destination_note(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    const json_t *oldest = json_object_get(query->body, "oldest_index");
    struct meta_backup_put put = { .step = oldest != NULL ? META_BACKUP_SET : META_BACKUP_BEGIN,
                                   .oldest_index = (uint64_t)json_integer_value(oldest) };
    if (name_read(query, &put.name, e) != 200) {
        return 400;
    }
    if (oldest != NULL && json_integer_value(oldest) <= 0) {
        return server_fail(e, 400, "'oldest_index' must be a positive integer");
    }
    if (query->server->cluster == NULL || !tracks_backups(query->server)) {
        *ret_json = json_pack("{s:b}", "tracked", false);
        return 200;
    }
    return destination_write(query->server, &put, ret_json, e);
}

unsigned admin_backup_destination_forget(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct meta_command command = { .type = META_CMD_BACKUP_PUT, .backup_put.step = META_BACKUP_FORGET };
    uint8_t outcome = META_NO_KEY;
    if (name_read(query, &command.backup_put.name, e) != 200) {
        return 400;
    }
    if (tracks_backups(query->server) && meta_call_outcome(&query->server->context, &command, &outcome, e) != ERRC_OK) {
        return 503;
    }
    if (outcome != META_OK) {
        return server_fail(e, 404, "there is no such backup destination: see 'cairn recovery backup --destinations'");
    }
    *ret_json = json_pack("{s:o}", "name", json_safe_text(command.backup_put.name));
    return 200;
}
