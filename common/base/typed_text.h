/*
 * typed_text - lines, blanks and shell words of text that people type, paste or export from a spreadsheet. Pure.
 */
#ifndef COMMON_BASE_TYPED_TEXT_H
#define COMMON_BASE_TYPED_TEXT_H

#include "common/base/codec.h"

/* Removes spaces, tabs and no-break spaces from both ends. The result points into the text even if it is empty. */
struct slice typed_text_trim(struct slice text);
/* Removes a UTF-8 byte order mark from the start. */
struct slice typed_text_skip_mark(struct slice text);
/* Removes the first line from *rest and returns it without its end, which may be LF, CRLF or CR. */
struct slice typed_text_take_line(struct slice *rest);
/* Appends the word, quoted if a POSIX shell would otherwise change it. */
void typed_text_shell_word(struct enc *out, const char *word);

#endif
