/* The lifecycle configuration: its table, and the rules between its elements (S3-SURFACE 4.22). */
#include "gateway/s3/documents/s3_documents.h"

#include "common/base/digest.h"
#include "common/base/hex.h"
#include "common/base/storage_class.h"
#include "gateway/s3/s3_tags.h"

#include <stdio.h>

#define LIFECYCLE_RULES_MAX 1000
#define GENERATED_ID_BYTES 18 /* of a hash */
#define DAY_MS 86400000u

#define PREFIX { .name = "Prefix", .max = 1, .kind = S3_XML_TEXT, .high = 1024, .code = S3_ERROR_INVALID_REQUEST }
#define SIZES { .name = "ObjectSizeGreaterThan", .max = 1, .kind = S3_XML_INTEGER, .code = S3_ERROR_INVALID_REQUEST }, \
              { .name = "ObjectSizeLessThan", .max = 1, .kind = S3_XML_INTEGER, .low = 1, .code = S3_ERROR_INVALID_REQUEST }
#define DAYS(element, least, lowest)                                                                                                       \
    {                                                                                                                                      \
        .name = element, .min = least, .max = 1, .kind = S3_XML_INTEGER, .low = lowest, .high = INT32_MAX,                                 \
        .code = S3_ERROR_INVALID_ARGUMENT,                                                                                                 \
        .message =                                                                                                                         \
            (lowest) > 0 ? "'" element "' must be a positive 32-bit integer" : "'" element "' must be a non-negative 32-bit integer"       \
    }
#define DATE { .name = "Date", .max = 1, .kind = S3_XML_DATE, .code = S3_ERROR_INVALID_ARGUMENT }
#define NEWER { .name = "NewerNoncurrentVersions", .max = 1, .kind = S3_XML_INTEGER, .low = 1, .high = 100, \
                .code = S3_ERROR_INVALID_REQUEST }
#define STORAGE_CLASS { .name = "StorageClass", .min = 1, .max = 1, .kind = S3_XML_TEXT, .high = 1024 }

static const struct s3_xml_rule and_fields[] = {
    PREFIX, SIZES, { .name = "Tag", .max = S3_XML_MANY, .kind = S3_XML_GROUP, .children = s3_tag_fields }, S3_XML_RULES_END
};
static const struct s3_xml_rule filter_fields[] = {
    PREFIX, SIZES, { .name = "Tag", .max = 1, .kind = S3_XML_GROUP, .children = s3_tag_fields },
    { .name = "And", .max = 1, .kind = S3_XML_GROUP, .children = and_fields }, S3_XML_RULES_END
};
static const struct s3_xml_rule expiration_fields[] = { DAYS("Days", 0, 1),
                                                        DATE,
                                                        { .name = "ExpiredObjectDeleteMarker", .max = 1, .kind = S3_XML_BOOLEAN },
                                                        { .name = "ExpiredObjectAllVersions", .max = 1, .kind = S3_XML_BOOLEAN },
                                                        S3_XML_RULES_END };
static const struct s3_xml_rule transition_fields[] = { DAYS("Days", 0, 0), DATE, STORAGE_CLASS, S3_XML_RULES_END };
static const struct s3_xml_rule old_expiration_fields[] = { DAYS("NoncurrentDays", 0, 1), NEWER, S3_XML_RULES_END };
static const struct s3_xml_rule old_transition_fields[] = {
    DAYS("NoncurrentDays", 1, 0), NEWER, STORAGE_CLASS, S3_XML_RULES_END
};
static const struct s3_xml_rule abort_fields[] = { DAYS("DaysAfterInitiation", 1, 1), S3_XML_RULES_END };

#define GROUP(element, most, fields) { .name = element, .max = most, .kind = S3_XML_GROUP, .children = fields }
static const struct s3_xml_rule rule_fields[] = {
    { .name = "ID", .max = 1, .kind = S3_XML_TEXT, .high = 255, .code = S3_ERROR_INVALID_ARGUMENT },
    { .name = "Status", .min = 1, .max = 1, .kind = S3_XML_ENUM, .values = "Enabled|Disabled" },
    PREFIX,
    GROUP("Filter", 1, filter_fields),
    GROUP("Expiration", 1, expiration_fields),
    GROUP("Transition", S3_XML_MANY, transition_fields),
    GROUP("NoncurrentVersionExpiration", 1, old_expiration_fields),
    GROUP("NoncurrentVersionTransition", S3_XML_MANY, old_transition_fields),
    GROUP("AbortIncompleteMultipartUpload", 1, abort_fields),
    S3_XML_REFUSED("DelMarkerExpiration", "use NoncurrentVersionExpiration with ExpiredObjectDeleteMarker."),
    S3_XML_RULES_END
};
static const struct s3_xml_rule lifecycle_rules[] = {
    { .name = "Rule", .min = 1, .max = S3_XML_MANY, .kind = S3_XML_GROUP, .children = rule_fields }, S3_XML_RULES_END
};
static const struct s3_xml_rule lifecycle_rule = { .name = "LifecycleConfiguration", .children = lifecycle_rules };

