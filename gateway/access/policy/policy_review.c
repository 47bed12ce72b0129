#include "gateway/access/policy/policy_review.h"

#include "gateway/access/policy/minio_action.h"
#include "gateway/access/policy/policy_document.h"
#include "gateway/access/policy/policy_names.h"
#include "gateway/s3/s3_request.h"

#define S3_ARN "arn:aws:s3:::"
#define NEVER  "this Deny cannot match as written: "

static struct slice pattern_start(const struct policy_pattern *pattern)
{
    return pattern->pieces != NULL ? pattern->pieces[0].text : pattern->text;
}

static bool has_byte(struct slice text, uint8_t byte)
{
    return text.len > 0 && memchr(text.data, byte, text.len) != NULL;
}

static bool has_wildcard(struct slice text)
{
    return has_byte(text, PATTERN_MANY) || has_byte(text, PATTERN_ONE);
}

/* ---- a Deny that does not deny ---- */

/* Keys may contain blanks, but hardly end with one. Bucket names have none. */
static bool has_stray_blank(const struct policy_pattern *resource)
{
    const struct slice end = resource->pieces != NULL ? resource->pieces[resource->piece_count - 1].text : resource->text;
    struct slice bucket = pattern_start(resource);
    const uint8_t *slash = bucket.len > 0 ? memchr(bucket.data, '/', bucket.len) : NULL;
    if (slash != NULL) {
        bucket.len = (size_t)(slash - bucket.data);
    }
    return has_byte(bucket, ' ') || (end.len > 0 && end.data[end.len - 1] == ' ');
}

/* Of S3, but with a region, an account, or the wrong number of colons. */
static bool is_malformed_s3_arn(const struct policy_pattern *resource)
{
    const struct slice text = pattern_start(resource), head = slice_of(text.data, resource->head_bytes), prefix = slice_str(S3_ARN);
    if (s3_name_starts(head, "arn:s3:")) {
        return true;
    }
    if (!s3_name_starts(head, "arn:aws:s3:") || slice_starts(prefix, head)) {
        return false;
    }
    return !slice_starts(head, prefix) || head.data[prefix.len] == ':' || head.data[prefix.len] == '/';
}

static bool names_only_buckets(const struct policy_patterns *resources)
{
    for (const struct policy_pattern *at = resources->items; at < resources->items + resources->count; at++) {
        if (at->pieces != NULL || !slice_starts(at->text, slice_str(S3_ARN)) || has_byte(at->text, '/') || has_wildcard(at->text)) {
            return false;
        }
    }
    return !resources->negated;
}

static bool names_only_objects(const struct policy_patterns *resources)
{
    for (const struct policy_pattern *at = resources->items; at < resources->items + resources->count; at++) {
        if (!has_byte(pattern_start(at), '/')) {
            return false;
        }
    }
    return !resources->negated;
}

static bool has_action_only_on(const struct policy_patterns *actions, unsigned kind)
{
    for (size_t i = 0; i < actions->count && !actions->negated; i++) {
        unsigned kinds = POLICY_ON_NOTHING;
        if (policy_action_kinds(actions->items[i].text, &kinds) && kinds == kind) {
            return true;
        }
    }
    return false;
}

static bool starts_with_service_besides_s3(struct slice name)
{
    return s3_name_starts(name, "iam:") || s3_name_starts(name, "sts:") || s3_name_starts(name, "kms:") || s3_name_starts(name, "cairn:");
}

/* A policy from AWS may also cover services that Cairn lacks. Their resources and condition keys are not typos. */
static bool has_action_of_unknown_service(const struct policy_patterns *actions)
{
    for (size_t i = 0; i < actions->count && !actions->negated; i++) {
        unsigned kinds = POLICY_ON_NOTHING;
        if (!starts_with_service_besides_s3(actions->items[i].text) && !policy_action_kinds(actions->items[i].text, &kinds)) {
            return true;
        }
    }
    return false;
}

