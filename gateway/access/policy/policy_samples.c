#include "gateway/access/policy/policy_samples.h"

#include "gateway/access/policy/policy_document.h"
#include "gateway/access/text_list.h"

static bool no_value(void *data, struct slice key, struct policy_values *ret)
{
    (void)data;
    (void)key;
    (void)ret;
    return false;
}

/* A variable without a value is a star. */
static void pattern_write(const struct policy_pattern *pattern, struct policy_view *view, struct enc *out)
{
    struct slice text;
    if (policy_view_expand(view, pattern, &text)) {
        enc_raw(out, text.data, text.len);
        return;
    }
    for (size_t i = 0; i < pattern->piece_count; i++) {
        enc_raw(out, pattern->pieces[i].text.data, pattern->pieces[i].text.len);
        if (pattern->pieces[i].key.len > 0) {
            enc_u8(out, PATTERN_MANY);
        }
    }
}

/* What follows the bucket's name: behind the first slash, or from the first star on. */
static struct slice key_of(struct slice pattern)
{
    const uint8_t *slash = pattern.len > 0 ? memchr(pattern.data, '/', pattern.len) : NULL;
    const uint8_t *star = pattern.len > 0 ? memchr(pattern.data, PATTERN_MANY, pattern.len) : NULL;
    const uint8_t *from = slash != NULL ? slash + 1 : star;
    return from != NULL ? slice_skip(pattern, (size_t)(from - pattern.data)) : SLICE_EMPTY;
}

static bool is_among(struct slice list, struct slice text)
{
    for (struct slice one; text_list_next(&list, &one);) {
        if (slice_equal(one, text)) {
            return true;
        }
    }
    return false;
}

static void sample_add(struct slice pattern, struct slice bucket, struct enc *arns)
{
    const struct slice key = key_of(pattern);
    struct enc arn = ENC_INIT;
    size_t steps = 0;
    enc_format(&arn, "arn:aws:s3:::%.*s/", (int)bucket.len, (const char *)bucket.data);
    for (size_t i = 0; i < key.len; i++) {
        enc_u8(&arn, key.data[i] == PATTERN_MANY ? '*' : key.data[i] == PATTERN_ONE ? '?' : key.data[i]);
    }
    if (key.len > 0 && policy_text_matches(pattern, enc_slice(&arn), false, &steps) && !is_among(enc_slice(arns), enc_slice(&arn))) {
        enc_bytes(arns, enc_slice(&arn));
    }
    enc_free(&arn);
}

void policy_samples(const struct policy *policy, const struct principal *principal, struct slice bucket, struct enc *arns)
{
    const struct policy_request request = { .principal = principal, .value = no_value };
    struct policy_view view;
    struct enc pattern = ENC_INIT;
    policy_view_init(&view, &request);
    for (size_t i = 0; policy != NULL && i < policy->statement_count; i++) {
        const struct policy_statement *statement = &policy->statements[i];
        const bool names_allowed = (statement->effect == POLICY_ALLOW) != statement->resources.negated; /* or what a Deny spares */
        for (size_t k = 0; names_allowed && k < statement->resources.count; k++) {
            enc_reset(&pattern);
            pattern_write(&statement->resources.items[k], &view, &pattern);
            sample_add(enc_slice(&pattern), bucket, arns);
        }
    }
    enc_free(&pattern);
    policy_view_done(&view);
}

/* ---- prefixes ---- */

static struct slice before_wildcard(struct slice pattern)
{
    size_t len = 0;
    while (len < pattern.len && pattern.data[len] != PATTERN_MANY && pattern.data[len] != PATTERN_ONE) {
        len++;
    }
    return slice_of(pattern.data, len);
}

static void resource_prefix_add(struct slice pattern, struct slice bucket, struct enc *prefixes)
{
    struct enc arns = ENC_INIT;
    sample_add(pattern, bucket, &arns);
    const struct slice key = key_of(pattern), prefix = before_wildcard(key);
    if (arns.len > 0 && prefix.len < key.len) { /* without a wildcard it names one file */
        enc_bytes(prefixes, prefix);
    }
    enc_free(&arns);
}

static void statement_prefixes_add(const struct policy_statement *statement, struct policy_view *view, struct slice bucket,
                                   struct enc *prefixes)
{
    struct enc pattern = ENC_INIT;
    for (size_t i = 0; i < statement->resources.count; i++) {
        enc_reset(&pattern);
        pattern_write(&statement->resources.items[i], view, &pattern);
        resource_prefix_add(enc_slice(&pattern), bucket, prefixes);
    }
    for (size_t i = 0; i < statement->condition_count; i++) {
        const struct policy_condition *condition = &statement->conditions[i];
        for (size_t k = 0; k < condition->value_count && policy_names_equal(condition->key, slice_str("s3:prefix")); k++) {
            enc_reset(&pattern);
            pattern_write(&condition->values[k], view, &pattern);
            enc_bytes(prefixes, before_wildcard(enc_slice(&pattern)));
        }
    }
    enc_free(&pattern);
}

void policy_sample_prefixes(const struct policy *policy, const struct principal *principal, struct slice bucket, struct enc *prefixes)
{
    const struct policy_request request = { .principal = principal, .value = no_value };
    struct policy_view view;
    policy_view_init(&view, &request);
    for (size_t i = 0; policy != NULL && i < policy->statement_count; i++) {
        statement_prefixes_add(&policy->statements[i], &view, bucket, prefixes);
    }
    policy_view_done(&view);
}
