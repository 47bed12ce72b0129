/*
 *   SLEEPING -> (leads, and is a first site) LOOK -> (something is new) MIRRORS -> IDENTITIES -> LIMITS -> BUCKETS -> BLOCKS ->
 *   each bucket: DOCUMENTS, DESTINATION -> CURSOR -> TELL -> SLEEPING
 *
 * What it remembers only saves questions: a round that knows nothing compares everything.
 */
#include "features/replication/site/site_watch.h"

#include "common/base/assert.h"
#include "common/base/digest.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/journal/duty_record.h"
#include "features/replication/site/site_cursor.h"
#include "features/replication/site/site_decision.h"
#include "features/replication/site/site_resume.h"
#include "features/replication/site/site_steps.h"
#include "features/service/cluster_duty.h"
#include "features/service/service_context.h"
#include "gateway/s3/metric_text.h"

#define ROUND_MS 1000
#define STEP_MS       100 /* while the sites change roles */
#define FENCE_CHECK_MS 5000 /* writes wait for the standby's answer for so long */
#define NS_PER_S UINT64_C(1000000000)
#define QUIET_TELL_NS (5 * NS_PER_S) /* each one is a synced write at both sites */
#define FORGET_NS (300 * NS_PER_S)   /* mends what a message did that came late, or twice */

struct sum { uint8_t bytes[SHA256_BYTES]; };

/* What the stand-by is known to have. */
struct memory {
    uint64_t since_ms, begun_ns, told_ns; /* since_ms: of the pair */
    struct sum equal[SITE_SCOPE_END];     /* by scope: what it was when it was copied */
    struct site_items buckets;            /* with the revisions whose documents it has; 0: none */
    uint64_t buckets_left;
    struct sum quiet;                     /* of a round after which nothing was owed */
};

enum watch_state {
    WATCH_STARTING, /* the start of the process waits for the fence check, but not for a round */
    WATCH_IDLE,     /* this voter is not known to lead a primary site */
    WATCH_MIRRORING,
};

struct site_watch {
    enum watch_state state;
    struct service_context *process;
    struct executor *executor;
    struct cluster_duty duty;
    atomic_bool stops;
    bool fails;
    uint64_t checked_lead_ns; /* the start of the last lead that has had its fence check */
    struct site_link link;
    struct memory memory;
    struct site_mark mark;
    struct site_steps steps;
    pthread_mutex_t lock;
    struct enc text; /* under it */
};

struct round {
    struct site_watch *watch;
    const struct site_state *state;
    uint64_t wall_ms;                 /* before anything is read */
    struct site_items buckets, blocks, limits;
    struct sum sums[SITE_SCOPE_END], all;
    struct site_mirrors mirrors;
    struct site_items refused;        /* buckets that the stand-by does not have as they are */
    unsigned refusals;
    bool is_complete; /* the standby has everything that this round has read */
    struct site_report report;
    struct error e;
};

/* Another voter may mirror while this one is idle, so nothing that it knew of the standby may survive that. */
static void watch_check(const struct site_watch *watch)
{
    if (watch->state != WATCH_MIRRORING) {
        ASSERT(watch->link.remote == NULL && watch->mark.all == NULL);
        ASSERT(watch->memory.buckets.count == 0 && watch->memory.told_ns == 0);
    }
}

static void memory_clear(struct site_watch *watch)
{
    site_items_end(&watch->memory.buckets);
    watch->memory = (struct memory){ .begun_ns = env_now_ns(watch->process->env), .since_ms = watch->memory.since_ms };
}

static bool sum_equal(const struct sum *x, const struct sum *y)
{
    return memcmp(x->bytes, y->bytes, sizeof(x->bytes)) == 0;
}

static void sum_take(struct enc *text, struct sum *ret)
{
    enc_u8(text, 0); /* so that there is one */
    sha256_once(text->data, text->len, ret->bytes);
    enc_free(text);
}

