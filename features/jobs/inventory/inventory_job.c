/*
 *   range:    its row -> its bucket -> rows ... -> a file: ASKED (the destination: may it?) -> WRITTEN -> saved -> rows ...
 *   closing:  its row -> its bucket -> LISTED (the data files) ... -> symlink.txt, manifest.json, manifest.checksum, each as a file
 */
#include "features/jobs/inventory/inventory_job.h"

#include "common/base/bytes.h"
#include "common/base/hex.h"
#include "features/jobs/inventory/inventory_file.h"
#include "features/jobs/inventory/inventory_manifest.h"
#include "features/jobs/inventory/inventory_row.h"
#include "features/jobs/job_bytes.h"
#include "features/jobs/schedule_run.h"
#include "gateway/access/bucket_access.h"
#include "gateway/access/delivery.h"
#include "gateway/access/name_pin.h"

/* A file ends with the page in which it reaches one of these: they bound the memory, and what a crash loses. */
#define FILE_BYTES (8u << 20)
#define FILE_ROWS 250000
#define FILES_A_DAY 1440        /* a minute, by the rules' day */
#define MANIFEST_BYTES_MAX (32u << 20) /* about 200,000 files */

enum { TALLY_SUM, TALLY_FILES /* of range 1; those of the others follow */ };

struct inventory {
    struct schedule_run scheduled;
    struct inventory_source source;

    /* of a range */
    struct inventory_row row;
    struct inventory_file file;
    uint64_t file_ns;           /* when its rows began */

    /* of the closing */
    struct inventory_manifest manifest;
    uint64_t sum;
    enum inventory_part part;
    struct enc text;

    /* what is being written */
    struct enc key;
    struct job_file put;
    job_step *put_next;
};

static void act_fail(struct job_act *act, const char *why)
{
    job_fail(act->run, why);
    job_act_end(act, ROW_ERROR);
}

/* Of a file's MD5 in hex, for a sum that tells whether all are still there. */
static uint64_t md5_term(struct slice hex)
{
    uint8_t md5[MD5_BYTES];
    return hex.len == 2 * MD5_BYTES && hex_decode((const char *)hex.data, hex.len, md5) ? load_le64(md5) : 0;
}

/* ---- a file: the destination is asked for each, by its name, for it may have another policy or owner by now ---- */

static void target_answered(struct job_act *act)
{
    struct inventory *inventory = act->run->state;
    const struct job_head *head = &act->run->head;
    const struct meta_documents_reply *reply = &act->call.op.documents;
    const struct delivery delivery = {
        .service = DELIVERY_INVENTORY,
        .source = head->source.bucket,
        .source_owner = inventory->source.owner,
        .target = head->target.bucket,
        .target_owner = reply->bucket.owner,
        .target_policy = job_document_found(reply, META_DOC_POLICY),
        .target_account = inventory->scheduled.order.account,
        .key = enc_slice(&inventory->key),
        .wall_ms = env_wall_ms(act->run->shop->caller.env),
    };
    const char *why = reply->outcome == META_OK ? delivery_refusal(&delivery) : "the destination bucket does not exist";
    if (why == NULL && !name_pin_admits(name_pins_find(inventory->scheduled.order.pins, head->target.bucket), reply->bucket.owner)) {
        why = "the destination bucket belongs to another account than when the configuration was put";
    }
    if (why != NULL) {
        act_fail(act, why);
        return;
    }
    inventory->put.bucket_id = reply->bucket.id;
    inventory->put.key = enc_slice(&inventory->key);
    job_bytes_put(act, &inventory->put, inventory->put_next);
}

/* Under inventory->key. */
static void file_put(struct job_act *act, struct slice bytes, const char *content_type, job_step *next)
{
    struct inventory *inventory = act->run->state;
    const struct job_order *order = &inventory->scheduled.order;
    const struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket = act->run->head.target.bucket,
                                      .from = META_DOC_BIT(META_DOC_POLICY) };
    inventory->put = (struct job_file){ .content_type = content_type, .bytes = bytes, .mode = (enum sse_mode)order->mode,
                                        .key_id = order->key_id, .key_user = inventory->source.owner };
    inventory->put_next = next;
    job_act_query(act, &query, target_answered);
}

/* ---- a range ---- */

