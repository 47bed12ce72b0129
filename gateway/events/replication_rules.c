#include "gateway/events/replication_rules.h"

#include "common/base/assert.h"
#include "gateway/events/account_use.h"
#include "gateway/s3/s3_encryption.h"
#include "gateway/s3/s3_name.h"
#include "gateway/s3/s3_tags.h"

#include <stdlib.h>

#define RULES_MAX 1000
#define TERMS_ARENA_BYTES (32u << 20)

#define STATUS { .name = "Status", .min = 1, .max = 1, .kind = S3_XML_ENUM, .values = "Enabled|Disabled" }
#define GROUP(name_, rules) { .name = (name_), .max = 1, .kind = S3_XML_GROUP, .children = (rules) }
#define PREFIX { .name = "Prefix", .max = 1, .kind = S3_XML_TEXT }
#define NOT S3_XML_REFUSED("Not", "name the prefixes or tags that are to be replicated.")

static const struct s3_xml_rule status_rules[] = { STATUS, S3_XML_RULES_END };
static const struct s3_xml_rule and_rules[] = {
    PREFIX, { .name = "Tag", .max = S3_OBJECT_TAGS_MAX, .kind = S3_XML_GROUP, .children = s3_tag_fields }, NOT, S3_XML_RULES_END
};
static const struct s3_xml_rule filter_rules[] = { PREFIX, GROUP("Tag", s3_tag_fields), GROUP("And", and_rules), NOT, S3_XML_RULES_END };
static const struct s3_xml_rule source_rules[] = {
    GROUP("SseKmsEncryptedObjects", status_rules), GROUP("ReplicaModifications", status_rules), S3_XML_RULES_END
};
static const struct s3_xml_rule owner_rules[] = {
    { .name = "Owner", .min = 1, .max = 1, .kind = S3_XML_ENUM, .values = "Destination" }, S3_XML_RULES_END
};
static const struct s3_xml_rule time_rules[] = { STATUS, { .name = "Time", .max = 1, .kind = S3_XML_ANY }, S3_XML_RULES_END };
static const struct s3_xml_rule metrics_rules[] = { STATUS, { .name = "EventThreshold", .max = 1, .kind = S3_XML_ANY }, S3_XML_RULES_END };
static const struct s3_xml_rule encryption_rules[] = { { .name = "ReplicaKmsKeyID", .max = 1, .kind = S3_XML_TOKEN },
                                                       S3_XML_REFUSED("UseSourceMultiRegionKey",
                                                                      "name the destination's key in ReplicaKmsKeyID."),
                                                       S3_XML_RULES_END };
static const struct s3_xml_rule destination_rules[] = {
    { .name = "Bucket", .min = 1, .max = 1, .kind = S3_XML_TOKEN, .low = 1 },
    { .name = "Account", .max = 1, .kind = S3_XML_TOKEN },
    { .name = "StorageClass", .max = 1, .kind = S3_XML_TOKEN },
    GROUP("AccessControlTranslation", owner_rules),
    GROUP("EncryptionConfiguration", encryption_rules),
    GROUP("ReplicationTime", time_rules),
    GROUP("Metrics", metrics_rules),
    S3_XML_RULES_END
};
static const struct s3_xml_rule rule_rules[] = {
    { .name = "ID", .max = 1, .kind = S3_XML_TEXT, .high = 255, .code = S3_ERROR_INVALID_ARGUMENT },
    { .name = "Priority", .max = 1, .kind = S3_XML_INTEGER, .high = INT32_MAX },
    PREFIX,
    GROUP("Filter", filter_rules),
    STATUS,
    GROUP("SourceSelectionCriteria", source_rules),
    GROUP("ExistingObjectReplication", status_rules),
    { .name = "Destination", .min = 1, .max = 1, .kind = S3_XML_GROUP, .children = destination_rules },
    GROUP("DeleteMarkerReplication", status_rules),
    GROUP("DeleteReplication", status_rules),
    S3_XML_RULES_END
};
static const struct s3_xml_rule root_rules[] = {
    { .name = "Role", .max = 1, .kind = S3_XML_TOKEN },
    { .name = "Rule", .min = 1, .max = RULES_MAX, .kind = S3_XML_GROUP, .children = rule_rules },
    S3_XML_RULES_END
};
static const struct s3_xml_rule root_rule = { .name = "ReplicationConfiguration", .children = root_rules };

