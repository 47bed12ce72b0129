#include "features/jobs/job_record.h"

#include "common/messages/fields.h"

#define VERSION 1

static const struct {
    const char *word;
    bool fails;
} results[] = {
#define X(name, word, fails) { word, fails },
    JOB_RESULTS(X)
#undef X
};

const char *job_result_word(enum job_result result)
{
    return results[result].word;
}

bool job_result_fails(enum job_result result)
{
    return results[result].fails;
}

void job_counts_add(struct job_counts *to, const struct job_counts *more)
{
    to->seen += more->seen;
    to->bytes += more->bytes;
    for (unsigned i = 0; i < ROW_RESULT_COUNT; i++) {
        to->results[i] += more->results[i];
    }
}

void job_counts_subtract(struct job_counts *from, const struct job_counts *part)
{
    from->seen -= part->seen;
    from->bytes -= part->bytes;
    for (unsigned i = 0; i < ROW_RESULT_COUNT; i++) {
        from->results[i] -= part->results[i];
    }
}

/* ---- bytes ---- */

static void counts_encode(struct enc *enc, const void *part)
{
    const struct job_counts *in = part;
    enc_uint(enc, in->seen);
    enc_uint(enc, in->bytes);
    unsigned count = ROW_RESULT_COUNT;
    while (count > ROW_NO_KEY && in->results[count - 1] == 0) { /* programs before level 10 refuse more than they know */
        count--;
    }
    enc_u8(enc, (uint8_t)count);
    for (unsigned i = 0; i < count; i++) {
        enc_uint(enc, in->results[i]);
    }
}

static void counts_decode(struct dec *dec, void *part)
{
    struct job_counts *ret = part;
    ret->seen = dec_uint(dec);
    ret->bytes = dec_uint(dec);
    unsigned count = dec_u8(dec);
    dec->failed = dec->failed || count > ROW_RESULT_COUNT;
    for (unsigned i = 0; i < count && !dec->failed; i++) {
        ret->results[i] = dec_uint(dec);
    }
}

static const struct fields job_counts_fields = { .encode = counts_encode, .decode = counts_decode, .least_bytes = 3 };

static FIELDS(job_lease,
    BYTES(job_lease, holder, 256),
    UINT(job_lease, beat));

static FIELDS(job_place,
    UINT(job_place, bucket_id),
    BYTES(job_place, bucket, BUCKET_NAME_BYTES_MAX),
    BYTES(job_place, prefix, KEY_BYTES_MAX));

static FIELDS(job_head,
    PART(job_head, lease, job_lease),
    U8(job_head, kind, JOB_LIFECYCLE, JOB_KIND_END - 1),
    U8(job_head, state, JOB_PREPARING, JOB_CANCELED),
    FLAGS,
    FLAG(job_head, scheduled),
    FLAG(job_head, dry_run),
    FLAG(job_head, versions),
    FLAG(job_head, from_list),
    FLAG(job_head, has_author),
    WHEN(job_head, has_author, 1, 1),
    BYTES(job_head, author, META_JOB_BYTES_MAX),
    PART(job_head, source, job_place),
    PART(job_head, target, job_place),
    PART(job_head, report, job_place),
    BYTES(job_head, text, META_JOB_BYTES_MAX),
    UINT(job_head, number),
    UINT(job_head, rules_ms),
    UINT(job_head, day_ms),
    UINT(job_head, below_seq),
    UINT(job_head, target_below_seq),
    UINT(job_head, total),
    UINT(job_head, pieces),
    UINT(job_head, rate),
    U64(job_head, secret),
    UINT(job_head, created_ms),
    UINT(job_head, ended_ms),
    BYTES(job_head, why, 1024),
    PART(job_head, counts, job_counts),
    BYTES(job_head, samples, JOB_SAMPLES_BYTES_MAX));

