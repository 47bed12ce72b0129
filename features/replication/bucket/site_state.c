#include "features/replication/bucket/site_state.h"

#include "common/base/assert.h"
#include "features/remote/pool/remote_config.h"
#include "features/service/service_context.h"

#define VERSION     1
#define BEAT_ROW    REMOTE_IDS_FROM /* no remote has it */

enum errc site_propose(struct service_context *process, struct meta_command command, bool is_mirrors, uint8_t *ret_outcome, struct error *e)
{
    command.replica = (struct meta_replica){ .given = is_mirrors, .is_mirror = is_mirrors };
    if (meta_call_outcome(process, &command, ret_outcome, e) != ERRC_OK) {
        return ERRC_UNAVAILABLE;
    }
    return *ret_outcome == META_NO_STAND_BY ? error_set(e, ERRC_CONFLICT, "it has been promoted") : ERRC_OK;
}

static enum errc setting_put(struct service_context *process, const char *name, struct enc *value, bool is_mirrors, struct error *e)
{
    const struct meta_command command = { .type = META_CMD_SETTING_PUT, .setting_put = { slice_str(name), enc_slice(value) } };
    uint8_t outcome = META_OK;
    enum errc rc = site_propose(process, command, is_mirrors, &outcome, e);
    enc_free(value);
    return rc != ERRC_OK || outcome == META_OK ? rc : error_set(e, ERRC_UNAVAILABLE, "the setting could not be saved");
}

static void text_decode(struct dec *dec, char *text, size_t bytes)
{
    struct slice value = dec_bytes(dec);
    dec->failed = dec->failed || value.len >= bytes;
    if (!dec->failed && value.len > 0) {
        memcpy(text, value.data, value.len);
    }
}

/* ---- the role ---- */

bool site_state_decode(struct slice bytes, struct site_state *ret)
{
    struct dec dec = dec_of(bytes);
    bool is_known = dec_u8(&dec) == VERSION;
    ret->role = dec_u8(&dec);
    dec_copy(&dec, ret->partner.bytes, sizeof(ret->partner.bytes));
    ret->since_ms = dec_uint(&dec);
    text_decode(&dec, ret->remote, sizeof(ret->remote));
    if (!dec_done(&dec)) {
        ret->epoch = dec_uint(&dec);
        ret->fences = dec_u8(&dec) != 0;
        ret->step = dec_u8(&dec);
        ret->deadline_ms = dec_uint(&dec);
        ret->other_history = dec_uint(&dec);
        text_decode(&dec, ret->reverse_remote, sizeof(ret->reverse_remote));
    }
    if (!dec_done(&dec)) {
        ret->applies_revocations = dec_u8(&dec) != 0;
        ret->was_standby = dec_u8(&dec) != 0;
    }
    return is_known && ret->role < META_SITE_ROLE_END && ret->step < SITE_STEP_END && dec_done(&dec);
}

void site_state_encode(struct enc *out, const struct site_state *state)
{
    ASSERT(state->role < META_SITE_ROLE_END);
    enc_u8(out, VERSION);
    enc_u8(out, state->role);
    enc_raw(out, state->partner.bytes, sizeof(state->partner.bytes));
    enc_uint(out, state->since_ms);
    enc_bytes(out, slice_str(state->remote));
    if (state->epoch != 0 || state->fences || state->step != SITE_STEP_NONE || state->reverse_remote[0] != '\0') {
        enc_uint(out, state->epoch);
        enc_u8(out, state->fences);
        enc_u8(out, state->step);
        enc_uint(out, state->deadline_ms);
        enc_uint(out, state->other_history);
        enc_bytes(out, slice_str(state->reverse_remote));
    }
    if (state->step == SITE_STEP_COMPARING && (state->applies_revocations || state->was_standby)) {
        enc_u8(out, state->applies_revocations);
        enc_u8(out, state->was_standby);
    }
}

enum errc site_state_get(const struct service_context *process, struct site_state *ret, struct error *e)
{
    META_CALL(call);
    *ret = (struct site_state){ .role = META_SITE_NONE };
    enum errc rc = meta_call_setting(process, &call, META_SETTING_SITE, e);
    if (rc == ERRC_OK && call.op.setting.value.len > 0 && !site_state_decode(call.op.setting.value, ret)) {
        *ret = (struct site_state){ .role = META_SITE_NONE };
        rc = error_set(e, ERRC_INTERNAL, "the role of this site cannot be read");
    }
    return rc;
}

enum errc site_state_put(struct service_context *process, const struct site_state *state, bool is_new, struct error *e)
{
    struct enc value = ENC_INIT;
    enum errc rc = is_new ? site_report_put(process, &(struct site_report){ .cursor_ms = 0 }, false, e) : ERRC_OK;
    if (rc != ERRC_OK) {
        return rc;
    }
    site_state_encode(&value, state);
    return setting_put(process, META_SETTING_SITE, &value, false, e);
}

