/* The routes that preview and start a switch or a rejoin. The work is done by features/replication/site/site_steps.h. */
#include "common/base/hex.h"
#include "common/base/mem.h"
#include "features/identity/store/users_change.h"
#include "features/jobs/job_record.h"
#include "features/replication/site/site_difference.h"
#include "features/replication/site/site_kept.h"
#include "features/service/json_set.h"
#include "server/admin/buckets/admin_site.h"
#include "server/cluster/restore_state.h"

#include <sys/param.h>

#define PAGE_ROWS         1000
#define TIMEOUT_S_DEFAULT 60
#define TIMEOUT_S_MAX     3600

struct role_change {
    struct service_context *process;
    struct site_state before, after;
    struct site_report report;
    uint64_t other_kept_keys;
};

static bool name_take(char name[META_REMOTE_NAME_BYTES_MAX + 1], const char *given)
{
    if (given[0] == '\0') {
        return name[0] != '\0';
    }
    return snprintf(name, META_REMOTE_NAME_BYTES_MAX + 1, "%s", given) <= META_REMOTE_NAME_BYTES_MAX;
}

static unsigned change_begin(const struct admin_query *query, const char *remote, struct role_change *change, struct error *e)
{
    *change = (struct role_change){ .process = query->process };
    if (service_level_check(query->process, "switches and rejoins", META_SITE_SWITCH_LEVEL, e) != ERRC_OK ||
        site_state_get(query->process, &change->before, e) != ERRC_OK || site_report_get(query->process, &change->report, e) != ERRC_OK) {
        return http_status_of(e->code);
    }
    if (cluster_id_is_zero(change->before.partner)) {
        return server_fail(e, 409, "there is no other site");
    }
    change->after = change->before;
    if (remote != NULL && !name_take(change->after.remote, remote)) {
        return server_fail(e, 400, "name this site's remote for the other site with --remote");
    }
    return 200;
}

/* Whether the other site could lead, and has a way back. Its status would read as this site's. */
static unsigned partner_ask(const struct admin_query *query, struct role_change *change, uint64_t *ret_epoch, struct error *e)
{
    SITE_LINK(link);
    if (!name_take(change->after.reverse_remote, identity_body_text(query, "reverse_remote"))) {
        return server_fail(e, 400, "the other site needs a remote for this one: add it there, and give its name with --reverse-remote");
    }
    if (site_link_open(&link, change->process, &change->after, NULL, e) != 200 ||
        site_link_ask_role(&link, SITE_PREPARE, &change->after, e) != 200) {
        return 409;
    }
    struct dec answer = dec_of(link.answer);
    *ret_epoch = dec_uint(&answer);
    change->after.other_history = dec_uint(&answer);
    change->other_kept_keys = dec_uint(&answer);
    return 200;
}

/* ---- what stops when this site becomes a standby ---- */

static bool job_writes_objects(uint8_t kind)
{
    return kind == JOB_DELETE || kind == JOB_COPY || kind == JOB_TAG || kind == JOB_RESTORE || kind == JOB_UNDO || kind == JOB_CLONE ||
           kind == JOB_RENAME || kind == JOB_REENCRYPT;
}

static unsigned jobs_check(struct service_context *process, struct error *e)
{
    META_CALL(call);
    struct job_rows *job = mem_zalloc(sizeof(*job));
    unsigned status = 200;
    for (bool has_more = true; has_more;) {
        const struct meta_query query = job_rows_query(job->number, PAGE_ROWS);
        status = http_status_of(meta_call_query(process, &call, &query, e));
        has_more = false;
        for (uint32_t at = 0; status == 200 && job_rows_next(&call.op.jobs, &at, job); has_more = status == 200) {
            if (job->status == ERRC_OK && job_writes_objects(job->head.kind) && job->head.state < JOB_DONE && !job->head.dry_run) {
                status = identity_fail(e, 409, "job %llu could not finish at a standby: wait for it, or cancel it",
                                       (unsigned long long)job->number);
            }
        }
    }
    mem_free(job);
    return status;
}

