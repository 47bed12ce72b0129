#include "gateway/request/access/access_moved.h"

#include "gateway/access/acl.h"

bool access_moved_has_grants(const struct request *r, const struct meta_object_reply *moved)
{
    struct acl_grant grant;
    if (r->access.documents != NULL && r->access.documents->ownership == OWNERSHIP_BUCKET_OWNER_ENFORCED) {
        return false;
    }
    for (size_t at = 0; acl_next(moved->attributes.acl, &at, &grant);) {
        if (grant.grantee != ACL_OWNER) {
            return true;
        }
    }
    return false;
}

/* ---- the ACL ---- */

static bool has_canned_acl(const struct request *r, const struct meta_object_reply *moved, struct slice name)
{
    const struct acl_place place = { .owner = moved->row.owner.len > 0 ? moved->row.owner : r->bucket.owner,
                                     .bucket_owner = r->bucket.owner };
    struct s3_error_info ignored = S3_ERROR_INFO_INIT;
    struct enc canned = ENC_INIT;
    const bool has = acl_canned(name, &place, &canned, &ignored) == S3_ERROR_NONE &&
                     slice_equal(enc_slice(&canned), access_moved_has_grants(r, moved) ? moved->attributes.acl : SLICE_EMPTY);
    enc_free(&canned);
    return has;
}

/* A private object has no such key, as a plain PUT has none, unless the request names its ACL correctly. */
static bool canned_acl_find(const struct request *r, const struct meta_object_reply *moved, struct slice *ret_name)
{
    static const char *const names[] = { "public-read", "public-read-write", "authenticated-read", "bucket-owner-read",
                                         "bucket-owner-full-control" };
    if (s3_value_get(&r->s3, "x-amz-acl", ret_name) && has_canned_acl(r, moved, *ret_name)) {
        return true;
    }
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]) && access_moved_has_grants(r, moved); i++) {
        *ret_name = slice_str(names[i]);
        if (has_canned_acl(r, moved, *ret_name)) {
            return true;
        }
    }
    return false;
}

/* As in a header: id=CANONICAL-ID,uri=GROUP. */
static bool grants_find(struct request *r, const struct meta_object_reply *moved, enum s3_permission permission, struct slice *ret_text)
{
    struct enc text = ENC_INIT;
    struct acl_grant grant;
    if (!access_moved_has_grants(r, moved) || canned_acl_find(r, moved, ret_text)) {
        return false;
    }
    for (size_t at = 0; acl_next(moved->attributes.acl, &at, &grant);) {
        if (grant.permission != permission || grant.grantee == ACL_OWNER) {
            continue;
        }
        const struct slice name = grant.grantee == ACL_ACCOUNT ? grant.canonical_id : slice_str(acl_group_uri(grant.grantee));
        enc_format(&text, "%s%s=%.*s", text.len > 0 ? "," : "", grant.grantee == ACL_ACCOUNT ? "id" : "uri", (int)name.len,
                   (const char *)name.data);
    }
    *ret_text = arena_copy(&r->values, enc_slice(&text));
    enc_free(&text);
    return ret_text->len > 0;
}

/* ---- the rest ---- */

static bool class_find(const struct request *r, const struct meta_object_reply *moved, struct slice *ret_name)
{
    if (moved->row.storage_class.len > 0 && !slice_equal_str(moved->row.storage_class, "STANDARD")) {
        *ret_name = moved->row.storage_class;
        return true;
    }
    return s3_value_get(&r->s3, "x-amz-storage-class", ret_name) && slice_equal_str(*ret_name, "STANDARD");
}

static bool stored_header_find(const struct meta_object_reply *moved, const char *header, struct slice *ret_value)
{
    struct meta_pair pair;
    for (size_t at = 0; meta_pairs_next(moved->body.headers, &at, &pair);) {
        if (s3_name_equal(pair.name, header)) {
            *ret_value = pair.value;
            return true;
        }
    }
    return false;
}

bool access_moved_header(struct request *r, const struct meta_object_reply *moved, const char *header, struct slice *ret_value)
{
    static const struct {
        const char *header;
        enum s3_permission permission;
    } grants[] = {
        { "x-amz-grant-read", S3_PERMISSION_READ },
        { "x-amz-grant-write", S3_PERMISSION_WRITE },
        { "x-amz-grant-read-acp", S3_PERMISSION_READ_ACP },
        { "x-amz-grant-write-acp", S3_PERMISSION_WRITE_ACP },
        { "x-amz-grant-full-control", S3_PERMISSION_FULL_CONTROL },
    };
    const struct slice name = slice_str(header);
    for (size_t i = 0; i < sizeof(grants) / sizeof(grants[0]); i++) {
        if (s3_name_equal(name, grants[i].header)) {
            return grants_find(r, moved, grants[i].permission, ret_value);
        }
    }
    if (s3_name_equal(name, "x-amz-acl")) {
        return canned_acl_find(r, moved, ret_value);
    }
    if (s3_name_equal(name, "x-amz-storage-class")) {
        return class_find(r, moved, ret_value);
    }
    if (s3_name_equal(name, "x-amz-content-sha256") || s3_name_starts(name, "x-amz-rename-source")) { /* these are about the request */
        return s3_value_get(&r->s3, header, ret_value);
    }
    return stored_header_find(moved, header, ret_value);
}
