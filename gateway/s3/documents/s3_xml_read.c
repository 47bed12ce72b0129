#include "gateway/s3/documents/s3_xml_read.h"

#include "gateway/s3/s3_condition.h"
#include "gateway/s3/s3_multipart.h"
#include "gateway/s3/s3_time.h"

/* One struct for each of `count` children; never NULL for none. */
static void *read_items(struct arena *arena, size_t count, size_t bytes, struct s3_error_info *err)
{
    void *items = arena_zalloc(arena, count * bytes + 1);
    if (items == NULL) {
        (void)s3_fail(err, S3_ERROR_MAX_MESSAGE_LENGTH_EXCEEDED, NULL); /* returned by the caller */
    }
    return items;
}

/* CompleteMultipartUpload{Part[]{PartNumber,ETag,Checksum*}} */

static const struct s3_xml_rule part_rules[] = {
    { .name = "PartNumber", .min = 1, .max = 1, .kind = S3_XML_TOKEN },
    { .name = "ETag", .min = 1, .max = 1, .kind = S3_XML_TOKEN },
#define CHECKSUM(suffix) { .name = "Checksum" suffix, .max = 1, .kind = S3_XML_TOKEN }
    CHECKSUM("CRC32"), CHECKSUM("CRC32C"), CHECKSUM("CRC64NVME"), CHECKSUM("SHA1"), CHECKSUM("SHA256"), CHECKSUM("SHA512"),
    CHECKSUM("MD5"), CHECKSUM("XXHASH64"), CHECKSUM("XXHASH3"), CHECKSUM("XXHASH128"),
#undef CHECKSUM
    S3_XML_RULES_END
};
static const struct s3_xml_rule parts_rules[] = {
    { .name = "Part", .max = S3_PARTS_MAX, .kind = S3_XML_GROUP, .children = part_rules }, S3_XML_RULES_END
};
static const struct s3_xml_rule complete_rule = { .name = "CompleteMultipartUpload", .children = parts_rules };

static enum s3_error read_checksum(const struct s3_xml_node *part, struct checksum_value *ret, struct s3_error_info *err)
{
    for (const struct s3_xml_node *field = part->child; field != NULL; field = field->next) {
        struct slice name = slice_str(field->name);
        if (!slice_starts(name, slice_str("Checksum"))) {
            continue;
        }
        if (ret->kind != CHECKSUM_NONE) {
            return s3_fail_argument(err, "A part can have only one checksum.", field->name, field->text);
        }
        enum checksum_kind kind = checksum_by_name(slice_skip(name, strlen("Checksum")));
        if (kind == CHECKSUM_NONE || !checksum_parse(kind, field->text, ret)) {
            return s3_fail_argument(err, "The checksum of a part is not valid.", field->name, field->text);
        }
    }
    return S3_ERROR_NONE;
}

static enum s3_error read_part(const struct s3_xml_node *node, struct s3_complete_part *part, struct s3_error_info *err)
{
    part->etag = s3_etag_bare(s3_xml_child_text(node, "ETag"));
    if (!s3_part_number_parse(s3_xml_child_text(node, "PartNumber"), &part->number)) {
        return s3_fail(err, S3_ERROR_INVALID_ARGUMENT, "Part number must be an integer between 1 and 10000, inclusive");
    }
    return read_checksum(node, &part->checksum, err);
}

enum s3_error s3_xml_read_complete(struct arena *arena, struct slice body, struct s3_complete_request *ret,
                                   struct s3_error_info *err)
{
    struct s3_xml_node *root;
    enum s3_error code = s3_xml_document(arena, body, S3_XML_COMPLETE_BYTES_MAX, &complete_rule, &root, err);
    if (code != S3_ERROR_NONE) {
        return code;
    }
    ret->part_count = 0;
    ret->parts = read_items(arena, s3_xml_count(root, "Part"), sizeof(*ret->parts), err);
    if (ret->parts == NULL) {
        return S3_ERROR_MAX_MESSAGE_LENGTH_EXCEEDED;
    }
    for (const struct s3_xml_node *part = root->child; part != NULL && code == S3_ERROR_NONE; part = part->next) {
        code = read_part(part, &ret->parts[ret->part_count++], err);
    }
    return code;
}

