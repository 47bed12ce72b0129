#include "server/recovery/salvage/salvage_bundles.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "server/cluster/class_codes.h"
#include "server/fsck/bundle_fetch.h"
#include "server/fsck/tier_walk.h"
#include "server/server.h"

#include <stdlib.h>

#define INDEXES_BYTES_MAX (512u << 20) /* in one run: about two million objects */

struct bundle_entry salvage_piece_entry(const struct salvage_piece *piece)
{
    struct dec index = dec_of(slice_skip(enc_slice(&piece->bundle->index), piece->entry_offset));
    struct bundle_entry entry;
    const bool is_valid = bundle_entry_next(&index, &piece->bundle->trailer, &entry);
    ASSERT(is_valid);
    entry.reference.extent.remote.tier = piece->bundle->class->tier.id;
    return entry;
}

static void piece_add(struct salvage_bundles *bundles, const struct salvage_piece *piece)
{
    if (bundles->piece_count == bundles->piece_capacity) {
        bundles->piece_capacity = bundles->piece_capacity > 0 ? 2 * bundles->piece_capacity : 1024;
        bundles->pieces = mem_realloc(bundles->pieces, bundles->piece_capacity * sizeof(*bundles->pieces));
    }
    bundles->pieces[bundles->piece_count++] = *piece;
}

static void pieces_add(struct salvage_bundles *bundles, struct salvage_bundle *bundle)
{
    struct dec index = dec_of(enc_slice(&bundle->index));
    struct bundle_entry entry;
    for (size_t at = 0; bundle_entry_next(&index, &bundle->trailer, &entry); at = index.at) {
        struct meta_command record;
        struct arena arena;
        const struct meta_object_put *put = &record.object_put;
        arena_init(&arena, SALVAGE_ARENA_BYTES);
        if (bundle_entry_record(&entry, &arena, &record) == ERRC_OK) {
            piece_add(bundles, &(struct salvage_piece){ .bundle = bundle,
                                                        .entry_offset = at,
                                                        .bucket = put->bucket_id,
                                                        .seq = entry.seq,
                                                        .nonce = put->row.nonce,
                                                        .mtime_ms = put->row.mtime_ms,
                                                        .key = put->key,
                                                        .object_offset = entry.reference.object_offset,
                                                        .moved_ms = entry.moved_ms });
        } else {
            bundle->is_kept = true;
        }
        arena_done(&arena);
    }
}

static struct salvage_bundle *bundle_read(struct tier_walk *tier, const struct walked_bundle *found)
{
    struct bundle_fetch fetch = {
        .server = tier->server, .tier = tier->class->tier.id, .id = found->id, .size = found->size, .outage = &tier->outage
    };
    const enum errc rc = found->is_present ? bundle_fetch_index(&fetch) : ERRC_NOT_FOUND;
    struct salvage_bundle *bundle = mem_alloc(sizeof(*bundle));
    *bundle =
        (struct salvage_bundle){ .class = tier->class, .trailer.id = found->id, .is_absent = !found->is_present, .is_kept = rc != ERRC_OK };
    if (rc == ERRC_OK) {
        bundle->trailer = fetch.trailer;
        enc_raw(&bundle->index, fetch.index.data, fetch.index.len);
    }
    bundle_fetch_done(&fetch);
    return bundle;
}

static void bundle_free(struct salvage_bundle *bundle)
{
    enc_free(&bundle->index);
    mem_free(bundle);
}

static enum errc row_make(struct tier_walk *tier, const struct walked_bundle *found, uint64_t bucket, uint8_t *ret_outcome)
{
    const struct meta_command command = {
        .type = META_CMD_BUNDLE_PUT,
        .bundle_put = { .step = META_BUNDLE_ADOPT,
                        .id = found->id,
                        .tier = tier->class->tier.id,
                        .bucket_id = bucket,
                        .bytes = found->size },
    };
    return meta_call_outcome(&tier->server->context, &command, ret_outcome, tier->e);
}

/* A bundle without a readable index gets no row: nobody can tell what a discard would destroy. */
static enum errc bundle_take(struct salvage_walk *walk, struct tier_walk *tier, const struct walked_bundle *found)
{
    struct salvage_bundles *bundles = walk->bundles;
    struct salvage_bundle *bundle = bundle_read(tier, found);
    const size_t first = bundles->piece_count;
    uint8_t outcome = META_OK;
    enum errc rc = ERRC_OK;
    pieces_add(bundles, bundle);
    const bool is_unreadable = found->is_present && bundles->piece_count == first;
    atomic_fetch_add(&walk->salvage->counts.bundles_damaged, is_unreadable && tier->outage.code == ERRC_OK);
    if (found->row == NULL && !is_unreadable) {
        rc = row_make(tier, found, bundles->pieces[first].bucket, &outcome);
    }
    if (rc != ERRC_OK || outcome != META_OK || tier->outage.code != ERRC_OK || (is_unreadable && found->row == NULL)) {
        bundles->piece_count = first;
        bundle_free(bundle);
        return rc;
    }
    atomic_fetch_add(&walk->salvage->counts.bundles, bundles->piece_count > first);
    bundles->index_bytes += bundle->index.len;
    bundle->next = bundles->first;
    bundles->first = bundle;
    return ERRC_OK;
}

