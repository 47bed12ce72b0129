#include "features/migration/users/import_keys.h"

#include "common/secrets/credentials.h"
#include "gateway/access/policy/minio_policy.h"
#include "gateway/access/policy/policy_written.h"
#include "gateway/auth/auth_sigv4.h"
#include "gateway/s3/s3_time.h"

#define LABEL_BYTES_MAX       64
#define DESCRIPTION_BYTES_MAX 1024
#define POLICIES_BYTES_MAX    (IDENTITY_RECORD_BYTES_MAX - (64u << 10)) /* of one user's keys; the rest is for the other fields */
#define GO_ZERO_TIME          "0001-01-01T00:00:00Z"
#define REPLICATION_KEY       "site-replicator-0"

enum errc import_keys_read_pair(const struct import_step *step, const char *access_key, const json_t *entry, struct identity_key *ret_key,
                                struct error *e)
{
    const char *secret_key = iam_archive_text(entry, "secretKey");
    *ret_key =
        (struct identity_key){ .access_key = slice_str(access_key), .secret_key = slice_str(secret_key), .created_ms = step->now_ms };
    if (*secret_key == '\0') {
        return error_set(e, ERRC_INVALID, "the archive does not have its secret key");
    }
    return credentials_check(access_key, secret_key, e);
}

const struct identity_key *import_keys_find(const struct identity *user, const struct identity_key *key)
{
    for (const struct identity_key *own = user->keys; own < user->keys + user->key_count; own++) {
        if (slice_equal(own->access_key, key->access_key) && auth_text_equal(own->secret_key, key->secret_key)) {
            return own;
        }
    }
    return NULL;
}

enum errc import_keys_add(struct import_step *step, const struct identity_key *key, struct error *e)
{
    struct identity *user = &step->record;
    size_t policies_bytes = policy_written_drop(key->policy).len; /* a full record drops the written texts */
    for (uint32_t i = 0; i < user->key_count; i++) {
        policies_bytes += policy_written_drop(user->keys[i].policy).len;
    }
    if (user->key_count == IDENTITY_KEYS_MAX) {
        return error_set(e, ERRC_LIMIT, "a user can have at most %d access keys: give this one to another user", IDENTITY_KEYS_MAX);
    }
    if (policies_bytes > POLICIES_BYTES_MAX) {
        return error_set(e, ERRC_LIMIT, "the policies of one user's keys can have at most %u KiB together", POLICIES_BYTES_MAX >> 10);
    }
    if (slice_equal_str(key->access_key, step->options->root_access_key) || identity_set_key_owner(step->set, key->access_key) != NULL) {
        return error_set(e, ERRC_CONFLICT, "this access key is already in use here");
    }
    user->keys[user->key_count++] = *key;
    step->writes = true;
    return ERRC_OK;
}

/* ---- service accounts ---- */

/* A name or description is cut off at a control character or at the limit, rather than costing the application its key. */
static struct slice line_read(const json_t *entry, const char *member, size_t bytes_max)
{
    const uint8_t *text = (const uint8_t *)iam_archive_text(entry, member);
    size_t len = 0;
    while (len < bytes_max && text[len] >= ' ' && text[len] != 0x7f) {
        len++;
    }
    while ((text[len] & 0xC0) == 0x80) {
        len--;
    }
    return slice_of(text, len);
}

static bool is_absent(const json_t *value)
{
    return value == NULL || json_is_null(value);
}

/* MinIO writes "never" as the start of 1970 or of the year 1. */
static enum errc expiry_read(const json_t *entry, struct identity_key *key, struct error *e)
{
    const char *text = iam_archive_text(entry, "expiration");
    if (is_absent(json_object_get(entry, "expiration")) || strcmp(text, GO_ZERO_TIME) == 0 ||
        s3_time_parse_iso(slice_str(text), &key->expires_ms)) {
        return ERRC_OK;
    }
    return error_set(e, ERRC_INVALID, "its expiration is not a time such as 2040-01-31T00:00:00Z");
}

/* This is how MinIO exports a policy that was cleared. The key then has the rights of its user. */
static bool policy_is_blank(const json_t *policy)
{
    const json_t *version = json_object_get(policy, "Version");
    return json_object_size(policy) == 2 && json_is_string(version) && json_string_length(version) == 0 &&
           json_is_null(json_object_get(policy, "Statement"));
}

