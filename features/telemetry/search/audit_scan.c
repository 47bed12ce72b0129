#include "features/telemetry/search/audit_scan.h"

#include "common/base/mem.h"
#include "gateway/s3/s3_time.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define LINE_BYTES_MAX  (256U << 10)
#define CLOCK_MARGIN_MS 900000 /* the clock may have been set back between two records */

struct log_file {
    const char *path;
    struct stat info;
};

/* Newest first. */
struct log_files {
    glob_t rotated;
    struct log_file *files;
    size_t count;
};

/* ---- lines ---- */

/* A record is written when its request ends, so those before it have ended even earlier. */
static bool ends_search(const struct audit_scan *scan, const json_t *record)
{
    const json_t *duration_ms = json_object_get(record, "ms");
    char latest[S3_TIME_ISO_BYTES];
    uint64_t began_ms;
    if (duration_ms == NULL || !audit_filter_is_too_old(&scan->filter, scan->reached) ||
        !s3_time_parse_iso(slice_str(scan->reached), &began_ms)) {
        return false;
    }
    s3_time_iso(began_ms + (uint32_t)json_integer_value(duration_ms) + CLOCK_MARGIN_MS, latest);
    return audit_filter_is_too_old(&scan->filter, latest);
}

static bool record_examine(struct audit_scan *scan, json_t *record, size_t bytes)
{
    if (json_object_get(record, "kind") == NULL) {
        scan->unreadable_count++;
        return true;
    }
    if (strcmp(audit_record_text(record, "kind"), "lost") == 0) {
        scan->lost_count += (uint64_t)json_integer_value(json_object_get(record, "count"));
        return true;
    }
    const char *time = audit_record_text(record, "time");
    (void)snprintf(scan->reached, sizeof(scan->reached), "%s", strlen(time) < sizeof(scan->reached) ? time : "");
    if (audit_filter_matches(&scan->filter, record)) {
        return scan->found(scan, record, bytes);
    }
    scan->is_finished = ends_search(scan, record);
    return !scan->is_finished;
}

void audit_scan_piece(struct audit_scan *scan, struct slice piece)
{
    const bool begins_file = piece.len == scan->offset;
    bool continues = true;
    for (size_t end = piece.len; end > 0 && continues;) {
        const uint8_t *newline = memrchr(piece.data, '\n', end - 1);
        const size_t start = newline != NULL ? (size_t)(newline - piece.data) + 1 : 0, bytes = end - start;
        if (newline == NULL && !begins_file && end < piece.len) {
            return; /* the next piece has all of this line */
        }
        json_t *record = bytes <= LINE_BYTES_MAX ? json_loadb((const char *)piece.data + start, bytes, JSON_ALLOW_NUL, NULL) : NULL;
        continues = bytes == 1 || record_examine(scan, record, bytes);
        json_decref(record);
        scan->offset -= bytes;
        end = start;
    }
}

/* ---- files ---- */

static size_t file_find(const struct log_files *log, uint64_t inode)
{
    size_t at = 0;
    while (at < log->count && log->files[at].info.st_ino != inode) {
        at++;
    }
    return at;
}

static void file_add(struct log_files *log, const char *path)
{
    struct log_file file = { .path = path };
    if (lstat(path, &file.info) == 0 && S_ISREG(file.info.st_mode) && file_find(log, file.info.st_ino) == log->count) {
        log->files[log->count++] = file;
    }
}

static int newest_first(const void *a, const void *b)
{
    const struct log_file *one = a, *other = b;
    if (one->info.st_mtime != other->info.st_mtime) {
        return one->info.st_mtime > other->info.st_mtime ? -1 : 1;
    }
    return strverscmp(one->path, other->path);
}

/* FILE, FILE.1, FILE-20261123. */
static void files_list(struct log_files *log, const char *path)
{
    char *pattern = mem_format("%s[.-][0-9]*", path);
    (void)glob(pattern, 0, NULL, &log->rotated); /* there may be none */
    mem_free(pattern);
    log->files = mem_zalloc((log->rotated.gl_pathc + 1) * sizeof(*log->files));
    file_add(log, path);
    const size_t current_count = log->count;
    for (size_t i = 0; i < log->rotated.gl_pathc; i++) {
        file_add(log, log->rotated.gl_pathv[i]);
    }
    qsort(log->files + current_count, log->count - current_count, sizeof(*log->files), newest_first);
}

static enum errc file_gone(struct error *e)
{
    return error_set(e, ERRC_NOT_FOUND, "an audit file was removed or replaced during the search");
}

static enum errc piece_read(struct audit_scan *scan, int fd, struct error *e)
{
    const size_t bytes = scan->offset < AUDIT_SCAN_BYTES ? scan->offset : AUDIT_SCAN_BYTES;
    uint8_t *piece = mem_alloc(bytes + 1);
    const ssize_t got = pread(fd, piece, bytes, (off_t)(scan->offset - bytes));
    enum errc rc = ERRC_OK;
    if (got == (ssize_t)bytes) {
        audit_scan_piece(scan, slice_of(piece, bytes));
    } else {
        rc = got < 0 ? error_set_sys(e, errno, "read the audit file") : file_gone(e);
    }
    mem_free(piece);
    return rc;
}

static enum errc file_scan(struct audit_scan *scan, const char *path, struct error *e)
{
    struct stat info;
    uint8_t magic[2];
    enum errc rc = ERRC_OK;
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0) {
        return error_set_sys(e, errno, "open '%s'", path);
    }
    if (fstat(fd, &info) != 0 || info.st_ino != scan->inode || scan->offset > (uint64_t)info.st_size) {
        rc = file_gone(e);
    } else if (pread(fd, magic, sizeof(magic), 0) == sizeof(magic) && magic[0] == 0x1f && magic[1] == 0x8b) {
        scan->skipped_file_count++; /* gzip cannot be read backwards */
        scan->offset = 0;
    } else {
        rc = piece_read(scan, fd, e);
    }
    (void)close(fd);
    return rc;
}

static void file_enter(struct audit_scan *scan, const struct log_files *log, size_t at)
{
    scan->is_finished = at == log->count;
    if (!scan->is_finished) {
        scan->inode = log->files[at].info.st_ino;
        scan->offset = (uint64_t)log->files[at].info.st_size;
    }
}

static enum errc files_scan(struct audit_scan *scan, const struct log_files *log, struct error *e)
{
    if (scan->inode == 0) {
        file_enter(scan, log, 0);
    }
    const size_t at = file_find(log, scan->inode);
    if (at == log->count) {
        return scan->is_finished ? ERRC_OK : file_gone(e);
    }
    const enum errc rc = file_scan(scan, log->files[at].path, e);
    if (rc == ERRC_OK && scan->offset == 0 && !scan->is_finished) {
        file_enter(scan, log, at + 1);
    }
    return rc;
}

enum errc audit_scan_run(struct audit_scan *scan, const char *path, struct error *e)
{
    struct log_files log = { .count = 0 };
    files_list(&log, path);
    const enum errc rc = files_scan(scan, &log, e);
    mem_free(log.files);
    globfree(&log.rotated);
    return rc;
}