static FIELDS(job_outlook,
    FLAGS,
    FLAG(job_outlook, is_counted),
    UINT(job_outlook, rows),
    UINT(job_outlook, bytes),
    BYTES(job_outlook, counted_key, KEY_BYTES_MAX),
    UINT(job_outlook, passed_bytes),
    UINT(job_outlook, moving_bytes),
    BYTES(job_outlook, waiting, ERROR_TEXT_BYTES));

static FIELDS(job_range,
    PART(job_range, lease, job_lease),
    FLAGS,
    FLAG(job_range, done),
    FLAG(job_range, at_uploads),
    FLAG(job_range, has_outlook),
    FLAG(job_range, has_deferred),
    FLAG(job_range, is_second_walk),
    FLAG(job_range, has_broken_page),
    WHEN(job_range, has_broken_page, 1, 1),
    PART(job_range, broken_page, job_counts),
    WHEN(job_range, is_second_walk, 1, 1),
    UINT(job_range, second_walk_until_ms),
    WHEN(job_range, has_outlook, 1, 1),
    PART(job_range, outlook, job_outlook),
    BYTES(job_range, first, KEY_BYTES_MAX),
    BYTES(job_range, last, KEY_BYTES_MAX),
    BYTES(job_range, key, KEY_BYTES_MAX),
    UINT(job_range, seq),
    RAW(job_range, upload_id),
    UINT(job_range, memo[0]),
    UINT(job_range, memo[1]),
    UINT(job_range, memo[2]),
    UINT(job_range, files),
    PART(job_range, counts, job_counts),
    BYTES(job_range, samples, JOB_SAMPLES_BYTES_MAX),
    BYTES(job_range, tally, META_JOB_BYTES_MAX));
_Static_assert(JOB_MEMO_COUNT == 3, "a row for each");

static enum errc row_decode(struct slice bytes, const struct fields *fields, void *ret, size_t size)
{
    if (bytes.len == 0 || bytes.data[0] != VERSION) {
        return bytes.len > 0 && bytes.data[0] > VERSION ? ERRC_FORMAT : ERRC_CORRUPT;
    }
    return fields_decode(slice_skip(bytes, 1), NULL, fields, ret, size);
}

void job_head_encode(struct enc *enc, const struct job_head *in)
{
    enc_u8(enc, VERSION);
    fields_encode(enc, &job_head_fields, in);
}

enum errc job_head_decode(struct slice bytes, struct job_head *ret)
{
    return row_decode(bytes, &job_head_fields, ret, sizeof(*ret));
}

void job_range_encode(struct enc *enc, const struct job_range *in)
{
    enc_u8(enc, VERSION);
    fields_encode(enc, &job_range_fields, in);
}

enum errc job_range_decode(struct slice bytes, struct job_range *ret)
{
    return row_decode(bytes, &job_range_fields, ret, sizeof(*ret));
}

void job_lease_replace(struct enc *enc, struct slice bytes, const struct job_lease *lease)
{
    struct dec dec = dec_of(bytes);
    struct job_lease before = { .beat = 0 };
    enc_u8(enc, dec_u8(&dec));
    fields_decode_part(&dec, &job_lease_fields, &before);
    fields_encode(enc, &job_lease_fields, lease);
    enc_raw(enc, bytes.data + dec.at, dec_left(&dec));
}

/* ---- the rows of a job ---- */

struct meta_query job_rows_query(uint64_t after_job, uint32_t limit)
{
    return (struct meta_query){ .type = META_QRY_JOBS, .from = META_JOB_RANGE, .bucket_id = job_range_id(after_job + 1, 0) - 1,
                                .limit = limit };
}

