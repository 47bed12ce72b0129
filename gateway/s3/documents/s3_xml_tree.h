/*
 * s3_xml_tree - an XML request document as a tree in an arena (the only user of libxml2).
 *
 * No DTD, no entities but the five predefined, no network, and bounds for depth, elements and attributes; a DOCTYPE is refused. Names are
 * local ones; the namespace is S3's in any form that AWS writes, or none (S3-SURFACE 1.6). Text beside elements is refused
 * unless it is blank, so a node has children or text, never both.
 * Memory: everything stands in the arena. What a document should look like: s3_xml_schema.
 */
#ifndef GATEWAY_S3_XML_TREE_H
#define GATEWAY_S3_XML_TREE_H

#include "common/base/arena.h"
#include "common/base/codec.h"
#include "gateway/s3/s3_error.h"

#define S3_XML_DEPTH_MAX 32
#define S3_XML_NODES_MAX 100000   /* a Complete of 10,000 parts has 40,001 */
#define S3_XML_ATTRIBUTES_MAX 64u /* of one element */

struct s3_xml_node {
    const char *name;
    struct slice text;         /* of a leaf, as it was sent; empty with children */
    struct slice type;         /* xsi:type; empty: none */
    struct s3_xml_node *child; /* the first, in document order */
    struct s3_xml_node *next;  /* of the same parent */
};

/* MissingRequestBodyError (empty), MaxMessageLengthExceeded (too large, for the arena too), MalformedXML. */
MUST_CHECK enum s3_error s3_xml_tree_read(struct arena *arena, struct slice body, size_t bytes_max,
                                          struct s3_xml_node **ret, struct s3_error_info *err);

/* A whole document in our namespace, which reads back as the same tree. */
void s3_xml_tree_write(struct enc *out, const struct s3_xml_node *root);
/* The element alone, to stand in another document of ours. */
void s3_xml_node_write(struct enc *out, const struct s3_xml_node *node);

/* The first child of that name; NULL: none. node may be NULL. */
struct s3_xml_node *s3_xml_child(const struct s3_xml_node *node, const char *name);
/* The next sibling of the same name; NULL: none. */
struct s3_xml_node *s3_xml_again(const struct s3_xml_node *node);
/* Text of that child; empty where there is none. */
struct slice s3_xml_child_text(const struct s3_xml_node *node, const char *name);
size_t s3_xml_count(const struct s3_xml_node *node, const char *name); /* children of that name */

bool s3_xml_blank(struct slice text);         /* nothing but white space of XML */
struct slice s3_xml_strip(struct slice text); /* without white space at both ends */

#endif
