#include "server/admin/migration/source_guard.h"

#include "features/identity/store/users_change.h"
#include "features/remote/pool/remote_config.h"
#include "features/replication/bucket/replicator.h"
#include "gateway/events/account_use.h"
#include "server/admin/buckets/admin_journal.h"
#include "server/admin/cluster/admin_class.h"
#include "server/server.h"

bool source_guard_is_restricted(const struct server *server, const struct target *remote)
{
    return slice_equal(remote->accounts, server->context.root->account.canonical_id);
}

struct restriction {
    struct server *server;
    struct slice remote;
    const char *cause;
};

static enum errc reader_check(void *data, const struct meta_reader_row *row, struct error *e)
{
    const struct restriction *restriction = data;
    struct slice remote;
    uint64_t slot;
    if (row->reader.closed || !replicator_trade.reads(row, &remote, &slot) || !slice_equal(remote, restriction->remote)) {
        return ERRC_OK;
    }
    META_CALL(call);
    const enum errc rc = meta_call_bucket(&restriction->server->context, &call, row->journal.bucket, e);
    if (rc == ERRC_OK && call.op.buckets.count > 0 && !account_is_root(call.op.buckets.buckets[0].owner)) {
        return error_set(e, ERRC_CONFLICT,
                         "another account's bucket %.*s replicates to this remote, which %s restricts to root's account: "
                         "delete its rules, or add a separate remote",
                         S3_SHOWN(row->journal.bucket), restriction->cause);
    }
    return rc;
}

enum errc source_guard_tenants_check(struct server *server, const struct target *remote, const char *cause, struct error *e)
{
    if (source_guard_is_restricted(server, remote)) {
        return ERRC_OK;
    }
    return journal_rows_visit(&server->context, reader_check, &(struct restriction){ server, remote->name, cause }, e);
}

unsigned source_guard_plan(struct bucket_plan *plan, struct error *e)
{
    META_CALL(call);
    struct target_list remotes;
    if (remotes_read(plan->query->process, &call, &remotes, e) != ERRC_OK) {
        return 503;
    }
    const struct target *remote = target_list_find(&remotes, slice_str(plan->remote));
    if (remote == NULL) {
        return identity_fail(e, 400, "there is no remote named '%.64s': see 'cairn remote list'", plan->remote);
    }
    if (plan->refusal.code != ERRC_OK || source_guard_is_restricted(plan->query->server, remote)) {
        return 200;
    }
    const enum errc rc = source_guard_tenants_check(plan->query->server, remote, "a migration", &plan->refusal);
    plan->restricts_remote = rc == ERRC_OK;
    return rc == ERRC_OK || rc == ERRC_CONFLICT ? 200 : server_fail(e, http_status_of(rc), plan->refusal.text);
}

static void note_add(struct bucket_plan *plan, json_t *reason)
{
    (void)json_array_append_new(plan->settings.problems,
                                json_pack("{s:s,s:o,s:b}", "setting", "remote", "reason", reason, "blocks", false));
}

unsigned source_guard_warn(struct bucket_plan *plan, struct error *e)
{
    META_CALL(call);
    struct target_list remotes;
    if (remotes_read(plan->query->process, &call, &remotes, e) != ERRC_OK) {
        return 503;
    }
    const struct target *source = target_list_find(&remotes, slice_str(plan->remote));
    for (uint32_t i = 0; source != NULL && i < remotes.count; i++) {
        META_CALL(owners);
        char room[REMOTE_SERVICE_BYTES], source_room[REMOTE_SERVICE_BYTES], setting[META_DESTINATION_SETTING_BYTES];
        const struct target *remote = &remotes.targets[i];
        const struct slice service = remote_service(remote, room);
        if (remote != source && slice_equal(service, remote_service(source, source_room)) &&
            !source_guard_is_restricted(plan->query->server, remote)) {
            note_add(plan, json_sprintf(
                               "the remote '%.*s' leads to the same store and is open to other accounts: replace it with --accounts root",
                               S3_SHOWN(remote->name)));
        }
        /* A reservation outlives its rule. Any remote may be another name for the source. */
        (void)meta_destination_setting(service, slice_str(plan->bucket), setting);
        if (meta_call_setting(plan->query->process, &owners, setting, e) != ERRC_OK) {
            return 503;
        }
        if (owners.op.setting.outcome == META_OK &&
            !slice_equal(owners.op.setting.value, plan->query->process->root->account.canonical_id)) {
            note_add(plan, json_sprintf("at the remote '%.*s', this bucket has been a replication destination of another account, "
                                        "which may have replaced or hidden objects: check their versions",
                                        S3_SHOWN(remote->name)));
        }
    }
    return 200;
}

unsigned source_guard_accounts_check(struct server *server, const struct target *remote, struct error *e)
{
    if (source_guard_is_restricted(server, remote)) {
        return 200;
    }
    const unsigned status = admin_class_remote_check(server, remote->name, "other accounts need a separate remote, with other keys", e);
    if (status != 200) {
        return status;
    }
    return migrations_remote_check(server, remote->name, "only root's account may use it until the migration ends", e);
}
