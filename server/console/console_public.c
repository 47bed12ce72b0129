/* Tells which files an anonymous client can download, by deciding its GetObject as the S3 port would. */
#include "features/kms/kms_read_trial.h"
#include "gateway/access/identity_login.h"
#include "gateway/keys/key_wrap.h"
#include "gateway/keys/tag_seal.h"
#include "server/console/bucket_probe.h"
#include "server/console/console_actions.h"
#include "server/console/console_port.h"
#include "server/server.h"

#define KEYS_MAX CONSOLE_ITEMS_MAX
#define TAG_KEY  "s3:ExistingObjectTag/"

enum exposure { EXPOSURE_PRIVATE, EXPOSURE_CONDITIONAL, EXPOSURE_PUBLIC };

/* A request without a signature, at the address that the console hands out. */
struct anonymous_get {
    struct bucket_probe *probe;
    const struct account *owner; /* of the bucket; NULL if it was deleted */
    struct slice uses_tls;
    struct access_object object;
    struct slice tags;
    struct slice tag_value;
    bool depends_on_client; /* a policy has asked for something in which clients differ */
};

static bool is_one_of(struct slice key, const char *const *names)
{
    while (*names != NULL && !s3_name_equal(key, *names)) {
        names++;
    }
    return *names != NULL;
}

static bool tag_value(struct anonymous_get *get, struct slice name, struct policy_values *ret)
{
    struct meta_pair pair;
    for (size_t at = 0; meta_pairs_next(get->tags, &at, &pair);) {
        if (slice_equal(pair.name, name)) {
            get->tag_value = pair.value;
            *ret = (struct policy_values){ &get->tag_value, 1 };
            return true;
        }
    }
    return false;
}

static bool anonymous_value(void *data, struct slice key, struct policy_values *ret)
{
    static const char *const of_server[] = { "aws:CurrentTime", "aws:EpochTime", "aws:RequestedRegion", NULL };
    static const char *const of_client[] = { "aws:SourceIp", "aws:Referer", "aws:UserAgent", "s3:TlsVersion", NULL };
    static const char *const of_owner[] = { "aws:ResourceAccount", "s3:ResourceAccount", NULL };
    static const char *const always_false[] = { "aws:PrincipalIsAWSService", "aws:ViaAWSService", NULL };
    static const struct slice no = { (const uint8_t *)"false", 5 };
    struct anonymous_get *get = data;
    const struct access_question *own = &get->probe->trial.question;
    if (s3_name_starts(key, TAG_KEY)) {
        return tag_value(get, slice_skip(key, strlen(TAG_KEY)), ret);
    }
    if (s3_name_equal(key, "aws:SecureTransport")) {
        *ret = (struct policy_values){ &get->uses_tls, 1 };
        return true;
    }
    if (is_one_of(key, always_false)) {
        *ret = (struct policy_values){ &no, 1 };
        return true;
    }
    if (is_one_of(key, of_owner)) {
        *ret = (struct policy_values){ &get->owner->number, 1 };
        return true;
    }
    get->depends_on_client = get->depends_on_client || is_one_of(key, of_client);
    return is_one_of(key, of_server) && own->value(own->data, key, ret);
}

static enum exposure exposure_decide(struct anonymous_get *get, struct slice key)
{
    struct access_question question = get->probe->trial.question;
    question.principal = principal_anonymous(); /* static: the reference need not be returned */
    question.object = &get->object;
    question.value = anonymous_value;
    question.data = get;
    const bool is_allowed = bucket_probe_decide(get->probe, question, "s3:GetObject", key);
    if (!get->depends_on_client) {
        return is_allowed ? EXPOSURE_PUBLIC : EXPOSURE_PRIVATE;
    }
    question.assume = POLICY_ASSUME_WORST;
    if (bucket_probe_decide(get->probe, question, "s3:GetObject", key)) {
        return EXPOSURE_PUBLIC;
    }
    question.assume = POLICY_ASSUME_BEST;
    return bucket_probe_decide(get->probe, question, "s3:GetObject", key) ? EXPOSURE_CONDITIONAL : EXPOSURE_PRIVATE;
}

/* A folder is as public as a new file in it would be. */
static enum exposure folder_exposure(struct anonymous_get get, struct slice folder)
{
    struct enc key = ENC_INIT;
    enc_raw(&key, folder.data, folder.len);
    enc_u8(&key, '*');
    const enum exposure exposure = exposure_decide(&get, enc_slice(&key));
    enc_free(&key);
    return exposure;
}

/* Lowers *exposure to what the object's encryption leaves of it. */
static bool key_limit(const struct anonymous_get *get, struct slice user_metadata, enum exposure *exposure)
{
    const struct access_question *question = &get->probe->trial.question;
    const struct key_asker reader = { .principal = principal_anonymous(),
                                      .is_tls = slice_equal_str(get->uses_tls, "true"),
                                      .lender = question->bucket->has_minio_rules ? question->bucket_owner : SLICE_EMPTY };
    enum kms_read_chance chance = KMS_READ_ALWAYS;
    struct error e = ERROR_INIT;
    struct key_wrap wrap;
    if (!key_wrap_find(user_metadata, &wrap) || wrap.mode == SSE_CUSTOMER) {
        chance = KMS_READ_NEVER;
    } else if (sse_has_kms(wrap.mode) && kms_read_trial(kms_of(get->probe->call->process), reader, &wrap, &chance, &e) != ERRC_OK) {
        return query_fail_unavailable(get->probe->call, &e);
    }
    if (chance != KMS_READ_ALWAYS) {
        *exposure = chance == KMS_READ_NEVER ? EXPOSURE_PRIVATE : EXPOSURE_CONDITIONAL;
    }
    return true;
}

