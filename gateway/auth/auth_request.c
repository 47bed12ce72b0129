#include "gateway/auth/auth_request.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "gateway/auth/auth_canonical.h"
#include "gateway/auth/auth_claim.h"
#include "gateway/auth/auth_payload.h"
#include "gateway/auth/auth_sigv2.h"
#include "gateway/auth/auth_sigv4.h"
#include "gateway/auth/auth_unsigned.h"
#include "gateway/s3/s3_time.h"

#include <inttypes.h>
#include <stdio.h>

struct auth_run {
    const struct auth_config *config;
    struct s3_request *request;
    uint64_t wall_ms;
    struct s3_error_info *err;
    struct auth_claim claim;
    struct auth_result result;
};

/* Step 1: which form, and only one. */

static bool run_query_v4(const struct s3_request *request)
{
    static const char *const names[] = { "X-Amz-Algorithm", "X-Amz-Credential", "X-Amz-Signature" };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (s3_param_get(request, names[i]) != NULL) {
            return true;
        }
    }
    return false;
}

static bool run_query_v2(const struct s3_request *request)
{
    return s3_param_get(request, "AWSAccessKeyId") != NULL ||
           (s3_param_get(request, "Signature") != NULL && s3_param_get(request, "Expires") != NULL);
}

static enum s3_error run_scheme_v2(struct auth_run *run, bool is_header, struct slice authorization)
{
    if (!run->config->accepts_v2) {
        return s3_fail(run->err, S3_ERROR_INVALID_REQUEST,
                       "The authorization mechanism you have provided is not supported. Please use AWS4-HMAC-SHA256.");
    }
    return is_header ? auth_claim_header_v2(run->request, authorization, &run->claim, run->err)
                     : auth_claim_query_v2(run->request, &run->claim, run->err);
}

static enum s3_error run_scheme_header(struct auth_run *run, struct slice authorization)
{
    static const char v4[] = "AWS4-HMAC-SHA256";
    if (authorization.len == 0) {
        return s3_fail(run->err, S3_ERROR_ACCESS_DENIED, NULL);
    }
    if (slice_starts(authorization, slice_str("AWS4-ECDSA-P256-SHA256"))) {
        return s3_fail(run->err, S3_ERROR_NOT_IMPLEMENTED, "AWS4-ECDSA-P256-SHA256 is not supported");
    }
    if (slice_starts(authorization, slice_str("AWS "))) {
        return run_scheme_v2(run, true, authorization);
    }
    if (!slice_starts(authorization, slice_str(v4)) ||
        (authorization.len >= sizeof(v4) && authorization.data[sizeof(v4) - 1] != ' ' && authorization.data[sizeof(v4) - 1] != ',')) {
        const uint8_t *space = memchr(authorization.data, ' ', authorization.len); /* what follows may be a secret */
        size_t len = space == NULL ? authorization.len : (size_t)(space - authorization.data);
        return s3_fail_argument(run->err, "Unsupported Authorization Type", "Authorization", slice_of(authorization.data, len));
    }
    return auth_claim_header(run->config, run->request, authorization, &run->claim, run->err);
}

static enum s3_error run_scheme_query(struct auth_run *run)
{
    const struct s3_param *algorithm = s3_param_get(run->request, "X-Amz-Algorithm");
    if (algorithm == NULL || !slice_equal_str(algorithm->value, "AWS4-HMAC-SHA256")) {
        return s3_fail(run->err, S3_ERROR_AUTHORIZATION_QUERY_PARAMETERS, "X-Amz-Algorithm only supports \"AWS4-HMAC-SHA256\"");
    }
    return auth_claim_query(run->config, run->request, &run->claim, run->err);
}

