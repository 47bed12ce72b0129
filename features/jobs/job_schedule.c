#include "features/jobs/job_schedule.h"

#include "gateway/s3/s3_encryption.h"

#define VERSION 1
#define FIRST_SUNDAY 3 /* 4 January 1970 */
#define REST_TIMES 9

void job_schedule_encode(struct enc *enc, const struct job_schedule *in)
{
    enc_bytes(enc, in->name);
    enc_u8(enc, VERSION);
    enc_u8(enc, in->state);
    enc_uint(enc, in->job);
    enc_uint(enc, in->due_ms);
}

enum errc job_schedule_decode(struct slice bytes, struct job_schedule *ret)
{
    struct dec dec = dec_of(bytes);
    *ret = (struct job_schedule){ .name = dec_bytes(&dec) };
    if (dec_done(&dec)) {
        return ERRC_OK; /* as the state machine writes it */
    }
    uint8_t version = dec_u8(&dec);
    ret->state = dec_u8(&dec);
    ret->job = dec_uint(&dec);
    ret->due_ms = dec_uint(&dec);
    bool is_whole = version == VERSION && ret->state <= SCHEDULE_CANCELED && dec_done(&dec);
    return is_whole ? ERRC_OK : version > VERSION ? ERRC_FORMAT : ERRC_CORRUPT;
}

const char *job_schedule_word(enum schedule_state state)
{
    static const char *const words[] = { "new", "disabled", "running", "done", "failed", "canceled" };
    return words[state];
}

uint64_t job_schedule_next_ms(enum schedule_period period, uint64_t now_ms, uint64_t day_ms)
{
    uint64_t unit_ms = period == SCHEDULE_HOURLY ? day_ms / 24 : day_ms, next = now_ms / unit_ms + 1;
    return (period == SCHEDULE_WEEKLY ? next + (7 + FIRST_SUNDAY - next % 7) % 7 : next) * unit_ms;
}

/* What lies further ahead than any period comes of a day that was confirmed by mistake. */
bool job_schedule_is_due(const struct job_schedule *schedule, uint64_t now_ms, uint64_t day_ms)
{
    if (schedule->state < SCHEDULE_DONE) {
        return schedule->state == SCHEDULE_NEW;
    }
    return schedule->due_ms <= now_ms || schedule->due_ms > now_ms + 8 * day_ms;
}

void job_schedule_end(struct job_schedule *schedule, const struct job_head *head)
{
    uint64_t tomorrow_ms = job_schedule_next_ms(SCHEDULE_DAILY, head->rules_ms, head->day_ms);
    uint64_t took_ms = head->ended_ms > head->created_ms ? head->ended_ms - head->created_ms : 0;
    uint64_t rested_ms = head->rules_ms + took_ms + (took_ms < head->day_ms / REST_TIMES ? REST_TIMES * took_ms : head->day_ms);
    schedule->state = head->state == JOB_DONE ? SCHEDULE_DONE : head->state == JOB_FAILED ? SCHEDULE_FAILED : SCHEDULE_CANCELED;
    if (head->state == JOB_FAILED && tomorrow_ms < schedule->due_ms) {
        schedule->due_ms = tomorrow_ms;
    }
    if (head->kind == JOB_USAGE && head->state == JOB_DONE && rested_ms > schedule->due_ms) {
        schedule->due_ms = rested_ms;
    }
}

void job_order_encode(struct enc *enc, const struct job_order *in)
{
    enc_uint(enc, in->row_id);
    enc_u8(enc, in->is_parquet);
    enc_uint(enc, in->columns);
    enc_bytes(enc, in->account);
    if (in->mode != SSE_NONE || in->pins.len > 0) {
        enc_u8(enc, in->mode);
        enc_bytes(enc, in->key_id);
    }
    if (in->pins.len > 0) {
        enc_bytes(enc, in->pins);
    }
}

bool job_order_decode(struct slice bytes, struct job_order *ret)
{
    struct dec dec = dec_of(bytes);
    ret->row_id = dec_uint(&dec);
    ret->is_parquet = dec_u8(&dec) != 0;
    ret->columns = dec_uint32(&dec);
    ret->account = dec_bytes(&dec);
    const bool has_mode = dec_left(&dec) > 0;
    ret->mode = has_mode ? dec_u8(&dec) : SSE_NONE;
    ret->key_id = has_mode ? dec_bytes(&dec) : SLICE_EMPTY;
    ret->pins = dec_left(&dec) > 0 ? dec_bytes(&dec) : SLICE_EMPTY;
    return dec_done(&dec) && ret->row_id != 0 && (ret->mode == SSE_NONE || ret->mode == SSE_S3 || ret->mode == SSE_KMS);
}
