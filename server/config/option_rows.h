/*
 * option_rows - the options of `cairn server` and of the roles of a cluster, a typed row for each. What a value may be, the
 * defaults and --help come from these rows; so do the manual, docs/reference/configuration.md and deploy/debian/cairn.ini, which
 * tools/dev/option_pages.py writes after a change here.
 */
#ifndef SERVER_CONFIG_OPTION_ROWS_H
#define SERVER_CONFIG_OPTION_ROWS_H

#include "server/config/server_options.h"

#include <stddef.h>

/* What a value is, and the type of the member that takes it (option_kinds.c). */
enum option_kind {
    OPTION_SWITCH, /* bool */
    OPTION_TEXT,   /* const char *, as is the next seven: anything, also nothing */
    OPTION_PATH,   /* not empty */
    OPTION_LABEL,  /* goes into files of lines and into messages */
    OPTION_REGION,
    OPTION_DOMAIN,
    OPTION_RANGES, /* of addresses, with commas between */
    OPTION_PROXY,
    OPTION_WORD,          /* one of those in `argument`, with '|' between */
    OPTION_ADDRESS,       /* struct server_address */
    OPTION_REACHABLE,     /* the same, at which others reach this process */
    OPTION_ADDRESSES,     /* a list of them, with commas between */
    OPTION_NUMBER,        /* unsigned, from `least` to `most` */
    OPTION_DURATION,      /* uint32_t seconds, from `least` to `most` */
    OPTION_SIZE,          /* uint64_t bytes, from `least` to `most` */
    OPTION_PRICE,         /* double, not negative */
    OPTION_CODE,          /* has_erasure, erasure_k, erasure_m */
    OPTION_SMALL_CLASSES, /* has_small_classes, inline_bytes_max, copies_bytes_max */
    OPTION_KIND_COUNT
};

/* Where a row may stand. */
enum option_place { OPTION_ANYWHERE, OPTION_COMMAND_LINE, OPTION_FILE };

struct option_row {
    const char *name;        /* without dashes; rows of one name differ by command */
    const char *argument;    /* NULL: a switch */
    enum option_kind kind;
    enum option_place place;
    unsigned commands;       /* enum server_command, or-ed */
    unsigned not_from_common; /* commands that got the option later, and for which [common] must keep meaning nothing */
    size_t member;           /* offset in server_options; 0: the kind knows its members */
    size_t list_count;       /* of a list: offset of its count; 0: one value */
    unsigned list_max;
    size_t instead;          /* offset of a const char * that this value takes the place of; 0: none */
    const char *least, *most;
    const char *initial;     /* the value where none is given, as text; NULL: the member stays empty, and ... */
    const char *otherwise;   /* ... this happens */
    const char *help;        /* begins small, ends without a point. NULL: shown nowhere, for measurements */
    const char *more;        /* further sentences, of the manual only */
    const char *example;     /* of cairn.ini, where there is no `initial`; {role} stands for the section */
};

extern const struct option_row option_rows[OPTION_ROWS_MAX]; /* behind the last: one without a name */

/* NULL: this command has none of that name. */
const struct option_row *option_row_find(enum server_command command, const char *name, size_t name_len);

/* Has the command line, the file or a variable said it? */
static inline bool option_is_given(const struct server_options *options, const struct option_row *row)
{
    return options->given[row - option_rows];
}

/* Its help with default and bounds: "how long ... (default 10m, 5s to 30d)". */
#define OPTION_HELP_BYTES 512
void option_row_help(const struct option_row *row, char ret_text[OPTION_HELP_BYTES]);

#endif
