#include "tools/cli/apply/apply_file.h"

#include "common/base/mem.h"
#include "common/base/storage_class.h"
#include "common/io/text_input.h"
#include "gateway/access/identity_record.h"
#include "gateway/access/policy/policy.h"
#include "gateway/s3/s3_encryption.h"
#include "gateway/s3/s3_name.h"
#include "gateway/s3/s3_tags.h"
#include "tools/cli/apply/apply_yaml.h"
#include "tools/cli/tier_options.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define FILE_BYTES_MAX (4u << 20)
#define KEY_BYTES_MAX 128
#define ACCESS_KEY_BYTES_LEAST 3
#define SECRET_KEY_BYTES_LEAST 8
#define CLUSTER_ID_DIGITS 32
#define LABEL_BYTES_MAX 63
#define WORD_BYTES_MAX 200
#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define LABEL_FORM "up to 63 letters, digits and -_."
#define IAM_NAME "letters, digits and _+=,.@-"
#define ACCESS_KEY_FORM "3 to 128 printable characters without space, '/', ',' and '='"

/* ---- the keys ---- */

static bool is_printable(const char *text, size_t least_bytes)
{
    size_t len = 0;
    while (text[len] > ' ' && text[len] < 0x7f) {
        len++;
    }
    return text[len] == '\0' && len >= least_bytes && len <= KEY_BYTES_MAX;
}

static bool is_access_key(const char *text)
{
    return is_printable(text, ACCESS_KEY_BYTES_LEAST) && strpbrk(text, "/,=") == NULL;
}

static bool is_secret_key(const char *text)
{
    return is_printable(text, SECRET_KEY_BYTES_LEAST);
}

static bool is_account(const char *text)
{
    return identity_name_valid(IDENTITY_USER, slice_str(text));
}

static bool is_user(const char *text)
{
    return is_account(text) && strcasecmp(text, ACCOUNT_ROOT_NAME) != 0;
}

static bool is_policy(const char *text)
{
    return identity_name_valid(IDENTITY_POLICY, slice_str(text));
}

static bool is_bucket(const char *text)
{
    return s3_bucket_name_valid(slice_str(text));
}

static bool is_class(const char *text)
{
    return storage_class_name_valid(slice_str(text));
}

static bool is_own_class(const char *text)
{
    return is_class(text) && strcmp(text, "STANDARD") != 0;
}

static bool is_algorithm(const char *text)
{
    return strcmp(text, "none") == 0 || strcmp(text, "AES256") == 0 || strcmp(text, "aws:kms") == 0 || strcmp(text, "aws:kms:dsse") == 0;
}

static bool is_on_or_off(const char *text)
{
    return strcmp(text, "on") == 0 || strcmp(text, "off") == 0;
}

static bool is_compression(const char *text)
{
    return is_on_or_off(text) || strcmp(text, "default") == 0;
}

static bool is_kms_key(const char *text)
{
    return text[0] != '\0' && strlen(text) <= SSE_KEY_ID_BYTES_MAX && strspn(text, ALPHANUMERIC ":/_-.") == strlen(text);
}

static bool is_code(const char *text)
{
    uint8_t k, m;
    return storage_class_code_parse(text, &k, &m, NULL) == ERRC_OK && m > 0 && text[0] != '0' && strstr(text, "+0") == NULL;
}

static bool is_class_medium(const char *text)
{
    uint8_t medium;
    return medium_parse(text, "any", &medium, NULL) == ERRC_OK && strcmp(text, medium_name(medium)) == 0;
}

static bool is_disk_medium(const char *text)
{
    return is_class_medium(text) && strcmp(text, "any") != 0;
}

static bool is_delay(const char *text)
{
    json_auto_t *delay = tier_options_delay(text);
    return delay != NULL;
}

static bool is_price(const char *text)
{
    json_auto_t *price = tier_options_price(text);
    return price != NULL;
}

static bool is_cluster(const char *text)
{
    return strlen(text) == CLUSTER_ID_DIGITS && strspn(text, "0123456789abcdefABCDEF") == CLUSTER_ID_DIGITS;
}

