#include "features/jobs/lifecycle/lifecycle_progress.h"

#include "common/messages/metadata_jobs.h"

/* The first byte. The metadata service reads it, and writes FORM_MOVES alone for new rules. */
enum form { FORM_STAYS, FORM_LEVEL_4, FORM_MOVES = META_RULES_MOVE };

void lifecycle_progress_encode(struct enc *enc, const struct lifecycle_progress *in)
{
    enc_u8(enc, in->moves ? FORM_MOVES : FORM_STAYS);
    enc_uint(enc, in->day_ms);
    enc_u8(enc, in->done ? 1 : 0);
    enc_uint(enc, in->began_ms);
    enc_uint(enc, in->ended_ms);
    enc_uint(enc, in->job);
    enc_uint(enc, in->rule_count);
    for (uint32_t i = 0; i < in->rule_count * LIFECYCLE_COUNTS; i++) {
        enc_uint(enc, in->counts[i / LIFECYCLE_COUNTS][i % LIFECYCLE_COUNTS]);
    }
}

/* How far its pass was is passed over: one that was not done begins again. */
static void level_4_decode(struct dec *dec, struct lifecycle_progress *ret)
{
    (void)dec_bytes(dec);
    for (unsigned i = 0; i < 4; i++) {
        (void)dec_uint(dec);
    }
    for (uint64_t count = dec_uint(dec); count > 0 && !dec->failed; count--) {
        uint64_t place = dec_uint(dec);
        dec->failed = dec->failed || place >= LIFECYCLE_RULES_MAX || place < ret->rule_count;
        ret->rule_count = dec->failed ? 1 : (uint32_t)place + 1;
        ret->counts[ret->rule_count - 1][LIFECYCLE_REMOVED] = dec_uint(dec);
        ret->counts[ret->rule_count - 1][LIFECYCLE_REMOVED_BYTES] = dec_uint(dec);
        ret->counts[ret->rule_count - 1][LIFECYCLE_LOCKED] = dec_uint(dec);
    }
}

static void pass_decode(struct dec *dec, enum form form, struct lifecycle_progress *ret)
{
    ret->day_ms = dec_uint(dec);
    ret->done = dec_u8(dec) != 0;
    ret->began_ms = dec_uint(dec);
    ret->ended_ms = dec_uint(dec);
    if (form == FORM_LEVEL_4) {
        level_4_decode(dec, ret);
        return;
    }
    ret->job = dec_uint(dec);
    ret->rule_count = dec_uint32(dec);
    dec->failed = dec->failed || ret->rule_count > LIFECYCLE_RULES_MAX;
    for (uint32_t i = 0; !dec->failed && i < ret->rule_count * LIFECYCLE_COUNTS; i++) {
        ret->counts[i / LIFECYCLE_COUNTS][i % LIFECYCLE_COUNTS] = dec_uint(dec);
    }
}

enum errc lifecycle_progress_decode(struct slice bytes, struct arena *arena, struct lifecycle_progress *ret)
{
    struct dec dec = dec_of(bytes);
    uint8_t form = bytes.len > 0 ? dec_u8(&dec) : FORM_STAYS;
    const struct lifecycle_progress none = { .moves = form == FORM_MOVES,
                                             .counts = arena_zalloc(arena, LIFECYCLE_RULES_MAX * sizeof(*none.counts)) };
    *ret = none;
    if (form > FORM_MOVES || none.counts == NULL) {
        return form > FORM_MOVES ? ERRC_FORMAT : ERRC_LIMIT;
    }
    if (dec_left(&dec) > 0) {
        pass_decode(&dec, form, ret);
    }
    if (!dec_done(&dec)) {
        *ret = none;
        memset(none.counts, 0, LIFECYCLE_RULES_MAX * sizeof(*none.counts));
        return ERRC_CORRUPT;
    }
    return ERRC_OK;
}
