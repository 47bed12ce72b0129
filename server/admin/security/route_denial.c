#include "server/admin/security/route_denial.h"

#include "features/identity/iam/iam_call.h"
#include "features/kms/kms_find.h"
#include "features/kms/kms_rights.h"
#include "features/service/meta_call.h"
#include "features/service/service_context.h"
#include "gateway/keys/key_wrap.h"
#include "gateway/s3/s3_name.h"
#include "gateway/s3/s3_uri.h"
#include "server/admin/admin_api.h"
#include "server/admin/security/admin_identities.h"
#include "server/admin/security/admin_kms.h"
#include "server/admin/security/route_equivalents.h"

#define ARENA_BYTES    (16u << 20)
#define IAM_ARN_PREFIX "arn:aws:iam::"
#define KMS_ARN_PREFIX "arn:aws:kms:"
#define NEW_ACCOUNT    "999999999999" /* stands for the number that a new account will get */

struct inquiry {
    struct query_call call; /* the caller, with the condition keys that IAM would give */
    struct identity_set *set;
    json_t *fields;
    bool binds_boundary; /* "name" is the boundary that is being set */
    const struct route_equivalent *row;
    struct error *e;
};

/* ---- the request ---- */

/* Read as admin_verb_run() reads them. What cannot be read is refused there. */
static json_t *fields_read(struct arena *arena, const struct admin_request *request)
{
    struct s3_param *params = NULL;
    size_t count = 0;
    if (!slice_equal_str(request->method, "GET")) {
        return request->body.len > 0 ? json_loadb((const char *)request->body.data, request->body.len, 0, NULL) : NULL;
    }
    return s3_query_parse(arena, request->query, &params, &count) == ERRC_OK ? admin_params_json(params, count) : NULL;
}

static const char *field_text(const struct inquiry *inquiry, const char *name)
{
    const char *text = name != NULL ? json_string_value(json_object_get(inquiry->fields, name)) : NULL;
    return text != NULL ? text : "";
}

/* A route ignores a field of the wrong type, so such a field must not turn a row off. */
static bool condition_holds(const struct inquiry *inquiry, struct slice condition)
{
    if (condition.data[condition.len - 1] == '?') {
        const json_t *flag = json_object_getn(inquiry->fields, (const char *)condition.data, condition.len - 1);
        return json_is_true(flag) || json_object_size(flag) > 0;
    }
    const uint8_t *equals = memchr(condition.data, '=', condition.len);
    const size_t name_len = equals != NULL ? (size_t)(equals - condition.data) : condition.len;
    const char *text = json_string_value(json_object_getn(inquiry->fields, (const char *)condition.data, name_len));
    if (equals != NULL) {
        return text != NULL && slice_starts(slice_str(text), slice_skip(condition, name_len + 1));
    }
    return text != NULL && *text != '\0';
}

static bool row_applies(const struct inquiry *inquiry)
{
    for (const char *at = inquiry->row->when; at != NULL && *at != '\0'; at += strspn(at, " ")) {
        const bool is_negated = *at == '!';
        at += is_negated ? 1 : 0;
        const struct slice condition = slice_of(at, strcspn(at, " "));
        if (condition_holds(inquiry, condition) == is_negated) {
            return false;
        }
        at += condition.len;
    }
    return true;
}

/* ---- the decision ---- */

static unsigned refuse(struct inquiry *inquiry, const char *policy, struct slice resource)
{
    return identity_fail(inquiry->e, 403,
                         "access denied: %s denies %s, which has the same effect: ask root to do this. The resource is %.*s", policy,
                         inquiry->row->action, IAM_TEXT(resource));
}

static unsigned resource_check(struct inquiry *inquiry, struct slice resource)
{
    const struct policy_request request = query_request(&inquiry->call, inquiry->row->action, resource);
    return access_is_denied(&request) ? refuse(inquiry, "a policy", resource) : 200;
}

static unsigned any_resource_check(struct inquiry *inquiry)
{
    const bool is_of_kms = slice_starts(slice_str(inquiry->row->action), slice_str("kms:"));
    struct policy_request request =
        query_request(&inquiry->call, inquiry->row->action, slice_str(is_of_kms ? KMS_ARN_PREFIX : IAM_ARN_PREFIX));
    request.is_of_any_resource = true;
    return access_is_denied(&request) ? refuse(inquiry, "a policy", slice_str("any that the command may touch")) : 200;
}