static bool is_endpoint(const char *text)
{
    const char *host = strncmp(text, "http://", 7) == 0 ? text + 7 : strncmp(text, "https://", 8) == 0 ? text + 8 : "";
    size_t len = strcspn(host, "/@");
    return is_printable(host, 1) && len > 0 && (host[len] == '\0' || strcmp(host + len, "/") == 0);
}

/* What reaches ssh, a shell or cairn.ini is made of nothing that means something there. */
static bool is_word(const char *text, const char *characters)
{
    return text[0] != '\0' && text[0] != '-' && strlen(text) <= WORD_BYTES_MAX && strspn(text, characters) == strlen(text);
}

static bool is_label(const char *text)
{
    return is_word(text, ALPHANUMERIC "-_.") && strlen(text) <= LABEL_BYTES_MAX;
}

static bool is_destination(const char *text)
{
    return is_word(text, ALPHANUMERIC "-_.@:/");
}

static bool is_disk(const char *text)
{
    return is_word(text, ALPHANUMERIC "-_./") && text[0] == '/' && text[strlen(text) - 1] != '/' && strstr(text, "//") == NULL &&
           strstr(text, "/.") == NULL;
}

/* As the cluster will show it. */
static bool is_address(const char *text)
{
    struct in6_addr address;
    char shown[INET6_ADDRSTRLEN];
    int family = strchr(text, ':') != NULL ? AF_INET6 : AF_INET;
    return inet_pton(family, text, &address) == 1 && inet_ntop(family, &address, shown, sizeof(shown)) != NULL &&
           strcmp(shown, text) == 0 && strspn(text, "0.:") < strlen(text);
}

static bool is_role(const char *text)
{
    return strcmp(text, "metadata") == 0 || strcmp(text, "storage-node") == 0 || strcmp(text, "gateway") == 0;
}

#define CLASS_FORM "a class name has 1 to 32 of the characters A-Z, 0-9, '_' and '-', and is not STANDARD"
#define CODE_FORM "an erasure scheme K+M, such as \"4+2\": K from 1 to 16, M from 1 to 6"
static const struct shape any_text = { .kind = SHAPE_TEXT };
static const struct shape document = { .kind = SHAPE_DOCUMENT };
static const struct shape code = { NULL, SHAPE_TEXT, NULL, is_code, CODE_FORM };
static const struct shape policy_name_shape = { NULL, SHAPE_TEXT, NULL, is_policy, "names of policies" };
static const struct shape user_name_shape = { NULL, SHAPE_TEXT, NULL, is_user, "names of users" };

static const struct shape quota_keys[] = {
    { .key = "size", .kind = SHAPE_SIZE },
    { .key = "objects", .kind = SHAPE_COUNT },
    { .key = "soft_size", .kind = SHAPE_SIZE },
    { .key = "soft_objects", .kind = SHAPE_COUNT },
    { .key = NULL },
};

static const struct shape user_keys[] = {
    { .key = "policies", .kind = SHAPE_LIST, .inner = &policy_name_shape },
    { "account", SHAPE_TEXT, NULL, is_account, "the name of a user, or root" },
    { .key = "enabled", .kind = SHAPE_FLAG },
    { "access_key", SHAPE_TEXT, NULL, is_access_key, ACCESS_KEY_FORM },
    { .key = "access_key_file", .kind = SHAPE_TEXT },
    { .key = "secret_key_file", .kind = SHAPE_TEXT },
    { .key = "secret_key", .kind = SHAPE_REFUSED, .wants = "put the secret in a separate file, and name that file in secret_key_file" },
    { .key = "quota", .kind = SHAPE_RECORD, .inner = quota_keys },
    { .key = NULL },
};

static const struct shape group_keys[] = {
    { .key = "policies", .kind = SHAPE_LIST, .inner = &policy_name_shape },
    { .key = "members", .kind = SHAPE_LIST, .inner = &user_name_shape },
    { .key = NULL },
};

