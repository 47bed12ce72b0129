#include "features/remote/pool/remote_self.h"

#include "common/base/mem.h"
#include "features/remote/s3_link.h"
#include "features/service/meta_call.h"
#include "features/service/service_context.h"

static enum errc own_object_find(const struct service_context *process, struct slice bucket, struct slice key, bool *ret_exists,
                                 struct error *e)
{
    META_CALL(call);
    const enum errc rc = meta_call_query(process, &call, &(struct meta_query){ .type = META_QRY_OBJECT, .bucket = bucket, .key = key }, e);
    *ret_exists = rc == ERRC_OK && call.op.object.outcome == META_OK;
    return rc;
}

static enum errc object_test(const struct service_context *process, struct remote *remote, struct slice bucket, struct slice key,
                             struct error *e)
{
    S3_CALL(put, "PUT", bucket, key);
    S3_CALL(removal, "DELETE", bucket, key);
    bool is_here;
    put.body = slice_str("A test object of a Cairn store. It can be deleted.\n");
    enum errc rc = remote_call(remote, &put, e);
    if (rc != ERRC_OK) {
        (void)error_wrap(e, "s3:PutObject failed in the bucket %.*s", (int)bucket.len, (const char *)bucket.data);
        return rc;
    }
    rc = own_object_find(process, bucket, key, &is_here, e);
    if (remote_call(remote, &removal, NULL) != ERRC_OK) {
        /* The keys of a backup need not be allowed to delete. */
    }
    return is_here ? error_set(e, ERRC_INVALID, "the remote is this store itself, and would be lost with it: use another store") : rc;
}

enum errc remote_self_refuse(const struct service_context *process, struct remote *remote, struct slice bucket, struct slice prefix,
                             struct error *e)
{
    META_CALL(call);
    enum errc rc = meta_call_bucket(process, &call, bucket, e);
    if (rc != ERRC_OK || call.op.buckets.count == 0) {
        return rc;
    }
    unsigned long long nonce;
    env_random(process->env, &nonce, sizeof(nonce));
    char *key = mem_format("%.*scairn-probe-%016llx", (int)prefix.len, (const char *)prefix.data, nonce);
    rc = object_test(process, remote, bucket, slice_str(key), e);
    mem_free(key);
    return rc;
}

enum errc remote_self_refuse_by_key(const struct service_context *process, struct remote *remote, struct slice bucket, struct slice key,
                                    struct error *e)
{
    bool is_here;
    const enum errc rc = own_object_find(process, bucket, key, &is_here, e);
    return is_here ? remote_self_refuse(process, remote, bucket, key, e) : rc; /* it may only be a copy */
}