/* ---- IAM ---- */

static struct slice arn_of(struct inquiry *inquiry, const struct identity *identity)
{
    struct enc arn = ENC_INIT;
    identity_arn(identity, &arn);
    return query_keep(&inquiry->call, &arn);
}

static void policy_key_add(struct inquiry *inquiry, const char *key, const char *policy_name)
{
    const struct identity *policy = identity_set_find(inquiry->set, IDENTITY_POLICY, slice_str(policy_name));
    if (policy != NULL) {
        query_context_add(&inquiry->call, key, SLICE_EMPTY, arn_of(inquiry, policy));
    }
}

/* NULL: there is none, which the route will say. */
static unsigned identity_check(struct inquiry *inquiry, const struct identity *found)
{
    if (found == NULL) {
        return resource_check(inquiry, slice_str("*"));
    }
    if (found->account.len == 0) { /* the record is damaged, so its ARN is unknown */
        return any_resource_check(inquiry);
    }
    struct identity subject = *found;
    if (inquiry->binds_boundary) {
        subject.boundary = slice_str(field_text(inquiry, "name"));
    }
    const size_t context_bytes = inquiry->call.context.len;
    query_context_add(&inquiry->call, "aws:ResourceAccount", SLICE_EMPTY, subject.account);
    policy_key_add(inquiry, "iam:PolicyARN", field_text(inquiry, inquiry->row->policy_field));
    iam_entity_context_add(&inquiry->call, inquiry->set, &subject);
    const unsigned status = resource_check(inquiry, arn_of(inquiry, &subject));
    inquiry->call.context.len = context_bytes;
    inquiry->call.values = NULL;
    return status;
}

/* One that does not exist is taken as a new one in root's account. */
static unsigned named_check(struct inquiry *inquiry, enum identity_kind kind, const char *name)
{
    const struct identity *found = identity_set_find(inquiry->set, kind, slice_str(name));
    const struct identity absent = { .kind = kind, .name = slice_str(name), .account = slice_str(ACCOUNT_ROOT) };
    return identity_check(inquiry, found != NULL ? found : &absent);
}

static unsigned new_check(struct inquiry *inquiry, enum identity_kind kind, const char *name)
{
    const char *account = field_text(inquiry, "account");
    const struct principal *owner =
        identity_account_named(inquiry->set, *account == '\0' && kind == IDENTITY_ROLE ? ACCOUNT_ROOT_NAME : account);
    return identity_check(inquiry, &(struct identity){ .kind = kind,
                                                       .name = slice_str(name),
                                                       .account = owner != NULL ? owner->account.number : slice_str(NEW_ACCOUNT),
                                                       .boundary = slice_str(field_text(inquiry, "boundary")) });
}

static unsigned account_owner_check(struct inquiry *inquiry, const char *account)
{
    const struct principal *owner = identity_account_named(inquiry->set, account);
    return identity_check(inquiry, owner != NULL ? identity_set_get(inquiry->set, identity_term_owner(owner->account.canonical_id)) : NULL);
}

static unsigned principal_check(struct inquiry *inquiry, const char *text)
{
    enum identity_kind kind;
    struct slice name;
    if (slice_starts(slice_str(text), slice_str("key/"))) {
        return identity_check(inquiry, identity_set_key_owner(inquiry->set, slice_str(text + strlen("key/"))));
    }
    if (identity_record_name_split(slice_str(text), &kind, &name)) {
        return named_check(inquiry, kind, (const char *)name.data);
    }
    return named_check(inquiry, IDENTITY_USER, text);
}

/* ---- KMS ---- */

