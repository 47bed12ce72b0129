/* The audit of what a voter has applied: it holds the store as a query does, so that it may move meanwhile, and lets go of it
 * when a start in place waits for that. */
#include "metadata/machine/machine_audit.h"
#include "metadata/machine/machine_users.h"
#include "metadata/voter/voter_state.h"

enum errc voter_audit(struct voter *voter, const struct machine_audit *audit, struct audit_counts *ret_counts,
                      struct error *e)
{
    struct voter_store *store = voter_store_acquire(voter);
    if (store == NULL) {
        return error_set(e, ERRC_UNAVAILABLE, "this voter has no open database to check");
    }
    struct machine_audit own = *audit;
    own.retired = &store->retired;
    enum errc rc = machine_audit(store->kv, &own, ret_counts, e);
    voter_store_release(store);
    return rc;
}

enum errc voter_users(struct voter *voter, const struct machine_audit *audit, const struct machine_users *users, struct error *e)
{
    struct voter_store *store = voter_store_acquire(voter);
    if (store == NULL) {
        return error_set(e, ERRC_UNAVAILABLE, "this voter has no open database to check");
    }
    struct machine_audit own = *audit;
    own.retired = &store->retired;
    enum errc rc = machine_users(store->kv, &own, users, e);
    voter_store_release(store);
    return rc;
}
