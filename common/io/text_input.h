/*
 * text_input - the one reader of text files that people save: policies, secrets, lists, cairn.ini, the recovery file. Never of objects.
 *
 * It gives UTF-8 without a byte order mark, whether the file is in UTF-8 or in UTF-16 of either byte order, with or without a mark.
 * The path "-" is standard input, which can be read several times, each from where the last one stopped. Thread: any; "-" from one only.
 */
#ifndef COMMON_IO_TEXT_INPUT_H
#define COMMON_IO_TEXT_INPUT_H

#include "common/base/error.h"

#include <stdio.h>

/* For texts of any length. NULL with errno. A read fails with EILSEQ at invalid UTF-16. */
FILE *text_input_open(const char *path);
void text_input_close(FILE *stream);
/* Why opening or reading has failed, without the path, which may be a secret in the wrong place. */
const char *text_input_cause(int code);

/*
 * The whole text, for text_input_free(). Returns 0, or an errno for text_input_cause(): EFBIG beyond `bytes_max`, and EILSEQ for a NUL too.
 */
MUST_CHECK int text_input_load(const char *path, size_t bytes_max, char **ret_text);
/* The same with a message. NOT_FOUND: there is no such file. INVALID otherwise. */
MUST_CHECK enum errc text_input_read(const char *path, size_t bytes_max, char **ret_text, struct error *e);
/* Only the first line, without its end. An empty file is INVALID. */
MUST_CHECK enum errc text_input_read_line(const char *path, size_t bytes_max, char **ret_line, struct error *e);
void text_input_free(char *text); /* wipes it; NULL is fine */

#endif
