#include "gateway/s3/documents/s3_acl.h"

#include "gateway/s3/documents/s3_xml_read.h"
#include "gateway/s3/documents/s3_xml_tree.h"
#include "gateway/s3/documents/s3_xml_write.h"

static const struct {
    const char *name;
    const char *header;
    enum s3_permission permission;
} permissions[] = {
    { "FULL_CONTROL", "x-amz-grant-full-control", S3_PERMISSION_FULL_CONTROL },
    { "READ", "x-amz-grant-read", S3_PERMISSION_READ },
    { "WRITE", "x-amz-grant-write", S3_PERMISSION_WRITE },
    { "READ_ACP", "x-amz-grant-read-acp", S3_PERMISSION_READ_ACP },
    { "WRITE_ACP", "x-amz-grant-write-acp", S3_PERMISSION_WRITE_ACP },
};
#define PERMISSION_COUNT (sizeof(permissions) / sizeof(permissions[0]))

static const struct {
    const char *type;    /* of xsi:type */
    const char *element; /* that holds the value */
    const char *header;  /* name in x-amz-grant-* */
    enum s3_grantee grantee;
} grantees[] = {
    { "CanonicalUser", "ID", "id", S3_GRANTEE_ID },
    { "Group", "URI", "uri", S3_GRANTEE_GROUP },
    { "AmazonCustomerByEmail", "EmailAddress", "emailAddress", S3_GRANTEE_EMAIL },
};
#define GRANTEE_COUNT (sizeof(grantees) / sizeof(grantees[0]))

/* ---- the document, in ---- */

/* xsi:type decides; without it (some clients leave it out) the element that is there does. */
static bool grantee_read(const struct s3_xml_node *node, struct s3_grant *grant)
{
    for (size_t i = 0; i < GRANTEE_COUNT; i++) {
        struct slice value = s3_xml_strip(s3_xml_child_text(node, grantees[i].element));
        bool fits = node->type.len > 0 ? slice_equal_str(node->type, grantees[i].type) : value.len > 0;
        if (fits && value.len > 0) {
            grant->grantee = grantees[i].grantee;
            grant->value = value;
            return true;
        }
    }
    return false;
}

static bool grant_read(const struct s3_xml_node *node, struct s3_grant *grant)
{
    const struct s3_xml_node *grantee = s3_xml_child(node, "Grantee");
    struct slice permission = s3_xml_strip(s3_xml_child_text(node, "Permission"));
    if (grantee == NULL || s3_xml_count(node, "Grantee") != 1 || s3_xml_count(node, "Permission") != 1 ||
        !grantee_read(grantee, grant)) {
        return false;
    }
    for (size_t i = 0; i < PERMISSION_COUNT; i++) {
        if (slice_equal_str(permission, permissions[i].name)) {
            grant->permission = permissions[i].permission;
            return true;
        }
    }
    return false;
}

static bool document_read(struct arena *arena, const struct s3_xml_node *root, struct s3_acl *ret)
{
    const struct s3_xml_node *owner = s3_xml_child(root, "Owner");
    const struct s3_xml_node *list = s3_xml_child(root, "AccessControlList");
    size_t count = s3_xml_count(list, "Grant");
    if (strcmp(root->name, "AccessControlPolicy") != 0 || list == NULL || count > S3_GRANTS_MAX) {
        return false;
    }
    ret->owner_id = s3_xml_strip(s3_xml_child_text(owner, "ID"));
    ret->grants = arena_zalloc(arena, (count + 1) * sizeof(*ret->grants));
    if (ret->owner_id.len == 0 || ret->grants == NULL) { /* an Owner is needed (S3-SURFACE B16) */
        return false;
    }
    for (const struct s3_xml_node *node = list->child; node != NULL; node = node->next) {
        if (strcmp(node->name, "Grant") != 0 || !grant_read(node, &ret->grants[ret->grant_count++])) {
            return false;
        }
    }
    return true;
}

enum s3_error s3_acl_read(struct arena *arena, struct slice body, struct s3_acl *ret, struct s3_error_info *err)
{
    struct s3_xml_node *root;
    struct s3_acl acl = { .grant_count = 0 };
    enum s3_error code = s3_xml_tree_read(arena, body, S3_XML_BYTES_MAX, &root, err);
    if (code == S3_ERROR_MALFORMED_XML || (code == S3_ERROR_NONE && !document_read(arena, root, &acl))) {
        return s3_fail(err, S3_ERROR_MALFORMED_ACL, NULL);
    }
    if (code == S3_ERROR_NONE) {
        *ret = acl;
    }
    return code;
}