static void items_sum(const struct site_items *items, struct sum *ret)
{
    struct enc text = ENC_INIT;
    for (size_t i = 0; i < items->count; i++) {
        meta_pairs_append(&text, items->all[i].name, items->all[i].value);
    }
    sum_take(&text, ret);
}

static void hold(struct round *round, const char *why)
{
    if (round->report.held_by[0] == '\0') {
        duty_record_text(round->report.held_by, sizeof(round->report.held_by), slice_str(why));
    }
}

/* ---- is anything new? ---- */

static unsigned look(struct round *round)
{
    struct service_context *process = round->watch->process;
    META_CALL(call);
    struct enc text = ENC_INIT;
    unsigned status = http_status_of(meta_call_setting(process, &call, META_SETTING_IDENTITIES, &round->e));
    enc_bytes(&text, call.op.setting.value);
    sum_take(&text, &round->sums[SITE_IDENTITIES]);
    const struct meta_query journals = { .type = META_QRY_JOURNALS, .bucket_id = UINT64_MAX - 1 }; /* only its stamp */
    status = status == 200 ? http_status_of(meta_call_query(process, &call, &journals, &round->e)) : status;
    enc_u64(&text, status == 200 ? call.op.journals.stamp : 0);
    status = status == 200 ? site_items_read(process, &(struct site_place){ .scope = SITE_BUCKETS }, &round->buckets, &round->e) : status;
    status = status == 200 ? site_blocks_read(process, &round->buckets, &round->blocks, &round->e) : status;
    if (status == 200) {
        status = site_items_read(process, &(struct site_place){ .scope = SITE_LIMITS }, &round->limits, &round->e);
    }
    items_sum(&round->limits, &round->sums[SITE_LIMITS]);
    items_sum(&round->buckets, &round->sums[SITE_BUCKETS]);
    items_sum(&round->blocks, &round->sums[SITE_BLOCKS]);
    enc_raw(&text, round->sums, sizeof(round->sums));
    for (size_t i = 0; i < round->buckets.count; i++) {
        enc_uint(&text, round->buckets.all[i].id);
        enc_uint(&text, round->buckets.all[i].revision);
    }
    sum_take(&text, &round->all);
    return status;
}

/* ---- copying ---- */

static void on_refused(void *data, struct slice name, bool is_left, const char *why)
{
    struct round *round = data;
    (void)name;
    (void)is_left;
    round->refusals++;
    hold(round, why);
}

static void on_bucket_refused(void *data, struct slice name, bool is_left, const char *why)
{
    struct round *round = data;
    if (is_left) {
        round->watch->memory.buckets_left++;
    } else {
        site_items_add(&round->refused, name, SLICE_EMPTY);
        on_refused(data, name, is_left, why);
    }
}

/* items NULL: they are read now. */
static unsigned place_copy(struct round *round, struct site_place place, const struct site_items *items)
{
    struct site_watch *watch = round->watch;
    struct site_items read = { .count = 0 };
    bool is_buckets = place.scope == SITE_BUCKETS;
    const struct site_copy copy = { place, items != NULL ? items : &read, is_buckets ? &round->mirrors.closed : NULL,
                                    is_buckets ? on_bucket_refused : on_refused, round };
    unsigned status = watch->process->hooks->leads(watch->process) ? 200 : server_fail(&round->e, 503, "another voter is the leader");
    status = status == 200 && items == NULL ? site_items_read(watch->process, &place, &read, &round->e) : status;
    status = status == 200 ? site_link_copy(&watch->link, &copy, &round->e) : status;
    site_items_end(&read);
    if (status == SITE_ITEM_REFUSED) {
        on_refused(round, place.bucket, false, round->e.text);
        error_clear(&round->e);
        return 200;
    }
    return status;
}

static unsigned scope_copy(struct round *round, enum site_scope scope, const struct site_items *items)
{
    struct memory *memory = &round->watch->memory;
    const unsigned refusals = round->refusals;
    if (sum_equal(&memory->equal[scope], &round->sums[scope])) {
        return 200;
    }
    memory->buckets_left = scope == SITE_BUCKETS ? 0 : memory->buckets_left;
    unsigned status = place_copy(round, (struct site_place){ .scope = (uint8_t)scope }, items);
    bool is_whole = status == 200 && round->refusals == refusals && (scope != SITE_BUCKETS || round->mirrors.closed.count == 0);
    memory->equal[scope] = is_whole ? round->sums[scope] : (struct sum){ { 0 } };
    return status;
}

