#include "metadata/machine/map_log.h"

#include "common/base/mem.h"
#include "metadata/machine/map_rows.h"

#define KEPT_BYTES_MIN     (64u << 10)
#define KEPT_BYTES_PER_ROW 128

/* Where the changes of one command begin. */
struct mark {
    struct map_stamp before;
    size_t offset;
};

struct map_log {
    struct map_stamp stamp;
    struct enc changes;
    struct enc marks; /* an array of struct mark */

    /* Only the applying thread reads the rest, which includes the command that is being applied. */
    struct map_stamp taken;
    uint64_t digest;
    size_t row_count;
    struct enc staged;   /* keys and values */
    struct enc prepared; /* changes */
    struct enc stored, scratch;
};

static struct mark *mark_at(const struct map_log *log, size_t index)
{
    return (struct mark *)(void *)log->marks.data + index;
}

static size_t mark_count(const struct map_log *log)
{
    return log->marks.len / sizeof(struct mark);
}

static void row_add(struct map_log *log, const struct map_change *row)
{
    log->digest += map_row_hash(row->table, &row->row, &log->scratch);
    log->row_count++;
}

static bool on_stored_row(void *log, struct slice key, const struct map_change *row)
{
    (void)key;
    row_add(log, row);
    return true;
}

enum errc map_log_open(struct kv *kv, uint64_t revision, struct map_log **ret_log, struct error *e)
{
    struct map_log *log = mem_zalloc(sizeof(*log));
    const enum errc rc = map_rows_walk(kv, SLICE_EMPTY, on_stored_row, log, e);
    if (rc != ERRC_OK) {
        map_log_close(log);
        return rc;
    }
    log->stamp = log->taken = (struct map_stamp){ revision, log->digest };
    *ret_log = log;
    return ERRC_OK;
}

void map_log_close(struct map_log *log)
{
    if (log == NULL) {
        return;
    }
    enc_free(&log->changes);
    enc_free(&log->marks);
    enc_free(&log->staged);
    enc_free(&log->prepared);
    enc_free(&log->stored);
    enc_free(&log->scratch);
    mem_free(log);
}

/* ---- one command ---- */

void map_log_stage(struct map_log *log, struct slice key, struct slice value)
{
    if (map_rows_have(key)) {
        enc_bytes(&log->staged, key);
        enc_bytes(&log->staged, value);
    }
}

void map_log_discard(struct map_log *log)
{
    enc_reset(&log->staged);
    enc_reset(&log->prepared);
}

static uint64_t positions_kept(const struct meta_group *before, const struct meta_group *after)
{
    uint64_t kept = 0;
    for (unsigned i = 0; i < before->disk_count && i < after->disk_count; i++) {
        kept |= (uint64_t)disk_id_equal(before->disks[i], after->disks[i]) << i;
    }
    return kept;
}