/* name NULL: of the node itself. */
static bool is_enabled(const struct s3_xml_node *node, const char *name)
{
    return slice_equal_str(s3_xml_child_text(name != NULL ? s3_xml_child(node, name) : node, "Status"), "Enabled");
}

/* The element that has the rule's Prefix and Tags. */
static const struct s3_xml_node *filter_of(const struct s3_xml_node *rule)
{
    const struct s3_xml_node *filter = s3_xml_child(rule, "Filter"), *all = s3_xml_child(filter, "And");
    return all != NULL ? all : filter != NULL ? filter : rule;
}

static uint64_t priority_of(const struct s3_xml_node *rule)
{
    return s3_xml_integer(s3_xml_child(rule, "Priority"));
}

static bool takes_kms(const struct s3_xml_node *rule)
{
    return is_enabled(s3_xml_child(rule, "SourceSelectionCriteria"), "SseKmsEncryptedObjects");
}

static struct slice replica_key_of(const struct s3_xml_node *rule)
{
    return s3_xml_child_text(s3_xml_child(s3_xml_child(rule, "Destination"), "EncryptionConfiguration"), "ReplicaKmsKeyID");
}

static bool is_digits(struct slice text)
{
    size_t len = 0;
    while (len < text.len && text.data[len] >= '0' && text.data[len] <= '9') {
        len++;
    }
    return len == text.len;
}

/* 0: the group is not enabled, or has no valid Minutes. */
static uint64_t threshold_seconds(const struct s3_xml_node *destination, const char *group, const char *name)
{
    const struct s3_xml_node *time = s3_xml_child(s3_xml_child(destination, group), name);
    const struct slice minutes = s3_xml_child_text(time, "Minutes");
    if (!is_enabled(destination, group) || minutes.len == 0 || minutes.len > 6 || !is_digits(minutes)) {
        return 0;
    }
    return 60 * s3_xml_integer(s3_xml_child(time, "Minutes"));
}

/* ---- checks ---- */

static bool word_valid(struct slice name, size_t most)
{
    bool valid = name.len <= most;
    for (size_t i = 0; valid && i < name.len; i++) {
        valid = name.data[i] > ' ' && name.data[i] < 0x7f;
    }
    return valid;
}

static enum s3_error kms_check(const struct s3_xml_node *rule, struct s3_error_info *err)
{
    const struct slice key = replica_key_of(rule);
    if (!word_valid(key, SSE_KEY_ID_BYTES_MAX)) {
        return s3_fail(err, S3_ERROR_INVALID_ARGUMENT, "ReplicaKmsKeyID must be the id, alias or ARN of a key at the destination.");
    }
    if (takes_kms(rule) && key.len == 0) {
        return s3_fail(err, S3_ERROR_INVALID_REQUEST, "ReplicaKmsKeyID must be specified if SseKmsEncryptedObjects is enabled.");
    }
    if (key.len > 0 && s3_xml_child(s3_xml_child(rule, "SourceSelectionCriteria"), "SseKmsEncryptedObjects") == NULL) {
        return s3_fail(err, S3_ERROR_INVALID_REQUEST, "SseKmsEncryptedObjects must be specified if EncryptionConfiguration is present.");
    }
    return S3_ERROR_NONE;
}

static enum s3_error rule_check(const struct s3_xml_node *rule, struct s3_error_info *err)
{
    const struct s3_xml_node *filter = s3_xml_child(rule, "Filter"), *destination = s3_xml_child(rule, "Destination");
    if (filter != NULL && (s3_xml_child(rule, "Prefix") != NULL || (filter->child != NULL && filter->child->next != NULL))) {
        return s3_fail(err, S3_ERROR_MALFORMED_XML, "A rule's filter must be one Prefix, one Tag, or an And that combines them.");
    }
    if (s3_xml_child_text(filter_of(rule), "Prefix").len > KEY_BYTES_MAX ||
        !word_valid(s3_xml_child_text(destination, "StorageClass"), 64)) {
        return s3_fail(err, S3_ERROR_INVALID_ARGUMENT, "A prefix exceeds the maximum key length, or a storage class name is invalid.");
    }
    if (filter != NULL && s3_xml_child(rule, "DeleteMarkerReplication") == NULL) {
        return s3_fail(err, S3_ERROR_INVALID_REQUEST, "A rule with a Filter must specify DeleteMarkerReplication.");
    }
    if (s3_xml_child(filter_of(rule), "Tag") != NULL &&
        (is_enabled(rule, "DeleteMarkerReplication") || is_enabled(rule, "DeleteReplication"))) {
        return s3_fail(err, S3_ERROR_INVALID_REQUEST,
                       "A rule that filters by tags cannot replicate deletes, because delete markers have no tags.");
    }
    const struct slice account = s3_xml_child_text(destination, "Account");
    if (account.len > 0 && (account.len != REPLICATION_ACCOUNT_DIGITS || !is_digits(account))) {
        return s3_fail_argument(err, "Account must be an account id of 12 digits.", "Account", account);
    }
    if (is_enabled(destination, "ReplicationTime") && threshold_seconds(destination, "ReplicationTime", "Time") == 0) {
        return s3_fail(err, S3_ERROR_INVALID_ARGUMENT, "ReplicationTime needs a Time with Minutes from 1 to 999999.");
    }
    return kms_check(rule, err);
}

