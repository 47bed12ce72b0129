#include "gateway/s3/s3_tags.h"

#include "gateway/s3/s3_request.h"

#include <unicode/uchar.h>
#include <unicode/utf8.h>

const struct s3_xml_rule s3_tag_fields[] = {
    { .name = "Key", .min = 1, .max = 1, .kind = S3_XML_TEXT },
    { .name = "Value", .min = 1, .max = 1, .kind = S3_XML_TEXT },
    S3_XML_RULES_END
};
static const struct s3_xml_rule tag_set[] = {
    { .name = "Tag", .max = S3_XML_MANY, .kind = S3_XML_GROUP, .children = s3_tag_fields }, S3_XML_RULES_END
};
static const struct s3_xml_rule tagging[] = {
    { .name = "TagSet", .max = 1, /* none: no tags (S3-SURFACE E5) */
       .kind = S3_XML_GROUP, .children = tag_set }, S3_XML_RULES_END
};
const struct s3_xml_rule s3_tagging_rule = { .name = "Tagging", .children = tagging };

enum s3_error s3_tags_read(struct arena *arena, const struct s3_xml_node *parent, struct s3_tag **ret, size_t *ret_count,
                           struct s3_error_info *err)
{
    size_t count = 0;
    struct s3_tag *tags = arena_alloc(arena, s3_xml_count(parent, "Tag") * sizeof(*tags) + 1);
    if (tags == NULL) {
        return s3_fail(err, S3_ERROR_MAX_MESSAGE_LENGTH_EXCEEDED, NULL);
    }
    for (const struct s3_xml_node *tag = s3_xml_child(parent, "Tag"); tag != NULL; tag = s3_xml_again(tag)) {
        tags[count++] = (struct s3_tag){ s3_xml_child_text(tag, "Key"), s3_xml_child_text(tag, "Value") };
    }
    *ret = tags;
    *ret_count = count;
    return S3_ERROR_NONE;
}

static const struct s3_xml_rule request_fields[] = {
    { .name = "Tags", .min = 1, .max = 1, .kind = S3_XML_GROUP, .children = tag_set }, S3_XML_RULES_END
};
static const struct s3_xml_rule request_rule = { .name = "TagResourceRequest", .children = request_fields };

enum s3_error s3_tags_read_request(struct arena *arena, struct slice body, struct s3_tag **ret, size_t *ret_count,
                                   struct s3_error_info *err)
{
    struct s3_xml_node *root;
    enum s3_error code = s3_xml_document(arena, body, S3_XML_BYTES_MAX, &request_rule, &root, err);
    return code == S3_ERROR_NONE ? s3_tags_read(arena, s3_xml_child(root, "Tags"), ret, ret_count, err) : code;
}

/* Letters, numbers and spaces of every script, and the marks that some can't be written without. */
static bool character_fits(UChar32 c)
{
    const uint32_t categories = U_GC_L_MASK | U_GC_M_MASK | U_GC_N_MASK | U_GC_Z_MASK;
    return (U_GET_GC_MASK(c) & categories) != 0 || (c > 0 && c < 0x80 && strchr("+-=._:/@", c) != NULL);
}

static bool text_fits(struct slice text, size_t characters_max)
{
    size_t count = 0;
    for (size_t i = 0; i < text.len; count++) {
        UChar32 c;
        U8_NEXT(text.data, i, text.len, c); /* below 0: no UTF-8 */
        if (!character_fits(c)) {
            return false;
        }
    }
    return count <= characters_max;
}

static enum s3_error invalid_tag(struct s3_error_info *err, const char *message, struct slice key)
{
    enum s3_error code = s3_fail(err, S3_ERROR_INVALID_TAG, message);
    s3_error_add(err, "TagKey", key);
    return code;
}

static enum s3_error tag_check(const struct s3_tag *tag, struct s3_error_info *err)
{
    if (tag->key.len == 0 || !text_fits(tag->key, S3_TAG_KEY_MAX)) {
        return invalid_tag(err, "The TagKey you have provided is invalid", tag->key);
    }
    if (s3_name_starts(tag->key, "aws:")) {
        return invalid_tag(err, "System tags cannot be added/updated by requester", tag->key);
    }
    if (!text_fits(tag->value, S3_TAG_VALUE_MAX)) {
        const enum s3_error code = invalid_tag(err, "The TagValue you have provided is invalid", tag->key);
        s3_error_add(err, "TagValue", tag->value);
        return code;
    }
    return S3_ERROR_NONE;
}

enum s3_error s3_tags_check(const struct s3_tag *tags, size_t count, size_t max, enum s3_error too_many,
                            struct s3_error_info *err)
{
    if (count > max) {
        return s3_fail(err, too_many, max == S3_OBJECT_TAGS_MAX ? "Object tags cannot be greater than 10"
                                                                : "Bucket tag count cannot be greater than 50");
    }
    for (size_t i = 0; i < count; i++) {
        enum s3_error code = tag_check(&tags[i], err);
        if (code != S3_ERROR_NONE) {
            return code;
        }
        for (size_t j = 0; j < i; j++) {
            if (slice_equal(tags[i].key, tags[j].key)) {
                return invalid_tag(err, "Cannot provide multiple Tags with the same key", tags[i].key);
            }
        }
    }
    return S3_ERROR_NONE;
}

/* False: it is there, and no number of seconds. */
static bool stale_read(const struct s3_tag *tags, size_t count, unsigned *ret_seconds)
{
    struct slice text = slice_str("0");
    unsigned seconds = 0;
    for (size_t i = 0; i < count; i++) {
        text = slice_equal_str(tags[i].key, S3_STALE_TAG) ? tags[i].value : text;
    }
    for (size_t i = 0; i < text.len; i++) {
        unsigned digit = (unsigned)text.data[i] - '0';
        seconds = seconds * 10 + digit;
        if (digit > 9 || seconds > S3_STALE_SECONDS_MAX) {
            return false;
        }
    }
    *ret_seconds = seconds;
    return text.len > 0;
}

enum s3_error s3_tags_check_stale(const struct s3_tag *tags, size_t count, struct s3_error_info *err)
{
    unsigned seconds;
    return stale_read(tags, count, &seconds)
               ? S3_ERROR_NONE
               : invalid_tag(err, "The value of " S3_STALE_TAG " must be a whole number from 0 to 300", slice_str(S3_STALE_TAG));
}

unsigned s3_tags_stale_seconds(const struct s3_tag *tags, size_t count)
{
    unsigned seconds;
    return stale_read(tags, count, &seconds) ? seconds : 0;
}
