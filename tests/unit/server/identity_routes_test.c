/*
 * Goal: every identity and KMS route declares its equivalents, a Deny of those binds it, and the store refuses names in another case.
 * Method: a walk over the table of routes, and the real routes on the real state machine.
 */
#include "server/admin/security/route_denial.h"

#include "features/identity/store/users_change.h"
#include "server/admin/admin_routes.h"
#include "server/admin/security/route_equivalents.h"
#include "tests/lib/feature_world.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define STATEMENT(effect, action, resource)                                                                                                \
    "{\"Statement\":{\"Effect\":\"" effect "\",\"Action\":\"" action "\",\"Resource\":\"" resource "\"}}"

static const struct admin_route routes[] = {
#define ROUTE(...) { .method = __VA_ARGS__ },
#include "server/admin/admin_routes.def"
#undef ROUTE
};

static const struct route_equivalent *first_row(const struct admin_route *route)
{
    return route_equivalent_next(slice_str(route->method), slice_str(route->path), NULL);
}

/* Takes the body. */
static unsigned run(struct feature_world *world, admin_verb verb, json_t *body)
{
    struct error e = ERROR_INIT;
    json_t *answer = NULL;
    const unsigned status = verb(&(struct admin_query){ .process = &world->process, .body = body }, &answer, &e);
    json_decref(answer);
    json_decref(body);
    return status;
}

static unsigned policy_put(struct feature_world *world, const char *name, const char *user, const char *text)
{
    return run(world, admin_policy_put, json_pack("{s:s,s:s*,s:s}", "name", name, "user", user, "policy", text));
}

static enum errc pat_decide(struct users_change *change)
{
    const enum errc rc = identity_target_new_in(change, slice_str(ACCOUNT_ROOT), IDENTITY_USER, "pat", "AIDA");
    change->target.keys[change->target.key_count++] =
        (struct identity_key){ .access_key = slice_str("pats-key"), .secret_key = slice_str("pats-secret") };
    return rc;
}

static int world_open(void **state)
{
    struct error e = ERROR_INIT;
    (void)feature_world_open(state);
    struct feature_world *world = *state;
    world->process.root = principal_root(slice_str(ACCOUNT_ROOT), slice_str(ACCOUNT_ROOT_NAME));
    return users_change_make(&(struct users_changer){ .process = &world->process, .decide = pat_decide }, &e) == ERRC_OK ? 0 : -1;
}

static int world_close(void **state)
{
    principal_unref(((struct feature_world *)*state)->process.root);
    return feature_world_close(state);
}

static unsigned check(struct feature_world *world, const char *method, const char *path, const char *body)
{
    const struct http_request http = { .peer = "192.0.2.1:4711" };
    const struct admin_request request = { slice_str(method), slice_str(path), SLICE_EMPTY, slice_str(body) };
    struct error e = ERROR_INIT;
    return route_denial_check(&world->process, &http, "pats-key", &request, &e);
}

static void every_route_declares_its_equivalents(void **state)
{
    static const char *const areas[] = { "user", "key", "polic", "group", "role", "idp", "kms", "session", "access" };
    (void)state;
    for (const struct admin_route *route = routes; route < routes + sizeof(routes) / sizeof(routes[0]); route++) {
        bool must = route->action == MAY_IDENTITY_READ || route->action == MAY_IDENTITY_WRITE || route->action == MAY_KMS_READ ||
                    route->action == MAY_KMS_WRITE;
        for (size_t i = 0; i < sizeof(areas) / sizeof(areas[0]) && route->action != MAY_ROOT_ONLY; i++) {
            must = must || slice_starts(slice_skip(slice_str(route->path), strlen("/admin/v1/")), slice_str(areas[i]));
        }
        if (must && first_row(route) == NULL) {
            fail_msg("%s %s needs a row in route_equivalents.c", route->method, route->path);
        }
    }
}