static bool run_is_credential(struct slice param_name)
{
    static const char *const v4[] = { "x-amz-algorithm", "x-amz-credential", "x-amz-signature", "x-amz-date",
                                      "x-amz-expires", "x-amz-signedheaders", "x-amz-security-token" };
    for (size_t i = 0; i < sizeof(v4) / sizeof(v4[0]); i++) {
        if (s3_name_equal(param_name, v4[i])) {
            return true;
        }
    }
    return slice_equal_str(param_name, "Signature") || slice_equal_str(param_name, "Expires");
}

/* What has a part of a signature, or a token without one, wanted to be signed: it is no anonymous request. */
static enum s3_error run_unsigned(struct auth_run *run)
{
    struct slice token;
    bool is_part = s3_header_get(run->request, "x-amz-security-token", &token);
    for (size_t i = 0; i < run->request->param_count; i++) {
        is_part = is_part || run_is_credential(run->request->params[i].name);
    }
    return run->config->allow_anonymous && !is_part ? S3_ERROR_NONE : s3_fail(run->err, S3_ERROR_ACCESS_DENIED, NULL);
}

static enum s3_error run_claim(struct auth_run *run)
{
    struct slice authorization = SLICE_EMPTY;
    bool has_header = s3_header_get(run->request, "authorization", &authorization);
    bool has_v4 = run_query_v4(run->request);
    bool has_v2 = run_query_v2(run->request);
    bool is_form = run->request->operation == S3_OPERATION_POST_OBJECT;
    if (has_header + has_v4 + has_v2 > 1) {
        return s3_fail_argument(run->err, "Only one auth mechanism allowed; only the X-Amz-Algorithm query parameter, "
                                          "Signature query string parameter or the Authorization header should be "
                                          "specified", "Authorization", authorization);
    }
    if (has_header) {
        return run_scheme_header(run, s3_trim(authorization));
    }
    if (has_v4) {
        return run_scheme_query(run);
    }
    if (has_v2) {
        return run_scheme_v2(run, false, SLICE_EMPTY);
    }
    return is_form ? S3_ERROR_NONE : run_unsigned(run); /* a form has its credentials in its body: auth_form_check() */
}

/* Step 2: nothing twice, every x-amz-* header signed. */

static bool run_once_only(struct slice name)
{
    static const char *const names[] = { "authorization", "host", "content-length", "content-type", "content-md5",
                                         "date", "transfer-encoding", "range" };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (s3_name_equal(name, names[i])) {
            return true;
        }
    }
    bool is_list = s3_name_equal(name, "x-amz-object-attributes") || s3_name_equal(name, "x-amz-optional-object-attributes");
    return s3_name_starts(name, "x-amz-") && !s3_name_starts(name, "x-amz-meta-") && !is_list;
}

static enum s3_error run_duplicates(struct auth_run *run)
{
    const struct s3_request *request = run->request;
    for (size_t i = 0; i < request->header_count; i++) {
        for (size_t j = i + 1; j < request->header_count; j++) {
            struct slice name = request->headers[i].name;
            if (s3_names_equal(name, request->headers[j].name) && run_once_only(name)) {
                return s3_fail_argument(run->err, "A header is given more than once", "Header", name);
            }
        }
    }
    for (size_t i = 0; i < request->param_count; i++) {
        for (size_t j = i + 1; j < request->param_count; j++) {
            struct slice name = request->params[i].name;
            bool is_once = s3_name_starts(name, "x-amz-") || s3_param_is_header(request, name);
            if (is_once && s3_names_equal(name, request->params[j].name)) {
                return s3_fail(run->err, S3_ERROR_AUTHORIZATION_QUERY_PARAMETERS,
                               "A query parameter that counts as a header is given more than once");
            }
        }
    }
    return S3_ERROR_NONE;
}

static bool run_is_signed(const struct auth_run *run, struct slice name)
{
    for (struct slice rest = run->claim.signed_names; rest.len > 0;) {
        const uint8_t *end = memchr(rest.data, ';', rest.len);
        size_t len = end == NULL ? rest.len : (size_t)(end - rest.data);
        if (s3_names_equal(slice_of(rest.data, len), name)) {
            return true;
        }
        rest = slice_skip(rest, len + 1);
    }
    return false;
}

