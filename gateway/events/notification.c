#include "gateway/events/notification.h"

#include "common/base/base64.h"
#include "common/base/digest.h"
#include "gateway/events/account_use.h"
#include "gateway/events/event_filter.h"
#include "gateway/events/event_names.h"
#include "gateway/s3/s3_request.h"

#define GENERATED_ID_BYTES 18 /* of a hash */
/* `mc event add --ignore-existing` looks for exactly these words. */
#define OVERLAP_FOR_MC                                                                                                                     \
    "An object key name filtering rule defined with overlapping prefixes, overlapping suffixes, or overlapping "                           \
    "combinations of prefixes and suffixes for the same event types."

static const struct s3_xml_rule filter_rule_fields[] = {
    { .name = "Name", .min = 1, .max = 1, .kind = S3_XML_TOKEN },
    { .name = "Value", .max = 1, .kind = S3_XML_TEXT, .high = 1024, .code = S3_ERROR_INVALID_ARGUMENT }, S3_XML_RULES_END
};
static const struct s3_xml_rule key_fields[] = { { .name = "FilterRule", .max = S3_XML_MANY, .children = filter_rule_fields },
                                                 S3_XML_RULES_END };
static const struct s3_xml_rule filter_fields[] = { { .name = "S3Key", .max = 1, .children = key_fields }, S3_XML_RULES_END };

#define CONFIGURATION(arn)                                                                                     \
    { .name = "Id", .max = 1, .kind = S3_XML_TEXT, .high = 255, .code = S3_ERROR_INVALID_ARGUMENT },           \
    { .name = arn, .min = 1, .max = 1, .kind = S3_XML_TOKEN },                                                 \
    { .name = "Event", .min = 1, .max = S3_XML_MANY, .kind = S3_XML_TOKEN }, { .name = "Filter", .max = 1, .children = filter_fields }
static const struct s3_xml_rule topic_fields[] = { CONFIGURATION("Topic"), S3_XML_RULES_END };
static const struct s3_xml_rule queue_fields[] = { CONFIGURATION("Queue"), S3_XML_RULES_END };
static const struct s3_xml_rule function_fields[] = { CONFIGURATION("CloudFunction"),
                                                      S3_XML_REFUSED("InvocationRole", "a target has its own credentials."),
                                                      S3_XML_RULES_END };
static const struct s3_xml_rule root_fields[] = {
    { .name = "TopicConfiguration", .max = S3_XML_MANY, .children = topic_fields },
    { .name = "QueueConfiguration", .max = S3_XML_MANY, .children = queue_fields },
    { .name = "CloudFunctionConfiguration", .max = S3_XML_MANY, .children = function_fields },
    { .name = "EventBridgeConfiguration", .max = 1, .kind = S3_XML_ANY }, S3_XML_RULES_END
};
static const struct s3_xml_rule root_rule = { .name = "NotificationConfiguration", .children = root_fields };

static const char *arn_element(const struct s3_xml_node *node)
{
    return node->name[0] == 'T' ? "Topic" : node->name[0] == 'Q' ? "Queue" : "CloudFunction";
}

static struct slice arn_of(const struct s3_xml_node *node)
{
    return s3_xml_child_text(node, arn_element(node));
}

static enum s3_error events_read(const struct s3_xml_node *node, struct event_rule *rule, struct s3_error_info *err)
{
    for (const struct s3_xml_node *event = s3_xml_child(node, "Event"); event != NULL; event = s3_xml_again(event)) {
        uint64_t mask = event_mask_of_name(event->text);
        if (mask == 0) {
            return s3_fail_argument(err, "The event is not supported for notifications", "Event", event->text);
        }
        rule->events |= mask;
    }
    return S3_ERROR_NONE;
}

/* Names are left as AWS gives them back. */
static enum s3_error filter_read(const struct s3_xml_node *node, struct event_rule *rule, struct s3_error_info *err)
{
    bool has[2] = { false, false };
    struct s3_xml_node *filter = s3_xml_child(s3_xml_child(s3_xml_child(node, "Filter"), "S3Key"), "FilterRule");
    for (; filter != NULL; filter = s3_xml_again(filter)) {
        struct s3_xml_node *name = s3_xml_child(filter, "Name");
        bool is_suffix = s3_name_equal(name->text, "suffix");
        if (!is_suffix && !s3_name_equal(name->text, "prefix")) {
            return s3_fail_argument(err, "filter rule name must be either prefix or suffix", "FilterRule.Name", name->text);
        }
        if (has[is_suffix]) {
            return s3_fail_argument(err, "A filter can have at most one prefix and one suffix", "FilterRule.Name", name->text);
        }
        has[is_suffix] = true;
        name->text = slice_str(is_suffix ? "Suffix" : "Prefix");
        *(is_suffix ? &rule->suffix : &rule->prefix) = s3_xml_child_text(filter, "Value");
    }
    return S3_ERROR_NONE;
}