static enum errc on_bundle(struct tier_walk *tier, const struct walked_bundle *found)
{
    struct salvage_walk *walk = tier->data;
    if (found->row != NULL && !found->row->awaits_salvage) {
        return ERRC_OK;
    }
    walk->bundles->has_more = walk->bundles->index_bytes > INDEXES_BYTES_MAX;
    return walk->bundles->has_more ? ERRC_OK : bundle_take(walk, tier, found);
}

/* An automatic run goes on without a tier, because repair waits for it. The operator's next run finds what it has left. */
static enum errc class_search(struct salvage_walk *walk, const struct storage_class *class)
{
    struct tier_walk tier = { .server = walk->server, .class = class, .visit = on_bundle, .data = walk, .e = walk->e };
    const enum errc rc = tier_walk_run(&tier);
    if (rc != ERRC_OK || tier.outage.code == ERRC_OK) {
        return rc;
    }
    atomic_fetch_add(&walk->salvage->counts.tiers_away, 1);
    if (walk->salvage->partial || walk->salvage->is_automatic) {
        return ERRC_OK;
    }
    return error_set(walk->e, ERRC_UNAVAILABLE, "the class %s may hold newer data; bring its remote back, or use --partial: %s",
                     class->name, tier.outage.text);
}

/* ---- versions ---- */

static int number_order(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static int version_order(const struct salvage_piece *a, const struct salvage_piece *b)
{
    const uint64_t left[] = { a->bucket, a->seq, a->nonce, a->key.len }, right[] = { b->bucket, b->seq, b->nonce, b->key.len };
    const int order = memcmp(left, right, sizeof(left));
    return order != 0 ? order : memcmp(a->key.data, b->key.data, a->key.len);
}

static int piece_order(const void *left, const void *right)
{
    const struct salvage_piece *a = left, *b = right;
    const int order = version_order(a, b);
    if (order != 0) {
        return order;
    }
    return a->object_offset != b->object_offset ? number_order(a->object_offset, b->object_offset) : number_order(b->moved_ms, a->moved_ms);
}

static void versions_add(struct salvage_walk *walk)
{
    struct salvage_piece *pieces = walk->bundles->pieces;
    const size_t count = walk->bundles->piece_count;
    if (count > 0) {
        qsort(pieces, count, sizeof(*pieces), piece_order);
    }
    for (size_t first = 0, end = 0; first < count; first = end) {
        while (end < count && version_order(&pieces[first], &pieces[end]) == 0) {
            end++;
        }
        salvage_object_add(
            walk,
            &(struct salvage_object){
                .is_tiered = true, .first = first, .count = end - first, .mtime_ms = pieces[first].mtime_ms, .seq = pieces[first].seq });
    }
}

enum errc salvage_bundles_find(struct salvage_walk *walk)
{
    walk->bundles = mem_zalloc(sizeof(*walk->bundles));
    struct storage_classes *list = &walk->bundles->classes;
    enum errc rc = class_list_get(walk->server, list, walk->e);
    for (unsigned i = 0; rc == ERRC_OK && i < list->count; i++) {
        if (storage_class_is_remote(&list->classes[i])) {
            rc = class_search(walk, &list->classes[i]);
        }
    }
    versions_add(walk);
    return rc;
}

/* ---- the end ---- */

static enum errc bundles_close(struct salvage_walk *walk, bool is_kept)
{
    enum errc rc = ERRC_OK;
    for (const struct salvage_bundle *bundle = walk->bundles->first; bundle != NULL && rc == ERRC_OK; bundle = bundle->next) {
        const struct meta_command command = { .type = META_CMD_BUNDLE_PUT,
                                              .bundle_put = {
                                                  .step = META_BUNDLE_CLOSE, .id = bundle->trailer.id, .is_unsure = bundle->is_absent } };
        if (bundle->is_kept == is_kept) {
            rc = meta_call_require(&walk->server->context, &command, "closing a bundle", walk->e);
        }
    }
    return rc;
}

enum errc salvage_bundles_settle(struct salvage_walk *walk)
{
    const enum errc rc = bundles_close(walk, false);
    if (rc == ERRC_OK && walk->bundles->has_more) {
        return error_set(walk->e, ERRC_LIMIT, "the tiers hold more new objects than one run can recover: run it again for the rest");
    }
    return rc;
}

enum errc salvage_bundles_discard(struct salvage_walk *walk)
{
    return bundles_close(walk, true);
}

void salvage_bundles_free(struct salvage_bundles *bundles)
{
    if (bundles == NULL) {
        return;
    }
    while (bundles->first != NULL) {
        struct salvage_bundle *bundle = bundles->first;
        bundles->first = bundle->next;
        bundle_free(bundle);
    }
    mem_free(bundles->pieces);
    mem_free(bundles);
}