enum errc site_state_change(struct service_context *process, const struct site_state *before, const struct site_state *after,
                            struct error *e)
{
    struct enc expected = ENC_INIT, value = ENC_INIT;
    unsigned level = 0;
    uint8_t outcome = META_OK;
    if (meta_level_read(process, &level, e) != ERRC_OK) {
        return ERRC_UNAVAILABLE;
    }
    if (level < META_SITE_SWITCH_LEVEL) {
        return site_state_put(process, after, false, e);
    }
    site_state_encode(&expected, before);
    site_state_encode(&value, after);
    const struct meta_command command = { .type = META_CMD_SITE_PUT, .site_put = { enc_slice(&expected), enc_slice(&value) } };
    const enum errc rc = site_propose(process, command, false, &outcome, e);
    enc_free(&expected);
    enc_free(&value);
    return outcome == META_OK ? rc : error_set(e, ERRC_UNAVAILABLE, "the site's role has just changed: see 'cairn site status'");
}

/* ---- the beat ---- */

enum errc site_beat_get(struct service_context *process, struct site_beat *ret, struct error *e)
{
    META_CALL(call);
    const struct meta_query query = job_row_query(META_JOB_DUTY, BEAT_ROW);
    enum errc rc = meta_call_query(process, &call, &query, e);
    const struct meta_job *row = job_row_found(&call.op, BEAT_ROW);
    struct dec dec = dec_of(row != NULL ? row->value : SLICE_EMPTY);
    *ret = (struct site_beat){ .count = dec_uint(&dec), .generation = row != NULL ? row->generation : 0 };
    return rc;
}

enum errc site_beat_put(struct service_context *process, const struct site_beat *was, uint64_t count, struct error *e)
{
    struct enc value = ENC_INIT;
    uint8_t outcome = META_OK;
    enc_uint(&value, count);
    const struct meta_job_change change = { .action = META_ROW_PUT,
                                            .job = { META_JOB_DUTY, BEAT_ROW, was->generation, enc_slice(&value) } };
    enum errc rc = site_propose(process, (struct meta_command){ .type = META_CMD_JOB_STEP, .job_step = { .count = 1, .changes = &change } },
                                false, &outcome, e);
    enc_free(&value);
    return rc != ERRC_OK || outcome == META_OK
               ? rc
               : error_set(e, ERRC_UNAVAILABLE, "another process updated the site's heartbeat concurrently");
}

/* ---- the report ---- */

void site_report_encode(struct enc *out, const struct site_report *in)
{
    const uint64_t numbers[] = { in->cursor_ms, in->told_ms, in->buckets, in->pending, in->failed, in->deletes_lost, in->buckets_left };
    enc_u8(out, VERSION);
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        enc_uint(out, numbers[i]);
    }
    enc_u8(out, in->is_replaced);
    enc_bytes(out, slice_str(in->held_by));
    if (in->beat != 0 || in->stop != SITE_STOP_NONE) {
        enc_uint(out, in->beat);
        enc_u8(out, in->stop);
    }
}

bool site_report_decode(struct slice bytes, struct site_report *ret)
{
    uint64_t *const numbers[] = { &ret->cursor_ms, &ret->told_ms,      &ret->buckets,     &ret->pending,
                                  &ret->failed,    &ret->deletes_lost, &ret->buckets_left };
    struct dec dec = dec_of(bytes);
    *ret = (struct site_report){ .cursor_ms = 0 };
    bool is_known = dec_u8(&dec) == VERSION;
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        *numbers[i] = dec_uint(&dec);
    }
    ret->is_replaced = dec_u8(&dec) != 0;
    text_decode(&dec, ret->held_by, sizeof(ret->held_by));
    if (!dec_done(&dec)) {
        ret->beat = dec_uint(&dec);
        ret->stop = dec_u8(&dec);
    }
    return bytes.len == 0 || (is_known && ret->stop < SITE_STOP_END && dec_done(&dec));
}

enum errc site_report_get(struct service_context *process, struct site_report *ret, struct error *e)
{
    META_CALL(call);
    enum errc rc = meta_call_setting(process, &call, SITE_REPORT_SETTING, e);
    if (!site_report_decode(call.op.setting.value, ret)) {
        rc = error_set(e, ERRC_INTERNAL, "the report of this site cannot be read");
    }
    return rc;
}

enum errc site_report_put(struct service_context *process, const struct site_report *report, bool is_mirrors, struct error *e)
{
    struct enc value = ENC_INIT;
    site_report_encode(&value, report);
    return setting_put(process, SITE_REPORT_SETTING, &value, is_mirrors, e);
}

const char *site_role_word(const struct site_state *state, const struct site_report *report)
{
    static const char *const words[META_SITE_ROLE_END] = { "none", "first", "stand-by", "promoted", "leaving", "switching", "replaced" };
    return state->role == META_SITE_FIRST && report->is_replaced ? "replaced" : words[state->role];
}