/* Between two rules of one destination it must be clear which decides. */
static enum s3_error pair_check(const struct s3_xml_node *one, const struct s3_xml_node *other, struct s3_error_info *err)
{
    struct slice id = s3_xml_child_text(one, "ID"), first = s3_xml_child_text(one, "Prefix"), second = s3_xml_child_text(other, "Prefix");
    bool has_filter = s3_xml_child(one, "Filter") != NULL;
    if (id.len > 0 && slice_equal(id, s3_xml_child_text(other, "ID"))) {
        return s3_fail_argument(err, "Two rules have the same ID.", "ID", id);
    }
    if (has_filter != (s3_xml_child(other, "Filter") != NULL)) {
        return s3_fail(err, S3_ERROR_MALFORMED_XML, "Either all rules or none must have a Filter.");
    }
    if (has_filter ? priority_of(one) == priority_of(other) : slice_starts(first, second) || slice_starts(second, first)) {
        return s3_fail(err, S3_ERROR_INVALID_REQUEST,
                       has_filter ? "Two rules have the same Priority." : "The prefixes of two rules overlap.");
    }
    return S3_ERROR_NONE;
}

static int priority_order(const void *a, const void *b)
{
    uint64_t x = priority_of(*(const struct s3_xml_node *const *)a), y = priority_of(*(const struct s3_xml_node *const *)b);
    return (x < y) - (x > y);
}

static int child_order(const void *a, const void *b, const char *name)
{
    return slice_compare(s3_xml_child_text(*(const struct s3_xml_node *const *)a, name),
                         s3_xml_child_text(*(const struct s3_xml_node *const *)b, name));
}

static int id_order(const void *a, const void *b)
{
    return child_order(a, b, "ID");
}

static int prefix_order(const void *a, const void *b)
{
    return child_order(a, b, "Prefix");
}

/* If any two rules conflict, then two neighbours do in one of these orders. */
static enum s3_error pairs_check(const struct s3_xml_node **rules, size_t count, struct s3_error_info *err)
{
    static int (*const orders[])(const void *, const void *) = { id_order, priority_order, prefix_order };
    enum s3_error code = S3_ERROR_NONE;
    for (size_t order = 0; order < sizeof(orders) / sizeof(orders[0]); order++) {
        qsort(rules, count, sizeof(rules[0]), orders[order]);
        for (size_t i = 1; i < count && code == S3_ERROR_NONE; i++) {
            code = pair_check(rules[i - 1], rules[i], err);
        }
    }
    return code;
}

static enum s3_error root_check(struct arena *arena, const struct s3_xml_node *root, struct s3_error_info *err)
{
    const struct s3_xml_node *rules[RULES_MAX];
    size_t count = 0;
    enum s3_error code = S3_ERROR_NONE;
    (void)arena;
    for (const struct s3_xml_node *rule = s3_xml_child(root, "Rule"); rule != NULL && code == S3_ERROR_NONE; rule = s3_xml_again(rule)) {
        ASSERT(count < RULES_MAX); /* the schema has been checked */
        rules[count++] = rule;
        code = rule_check(rule, err);
    }
    return code == S3_ERROR_NONE ? pairs_check(rules, count, err) : code;
}

const struct s3_document replication_document = { &root_rule, NULL, root_check };