static const struct shape encryption_keys[] = {
    { "algorithm", SHAPE_TEXT, NULL, is_algorithm, "AES256, aws:kms, aws:kms:dsse or none" },
    { "kms_key", SHAPE_TEXT, NULL, is_kms_key, "the id or ARN of a key, or alias/NAME" },
    { .key = "bucket_key", .kind = SHAPE_FLAG },
    { .key = "block_customer_keys", .kind = SHAPE_FLAG },
    { .key = NULL },
};

static const struct shape bucket_keys[] = {
    { "owner", SHAPE_TEXT, NULL, is_account, "the name of a user, or root" },
    { .key = "versioning", .kind = SHAPE_FLAG },
    { .key = "object_lock", .kind = SHAPE_FLAG },
    { .key = "encryption", .kind = SHAPE_RECORD, .inner = encryption_keys },
    { "compression", SHAPE_SWITCH, NULL, is_compression, "on, off or default" },
    { "class", SHAPE_TEXT, NULL, is_class, "the name of a storage class" },
    { .key = "quota", .kind = SHAPE_RECORD, .inner = quota_keys },
    { .key = "policy", .kind = SHAPE_DOCUMENT },
    { .key = "tags", .kind = SHAPE_TABLE, .inner = &any_text },
    { .key = NULL },
};

static const struct shape tier_keys[] = {
    { "remote", SHAPE_TEXT, NULL, is_label, "a name from 'cairn remote list'" },
    { "bucket", SHAPE_TEXT, NULL, is_bucket, "the name of a bucket at the remote" },
    { .key = "prefix", .kind = SHAPE_TEXT },
    { .key = "archive", .kind = SHAPE_FLAG },
    { "keep_deleted", SHAPE_TEXT, NULL, is_delay, TIER_DELAY_FORM },
    { "cost_per_gib_month", SHAPE_TEXT, NULL, is_price, TIER_PRICE_FORM },
    { .key = NULL },
};

static const struct shape role_shape = { NULL, SHAPE_TEXT, NULL, is_role, "one or more of metadata (a voter), storage-node and gateway" };
static const struct shape disk_shape = { NULL, SHAPE_TEXT, NULL, is_disk,
                                         "paths such as /srv/cairn/d1: letters, digits and -_./, no '/' at the end" };

static const struct shape disk_medium = { NULL, SHAPE_TEXT, NULL, is_disk_medium, "hdd, ssd or nvme" };
static const struct shape class_medium = { NULL, SHAPE_TEXT, NULL, is_class_medium, "hdd, ssd, nvme or any" };

static const struct shape machine_keys[] = {
    { "address", SHAPE_TEXT, NULL, is_address, "the machine's IP address, without a port; an IPv6 address must be in its shortest form" },
    { .key = "roles", .kind = SHAPE_LIST, .inner = &role_shape },
    { .key = "disks", .kind = SHAPE_LIST, .inner = &disk_shape },
    { "medium", SHAPE_TEXT, NULL, is_disk_medium, "hdd, ssd or nvme" },
    { "disk_media", SHAPE_TABLE, &disk_medium, is_disk, "each key is one of the machine's disks" },
    { "zone", SHAPE_TEXT, NULL, is_label, LABEL_FORM },
    { "rack", SHAPE_TEXT, NULL, is_label, LABEL_FORM },
    { "ssh", SHAPE_TEXT, NULL, is_destination, "[USER@]HOST, or ssh://[USER@]HOST:PORT" },
    { .key = NULL },
};

static const struct shape ssh_keys[] = {
    { "user", SHAPE_TEXT, NULL, is_label, LABEL_FORM },
    { .key = "config", .kind = SHAPE_TEXT },
    { .key = NULL },
};

static const struct shape machine_shape = { .kind = SHAPE_RECORD, .inner = machine_keys };
static const struct shape tier_shape = { .kind = SHAPE_RECORD, .inner = tier_keys };
static const struct shape user_shape = { .kind = SHAPE_RECORD, .inner = user_keys };
static const struct shape group_shape = { .kind = SHAPE_RECORD, .inner = group_keys };
static const struct shape bucket_shape = { .kind = SHAPE_RECORD, .inner = bucket_keys };