static bool has(const struct s3_xml_node *node, const char *name)
{
    return s3_xml_child(node, name) != NULL;
}

static enum s3_error refuse(struct s3_error_info *err, const char *message)
{
    return s3_fail(err, S3_ERROR_INVALID_REQUEST, message);
}

/* ---- Filter and Prefix ---- */

static enum s3_error sizes_check(const struct s3_xml_node *filter, struct s3_error_info *err)
{
    const struct s3_xml_node *more = s3_xml_child(filter, "ObjectSizeGreaterThan");
    const struct s3_xml_node *less = s3_xml_child(filter, "ObjectSizeLessThan");
    return more != NULL && less != NULL && s3_xml_integer(more) >= s3_xml_integer(less)
               ? refuse(err, "ObjectSizeLessThan must be greater than ObjectSizeGreaterThan") : S3_ERROR_NONE;
}

/* A key twice has another code here than in a set of tags (S3-SURFACE E42). */
static enum s3_error tags_differ(const struct s3_xml_node *filter, struct s3_error_info *err)
{
    size_t count = 0; /* more than fit are refused for that */
    for (const struct s3_xml_node *tag = s3_xml_child(filter, "Tag"); tag != NULL && count <= S3_OBJECT_TAGS_MAX; tag = s3_xml_again(tag)) {
        count++;
        for (const struct s3_xml_node *other = s3_xml_again(tag); other != NULL; other = s3_xml_again(other)) {
            if (slice_equal(s3_xml_child_text(tag, "Key"), s3_xml_child_text(other, "Key"))) {
                return refuse(err, "A filter must not repeat a tag key");
            }
        }
    }
    return S3_ERROR_NONE;
}

static enum s3_error filter_check(struct arena *arena, const struct s3_xml_node *rule, struct s3_error_info *err)
{
    const struct s3_xml_node *filter = s3_xml_child(rule, "Filter");
    const struct s3_xml_node *all = s3_xml_child(filter, "And");
    struct s3_tag *tags;
    size_t count;
    if ((filter != NULL) == has(rule, "Prefix")) {
        return s3_fail_xml(err, "A Rule needs either Filter or Prefix, not both; an empty Filter selects every object");
    }
    if (filter != NULL && filter->child != NULL && (filter->child->next != NULL || (all != NULL && all->child == NULL))) {
        return s3_fail_xml(err, "A Filter holds one condition, or an And with several");
    }
    enum s3_error code = sizes_check(all, err);
    if (code == S3_ERROR_NONE) {
        code = tags_differ(all, err);
    }
    if (code == S3_ERROR_NONE) {
        code = s3_tags_read(arena, all != NULL ? all : filter, &tags, &count, err);
    }
    return code == S3_ERROR_NONE ? s3_tags_check(tags, count, S3_OBJECT_TAGS_MAX, S3_ERROR_INVALID_REQUEST, err) : code;
}

bool s3_lifecycle_filters_add(struct arena *arena, struct s3_xml_node *root)
{
    for (struct s3_xml_node *rule = s3_xml_child(root, "Rule"); rule != NULL; rule = s3_xml_again(rule)) {
        if (rule->child == NULL || has(rule, "Filter") || has(rule, "Prefix")) {
            continue;
        }
        struct s3_xml_node *filter = arena_zalloc(arena, sizeof(*filter));
        if (filter == NULL) {
            return false;
        }
        *filter = (struct s3_xml_node){ .name = "Filter", .next = rule->child };
        rule->child = filter;
    }
    return true;
}

/* Uploads have no tags and no size yet, delete markers never have. */
static enum s3_error filter_fits(const struct s3_xml_node *rule, struct s3_error_info *err)
{
    const struct s3_xml_node *filter = s3_xml_child(rule, "Filter");
    filter = has(filter, "And") ? s3_xml_child(filter, "And") : filter;
    bool of_objects = has(filter, "Tag") || has(filter, "ObjectSizeGreaterThan") || has(filter, "ObjectSizeLessThan");
    if (of_objects && has(rule, "AbortIncompleteMultipartUpload")) {
        return refuse(err, "AbortIncompleteMultipartUpload cannot be used with a filter for tags or sizes");
    }
    if (of_objects && has(s3_xml_child(rule, "Expiration"), "ExpiredObjectDeleteMarker")) {
        return refuse(err, "ExpiredObjectDeleteMarker cannot be used with a filter for tags or sizes");
    }
    return S3_ERROR_NONE;
}

/* ---- actions ---- */

