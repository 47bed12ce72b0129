#include "gateway/s3/documents/s3_inventory.h"

#include "gateway/s3/documents/s3_documents.h"
#include "gateway/s3/s3_name.h"

#define ARN "arn:aws:s3:::"

const char *inventory_field(enum inventory_column column)
{
    static const char *const fields[] = {
#define X(name, field, parquet, type) field,
        INVENTORY_COLUMNS(X)
#undef X
    };
    return fields[column];
}

/* False: a field of the document's table that has no column here. */
static bool columns_read(const struct s3_xml_node *root, uint32_t *ret_columns)
{
    *ret_columns = INVENTORY_BIT(INVENTORY_BUCKET) | INVENTORY_BIT(INVENTORY_KEY);
    if (slice_equal_str(s3_xml_child_text(root, "IncludedObjectVersions"), "All")) {
        *ret_columns |= INVENTORY_BIT(INVENTORY_VERSION) | INVENTORY_BIT(INVENTORY_IS_LATEST) | INVENTORY_BIT(INVENTORY_IS_MARKER);
    }
    const struct s3_xml_node *field = s3_xml_child(s3_xml_child(root, "OptionalFields"), "Field");
    for (; field != NULL; field = s3_xml_again(field)) {
        unsigned column = INVENTORY_SIZE;
        while (column < INVENTORY_COLUMN_COUNT && !slice_equal_str(field->text, inventory_field(column))) {
            column++;
        }
        if (column == INVENTORY_COLUMN_COUNT) {
            return false;
        }
        *ret_columns |= INVENTORY_BIT(column);
    }
    return true;
}

static bool encryption_read(const struct s3_xml_node *encryption, struct s3_inventory *ret)
{
    const struct s3_xml_node *s3 = s3_xml_child(encryption, "SSE-S3"), *kms = s3_xml_child(encryption, "SSE-KMS");
    ret->mode = s3 != NULL ? SSE_S3 : kms != NULL ? SSE_KMS : SSE_NONE;
    ret->key_id = s3_xml_child_text(kms, "KeyId");
    return kms == NULL || (s3 == NULL && ret->key_id.len > 0 && ret->key_id.len <= SSE_KEY_ID_BYTES_MAX);
}

/* One slash behind the prefix, whether it came with one or not: Hadoop cannot name a key with two. */
static struct slice folder_of(struct arena *arena, struct slice prefix, struct slice source, struct slice id)
{
    const char *slash = prefix.len > 0 && prefix.data[prefix.len - 1] != '/' ? "/" : "";
    const char *text = arena_format(arena, "%.*s%s%.*s/%.*s/", (int)prefix.len, prefix.len > 0 ? (const char *)prefix.data : "", slash,
                                    (int)source.len, (const char *)source.data, (int)id.len, (const char *)id.data);
    return text != NULL ? slice_str(text) : SLICE_EMPTY;
}

enum s3_error s3_inventory_of(struct arena *arena, const struct s3_xml_node *root, struct slice source, struct s3_inventory *ret,
                              struct s3_error_info *err)
{
    const struct s3_xml_node *destination = s3_xml_child(s3_xml_child(root, "Destination"), "S3BucketDestination");
    *ret = (struct s3_inventory){
        .is_enabled = s3_xml_true(s3_xml_child(root, "IsEnabled")),
        .is_weekly = slice_equal_str(s3_xml_child_text(s3_xml_child(root, "Schedule"), "Frequency"), "Weekly"),
        .is_parquet = slice_equal_str(s3_xml_child_text(destination, "Format"), "Parquet"),
        .prefix = s3_xml_child_text(s3_xml_child(root, "Filter"), "Prefix"),
        .bucket = slice_skip(s3_xml_child_text(destination, "Bucket"), strlen(ARN)),
        .account = s3_xml_child_text(destination, "AccountId"),
        .folder = folder_of(arena, s3_xml_child_text(destination, "Prefix"), source, s3_xml_child_text(root, "Id")),
    };
    if (slice_equal_str(s3_xml_child_text(destination, "Format"), "ORC")) {
        return s3_fail(err, S3_ERROR_NOT_IMPLEMENTED, "Inventories in ORC are not supported: use CSV or Parquet.");
    }
    if (!encryption_read(s3_xml_child(destination, "Encryption"), ret)) {
        return s3_fail_argument(err, "Encryption must have either SSE-S3, or SSE-KMS with a KeyId of up to 2048 bytes", "Encryption",
                                SLICE_EMPTY);
    }
    if (!columns_read(root, &ret->columns)) {
        return s3_fail(err, S3_ERROR_NOT_IMPLEMENTED,
                       "The fields for Intelligent-Tiering and for event holds are not supported: leave them out.");
    }
    if (!s3_bucket_name_valid(ret->bucket)) {
        return s3_fail(err, S3_ERROR_INVALID_S3_DESTINATION_BUCKET,
                       "The destination must be " ARN " followed by a bucket name, without a prefix.");
    }
    bool is_long = ret->folder.len == 0 || ret->folder.len + strlen(INVENTORY_LONGEST_KEY) > S3_KEY_BYTES_MAX;
    if (is_long || ret->prefix.len > S3_KEY_BYTES_MAX) {
        return s3_fail_argument(err, "Keys with this prefix would be longer than 1024 bytes", "Prefix",
                                is_long ? s3_xml_child_text(destination, "Prefix") : ret->prefix);
    }
    return S3_ERROR_NONE;
}

enum s3_error s3_inventory_read(struct arena *arena, struct slice stored, struct slice source, struct s3_inventory *ret)
{
    struct s3_error_info err = S3_ERROR_INFO_INIT;
    struct s3_xml_node *root;
    enum s3_error code = s3_document_read(arena, stored, S3_XML_BYTES_MAX, &s3_document_inventory, &root, &err);
    return code == S3_ERROR_NONE ? s3_inventory_of(arena, root, source, ret, &err) : code;
}