static const struct shape file_keys[] = {
    { "cluster", SHAPE_TEXT, NULL, is_cluster, "the 32 digits of cluster_id in 'cairn status --json'" },
    { "s3", SHAPE_TEXT, NULL, is_endpoint, "http://HOST:PORT or https://HOST" },
    { "nodes", SHAPE_TABLE, &machine_shape, is_label, "a machine name has " LABEL_FORM },
    { .key = "ssh", .kind = SHAPE_RECORD, .inner = ssh_keys },
    { .key = "package", .kind = SHAPE_TEXT },
    { "erasure", SHAPE_TEXT, NULL, is_code, CODE_FORM },
    { "compression", SHAPE_SWITCH, NULL, is_on_or_off, "on or off" },
    { "classes", SHAPE_TABLE, &code, is_own_class, CLASS_FORM },
    { "class_media", SHAPE_TABLE, &class_medium, is_class, "each key is STANDARD or one of 'classes'" },
    { "remote_classes", SHAPE_TABLE, &tier_shape, is_own_class, CLASS_FORM },
    { "policies", SHAPE_TABLE, &document, is_policy, "a policy name has up to 128 " IAM_NAME },
    { "users", SHAPE_TABLE, &user_shape, is_user, "a user name has up to 64 " IAM_NAME ", and is not root" },
    { "groups", SHAPE_TABLE, &group_shape, is_policy, "a group name has up to 128 " IAM_NAME },
    { "buckets", SHAPE_TABLE, &bucket_shape, is_bucket,
      "a bucket name has 3 to 63 of the characters a-z, 0-9, '.' and '-', and follows S3's rules" },
    { .key = NULL },
};
static const struct shape file_shape = { .key = "the file", .kind = SHAPE_RECORD, .inner = file_keys };

/* ---- what one value alone does not show ---- */

int apply_bytes_read(const char *path, size_t bytes_max, struct enc *ret_text)
{
    FILE *stream = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
    if (stream == NULL) {
        return errno;
    }
    uint8_t *room = enc_reserve(ret_text, bytes_max + 1);
    ret_text->len = fread(room, 1, bytes_max + 1, stream);
    int failure = ferror(stream) ? errno : ret_text->len > bytes_max ? EFBIG : 0;
    room[failure == 0 ? ret_text->len : 0] = '\0';
    if (stream != stdin) {
        (void)fclose(stream); /* read only */
    }
    return failure;
}

/* Editors add a line's end. */
static char *trimmed(char *text)
{
    for (size_t len = strlen(text); len > 0 && strchr(" \t\r\n", text[len - 1]) != NULL;) {
        text[--len] = '\0';
    }
    return text;
}

static enum errc key_read(const struct apply_file *file, json_t *user, bool is_secret, struct error *e)
{
    const char *member = is_secret ? "secret_key_file" : "access_key_file";
    const json_t *named = json_object_get(user, member);
    if (named == NULL) {
        return ERRC_OK;
    }
    char *text = NULL, *path = apply_file_path(file, json_string_value(named));
    int failure = text_input_load(path, 2 * KEY_BYTES_MAX, &text);
    const char *key = failure == 0 ? trimmed(text) : "";
    enum errc rc = ERRC_OK;
    if (failure != 0) { /* without the path: it may be the secret itself */
        rc = apply_file_fail(file, named, e, "the file in %s cannot be read: %s", member, text_input_cause(failure));
    } else if (!(is_secret ? is_secret_key : is_access_key)(key)) {
        rc = apply_file_fail(file, named, e, "the file in %s must contain %s", member,
                             is_secret ? "8 to 128 printable characters without space" : ACCESS_KEY_FORM);
    } else {
        (void)json_object_set_new(user, is_secret ? "secret_key" : "access_key", json_string(key));
    }
    text_input_free(text);
    mem_free(path);
    return rc;
}

