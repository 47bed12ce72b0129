#include "features/jobs/verify_job.h"

#include "common/base/checksum.h"
#include "common/base/hex.h"
#include "features/jobs/batch_job.h"
#include "features/jobs/job_bytes.h"
#include "features/jobs/job_key.h"
#include "gateway/keys/version_etag.h"

struct sums {
    uint64_t bytes;
    struct checksum md5, stored; /* kind NONE: there is nothing to compare it with */
    uint8_t etag[MD5_BYTES];
    bool has_md5; /* in its ETag */
};

static void bytes_take(struct job_act *act, struct slice bytes)
{
    struct sums *sums = act->state;
    sums->bytes += bytes.len;
    if (sums->md5.kind != CHECKSUM_NONE) {
        checksum_update(&sums->md5, bytes.data, bytes.len);
    }
    if (sums->stored.kind != CHECKSUM_NONE) {
        checksum_update(&sums->stored, bytes.data, bytes.len);
    }
}

static bool sum_is(struct checksum *sum, struct slice wanted)
{
    uint8_t got[CHECKSUM_BYTES_MAX];
    if (sum->kind == CHECKSUM_NONE) {
        return true;
    }
    checksum_final(sum, got);
    return slice_equal(slice_of(got, checksum_bytes(sum->kind)), wanted);
}

static void all_read(struct job_act *act)
{
    struct sums *sums = act->state;
    const struct meta_object_reply *reply = &act->call.op.object;
    bool agree = sums->bytes == reply->row.size && sum_is(&sums->md5, slice_of(sums->etag, MD5_BYTES)) &&
                 sum_is(&sums->stored, reply->body.checksum.value);
    job_act_end(act, agree ? ROW_DONE : ROW_DAMAGED);
}

static void unpacked(struct job_act *act)
{
    struct sums *sums = act->state;
    const struct meta_object_reply *reply = &act->call.op.object;
    const struct meta_checksum *stored = &reply->body.checksum;
    if (sums->has_md5 && hex_decode((const char *)reply->row.etag.data, reply->row.etag.len, sums->etag)) {
        checksum_init(&sums->md5, CHECKSUM_MD5);
    }
    if (stored->algorithm != CHECKSUM_NONE && stored->algorithm < CHECKSUM_KIND_COUNT && stored->type == 0) {
        checksum_init(&sums->stored, (enum checksum_kind)stored->algorithm);
    }
    job_bytes_read(act, bytes_take, all_read);
}

/* In a bucket with imports, a renamed version still has its source's ETag, but no longer counts as imported. */
static bool etag_is_md5(const struct meta_object_reply *reply)
{
    struct key_wrap wrap;
    return key_wrap_find(reply->body.user_metadata, &wrap) && version_etag_is_md5(&reply->row, wrap.mode) &&
           (wrap.mode == SSE_NONE || reply->row.seq < META_IMPORT_PLACE_END);
}

static void asked(struct job_act *act)
{
    struct sums *sums = act->state;
    sums->has_md5 = etag_is_md5(&act->call.op.object);
    job_key_unpack(act, unpacked);
}

static void ended(struct job_act *act, enum job_result result)
{
    struct sums *sums = act->state;
    (void)result;
    checksum_done(&sums->md5);
    checksum_done(&sums->stored);
}

static void verify_row(struct job_run *run, const struct job_row *row)
{
    struct job_act *act = batch_row_is_object(run, row) ? job_act_begin(run, row, sizeof(struct sums), row->entry->row.size) : NULL;
    if (act != NULL) {
        act->ended = ended;
        job_bytes_ask(act, 0, asked);
    }
}

const struct job_kind verify_job = { .name = "verify", .row = verify_row };
