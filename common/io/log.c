#include "common/io/log.h"

#include "common/io/log_recent.h"

#include "common/base/assert.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#define LOG_TAIL "...\n" /* of a line that was cut */
#define LOG_JSON_TAIL ",\"truncated\":true}\n"

struct log_line {
    size_t len;
    bool is_cut, is_json;
    char text[LOG_LINE_BYTES_MAX];
};

static atomic_int log_fd = 2;
static atomic_int log_level = LOG_LEVEL_INFO;
static pthread_mutex_t log_lock = PTHREAD_MUTEX_INITIALIZER; /* from the look at the descriptor to the end of the write */
static uint64_t log_dropped;                                 /* lines since the last one written; under the lock */
STATIC_ASSERT(LOG_LINE_BYTES_MAX <= PIPE_BUF, "a pipe that polls as writable takes this much");

void log_set_level(enum log_level level)
{
    atomic_store(&log_level, (int)level);
}

static const char *process_name;

void log_set_process(const char *name)
{
    process_name = name;
}

static bool writes_json;

void log_set_json(bool is_json)
{
    writes_json = is_json;
}

void log_set_fd(int fd)
{
    atomic_store(&log_fd, fd);
}

bool log_is_on(enum log_level level)
{
    return (int)level >= atomic_load_explicit(&log_level, memory_order_relaxed);
}

static void line_add(struct log_line *line, const char *text, size_t len)
{
    size_t room = sizeof(line->text) - (line->is_json ? sizeof(LOG_JSON_TAIL) : sizeof(LOG_TAIL)) - line->len;
    if (len > room) {
        line->is_cut = true;
        return; /* whole pieces only: an escape is never cut in two */
    }
    memcpy(line->text + line->len, text, len);
    line->len += len;
}

static void line_add_text(struct log_line *line, const char *text)
{
    line_add(line, text, strlen(text));
}

static bool needs_quotes(struct slice value)
{
    for (size_t i = 0; i < value.len; i++) {
        uint8_t byte = value.data[i];
        if (byte <= ' ' || byte >= 0x7f || byte == '"' || byte == '=' || byte == '\\') {
            return true;
        }
    }
    return value.len == 0;
}

static void line_add_escaped(struct log_line *line, struct slice value)
{
    line_add(line, "\"", 1);
    for (size_t i = 0; i < value.len && !line->is_cut; i++) {
        uint8_t byte = value.data[i];
        char escape[8];
        if (byte == '"' || byte == '\\') {
            escape[0] = '\\';
            escape[1] = (char)byte;
            line_add(line, escape, 2);
        } else if (byte < ' ' || byte >= 0x7f) {
            (void)snprintf(escape, sizeof(escape), "\\x%02x", byte);
            line_add(line, escape, 4);
        } else {
            line_add(line, (const char *)&value.data[i], 1);
        }
    }
    line_add(line, "\"", 1);
}

/* The length of the multi-byte character that `text` begins with; 0 if there is none (RFC 3629, section 4). */
static size_t utf8_length(struct slice text)
{
    const uint8_t first = text.data[0];
    const size_t len = 2u + (first >= 0xe0) + (first >= 0xf0);
    if (first < 0xc2 || first > 0xf4 || len > text.len) {
        return 0;
    }
    for (size_t i = 1; i < len; i++) {
        if ((text.data[i] & 0xc0) != 0x80) {
            return 0;
        }
    }
    const uint8_t second = text.data[1];
    const bool is_overlong = (first == 0xe0 && second < 0xa0) || (first == 0xf0 && second < 0x90);
    const bool is_excluded = (first == 0xed && second > 0x9f) || (first == 0xf4 && second > 0x8f);
    return is_overlong || is_excluded ? 0 : len;
}

static void line_add_json_string(struct log_line *line, struct slice value)
{
    line_add(line, "\"", 1);
    while (value.len > 0 && !line->is_cut) {
        const uint8_t byte = value.data[0];
        const size_t plain = byte >= ' ' && byte < 0x7f && byte != '"' && byte != '\\' ? 1 : utf8_length(value);
        if (plain > 0) {
            line_add(line, (const char *)value.data, plain);
        } else {
            char escape[8];
            (void)snprintf(escape, sizeof(escape), "\\u%04x", byte);
            line_add_text(line, escape);
        }
        value = slice_skip(value, plain > 0 ? plain : 1);
    }
    line_add(line, "\"", 1);
}