static bool file_exposure(struct anonymous_get get, struct slice key, enum exposure *ret)
{
    struct query_call *call = get.probe->call;
    const struct meta_query query = { .type = META_QRY_OBJECT, .bucket = get.probe->trial.bucket, .key = key, .want_body = true };
    struct error e = ERROR_INIT;
    META_CALL(lookup);
    if (meta_call_query(call->process, &lookup, &query, &e) != ERRC_OK) {
        return query_fail_unavailable(call, &e);
    }
    const struct meta_object_reply *reply = &lookup.op.object;
    if (reply->outcome == META_NOT_ARRIVED) { /* it is still at a migration's source, so only the policy is known */
        *ret = exposure_decide(&get, key);
        return true;
    }
    if (reply->outcome != META_OK || reply->row.delete_marker) {
        return true;
    }
    get.tags = reply->attributes.tags;
    if (tags_open(server_of(call->process)->store.keys, &lookup.arena, &get.tags) != ERRC_OK) {
        return query_fail(call, 503, "ServiceUnavailable", "The tags of an object cannot be decrypted.");
    }
    get.object.acl = reply->attributes.acl;
    if (reply->row.owner.len > 0) {
        get.object.owner = reply->row.owner;
    }
    *ret = exposure_decide(&get, key);
    return *ret == EXPOSURE_PRIVATE || key_limit(&get, reply->body.user_metadata, ret);
}

static struct slice folder_of(struct slice key)
{
    while (key.len > 0 && key.data[key.len - 1] != '/') {
        key.len--;
    }
    return key;
}

static bool bucket_may_be_public(const struct anonymous_get *get)
{
    const struct access_question *question = &get->probe->trial.question;
    return get->owner != NULL &&
           (question->bucket->policy != NULL || bucket_access_obeys_public_acls(question->bucket, question->account_block));
}

/* The answer would reveal that a key exists, so it is "private" unless the user may list the key's folder. */
static bool exposure_find(struct anonymous_get get, struct slice key, enum exposure *ret)
{
    const struct slice folder = folder_of(key);
    *ret = EXPOSURE_PRIVATE;
    if (!bucket_may_be_public(&get) || !bucket_probe_may_list(get.probe, folder)) {
        return true;
    }
    if (folder.len < key.len) {
        return file_exposure(get, key, ret);
    }
    *ret = folder_exposure(get, folder);
    return true;
}

static struct anonymous_get anonymous_get_of(struct bucket_probe *probe, struct identity_set *set)
{
    struct query_call *call = probe->call;
    const struct slice owner_id = probe->trial.question.bucket_owner;
    const struct principal *owner = bucket_probe_is_own(probe) ? call->principal : identity_account(set, ACCOUNT_BY_CANONICAL_ID, owner_id);
    const char *s3_url = console_port_s3_url(server_of(call->process)->console, call->http, &call->arena);
    return (struct anonymous_get){ .probe = probe,
                                   .owner = owner != NULL ? &owner->account : NULL,
                                   .uses_tls = slice_str(slice_starts(slice_str(s3_url), slice_str("https:")) ? "true" : "false"),
                                   .object = { .exists = true, .owner = owner_id } };
}

static bool keys_check(struct anonymous_get get, const json_t *keys, json_t *results)
{
    static const char *const words[] = {
        [EXPOSURE_PRIVATE] = "private", [EXPOSURE_CONDITIONAL] = "conditional", [EXPOSURE_PUBLIC] = "public"
    };
    struct query_call *call = get.probe->call;
    if (!json_is_array(keys) || json_array_size(keys) > KEYS_MAX) {
        return query_fail(call, 400, "ValidationError", "Keys must be a JSON array of at most %d keys.", KEYS_MAX);
    }
    for (size_t i = 0; i < json_array_size(keys); i++) {
        const char *key = json_string_value(json_array_get(keys, i));
        enum exposure exposure;
        if (key == NULL || strlen(key) > KEY_BYTES_MAX) {
            return query_fail(call, 400, "ValidationError", "Each key must be a text of at most %d bytes.", KEY_BYTES_MAX);
        }
        if (!query_has_client(call) || !exposure_find(get, slice_str(key), &exposure)) {
            return false;
        }
        (void)json_array_append_new(results, json_string(words[exposure]));
    }
    return true;
}

bool console_public_check(struct query_call *call, struct identity_set *set)
{
    const char *bucket, *text = query_text(call, "Keys");
    struct bucket_probe probe;
    if (!query_text_check(call, "Bucket", 1, BUCKET_NAME_BYTES_MAX, "._-", &bucket)) {
        return false;
    }
    json_t *keys = text != NULL ? json_loads(text, 0, NULL) : NULL, *results = json_array();
    const unsigned status = bucket_probe_open(&probe, call, slice_str(bucket));
    const bool ok = (status == 200 || console_fail(call, status, &probe.error)) &&
                    keys_check(anonymous_get_of(&probe, set), keys, results) && console_answer(call, json_pack("{s:O}", "access", results));
    bucket_probe_close(&probe);
    json_decref(keys);
    json_decref(results);
    return ok;
}
