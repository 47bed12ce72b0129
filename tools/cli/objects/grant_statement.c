#include "tools/cli/objects/grant_statement.h"

#include "common/base/assert.h"
#include "common/base/digest.h"
#include "common/base/hex.h"
#include "tools/cli/command/command_table.h"

#define BUCKET_ARN         "arn:aws:s3:::"
#define USER_ID_PREFIX     "AIDA"
#define FOLDER_HASH_DIGITS 16 /* in a Sid, which must be unique and can have only letters and digits */

#define READ_ACTIONS "s3:GetObject s3:GetObjectVersion s3:GetObjectTagging s3:GetObjectVersionTagging s3:GetObjectAttributes "
#define LIST_ACTIONS "s3:ListBucket s3:ListBucketVersions "
#define WRITE_ACTIONS                                                                                                                      \
    "s3:PutObject s3:DeleteObject s3:PutObjectTagging s3:DeleteObjectTagging s3:AbortMultipartUpload s3:ListMultipartUploadParts "

enum form_scope {
    FORM_BUCKET,
    FORM_FOLDER,
    FORM_FOLDER_LISTING, /* a listing is a request for the bucket, so a condition has to name the folder */
};

static const struct form {
    const char *sid_prefix;
    enum grant_right right;
    enum form_scope scope;
    const char *actions; /* with spaces between */
} forms[] = {
    { "CairnAllowRead", GRANT_READ, FORM_BUCKET, READ_ACTIONS LIST_ACTIONS "s3:GetBucketLocation s3:GetBucketVersioning" },
    { "CairnAllowWrite", GRANT_WRITE, FORM_BUCKET, WRITE_ACTIONS "s3:ListBucketMultipartUploads s3:GetBucketLocation" },
    { "CairnAllowFolderRead", GRANT_READ, FORM_FOLDER, READ_ACTIONS "s3:GetBucketLocation s3:GetBucketVersioning" },
    { "CairnAllowFolderList", GRANT_READ, FORM_FOLDER_LISTING, LIST_ACTIONS },
    { "CairnAllowFolderWrite", GRANT_WRITE, FORM_FOLDER, WRITE_ACTIONS "s3:GetBucketLocation" },
};
#define FORM_COUNT (sizeof(forms) / sizeof(forms[0]))

/* Whether ${*} is an escape depends on the policy's Version, so new grants avoid the need for one. A lone $ is always literal. */
static bool looks_like_pattern(const char *folder)
{
    return strpbrk(folder, "*?") != NULL || strstr(folder, "${") != NULL;
}

enum errc grant_place_read(const char *bucket, const char *prefix, bool is_new, struct object_url *ret, struct error *e)
{
    if (object_url_parse_bucket(bucket, ret, e) != ERRC_OK) {
        return strchr(bucket, '/') != NULL ? error_wrap(e, "name a folder with --prefix") : e->code;
    }
    if (prefix == NULL) {
        return ERRC_OK;
    }
    if (prefix[0] == '\0') { /* usually an unset shell variable */
        return error_set(e, ERRC_INVALID, "--prefix is empty: leave it out if you mean the whole bucket");
    }
    if (is_new && !object_key_is_safe_path(prefix)) {
        return error_set(e, ERRC_INVALID, "--prefix is a folder such as reports/2026, without a leading slash, '//', '.' or '..'");
    }
    if (is_new && looks_like_pattern(prefix)) {
        return error_set(e, ERRC_INVALID, "--prefix is a folder and covers all that is below it, so it cannot have '*', '?' or '${'");
    }
    if (object_url_append(ret, prefix, e) != ERRC_OK) {
        return e->code;
    }
    object_url_make_folder(ret);
    return ERRC_OK;
}

/* ---- reading ---- */

/* A bucket with MinIO's rules stores a single value as a list of one. */
static const char *only_text(const json_t *value)
{
    return json_string_value(json_array_size(value) == 1 ? json_array_get(value, 0) : value);
}

static bool text_is(const json_t *value, const char *expected)
{
    const char *text = only_text(value);
    return text != NULL && strcmp(text, expected) == 0;
}

static bool is_escape(const char *at)
{
    return at[0] == '$' && at[1] == '{' && at[2] != '\0' && strchr("*?$", at[2]) != NULL && at[3] == '}';
}

