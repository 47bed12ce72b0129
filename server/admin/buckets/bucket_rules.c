#include "server/admin/buckets/bucket_rules.h"

#include "common/messages/lifecycle_pause.h"
#include "features/identity/store/users_change.h"
#include "features/service/job_call.h"
#include "features/service/json_set.h"
#include "gateway/s3/documents/s3_documents.h"
#include "server/server.h"

#define ARENA_BYTES (24u << 20) /* the longest document and what is read from it */

/* Its job, if there is one: the answer's first. */
static enum errc job_ask(struct server *server, uint64_t bucket_id, struct meta_call *call, const struct meta_job **ret_job,
                         struct error *e)
{
    const struct meta_query query = job_row_query(META_JOB_LIFECYCLE, bucket_id);
    enum errc rc = meta_call_query(&server->context, call, &query, e);
    *ret_job = job_row_found(&call->op, bucket_id);
    return rc;
}

void bucket_rules_read(struct bucket_rules *ret, struct slice document, const struct meta_job *job)
{
    ret->act = job != NULL;
    ret->unreadable = lifecycle_rules_read(&ret->arena, document, &ret->rules) != S3_ERROR_NONE;
    if (ret->unreadable) {
        ret->rules = (struct lifecycle_rules){ .count = 0 };
    }
    if (job != NULL) {
        (void)!lifecycle_progress_decode(job->value, &ret->arena, &ret->progress); /* damaged counts are none, as for the planner */
    }
}

static enum errc pause_read(struct server *server, struct slice owner, bool *ret_paused, struct error *e)
{
    const struct lifecycle_pause_term term = lifecycle_pause_term_of(owner);
    const struct meta_query query = lifecycle_pause_query(&term);
    META_CALL(call);
    const enum errc rc = meta_call_query(&server->context, &call, &query, e);
    *ret_paused = rc == ERRC_OK && call.op.identities.count > 0;
    if (rc == ERRC_FORMAT) { /* the voters are too old to have an index of identities */
        error_clear(e);
        return ERRC_OK;
    }
    return rc;
}

enum errc bucket_rules_get(struct server *server, uint64_t bucket_id, struct bucket_rules *ret, struct error *e)
{
    const struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket_id = bucket_id, .from = META_DOC_BIT(META_DOC_LIFECYCLE) };
    const struct meta_job *job = NULL;
    *ret = (struct bucket_rules){ .act = false };
    arena_init(&ret->arena, ARENA_BYTES);
    enum errc rc = job_ask(server, bucket_id, &ret->job, &job, e);
    if (rc == ERRC_OK) {
        rc = meta_call_query(&server->context, &ret->document, &query, e);
    }
    if (rc != ERRC_OK || ret->document.op.documents.count == 0) {
        return rc;
    }
    bucket_rules_read(ret, ret->document.op.documents.documents[0].value, job);
    return pause_read(server, ret->document.op.documents.bucket.owner, &ret->is_paused, e);
}

enum errc bucket_rules_draft(struct slice xml, struct bucket_rules *ret, struct error *e)
{
    struct s3_error_info refusal = S3_ERROR_INFO_INIT;
    struct s3_xml_node *root;
    *ret = (struct bucket_rules){ .act = false };
    arena_init(&ret->arena, ARENA_BYTES);
    if (s3_document_read_new(&ret->arena, xml, S3_XML_BYTES_MAX, &s3_document_lifecycle, &root, &refusal) != S3_ERROR_NONE) {
        return error_set(e, ERRC_INVALID, "the rules are not valid: %s",
                         refusal.message != NULL ? refusal.message : s3_error_text(refusal.code));
    }
    struct enc stored = ENC_INIT;
    enc_u8(&stored, '\n'); /* the line for the minimum size of transitions, which keeps its default */
    s3_xml_tree_write(&stored, root);
    const struct slice document = arena_copy(&ret->arena, enc_slice(&stored));
    enc_free(&stored);
    if (document.data == NULL || lifecycle_rules_read(&ret->arena, document, &ret->rules) != S3_ERROR_NONE) {
        return error_set(e, ERRC_INVALID, "the rules are too long");
    }
    return ERRC_OK;
}

void bucket_rules_end(struct bucket_rules *rules)
{
    meta_call_end(&rules->job);
    meta_call_end(&rules->document);
    arena_done(&rules->arena);
}

static bool moves_sleep(const struct bucket_rules *rules)
{
    return rules->rules.moves && !rules->progress.moves;
}

/* Rules that were put by this release need no look at their document. */
bool bucket_rules_sleep(struct server *server, uint64_t bucket_id)
{
    struct error e = ERROR_INIT;
    struct bucket_rules rules = { .act = false };
    const struct meta_job *job;
    bool known = job_ask(server, bucket_id, &rules.job, &job, &e) == ERRC_OK;
    bool sleep = known && job == NULL;
    if (job != NULL && (job->value.len == 0 || job->value.data[0] < META_RULES_MOVE)) {
        bucket_rules_end(&rules);
        sleep = bucket_rules_get(server, bucket_id, &rules, &e) == ERRC_OK && moves_sleep(&rules);
    }
    bucket_rules_end(&rules);
    return sleep;
}

json_t *bucket_rules_json(const struct bucket_rules *rules)
{
    static const char *const names[LIFECYCLE_COUNTS] = { "removed", "removed_bytes", "moved", "moved_bytes", "locked", "failed" };
    const struct lifecycle_progress *progress = &rules->progress;
    json_t *list = json_array();
    for (size_t i = 0; i < rules->rules.count; i++) {
        uint32_t place = rules->rules.rules[i].place;
        json_t *rule = json_pack("{s:o}", "id", identity_text_json(rules->rules.rules[i].id));
        for (unsigned count = 0; count < LIFECYCLE_COUNTS; count++) {
            json_number_set(rule, names[count], place < progress->rule_count ? progress->counts[place][count] : 0);
        }
        (void)json_array_append_new(list, rule);
    }
    const char *state = rules->unreadable ? "unreadable" : rules->act ? "acting" : "asleep";
    return json_pack("{s:s,s:b,s:b,s:o,s:o,s:o,s:o}", "state", state, "paused", rules->is_paused, "transitions_asleep", moves_sleep(rules),
                     "pass_job", progress->job != 0 ? json_integer((json_int_t)progress->job) : json_null(), "pass_began",
                     identity_time_json(progress->began_ms), "pass_ended", identity_time_json(progress->done ? progress->ended_ms : 0),
                     "rules", list);
}
