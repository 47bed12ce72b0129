#include "features/migration/copy/lane_key.h"

#include "common/base/list.h"
#include "gateway/keys/envelope.h"
#include "gateway/keys/tag_seal.h"

static void task_ended(struct key_task *task)
{
    waiter_wake(&container_of(task, struct lane_key, task)->waiter, ERRC_OK);
}

static void task_begin(struct task *begin)
{
    struct lane_key *key = container_of(begin, struct lane_key, begin);
    if (key->choice.mode != SSE_NONE ? key_task_make(&key->task, &key->choice) : key_task_open(&key->task, &key->wrap, NULL)) {
        task_ended(&key->task);
    }
}

static enum errc task_run(struct copy_lane *lane, struct lane_key *key, const struct principal *user)
{
    key_task_end(&key->task);
    key->task = (struct key_task){ .service = lane->copier->config.store->keys,
                                   .env = copy_lane_env(lane),
                                   .executor = copy_lane_executor(lane),
                                   .asker = { .principal = user, .is_tls = true },
                                   .done = task_ended };
    key->begin.run = task_begin;
    waiter_init(&key->waiter);
    executor_post(key->task.executor, &key->begin);
    (void)waiter_wait(&key->waiter); /* always OK */
    if (key->task.status != KEY_OK) {
        return lane_error(lane, key->task.status == KEY_UNAVAILABLE ? ERRC_TIMEOUT : ERRC_INVALID,
                          "its encryption key cannot be used here: %s", key->task.message);
    }
    key->is_used = key->task.wrap.mode != SSE_NONE;
    return ERRC_OK;
}

static enum errc owner_find(struct copy_lane *lane, struct principal **ret)
{
    const struct account_source *accounts = &lane->copier->config.accounts;
    while (!accounts->find(accounts->data, ACCOUNT_BY_CANONICAL_ID, lane->bucket.record.owner, ret)) {
        struct waiter waiter;
        waiter_init(&waiter);
        accounts->refresh(accounts->data, waiter_on_status, &waiter);
        if (waiter_wait(&waiter) != ERRC_OK) {
            return lane_error(lane, ERRC_TIMEOUT, "the bucket's owner cannot be looked up");
        }
    }
    return *ret != NULL ? ERRC_OK : lane_error(lane, ERRC_INVALID, "the bucket's owner no longer exists");
}

/*
 * A KMS key is used with the rights of the bucket's owner, because the source chooses its name. If the owner has no such key here, the
 * bucket's default key takes its place, or otherwise the account's.
 */
static enum errc kms_key_make(struct copy_lane *lane, struct lane_key *key)
{
    struct principal *owner = NULL;
    enum errc rc = owner_find(lane, &owner);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = task_run(lane, key, owner);
    const bool is_unknown = key->task.status == KEY_NOT_FOUND || key->task.status == KEY_DENIED;
    if (is_unknown && !slice_equal(key->choice.key_id, lane->bucket.encryption.key_id)) {
        error_clear(&lane->error);
        key->choice.key_id = lane->bucket.encryption.key_id;
        rc = task_run(lane, key, owner);
    }
    principal_unref(owner);
    return rc;
}

enum errc lane_key_make(struct copy_lane *lane, struct lane_key *key, struct slice name, const struct source_object *object)
{
    const struct s3_encryption asked = { .mode = object->encryption,
                                         .key_id = object->kms_key_id.len <= SSE_KEY_ID_BYTES_MAX ? object->kms_key_id : SLICE_EMPTY };
    key->choice = key_choose(lane->copier->config.store->keys, &asked, &lane->bucket.encryption);
    key->choice.owner = lane->bucket.record.owner;
    key->choice.bucket = lane->bucket.record.name;
    key->choice.key = name;
    if (key->choice.mode == SSE_NONE) {
        return ERRC_OK;
    }
    return sse_has_kms(key->choice.mode) ? kms_key_make(lane, key) : task_run(lane, key, NULL);
}

enum errc lane_key_open(struct copy_lane *lane, struct lane_key *key, struct slice user_metadata)
{
    if (!key_wrap_find(user_metadata, &key->wrap) || key->wrap.mode == SSE_CUSTOMER) {
        return lane_error(lane, ERRC_CORRUPT, "the copy's encryption key is damaged");
    }
    return key->wrap.mode != SSE_NONE ? task_run(lane, key, NULL) : ERRC_OK;
}

enum errc lane_key_seal(struct copy_lane *lane, const struct lane_key *key, struct arena *arena, struct meta_body *body,
                        struct meta_attributes *attributes)
{
    struct env *env = copy_lane_env(lane);
    if (key->is_used && (envelope_close(env, &key->task.seal.key, key->task.wrap.bytes, arena, body) != ERRC_OK ||
                         tags_close(lane->copier->config.store->keys, env, arena, &attributes->tags) != ERRC_OK)) {
        return lane_error(lane, ERRC_INVALID, "its metadata cannot be encrypted");
    }
    return ERRC_OK;
}

void lane_key_end(struct lane_key *key)
{
    key_task_end(&key->task);
}