static unsigned key_use_check(struct inquiry *inquiry, struct kms_asker asker, struct slice account, struct slice name)
{
    const struct query_call *call = &inquiry->call;
    asker.who = (struct key_asker){ .principal = call->principal,
                                    .address = http_client_address(call->http),
                                    .is_tls = call->http->client_uses_tls };
    struct kms *kms = kms_of(call->process);
    struct kms_search search = { .account = account };
    struct kms_fault fault = { .trouble = KMS_FINE };
    struct kms_found found = { NULL, NULL };
    unsigned status = 200;
    if (!kms_search_name(&search, name, &fault) || kms_find(kms, &search, KMS_FRESH, &found, &fault) != KMS_GOT) {
        status = fault.trouble == KMS_NOT_FOUND ? resource_check(inquiry, slice_str("*")) : admin_kms_fail(&fault, inquiry->e);
    } else if (kms_denies_use(kms, &asker, inquiry->row->action, found.key)) {
        status = refuse(inquiry, "a policy of the user or the key", slice_str(kms_text(found.key->json, "arn")));
    }
    kms_found_end(&found);
    return status;
}

static unsigned key_check(struct inquiry *inquiry, struct slice account, const char *name)
{
    return key_use_check(inquiry, (struct kms_asker){ .is_via_s3 = false }, account, slice_str(name));
}

/* As for a GetObject. The route itself refuses an object that is missing, or whose key is damaged. */
static unsigned object_key_check(struct inquiry *inquiry, const char *key)
{
    META_CALL(call);
    struct key_wrap wrap;
    const struct meta_query query = {
        .type = META_QRY_OBJECT, .bucket = slice_str(field_text(inquiry, "bucket")), .key = slice_str(key), .want_body = true
    };
    if (!s3_bucket_name_valid(query.bucket) || !s3_key_valid(query.key)) {
        return 200;
    }
    if (meta_call_query(inquiry->call.process, &call, &query, inquiry->e) != ERRC_OK) {
        return 503;
    }
    if (call.op.object.outcome != META_OK || !key_wrap_find(call.op.object.body.user_metadata, &wrap) || !sse_has_kms(wrap.mode)) {
        return 200;
    }
    return key_use_check(inquiry, (struct kms_asker){ .is_via_s3 = true, .context = wrap.context }, slice_str(ACCOUNT_ROOT), wrap.arn);
}

/* As in the KMS API, the action is evaluated on the alias, on the key that it leaves, and on the key that it gets. */
static unsigned alias_keys_check(struct inquiry *inquiry, struct slice account, const struct kms_record *stored)
{
    unsigned status = stored != NULL ? resource_check(inquiry, slice_str(kms_text(stored->json, "arn"))) : any_resource_check(inquiry);
    if (status == 200 && stored != NULL) {
        status = key_check(inquiry, account, kms_text(stored->json, "key"));
    }
    const char *key = field_text(inquiry, "key");
    return status == 200 && *key != '\0' ? key_check(inquiry, account, key) : status;
}

static unsigned alias_check(struct inquiry *inquiry, struct slice alias)
{
    const struct principal *named = identity_account_named(inquiry->set, field_text(inquiry, "account"));
    const struct account *account = named != NULL ? &named->account : &inquiry->call.process->root->account;
    char name[KMS_RECORD_NAME_BYTES];
    struct kms_record *stored = NULL;
    struct kms_fault fault = { .trouble = KMS_FINE };
    if (slice_starts(alias, slice_str("alias/"))) {
        alias = slice_skip(alias, strlen("alias/"));
    }
    kms_alias_record_name(account->canonical_id, alias, name);
    if (kms_store_get(kms_of(inquiry->call.process)->store, name, KMS_FRESH, &stored, &fault) != KMS_GOT) {
        return admin_kms_fail(&fault, inquiry->e);
    }
    const bool applies = (stored != NULL) == (inquiry->row->subject == SUBJECT_STORED_ALIAS);
    const unsigned status = applies ? alias_keys_check(inquiry, account->number, stored) : 200;
    kms_record_unref(stored);
    return status;
}

/* ---- the rows ---- */