/* A standby below level 11 has no limits. That must not stop the mirror; later rounds offer them again. */
static unsigned limits_copy(struct round *round)
{
    const unsigned status = scope_copy(round, SITE_LIMITS, &round->limits);
    if (status != SITE_SCOPE_UNKNOWN) {
        return status;
    }
    error_clear(&round->e);
    return 200;
}

/* Its objects go only where its policy has gone before. Leaves the revision that the stand-by has. */
static unsigned bucket_copy(struct round *round, struct site_item *bucket)
{
    const struct site_item *known = site_items_find(&round->watch->memory.buckets, bucket->name);
    const unsigned refusals = round->refusals;
    uint8_t outcome = META_OK;
    unsigned status = 200;
    if (site_items_find(&round->refused, bucket->name) != NULL || site_items_find(&round->mirrors.closed, bucket->name) != NULL) {
        bucket->revision = 0;
        return 200;
    }
    if (known == NULL || known->id != bucket->id || known->revision != bucket->revision) {
        status = place_copy(round, (struct site_place){ SITE_DOCUMENTS, bucket->name, bucket->id }, NULL);
    }
    bucket->revision = round->refusals == refusals ? bucket->revision : 0;
    if (status == 200 && round->refusals == refusals && site_mirrors_find(&round->mirrors, bucket->id) == NULL) {
        const enum meta_mirror_start start = round->state->epoch > 0 ? META_MIRROR_COMPARE : META_MIRROR_COPY;
        status = http_status_of(site_mirror_start(round->watch->process, bucket->id, round->state->remote, start, &outcome, &round->e));
        hold(round, outcome == META_TOO_LARGE ? "a bucket has too many readers for a mirror: see 'cairn journal'"
                                              : "mirroring of a new bucket is starting");
    }
    return status;
}

static unsigned all_copy(struct round *round)
{
    struct site_watch *watch = round->watch;
    struct site_report *report = &round->report;
    unsigned status = http_status_of(site_mirrors_read(watch->process, &round->mirrors, &round->e));
    if (status != 200) {
        return status;
    }
    report->buckets = round->buckets.count;
    report->pending = round->mirrors.pending;
    report->failed = round->mirrors.failed;
    report->deletes_lost = round->mirrors.deletes_lost;
    if (round->mirrors.failed > 0) { /* a reader has gone past them */
        site_mark_end(&watch->mark);
    }
    status = scope_copy(round, SITE_IDENTITIES, NULL);
    if (status == 200) {
        status = limits_copy(round); /* before the buckets, so that the standby counts all that they hold */
    }
    status = status == 200 ? scope_copy(round, SITE_BUCKETS, &round->buckets) : status;
    status = status == 200 ? scope_copy(round, SITE_BLOCKS, &round->blocks) : status;
    site_items_sort(&round->refused);
    for (size_t i = 0; status == 200 && i < round->buckets.count; i++) {
        status = bucket_copy(round, &round->buckets.all[i]);
    }
    if (status != 200) {
        return status;
    }
    bool is_equal = round->refusals == 0;
    uint64_t reached_ms = is_equal ? site_mark_follow(&watch->mark, round->wall_ms, &round->buckets, &round->mirrors) : 0;
    report->cursor_ms = reached_ms != 0 ? reached_ms : report->cursor_ms;
    report->buckets_left = watch->memory.buckets_left;
    hold(round, round->mirrors.held_by);
    round->is_complete = reached_ms == round->wall_ms && watch->mark.wall_ms == 0;
    watch->memory.quiet = round->is_complete ? round->all : (struct sum){ { 0 } };
    site_items_end(&watch->memory.buckets);
    watch->memory.buckets = round->buckets;
    round->buckets = (struct site_items){ .count = 0 };
    return 200;
}

