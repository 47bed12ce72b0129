#include "gateway/keys/key_task.h"

#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"

#include <jansson.h>
#include <string.h>

#define OWN_CONTEXT "aws:s3:arn"
_Static_assert(KEY_ARN_BYTES_MAX + KEY_BLOB_BYTES_MAX + KEY_CONTEXT_BYTES_MAX + 1024 <= META_WRAP_BYTES_MAX, "every wrap can be replaced");

struct key_choice key_choose(const struct key_service *service, const struct s3_encryption *asked,
                             const struct s3_bucket_encryption *bucket)
{
    const bool seals_all = service != NULL && service->seals_all, by_default = service != NULL && service->seals_by_default;
    struct key_choice choice = { .mode = bucket->mode, .key_id = bucket->key_id };
    if (asked != NULL && asked->mode != SSE_NONE) {
        choice = (struct key_choice){ .mode = asked->mode, .key_id = asked->key_id, .context = asked->context,
                                      .customer_key = asked->customer_key };
    } else if (bucket->mode == SSE_S3 || (bucket->mode == SSE_NONE && (seals_all || by_default))) {
        choice = (struct key_choice){ .mode = SSE_S3, .may_stay_plain = !seals_all };
    }
    choice.bucket_key = choice.mode == SSE_KMS && (asked != NULL && asked->has_bucket_key ? asked->bucket_key : bucket->bucket_key);
    return choice;
}

/* ---- the context ---- */

/* NULL: no object of texts. */
static json_t *context_parse(struct slice text)
{
    const char *name;
    json_t *value, *context = text.len > 0 ? json_loadb((const char *)text.data, text.len, JSON_REJECT_DUPLICATES, NULL) : json_object();
    bool fits = json_is_object(context);
    json_object_foreach(context, name, value) {
        fits = fits && json_is_string(value);
    }
    if (!fits) {
        json_decref(context);
    }
    return fits ? context : NULL;
}

bool key_context_valid(struct slice text, struct slice bucket, struct slice key)
{
    const char *name;
    json_t *value, *context = context_parse(text);
    json_auto_t *own_arn =
        json_sprintf("arn:aws:s3:::%.*s/%.*s", (int)bucket.len, (const char *)bucket.data, (int)key.len, (const char *)key.data);
    if (json_equal(own_arn, json_object_get(context, OWN_CONTEXT))) {
        (void)json_object_del(context, OWN_CONTEXT);
    }
    bool is_valid = context != NULL;
    json_object_foreach(context, name, value) {
        is_valid = is_valid && !s3_name_equal(slice_str(name), OWN_CONTEXT); /* in any case of letters, as conditions find it */
    }
    json_decref(context);
    return is_valid;
}

static int dump_append(const char *text, size_t len, void *data)
{
    enc_raw(data, text, len);
    return 0;
}

/* The client's pairs, and the ARN of the object, or of its bucket where one key serves many. False: too long, or no text. */
static bool context_write(const struct key_choice *choice, struct enc *out)
{
    json_t *context = context_parse(choice->context);
    enc_reset(out);
    enc_format(out, "arn:aws:s3:::%.*s", (int)choice->bucket.len, (const char *)choice->bucket.data);
    if (!choice->bucket_key) {
        enc_u8(out, '/');
        enc_raw(out, choice->key.data, choice->key.len);
    }
    bool fits = context != NULL && json_object_set_new(context, OWN_CONTEXT, json_stringn((const char *)out->data, out->len)) == 0;
    enc_reset(out);
    fits = fits && json_dump_callback(context, dump_append, out, JSON_COMPACT | JSON_SORT_KEYS) == 0;
    json_decref(context);
    return fits && out->len <= KEY_CONTEXT_BYTES_MAX;
}

/* ---- steps: each returns whether the task has ended ---- */

static bool task_fail(struct key_task *task, enum key_status status, const char *message)
{
    task->status = status;
    task->message = message;
    return true;
}

static bool is_making(const struct key_task *task)
{
    return task->choice.mode != SSE_NONE;
}

static void call_clear(struct key_call *call)
{
    enc_free(&call->made_arn);
    enc_free(&call->made_blob);
    mem_wipe(call->key, sizeof(call->key));
}

static bool task_finish(struct key_task *task)
{
    const struct slice secret = slice_of(task->secret, task->secret_len);
    if (is_making(task)) {
        enc_reset(&task->made);
        key_wrap_close(&task->wrap, secret, task->salt, &task->seal.key, &task->made);
        const bool is_read = key_wrap_parse(enc_slice(&task->made), &task->wrap);
        return is_read || task_fail(task, KEY_UNAVAILABLE, "The key service returned a wrapped key that is too large to store.");
    }
    if (key_wrap_open(&task->wrap, secret, &task->seal.key)) {
        return true;
    }
    return task->wrap.mode == SSE_CUSTOMER ? task_fail(task, KEY_DENIED, "The provided key is not the one that the object was stored with.")
                                           : task_fail(task, KEY_DAMAGED, "The object's data key cannot be decrypted.");
}

static bool call_taken(struct key_task *task);

static void on_answered(struct key_call *call)
{
    struct key_task *task = container_of(call, struct key_task, call);
    if (call_taken(task)) {
        task->done(task);
    }
}

