/*
 * RenameObject: one command moves the record; no byte moves, but those of a small object that shares its extent.
 *
 *   ASKED (source) -> both keys allowed? -> (conditions of the destination: ASKED) -> (packed: READING) -> COMMITTING -> answered
 *     ^                                                                                              |
 *     +---------------------- either key changed in between (at most 4 times) ----------------------+
 *
 * A request with a client token may have been done before, and its source be gone for that reason: so before one is refused for what
 * stands at either key, the metadata are asked for the token (PROBING).
 */
#include "gateway/handlers/rename_batch.h"
#include "gateway/request/key_slashes.h"
#include "gateway/request/object/expiration_header.h"
#include "gateway/request/object/object_record.h"
#include "gateway/request/operations.h"
#include "gateway/request/request_migration.h"
#include "gateway/request/transform_view.h"

#include "gateway/data/object_reader.h"
#include "gateway/s3/s3_rename.h"

#define TRIES_MAX 4
#define SOURCE_PREFIX "x-amz-rename-source-"

struct rename {
    struct s3_rename wanted;
    struct s3_conditions of_source, of_target;
    uint8_t token[META_TOKEN_BYTES];
    uint8_t source_digest[SHA256_BYTES];
    struct meta_command command;
    struct meta_object_reply source;
    struct access_check access;
    enum s3_error refusal;     /* PROBING: unless it was done */
    const char *condition;     /* that has failed */
    unsigned tries;
    struct session_read pin;
    struct object_reader *reader;
    struct enc bytes;
};

static void source_ask(struct request *r);
static void propose(struct request *r);

/* ---- the commit ---- */

static void refuse(struct request *r)
{
    const struct rename *state = r->state;
    bool is_missing = state->refusal == S3_ERROR_NO_SUCH_KEY;
    r->err = (struct s3_error_info)S3_ERROR_INFO_INIT;
    if (is_missing && !access_may_see(r, ACCESS_SEE_ABSENCE)) { /* no right to this key has been checked yet */
        request_fail_with(r, S3_ERROR_ACCESS_DENIED, NULL);
        return;
    }
    (void)s3_fail(&r->err, state->refusal, NULL); /* returns the code that was given */
    s3_error_add(&r->err, is_missing ? "Key" : "Condition", is_missing ? state->wanted.source : slice_str(state->condition));
    request_fail(r);
}

static void committed(struct request *r)
{
    struct rename *state = r->state;
    if (request_call_unheard(r->calls) && state->command.version_copy.source_digest.len > 0) { /* during an upgrade to level 11 */
        state->command.version_copy.source_digest = SLICE_EMPTY;
        propose(r);
        return;
    }
    if (request_call_failed(r, r->calls)) {
        return;
    }
    const struct meta_result *result = &r->calls->op.result;
    enum meta_outcome outcome = (enum meta_outcome)result->outcome;
    bool has_changed = outcome == META_NO_VERSION || outcome == META_NO_KEY || outcome == META_PRECONDITION || outcome == META_STALE;
    if (outcome == META_OK) {
        object_version_header_new(r, result);
        expiration_header(r, r->s3.key, state->source.row.size, result->mtime_ms, state->source.attributes.tags);
        request_reply_empty(r, 200);
    } else if (outcome == META_EXISTS) {
        request_reply_empty(r, 200);
    } else if (outcome == META_INVALID && state->wanted.token.len > 0) {
        request_fail_with(r, S3_ERROR_IDEMPOTENCY_PARAMETER_MISMATCH, NULL);
    } else if (outcome == META_TOO_LARGE) {
        request_fail_with(r, S3_ERROR_INVALID_REQUEST, "The object is in too many pieces to be renamed: copy it in parts");
    } else if (has_changed && state->refusal != S3_ERROR_NONE) {
        refuse(r);
    } else if (has_changed && ++state->tries < TRIES_MAX) {
        source_ask(r);
    } else {
        request_fail_outcome(r, has_changed ? META_STALE : outcome);
    }
}

static void propose(struct request *r)
{
    struct rename *state = r->state;
    state->command.version_copy.bytes = enc_slice(&state->bytes);
    (void)request_propose(r, &state->command, committed); /* found again as r->calls */
}

/* No version has sequence 0. */
static void probe_or_refuse(struct request *r, enum s3_error refusal)
{
    struct rename *state = r->state;
    state->refusal = refusal;
    state->command.version_copy.source_seq = 0;
    (state->wanted.token.len > 0 ? propose : refuse)(r);
}

/* ---- a packed source ---- */

