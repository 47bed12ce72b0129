#include "server/admin/speedtest/speedtest_scratch.h"

#include "common/base/mem.h"
#include "features/service/default_scheme.h"
#include "features/service/meta_call.h"
#include "features/service/speedtest_bucket.h"
#include "features/service/wait.h"
#include "gateway/access/principal.h"

#define PAGE_ROWS 128 /* deleted at once, so that they share syncs */

struct deletion {
    struct meta_call call;
    struct waiter waiter;
};

enum errc speedtest_scratch_create(struct service_context *process, struct error *e)
{
    char name[SPEEDTEST_BUCKET_BYTES];
    uint8_t outcome = META_OK;
    speedtest_bucket_name(process, name);
    struct meta_command command = { .type = META_CMD_BUCKET_CREATE,
                                    .bucket_create.bucket = { .name = slice_str(name),
                                                              .owner = process->root->account.canonical_id,
                                                              .created_ms = env_wall_ms(process->env) } };
    enum errc rc = default_scheme_assign(process, &command.bucket_create.bucket, e);
    rc = rc == ERRC_OK ? meta_call_outcome(process, &command, &outcome, e) : rc;
    if (rc != ERRC_OK || outcome == META_OK) {
        return rc;
    }
    if (outcome == META_STAND_BY || outcome == META_SITE_PAUSED || outcome == META_SITE_FENCED) {
        return error_set(e, ERRC_UNSUPPORTED, "this site takes no writes from clients");
    }
    return outcome == META_BUCKET_EXISTS ? error_set(e, ERRC_EXISTS, "a user's bucket has the name %s, which the test needs", name)
                                         : error_set(e, ERRC_CONFLICT, "the metadata refused the bucket %s: outcome %u", name, outcome);
}

enum errc speedtest_scratch_find(struct service_context *process, uint64_t *ret_id, struct error *e)
{
    char name[SPEEDTEST_BUCKET_BYTES];
    META_CALL(call);
    speedtest_bucket_name(process, name);
    const enum errc rc = meta_call_bucket(process, &call, slice_str(name), e);
    const bool exists = rc == ERRC_OK && call.op.buckets.count > 0 && speedtest_bucket_is(process, call.op.buckets.buckets);
    *ret_id = exists ? call.op.buckets.buckets[0].id : 0;
    return rc;
}

static void on_deleted(struct meta_op *op)
{
    waiter_wake(op->data, op->status);
}

/* A delete that fails shows when the bucket turns out not to be empty. */
static void page_delete(struct service_context *process, const struct meta_command *removal, const struct meta_list_reply *page)
{
    struct deletion *deletions = mem_zalloc((page->count + 1) * sizeof(*deletions));
    for (uint32_t i = 0; i < page->count; i++) {
        const struct meta_command command = { .type = META_CMD_OBJECT_DELETE,
                                              .replica = removal->replica,
                                              .object_delete = {
                                                  .bucket_id = removal->bucket_delete.bucket_id,
                                                  .key = page->entries[i].key,
                                                  .has_version = true,
                                                  .version = { .seq = page->entries[i].row.seq, .nonce = page->entries[i].row.nonce } } };
        waiter_init(&deletions[i].waiter);
        struct meta_call unused = meta_call_begin(&deletions[i].call, process->completions, on_deleted, &deletions[i].waiter);
        meta_propose(process->meta, &deletions[i].call.op, &command);
        meta_call_end(&unused);
    }
    for (uint32_t i = 0; i < page->count; i++) {
        (void)waiter_wait(&deletions[i].waiter);
        meta_call_end(&deletions[i].call);
    }
    mem_free(deletions);
}

static enum errc objects_delete(struct service_context *process, const struct meta_command *removal, struct error *e)
{
    META_CALL(call);
    const struct meta_list_reply *page = &call.op.list;
    struct meta_query query = { .type = META_QRY_LIST_VERSIONS, .bucket_id = removal->bucket_delete.bucket_id, .limit = PAGE_ROWS };
    while (atomic_load(&process->ready)) {
        const enum errc rc = meta_call_query(process, &call, &query, e);
        if (rc != ERRC_OK || page->count == 0) {
            return rc;
        }
        page_delete(process, removal, page);
        query.marker = page->entries[page->count - 1].key;
    }
    return error_set(e, ERRC_CANCELED, "the server is stopping");
}

enum errc speedtest_scratch_remove(struct service_context *process, struct error *e)
{
    char name[SPEEDTEST_BUCKET_BYTES];
    uint64_t id = 0;
    enum errc rc = speedtest_scratch_find(process, &id, e);
    if (rc != ERRC_OK || id == 0) {
        return rc;
    }
    speedtest_bucket_name(process, name);
    struct meta_command removal = { .type = META_CMD_BUCKET_DELETE, .bucket_delete = { slice_str(name), id } };
    uint8_t outcome = META_OK;
    rc = meta_call_outcome(process, &removal, &outcome, e);
    if (rc != ERRC_OK || outcome == META_OK) {
        return rc;
    }
    if (outcome == META_STAND_BY) { /* the site has changed its role since the test began, and takes only the mirror's changes */
        removal.replica = (struct meta_replica){ .given = true, .is_mirror = true };
    } else if (outcome != META_BUCKET_NOT_EMPTY) {
        return error_set(e, ERRC_CONFLICT, "the metadata refused to remove the bucket %s: outcome %u", name, outcome);
    }
    rc = objects_delete(process, &removal, e);
    return rc == ERRC_OK ? meta_call_require(process, &removal, "the removal of the test bucket", e) : rc;
}