/* ---- the document, out ---- */

const char *s3_permission_name(enum s3_permission permission)
{
    for (size_t i = 0; i < PERMISSION_COUNT; i++) {
        if (permissions[i].permission == permission) {
            return permissions[i].name;
        }
    }
    return "FULL_CONTROL"; /* not reached: one of the five */
}

static void grant_write(struct enc *out, const struct s3_grant *grant)
{
    const char *type = grantees[grant->grantee].type;
    s3_xml_open(out, "Grant");
    s3_xml_raw(out, "<Grantee xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\" xsi:type=\"");
    s3_xml_raw(out, type);
    s3_xml_raw(out, "\">");
    s3_xml_element(out, grantees[grant->grantee].element, grant->value);
    if (grant->display_name.len > 0) {
        s3_xml_element(out, "DisplayName", grant->display_name);
    }
    s3_xml_close(out, "Grantee");
    s3_xml_element_str(out, "Permission", s3_permission_name(grant->permission));
    s3_xml_close(out, "Grant");
}

void s3_acl_write(struct enc *out, const struct s3_acl *acl)
{
    s3_xml_root(out, "AccessControlPolicy");
    s3_xml_open(out, "Owner");
    s3_xml_element(out, "ID", acl->owner_id);
    if (acl->owner_name.len > 0) {
        s3_xml_element(out, "DisplayName", acl->owner_name);
    }
    s3_xml_close(out, "Owner");
    s3_xml_open(out, "AccessControlList");
    for (size_t i = 0; i < acl->grant_count; i++) {
        grant_write(out, &acl->grants[i]);
    }
    s3_xml_close(out, "AccessControlList");
    s3_xml_close(out, "AccessControlPolicy");
}

/* ---- headers: id="..", uri="..", emailAddress=".." ---- */

/* Takes `name=value` off the front of *rest, quoted or not, and the comma after it. */
static bool pair_take(struct slice *rest, struct slice *ret_name, struct slice *ret_value)
{
    const uint8_t *equals = memchr(rest->data, '=', rest->len);
    if (equals == NULL) {
        return false;
    }
    *ret_name = s3_trim(slice_of(rest->data, (size_t)(equals - rest->data)));
    struct slice value = s3_trim(slice_skip(*rest, (size_t)(equals - rest->data) + 1));
    bool quoted = value.len > 0 && value.data[0] == '"';
    value = quoted ? slice_skip(value, 1) : value;
    const uint8_t *end = value.len > 0 ? memchr(value.data, quoted ? '"' : ',', value.len) : NULL;
    if (quoted && end == NULL) {
        return false;
    }
    *ret_value = s3_trim(end != NULL ? slice_of(value.data, (size_t)(end - value.data)) : value);
    *rest = end != NULL ? s3_trim(slice_skip(value, (size_t)(end - value.data) + quoted)) : SLICE_EMPTY;
    if (rest->len > 0) {
        if (rest->data[0] != ',') {
            return false;
        }
        *rest = s3_trim(slice_skip(*rest, 1));
    }
    return ret_value->len > 0;
}

static bool header_grant(struct slice *rest, struct s3_grant *grant)
{
    struct slice name;
    if (!pair_take(rest, &name, &grant->value)) {
        return false;
    }
    for (size_t i = 0; i < GRANTEE_COUNT; i++) {
        if (s3_name_equal(name, grantees[i].header)) {
            grant->grantee = grantees[i].grantee;
            return true;
        }
    }
    return false;
}

enum s3_error s3_acl_headers_read(const struct s3_request *request, struct s3_acl *ret, struct s3_error_info *err)
{
    struct s3_acl acl = { .grant_count = 0 };
    for (size_t i = 0; i < PERMISSION_COUNT; i++) {
        struct slice value;
        if (!s3_value_get(request, permissions[i].header, &value)) {
            continue;
        }
        if (acl.grants == NULL) {
            acl.grants = arena_zalloc(request->arena, S3_GRANTS_MAX * sizeof(*acl.grants));
        }
        for (struct slice rest = s3_trim(value); rest.len > 0;) {
            if (acl.grants == NULL || acl.grant_count == S3_GRANTS_MAX || !header_grant(&rest, &acl.grants[acl.grant_count])) {
                return s3_fail_argument(err, "Argument format not recognized", permissions[i].header, value);
            }
            acl.grants[acl.grant_count++].permission = permissions[i].permission;
        }
    }
    *ret = acl;
    return S3_ERROR_NONE;
}
