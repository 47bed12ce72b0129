#include "server/admin/buckets/admin_replication.h"

#include "common/messages/metadata_targets.h"
#include "features/identity/store/users_change.h"
#include "features/service/json_set.h"
#include "gateway/events/replication_rules.h"
#include "server/admin/buckets/admin_journal.h"
#include "server/server.h"

/* ---- status ---- */

struct listing {
    struct server *server;
    const char *bucket; /* NULL: all */
    bool only_troubled;
    json_t *rows;
};

static const char *state_word(const struct destination_state *state)
{
    if (state->lacks_remote || (state->progress.waiting_ms != 0 && (state->oldest_ms != 0 || state->is_catching_up))) {
        return "waiting";
    }
    return state->is_catching_up ? "walking" : state->oldest_ms != 0 || state->lag.pending > 0 ? "copying"
           : state->lag.failed > 0 ? "incomplete" : "current";
}

static void failures_show(const struct progress *progress, json_t *json)
{
    json_t *failures = json_object();
    for (unsigned reason = REASON_NONE + 1; reason < REASON_END; reason++) {
        json_number_set(failures, reason_word((enum reason)reason), progress->failures[reason]);
    }
    (void)json_object_set_new(json, "failures", failures);
    (void)json_object_set_new(json, "reason", progress->reason != REASON_NONE ? json_string(reason_word(progress->reason)) : json_null());
    (void)json_object_set_new(json, "error", progress->reason != REASON_NONE ? json_string(progress->problem) : json_null());
    (void)json_object_set_new(json, "retry", identity_time_json(progress->retry_ms));
    json_number_set(json, "deletes_refused", progress->deletes_refused);
}

static enum errc threshold_read(struct server *server, const struct destination_state *state, uint64_t *ret_seconds, struct error *e)
{
    const struct meta_query query = { .type = META_QRY_DOCUMENTS,
                                      .bucket_id = state->bucket_id,
                                      .from = META_DOC_BIT(META_DOC_REPLICATION) };
    META_CALL(call);
    const enum errc rc = meta_call_query(&server->context, &call, &query, e);
    if (rc == ERRC_OK) {
        *ret_seconds =
            replication_terms_read(job_document_found(&call.op.documents, META_DOC_REPLICATION), state->remote, state->far_bucket)
                .threshold_s;
    }
    return rc;
}

static enum errc row_add(void *data, const struct destination_state *state, struct error *e)
{
    const struct listing *listing = data;
    const struct progress *progress = &state->progress;
    uint64_t wall_ms = env_wall_ms(listing->server->env);
    bool waits = strcmp(state_word(state), "waiting") == 0;
    const uint64_t lag_s = state->oldest_ms != 0 && wall_ms > state->oldest_ms ? (wall_ms - state->oldest_ms) / 1000 : 0;
    const bool is_shown = !listing->only_troubled || waits || state->lag.failed > 0;
    uint64_t threshold_s = 0;
    if ((listing->bucket != NULL && !slice_equal_str(state->bucket, listing->bucket)) || (!is_shown && lag_s == 0)) {
        return ERRC_OK;
    }
    const enum errc rc = state->slot != META_SLOT_MIRROR ? threshold_read(listing->server, state, &threshold_s, e) : ERRC_OK;
    const bool is_late = threshold_s > 0 && lag_s >= threshold_s;
    if (rc != ERRC_OK || (!is_shown && !is_late)) {
        return rc;
    }
    json_t *json = json_pack("{s:o,s:o,s:o,s:b,s:s,s:o,s:o}", "bucket", identity_text_json(state->bucket), "remote",
                             identity_text_json(state->remote),
                             "remote_bucket", identity_text_json(state->far_bucket), "mirror", state->slot == META_SLOT_MIRROR, "state",
                             state_word(state), "waiting_since", identity_time_json(waits ? progress->waiting_ms : 0), "last_copied",
                             identity_time_json(progress->copied_ms));
    json_number_set(json, "pending", state->lag.pending);
    json_number_set(json, "pending_bytes", state->lag.pending_bytes);
    json_number_set(json, "lag_seconds", lag_s);
    json_number_set(json, "threshold_seconds", threshold_s);
    (void)json_object_set_new(json, "late", json_boolean(is_late));
    json_number_set(json, "failed", state->lag.failed);
    json_number_set(json, "copied", progress->copied);
    json_number_set(json, "copied_bytes", progress->copied_bytes);
    json_number_set(json, "walked", progress->walked);
    json_number_set(json, "changes_dropped", state->missed);
    failures_show(progress, json);
    if (state->lacks_remote) { /* no replicator is left to record this */
        (void)json_object_update_new(json,
                                     json_pack("{s:s,s:s,s:o}", "reason", reason_word(REASON_AWAY), "error",
                                               "the remote was removed: add it again, or delete the rules that name it", "waiting_since",
                                               identity_time_json(state->oldest_ms != 0 ? state->oldest_ms : wall_ms)));
    }
    (void)json_array_append_new(listing->rows, json);
    return ERRC_OK;
}

unsigned admin_replication(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct listing listing = { query->server, admin_param(query, "bucket"), false, json_array() };
    uint64_t id;
    *ret_json = json_pack("{s:o}", "destinations", listing.rows);
    unsigned status = admin_param(query, "bucket") != NULL ? journal_bucket_find(query->server, admin_param(query, "bucket"), &id, e) : 200;
    return status == 200 ? http_status_of(destinations_visit(query->process, row_add, &listing, e)) : status;
}

json_t *admin_replication_troubled(struct server *server)
{
    struct error e = ERROR_INIT;
    struct listing listing = { server, NULL, true, json_array() };
    (void)destinations_visit(&server->context, row_add, &listing, &e); /* the status has said that the metadata answer */
    return listing.rows;
}

/* ---- resync ---- */

struct choice {
    const char *remote; /* empty: all */
    struct meta_replication_put *put;
};

static enum errc slot_choose(void *data, const struct destination_state *state, struct error *e)
{
    const struct choice *choice = data;
    (void)e;
    if (state->bucket_id == choice->put->bucket_id && (choice->remote[0] == '\0' || slice_equal_str(state->remote, choice->remote))) {
        choice->put->slots |= (uint8_t)(1u << state->slot);
    }
    return ERRC_OK;
}

unsigned admin_replication_resync(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    const char *bucket = identity_body_text(query, "bucket");
    bool is_failed = json_is_true(json_object_get(query->body, "failed"));
    struct meta_command command = { .type = META_CMD_REPLICATION_PUT,
                                    .replication_put.what = is_failed ? META_REPLICATION_RETRY : META_REPLICATION_RESYNC };
    struct choice choice = { identity_body_text(query, "remote"), &command.replication_put };
    META_CALL(call);
    unsigned status = journal_bucket_find(query->server, bucket, &choice.put->bucket_id, e);
    status = status == 200 ? http_status_of(destinations_visit(query->process, slot_choose, &choice, e)) : status;
    if (status == 200 && choice.put->slots == 0) {
        return identity_fail(e, 409, "the bucket %.64s has no such destination: see 'cairn replication status'", bucket);
    }
    status = status == 200 ? http_status_of(meta_call_propose(&query->server->context, &call, &command, e)) : status;
    if (status == 200 && call.op.result.outcome != META_OK) {
        status = identity_fail(e, 404, "the bucket %.64s no longer exists", bucket);
    }
    *ret_json = json_pack("{s:s,s:i}", "bucket", bucket, "destinations", __builtin_popcount(choice.put->slots));
    return status;
}
