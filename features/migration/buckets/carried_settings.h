/*
 * carried_settings - turns the settings of a source's bucket into Cairn's, with the validators that S3 requests use.
 *
 * Whatever cannot be carried over becomes a problem with a reason. Pure, apart from the callbacks of the scope.
 */
#ifndef FEATURES_MIGRATION_BUCKETS_CARRIED_SETTINGS_H
#define FEATURES_MIGRATION_BUCKETS_CARRIED_SETTINGS_H

#include "common/base/storage_class.h"
#include "common/messages/metadata_messages.h"
#include "gateway/access/bucket_compat.h"
#include "gateway/access/policy/policy.h"
#include "gateway/events/notification.h"

#include <jansson.h>

/* What settings may refer to in this cluster. */
struct carry_scope {
    struct slice bucket;
    struct notification_scope events;
    struct storage_classes classes;
    bool blocks_public_policies; /* the owner's account does */
    uint64_t upload_expiry_ms;   /* of a bucket from MinIO; 0: the default */
    unsigned level;              /* of the cluster */
    policy_principal_find *principal_find;
    bool (*key_is_usable)(void *data, struct slice key_id);
    void *data;
};

struct carried_settings {
    struct arena arena;
    uint8_t versioning; /* enum meta_versioning */
    struct meta_bucket_lock lock;
    struct meta_document documents[META_DOC_COUNT]; /* for BUCKET_CREATE */
    uint32_t document_count;
    char upload_expiry[UPLOAD_EXPIRY_TEXT_BYTES];
    struct slice held_rules; /* held_rules.h */

    /* These need commands of their own. */
    struct meta_notification_put events;
    uint64_t quota_bytes; /* 0: none */

    uint64_t sampled_count;
    json_t *names;    /* of the settings that are carried over */
    json_t *problems; /* {"setting", "reason", "blocks"}. One that blocks needs the operator's consent */
};

struct carry;

struct setting_kind {
    const char *name;
    const char *subresource; /* NULL: it is not part of the S3 API */
    void (*carry)(struct carry *carry);
    const struct s3_document *document;
    uint8_t document_kind; /* enum meta_document_kind */
    const char *element;   /* of a setting that always stays behind: its presence shows that the setting is in use */
};

extern const struct setting_kind setting_kinds[]; /* ends with a row without a name */

/* `found` is the answer of source_survey_settings(). INVALID: the bucket's versioning is unknown. *ret is to be ended in any case. */
MUST_CHECK enum errc carried_settings_make(const json_t *found, const struct carry_scope *scope, struct carried_settings *ret,
                                           struct error *e);
void carried_settings_problem(struct carried_settings *settings, const char *name, bool blocks, const char *reason);
void carried_settings_end(struct carried_settings *settings); /* a zeroed one is fine */

#endif
