/*
 * s3_documents - the configuration documents of a bucket: their tables, and what ties their elements together.
 *
 * Each is read, checked, and stored as we write it: every element that was sent, in our namespace. Nothing here acts on one.
 * Source: S3-SURFACE 4.9, 4.18-4.22, 4.26 and the AWS page of each Put operation.
 */
#ifndef GATEWAY_S3_DOCUMENTS_H
#define GATEWAY_S3_DOCUMENTS_H

#include "gateway/s3/documents/s3_xml_schema.h"

#define S3_CONFIGURATION_ID_MAX 64 /* characters of the id of an analytics, metrics, inventory or tiering configuration */

struct s3_document {
    const struct s3_xml_rule *rule;
    /* May add to the tree what the server generates. NULL: the table says it all. */
    enum s3_error (*check)(struct arena *arena, struct s3_xml_node *root, struct s3_error_info *err);
    /* What is asked of new documents besides: those that are stored came before it was, and act as they did. NULL: nothing. */
    enum s3_error (*check_new)(struct arena *arena, const struct s3_xml_node *root, struct s3_error_info *err);
};

extern const struct s3_document s3_document_tagging;
extern const struct s3_document s3_document_cors;
extern const struct s3_document s3_document_website;
extern const struct s3_document s3_document_payment;
extern const struct s3_document s3_document_abac;
extern const struct s3_document s3_document_ownership;
extern const struct s3_document s3_document_public_access;
extern const struct s3_document s3_document_accelerate;
extern const struct s3_document s3_document_default_class;
extern const struct s3_document s3_document_encryption;
extern const struct s3_document s3_document_lifecycle;
extern const struct s3_document s3_document_analytics; /* this and the next three have an Id */
extern const struct s3_document s3_document_metrics;
extern const struct s3_document s3_document_inventory;
extern const struct s3_document s3_document_tiering;
extern const struct s3_document s3_document_logging;

/* A stored one. */
MUST_CHECK enum s3_error s3_document_read(struct arena *arena, struct slice body, size_t bytes_max,
                                          const struct s3_document *document, struct s3_xml_node **ret,
                                          struct s3_error_info *err);
/* That of a request, which is to be stored. */
MUST_CHECK enum s3_error s3_document_read_new(struct arena *arena, struct slice body, size_t bytes_max,
                                              const struct s3_document *document, struct s3_xml_node **ret,
                                              struct s3_error_info *err);
/* The second half of it. */
MUST_CHECK enum s3_error s3_document_check_new(struct arena *arena, struct s3_xml_node *root, const struct s3_document *document,
                                               struct s3_error_info *err);
/* 1-64 of A-Za-z0-9-_. */
bool s3_configuration_id_valid(struct slice id);

/* Of a lifecycle configuration: the first class of a transition that is neither one of S3's for that nor of `own`. Empty: none. */
struct storage_classes;
struct slice s3_lifecycle_unknown_class(const struct s3_xml_node *root, const struct storage_classes *own);
/* Gives an empty Filter to each rule that has neither a Filter nor a Prefix, as MinIO reads it. False: the arena is full. */
MUST_CHECK bool s3_lifecycle_filters_add(struct arena *arena, struct s3_xml_node *root);

#endif
