/* admin_boundary - admin verbs of permissions boundaries. Thread: server->admin_jobs. */
#include "features/identity/store/users_change.h"
#include "server/admin/admin_routes.h"

/* The holder is the target then. */
static unsigned both_find(struct users_change *change, struct slice *ret_policy)
{
    unsigned status = identity_target(change, IDENTITY_POLICY, identity_body_text(change->query, "name"));
    *ret_policy = change->target.name;
    status = status == 200 ? identity_target_holder(change) : status;
    return status == 200 && change->target.kind == IDENTITY_GROUP
               ? identity_fail(change->e, 400, "a group cannot have a boundary: set it on each of its users")
               : status;
}

static unsigned set_decide(struct users_change *change)
{
    struct slice policy;
    const unsigned status = both_find(change, &policy);
    if (status != 200) {
        return status;
    }
    if (identity_set_find(change->set, IDENTITY_POLICY, policy)->canned) {
        return identity_fail(change->e, 400,
                             "an account could remove a built-in boundary itself: create your own policy with 'cairn policy put'");
    }
    change->same = slice_equal(change->target.boundary, policy);
    change->target.boundary = policy;
    return 200;
}

static unsigned remove_decide(struct users_change *change)
{
    struct slice policy;
    const unsigned status = both_find(change, &policy);
    if (status == 200 && !slice_equal(change->target.boundary, policy)) {
        return identity_fail(change->e, 404, "this policy is not the boundary of '%.*s'", (int)change->target.name.len,
                             (const char *)change->target.name.data);
    }
    change->target.boundary = SLICE_EMPTY;
    return status;
}

static json_t *answer(const struct users_change *change, struct identity_set *set)
{
    (void)set;
    return json_pack("{s:s,s:o}", "name", identity_body_text(change->query, "name"), identity_kind_text(change->target.kind),
                     identity_text_json(change->target.name));
}

unsigned admin_boundary_set(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return users_change_run(query, set_decide, answer, ret_json, e);
}

unsigned admin_boundary_remove(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return users_change_run(query, remove_decide, answer, ret_json, e);
}
