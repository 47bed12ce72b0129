#include "gateway/request/access/acl_request.h"

#include "common/base/assert.h"
#include "gateway/request/access/public_grant.h"
#include "gateway/request/access/request_accounts.h"
#include "gateway/request/object/replica_request.h"

static struct slice keep(struct request *r, struct enc *bytes)
{
    struct slice copy = arena_copy(&r->scratch, enc_slice(bytes)); /* at most 100 grants */
    ASSERT(IMPLIES(copy.len > 0, copy.data != NULL));
    enc_free(bytes);
    return copy;
}

/* ---- headers ---- */

static enum s3_error headers_encode(struct request *r, const struct acl_place *place, struct enc *out, bool *ret_canned_full)
{
    struct slice canned;
    struct s3_acl grants;
    bool has_canned = s3_value_get(&r->s3, "x-amz-acl", &canned) && canned.len > 0; /* AWS takes an empty one for absent */
    *ret_canned_full = has_canned && slice_equal_str(canned, "bucket-owner-full-control");
    if (has_canned && acl_grants_present(&r->s3)) { /* whatever they say (S3-SURFACE B16) */
        return s3_fail(&r->err, S3_ERROR_INVALID_REQUEST, "Specifying both Canned ACLs and Header Grants is not allowed");
    }
    if (s3_acl_headers_read(&r->s3, &grants, &r->err) != S3_ERROR_NONE) {
        return r->err.code;
    }
    if (has_canned) {
        return acl_canned(canned, place, out, &r->err);
    }
    const struct account_directory accounts = request_accounts(r);
    return grants.grant_count > 0 ? acl_resolve(&grants, place, &accounts, out, &r->err) : S3_ERROR_NONE;
}

enum s3_error acl_headers_resolve(struct request *r, const struct acl_place *place, enum bucket_ownership ownership, struct slice *ret_acl)
{
    struct enc bytes = ENC_INIT;
    bool canned_full;
    *ret_acl = SLICE_EMPTY;
    enum s3_error code = headers_encode(r, place, &bytes, &canned_full);
    if (code != S3_ERROR_NONE) {
        enc_free(&bytes);
        return code;
    }
    struct slice acl = keep(r, &bytes);
    if (ownership != OWNERSHIP_BUCKET_OWNER_ENFORCED) {
        *ret_acl = acl;
        return S3_ERROR_NONE;
    }
    bool asks = acl_headers_present(&r->s3);
    bool changes = asks && !canned_full && (acl.len == 0 || !acl_is_owners(acl, place));
    return changes ? s3_fail(&r->err, S3_ERROR_ACCESS_CONTROL_LIST_NOT_SUPPORTED, NULL) : S3_ERROR_NONE;
}

/* What does not parse is refused later, in its turn. */
bool acl_grantees_await(struct request *r, request_step *again)
{
    struct s3_acl acl = { .grant_count = 0 };
    struct s3_error_info unread = S3_ERROR_INFO_INIT;
    const enum s3_error code = acl_grants_present(&r->s3) ? s3_acl_headers_read(&r->s3, &acl, &unread)
                               : r->body.document.len > 0 ? s3_acl_read(&r->scratch, r->body.document, &acl, &unread) : S3_ERROR_NONE;
    for (size_t i = 0; code == S3_ERROR_NONE && i < acl.grant_count; i++) {
        const struct s3_grant *grant = &acl.grants[i];
        if (grant->grantee != S3_GRANTEE_GROUP) {
            (void)request_account(r, grant->grantee == S3_GRANTEE_EMAIL ? ACCOUNT_BY_EMAIL : ACCOUNT_BY_CANONICAL_ID, grant->value);
        }
    }
    return request_accounts_await(r, again);
}

/* ---- documents ---- */

enum s3_error acl_body_check(struct request *r)
{
    const struct acl_place anywhere = { .is_bucket = r->s3.key.len == 0 };
    struct s3_acl wanted;
    struct slice ignored;
    bool has_document = r->body.document.len > 0;
    if (acl_headers_present(&r->s3)) {
        return has_document ? s3_fail(&r->err, S3_ERROR_UNEXPECTED_CONTENT, NULL)
                            : acl_headers_resolve(r, &anywhere, OWNERSHIP_OBJECT_WRITER, &ignored);
    }
    return has_document ? s3_acl_read(&r->scratch, r->body.document, &wanted, &r->err)
                        : s3_fail(&r->err, S3_ERROR_MISSING_SECURITY_HEADER, NULL); /* as AWS answers: x-amz-acl is missing */
}