bool job_rows_next(const struct meta_jobs_reply *page, uint32_t *at, struct job_rows *ret)
{
    uint32_t end = *at;
    while (end < page->count && job_of_range(page->jobs[end].id) == job_of_range(page->jobs[*at].id)) {
        end++;
    }
    if (end == *at || (end == page->count && page->truncated && *at > 0)) {
        return false;
    }
    ret->rows = &page->jobs[*at];
    ret->number = job_of_range(ret->rows[0].id);
    ret->range_count = end - *at - 1;
    *at = end;
    bool in_order = ret->range_count <= JOB_RANGES_MAX && ret->rows[ret->range_count].id == job_range_id(ret->number, ret->range_count);
    ret->status = in_order ? job_head_decode(ret->rows[0].value, &ret->head) : ERRC_CORRUPT;
    for (unsigned i = 0; i < ret->range_count && ret->status == ERRC_OK; i++) {
        ret->status = job_range_decode(ret->rows[i + 1].value, &ret->ranges[i]);
    }
    return true;
}

void job_rows_sum(const struct job_rows *job, struct job_counts *ret_counts, struct enc *samples)
{
    *ret_counts = (struct job_counts){ .seen = 0 };
    for (unsigned i = 0; i < job->range_count; i++) {
        const struct job_range *range = &job->ranges[i];
        job_counts_add(ret_counts, &range->counts);
        job_counts_add(ret_counts, &range->broken_page);
        if (samples->len + range->samples.len <= JOB_SAMPLES_BYTES_MAX) {
            enc_raw(samples, range->samples.data, range->samples.len);
        }
    }
}

struct job_head job_rows_head(const struct job_rows *job, struct enc *samples)
{
    struct job_head head = job->head;
    job_rows_sum(job, &head.counts, samples);
    head.samples = enc_slice(samples);
    for (unsigned i = 0; i < job->range_count && head.state == JOB_RUNNING && head.waiting.len == 0; i++) {
        head.waiting = job->ranges[i].outlook.waiting;
    }
    if (job->range_count == 0 || !job->ranges[0].has_outlook) {
        return head;
    }
    const struct job_outlook *outlook = &job->ranges[0].outlook; /* a job that counts its source has one range */
    head.passed_bytes = outlook->passed_bytes + outlook->moving_bytes;
    if (outlook->is_counted) {
        head.total = outlook->rows;
        head.total_bytes = outlook->bytes;
    }
    return head;
}

/* ---- lists ---- */

enum entry_form { ENTRY_CURRENT, ENTRY_NULL, ENTRY_VERSION, ENTRY_FOREIGN };

void job_entry_append(struct enc *piece, const struct job_entry *in)
{
    enum entry_form form = !in->has_version ? ENTRY_CURRENT : in->version.null_version ? ENTRY_NULL : ENTRY_VERSION;
    if (form == ENTRY_VERSION && in->foreign_id.len > 0) {
        form = ENTRY_FOREIGN;
    }
    enc_u8(piece, (uint8_t)form);
    enc_bytes(piece, in->key);
    if (form >= ENTRY_VERSION) {
        enc_uint(piece, in->version.seq);
        enc_u64(piece, in->version.nonce);
    }
    if (form == ENTRY_FOREIGN) {
        enc_bytes(piece, in->foreign_id);
    }
}

bool job_entry_next(struct dec *piece, struct job_entry *ret)
{
    if (dec_left(piece) == 0) {
        return false;
    }
    uint8_t form = dec_u8(piece);
    *ret = (struct job_entry){ .key = dec_bytes(piece), .has_version = form != ENTRY_CURRENT, .version.null_version = form == ENTRY_NULL };
    if (form >= ENTRY_VERSION) {
        ret->version.seq = dec_uint(piece);
        ret->version.nonce = dec_u64(piece);
    }
    if (form == ENTRY_FOREIGN) {
        ret->foreign_id = dec_bytes(piece);
        piece->failed = piece->failed || ret->foreign_id.len == 0 || ret->foreign_id.len > META_FOREIGN_ID_BYTES_MAX;
    }
    piece->failed = piece->failed || form > ENTRY_FOREIGN || ret->key.len == 0 || ret->key.len > KEY_BYTES_MAX;
    return !piece->failed;
}
