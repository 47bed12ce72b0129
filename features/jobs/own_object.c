#include "features/jobs/own_object.h"

#include "common/base/assert.h"
#include "common/base/checksum.h"
#include "common/base/hex.h"
#include "common/base/list.h"
#include "features/service/job_call.h"
#include "gateway/access/snapshot_mark.h"
#include "gateway/keys/envelope.h"

#define ARENA_BYTES (1u << 20) /* the envelope, and inline bytes */

bool own_bucket_encryption(const struct meta_documents_reply *reply, struct arena *arena, struct s3_bucket_encryption *ret)
{
    return s3_bucket_encryption_parse(job_document_found(reply, META_DOC_ENCRYPTION), arena, ret);
}

bool own_bucket_is_read_only(const struct meta_documents_reply *reply)
{
    return snapshot_mark_is_read_only(job_document_found(reply, META_DOC_SNAPSHOT));
}

void own_put_written(struct meta_object_put *put, const struct object_writer_result *data)
{
    put->session = data->session;
    put->map_revision = data->map_revision;
    put->body.data_kind = data->data_kind;
    put->body.inline_bytes = data->inline_bytes;
    put->body.ref_count = put->extent_count = data->extent_count;
    put->body.refs = data->refs;
    put->extents = data->extents;
}

void own_object_prepare(struct own_object *object, struct env *env, const struct job_file *file)
{
    uint8_t md5[MD5_BYTES];
    own_object_free(object);
    arena_init(&object->arena, ARENA_BYTES);
    object->file = *file;
    digest_once(DIGEST_MD5, file->bytes.data, file->bytes.len, md5);
    hex_encode(md5, MD5_BYTES, object->etag);
    checksum_once(CHECKSUM_CRC64NVME, file->bytes.data, file->bytes.len, object->sum);
    enc_raw(&object->key, file->key.data, file->key.len);
    meta_pairs_append(&object->headers, slice_str("Content-Type"), slice_str(file->content_type));
    object->put = (struct meta_command){ .type = META_CMD_OBJECT_PUT };
    object->put.object_put = (struct meta_object_put){
        .bucket_id = file->bucket_id,
        .key = enc_slice(&object->key),
        .row = { .mtime_ms = env_wall_ms(env), .size = file->bytes.len, .checksum_algorithm = CHECKSUM_CRC64NVME,
                 .etag = slice_of(object->etag, 2 * MD5_BYTES) },
        .body = { .headers = enc_slice(&object->headers),
                  .checksum = { .algorithm = CHECKSUM_CRC64NVME, .value = slice_of(object->sum, 8) } },
    };
    env_random(env, &object->put.object_put.row.nonce, sizeof(object->put.object_put.row.nonce));
}

/* ---- its key ---- */

static void seal_end(struct own_object *object, enum key_status status, const char *message)
{
    object->status = status;
    object->message = message;
    object->done(object->data);
}

static void key_made(struct key_task *task)
{
    struct own_object *object = container_of(task, struct own_object, task);
    if (task->status == KEY_OK && task->wrap.mode != SSE_NONE) {
        enum errc rc = envelope_close(task->env, &task->seal.key, task->wrap.bytes, &object->arena, &object->put.object_put.body);
        ASSERT(rc == ERRC_OK); /* META_WRAP_BYTES_MAX, and one header */
    }
    seal_end(object, task->status, task->message);
}

static void key_make(struct own_object *object)
{
    const struct own_keys *keys = &object->keys;
    object->task = (struct key_task){ .service = keys->service, .env = keys->env, .executor = keys->executor,
                                      .asker = { .principal = object->user, .is_tls = true }, .done = key_made };
    if (key_task_make(&object->task, &object->choice)) {
        key_made(&object->task);
    }
}

/* On any thread. */
static void on_looked(void *data, enum errc status)
{
    struct own_object *object = data;
    object->look_status = status;
    executor_post(object->keys.executor, &object->looked);
}

