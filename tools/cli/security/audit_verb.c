/* `cairn audit find`: the records of audit files that match, by their time. */
#include "common/base/gzip.h"
#include "common/base/mem.h"
#include "common/base/safe_text.h"
#include "common/io/text_input.h"
#include "features/telemetry/search/audit_filter.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/terminal.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define PIECE_BYTES (64u << 10)
#define LINE_BYTES_MAX (1u << 20)
#define FOUND_MAX 100000

struct search {
    const struct command_call *call;
    struct audit_filter filter;
    char *key_text;       /* as a line of the file spells it; NULL: any line may match */
    struct enc safe_key_text; /* the same with unsafe characters escaped: files of earlier releases have them raw */
    struct enc line;      /* its beginning, of the piece before */
    json_t **found;
    size_t count;
    unsigned long long unread, lost;
};

static bool has(const json_t *record, const char *name, const char *wanted)
{
    const char *text = json_string_value(json_object_get(record, name));
    return wanted == NULL || (text != NULL && strcmp(text, wanted) == 0);
}

static const char *who_of(const json_t *record)
{
    return json_is_string(json_object_get(record, "principal")) ? audit_record_user(record) : format_text(record, "principal");
}

static bool holds(struct slice line, const char *text)
{
    return memmem(line.data, line.len, text, strlen(text)) != NULL;
}

static void line_take(struct search *search, struct slice line)
{
    if (line.len == 0 ||
        (search->key_text != NULL && line.data[0] == '{' && line.data[line.len - 1] == '}' && !holds(line, search->key_text) &&
         !holds(line, (const char *)search->safe_key_text.data) && !holds(line, "\"kind\":\"lost\""))) {
        return;
    }
    json_t *record = json_loadb((const char *)line.data, line.len, JSON_ALLOW_NUL, NULL);
    if (json_object_get(record, "kind") == NULL) {
        search->unread++;
    } else if (has(record, "kind", "lost")) {
        search->lost += (unsigned long long)format_number(record, "count");
    } else if (audit_filter_matches(&search->filter, record) && search->count++ < FOUND_MAX) {
        search->found[search->count - 1] = json_incref(record);
    }
    json_decref(record);
}

static bool piece_take(void *data, struct slice piece)
{
    struct search *search = data;
    while (piece.len > 0) {
        const uint8_t *end = memchr(piece.data, '\n', piece.len);
        size_t len = end != NULL ? (size_t)(end - piece.data) : piece.len;
        enc_raw(&search->line, piece.data, search->line.len < LINE_BYTES_MAX ? len : 0);
        piece = slice_skip(piece, end != NULL ? len + 1 : len);
        if (end != NULL) {
            line_take(search, enc_slice(&search->line));
            enc_reset(&search->line);
        }
    }
    return true;
}

static enum errc packed_read(struct search *search, int fd, const char *path, struct error *e)
{
    struct stat info;
    void *bytes = fstat(fd, &info) == 0 ? mmap(NULL, (size_t)info.st_size, PROT_READ, MAP_PRIVATE, fd, 0) : MAP_FAILED;
    if (bytes == MAP_FAILED) {
        return error_set_sys(e, errno, "read '%s'", path);
    }
    bool is_whole = gzip_unpack(slice_of(bytes, (size_t)info.st_size), piece_take, search);
    (void)munmap(bytes, (size_t)info.st_size);
    return is_whole ? ERRC_OK : error_set(e, ERRC_CORRUPT, "'%s' is damaged or truncated", path);
}

static enum errc plain_read(struct search *search, const char *path, struct error *e)
{
    static uint8_t piece[PIECE_BYTES];
    FILE *stream = text_input_open(path);
    if (stream == NULL) {
        return error_set_sys(e, errno, "open '%s'", path);
    }
    for (size_t len; (len = fread(piece, 1, sizeof(piece), stream)) > 0;) {
        (void)piece_take(search, slice_of(piece, len));
    }
    const enum errc rc = ferror(stream) != 0 ? error_set(e, ERRC_IO, "read '%s': %s", path, text_input_cause(errno)) : ERRC_OK;
    text_input_close(stream);
    return rc;
}

static enum errc file_read(struct search *search, const char *path, struct error *e)
{
    uint8_t magic[2];
    int fd = strcmp(path, "-") == 0 ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0) {
        return error_set_sys(e, errno, "open '%s'", path);
    }
    const bool is_packed = pread(fd, magic, sizeof(magic), 0) == sizeof(magic) && magic[0] == 0x1f && magic[1] == 0x8b;
    const enum errc rc = is_packed ? packed_read(search, fd, path, e) : plain_read(search, path, e);
    (void)piece_take(search, slice_str("\n"));
    (void)close(fd);
    return rc;
}

/* FILE, FILE.1, FILE.2.gz, FILE-20261123. */
static enum errc rotated_read(struct search *search, const char *path, struct error *e)
{
    glob_t names = { .gl_pathc = 0 };
    char *pattern = mem_format("%s[.-][0-9]*", path);
    (void)glob(pattern, 0, NULL, &names); /* there may be none */
    enum errc rc = names.gl_pathc > 0 && access(path, F_OK) != 0 ? ERRC_OK : file_read(search, path, e);
    for (size_t i = 0; rc == ERRC_OK && i < names.gl_pathc; i++) {
        rc = file_read(search, names.gl_pathv[i], e);
    }
    globfree(&names);
    mem_free(pattern);
    return rc;
}