static enum s3_error body_resolve(struct request *r, const struct acl_place *place, enum bucket_ownership ownership, struct slice *ret_acl)
{
    struct s3_acl wanted;
    struct enc bytes = ENC_INIT;
    if (acl_headers_present(&r->s3)) {
        return acl_headers_resolve(r, place, ownership, ret_acl);
    }
    enum s3_error code = s3_acl_read(&r->scratch, r->body.document, &wanted, &r->err);
    if (code == S3_ERROR_NONE) {
        const struct account_directory accounts = request_accounts(r);
        code = acl_resolve(&wanted, place, &accounts, &bytes, &r->err);
    }
    *ret_acl = keep(r, &bytes);
    if (code != S3_ERROR_NONE || ownership != OWNERSHIP_BUCKET_OWNER_ENFORCED) {
        return code;
    }
    return acl_is_owners(*ret_acl, place) ? S3_ERROR_NONE : s3_fail(&r->err, S3_ERROR_ACCESS_CONTROL_LIST_NOT_SUPPORTED, NULL);
}

enum s3_error acl_ignored_refuse(struct request *r)
{
    return s3_fail(
        &r->err, S3_ERROR_NOT_IMPLEMENTED,
        "This bucket ignores ACLs, as MinIO does. Use a policy, or have the operator run 'cairn compat set BUCKET --acls obey'.");
}

enum s3_error acl_body_resolve(struct request *r, const struct acl_place *place, struct slice *ret_acl)
{
    if (!r->access.documents->ignores_acls) {
        return body_resolve(r, place, r->access.documents->ownership, ret_acl);
    }
    const enum s3_error code = body_resolve(r, place, OWNERSHIP_OBJECT_WRITER, ret_acl);
    return code != S3_ERROR_NONE || acl_is_owners(*ret_acl, place) ? code : acl_ignored_refuse(r);
}

/* ---- owners ---- */

struct slice acl_object_owner(const struct request *r)
{
    const struct principal *principal = r->auth.principal;
    enum bucket_ownership ownership = r->access.documents->ownership;
    struct slice canned;
    bool gives = ownership == OWNERSHIP_BUCKET_OWNER_PREFERRED && s3_value_get(&r->s3, "x-amz-acl", &canned) &&
                 slice_equal_str(canned, "bucket-owner-full-control");
    const bool is_mirrored = r->replica != NULL && r->replica->is_mirror; /* root only signs; the manifest names any other owner */
    if (ownership == OWNERSHIP_BUCKET_OWNER_ENFORCED || gives || is_mirrored) {
        return SLICE_EMPTY;
    }
    struct slice id = principal_owner_id(principal);
    return slice_equal(id, r->bucket.owner) ? SLICE_EMPTY : id;
}

struct s3_owner acl_shown_owner(struct request *r, struct slice owner)
{
    return request_owner(r, r->access.documents->ownership == OWNERSHIP_BUCKET_OWNER_ENFORCED ? SLICE_EMPTY : owner);
}

/* ---- blocks ---- */

static void guard_known(struct request *r)
{
    if (r->access.account_block.block_acls) {
        r->access.why = "public ACLs are blocked";
        access_refuse(r, &r->access);
    } else {
        public_grant_note(r, r->access_next);
    }
}

void acl_guard(struct request *r, struct slice acl, request_step *next)
{
    if (!acl_is_public(acl)) {
        next(r);
        return;
    }
    r->access_next = next;
    access_block_ask(r, guard_known);
}

/* ---- answers ---- */

void acl_answer(struct request *r, struct slice acl, struct slice owner, bool hides_public, request_step *again)
{
    const struct account_directory accounts = request_accounts(r);
    struct s3_acl shown;
    struct s3_owner who = acl_shown_owner(r, owner);
    if (!acl_describe(acl, who.id, hides_public, &accounts, &r->scratch, &shown)) {
        request_fail_with(r, S3_ERROR_INTERNAL_ERROR, "The ACL is too long for one response.");
        return;
    }
    if (request_accounts_await(r, again)) {
        return;
    }
    s3_acl_write(&r->out, &shown);
    request_reply_xml(r, 200);
}