static bool task_ask(struct key_task *task, enum key_step step)
{
    const struct key_choice *choice = &task->choice;
    const struct key_wrap *wrap = &task->wrap;
    if (task->service == NULL) {
        return task_fail(task, KEY_UNAVAILABLE, "This process has no encryption keys.");
    }
    call_clear(&task->call);
    task->call = (struct key_call){
        .step = step, .asker = task->asker, .key_id = is_making(task) ? choice->key_id : wrap->arn, .owner = choice->owner,
        .context = wrap->context, .is_shared = wrap->bucket_key, .blob = step == KEY_CLUSTER_OPEN ? wrap->cluster_blob : wrap->blob,
        .executor = task->executor, .done = on_answered,
    };
    return key_service_ask(task->service, &task->call) && call_taken(task);
}

static bool kms_ask(struct key_task *task)
{
    return sse_has_kms(task->wrap.mode) ? task_ask(task, is_making(task) ? KEY_KMS_MAKE : KEY_KMS_OPEN) : task_finish(task);
}

static bool call_taken(struct key_task *task)
{
    struct key_call *call = &task->call;
    if (call->status == KEY_TOO_EARLY && task->choice.may_stay_plain) {
        task->wrap = (struct key_wrap){ .mode = SSE_NONE };
        return true;
    }
    if (call->status != KEY_OK) {
        return task_fail(task, call->status, call->message);
    }
    ASSERT(task->secret_len + sizeof(call->key) <= sizeof(task->secret));
    memcpy(task->secret + task->secret_len, call->key, sizeof(call->key));
    task->secret_len += sizeof(call->key);
    if (call->step == KEY_CLUSTER_MAKE) {
        enc_free(&task->cluster_blob);
        task->cluster_blob = call->made_blob;
        call->made_blob = (struct enc)ENC_INIT;
        task->wrap.cluster_blob = enc_slice(&task->cluster_blob);
    } else if (call->step == KEY_KMS_MAKE) {
        task->wrap.arn = enc_slice(&call->made_arn);
        task->wrap.blob = enc_slice(&call->made_blob);
    }
    return call->step == KEY_CLUSTER_MAKE || call->step == KEY_CLUSTER_OPEN ? kms_ask(task) : task_finish(task);
}

static bool task_begin(struct key_task *task, const uint8_t *customer_key)
{
    task->status = KEY_OK;
    task->secret_len = 0;
    if (task->wrap.mode == SSE_CUSTOMER) {
        task->secret_len = SSE_CUSTOMER_KEY_BYTES;
        memcpy(task->secret, customer_key, SSE_CUSTOMER_KEY_BYTES);
    }
    return sse_has_cluster_key(task->wrap.mode) ? task_ask(task, is_making(task) ? KEY_CLUSTER_MAKE : KEY_CLUSTER_OPEN) : kms_ask(task);
}

static bool wrap_begin(struct key_task *task, const struct key_choice *choice)
{
    ASSERT(choice->mode != SSE_NONE);
    task->choice = *choice;
    task->wrap = (struct key_wrap){ .mode = choice->mode, .bucket_key = choice->bucket_key };
    if (sse_has_kms(choice->mode) && !context_write(choice, &task->context)) {
        return task_fail(task, KEY_WRONG_USAGE, "The encryption context, with the object's ARN, is longer than 6,144 bytes.");
    }
    task->wrap.context = enc_slice(&task->context);
    return task_begin(task, choice->customer_key);
}

/* ---- doors ---- */

bool key_task_make(struct key_task *task, const struct key_choice *choice)
{
    uint8_t random[sizeof(struct object_key) + KEY_WRAP_SALT_BYTES]; /* one system call */
    env_random(task->env, random, sizeof(random));
    task->seal = (struct object_seal){ .is_small = false };
    memcpy(&task->seal.key, random, sizeof(task->seal.key));
    memcpy(task->salt, random + sizeof(task->seal.key), sizeof(task->salt));
    mem_wipe(random, sizeof(random));
    return wrap_begin(task, choice);
}

bool key_task_open(struct key_task *task, const struct key_wrap *wrap, const uint8_t *customer_key)
{
    ASSERT(wrap->mode != SSE_NONE && IMPLIES(wrap->mode == SSE_CUSTOMER, customer_key != NULL));
    task->choice = (struct key_choice){ .mode = SSE_NONE };
    task->wrap = *wrap;
    return task_begin(task, customer_key);
}

bool key_task_rewrap(struct key_task *task, const struct key_choice *choice)
{
    ASSERT(task->status == KEY_OK && task->wrap.mode != SSE_NONE); /* else there is no key */
    struct key_choice strict = *choice;
    strict.may_stay_plain = false;
    env_random(task->env, task->salt, sizeof(task->salt));
    return wrap_begin(task, &strict);
}

void key_task_end(struct key_task *task)
{
    call_clear(&task->call);
    enc_free(&task->cluster_blob);
    enc_free(&task->context);
    enc_free(&task->made);
    mem_wipe(task->secret, sizeof(task->secret));
    mem_wipe(&task->seal, sizeof(task->seal));
}
