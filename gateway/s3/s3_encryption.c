#include "gateway/s3/s3_encryption.h"

#include "common/base/base64.h"
#include "common/base/digest.h"
#include "common/base/mem.h"
#include "gateway/s3/documents/s3_documents.h"
#include "gateway/s3/documents/s3_xml_write.h"

#include <string.h>

#define DOCUMENT_ARENA_BYTES (1u << 20)
#define UPDATE_BYTES_MAX (16u << 10)
#define WITH_KEYS "Requests specifying Server Side Encryption with Customer provided keys "

const char *sse_algorithm(enum sse_mode mode)
{
    return mode == SSE_KMS ? "aws:kms" : mode == SSE_DSSE ? "aws:kms:dsse" : "AES256";
}

const char *sse_name(enum sse_mode mode)
{
    static const char *const names[] = { "NOT-SSE", "SSE-S3", "SSE-KMS", "DSSE-KMS", "SSE-C" };
    return names[mode];
}

/* NONE: no such algorithm. */
static enum sse_mode mode_of(struct slice algorithm)
{
    for (enum sse_mode mode = SSE_S3; mode <= SSE_DSSE; mode++) {
        if (slice_equal_str(algorithm, sse_algorithm(mode))) {
            return mode;
        }
    }
    return SSE_NONE;
}

/* ---- headers ---- */

enum field { ALGORITHM, KEY_ID, CONTEXT, BUCKET_KEY, CUSTOMER_ALGORITHM, CUSTOMER_KEY, CUSTOMER_KEY_MD5, FIELD_COUNT };
static const char *const suffixes[FIELD_COUNT] = {
    "", "-aws-kms-key-id", "-context", "-bucket-key-enabled", "-customer-algorithm", "-customer-key", "-customer-key-md5",
};

struct fields {
    bool has[FIELD_COUNT];
    struct slice value[FIELD_COUNT];
};

/* One walk over the headers: most requests have none of these. False: this one neither. */
static bool fields_find(const struct s3_request *request, const char *prefix, struct fields *ret)
{
    const size_t prefix_len = strlen(prefix);
    struct slice name, value;
    bool any = false;
    *ret = (struct fields){ .has = { false } };
    for (size_t cursor = 0; s3_value_next(request, &cursor, &name, &value);) {
        for (size_t i = 0; i < FIELD_COUNT && name.len >= prefix_len && s3_name_starts(name, prefix); i++) {
            if (s3_name_equal(slice_skip(name, prefix_len), suffixes[i])) {
                ret->has[i] = any = true;
                ret->value[i] = value;
            }
        }
    }
    return any;
}

static enum s3_error argument_fail(struct s3_error_info *err, const char *message)
{
    enum s3_error code = s3_fail(err, S3_ERROR_INVALID_ARGUMENT, message);
    s3_error_add(err, "ArgumentName", slice_str(SSE_HEADER));
    return code;
}

static bool decodes_to(struct slice text, uint8_t *ret_bytes, size_t len)
{
    uint8_t bytes[2 * SSE_CUSTOMER_KEY_BYTES];
    size_t got = 0;
    const bool fits = text.len == base64_len(len) && base64_decode((const char *)text.data, text.len, bytes, &got) && got == len;
    if (fits) {
        memcpy(ret_bytes, bytes, len);
    }
    mem_wipe(bytes, sizeof(bytes));
    return fits;
}