static enum errc quota_check(const struct apply_file *file, const json_t *holder, struct error *e)
{
    static const char *const pairs[][2] = { { "soft_size", "size" }, { "soft_objects", "objects" } };
    const json_t *quota = json_object_get(holder, "quota");
    for (size_t i = 0; i < 2; i++) {
        const json_t *soft = json_object_get(quota, pairs[i][0]), *most = json_object_get(quota, pairs[i][1]);
        if (json_is_integer(most) && json_integer_value(soft) > json_integer_value(most)) {
            return apply_file_fail(file, soft, e, "'%s' is above '%s', and would never warn", pairs[i][0], pairs[i][1]);
        }
    }
    return ERRC_OK;
}

static enum errc user_check(const struct apply_file *file, const char *name, json_t *user, struct error *e)
{
    int access_count = (apply_text(user, "access_key") != NULL) + (apply_text(user, "access_key_file") != NULL);
    if (access_count != (apply_text(user, "secret_key_file") != NULL)) {
        return apply_file_fail(file, user, e, "%s: secret_key_file must be combined with exactly one of access_key and access_key_file",
                               name);
    }
    enum errc rc = key_read(file, user, false, e);
    rc = rc == ERRC_OK ? key_read(file, user, true, e) : rc;
    return rc == ERRC_OK ? quota_check(file, user, e) : rc;
}

/* By the parser that the server will use. */
static enum errc document_check(const struct apply_file *file, const json_t *policy, const struct policy_scope *scope, struct error *e)
{
    struct error why = ERROR_INIT;
    struct policy *parsed = NULL;
    char *text = json_dumps(policy, JSON_COMPACT);
    enum errc rc = policy_parse(slice_str(text), scope, &parsed, &why);
    policy_destroy(parsed);
    free(text);
    return rc == ERRC_OK ? rc : apply_file_fail(file, policy, e, "the policy is refused: %s", why.text);
}

static enum errc policy_check(const struct apply_file *file, const char *name, json_t *policy, struct error *e)
{
    const json_t *policies = json_object_get(file->root, "policies");
    if (json_is_null(policy)) {
        return apply_file_fail(file, policies, e, "the policy %s is empty; 'cairn policy delete' deletes one", name);
    }
    return document_check(file, policy, &(struct policy_scope){ .kind = POLICY_IDENTITY }, e);
}

static enum errc tags_check(const struct apply_file *file, json_t *table, struct error *e)
{
    struct s3_tag tags[S3_BUCKET_TAGS_MAX];
    struct s3_error_info why = { .code = S3_ERROR_NONE };
    size_t count = 0;
    const char *key;
    json_t *value;
    json_object_foreach(table, key, value) {
        if (count == S3_BUCKET_TAGS_MAX) {
            return apply_file_fail(file, table, e, "a bucket has at most %d tags", S3_BUCKET_TAGS_MAX);
        }
        tags[count++] = (struct s3_tag){ slice_str(key), slice_str(json_string_value(value)) };
        if (s3_tags_check(tags, count, S3_BUCKET_TAGS_MAX, S3_ERROR_INVALID_TAG, &why) != S3_ERROR_NONE) {
            return apply_file_fail(file, value, e,
                                   "a tag's key has up to 128 and its value up to 256 letters, digits, spaces and +-=._:/@, and the key "
                                   "cannot begin with aws:");
        }
    }
    return ERRC_OK;
}

