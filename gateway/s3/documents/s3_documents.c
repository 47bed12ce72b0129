#include "gateway/s3/documents/s3_documents.h"

#include "common/base/typed_text.h"
#include "gateway/s3/s3_tags.h"

enum s3_error s3_document_read(struct arena *arena, struct slice body, size_t bytes_max, const struct s3_document *document,
                               struct s3_xml_node **ret, struct s3_error_info *err)
{
    enum s3_error code = s3_xml_document(arena, body, bytes_max, document->rule, ret, err);
    return code == S3_ERROR_NONE && document->check != NULL ? document->check(arena, *ret, err) : code;
}

static bool has_line_break_at_edge(struct slice text)
{
    text = typed_text_trim(text);
    return text.len > 0 && (text.data[0] == '\n' || text.data[text.len - 1] == '\n');
}

/* A prefix on a line of its own would include the line breaks and the indentation, and so match no key. */
static enum s3_error prefixes_check(const struct s3_xml_node *parent, struct s3_error_info *err)
{
    for (const struct s3_xml_node *node = parent->child; node != NULL; node = node->next) {
        const bool is_key_part =
            strstr(node->name, "Prefix") != NULL || strcmp(node->name, "Suffix") == 0 || strcmp(parent->name, "FilterRule") == 0;
        if (is_key_part && has_line_break_at_edge(node->text)) {
            return s3_fail_xml(err, "<%.64s> begins or ends with a line break: write the value on the same line as its tags", node->name);
        }
        const enum s3_error code = prefixes_check(node, err);
        if (code != S3_ERROR_NONE) {
            return code;
        }
    }
    return S3_ERROR_NONE;
}

enum s3_error s3_document_check_new(struct arena *arena, struct s3_xml_node *root, const struct s3_document *document,
                                    struct s3_error_info *err)
{
    enum s3_error code = s3_xml_check(root, document->rule, err);
    if (code == S3_ERROR_NONE && document->check != NULL) {
        code = document->check(arena, root, err);
    }
    if (code == S3_ERROR_NONE) {
        code = prefixes_check(root, err);
    }
    return code == S3_ERROR_NONE && document->check_new != NULL ? document->check_new(arena, root, err) : code;
}

enum s3_error s3_document_read_new(struct arena *arena, struct slice body, size_t bytes_max, const struct s3_document *document,
                                   struct s3_xml_node **ret, struct s3_error_info *err)
{
    const enum s3_error code = s3_xml_tree_read(arena, body, bytes_max, ret, err);
    return code == S3_ERROR_NONE ? s3_document_check_new(arena, *ret, document, err) : code;
}

/* ---- tagging ---- */

static enum s3_error tagging_check(struct arena *arena, struct s3_xml_node *root, struct s3_error_info *err)
{
    struct s3_tag *tags;
    size_t count;
    enum s3_error code = s3_tags_read(arena, s3_xml_child(root, "TagSet"), &tags, &count, err);
    return code == S3_ERROR_NONE ? s3_tags_check(tags, count, S3_BUCKET_TAGS_MAX, S3_ERROR_BAD_REQUEST, err) : code;
}

static enum s3_error tagging_check_new(struct arena *arena, const struct s3_xml_node *root, struct s3_error_info *err)
{
    struct s3_tag *tags;
    size_t count;
    enum s3_error code = s3_tags_read(arena, s3_xml_child(root, "TagSet"), &tags, &count, err);
    return code == S3_ERROR_NONE ? s3_tags_check_stale(tags, count, err) : code;
}

const struct s3_document s3_document_tagging = { &s3_tagging_rule, tagging_check, tagging_check_new };

/* ---- request payment ---- */

static const struct s3_xml_rule payment_rules[] = {
    { .name = "Payer", .min = 1, .max = 1, .kind = S3_XML_ENUM, .values = "Requester|BucketOwner" }, S3_XML_RULES_END
};
static const struct s3_xml_rule payment_rule = { .name = "RequestPaymentConfiguration", .children = payment_rules };
const struct s3_document s3_document_payment = { &payment_rule, NULL, NULL };

