#include "features/kms/kms_rights.h"

#include "features/service/service_context.h"
#include "gateway/access/access_decide.h"
#include "gateway/access/key_access.h"
#include "gateway/s3/s3_request.h"
#include "gateway/s3/s3_time.h"

#include <inttypes.h>

#define ARENA_BYTES (256u << 20) /* never reached: each condition of a principal's policies, times the members of one context */

struct facts {
    struct kms *kms;
    const struct kms_asker *asker;
    const json_t *key; /* NULL: none */
    json_t *context;   /* parsed when it is first asked for */
    bool has_bad_context;
    struct arena arena;
};

static bool one(struct facts *facts, struct slice value, struct policy_values *ret)
{
    struct slice *item = arena_alloc(&facts->arena, sizeof(*item));
    ASSERT(item != NULL);
    *item = value;
    *ret = (struct policy_values){ item, 1 };
    return value.len > 0;
}

/* name NULL: the names of all members. Else the values of those that are called so, in any case of letters. */
static bool members(struct facts *facts, json_t *object, const struct slice *name, struct policy_values *ret)
{
    struct slice *items = arena_alloc(&facts->arena, (json_object_size(object) + 1) * sizeof(*items));
    const char *its;
    json_t *value;
    ASSERT(items != NULL);
    *ret = (struct policy_values){ items, 0 };
    json_object_foreach(object, its, value) {
        if (name == NULL || (json_is_string(value) && s3_name_equal(*name, its))) {
            items[ret->count++] = slice_str(name == NULL ? its : json_string_value(value));
        }
    }
    return ret->count > 0;
}

static json_t *context_of(struct facts *facts)
{
    const struct slice text = facts->asker->context;
    facts->context = facts->context == NULL && text.len > 0 ? json_loadb((const char *)text.data, text.len, 0, NULL) : facts->context;
    facts->has_bad_context = facts->context == NULL && text.len > 0;
    return facts->context;
}

static bool is_under(struct slice key, const char *prefix, struct slice *ret_rest)
{
    *ret_rest = slice_skip(key, strlen(prefix));
    return s3_name_starts(key, prefix);
}

/* NULL: the call has none. */
static const char *text_of(struct facts *facts, struct slice key)
{
    static const char *const fixed[][2] = { { "kms:KeySpec", "SYMMETRIC_DEFAULT" }, { "kms:EncryptionAlgorithm", "SYMMETRIC_DEFAULT" },
                                            { "kms:KeyUsage", "ENCRYPT_DECRYPT" }, { "kms:KeyOrigin", "AWS_KMS" }, { "kms:MultiRegion", "false" } };
    const struct kms_asker *asker = facts->asker;
    const uint64_t now_ms = env_wall_ms(facts->kms->process->env);
    char iso[S3_TIME_ISO_BYTES];
    for (size_t i = 0; i < sizeof(fixed) / sizeof(fixed[0]); i++) {
        if (s3_name_equal(key, fixed[i][0])) {
            return fixed[i][1];
        }
    }
    if (s3_name_equal(key, "aws:CurrentTime")) {
        s3_time_iso(now_ms, iso);
        return arena_format(&facts->arena, "%s", iso);
    }
    if (s3_name_equal(key, "kms:RequestAlias") && asker->alias.len > 0) {
        return arena_format(&facts->arena, "alias/%.*s", (int)asker->alias.len, (const char *)asker->alias.data);
    }
    return s3_name_equal(key, "kms:ViaService") && asker->is_via_s3 ? arena_format(&facts->arena, "s3.%s.amazonaws.com", facts->kms->region)
           : s3_name_equal(key, "aws:ViaAWSService")                ? (asker->is_via_s3 ? "true" : "false")
           : s3_name_equal(key, "aws:SecureTransport")              ? (asker->who.is_tls ? "true" : "false")
           : s3_name_equal(key, "aws:EpochTime")                    ? arena_format(&facts->arena, "%" PRIu64, now_ms / 1000)
           : s3_name_equal(key, "aws:RequestedRegion")              ? facts->kms->region
           : s3_name_equal(key, "aws:ResourceAccount")              ? kms_text(facts->key, "account")
                                                                    : NULL;
}

