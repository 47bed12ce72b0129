#include "features/replication/site/site_kept.h"

#include "common/base/bytes.h"
#include "common/base/digest.h"
#include "common/base/hex.h"
#include "common/base/mem.h"
#include "features/identity/store/users_change.h"
#include "features/replication/bucket/site_state.h"
#include "features/service/default_scheme.h"

#include <stdio.h>
#include <sys/param.h>

/* It holds the objects of all accounts, so not even the users of root's account may read it. */
#define ROOT_ONLY_POLICY                                                                                                                   \
    "{\"Version\":\"2012-10-17\",\"Statement\":[{\"Effect\":\"Deny\",\"Principal\":\"*\",\"Action\":\"s3:*\",\"Resource\":"                \
    "[\"arn:aws:s3:::%s\",\"arn:aws:s3:::%s/*\"],\"Condition\":{\"StringNotEquals\":{\"aws:PrincipalType\":\"Account\"}}}]}"

/* A tenant cannot guess the name and take it first. */
struct site_kept site_kept_of(struct service_context *process)
{
    struct site_kept kept = { .process = process };
    uint8_t suffix[8];
    credentials_derive(process->credentials, "name of the kept bucket", suffix, sizeof(suffix));
    (void)snprintf(kept.name, sizeof(kept.name), "cairn-kept-%016llx", (unsigned long long)load_le64(suffix));
    return kept;
}

static enum errc bucket_create(struct site_kept *kept, struct error *e)
{
    struct service_context *process = kept->process;
    struct meta_command command = { .type = META_CMD_BUCKET_CREATE,
                                    .bucket_create.bucket = { .name = slice_str(kept->name),
                                                              .owner = process->root->account.canonical_id,
                                                              .region = slice_str(process->region),
                                                              .created_ms = env_wall_ms(process->env) } };
    const enum errc rc = default_scheme_assign(process, &command.bucket_create.bucket, e);
    return rc == ERRC_OK ? site_propose(process, command, true, &(uint8_t){ 0 }, e) : rc;
}

/* The policy is written again, because the operator may have shared what an earlier rejoin kept. */
static unsigned bucket_open(struct site_kept *kept, struct error *e)
{
    META_CALL(call);
    if (bucket_create(kept, e) != ERRC_OK || meta_call_bucket(kept->process, &call, slice_str(kept->name), e) != ERRC_OK) {
        return 503;
    }
    const struct meta_bucket *bucket = call.op.buckets.buckets;
    if (call.op.buckets.count == 0 || !slice_equal(bucket->owner, kept->process->root->account.canonical_id)) {
        return identity_fail(e, 409, "the bucket %s belongs to another account", kept->name);
    }
    uint8_t id[sizeof(bucket->id)];
    char policy[sizeof(ROOT_ONLY_POLICY) + 2 * sizeof(kept->name)];
    store_le64(id, bucket->id);
    (void)snprintf(policy, sizeof(policy), ROOT_ONLY_POLICY, kept->name, kept->name);
    const struct meta_command protect = { .type = META_CMD_DOCUMENT_PUT,
                                          .document_put = { .bucket_id = bucket->id,
                                                            .document = { .kind = META_DOC_POLICY, .value = slice_str(policy) } } };
    if (meta_setting_write(kept->process, META_SETTING_SITE_KEPT, slice_of(id, sizeof(id)), e) != ERRC_OK ||
        meta_call_require(kept->process, &protect, "the policy of the kept bucket", e) != ERRC_OK) {
        return 503;
    }
    kept->id = bucket->id;
    return 200;
}

static unsigned object_commit(struct site_kept *kept, const char *key, const struct meta_command *command, struct error *e)
{
    uint8_t outcome = META_OK;
    if (meta_call_outcome(kept->process, command, &outcome, e) != ERRC_OK) {
        return 503;
    }
    switch (outcome) {
    case META_OK:
    case META_EXISTS:
        return 200;
    case META_QUOTA:
        return identity_fail(e, 409, "a quota or limit of root's account leaves no room in %s", kept->name);
    case META_TOO_LARGE:
        return identity_fail(e, 409, "an object is too large to keep. Run 'cairn site promote --force', and move it away: %s", key);
    default:
        return identity_fail(e, 503, "an object could not be kept (outcome %u): %s", outcome, key);
    }
}

