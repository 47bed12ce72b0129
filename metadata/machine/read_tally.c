/*
 * The tallies of groups. One iterator reads all rows of a group, so an extent that changes its tally meanwhile is counted once.
 */
#include "common/base/bytes.h"
#include "metadata/machine/index_rows.h"
#include "metadata/machine/read.h"

#define PAGE_TALLIES 4096
#define NO_GROUP     (UINT64_C(1) << 32)

struct tally_page {
    struct reader *r;
    struct kv_iterator *it;
    struct enc tallies;
    struct meta_tallies_reply reply;
};

enum errc read_index_is_filled(struct reader *r, enum key_table source, bool *ret_filled)
{
    struct key indexed_until;
    const enum errc rc = index_fill_get(r->kv, r->cached_only, &indexed_until, r->e);
    *ret_filled = index_fill_covers_table(&indexed_until, source);
    return rc;
}

/* Reads the rows of `group` if is_taken. *ret_next is the group at which the iterator stops, or NO_GROUP. */
static enum errc group_read(struct tally_page *page, bool needs_repair, uint64_t group, bool is_taken, uint64_t *ret_next)
{
    const struct kv_vt *vt = page->r->kv->vt;
    struct key prefix;
    tally_key_prefix(&prefix, needs_repair, (uint32_t)group);
    *ret_next = NO_GROUP;
    for (vt->iterator_seek(page->it, key_slice(&prefix)); vt->iterator_valid(page->it); vt->iterator_next(page->it)) {
        struct meta_tally tally;
        const struct slice key = vt->iterator_key(page->it);
        const enum errc rc = tally_decode(key, vt->iterator_value(page->it), &tally, page->r->e);
        if (rc != ERRC_OK || (key.data[1] != 0) != needs_repair) {
            return rc;
        }
        if (!is_taken || tally.group != group || page->reply.count > META_TALLIES_MAX) {
            *ret_next = tally.group;
            return ERRC_OK;
        }
        enc_raw(&page->tallies, &tally, sizeof(tally));
        page->reply.count++;
    }
    return vt->iterator_error(page->it, page->r->e);
}

static uint64_t listed_next(struct dec *list, uint64_t least)
{
    while (dec_left(list) >= sizeof(uint32_t)) {
        const uint32_t group = dec_u32(list);
        if (group >= least) {
            return group;
        }
    }
    return NO_GROUP;
}

/* Merges the groups that the query lists with those that have extents to repair. */
static enum errc page_fill(struct tally_page *page)
{
    const struct meta_query *query = page->r->query;
    const uint64_t end = query->marker_seq < NO_GROUP ? query->marker_seq + 1 : NO_GROUP;
    struct dec list = dec_of(query->ids);
    uint64_t listed = listed_next(&list, query->from), degraded = NO_GROUP, whole = 0;
    enum errc rc = query->from < end ? group_read(page, true, query->from, false, &degraded) : ERRC_OK;
    while (rc == ERRC_OK) {
        const uint64_t group = listed < degraded ? listed : degraded;
        if (group >= end || page->reply.count >= read_limit(page->r, PAGE_TALLIES)) {
            page->reply.next_group = group < end ? group : end;
            break;
        }
        if (group == listed) {
            rc = group >= whole ? group_read(page, false, group, true, &whole) : ERRC_OK;
            listed = listed_next(&list, group + 1);
        }
        if (rc == ERRC_OK && group == degraded) {
            rc = group_read(page, true, group, true, &degraded);
        }
    }
    return rc;
}

enum errc read_tallies_query(struct reader *r)
{
    static const uint8_t first = TABLE_TALLY, end = TABLE_TALLY + 1;
    struct tally_page page = { .r = r };
    if (r->cached_only) {
        return ERRC_WOULD_BLOCK;
    }
    enum errc rc = read_index_is_filled(r, TABLE_INDEX_FILL, &page.reply.is_counted); /* all tables: the leader fills until then */
    if (rc == ERRC_OK && page.reply.is_counted) {
        page.it = r->kv->vt->iterate(r->kv, slice_of(&first, 1), slice_of(&end, 1));
        rc = page_fill(&page);
        r->kv->vt->iterator_destroy(page.it);
    }
    page.reply.tallies = (void *)page.tallies.data;
    if (page.reply.count > META_TALLIES_MAX) {
        page.reply = (struct meta_tallies_reply){ .is_counted = false };
    }
    if (rc == ERRC_OK) {
        meta_tallies_reply_encode(r->reply, &page.reply);
    }
    enc_free(&page.tallies);
    return rc;
}