static void line_add_number(struct log_line *line, uint64_t number, unsigned digits_min)
{
    char digits[20];
    size_t at = sizeof(digits);
    for (; number > 0 || digits_min > sizeof(digits) - at; number /= 10) {
        digits[--at] = (char)('0' + number % 10);
    }
    line_add(line, digits + at, sizeof(digits) - at);
}

static void line_add_value(struct log_line *line, const struct log_field *field)
{
    switch (field->kind) {
    case LOG_FIELD_SLICE:
        if (line->is_json) {
            line_add_json_string(line, field->text);
        } else if (needs_quotes(field->text)) {
            line_add_escaped(line, field->text);
        } else {
            line_add(line, (const char *)field->text.data, field->text.len);
        }
        break;
    case LOG_FIELD_U64:
        line_add_number(line, field->number, 1);
        break;
    case LOG_FIELD_I64:
        line_add(line, "-", (int64_t)field->number < 0);
        line_add_number(line, (int64_t)field->number < 0 ? -field->number : field->number, 1);
        break;
    case LOG_FIELD_MICROS:
        line_add_number(line, field->number / 1000u, 1);
        line_add(line, ".", 1);
        line_add_number(line, field->number % 1000u, 3);
        break;
    }
}

/* A member that does not fit is left out whole, so that the line stays valid JSON. */
static void line_add_member(struct log_line *line, const struct log_field *field)
{
    const size_t len_before = line->len;
    const bool was_cut = line->is_cut;
    line->is_cut = false;
    line_add_text(line, ",\"");
    line_add_text(line, field->key);
    line_add_text(line, strcmp(field->key, "level") == 0 ? "_\":" : "\":"); /* it must not replace the line's own level */
    line_add_value(line, field);
    if (line->is_cut) {
        line->len = len_before;
    }
    line->is_cut = line->is_cut || was_cut;
}

static void line_add_field(struct log_line *line, const struct log_field *field)
{
    if (line->is_json) {
        line_add_member(line, field);
        return;
    }
    line_add(line, " ", 1);
    line_add_text(line, field->key);
    line_add(line, "=", 1);
    line_add_value(line, field);
}

static void line_begin(struct log_line *line, bool is_json, enum log_level level, const struct log_field *fields, size_t count)
{
    static const char *const names[] = { "debug", "info", "warn", "error" };
    static __thread struct {
        time_t second;
        char text[80];
    } stamp; /* the last of this thread: many lines are of one second */
    struct timespec now;
    (void)clock_gettime(CLOCK_REALTIME, &now);
    if (now.tv_sec != stamp.second) {
        struct tm utc;
        stamp.second = now.tv_sec;
        (void)gmtime_r(&now.tv_sec, &utc);
        (void)snprintf(stamp.text, sizeof(stamp.text), "%04d-%02d-%02dT%02d:%02d:%02d.", utc.tm_year + 1900, utc.tm_mon + 1,
                       utc.tm_mday, utc.tm_hour, utc.tm_min, utc.tm_sec);
    }
    line->len = 0;
    line->is_cut = false;
    line->is_json = is_json;
    line_add_text(line, is_json ? "{\"time\":\"" : "");
    line_add_text(line, stamp.text);
    line_add_number(line, (uint64_t)now.tv_nsec / 1000000, 3);
    line_add_text(line, is_json ? "Z\",\"level\":\"" : "Z level=");
    line_add_text(line, names[level]);
    line_add_text(line, is_json ? "\"" : "");
    for (size_t i = 0; i < count; i++) {
        line_add_field(line, &fields[i]);
    }
    if (process_name != NULL) {
        const struct log_field process = log_text("process", process_name);
        line_add_field(line, &process);
    }
}

static void line_end(struct log_line *line)
{
    const char *tail = line->is_cut ? LOG_TAIL : "\n";
    if (line->is_json) {
        tail = line->is_cut ? LOG_JSON_TAIL : "}\n";
    }
    memcpy(line->text + line->len, tail, strlen(tail));
    line->len += strlen(tail);
}

/* False: the site has had its lines of this second. Else *ret_suppressed counts those left out before. */
static bool site_admits(struct log_site *site, uint32_t *ret_suppressed)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
    uint_fast64_t second = (uint_fast64_t)now.tv_sec + 1;
    uint_fast64_t seen = atomic_load(&site->second);
    if (seen != second && atomic_compare_exchange_strong(&site->second, &seen, second)) {
        atomic_store(&site->lines, 0);
    }
    if (atomic_fetch_add(&site->lines, 1) >= LOG_SITE_LINES_MAX) {
        (void)atomic_fetch_add(&site->suppressed, 1);
        return false;
    }
    *ret_suppressed = (uint32_t)atomic_exchange(&site->suppressed, 0);
    return true;
}

