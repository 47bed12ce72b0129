#include "features/migration/buckets/carried_settings.h"

#include "features/migration/buckets/held_rules.h"
#include "features/service/json_set.h"
#include "gateway/access/policy/minio_policy.h"
#include "gateway/access/policy/policy_document.h"
#include "gateway/access/policy/policy_edition.h"
#include "gateway/access/policy/policy_written.h"
#include "gateway/s3/s3_encryption.h"
#include "gateway/s3/s3_lock.h"

#include <stdarg.h>
#include <stdio.h>

#define ARENA_BYTES    (64u << 20)
#define REASON_BYTES   640
#define PROBLEMS_MAX   20 /* of one setting */
#define CORS_BYTES_MAX (64u << 10)

/* The work on one setting. */
struct carry {
    const struct setting_kind *kind;
    const struct carry_scope *scope;
    struct carried_settings *out;
    struct slice text;
    struct s3_error_info err;
    unsigned problem_count;
    bool is_minio, is_carried, is_fatal;
};

static void problem_add(struct carry *carry, bool blocks, const char *reason)
{
    if (carry->problem_count++ < PROBLEMS_MAX) {
        (void)json_array_append_new(carry->out->problems, json_pack("{s:s,s:o,s:b}", "setting", carry->kind->name, "reason",
                                                                    json_safe_text(slice_str(reason)), "blocks", blocks));
    }
}

