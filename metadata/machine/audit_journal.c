/*
 * Journals against their rows: readers and changes are as many as each says, changes are numbered without a gap, and a bucket says that
 * it has a journal exactly while that records.
 */
#include "metadata/machine/audit_parts.h"

#include "common/base/bytes.h"
#include "common/base/mem.h"
#include "metadata/machine/journal_rows.h"

#include <stdlib.h>

struct audit_journal {
    struct meta_journal recorded; /* without the bucket's name */
    uint64_t readers, targets, filters, changes, bytes, misnumbered;
    bool has_open;
};

struct journals {
    struct audit_journal *all; /* by bucket */
    size_t count, capacity;
};

static enum errc on_journal(struct audit *a, struct slice key, struct slice value, void *data)
{
    struct journals *journals = data;
    (void)key;
    journals->all = audit_grow(journals->all, &journals->capacity, journals->count, sizeof(*journals->all));
    return journal_head_decode(value, &journals->all[journals->count++].recorded, a->e);
}

static int journal_order(const void *key, const void *element)
{
    uint64_t wanted = *(const uint64_t *)key, id = ((const struct audit_journal *)element)->recorded.bucket_id;
    return (wanted > id) - (wanted < id);
}

static struct audit_journal *journal_find(const struct journals *journals, uint64_t id)
{
    return journals->count > 0 ? bsearch(&id, journals->all, journals->count, sizeof(*journals->all), journal_order) : NULL;
}

static enum errc on_row(struct audit *a, struct slice key, struct slice value, void *data)
{
    uint64_t id = key.len > KEY_OBJECT_AT ? load_be64(key.data + 1) : 0;
    struct audit_journal *journal = journal_find(data, id);
    struct meta_reader reader;
    struct meta_change change;
    enum errc rc = ERRC_OK;
    if (journal == NULL) {
        audit_found(a, "row_orphan", "a row of the journal of bucket %llu, which does not exist", (unsigned long long)id);
    } else if (key.data[0] == TABLE_READER_FILTER) {
        journal->filters++;
    } else if (key.data[0] == TABLE_READER) {
        rc = journal_reader_decode(value, &reader, a->e);
        journal->readers++;
        journal->targets += reader.kind >= META_READER_TARGET;
        journal->has_open = journal->has_open || !reader.closed;
    } else {
        rc = journal_change_at(a->kv, a->it, &change, a->e);
        journal->misnumbered += change.number != journal->recorded.trimmed + journal->changes++;
        journal->bytes += key.len + value.len;
    }
    return rc;
}

static void journal_check(struct audit *a, const struct audit_journal *journal)
{
    const struct meta_journal *recorded = &journal->recorded;
    const struct audit_bucket *bucket = audit_bucket_find(a, recorded->bucket_id);
    bool is_named = bucket != NULL && (bucket->documents & META_DOC_BIT(META_DOC_JOURNAL)) != 0;
    if (journal->readers != recorded->readers || journal->filters != journal->targets || journal->misnumbered > 0 ||
        journal->changes != recorded->written - recorded->trimmed || journal->bytes != recorded->bytes) {
        audit_found(a, "counter_wrong", "the journal of bucket %llu: %u readers and %llu changes are recorded; it has %llu and %llu",
                    (unsigned long long)recorded->bucket_id, recorded->readers, (unsigned long long)(recorded->written - recorded->trimmed),
                    (unsigned long long)journal->readers, (unsigned long long)journal->changes);
    }
    if (recorded->records != is_named || recorded->records != journal->has_open) {
        audit_found(a, "index_wrong", "bucket %llu, its journal and its readers differ on whether changes are recorded",
                    (unsigned long long)recorded->bucket_id);
    }
}

enum errc audit_journals(struct audit *a)
{
    static const enum key_table tables[] = { TABLE_READER, TABLE_READER_FILTER, TABLE_CHANGE };
    struct journals journals = { .count = 0 };
    enum errc rc = audit_walk(a, TABLE_JOURNAL, on_journal, &journals);
    for (size_t i = 0; rc == ERRC_OK && i < sizeof(tables) / sizeof(tables[0]); i++) {
        rc = audit_walk(a, tables[i], on_row, &journals);
    }
    for (size_t i = 0; rc == ERRC_OK && i < journals.count; i++) {
        journal_check(a, &journals.all[i]);
    }
    for (size_t i = 0; rc == ERRC_OK && i < a->bucket_count; i++) {
        if ((a->buckets[i].documents & META_DOC_BIT(META_DOC_JOURNAL)) != 0 && journal_find(&journals, a->buckets[i].id) == NULL) {
            audit_found(a, "index_wrong", "bucket %llu says that it has a journal, and has none", (unsigned long long)a->buckets[i].id);
        }
    }
    mem_free(journals.all);
    return rc;
}
