/* minio_wording - what the errors of MinIO's admin API say: MinIO's own sentences, which tools match, and Cairn's equivalents. Pure. */
#ifndef SERVER_MINIO_MINIO_WORDING_H
#define SERVER_MINIO_MINIO_WORDING_H

#include "common/base/error.h"
#include "common/base/slice.h"

/* Rewords the error of a 404 with that code. */
void minio_wording_not_found(struct slice method, const char *code, struct error *e);
/* What to say of a call that is not offered. */
const char *minio_wording_unsupported(struct slice call);

#endif