static void bytes_pump(void *data)
{
    struct request *r = data;
    struct rename *state = r->state;
    struct slice bytes;
    struct buffer *buffer;
    enum errc rc;
    while ((rc = object_reader_next(state->reader, &bytes, &buffer)) == ERRC_OK && bytes.len > 0) {
        enc_raw(&state->bytes, bytes.data, bytes.len);
        buffer_unref(buffer);
    }
    if (rc == ERRC_WOULD_BLOCK) {
        return; /* on_ready comes back here */
    }
    const struct error story = *object_reader_error(state->reader);
    object_reader_close(state->reader);
    state->reader = NULL;
    if (rc == ERRC_OK) {
        propose(r);
    } else {
        request_fail_errc(r, rc, &story);
    }
}

static void bytes_read(struct request *r)
{
    struct rename *state = r->state;
    const struct meta_object_reply *source = &state->source;
    if (source->extent_count == 0 || source->extents[0].extent.packed == 0) {
        propose(r);
        return;
    }
    const struct object_reader_params params = {
        .session = state->pin.session, .executor = r->executor, .length = source->row.size, .index = source->index, .extent_count = 1,
        .extents = source->extents, .extents_until = source->row.size, .span = r->span, .on_ready = bytes_pump, .data = r,
    };
    state->reader = object_reader_open(request_store(r), &params);
    bytes_pump(r);
}

/* ---- the destination ---- */

static bool is_object(const struct meta_object_reply *reply)
{
    return reply->outcome == META_OK && !reply->row.delete_marker;
}

/* The commit holds only while the key is as it was judged. */
static void target_asked(struct request *r)
{
    struct rename *state = r->state;
    if (request_call_failed(r, r->calls) || request_migration_awaits(r, MIGRATION_DESCRIBE, SLICE_EMPTY, target_asked)) {
        return;
    }
    const struct meta_object_reply *target = &r->calls->op.object;
    const struct meta_row *row = &target->row;
    state->condition = "If-Match";
    bool holds = !state->of_target.has_if_match;
    if (is_object(target)) {
        holds = s3_condition_read(&state->of_target, row->etag, row->mtime_ms, r->wall_ms, &state->condition) == S3_CONDITION_PASS;
    }
    if (!holds) {
        probe_or_refuse(r, S3_ERROR_PRECONDITION_FAILED);
        return;
    }
    state->command.version_copy.conditions =
        is_object(target) ? (struct meta_conditions){ .if_match = row->etag, .has_mtime = true, .mtime_s = row->mtime_ms / 1000 }
                          : (struct meta_conditions){ .if_none_match = slice_str("*") };
    bytes_read(r);
}

static void target_judge(struct request *r)
{
    const struct s3_conditions *conditions = &((struct rename *)r->state)->of_target;
    const struct meta_query query = { .type = META_QRY_OBJECT, .bucket_id = r->bucket.id, .key = r->s3.key };
    if (conditions->has_if_match || conditions->has_if_none_match || conditions->has_modified_since || conditions->has_unmodified_since) {
        (void)request_query(r, &query, target_asked); /* found again as r->calls */
    } else {
        bytes_read(r);
    }
}

/* ---- the source ---- */

static void source_decided(struct request *r)
{
    struct rename *state = r->state;
    const struct meta_row *row = &state->source.row;
    const char *failed = "";
    if (state->access.allowed && state->source.outcome == META_NOT_ARRIVED) { /* now it may be fetched */
        source_ask(r);
        return;
    }
    request_source_add(r, &state->access);
    if (!state->access.allowed) {
        access_refuse(r, &state->access);
    } else if (request_transform_forbids(r, r->s3.bucket, r->bucket.owner, state->wanted.source)) {
        return;
    } else if (!is_object(&state->source)) {
        probe_or_refuse(r, S3_ERROR_NO_SUCH_KEY);
    } else if (s3_condition_read(&state->of_source, row->etag, row->mtime_ms, r->wall_ms, &failed) != S3_CONDITION_PASS) {
        state->condition = arena_format(&r->scratch, SOURCE_PREFIX "%s", failed);
        probe_or_refuse(r, S3_ERROR_PRECONDITION_FAILED);
    } else {
        access_move(r, &state->source, target_judge);
    }
}

