#include "gateway/auth/auth_claim.h"

#include "gateway/auth/auth_sigv4.h"
#include "gateway/s3/s3_time.h"

#define IN_HEADER "The authorization header is malformed"
#define IN_QUERY  "Error parsing the X-Amz-Credential parameter"

/* The first five parts between slashes; false unless there are exactly five, none empty but the region. */
static bool claim_credential(struct slice text, struct auth_claim *claim)
{
    struct slice *const parts[] = { &claim->access_key, &claim->day, &claim->region, &claim->service,
                                    &claim->terminator };
    for (size_t i = 0; i < 5; i++) {
        const uint8_t *slash = text.len > 0 ? memchr(text.data, '/', text.len) : NULL;
        if ((slash == NULL) != (i == 4)) {
            return false;
        }
        size_t len = slash == NULL ? text.len : (size_t)(slash - text.data);
        bool may_lack = i == 2; /* mc admin signs for no region: it is told by name, or taken where any is */
        if ((len == 0 && !may_lack) || len > AUTH_ACCESS_KEY_BYTES_MAX) {
            return false;
        }
        *parts[i] = slice_of(text.data, len);
        text = slice_skip(text, len + 1);
    }
    return true;
}

/* The fixed parts of the scope, each with words of its own where it is wrong: who signs by hand has nothing else to go by. */
static bool claim_scope(const struct auth_claim *claim, const char *service, const char *start, struct arena *arena,
                        const char **ret_message)
{
    bool is_day = claim->day.len == 8;
    for (size_t i = 0; i < claim->day.len; i++) {
        is_day = is_day && claim->day.data[i] >= '0' && claim->day.data[i] <= '9';
    }
    if (!is_day) {
        *ret_message = arena_format(arena, "%s; incorrect date format \"%.*s\". The date of a credential has the form \"yyyyMMdd\".", start,
                                    (int)claim->day.len, (const char *)claim->day.data);
    } else if (!slice_equal_str(claim->service, service)) {
        *ret_message = arena_format(arena, "%s; incorrect service \"%.*s\". This endpoint belongs to \"%s\".", start,
                                    (int)claim->service.len, (const char *)claim->service.data, service);
    } else if (!slice_equal_str(claim->terminator, "aws4_request")) {
        *ret_message = arena_format(arena, "%s; incorrect terminal \"%.*s\". This endpoint uses \"aws4_request\".", start,
                                    (int)claim->terminator.len, (const char *)claim->terminator.data);
    } else {
        return true;
    }
    return false;
}

static bool is_for_s3(const struct auth_config *config)
{
    return strcmp(auth_service(config), "s3") == 0;
}

/* IAM, STS and KMS report a wrong scope as a wrong signature. */
static enum s3_error claim_scope_mismatch(struct s3_error_info *err, const char *message)
{
    return s3_fail(err, S3_ERROR_SIGNATURE_DOES_NOT_MATCH, message);
}

static bool claim_day(const struct auth_claim *claim, const char *start, struct arena *arena, const char **ret_message)
{
    if (memcmp(claim->date, claim->day.data, 8) == 0) {
        return true;
    }
    *ret_message = arena_format(arena, "%s; Invalid credential date \"%.8s\". This date is not the same as X-Amz-Date: \"%.8s\".", start,
                                (const char *)claim->day.data, claim->date);
    return false;
}

/* Lower case, strictly ascending, no empty name. */
static bool claim_signed_names(struct slice text)
{
    struct slice previous = SLICE_EMPTY;
    for (struct slice rest = text; rest.len > 0;) {
        const uint8_t *end = memchr(rest.data, ';', rest.len);
        size_t len = end == NULL ? rest.len : (size_t)(end - rest.data);
        struct slice name = slice_of(rest.data, len);
        if (len == 0 || slice_compare(previous, name) >= 0 || (end != NULL && len + 1 == rest.len)) {
            return false;
        }
        for (size_t i = 0; i < len; i++) {
            if (name.data[i] <= ' ' || name.data[i] >= 0x7f || (name.data[i] >= 'A' && name.data[i] <= 'Z')) {
                return false;
            }
        }
        previous = name;
        rest = slice_skip(rest, len + 1);
    }
    return text.len > 0;
}

