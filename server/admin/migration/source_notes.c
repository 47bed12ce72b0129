#include "server/admin/migration/source_notes.h"

#include "features/remote/pool/remote_config.h"
#include "server/admin/buckets/remote_guard.h"
#include "server/server.h"

static void note_add(struct bucket_plan *plan, json_t *reason)
{
    (void)json_array_append_new(plan->settings.problems,
                                json_pack("{s:s,s:o,s:b}", "setting", "remote", "reason", reason, "blocks", false));
}

unsigned source_notes_add(struct bucket_plan *plan, struct error *e)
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
            !remote_guard_is_restricted(plan->query->server, remote)) {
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