static bool is_arn_of_unknown_service(const struct policy_pattern *resource)
{
    static const char *const known[] = { "arn:aws:s3:", "arn:aws:iam:", "arn:aws:sts:", "arn:aws:kms:" };
    const struct slice head = slice_of(pattern_start(resource).data, resource->head_bytes);
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
        if (slice_starts(head, slice_str(known[i])) || slice_starts(slice_str(known[i]), head)) {
            return false;
        }
    }
    return true;
}

static bool needs_unknown_key(const struct policy_statement *statement, bool covers_unknown_service)
{
    for (size_t i = 0; i < statement->condition_count; i++) {
        const struct slice key = statement->conditions[i].key;
        if (policy_key_known(key) || starts_with_service_besides_s3(key) || policy_condition_admits_absence(&statement->conditions[i])) {
            continue;
        }
        if (!covers_unknown_service || s3_name_starts(key, "aws:") || s3_name_starts(key, "s3:")) {
            return true;
        }
    }
    return false;
}

/* A typo in NotAction or NotResource makes a Deny match more, so it is not reported. */
static const char *deny_review(const struct policy_statement *statement)
{
    const bool covers_unknown_service = has_action_of_unknown_service(&statement->actions);
    for (size_t i = 0; i < statement->actions.count && !statement->actions.negated; i++) {
        if (has_byte(statement->actions.items[i].text, ' ')) {
            return NEVER "an action has a stray blank";
        }
    }
    for (size_t i = 0; i < statement->resources.count && !statement->resources.negated; i++) {
        if (has_stray_blank(&statement->resources.items[i])) {
            return NEVER "a resource has a stray blank";
        }
        if (is_malformed_s3_arn(&statement->resources.items[i])) {
            return NEVER "a resource does not have the form " S3_ARN "BUCKET/KEY";
        }
        if (!covers_unknown_service && is_arn_of_unknown_service(&statement->resources.items[i])) {
            return NEVER "a resource names an unknown partition or service";
        }
    }
    if (needs_unknown_key(statement, covers_unknown_service)) {
        return NEVER "no request has one of its condition keys";
    }
    if (names_only_buckets(&statement->resources) && has_action_only_on(&statement->actions, POLICY_ON_OBJECT)) {
        return NEVER "an action on objects needs a resource such as " S3_ARN "BUCKET/*";
    }
    if (names_only_objects(&statement->resources) && has_action_only_on(&statement->actions, POLICY_ON_BUCKET)) {
        return NEVER "an action on a bucket needs a resource without a slash, such as " S3_ARN "BUCKET";
    }
    return NULL;
}

/* ---- an Allow of an earlier release ---- */

static bool names_account(const struct policy_principals *principals, struct slice owner)
{
    for (const struct policy_principal *named = principals->items; named < principals->items + principals->count; named++) {
        char canonical_id[CANONICAL_ID_BYTES + 1] = "";
        if (named->form == POLICY_PRINCIPAL_ACCOUNT) {
            account_canonical_id(named->name, canonical_id);
        }
        if (slice_equal_str(owner, canonical_id) || (named->form == POLICY_PRINCIPAL_CANONICAL && slice_equal(named->name, owner))) {
            return true;
        }
    }
    return false;
}

static bool wildcard_has_own_action(const struct policy_patterns *actions)
{
    for (size_t i = 0; i < actions->count && !actions->negated; i++) {
        for (size_t k = 0; k < POLICY_OWN_ACTION_COUNT && policy_action_is_partial(actions->items[i].text); k++) {
            size_t steps = 0;
            if (policy_text_matches(actions->items[i].text, slice_str(policy_own_actions[k]), true, &steps)) {
                return true;
            }
        }
    }
    return false;
}

static const char *older_allow_review(const struct policy_statement *statement, struct slice owner)
{
    if (owner.len > 0 && names_account(&statement->principals, owner)) {
        return "names its own account, and so allows all of that account's users until the policy is put again";
    }
    if (wildcard_has_own_action(&statement->actions)) {
        return "a partial wildcard also allows actions that AWS lacks, such as watching a bucket, until the policy is put again";
    }
    return NULL;
}