static enum s3_error claim_malformed(struct s3_error_info *err, const char *message)
{
    return s3_fail(err, S3_ERROR_AUTHORIZATION_HEADER_MALFORMED, message);
}

/* "Credential=..., SignedHeaders=..., Signature=...": any order, each exactly once. *ret_missing: the first that is not there. */
static bool claim_split(struct slice text, struct slice *credential, struct slice *names, struct slice *signature, const char **ret_missing)
{
    static const char *const keys[] = { "Credential=", "SignedHeaders=", "Signature=" };
    struct slice *const values[] = { credential, names, signature };
    unsigned seen = 0;
    for (struct slice rest = s3_trim(text); rest.len > 0;) {
        const uint8_t *comma = memchr(rest.data, ',', rest.len);
        size_t len = comma == NULL ? rest.len : (size_t)(comma - rest.data);
        struct slice piece = s3_trim(slice_of(rest.data, len));
        unsigned which = 3;
        rest = slice_skip(rest, len + 1);
        for (unsigned i = 0; i < 3; i++) {
            if (slice_starts(piece, slice_str(keys[i])) && (seen & 1u << i) == 0) {
                which = i;
            }
        }
        if (which == 3) {
            return false;
        }
        seen |= 1u << which;
        *values[which] = slice_skip(piece, strlen(keys[which]));
    }
    *ret_missing = (seen & 1) == 0 ? "Credential" : (seen & 2) == 0 ? "SignedHeaders" : (seen & 4) == 0 ? "Signature" : NULL;
    return seen == 7;
}

/* Version 2 has the forms of Date in x-amz-date too. */
static bool claim_date(const struct s3_request *request, struct auth_claim *claim)
{
    struct slice text;
    bool is_amz = s3_header_get(request, "x-amz-date", &text);
    if (!is_amz && !s3_header_get(request, "date", &text)) {
        return false;
    }
    text = s3_trim(text);
    if (!s3_time_parse_basic(text, &claim->date_ms) && ((is_amz && !claim->is_v2) || !s3_time_parse_mail(text, &claim->date_ms))) {
        return false;
    }
    s3_time_basic(claim->date_ms, claim->date);
    return true;
}

enum s3_error auth_claim_header(const struct auth_config *config, const struct s3_request *request, struct slice authorization,
                                struct auth_claim *ret, struct s3_error_info *err)
{
    struct auth_claim claim = { .form = AUTH_FORM_HEADER };
    struct slice credential = SLICE_EMPTY;
    struct slice fields = slice_skip(authorization, strlen("AWS4-HMAC-SHA256"));
    const char *missing = NULL, *message = NULL;
    if (!claim_split(fields, &credential, &claim.signed_names, &claim.signature, &missing)) {
        return claim_malformed(err, missing == NULL ? NULL : arena_format(request->arena, IN_HEADER "; it has no %s.", missing));
    }
    if (!claim_credential(credential, &claim)) {
        return claim_malformed(err, IN_HEADER "; the Credential is mal-formed; expecting "
                                              "\"<YOUR-AKID>/YYYYMMDD/REGION/SERVICE/aws4_request\".");
    }
    if (!claim_signed_names(claim.signed_names) || claim.signature.len == 0) { /* any other text is a signature that does not match */
        return claim_malformed(err, NULL);
    }
    if (!claim_scope(&claim, auth_service(config), IN_HEADER, request->arena, &message)) {
        return is_for_s3(config) ? claim_malformed(err, message) : claim_scope_mismatch(err, message);
    }
    if (!claim_date(request, &claim)) {
        return s3_fail(err, S3_ERROR_ACCESS_DENIED, "AWS authentication requires a valid Date or x-amz-date header");
    }
    if (!claim_day(&claim, IN_HEADER, request->arena, &message)) {
        return is_for_s3(config) ? claim_malformed(err, message) : claim_scope_mismatch(err, message);
    }
    claim.payload = config->body_hex;
    if (claim.payload.len == 0 && !s3_header_get(request, "x-amz-content-sha256", &claim.payload)) {
        return s3_fail(err, S3_ERROR_INVALID_REQUEST, "Missing required header for this request: x-amz-content-sha256");
    }
    claim.payload = s3_trim(claim.payload);
    *ret = claim;
    return S3_ERROR_NONE;
}

