/*
 * safe_text - writes text that a user chose so that whatever displays it cannot take it for a command.
 *
 * Unsafe are the C0 and C1 controls, DEL, the line and paragraph separators, the direction marks, and bytes that are not UTF-8.
 * Log lines have a stricter rule of their own, in common/io/log.c. Pure.
 */
#ifndef COMMON_BASE_SAFE_TEXT_H
#define COMMON_BASE_SAFE_TEXT_H

#include "common/base/codec.h"

/* Appends the text, with each byte of an unsafe character as \xNN. Backslashes stay, so a second pass changes nothing. */
void safe_text_terminal(struct enc *out, struct slice text);
/* Appends serialized JSON, with the unsafe characters that JSON allows in strings as \uNNNN. It decodes to the same value. */
void safe_text_json(struct enc *out, struct slice json);
/* Appends a quoted CSV cell, escaped as for a terminal. An apostrophe precedes text that a spreadsheet would evaluate. */
void safe_text_cell(struct enc *out, struct slice text);

#endif
