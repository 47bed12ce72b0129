#include "gateway/access/bucket_access.h"

#include "common/base/mem.h"
#include "gateway/access/bucket_compat.h"
#include "gateway/s3/documents/s3_documents.h"
#include "gateway/s3/documents/s3_xml_write.h"
#include "gateway/s3/s3_request.h"

#define RULES_ARENA_BYTES (16u << 20) /* the longest document, as it is read */
#define RULES_KEPT_BYTES (64u << 10)  /* each loop has many buckets. Of a document with more no answer says when objects expire */

static const char *const ownerships[OWNERSHIP_COUNT] = { "ObjectWriter", "BucketOwnerPreferred", "BucketOwnerEnforced" };

const char *ownership_name(enum bucket_ownership ownership)
{
    return ownerships[ownership];
}

bool ownership_parse(struct slice name, enum bucket_ownership *ret)
{
    for (int i = 0; i < OWNERSHIP_COUNT; i++) {
        if (slice_equal_str(name, ownerships[i])) {
            *ret = (enum bucket_ownership)i;
            return true;
        }
    }
    return false;
}

void ownership_write(struct enc *out, enum bucket_ownership ownership)
{
    s3_xml_root(out, "OwnershipControls");
    s3_xml_open(out, "Rule");
    s3_xml_element_str(out, "ObjectOwnership", ownerships[ownership]);
    s3_xml_close(out, "Rule");
    s3_xml_close(out, "OwnershipControls");
}

/* Documents are stored as s3_xml_tree_write() spells them: without white space, so that a value is found by what stands around it. */
static bool document_has(struct slice document, const char *text)
{
    return document.len > 0 && memmem(document.data, document.len, text, strlen(text)) != NULL;
}

struct public_access_block public_access_block_parse(struct slice document)
{
    return (struct public_access_block){
        .block_acls = document_has(document, "<BlockPublicAcls>true<"),
        .ignore_acls = document_has(document, "<IgnorePublicAcls>true<"),
        .block_policy = document_has(document, "<BlockPublicPolicy>true<"),
        .restrict_buckets = document_has(document, "<RestrictPublicBuckets>true<"),
    };
}

void public_access_block_write(struct enc *out, const struct public_access_block *block)
{
    s3_xml_root(out, "PublicAccessBlockConfiguration");
    s3_xml_element_bool(out, "BlockPublicAcls", block->block_acls);
    s3_xml_element_bool(out, "IgnorePublicAcls", block->ignore_acls);
    s3_xml_element_bool(out, "BlockPublicPolicy", block->block_policy);
    s3_xml_element_bool(out, "RestrictPublicBuckets", block->restrict_buckets);
    s3_xml_close(out, "PublicAccessBlockConfiguration");
}

struct public_access_block public_access_block_join(const struct public_access_block *a, const struct public_access_block *b)
{
    return (struct public_access_block){ a->block_acls || b->block_acls, a->ignore_acls || b->ignore_acls,
                                         a->block_policy || b->block_policy, a->restrict_buckets || b->restrict_buckets };
}

static void policy_take(struct bucket_access *access, struct slice bucket, struct slice text)
{
    struct error error = ERROR_INIT;
    struct policy_scope scope = { .kind = POLICY_BUCKET, .bucket = bucket };
    if (policy_parse(text, &scope, &access->policy, &error) != ERRC_OK) {
        access->policy = NULL;
        access->is_unreadable = true;
        return;
    }
    access->policy_is_public = policy_is_public(access->policy);
}

static enum bucket_ownership ownership_of(struct slice document)
{
    for (int i = 0; i < OWNERSHIP_COUNT; i++) {
        if (document_has(document, ownerships[i])) {
            return (enum bucket_ownership)i;
        }
    }
    return document.len > 0 ? OWNERSHIP_BUCKET_OWNER_ENFORCED : OWNERSHIP_OBJECT_WRITER; /* a newer program's: the strictest */
}

/* A document that cannot be read has no rules: nothing is decided by them here. */
static void rules_take(struct bucket_access *access, struct slice document)
{
    struct arena arena;
    struct lifecycle_rules rules;
    arena_init(&arena, RULES_ARENA_BYTES);
    if (document.len > 0 && lifecycle_rules_read(&arena, document, &rules) == S3_ERROR_NONE) {
        access->expiring = lifecycle_rules_expiring(&access->arena, &rules);
    }
    arena_done(&arena);
}