static enum s3_error claim_query_error(struct s3_error_info *err, const char *message)
{
    return s3_fail(err, S3_ERROR_AUTHORIZATION_QUERY_PARAMETERS, message);
}

static bool claim_expires(struct slice text, uint32_t *ret_seconds)
{
    uint32_t seconds = 0;
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < '0' || text.data[i] > '9' || i >= 6) {
            return false;
        }
        seconds = seconds * 10 + (uint32_t)(text.data[i] - '0');
    }
    *ret_seconds = seconds;
    return text.len > 0 && seconds <= AUTH_PRESIGN_SECONDS_MAX;
}

static struct slice claim_param(const struct s3_request *request, const char *name)
{
    const struct s3_param *param = s3_param_get(request, name);
    return param == NULL ? SLICE_EMPTY : param->value;
}

/* UNSIGNED-PAYLOAD unless a header or the query says otherwise. */
static struct slice claim_any_payload(const struct s3_request *request)
{
    struct slice value;
    return s3_value_get(request, "x-amz-content-sha256", &value) ? value : slice_str("UNSIGNED-PAYLOAD");
}

enum s3_error auth_claim_query(const struct auth_config *config, const struct s3_request *request, struct auth_claim *ret,
                               struct s3_error_info *err)
{
    static const char *const names[] = { "X-Amz-Algorithm", "X-Amz-Credential", "X-Amz-Date", "X-Amz-Expires",
                                         "X-Amz-SignedHeaders", "X-Amz-Signature" };
    struct auth_claim claim = { .form = AUTH_FORM_PRESIGNED };
    /* Only S3 requires X-Amz-Expires. Without it, the signature lasts as long as one in a header. */
    const bool has_default_expiry = !is_for_s3(config) && s3_param_count(request, "X-Amz-Expires") == 0;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (s3_param_count(request, names[i]) != 1 && !(has_default_expiry && strcmp(names[i], "X-Amz-Expires") == 0)) {
            return claim_query_error(err, "Query-string authentication version 4 requires the X-Amz-Algorithm, "
                                          "X-Amz-Credential, X-Amz-Signature, X-Amz-Date, X-Amz-SignedHeaders, and "
                                          "X-Amz-Expires parameters, each once.");
        }
    }
    const char *message = NULL;
    if (!claim_credential(claim_param(request, "X-Amz-Credential"), &claim)) {
        return claim_query_error(err, IN_QUERY "; the Credential is mal-formed; "
                                               "expecting \"<YOUR-AKID>/YYYYMMDD/REGION/s3/aws4_request\".");
    }
    if (!claim_scope(&claim, auth_service(config), IN_QUERY, request->arena, &message)) {
        return is_for_s3(config) ? claim_query_error(err, message) : claim_scope_mismatch(err, message);
    }
    claim.signed_names = claim_param(request, "X-Amz-SignedHeaders");
    claim.signature = claim_param(request, "X-Amz-Signature");
    if (!claim_signed_names(claim.signed_names) || claim.signature.len == 0) {
        return claim_query_error(err, "X-Amz-SignedHeaders or X-Amz-Signature is not valid");
    }
    if (!s3_time_parse_basic(claim_param(request, "X-Amz-Date"), &claim.date_ms)) {
        return claim_query_error(err, "X-Amz-Date must be in the ISO8601 Long Format \"yyyyMMdd'T'HHmmss'Z'\"");
    }
    s3_time_basic(claim.date_ms, claim.date);
    if (!claim_day(&claim, IN_QUERY, request->arena, &message)) {
        return is_for_s3(config) ? claim_query_error(err, message) : claim_scope_mismatch(err, message);
    }
    if (has_default_expiry) {
        claim.expires_seconds = AUTH_SKEW_MAX_MS / 1000;
    } else if (!claim_expires(claim_param(request, "X-Amz-Expires"), &claim.expires_seconds)) {
        return claim_query_error(err, "X-Amz-Expires must be between 0 and 604800 seconds");
    }
    claim.payload = config->body_hex.len > 0 ? config->body_hex : claim_any_payload(request);
    *ret = claim;
    return S3_ERROR_NONE;
}