static bool run_tolerates_unsigned(struct auth_run *run, struct slice name)
{
    if (!run->config->answers_as_minio) {
        return false;
    }
    if (s3_name_equal(name, "x-amz-acl") && run->request->operation == S3_OPERATION_PUT_OBJECT) {
        run->result.has_unsigned_acl = true;
        return true;
    }
    return s3_name_equal(name, "x-amz-cf-id"); /* CloudFront adds it */
}

static enum s3_error run_all_signed(struct auth_run *run)
{
    struct arena *arena = run->request->arena;
    const char *missing = run_is_signed(run, slice_str("host")) ? NULL : "host";
    for (size_t i = 0; i < run->request->header_count; i++) {
        struct slice name = run->request->headers[i].name;
        /* The payload value is part of what is signed, whether its header is or not, and S3 takes it so. */
        if (s3_name_starts(name, "x-amz-") && !s3_name_equal(name, "x-amz-content-sha256") && !run_is_signed(run, name) &&
            !run_tolerates_unsigned(run, name)) {
            char *more = arena_format(arena, "%s%s%.*s", missing == NULL ? "" : missing, missing == NULL ? "" : ", ", (int)name.len,
                                      (const char *)name.data);
            for (char *at = more; at != NULL && *at != '\0'; at++) {
                *at = *at >= 'A' && *at <= 'Z' ? (char)(*at | 32) : *at;
            }
            missing = more != NULL ? more : "...";
        }
    }
    if (missing == NULL) {
        return S3_ERROR_NONE;
    }
    enum s3_error code = s3_fail(run->err, S3_ERROR_ACCESS_DENIED,
                                 "There were headers present in the request which were not signed");
    s3_error_add(run->err, "HeadersNotSigned", slice_str(missing));
    return code;
}

/* Kept with the object and decides nothing: some SDKs put a Content-Type into every URL, and browsers send their own. The one that is
 * sent counts. */
static bool is_stored_only(struct slice name)
{
    static const char *const names[] = { "content-type", "content-disposition", "content-encoding", "content-language", "cache-control",
                                         "expires" };
    bool found = false;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        found = found || s3_name_equal(name, names[i]);
    }
    return found;
}

/* What else a URL says was signed for whoever uses it: no header of his overrides it, nor is one ignored that tries. */
static enum s3_error run_params_hold(struct auth_run *run)
{
    const struct s3_request *request = run->request;
    for (size_t i = 0; i < request->param_count; i++) {
        const struct s3_param *param = &request->params[i];
        bool binds = s3_param_is_header(request, param->name) && !is_stored_only(param->name);
        for (size_t j = 0; j < request->header_count && binds; j++) {
            const struct s3_header *header = &request->headers[j];
            if (s3_names_equal(header->name, param->name) && !slice_equal(s3_trim(header->value), s3_trim(param->value))) {
                enum s3_error code = s3_fail(run->err, S3_ERROR_ACCESS_DENIED,
                                             "A header differs from the signed query parameter of that name");
                s3_error_add(run->err, "Header", header->name);
                return code;
            }
        }
    }
    return S3_ERROR_NONE;
}

/* Step 3: time and region. */

static struct slice run_text(struct auth_run *run, const char *text)
{
    return slice_of(arena_strndup(run->request->arena, text, strlen(text)), strlen(text));
}

static void run_add_text(struct auth_run *run, const char *name, const char *text)
{
    struct slice copy = run_text(run, text);
    s3_error_add(run->err, name, copy.data == NULL ? SLICE_EMPTY : copy);
}

static void run_add_time(struct auth_run *run, const char *name, uint64_t wall_ms)
{
    char text[S3_TIME_ISO_BYTES];
    s3_time_iso_seconds(wall_ms, text);
    run_add_text(run, name, text);
}