static enum s3_error rule_read(const struct s3_xml_node *node, struct event_rule *ret, struct s3_error_info *err)
{
    *ret = (struct event_rule){ .id = s3_xml_child_text(node, "Id") };
    enum s3_error code = events_read(node, ret, err);
    return code == S3_ERROR_NONE ? filter_read(node, ret, err) : code;
}

/* From what it says: the same configuration put again keeps its reader. */
static enum s3_error id_generate(struct arena *arena, struct s3_xml_node *node, struct event_rule *rule, struct s3_error_info *err)
{
    uint8_t hash[SHA256_BYTES];
    struct enc text = ENC_INIT;
    struct s3_xml_node *id = s3_xml_child(node, "Id");
    char *made = arena_alloc(arena, base64_len(GENERATED_ID_BYTES) + 1);
    if (id == NULL && (id = arena_zalloc(arena, sizeof(*id))) != NULL) {
        *id = (struct s3_xml_node){ .name = "Id", .next = node->child };
        node->child = id;
    }
    if (id == NULL || made == NULL) {
        return s3_fail(err, S3_ERROR_MAX_MESSAGE_LENGTH_EXCEEDED, NULL);
    }
    s3_xml_node_write(&text, node);
    sha256_once(text.data, text.len, hash);
    enc_free(&text);
    rule->id = id->text = slice_of(made, base64url_encode(hash, GENERATED_ID_BYTES, made));
    return S3_ERROR_NONE;
}

static enum s3_error rules_differ(const struct event_rule *rules, size_t last, struct s3_error_info *err)
{
    for (size_t i = 0; i < last; i++) {
        if (event_rules_overlap(&rules[i], &rules[last])) {
            return s3_fail_argument(err,
                                    "Configuration is ambiguously defined. Cannot have overlapping suffixes in two rules if the prefixes "
                                    "are overlapping for the same event type. " OVERLAP_FOR_MC,
                                    "Id", rules[last].id);
        }
        if (slice_equal(rules[i].id, rules[last].id)) {
            return s3_fail_argument(err, "Same ID used for multiple configurations. IDs must be unique.", "Id", rules[last].id);
        }
    }
    return S3_ERROR_NONE;
}

static enum s3_error document_check(struct arena *arena, struct s3_xml_node *root, struct s3_error_info *err)
{
    struct event_rule rules[EVENT_RULES_MAX];
    enum s3_error code = S3_ERROR_NONE;
    size_t count = 0;
    if (s3_xml_child(root, "EventBridgeConfiguration") != NULL) {
        return s3_fail(err, S3_ERROR_NOT_IMPLEMENTED, "EventBridge is not supported: use a target from 'cairn target list'.");
    }
    for (struct s3_xml_node *node = root->child; node != NULL && code == S3_ERROR_NONE; node = node->next, count++) {
        if (count == EVENT_RULES_MAX) {
            return s3_fail(err, S3_ERROR_INVALID_ARGUMENT, "A bucket can have at most 100 notification configurations");
        }
        code = rule_read(node, &rules[count], err);
        code = code == S3_ERROR_NONE && rules[count].id.len == 0 ? id_generate(arena, node, &rules[count], err) : code;
        code = code == S3_ERROR_NONE ? rules_differ(rules, count, err) : code;
    }
    return code;
}

const struct s3_document notification_document = { &root_rule, document_check, NULL };

/* ---- by target ---- */

struct aimed {
    struct event_rule rule;
    struct slice target; /* empty: its subscription is made */
};

static struct slice filter_make(struct arena *arena, struct aimed *all, size_t count, struct slice target, struct slice owner)
{
    struct event_rule rules[EVENT_RULES_MAX];
    struct event_filter filter = { .owner = owner, .rules = rules };
    struct enc bytes = ENC_INIT;
    for (size_t i = 0; i < count; i++) {
        if (slice_equal(all[i].target, target)) {
            rules[filter.count++] = all[i].rule;
            all[i].target = SLICE_EMPTY;
        }
    }
    event_filter_encode(&bytes, &filter);
    struct slice kept = bytes.len <= META_FILTER_BYTES_MAX ? arena_copy(arena, enc_slice(&bytes)) : SLICE_EMPTY;
    enc_free(&bytes);
    return kept;
}