bool replication_takes_kms(const struct s3_xml_node *root)
{
    bool takes = false;
    for (const struct s3_xml_node *rule = s3_xml_child(root, "Rule"); rule != NULL; rule = s3_xml_again(rule)) {
        takes = takes || takes_kms(rule);
    }
    return takes;
}

/* ---- destinations ---- */

/* What stands behind the last ':' or '/'; *text keeps what stands before it. */
static struct slice last_word(struct slice *text)
{
    size_t at = text->len;
    while (at > 0 && text->data[at - 1] != ':' && text->data[at - 1] != '/') {
        at--;
    }
    struct slice word = slice_skip(*text, at);
    text->len = at > 0 ? at - 1 : 0;
    return word;
}

static const struct target *default_find(const struct target_list *remotes)
{
    for (uint32_t i = 0; i < remotes->count; i++) {
        if (remotes->targets[i].is_default) {
            return &remotes->targets[i];
        }
    }
    return NULL;
}

static enum s3_error place_read(struct slice role, const struct s3_xml_node *rule, const struct target_list *remotes, struct slice owner,
                                struct meta_destination *ret, struct s3_error_info *err)
{
    const struct slice arn = s3_xml_child_text(s3_xml_child(rule, "Destination"), "Bucket");
    struct slice rest = arn;
    *ret = (struct meta_destination){ .bucket = last_word(&rest) };
    bool is_aws = slice_equal_str(rest, "arn:aws:s3::");
    if ((!is_aws && !slice_starts(rest, slice_str("arn:cairn:replication:")) && !slice_starts(rest, slice_str("arn:minio:replication:"))) ||
        !s3_bucket_name_valid(ret->bucket)) {
        return s3_fail_argument(err, "A destination must be arn:cairn:replication::REMOTE:BUCKET, or arn:aws:s3:::BUCKET.", "Bucket", arn);
    }
    ret->remote = last_word(is_aws ? &role : &rest);
    const struct target *remote = target_list_find(remotes, ret->remote);
    if (remote == NULL && is_aws) {
        remote = default_find(remotes);
    }
    if (remote != NULL && account_may_use(remote->accounts, owner)) {
        ret->remote = remote->name;
    } else {
        (void)s3_fail(err, S3_ERROR_INVALID_REQUEST,
                      is_aws ? "Role does not end in the name of a remote that this account may use: see 'cairn remote list'. "
                               "The operator can set a remote for all other roles with 'cairn remote add ... --default'."
                             : "The destination does not name a known remote: see 'cairn remote list'.");
        s3_error_add(err, "Remote", ret->remote);
    }
    return err->code;
}

static void rule_write(struct enc *out, const struct s3_xml_node *rule, struct slice author)
{
    struct enc tags = ENC_INIT;
    for (const struct s3_xml_node *tag = s3_xml_child(filter_of(rule), "Tag"); tag != NULL; tag = s3_xml_again(tag)) {
        meta_pairs_append(&tags, s3_xml_child_text(tag, "Key"), s3_xml_child_text(tag, "Value"));
    }
    bool is_first_form = s3_xml_child(rule, "Filter") == NULL && s3_xml_child(rule, "DeleteMarkerReplication") == NULL;
    meta_replication_rule_encode(out, &(struct meta_replication_rule){
        .prefix = s3_xml_child_text(filter_of(rule), "Prefix"), .tags = enc_slice(&tags),
        .storage_class = s3_xml_child_text(s3_xml_child(rule, "Destination"), "StorageClass"),
        .markers = is_first_form || is_enabled(rule, "DeleteMarkerReplication"), .deletes = is_enabled(rule, "DeleteReplication"),
        .existing = is_enabled(rule, "ExistingObjectReplication"),
        .kms = takes_kms(rule), .replica_key = replica_key_of(rule), .author = author,
        .replicas = is_enabled(s3_xml_child(rule, "SourceSelectionCriteria"), "ReplicaModifications") });
    enc_free(&tags);
}

struct drafts {
    struct meta_destination places[META_SLOT_MIRROR];
    struct enc rules[META_SLOT_MIRROR];
    uint32_t count;
    struct slice author;
};

