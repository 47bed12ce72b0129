#include "gateway/auth/auth_form.h"

#include "common/base/base64.h"
#include "common/base/mem.h"
#include "gateway/auth/auth_canonical.h"
#include "gateway/auth/auth_claim.h"
#include "gateway/auth/auth_sigv2.h"
#include "gateway/auth/auth_sigv4.h"

struct form_run {
    const struct auth_config *config;
    const struct s3_form *form;
    struct arena *arena;
    struct s3_error_info *err;
    struct slice policy; /* as it was sent */
    struct auth_result result;
};

/* Without a policy nothing may look signed. */
static enum s3_error form_unsigned(struct form_run *run)
{
    static const char *const parts[] = { "x-amz-signature", "x-amz-credential", "x-amz-algorithm", "x-amz-security-token", "signature",
                                         "AWSAccessKeyId" };
    struct slice ignored;
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        if (s3_form_get(run->form, parts[i], &ignored)) {
            return s3_fail_argument(run->err, "Bucket POST must contain a field named 'policy'.  If it is specified, please check the "
                                              "order of the fields.", "policy", SLICE_EMPTY);
        }
    }
    if (!run->config->allow_anonymous) {
        return s3_fail(run->err, S3_ERROR_ACCESS_DENIED, NULL);
    }
    run->result.principal = principal_anonymous();
    return S3_ERROR_NONE;
}

/* What comes of a signature. */
static enum s3_error form_judge(struct form_run *run, const struct auth_claim *claim, const struct auth_identity *identity, bool is_equal)
{
    enum s3_error code = S3_ERROR_NONE;
    run->result.principal = identity->principal;
    if (identity->refusal != S3_ERROR_NONE) {
        code = auth_identity_refuse(identity, claim->access_key, run->err);
    } else if (!is_equal) {
        code = s3_fail(run->err, S3_ERROR_SIGNATURE_DOES_NOT_MATCH, NULL);
        s3_error_add(run->err, "AWSAccessKeyId", claim->access_key);
        s3_error_add(run->err, "SignatureProvided", claim->signature);
        auth_text_show(run->err, run->arena, "StringToSign", "StringToSignBytes", run->policy);
    }
    run->result.form = AUTH_FORM_POST;
    run->result.secret_bytes = identity->secret_len;
    run->result.is_v2 = claim->is_v2;
    run->result.access_key = run->result.tried_key = claim->access_key;
    memcpy(run->result.date, claim->date, sizeof(run->result.date));
    return code;
}

static struct auth_signatory form_signatory(const struct form_run *run, const struct auth_claim *claim)
{
    struct auth_signatory who = { .access_key = claim->access_key };
    who.has_token = s3_form_get(run->form, "x-amz-security-token", &who.token);
    return who;
}

static enum s3_error form_signed(struct form_run *run)
{
    struct auth_claim claim;
    char computed[AUTH_SIGNATURE_BYTES + 1];
    if (auth_claim_form(run->form, run->arena, &claim, run->err) != S3_ERROR_NONE ||
        auth_claim_region(&claim, run->config, run->arena, run->err) != S3_ERROR_NONE) {
        return run->err->code;
    }
    struct auth_identity identity;
    const struct auth_signatory who = form_signatory(run, &claim);
    auth_key_find(run->config, &who, claim.day, claim.region, run->result.signing_key, &identity);
    auth_signature(run->result.signing_key, run->policy, computed);
    return form_judge(run, &claim, &identity, auth_signature_equal(claim.signature, computed));
}

static enum s3_error form_signed_v2(struct form_run *run)
{
    struct auth_claim claim;
    struct auth_identity identity;
    char computed[AUTH_SIGV2_BYTES + 1];
    if (!run->config->accepts_v2) {
        return s3_fail(run->err, S3_ERROR_INVALID_REQUEST,
                       "The authorization mechanism you have provided is not supported. Please use AWS4-HMAC-SHA256.");
    }
    if (auth_claim_form_v2(run->form, run->arena, &claim, run->err) != S3_ERROR_NONE) {
        return run->err->code;
    }
    const struct auth_signatory who = form_signatory(run, &claim);
    auth_identity_find(run->config, &who, &identity);
    auth_sigv2_sign(slice_of(identity.secret, identity.secret_len), run->policy, computed);
    mem_wipe(identity.secret, sizeof(identity.secret));
    return form_judge(run, &claim, &identity, auth_text_equal(claim.signature, slice_of(computed, AUTH_SIGV2_BYTES)));
}

static bool form_has(const struct form_run *run, const char *const *names)
{
    struct slice ignored;
    bool found = false;
    for (; *names != NULL; names++) {
        found = found || s3_form_get(run->form, *names, &ignored);
    }
    return found;
}

/* A policy that nobody signed (S3-SURFACE E31) is no anonymous upload either. */
static enum s3_error form_with_policy(struct form_run *run)
{
    static const char *const v4[] = { "x-amz-algorithm", "x-amz-credential", "x-amz-signature", NULL };
    static const char *const v2[] = { "AWSAccessKeyId", "signature", NULL };
    return form_has(run, v4) ? form_signed(run) : form_has(run, v2) ? form_signed_v2(run) : s3_fail(run->err, S3_ERROR_ACCESS_DENIED, NULL);
}

static enum s3_error form_policy(struct form_run *run, struct slice bucket, uint64_t wall_ms, struct auth_form_range *ret_range)
{
    uint8_t *document = arena_alloc(run->arena, base64_decoded_max(run->policy.len));
    char *text = arena_alloc(run->arena, run->policy.len + 1);
    size_t text_len = 0, len = 0;
    for (size_t i = 0; i < run->policy.len && text != NULL; i++) {
        text[text_len] = (char)run->policy.data[i];
        text_len += memchr("\r\n\t ", text[text_len], 4) == NULL; /* encoders break lines */
    }
    if (document == NULL || text == NULL || !base64_decode(text, text_len, document, &len)) {
        return s3_fail(run->err, S3_ERROR_INVALID_POLICY_DOCUMENT, "Invalid Policy: it is not base64.");
    }
    return auth_form_policy_check(slice_of(document, len), run->form, bucket, wall_ms, run->arena, ret_range, run->err);
}

enum s3_error auth_form_check(const struct auth_config *config, const struct s3_form *form, const struct s3_request *request,
                              uint64_t wall_ms, struct auth_result *ret, struct auth_form_range *ret_range, struct s3_error_info *err)
{
    struct form_run run = { .config = config, .form = form, .arena = request->arena, .err = err };
    run.result.payload = AUTH_PAYLOAD_UNSIGNED;
    *ret_range = (struct auth_form_range){ 0, UINT64_MAX };
    bool has_policy = s3_form_get(form, "policy", &run.policy);
    enum s3_error code = has_policy ? form_with_policy(&run) : form_unsigned(&run);
    if (code == S3_ERROR_NONE && has_policy) {
        code = form_policy(&run, request->bucket, wall_ms, ret_range);
    }
    if (code == S3_ERROR_NONE) {
        *ret = run.result;
        run.result.principal = NULL; /* the reference went along */
    }
    ret->tried_key = run.result.tried_key;
    auth_result_wipe(&run.result);
    return code;
}