/* Empty: the bucket cannot send there. */
static struct slice destination_name(const struct notification_scope *scope, struct slice arn)
{
    const struct target *target = target_list_find_arn(scope->targets, arn, scope->region);
    if (target != NULL) {
        return account_may_use_target(target, scope->audit_target, scope->owner) ? target->name : SLICE_EMPTY;
    }
    struct slice kind;
    const struct slice name = target_arn_name(arn, scope->region, &kind);
    /* Any other account could tell a target that it may not use from a missing one. */
    const bool may_be_missing = scope->skips_validation && account_is_root(scope->owner);
    return may_be_missing && target_name_valid(name) && target_list_find(scope->targets, name) == NULL ? name : SLICE_EMPTY;
}

static enum s3_error destinations_check(const struct s3_xml_node *root, const struct notification_scope *scope, struct s3_error_info *err)
{
    static const char *const elements[][2] = { { "ArgumentName1", "ArgumentValue1" },
                                               { "ArgumentName2", "ArgumentValue2" },
                                               { "ArgumentName3", "ArgumentValue3" } };
    for (const struct s3_xml_node *node = root->child; node != NULL; node = node->next) {
        if (!slice_starts(arn_of(node), slice_str("arn:"))) {
            return s3_fail_argument(err, "The ARN could not be parsed", arn_element(node), arn_of(node));
        }
    }
    enum s3_error code = S3_ERROR_NONE;
    size_t listed = 0;
    for (const struct s3_xml_node *node = root->child; node != NULL && listed < sizeof(elements) / sizeof(elements[0]); node = node->next) {
        if (destination_name(scope, arn_of(node)).len > 0) {
            continue;
        }
        if (listed == 0) {
            code = s3_fail_argument(err,
                                    "Unable to validate the following destination configurations: no target has this ARN. "
                                    "The operator adds one with 'cairn target add'.",
                                    "Destination", arn_of(node));
        }
        s3_error_add(err, elements[listed][0], arn_of(node));
        s3_error_add(err, elements[listed][1], slice_str("The destination does not exist"));
        listed++;
    }
    return code;
}

enum s3_error notification_subscriptions(struct arena *arena, const struct s3_xml_node *root, const struct notification_scope *scope,
                                         struct meta_notification_put *ret, struct s3_error_info *err)
{
    struct aimed all[EVENT_RULES_MAX];
    size_t count = 0;
    if (destinations_check(root, scope, err) != S3_ERROR_NONE) {
        return err->code;
    }
    for (const struct s3_xml_node *node = root->child; node != NULL; node = node->next, count++) {
        all[count].target = destination_name(scope, arn_of(node));
        if (rule_read(node, &all[count].rule, err) != S3_ERROR_NONE) {
            return err->code;
        }
    }
    struct meta_subscription *subscriptions = arena_alloc(arena, EVENT_RULES_MAX * sizeof(*subscriptions));
    ret->subscriptions = subscriptions;
    ret->count = 0;
    for (size_t i = 0; i < count; i++) {
        const struct slice target = all[i].target;
        if (target.len == 0) {
            continue;
        }
        struct slice filter = subscriptions != NULL ? filter_make(arena, all, count, target, scope->owner) : SLICE_EMPTY;
        if (filter.data == NULL) {
            return s3_fail(err, S3_ERROR_MAX_MESSAGE_LENGTH_EXCEEDED, NULL);
        }
        subscriptions[ret->count++] = (struct meta_subscription){ target, filter };
    }
    return S3_ERROR_NONE;
}

void notification_read_filter(const struct s3_xml_node *root, struct enc *out)
{
    struct event_rule rules[EVENT_RULES_MAX];
    struct event_filter filter = { .rules = rules };
    for (const struct s3_xml_node *node = root->child; node != NULL; node = node->next) {
        if (rule_read(node, &rules[filter.count], NULL) == S3_ERROR_NONE && (rules[filter.count].events & event_mask_of_reads()) != 0) {
            filter.count++;
        }
    }
    if (filter.count > 0) {
        event_filter_encode(out, &filter);
    }
}