static void bucket_features_add(const struct meta_bucket *bucket, json_t *stops)
{
    static const char *const features[META_DOC_COUNT] = { [META_DOC_LIFECYCLE] = "lifecycle",
                                                          [META_DOC_INVENTORY] = "inventory",
                                                          [META_DOC_NOTIFICATION] = "notification",
                                                          [META_DOC_LOGGING] = "logging",
                                                          [META_DOC_REPLICATION] = "replication" };
    for (unsigned kind = 0; kind < META_DOC_COUNT; kind++) {
        if (features[kind] != NULL && (bucket->documents & META_DOC_BIT(kind)) != 0) {
            (void)json_array_append_new(stops, json_pack("{s:s,s:o}", "feature", features[kind], "name", json_safe_text(bucket->name)));
        }
    }
}

static unsigned stops_list(struct service_context *process, json_t *stops, struct error *e)
{
    META_PAGES(buckets, .type = META_QRY_BUCKETS, .limit = PAGE_ROWS);
    while (meta_pages_next(process, &buckets, e)) {
        for (uint32_t i = 0; i < buckets.call.op.buckets.count; i++) {
            const struct meta_bucket *bucket = &buckets.call.op.buckets.buckets[i];
            if (meta_bucket_is_migrating(bucket)) {
                return identity_fail(e, 409, "the bucket %.*s is being migrated: finish or abandon that first", (int)bucket->name.len,
                                     (const char *)bucket->name.data);
            }
            bucket_features_add(bucket, stops);
        }
    }
    return http_status_of(buckets.status);
}

static unsigned change_finish(const struct admin_query *query, const struct role_change *change, json_t **ret_json, struct error *e)
{
    META_CALL(call);
    json_auto_t *stops = json_array();
    unsigned status = stops_list(change->process, stops, e);
    if (status == 200) {
        status = jobs_check(change->process, e);
    }
    if (status != 200) {
        return status;
    }
    if (!json_is_true(json_object_get(query->body, "dry_run"))) {
        return site_state_change(change->process, &change->before, &change->after, e) == ERRC_OK ? admin_site(query, ret_json, e) : 503;
    }
    const struct site_kept kept = site_kept_of(change->process);
    if (meta_call_query(change->process, &call, &(struct meta_query){ .type = META_QRY_STATUS }, e) != ERRC_OK) {
        return 503;
    }
    *ret_json = json_pack("{s:s,s:O,s:s}", "new_primary", change->after.remote, "stops", stops, "kept_bucket", kept.name);
    (void)json_object_set_new(*ret_json, "apply_revocations", json_boolean(change->after.applies_revocations));
    json_number_set(*ret_json, "uploads", call.op.service_status.uploads);
    json_number_set(*ret_json, "kept_keys", change->other_kept_keys);
    json_number_set(*ret_json, "pending", change->report.pending);
    json_number_set(*ret_json, "left_over", change->report.deletes_lost + change->report.buckets_left);
    return 200;
}

/* ---- routes ---- */

static unsigned switch_check(const struct role_change *change, uint64_t timeout_s, struct error *e)
{
    const struct site_report *report = &change->report;
    if (change->before.role == META_SITE_REPLACED || (change->before.role == META_SITE_FIRST && report->is_replaced)) {
        return server_fail(e, 409, "this site has been replaced: run 'cairn site rejoin'");
    }
    if (change->before.role != META_SITE_FIRST || change->before.step != SITE_STEP_NONE) {
        return server_fail(e, 409, "run this command at a primary site that has a standby: see 'cairn site status'");
    }
    if (report->failed > 0 || report->cursor_ms + MAX(timeout_s, TIMEOUT_S_DEFAULT) * 1000 < env_wall_ms(change->process->env)) {
        return identity_fail(e, 409, "the standby is not current: %s",
                             report->held_by[0] != '\0' ? report->held_by : "see 'cairn site status'");
    }
    return 200;
}