static struct slice text_move(uint8_t **at, struct slice text)
{
    const struct slice moved = slice_of(*at, text.len);
    if (text.len > 0) {
        memcpy(*at, text.data, text.len);
    }
    *at += text.len;
    return moved;
}

/* A Deny may depend on them: a bucket whose tags cannot be read is shut. */
static void tags_take(struct bucket_access *access, struct slice document)
{
    struct arena arena;
    struct s3_xml_node *root;
    struct s3_error_info err = S3_ERROR_INFO_INIT;
    struct s3_tag *tags = NULL;
    size_t count = 0;
    arena_init(&arena, RULES_ARENA_BYTES);
    const bool is_read = s3_document_read(&arena, document, document.len, &s3_document_tagging, &root, &err) == S3_ERROR_NONE &&
                         s3_tags_read(&arena, s3_xml_child(root, "TagSet"), &tags, &count, &err) == S3_ERROR_NONE;
    access->is_unreadable = access->is_unreadable || !is_read;
    access->tag_count = is_read ? count : 0;
    access->tags = mem_alloc(access->tag_count * sizeof(*tags) + document.len);
    uint8_t *at = (uint8_t *)(access->tags + access->tag_count);
    for (size_t i = 0; i < access->tag_count; i++) {
        access->tags[i].key = text_move(&at, tags[i].key);
        access->tags[i].value = text_move(&at, tags[i].value);
    }
    arena_done(&arena);
}

bool bucket_tag_values(const struct s3_tag *tags, size_t count, struct slice key, struct policy_values *ret)
{
    *ret = (struct policy_values){ NULL, 0 };
    for (size_t i = 0; i < count; i++) {
        if (ret->count == 0 ? s3_names_equal(tags[i].key, key) : slice_equal(tags[i].key, key)) {
            *ret = (struct policy_values){ &tags[i].value, 1 };
        }
    }
    return ret->count > 0;
}

struct bucket_access *bucket_access_create(struct slice bucket, const struct bucket_documents *documents)
{
    struct bucket_access *access = mem_zalloc(sizeof(*access) + documents->acl.len);
    access->references = 1;
    if (documents->policy.len > 0) {
        policy_take(access, bucket, documents->policy);
    }
    access->is_read_only = snapshot_mark_is_read_only(documents->snapshot) || snapshot_policy_is(bucket, documents->policy);
    if (documents->snapshot.len > 0) {
        access->snapshot = snapshot_mark_create(documents->snapshot);
        access->is_unreadable = access->is_unreadable || access->snapshot == NULL;
    }
    if (documents->acl.len > 0) {
        memcpy(access + 1, documents->acl.data, documents->acl.len);
        access->acl = slice_of(access + 1, documents->acl.len);
    }
    access->ignores_acls = (documents->kinds & META_DOC_BIT(META_DOC_IGNORES_ACLS)) != 0;
    access->has_minio_rules = (documents->kinds & META_DOC_BIT(META_DOC_MINIO_ACCESS)) != 0;
    access->ownership = access->ignores_acls ? OWNERSHIP_BUCKET_OWNER_ENFORCED : ownership_of(documents->ownership);
    access->block = public_access_block_parse(documents->public_access);
    arena_init(&access->arena, RULES_KEPT_BYTES);
    access->has_bad_encryption = !s3_bucket_encryption_parse(documents->encryption, &access->arena, &access->encryption);
    rules_take(access, documents->lifecycle);
    if (documents->tagging.len > 0) {
        tags_take(access, documents->tagging);
    }
    access->requester_pays = document_has(documents->request_payment, "<Payer>Requester<");
    return access;
}

struct bucket_access *bucket_access_ref(struct bucket_access *access)
{
    access->references++;
    return access;
}

void bucket_access_unref(struct bucket_access *access)
{
    if (access != NULL && --access->references == 0) {
        policy_destroy(access->policy);
        snapshot_mark_destroy(access->snapshot);
        arena_done(&access->arena);
        mem_free(access->tags);
        enc_free(&access->read_filter);
        mem_free(access);
    }
}

bool bucket_access_obeys_public_acls(const struct bucket_access *access, const struct public_access_block *account_block)
{
    return access->ownership != OWNERSHIP_BUCKET_OWNER_ENFORCED && !access->block.ignore_acls && !account_block->ignore_acls;
}
