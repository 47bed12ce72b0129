#include "gateway/s3/s3_form_headers.h"

#include "gateway/s3/s3_name.h"
#include "gateway/s3/s3_tag_header.h"
#include "gateway/s3/s3_tags.h"
#include "gateway/s3/s3_uri.h"

#define TAGGING_BYTES_MAX S3_FORM_BYTES_MAX

static bool name_is_one_of(struct slice name, const char *const *names)
{
    for (; *names != NULL; names++) {
        if (s3_name_equal(name, *names)) {
            return true;
        }
    }
    return false;
}

/* Headers that say something of the request and nothing of the object. */
static bool header_stays(struct slice name)
{
    static const char *const names[] = { "host", "origin", "referer", "user-agent", "x-amz-expected-bucket-owner",
                                         "x-amz-request-payer", "if-match", "if-none-match", "if-modified-since",
                                         "if-unmodified-since", NULL };
    return name_is_one_of(name, names);
}

static bool field_is_header(struct slice name)
{
    static const char *const names[] = { "cache-control", "content-type", "content-disposition", "content-encoding",
                                         "content-language", "content-md5", "expires", "if-match", "if-none-match", NULL };
    static const char *const others[] = { "x-amz-algorithm", "x-amz-credential", "x-amz-date", "x-amz-signature",
                                          "x-amz-security-token", "x-amz-content-sha256", "x-amz-decoded-content-length",
                                          "x-amz-trailer", "x-amz-copy-source", "x-amz-expected-bucket-owner", NULL };
    return name_is_one_of(name, names) || s3_name_starts(name, "x-minio-") ||
           (s3_name_starts(name, "x-amz-") && !name_is_one_of(name, others));
}

/* <Tagging> to what x-amz-tagging holds. Another document has no tags (S3-SURFACE E30). */
static enum s3_error tagging_convert(struct arena *arena, struct slice document, struct slice *ret_value, struct s3_error_info *err)
{
    struct s3_xml_node *root;
    struct s3_tag *tags;
    size_t count;
    enum s3_error code = s3_xml_tree_read(arena, document, TAGGING_BYTES_MAX, &root, err);
    if (code == S3_ERROR_NONE && strcmp(root->name, "Tagging") != 0) {
        *ret_value = SLICE_EMPTY;
        return S3_ERROR_NONE;
    }
    if (code == S3_ERROR_NONE) {
        code = s3_xml_document(arena, document, TAGGING_BYTES_MAX, &s3_tagging_rule, &root, err);
    }
    if (code == S3_ERROR_NONE) {
        code = s3_tags_read(arena, s3_xml_child(root, "TagSet"), &tags, &count, err);
    }
    if (code == S3_ERROR_NONE) {
        code = s3_tags_check(tags, count, S3_OBJECT_TAGS_MAX, S3_ERROR_BAD_REQUEST, err);
    }
    if (code != S3_ERROR_NONE) {
        return code;
    }
    struct enc text = ENC_INIT;
    s3_tag_header_write(&text, tags, count);
    *ret_value = arena_copy(arena, enc_slice(&text));
    bool is_full = text.len > 0 && ret_value->data == NULL;
    enc_free(&text);
    return is_full ? s3_fail(err, S3_ERROR_MAX_MESSAGE_LENGTH_EXCEEDED, NULL) : S3_ERROR_NONE;
}

enum s3_error s3_form_key(const struct s3_form *form, struct slice *ret_key, struct s3_error_info *err)
{
    if (!s3_form_get(form, "key", ret_key)) {
        return s3_fail(err, S3_ERROR_USER_KEY_MUST_BE_SPECIFIED, NULL);
    }
    if (ret_key->len == 0) {
        return s3_fail_argument(err, "User key must have a length greater than 0.", "key", *ret_key);
    }
    if (ret_key->len > S3_KEY_BYTES_MAX) {
        return s3_fail(err, S3_ERROR_KEY_TOO_LONG, NULL);
    }
    return s3_key_valid(*ret_key) ? S3_ERROR_NONE : s3_fail_argument(err, "The key is not valid UTF-8.", "key", SLICE_EMPTY);
}

/* A form's fields are UTF-8, and HTTP's headers are Latin-1. Like AWS, this writes a blank for a character that Latin-1 lacks. */
static enum s3_error latin1_convert(struct arena *arena, struct slice *text, struct s3_error_info *err)
{
    uint8_t *bytes = arena_alloc(arena, text->len);
    size_t len = 0;
    if (bytes == NULL) {
        return s3_fail(err, S3_ERROR_MAX_POST_PRE_DATA_LENGTH_EXCEEDED, NULL);
    }
    for (size_t i = 0; i < text->len; i++) {
        const uint8_t byte = text->data[i];
        if (byte < 0x80) {
            bytes[len++] = byte;
        } else if (byte == 0xC2 || byte == 0xC3) {
            bytes[len++] = (uint8_t)(byte << 6 | (text->data[i + 1] & 0x3F));
        } else if (byte > 0xC3) {
            bytes[len++] = ' ';
        }
    }
    *text = slice_of(bytes, len);
    return S3_ERROR_NONE;
}

/* An empty text field of a form is as good as none; metadata may be empty. */
static enum s3_error field_convert(const struct s3_form_field *field, struct arena *arena, struct s3_header *headers, size_t *count,
                                   struct s3_error_info *err)
{
    struct s3_header header = { field->name, field->value };
    enum s3_error code = S3_ERROR_NONE;
    if (field->value.len == 0 && !s3_name_starts(field->name, "x-amz-meta-")) {
        return S3_ERROR_NONE;
    }
    if (s3_name_equal(field->name, "acl")) {
        header.name = slice_str("x-amz-acl");
    } else if (s3_name_equal(field->name, "tagging")) {
        header.name = slice_str("x-amz-tagging");
        code = tagging_convert(arena, field->value, &header.value, err);
    } else if ((s3_name_equal(field->name, "cache-control") || s3_name_equal(field->name, "content-disposition")) &&
               s3_utf8_valid(field->value)) {
        code = latin1_convert(arena, &header.value, err);
    } else if (!field_is_header(field->name)) {
        return S3_ERROR_NONE;
    }
    headers[(*count)++] = header;
    return code;
}

enum s3_error s3_form_headers(const struct s3_form *form, struct s3_request *request, struct s3_error_info *err)
{
    struct s3_header *headers = arena_alloc(request->arena, (request->header_count + form->field_count + 1) * sizeof(*headers));
    size_t count = 0;
    if (headers == NULL) {
        return s3_fail(err, S3_ERROR_MAX_POST_PRE_DATA_LENGTH_EXCEEDED, NULL);
    }
    enum s3_error code = s3_form_key(form, &request->key, err);
    for (size_t i = 0; i < request->header_count; i++) {
        if (header_stays(request->headers[i].name)) {
            headers[count++] = request->headers[i];
        }
    }
    for (size_t i = 0; i < form->field_count && code == S3_ERROR_NONE; i++) {
        code = field_convert(&form->fields[i], request->arena, headers, &count, err);
    }
    request->headers = headers;
    request->header_count = count;
    return code;
}
