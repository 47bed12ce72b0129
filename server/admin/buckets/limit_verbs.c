#include "server/admin/buckets/limit_verbs.h"

#include "features/identity/store/users_change.h"
#include "server/server.h"

#include <inttypes.h>

/* A user's name goes before an account's number. */
unsigned limit_account_find(struct server *server, struct identity_set *set, const char *name, const struct principal **ret_owner,
                            struct error *e)
{
    char id[CANONICAL_ID_BYTES + 1];
    const struct identity *user = identity_set_find(set, IDENTITY_USER, slice_str(name));
    bool is_user = user != NULL && user->damage == ERRC_OK;
    struct slice number = strcmp(name, ACCOUNT_ROOT_NAME) == 0 ? server->context.root->account.number : slice_str(name);
    account_canonical_id(is_user ? user->account : number, id);
    struct principal *owner = identity_account(set, ACCOUNT_BY_CANONICAL_ID, slice_str(id));
    if (owner == NULL) {
        return identity_fail(e, 404, "there is no account '%.64s': specify root, or a user who owns an account ('cairn user list')", name);
    }
    if (is_user && !user->owns_account) {
        struct slice other = limit_account_name(owner);
        return identity_fail(e, 400, "the user '%.64s' does not own an account, but is in the account '%.*s'", name, (int)other.len,
                             (const char *)other.data);
    }
    *ret_owner = owner;
    return 200;
}

unsigned limit_read(const json_t *body, const char *name, uint64_t least, uint64_t none, uint64_t *limit, struct error *e)
{
    const json_t *value = json_object_get(body, name);
    if (value != NULL && !json_is_null(value) && (!json_is_integer(value) || json_integer_value(value) < (json_int_t)least)) {
        return identity_fail(e, 400, "'%s' must be a whole number of at least %" PRIu64 ", or null for no limit", name, least);
    }
    *limit = value == NULL ? *limit : json_is_null(value) ? none : (uint64_t)json_integer_value(value);
    return 200;
}

json_t *limit_json(uint64_t limit, uint64_t none)
{
    return limit == none ? json_null() : json_integer((json_int_t)limit);
}