static unsigned inline_put(struct site_kept *kept, const char *key, struct slice text, struct error *e)
{
    uint8_t md5[MD5_BYTES];
    char etag[2 * MD5_BYTES + 1];
    digest_once(DIGEST_MD5, text.data, text.len, md5);
    hex_encode(md5, sizeof(md5), etag);
    struct meta_command command = {
        .type = META_CMD_OBJECT_PUT,
        .object_put = { .bucket_id = kept->id,
                        .key = slice_str(key),
                        .row = { .mtime_ms = env_wall_ms(kept->process->env), .size = text.len, .etag = slice_str(etag) },
                        .body = { .data_kind = text.len > 0 ? META_DATA_INLINE : META_DATA_NONE, .inline_bytes = text } },
    };
    env_random(kept->process->env, &command.object_put.row.nonce, sizeof(command.object_put.row.nonce));
    return object_commit(kept, key, &command, e);
}

/* A long text continues in KEY.1, KEY.2 and so on. */
unsigned site_kept_put_text(struct site_kept *kept, const char *key, struct slice text, struct error *e)
{
    unsigned status = kept->id != 0 ? 200 : bucket_open(kept, e);
    for (unsigned number = 0; status == 200 && (number == 0 || text.len > 0); number++) {
        char *numbered = number == 0 ? mem_strdup(key) : mem_format("%s.%u", key, number);
        status = inline_put(kept, numbered, slice_of(text.data, MIN(text.len, INLINE_BYTES_MAX)), e);
        text = text.len > INLINE_BYTES_MAX ? slice_skip(text, INLINE_BYTES_MAX) : SLICE_EMPTY;
        mem_free(numbered);
    }
    return status;
}

/* A packed extent takes no second reference, so such an object is copied with its bytes. */
static unsigned packed_bytes_read(struct service_context *process, const struct meta_version_copy *copy, struct enc *ret_bytes,
                                  struct error *e)
{
    META_CALL(call);
    const struct meta_object_reply *object = &call.op.object;
    const struct meta_query query = { .type = META_QRY_OBJECT,
                                      .bucket_id = copy->source_bucket,
                                      .key = copy->source_key,
                                      .has_version = true,
                                      .version = { .seq = copy->source_seq, .nonce = copy->source_nonce },
                                      .want_data = true,
                                      .range_length = INLINE_BYTES_MAX };
    if (meta_call_query(process, &call, &query, e) != ERRC_OK) {
        return 503;
    }
    const bool is_packed = object->extent_count == 1 && object->extents[0].extent.packed > 0;
    if (is_packed && process->hooks->extent_read(process, &object->extents[0], ret_bytes) != ERRC_OK) {
        return identity_fail(e, 503, "an object cannot be read: %.*s", (int)copy->key.len, (const char *)copy->key.data);
    }
    return 200;
}

unsigned site_kept_put_version(struct site_kept *kept, const char *key, uint64_t bucket_id, const struct meta_list_entry *version,
                               struct error *e)
{
    struct enc bytes = ENC_INIT;
    unsigned status = kept->id != 0 ? 200 : bucket_open(kept, e);
    struct meta_command command = { .type = META_CMD_VERSION_COPY,
                                    .version_copy = { .source_bucket = bucket_id,
                                                      .source_key = version->key,
                                                      .source_seq = version->row.seq,
                                                      .source_nonce = version->row.nonce,
                                                      .bucket_id = kept->id,
                                                      .key = slice_str(key),
                                                      .keeps_time = true,
                                                      .nonce = version->row.nonce,
                                                      .mtime_ms = version->row.mtime_ms } };
    if (status == 200) {
        status = packed_bytes_read(kept->process, &command.version_copy, &bytes, e);
    }
    if (status == 200) {
        command.version_copy.bytes = enc_slice(&bytes);
        status = object_commit(kept, key, &command, e);
    }
    enc_free(&bytes);
    return status;
}

unsigned site_kept_has_key(struct service_context *process, struct slice record_name, bool *ret_has, struct error *e)
{
    META_CALL(call);
    const struct site_kept kept = site_kept_of(process);
    char *key = mem_format(SITE_KEPT_KEYS "/%.*s", (int)record_name.len, (const char *)record_name.data);
    const struct meta_query query = { .type = META_QRY_OBJECT, .bucket = slice_str(kept.name), .key = slice_str(key) };
    const enum errc rc = meta_call_query(process, &call, &query, e);
    *ret_has = rc == ERRC_OK && call.op.object.outcome == META_OK;
    mem_free(key);
    return http_status_of(rc);
}

unsigned site_kept_count_keys(struct service_context *process, uint64_t *ret_count, struct error *e)
{
    META_CALL(call);
    const struct site_kept kept = site_kept_of(process);
    const struct meta_query query = {
        .type = META_QRY_LIST, .bucket = slice_str(kept.name), .prefix = slice_str(SITE_KEPT_KEYS "/"), .limit = LIST_ROWS_MAX
    };
    const enum errc rc = meta_call_query(process, &call, &query, e);
    *ret_count = rc == ERRC_OK ? call.op.list.count : 0;
    return http_status_of(rc);
}