/* False unless the pattern matches exactly the keys in one folder, or all keys. */
static bool pattern_read(const char *pattern, struct object_url *place)
{
    size_t len = 0;
    while (pattern != NULL && len < sizeof(place->key) - 1 && *pattern != '\0' && *pattern != '*' && *pattern != '?') {
        if (is_escape(pattern)) {
            place->key[len++] = pattern[2];
            pattern += strlen("${*}");
        } else if (pattern[0] == '$' && pattern[1] == '{') {
            return false;
        } else {
            place->key[len++] = *pattern++;
        }
    }
    place->key[len] = '\0';
    return pattern != NULL && strcmp(pattern, "*") == 0 && object_key_is_folder(place->key);
}

static bool resource_read(const char *arn, struct object_url *place)
{
    const size_t arn_len = strlen(BUCKET_ARN), bucket_len = strlen(place->bucket);
    return arn != NULL && strncmp(arn, BUCKET_ARN, arn_len) == 0 && strncmp(arn + arn_len, place->bucket, bucket_len) == 0 &&
           arn[arn_len + bucket_len] == '/' && pattern_read(arn + arn_len + bucket_len + 1, place);
}

static bool place_read(const json_t *statement, const struct form *form, struct object_url *place)
{
    if (form->scope == FORM_FOLDER) {
        return resource_read(json_string_value(json_array_get(json_object_get(statement, "Resource"), 1)), place);
    }
    const json_t *like = json_object_get(json_object_get(statement, "Condition"), "StringLike");
    return form->scope == FORM_BUCKET || pattern_read(only_text(json_object_get(like, "s3:prefix")), place);
}

/* NULL unless the Sid has this form. */
static const char *sid_user_id(const char *sid, const struct form *form)
{
    const size_t id_at = strlen(form->sid_prefix) + (form->scope == FORM_BUCKET ? 0 : FOLDER_HASH_DIGITS);
    const bool fits = slice_starts(slice_str(sid), slice_str(form->sid_prefix)) && strlen(sid) > id_at;
    return fits && slice_starts(slice_str(sid + id_at), slice_str(USER_ID_PREFIX)) ? sid + id_at : NULL;
}

static bool public_read(const json_t *statement, struct grant_terms *ret)
{
    return json_object_size(statement) == 4 && text_is(json_object_get(statement, "Principal"), "*") &&
           text_is(json_object_get(statement, "Action"), "s3:GetObject") &&
           resource_read(only_text(json_object_get(statement, "Resource")), &ret->place);
}

bool grant_statement_read(const json_t *statement, const char *bucket, struct grant_terms *ret)
{
    *ret = (struct grant_terms){ .right = GRANT_READ };
    (void)snprintf(ret->place.bucket, sizeof(ret->place.bucket), "%s", bucket);
    const char *sid = json_string_value(json_object_get(statement, "Sid"));
    if (!text_is(json_object_get(statement, "Effect"), "Allow")) {
        return false;
    }
    if (sid == NULL) {
        return public_read(statement, ret);
    }
    ret->user_arn = only_text(json_object_get(json_object_get(statement, "Principal"), "AWS"));
    for (const struct form *form = forms; form < forms + FORM_COUNT && ret->user_arn != NULL; form++) {
        ret->user_id = sid_user_id(sid, form);
        if (ret->user_id != NULL) {
            ret->right = form->right;
            return place_read(statement, form, &ret->place);
        }
    }
    return false;
}

bool grant_pattern_may_reach(const char *pattern, const struct object_url *place)
{
    char path[sizeof(place->bucket) + sizeof(place->key)];
    (void)snprintf(path, sizeof(path), "%s/%s", place->bucket, place->key);
    const struct slice literal = slice_of(pattern, strcspn(pattern, "*?$"));
    return slice_starts(literal, slice_str(path)) || (pattern[literal.len] != '\0' && slice_starts(slice_str(path), literal));
}

/* A member of a statement is one text or a list of them. NULL after the last. */
static const char *text_at(const json_t *value, size_t index)
{
    return json_string_value(index == 0 && !json_is_array(value) ? value : json_array_get(value, index));
}

static bool names_everyone(const json_t *statement)
{
    const json_t *principal = json_object_get(statement, "Principal");
    const json_t *names = json_is_object(principal) ? json_object_get(principal, "AWS") : principal;
    for (size_t i = 0; text_at(names, i) != NULL; i++) {
        if (strcmp(text_at(names, i), "*") == 0) {
            return true;
        }
    }
    return principal == NULL; /* it has NotPrincipal */
}

