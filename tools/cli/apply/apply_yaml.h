/*
 * apply_yaml - one YAML document, held against a description and given as JSON (libyaml).
 *
 * The description says what a scalar is, not its looks: where a text is wanted, `no` and `0123` are texts. Only in a document of
 * free form are true, false and whole numbers without quotes what they are in JSON. A record or table without a value is an empty one.
 * Pure. No error quotes a value: one may be a secret in the wrong place.
 */
#ifndef TOOLS_CLI_APPLY_APPLY_YAML_H
#define TOOLS_CLI_APPLY_APPLY_YAML_H

#include "common/base/error.h"
#include "common/base/slice.h"

#include <jansson.h>

enum shape_kind {
    SHAPE_TEXT,
    SHAPE_FLAG,
    SHAPE_SWITCH,   /* a text, where YAML's booleans mean "on" and "off" */
    SHAPE_SIZE,     /* an integer; `none` gives null */
    SHAPE_COUNT,    /* the same */
    SHAPE_DOCUMENT, /* any mapping, or JSON in a text; `none` and {} give null */
    SHAPE_LIST,     /* of `inner`; no text twice */
    SHAPE_TABLE,    /* names of the writer's choice, each with an `inner` */
    SHAPE_RECORD,   /* the keys of the list `inner`, which one without a key ends */
    SHAPE_REFUSED,  /* a key that people will try; `wants` says what to do instead */
};

struct shape {
    const char *key;                 /* in its record */
    enum shape_kind kind;
    const struct shape *inner;
    bool (*valid)(const char *text); /* of a text, or a table's names; NULL: any */
    const char *wants;               /* what valid() takes, for a person */
};

/* INVALID: "LINE: what is wrong". Gives *ret_json, and *ret_lines for apply_yaml_line(). */
MUST_CHECK enum errc apply_yaml_read(struct slice text, const struct shape *shape, json_t **ret_json, json_t **ret_lines, struct error *e);
/* Where a value of that JSON stood; of true, false and null it is not known: 0. */
unsigned apply_yaml_line(const json_t *lines, const json_t *value);

#endif
