/*
 * Listings, page by page, as set reads: what a page shows of a key, or that it does not show it, is a read of that key which
 * began with the page's query. So a key that was acknowledged before and not deleted must be there, as it was written last.
 */
#include "common/base/assert.h"
#include "common/base/list.h"
#include "tests/sim/lib/workload_client.h"

#include <stdio.h>
#include <string.h>

static void page_ask(struct workload_client *c);

/* The page covers the keys from `part` on to its last entry, or to the end. */
static void page_take(struct workload_client *c, const struct meta_list_reply *reply)
{
    struct workload *w = c->workload;
    uint32_t at = 0;
    while (c->part < WORKLOAD_KEYS && (at < reply->count || !reply->truncated)) {
        char name[WORKLOAD_NAME_BYTES];
        workload_key_name(c->part, name);
        const struct meta_list_entry *entry = at < reply->count ? &reply->entries[at] : NULL;
        bool there = entry != NULL && slice_equal_str(entry->key, name);
        workload_seen(w, &w->keys[c->part], there ? entry->row.nonce : 0, c->began);
        at += there ? 1 : 0;
        c->part++;
    }
    if (at < reply->count || (reply->truncated && reply->count == 0)) {
        client_broken(c, "a listing that is out of order, or has no end");
    }
}

static void on_page(struct meta_op *op)
{
    struct workload_client *c = op->data;
    if (op->status != ERRC_OK || op->list.outcome != META_OK) {
        if (c->workload->strict) {
            client_broken(c, "no listing");
        }
        meta_op_release(op);
        client_refused(c);
        return;
    }
    bool more = op->list.truncated;
    page_take(c, &op->list);
    meta_op_release(op);
    if (more && c->part < WORKLOAD_KEYS) {
        page_ask(c);
    } else {
        c->workload->listed++;
        client_ok(c);
    }
}

static void page_ask(struct workload_client *c)
{
    struct meta_query query = { .type = META_QRY_LIST, .bucket_id = c->workload->cluster->bucket, .prefix = slice_str("key-"),
                                .limit = 1 + (uint32_t)(workload_chance(c->workload) % WORKLOAD_KEYS) };
    char marker[WORKLOAD_NAME_BYTES];
    if (c->part > 0) {
        workload_key_name(c->part - 1, marker);
        query.marker = slice_str(marker);
    }
    c->began = ++c->workload->event;
    arena_done(&c->arena);
    arena_init(&c->arena, WORKLOAD_ARENA_BYTES);
    meta_op_init(&c->op, c->gateway->process.home, &c->arena, on_page, c);
    meta_read(&c->gateway->meta, &c->op, &query);
}

void client_list(struct task *task)
{
    struct workload_client *c = container_of(task, struct workload_client, task);
    c->part = 0;
    page_ask(c);
}
