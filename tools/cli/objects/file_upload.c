/*
 * A part of a regular file is read twice, for its checksum and to send it, and so needs no buffer of its size. The server refuses the
 * part if the two reads differ. A part of a stream is kept in memory, so that its request can be repeated.
 */
#include "tools/cli/objects/file_upload.h"

#include "common/base/checksum.h"
#include "common/base/mem.h"
#include "tools/cli/objects/media_type.h"
#include "tools/cli/objects/move_source.h"
#include "tools/cli/objects/multipart.h"

#include <errno.h>
#include <poll.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define READ_BYTES      (64u << 10)
#define POLL_MS         100

struct part {
    struct file_upload *upload;
    struct part *next;
    unsigned number;
    uint64_t offset, size_bytes, sent_bytes;
    uint8_t *buffer; /* only for a stream */
    struct checksum_value checksum;
    char *etag;
};

struct file_upload {
    struct copy_item item;
    struct object_url url;
    int fd;
    struct stat opened;
    bool is_stream;
    struct multipart multipart; /* without an ID: a single PutObject */
    struct part *first, *last;
    unsigned part_count;
    uint64_t size_bytes; /* of the parts so far */
};

/* ---- the source ---- */

static void unchanged_check(struct file_upload *upload)
{
    struct stat now;
    if (upload->is_stream || S_ISDIR(upload->opened.st_mode)) {
        return;
    }
    if (fstat(upload->fd, &now) != 0 || now.st_size != upload->opened.st_size || now.st_mtim.tv_sec != upload->opened.st_mtim.tv_sec ||
        now.st_mtim.tv_nsec != upload->opened.st_mtim.tv_nsec) {
        copy_item_fail(&upload->item, &(struct error){ .code = ERRC_CONFLICT, .text = "the file changed during the upload" });
    }
}

static void read_fail(struct file_upload *upload, int number)
{
    struct error e = ERROR_INIT;
    unchanged_check(upload);
    (void)error_set_sys(&e, number, "cannot read it");
    copy_item_fail(&upload->item, &e);
}

/* Returns 0 if the upload has failed. */
static size_t part_read(const struct part *part, uint64_t at, uint8_t *bytes, size_t most)
{
    const size_t wanted = MIN(most, part->size_bytes - at);
    if (!copy_item_goes_on(&part->upload->item)) {
        return 0;
    }
    if (part->buffer != NULL) {
        memcpy(bytes, part->buffer + at, wanted);
        return wanted;
    }
    const ssize_t got = pread(part->upload->fd, bytes, wanted, (off_t)(part->offset + at));
    if (got <= 0) {
        read_fail(part->upload, got < 0 ? errno : ENODATA);
        return 0;
    }
    return (size_t)got;
}

static void stream_fill(struct part *part, uint64_t part_bytes)
{
    struct file_upload *upload = part->upload;
    part->buffer = mem_alloc(part_bytes);
    while (part->size_bytes < part_bytes && copy_item_goes_on(&upload->item)) {
        if (poll(&(struct pollfd){ .fd = upload->fd, .events = POLLIN }, 1, POLL_MS) <= 0) {
            continue;
        }
        const ssize_t got = read(upload->fd, part->buffer + part->size_bytes, part_bytes - part->size_bytes);
        if (got == 0) {
            return;
        }
        if (got > 0) {
            part->size_bytes += (uint64_t)got;
        } else if (errno != EINTR && errno != EAGAIN) {
            read_fail(upload, errno);
        }
    }
}

/* Appends the next part, and returns whether more may follow. */
static bool part_append(struct file_upload *upload)
{
    struct part *part = mem_alloc(sizeof(*part));
    *part = (struct part){ .upload = upload, .number = ++upload->part_count, .offset = upload->size_bytes };
    if (upload->last == NULL) {
        upload->first = part;
    } else {
        upload->last->next = part;
    }
    upload->last = part;

    const uint64_t file_bytes = S_ISREG(upload->opened.st_mode) ? (uint64_t)upload->opened.st_size : 0;
    const uint64_t part_bytes = multipart_part_bytes(upload->item.batch, file_bytes);
    if (upload->is_stream) {
        stream_fill(part, part_bytes);
    } else {
        part->size_bytes = MIN(part_bytes, file_bytes - part->offset);
    }
    upload->size_bytes += part->size_bytes;
    return upload->is_stream ? part->size_bytes == part_bytes : upload->size_bytes < file_bytes;
}

/* ---- the object ---- */

static void object_headers(const struct file_upload *upload, struct s3_call *request)
{
    const struct copy_options *options = &upload->item.batch->options;
    const char *type = options->content_type != NULL ? options->content_type : media_type_of(upload->url.key);
    s3_call_header(request, "Content-Type", slice_str(type));
    if (options->storage_class != NULL) {
        s3_call_header(request, "x-amz-storage-class", slice_str(options->storage_class));
    }
}

static void parts_begin(struct file_upload *upload, struct s3_session *session)
{
    struct s3_call request;
    multipart_create_init(&upload->multipart, &request);
    object_headers(upload, &request);
    multipart_create(&upload->multipart, session, &request);
    s3_call_end(&request);
}

static void parts_complete(struct file_upload *upload, struct s3_session *session)
{
    struct enc parts = ENC_INIT;
    struct checksum_fold fold;
    struct checksum_value whole;
    checksum_fold_init(&fold, MULTIPART_CHECKSUM, CHECKSUM_FULL_OBJECT);
    for (const struct part *part = upload->first; part != NULL; part = part->next) {
        checksum_fold_part(&fold, part->checksum.bytes, part->size_bytes);
        multipart_part_list(&parts, part->number, part->etag);
    }
    checksum_fold_final(&fold, &whole);
    multipart_complete(&upload->multipart, session, enc_slice(&parts), &whole);
    enc_free(&parts);
}

