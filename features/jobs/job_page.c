/*
 * The next rows of a range: versions of a bucket, its uploads, or the keys of a piece of a list. What has to be looked up besides is
 * looked up for the whole page, so that the kind decides in order and without waiting.
 */
#include "common/base/assert.h"
#include "common/base/bytes.h"
#include "features/jobs/job_run.h"
#include "gateway/keys/key_wrap.h"
#include "gateway/keys/tag_seal.h"

#define PAGE_ROWS 1000
#define ARENA_BYTES (64u << 20) /* with the largest tags, ACLs and wraps for every row */
#define SLOW_ROWS_MIN 10
#define PAGE_BYTES (1u << 30)   /* read or written: then a page ends early, for only behind one is a range saved, or given back */

void page_free(struct job_page *page)
{
    meta_call_end(&page->call);
    arena_done(&page->arena);
    *page = (struct job_page){ .count = 0 };
}

void page_set_more(struct job_page *page, bool more)
{
    page->more = more;
}

void *job_page_alloc(struct job_run *job, size_t bytes)
{
    void *memory = arena_zalloc(&run_of(job)->page.arena, bytes);
    ASSERT(memory != NULL);
    return memory;
}

static bool is_in_range(const struct run *run, struct slice key)
{
    return run->range.last.len == 0 || slice_compare(key, run->range.last) <= 0;
}

static void key_set(struct run *run, struct slice key)
{
    memmove(run->key, key.data, key.len);
    run->range.key = slice_of(run->key, key.len);
}

/* ---- reading ---- */

/* A job with a rate has pages of about a second. */
static uint32_t page_rows(const struct job_head *head)
{
    return head->rate == 0 || head->rate > PAGE_ROWS ? PAGE_ROWS : head->rate > SLOW_ROWS_MIN ? (uint32_t)head->rate : SLOW_ROWS_MIN;
}

static void rows_make(struct job_page *page, uint32_t count)
{
    page->attributes = arena_zalloc(&page->arena, (count + 1) * sizeof(*page->attributes));
    page->wraps = arena_zalloc(&page->arena, (count + 1) * sizeof(*page->wraps));
    page->digests = arena_zalloc(&page->arena, (count + 1) * sizeof(*page->digests));
    page->absent = arena_zalloc(&page->arena, (count + 1) * sizeof(*page->absent));
}

/* The last row of a page that is cut off only tells whether the one before it is its key's last: the next page begins with it. */
static void versions_take(struct run *run, const struct meta_list_reply *reply)
{
    struct job_page *page = &run->page;
    page->entries = reply->entries;
    while (page->known < reply->count && is_in_range(run, reply->entries[page->known].key)) {
        page->known++;
    }
    page->more = reply->truncated && page->known == reply->count;
    page->count = page->more && page->known > 1 ? page->known - 1 : page->known;
    rows_make(page, page->count);
}

static void uploads_take(struct run *run, const struct meta_uploads_reply *reply)
{
    struct job_page *page = &run->page;
    page->uploads = reply->uploads;
    while (page->count < reply->count && is_in_range(run, reply->uploads[page->count].key)) {
        page->count++;
    }
    page->more = reply->truncated && page->count == reply->count;
}

static uint64_t piece_next(const struct run *run)
{
    return run->range.key.len == sizeof(uint64_t) ? load_be64(run->range.key.data) + 1 : 1;
}

static bool piece_take(struct run *run, const struct meta_job *piece)
{
    struct job_page *page = &run->page;
    struct dec dec = dec_of(piece->value);
    struct job_entry listed;
    uint32_t most = page_rows(&run->job.head);
    page->listed = arena_zalloc(&page->arena, most * sizeof(*page->listed));
    page->entries = arena_zalloc(&page->arena, most * sizeof(*page->entries));
    while (job_entry_next(&dec, &listed)) {
        if (page->piece_keys++ >= run->range.seq && page->count < most) {
            page->listed[page->count] = listed;
            page->entries[page->count++] = (struct meta_list_entry){
                .key = listed.key,
                .latest = !listed.has_version,
                .row = { .seq = listed.version.seq,
                         .nonce = listed.version.nonce,
                         .null_version = listed.version.null_version,
                         .foreign_id = listed.foreign_id },
            };
        }
    }
    rows_make(page, page->count);
    return dec_done(&dec);
}