static enum s3_error customer_read(const struct fields *in, bool is_secure, struct s3_encryption *ret, struct s3_error_info *err)
{
    uint8_t said[MD5_BYTES], md5[MD5_BYTES];
    if (in->has[ALGORITHM] || in->has[KEY_ID] || in->has[CONTEXT]) {
        return argument_fail(err, "Server Side Encryption with Customer provided key is incompatible with the encryption method specified");
    }
    if (in->has[CUSTOMER_ALGORITHM] && !slice_equal_str(in->value[CUSTOMER_ALGORITHM], "AES256")) {
        return s3_fail(err, S3_ERROR_INVALID_ENCRYPTION_ALGORITHM, NULL);
    }
    const char *flaw = !in->has[CUSTOMER_ALGORITHM] ? WITH_KEYS "must provide a valid encryption algorithm."
                       : !in->has[CUSTOMER_KEY]     ? WITH_KEYS "must provide an appropriate secret key."
                       : !in->has[CUSTOMER_KEY_MD5] ? WITH_KEYS "must provide the client calculated MD5 of the secret key."
                       : !is_secure                 ? WITH_KEYS "must be made over a secure connection."
                                                    : NULL;
    if (flaw != NULL) {
        return argument_fail(err, flaw);
    }
    if (!decodes_to(in->value[CUSTOMER_KEY], ret->customer_key, sizeof(ret->customer_key))) {
        return argument_fail(err, "The secret key was invalid for the specified algorithm.");
    }
    digest_once(DIGEST_MD5, ret->customer_key, sizeof(ret->customer_key), md5);
    if (!decodes_to(in->value[CUSTOMER_KEY_MD5], said, sizeof(said)) || memcmp(said, md5, sizeof(md5)) != 0) { /* both are the client's */
        return argument_fail(err, "The calculated MD5 hash of the key did not match the hash that was provided.");
    }
    ret->mode = SSE_CUSTOMER;
    ret->customer_key_md5 = in->value[CUSTOMER_KEY_MD5];
    return S3_ERROR_NONE;
}

static enum s3_error kms_read(const struct s3_request *request, const struct fields *in, struct s3_encryption *ret,
                              struct s3_error_info *err)
{
    if (!sse_has_kms(ret->mode) && (in->has[KEY_ID] || in->has[CONTEXT])) {
        return argument_fail(err, "Server Side Encryption with AWS KMS managed key requires HTTP header " SSE_HEADER " : aws:kms");
    }
    if (in->value[KEY_ID].len > SSE_KEY_ID_BYTES_MAX) {
        return argument_fail(err, "The id of the KMS key is too long.");
    }
    ret->key_id = in->value[KEY_ID];
    ret->context_text = in->value[CONTEXT];
    if (ret->context_text.len == 0) {
        return S3_ERROR_NONE;
    }
    uint8_t *context = arena_alloc(request->arena, base64_decoded_max(ret->context_text.len));
    ret->context.data = context;
    return context != NULL && base64_decode((const char *)ret->context_text.data, ret->context_text.len, context, &ret->context.len)
               ? S3_ERROR_NONE
               : argument_fail(err, "The header '" SSE_HEADER "-context' shall be Base64-encoded UTF-8 string holding JSON.");
}

enum s3_error s3_encryption_read(const struct s3_request *request, bool is_source, bool is_secure, struct s3_encryption *ret,
                                 struct s3_error_info *err)
{
    struct fields in;
    *ret = (struct s3_encryption){ .mode = SSE_NONE };
    if (!fields_find(request, is_source ? SSE_SOURCE_HEADER : SSE_HEADER, &in)) {
        return S3_ERROR_NONE;
    }
    ret->mode = mode_of(in.value[ALGORITHM]);
    if (in.has[ALGORITHM] && ret->mode == SSE_NONE) {
        return s3_fail(err, S3_ERROR_INVALID_ENCRYPTION_ALGORITHM, NULL);
    }
    ret->has_bucket_key = in.has[BUCKET_KEY];
    ret->bucket_key = s3_name_equal(in.value[BUCKET_KEY], "true");
    if (ret->has_bucket_key && !ret->bucket_key && !s3_name_equal(in.value[BUCKET_KEY], "false")) {
        return s3_fail_argument(err, "The value must be true or false.", SSE_HEADER "-bucket-key-enabled", in.value[BUCKET_KEY]);
    }
    if (ret->bucket_key && ret->mode == SSE_DSSE) {
        return argument_fail(err, "Bucket keys cannot be used with aws:kms:dsse.");
    }
    return in.has[CUSTOMER_ALGORITHM] || in.has[CUSTOMER_KEY] || in.has[CUSTOMER_KEY_MD5] ? customer_read(&in, is_secure, ret, err)
                                                                                          : kms_read(request, &in, ret, err);
}