bool grant_statement_may_publish(const json_t *statement, const struct object_url *place)
{
    if (!text_is(json_object_get(statement, "Effect"), "Allow") || !names_everyone(statement)) {
        return false;
    }
    const json_t *resources = json_object_get(statement, "Resource");
    for (size_t i = 0; text_at(resources, i) != NULL; i++) {
        const char *arn = text_at(resources, i);
        if (!slice_starts(slice_str(arn), slice_str(BUCKET_ARN)) || grant_pattern_may_reach(arn + strlen(BUCKET_ARN), place)) {
            return true;
        }
    }
    return resources == NULL; /* it has NotResource */
}

/* ---- writing ---- */

static json_t *objects_arn(const struct object_url *place)
{
    return json_sprintf(BUCKET_ARN "%s/%s*", place->bucket, place->key);
}

static json_t *sid_make(const struct form *form, const struct grant_terms *terms)
{
    uint8_t hash[SHA256_BYTES];
    char digits[2 * SHA256_BYTES + 1];
    sha256_once(terms->place.key, strlen(terms->place.key), hash);
    hex_encode(hash, sizeof(hash), digits);
    return json_sprintf("%s%.*s%s", form->sid_prefix, form->scope == FORM_BUCKET ? 0 : FOLDER_HASH_DIGITS, digits, terms->user_id);
}

static json_t *statement_make(const struct form *form, const struct grant_terms *terms)
{
    json_t *actions = json_array(), *resources = json_pack("[s+]", BUCKET_ARN, terms->place.bucket);
    for (struct slice rest = slice_str(form->actions); rest.len > 0;) {
        const struct slice action = command_list_take(&rest, ' ');
        (void)json_array_append_new(actions, json_stringn((const char *)action.data, action.len));
    }
    json_t *condition = NULL;
    if (form->scope == FORM_FOLDER_LISTING) {
        condition = json_pack("{s:{s:s+}}", "StringLike", "s3:prefix", terms->place.key, "*");
    } else {
        (void)json_array_append_new(resources, objects_arn(&terms->place));
    }
    return json_pack("{s:o,s:s,s:{s:s},s:o,s:o,s:o*}", "Sid", sid_make(form, terms), "Effect", "Allow", "Principal", "AWS", terms->user_arn,
                     "Action", actions, "Resource", resources, "Condition", condition);
}

static bool is_same_grantee(const struct grant_terms *a, const struct grant_terms *b)
{
    return a->user_id == NULL || b->user_id == NULL ? a->user_id == b->user_id : strcmp(a->user_id, b->user_id) == 0;
}

/* Takes the statement. */
static void statement_add(json_t *statements, json_t *statement, const struct grant_terms *terms)
{
    const json_t *sid = json_object_get(statement, "Sid");
    for (size_t i = 0; i < json_array_size(statements); i++) {
        const json_t *old = json_array_get(statements, i);
        struct grant_terms found;
        if (grant_statement_read(old, terms->place.bucket, &found) && is_same_grantee(&found, terms) &&
            (sid != NULL ? json_equal(sid, json_object_get(old, "Sid")) : strcmp(found.place.key, terms->place.key) == 0)) {
            json_decref(statement);
            return;
        }
    }
    (void)json_array_append_new(statements, statement);
}

void grant_statements_add(json_t *statements, const struct grant_terms *terms)
{
    ASSERT(!looks_like_pattern(terms->place.key) && object_key_is_folder(terms->place.key));
    if (terms->user_id == NULL) {
        ASSERT(terms->right == GRANT_READ);
        json_t *statement = json_pack("{s:s,s:s,s:s,s:o}", "Effect", "Allow", "Principal", "*", "Action", "s3:GetObject", "Resource",
                                      objects_arn(&terms->place));
        statement_add(statements, statement, terms);
        return;
    }
    for (const struct form *form = forms; form < forms + FORM_COUNT; form++) {
        if (form->right == terms->right && (form->scope == FORM_BUCKET) == (terms->place.key[0] == '\0')) {
            statement_add(statements, statement_make(form, terms), terms);
        }
    }
}

void grant_statements_remove(json_t *statements, const struct grant_terms *terms)
{
    for (size_t i = json_array_size(statements); i-- > 0;) {
        struct grant_terms found;
        if (grant_statement_read(json_array_get(statements, i), terms->place.bucket, &found) && is_same_grantee(&found, terms) &&
            found.right == terms->right && slice_starts(slice_str(found.place.key), slice_str(terms->place.key))) {
            (void)json_array_remove(statements, i);
        }
    }
}