void page_piece_pass(struct run *run)
{
    uint8_t number[sizeof(uint64_t)];
    run->range.seq += run->page.count;
    if (run->range.seq >= run->page.piece_keys) {
        store_be64(number, piece_next(run));
        key_set(run, slice_of(number, sizeof(number)));
        run->range.seq = 0;
    }
    run->page.more = slice_compare(run->range.key, run->range.last) < 0;
}

/* NULL, or why the job fails. */
static const char *page_take(struct run *run, const struct meta_op *op)
{
    if (run->job.head.from_list) {
        const struct meta_job *piece = job_row_found(op, job_piece_id(run->job.number, piece_next(run)));
        return piece != NULL && piece_take(run, piece) ? NULL : "its list of keys cannot be read";
    }
    if ((run->range.at_uploads ? op->uploads.outcome : op->list.outcome) != META_OK) {
        return "its bucket was deleted";
    }
    if (run->range.at_uploads) {
        uploads_take(run, &op->uploads);
    } else {
        versions_take(run, &op->list);
    }
    return NULL;
}

static void page_answered(struct meta_op *op)
{
    struct run *run = op->data;
    const char *why = run_call_holds(run, op, false) ? page_take(run, op) : run->lost ? NULL : op->error.text;
    if (why != NULL) {
        job_fail(&run->job, why);
    }
    run->pending--;
    run_tick(run);
}

void page_read(struct run *run)
{
    const struct job_head *head = &run->job.head;
    struct meta_query query = { .type = head->versions ? META_QRY_LIST_VERSIONS : META_QRY_LIST, .bucket_id = head->source.bucket_id,
                                .prefix = head->source.prefix, .marker = run->range.key, .limit = page_rows(head) + 1 };
    if (head->from_list) {
        query = job_row_query(META_JOB_LIST, job_piece_id(run->job.number, piece_next(run)));
    } else if (run->range.at_uploads) {
        query.type = META_QRY_LIST_UPLOADS;
        query.limit = PAGE_ROWS;
        memcpy(query.upload_id, run->range.upload_id, sizeof(query.upload_id));
    } else if (head->versions) {
        query.marker_seq = run->range.seq;
    }
    page_free(&run->page);
    arena_init(&run->page.arena, ARENA_BYTES);
    run->pending++;
    job_call_query(&run->job.shop->caller, &run->page.call, &query, page_answered, run);
}

/* ---- looking up ---- */

static struct slice kept(struct job_run *job, struct slice bytes)
{
    struct slice copy = arena_copy(&run_of(job)->page.arena, bytes);
    if (copy.len > 0 && copy.data == NULL) {
        job_fail(job, "a page is too large");
        return SLICE_EMPTY;
    }
    return copy;
}

static const struct key_wrap *wrap_kept(struct job_run *job, struct slice user_metadata)
{
    struct key_wrap *wrap = job_page_alloc(job, sizeof(*wrap));
    bool is_read = key_wrap_find(user_metadata, wrap) && (wrap->mode == SSE_NONE || key_wrap_parse(kept(job, wrap->bytes), wrap));
    return is_read ? wrap : NULL;
}

/* Of a list, a key whose current version is a delete marker is that marker. */
static void looked_up(struct job_act *act)
{
    struct job_page *page = &run_of(act->run)->page;
    const struct meta_object_reply *reply = &act->call.op.object;
    uint32_t at = *(uint32_t *)act->state;
    if (reply->outcome == META_NO_BUCKET) {
        job_fail(act->run, "its bucket was deleted");
    }
    page->absent[at] = reply->outcome != META_OK && !reply->row.delete_marker;
    page->attributes[at] = reply->attributes;
    page->attributes[at].tags = kept(act->run, reply->attributes.tags);
    page->attributes[at].acl = kept(act->run, reply->attributes.acl);
    page->wraps[at] = act->run->wants_wraps ? wrap_kept(act->run, reply->body.user_metadata) : NULL;
    if (act->run->wants_wraps && run_of(act->run)->rights != NULL) {
        uint8_t *digest = job_page_alloc(act->run, META_VERSION_DIGEST_BYTES);
        meta_version_digest(&reply->attributes, &reply->body, digest);
        page->digests[at] = slice_of(digest, META_VERSION_DIGEST_BYTES);
    }
    if (page->listed != NULL && !page->absent[at]) {
        struct meta_row *row = &page->entries[at].row;
        *row = reply->row;
        row->etag = kept(act->run, row->etag);
        row->storage_class = kept(act->run, row->storage_class);
        row->foreign_id = kept(act->run, row->foreign_id);
        row->owner = kept(act->run, row->owner);
    }
    job_act_end(act, ROW_DONE);
}