static enum s3_error run_time_header(struct auth_run *run)
{
    uint64_t date = run->claim.date_ms;
    uint64_t difference = date > run->wall_ms ? date - run->wall_ms : run->wall_ms - date;
    if (difference <= AUTH_SKEW_MAX_MS) {
        return S3_ERROR_NONE;
    }
    enum s3_error code = s3_fail(run->err, S3_ERROR_REQUEST_TIME_TOO_SKEWED, NULL);
    run_add_text(run, "RequestTime", run->claim.date);
    run_add_time(run, "ServerTime", run->wall_ms);
    run_add_text(run, "MaxAllowedSkewMilliseconds", "900000");
    return code;
}

static enum s3_error run_time_presigned(struct auth_run *run)
{
    uint64_t ends_ms = run->claim.date_ms + run->claim.expires_seconds * 1000ull;
    bool is_early = run->claim.date_ms > run->wall_ms + AUTH_SKEW_MAX_MS;
    if (!is_early && run->wall_ms <= ends_ms && run->claim.expires_seconds > 0) {
        return S3_ERROR_NONE;
    }
    char number[24];
    enum s3_error code = s3_fail(run->err, S3_ERROR_ACCESS_DENIED, is_early ? "Request is not yet valid" : "Request has expired");
    if (is_early) { /* S3 names this one in milliseconds */
        (void)snprintf(number, sizeof(number), "%" PRIu64, run->claim.date_ms); /* twenty digits at most */
        run_add_text(run, "X-Amz-Date", number);
    } else {
        (void)snprintf(number, sizeof(number), "%" PRIu32, run->claim.expires_seconds); /* six digits */
        run_add_text(run, "X-Amz-Expires", number);
    }
    run_add_time(run, "Expires", ends_ms);
    run_add_time(run, "ServerTime", run->wall_ms);
    return code;
}

static enum s3_error run_time_v2(struct auth_run *run)
{
    if (run->claim.form != AUTH_FORM_PRESIGNED) {
        memcpy(run->result.date, run->claim.date, sizeof(run->result.date));
        return run_time_header(run);
    }
    if (run->wall_ms <= run->claim.ends_ms) {
        return S3_ERROR_NONE;
    }
    enum s3_error code = s3_fail(run->err, S3_ERROR_ACCESS_DENIED, "Request has expired");
    run_add_time(run, "Expires", run->claim.ends_ms);
    run_add_time(run, "ServerTime", run->wall_ms);
    return code;
}

static enum s3_error run_scope(struct auth_run *run)
{
    enum s3_error code = run->claim.form == AUTH_FORM_PRESIGNED ? run_time_presigned(run) : run_time_header(run);
    if (code == S3_ERROR_NONE) {
        code = auth_claim_region(&run->claim, run->config, run->request->arena, run->err);
    }
    if (code != S3_ERROR_NONE) {
        return code;
    }
    int len = snprintf(run->result.scope, sizeof(run->result.scope), "%.8s/%.*s/%s/aws4_request", (const char *)run->claim.day.data,
                       (int)run->claim.region.len, (const char *)run->claim.region.data, auth_service(run->config));
    if (len < 0 || (size_t)len >= sizeof(run->result.scope)) {
        return s3_fail(run->err, S3_ERROR_AUTHORIZATION_HEADER_MALFORMED, NULL);
    }
    memcpy(run->result.date, run->claim.date, sizeof(run->result.date));
    return S3_ERROR_NONE;
}

/* Step 4: how the body is protected. */

static enum s3_error run_payload(struct auth_run *run)
{
    return auth_payload_read(run->config, run->request, &run->claim, &run->result, run->err);
}

/* Step 5: the signature. */

/* canonical: empty in version 2, which has none */
static enum s3_error run_mismatch(struct auth_run *run, struct slice canonical, struct slice to_sign)
{
    enum s3_error code = s3_fail(run->err, S3_ERROR_SIGNATURE_DOES_NOT_MATCH, NULL);
    s3_error_add(run->err, "AWSAccessKeyId", run->claim.access_key);
    s3_error_add(run->err, "SignatureProvided", run->claim.signature);
    auth_text_show(run->err, run->request->arena, "StringToSign", "StringToSignBytes", to_sign);
    auth_text_show(run->err, run->request->arena, "CanonicalRequest", "CanonicalRequestBytes", canonical);
    return code;
}

