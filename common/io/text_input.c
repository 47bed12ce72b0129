#include "common/io/text_input.h"

#include "common/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#define BLOCK_BYTES         4096
#define CHARACTER_BYTES_MAX 4

enum encoding { ENCODING_UNKNOWN, ENCODING_UTF8, ENCODING_UTF16_LE, ENCODING_UTF16_BE };

struct text_input {
    int fd;
    enum encoding encoding;
    uint8_t raw[BLOCK_BYTES]; /* read, and from `at` to `len` not yet decoded */
    size_t at, len;
    uint8_t character[CHARACTER_BYTES_MAX]; /* decoded, and from `character_at` not yet given out */
    size_t character_at, character_len;
    char stream_buffer[BLOCK_BYTES]; /* here, so that it is wiped too */
};

static FILE *standard_input;

/* ---- decoding ---- */

/* Reads until `count` bytes are waiting or the file ends. False: errno. */
static bool raw_fill(struct text_input *in, size_t count)
{
    while (in->len - in->at < count) {
        memmove(in->raw, in->raw + in->at, in->len - in->at);
        in->len -= in->at;
        in->at = 0;
        const ssize_t got = TEMP_FAILURE_RETRY(read(in->fd, in->raw + in->len, sizeof(in->raw) - in->len));
        if (got <= 0) {
            return got == 0;
        }
        in->len += (size_t)got;
    }
    return true;
}

static bool mark_skip(struct text_input *in, const char *mark)
{
    const bool has_mark = in->len >= strlen(mark) && memcmp(in->raw, mark, strlen(mark)) == 0;
    in->at = has_mark ? strlen(mark) : 0;
    return has_mark;
}

/* Without a mark, UTF-16 shows in the zero byte of its first character. No text in UTF-8 has one. */
static bool encoding_detect(struct text_input *in)
{
    if (!raw_fill(in, 2) || (in->raw[0] == 0xef && !raw_fill(in, 3))) {
        return false;
    }
    const bool has_one_zero = in->len >= 2 && (in->raw[0] == 0) != (in->raw[1] == 0);
    if (mark_skip(in, "\xff\xfe") || (has_one_zero && in->raw[1] == 0)) {
        in->encoding = ENCODING_UTF16_LE;
    } else if (mark_skip(in, "\xfe\xff") || has_one_zero) {
        in->encoding = ENCODING_UTF16_BE;
    } else {
        (void)mark_skip(in, "\xef\xbb\xbf");
        in->encoding = ENCODING_UTF8;
    }
    return true;
}

static bool unit_take(struct text_input *in, uint32_t *ret_unit)
{
    if (!raw_fill(in, 2)) {
        return false;
    }
    if (in->len - in->at < 2) {
        errno = EILSEQ;
        return false;
    }
    const uint32_t first = in->raw[in->at], second = in->raw[in->at + 1];
    *ret_unit = in->encoding == ENCODING_UTF16_LE ? second << 8 | first : first << 8 | second;
    in->at += 2;
    return true;
}