/* Delete{Quiet,Object[]{Key,VersionId,ETag,LastModifiedTime,Size}} */

static const struct s3_xml_rule entry_rules[] = {
    { .name = "Key", .min = 1, .max = 1, .kind = S3_XML_TEXT }, /* white space is part of a key */
    { .name = "VersionId", .max = 1, .kind = S3_XML_TOKEN },
    { .name = "ETag", .max = 1, .kind = S3_XML_TOKEN },
    { .name = "LastModifiedTime", .max = 1, .kind = S3_XML_TOKEN },
    { .name = "Size", .max = 1, .kind = S3_XML_INTEGER },
    S3_XML_RULES_END
};
static const struct s3_xml_rule delete_rules[] = {
    { .name = "Object", .min = 1, .max = S3_DELETE_OBJECTS_MAX, .kind = S3_XML_GROUP, .children = entry_rules },
    { .name = "Quiet", .max = 1, .kind = S3_XML_BOOLEAN },
    S3_XML_RULES_END
};
static const struct s3_xml_rule delete_rule = { .name = "Delete", .children = delete_rules };

static enum s3_error read_entry(const struct s3_xml_node *node, struct s3_delete_entry *entry, struct s3_error_info *err)
{
    struct slice modified = s3_xml_child_text(node, "LastModifiedTime");
    const struct s3_xml_node *size = s3_xml_child(node, "Size");
    *entry = (struct s3_delete_entry){
        .key = s3_xml_child_text(node, "Key"),
        .version_id = s3_xml_child_text(node, "VersionId"),
        .etag = s3_etag_bare(s3_xml_child_text(node, "ETag")),
        .has_size = size != NULL,
        .size = s3_xml_integer(size),
        .has_modified = s3_xml_child(node, "LastModifiedTime") != NULL,
    };
    bool is_empty = s3_xml_child(node, "ETag") != NULL && entry->etag.len == 0; /* must not make the delete unconditional */
    if (entry->key.len == 0 || is_empty) {
        return s3_fail_xml(err, "an <Object> has an empty <%s>", is_empty ? "ETag" : "Key");
    }
    if (entry->has_modified && !s3_time_parse_http(modified, &entry->modified_ms) && !s3_time_parse_iso(modified, &entry->modified_ms)) {
        return s3_fail_xml(err, "<LastModifiedTime> is '%.*s', which is not a date", S3_SHOWN(modified));
    }
    return S3_ERROR_NONE;
}

enum s3_error s3_xml_read_delete(struct arena *arena, struct slice body, struct s3_delete_request *ret,
                                 struct s3_error_info *err)
{
    struct s3_xml_node *root;
    enum s3_error code = s3_xml_document(arena, body, S3_XML_DELETE_BYTES_MAX, &delete_rule, &root, err);
    if (code != S3_ERROR_NONE) {
        return code;
    }
    ret->quiet = s3_xml_true(s3_xml_child(root, "Quiet"));
    ret->entry_count = 0;
    ret->entries = read_items(arena, s3_xml_count(root, "Object"), sizeof(*ret->entries), err);
    if (ret->entries == NULL) {
        return S3_ERROR_MAX_MESSAGE_LENGTH_EXCEEDED;
    }
    const struct s3_xml_node *object = s3_xml_child(root, "Object");
    for (; object != NULL && code == S3_ERROR_NONE; object = s3_xml_again(object)) {
        code = read_entry(object, &ret->entries[ret->entry_count++], err);
    }
    return code;
}

/* CreateBucketConfiguration{LocationConstraint,Tags[Tag]} */

