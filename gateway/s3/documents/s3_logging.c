#include "gateway/s3/documents/s3_logging.h"

#include "gateway/s3/documents/s3_documents.h"
#include "gateway/s3/s3_time.h"

#include <inttypes.h>

#define DAY_MS UINT64_C(86400000)

static const struct s3_xml_rule partitioned_rules[] = {
    { .name = "PartitionDateSource", .max = 1, .kind = S3_XML_ENUM, .values = "EventTime|DeliveryTime" }, S3_XML_RULES_END
};
static const struct s3_xml_rule format_rules[] = {
    { .name = "SimplePrefix", .max = 1, .kind = S3_XML_GROUP },
    { .name = "PartitionedPrefix", .max = 1, .kind = S3_XML_GROUP, .children = partitioned_rules },
    S3_XML_RULES_END
};
static const struct s3_xml_rule enabled_rules[] = {
    { .name = "TargetBucket", .min = 1, .max = 1, .kind = S3_XML_TOKEN, .low = 1, .high = 255 },
    { .name = "TargetGrants", .max = 1, .kind = S3_XML_ANY },
    { .name = "TargetPrefix", .min = 1, .max = 1, .kind = S3_XML_TEXT },
    { .name = "TargetObjectKeyFormat", .max = 1, .kind = S3_XML_GROUP, .children = format_rules },
    S3_XML_RULES_END
};
static const struct s3_xml_rule status_rules[] = {
    { .name = "LoggingEnabled", .max = 1, .kind = S3_XML_GROUP, .children = enabled_rules }, S3_XML_RULES_END
};
static const struct s3_xml_rule status_rule = { .name = "BucketLoggingStatus", .children = status_rules };

static enum s3_error status_check(struct arena *arena, struct s3_xml_node *root, struct s3_error_info *err)
{
    const struct s3_xml_node *enabled = s3_xml_child(root, "LoggingEnabled");
    const struct s3_xml_node *grants = s3_xml_child(enabled, "TargetGrants"), *format = s3_xml_child(enabled, "TargetObjectKeyFormat");
    (void)arena;
    if (s3_xml_child(format, "SimplePrefix") != NULL && s3_xml_child(format, "PartitionedPrefix") != NULL) {
        return s3_fail(err, S3_ERROR_MALFORMED_XML, "TargetObjectKeyFormat must be SimplePrefix or PartitionedPrefix, not both.");
    }
    return grants != NULL && grants->child != NULL
               ? s3_fail(err, S3_ERROR_NOT_IMPLEMENTED, "TargetGrants are not supported: name the readers in the target bucket's policy.")
               : S3_ERROR_NONE;
}

const struct s3_document s3_document_logging = { &status_rule, status_check, NULL };

bool s3_logging_of(const struct s3_xml_node *root, struct s3_logging *ret)
{
    const struct s3_xml_node *enabled = s3_xml_child(root, "LoggingEnabled");
    const struct s3_xml_node *partitioned = s3_xml_child(s3_xml_child(enabled, "TargetObjectKeyFormat"), "PartitionedPrefix");
    bool by_delivery = slice_equal_str(s3_xml_child_text(partitioned, "PartitionDateSource"), "DeliveryTime");
    *ret = (struct s3_logging){ s3_xml_child_text(enabled, "TargetBucket"), s3_xml_child_text(enabled, "TargetPrefix"),
                                partitioned == NULL ? S3_LOG_SIMPLE : by_delivery ? S3_LOG_BY_DELIVERY_TIME : S3_LOG_BY_EVENT_TIME };
    return enabled != NULL;
}

void s3_logging_key(struct enc *out, const struct s3_logging *logging, const struct s3_log_file *file)
{
    char t[S3_TIME_BASIC_BYTES]; /* 20261123T032000Z */
    s3_time_basic(logging->keys == S3_LOG_BY_EVENT_TIME ? file->event_ms - file->event_ms % DAY_MS : file->delivery_ms, t);
    enc_raw(out, logging->prefix.data, logging->prefix.len);
    if (logging->keys != S3_LOG_SIMPLE) {
        const struct slice folders[] = { file->account, file->region, file->bucket };
        for (size_t i = 0; i < sizeof(folders) / sizeof(folders[0]); i++) {
            enc_raw(out, folders[i].data, folders[i].len);
            enc_u8(out, '/');
        }
        enc_format(out, "%.4s/%.2s/%.2s/", t, t + 4, t + 6);
    }
    enc_format(out, "%.4s-%.2s-%.2s-%.2s-%.2s-%.2s-%016" PRIX64, t, t + 4, t + 6, t + 9, t + 11, t + 13, file->unique);
}
