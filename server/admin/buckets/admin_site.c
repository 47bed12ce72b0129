#include "server/admin/buckets/admin_site.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/identity/store/users_change.h"
#include "features/replication/site/site_baseline.h"
#include "features/replication/site/site_kept.h"
#include "features/replication/site/site_steps.h"
#include "features/service/json_set.h"
#include "server/admin/buckets/limit_verbs.h"
#include "server/admin/buckets/remote_guard.h"
#include "server/admin/migration/migration_view.h"
#include "server/server.h"

#include <sys/param.h>

#define LEAVE_LOOKS 50 /* then the answer says that it goes on */
#define LEAVE_PAUSE_MS 100
#define FAILING_PATIENCE_MS 60000 /* a restart of the standby is not reported as a stopped mirror */

/* What the operator runs here to go on, or NULL. */
static const char *next_command(const struct site_state *state, const struct site_report *report)
{
    if (state->step == SITE_STEP_HANDING_OVER && strstr(report->held_by, SITE_FORCED_PROMOTION) != NULL) {
        return SITE_FORCED_PROMOTION;
    }
    if (state->role == META_SITE_REPLACED || state->step == SITE_STEP_COMPARING || state->step == SITE_STEP_REJOINING ||
        (report->is_replaced && (state->role == META_SITE_FIRST || state->step == SITE_STEP_HANDING_OVER))) {
        return "cairn site rejoin";
    }
    return state->role == META_SITE_SWITCHING || state->step == SITE_STEP_HANDING_OVER ? "cairn site switch" : NULL;
}

static enum site_stop stop_of(struct server *server, const struct site_state *state, const struct site_report *report)
{
    struct site_beat beat;
    if (state->role == META_SITE_STAND_BY && state->step == SITE_STEP_NONE) {
        const bool is_restored = site_beat_get(&server->context, &beat, NULL) == ERRC_OK && site_is_restored(&beat, report);
        return is_restored ? SITE_STOP_STANDBY_RESTORED : SITE_STOP_NONE;
    }
    const bool is_recent = MAX(report->told_ms, state->since_ms) + FAILING_PATIENCE_MS > env_wall_ms(server->env);
    if (!site_is_sending(state) || (report->stop == SITE_STOP_FAILING && is_recent)) {
        return SITE_STOP_NONE;
    }
    return report->stop;
}

static json_t *kept_json(struct server *server)
{
    META_CALL(call);
    const struct site_kept kept = site_kept_of(&server->context);
    if (meta_call_bucket(&server->context, &call, slice_str(kept.name), NULL) != ERRC_OK || call.op.buckets.count == 0) {
        return json_null();
    }
    const struct meta_bucket *bucket = &call.op.buckets.buckets[0];
    return json_pack("{s:s,s:I,s:I}", "bucket", kept.name, "objects", (json_int_t)bucket->objects, "bytes", (json_int_t)bucket->bytes);
}

static json_t *change_json(struct server *server, const struct site_state *state, const struct site_report *report)
{
    static const char *const steps[SITE_STEP_END] = { NULL,        "draining",  "taking-over", "handing-over",
                                                      "comparing", "rejoining", "cleaning",    "restarting" };
    static const char *const stops[SITE_STOP_END] = {
        NULL, "failing", "refused", "restore-hold", "standby-restored", "primary-newer", "standby-newer", "direction-unknown"
    };
    return json_pack("{s:b,s:b,s:I,s:s?,s:s?,s:o,s:s?}", "writable", site_is_writable(state), "fence", state->fences, "epoch",
                     (json_int_t)state->epoch, "step", steps[state->step], "next_command", next_command(state, report), "kept",
                     kept_json(server), "stopped", stops[stop_of(server, state, report)]);
}