/* ---- a bucket's configuration ---- */

static const struct s3_xml_rule default_rules[] = {
    { .name = "SSEAlgorithm", .min = 1, .max = 1, .kind = S3_XML_ENUM, .values = "AES256|aws:kms|aws:kms:dsse|aws:fsx|aws:backup" },
    { .name = "KMSMasterKeyID", .max = 1, .kind = S3_XML_TOKEN },
    S3_XML_RULES_END
};
static const struct s3_xml_rule blocked_rules[] = {
    { .name = "EncryptionType", .min = 1, .max = 2, .kind = S3_XML_ENUM, .values = "NONE|SSE-C" }, S3_XML_RULES_END
};
static const struct s3_xml_rule rule_rules[] = {
    { .name = "ApplyServerSideEncryptionByDefault", .max = 1, .kind = S3_XML_GROUP, .children = default_rules },
    { .name = "BucketKeyEnabled", .max = 1, .kind = S3_XML_BOOLEAN },
    { .name = "BlockedEncryptionTypes", .max = 1, .kind = S3_XML_GROUP, .children = blocked_rules },
    S3_XML_RULES_END
};
static const struct s3_xml_rule root_rules[] = {
    { .name = "Rule", .min = 1, .max = 1, .kind = S3_XML_GROUP, .children = rule_rules }, S3_XML_RULES_END
};
static const struct s3_xml_rule root_rule = { .name = "ServerSideEncryptionConfiguration", .children = root_rules };

static bool is_true(const struct s3_xml_node *node, const char *name)
{
    const struct slice text = s3_xml_child_text(node, name);
    return s3_name_equal(text, "true") || slice_equal_str(text, "1");
}

static struct s3_bucket_encryption bucket_encryption_of(const struct s3_xml_node *root)
{
    const struct s3_xml_node *rule = s3_xml_child(root, "Rule"), *by_default = s3_xml_child(rule, "ApplyServerSideEncryptionByDefault");
    struct s3_bucket_encryption ret = { .mode = mode_of(s3_xml_child_text(by_default, "SSEAlgorithm")),
                                        .key_id = s3_xml_child_text(by_default, "KMSMasterKeyID"),
                                        .bucket_key = is_true(rule, "BucketKeyEnabled") };
    const struct s3_xml_node *type = s3_xml_child(s3_xml_child(rule, "BlockedEncryptionTypes"), "EncryptionType");
    for (; type != NULL; type = s3_xml_again(type)) {
        ret.blocks_customer = ret.blocks_customer || slice_equal_str(type->text, "SSE-C");
    }
    return ret;
}

static enum s3_error document_check(struct arena *arena, struct s3_xml_node *root, struct s3_error_info *err)
{
    (void)arena;
    const struct slice algorithm =
        s3_xml_child_text(s3_xml_child(s3_xml_child(root, "Rule"), "ApplyServerSideEncryptionByDefault"), "SSEAlgorithm");
    if (mode_of(algorithm) == SSE_NONE && algorithm.len > 0) {
        return s3_fail(err, S3_ERROR_NOT_IMPLEMENTED, "This SSEAlgorithm is not supported: use AES256, aws:kms or aws:kms:dsse.");
    }
    const struct s3_bucket_encryption said = bucket_encryption_of(root);
    if (said.key_id.len > 0 && !sse_has_kms(said.mode)) {
        return s3_fail_argument(err, "KMSMasterKeyID can be used only with the algorithms aws:kms and aws:kms:dsse", "KMSMasterKeyID",
                                said.key_id);
    }
    return said.key_id.len > SSE_KEY_ID_BYTES_MAX ? s3_fail(err, S3_ERROR_INVALID_ARGUMENT, "The KMSMasterKeyID is too long.")
                                                  : S3_ERROR_NONE;
}

