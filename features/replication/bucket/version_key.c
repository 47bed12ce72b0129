#include "features/replication/bucket/version_key.h"

#include "common/base/base64.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "gateway/handlers/replica_parcel.h"
#include "gateway/keys/envelope.h"

#include <jansson.h>

static void on_ended(struct key_task *task)
{
    waiter_wake(&container_of(task, struct version_key, task)->waiter, ERRC_OK);
}

static void begin_run(struct task *task)
{
    struct version_key *key = container_of(task, struct version_key, begin);
    if (key_task_open(&key->task, &key->wrap, NULL)) {
        on_ended(&key->task);
    }
}

/* principal NULL: as the store itself. */
static enum reason unwrap(struct lane *lane, struct version_key *key, const struct principal *principal)
{
    const struct journal_shop *shop = lane->partner->shop;
    key->task = (struct key_task){ .service = shop->store->keys, .env = shop->caller.env, .executor = shop->caller.executor,
                                   .asker = { .principal = principal, .is_tls = true }, .done = on_ended };
    key->begin.run = begin_run;
    waiter_init(&key->waiter);
    executor_post(shop->caller.executor, &key->begin);
    (void)waiter_wait(&key->waiter); /* always OK */
    const enum key_status status = key->task.status;
    lane->awaits_keys = status == KEY_UNAVAILABLE;
    if (status == KEY_OK) {
        return REASON_NONE;
    }
    return lane_fail(lane,
                     lane->awaits_keys       ? REASON_SOURCE
                     : status == KEY_DAMAGED ? REASON_DAMAGED
                                             : REASON_DENIED,
                     "its key%s: %s", status == KEY_DENIED ? ", used as the author of the rules" : "", key->task.message);
}

static enum reason author_unwrap(struct lane *lane, struct version_key *key, struct slice author)
{
    const struct journal_shop *shop = lane->partner->shop;
    struct principal *principal = NULL;
    const enum errc rc = shop->author_find(shop->process, author, &principal);
    lane->awaits_keys = rc != ERRC_OK && rc != ERRC_NOT_FOUND;
    if (rc != ERRC_OK) {
        return lane->awaits_keys
                   ? lane_fail(lane, REASON_SOURCE, "the author of the rules cannot be looked up: %s", errc_text(rc))
                   : lane_fail(lane, REASON_DENIED, "the access key %.*s, which put the rules, is deleted or disabled: put them again",
                               (int)author.len, (const char *)author.data);
    }
    const enum reason reason = unwrap(lane, key, principal);
    principal_unref(principal);
    return reason;
}

/* The object's key, and behind it the KMS's part of the secret: all that the stand-by needs beside its own cluster key. */
static void box_close(const struct lane *lane, struct version_key *key)
{
    uint8_t text[sizeof(struct object_key) + WRAPPING_KEY_BYTES], site_key[SEALED_BOX_KEY_BYTES], nonce[SEALED_BOX_NONCE_BYTES];
    const size_t kms_bytes = key->task.secret_len - WRAPPING_KEY_BYTES;
    memcpy(text, &key->task.seal.key, sizeof(struct object_key));
    memcpy(text + sizeof(struct object_key), key->task.secret + WRAPPING_KEY_BYTES, kms_bytes);
    parcel_keys_key(slice_str(remote_link_config(lane->remote)->keys.secret_key), site_key);
    env_random(key->task.env, nonce, sizeof(nonce));
    sealed_box_close(site_key, nonce, key->wrap.bytes, slice_of(text, sizeof(struct object_key) + kms_bytes), &key->box);
    mem_wipe(text, sizeof(text));
    mem_wipe(site_key, sizeof(site_key));
}

static enum reason version_open(struct lane *lane, const struct meta_replication_rule *rule, struct version_key *key)
{
    const enum sse_mode mode = key->wrap.mode;
    if (mode == SSE_CUSTOMER) {
        return lane_fail(lane, REASON_REFUSED,
                         "it is SSE-C, which can be replicated only to another Cairn: copy it with a client that has the key");
    }
    if (sse_has_kms(mode) && !rule->kms) {
        return lane_fail(lane, REASON_REFUSED, "it is %s: give its rule SseKmsEncryptedObjects and a ReplicaKmsKeyID", sse_name(mode));
    }
    const enum reason reason = sse_has_kms(mode) ? author_unwrap(lane, key, rule->author) : unwrap(lane, key, NULL);
    if (reason == REASON_NONE && envelope_open(&key->task.seal, &lane->version.arena, &lane->version.op.object) != ERRC_OK) {
        return lane_fail(lane, REASON_DAMAGED, "its envelope cannot be decrypted");
    }
    key->seal = &key->task.seal;
    return reason;
}

enum reason version_key_get(struct lane *lane, const struct meta_replication_rule *rule, struct version_key *key)
{
    if (!key_wrap_find(lane_version(lane)->body.user_metadata, &key->wrap)) {
        return lane_fail(lane, REASON_DAMAGED, "its envelope cannot be read");
    }
    const enum sse_mode mode = key->wrap.mode;
    key->stays_sealed = mode != SSE_NONE && (lane->errand->slot == META_SLOT_MIRROR || (mode == SSE_CUSTOMER && lane->errand->is_cairn));
    if (!key->stays_sealed) {
        return mode == SSE_NONE ? REASON_NONE : version_open(lane, rule, key);
    }
    const enum reason reason = sse_has_cluster_key(mode) ? unwrap(lane, key, NULL) : REASON_NONE;
    if (reason == REASON_NONE && sse_has_cluster_key(mode)) {
        box_close(lane, key);
    }
    return reason;
}

/* The client's pairs: the other side adds an ARN of its own. */
static void context_header(struct slice stored, struct s3_call *call)
{
    json_t *context = json_loadb((const char *)stored.data, stored.len, JSON_ALLOW_NUL, NULL);
    uint8_t bytes[KEY_CONTEXT_BYTES_MAX];
    char text[2 * sizeof(bytes)];
    (void)json_object_del(context, "aws:s3:arn"); /* it is there */
    const size_t len = json_object_size(context) > 0 ? json_dumpb(context, (char *)bytes, sizeof(bytes), JSON_COMPACT) : 0;
    if (len > 0 && len <= sizeof(bytes)) {
        s3_call_header(call, SSE_HEADER "-context", slice_of(text, base64_encode(bytes, len, text)));
    }
    json_decref(context);
}

void version_key_headers(const struct version_key *key, const struct meta_replication_rule *rule, struct s3_call *call)
{
    s3_call_header(call, SSE_HEADER, slice_str(sse_algorithm(key->wrap.mode)));
    if (sse_has_kms(key->wrap.mode)) {
        s3_call_header(call, SSE_HEADER "-aws-kms-key-id", rule->replica_key);
        context_header(key->wrap.context, call);
    }
}

void version_key_end(struct version_key *key)
{
    key_task_end(&key->task);
    enc_free(&key->box);
}
