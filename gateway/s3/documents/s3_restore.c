#include "gateway/s3/documents/s3_restore.h"

#include "gateway/s3/documents/s3_lifecycle_rules.h"
#include "gateway/s3/documents/s3_xml_schema.h"

#define SPEEDS "Expedited|Standard|Bulk"

static const struct s3_xml_rule job_fields[] = {
    { .name = "Tier", .min = 1, .max = 1, .kind = S3_XML_ENUM, .values = SPEEDS },
    S3_XML_RULES_END,
};

static const struct s3_xml_rule request_fields[] = {
    { .name = "Days",
      .max = 1,
      .kind = S3_XML_INTEGER,
      .low = 1,
      .high = S3_RESTORE_DAYS_MAX,
      .code = S3_ERROR_INVALID_ARGUMENT,
      .message = "Days must be between 1 and 30000." },
    { .name = "GlacierJobParameters", .max = 1, .kind = S3_XML_GROUP, .children = job_fields },
    { .name = "Tier", .max = 1, .kind = S3_XML_ENUM, .values = SPEEDS },
    { .name = "Description", .max = 1, .kind = S3_XML_TEXT },
    { .name = "Type", .max = 1, .kind = S3_XML_ENUM, .values = "SELECT" },
    { .name = "SelectParameters", .max = 1, .kind = S3_XML_ANY },
    { .name = "OutputLocation", .max = 1, .kind = S3_XML_ANY },
    S3_XML_RULES_END,
};

static const struct s3_xml_rule request_rule = { .name = "RestoreRequest", .kind = S3_XML_GROUP, .children = request_fields };

static enum s3_restore_speed speed_of(const struct s3_xml_node *root)
{
    const struct s3_xml_node *job = s3_xml_child(root, "GlacierJobParameters");
    const struct slice name = s3_xml_child_text(job != NULL ? job : root, "Tier");
    if (slice_equal_str(name, "Expedited")) {
        return S3_RESTORE_EXPEDITED;
    }
    return slice_equal_str(name, "Bulk") ? S3_RESTORE_BULK : S3_RESTORE_STANDARD;
}

enum s3_error s3_restore_read(struct arena *arena, struct slice body, struct s3_restore *ret, struct s3_error_info *err)
{
    struct s3_xml_node *root;
    const enum s3_error code = s3_xml_document(arena, body, S3_RESTORE_BYTES_MAX, &request_rule, &root, err);
    if (code != S3_ERROR_NONE) {
        return code;
    }
    if (s3_xml_child(root, "Type") != NULL || s3_xml_child(root, "SelectParameters") != NULL ||
        s3_xml_child(root, "OutputLocation") != NULL) {
        return s3_fail(err, S3_ERROR_NOT_IMPLEMENTED, "SELECT requests and OutputLocation are not supported.");
    }
    const struct s3_xml_node *days = s3_xml_child(root, "Days");
    if (days == NULL) {
        return s3_fail(err, S3_ERROR_INVALID_REQUEST, "A restore request must have the element Days.");
    }
    *ret = (struct s3_restore){ .days = (uint32_t)s3_xml_integer(days), .speed = speed_of(root) };
    return S3_ERROR_NONE;
}

uint64_t s3_restore_expiry_ms(uint64_t wall_ms, uint32_t days, uint64_t day_ms)
{
    const uint64_t length_ms = day_ms != 0 ? day_ms : LIFECYCLE_DAY_MS;
    return ((wall_ms + length_ms - 1) / length_ms + days) * length_ms;
}