static enum errc bucket_check(const struct apply_file *file, const char *name, json_t *bucket, struct error *e)
{
    const json_t *policy = json_object_get(bucket, "policy");
    const struct policy_scope scope = { .kind = POLICY_BUCKET, .bucket = slice_str(name), .is_new = true };
    if (json_is_true(json_object_get(bucket, "object_lock")) && json_is_false(json_object_get(bucket, "versioning"))) {
        return apply_file_fail(file, bucket, e, "%s: object_lock needs versioning", name);
    }
    const json_t *encryption = json_object_get(bucket, "encryption");
    const char *algorithm = apply_text(encryption, "algorithm");
    if (apply_text(encryption, "kms_key") != NULL && !apply_same(algorithm, "aws:kms") && !apply_same(algorithm, "aws:kms:dsse")) {
        return apply_file_fail(file, encryption, e, "%s: kms_key needs the algorithm aws:kms or aws:kms:dsse", name);
    }
    enum errc rc = json_is_object(policy) ? document_check(file, policy, &scope, e) : ERRC_OK;
    rc = rc == ERRC_OK ? tags_check(file, json_object_get(bucket, "tags"), e) : rc;
    return rc == ERRC_OK ? quota_check(file, bucket, e) : rc;
}

static enum errc machine_check(const struct apply_file *file, const char *name, json_t *machine, struct error *e)
{
    const char *other_name;
    json_t *other;
    if (apply_text(machine, "address") == NULL || json_object_get(machine, "roles") == NULL) {
        return apply_file_fail(file, machine, e, "%s needs 'address' and 'roles'", name);
    }
    if (apply_listed(json_object_get(machine, "roles"), "storage-node") != (json_array_size(json_object_get(machine, "disks")) > 0)) {
        return apply_file_fail(file, machine, e, "%s: 'disks' and the role storage-node must be given together", name);
    }
    json_object_foreach(json_object_get(file->root, "nodes"), other_name, other) {
        if (other == machine) {
            break;
        }
        if (apply_same(apply_text(other, "address"), apply_text(machine, "address"))) {
            return apply_file_fail(file, machine, e, "%s has the address of %s: list each machine once, with all its roles", name,
                                   other_name);
        }
    }
    return ERRC_OK;
}

static enum errc disk_media_check(const struct apply_file *file, const char *name, json_t *machine, struct error *e)
{
    const char *path;
    json_t *medium;
    json_object_foreach(json_object_get(machine, "disk_media"), path, medium)
    {
        if (!apply_listed(json_object_get(machine, "disks"), path)) {
            return apply_file_fail(file, medium, e, "%s is not one of the disks of %s", path, name);
        }
    }
    return ERRC_OK;
}

static enum errc class_medium_check(const struct apply_file *file, const char *name, json_t *medium, struct error *e)
{
    if (is_own_class(name) && json_object_get(json_object_get(file->root, "classes"), name) == NULL) {
        return apply_file_fail(file, medium, e, "%s has a medium, but is not in 'classes'", name);
    }
    return ERRC_OK;
}

static enum errc tier_check(const struct apply_file *file, const char *name, json_t *tier, struct error *e)
{
    if (apply_text(tier, "remote") == NULL || apply_text(tier, "bucket") == NULL) {
        return apply_file_fail(file, tier, e, "the remote class %s needs 'remote' and 'bucket'", name);
    }
    if (json_object_get(json_object_get(file->root, "classes"), name) != NULL) {
        return apply_file_fail(file, tier, e, "%s is also in 'classes': a class is either local or remote", name);
    }
    return ERRC_OK;
}

static enum errc voters_check(const struct apply_file *file, struct error *e)
{
    static const char *const companions[] = { "ssh", "package", "erasure" };
    json_t *nodes = json_object_get(file->root, "nodes"), *machine;
    const char *name;
    unsigned count = 0;
    json_object_foreach(nodes, name, machine) {
        count += apply_listed(json_object_get(machine, "roles"), "metadata");
    }
    for (size_t i = 0; nodes == NULL && i < sizeof(companions) / sizeof(companions[0]); i++) {
        if (json_object_get(file->root, companions[i]) != NULL) {
            return apply_file_fail(file, json_object_get(file->root, companions[i]), e, "'%s' requires 'nodes'", companions[i]);
        }
    }
    bool is_fine = nodes == NULL || (count > 0 && count <= APPLY_VOTERS_MAX);
    return is_fine ? ERRC_OK
                   : apply_file_fail(file, nodes, e, "1 to %d machines must have the role metadata; three or five are recommended",
                                     APPLY_VOTERS_MAX);
}

