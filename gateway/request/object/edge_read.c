#include "gateway/request/object/edge_read.h"

#include "gateway/keys/tag_seal.h"
#include "gateway/request/document_load.h"
#include "gateway/request/object/edge_answers.h"
#include "gateway/s3/s3_router.h"

static struct edge_answers *answers_of(const struct request *r)
{
    return request_config(r)->edge_answers;
}

/* RFC 9111 5.2.1.4. */
static bool refuses_stale(const struct request *r)
{
    struct slice value;
    return s3_header_get(&r->s3, "cache-control", &value) && value.len > 0 &&
           memmem(value.data, value.len, "no-cache", strlen("no-cache")) != NULL;
}

void edge_read_begin(struct request *r, struct edge_read *read, struct object_stream *stream, struct meta_object_reply *ret_reply)
{
    struct edge_answer answer;
    *read = (struct edge_read){ .wants_all = edge_answers_wants(answers_of(r), r->s3.bucket) };
    if (!read->wants_all || refuses_stale(r) ||
        !edge_answers_find(answers_of(r), r->s3.bucket, r->s3.key, &r->scratch, &stream->pin, &answer)) {
        return;
    }
    stream->pinned = true;
    read->is_found = meta_object_reply_decode(answer.reply, &r->scratch, ret_reply) == ERRC_OK &&
                     tags_open(request_store(r)->keys, &r->scratch, &ret_reply->attributes.tags) == ERRC_OK;
    if (!read->is_found) {
        object_stream_unpin(stream);
        return;
    }
    read->age_s = (env_now_ns(request_config(r)->env) - answer.asked_ns) / UINT64_C(1000000000);
    r->access.has_account_block = answer.has_account_block;
    r->access.account_block = answer.account_block;
}

bool edge_read_asks(struct request *r, const struct edge_read *read, const struct object_stream *stream, request_step *next)
{
    if (edge_answers_knows(answers_of(r), &r->bucket)) {
        const struct edge_answer answer = { r->http->started_ns, read->reply, r->access.has_account_block, r->access.account_block };
        if (read->wants_all) {
            edge_answers_keep(answers_of(r), &r->bucket, r->s3.key, &answer, &stream->pin);
        }
        return false;
    }
    bool has_tags = (r->bucket.documents & META_DOC_BIT(META_DOC_TAGGING)) != 0;
    if (has_tags) {
        document_load(r, META_DOC_TAGGING, &s3_document_tagging, next);
    }
    return has_tags;
}

void edge_read_learn(struct request *r)
{
    const struct meta_op *op = &r->calls->op;
    struct s3_tag *tags = NULL;
    size_t count = 0;
    if (r->document != NULL && s3_tags_read(&r->scratch, s3_xml_child(r->document, "TagSet"), &tags, &count, NULL) == S3_ERROR_NONE) {
        edge_answers_allow(answers_of(r), &op->documents.bucket, s3_tags_stale_seconds(tags, count));
    }
}

void edge_read_forget(struct request *r, const struct edge_read *read)
{
    if (read->wants_all && !read->is_found) {
        edge_answers_changed(answers_of(r), r->s3.bucket, r->s3.key);
    }
}

void edge_read_changed(struct request *r)
{
    if (answers_of(r) == NULL) {
        return;
    }
    bool is_of_account = s3_operation_row(r->s3.operation)->resource == S3_RESOURCE_ACCOUNT;
    bool is_of_one_key = r->s3.operation != S3_OPERATION_RENAME_OBJECT;
    edge_answers_changed(answers_of(r), is_of_account ? SLICE_EMPTY : r->s3.bucket, is_of_one_key ? r->s3.key : SLICE_EMPTY);
}