static struct auth_signatory run_signatory(const struct auth_run *run)
{
    struct auth_signatory who = { .access_key = run->claim.access_key };
    who.has_token = s3_header_get(run->request, "x-amz-security-token", &who.token) ||
                    s3_value_get(run->request, "x-amz-security-token", &who.token);
    who.token = s3_trim(who.token);
    return who;
}

/* What comes of a signature, in the order in which S3 tells it. */
static enum s3_error run_judge(struct auth_run *run, const struct auth_identity *identity, bool is_equal, struct slice canonical,
                               struct slice to_sign)
{
    run->result.principal = identity->principal;
    run->result.tried_key = run->claim.access_key;
    run->result.secret_bytes = identity->secret_len;
    if (identity->refusal != S3_ERROR_NONE) {
        return auth_identity_refuse(identity, run->claim.access_key, run->err);
    }
    return is_equal ? S3_ERROR_NONE : run_mismatch(run, canonical, to_sign);
}

static bool run_signs(struct auth_run *run, const struct s3_request *request, struct enc *canonical, struct enc *to_sign)
{
    uint8_t hash[SHA256_BYTES];
    enc_reset(canonical);
    enc_reset(to_sign);
    bool all_found = auth_canonical_request(canonical, request, run->claim.signed_names, run->claim.payload,
                                            run->claim.form == AUTH_FORM_PRESIGNED);
    sha256_once(canonical->data, canonical->len, hash);
    auth_string_to_sign(to_sign, run->result.date, run->result.scope, hash);
    auth_signature(run->result.signing_key, enc_slice(to_sign), run->result.seed_signature);
    return auth_signature_equal(run->claim.signature, run->result.seed_signature) && all_found;
}

/* The request as it was before nginx removed Expect, or Traefik the length of an empty body. */
static struct s3_request run_before_proxy(const struct auth_run *run)
{
    struct s3_request before = *run->request;
    struct slice value;
    struct s3_header *headers = arena_alloc(before.arena, (before.header_count + 2) * sizeof(*headers));
    if (headers == NULL) {
        return before;
    }
    before.headers = memcpy(headers, before.headers, before.header_count * sizeof(*headers));
    if (!s3_header_get(run->request, "expect", &value)) {
        headers[before.header_count++] = (struct s3_header){ slice_str("expect"), slice_str("100-continue") };
    }
    if (!s3_header_get(run->request, "content-length", &value) && !s3_header_get(run->request, "transfer-encoding", &value)) {
        headers[before.header_count++] = (struct s3_header){ slice_str("content-length"), slice_str("0") };
    }
    return before;
}

/* Unknown keys run the same steps with nobody's secret and are told apart only at the end. */
static enum s3_error run_verify(struct auth_run *run)
{
    struct auth_identity identity;
    const struct auth_signatory who = run_signatory(run);
    auth_key_find(run->config, &who, run->claim.day, run->claim.region, run->result.signing_key, &identity);
    struct enc canonical = ENC_INIT;
    struct enc to_sign = ENC_INIT;
    bool is_equal = run_signs(run, run->request, &canonical, &to_sign);
    if (!is_equal && run->request->operation == S3_OPERATION_LISTEN_BUCKET_NOTIFICATION) { /* `mc watch`; the order means nothing there */
        struct s3_request unsorted = *run->request;
        unsorted.values_unsorted = true;
        is_equal = run_signs(run, &unsorted, &canonical, &to_sign);
    }
    if (!is_equal && run->config->answers_as_minio) {
        const struct s3_request before = run_before_proxy(run);
        is_equal = run_signs(run, &before, &canonical, &to_sign);
    }

