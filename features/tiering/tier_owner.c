#include "features/tiering/tier_owner.h"

#include "common/base/assert.h"
#include "common/base/crc32c.h"

#define VERSION 1

/* history->count if it is not there. */
static unsigned run_find(const struct owner_history *history, uint64_t run)
{
    unsigned at = 0;
    while (at < history->count && history->stamps[at].run != run) {
        at++;
    }
    return at;
}

static uint64_t serial_of(const struct owner_history *history, uint64_t run)
{
    const unsigned at = run_find(history, run);
    return at < history->count ? history->stamps[at].serial : 0;
}

static uint64_t higher(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static void stamp_note(struct owner_history *history, struct owner_stamp stamp)
{
    unsigned at = run_find(history, stamp.run);
    stamp.serial = higher(stamp.serial, serial_of(history, stamp.run));
    if (at == OWNER_RUNS_MAX) {
        at--;
    } else if (at == history->count) {
        history->count++;
    }
    memmove(&history->stamps[1], &history->stamps[0], at * sizeof(stamp));
    history->stamps[0] = stamp;
}

/* A store that was not chosen keeps quiet, so that the chosen one can go on. */
static bool must_contest(const struct owner_history *history, const struct owner_record *record)
{
    return record == NULL || (!record->is_contested && record->generation <= history->generation);
}

static void ownership_plan(struct owner_session *session, const struct owner_view *view, bool is_first_use, struct owner_plan *plan)
{
    const bool is_own = view->record != NULL && view->record->stamp.run == session->run && !view->record->is_contested;
    if (!session->is_in_place) {
        session->settled_ms = view->now_ms + (is_first_use ? 0 : OWNER_SETTLE_MS);
    }
    session->is_in_place = is_own || is_first_use;
    plan->writes = !is_own || view->now_ms >= session->renew_ms;
    plan->may_delete = session->is_in_place && view->now_ms >= session->settled_ms;
}

struct owner_plan owner_plan_make(struct owner_history *history, struct owner_session *session, const struct owner_view *view)
{
    const struct owner_record *record = view->record;
    const bool is_foreign = record != NULL && record->stamp.serial > serial_of(history, record->stamp.run);
    struct owner_plan plan = { .holds = view->is_held || is_foreign };
    if (plan.holds != history->is_contesting) {
        history->is_contesting = plan.holds;
        history->generation = higher(history->generation, record != NULL ? record->generation : 0) + (plan.holds ? 0 : 1);
        session->run = 0; /* a clone of a running machine shares even this */
    }
    if (session->run == 0) {
        *session = (struct owner_session){ .run = view->random | 1 };
    }
    /* Also a foreign one: the operator's choice then covers exactly the records that were seen before it. */
    if (record != NULL) {
        stamp_note(history, record->stamp);
    }
    if (plan.holds) {
        plan.writes = must_contest(history, record);
    } else {
        ownership_plan(session, view, history->count == 0, &plan);
    }
    if (plan.writes) {
        plan.record = (struct owner_record){ { session->run, serial_of(history, session->run) + 1 }, history->generation, plan.holds, 0 };
        stamp_note(history, plan.record.stamp);
        session->renew_ms = view->now_ms + OWNER_RENEW_MS;
    }
    ASSERT(!plan.holds || !plan.may_delete);
    return plan;
}

/* ---- bytes ---- */

static void head_encode(struct enc *out, bool flag, uint64_t generation)
{
    enc_u8(out, VERSION);
    enc_u8(out, flag);
    enc_u64(out, generation);
}

static bool head_decode(struct dec *in, bool *ret_flag, uint64_t *ret_generation)
{
    const uint8_t version = dec_u8(in);
    const uint8_t flag = dec_u8(in);
    *ret_flag = flag != 0;
    *ret_generation = dec_u64(in);
    return version == VERSION && flag <= 1;
}

static void stamp_encode(struct enc *out, struct owner_stamp stamp)
{
    enc_u64(out, stamp.run);
    enc_u64(out, stamp.serial);
}

static bool stamp_decode(struct dec *in, struct owner_stamp *ret)
{
    ret->run = dec_u64(in);
    ret->serial = dec_u64(in);
    return ret->run != 0 && ret->serial != 0;
}

void owner_record_encode(struct enc *out, const struct owner_record *record)
{
    ASSERT(out->len == 0);
    head_encode(out, record->is_contested, record->generation);
    stamp_encode(out, record->stamp);
    enc_u32(out, record->place);
    enc_u32(out, crc32c(out->data, out->len));
}

bool owner_record_decode(struct slice bytes, struct owner_record *ret)
{
    struct dec in = dec_of(bytes);
    if (!head_decode(&in, &ret->is_contested, &ret->generation) || !stamp_decode(&in, &ret->stamp)) {
        return false;
    }
    ret->place = dec_u32(&in);
    const uint32_t crc = dec_u32(&in);
    return dec_done(&in) && crc == crc32c(bytes.data, bytes.len - sizeof(crc));
}

void owner_history_encode(struct enc *out, const struct owner_history *history)
{
    head_encode(out, history->is_contesting, history->generation);
    for (unsigned i = 0; i < history->count; i++) {
        stamp_encode(out, history->stamps[i]);
    }
}

bool owner_history_decode(struct slice bytes, struct owner_history *ret)
{
    struct dec in = dec_of(bytes);
    *ret = (struct owner_history){ .count = 0 };
    bool is_valid = bytes.len == 0 || head_decode(&in, &ret->is_contesting, &ret->generation);
    while (is_valid && dec_left(&in) > 0 && ret->count < OWNER_RUNS_MAX) {
        is_valid = stamp_decode(&in, &ret->stamps[ret->count++]);
    }
    return is_valid && dec_done(&in);
}