/* ---- a round of the first site ---- */

static unsigned tell(struct round *round)
{
    struct site_watch *watch = round->watch;
    struct enc value = ENC_INIT;
    round->report.is_replaced = false;
    round->report.beat = 0; /* a standby of an earlier release could not read it */
    site_report_encode(&value, &round->report);
    unsigned status = site_link_ask(&watch->link, (struct site_message){ .ask = SITE_TELL, .value = enc_slice(&value) }, &round->e);
    enc_free(&value);
    round->report.told_ms = env_wall_ms(watch->process->env);
    round->report.beat = watch->link.beat.count + 1;
    watch->memory.told_ns = env_now_ns(watch->process->env);
    return status == 200 ? http_status_of(site_beat_put(watch->process, &watch->link.beat, round->report.beat, &round->e)) : status;
}

static unsigned standby_update(struct round *round)
{
    struct site_watch *watch = round->watch;
    unsigned status = look(round);
    bool is_quiet = status == 200 && round->state->step == SITE_STEP_NONE && sum_equal(&watch->memory.quiet, &round->all);
    if (is_quiet && env_now_ns(watch->process->env) - watch->memory.told_ns < QUIET_TELL_NS) {
        return 200;
    }
    round->report.cursor_ms = is_quiet ? round->wall_ms : round->report.cursor_ms;
    status = status == 200 && !is_quiet ? all_copy(round) : status;
    return status == 200 ? tell(round) : status;
}

static unsigned round_run(struct round *round, const struct site_report *before)
{
    struct site_watch *watch = round->watch;
    struct site_link *link = &watch->link;
    unsigned status = site_link_open(link, watch->process, round->state, &watch->stops, &round->e);
    if (status == 200 && site_is_restored(&link->beat, before)) {
        status = site_resume_try(link, before, &round->report.stop, &round->e);
    }
    if (status != 200) {
        return status;
    }
    status = standby_update(round);
    if (status != 409) {
        return status;
    }
    struct error advice = ERROR_INIT;
    if (site_resume_try(link, before, &round->report.stop, &advice) != 200) {
        round->e = advice;
    }
    return status;
}

/* The cursor that is shown is one that the stand-by has heard. */
static void failure_note(struct round *round, const struct site_report *before, unsigned status)
{
    struct site_report *report = &round->report;
    report->cursor_ms = before->cursor_ms;
    report->told_ms = before->told_ms;
    report->beat = before->beat;
    if (report->stop == SITE_STOP_NONE) {
        report->stop = status >= 500 ? SITE_STOP_FAILING : SITE_STOP_REFUSED;
    }
    report->is_replaced = before->is_replaced || status == SITE_REPLACED;
    report->held_by[0] = '\0';
    hold(round, round->e.text);
    memory_clear(round->watch);
}

static void replacement_log(const struct site_state *state)
{
    LOG_ERROR(log_event("site_replaced"), log_text("remote", state->remote), log_text("note", "it has been promoted: send clients there"));
}

static void round_log(struct round *round, const struct site_report *before, bool fails)
{
    const char *remote = round->state->remote;
    if (round->report.is_replaced && !before->is_replaced) {
        replacement_log(round->state);
    } else if (fails && !round->watch->fails) {
        LOG_WARN(log_event("site_fails"), log_text("remote", remote), log_text("error", round->report.held_by));
    } else if (!fails && round->watch->fails) {
        LOG_INFO(log_event("site_back"), log_text("remote", remote));
    }
    round->watch->fails = fails;
}

static bool report_equal(const struct site_report *x, const struct site_report *y)
{
    struct enc one = ENC_INIT, other = ENC_INIT;
    site_report_encode(&one, x);
    site_report_encode(&other, y);
    bool is_equal = slice_equal(enc_slice(&one), enc_slice(&other));
    enc_free(&one);
    enc_free(&other);
    return is_equal;
}