static json_t *site_json(struct server *server, const struct site_state *state, const struct site_report *report)
{
    uint64_t end_ms = state->role == META_SITE_PROMOTED ? state->since_ms : env_wall_ms(server->env);
    json_t *json = json_pack("{s:s}", "role", site_role_word(state, report));
    if (state->role == META_SITE_NONE) {
        return json;
    }
    (void)json_object_set_new(json, "since", identity_time_json(state->since_ms));
    (void)json_object_set_new(json, "remote", site_has_standby(state) ? identity_text_json(slice_str(state->remote)) : json_null());
    json_id_set(json, "other_site", state->partner.bytes);
    (void)json_object_set_new(json, "cursor", identity_time_json(report->cursor_ms));
    (void)json_object_set_new(json, "cursor_ms", report->cursor_ms != 0 ? json_integer((json_int_t)report->cursor_ms) : json_null());
    json_int_t lag_s = end_ms > report->cursor_ms ? (json_int_t)((end_ms - report->cursor_ms) / 1000) : 0;
    (void)json_object_set_new(json, "lag_seconds", report->cursor_ms != 0 ? json_integer(lag_s) : json_null());
    (void)json_object_set_new(json, "last_contact", identity_time_json(report->told_ms));
    (void)json_object_set_new(json, "held_by", report->held_by[0] != '\0' ? identity_text_json(slice_str(report->held_by)) : json_null());
    json_number_set(json, "buckets", report->buckets);
    json_number_set(json, "pending", report->pending);
    json_number_set(json, "failed", report->failed);
    json_number_set(json, "deletes_lost", report->deletes_lost);
    json_number_set(json, "buckets_left", report->buckets_left);
    (void)json_object_update_new(json, change_json(server, state, report));
    return json;
}

static unsigned site_show(struct server *server, struct site_state *ret_state, json_t **ret_json, struct error *e)
{
    struct site_report report = { .cursor_ms = 0 };
    unsigned status = http_status_of(site_state_get(&server->context, ret_state, e));
    status = status == 200 && ret_state->role != META_SITE_NONE ? http_status_of(site_report_get(&server->context, &report, e)) : status;
    *ret_json = status == 200 ? site_json(server, ret_state, &report) : NULL;
    return status;
}

unsigned admin_site(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct site_state state;
    return site_show(query->server, &state, ret_json, e);
}

json_t *admin_site_json(struct server *server)
{
    struct site_state state;
    json_t *json;
    if (site_show(server, &state, &json, &(struct error)ERROR_INIT) == 200 && state.role != META_SITE_NONE) {
        return json;
    }
    json_decref(json);
    return json_null();
}

static unsigned role_check(struct server *server, bool admits_replaced, struct error *e)
{
    struct site_state state;
    unsigned status = http_status_of(site_state_get(&server->context, &state, e));
    if (state.role == META_SITE_REPLACED && !admits_replaced) {
        return server_fail(e, 409, site_refusal_text(META_SITE_FENCED));
    }
    if (state.role == META_SITE_SWITCHING) {
        return server_fail(e, 409, site_refusal_text(META_SITE_PAUSED));
    }
    return status == 200 && state.role == META_SITE_STAND_BY ? server_fail(e, 409, ADMIN_STAND_BY) : status;
}

unsigned admin_site_writes_check(struct server *server, struct error *e)
{
    return role_check(server, false, e);
}

unsigned admin_site_migrations_check(struct server *server, struct error *e)
{
    return role_check(server, true, e);
}

/* ---- add ---- */

static unsigned partner_join(struct server *server, struct site_state *state, struct error *e)
{
    static const atomic_bool never = false;
    struct site_link link = { .remote = NULL };
    unsigned status = site_link_open(&link, &server->context, state, &never, e);
    if (status == 200 && site_link_ask(&link, (struct site_message){ .ask = SITE_JOIN }, e) != 200) {
        status = 409; /* its own status would read as this site's */
    } else if (status == 200) {
        struct dec dec = dec_of(link.answer);
        dec_copy(&dec, state->partner.bytes, sizeof(state->partner.bytes));
    }
    site_link_close(&link);
    return status;
}

/* The other site first: one that this site then knows nothing of is still empty, and joins again. */
unsigned admin_site_add(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    const char *remote = identity_body_text(query, "remote");
    struct site_state before, state = { .role = META_SITE_FIRST, .since_ms = env_wall_ms(server->env) };
    if (remote[0] == '\0' || strlen(remote) >= sizeof(state.remote)) {
        return server_fail(e, 400, "specify the remote of the other site: see 'cairn remote list'");
    }
    memcpy(state.remote, remote, strlen(remote));
    state.fences = json_is_true(json_object_get(query->body, "fence"));
    unsigned status = http_status_of(state.fences ? service_level_check(&server->context, "fenced sites", META_SITE_SWITCH_LEVEL, e)
                                                  : service_level_check(&server->context, "sites", META_REPLICATION_LEVEL, e));
    status = status == 200 ? http_status_of(site_state_get(&server->context, &before, e)) : status;
    if (status == 200 && before.role == META_SITE_STAND_BY) {
        return server_fail(e, 409, ADMIN_STAND_BY);
    }
    if (status == 200 && before.role == META_SITE_FIRST && state.fences && strcmp(before.remote, remote) == 0) {
        state = before;
        state.fences = true;
        return site_state_change(&server->context, &before, &state, e) == ERRC_OK ? admin_site(query, ret_json, e) : 503;
    }
    if (status == 200 && site_has_standby(&before)) {
        return identity_fail(e, 409, "this site is already mirrored to '%s', and can have only one standby: see 'cairn site status'",
                             before.remote);
    }
    const struct remote_claim claim = { .use = REMOTE_USE_SITE, .remote = slice_str(remote) };
    if (status == 200) { /* a refusal must not leave the other site a standby */
        status = remote_guard_check(server, claim, &(bool){ false }, e);
    }
    status = status == 200 ? partner_join(server, &state, e) : status;
    if (status == 200) {
        status = remote_guard_claim(query, claim, NULL, NULL, e);
    }
    status = status == 200 ? http_status_of(site_state_put(&server->context, &state, true, e)) : status;
    return status == 200 ? admin_site(query, ret_json, e) : status;
}