/* ---- forms ---- */

static enum s3_error claim_field(const struct s3_form *form, const char *name, struct arena *arena, struct slice *ret_value,
                                 struct s3_error_info *err)
{
    if (s3_form_get(form, name, ret_value)) {
        return S3_ERROR_NONE;
    }
    return s3_fail_argument(err, arena_format(arena, "Bucket POST must contain a field named '%s'.  If it is specified, please check the "
                                                     "order of the fields.", name), name, SLICE_EMPTY);
}

static enum s3_error claim_form_scope(struct slice credential, struct slice date, struct arena *arena, struct auth_claim *claim,
                                      struct s3_error_info *err)
{
    const char *message = IN_QUERY "; the Credential is mal-formed; expecting \"<YOUR-AKID>/YYYYMMDD/REGION/s3/aws4_request\".";
    if (!claim_credential(credential, claim) || !claim_scope(claim, "s3", IN_QUERY, arena, &message)) {
        return s3_fail_argument(err, message, "X-Amz-Credential", credential);
    }
    if (!s3_time_parse_basic(date, &claim->date_ms)) {
        return s3_fail_argument(err, "X-Amz-Date must be in the ISO8601 Long Format \"yyyyMMdd'T'HHmmss'Z'\"", "X-Amz-Date", date);
    }
    s3_time_basic(claim->date_ms, claim->date);
    return claim_day(claim, IN_QUERY, arena, &message) ? S3_ERROR_NONE : s3_fail_argument(err, message, "X-Amz-Credential", credential);
}

enum s3_error auth_claim_form(const struct s3_form *form, struct arena *arena, struct auth_claim *ret, struct s3_error_info *err)
{
    struct auth_claim claim = { .form = AUTH_FORM_POST };
    struct slice algorithm, credential, date;
    if (claim_field(form, "X-Amz-Algorithm", arena, &algorithm, err) != S3_ERROR_NONE ||
        claim_field(form, "X-Amz-Credential", arena, &credential, err) != S3_ERROR_NONE ||
        claim_field(form, "X-Amz-Date", arena, &date, err) != S3_ERROR_NONE ||
        claim_field(form, "X-Amz-Signature", arena, &claim.signature, err) != S3_ERROR_NONE) {
        return S3_ERROR_INVALID_ARGUMENT;
    }
    if (!slice_equal_str(algorithm, "AWS4-HMAC-SHA256")) {
        return s3_fail_argument(err, "X-Amz-Algorithm only supports \"AWS4-HMAC-SHA256\" in a form", "X-Amz-Algorithm", algorithm);
    }
    enum s3_error code = claim_form_scope(credential, date, arena, &claim, err);
    if (code == S3_ERROR_NONE) {
        *ret = claim;
    }
    return code;
}

/* ---- signature version 2 ---- */

static enum s3_error claim_key(struct slice access_key, struct s3_error_info *err)
{
    if (access_key.len <= AUTH_ACCESS_KEY_BYTES_MAX) {
        return S3_ERROR_NONE;
    }
    (void)s3_fail(err, S3_ERROR_INVALID_ACCESS_KEY_ID, NULL); /* returned below, with an element */
    s3_error_add(err, "AWSAccessKeyId", access_key);
    return S3_ERROR_INVALID_ACCESS_KEY_ID;
}

enum s3_error auth_claim_header_v2(const struct s3_request *request, struct slice authorization, struct auth_claim *ret,
                                   struct s3_error_info *err)
{
    struct auth_claim claim = { .form = AUTH_FORM_HEADER, .is_v2 = true };
    struct slice text = s3_trim(slice_skip(authorization, strlen("AWS ")));
    const uint8_t *colon = text.len > 0 ? memrchr(text.data, ':', text.len) : NULL;
    size_t key_len = colon == NULL ? 0 : (size_t)(colon - text.data);
    if (key_len == 0 || key_len > AUTH_ACCESS_KEY_BYTES_MAX || key_len + 1 == text.len) {
        return s3_fail_argument(err, "AWS authorization header is invalid.  Expected AwsAccessKeyId:signature", "Authorization",
                                authorization);
    }
    claim.access_key = slice_of(text.data, key_len);
    claim.signature = slice_skip(text, key_len + 1);
    if (!claim_date(request, &claim)) {
        return s3_fail(err, S3_ERROR_ACCESS_DENIED, "AWS authentication requires a valid Date or x-amz-date header");
    }
    if (s3_header_count(request, "x-amz-date") == 0 && s3_header_get(request, "date", &claim.date_line)) {
        claim.date_line = s3_trim(claim.date_line);
    }
    claim.payload = claim_any_payload(request);
    *ret = claim;
    return S3_ERROR_NONE;
}