/* ---- what has no effect ---- */

/* NULL: it has an effect, or belongs to a service that Cairn lacks. */
static const char *action_review(const struct policy *policy, const struct policy_statement *statement, struct slice pattern)
{
    unsigned kinds = POLICY_ON_NOTHING;
    if (s3_name_starts(pattern, "s3:") && !policy_action_kinds(pattern, &kinds)) {
        return "is not an action of S3 and has no effect";
    }
    if (minio_action_is_idle(pattern)) {
        return "has no counterpart in Cairn and no effect";
    }
    if (s3_name_starts(pattern, "admin:") && statement->effect == POLICY_ALLOW && !policy->is_strict) {
        return "grants nothing until the policy is put again";
    }
    return NULL;
}

static void pattern_write(struct enc *out, struct slice pattern)
{
    for (size_t i = 0; i < pattern.len; i++) {
        const uint8_t byte = pattern.data[i];
        if (byte == PATTERN_MANY) {
            enc_u8(out, '*');
        } else {
            enc_u8(out, byte >= ' ' && byte <= '~' ? byte : '?');
        }
    }
}

static void idle_parts_review(const struct policy *policy, struct policy_warning warning, policy_on_warning *on_warning, void *data)
{
    const struct policy_statement *statement = &policy->statements[warning.statement - 1];
    if (statement->ignores_principal) {
        warning.text = "its Principal is ignored: the statement applies to whoever has the policy";
        on_warning(data, &warning);
    }
    for (size_t i = 0; i < statement->actions.count; i++) {
        const char *finding = action_review(policy, statement, statement->actions.items[i].text);
        if (finding == NULL) {
            continue;
        }
        struct enc text = ENC_INIT;
        pattern_write(&text, statement->actions.items[i].text);
        enc_format(&text, " %s", finding);
        enc_u8(&text, 0);
        warning.text = (const char *)text.data;
        on_warning(data, &warning);
        enc_free(&text);
    }
}

void policy_review(const struct policy *policy, struct slice owner, policy_on_warning *on_warning, void *data)
{
    for (size_t i = 0; i < policy->statement_count; i++) {
        const struct policy_statement *statement = &policy->statements[i];
        struct policy_warning warning = { .statement = i + 1, .sid = statement->sid };
        idle_parts_review(policy, warning, on_warning, data);
        if (statement->effect == POLICY_DENY) {
            warning.text = deny_review(statement);
        } else if (!policy->is_strict) {
            warning.text = older_allow_review(statement, owner);
        }
        if (warning.text != NULL) {
            on_warning(data, &warning);
        }
    }
}

static const char *names_review(const struct policy_principals *principals, policy_principal_find *find, void *data)
{
    for (size_t i = 0; i < principals->count; i++) {
        const struct policy_principal *named = &principals->items[i];
        if (!named->pin.is_set && policy_principal_takes_pin(named)) {
            return "names a user or role by name only, and so whoever takes that name later, until the policy is put again";
        }
        const struct principal *holder = policy_principal_holder(named, find, data);
        if (holder != NULL && !name_pin_admits(named->pin, policy_pinned_id(holder))) {
            return "names a deleted user or role, or one that did not exist yet; the new one is not meant until the policy is put again";
        }
    }
    return NULL;
}

void policy_review_names(const struct policy *policy, policy_principal_find *find, policy_on_warning *on_warning, void *data)
{
    for (size_t i = 0; i < policy->statement_count; i++) {
        const struct policy_statement *statement = &policy->statements[i];
        const bool favours = statement->effect == POLICY_ALLOW || statement->principals.negated;
        const char *text = favours ? names_review(&statement->principals, find, data) : NULL;
        if (text != NULL) {
            on_warning(data, &(struct policy_warning){ .statement = i + 1, .sid = statement->sid, .text = text });
        }
    }
}
