#include "features/tiering/tier_rules.h"

#include "features/remote/remote_answer.h"

static bool has_only(const struct s3_xml_node *node, const char *const *names)
{
    const struct s3_xml_node *child = node != NULL ? node->child : NULL;
    while (child != NULL && remote_answer_is_among(slice_str(child->name), names)) {
        child = child->next;
    }
    return child == NULL;
}

/* Bundles have no tags, and can have any size. */
static bool may_match(const struct s3_xml_node *rule, struct slice prefix)
{
    const struct s3_xml_node *filter = s3_xml_child(rule, "Filter");
    if (slice_equal_str(s3_xml_child_text(rule, "Status"), "Disabled")) {
        return false;
    }
    if (s3_xml_child(filter, "And") != NULL) {
        filter = s3_xml_child(filter, "And");
    }
    const struct s3_xml_node *scope = s3_xml_child(filter, "Prefix") != NULL ? filter : rule;
    if (!has_only(filter, WORDS("Prefix", "Tag", "ObjectSizeGreaterThan", "ObjectSizeLessThan")) || s3_xml_count(scope, "Prefix") > 1) {
        return true;
    }
    const struct slice matched = s3_xml_child_text(scope, "Prefix");
    return s3_xml_child_text(s3_xml_child(filter, "Tag"), "Key").len == 0 &&
           (slice_starts(prefix, matched) || slice_starts(matched, prefix));
}

static enum tier_rules_risk transition_risk(struct slice class)
{
    if (remote_answer_is_among(class, WORDS("GLACIER", "DEEP_ARCHIVE"))) {
        return TIER_RULES_HARMFUL;
    }
    if (slice_equal_str(class, "INTELLIGENT_TIERING")) {
        return TIER_RULES_INTELLIGENT;
    }
    return remote_answer_is_among(class, WORDS("STANDARD", "STANDARD_IA", "ONEZONE_IA", "GLACIER_IR")) ? TIER_RULES_HARMLESS
                                                                                                       : TIER_RULES_UNKNOWN;
}

static enum tier_rules_risk expiration_risk(const struct s3_xml_node *expiration)
{
    if (s3_xml_child(expiration, "Days") != NULL || s3_xml_child(expiration, "Date") != NULL) {
        return TIER_RULES_HARMFUL;
    }
    const bool is_known = s3_xml_blank(expiration->text) && has_only(expiration, WORDS("ExpiredObjectDeleteMarker"));
    return is_known ? TIER_RULES_HARMLESS : TIER_RULES_UNKNOWN;
}

/* All of Google's classes can be read at once, and all conditions of a rule must hold. */
static enum tier_rules_risk google_risk(const struct s3_xml_node *action, const struct s3_xml_node *condition)
{
    if (slice_equal_str(s3_xml_child_text(condition, "IsLive"), "false") || s3_xml_child(condition, "DaysSinceNoncurrentTime") != NULL) {
        return TIER_RULES_HARMLESS;
    }
    if (s3_xml_child(action, "Delete") != NULL) {
        return TIER_RULES_HARMFUL;
    }
    const bool is_known = action->child != NULL && has_only(action, WORDS("SetStorageClass", "AbortIncompleteMultipartUpload"));
    return is_known ? TIER_RULES_HARMLESS : TIER_RULES_UNKNOWN;
}

static enum tier_rules_risk part_risk(const struct s3_xml_node *rule, const struct s3_xml_node *part)
{
    if (remote_answer_is_named(part, "Transition")) {
        return transition_risk(s3_xml_child_text(part, "StorageClass"));
    }
    if (remote_answer_is_named(part, "Expiration")) {
        return expiration_risk(part);
    }
    if (remote_answer_is_named(part, "Action")) {
        return google_risk(part, s3_xml_child(rule, "Condition"));
    }
    const bool is_known = remote_answer_is_among(slice_str(part->name), WORDS("ID", "Status", "Prefix", "Filter", "Condition",
                                                                              "NoncurrentVersionExpiration", "NoncurrentVersionTransition",
                                                                              "AbortIncompleteMultipartUpload", "DelMarkerExpiration"));
    return is_known ? TIER_RULES_HARMLESS : TIER_RULES_UNKNOWN;
}

struct tier_rules_verdict tier_rules_judge(const struct s3_xml_node *rules, struct slice prefix)
{
    struct tier_rules_verdict worst = { TIER_RULES_HARMLESS, SLICE_EMPTY };
    if (rules == NULL || !s3_xml_blank(rules->text) ||
        !has_only(rules, WORDS("Rule", "ExpiryUpdatedAt", "TransitionDefaultMinimumObjectSize"))) {
        worst.risk = TIER_RULES_UNKNOWN;
    }
    for (const struct s3_xml_node *rule = s3_xml_child(rules, "Rule"); rule != NULL; rule = s3_xml_again(rule)) {
        if (!may_match(rule, prefix)) {
            continue;
        }
        for (const struct s3_xml_node *part = rule->child; part != NULL; part = part->next) {
            const enum tier_rules_risk risk = part_risk(rule, part);
            if (risk > worst.risk) {
                worst = (struct tier_rules_verdict){ risk, s3_xml_child_text(rule, "ID") };
            }
        }
    }
    return worst;
}

enum tier_rules_risk tier_rules_judge_archives(const struct s3_xml_node *list, struct slice prefix)
{
    for (const struct s3_xml_node *one = s3_xml_child(list, "IntelligentTieringConfiguration"); one != NULL; one = s3_xml_again(one)) {
        if (may_match(one, prefix)) {
            return TIER_RULES_HARMFUL;
        }
    }
    const bool is_complete = list != NULL && strstr(list->name, "IntelligentTiering") != NULL &&
                             !slice_equal_str(s3_xml_child_text(list, "IsTruncated"), "true");
    return is_complete ? TIER_RULES_HARMLESS : TIER_RULES_UNKNOWN;
}
