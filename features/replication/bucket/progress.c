#include "features/replication/bucket/progress.h"

#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "features/journal/duty_record.h"

#define PROGRESS_VERSION 1
#define RETRY_MS_FIRST UINT64_C(30000)
#define RETRY_DOUBLINGS 9 /* to four hours: each is a walk over the bucket */

static const struct {
    const char *word;
    bool waits;
} reasons[REASON_END] = {
#define X(name, word, waits) [REASON_##name] = { word, waits },
    REASONS(X)
#undef X
};

const char *reason_word(enum reason reason)
{
    return reasons[reason].word;
}

bool reason_waits(enum reason reason)
{
    return reasons[reason].waits;
}

#define NUMBERS(X) \
    X(edition) X(resyncs) X(walked) X(retry_ms) X(retries) X(copied) X(copied_bytes) X(copied_ms) X(deletes_refused) X(waiting_ms)

/* progress_decode() refuses stored bytes that would break these. */
static void progress_check(const struct progress *progress)
{
    ASSERT(progress->walk <= WALK_ALL && progress->reason < REASON_END);
    ASSERT(progress->key_len <= sizeof(progress->key));
}

void progress_encode(struct enc *out, const struct progress *in)
{
    progress_check(in);
    enc_u8(out, PROGRESS_VERSION);
#define X(field) enc_uint(out, in->field);
    NUMBERS(X)
#undef X
    enc_u32(out, in->rules_sum);
    enc_u8(out, in->walk);
    enc_u8(out, in->is_due);
    enc_bytes(out, slice_of(in->key, in->key_len));
    for (unsigned reason = REASON_NONE + 1; reason < REASON_END; reason++) {
        enc_uint(out, in->failures[reason]);
    }
    enc_u8(out, in->reason);
    enc_bytes(out, slice_str(in->problem));
    if (in->missed_at_walk > 0 || in->missed_compared > 0) { /* an older release starts the walk again when it reads these */
        enc_uint(out, in->missed_at_walk);
        enc_uint(out, in->missed_compared);
    }
}

enum errc progress_decode(struct slice bytes, struct progress *ret)
{
    struct dec dec = dec_of(bytes);
    memset(ret, 0, sizeof(*ret));
    if (bytes.len == 0 || dec_u8(&dec) != PROGRESS_VERSION) {
        return bytes.len == 0 ? ERRC_OK : ERRC_FORMAT;
    }
#define X(field) ret->field = dec_uint(&dec);
    NUMBERS(X)
#undef X
    ret->rules_sum = dec_u32(&dec);
    ret->walk = dec_u8(&dec);
    ret->is_due = dec_u8(&dec) != 0;
    struct slice key = dec_bytes(&dec);
    for (unsigned reason = REASON_NONE + 1; reason < REASON_END; reason++) {
        ret->failures[reason] = dec_uint(&dec);
    }
    ret->reason = dec_u8(&dec);
    duty_record_text(ret->problem, sizeof(ret->problem), dec_bytes(&dec));
    if (!dec_done(&dec)) {
        ret->missed_at_walk = dec_uint(&dec);
        ret->missed_compared = dec_uint(&dec);
    }
    if (!dec_done(&dec) || key.len > sizeof(ret->key) || ret->walk > WALK_ALL || ret->reason >= REASON_END) {
        memset(ret, 0, sizeof(*ret));
        return ERRC_CORRUPT;
    }
    for (ret->key_len = 0; ret->key_len < key.len; ret->key_len++) {
        ret->key[ret->key_len] = key.data[ret->key_len];
    }
    return ERRC_OK;
}

static void walk_begin(struct progress *progress, enum walk walk)
{
    progress->walk = walk > progress->walk ? (uint8_t)walk : progress->walk;
    progress->is_due = false;
    progress->key_len = 0;
    progress->walked = progress->retry_ms = 0;
}

void progress_plan(struct progress *progress, const struct meta_changes_reply *page, uint64_t wall_ms)
{
    progress_check(progress);
    const struct meta_destination *destination = &page->destination;
    uint32_t rules_sum = crc32c(destination->rules.data, destination->rules.len);
    bool is_changed = destination->edition != progress->edition, is_owed = page->lag.pending + page->lag.failed > 0;
    progress->is_due = progress->is_due || page->has_gap || (is_changed && is_owed);
    for (uint32_t i = 0; i < page->count; i++) {
        progress->is_due = progress->is_due || page->changes[i].what == META_CHANGE_REBUILT;
    }
    if (destination->resyncs != progress->resyncs) {
        walk_begin(progress, WALK_ALL);
    } else if (is_changed && (progress->edition == 0 || rules_sum != progress->rules_sum) &&
               meta_replication_rules_want_existing(destination->rules)) {
        walk_begin(progress, WALK_EXISTING);
    }
    progress->edition = destination->edition;
    progress->resyncs = destination->resyncs;
    progress->rules_sum = rules_sum;
    if (progress->walk != WALK_NONE) {
        return;
    }
    if (page->lag.failed == 0) {
        progress->retry_ms = progress->retries = 0;
    } else if (progress->retry_ms == 0) {
        progress->retry_ms = wall_ms + (RETRY_MS_FIRST << (progress->retries < RETRY_DOUBLINGS ? progress->retries : RETRY_DOUBLINGS));
        progress->retries++;
    }
    if (progress->is_due || (progress->retry_ms != 0 && progress->retry_ms <= wall_ms)) {
        walk_begin(progress, WALK_OWED);
    }
}
