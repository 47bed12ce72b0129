/* minio_listing - writes the XML elements that MinIO adds to the entries of a listing with metadata=true. Pure. */
#ifndef GATEWAY_S3_MINIO_LISTING_H
#define GATEWAY_S3_MINIO_LISTING_H

#include "gateway/s3/documents/s3_xml_write.h"
#include "gateway/s3/s3_tags.h"

void minio_listing_tags(struct enc *out, const struct s3_tag *tags, size_t count);
/* A child of <UserMetadata>. Writes nothing if XML does not allow the name, or if only responses have that header. */
void minio_listing_header(struct enc *out, struct slice name, struct slice value);

#endif
