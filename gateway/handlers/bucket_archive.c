/*
 * GetBucketArchive: the objects under a prefix as one ZIP archive (docs/reference/s3.md).
 *
 *   a page is listed -> head -> each of its objects (inner_get.h) -> the next page ... -> the report of refusals -> the directory
 *
 * A selection is a list of such prefixes and of single keys, which are taken in turn.
 * r->out collects the bytes between two objects. The directory comes last, so a response that is cut is never a valid archive.
 */
#include "gateway/request/operations.h"

#include "common/base/safe_text.h"
#include "common/base/zip_name.h"
#include "common/base/zip_writer.h"
#include "gateway/handlers/archive_outcome.h"
#include "gateway/handlers/archive_selection.h"
#include "gateway/request/access/access_renewal.h"
#include "gateway/request/gateway_state.h"
#include "gateway/request/object/inner_get.h"
#include "gateway/request/request_migration.h"
#include "gateway/s3/s3_uri.h"

#include <ctype.h>

#define REPORT_NAME            "CAIRN-ERRORS.txt"
#define ID_PARAMETER           "x-cairn-archive-id"
#define REPORT_BYTES_MAX       (1U << 20) /* further refusals are only counted */
#define PAGE_KEYS              250
#define PAGE_ARENA_BYTES       (4U << 20)
#define FLUSH_BYTES            (64U << 10)
#define PAUSE_MS               100
#define PAUSES_MAX             600 /* in a row */

struct archive_page {
    struct meta_op op;
    struct arena arena;
    uint32_t at;
    bool is_first;
};

struct archive {
    struct inner_get get;
    struct request *request;
    struct slice prefix, folder_name;
    size_t folder_bytes; /* of the prefix, through its last slash */
    struct archive_selection selection;
    size_t begun_count; /* of the selection's names */
    struct enc item;    /* the prefix that is being listed, or the selected file's key */
    bool is_file_due;   /* `item` is that of a file that has not been read yet */
    bool is_item_paid;  /* the object or selected folder that is next */
    struct archive_page page;
    struct access_renewal renewal;
    struct principal *caller;
    struct timer next_step;
    unsigned pause_count;

    struct zip_writer zip;
    struct zip_entry entry;
    struct enc entry_name, report;
    size_t entry_at; /* where the entry's header begins in r->out */
    struct slice id;
    struct archive_outcome outcome;
    bool has_report, is_complete;
};

static void archive_step(struct archive *archive);

static void archive_cut(struct archive *archive, const char *cause)
{
    request_cause(archive->request, cause);
    request_cut(archive->request);
}

static void on_next_step(struct task *task)
{
    archive_step(container_of(task, struct archive, next_step.task));
}

static void archive_pause(struct archive *archive)
{
    if (++archive->pause_count > PAUSES_MAX) {
        archive_cut(archive, "the archive has made no progress for a minute");
    } else {
        timer_start(archive->request->executor, &archive->next_step, PAUSE_MS);
    }
}

static void on_flushed(void *data, struct http_request *http, enum errc code)
{
    struct archive *archive = data;
    (void)http;
    enc_reset(&archive->request->out);
    if (code != ERRC_OK) {
        request_cut(archive->request);
    } else if (archive->is_complete) {
        archive->outcome.phase = ARCHIVE_FINISHED;
        request_finish(archive->request);
    } else {
        archive_step(archive);
    }
}

static void archive_flush(struct archive *archive)
{
    struct request *r = archive->request;
    http_body_write(r->http, &(struct http_part){ enc_slice(&r->out), NULL }, 1, on_flushed, archive);
}

/* False: the archive goes on later. Its client gets what there is, because a low rate may take longer than its time-out to fill r->out. */
static bool item_pay(struct archive *archive)
{
    struct request *r = archive->request;
    const uint64_t wait_ms = archive->is_item_paid ? 0 : request_rate_item(r, BATCH_WAITS);
    archive->is_item_paid = wait_ms == 0;
    if (archive->is_item_paid) {
        return true;
    }
    if (http_client_has_ended(r->http)) {
        request_cut(r);
    } else if (r->out.len > 0) {
        archive_flush(archive);
    } else {
        timer_start(r->executor, &archive->next_step, wait_ms);
    }
    return false;
}

/* ---- objects ---- */

static struct slice current_key(const struct archive *archive)
{
    return archive->is_file_due ? enc_slice(&archive->item) : archive->page.op.list.entries[archive->page.at].key;
}