static const struct s3_xml_rule create_tags[] = {
    { .name = "Tag", .max = S3_XML_MANY, .kind = S3_XML_GROUP, .children = s3_tag_fields }, S3_XML_RULES_END
};
static const struct s3_xml_rule create_rules[] = {
    { .name = "LocationConstraint", .max = 1, .kind = S3_XML_TOKEN },
    { .name = "Tags", .max = 1, .kind = S3_XML_GROUP, .children = create_tags },
    S3_XML_RULES_END
};
static const struct s3_xml_rule create_rule = { .name = "CreateBucketConfiguration", .children = create_rules };

enum s3_error s3_xml_read_create_bucket(struct arena *arena, struct slice body, struct s3_create_bucket_request *ret,
                                        struct s3_error_info *err)
{
    struct s3_xml_node *root;
    *ret = (struct s3_create_bucket_request){ .location = SLICE_EMPTY };
    if (s3_xml_blank(body) && body.len <= S3_XML_BYTES_MAX) {
        return S3_ERROR_NONE;
    }
    enum s3_error code = s3_xml_tree_read(arena, body, S3_XML_BYTES_MAX, &root, err);
    if (code != S3_ERROR_NONE) {
        return code;
    }
    if (s3_xml_child(root, "Location") != NULL || s3_xml_child(root, "Bucket") != NULL) {
        return s3_fail(err, S3_ERROR_NOT_IMPLEMENTED, NULL);
    }
    code = s3_xml_check(root, &create_rule, err);
    if (code != S3_ERROR_NONE) {
        return code;
    }
    ret->location = s3_xml_child_text(root, "LocationConstraint");
    code = s3_tags_read(arena, s3_xml_child(root, "Tags"), &ret->tags, &ret->tag_count, err);
    code = code == S3_ERROR_NONE ? s3_tags_check_stale(ret->tags, ret->tag_count, err) : code;
    return code == S3_ERROR_NONE ? s3_tags_check(ret->tags, ret->tag_count, S3_BUCKET_TAGS_MAX, S3_ERROR_BAD_REQUEST, err) : code;
}

/* VersioningConfiguration{Status,MfaDelete} */

static const struct s3_xml_rule versioning_rules[] = {
    { .name = "Status", .max = 1, .kind = S3_XML_ENUM, .values = "Enabled|Suspended" },
    { .name = "MfaDelete", .max = 1, .kind = S3_XML_ENUM, .values = "Enabled|Disabled" },
    S3_XML_REFUSED("ExcludedPrefixes", "expire such versions with 'mc ilm rule add --prefix PREFIX --noncurrent-expire-days 1'."),
    S3_XML_REFUSED("ExcludeFolders", "enable versioning for the whole bucket."),
    S3_XML_RULES_END
};
static const struct s3_xml_rule versioning_rule = { .name = "VersioningConfiguration", .children = versioning_rules };

enum s3_error s3_xml_read_versioning(struct arena *arena, struct slice body, enum s3_versioning *ret,
                                     struct s3_error_info *err)
{
    struct s3_xml_node *root;
    enum s3_error code = s3_xml_document(arena, body, S3_XML_BYTES_MAX, &versioning_rule, &root, err);
    if (code != S3_ERROR_NONE) {
        return code;
    }
    if (slice_equal_str(s3_xml_child_text(root, "MfaDelete"), "Enabled")) {
        return s3_fail(err, S3_ERROR_NOT_IMPLEMENTED, NULL);
    }
    if (s3_xml_child(root, "Status") == NULL) {
        return s3_fail(err, S3_ERROR_ILLEGAL_VERSIONING_CONFIGURATION, NULL);
    }
    *ret = slice_equal_str(s3_xml_child_text(root, "Status"), "Enabled") ? S3_VERSIONING_ENABLED : S3_VERSIONING_SUSPENDED;
    return S3_ERROR_NONE;
}