const struct s3_document s3_document_encryption = { &root_rule, document_check, NULL };

bool s3_bucket_encryption_parse(struct slice document, struct arena *arena, struct s3_bucket_encryption *ret)
{
    struct arena tree;
    struct s3_xml_node *root;
    struct s3_error_info err = S3_ERROR_INFO_INIT;
    *ret = (struct s3_bucket_encryption){ .mode = SSE_NONE };
    if (document.len == 0) {
        return true;
    }
    arena_init(&tree, DOCUMENT_ARENA_BYTES);
    bool is_read = s3_document_read(&tree, document, document.len, &s3_document_encryption, &root, &err) == S3_ERROR_NONE;
    if (is_read) {
        *ret = bucket_encryption_of(root);
        ret->key_id = arena_copy(arena, ret->key_id);
        is_read = ret->key_id.len == 0 || ret->key_id.data != NULL;
    }
    arena_done(&tree);
    return is_read;
}

void s3_bucket_encryption_write(struct enc *out, bool blocks_customer)
{
    s3_xml_root(out, root_rule.name);
    s3_xml_raw(out, "<Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault>"
                    "<BucketKeyEnabled>false</BucketKeyEnabled>");
    s3_xml_raw(out, blocks_customer ? "<BlockedEncryptionTypes><EncryptionType>SSE-C</EncryptionType></BlockedEncryptionTypes>" : "");
    s3_xml_raw(out, "</Rule>");
    s3_xml_close(out, root_rule.name);
}

/* ---- UpdateObjectEncryption ---- */

static const struct s3_xml_rule update_kms_rules[] = {
    { .name = "KMSKeyArn", .min = 1, .max = 1, .kind = S3_XML_TOKEN },
    { .name = "BucketKeyEnabled", .max = 1, .kind = S3_XML_BOOLEAN },
    S3_XML_RULES_END
};
static const struct s3_xml_rule update_rules[] = {
    { .name = "SSE-KMS", .min = 1, .max = 1, .kind = S3_XML_GROUP, .children = update_kms_rules }, S3_XML_RULES_END
};
static const struct s3_xml_rule update_rule = { .name = "ObjectEncryption", .children = update_rules };

static bool is_key_arn(struct slice text)
{
    return text.len <= SSE_KEY_ID_BYTES_MAX && slice_starts(text, slice_str("arn:aws")) &&
           memmem(text.data, text.len, ":kms:", 5) != NULL && memmem(text.data, text.len, ":key/", 5) != NULL;
}

enum s3_error s3_encryption_update_read(struct arena *arena, struct slice body, struct s3_encryption *ret, struct s3_error_info *err)
{
    static const struct s3_document document = { &update_rule, NULL, NULL };
    struct s3_xml_node *root;
    enum s3_error code = s3_document_read_new(arena, body, UPDATE_BYTES_MAX, &document, &root, err);
    if (code != S3_ERROR_NONE) {
        return code;
    }
    const struct s3_xml_node *kms = s3_xml_child(root, "SSE-KMS");
    *ret = (struct s3_encryption){ .mode = SSE_KMS, .key_id = s3_xml_child_text(kms, "KMSKeyArn"), .has_bucket_key = true,
                                   .bucket_key = is_true(kms, "BucketKeyEnabled") };
    return is_key_arn(ret->key_id) ? S3_ERROR_NONE
                                   : s3_fail(err, S3_ERROR_INVALID_REQUEST,
                                             "KMSKeyArn must be a full key ARN, arn:aws:kms:REGION:ACCOUNT:key/ID, not an alias or id.");
}
