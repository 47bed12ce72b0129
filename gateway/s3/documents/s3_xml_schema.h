/*
 * s3_xml_schema - what an XML request document may hold, as tables: elements, how often, and kind of value.
 *
 * An unknown element, a missing one, one too many, and a value that is not of its kind are MalformedXML (S3-SURFACE
 * 1.6); a value of its kind but outside its bounds has the code of its row. What ties several elements together is
 * checked by the reader that owns the table.
 * After a successful check values of all kinds but TEXT stand without white space around them, and booleans as `true` or `false`.
 */
#ifndef GATEWAY_S3_XML_SCHEMA_H
#define GATEWAY_S3_XML_SCHEMA_H

#include "gateway/s3/documents/s3_xml_tree.h"

#define S3_XML_BYTES_MAX (1u << 20) /* of every document but those of s3_xml_read.h */
#define S3_XML_RULES_MAX 24         /* of one element */
#define S3_XML_MANY 65535           /* as often as one likes */

enum s3_xml_kind {
    S3_XML_GROUP,   /* children, as `children` says */
    S3_XML_ANY,     /* children, whatever they are */
    S3_XML_TEXT,    /* low..high characters, white space counts */
    S3_XML_TOKEN,   /* the same without white space around it */
    S3_XML_ENUM,    /* one of `values` */
    S3_XML_INTEGER, /* low..high; a negative one is below every bound */
    S3_XML_BOOLEAN,
    S3_XML_DATE,        /* ISO 8601, with or without a time */
    S3_XML_UNSUPPORTED, /* valid elsewhere: NotImplemented, with the row's message */
};

struct s3_xml_rule {
    const char *name;
    uint16_t min, max;                  /* how often in its parent */
    uint8_t kind;                       /* enum s3_xml_kind */
    uint64_t low, high;                 /* high 0: no bound */
    const char *values;                 /* "Enabled|Disabled" */
    const struct s3_xml_rule *children; /* ended by a row without name; NULL: none */
    enum s3_error code;                 /* of a value outside its bounds; NONE: MalformedXML */
    const char *message;                /* beside that code; NULL: its own */
};
#define S3_XML_REFUSED(element, advice)                                                                                                    \
    {                                                                                                                                      \
        .name = (element), .max = S3_XML_MANY, .kind = S3_XML_UNSUPPORTED, .message = "<" element "> is not supported: " advice            \
    }
#define S3_XML_RULES_END { .name = NULL }

/* Reads a document and checks it against its root. Codes: s3_xml_tree_read() and those of the rows. */
MUST_CHECK enum s3_error s3_xml_document(struct arena *arena, struct slice body, size_t bytes_max,
                                         const struct s3_xml_rule *root, struct s3_xml_node **ret,
                                         struct s3_error_info *err);
/* The second half of it. */
MUST_CHECK enum s3_error s3_xml_check(struct s3_xml_node *node, const struct s3_xml_rule *rule,
                                      struct s3_error_info *err);

/* Values of checked elements. */
uint64_t s3_xml_integer(const struct s3_xml_node *node); /* NULL: 0 */
bool s3_xml_true(const struct s3_xml_node *node);        /* NULL: false */
uint64_t s3_xml_date_ms(const struct s3_xml_node *node); /* NULL: 0 */

size_t s3_utf8_count(struct slice text); /* characters of valid UTF-8 */

#endif