/* Writes were already refused when a draining round began, so a cursor at that time covers them all. */
static void role_follow(const struct round *round, unsigned status)
{
    struct service_context *process = round->watch->process;
    const bool is_drained = status == 200 && round->is_complete && round->report.pending == 0;
    const struct site_state next = site_state_after_round(round->state, is_drained, status == SITE_REPLACED, env_wall_ms(process->env));
    if (next.role != round->state->role) {
        (void)site_state_change(process, round->state, &next, NULL); /* or by the next round */
    }
}

static void first_round(struct site_watch *watch, const struct site_state *state, struct site_report *report)
{
    struct env *env = watch->process->env;
    struct round round = { .watch = watch, .state = state, .wall_ms = env_wall_ms(env), .report = *report, .e = ERROR_INIT };
    if (watch->memory.since_ms != state->since_ms) {
        site_mark_end(&watch->mark);
    }
    if (watch->memory.since_ms != state->since_ms || env_now_ns(env) - watch->memory.begun_ns > FORGET_NS) {
        memory_clear(watch);
        watch->memory.since_ms = state->since_ms;
    }
    round.report.held_by[0] = '\0';
    round.report.stop = SITE_STOP_NONE;
    unsigned status = round_run(&round, report);
    if (status != 200) {
        failure_note(&round, report, status);
    }
    if (watch->process->hooks->level(watch->process) < LEVEL_SITES) {
        round.report.beat = 0;
        round.report.stop = SITE_STOP_NONE;
    }
    if (!atomic_load(&watch->stops) && watch->process->hooks->leads(watch->process) && !report_equal(report, &round.report)) {
        round_log(&round, report, status != 200);
        *report = round.report;
        (void)site_report_put(watch->process, report, false, &(struct error)ERROR_INIT); /* or by a later round */
    }
    role_follow(&round, status);
    site_items_end(&round.buckets);
    site_items_end(&round.blocks);
    site_items_end(&round.limits);
    site_items_end(&round.refused);
    site_mirrors_end(&round.mirrors);
}

/* ---- before the first write ---- */

/* A standby that does not answer must not stop the primary, so only a clear answer fences it. */
static enum errc fence_if_replaced(struct site_watch *watch, const struct site_state *state)
{
    SITE_LINK(link);
    struct error e = ERROR_INIT;
    if (site_link_open(&link, watch->process, state, &watch->stops, &e) != 200) {
        return ERRC_OK;
    }
    struct s3_link_config *config = remote_link_config(link.remote);
    config->connect_ms = config->timeout_ms = FENCE_CHECK_MS;
    if (site_link_ask(&link, (struct site_message){ .ask = SITE_CHECK }, &e) != SITE_REPLACED) {
        return ERRC_OK;
    }
    replacement_log(state);
    const struct site_state next = site_state_after_round(state, false, true, env_wall_ms(watch->process->env));
    return site_state_change(watch->process, state, &next, NULL);
}

/*
 * The standby may have been promoted while this site had no leader. A single server runs this before it opens its ports, and the leader
 * of a cluster holds writes back until it hears of the end. After a failure, the next call tries again.
 */
static void fence_check(struct site_watch *watch)
{
    struct service_context *process = watch->process;
    struct site_state state;
    const uint64_t lead_ns = process->hooks->lead_taken_ns(process);
    if (lead_ns == watch->checked_lead_ns || !process->hooks->leads(process) || site_state_get(process, &state, NULL) != ERRC_OK) {
        return;
    }
    if (state.fences && site_is_sending(&state) && fence_if_replaced(watch, &state) != ERRC_OK) {
        return;
    }
    watch->checked_lead_ns = lead_ns;
    process->hooks->site_checked(process, lead_ns);
}

/* ---- leaving ---- */

/* The partner and the epoch stay, for a rejoin. */
static void leave(struct service_context *process, const struct site_state *state)
{
    struct error e = ERROR_INIT;
    struct site_state alone = *state;
    alone.role = META_SITE_NONE;
    if (site_mirrors_remove(process, false, &e) == ERRC_OK &&
        site_report_put(process, &(struct site_report){ .cursor_ms = 0 }, false, &e) == ERRC_OK &&
        site_state_change(process, state, &alone, &e) == ERRC_OK) {
        LOG_INFO(log_event("site_removed"));
    }
}