static void parts_end(struct file_upload *upload, struct s3_session *session)
{
    unchanged_check(upload);
    if (copy_item_goes_on(&upload->item)) {
        parts_complete(upload, session);
    }
    if (upload->item.has_failed) {
        multipart_abort(&upload->multipart, session);
    }
}

static void upload_release(struct file_upload *upload, struct s3_session *session)
{
    if (!copy_item_release(&upload->item)) {
        return;
    }
    if (upload->multipart.id != NULL) {
        parts_end(upload, session);
    }
    if (upload->item.batch->options.is_move && !upload->item.has_failed) {
        move_source_unlink(&upload->item, &upload->opened, upload->size_bytes);
    }
    copy_item_end(&upload->item, upload->size_bytes);
    while (upload->first != NULL) {
        struct part *part = upload->first;
        upload->first = part->next;
        mem_free(part->etag);
        mem_free(part);
    }
    (void)close(upload->fd);
    mem_free(upload->multipart.id);
    mem_free(upload);
}

/* ---- one part ---- */

static size_t body_read(void *data, uint8_t *bytes, size_t most)
{
    struct part *part = data;
    const size_t len = part_read(part, part->sent_bytes, bytes, most);
    part->sent_bytes += len;
    copy_batch_progress(part->upload->item.batch, (int64_t)len);
    return len;
}

static bool body_rewind(void *data)
{
    struct part *part = data;
    copy_batch_progress(part->upload->item.batch, -(int64_t)part->sent_bytes);
    part->sent_bytes = 0;
    return true;
}

static void part_sum(struct part *part)
{
    uint8_t bytes[READ_BYTES];
    struct checksum sum;
    checksum_init(&sum, MULTIPART_CHECKSUM);
    for (uint64_t at = 0; at < part->size_bytes && !part->upload->item.has_failed;) {
        const size_t len = part_read(part, at, bytes, sizeof(bytes));
        checksum_update(&sum, bytes, len);
        at += len;
    }
    part->checksum = (struct checksum_value){ .kind = MULTIPART_CHECKSUM, .type = CHECKSUM_FULL_OBJECT };
    checksum_final(&sum, part->checksum.bytes);
    checksum_done(&sum);
}

static void part_request(struct part *part, struct s3_call *request)
{
    const struct file_upload *upload = part->upload;
    if (upload->multipart.id != NULL) {
        multipart_part_init(&upload->multipart, request, part->number);
    } else {
        s3_call_for(request, "PUT", &upload->url);
        object_headers(upload, request);
        copy_item_guard(&upload->item, request);
    }
    multipart_checksum_attach(request, &part->checksum);
    request->length = part->size_bytes;
    request->read = body_read;
    request->rewind = body_rewind;
    request->data = part;
    request->result_header = "ETag";
}

static void part_send(struct part *part, struct s3_session *session)
{
    struct error e = ERROR_INIT;
    struct s3_call request;
    part_request(part, &request);
    if (s3_session_run(session, &request, &e) == ERRC_OK) {
        const struct slice etag = s3_call_answer_header(&request, "ETag");
        part->etag = mem_format("%.*s", (int)etag.len, (const char *)etag.data);
    } else if (request.status != 412 || !S_ISDIR(part->upload->opened.st_mode)) { /* folders merge */
        unchanged_check(part->upload); /* explains a wrong checksum better than the server can */
        copy_refusal_explain(&request, &e);
        copy_item_fail(&part->upload->item, &e);
    }
    s3_call_end(&request);
}

static void part_run(struct s3_session *session, void *data)
{
    struct part *part = data;
    part_sum(part);
    unchanged_check(part->upload);
    if (copy_item_goes_on(&part->upload->item)) {
        part_send(part, session);
    }
    mem_free(part->buffer);
    upload_release(part->upload, session);
}

void file_upload_start(struct copy_batch *batch, int fd, const char *name, const struct object_url *url)
{
    static const struct error too_long = { .code = ERRC_LIMIT, .text = "the stream needs over 10,000 parts: use a larger --part-size" };
    struct file_upload *upload = mem_alloc(sizeof(*upload));
    *upload = (struct file_upload){ .url = *url, .fd = fd };
    upload->multipart = (struct multipart){ .item = &upload->item, .url = &upload->url };
    copy_item_init(&upload->item, batch, mem_strdup(name));
    if (fstat(fd, &upload->opened) != 0) {
        read_fail(upload, errno);
    }
    /* Files in /proc claim to be empty, and a file on standard input may have been read in part. */
    const bool is_sized = S_ISREG(upload->opened.st_mode) && upload->opened.st_size > 0 && lseek(fd, 0, SEEK_CUR) == 0;
    const bool is_marker = S_ISDIR(upload->opened.st_mode) && object_key_is_folder(url->key);
    upload->is_stream = !is_sized && !is_marker;

    for (bool has_more = true; has_more && copy_item_goes_on(&upload->item);) {
        has_more = part_append(upload);
        if (has_more && upload->part_count == 1) {
            parts_begin(upload, batch->main_session);
        } else if (has_more && upload->part_count == MULTIPART_PARTS_MAX) {
            copy_item_fail(&upload->item, &too_long);
        }
        copy_item_submit(&upload->item, batch->main_session, part_run, upload->last);
    }
    upload_release(upload, batch->main_session);
}