/* ---- promote, remove ---- */

/* The report is read again afterwards: from then on no mirror changes it. */
unsigned admin_site_promote(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    struct site_state state;
    struct site_report report;
    unsigned status = http_status_of(site_state_get(&server->context, &state, e));
    status = status == 200 ? http_status_of(site_report_get(&server->context, &report, e)) : status;
    if (status != 200 || state.role == META_SITE_PROMOTED) {
        return status == 200 ? admin_site(query, ret_json, e) : status;
    }
    if (state.role != META_SITE_STAND_BY) {
        return server_fail(e, 409, "this site is not a standby: use --admin and the keys of the site that should take over");
    }
    const bool is_forced = json_is_true(json_object_get(query->body, "force"));
    if (next_command(&state, &report) != NULL && !is_forced) {
        return server_fail(e, 409,
                           "a switch or rejoin has not finished, and the other site may accept writes. If it does not, use --force");
    }
    if (report.cursor_ms == 0 && !is_forced) {
        return server_fail(e, 409,
                           "the first copy has not finished, so any data may be missing here. Use --force to promote this site anyway");
    }
    status = is_forced ? 200 : migrations_promotion_check(server, report.cursor_ms, e);
    if (status != 200) {
        return status;
    }
    if (state.step == SITE_STEP_NONE && report.cursor_ms != 0) { /* otherwise the primary never was in this site's state */
        site_baseline_record(&server->context);
    }
    struct site_state promoted = state;
    promoted.role = META_SITE_PROMOTED;
    promoted.step = SITE_STEP_NONE;
    promoted.since_ms = env_wall_ms(server->env);
    status = state.step != SITE_STEP_NONE ? http_status_of(site_mirrors_remove(&server->context, true, e)) : 200;
    if (status == 200) {
        status = http_status_of(site_state_change(&server->context, &state, &promoted, e));
    }
    if (status == 200) {
        LOG_WARN(log_event("site_promoted"),
                 log_text("note", "this site now accepts writes from clients, and no longer from the former primary site"));
        status = migrations_promotion_end(server, report.cursor_ms, e);
    }
    return status == 200 ? admin_site(query, ret_json, e) : status;
}

/* Repeats until the site thread has removed the mirrors. */
static unsigned leave_await(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct site_state state;
    unsigned *looks = query->wait->state;
    const unsigned status = site_show(query->server, &state, ret_json, e);
    if (status == 200 && state.role == META_SITE_LEAVING && (*looks)++ < LEAVE_LOOKS) {
        admin_repeat(query->wait, LEAVE_PAUSE_MS);
    }
    return status;
}

unsigned admin_site_remove(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    if (query->wait->state != NULL) {
        return leave_await(query, ret_json, e);
    }
    struct server *server = query->server;
    struct site_state state;
    unsigned status = http_status_of(site_state_get(&server->context, &state, e));
    if (status == 200 && (state.role == META_SITE_NONE || state.role == META_SITE_STAND_BY)) {
        return server_fail(e, 409,
                           state.role == META_SITE_NONE ? "there is no other site"
                                                        : "this site is a standby: run 'cairn site promote' to make it independent");
    }
    if (status == 200 && state.role != META_SITE_LEAVING) {
        struct site_state next = state;
        next.role = site_has_standby(&state) ? META_SITE_LEAVING : META_SITE_NONE;
        next.step = SITE_STEP_NONE;
        status = http_status_of(site_state_change(&server->context, &state, &next, e));
    }
    query->wait->state = mem_zalloc(sizeof(unsigned));
    return status == 200 ? leave_await(query, ret_json, e) : status;
}