/* ---- /metrics ---- */

static void metrics_set(struct site_watch *watch, const struct site_state *state, const struct site_report *report)
{
    struct enc *out = &watch->text;
    (void)pthread_mutex_lock(&watch->lock);
    enc_reset(out);
    if (state->role != META_SITE_NONE) {
        metric_text_family(out, "cairn_site_role", "gauge", "Always 1. The label gives this site's role.");
        enc_format(out, "cairn_site_role{role=\"%s\"} 1\n", site_role_word(state, report));
        metric_text_single(out, "cairn_site_cursor_seconds", "gauge", "Unix time up to which the standby has all writes, or 0.",
                           report->cursor_ms / 1000);
        metric_text_single(out, "cairn_site_pending_objects", "gauge", "Versions not yet sent to the standby.", report->pending);
        metric_text_single(out, "cairn_site_failed_objects", "gauge", "Failed versions that hold the standby's cursor back.",
                           report->failed);
    }
    (void)pthread_mutex_unlock(&watch->lock);
}

void site_watch_write(struct site_watch *watch, struct enc *out)
{
    if (watch != NULL) {
        (void)pthread_mutex_lock(&watch->lock);
        enc_raw(out, watch->text.data, watch->text.len);
        (void)pthread_mutex_unlock(&watch->lock);
    }
}

/* ---- again and again ---- */

static void work(struct cluster_duty *duty)
{
    struct site_watch *watch = container_of(duty, struct site_watch, duty);
    struct service_context *process = watch->process;
    struct site_state state = { .role = META_SITE_NONE };
    struct site_report report = { .cursor_ms = 0 };
    struct error e = ERROR_INIT;
    watch_check(watch);
    fence_check(watch);
    bool looks = watch->state != WATCH_STARTING && atomic_load(&process->ready) && process->hooks->leads(process);
    bool knows = looks && site_state_get(process, &state, &e) == ERRC_OK &&
                 (state.role == META_SITE_NONE || site_report_get(process, &report, &e) == ERRC_OK);
    watch->state = knows && site_is_sending(&state) ? WATCH_MIRRORING : WATCH_IDLE;
    if (watch->state == WATCH_MIRRORING) {
        first_round(watch, &state, &report);
    } else {
        memory_clear(watch);
        site_mark_end(&watch->mark);
        site_link_close(&watch->link);
    }
    if (knows && state.role == META_SITE_LEAVING) {
        leave(process, &state);
    }
    bool is_urgent = knows && state.step != SITE_STEP_NONE;
    if (is_urgent && watch->state == WATCH_IDLE) {
        is_urgent = site_steps_run(&watch->steps, process, &state, &report, &watch->stops);
    }
    if (knows || !looks) {
        metrics_set(watch, &state, &report);
    }
    cluster_duty_repeat(duty, is_urgent ? STEP_MS : ROUND_MS);
}

struct site_watch *site_watch_start(struct service_context *process)
{
    if (!process->has_voter) {
        return NULL;
    }
    struct site_watch *watch = mem_zalloc(sizeof(*watch));
    watch->process = process;
    watch->checked_lead_ns = UINT64_MAX;
    watch->executor = process->env->vt->executor_create(process->env, "site", 1);
    (void)pthread_mutex_init(&watch->lock, NULL);
    cluster_duty_init(&watch->duty, watch->executor, work);
    cluster_duty_begin(&watch->duty);
    return watch;
}

void site_watch_stop(struct site_watch *watch)
{
    if (watch == NULL) {
        return;
    }
    atomic_store(&watch->stops, true);
    cluster_duty_stop(&watch->duty);
    executor_destroy(watch->executor);
    watch_check(watch);
    memory_clear(watch);
    site_mark_end(&watch->mark);
    site_link_close(&watch->link);
    enc_free(&watch->text);
    (void)pthread_mutex_destroy(&watch->lock);
    mem_free(watch);
}