static void user_find(struct task *task)
{
    struct own_object *object = container_of(task, struct own_object, looked);
    const struct account_source *accounts = &object->keys.accounts;
    if (object->look_status != ERRC_OK || accounts->find == NULL) {
        seal_end(object, KEY_UNAVAILABLE, "The bucket's owner cannot be looked up now.");
    } else if (!accounts->find(accounts->data, ACCOUNT_BY_CANONICAL_ID, object->key_user, &object->user)) {
        accounts->refresh(accounts->data, on_looked, object);
    } else if (object->user == NULL) {
        seal_end(object, KEY_DENIED, "The bucket's owner, whose rights count for the key, is gone.");
    } else {
        key_make(object);
    }
}

static void key_begin(struct own_object *object)
{
    object->looked.run = user_find;
    if (object->choice.mode == SSE_NONE) {
        seal_end(object, KEY_OK, NULL);
    } else if (sse_has_kms(object->choice.mode)) {
        user_find(&object->looked);
    } else {
        key_make(object);
    }
}

/* A file passes from one account to another only while both are active. */
static void accounts_check(struct task *task)
{
    struct own_object *object = container_of(task, struct own_object, looked);
    const struct account_source *accounts = &object->keys.accounts;
    const struct slice owners[] = { object->file.key_user, object->bucket_owner };
    if (object->look_status != ERRC_OK || accounts->find == NULL) {
        seal_end(object, KEY_UNAVAILABLE, "The bucket's owner cannot be looked up now.");
        return;
    }
    for (size_t i = 0; i < sizeof(owners) / sizeof(owners[0]); i++) {
        struct principal *owner = NULL;
        if (!accounts->find(accounts->data, ACCOUNT_BY_CANONICAL_ID, owners[i], &owner)) {
            accounts->refresh(accounts->data, on_looked, object);
            return;
        }
        const bool is_active = owner != NULL && !owner->account.is_suspended;
        principal_unref(owner);
        if (!is_active) {
            seal_end(object, KEY_DENIED, "The source's or the destination's account is suspended or deleted.");
            return;
        }
    }
    key_begin(object);
}

void own_object_seal(struct own_object *object, const struct own_keys *keys, const struct meta_documents_reply *bucket,
                     void (*done)(void *data), void *data)
{
    const struct job_file *file = &object->file;
    struct s3_bucket_encryption encryption;
    object->keys = *keys;
    object->done = done;
    object->data = data;
    if (own_bucket_is_read_only(bucket)) {
        seal_end(object, KEY_DENIED, "The bucket is a read-only snapshot.");
        return;
    }
    if (!own_bucket_encryption(bucket, &object->arena, &encryption)) {
        seal_end(object, KEY_DAMAGED, OWN_ENCRYPTION_UNREADABLE);
        return;
    }
    const struct s3_encryption asked = { .mode = file->mode, .key_id = file->key_id };
    object->choice = key_choose(keys->service, file->mode != SSE_NONE ? &asked : NULL, &encryption);
    object->key_user = file->mode != SSE_NONE ? file->key_user : bucket->bucket.owner;
    object->choice.owner = object->key_user;
    object->choice.bucket = bucket->bucket.name;
    object->choice.key = enc_slice(&object->key);
    object->bucket_owner = bucket->bucket.owner;
    if (file->key_user.len > 0 && !slice_equal(file->key_user, object->bucket_owner)) {
        object->looked.run = accounts_check;
        accounts_check(&object->looked);
    } else {
        key_begin(object);
    }
}

const struct object_key *own_object_key(const struct own_object *object)
{
    return object->task.wrap.mode != SSE_NONE ? &object->task.seal.key : NULL;
}

void own_object_written(struct own_object *object, const struct object_writer_result *data)
{
    own_put_written(&object->put.object_put, data);
    if (own_object_key(object) != NULL) {
        enum errc rc = envelope_close_inline(object->keys.env, own_object_key(object), &object->arena, &object->put.object_put.body);
        ASSERT(rc == ERRC_OK); /* INLINE_BYTES_MAX */
    }
}

void own_object_free(struct own_object *object)
{
    key_task_end(&object->task);
    principal_unref(object->user);
    arena_done(&object->arena);
    enc_free(&object->key);
    enc_free(&object->headers);
    *object = (struct own_object){ .status = KEY_OK };
}
