/* Documents that a bucket may have many of, each with an id: analytics, metrics, inventory, intelligent tiering. */
#include "gateway/s3/documents/s3_documents.h"

#include "gateway/s3/s3_tags.h"

#define ID { .name = "Id", .min = 1, .max = 1, .kind = S3_XML_TOKEN, .low = 1, .code = S3_ERROR_INVALID_ARGUMENT }
#define PREFIX { .name = "Prefix", .max = 1, .kind = S3_XML_TEXT, .high = 1024 }
#define TAGS(count) { .name = "Tag", .max = count, .kind = S3_XML_GROUP, .children = s3_tag_fields }
#define ACCESS_POINT { .name = "AccessPointArn", .max = 1, .kind = S3_XML_TOKEN }

bool s3_configuration_id_valid(struct slice id)
{
    for (size_t i = 0; i < id.len; i++) {
        uint8_t c = id.data[i];
        bool is_word = (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z');
        if (!is_word && c != '-' && c != '_' && c != '.') {
            return false;
        }
    }
    return id.len > 0 && id.len <= S3_CONFIGURATION_ID_MAX;
}

/* Filter{Prefix|Tag|AccessPointArn|And{..}}: one of them, and where there are more, all in And. */
static enum s3_error filter_check(struct arena *arena, const struct s3_xml_node *root, struct s3_error_info *err)
{
    const struct s3_xml_node *filter = s3_xml_child(root, "Filter");
    const struct s3_xml_node *all = s3_xml_child(filter, "And");
    struct s3_tag *tags;
    size_t count;
    if (filter == NULL) {
        return S3_ERROR_NONE;
    }
    if (filter->child == NULL || filter->child->next != NULL || (all != NULL && all->child == NULL)) {
        return s3_fail_xml(err, "<Filter> must hold exactly one condition, or one <And> that is not empty");
    }
    enum s3_error code = s3_tags_read(arena, all != NULL ? all : filter, &tags, &count, err);
    return code == S3_ERROR_NONE ? s3_tags_check(tags, count, S3_OBJECT_TAGS_MAX, S3_ERROR_INVALID_REQUEST, err) : code;
}

static const struct s3_xml_rule filter_all[] = { PREFIX, TAGS(S3_XML_MANY), S3_XML_RULES_END };
static const struct s3_xml_rule filter_one[] = {
    PREFIX, TAGS(1), { .name = "And", .max = 1, .kind = S3_XML_GROUP, .children = filter_all }, S3_XML_RULES_END
};

/* The bucket that reports would go to. */
static bool destination_fits(const struct s3_xml_node *destination)
{
    return destination == NULL || slice_starts(s3_xml_child_text(destination, "Bucket"), slice_str("arn:aws:s3:::"));
}

/* ---- analytics ---- */

static const struct s3_xml_rule analytics_bucket[] = {
    { .name = "Format", .min = 1, .max = 1, .kind = S3_XML_ENUM, .values = "CSV" },
    { .name = "BucketAccountId", .max = 1, .kind = S3_XML_TOKEN },
    { .name = "Bucket", .min = 1, .max = 1, .kind = S3_XML_TOKEN },
    PREFIX, S3_XML_RULES_END
};
static const struct s3_xml_rule analytics_destination[] = {
    { .name = "S3BucketDestination", .min = 1, .max = 1, .kind = S3_XML_GROUP, .children = analytics_bucket }, S3_XML_RULES_END
};
static const struct s3_xml_rule analytics_export[] = {
    { .name = "OutputSchemaVersion", .min = 1, .max = 1, .kind = S3_XML_ENUM, .values = "V_1" },
    { .name = "Destination", .min = 1, .max = 1, .kind = S3_XML_GROUP, .children = analytics_destination },
    S3_XML_RULES_END
};
static const struct s3_xml_rule analytics_analysis[] = {
    { .name = "DataExport", .max = 1, .kind = S3_XML_GROUP, .children = analytics_export }, S3_XML_RULES_END
};
static const struct s3_xml_rule analytics_rules[] = {
    ID,
    { .name = "Filter", .max = 1, .kind = S3_XML_GROUP, .children = filter_one },
    { .name = "StorageClassAnalysis", .min = 1, .max = 1, .kind = S3_XML_GROUP, .children = analytics_analysis },
    S3_XML_RULES_END
};
static const struct s3_xml_rule analytics_rule = { .name = "AnalyticsConfiguration", .children = analytics_rules };

static enum s3_error analytics_check(struct arena *arena, struct s3_xml_node *root, struct s3_error_info *err)
{
    const struct s3_xml_node *export = s3_xml_child(s3_xml_child(root, "StorageClassAnalysis"), "DataExport");
    const struct s3_xml_node *destination = s3_xml_child(s3_xml_child(export, "Destination"), "S3BucketDestination");
    enum s3_error code = filter_check(arena, root, err);
    if (code == S3_ERROR_NONE && !destination_fits(destination)) {
        code = s3_fail_argument(err, "The destination bucket must be an ARN", "Bucket", s3_xml_child_text(destination, "Bucket"));
    }
    return code;
}

static enum s3_error analytics_check_new(struct arena *arena, const struct s3_xml_node *root, struct s3_error_info *err)
{
    (void)arena;
    (void)root;
    return s3_fail(
        err, S3_ERROR_NOT_IMPLEMENTED,
        "Storage class analysis is not supported: reads are not recorded by the age of objects. An inventory has sizes, ages and classes.");
}

const struct s3_document s3_document_analytics = { &analytics_rule, analytics_check, analytics_check_new };

/* ---- metrics ---- */

static const struct s3_xml_rule metrics_all[] = { PREFIX, TAGS(S3_XML_MANY), ACCESS_POINT, S3_XML_RULES_END };
static const struct s3_xml_rule metrics_one[] = {
    PREFIX, TAGS(1), ACCESS_POINT, { .name = "And", .max = 1, .kind = S3_XML_GROUP, .children = metrics_all }, S3_XML_RULES_END
};
static const struct s3_xml_rule metrics_rules[] = {
    ID, { .name = "Filter", .max = 1, .kind = S3_XML_GROUP, .children = metrics_one }, S3_XML_RULES_END
};
static const struct s3_xml_rule metrics_rule = { .name = "MetricsConfiguration", .children = metrics_rules };

static enum s3_error metrics_check(struct arena *arena, struct s3_xml_node *root, struct s3_error_info *err)
{
    return filter_check(arena, root, err);
}

static enum s3_error metrics_check_new(struct arena *arena, const struct s3_xml_node *root, struct s3_error_info *err)
{
    const struct s3_xml_node *filter = s3_xml_child(root, "Filter");
    (void)arena;
    if (s3_xml_child(filter, "AccessPointArn") == NULL && s3_xml_child(s3_xml_child(filter, "And"), "AccessPointArn") == NULL) {
        return S3_ERROR_NONE;
    }
    return s3_fail(err, S3_ERROR_NOT_IMPLEMENTED, "Access points are not supported: filter by a prefix or by tags.");
}

const struct s3_document s3_document_metrics = { &metrics_rule, metrics_check, metrics_check_new };

/* ---- inventory ---- */

static const struct s3_xml_rule inventory_kms[] = {
    { .name = "KeyId", .min = 1, .max = 1, .kind = S3_XML_TOKEN }, S3_XML_RULES_END
};
static const struct s3_xml_rule inventory_encryption[] = {
    { .name = "SSE-S3", .max = 1, .kind = S3_XML_GROUP },
    { .name = "SSE-KMS", .max = 1, .kind = S3_XML_GROUP, .children = inventory_kms },
    S3_XML_RULES_END
};
static const struct s3_xml_rule inventory_bucket[] = {
    { .name = "AccountId", .max = 1, .kind = S3_XML_TOKEN },
    { .name = "Bucket", .min = 1, .max = 1, .kind = S3_XML_TOKEN },
    { .name = "Format", .min = 1, .max = 1, .kind = S3_XML_ENUM, .values = "CSV|ORC|Parquet" },
    PREFIX,
    { .name = "Encryption", .max = 1, .kind = S3_XML_GROUP, .children = inventory_encryption },
    S3_XML_RULES_END
};
static const struct s3_xml_rule inventory_destination[] = {
    { .name = "S3BucketDestination", .min = 1, .max = 1, .kind = S3_XML_GROUP, .children = inventory_bucket }, S3_XML_RULES_END
};
static const struct s3_xml_rule inventory_filter[] = {
    { .name = "Prefix", .min = 1, .max = 1, .kind = S3_XML_TEXT, .high = 1024 }, S3_XML_RULES_END
};
static const struct s3_xml_rule inventory_fields[] = {
    { .name = "Field",
      .max = S3_XML_MANY,
      .kind = S3_XML_ENUM,
      .values = "Size|LastModifiedDate|StorageClass|ETag|IsMultipartUploaded|ReplicationStatus|EncryptionStatus|"
                "ObjectLockRetainUntilDate|ObjectLockMode|ObjectLockLegalHoldStatus|IntelligentTieringAccessTier|"
                "BucketKeyStatus|ChecksumAlgorithm|ObjectAccessControlList|ObjectOwner|LifecycleExpirationDate|"
                "ObjectLockEventHoldStatus|ObjectLockEventHoldDuration|IntelligentTieringReferenceDate" },
    S3_XML_RULES_END
};
static const struct s3_xml_rule inventory_schedule[] = {
    { .name = "Frequency", .min = 1, .max = 1, .kind = S3_XML_ENUM, .values = "Daily|Weekly" }, S3_XML_RULES_END
};
static const struct s3_xml_rule inventory_rules[] = {
    ID,
    { .name = "Destination", .min = 1, .max = 1, .kind = S3_XML_GROUP, .children = inventory_destination },
    { .name = "IsEnabled", .min = 1, .max = 1, .kind = S3_XML_BOOLEAN },
    { .name = "Filter", .max = 1, .kind = S3_XML_GROUP, .children = inventory_filter },
    { .name = "IncludedObjectVersions", .min = 1, .max = 1, .kind = S3_XML_ENUM, .values = "All|Current" },
    { .name = "OptionalFields", .max = 1, .kind = S3_XML_GROUP, .children = inventory_fields },
    { .name = "Schedule", .min = 1, .max = 1, .kind = S3_XML_GROUP, .children = inventory_schedule },
    S3_XML_RULES_END
};
static const struct s3_xml_rule inventory_rule = { .name = "InventoryConfiguration", .children = inventory_rules };

static enum s3_error inventory_check(struct arena *arena, struct s3_xml_node *root, struct s3_error_info *err)
{
    (void)arena;
    const struct s3_xml_node *destination = s3_xml_child(s3_xml_child(root, "Destination"), "S3BucketDestination");
    const struct s3_xml_node *encryption = s3_xml_child(destination, "Encryption");
    if (encryption != NULL && (encryption->child == NULL || encryption->child->next != NULL)) {
        return s3_fail_xml(err, "<Encryption> must hold either <SSE-S3> or <SSE-KMS>");
    }
    return destination_fits(destination) ? S3_ERROR_NONE
                                         : s3_fail(err, S3_ERROR_INVALID_S3_DESTINATION_BUCKET, "The destination bucket must be an ARN");
}

const struct s3_document s3_document_inventory = { &inventory_rule, inventory_check, NULL };

/* ---- intelligent tiering ---- */

static const struct s3_xml_rule tiering_tier[] = {
    { .name = "Days", .min = 1, .max = 1, .kind = S3_XML_INTEGER, .low = 90, .high = 730, .code = S3_ERROR_INVALID_ARGUMENT },
    { .name = "AccessTier", .min = 1, .max = 1, .kind = S3_XML_ENUM, .values = "ARCHIVE_ACCESS|DEEP_ARCHIVE_ACCESS" },
    S3_XML_RULES_END
};
static const struct s3_xml_rule tiering_rules[] = {
    ID,
    { .name = "Filter", .max = 1, .kind = S3_XML_GROUP, .children = filter_one },
    { .name = "Status", .min = 1, .max = 1, .kind = S3_XML_ENUM, .values = "Enabled|Disabled" },
    { .name = "Tiering", .min = 1, .max = 2, .kind = S3_XML_GROUP, .children = tiering_tier },
    S3_XML_RULES_END
};
static const struct s3_xml_rule tiering_rule = { .name = "IntelligentTieringConfiguration", .children = tiering_rules };

/* Each tier once; the deep one from 180 days on. */
static enum s3_error tiering_check(struct arena *arena, struct s3_xml_node *root, struct s3_error_info *err)
{
    const struct s3_xml_node *first = s3_xml_child(root, "Tiering");
    const struct s3_xml_node *second = s3_xml_again(first);
    if (second != NULL && slice_equal(s3_xml_child_text(first, "AccessTier"), s3_xml_child_text(second, "AccessTier"))) {
        return s3_fail_xml(err, "two <Tiering> elements have the same <AccessTier>");
    }
    for (const struct s3_xml_node *tier = first; tier != NULL; tier = s3_xml_again(tier)) {
        if (slice_equal_str(s3_xml_child_text(tier, "AccessTier"), "DEEP_ARCHIVE_ACCESS") &&
            s3_xml_integer(s3_xml_child(tier, "Days")) < 180) {
            return s3_fail_argument(err, "The deep archive access tier requires at least 180 days", "Days",
                                    s3_xml_child_text(tier, "Days"));
        }
    }
    return filter_check(arena, root, err);
}

const struct s3_document s3_document_tiering = { &tiering_rule, tiering_check, NULL };
