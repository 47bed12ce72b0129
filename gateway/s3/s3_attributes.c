#include "gateway/s3/s3_attributes.h"

#include "gateway/s3/documents/s3_xml_write.h"

static const struct {
    const char *name;
    enum s3_attribute attribute;
} attribute_names[] = {
    { "ETag", S3_ATTRIBUTE_ETAG },
    { "Checksum", S3_ATTRIBUTE_CHECKSUM },
    { "ObjectParts", S3_ATTRIBUTE_OBJECT_PARTS },
    { "StorageClass", S3_ATTRIBUTE_STORAGE_CLASS },
    { "ObjectSize", S3_ATTRIBUTE_OBJECT_SIZE },
};

/* ---- the request ---- */

static bool attribute_add(struct slice name, unsigned *wanted)
{
    for (size_t i = 0; i < sizeof(attribute_names) / sizeof(attribute_names[0]); i++) {
        if (slice_equal_str(name, attribute_names[i].name)) {
            *wanted |= (unsigned)attribute_names[i].attribute;
            return true;
        }
    }
    return false;
}

static bool attributes_add(struct slice list, unsigned *wanted)
{
    for (bool more = true; more;) {
        const uint8_t *comma = list.len > 0 ? memchr(list.data, ',', list.len) : NULL;
        size_t len = comma == NULL ? list.len : (size_t)(comma - list.data);
        if (!attribute_add(s3_trim(slice_of(list.data, len)), wanted)) {
            return false;
        }
        list = slice_skip(list, len + 1);
        more = comma != NULL;
    }
    return true;
}

static enum s3_error number_read(const struct s3_request *request, const char *header, uint32_t *ret_number,
                                 struct s3_error_info *err)
{
    struct slice text;
    uint32_t number = 0;
    if (!s3_value_get(request, header, &text)) {
        return S3_ERROR_NONE;
    }
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < '0' || text.data[i] > '9' || i >= 9) {
            return s3_fail_argument(err, "The value is not a whole number.", header, text);
        }
        number = number * 10 + (uint32_t)(text.data[i] - '0');
    }
    if (text.len == 0) {
        return s3_fail_argument(err, "The value is not a whole number.", header, text);
    }
    *ret_number = number;
    return S3_ERROR_NONE;
}

enum s3_error s3_attributes_request_read(const struct s3_request *request, struct s3_attributes_request *ret,
                                         struct s3_error_info *err)
{
    static const char header[] = "x-amz-object-attributes";
    struct s3_attributes_request wanted = { .max_parts = S3_ATTRIBUTE_PARTS_MAX };
    struct slice name, value;
    for (size_t cursor = 0; s3_value_next(request, &cursor, &name, &value);) {
        if (s3_name_equal(name, header) && value.len > 0 && !attributes_add(value, &wanted.wanted)) {
            return s3_fail_argument(err, "Invalid attribute name specified.", header, value);
        }
    }
    if (wanted.wanted == 0) {
        return s3_fail(err, S3_ERROR_INVALID_REQUEST, "The x-amz-object-attributes header specifying the attributes to be retrieved is "
                                                      "either missing or empty");
    }
    enum s3_error code = number_read(request, "x-amz-max-parts", &wanted.max_parts, err);
    if (code == S3_ERROR_NONE) {
        code = number_read(request, "x-amz-part-number-marker", &wanted.part_marker, err);
    }
    if (code == S3_ERROR_NONE) {
        wanted.max_parts = wanted.max_parts < S3_ATTRIBUTE_PARTS_MAX ? wanted.max_parts : S3_ATTRIBUTE_PARTS_MAX;
        *ret = wanted;
    }
    return code;
}

/* ---- the answer ---- */

/* Here composite values have no -N. */
static void result_digest(struct enc *out, const struct checksum_value *value)
{
    struct checksum_value bare = *value;
    char text[CHECKSUM_TEXT_BYTES];
    if (value->kind != CHECKSUM_NONE) {
        bare.type = CHECKSUM_FULL_OBJECT;
        (void)checksum_format(&bare, text); /* the length is not needed */
        s3_xml_element_str(out, checksum_element(value->kind), text);
    }
}

static void result_checksum(struct enc *out, const struct checksum_value *value)
{
    if (value->kind != CHECKSUM_NONE) {
        s3_xml_open(out, "Checksum");
        result_digest(out, value);
        s3_xml_element_str(out, "ChecksumType", checksum_type_name(value->type));
        s3_xml_close(out, "Checksum");
    }
}

static void result_part_list(struct enc *out, const struct s3_attributes_result *result)
{
    s3_xml_element_u64(out, "PartNumberMarker", result->request->part_marker);
    s3_xml_element_u64(out, "NextPartNumberMarker", result->part_count > 0 ? result->parts[result->part_count - 1].number : 0);
    s3_xml_element_u64(out, "MaxParts", result->request->max_parts);
    s3_xml_element_bool(out, "IsTruncated", result->is_truncated);
    for (size_t i = 0; i < result->part_count; i++) {
        s3_xml_open(out, "Part");
        s3_xml_element_u64(out, "PartNumber", result->parts[i].number);
        s3_xml_element_u64(out, "Size", result->parts[i].bytes);
        result_digest(out, &result->parts[i].checksum);
        s3_xml_close(out, "Part");
    }
}

static void result_parts(struct enc *out, const struct s3_attributes_result *result)
{
    if (result->parts_count == 0) {
        return;
    }
    s3_xml_open(out, "ObjectParts");
    s3_xml_element_u64(out, "PartsCount", result->parts_count);
    if (result->lists_parts) {
        result_part_list(out, result);
    }
    s3_xml_close(out, "ObjectParts");
}

void s3_result_attributes(struct enc *out, const struct s3_attributes_result *result)
{
    unsigned wanted = result->request->wanted;
    s3_xml_root(out, "GetObjectAttributesResponse");
    if (wanted & S3_ATTRIBUTE_ETAG) {
        s3_xml_element(out, "ETag", result->etag);
    }
    if (wanted & S3_ATTRIBUTE_CHECKSUM) {
        result_checksum(out, &result->checksum);
    }
    if (wanted & S3_ATTRIBUTE_OBJECT_PARTS) {
        result_parts(out, result);
    }
    if (wanted & S3_ATTRIBUTE_STORAGE_CLASS) {
        s3_xml_element(out, "StorageClass", result->storage_class);
    }
    if (wanted & S3_ATTRIBUTE_OBJECT_SIZE) {
        s3_xml_element_u64(out, "ObjectSize", result->bytes);
    }
    s3_xml_close(out, "GetObjectAttributesResponse");
}
