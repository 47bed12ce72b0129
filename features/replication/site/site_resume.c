#include "features/replication/site/site_resume.h"

#include "common/io/log.h"
#include "features/replication/site/site_decision.h"
#include "features/service/json_setting.h"
#include "features/service/service_context.h"

/* ---- the standby ---- */

static enum errc unchanged_since_read(struct service_context *process, uint64_t *ret_beat, struct error *e)
{
    META_CALL(call);
    const enum errc rc = meta_call_setting(process, &call, META_SETTING_SITE_UNCHANGED, e);
    struct dec value = dec_of(call.op.setting.value);
    *ret_beat = dec_uint(&value);
    return rc;
}

unsigned site_resume_note_report(struct service_context *process, uint64_t beat, struct error *e)
{
    uint64_t noted_beat = 0;
    unsigned level = 0;
    if (unchanged_since_read(process, &noted_beat, e) != ERRC_OK) {
        return 503;
    }
    if (noted_beat != 0) {
        return 200;
    }
    if (meta_level_read(process, &level, e) != ERRC_OK) {
        return 503;
    }
    if (level < LEVEL_SITES) { /* the state machine would not remove the setting */
        return 200;
    }
    struct enc value = ENC_INIT;
    enc_uint(&value, beat);
    const enum errc rc = meta_setting_write(process, META_SETTING_SITE_UNCHANGED, enc_slice(&value), e);
    enc_free(&value);
    return rc == ERRC_OK ? 200 : 503;
}

unsigned site_resume_answer(struct service_context *process, const struct site_state *state, const struct site_beat *beat,
                            struct enc *ret_answer, struct error *e)
{
    struct site_report report;
    uint64_t unchanged_since = 0;
    if (site_report_get(process, &report, e) != ERRC_OK || unchanged_since_read(process, &unchanged_since, e) != ERRC_OK) {
        return 503;
    }
    enc_uint(ret_answer, state->epoch);
    enc_uint(ret_answer, beat->count);
    enc_uint(ret_answer, report.cursor_ms);
    enc_uint(ret_answer, unchanged_since);
    return 200;
}

/* ---- the primary ---- */

static unsigned standby_progress_ask(struct site_link *link, struct standby_progress *ret, struct error *e)
{
    const unsigned status = site_link_ask(link, (struct site_message){ .ask = SITE_PROGRESS }, e);
    if (status != 200) {
        return status;
    }
    struct dec answer = dec_of(link->answer);
    ret->epoch = dec_uint(&answer);
    ret->beat = dec_uint(&answer);
    ret->cursor_ms = dec_uint(&answer);
    ret->unchanged_since = dec_uint(&answer);
    return answer.failed ? server_fail(e, 502, "the other site's progress is malformed") : 200;
}

static unsigned stop_fail(enum site_stop stop, uint8_t *ret_stop, struct error *e)
{
    static const char *const texts[SITE_STOP_END] = {
        [SITE_STOP_RESTORE_HOLD] = SITE_HOLD_TEXT,
        [SITE_STOP_STANDBY_RESTORED] = "the standby was restored or rebuilt, and has lost data: run 'cairn site rejoin' there",
        [SITE_STOP_PRIMARY_NEWER] =
            "this site was restored, and the standby is not ahead of it, but may differ: run 'cairn site rejoin' there",
        [SITE_STOP_STANDBY_NEWER] = "the standby is ahead of this site, which was restored: promote it, and run 'cairn site rejoin' here",
        [SITE_STOP_DIRECTION_UNKNOWN] = SITE_DIRECTION_UNKNOWN_TEXT,
    };
    *ret_stop = (uint8_t)stop;
    error_clear(e);
    return server_fail(e, 409, texts[stop]);
}

static unsigned beat_adopt(struct site_link *link, uint64_t count, struct error *e)
{
    if (site_beat_put(link->process, &link->beat, count, e) != ERRC_OK) {
        return 503;
    }
    LOG_INFO(log_event("site_resumed"), log_text("remote", remote_name_of(link->remote)));
    return http_status_of(site_beat_get(link->process, &link->beat, e));
}

/* This holds back only the mirror that was restored. Whoever pairs the sites again, or makes one rejoin, has decided. */
static bool may_be_trial(struct service_context *process)
{
    META_CALL(call);
    return meta_call_setting(process, &call, SETTING_RESTORE_HOLD, &(struct error)ERROR_INIT) != ERRC_OK || call.op.setting.value.len > 0;
}

unsigned site_resume_try(struct site_link *link, const struct site_report *report, uint8_t *ret_stop, struct error *e)
{
    const bool is_restored = site_is_restored(&link->beat, report);
    const struct primary_progress primary = { link->epoch, is_restored ? report->beat : link->beat.count, report->told_ms, is_restored };
    struct standby_progress standby;
    const unsigned checked = site_link_ask(link, (struct site_message){ .ask = SITE_CHECK }, e);
    if (is_restored && checked != SITE_REPLACED && may_be_trial(link->process)) {
        return stop_fail(SITE_STOP_RESTORE_HOLD, ret_stop, e);
    }
    const bool is_out_of_step = checked == 409 || (checked == 200 && is_restored);
    if (!is_out_of_step) {
        return checked;
    }
    struct error cause = ERROR_INIT;
    const unsigned status = standby_progress_ask(link, &standby, &cause);
    if (status == SITE_ASK_UNKNOWN) {
        return is_restored ? stop_fail(SITE_STOP_DIRECTION_UNKNOWN, ret_stop, e) : checked;
    }
    error_clear(e);
    if (status != 200) {
        return server_fail(e, status, cause.text);
    }
    const enum site_stop stop = site_stop_after_restore(&primary, &standby);
    return stop == SITE_STOP_NONE ? beat_adopt(link, standby.beat, e) : stop_fail(stop, ret_stop, e);
}