static struct slice entry_name_make(struct archive *archive, bool is_empty)
{
    const struct slice rest = slice_skip(current_key(archive), archive->folder_bytes);
    struct enc path = ENC_INIT;
    enc_raw(&path, archive->folder_name.data, archive->folder_name.len);
    enc_u8(&path, '/');
    enc_raw(&path, rest.data, rest.len);
    enc_reset(&archive->entry_name);
    zip_name_write(&archive->entry_name, enc_slice(&path), is_empty);
    enc_free(&path);
    return enc_slice(&archive->entry_name);
}

static void on_object_opened(struct request *r)
{
    struct archive *archive = r->state;
    const struct meta_row *row = &archive->get.reply.row;
    archive->entry =
        (struct zip_entry){ .name = entry_name_make(archive, row->size == 0), .size_bytes = row->size, .mtime_ms = row->mtime_ms };
    zip_writer_begin(&archive->zip, &archive->entry);
    inner_get_send(r, enc_slice(&r->out));
}

static void entry_end(struct archive *archive)
{
    if (archive->entry.size_bytes > 0) {
        enc_reset(&archive->request->out); /* it was the preamble */
    }
    archive->entry.crc = archive->get.section.crc;
    zip_writer_end(&archive->zip, &archive->entry);
    archive->outcome.sent_count++;
}

static void refusal_note(struct archive *archive, struct slice key, const char *reason)
{
    struct archive_outcome *outcome = &archive->outcome;
    for (size_t i = 0; outcome->missing_count == 0 && i + 1 < sizeof(outcome->reason) && reason[i] != '\0'; i++) {
        outcome->reason[i] = isprint((unsigned char)reason[i]) ? reason[i] : '?';
    }
    outcome->missing_count++;
    if (archive->report.len < REPORT_BYTES_MAX) {
        safe_text_terminal(&archive->report, key);
        enc_format(&archive->report, "\t%s\n", reason);
    }
}

static void on_object_done(struct request *r, enum inner_get_result result)
{
    struct archive *archive = r->state;
    switch (result) {
    case INNER_GET_SENT:
        entry_end(archive);
        break;
    case INNER_GET_REFUSED:
        r->out.len = archive->entry_at;
        refusal_note(archive, current_key(archive), archive->get.reason);
        break;
    case INNER_GET_BUSY:
        r->out.len = archive->entry_at;
        archive_pause(archive);
        return;
    case INNER_GET_BROKEN:
        archive_cut(archive, archive->get.reason);
        return;
    }
    archive->pause_count = 0;
    archive->is_item_paid = false;
    archive->page.at += !archive->is_file_due;
    archive->is_file_due = false;
    executor_post(r->executor, &archive->next_step.task); /* the callers of this function still refer to the old stream */
}

static void on_renewed(struct request *r, enum renewal_verdict verdict)
{
    switch (verdict) {
    case RENEWAL_KEPT:
        archive_step(r->state);
        break;
    case RENEWAL_UNKNOWN:
        archive_pause(r->state);
        break;
    case RENEWAL_LOST:
        archive_cut(r->state, "the caller has lost the right to list the bucket");
        break;
    }
}

/* A path may have been bound since the request began. The gateway renews its list every second. */
static bool knows_transforms(const struct request *r)
{
    return leased_cache_state(&r->gateway->transforms.cache, env_now_ns(request_config(r)->env)) != LEASED_EXPIRED;
}

static void object_next(struct archive *archive)
{
    if (!request_memory_hold(archive->request, POOL_DIRECTORIES, archive->zip.entries.len)) {
        archive_cut(archive, archive->request->err.message);
    } else if (access_renewal_is_due(&archive->renewal)) {
        access_renewal_start(&archive->renewal);
    } else if (!knows_transforms(archive->request)) {
        archive_pause(archive);
    } else if (item_pay(archive)) {
        archive->entry_at = archive->request->out.len;
        inner_get_start(archive->request, current_key(archive), archive->caller);
    }
}

/* ---- pages ---- */