static unsigned row_check(struct inquiry *inquiry)
{
    const enum route_subject subject = inquiry->row->subject;
    const char *name = field_text(inquiry, inquiry->row->field);
    switch (subject) {
    case SUBJECT_NONE:
        return 200;
    case SUBJECT_ACCOUNT:
        return resource_check(inquiry, slice_str("*"));
    case SUBJECT_ANY:
        return any_resource_check(inquiry);
    case SUBJECT_USER:
        return named_check(inquiry, IDENTITY_USER, name);
    case SUBJECT_GROUP:
        return named_check(inquiry, IDENTITY_GROUP, name);
    case SUBJECT_ROLE:
        return named_check(inquiry, IDENTITY_ROLE, name);
    case SUBJECT_POLICY:
        return named_check(inquiry, IDENTITY_POLICY, name);
    case SUBJECT_PROVIDER:
        return named_check(inquiry, IDENTITY_PROVIDER, name);
    case SUBJECT_NEW_USER:
        return new_check(inquiry, IDENTITY_USER, name);
    case SUBJECT_NEW_ROLE:
        return new_check(inquiry, IDENTITY_ROLE, name);
    case SUBJECT_NEW_POLICY:
    case SUBJECT_STORED_POLICY: {
        const bool is_stored = identity_set_find(inquiry->set, IDENTITY_POLICY, slice_str(name)) != NULL;
        return is_stored == (subject == SUBJECT_STORED_POLICY) ? named_check(inquiry, IDENTITY_POLICY, name) : 200;
    }
    case SUBJECT_KEY_OWNER:
        return identity_check(inquiry, identity_set_key_owner(inquiry->set, slice_str(name)));
    case SUBJECT_ACCOUNT_OWNER:
        return account_owner_check(inquiry, name);
    case SUBJECT_PRINCIPAL:
        return principal_check(inquiry, name);
    case SUBJECT_KMS_KEY:
        return key_check(inquiry, slice_str(ACCOUNT_ROOT), name);
    case SUBJECT_OBJECT_KEY:
        return object_key_check(inquiry, name);
    case SUBJECT_NEW_ALIAS:
    case SUBJECT_STORED_ALIAS:
        return alias_check(inquiry, slice_str(name));
    }
    return 500;
}

/* The gate has released the principal by now. */
static unsigned caller_find(struct inquiry *inquiry, const char *access_key)
{
    struct query_call *call = &inquiry->call;
    const struct slice key = slice_str(access_key), token = http_header_find(call->http, "X-Amz-Security-Token");
    struct identity_login login;
    const enum login_outcome outcome = token.len > 0 ? identity_login_session(inquiry->set, key, token, call->now_ms, &login)
                                                     : identity_login_key(inquiry->set, key, call->now_ms, &login);
    if (outcome != LOGIN_OK) {
        return server_fail(inquiry->e, 403, "access denied: the access key or session is no longer valid");
    }
    call->principal = login.principal;
    return 200;
}

static unsigned rows_check(struct inquiry *inquiry, const char *access_key, const struct admin_request *request)
{
    unsigned status = caller_find(inquiry, access_key);
    for (; status == 200 && inquiry->row != NULL; inquiry->row = route_equivalent_next(request->method, request->path, inquiry->row)) {
        status = row_applies(inquiry) ? row_check(inquiry) : 200;
    }
    return users_view_status(inquiry->set, inquiry->e) == ERRC_OK ? status : 503;
}

unsigned route_denial_check(struct service_context *process, const struct http_request *http, const char *access_key,
                            const struct admin_request *request, struct error *e)
{
    struct inquiry inquiry = { .call = { .process = process, .http = http, .now_ms = env_wall_ms(process->env) },
                               .binds_boundary = slice_equal_str(request->path, "/admin/v1/policies/bound"),
                               .row = route_equivalent_next(request->method, request->path, NULL),
                               .e = e };
    if (inquiry.row == NULL || inquiry.row->subject == SUBJECT_NONE) {
        return 200;
    }
    if (users_view_open(process, &inquiry.set, e) != ERRC_OK) {
        return 503;
    }
    arena_init(&inquiry.call.arena, ARENA_BYTES);
    inquiry.fields = fields_read(&inquiry.call.arena, request);
    query_context_begin(&inquiry.call);
    const unsigned status = rows_check(&inquiry, access_key, request);
    json_decref(inquiry.fields);
    enc_free(&inquiry.call.context);
    arena_done(&inquiry.call.arena);
    users_view_close(inquiry.set);
    return status;
}