    enum s3_error code = run_judge(run, &identity, is_equal, enc_slice(&canonical), enc_slice(&to_sign));
    if (code == S3_ERROR_NONE && auth_payload_has_chunk_signatures(run->result.payload)) {
        run->result.arena = run->request->arena;
        run->result.canonical = arena_copy(run->request->arena, enc_slice(&canonical)); /* without, a refusal says less */
    }
    enc_free(&canonical);
    enc_free(&to_sign);
    return code;
}

/* Every style is tried, so that it takes as long whichever is right. */
static enum s3_error run_verify_v2(struct auth_run *run)
{
    struct auth_identity identity;
    const struct auth_signatory who = run_signatory(run);
    auth_identity_find(run->config, &who, &identity);
    bool is_equal = false;
    struct enc shown = ENC_INIT; /* the simplest style */
    for (unsigned style = AUTH_SIGV2_STYLES; style-- > 0;) {
        char computed[AUTH_SIGV2_BYTES + 1];
        enc_reset(&shown);
        bool is_style = auth_sigv2_text(&shown, run->request, run->claim.date_line, style);
        auth_sigv2_sign(slice_of(identity.secret, identity.secret_len), enc_slice(&shown), computed);
        is_equal = (auth_text_equal(run->claim.signature, slice_of(computed, AUTH_SIGV2_BYTES)) && is_style) || is_equal;
    }
    mem_wipe(identity.secret, sizeof(identity.secret));
    enum s3_error code = run_judge(run, &identity, is_equal, SLICE_EMPTY, enc_slice(&shown));
    enc_free(&shown);
    return code;
}

static enum s3_error run_signed_v2(struct auth_run *run)
{
    enum s3_error code = run_time_v2(run);
    code = code == S3_ERROR_NONE ? run_payload(run) : code;
    code = code == S3_ERROR_NONE ? run_verify_v2(run) : code;
    return code == S3_ERROR_NONE ? auth_unsigned_filter(run->request, run->claim.form == AUTH_FORM_PRESIGNED, run->err) : code;
}

static enum s3_error run_signed(struct auth_run *run)
{
    static enum s3_error (*const steps[])(struct auth_run * run) = { run_all_signed, run_params_hold, run_scope, run_payload, run_verify };
    enum s3_error code = S3_ERROR_NONE;
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]) && code == S3_ERROR_NONE; i++) {
        code = steps[i](run);
    }
    return code;
}

static enum s3_error run_anonymous(struct auth_run *run)
{
    run->claim.payload = slice_str("UNSIGNED-PAYLOAD");
    if (s3_header_get(run->request, "x-amz-content-sha256", &run->claim.payload)) {
        run->claim.payload = s3_trim(run->claim.payload);
    }
    run->result.principal = principal_anonymous();
    return run_payload(run);
}

enum s3_error auth_check(const struct auth_config *config, struct s3_request *request, uint64_t wall_ms,
                         struct auth_result *ret, struct s3_error_info *err)
{
    struct auth_run run = { .config = config, .request = request, .wall_ms = wall_ms, .err = err };
    enum s3_error code = run_duplicates(&run);
    code = code == S3_ERROR_NONE ? run_claim(&run) : code;
    if (code == S3_ERROR_NONE) {
        code = run.claim.form == AUTH_FORM_NONE ? run_anonymous(&run) : run.claim.is_v2 ? run_signed_v2(&run) : run_signed(&run);
    }
    if (code == S3_ERROR_NONE) {
        run.result.form = run.claim.form;
        run.result.is_v2 = run.claim.is_v2;
        run.result.access_key = run.claim.access_key;
        *ret = run.result;
        run.result.principal = NULL; /* the reference went along */
    }
    ret->tried_key = run.result.tried_key;
    auth_result_wipe(&run.result);
    return code;
}

void auth_result_wipe(struct auth_result *result)
{
    mem_wipe(result->signing_key, sizeof(result->signing_key));
    principal_unref(result->principal);
    result->principal = NULL;
}
