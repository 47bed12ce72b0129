#include "common/io/option_file.h"

#include "common/base/mem.h"
#include "common/base/typed_text.h"
#include "common/io/text_input.h"

#include <stdio.h>
#include <string.h>

#define BLANKS " \t\r"

static char *text_copy(struct slice text)
{
    return mem_strndup(text.len > 0 ? (const char *)text.data : "", text.len);
}

static bool is_quote(uint8_t c)
{
    return c == '"' || c == '\'';
}

static bool is_quoted(struct slice text)
{
    return text.len >= 2 && is_quote(text.data[0]) && text.data[text.len - 1] == text.data[0];
}

static struct slice quotes_cut(struct slice text)
{
    return is_quoted(text) ? slice_of(text.data + 1, text.len - 2) : text;
}

static struct slice ascii_trim(struct slice text)
{
    while (text.len > 0 && strchr(BLANKS, text.data[0]) != NULL) {
        text = slice_skip(text, 1);
    }
    while (text.len > 0 && strchr(BLANKS, text.data[text.len - 1]) != NULL) {
        text.len--;
    }
    return text;
}

/* Where the comment of a trimmed text begins, or its length. A secret may begin with '#' or hold one, but it never has a blank. */
static size_t comment_find(struct slice text, enum option_syntax syntax)
{
    if (slice_starts(text, slice_str("# "))) {
        return 0;
    }
    const bool has_quotes = text.len > 1 && is_quote(text.data[0]) && memchr(text.data + 1, text.data[0], text.len - 1) != NULL;
    for (size_t at = 1; at < text.len; at++) {
        if (text.data[at] != '#' && (text.data[at] != ';' || syntax == OPTION_SYNTAX_SHELL)) {
            continue;
        }
        const struct slice before = typed_text_trim(slice_of(text.data, at));
        if (before.len < at && (!has_quotes || is_quoted(before))) {
            return at;
        }
    }
    return text.len;
}

static enum errc line_refuse(const struct option_file *file, unsigned line, const char *why, struct error *e)
{
    return error_set(e, ERRC_INVALID, "%s:%u: %s", file->path, line, why);
}

static enum errc section_parse(struct option_file *file, struct slice text, unsigned line, struct error *e)
{
    text = typed_text_trim(slice_of(text.data, comment_find(text, file->syntax)));
    const struct slice name = text.data[text.len - 1] == ']' ? typed_text_trim(slice_of(text.data + 1, text.len - 2)) : SLICE_EMPTY;
    if (name.len == 0) {
        return line_refuse(file, line, "a section header must have the form [NAME]", e);
    }
    file->entries[file->count++] = (struct option_entry){ .section = text_copy(name), .line = line };
    return ERRC_OK;
}

static void value_parse(struct option_entry *entry, struct slice written, enum option_syntax syntax)
{
    const struct slice text = typed_text_trim(written);
    const size_t comment_at = comment_find(text, syntax);
    const struct slice value = typed_text_trim(slice_of(text.data, comment_at));
    entry->value = text_copy(quotes_cut(value));
    entry->literal = text_copy(quotes_cut(ascii_trim(written)));
    entry->comment = text_copy(slice_skip(text, comment_at));
    if (is_quoted(value)) {
        entry->quote = (char)value.data[0];
    }
}

static enum errc setting_parse(struct option_file *file, struct slice text, unsigned line, struct error *e)
{
    const uint8_t *equals = memchr(text.data, '=', text.len);
    const size_t key_bytes = equals != NULL ? (size_t)(equals - text.data) : 0;
    struct slice key = typed_text_trim(slice_of(text.data, key_bytes));
    if (key.len == 0) {
        return line_refuse(file, line, file->syntax == OPTION_SYNTAX_SHELL ? "expected NAME=VALUE" : "expected KEY = VALUE", e);
    }
    if (file->syntax == OPTION_SYNTAX_SHELL && (slice_starts(key, slice_str("export ")) || slice_starts(key, slice_str("export\t")))) {
        key = typed_text_trim(slice_skip(key, strlen("export")));
    }
    const char *section = file->count > 0 ? file->entries[file->count - 1].section : "";
    struct option_entry *entry = &file->entries[file->count++];
    *entry = (struct option_entry){ .section = mem_strdup(section), .key = text_copy(quotes_cut(key)), .line = line };
    value_parse(entry, slice_skip(text, key_bytes + 1), file->syntax);
    return ERRC_OK;
}

