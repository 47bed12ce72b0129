/* Jobs of one kind, in order of their ids. */
#include "common/base/bytes.h"
#include "metadata/machine/read.h"

#define ID_AT 2               /* in the key: behind table and kind */
#define PAGE_BYTES (2u << 20) /* and one row more: half a frame */

static enum errc jobs_take(struct reader *r, struct kv_iterator *it, uint32_t limit, struct meta_jobs_reply *reply)
{
    while (r->kv->vt->iterator_valid(it)) {
        if (reply->count == limit || r->arena->used_bytes > PAGE_BYTES) {
            reply->truncated = true;
            return ERRC_OK;
        }
        struct meta_job *job = &reply->jobs[reply->count++];
        struct slice value;
        enum errc rc = record_job_decode(r->kv->vt->iterator_value(it), &job->generation, &value);
        if (rc != ERRC_OK) {
            return record_error(r->e, rc, "a job");
        }
        job->kind = (uint8_t)r->query->from;
        job->id = load_be64(r->kv->vt->iterator_key(it).data + ID_AT);
        job->value = arena_copy(r->arena, value);
        if (value.len > 0 && job->value.data == NULL) {
            return error_set(r->e, ERRC_LIMIT, "metadata query: too large");
        }
        r->kv->vt->iterator_next(it);
    }
    return ERRC_OK;
}

enum errc read_jobs_query(struct reader *r)
{
    struct key first, end;
    struct kv_iterator *it;
    uint32_t limit = read_limit(r, READ_ROWS_MAX);
    struct meta_jobs_reply reply = { .jobs = arena_zalloc(r->arena, limit * sizeof(*reply.jobs)) };
    if (reply.jobs == NULL) {
        return error_set(r->e, ERRC_LIMIT, "metadata query: too large");
    }
    key_begin(&first, TABLE_JOB);
    key_u8(&first, (uint8_t)r->query->from);
    end = first;
    key_successor(&end);
    key_u64(&first, r->query->bucket_id + 1);
    enum errc rc = read_walk(r, &first, &end, &it);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = read_walk_end(r, it, jobs_take(r, it, limit, &reply));
    if (rc == ERRC_OK) {
        meta_jobs_reply_encode(r->reply, &reply);
    }
    return rc;
}
