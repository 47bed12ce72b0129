/*
 * delete_entries - the entries of a DeleteObjects that mean the same.
 *
 * Pure; thread: any.  Source: S3-SURFACE 4.7.
 */
#ifndef GATEWAY_HANDLERS_DELETE_ENTRIES_H
#define GATEWAY_HANDLERS_DELETE_ENTRIES_H

#include "gateway/s3/documents/s3_xml_read.h"

/* Keeps the first of those that are equal in all that they say, and the order. At most S3_DELETE_OBJECTS_MAX entries. */
void delete_entries_unique(struct s3_delete_request *request);

#endif