static void character_encode(struct text_input *in, uint32_t code)
{
    static const uint8_t leads[] = { 0, 0x00, 0xc0, 0xe0, 0xf0 };
    in->character_at = 0;
    in->character_len = 1u + (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
    for (size_t i = in->character_len - 1; i > 0; i--, code >>= 6) {
        in->character[i] = (uint8_t)(0x80 | (code & 0x3f));
    }
    in->character[0] = (uint8_t)(leads[in->character_len] | code);
}

static bool character_decode(struct text_input *in)
{
    uint32_t code = 0, low = 0;
    if (!unit_take(in, &code) || ((code & 0xfc00) == 0xd800 && !unit_take(in, &low))) {
        return false;
    }
    if ((code & 0xf800) == 0xd800 && (low & 0xfc00) != 0xdc00) { /* half of a surrogate pair */
        errno = EILSEQ;
        return false;
    }
    character_encode(in, low != 0 ? 0x10000 + ((code & 0x3ff) << 10 | (low & 0x3ff)) : code);
    return true;
}

/* Like read(), it waits only while it has nothing to give, so that a line from a pipe or terminal arrives at once. */
static ssize_t on_read(void *cookie, char *target, size_t capacity)
{
    struct text_input *in = cookie;
    size_t len = 0;
    if ((in->encoding == ENCODING_UNKNOWN && !encoding_detect(in)) || (in->character_at == in->character_len && !raw_fill(in, 1))) {
        return -1;
    }
    if (in->encoding == ENCODING_UTF8) {
        len = in->len - in->at < capacity ? in->len - in->at : capacity;
        memcpy(target, in->raw + in->at, len);
        in->at += len;
        return (ssize_t)len;
    }
    while (len < capacity && (in->character_at < in->character_len || in->at < in->len)) {
        if (in->character_at == in->character_len && !character_decode(in)) {
            return -1;
        }
        target[len++] = (char)in->character[in->character_at++];
    }
    return (ssize_t)len;
}

/* ---- streams ---- */

static int on_close(void *cookie)
{
    struct text_input *in = cookie;
    (void)close(in->fd); /* it was only read */
    mem_wipe(in, sizeof(*in));
    mem_free(in);
    return 0;
}

static FILE *stream_open(int fd)
{
    struct text_input *in = mem_zalloc(sizeof(*in));
    in->fd = fd;
    FILE *stream = fopencookie(in, "r", (cookie_io_functions_t){ .read = on_read, .close = on_close });
    if (stream == NULL) {
        (void)on_close(in);
        errno = ENOMEM;
        return NULL;
    }
    (void)setvbuf(stream, in->stream_buffer, _IOFBF, sizeof(in->stream_buffer));
    return stream;
}

FILE *text_input_open(const char *path)
{
    if (strcmp(path, "-") == 0) {
        standard_input = standard_input != NULL ? standard_input : stream_open(STDIN_FILENO);
        return standard_input;
    }
    const int fd = (int)TEMP_FAILURE_RETRY(open(path, O_RDONLY | O_CLOEXEC));
    return fd >= 0 ? stream_open(fd) : NULL;
}

void text_input_close(FILE *stream)
{
    if (stream != NULL && stream != standard_input) {
        (void)fclose(stream);
    }
}

const char *text_input_cause(int code)
{
    return code == EILSEQ ? "it is not text in UTF-8 or UTF-16" : strerror(code);
}

/* ---- whole texts ---- */

/* Up to the byte `end`, or EOF. */
static int text_take(const char *path, size_t bytes_max, int end, char **ret_text)
{
    FILE *stream = text_input_open(path);
    *ret_text = NULL;
    if (stream == NULL) {
        return errno;
    }
    char *text = mem_alloc(bytes_max + 1);
    size_t len = 0;
    int byte;
    while ((byte = getc_unlocked(stream)) != EOF && byte != end && byte != '\0' && len < bytes_max) {
        text[len++] = (char)byte;
    }
    int code = ferror(stream) != 0 ? errno : 0;
    if (byte != EOF && byte != end) {
        code = byte == '\0' ? EILSEQ : EFBIG;
    } else if (code == 0 && len == 0 && byte != end /* not even an empty line */) {
        code = ENODATA;
    }
    text_input_close(stream);
    *ret_text = code == 0 ? mem_strndup(text, len) : NULL;
    mem_wipe(text, len);
    mem_free(text);
    return code;
}

static enum errc code_tell(int code, const char *path, size_t bytes_max, struct error *e)
{
    if (code == 0) {
        return ERRC_OK;
    }
    if (code == EFBIG) {
        return error_set(e, ERRC_INVALID, "cannot read '%s': it has more than %zu bytes", path, bytes_max);
    }
    return error_set(e, code == ENOENT ? ERRC_NOT_FOUND : ERRC_INVALID, "cannot read '%s': %s", path,
                     code == ENODATA ? "it is empty" : text_input_cause(code));
}

int text_input_load(const char *path, size_t bytes_max, char **ret_text)
{
    return text_take(path, bytes_max, EOF, ret_text);
}

enum errc text_input_read(const char *path, size_t bytes_max, char **ret_text, struct error *e)
{
    return code_tell(text_input_load(path, bytes_max, ret_text), path, bytes_max, e);
}

enum errc text_input_read_line(const char *path, size_t bytes_max, char **ret_line, struct error *e)
{
    const int code = text_take(path, bytes_max, '\n', ret_line);
    if (*ret_line != NULL) {
        char *end = *ret_line + strcspn(*ret_line, "\r");
        mem_wipe(end, strlen(end));
    }
    return code_tell(code, path, bytes_max, e);
}

void text_input_free(char *text)
{
    if (text != NULL) {
        mem_wipe(text, strlen(text));
    }
    mem_free(text);
}