static void range_begin(struct job_act *act)
{
    struct job_run *run = act->run;
    struct inventory *inventory = run->state;
    const struct meta_documents_reply *reply = &act->call.op.documents;
    const struct bucket_documents documents = { .kinds = reply->bucket.documents,
                                                .ownership = job_document_found(reply, META_DOC_OWNERSHIP) };
    struct bucket_access *access = bucket_access_create(reply->bucket.name, &documents);
    struct slice rules = arena_copy(&run->arena, job_document_found(reply, META_DOC_LIFECYCLE));
    inventory->source.owns_all = access->ownership == OWNERSHIP_BUCKET_OWNER_ENFORCED;
    bucket_access_unref(access);
    if (rules.len > 0 && (rules.data == NULL || lifecycle_rules_read(&run->arena, rules, &inventory->source.rules) != S3_ERROR_NONE)) {
        act_fail(act, "the bucket's lifecycle rules cannot be read");
        return;
    }
    run->wants_attributes = inventory_wants_attributes(&inventory->source);
    run->wants_wraps = inventory_wants_wraps(&inventory->source);
    inventory_file_init(&inventory->file, inventory->scheduled.order.is_parquet, inventory->source.columns);
    inventory->file_ns = env_now_ns(run->shop->caller.env);
    job_act_end(act, ROW_DONE);
}

static void inventory_row(struct job_run *run, const struct job_row *row)
{
    struct inventory *inventory = run->state;
    struct meta_list_entry entry = *row->entry;
    struct lifecycle_above above = { run->memo[0], run->memo[1], { (uint32_t)run->memo[2] }, 0 };
    entry.latest = entry.latest || !run->head.versions;
    struct meta_attributes attributes = *row->attributes;
    struct arena arena;
    arena_init(&arena, JOB_TAGS_BYTES_MAX);
    attributes.tags = job_row_tags(run, row, &arena);
    inventory_row_fill(&inventory->row, &inventory->source, &entry, &attributes, row->wrap, &above, row->is_last);
    arena_done(&arena);
    inventory_file_add(&inventory->file, inventory->row.values);
    lifecycle_walk_pass(&above, &entry, LIFECYCLE_KEEP);
    run->memo[0] = above.seq;
    run->memo[1] = above.mtime_ms;
    run->memo[2] = above.newer;
    job_row_count(run, row, ROW_DONE);
}

static void data_written(struct job_act *act)
{
    struct job_run *run = act->run;
    *job_tally(run, TALLY_SUM) += md5_term(job_bytes_etag(act));
    ++*job_tally(run, TALLY_FILES + run->index - 1);
    ((struct inventory *)run->state)->file_ns = env_now_ns(run->shop->caller.env);
    job_act_end(act, ROW_DONE);
}

static void inventory_page_end(struct job_run *run, bool is_last)
{
    struct inventory *inventory = run->state;
    struct inventory_file *file = &inventory->file;
    bool is_parquet = inventory->scheduled.order.is_parquet;
    bool is_old = (env_now_ns(run->shop->caller.env) - inventory->file_ns) / 1000000u >= run->head.day_ms / FILES_A_DAY;
    if (file->row_count == 0) {
        return;
    }
    run->holds = !is_last && !is_old && file->row_count < FILE_ROWS && inventory_file_bytes(file) < FILE_BYTES;
    if (!run->holds) {
        enc_reset(&inventory->key);
        inventory_data_key(&inventory->key, &run->head, is_parquet, run->index, *job_tally(run, TALLY_FILES + run->index - 1));
        file_put(job_act_begin(run, NULL, 0, 0), inventory_file_end(file), is_parquet ? "application/octet-stream" : "application/x-gzip",
                 data_written);
    }
}

/* ---- the closing ---- */

static void part_next(struct job_act *act)
{
    struct inventory *inventory = act->run->state;
    const struct job_order *order = &inventory->scheduled.order;
    if (inventory->part == INVENTORY_PART_COUNT) {
        job_act_end(act, ROW_DONE);
        return;
    }
    enc_reset(&inventory->key);
    enc_reset(&inventory->text);
    const char *type = inventory_manifest_write(&inventory->manifest, &act->run->head, order->is_parquet, order->columns, inventory->part++,
                                                &inventory->key, &inventory->text);
    file_put(act, enc_slice(&inventory->text), type, part_next);
}