static void a_deny_of_iam_binds_every_route_with_an_equivalent(void **state)
{
    struct feature_world *world = *state;
    unsigned count = 0;
    for (const struct admin_route *route = routes; route < routes + sizeof(routes) / sizeof(routes[0]); route++) {
        const struct route_equivalent *row = first_row(route);
        if (row == NULL || row->action == NULL || !slice_starts(slice_str(row->action), slice_str("iam:"))) {
            continue;
        }
        const char *body = "{\"name\":\"pat\",\"user\":\"pat\",\"trust_user\":\"pat\"}";
        assert_int_equal(policy_put(world, "fence", "pat", STATEMENT("Deny", "iam:*", "*")), 200);
        const unsigned denied = check(world, route->method, route->path, body);
        assert_int_equal(policy_put(world, "fence", "pat", STATEMENT("Deny", "*", "arn:aws:s3:::*")), 200);
        if (denied != 403 || check(world, route->method, route->path, body) != 200) {
            fail_msg("%s %s does not follow the Deny", route->method, route->path);
        }
        count++;
    }
    assert_true(count > 40);
}

static void a_deny_binds_only_its_resource_in_any_spelling(void **state)
{
    struct feature_world *world = *state;
    assert_int_equal(policy_put(world, "fence", "pat", STATEMENT("Deny", "iam:DeleteUserPolicy", "arn:aws:iam::*:user/pat")), 200);
    assert_int_equal(check(world, "POST", "/admin/v1/policies/delete", "{\"name\":\"fence\",\"user\":\"PAT\"}"), 403);
    assert_int_equal(check(world, "POST", "/admin/v1/policies/delete", "{\"name\":\"fence\",\"user\":\"ann\"}"), 200);
    world->failure = ERRC_UNAVAILABLE;
    assert_int_equal(check(world, "POST", "/admin/v1/policies/delete", "{\"name\":\"fence\",\"user\":\"ann\"}"), 503);
}

static void a_name_in_another_case_replaces_nothing(void **state)
{
    static const char *const holders[] = { NULL, "pat" };
    struct feature_world *world = *state;
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(policy_put(world, "reports", holders[i], STATEMENT("Allow", "s3:GetObject", "*")), 200);
        assert_int_equal(policy_put(world, "Reports", holders[i], STATEMENT("Allow", "s3:*", "*")), 409);
        assert_int_equal(policy_put(world, "reports", holders[i], STATEMENT("Allow", "s3:*", "*")), 200);
    }
    assert_int_equal(run(world, admin_policy_delete, json_pack("{s:s,s:b}", "name", "Reports", "exact_case", true)), 404);
    assert_int_equal(run(world, admin_policy_delete, json_pack("{s:s}", "name", "Reports")), 200);
}

static void a_new_secret_keeps_the_state_and_limits(void **state)
{
    struct feature_world *world = *state;
    struct identity_set *set = NULL;
    struct error e = ERROR_INIT;
    assert_int_equal(run(world, admin_key_change,
                         json_pack("{s:s,s:b,s:s,s:s}", "access_key", "pats-key", "enabled", false, "expires", "1d", "key_policy",
                                   STATEMENT("Allow", "s3:GetObject", "*"))),
                     200);
    assert_int_equal(
        run(world, admin_key_create,
            json_pack("{s:s,s:s,s:s,s:b}", "user", "pat", "access_key", "pats-key", "secret_key", "a-new-secret", "replace", true)),
        200);
    assert_int_equal(users_view_open(&world->process, &set, &e), ERRC_OK);
    const struct identity_key *key = &identity_set_find(set, IDENTITY_USER, slice_str("pat"))->keys[0];
    assert_true(slice_equal_str(key->secret_key, "a-new-secret") && key->disabled && key->expires_ms != 0 && key->policy.len > 0);
    users_view_close(set);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_route_declares_its_equivalents),
        cmocka_unit_test_setup_teardown(a_deny_of_iam_binds_every_route_with_an_equivalent, world_open, world_close),
        cmocka_unit_test_setup_teardown(a_deny_binds_only_its_resource_in_any_spelling, world_open, world_close),
        cmocka_unit_test_setup_teardown(a_name_in_another_case_replaces_nothing, world_open, world_close),
        cmocka_unit_test_setup_teardown(a_new_secret_keeps_the_state_and_limits, world_open, world_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
