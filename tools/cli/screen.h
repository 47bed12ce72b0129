/* screen - lays text out within a number of columns and lines. Its input must be escaped already (tools/cli/terminal.h). */
#ifndef TOOLS_CLI_SCREEN_H
#define TOOLS_CLI_SCREEN_H

#include "common/base/codec.h"

#include <stdbool.h>

#define SCREEN_COLUMNS_MAX 80
#define SCREEN_COLUMNS_MIN 30

struct screen {
    struct enc text; /* the caller frees it */
    unsigned columns;
    unsigned lines_left;
};

/* COLUMNS, or else the width of the terminal, within the limits above. */
unsigned screen_columns(void);
/* Wraps the text after the label, and indents further lines by `indent`. What does not fit in `lines_max` ends with "...". */
__attribute__((format(printf, 5, 6))) void screen_paragraph(struct screen *screen, const char *label, unsigned indent, unsigned lines_max,
                                                            const char *format, ...);
/* Continues long lines with a backslash, so that they can be pasted. Returns false, and adds nothing, if the command does not fit. */
bool screen_command(struct screen *screen, unsigned indent, unsigned lines_max, const char *command);
/* Adds an empty line if this many more fit after it. */
bool screen_section(struct screen *screen, unsigned line_count);

#endif