static enum errc table_check(const struct apply_file *file, const char *table_name,
                             enum errc (*check)(const struct apply_file *, const char *, json_t *, struct error *), struct error *e)
{
    json_t *table = json_object_get(file->root, table_name), *entry;
    const char *name;
    json_object_foreach(table, name, entry) {
        if (apply_named(table, name) != entry) {
            return apply_file_fail(file, entry, e, "'%s' is given twice: names are not case-sensitive", name);
        }
        if (check != NULL && check(file, name, entry, e) != ERRC_OK) {
            return ERRC_INVALID;
        }
    }
    return ERRC_OK;
}

/* ---- the door ---- */

enum errc apply_file_parse(struct apply_file *file, const char *path, struct slice text, struct error *e)
{
    struct error why = ERROR_INIT;
    *file = (struct apply_file){ .path = path };
    if (apply_yaml_read(text, &file_shape, &file->root, &file->lines, &why) != ERRC_OK) {
        return error_set(e, ERRC_INVALID, "%s:%s", path, why.text);
    }
    if (table_check(file, "remote_classes", tier_check, e) != ERRC_OK ||
        table_check(file, "class_media", class_medium_check, e) != ERRC_OK || table_check(file, "nodes", disk_media_check, e) != ERRC_OK) {
        return ERRC_INVALID;
    }
    enum errc rc = table_check(file, "nodes", machine_check, e);
    rc = rc == ERRC_OK ? voters_check(file, e) : rc;
    rc = rc == ERRC_OK ? table_check(file, "policies", policy_check, e) : rc;
    rc = rc == ERRC_OK ? table_check(file, "users", user_check, e) : rc;
    rc = rc == ERRC_OK ? table_check(file, "groups", NULL, e) : rc;
    return rc == ERRC_OK ? table_check(file, "buckets", bucket_check, e) : rc;
}

enum errc apply_file_read(struct apply_file *file, const char *path, struct error *e)
{
    char *text = NULL;
    *file = (struct apply_file){ .path = path };
    int failure = text_input_load(path, FILE_BYTES_MAX, &text);
    enum errc rc = failure == 0 ? apply_file_parse(file, path, slice_str(text), e)
                                : error_set(e, ERRC_INVALID, "cannot read %s: %s", path, text_input_cause(failure));
    text_input_free(text);
    return rc;
}

void apply_file_done(struct apply_file *file)
{
    json_decref(file->root);
    json_decref(file->lines);
}

enum errc apply_file_fail(const struct apply_file *file, const json_t *value, struct error *e, const char *format, ...)
{
    char text[ERROR_TEXT_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    return error_set(e, ERRC_INVALID, "%s:%u: %s", file->path, apply_yaml_line(file->lines, value), text);
}

char *apply_file_path(const struct apply_file *file, const char *path)
{
    const char *slash = strrchr(file->path, '/');
    return path[0] == '/' ? mem_strdup(path) : slash == NULL ? mem_format("./%s", path)
                                                             : mem_format("%.*s/%s", (int)(slash - file->path), file->path, path);
}

const char *apply_file_erasure(const struct apply_file *file)
{
    return apply_text(file->root, "erasure") != NULL ? apply_text(file->root, "erasure") : "4+2";
}

const char *apply_text(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key));
}

bool apply_same(const char *one, const char *other)
{
    return one != NULL && other != NULL && strcasecmp(one, other) == 0;
}

json_t *apply_named(const json_t *table, const char *name)
{
    const char *key;
    json_t *entry;
    json_object_foreach((json_t *)table, key, entry) {
        if (strcasecmp(key, name) == 0) {
            return entry;
        }
    }
    return NULL;
}

bool apply_listed(const json_t *names, const char *name)
{
    size_t i = 0;
    while (i < json_array_size(names) && strcasecmp(json_string_value(json_array_get(names, i)), name) != 0) {
        i++;
    }
    return i < json_array_size(names);
}