/* Seconds since 1970, of which nobody needs more than eleven digits. */
static bool claim_ends(struct slice text, uint64_t *ret_ms)
{
    uint64_t seconds = 0;
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < '0' || text.data[i] > '9' || i >= 11) {
            return false;
        }
        seconds = seconds * 10 + (uint64_t)(text.data[i] - '0');
    }
    *ret_ms = seconds * 1000;
    return text.len > 0;
}

enum s3_error auth_claim_query_v2(const struct s3_request *request, struct auth_claim *ret, struct s3_error_info *err)
{
    static const char *const names[] = { "AWSAccessKeyId", "Expires", "Signature" };
    struct auth_claim claim = { .form = AUTH_FORM_PRESIGNED, .is_v2 = true };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (s3_param_count(request, names[i]) != 1 || claim_param(request, names[i]).len == 0) {
            return s3_fail(err, S3_ERROR_ACCESS_DENIED,
                           "Query-string authentication requires the Signature, Expires and AWSAccessKeyId parameters");
        }
    }
    claim.access_key = claim_param(request, "AWSAccessKeyId");
    claim.signature = claim_param(request, "Signature");
    claim.date_line = claim_param(request, "Expires");
    if (!claim_ends(claim.date_line, &claim.ends_ms)) {
        return s3_fail(err, S3_ERROR_ACCESS_DENIED, "Invalid date: Expires must be in seconds since 1970");
    }
    claim.payload = claim_any_payload(request);
    *ret = claim;
    return claim_key(claim.access_key, err);
}

enum s3_error auth_claim_form_v2(const struct s3_form *form, struct arena *arena, struct auth_claim *ret, struct s3_error_info *err)
{
    struct auth_claim claim = { .form = AUTH_FORM_POST, .is_v2 = true };
    if (claim_field(form, "AWSAccessKeyId", arena, &claim.access_key, err) != S3_ERROR_NONE ||
        claim_field(form, "signature", arena, &claim.signature, err) != S3_ERROR_NONE) {
        return S3_ERROR_INVALID_ARGUMENT;
    }
    *ret = claim;
    return claim_key(claim.access_key, err);
}

/* ---- the scope ---- */

enum s3_error auth_claim_region(const struct auth_claim *claim, const struct auth_config *config, struct arena *arena,
                                struct s3_error_info *err)
{
    const bool is_old_name =
        config->answers_as_minio && slice_equal_str(claim->region, "US") && slice_equal_str(config->region, "us-east-1");
    if (is_old_name || slice_equal(claim->region, config->region) || (config->any_region && claim->region.len <= 64)) {
        return S3_ERROR_NONE;
    }
    enum s3_error code = auth_key_check(config, claim->access_key, err); /* which comes before the region */
    if (code != S3_ERROR_NONE) {
        return code;
    }
    const char *start = claim->form == AUTH_FORM_HEADER ? IN_HEADER : IN_QUERY;
    const char *message = arena_format(arena, "%s; the region '%.*s' is wrong; expecting '%.*s'", start, (int)claim->region.len,
                                       (const char *)claim->region.data, (int)config->region.len, (const char *)config->region.data);
    if (claim->form == AUTH_FORM_POST) {
        return s3_fail_argument(err, message, "X-Amz-Credential", claim->region);
    }
    code =
        s3_fail(err, claim->form == AUTH_FORM_PRESIGNED ? S3_ERROR_AUTHORIZATION_QUERY_PARAMETERS : S3_ERROR_AUTHORIZATION_HEADER_MALFORMED,
                message);
    s3_error_add(err, "Region", config->region);
    return code;
}