static bool files_are_all(struct job_run *run)
{
    const struct inventory *inventory = run->state;
    uint64_t count = 0;
    for (unsigned i = 0; i < JOB_RANGES_MAX; i++) {
        count += *job_tally(run, TALLY_FILES + i);
    }
    return count == inventory->manifest.file_count && inventory->sum == *job_tally(run, TALLY_SUM);
}

/* One beyond its range's count was written by a worker that did not live to save it, and whose rows were gone for the next one. */
static void file_listed(struct job_run *run, const struct meta_list_entry *entry)
{
    struct inventory *inventory = run->state;
    unsigned range;
    uint64_t number;
    if (inventory_data_place(entry->key, &run->head, inventory->scheduled.order.is_parquet, &range, &number) && range >= 1 &&
        range <= JOB_RANGES_MAX && number < *job_tally(run, TALLY_FILES + range - 1)) {
        inventory_manifest_add(&inventory->manifest, &run->head, entry->key, entry->row.size, entry->row.etag);
        inventory->sum += md5_term(entry->row.etag);
    }
}

static void files_ask(struct job_act *act, struct slice after);

static void files_answered(struct job_act *act)
{
    const struct meta_list_reply *reply = &act->call.op.list;
    for (uint32_t i = 0; i < reply->count; i++) {
        file_listed(act->run, &reply->entries[i]);
    }
    if (((struct inventory *)act->run->state)->manifest.files.len > MANIFEST_BYTES_MAX) {
        act_fail(act, "it has too many files for one manifest: give several configurations a prefix each");
    } else if (reply->truncated && reply->count > 0) {
        files_ask(act, reply->entries[reply->count - 1].key);
    } else if (reply->outcome == META_OK && !files_are_all(act->run)) {
        act_fail(act, "one of its files was deleted or changed before the manifest was written");
    } else {
        part_next(act); /* which says so, if the destination is not there */
    }
}

static void files_ask(struct job_act *act, struct slice after)
{
    struct inventory *inventory = act->run->state;
    enc_reset(&inventory->key);
    inventory_data_prefix(&inventory->key, &act->run->head);
    const struct meta_query query = { .type = META_QRY_LIST, .bucket = act->run->head.target.bucket, .prefix = enc_slice(&inventory->key),
                                      .marker = after, .limit = LIST_ROWS_MAX };
    job_act_query(act, &query, files_answered);
}

/* ---- both ---- */

static void source_answered(struct job_act *act)
{
    struct job_run *run = act->run;
    struct inventory *inventory = run->state;
    if (act->call.op.documents.outcome != META_OK) {
        act_fail(act, "its bucket was deleted");
        return;
    }
    inventory->source = (struct inventory_source){
        .columns = inventory->scheduled.order.columns, .bucket = run->head.source.bucket,
        .owner = arena_copy(&run->arena, act->call.op.documents.bucket.owner), .cipher = run->shop->cipher, .now_ms = run->head.created_ms,
        .day_ms = run->head.day_ms,
    };
    if (run->index > 0) {
        range_begin(act);
    } else {
        files_ask(act, SLICE_EMPTY);
    }
}

static void source_ask(struct job_act *act)
{
    bool has_expiry = (((struct inventory *)act->run->state)->scheduled.order.columns & INVENTORY_BIT(INVENTORY_EXPIRES)) != 0;
    const struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket_id = act->run->head.source.bucket_id,
                                      .from = META_DOC_BIT(META_DOC_OWNERSHIP) | (has_expiry ? META_DOC_BIT(META_DOC_LIFECYCLE) : 0) };
    job_act_query(act, &query, source_answered);
}

static void inventory_begin(struct job_run *run)
{
    schedule_run_begin(run, source_ask);
}

static void inventory_end(struct job_run *run)
{
    struct inventory *inventory = run->state;
    inventory_row_done(&inventory->row);
    inventory_file_done(&inventory->file);
    inventory_manifest_done(&inventory->manifest);
    enc_free(&inventory->scheduled.closed);
    enc_free(&inventory->text);
    enc_free(&inventory->key);
}

const struct job_kind inventory_job = {
    .name = "inventory", .state_bytes = sizeof(struct inventory), .open = inventory_begin, .row = inventory_row,
    .page_end = inventory_page_end, .close = inventory_begin, .end = inventory_end,
};