unsigned admin_site_switch(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct role_change change;
    const json_t *given = json_object_get(query->body, "timeout_seconds");
    const json_int_t timeout_s = given != NULL ? json_integer_value(given) : TIMEOUT_S_DEFAULT;
    if (timeout_s < 1 || timeout_s > TIMEOUT_S_MAX) {
        return server_fail(e, 400, "the timeout must be between 1s and 1h");
    }
    unsigned status = change_begin(query, NULL, &change, e);
    if (status == 200) {
        status = switch_check(&change, (uint64_t)timeout_s, e);
    }
    if (status != 200) {
        return status;
    }
    change.after.role = META_SITE_SWITCHING;
    change.after.step = SITE_STEP_DRAINING;
    status = partner_ask(query, &change, &(uint64_t){ 0 }, e);
    change.after.deadline_ms = env_wall_ms(query->process->env) + (uint64_t)timeout_s * 1000;
    return status == 200 ? change_finish(query, &change, ret_json, e) : status;
}

unsigned admin_site_rejoin(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct role_change change;
    uint64_t other_epoch = 0;
    unsigned status = change_begin(query, identity_body_text(query, "remote"), &change, e);
    if (status != 200) {
        return status;
    }
    enum restore_state restore = RESTORE_FINISHED;
    if (restore_state_get(query->server, &restore, e) != ERRC_OK) {
        return 503;
    }
    if (restore != RESTORE_FINISHED) {
        return server_fail(e, 409, "run 'cairn recovery finish' first, so that the objects which it finds are kept too");
    }
    change.after.step = SITE_STEP_COMPARING;
    change.after.was_standby = false; /* an earlier release at the other site could not read it */
    change.after.applies_revocations = json_is_true(json_object_get(query->body, "apply_revocations"));
    if (change.after.applies_revocations && service_level_check(query->process, SITE_REVOCATIONS_FEATURE, LEVEL_SITES, e) != ERRC_OK) {
        return http_status_of(e->code);
    }
    status = partner_ask(query, &change, &other_epoch, e); /* it judges by the role and the epoch that this site still has */
    change.after.was_standby = site_has_only_followed(&change.before) && query->process->hooks->level(query->process) >= LEVEL_SITES;
    change.after.role = META_SITE_STAND_BY;
    change.after.epoch = MAX(change.before.epoch, other_epoch) + 1;
    change.after.since_ms = env_wall_ms(query->process->env);
    return status == 200 ? change_finish(query, &change, ret_json, e) : status;
}

static unsigned difference_add(void *list, const struct site_difference *difference, struct error *e)
{
    (void)e;
    (void)json_array_append_new(list, site_difference_json(difference));
    return 200;
}

/* The position is BUCKET~SEQ~KEY, with the last two in hex. */
static bool position_parse(const char *text, struct site_position *ret)
{
    const size_t bucket_len = strcspn(text, "~");
    char *end = NULL;
    if (bucket_len >= sizeof(ret->bucket) || text[bucket_len] != '~') {
        return text[0] == '\0';
    }
    memcpy(ret->bucket, text, bucket_len);
    ret->seq = strtoull(text + bucket_len + 1, &end, 16);
    ret->key_len = strlen(end) / 2;
    return *end == '~' && ret->key_len <= sizeof(ret->key) && hex_decode(end + 1, 2 * ret->key_len, ret->key);
}

unsigned admin_site_differences(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    SITE_LINK(link);
    struct role_change change;
    struct site_position position = { .seq = 0 };
    json_auto_t *list = json_array();
    if (!position_parse(admin_param_or(query, "after", ""), &position)) {
        return server_fail(e, 400, "'after' must be the 'next' of an earlier answer");
    }
    const unsigned status = change_begin(query, admin_param_or(query, "remote", ""), &change, e);
    if (status != 200) {
        return status;
    }
    if (site_link_open(&link, query->process, &change.after, NULL, e) != 200 ||
        site_difference_next(
            &(struct site_comparison){ &link, change.report.cursor_ms, site_has_only_followed(&change.before), difference_add, list },
            &position, e) != 200) {
        return 409;
    }
    char key[2 * sizeof(position.key) + 1];
    hex_encode(position.key, position.key_len, key);
    *ret_json =
        json_pack("{s:O,s:o}", "differences", list, "next",
                  position.is_at_end ? json_null() : json_sprintf("%s~%llx~%s", position.bucket, (unsigned long long)position.seq, key));
    return 200;
}
