/*
 * Fuzz target: policies as anybody may put them. The first line is the value of every condition key, the rest is the policy, read as that
 * of a bucket and as that of a user; what is taken decides about some requests. It is also decoded and encoded as a written text.
 */
#include "gateway/access/policy/policy.h"
#include "gateway/access/policy/policy_written.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* One value, three or none, by the key's length. */
static bool find_value(void *data, struct slice key, struct policy_values *ret)
{
    *ret = (struct policy_values){ data, key.len % 3 == 0 ? 3 : 1 };
    return key.len % 5 != 0;
}

static void decide(const struct policy *policy, struct slice value)
{
    const char *const requests[][2] = {
        { "s3:GetObject", "arn:aws:s3:::bucket/a/b" }, { "s3:ListBucket", "arn:aws:s3:::bucket" }, { "s3:PutObject", "arn:aws:s3:::bucket/\xff" },
    };
    struct slice values[] = { value, SLICE_EMPTY, slice_str("10") };
    struct principal *nobody = principal_anonymous();
    for (size_t i = 0; i < sizeof(requests) / sizeof(requests[0]); i++) {
        struct policy_request request = { .action = slice_str(requests[i][0]), .resource = slice_str(requests[i][1]), .principal = nobody,
                                          .value = find_value, .data = values };
        struct policy_decision decision = policy_evaluate(policy, &request);
        if ((decision.effect == POLICY_NONE) != (decision.statement == 0)) {
            abort();
        }
    }
    principal_unref(nobody);
}

static void read_as(enum policy_kind kind, struct slice text, struct slice value)
{
    struct policy_scope scope = { .kind = kind, .bucket = kind == POLICY_BUCKET ? slice_str("bucket") : SLICE_EMPTY };
    struct policy *policy = NULL;
    struct error error = ERROR_INIT;
    if (policy_parse(text, &scope, &policy, &error) != ERRC_OK) {
        if (error.code != ERRC_INVALID || error.text[0] == '\0') {
            abort();
        }
        return;
    }
    decide(policy, value);
    bool asked = policy_is_public(policy) && policy_wants(policy, POLICY_WANTS_BUCKET_TAGS);
    (void)asked; /* every answer is fine */
    policy_destroy(policy);
}

static void written_check(struct slice text)
{
    struct enc stored = ENC_INIT, written = ENC_INIT;
    const struct slice evaluated = policy_written_strip(text), dropped = policy_written_drop(text);
    if ((policy_written_read(text, &written) && evaluated.len == text.len) || !slice_equal(policy_written_strip(dropped), evaluated) ||
        policy_written_read(dropped, &written)) {
        abort();
    }
    enc_reset(&written);
    enc_raw(&stored, "{}", 2);
    policy_written_append(&stored, text);
    if (!slice_equal_str(policy_written_strip(enc_slice(&stored)), "{}") ||
        policy_written_read(enc_slice(&stored), &written) != (text.len > 0) || !slice_equal(enc_slice(&written), text)) {
        abort();
    }
    enc_free(&stored);
    enc_free(&written);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *end = size > 0 ? memchr(data, '\n', size) : NULL;
    struct slice value = end == NULL ? SLICE_EMPTY : slice_of(data, (size_t)(end - data));
    struct slice text = slice_of(data + (end == NULL ? 0 : value.len + 1), size - (end == NULL ? 0 : value.len + 1));
    read_as(POLICY_BUCKET, text, value);
    read_as(POLICY_IDENTITY, text, value);
    written_check(text);
    return 0;
}
