/*
 * option_file - the parser of cairn.ini, profiles and environment files, and the reader of files that hold a secret.
 *
 *   # a comment; also with ';'
 *   [section]
 *   key = value          # a comment after a value needs a blank before it
 *   key = " a # b "      double or single quotes keep blanks and '#'; there are no escapes
 *
 * Any other line is refused with its number. The caller decides which keys exist.
 */
#ifndef COMMON_IO_OPTION_FILE_H
#define COMMON_IO_OPTION_FILE_H

#include "common/base/error.h"

#include <stddef.h>

#define OPTION_FILE_BYTES_MAX   (1u << 20)
#define OPTION_FILE_ENTRIES_MAX 4096
#define OPTION_TOKEN_BYTES_MAX  4096

enum option_syntax {
    OPTION_SYNTAX_INI,
    OPTION_SYNTAX_SHELL, /* has no sections, allows "export" before a key, and takes ';' in a value as text */
};

/* The file owns the texts. A section's header is an entry with only `section` and `line`. */
struct option_entry {
    char *section; /* empty before the first header */
    char *key;
    char *value;   /* without its quotes and its comment */
    char *literal; /* the value if comments and no-break spaces count as text, as they did in release 0.9.0 */
    char *comment; /* from its '#' or ';' on; empty: none */
    char quote;    /* that enclosed the value; 0: none */
    unsigned line; /* from 1 */
};

struct option_file {
    const char *path; /* borrowed */
    enum option_syntax syntax;
    struct option_entry *entries;
    unsigned count;
};

/* `path` is only for messages. ERRC_INVALID with "PATH:LINE: what is wrong". */
MUST_CHECK enum errc option_file_parse(const char *text, size_t len, const char *path, enum option_syntax syntax,
                                       struct option_file *ret_file, struct error *e);
/* Also returns ERRC_INVALID if the file cannot be read. */
MUST_CHECK enum errc option_file_open(const char *path, enum option_syntax syntax, struct option_file *ret_file, struct error *e);
void option_file_close(struct option_file *file); /* wipes the texts; a zeroed file is fine */

/* Reads a text with secrets, without blanks and line ends at its end. Free *ret_text with option_secret_free(). It is NULL, with ERRC_OK,
 * if the file does not exist: a token's file may be removed after use. */
MUST_CHECK enum errc option_secrets_read(const char *path, char **ret_text, struct error *e);
/* The same for a file that must hold exactly one word. */
MUST_CHECK enum errc option_secret_read(const char *path, char **ret_text, struct error *e);
void option_secret_free(char *text); /* wipes it; NULL is fine */

#endif
