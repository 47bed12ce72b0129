#include "features/service/speedtest_bucket.h"

#include "common/messages/metadata_messages.h"
#include "common/secrets/credentials.h"

#include <stdio.h>

void speedtest_bucket_name(const struct service_context *process, char ret_name[SPEEDTEST_BUCKET_BYTES])
{
    uint8_t suffix[8];
    credentials_derive(process->credentials, "name of the speedtest bucket", suffix, sizeof(suffix));
    (void)snprintf(ret_name, SPEEDTEST_BUCKET_BYTES, "cairn-speedtest-%016llx", (unsigned long long)load_le64(suffix));
}

bool speedtest_bucket_is(const struct service_context *process, const struct meta_bucket *bucket)
{
    char name[SPEEDTEST_BUCKET_BYTES];
    if (bucket->region.len > 0) {
        return false;
    }
    speedtest_bucket_name(process, name);
    return slice_equal_str(bucket->name, name);
}
