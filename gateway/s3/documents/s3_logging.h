/*
 * s3_logging - BucketLoggingStatus (s3_document_logging), and the keys of the files that it asks for. Pure. Source: S3-SURFACE 4.25.
 */
#ifndef GATEWAY_S3_DOCUMENTS_S3_LOGGING_H
#define GATEWAY_S3_DOCUMENTS_S3_LOGGING_H

#include "common/base/codec.h"
#include "gateway/s3/documents/s3_xml_tree.h"

enum s3_log_keys { S3_LOG_SIMPLE, S3_LOG_BY_EVENT_TIME, S3_LOG_BY_DELIVERY_TIME };

struct s3_logging {
    struct slice target, prefix;
    enum s3_log_keys keys;
};

struct s3_log_file {
    struct slice account, region, bucket; /* of the source; the account's number */
    uint64_t event_ms;                    /* of any of its lines: all are of one day */
    uint64_t delivery_ms;
    uint64_t unique;
};

/* Of a checked document, whose texts it borrows. False: logging is off. */
bool s3_logging_of(const struct s3_xml_node *root, struct s3_logging *ret);
void s3_logging_key(struct enc *out, const struct s3_logging *logging, const struct s3_log_file *file);

#endif