static void head_send(struct archive *archive)
{
    struct request *r = archive->request;
    struct enc disposition = ENC_INIT;
    enc_format(&disposition, "attachment; filename*=UTF-8''");
    s3_uri_encode(&disposition, archive->folder_name, false);
    enc_format(&disposition, ".zip");
    (void)request_header(r, "Content-Disposition", enc_slice(&disposition)); /* encoded, so it is valid */
    enc_free(&disposition);
    request_header_str(r, "Content-Type", "application/zip");
    request_header_str(r, "Cache-Control", "no-store");
    request_header_str(r, "X-Accel-Buffering", "no");
    request_reply_start(r, 200, (uint64_t)HTTP_LENGTH_UNKNOWN);
}

static void page_fail(struct archive *archive, const struct meta_op *op)
{
    if (archive->request->replied) {
        archive_cut(archive, "the bucket could not be listed to its end");
    } else if (op->status != ERRC_OK) {
        request_fail_errc(archive->request, op->status, &op->error);
    } else {
        request_fail_outcome(archive->request, (enum meta_outcome)op->list.outcome);
    }
}

static void on_page(struct meta_op *op)
{
    struct archive *archive = op->data;
    if (op->status != ERRC_OK || op->list.outcome != META_OK) {
        page_fail(archive, op);
        return;
    }
    if (!archive->request->replied) {
        head_send(archive);
    }
    if (archive->selection.count > 0 && archive->page.is_first && op->list.count == 0) {
        refusal_note(archive, enc_slice(&archive->item), "NoSuchKey: The folder does not exist.");
    }
    archive_step(archive);
}

static void page_ask(struct archive *archive, struct slice marker)
{
    struct request *r = archive->request;
    const struct meta_query query = {
        .type = META_QRY_LIST, .bucket_id = r->bucket.id, .prefix = enc_slice(&archive->item), .marker = marker, .limit = PAGE_KEYS
    };
    archive->page.at = 0;
    archive->page.is_first = marker.len == 0;
    arena_init(&archive->page.arena, PAGE_ARENA_BYTES);
    meta_op_init(&archive->page.op, r->executor, &archive->page.arena, on_page, archive);
    request_migration_read(r, &archive->page.op, &query);
}

static void page_release(struct archive_page *page)
{
    meta_op_release(&page->op);
    arena_done(&page->arena);
    *page = (struct archive_page){ .at = 0 };
}

static void page_next(struct archive *archive)
{
    ASSERT(archive->page.at > 0); /* a truncated page is never empty */
    const struct slice last = archive->page.op.list.entries[archive->page.at - 1].key;
    struct enc marker = ENC_INIT;
    enc_raw(&marker, last.data, last.len);
    page_release(&archive->page);
    page_ask(archive, enc_slice(&marker));
    enc_free(&marker);
}

/* ---- the whole ---- */

static void item_begin(struct archive *archive, struct slice name)
{
    page_release(&archive->page);
    enc_reset(&archive->item);
    enc_raw(&archive->item, archive->prefix.data, archive->prefix.len);
    enc_raw(&archive->item, name.data, name.len);
    if (archive->selection.count == 0 || archive_name_is_folder(name)) {
        page_ask(archive, SLICE_EMPTY);
        return;
    }
    archive->is_file_due = true;
    executor_post(archive->request->executor, &archive->next_step.task);
}

static void name_next(struct archive *archive)
{
    const struct slice name = archive->selection.names[archive->begun_count];
    if (archive_name_is_folder(name) && !item_pay(archive)) {
        return;
    }
    archive->is_item_paid = false;
    archive->begun_count++;
    item_begin(archive, name);
}

static void ending_send(struct archive *archive)
{
    if (archive->outcome.missing_count > 0 && !archive->has_report) {
        enc_format(&archive->report, "\nObjects that are missing from this archive: %llu\n",
                   (unsigned long long)archive->outcome.missing_count);
        zip_writer_add(&archive->zip, REPORT_NAME, enc_slice(&archive->report));
        archive->has_report = true;
    }
    archive->is_complete = zip_writer_directory(&archive->zip, FLUSH_BYTES);
    archive_flush(archive);
}

static void archive_step(struct archive *archive)
{
    struct request *r = archive->request;
    const struct meta_list_reply *list = &archive->page.op.list;
    if (request_gone(r) || atomic_load(&r->gateway->stops)) {
        request_cut(r);
    } else if (r->out.len >= FLUSH_BYTES) {
        archive_flush(archive);
    } else if (archive->is_file_due || archive->page.at < list->count) {
        object_next(archive);
    } else if (list->truncated) {
        page_next(archive);
    } else if (archive->begun_count < archive->selection.count) {
        name_next(archive);
    } else {
        ending_send(archive);
    }
}

