#include "features/remote/remote_answer.h"

#include "common/base/storage_class.h"
#include "common/messages/metadata_messages.h"
#include "features/remote/http/answer_text.h"

#define NUMBER_DIGITS_MAX 18
#define REGION_BYTES_MAX  64

struct s3_xml_node *remote_answer_tree(struct slice xml, struct arena *scratch)
{
    struct s3_error_info refusal = S3_ERROR_INFO_INIT;
    struct s3_xml_node *root;
    return s3_xml_tree_read(scratch, xml, xml.len, &root, &refusal) == S3_ERROR_NONE ? root : NULL;
}

bool remote_answer_is_named(const struct s3_xml_node *node, const char *name)
{
    return node != NULL && strcmp(node->name, name) == 0;
}

bool remote_answer_number(struct slice text, uint64_t *ret)
{
    *ret = 0;
    for (size_t i = 0; i < text.len; i++) {
        if (i == NUMBER_DIGITS_MAX || text.data[i] < '0' || text.data[i] > '9') {
            return false;
        }
        *ret = *ret * 10 + (uint64_t)(text.data[i] - '0');
    }
    return text.len > 0;
}

static bool is_token(struct slice text, size_t bytes_max)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] <= ' ' || text.data[i] > '~' || text.data[i] == '"' || text.data[i] == ',') {
            return false;
        }
    }
    return text.len <= bytes_max;
}

bool remote_answer_etag(struct slice text, struct slice *ret)
{
    while (text.len >= 2 && text.data[0] == '"' && text.data[text.len - 1] == '"') {
        text = slice_of(text.data + 1, text.len - 2);
    }
    *ret = text;
    return is_token(text, ETAG_BYTES_MAX);
}

bool remote_answer_version(struct slice text, struct slice *ret)
{
    *ret = text.len > 0 ? text : slice_str("null");
    return is_token(text, REMOTE_VERSION_ID_BYTES_MAX);
}

struct slice remote_answer_class(struct slice text)
{
    return slice_equal_str(text, "STANDARD") || !storage_class_name_valid(text) ? SLICE_EMPTY : text;
}

bool remote_answer_keep(struct arena *arena, struct slice *text)
{
    *text = arena_copy(arena, *text);
    return text->len == 0 || text->data != NULL;
}

struct slice remote_answer_code(struct slice headers, struct slice body)
{
    const struct slice code = answer_element(body, "Code");
    return code.len > 0 ? code : answer_header(headers, "x-minio-error-code");
}

bool remote_answer_is_among(struct slice text, const char *const *words)
{
    while (*words != NULL && !slice_equal_str(text, *words)) {
        words++;
    }
    return *words != NULL;
}

bool remote_answer_rejects_keys(struct slice code)
{
    return remote_answer_is_among(code, WORDS("InvalidAccessKeyId", "SignatureDoesNotMatch", "AuthorizationHeaderMalformed", "ExpiredToken",
                                              "InvalidToken", "InvalidTokenId", "RequestTimeTooSkewed"));
}

static enum errc errc_of_code(struct slice code)
{
    if (remote_answer_rejects_keys(code) || remote_answer_is_among(code, WORDS("NoSuchBucket", "RequestTimeout"))) {
        return ERRC_UNAVAILABLE;
    }
    if (remote_answer_is_among(code, WORDS("InvalidObjectState", "NotImplemented"))) {
        return ERRC_UNSUPPORTED;
    }
    /* MinIO cannot hold a key with such a name. */
    return remote_answer_is_among(code, WORDS("XMinioInvalidObjectName", "XMinioInvalidResourceName")) ? ERRC_NOT_FOUND : ERRC_OK;
}

/* A proxy whose backend is gone may answer 404 to everything, so absence counts only if S3 itself has stated it. */
static enum errc errc_of_status(long status, bool is_from_s3)
{
    switch (status) {
    case 404:
        return is_from_s3 ? ERRC_NOT_FOUND : ERRC_UNAVAILABLE;
    case 401:
    case 403:
        return ERRC_DENIED;
    case 405:
    case 501:
        return ERRC_UNSUPPORTED;
    case 412:
    case 416:
        return ERRC_CONFLICT;
    case 408:
    case 429:
        return ERRC_UNAVAILABLE;
    default:
        return status > 501 || status < 400 ? ERRC_UNAVAILABLE : ERRC_IO;
    }
}

enum errc remote_answer_refusal(long status, struct slice headers, struct slice body, struct error *e)
{
    char code_text[ANSWER_MESSAGE_BYTES], message[ANSWER_MESSAGE_BYTES];
    const struct slice code = remote_answer_code(headers, body);
    enum errc rc = errc_of_code(code);
    if (rc == ERRC_OK) {
        rc = errc_of_status(status, code.len > 0 || answer_header(headers, "x-amz-request-id").len > 0);
    }
    (void)answer_message_suffix(code, code_text);
    const struct slice region = answer_header(headers, "x-amz-bucket-region");
    if ((status / 100 == 3 || slice_equal_str(code, "AuthorizationHeaderMalformed")) && region.len > 0 &&
        is_token(region, REGION_BYTES_MAX)) {
        return error_set(e, rc, "status %ld%s: the bucket needs region=%.*s and the URL of that region", status,
                         code_text + strspn(code_text, ":"), (int)region.len, (const char *)region.data);
    }
    return error_set(e, rc, "status %ld%s%s", status, code_text + strspn(code_text, ":"), answer_message_suffix(body, message));
}

/* MinIO also answers SlowDown and Retry-After while it starts, and for a damaged object, which no waiting cures. */
bool remote_answer_is_throttle(long status, struct slice headers, struct slice body)
{
    const struct slice code = remote_answer_code(headers, body);
    const struct slice message = body.len > 0 ? answer_element(body, "Message") : answer_header(headers, "x-minio-error-desc");
    if (status != 503 || slice_starts(code, slice_str("XMinio")) || slice_equal_str(code, "SlowDownRead") ||
        (message.len > 0 && memmem(message.data, message.len, "unreadable", strlen("unreadable")) != NULL)) {
        return status == 429;
    }
    return slice_equal_str(code, "SlowDown") || answer_header(headers, "Retry-After").len > 0;
}
