/* Each entry is a RenameObject subrequest. The answer says only which succeeded: the console repeats the others alone, to learn why. */
#include "gateway/handlers/rename_batch.h"

#include "gateway/access/session_token.h"
#include "gateway/request/gateway_state.h"
#include "gateway/request/key_slashes.h"
#include "gateway/request/operations.h"
#include "gateway/request/subrequest.h"
#include "gateway/request/transform_view.h"
#include "gateway/s3/s3_name.h"
#include "gateway/s3/s3_rename.h"

#define BATCH_NS_MAX UINT64_C(5000000000) /* a rate limit must not hold the answer back for long */

struct rename_batch {
    struct subrequest_batch batch;
    struct s3_rename_entry entries[S3_RENAMES_MAX];
    bool has_failed[S3_RENAMES_MAX];
};

static const struct s3_rename_entry *entry_of(struct request *r)
{
    const struct rename_batch *renames = r->parent->state;
    return &renames->entries[subrequest_index(r)];
}

static bool entry_plan(struct request *r, size_t index, struct subrequest_plan *ret)
{
    const struct rename_batch *renames = r->state;
    *ret = (struct subrequest_plan){ .operation = S3_OPERATION_RENAME_OBJECT, .key = renames->entries[index].target };
    return true;
}

static bool header_is_inherited(struct slice name)
{
    return !s3_name_equal(name, S3_RENAMES_HEADER) && !s3_name_equal(name, "x-amz-rename-source") &&
           !s3_name_equal(name, "x-amz-client-token");
}

static void entry_allowed(struct request *r)
{
    if (gateway_knows_transforms(r->gateway, r->http)) {
        object_rename(r);
    } else {
        request_transforms_ask(r, object_rename);
    }
}

static void entry_named(struct request *r)
{
    request_bucket(r, entry_allowed);
}

static void entry_start(struct request *r)
{
    struct s3_header *headers = request_zalloc(r, (r->s3.header_count + 2) * sizeof(*headers));
    memcpy(headers, r->s3.headers, r->s3.header_count * sizeof(*headers));
    headers[r->s3.header_count++] = (struct s3_header){ slice_str("x-amz-rename-source"), entry_of(r)->source };
    headers[r->s3.header_count++] = (struct s3_header){ slice_str("x-amz-client-token"), entry_of(r)->token };
    r->s3.headers = headers;
    key_slashes_then(r, entry_named);
}

static bool failure_note(struct request *r)
{
    struct rename_batch *renames = r->parent->state;
    renames->has_failed[subrequest_index(r)] = true;
    return true;
}

static void on_renamed(struct request *r)
{
    const struct rename_batch *renames = r->state;
    enc_reset(&r->out);
    for (size_t i = 0; i < renames->batch.count; i++) {
        const bool is_renamed = i < renames->batch.started_count && !renames->has_failed[i];
        enc_format(&r->out, "%c%s", i == 0 ? '[' : ',', is_renamed ? "true" : "false");
    }
    enc_u8(&r->out, ']');
    request_reply_json(r, 200);
}

bool rename_batch_takes(struct request *r)
{
    static const struct subrequest_steps steps = { entry_plan, header_is_inherited, entry_start, failure_note, on_renamed };
    const struct session_token *session = r->auth.principal->session;
    struct slice list;
    if (!s3_value_get(&r->s3, S3_RENAMES_HEADER, &list)) {
        return false;
    }
    if (session == NULL || session->use != SESSION_FOR_CONSOLE) {
        request_fail_with(r, S3_ERROR_NOT_IMPLEMENTED, "Only the console can rename several objects in one request.");
        return true;
    }
    struct rename_batch *renames = request_zalloc(r, sizeof(*renames));
    const size_t count = s3_renames_parse(&r->scratch, list, renames->entries);
    if (count == 0) {
        request_fail_with(r, S3_ERROR_INVALID_REQUEST, S3_RENAMES_HEADER " must list 1 to 100 renames, each as target,source,token.");
        return true;
    }
    r->state = renames;
    subrequest_batch_run(&renames->batch, r, &steps, count, env_now_ns(request_config(r)->env) + BATCH_NS_MAX);
    return true;
}
