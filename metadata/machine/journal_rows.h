/*
 * journal_rows - keys and records of journals, readers and changes, for those who apply, read and audit them.
 *
 * What is decoded borrows the value. Errors have a story.
 */
#ifndef METADATA_MACHINE_JOURNAL_ROWS_H
#define METADATA_MACHINE_JOURNAL_ROWS_H

#include "metadata/machine/machine_state.h"

void journal_change_key(struct key *key, uint64_t bucket, uint64_t sequence);
/* table: READER or READER_FILTER. */
void journal_reader_key(struct key *key, enum key_table table, uint64_t bucket, const struct meta_reader *reader);
/* Over the rows that one bucket has in a table, at none of them yet. Gives. */
struct kv_iterator *journal_walk(struct kv *kv, enum key_table table, uint64_t bucket);

void journal_head_encode(struct enc *enc, const struct meta_journal *in);
void journal_reader_encode(struct enc *enc, const struct meta_reader *in);
void journal_change_encode(struct enc *enc, const struct meta_change *in);
MUST_CHECK enum errc journal_head_decode(struct slice value, struct meta_journal *ret, struct error *e);
MUST_CHECK enum errc journal_reader_decode(struct slice value, struct meta_reader *ret, struct error *e);

/* The change that the iterator stands at. CORRUPT where it has ended: its callers know by the counters that there is one. */
MUST_CHECK enum errc journal_change_at(struct kv *kv, struct kv_iterator *it, struct meta_change *ret, struct error *e);
/* Goes to the first change behind a cursor, which is not before the floor; likewise. */
MUST_CHECK enum errc journal_change_behind(struct kv *kv, struct kv_iterator *it, uint64_t bucket, uint64_t cursor, struct meta_change *ret,
                                           struct error *e);
/* All of a journal's readers, in the order of their keys, with their names in the arena. CORRUPT unless they are as many as it says. */
MUST_CHECK enum errc journal_readers_take(struct kv *kv, struct kv_iterator *it, const struct meta_journal *journal, struct arena *arena,
                                          struct meta_reader ret_readers[META_READERS_MAX], struct error *e);

#endif