/* Would a write wait? A reader that is gone or a bad descriptor would not. */
static bool fd_is_stalled(int fd)
{
    struct pollfd look = { .fd = fd, .events = POLLOUT };
    return TEMP_FAILURE_RETRY(poll(&look, 1, 0)) == 0;
}

/*
 * Whoever reads standard error must not stop the server by not reading: what would have to wait is dropped and counted. The
 * descriptor may be shared with other programs, so it is not made non-blocking; another program that fills the same pipe
 * between the look and the write can still make this one wait.
 */
static void lines_emit(char *text, size_t len, size_t capacity, unsigned lines)
{
    int fd = atomic_load(&log_fd);
    char dropped[40];
    (void)pthread_mutex_lock(&log_lock);
    if (fd_is_stalled(fd)) {
        log_dropped += lines;
        (void)pthread_mutex_unlock(&log_lock);
        return;
    }
    const size_t kept = len - strlen(writes_json ? "}\n" : "\n");
    size_t more = 0;
    if (log_dropped > 0) {
        more = (size_t)snprintf(dropped, sizeof(dropped), writes_json ? ",\"dropped\":%llu}\n" : " dropped=%llu\n",
                                (unsigned long long)log_dropped);
    }
    if (more > 0 && kept + more <= capacity) { /* else the next line says it */
        memcpy(text + kept, dropped, more);
        len = kept + more;
        log_dropped = 0;
    }
    ssize_t n = TEMP_FAILURE_RETRY(write(fd, text, len));
    (void)n; /* nowhere to complain */
    (void)pthread_mutex_unlock(&log_lock);
}

enum errc log_append(const char *path, const struct log_field *fields, size_t count, struct error *e)
{
    struct log_line line;
    line_begin(&line, false, LOG_LEVEL_INFO, fields, count);
    line_end(&line);
    int fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600); /* anew each time: it may be rotated */
    if (fd < 0) {
        return error_set_sys(e, errno, "open '%s'", path);
    }
    ssize_t n = write(fd, line.text, line.len);
    enum errc rc = n < 0                   ? error_set_sys(e, errno, "write '%s'", path)
                   : (size_t)n < line.len ? error_set(e, ERRC_IO, "write '%s': no space", path)
                   : fdatasync(fd) != 0   ? error_set_sys(e, errno, "sync '%s'", path)
                                          : ERRC_OK;
    (void)close(fd);
    return rc;
}

static void line_add_suppressed(struct log_line *line, uint32_t suppressed)
{
    if (suppressed > 0) {
        const struct log_field field = log_u64("suppressed", suppressed);
        line_add_field(line, &field);
    }
}

void log_write(struct log_site *site, enum log_level level, const struct log_field *fields, size_t count)
{
    uint32_t suppressed = 0;
    if (!log_is_on(level) || (site != NULL && !site_admits(site, &suppressed))) {
        return;
    }
    struct log_line line;
    line_begin(&line, false, level, fields, count);
    line_add_suppressed(&line, suppressed);
    if (site != NULL) {
        log_recent_keep(line.text, line.len); /* its readers expect key=value */
    }
    if (writes_json) {
        line_begin(&line, true, level, fields, count);
        line_add_suppressed(&line, suppressed);
    }
    line_end(&line);
    lines_emit(line.text, line.len, sizeof(line.text), 1);
}

void log_batch_add(struct log_batch *batch, const struct log_field *fields, size_t count)
{
    struct log_line line;
    if (!log_is_on(LOG_LEVEL_INFO)) {
        return;
    }
    line_begin(&line, writes_json, LOG_LEVEL_INFO, fields, count);
    line_end(&line);
    if (line.len > sizeof(batch->text) - batch->len) {
        log_batch_flush(batch);
    }
    memcpy(batch->text + batch->len, line.text, line.len);
    batch->len += line.len;
    batch->lines++;
}

void log_batch_flush(struct log_batch *batch)
{
    if (batch->len > 0) {
        lines_emit(batch->text, batch->len, sizeof(batch->text), batch->lines);
    }
    batch->len = 0;
    batch->lines = 0;
}
