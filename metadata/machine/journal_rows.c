#include "metadata/machine/journal_rows.h"

void journal_change_key(struct key *key, uint64_t bucket, uint64_t sequence)
{
    key_table_u64(key, TABLE_CHANGE, bucket);
    key_u64(key, sequence);
}

void journal_reader_key(struct key *key, enum key_table table, uint64_t bucket, const struct meta_reader *reader)
{
    key_table_u64(key, table, bucket);
    key_u8(key, reader->kind);
    key_escaped(key, reader->name);
    key_end_mark(key);
    key_u64(key, reader->id);
}

struct kv_iterator *journal_walk(struct kv *kv, enum key_table table, uint64_t bucket)
{
    struct key first, end;
    key_table_u64(&first, table, bucket);
    end = first;
    key_successor(&end);
    return kv->vt->iterate(kv, key_slice(&first), key_slice(&end));
}

/* ---- records ---- */

static struct enc *begun(struct enc *enc)
{
    enc_reset(enc);
    enc_u8(enc, RECORD_VERSION);
    return enc;
}

void journal_head_encode(struct enc *enc, const struct meta_journal *in)
{
    meta_journal_encode(begun(enc), in);
}

void journal_reader_encode(struct enc *enc, const struct meta_reader *in)
{
    meta_reader_encode(begun(enc), in);
}

void journal_change_encode(struct enc *enc, const struct meta_change *in)
{
    meta_change_encode(begun(enc), in);
}

static enum errc ended(enum errc rc, const struct dec *dec, const char *what, struct error *e)
{
    return rc == ERRC_OK && dec_done(dec) ? ERRC_OK : record_error(e, rc != ERRC_OK ? rc : ERRC_CORRUPT, what);
}

enum errc journal_head_decode(struct slice value, struct meta_journal *ret, struct error *e)
{
    struct dec dec;
    enum errc rc = record_walk(value, &dec);
    meta_journal_decode(&dec, ret);
    return ended(rc, &dec, "a journal", e);
}

enum errc journal_reader_decode(struct slice value, struct meta_reader *ret, struct error *e)
{
    struct dec dec;
    enum errc rc = record_walk(value, &dec);
    meta_reader_decode(&dec, ret);
    return ended(rc, &dec, "a journal's reader", e);
}

/* ---- walks ---- */

static enum errc missing(struct kv *kv, struct kv_iterator *it, const char *what, struct error *e)
{
    enum errc rc = kv->vt->iterator_error(it, e);
    return rc != ERRC_OK ? rc : record_error(e, ERRC_CORRUPT, what);
}

enum errc journal_change_at(struct kv *kv, struct kv_iterator *it, struct meta_change *ret, struct error *e)
{
    struct dec dec;
    if (!kv->vt->iterator_valid(it)) {
        return missing(kv, it, "a journal: a change is missing", e);
    }
    enum errc rc = record_walk(kv->vt->iterator_value(it), &dec);
    meta_change_decode(&dec, ret);
    return ended(rc, &dec, "a change", e);
}

enum errc journal_change_behind(struct kv *kv, struct kv_iterator *it, uint64_t bucket, uint64_t cursor, struct meta_change *ret,
                                struct error *e)
{
    struct key key;
    journal_change_key(&key, bucket, cursor + 1);
    kv->vt->iterator_seek(it, key_slice(&key));
    return journal_change_at(kv, it, ret, e);
}

enum errc journal_readers_take(struct kv *kv, struct kv_iterator *it, const struct meta_journal *journal, struct arena *arena,
                               struct meta_reader ret_readers[META_READERS_MAX], struct error *e)
{
    struct key first;
    key_table_u64(&first, TABLE_READER, journal->bucket_id);
    for (uint32_t i = 0; i < journal->readers; i++) {
        if (i == 0) {
            kv->vt->iterator_seek(it, key_slice(&first));
        } else {
            kv->vt->iterator_next(it);
        }
        if (!kv->vt->iterator_valid(it)) {
            return missing(kv, it, "a journal: a reader is missing", e);
        }
        if (!slice_starts(kv->vt->iterator_key(it), key_slice(&first))) {
            return record_error(e, ERRC_CORRUPT, "a journal: a reader is missing");
        }
        enum errc rc = journal_reader_decode(kv->vt->iterator_value(it), &ret_readers[i], e);
        if (rc != ERRC_OK) {
            return rc;
        }
        ret_readers[i].name = arena_copy(arena, ret_readers[i].name);
        if (ret_readers[i].has_account) {
            ret_readers[i].account = arena_copy(arena, ret_readers[i].account);
        }
        if (ret_readers[i].name.data == NULL || (ret_readers[i].has_account && ret_readers[i].account.data == NULL)) {
            return error_set(e, ERRC_LIMIT, "the readers of a journal: too many");
        }
    }
    return ERRC_OK;
}