static void command_make(struct request *r)
{
    struct rename *state = r->state;
    struct meta_version_copy *copy = &state->command.version_copy;
    state->command.type = META_CMD_VERSION_COPY;
    *copy = (struct meta_version_copy){
        .source_bucket = r->bucket.id, .source_key = state->wanted.source, .source_seq = state->source.row.seq,
        .source_nonce = state->source.row.nonce, .bucket_id = r->bucket.id, .key = r->s3.key, .moves = true, .keeps_time = true,
        .mtime_ms = r->wall_ms, .token = slice_of(state->token, state->wanted.token.len > 0 ? META_TOKEN_BYTES : 0),
    };
    env_random(request_store(r)->env, &copy->nonce, sizeof(copy->nonce));
}

static void source_asked(struct request *r)
{
    struct rename *state = r->state;
    struct access_check *access = &state->access;
    if (request_call_failed(r, r->calls) || (access->allowed && request_migration_awaits(r, MIGRATION_PULL, SLICE_EMPTY, source_asked))) {
        return;
    }
    state->source = r->calls->op.object;
    if (state->source.outcome == META_NO_BUCKET) {
        request_fail_outcome(r, META_NO_BUCKET);
        return;
    }
    command_make(r);
    const struct meta_attributes stored = { .tags = r->calls->stored_tags, .acl = state->source.attributes.acl };
    meta_version_digest(&stored, &state->source.body, state->source_digest);
    state->command.version_copy.source_digest = slice_of(state->source_digest, sizeof(state->source_digest));
    *access = (struct access_check){ .bucket_name = r->s3.bucket, .key = state->wanted.source };
    access_check_found(access, &state->source);
    access->need_count = access_actions_source(false, false, access->needs);
    access->needs[access->need_count++] = access_action_rename();
    access_check_run(r, access, source_decided);
}

static void source_ask(struct request *r)
{
    struct rename *state = r->state;
    const struct meta_query query = { .type = META_QRY_OBJECT,
                                      .bucket_id = r->bucket.id,
                                      .key = state->wanted.source,
                                      .want_data = true,
                                      .want_body = true,
                                      .range_length = INLINE_BYTES_MAX };
    enc_reset(&state->bytes);
    (void)request_query(r, &query, source_asked); /* found again as r->calls */
}

/* ---- the request ---- */

static void conditions_append(struct enc *out, const struct s3_conditions *conditions)
{
    enc_bytes(out, conditions->if_match);
    enc_bytes(out, conditions->if_none_match);
    enc_u64(out, conditions->modified_since_ms);
    enc_u64(out, conditions->unmodified_since_ms);
}

/* Takes `text`. */
static void half_hash(struct enc *text, uint8_t ret_half[META_TOKEN_BYTES / 2])
{
    uint8_t hash[SHA256_BYTES];
    sha256_once(text->data, text->len, hash);
    memcpy(ret_half, hash, META_TOKEN_BYTES / 2);
    enc_free(text);
}

static void token_make(const struct request *r, struct rename *state)
{
    struct enc token = ENC_INIT, parameters = ENC_INIT;
    enc_u64(&token, r->bucket.id);
    enc_bytes(&token, state->wanted.token);
    enc_bytes(&parameters, state->wanted.source);
    enc_bytes(&parameters, r->s3.key);
    conditions_append(&parameters, &state->of_source);
    conditions_append(&parameters, &state->of_target);
    half_hash(&token, state->token);
    half_hash(&parameters, state->token + META_TOKEN_BYTES / 2);
}

static void rename_cleanup(struct request *r)
{
    struct rename *state = r->state;
    if (state->reader != NULL) {
        object_reader_close(state->reader);
    }
    session_read_end(request_store(r)->session, &state->pin);
    enc_free(&state->bytes);
}

void object_rename(struct request *r)
{
    if (rename_batch_takes(r)) {
        return;
    }
    struct rename *state = request_zalloc(r, sizeof(*state));
    if (s3_headers_unsupported(&r->s3, &r->err) != S3_ERROR_NONE || s3_rename_read(&r->s3, &state->wanted, &r->err) != S3_ERROR_NONE ||
        s3_condition_dates_check(&r->s3, SOURCE_PREFIX, &r->err) != S3_ERROR_NONE ||
        s3_condition_dates_check(&r->s3, "", &r->err) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    if (key_slashes_trim(r, &r->bucket, &state->wanted.source) && slice_equal(state->wanted.source, r->s3.key)) {
        request_fail_with(r, S3_ERROR_INVALID_REQUEST, "The source and the destination are the same object.");
        return;
    }
    s3_conditions_read(&r->s3, SOURCE_PREFIX, &state->of_source);
    s3_conditions_read(&r->s3, "", &state->of_target);
    token_make(r, state);
    session_read_begin(request_store(r)->session, &state->pin);
    r->state = state;
    r->cleanup = rename_cleanup;
    source_ask(r);
}
