#include "features/migration/copy/download_sums.h"

#include "features/migration/copy/version_compare.h"
#include "gateway/s3/s3_etag.h"

void download_sums_init(struct download_sums *sums, const struct source_object *object)
{
    *sums = (struct download_sums){ .object = *object };
    if (object->length != object->size) {
        return;
    }
    if (object->checksum.type == CHECKSUM_FULL_OBJECT && !object->may_be_composite) {
        checksum_init(&sums->checksum, object->checksum.kind);
    } else if (object->part_count == 0) {
        checksum_init(&sums->md5, CHECKSUM_MD5);
    }
}

void download_sums_add(struct download_sums *sums, struct slice bytes)
{
    struct checksum *sum = sums->md5.kind != CHECKSUM_NONE ? &sums->md5 : &sums->checksum;
    if (sum->kind != CHECKSUM_NONE) {
        checksum_update(sum, bytes.data, bytes.len);
    }
}

enum errc download_sums_check(struct download_sums *sums, struct error *e)
{
    char etag[S3_ETAG_BYTES] = "";
    struct checksum_value value = { .kind = sums->checksum.kind, .type = CHECKSUM_FULL_OBJECT };
    if (sums->checksum.kind != CHECKSUM_NONE) {
        checksum_final(&sums->checksum, value.bytes);
    } else if (sums->md5.kind != CHECKSUM_NONE) {
        uint8_t md5[MD5_BYTES];
        checksum_final(&sums->md5, md5);
        s3_etag_single(md5, etag);
    }
    const char *flaw = version_compare_sums(&sums->object, slice_str(etag), &value);
    return flaw != NULL ? error_set(e, ERRC_CORRUPT, "%s", flaw) : ERRC_OK;
}

void download_sums_done(struct download_sums *sums)
{
    checksum_done(&sums->md5);
    checksum_done(&sums->checksum);
}
