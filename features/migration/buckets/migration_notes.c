#include "features/migration/buckets/migration_notes.h"

#include "features/migration/copy/migration_job.h"

#define NOTES_VERSION 1

enum { NOTES_ABANDONED = 1, NOTES_DOUBTS_CONTENTS = 2, NOTES_COMPARED_BYTES = 4, NOTES_FORCED = 8 };

void migration_notes_encode(struct enc *enc, const struct migration_notes *in)
{
    enc_u8(enc, NOTES_VERSION);
    enc_uint(enc, in->copy_job);
    enc_uint(enc, in->verify_job);
    enc_u8(enc, (uint8_t)((in->is_abandoned ? NOTES_ABANDONED : 0) | (in->doubts_contents ? NOTES_DOUBTS_CONTENTS : 0) |
                          (in->has_compared_bytes ? NOTES_COMPARED_BYTES : 0) | (in->is_forced ? NOTES_FORCED : 0)));
    enc_bytes(enc, in->held_rules);
    enc_bytes(enc, in->left_out);
}

enum errc migration_notes_decode(struct slice bytes, struct migration_notes *ret)
{
    struct dec dec = dec_of(bytes);
    if (dec_u8(&dec) != NOTES_VERSION) {
        return ERRC_FORMAT;
    }
    ret->copy_job = dec_uint(&dec);
    ret->verify_job = dec_uint(&dec);
    const unsigned flags = dec_u8(&dec);
    ret->is_abandoned = (flags & NOTES_ABANDONED) != 0;
    ret->is_forced = (flags & NOTES_FORCED) != 0;
    ret->doubts_contents = (flags & NOTES_DOUBTS_CONTENTS) != 0;
    ret->has_compared_bytes = (flags & NOTES_COMPARED_BYTES) != 0;
    ret->held_rules = dec_bytes(&dec);
    ret->left_out = dec_bytes(&dec);
    return dec_done(&dec) ? ERRC_OK : ERRC_CORRUPT;
}

static enum migration_state copy_state(const struct job_head *copy)
{
    if (copy != NULL && copy->ended_ms == 0) {
        return copy->state == JOB_PAUSED ? MIGRATION_PAUSED : MIGRATION_COPYING;
    }
    return copy != NULL && migration_job_is_clean(copy) ? MIGRATION_COPIED : MIGRATION_INCOMPLETE;
}

enum migration_state migration_state_of(uint8_t phase, const struct migration_notes *notes, const struct job_head *copy,
                                        const struct job_head *verify, uint64_t now_ms)
{
    if (phase == META_MIGRATION_PREPARING) {
        return MIGRATION_PREPARING;
    }
    if (phase == META_MIGRATION_FINISHED) {
        return notes->is_abandoned ? MIGRATION_ABANDONED : MIGRATION_FINISHED;
    }
    if (verify == NULL || notes->verify_job < notes->copy_job) {
        return copy_state(copy);
    }
    if (verify->ended_ms == 0) {
        return verify->state == JOB_PAUSED ? MIGRATION_PAUSED : MIGRATION_VERIFYING;
    }
    if (copy != NULL && copy->ended_ms == 0) { /* it was paused for the comparison */
        return copy_state(copy);
    }
    if (!migration_job_is_clean(verify)) {
        return verify->state == JOB_DONE ? MIGRATION_DIFFERS : copy_state(copy);
    }
    return now_ms <= verify->ended_ms + MIGRATION_VERIFY_VALID_MS ? MIGRATION_VERIFIED : MIGRATION_COPIED;
}

const char *migration_state_word(enum migration_state state)
{
    static const char *const words[] = { "preparing", "copying", "paused",   "incomplete", "copied",
                                         "verifying", "differs", "verified", "finished",   "abandoned" };
    return words[state];
}