static enum errc line_parse(struct option_file *file, struct slice written, unsigned line, struct error *e)
{
    const struct slice text = typed_text_trim(written);
    if (text.len > 0 && memchr(text.data, '\0', text.len) != NULL) {
        return line_refuse(file, line, "found a NUL byte: this is not a text file", e);
    }
    if (text.len == 0 || text.data[0] == '#' || text.data[0] == ';') {
        return ERRC_OK;
    }
    if (file->count == OPTION_FILE_ENTRIES_MAX) {
        return line_refuse(file, line, "too many keys", e);
    }
    if (text.data[0] == '[' && file->syntax == OPTION_SYNTAX_INI) {
        return section_parse(file, text, line, e);
    }
    return setting_parse(file, written, line, e);
}

enum errc option_file_parse(const char *text, size_t len, const char *path, enum option_syntax syntax, struct option_file *ret_file,
                            struct error *e)
{
    struct option_file file = { .path = path, .syntax = syntax, .entries = mem_alloc(OPTION_FILE_ENTRIES_MAX * sizeof(*file.entries)) };
    struct slice rest = typed_text_skip_mark(slice_of(text, len));
    for (unsigned line = 1; rest.len > 0; line++) {
        if (line_parse(&file, typed_text_take_line(&rest), line, e) != ERRC_OK) {
            option_file_close(&file);
            return ERRC_INVALID;
        }
    }
    *ret_file = file;
    return ERRC_OK;
}

enum errc option_file_open(const char *path, enum option_syntax syntax, struct option_file *ret_file, struct error *e)
{
    char *text = NULL;
    if (text_input_read(path, OPTION_FILE_BYTES_MAX, &text, e) != ERRC_OK) {
        return ERRC_INVALID;
    }
    const enum errc rc = option_file_parse(text, strlen(text), path, syntax, ret_file, e);
    text_input_free(text);
    return rc;
}

void option_secret_free(char *text)
{
    text_input_free(text);
}

void option_file_close(struct option_file *file)
{
    for (unsigned i = 0; i < file->count; i++) {
        mem_free(file->entries[i].section);
        mem_free(file->entries[i].key);
        option_secret_free(file->entries[i].value);
        option_secret_free(file->entries[i].literal);
        option_secret_free(file->entries[i].comment);
    }
    mem_free(file->entries);
    *file = (struct option_file){ 0 };
}

enum errc option_secrets_read(const char *path, char **ret_text, struct error *e)
{
    char *text = NULL;
    struct error why = ERROR_INIT;
    const enum errc rc = text_input_read(path, OPTION_FILE_BYTES_MAX, &text, &why);
    *ret_text = NULL;
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : error_set(e, rc, "%s", why.text);
    }
    size_t len = strlen(text);
    while (len > 0 && strchr(BLANKS "\n", text[len - 1]) != NULL) {
        len--;
    }
    *ret_text = text_copy(typed_text_trim(slice_of(text, len)));
    text_input_free(text);
    return ERRC_OK;
}

enum errc option_secret_read(const char *path, char **ret_text, struct error *e)
{
    enum errc rc = option_secrets_read(path, ret_text, e);
    char *text = *ret_text;
    size_t len = text != NULL ? strlen(text) : 0;
    if (text != NULL && (len == 0 || len > OPTION_TOKEN_BYTES_MAX || strpbrk(text, BLANKS "\n") != NULL)) {
        rc = error_set(e, ERRC_INVALID, "'%s' %s", path, len == 0 ? "is empty" : "must hold a single word on one line, without a comment");
        option_secret_free(text);
        *ret_text = NULL;
    }
    return rc;
}
