/*
 * s3_known_names - nothing that may change a write is passed over.
 *
 * AWS gives S3 new headers and query names every year. One that this table does not have may mean anything: a write that has it is
 * refused, with its name. Of a read it is ignored, and counted: the answer is at worst fuller than was asked for. A query name that only
 * lists and reads have would be ignored by AWS too, but a DELETE of a bucket with a prefix is a mistake that nobody can take back.
 * tools/dev/check/check_s3_model.py compares the table with the newest service model.
 */
#ifndef GATEWAY_S3_KNOWN_NAMES_H
#define GATEWAY_S3_KNOWN_NAMES_H

#include "gateway/s3/s3_request.h"

/* NOT_IMPLEMENTED on a write. *ret_ignored: on a read, how many headers nobody knows. */
MUST_CHECK enum s3_error s3_known_names_check(const struct s3_request *request, struct slice harmless, unsigned *ret_ignored,
                                              struct s3_error_info *err);

/* Checks `harmless`: the unknown headers, separated by commas, that writes may have too. */
bool s3_headers_are_unknown(struct slice list, struct slice *ret_other);

#endif
