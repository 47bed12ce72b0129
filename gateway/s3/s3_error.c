#include "gateway/s3/s3_error.h"

#include "common/base/assert.h"
#include "gateway/s3/documents/s3_xml_write.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

static const struct {
    const char *code;
    int status;
    const char *text;
} s3_errors[S3_ERROR_COUNT] = {
    [S3_ERROR_NONE] = { "None", 200, "" },
#define X(name, code, status, text) [S3_ERROR_##name] = { code, status, text },
    S3_ERROR_MAP(X)
#undef X
};

const char *s3_error_code(enum s3_error code)
{
    ASSERT(code < S3_ERROR_COUNT);
    return s3_errors[code].code;
}

const char *s3_error_text(enum s3_error code)
{
    ASSERT(code < S3_ERROR_COUNT);
    return s3_errors[code].text;
}

int s3_error_status(enum s3_error code)
{
    ASSERT(code < S3_ERROR_COUNT);
    return s3_errors[code].status;
}

const char *s3_error_told_code(const struct s3_error_info *err)
{
    return err->given_code != NULL ? err->given_code : s3_error_code(err->code);
}

unsigned s3_error_told_status(const struct s3_error_info *err)
{
    return err->given_status != 0 ? err->given_status : (unsigned)s3_error_status(err->code);
}

enum s3_error s3_fail(struct s3_error_info *err, enum s3_error code, const char *message)
{
    ASSERT(code != S3_ERROR_NONE);
    if (err != NULL) {
        *err = (struct s3_error_info){ .code = code, .message = message };
    }
    return code;
}

enum s3_error s3_fail_argument(struct s3_error_info *err, const char *message, const char *name,
                               struct slice value)
{
    enum s3_error code = s3_fail(err, S3_ERROR_INVALID_ARGUMENT, message);
    s3_error_add(err, "ArgumentName", slice_str(name));
    s3_error_add(err, "ArgumentValue", value);
    return code;
}

enum s3_error s3_fail_xml(struct s3_error_info *err, const char *format, ...)
{
    const enum s3_error code = s3_fail(err, S3_ERROR_MALFORMED_XML, NULL);
    if (err != NULL) {
        va_list arguments;
        va_start(arguments, format);
        (void)vsnprintf(err->detail, sizeof(err->detail), format, arguments); /* it may be cut short */
        va_end(arguments);
    }
    return code;
}

void s3_error_add(struct s3_error_info *err, const char *name, struct slice value)
{
    if (err != NULL && err->extra_count < S3_ERROR_EXTRAS_MAX) {
        err->extras[err->extra_count++] = (struct s3_error_extra){ name, value };
    }
}

void s3_error_add_number(struct s3_error_info *err, struct arena *arena, const char *name, uint64_t value)
{
    const char *text = arena_format(arena, "%" PRIu64, value);
    if (text != NULL) { /* an element less, when the arena is full */
        s3_error_add(err, name, slice_str(text));
    }
}

static void error_fields(struct enc *out, const struct s3_error_info *err)
{
    s3_xml_element_str(out, "Code", s3_error_told_code(err));
    s3_xml_open(out, "Message");
    s3_xml_text(out, slice_str(err->message != NULL ? err->message : s3_error_text(err->code)));
    if (err->detail[0] != '\0') {
        s3_xml_raw(out, ": ");
        s3_xml_text(out, slice_str(err->detail));
    }
    s3_xml_close(out, "Message");
    for (size_t i = 0; i < err->extra_count; i++) {
        s3_xml_element(out, err->extras[i].name, err->extras[i].value);
    }
}

void s3_error_write_control(struct enc *out, const struct s3_error_info *err, struct slice request_id, struct slice host_id)
{
    s3_xml_raw(out, "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<ErrorResponse><Error>");
    error_fields(out, err);
    s3_xml_raw(out, "</Error>");
    s3_xml_element(out, "RequestId", request_id);
    s3_xml_element(out, "HostId", host_id);
    s3_xml_raw(out, "</ErrorResponse>");
}

void s3_error_write(struct enc *out, const struct s3_error_info *err, struct slice resource,
                    struct slice request_id, struct slice host_id)
{
    s3_xml_raw(out, "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<Error>");
    error_fields(out, err);
    if (resource.len > 0) {
        s3_xml_element(out, "Resource", resource);
    }
    s3_xml_element(out, "RequestId", request_id);
    s3_xml_element(out, "HostId", host_id);
    s3_xml_raw(out, "</Error>");
}