static enum errc policy_read(struct import_step *step, const json_t *entry, struct identity_key *key, struct error *e)
{
    const json_t *policy = json_object_get(entry, "sessionPolicy");
    const bool inherits = strcmp(iam_archive_text(json_object_get(entry, "claims"), "sa-policy"), "inherited-policy") == 0;
    if (policy_is_blank(policy) || (is_absent(policy) && inherits)) {
        return ERRC_OK;
    }
    if (is_absent(policy)) {
        return error_set(e, ERRC_INVALID, "the archive neither has its policy nor says that it inherits its user's");
    }
    struct enc text = ENC_INIT;
    const enum errc rc = minio_policy_import(policy, step->level, &text, NULL, e);
    key->policy = import_step_keep(step, enc_slice(&text));
    key->is_strict = true;
    enc_free(&text);
    if (rc != ERRC_OK) {
        return error_wrap(e, "its policy cannot be imported");
    }
    const bool changes_user = !slice_equal_str(step->record.name, iam_archive_text(entry, "parent"));
    if (changes_user && memmem(key->policy.data, key->policy.len, "aws:username", strlen("aws:username")) != NULL) {
        return error_set(e, ERRC_INVALID, "its policy depends on the name of its user, which is different here");
    }
    return ERRC_OK;
}

/* Such a key has the rights that its provider gave, even if a local user has the name of its parent. */
static bool is_external(const json_t *entry)
{
    static const char *const claims[] = { "ldapUser", "sub", "roleArn" };
    for (size_t i = 0; i < sizeof(claims) / sizeof(claims[0]); i++) {
        if (json_object_get(json_object_get(entry, "claims"), claims[i]) != NULL) {
            return true;
        }
    }
    return false;
}

static enum errc key_read(struct import_step *step, const char *name, struct identity_key *key, struct error *e)
{
    const json_t *entry = iam_archive_entry(step->options->archive, IAM_FILE_KEYS, name);
    if (is_external(entry)) {
        return error_set(e, ERRC_UNSUPPORTED, "it belongs to a user of an external identity provider");
    }
    if (strcmp(iam_archive_text(entry, "accessKey"), name) != 0 ||
        iam_archive_entry(step->options->archive, IAM_FILE_USERS, name) != NULL) {
        return error_set(e, ERRC_INVALID, "the archive gives it another access key, or has a user with the same one");
    }
    if (import_keys_read_pair(step, name, entry, key, e) != ERRC_OK || import_status_read(entry, &key->disabled, e) != ERRC_OK ||
        expiry_read(entry, key, e) != ERRC_OK) {
        return ERRC_INVALID;
    }
    key->label = line_read(entry, "name", LABEL_BYTES_MAX);
    key->description = line_read(entry, "description", DESCRIPTION_BYTES_MAX);
    return policy_read(step, entry, key, e);
}

/* Returns an outcome as import_step_report() takes it. */
static enum errc key_plan(struct import_step *step, const char *name, struct identity_key *key, struct error *e)
{
    if (strcmp(name, REPLICATION_KEY) == 0) {
        return error_set(e, ERRC_CANCELED, "only MinIO's site replication uses it");
    }
    if (key_read(step, name, key, e) != ERRC_OK) {
        return ERRC_INVALID;
    }
    const struct identity_key *existing = import_keys_find(&step->record, key);
    if (existing == NULL) {
        const bool has_expired = key->expires_ms != 0 && key->expires_ms <= step->now_ms;
        return has_expired ? error_set(e, ERRC_CANCELED, "it has expired") : import_keys_add(step, key, e);
    }
    if (existing->disabled != key->disabled || existing->expires_ms != key->expires_ms ||
        !minio_policy_equal(existing->policy, key->policy)) {
        return error_set(e, ERRC_CONFLICT, "it exists here with another status, expiry or policy");
    }
    return ERRC_EXISTS;
}

static void key_describe(const struct import_step *step, const struct identity_key *key, json_t *details)
{
    import_details_list(details, "user", &step->record.name, 1);
    if (key->policy.len > 0) {
        (void)json_array_append_new(details, json_string("restricted by its own policy"));
    }
    if (key->expires_ms != 0) {
        char time[S3_TIME_ISO_BYTES];
        s3_time_iso_seconds(key->expires_ms, time);
        (void)json_array_append_new(details, json_sprintf("expires %s", time));
    }
    if (key->disabled) {
        (void)json_array_append_new(details, json_string("disabled"));
    }
}

void import_keys_decide_one(struct import_step *step, const char *name)
{
    struct identity_key key = { .disabled = true };
    struct error reason = ERROR_INIT;
    const enum errc outcome = key_plan(step, name, &key, &reason);
    json_t *details = import_step_report(step, "key", name, outcome, &reason);
    if (outcome == ERRC_OK) {
        key_describe(step, &key, details);
    }
}

void import_keys_decide(struct import_step *step, const char *parent)
{
    const json_t *names = json_object_get(step->options->archive->keys_by_parent, parent);
    for (size_t i = 0; i < json_array_size(names); i++) {
        import_keys_decide_one(step, json_string_value(json_array_get(names, i)));
    }
}

void import_keys_skip(struct import_step *step, const char *parent, const struct error *reason)
{
    const json_t *names = json_object_get(step->options->archive->keys_by_parent, parent);
    for (size_t i = 0; i < json_array_size(names); i++) {
        (void)import_step_report(step, "key", json_string_value(json_array_get(names, i)), ERRC_INVALID, reason);
    }
}