static enum s3_error draft_add(struct drafts *drafts, const struct meta_destination *place, const struct s3_xml_node *rule,
                               struct s3_error_info *err)
{
    uint32_t at = 0;
    while (at < drafts->count &&
           !(slice_equal(drafts->places[at].remote, place->remote) && slice_equal(drafts->places[at].bucket, place->bucket))) {
        at++;
    }
    if (at == META_SLOT_MIRROR) {
        return s3_fail(err, S3_ERROR_INVALID_REQUEST, "A bucket can have at most seven replication destinations.");
    }
    drafts->count += at == drafts->count;
    drafts->places[at] = *place;
    rule_write(&drafts->rules[at], rule, drafts->author);
    return S3_ERROR_NONE;
}

enum s3_error replication_destinations(struct arena *arena, const struct s3_xml_node *root, const struct target_list *remotes,
                                       struct slice owner, struct slice author, struct meta_replication_put *ret, struct s3_error_info *err)
{
    const struct s3_xml_node *rules[RULES_MAX];
    struct drafts drafts = { .author = author };
    enum s3_error code = S3_ERROR_NONE;
    size_t count = 0;
    for (const struct s3_xml_node *rule = s3_xml_child(root, "Rule"); rule != NULL; rule = s3_xml_again(rule)) {
        rules[count++] = rule;
    }
    qsort(rules, count, sizeof(rules[0]), priority_order);
    const struct slice role = s3_xml_child_text(root, "Role");
    for (size_t i = 0; i < count && code == S3_ERROR_NONE; i++) {
        struct meta_destination place;
        code = place_read(role, rules[i], remotes, owner, &place, err);
        code = code == S3_ERROR_NONE && is_enabled(rules[i], NULL) ? draft_add(&drafts, &place, rules[i], err) : code;
    }
    bool fits = true;
    for (uint32_t i = 0; i < drafts.count; i++) {
        drafts.places[i].rules = arena_copy(arena, enc_slice(&drafts.rules[i]));
        fits = fits && drafts.places[i].rules.data != NULL;
        enc_free(&drafts.rules[i]);
    }
    ret->count = drafts.count;
    ret->destinations = (const void *)arena_copy(arena, slice_of(drafts.places, sizeof(drafts.places))).data;
    return code != S3_ERROR_NONE || (fits && ret->destinations != NULL) ? code : s3_fail(err, S3_ERROR_MAX_MESSAGE_LENGTH_EXCEEDED, NULL);
}

/* ---- terms ---- */

static bool rule_leads_to(const struct s3_xml_node *rule, struct slice remote, struct slice far_bucket)
{
    struct slice rest = s3_xml_child_text(s3_xml_child(rule, "Destination"), "Bucket");
    if (!is_enabled(rule, NULL) || !slice_equal(last_word(&rest), far_bucket)) {
        return false;
    }
    return slice_equal_str(rest, "arn:aws:s3::") || slice_equal(last_word(&rest), remote);
}

static void terms_add(struct replication_terms *terms, const struct s3_xml_node *destination)
{
    const struct slice account = s3_xml_child_text(destination, "Account");
    const uint64_t thresholds[] = { threshold_seconds(destination, "ReplicationTime", "Time"),
                                    threshold_seconds(destination, "Metrics", "EventThreshold") };
    if (account.len == REPLICATION_ACCOUNT_DIGITS) {
        memcpy(terms->account, account.data, account.len);
        terms->gives_ownership = terms->gives_ownership || s3_xml_child(destination, "AccessControlTranslation") != NULL;
    }
    for (size_t i = 0; i < sizeof(thresholds) / sizeof(thresholds[0]); i++) {
        if (thresholds[i] != 0 && (terms->threshold_s == 0 || thresholds[i] < terms->threshold_s)) {
            terms->threshold_s = thresholds[i];
        }
    }
}

struct replication_terms replication_terms_read(struct slice document, struct slice remote, struct slice far_bucket)
{
    struct replication_terms terms = { .threshold_s = 0 };
    struct s3_error_info err = S3_ERROR_INFO_INIT;
    struct s3_xml_node *root = NULL;
    struct arena arena;
    arena_init(&arena, TERMS_ARENA_BYTES);
    if (s3_xml_tree_read(&arena, document, document.len, &root, &err) == S3_ERROR_NONE) {
        for (const struct s3_xml_node *rule = s3_xml_child(root, "Rule"); rule != NULL; rule = s3_xml_again(rule)) {
            if (rule_leads_to(rule, remote, far_bucket)) {
                terms_add(&terms, s3_xml_child(rule, "Destination"));
            }
        }
    }
    arena_done(&arena);
    return terms;
}
