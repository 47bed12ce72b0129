#include "tools/cli/objects/grant_owner.h"

#include "common/base/mem.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_http.h"
#include "tools/cli/objects/grant_statement.h"

static enum errc record_get(const struct grant_owner *owner, const char *kind, const char *name, json_t **ret, struct error *e)
{
    char *escaped = admin_escape(name);
    char *target = mem_format("/admin/v1/%s/show?name=%s", kind, escaped);
    const enum errc rc = admin_request(owner->connection, "GET", target, NULL, ret, e);
    mem_free(target);
    mem_free(escaped);
    return rc;
}

enum errc grant_owner_find(struct grant_owner *owner, const struct connection *connection, const char *bucket, struct error *e)
{
    *owner = (struct grant_owner){ .connection = connection };
    if (connection_require(connection, CONNECTION_ADMIN, e) != ERRC_OK ||
        record_get(owner, "buckets", bucket, &owner->bucket, e) != ERRC_OK) {
        return e->code;
    }
    const char *name = json_string_value(json_object_get(owner->bucket, "owner"));
    if (name == NULL) {
        return error_set(e, ERRC_NOT_FOUND, "the account that owned '%s' has been deleted", bucket);
    }
    return record_get(owner, "accounts", name, &owner->account, e);
}

void grant_owner_done(struct grant_owner *owner)
{
    json_decref(owner->bucket);
    json_decref(owner->account);
}

/* Users that a tenant has created through IAM are named ACCOUNT/NAME here. */
enum errc grant_owner_user_find(const struct grant_owner *owner, const char *name, json_t **ret, struct error *e)
{
    char *qualified = mem_format("%s/%s", format_text(owner->account, "account"), name);
    enum errc rc = record_get(owner, "users", qualified, ret, e);
    mem_free(qualified);
    if (rc == ERRC_NOT_FOUND) {
        error_clear(e);
        rc = record_get(owner, "users", name, ret, e);
    }
    if (rc == ERRC_NOT_FOUND) {
        error_clear(e);
    }
    return e->code;
}

enum errc grant_owner_stale_drop(const struct grant_owner *owner, json_t *statements, struct error *e)
{
    for (size_t i = json_array_size(statements); i-- > 0;) {
        struct grant_terms terms;
        if (!grant_statement_read(json_array_get(statements, i), format_text(owner->bucket, "name"), &terms) || terms.user_id == NULL) {
            continue;
        }
        json_auto_t *user = NULL;
        if (grant_owner_user_find(owner, object_key_last_name(terms.user_arn), &user, e) != ERRC_OK) {
            return e->code;
        }
        if (strcmp(format_text(user, "user_id"), terms.user_id) != 0 || strcmp(format_text(user, "arn"), terms.user_arn) != 0) {
            (void)json_array_remove(statements, i);
        }
    }
    return ERRC_OK;
}
