#include "features/migration/disks/disk_identities.h"

#include "common/base/base64.h"
#include "common/base/for_each.h"
#include "common/base/mem.h"
#include "features/migration/disks/key_walk.h"
#include "features/migration/disks/system_file.h"

#define IAM_FOLDER  "config/iam/"
#define ENTRIES_MAX 200000

/* MinIO has these without storing them. A stored one with the same name replaces it. */
static const char builtin_policies[] =
    "{'readonly':[['s3:GetBucketLocation','s3:GetObject']],'readwrite':[['s3:*']],'writeonly':[['s3:PutObject']],"
    "'consoleAdmin':[['admin:*'],['kms:*'],['s3:*']],"
    "'diagnostics':[['admin:BandwidthMonitor','admin:ConsoleLog','admin:OBDInfo','admin:Profiling','admin:Prometheus',"
    "'admin:ServerInfo','admin:ServerTrace','admin:TopLocksInfo']]}";

static json_t *builtin_policies_make(void)
{
    char text[sizeof(builtin_policies)];
    for (size_t i = 0; i < sizeof(text); i++) {
        text[i] = (char)(builtin_policies[i] == '\'' ? '"' : builtin_policies[i]);
    }
    json_t *policies = json_loads(text, 0, NULL);
    for (void *member = json_object_iter(policies); member != NULL; member = json_object_iter_next(policies, member)) {
        const json_t *action_lists = json_object_iter_value(member);
        json_t *statements = json_array();
        for (size_t i = 0; i < json_array_size(action_lists); i++) {
            json_t *actions = json_array_get(action_lists, i);
            const bool is_of_s3 = strncmp(json_string_value(json_array_get(actions, 0)), "s3:", strlen("s3:")) == 0;
            (void)json_array_append_new(statements, json_pack("{s:s,s:O,s:o*}", "Effect", "Allow", "Action", actions, "Resource",
                                                              is_of_s3 ? json_pack("[s]", "arn:aws:s3:::*") : NULL));
        }
        (void)json_object_iter_set_new(policies, member, json_pack("{s:s,s:o}", "Version", "2012-10-17", "Statement", statements));
    }
    return policies;
}

/* ---- from the stored form to the exported one. NULL: it is malformed ---- */

static json_t *same_convert(json_t *stored)
{
    return json_incref(stored);
}

/* Older releases stored the policy alone. */
static json_t *policy_convert(json_t *stored)
{
    return json_incref(json_is_object(json_object_get(stored, "Policy")) ? json_object_get(stored, "Policy") : stored);
}

static json_t *user_convert(json_t *stored)
{
    const json_t *keys = json_object_get(stored, "credentials");
    const char *status = iam_archive_text(keys, "status");
    const bool is_enabled = strcmp(status, "on") == 0 || strcmp(status, "enabled") == 0;
    return json_pack("{s:O,s:s}", "secretKey", json_object_get(keys, "secretKey"), "status", is_enabled ? "enabled" : "disabled");
}

static json_t *encoded_json_parse(struct slice text, bool (*decode)(const char *, size_t, uint8_t *, size_t *))
{
    uint8_t *bytes = mem_alloc(base64_decoded_max(text.len));
    size_t len = 0;
    json_t *json = decode((const char *)text.data, text.len, bytes, &len) ? json_loadb((const char *)bytes, len, 0, NULL) : NULL;
    mem_free(bytes);
    return json;
}

/* Its policy is in the claims of its token. The import skips a key that has neither one nor the claim that it inherits. */
static json_t *key_convert(json_t *stored)
{
    json_t *keys = json_object_get(stored, "credentials");
    const char *dot = strchr(iam_archive_text(keys, "sessionToken"), '.');
    json_t *claims = dot != NULL ? encoded_json_parse(slice_of(dot + 1, strcspn(dot + 1, ".")), base64url_decode) : NULL;
    const char *policy_text = iam_archive_text(claims, "sessionPolicy");
    json_t *policy = policy_text[0] != '\0' ? encoded_json_parse(slice_str(policy_text), base64_decode) : NULL;
    if (policy_text[0] != '\0' && policy == NULL) {
        (void)json_object_del(claims, "sa-policy");
    }
    json_t *entry = json_pack("{s:O,s:o?,s:o?}", "parent", json_object_get(keys, "parentUser"), "claims", claims, "sessionPolicy", policy);
    (void)json_object_update_missing(entry, keys);
    return entry;
}

static const struct file_kind {
    const char *prefix, *suffix;
    enum iam_file file;
    json_t *(*convert)(json_t *stored);
} file_kinds[] = {
    { "policies/", "/policy.json", IAM_FILE_POLICIES, policy_convert },
    { "users/", "/identity.json", IAM_FILE_USERS, user_convert },
    { "groups/", "/members.json", IAM_FILE_GROUPS, same_convert },
    { "service-accounts/", "/identity.json", IAM_FILE_KEYS, key_convert },
    { "policydb/users/", ".json", IAM_FILE_USER_MAPPINGS, same_convert },
    { "policydb/groups/", ".json", IAM_FILE_GROUP_MAPPINGS, same_convert },
    { "policydb/sts-users/", ".json", IAM_FILE_EXTERNAL_MAPPINGS, same_convert },
};

/* ---- the walk ---- */

struct kind_reading {
    const struct file_kind *kind;
    json_t *entries;
};

static enum errc on_path(struct key_walk *walk, struct slice path, struct error *e)
{
    const struct kind_reading *reading = walk->data;
    const struct slice suffix = slice_str(reading->kind->suffix), rest = slice_skip(path, walk->prefix.len);
    if (rest.len <= suffix.len || !slice_equal(slice_skip(rest, rest.len - suffix.len), suffix)) {
        return ERRC_OK;
    }
    json_auto_t *stored = NULL;
    const enum errc rc = system_file_json(walk->view, path, &stored, e);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    if (json_object_size(reading->entries) == ENTRIES_MAX) {
        return error_set(e, ERRC_LIMIT, "MinIO has more than %u entries in '%s'", ENTRIES_MAX, reading->kind->prefix);
    }
    if (json_object_setn_new(reading->entries, (const char *)rest.data, rest.len - suffix.len, reading->kind->convert(stored)) != 0) {
        return error_set(e, ERRC_FORMAT, "MinIO's file '%.*s' has a format that Cairn does not know", (int)path.len,
                         (const char *)path.data);
    }
    return ERRC_OK;
}

enum errc disk_identities_read(const struct drive_view *view, struct iam_archive *archive, struct error *e)
{
    enum errc rc = ERRC_OK;
    *archive = (struct iam_archive){ .files = { NULL } };
    FOR_EACH_OF (kind, file_kinds, sizeof(file_kinds) / sizeof(file_kinds[0])) {
        char *prefix = mem_format(IAM_FOLDER "%s", kind->prefix);
        struct kind_reading reading = { kind, kind->file == IAM_FILE_POLICIES ? builtin_policies_make() : json_object() };
        struct key_walk walk = {
            .view = view, .bucket = slice_str(MINIO_SYSTEM_FOLDER), .prefix = slice_str(prefix), .visit = on_path, .data = &reading
        };
        archive->files[kind->file] = reading.entries;
        if (rc == ERRC_OK) {
            rc = key_walk_run(&walk, e);
        }
        mem_free(prefix);
    }
    return rc == ERRC_OK ? iam_archive_index(archive, e) : rc;
}
