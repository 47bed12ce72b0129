/* top_lines - a picture (top_picture.h) as lines of a screen: printable ASCII only, whatever names hold. Pure. */
#ifndef TOOLS_CLI_TOP_TOP_LINES_H
#define TOOLS_CLI_TOP_TOP_LINES_H

#include <jansson.h>
#include <stddef.h>

#define TOP_COLUMNS 80
#define TOP_LINES_MAX 200

enum top_look { TOP_PLAIN, TOP_HEADING, TOP_TROUBLE };

struct top_lines {
    size_t count;
    struct top_line {
        enum top_look look;
        char text[TOP_COLUMNS + 1];
    } lines[TOP_LINES_MAX];
};

/* At most `rows` lines: tables share what there is, keep their worst or busiest rows, and say how many more they have. */
void top_lines_make(json_t *picture, const char *time, size_t rows, struct top_lines *ret);

#endif