static const struct s3_xml_rule default_class_rules[] = {
    { .name = "DefaultStorageClass", .min = 1, .max = 1, .kind = S3_XML_ENUM, .values = "STANDARD|INTELLIGENT_TIERING" }, S3_XML_RULES_END
};
static const struct s3_xml_rule default_class_rule = { .name = "DefaultStorageClassConfiguration", .children = default_class_rules };
const struct s3_document s3_document_default_class = { &default_class_rule, NULL, NULL };

/* ---- access ---- */

static const struct s3_xml_rule abac_rules[] = {
    { .name = "Status", .min = 1, .max = 1, .kind = S3_XML_ENUM, .values = "Enabled|Disabled" }, S3_XML_RULES_END
};
static const struct s3_xml_rule abac_rule = { .name = "AbacStatus", .children = abac_rules };
const struct s3_document s3_document_abac = { &abac_rule, NULL, NULL };

static const struct s3_xml_rule ownership_rules[] = {
    { .name = "ObjectOwnership", .min = 1, .max = 1, .kind = S3_XML_ENUM,
      .values = "BucketOwnerEnforced|BucketOwnerPreferred|ObjectWriter" },
    S3_XML_RULES_END
};
static const struct s3_xml_rule ownership_rule_rules[] = {
    { .name = "Rule", .min = 1, .max = 1, .kind = S3_XML_GROUP, .children = ownership_rules }, S3_XML_RULES_END
};
static const struct s3_xml_rule ownership_rule = { .name = "OwnershipControls", .children = ownership_rule_rules };
const struct s3_document s3_document_ownership = { &ownership_rule, NULL, NULL };

static const struct s3_xml_rule public_access_rules[] = {
    { .name = "BlockPublicAcls", .max = 1, .kind = S3_XML_BOOLEAN },
    { .name = "IgnorePublicAcls", .max = 1, .kind = S3_XML_BOOLEAN },
    { .name = "BlockPublicPolicy", .max = 1, .kind = S3_XML_BOOLEAN },
    { .name = "RestrictPublicBuckets", .max = 1, .kind = S3_XML_BOOLEAN },
    S3_XML_RULES_END
};
static const struct s3_xml_rule public_access_rule = { .name = "PublicAccessBlockConfiguration", .children = public_access_rules };

/* All four are shown, in their order: what was not sent is off. */
static enum s3_error public_access_check(struct arena *arena, struct s3_xml_node *root, struct s3_error_info *err)
{
    struct s3_xml_node **end = &root->child;
    struct s3_xml_node sent = *root;
    for (const struct s3_xml_rule *rule = public_access_rules; rule->name != NULL; rule++) {
        struct s3_xml_node *flag = arena_zalloc(arena, sizeof(*flag));
        if (flag == NULL) {
            return s3_fail(err, S3_ERROR_MAX_MESSAGE_LENGTH_EXCEEDED, NULL);
        }
        struct slice text = s3_xml_child_text(&sent, rule->name);
        *flag = (struct s3_xml_node){ .name = rule->name, .text = text.len > 0 ? text : slice_str("false") };
        *end = flag;
        end = &flag->next;
    }
    return S3_ERROR_NONE;
}

const struct s3_document s3_document_public_access = { &public_access_rule, public_access_check, NULL };

/* ---- transfer acceleration ---- */

static const struct s3_xml_rule accelerate_rules[] = {
    { .name = "Status", .min = 1, .max = 1, .kind = S3_XML_ENUM, .values = "Enabled|Suspended" }, S3_XML_RULES_END
};
static const struct s3_xml_rule accelerate_rule = { .name = "AccelerateConfiguration", .children = accelerate_rules };

static enum s3_error accelerate_check(struct arena *arena, struct s3_xml_node *root, struct s3_error_info *err)
{
    (void)arena;
    return slice_equal_str(s3_xml_child_text(root, "Status"), "Enabled")
               ? s3_fail(err, S3_ERROR_NOT_IMPLEMENTED, "Transfer acceleration is not supported.")
               : S3_ERROR_NONE;
}

const struct s3_document s3_document_accelerate = { &accelerate_rule, accelerate_check, NULL };
