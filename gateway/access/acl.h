/*
 * acl - who a bucket or an object was opened to by grants.
 *
 * An ACL is kept as bytes (meta_attributes.acl, META_DOC_ACL) and read by walking them:
 *
 *   version 1, then for each grant: grantee kind << 4 | permission bits; for an account its canonical id, with a length byte before
 *
 * The owner is a grantee of its own kind, so that the usual ACLs take three bytes and follow a change of the owner. No bytes at all are
 * the private ACL: the owner's FULL_CONTROL alone. Pure.
 * Source: S3-SURFACE 4.14; AWS "Access control list (ACL) overview".
 */
#ifndef GATEWAY_ACCESS_ACL_H
#define GATEWAY_ACCESS_ACL_H

#include "common/base/codec.h"
#include "gateway/access/principal.h"
#include "gateway/s3/documents/s3_acl.h"

enum acl_grantee { ACL_OWNER = 1, ACL_ACCOUNT, ACL_ALL_USERS, ACL_AUTHENTICATED_USERS, ACL_LOG_DELIVERY };

struct acl_grant {
    enum acl_grantee grantee;
    enum s3_permission permission;
    struct slice canonical_id; /* ACL_ACCOUNT */
};

const char *acl_group_uri(enum acl_grantee grantee); /* empty: it is no group */

void acl_append(struct enc *out, const struct acl_grant *grant);
/* *at starts at 0; false at the end, or where the bytes are none of ours. */
bool acl_next(struct slice acl, size_t *at, struct acl_grant *ret);

/* Who the ACL speaks of: the bucket's, or the object's. */
struct acl_place {
    bool is_bucket;
    struct slice owner;        /* canonical id of what the ACL belongs to */
    struct slice bucket_owner;
};

bool acl_grants_present(const struct s3_request *request); /* x-amz-grant-*, not empty */
/* Headers: is there x-amz-acl (not empty) or x-amz-grant-*? Do they open something to everybody? */
bool acl_headers_present(const struct s3_request *request);
bool acl_headers_public(const struct s3_request *request);

/* x-amz-acl: appends the ACL that the name stands for; nothing for the private one. InvalidArgument. */
MUST_CHECK enum s3_error acl_canned(struct slice name, const struct acl_place *place, struct enc *out, struct s3_error_info *err);

/* Grants of a document or of headers, with the grantees looked up. InvalidArgument (unknown id or group), UnresolvableGrantByEmailAddress,
 * AccessDenied (another owner than the real one). */
MUST_CHECK enum s3_error acl_resolve(const struct s3_acl *wanted, const struct acl_place *place, const struct account_directory *accounts,
                                     struct enc *out, struct s3_error_info *err);

/* As GetBucketAcl and GetObjectAcl show it, without the grants to everybody where `hide_public`. Names of accounts are copied into the
 * arena; false when it is full. */
bool acl_describe(struct slice acl, struct slice owner, bool hide_public, const struct account_directory *accounts, struct arena *arena,
                  struct s3_acl *ret);

enum acl_match { ACL_MATCH_PUBLIC = 1, ACL_MATCH_ACCOUNT = 2 };
/* Does it give this principal the permission, and as whom? Bits: as everybody, by his account; 0: no. */
unsigned acl_match(struct slice acl, struct slice owner, const struct principal *principal, enum s3_permission permission);

bool acl_has_grants(struct slice acl); /* to others than the owner */
/* Appends the value that this header (x-amz-acl, x-amz-grant-*) would have in a request for the ACL, if any. A private ACL has none. */
void acl_header_write(struct slice acl, const struct acl_place *place, struct slice header, struct enc *out);

bool acl_is_public(struct slice acl);     /* any grant to everybody, or to everybody with an account */
/* Nobody but the owner, or the bucket's owner: what BucketOwnerEnforced takes. */
bool acl_is_owners(struct slice acl, const struct acl_place *place);

#endif