__attribute__((format(printf, 2, 3))) static void refuse(struct carry *carry, const char *format, ...)
{
    char reason[REASON_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(reason, sizeof(reason), format, arguments);
    va_end(arguments);
    problem_add(carry, carry->kind->element == NULL, reason);
}

static const char *complaint_of(const struct s3_error_info *err)
{
    if (err->detail[0] != '\0') {
        return err->detail;
    }
    return err->message != NULL ? err->message : s3_error_text(err->code);
}

static bool is_accepted(struct carry *carry, enum s3_error code)
{
    const struct s3_error_info *err = &carry->err;
    if (code == S3_ERROR_NONE) {
        return true;
    }
    if (err->extra_count > 1) { /* the name and the value of an argument */
        refuse(carry, "Cairn does not accept '%.*s': %s", S3_SHOWN(err->extras[1].value), complaint_of(err));
    } else {
        refuse(carry, "Cairn does not accept it: %s", complaint_of(err));
    }
    return false;
}

/* Moves the text into the arena. The result is empty if it is too large, which is then reported. */
static struct slice text_keep(struct carry *carry, struct enc *text)
{
    const struct slice kept = text->len <= META_DOCUMENT_BYTES_MAX ? arena_copy(&carry->out->arena, enc_slice(text)) : SLICE_EMPTY;
    const bool is_lost = text->len > 0 && (kept.data == NULL || kept.len == 0);
    enc_free(text);
    if (is_lost) {
        refuse(carry, "it is too large");
        return SLICE_EMPTY;
    }
    return kept;
}

static struct slice tree_text(struct carry *carry, const struct s3_xml_node *root)
{
    struct enc text = ENC_INIT;
    s3_xml_tree_write(&text, root);
    return text_keep(carry, &text);
}

/* Both return NULL after they have reported a problem. */
static struct s3_xml_node *tree_read(struct carry *carry)
{
    struct s3_xml_node *root;
    return is_accepted(carry, s3_xml_tree_read(&carry->out->arena, carry->text, S3_XML_BYTES_MAX, &root, &carry->err)) ? root : NULL;
}

static struct s3_xml_node *document_read(struct carry *carry)
{
    struct s3_xml_node *root;
    const size_t bytes_max = carry->kind->document_kind == META_DOC_CORS ? CORS_BYTES_MAX : S3_XML_BYTES_MAX;
    const enum s3_error code = s3_document_read_new(&carry->out->arena, carry->text, bytes_max, carry->kind->document, &root, &carry->err);
    return is_accepted(carry, code) ? root : NULL;
}

static void document_add(struct carry *carry, struct slice value)
{
    struct carried_settings *out = carry->out;
    carry->is_carried = value.len > 0;
    if (carry->is_carried) {
        out->documents[out->document_count++] = (struct meta_document){ carry->kind->document_kind, SLICE_EMPTY, value };
    }
}

static bool child_is(const struct s3_xml_node *node, const char *name, const char *text)
{
    return slice_equal_str(s3_xml_strip(s3_xml_child_text(node, name)), text);
}

/* ---- versioning, lock and quota ---- */

static void versioning_carry(struct carry *carry)
{
    const struct s3_xml_node *root = tree_read(carry);
    const bool is_enabled = child_is(root, "Status", "Enabled");
    carry->is_carried = is_enabled || child_is(root, "Status", "Suspended");
    carry->is_fatal =
        root == NULL || strcmp(root->name, "VersioningConfiguration") != 0 || (!carry->is_carried && !child_is(root, "Status", ""));
    if (carry->is_carried) {
        carry->out->versioning = is_enabled ? META_VERSIONING_ENABLED : META_VERSIONING_SUSPENDED;
    }
    if (child_is(root, "MfaDelete", "Enabled")) {
        refuse(carry, "Cairn has no MFA delete, so versions could be deleted without a code");
    }
    if (s3_xml_child(root, "ExcludedPrefixes") != NULL || child_is(root, "ExcludeFolders", "true")) {
        refuse(carry, "Cairn cannot exclude prefixes or folders, so all keys would get versions");
    }
}

/* The locks of versions need the bucket's, even if its default retention cannot be carried over. */
static void lock_carry(struct carry *carry)
{
    struct s3_lock_configuration lock;
    carry->is_carried = carry->out->lock.enabled = child_is(tree_read(carry), "ObjectLockEnabled", "Enabled");
    if (carry->is_carried && is_accepted(carry, s3_lock_configuration_read(&carry->out->arena, carry->text, &lock, &carry->err))) {
        carry->out->lock =
            (struct meta_bucket_lock){ true, (uint8_t)lock.mode, lock.period.days, lock.period.years, lock.event.days, lock.event.years };
    }
}

/* Older releases of MinIO call the size "quota". */
static void quota_carry(struct carry *carry)
{
    json_t *json = json_loadb((const char *)carry->text.data, carry->text.len, 0, NULL);
    json_int_t size = 0, quota = 0;
    const char *type = "";
    if (json_unpack(json, "{s?I,s?I,s?s}", "size", &size, "quota", &quota, "quotatype", &type) != 0 || size < 0 || quota < 0) {
        refuse(carry, "the source's answer is not a quota");
    } else if (type[0] != '\0' && strcmp(type, "hard") != 0) {
        refuse(carry, "Cairn has no quotas of the type '%.32s'", type);
    } else {
        carry->out->quota_bytes = (uint64_t)(size > 0 ? size : quota);
        carry->is_carried = carry->out->quota_bytes > 0;
    }
    json_decref(json);
}

/* ---- access ---- */

static bool principal_exists(void *data, struct slice name)
{
    const struct carry *carry = data;
    return carry->scope->principal_find(carry->scope->data, name) != NULL;
}

/* Some denials reach further in MinIO than they would here. A policy that needs no change keeps its text. */
static enum errc policy_adapt(struct carry *carry, struct error *e)
{
    struct enc adapted = ENC_INIT;
    enum errc rc = minio_policy_adapt(carry->text, MINIO_POLICY_EXPORTED, &adapted, NULL, e);
    if (rc == ERRC_OK) {
        rc = minio_policy_keep_written(&adapted, carry->text, carry->scope->level, e);
    }
    if (rc == ERRC_OK && !slice_equal(enc_slice(&adapted), carry->text)) {
        carry->text = text_keep(carry, &adapted);
        problem_add(carry, false, "it is reworded to cover the same actions and resources as in MinIO");
    }
    enc_free(&adapted);
    return rc;
}

static void policy_add(struct carry *carry, const struct policy *policy)
{
    struct enc stored = ENC_INIT, pins = ENC_INIT;
    policy_pins_write(policy, carry->scope->principal_find, carry->scope->data, &pins);
    enc_raw(&stored, carry->text.data, carry->text.len);
    enc_raw(&stored, pins.data, pins.len);
    enc_format(&stored, POLICY_STRICT_MARK);
    enc_free(&pins);
    document_add(carry, text_keep(carry, &stored));
    if (policy_is_public(policy)) {
        problem_add(carry, false, "it is carried over, and grants public access");
    }
    if (carry->is_minio && policy_is_public(policy) && carry->out->versioning != META_VERSIONING_UNSET) {
        problem_add(carry, false,
                    "MinIO lets the public use old versions too, and Cairn only if the policy names s3:GetObjectVersion and the like");
    }
    if (carry->is_minio && policy_wants(policy, MINIO_POLICY_STRICTER_KEYS)) {
        problem_add(carry, false, MINIO_POLICY_STRICTER_NOTE);
    }
    if (carry->is_minio && policy_has_denial(policy)) {
        problem_add(carry, false, "MinIO applies its denials only to anonymous requests, and Cairn will apply them to users too");
    }
}

/* All or nothing: without one of its statements, a policy might allow more. */
static void policy_carry(struct carry *carry)
{
    const struct policy_scope scope = { .kind = POLICY_BUCKET,
                                        .bucket = carry->scope->bucket,
                                        .principal_exists = principal_exists,
                                        .data = carry,
                                        .is_new = true,
                                        .is_adapted = carry->is_minio };
    struct policy *policy = NULL;
    struct error e = ERROR_INIT;
    carry->text = s3_xml_strip(carry->text); /* trailing white space could pass for pins */
    if ((carry->is_minio && policy_adapt(carry, &e) != ERRC_OK) ||
        policy_parse(policy_written_strip(carry->text), &scope, &policy, &e) != ERRC_OK) {
        refuse(carry, "Cairn does not accept it, and would apply neither its grants nor its denials: %s", e.text);
    } else if (carry->is_minio && minio_policy_grants_by_name(policy, MINIO_POLICY_EXPORTED)) {
        refuse(carry, "it grants access to named principals, which has no effect in MinIO but would have here");
    } else if (policy_is_public(policy) && carry->scope->blocks_public_policies) {
        refuse(carry, "it is public, and the account blocks public policies");
    } else {
        policy_add(carry, policy);
    }
    policy_destroy(policy);
}

static void acl_check(struct carry *carry)
{
    const struct s3_xml_node *root = tree_read(carry);
    const struct s3_xml_node *first = s3_xml_child(s3_xml_child(root, "AccessControlList"), "Grant"), *named = s3_xml_child(root, "Owner");
    const struct slice owner = s3_xml_child_text(named != NULL ? named : s3_xml_child(first, "Grantee"), "ID"); /* Garage names none */
    for (const struct s3_xml_node *grant = first; grant != NULL; grant = s3_xml_again(grant)) {
        const struct s3_xml_node *grantee = s3_xml_child(grant, "Grantee");
        if (!child_is(grantee, "URI", "") || !slice_equal(s3_xml_child_text(grantee, "ID"), owner)) {
            refuse(carry, "it has grants to others than the owner, who would lose their access until a policy allows it");
            return;
        }
    }
}

/* ---- other documents ---- */

/* What services answer for a bucket that has no such setting. */
static bool is_default(const struct s3_xml_node *root)
{
    const struct s3_xml_node *tags = s3_xml_child(root, "TagSet");
    return root->child == NULL || (tags != NULL && tags->child == NULL) || child_is(root, "Payer", "BucketOwner") ||
           child_is(root, "Status", "Disabled");
}

/* NULL also if there is nothing to carry over. */
static struct s3_xml_node *document_find(struct carry *carry)
{
    const struct s3_xml_node *root = tree_read(carry);
    return root == NULL || is_default(root) ? NULL : document_read(carry);
}

static void document_carry(struct carry *carry)
{
    const struct s3_xml_node *root = document_find(carry);
    if (root != NULL) {
        document_add(carry, tree_text(carry, root));
    }
}

/* Ceph 16 gives the document another name, and answers with all four switches off if there is none. */
static void public_access_carry(struct carry *carry)
{
    struct s3_xml_node *root = tree_read(carry);
    if (root == NULL) {
        return;
    }
    if (strcmp(root->name, "BlockPublicAccessBlockConfiguration") == 0) {
        if (memmem(carry->text.data, carry->text.len, "true", strlen("true")) == NULL) {
            return;
        }
        root->name = "PublicAccessBlockConfiguration";
        carry->text = tree_text(carry, root);
    }
    document_carry(carry);
}

/* A bucket whose default cannot be carried over still encrypts new objects. */
static void encryption_carry(struct carry *carry)
{
    struct s3_bucket_encryption wanted = { .mode = SSE_NONE };
    const struct s3_xml_node *root = document_find(carry);
    struct slice text = root != NULL ? tree_text(carry, root) : SLICE_EMPTY;
    if (s3_bucket_encryption_parse(text, &carry->out->arena, &wanted) && wanted.key_id.len > 0 &&
        !carry->scope->key_is_usable(carry->scope->data, wanted.key_id)) {
        refuse(carry, "there is no usable KMS key '%.*s' here (see 'cairn kms key create'), so the default would be SSE-S3",
               S3_SHOWN(wanted.key_id));
    }
    if (carry->problem_count > 0) {
        struct enc fallback = ENC_INIT;
        s3_bucket_encryption_write(&fallback, wanted.blocks_customer);
        text = text_keep(carry, &fallback);
    }
    document_add(carry, text);
}

/* The ARN of a target names the source's region. Without a region, it is valid in any. */
static void region_remove(struct carry *carry, struct s3_xml_node *arn)
{
    struct enc text = ENC_INIT;
    unsigned colons = 0;
    if (arn == NULL || target_list_find_arn(carry->scope->events.targets, arn->text, carry->scope->events.region) != NULL) {
        return;
    }
    for (size_t i = 0; i < arn->text.len; i++) {
        const uint8_t byte = arn->text.data[i];
        colons += byte == ':' ? 1 : 0;
        if (colons != 3 || byte == ':') {
            enc_u8(&text, byte);
        }
    }
    arn->text = text_keep(carry, &text);
}

static void events_carry(struct carry *carry)
{
    struct carried_settings *out = carry->out;
    const struct s3_xml_node *root = document_find(carry);
    if (root == NULL) {
        return;
    }
    for (const struct s3_xml_node *rule = root->child; rule != NULL; rule = rule->next) {
        region_remove(carry, s3_xml_child(rule, "Queue"));
        region_remove(carry, s3_xml_child(rule, "Topic"));
        region_remove(carry, s3_xml_child(rule, "CloudFunction"));
    }
    if (is_accepted(carry, notification_subscriptions(&out->arena, root, &carry->scope->events, &out->events, &carry->err))) {
        out->events.document = tree_text(carry, root);
        carry->is_carried = out->events.document.len > 0;
    }
}

static void use_report(struct carry *carry)
{
    if (s3_xml_child(tree_read(carry), carry->kind->element) != NULL) {
        refuse(carry, "it is not carried over: set it up again after the migration");
    }
}

/* ---- lifecycle ---- */

/* MinIO takes a rule without a filter for one that selects every object. */
static void filter_supply(struct arena *arena, struct s3_xml_node *rule)
{
    if (s3_xml_child(rule, "Filter") != NULL || s3_xml_child(rule, "Prefix") != NULL) {
        return;
    }
    struct s3_xml_node *filter = arena_alloc(arena, sizeof(*filter));
    if (filter != NULL) { /* otherwise the rule is refused */
        *filter = (struct s3_xml_node){ .name = "Filter", .next = rule->child };
        rule->child = filter;
    }
}

static bool rule_is_accepted(struct carry *carry, struct s3_xml_node *rule)
{
    struct s3_error_info err = S3_ERROR_INFO_INIT;
    struct s3_xml_node *checked;
    const struct slice id = s3_xml_child_text(rule, "ID");
    filter_supply(&carry->out->arena, rule);
    struct s3_xml_node alone = { .name = rule->name, .child = rule->child };
    const struct slice text = tree_text(carry, &(const struct s3_xml_node){ .name = "LifecycleConfiguration", .child = &alone });
    if (s3_document_read_new(&carry->out->arena, text, S3_XML_BYTES_MAX, &s3_document_lifecycle, &checked, &err) != S3_ERROR_NONE) {
        refuse(carry, "Cairn does not accept the rule '%.*s': %s", S3_SHOWN(id), complaint_of(&err));
        return false;
    }
    const struct slice class = s3_lifecycle_unknown_class(checked, &carry->scope->classes);
    if (class.len > 0) {
        refuse(carry, "the rule '%.*s' needs the storage class '%.*s' (see 'cairn class set', with --remote for a tier)", S3_SHOWN(id),
               S3_SHOWN(class));
    }
    return class.len == 0;
}

/* Rule by rule, because leaving a whole rule out never deletes more. */
static void lifecycle_carry(struct carry *carry)
{
    struct s3_xml_node *root = tree_read(carry);
    if (root == NULL) {
        return;
    }
    for (struct s3_xml_node **link = &root->child; *link != NULL;) {
        if (strcmp((*link)->name, "ExpiryUpdatedAt") != 0 && rule_is_accepted(carry, *link)) { /* that is a timestamp of MinIO's */
            link = &(*link)->next;
        } else {
            *link = (*link)->next;
        }
    }
    carry->text = tree_text(carry, root);
    root = document_find(carry);
    if (root != NULL) {
        struct enc stored = ENC_INIT, held = ENC_INIT;
        held_rules_disable(root, &stored, &held);
        document_add(carry, text_keep(carry, &stored));
        carry->out->held_rules = text_keep(carry, &held);
    }
}

/* ---- all of them ---- */

const struct setting_kind setting_kinds[] = {
    { "versioning", "versioning", .carry = versioning_carry },
    { "lock", "object-lock", .carry = lock_carry },
    { "policy", "policy", policy_carry, .document_kind = META_DOC_POLICY },
    { "acl", "acl", .carry = acl_check },
    { "public-access-block", "publicAccessBlock", public_access_carry, &s3_document_public_access,
      .document_kind = META_DOC_PUBLIC_ACCESS },
    { "ownership", "ownershipControls", document_carry, &s3_document_ownership, .document_kind = META_DOC_OWNERSHIP },
    { "abac", "abac", document_carry, &s3_document_abac, .document_kind = META_DOC_ABAC },
    { "request-payment", "requestPayment", document_carry, &s3_document_payment, .document_kind = META_DOC_REQUEST_PAYMENT },
    { "tags", "tagging", document_carry, &s3_document_tagging, .document_kind = META_DOC_TAGGING },
    { "cors", "cors", document_carry, &s3_document_cors, .document_kind = META_DOC_CORS },
    { "website", "website", document_carry, &s3_document_website, .document_kind = META_DOC_WEBSITE },
    { "encryption", "encryption", encryption_carry, &s3_document_encryption, .document_kind = META_DOC_ENCRYPTION },
    { "lifecycle", "lifecycle", lifecycle_carry, &s3_document_lifecycle, .document_kind = META_DOC_LIFECYCLE },
    { "events", "notification", events_carry, .document = &notification_document },
    { "quota", NULL, .carry = quota_carry },
    { "replication", "replication", use_report, .element = "Rule" },
    { "logging", "logging", use_report, .element = "LoggingEnabled" },
    { "inventory", "inventory", use_report, .element = "InventoryConfiguration" },
    { "metrics", "metrics", use_report, .element = "MetricsConfiguration" },
    { "analytics", "analytics", use_report, .element = "AnalyticsConfiguration" },
    { "intelligent-tiering", "intelligent-tiering", use_report, .element = "IntelligentTieringConfiguration" },
    { .name = "old-versions" }, /* these two are no settings, but --without accepts their problems likewise */
    { .name = "tier" },
    { .name = NULL },
};

void carried_settings_problem(struct carried_settings *settings, const char *name, bool blocks, const char *reason)
{
    problem_add(&(struct carry){ .kind = &(const struct setting_kind){ .name = name }, .out = settings }, blocks, reason);
}

static void objects_judge(const json_t *found, struct carried_settings *settings)
{
    const json_t *unreadable = json_object_get(found, "unreadable");
    settings->sampled_count = (uint64_t)json_integer_value(json_object_get(found, "sampled"));
    for (size_t i = 0; i < json_array_size(unreadable); i++) {
        carried_settings_problem(settings, "sample", false, json_string_value(json_array_get(unreadable, i)));
    }
    if (json_is_true(json_object_get(found, "lacks_versions")) && settings->versioning != META_VERSIONING_UNSET) {
        carried_settings_problem(settings, "old-versions", true,
                                 "the source does not list versions, so only current objects would be copied, into a bucket without "
                                 "versioning or Object Lock");
        settings->versioning = META_VERSIONING_UNSET;
        settings->lock = (struct meta_bucket_lock){ .enabled = false };
    }
}

enum errc carried_settings_make(const json_t *found, const struct carry_scope *scope, struct carried_settings *ret, struct error *e)
{
    *ret = (struct carried_settings){ .names = json_array(), .problems = json_array() };
    arena_init(&ret->arena, ARENA_BYTES);
    for (const struct setting_kind *kind = setting_kinds; kind->name != NULL; kind++) {
        const json_t *setting = json_object_get(found, kind->name), *text = json_object_get(setting, "text");
        const char *error = json_string_value(json_object_get(setting, "error"));
        struct carry carry = { kind, scope, ret, .text = slice_of(json_string_value(text), json_string_length(text)) };
        carry.is_minio = json_is_true(json_object_get(found, "is_minio"));
        if (error != NULL) {
            refuse(&carry, "it cannot be read: %s", error);
            carry.is_fatal = kind->carry == versioning_carry;
        } else if (text != NULL && kind->carry != NULL) {
            kind->carry(&carry);
        }
        if (carry.is_fatal) {
            return error_set(e, ERRC_INVALID, "its versioning cannot be read: %.180s", error != NULL ? error : "the answer is malformed");
        }
        if (carry.is_carried) {
            (void)json_array_append_new(ret->names, json_string(kind->name));
        }
    }
    if (json_is_true(json_object_get(found, "is_minio"))) {
        ret->document_count +=
            bucket_compat_documents(upload_expiry_write(scope->upload_expiry_ms, ret->upload_expiry), ret->documents + ret->document_count);
        carried_settings_problem(ret, "listing", false,
                                 "MinIO does not list a key 'a/b' while an object 'a' exists, and a comparison cannot find all such keys. "
                                 "Check for them before you finish: docs/guides/from-minio.md");
    }
    objects_judge(found, ret);
    return ERRC_OK;
}

void carried_settings_end(struct carried_settings *settings)
{
    json_decref(settings->names);
    json_decref(settings->problems);
    arena_done(&settings->arena);
}