static enum s3_error midnight_check(const struct s3_xml_node *action, struct s3_error_info *err)
{
    return s3_xml_date_ms(s3_xml_child(action, "Date")) % DAY_MS == 0
               ? S3_ERROR_NONE : s3_fail_argument(err, "'Date' must be at midnight GMT", "Date", s3_xml_child_text(action, "Date"));
}

static enum s3_error expiration_check(const struct s3_xml_node *rule, struct s3_error_info *err)
{
    const struct s3_xml_node *expiration = s3_xml_child(rule, "Expiration");
    if (expiration == NULL) {
        return S3_ERROR_NONE;
    }
    if (s3_xml_true(s3_xml_child(expiration, "ExpiredObjectAllVersions")) && !has(expiration, "Days")) {
        return s3_fail_xml(err, "ExpiredObjectAllVersions needs Days");
    }
    if (has(expiration, "Days") + has(expiration, "Date") + has(expiration, "ExpiredObjectDeleteMarker") != 1) {
        return s3_fail_xml(err, "An Expiration needs exactly one of Days, Date and ExpiredObjectDeleteMarker");
    }
    return midnight_check(expiration, err);
}

/* Whether there is such a class the handler asks. Those for infrequent access take objects after 30 days. */
static enum s3_error class_check(const struct s3_xml_node *transition, const char *days, struct s3_error_info *err)
{
    struct slice name = s3_xml_child_text(transition, "StorageClass");
    if (!storage_class_name_valid(name) || slice_equal_str(name, "STANDARD")) {
        return s3_fail_xml(err, "A transition cannot go to the StorageClass '%.*s'", S3_SHOWN(name));
    }
    bool is_infrequent = slice_equal_str(name, "STANDARD_IA") || slice_equal_str(name, "ONEZONE_IA");
    if (is_infrequent && has(transition, days) && s3_xml_integer(s3_xml_child(transition, days)) < 30) {
        return s3_fail_argument(err, "Days of a transition to this storage class must be 30 or more", days,
                                s3_xml_child_text(transition, days));
    }
    for (const struct s3_xml_node *other = s3_xml_again(transition); other != NULL; other = s3_xml_again(other)) {
        if (slice_equal(name, s3_xml_child_text(other, "StorageClass"))) {
            return refuse(err, "The transitions of a rule must go to different storage classes");
        }
    }
    return S3_ERROR_NONE;
}

static enum s3_error transition_check(const struct s3_xml_node *rule, const struct s3_xml_node *transition, struct s3_error_info *err)
{
    const struct s3_xml_node *expiration = s3_xml_child(rule, "Expiration");
    if (has(transition, "Days") == has(transition, "Date")) {
        return s3_fail_xml(err, "A Transition needs exactly one of Days and Date");
    }
    if ((has(transition, "Days") && has(expiration, "Date")) || (has(transition, "Date") && has(expiration, "Days"))) {
        return refuse(err, "The actions of a rule must use either days or dates, not both");
    }
    if (has(transition, "Days") && has(expiration, "Days") &&
        s3_xml_integer(s3_xml_child(expiration, "Days")) <= s3_xml_integer(s3_xml_child(transition, "Days"))) {
        return s3_fail_argument(err, "Days of the expiration must be greater than those of the transition", "Days",
                                s3_xml_child_text(expiration, "Days"));
    }
    enum s3_error code = midnight_check(transition, err);
    return code == S3_ERROR_NONE ? class_check(transition, "Days", err) : code;
}

static enum s3_error newer_check(const struct s3_xml_node *rule, const struct s3_xml_node *action, struct s3_error_info *err)
{
    return has(action, "NewerNoncurrentVersions") && !has(rule, "Filter")
               ? refuse(err, "NewerNoncurrentVersions needs a Filter element") : S3_ERROR_NONE;
}

static enum s3_error actions_check(const struct s3_xml_node *rule, struct s3_error_info *err)
{
    if (!has(rule, "Expiration") && !has(rule, "Transition") && !has(rule, "NoncurrentVersionExpiration") &&
        !has(rule, "NoncurrentVersionTransition") && !has(rule, "AbortIncompleteMultipartUpload")) {
        return refuse(err, "A rule must have at least one action");
    }
    const struct s3_xml_node *older = s3_xml_child(rule, "NoncurrentVersionExpiration");
    if (older != NULL && older->child == NULL) {
        return s3_fail_xml(err, "A NoncurrentVersionExpiration needs NoncurrentDays or NewerNoncurrentVersions");
    }
    enum s3_error code = expiration_check(rule, err);
    for (const struct s3_xml_node *action = rule->child; action != NULL && code == S3_ERROR_NONE; action = action->next) {
        if (strcmp(action->name, "Transition") == 0) {
            code = transition_check(rule, action, err);
        } else if (strcmp(action->name, "NoncurrentVersionTransition") == 0) {
            code = class_check(action, "NoncurrentDays", err);
        }
        if (code == S3_ERROR_NONE) {
            code = newer_check(rule, action, err);
        }
    }
    return code;
}