static bool value_of(void *data, struct slice key, struct policy_values *ret)
{
    struct facts *facts = data;
    const struct kms_asker *asker = facts->asker;
    struct slice name;
    if (is_under(key, "kms:EncryptionContext:", &name) || s3_name_equal(key, "kms:EncryptionContextKeys")) {
        return members(facts, context_of(facts), s3_name_equal(key, "kms:EncryptionContextKeys") ? NULL : &name, ret);
    }
    if (is_under(key, "aws:RequestTag/", &name) || s3_name_equal(key, "aws:TagKeys")) {
        return members(facts, asker->tags, s3_name_equal(key, "aws:TagKeys") ? NULL : &name, ret);
    }
    if (is_under(key, "aws:ResourceTag/", &name)) {
        return members(facts, json_object_get(facts->key, "tags"), &name, ret);
    }
    if (asker->ret_asks_address != NULL && s3_name_equal(key, "aws:SourceIp")) {
        *asker->ret_asks_address = true;
    }
    if (s3_name_equal(key, "kms:CallerAccount") || s3_name_equal(key, "aws:SourceIp")) {
        return one(facts, s3_name_equal(key, "aws:SourceIp") ? asker->who.address : asker->who.principal->account.number, ret);
    }
    const char *text = text_of(facts, key);
    return text != NULL && one(facts, slice_str(text), ret);
}

static struct policy_request request_of(struct facts *facts, const char *action, const char *resource)
{
    return (struct policy_request){ .action = slice_str(action),
                                    .resource = slice_str(resource),
                                    .principal = facts->asker->who.principal,
                                    .value = value_of,
                                    .data = facts,
                                    .assume = facts->asker->assume,
                                    .budget = facts->asker->budget };
}

/* guard NULL: of no key. */
static bool decide(struct facts *facts, const char *action, const char *resource, const struct key_guard *guard, struct kms_fault *fault)
{
    const struct principal *principal = facts->asker->who.principal;
    const struct policy_request request = request_of(facts, action, resource);
    struct access_ground ground;
    if (principal == NULL) {
        return true;
    }
    arena_init(&facts->arena, ARENA_BYTES);
    const char *why = guard != NULL ? key_access_refusal(&request, guard) : access_allows(&request, &ground) ? NULL : ground.why;
    why = facts->has_bad_context ? "the encryption context cannot be read" : why; /* a Deny may have been missed */
    arena_done(&facts->arena);
    json_decref(facts->context);
    const struct slice who = principal_short_text(principal);
    return why == NULL || kms_fail(fault, KMS_DENIED, "User: %.*s is not authorized to perform: %s on %s: %s", (int)who.len,
                                   (const char *)who.data, action, resource, why);
}

bool kms_may_use(struct kms *kms, const struct kms_asker *asker, const char *action, const json_t *key, const struct policy *policy,
                 struct kms_fault *fault)
{
    struct key_guard guard = { .account = slice_str(kms_text(key, "account")), .policy = policy, .is_default = kms_key_is_default(key) };
    if (asker->who.lender.len > 0) {
        char owner[CANONICAL_ID_BYTES + 1];
        account_canonical_id(guard.account, owner);
        guard.is_lent = slice_equal_str(asker->who.lender, owner);
    }
    return decide(&(struct facts){ .kms = kms, .asker = asker, .key = key }, action, kms_text(key, "arn"), &guard, fault);
}

bool kms_denies_use(struct kms *kms, const struct kms_asker *asker, const char *action, const struct kms_record *key)
{
    struct facts facts = { .kms = kms, .asker = asker, .key = key->json };
    const struct policy_request request = request_of(&facts, action, kms_text(key->json, "arn"));
    arena_init(&facts.arena, ARENA_BYTES);
    const bool denies = key_access_is_denied(&request, &(struct key_guard){ .policy = key->policy });
    arena_done(&facts.arena);
    json_decref(facts.context);
    return denies;
}

bool kms_may(struct kms *kms, const struct kms_asker *asker, const char *action, const char *resource, struct kms_fault *fault)
{
    return decide(&(struct facts){ .kms = kms, .asker = asker }, action, resource, NULL, fault);
}

bool kms_may_encrypt_under(const struct kms_record *key, const struct principal *principal, struct kms_fault *fault)
{
    if (!key->is_orphaned || principal == NULL || principal->kind == PRINCIPAL_ROOT) {
        return true;
    }
    return kms_fail(fault, KMS_DENIED, "%s belongs to a deleted account and can only decrypt. Use another key.",
                    kms_text(key->json, "arn"));
}