static enum errc files_read(struct search *search, struct error *e)
{
    const struct command_call *call = search->call;
    const char *path = getenv("CAIRN_AUDIT_FILE");
    json_t *answer = NULL;
    enum errc rc = ERRC_OK;
    if (call->argument_count > 0) {
        for (unsigned i = 0; rc == ERRC_OK && i < call->argument_count; i++) {
            rc = file_read(search, call->arguments[i], e);
        }
        return rc;
    }
    if (path == NULL && (rc = admin_request(&call->connection, "GET", "/admin/v1/config", NULL, &answer, e)) == ERRC_OK) {
        path = json_string_value(json_object_get(answer, "audit_file"));
    }
    if (rc == ERRC_OK) {
        rc = path != NULL ? rotated_read(search, path, e)
                          : error_set(e, ERRC_INVALID, "this process writes no audit file: start it with --audit-file, or name the files");
    }
    json_decref(answer);
    return rc;
}

/* ---- what was found ---- */

static int by_time(const void *a, const void *b)
{
    const json_t *first = *(json_t *const *)a, *second = *(json_t *const *)b;
    int order = strcmp(format_text(first, "time"), format_text(second, "time"));
    return order != 0 ? order : strverscmp(format_text(first, "id"), format_text(second, "id"));
}

static void field_print(const char *before, const json_t *json, const char *name)
{
    const json_t *text = json_object_get(json, name);
    if (json_is_string(text)) {
        (void)fputs(before, stdout);
        format_key(json_string_value(text), json_string_length(text));
    }
}

static void record_print(const json_t *record)
{
    const json_t *decision = json_object_get(record, "decision");
    (void)printf("%s  %-12s %-15s %3lld  %s%s", format_text(record, "time"), who_of(record), format_text(record, "address"),
                 format_number(record, "status"), format_text(record, "operation"), has(record, "kind", "source") ? " from" : "");
    if (has(record, "kind", "sign-in")) {
        field_print(" to ", record, "protocol");
        field_print(" as ", record, "access_key");
    }
    field_print(" ", record, "bucket");
    field_print("/", record, "key");
    field_print(format_flag(record, "delete_marker") ? "  delete marker " : "  version ", record, "version_id");
    field_print(" ", record, "query");
    field_print(" ", record, "body");
    field_print("  ", record, "error");
    if (decision != NULL && !has(decision, "by", "root")) {
        (void)printf("  (%s", has(decision, "effect", "Allow") ? "allowed" : "denied");
        field_print(" by ", has(decision, "by", "rule") ? NULL : decision, "by");
        field_print(" ", decision, "policy");
        if (format_number(decision, "statement") > 0) {
            (void)printf(", statement %lld", format_number(decision, "statement"));
        }
        field_print(" ", decision, "sid");
        field_print(": ", decision, "reason");
        (void)putchar(')');
    }
    (void)putchar('\n');
}

static void found_print(struct search *search)
{
    qsort(search->found, search->count, sizeof(search->found[0]), by_time);
    for (size_t i = 0; i < search->count; i++) {
        if (i > 0 && json_equal(search->found[i], search->found[i - 1])) { /* a repeat after a failure */
            continue;
        }
        if (search->call->json) {
            terminal_json_print(search->found[i], stdout, JSON_COMPACT);
            (void)putchar('\n');
        } else {
            terminal_format(search->found[i], record_print);
        }
    }
    if (search->count == 0) {
        (void)fprintf(stderr, "cairn: no record matches\n");
    }
    if (search->lost > 0) {
        (void)fprintf(stderr, "cairn: these files say that %llu records were lost\n", search->lost);
    }
    if (search->unread > 0) {
        (void)fprintf(stderr, "cairn: lines that are not audit records: %llu\n", search->unread);
    }
}

static int search_run(struct search *search)
{
    struct error e = ERROR_INIT;
    json_t *key = search->filter.key != NULL ? json_string(search->filter.key) : NULL;
    search->key_text = json_dumps(key, JSON_ENCODE_ANY);
    if (search->key_text != NULL) {
        safe_text_json(&search->safe_key_text, slice_str(search->key_text));
        enc_u8(&search->safe_key_text, 0);
    }
    search->found = mem_zalloc(FOUND_MAX * sizeof(search->found[0]));
    enum errc rc = files_read(search, &e);
    if (rc == ERRC_OK && search->count > FOUND_MAX) {
        rc = error_set(&e, ERRC_LIMIT, "%zu records match, but at most %d can be shown: narrow the search with --since or --until",
                       search->count, FOUND_MAX);
    }
    if (rc == ERRC_OK) {
        found_print(search);
    }
    for (size_t i = 0; i < search->count && i < FOUND_MAX; i++) {
        json_decref(search->found[i]);
    }
    mem_free(search->found);
    enc_free(&search->line);
    enc_free(&search->safe_key_text);
    free(search->key_text);
    json_decref(key);
    return rc == ERRC_OK ? 0 : admin_fail(&e);
}

int audit_find_command(const struct command_call *call)
{
    char since[ADMIN_TIME_BYTES], until[ADMIN_TIME_BYTES];
    struct search search = { .call = call,
                             .filter = { .key = command_value(call, "--key"),
                                         .bucket = command_value(call, "--bucket"),
                                         .user = command_value(call, "--user"),
                                         .operation = command_value(call, "--operation"),
                                         .since = admin_time_value(call, "--since", since),
                                         .until = admin_time_value(call, "--until", until),
                                         .refused = command_has(call, "--refused") } };
    if (!audit_filter_has_valid_times(&search.filter)) {
        return admin_usage_fail("--since and --until need a time in UTC, such as 2026-11-23 or 2026-11-23T03:20:00Z, or an age such as 1h");
    }
    return search_run(&search);
}
