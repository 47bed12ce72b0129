#include "gateway/request/access/access_renewal.h"

#include "common/base/mem.h"
#include "gateway/access/session_token.h"
#include "gateway/request/gateway_state.h"

#define PERIOD_NS   UINT64_C(1000000000)
#define ARENA_BYTES (4u << 20)
#define DOCUMENTS   (ACCESS_DOCUMENTS & ~(META_DOC_BIT(META_DOC_LIFECYCLE) | META_DOC_BIT(META_DOC_ENCRYPTION)))

static uint64_t now_ns(const struct access_renewal *renewal)
{
    return env_now_ns(request_config(renewal->request)->env);
}

static void renewal_end(struct access_renewal *renewal, enum renewal_verdict verdict)
{
    meta_op_release(&renewal->op);
    arena_done(&renewal->arena);
    if (verdict == RENEWAL_KEPT) {
        renewal->renewed_ns = now_ns(renewal);
    }
    renewal->done(renewal->request, verdict);
}

static void on_refreshed(void *data, enum errc status)
{
    (void)data;
    (void)status; /* the next try finds out */
}

/*
 * The console renews its keys every hour, but cannot hand the new ones to a download. So the request lasts as long as its keys could have
 * been renewed. A sign-out or a revocation still ends it.
 */
static uint64_t session_as_of_ms(const struct request *r)
{
    const struct session_token *session = r->auth.principal->session;
    const uint64_t wall_ms = env_wall_ms(request_config(r)->env);
    const bool is_renewable = session != NULL && session->use == SESSION_FOR_CONSOLE && wall_ms < session->ends_ms;
    return is_renewable && wall_ms >= session->expires_ms ? session->expires_ms - 1 : wall_ms;
}

/* With KEPT, *ret_principal is a reference to what the request's key stands for now. */
static enum renewal_verdict caller_find(struct request *r, struct principal **ret_principal)
{
    const struct auth_identities *identities = &request_config(r)->identities;
    struct auth_identity identity = { .as_of_ms = session_as_of_ms(r), .refusal = S3_ERROR_NONE };
    struct slice token = SLICE_EMPTY;
    if (r->auth.principal->kind == PRINCIPAL_ANONYMOUS) {
        *ret_principal = principal_anonymous();
        return RENEWAL_KEPT;
    }
    const bool is_session = r->auth.principal->session != NULL && s3_value_get(&r->s3, "x-amz-security-token", &token);
    const bool is_found = is_session ? identities->find_session(identities->data, r->auth.access_key, token, &identity)
                                     : identities->find(identities->data, r->auth.access_key, &identity);
    mem_wipe(identity.secret, sizeof(identity.secret));
    if (!is_found) {
        return identity.refusal == S3_ERROR_SLOW_DOWN ? RENEWAL_UNKNOWN : RENEWAL_LOST;
    }
    *ret_principal = identity.principal;
    return RENEWAL_KEPT;
}

static enum renewal_verdict owner_judge(struct request *r, const struct principal *caller)
{
    const struct account_source *accounts = &request_config(r)->accounts;
    struct principal *owner = NULL;
    if (accounts->find == NULL || !access_is_foreign(caller, r->bucket.owner)) {
        return RENEWAL_KEPT;
    }
    if (!accounts->find(accounts->data, ACCOUNT_BY_CANONICAL_ID, r->bucket.owner, &owner)) {
        return RENEWAL_UNKNOWN;
    }
    const bool is_open = owner != NULL && !owner->account.is_suspended;
    principal_unref(owner);
    return is_open ? RENEWAL_KEPT : RENEWAL_LOST;
}

static enum renewal_verdict judge(struct access_renewal *renewal, const struct bucket_access *documents)
{
    struct request *r = renewal->request;
    const struct gateway_config *config = request_config(r);
    struct principal *caller = NULL;
    if (config->identities_are_current != NULL && !config->identities_are_current(config->identities.data)) {
        return RENEWAL_UNKNOWN;
    }
    enum renewal_verdict verdict = caller_find(r, &caller);
    if (verdict == RENEWAL_KEPT) {
        verdict = access_would_allow(r, caller, documents, &renewal->block) ? owner_judge(r, caller) : RENEWAL_LOST;
    }
    if (verdict == RENEWAL_KEPT && renewal->caller != NULL) {
        principal_unref(*renewal->caller);
        *renewal->caller = principal_ref(caller);
    }
    principal_unref(caller);
    return verdict;
}

/* On a worker thread: an account may have hundreds of streams, and each parses and evaluates its policies every second. */
static void documents_judge(struct request *r)
{
    struct access_renewal *renewal = r->offload.data;
    const struct bucket_documents texts = access_documents(&renewal->op.documents);
    struct bucket_access *documents = bucket_access_create(r->s3.bucket, &texts);
    renewal->verdict = judge(renewal, documents);
    bucket_access_unref(documents);
}

static void on_judged(struct request *r)
{
    struct access_renewal *renewal = r->offload.data;
    const struct account_source *accounts = &request_config(r)->accounts;
    if (renewal->verdict == RENEWAL_UNKNOWN && accounts->refresh != NULL) {
        accounts->refresh(accounts->data, on_refreshed, NULL);
    }
    renewal_end(renewal, renewal->verdict);
}

static void query_send(struct access_renewal *renewal, const struct meta_query *query, void (*done)(struct meta_op *op))
{
    meta_op_init(&renewal->op, renewal->request->executor, &renewal->arena, done, renewal);
    meta_query(request_store(renewal->request)->meta, &renewal->op, query);
}

static void on_documents(struct meta_op *op)
{
    struct access_renewal *renewal = op->data;
    if (op->status != ERRC_OK || op->documents.outcome != META_OK) {
        renewal_end(renewal, op->status != ERRC_OK ? RENEWAL_UNKNOWN : RENEWAL_LOST);
        return;
    }
    renewal->verdict = RENEWAL_UNKNOWN;
    request_offload(renewal->request, documents_judge, on_judged, renewal);
}

static void on_block(struct meta_op *op)
{
    struct access_renewal *renewal = op->data;
    if (op->status != ERRC_OK) {
        renewal_end(renewal, RENEWAL_UNKNOWN);
        return;
    }
    renewal->block = public_access_block_parse(op->setting.outcome == META_OK ? op->setting.value : SLICE_EMPTY);
    meta_op_release(op);
    const struct meta_query query = {
        .type = META_QRY_DOCUMENTS, .bucket_id = renewal->request->bucket.id, .from = DOCUMENTS, .limit = META_DOC_COUNT
    };
    query_send(renewal, &query, on_documents);
}

void access_renewal_start(struct access_renewal *renewal)
{
    arena_init(&renewal->arena, ARENA_BYTES);
    const struct meta_query query = { .type = META_QRY_SETTING,
                                      .name = access_block_setting(&renewal->arena, renewal->request->bucket.owner) };
    query_send(renewal, &query, on_block);
}

bool access_renewal_is_due(const struct access_renewal *renewal)
{
    return now_ns(renewal) - renewal->renewed_ns >= PERIOD_NS;
}

void access_renewal_init(struct access_renewal *renewal, struct request *r, void (*done)(struct request *r, enum renewal_verdict verdict))
{
    *renewal = (struct access_renewal){ .request = r, .done = done };
    renewal->renewed_ns = now_ns(renewal);
}