static void archive_cleanup(struct request *r)
{
    struct archive *archive = r->state;
    if (archive->outcome.phase == ARCHIVE_RUNNING) {
        archive->outcome.phase = ARCHIVE_CUT;
    }
    archive_outcome_put(archive->caller, archive->id, &archive->outcome);
    page_release(&archive->page);
    principal_unref(archive->caller);
    zip_writer_free(&archive->zip);
    enc_free(&archive->item);
    enc_free(&archive->entry_name);
    enc_free(&archive->report);
}

static enum s3_error request_check(struct request *r, struct slice prefix)
{
    if (prefix.len > KEY_BYTES_MAX || !s3_utf8_valid(prefix)) {
        return s3_fail(&r->err, S3_ERROR_INVALID_ARGUMENT, "The prefix must be valid UTF-8 of at most 1,024 bytes.");
    }
    /* A policy may allow a listing only with a delimiter or with max-keys, which would have no effect here. */
    for (size_t i = 0; i < r->s3.param_count; i++) {
        const struct slice name = r->s3.params[i].name;
        if (!slice_equal_str(name, "cairn-archive") && !slice_equal_str(name, "prefix") && !s3_name_starts(name, "x-")) {
            return s3_fail(&r->err, S3_ERROR_INVALID_ARGUMENT, "The only parameter of an archive is prefix.");
        }
    }
    return S3_ERROR_NONE;
}

/* All entries are in one folder, named after the last one in the prefix or else after the bucket. No key can thus replace the report. */
static void folder_find(struct archive *archive)
{
    for (size_t at = 0; at < archive->prefix.len; at++) {
        if (archive->prefix.data[at] == '/') {
            archive->folder_name = slice_of(archive->prefix.data + archive->folder_bytes, at - archive->folder_bytes);
            archive->folder_bytes = at + 1;
        }
    }
    if (archive->folder_name.len == 0) {
        archive->folder_name = archive->request->s3.bucket;
    }
}

static void archive_begin(struct request *r)
{
    struct archive *archive = r->state;
    const struct s3_param *id = s3_param_get(&r->s3, ID_PARAMETER);
    r->cleanup = archive_cleanup;
    archive->request = r;
    archive->get.opened = on_object_opened;
    archive->get.done = on_object_done;
    archive->next_step.task.run = on_next_step;
    archive->zip.out = &r->out;
    archive->caller = principal_ref(r->auth.principal);
    access_renewal_init(&archive->renewal, r, on_renewed);
    archive->renewal.caller = &archive->caller;
    archive->id = id != NULL ? id->value : SLICE_EMPTY;
    archive->outcome.phase = ARCHIVE_RUNNING;
    archive_outcome_put(archive->caller, archive->id, &archive->outcome);
    folder_find(archive);
    if (archive->selection.count == 0) {
        item_begin(archive, SLICE_EMPTY);
        return;
    }
    head_send(archive);
    archive_step(archive);
}

static void on_selection(struct request *r)
{
    struct archive *archive = r->state;
    const size_t before_bytes = r->scratch.used_bytes;
    if (archive_selection_read(&r->scratch, r->body.document, archive->prefix.len, &archive->selection, &r->err) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    if (!request_memory_hold(r, POOL_SELECTIONS, r->scratch.used_bytes - before_bytes)) {
        request_fail(r);
        return;
    }
    /* A download can take hours, and must not hold the memory that the documents of all requests share. */
    upload_body_done(&r->body);
    request_memory_release(r, POOL_DOCUMENTS);
    r->body = (struct upload_body){ .seen_bytes = r->body.seen_bytes };
    archive_begin(r);
}

void bucket_archive(struct request *r)
{
    const struct s3_param *prefix = s3_param_get(&r->s3, "prefix");
    const bool has_selection = slice_equal_str(r->s3.method, "POST");
    struct archive *archive = r->state = request_zalloc(r, sizeof(*archive));
    archive->prefix = prefix != NULL ? prefix->value : SLICE_EMPTY;
    if (request_check(r, archive->prefix) != S3_ERROR_NONE ||
        (has_selection && upload_body_prepare_document(r, ARCHIVE_SELECTION_BYTES_MAX, false) != S3_ERROR_NONE)) {
        request_fail(r);
    } else if (has_selection) {
        request_bucket_document(r, on_selection);
    } else {
        archive_begin(r);
    }
}