static bool class_is_known(struct slice name, const struct storage_classes *own)
{
    static const char *const names[] = { "GLACIER", "STANDARD_IA", "ONEZONE_IA", "INTELLIGENT_TIERING", "DEEP_ARCHIVE", "GLACIER_IR" };
    bool is_known = storage_classes_find(own, name) != NULL;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        is_known = is_known || slice_equal_str(name, names[i]);
    }
    return is_known;
}

struct slice s3_lifecycle_unknown_class(const struct s3_xml_node *root, const struct storage_classes *own)
{
    for (const struct s3_xml_node *rule = root->child; rule != NULL; rule = rule->next) {
        for (const struct s3_xml_node *action = rule->child; action != NULL; action = action->next) {
            if (has(action, "StorageClass") && !class_is_known(s3_xml_child_text(action, "StorageClass"), own)) {
                return s3_xml_child_text(action, "StorageClass");
            }
        }
    }
    return SLICE_EMPTY;
}

/* ---- ids ---- */

/* An id of the rule's own content and place: the same document gets the same ids again. */
static struct s3_xml_node *generate_id(struct arena *arena, const struct s3_xml_node *rule, uint64_t place)
{
    uint8_t hash[SHA256_BYTES];
    char text[2 * GENERATED_ID_BYTES + 1];
    struct enc out = ENC_INIT;
    struct s3_xml_node *id = arena_zalloc(arena, sizeof(*id));
    s3_xml_node_write(&out, rule);
    enc_u64(&out, place);
    sha256_once(out.data, out.len, hash);
    enc_free(&out);
    hex_encode(hash, GENERATED_ID_BYTES, text);
    char *copy = arena_strndup(arena, text, 2 * GENERATED_ID_BYTES);
    if (id != NULL && copy != NULL) {
        *id = (struct s3_xml_node){ .name = "ID", .text = slice_str(copy), .next = rule->child };
    }
    return copy != NULL ? id : NULL;
}

/* Sees to it that the rule has an id; empty: the arena is full. */
static struct slice id_of(struct arena *arena, struct s3_xml_node *rule, uint64_t place)
{
    struct s3_xml_node *id = s3_xml_child(rule, "ID");
    if (id != NULL && id->text.len > 0) {
        return id->text;
    }
    struct s3_xml_node *made = generate_id(arena, rule, place);
    if (made == NULL) {
        return SLICE_EMPTY;
    }
    if (id == NULL) {
        rule->child = made;
    } else {
        id->text = made->text;
    }
    return made->text;
}

static enum s3_error ids_check(struct arena *arena, struct s3_xml_node *root, struct s3_error_info *err)
{
    size_t count = 0;
    struct slice *ids = arena_alloc(arena, LIFECYCLE_RULES_MAX * sizeof(*ids));
    for (struct s3_xml_node *rule = root->child; rule != NULL; rule = rule->next, count++) {
        struct slice id = ids != NULL ? id_of(arena, rule, count) : SLICE_EMPTY;
        if (id.len == 0) {
            return s3_fail(err, S3_ERROR_MAX_MESSAGE_LENGTH_EXCEEDED, NULL);
        }
        for (size_t i = 0; i < count; i++) {
            if (slice_equal(ids[i], id)) {
                return s3_fail_argument(err, "Rule ID must be unique. Found same ID for more than one rule", "ID", id);
            }
        }
        ids[count] = id;
    }
    return S3_ERROR_NONE;
}

static enum s3_error lifecycle_check(struct arena *arena, struct s3_xml_node *root, struct s3_error_info *err)
{
    if (s3_xml_count(root, "Rule") > LIFECYCLE_RULES_MAX) {
        return refuse(err, "A lifecycle configuration can have at most 1000 rules");
    }
    enum s3_error code = S3_ERROR_NONE;
    size_t number = 0;
    for (const struct s3_xml_node *rule = root->child; rule != NULL && code == S3_ERROR_NONE; rule = rule->next) {
        code = filter_check(arena, rule, err);
        if (code == S3_ERROR_NONE) {
            code = actions_check(rule, err);
        }
        if (code == S3_ERROR_NONE) {
            code = filter_fits(rule, err);
        }
        number++;
        if (code == S3_ERROR_MALFORMED_XML && err != NULL) {
            const size_t len = strlen(err->detail);
            (void)snprintf(err->detail + len, sizeof(err->detail) - len, " (rule %zu)", number);
        }
    }
    return code == S3_ERROR_NONE ? ids_check(arena, root, err) : code;
}

const struct s3_document s3_document_lifecycle = { &lifecycle_rule, lifecycle_check, NULL };
