#include "server/admin/migration/source_guard.h"

#include "gateway/events/account_use.h"
#include "identity/store/users_change.h"
#include "replication/bucket/replicator.h"
#include "server/admin/buckets/admin_journal.h"
#include "server/server.h"

static bool is_for_root_only(const struct server *server, const struct target *remote)
{
    return slice_equal(remote->accounts, server->context.root->account.canonical_id);
}

static enum errc reader_check(void *data, const struct meta_reader_row *row, struct error *e)
{
    struct bucket_plan *plan = data;
    struct slice remote;
    uint64_t slot;
    if (plan->refusal.code != ERRC_OK || row->reader.closed || !replicator_trade.reads(row, &remote, &slot) ||
        !slice_equal_str(remote, plan->remote)) {
        return ERRC_OK;
    }
    META_CALL(call);
    const enum errc rc = meta_call_bucket(plan->query->process, &call, row->journal.bucket, e);
    if (rc == ERRC_OK && call.op.buckets.count > 0 && !account_is_root(call.op.buckets.buckets[0].owner)) {
        (void)error_set(&plan->refusal, ERRC_CONFLICT,
                        "another account's bucket %.*s replicates to this remote, which a migration restricts to root's account: "
                        "delete its rules, or add a separate remote",
                        S3_SHOWN(row->journal.bucket));
    }
    return rc;
}

unsigned source_guard_plan(struct bucket_plan *plan, struct error *e)
{
    META_CALL(call);
    struct target_list remotes;
    if (meta_call_setting(plan->query->process, &call, REMOTES_SETTING, e) != ERRC_OK) {
        return 503;
    }
    if (target_list_decode(call.op.setting.value, &call.arena, &remotes) != ERRC_OK) {
        return server_fail(e, 500, "the list of remotes cannot be read");
    }
    const struct target *remote = target_list_find(&remotes, slice_str(plan->remote));
    if (remote == NULL) {
        return identity_fail(e, 400, "there is no remote named '%.64s': see 'cairn remote list'", plan->remote);
    }
    if (is_for_root_only(plan->query->server, remote)) {
        return 200;
    }
    const enum errc rc = journal_rows_visit(plan->query->process, reader_check, plan, e);
    plan->restricts_remote = plan->refusal.code == ERRC_OK;
    return http_status_of(rc);
}

unsigned source_guard_accounts_check(struct server *server, const struct target *remote, struct error *e)
{
    if (is_for_root_only(server, remote)) {
        return 200;
    }
    return migrations_remote_check(server, remote->name, "only root's account may use it until the migration ends", e);
}