bool page_look_up(struct run *run)
{
    struct job_page *page = &run->page;
    for (; page->entries != NULL && page->look_at < page->count; page->look_at++) {
        const struct meta_list_entry *entry = &page->entries[page->look_at];
        const bool wants_wrap = run->job.wants_wraps && !entry->row.delete_marker;
        if (page->listed == NULL && !wants_wrap && !(run->job.wants_attributes && entry->row.has_attributes)) {
            continue;
        }
        if (run->weight >= run->job.shop->pace.window) {
            return false;
        }
        struct meta_query query = { .type = META_QRY_OBJECT, .bucket_id = run->job.head.source.bucket_id, .key = entry->key,
                                    .has_version = true, .version = { .seq = entry->row.seq, .nonce = entry->row.nonce },
                                    .want_body = wants_wrap };
        if (page->listed != NULL) {
            query.has_version = page->listed[page->look_at].has_version;
            query.version = page->listed[page->look_at].version;
        }
        struct job_act *act = job_act_begin(&run->job, NULL, sizeof(page->look_at), 0);
        *(uint32_t *)act->state = page->look_at;
        job_act_query(act, &query, looked_up);
    }
    return true;
}

/* ---- working ---- */

/* A version that has gone since the page was read is passed over: the next one of its key does not count on it. */
static void version_work(struct run *run, uint32_t at)
{
    const struct job_page *page = &run->page;
    const struct meta_list_entry *entry = &page->entries[at];
    struct job_row row = { entry, &page->attributes[at], true, true, page->wraps[at], page->digests[at] };
    if (page->listed == NULL) {
        row.is_first = entry->latest || !slice_equal(entry->key, run->range.key);
        row.is_last = at + 1 == page->known || !slice_equal(entry[1].key, entry->key);
        key_set(run, entry->key);
        run->range.seq = entry->row.seq;
    }
    if (row.is_first) {
        memset(run->job.memo, 0, sizeof(run->job.memo));
    }
    if (!page->absent[at]) {
        run->kind->row(&run->job, &row);
    } else if (page->listed != NULL) {
        job_row_count(&run->job, &row, ROW_MISSING);
    }
}

static void upload_work(struct run *run, const struct meta_upload *upload)
{
    key_set(run, upload->key);
    memcpy(run->range.upload_id, upload->upload_id, sizeof(run->range.upload_id));
    run->kind->upload(&run->job, upload);
}

bool page_work(struct run *run)
{
    struct job_page *page = &run->page;
    for (; page->at < page->count && !job_is_over(&run->job); page->at++) {
        if ((run->page_bytes >= PAGE_BYTES && page->at >= SLOW_ROWS_MIN) || (page->at > 0 && run_page_is_late(run))) {
            page->count = page->at;
            page->more = true;
            break;
        }
        if (run->weight >= (run->page_uses_tier ? JOB_WINDOW_MAX : run->job.shop->pace.window)) {
            return false;
        }
        if (page->uploads != NULL) {
            upload_work(run, &page->uploads[page->at]);
        } else {
            version_work(run, page->at);
        }
        if (!run->job.is_second_walk) {
            run->range.counts.seen++;
            atomic_fetch_add(&run->job.shop->metrics.seen[run->job.head.kind], 1);
        }
    }
    return true;
}

struct slice job_row_tags(const struct job_run *run, const struct job_row *row, struct arena *arena)
{
    struct slice tags = row->attributes->tags;
    return tags_open(run->shop->store->keys, arena, &tags) == ERRC_OK ? tags : SLICE_EMPTY;
}