/* Takes the stored row out of the digest. NOT_FOUND if there is none. */
static enum errc row_subtract(struct map_log *log, struct kv *kv, struct slice key, struct map_change *ret_row, struct error *e)
{
    enc_reset(&log->stored);
    enum errc rc = kv->vt->get(kv, key, false, &log->stored, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = map_rows_decode(key, enc_slice(&log->stored), ret_row, e);
    if (rc == ERRC_OK) {
        log->digest -= map_row_hash(ret_row->table, &ret_row->row, &log->scratch);
        log->row_count--;
    }
    return rc;
}

static enum errc row_prepare(struct map_log *log, struct kv *kv, struct slice key, struct slice value, struct error *e)
{
    struct map_change before, after;
    enum errc rc = row_subtract(log, kv, key, &before, e);
    const bool existed = rc == ERRC_OK;
    if (!existed && rc != ERRC_NOT_FOUND) {
        return rc;
    }
    if (value.len == 0) {
        if (existed) {
            before.removes = true;
            map_change_encode(&log->prepared, &before);
        }
        return ERRC_OK;
    }
    rc = map_rows_decode(key, value, &after, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    row_add(log, &after);
    if (existed && after.table == MAP_GROUPS) {
        after.kept_positions = positions_kept(&before.row.group, &after.row.group);
    }
    map_change_encode(&log->prepared, &after);
    return ERRC_OK;
}

enum errc map_log_prepare(struct map_log *log, struct kv *kv, struct error *e)
{
    enum errc rc = ERRC_OK;
    for (struct dec dec = dec_of(enc_slice(&log->staged)); rc == ERRC_OK && dec_left(&dec) > 0;) {
        const struct slice key = dec_bytes(&dec);
        rc = row_prepare(log, kv, key, dec_bytes(&dec), e);
    }
    return rc;
}

static size_t bytes_from(const struct map_log *log, size_t index)
{
    return log->changes.len - mark_at(log, index)->offset + (mark_count(log) - index) * sizeof(struct mark);
}

static void front_drop(struct enc *enc, size_t bytes)
{
    if (bytes > 0) {
        enc->len -= bytes;
        memmove(enc->data, enc->data + bytes, enc->len);
    }
}

/* Waits until it can drop half, so that each byte is moved about once. */
static void log_trim(struct map_log *log, size_t row_count)
{
    const size_t kept_bytes = KEPT_BYTES_MIN + row_count * KEPT_BYTES_PER_ROW;
    if (bytes_from(log, 0) <= 2 * kept_bytes) {
        return;
    }
    size_t first = 0;
    while (first + 1 < mark_count(log) && bytes_from(log, first) > kept_bytes) {
        first++;
    }
    const size_t dropped_bytes = mark_at(log, first)->offset;
    front_drop(&log->changes, dropped_bytes);
    front_drop(&log->marks, first * sizeof(struct mark));
    for (size_t i = 0; i < mark_count(log); i++) {
        mark_at(log, i)->offset -= dropped_bytes;
    }
}

void map_log_take(struct map_log *log, uint64_t revision, struct enc *ret_taken)
{
    const struct map_stamp stamp = { revision, log->digest };
    if (!map_stamp_equal(stamp, log->taken)) {
        enc_raw(ret_taken, &stamp, sizeof(stamp));
        enc_bytes(ret_taken, enc_slice(&log->prepared));
        enc_u64(ret_taken, log->row_count);
        log->taken = stamp;
    }
    map_log_discard(log);
}

void map_log_publish(struct map_log *log, struct slice taken)
{
    for (struct dec dec = dec_of(taken); dec_left(&dec) > 0;) {
        const struct mark mark = { log->stamp, log->changes.len };
        enc_raw(&log->marks, &mark, sizeof(mark));
        dec_copy(&dec, &log->stamp, sizeof(log->stamp));
        const struct slice changes = dec_bytes(&dec);
        enc_raw(&log->changes, changes.data, changes.len);
        log_trim(log, dec_u64(&dec));
    }
}

/* ---- readers ---- */

struct map_stamp map_log_stamp(const struct map_log *log)
{
    return log->stamp;
}

/* The end of the log counts as one more mark. */
static struct mark mark_or_end(const struct map_log *log, size_t index)
{
    return index < mark_count(log) ? *mark_at(log, index) : (struct mark){ log->stamp, log->changes.len };
}

bool map_log_page(const struct map_log *log, struct map_stamp since, struct map_page *ret_page)
{
    if (since.revision < mark_or_end(log, 0).before.revision) {
        return false;
    }
    size_t at = mark_count(log);
    while (!map_stamp_equal(mark_or_end(log, at).before, since)) {
        if (at-- == 0) {
            return false;
        }
    }
    const size_t offset = mark_or_end(log, at).offset;
    while (at < mark_count(log) && mark_at(log, at)->offset - offset < MAP_PAGE_BYTES) {
        at++;
    }
    const struct mark end = mark_or_end(log, at);
    *ret_page = (struct map_page){ .is_last = at == mark_count(log), .stamp = end.before };
    if (end.offset > offset) {
        ret_page->changes = slice_of(log->changes.data + offset, end.offset - offset);
    }
    return true;
}
