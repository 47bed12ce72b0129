#include "server/admin/admin_routes.h"

#include "server/admin/admin_api.h"
#include "server/admin/buckets/admin_inventory.h"
#include "server/admin/buckets/admin_job.h"
#include "server/admin/buckets/admin_journal.h"
#include "server/admin/buckets/admin_quota.h"
#include "server/admin/buckets/admin_rate.h"
#include "server/admin/buckets/admin_replication.h"
#include "server/admin/buckets/admin_site.h"
#include "server/admin/buckets/admin_transform.h"
#include "server/admin/buckets/admin_usage.h"
#include "server/admin/cluster/admin_apply.h"
#include "server/admin/cluster/admin_storage.h"
#include "server/admin/security/account_limits.h"
#include "server/admin/security/account_sets.h"
#include "server/admin/security/admin_boundary.h"
#include "server/admin/security/admin_identities.h"
#include "server/admin/security/admin_idp.h"
#include "server/admin/security/admin_kms.h"
#include "server/admin/security/admin_master_key.h"
#include "server/admin/security/admin_recovery.h"
#include "server/server.h"

static const struct admin_route routes[] = {
    { "GET", "/admin/v1/status", admin_status, BY_LEADER, MAY_STATUS_READ },
    { "GET", "/admin/v1/durability", admin_durability, BY_LEADER, MAY_STATUS_READ },
    { "GET", "/admin/v1/trace", admin_trace, BY_EACH, MAY_TRACE_READ },
    { "GET", "/admin/v1/config", admin_config, BY_EACH, MAY_LOG_READ },
    { "GET", "/admin/v1/log", admin_log, BY_EACH, MAY_LOG_READ },
    { "GET", "/admin/v1/topology", admin_topology, BY_LEADER, MAY_STATUS_READ },
    { "POST", "/admin/v1/fsck", admin_fsck_begin, BY_LEADER, MAY_REPAIR_RUN },
    { "GET", "/admin/v1/fsck", admin_fsck_show, BY_LEADER, MAY_STATUS_READ },
    { "GET", "/admin/v1/repair", admin_repair_show, BY_LEADER, MAY_STATUS_READ },
    { "POST", "/admin/v1/repair", admin_repair_change, BY_LEADER, MAY_REPAIR_RUN },
    { "GET", "/admin/v1/rebalance", admin_rebalance_show, BY_LEADER, MAY_STATUS_READ },
    { "POST", "/admin/v1/rebalance", admin_rebalance_change, BY_LEADER, MAY_REPAIR_RUN },
    { "GET", "/admin/v1/master-key", admin_master_key, BY_VOTER, MAY_STATUS_READ },
    { "POST", "/admin/v1/master-key/rotate", admin_master_key_rotate, BY_VOTER, MAY_ROOT_ONLY },
    { "POST", "/admin/v1/master-key/deal", admin_master_key_deal, BY_LEADER, MAY_ROOT_ONLY },
    { "POST", "/admin/v1/master-key/split", admin_master_key_split, BY_LEADER, MAY_ROOT_ONLY },
    { "POST", "/admin/v1/recovery/export", admin_recovery_export, BY_VOTER, MAY_ROOT_ONLY },
    { "POST", "/admin/v1/recovery/check", admin_recovery_check, BY_VOTER, MAY_ROOT_ONLY },
    { "GET", "/admin/v1/ca", admin_ca, BY_LEADER, MAY_STATUS_READ },
    { "POST", "/admin/v1/ca/rotate", admin_ca_rotate, BY_LEADER, MAY_ROOT_ONLY },
    { "GET", "/admin/v1/disks", admin_disks, BY_LEADER, MAY_STATUS_READ },
    { "GET", "/admin/v1/scrub", admin_scrub_show, BY_LEADER, MAY_STATUS_READ },
    { "POST", "/admin/v1/scrub", admin_scrub_start, BY_LEADER, MAY_REPAIR_RUN },
    { "POST", "/node/v1/scrub", node_verb_scrub, BY_NODE, MAY_ROOT_ONLY },
    { "GET", "/admin/v1/buckets", admin_buckets, BY_LEADER, MAY_SETTING_READ },
    { "GET", "/admin/v1/buckets/show", admin_bucket_show, BY_LEADER, MAY_SETTING_READ },
    { "POST", "/admin/v1/buckets/class", admin_bucket_class, BY_LEADER, MAY_SETTING_WRITE },
    { "POST", "/admin/v1/buckets/etag", admin_bucket_etag, BY_LEADER, MAY_SETTING_WRITE },
    { "GET", "/admin/v1/lifecycle", admin_lifecycle, BY_LEADER, MAY_SETTING_READ },
    { "GET", "/admin/v1/lifecycle/preview", admin_lifecycle_preview, BY_LEADER, MAY_OBJECT_INSPECT },
    { "POST", "/admin/v1/lifecycle/start", admin_lifecycle_start, BY_LEADER, MAY_LIFECYCLE_RUN },
    { "POST", "/admin/v1/lifecycle/confirm-day", admin_lifecycle_confirm_day, BY_LEADER, MAY_LIFECYCLE_RUN },
    { "GET", "/admin/v1/jobs", admin_jobs, BY_LEADER, MAY_STATUS_READ },
    { "POST", "/admin/v1/jobs", admin_batch_begin, BY_LEADER, MAY_JOB_WRITE },
    { "GET", "/admin/v1/jobs/show", admin_job_show, BY_LEADER, MAY_STATUS_READ },
    { "POST", "/admin/v1/jobs/keys", admin_job_keys, BY_LEADER, MAY_JOB_WRITE },
    { "POST", "/admin/v1/jobs/state", admin_job_state, BY_LEADER, MAY_JOB_WRITE },
    { "GET", "/admin/v1/inventories", admin_inventories, BY_LEADER, MAY_SETTING_READ },
    { "GET", "/admin/v1/inventories/piece", admin_inventory_piece, BY_LEADER, MAY_OBJECT_INSPECT },
    { "GET", "/admin/v1/usage", admin_usage, BY_LEADER, MAY_SETTING_READ },
    { "GET", "/admin/v1/usage/tracked", admin_usage_tracked, BY_LEADER, MAY_SETTING_READ },
    { "POST", "/admin/v1/usage/track", admin_usage_track, BY_LEADER, MAY_SETTING_WRITE },
    { "POST", "/admin/v1/usage/untrack", admin_usage_untrack, BY_LEADER, MAY_SETTING_WRITE },
    { "POST", "/admin/v1/apply/turn", admin_apply_turn, BY_LEADER, MAY_SETTING_WRITE },
    { "GET", "/admin/v1/classes", admin_classes, BY_LEADER, MAY_SETTING_READ },
    { "POST", "/admin/v1/classes", admin_class_set, BY_LEADER, MAY_SETTING_WRITE },
    { "POST", "/admin/v1/classes/remove", admin_class_remove, BY_LEADER, MAY_SETTING_WRITE },
    { "GET", "/admin/v1/users", admin_users, BY_LEADER, MAY_IDENTITY_READ },
    { "GET", "/admin/v1/users/show", admin_user_show, BY_LEADER, MAY_IDENTITY_READ },
    { "POST", "/admin/v1/users", admin_user_create, BY_LEADER, MAY_IDENTITY_WRITE },
    { "POST", "/admin/v1/users/state", admin_user_state, BY_LEADER, MAY_IDENTITY_WRITE },
    { "POST", "/admin/v1/users/delete", admin_user_delete, BY_LEADER, MAY_IDENTITY_WRITE },
    { "GET", "/admin/v1/keys", admin_keys, BY_LEADER, MAY_IDENTITY_READ },
    { "POST", "/admin/v1/keys", admin_key_create, BY_LEADER, MAY_IDENTITY_WRITE },
    { "POST", "/admin/v1/keys/state", admin_key_state, BY_LEADER, MAY_IDENTITY_WRITE },
    { "POST", "/admin/v1/keys/delete", admin_key_delete, BY_LEADER, MAY_IDENTITY_WRITE },
    { "GET", "/admin/v1/policies", admin_policies, BY_LEADER, MAY_IDENTITY_READ },
    { "GET", "/admin/v1/policies/show", admin_policy_show, BY_LEADER, MAY_IDENTITY_READ },
    { "POST", "/admin/v1/policies", admin_policy_put, BY_LEADER, MAY_IDENTITY_WRITE },
    { "POST", "/admin/v1/policies/delete", admin_policy_delete, BY_LEADER, MAY_IDENTITY_WRITE },
    { "POST", "/admin/v1/policies/bound", admin_boundary_set, BY_LEADER, MAY_IDENTITY_WRITE },
    { "POST", "/admin/v1/policies/unbound", admin_boundary_remove, BY_LEADER, MAY_IDENTITY_WRITE },
    { "POST", "/admin/v1/policies/attach", admin_policy_attach, BY_LEADER, MAY_IDENTITY_WRITE },
    { "POST", "/admin/v1/policies/detach", admin_policy_detach, BY_LEADER, MAY_IDENTITY_WRITE },
    { "POST", "/admin/v1/policies/simulate", admin_policy_simulate, BY_LEADER, MAY_IDENTITY_READ },
    { "GET", "/admin/v1/groups", admin_groups, BY_LEADER, MAY_IDENTITY_READ },
    { "POST", "/admin/v1/groups", admin_group_create, BY_LEADER, MAY_IDENTITY_WRITE },
    { "POST", "/admin/v1/groups/delete", admin_group_delete, BY_LEADER, MAY_IDENTITY_WRITE },
    { "POST", "/admin/v1/groups/member", admin_group_member, BY_LEADER, MAY_IDENTITY_WRITE },
    { "POST", "/admin/v1/groups/state", admin_group_state, BY_LEADER, MAY_IDENTITY_WRITE },
    /* "limited": for what has a boundary or a policy of its own, which an earlier release would drop without a word */
    { "POST", "/admin/v1/users/limited", admin_user_create, BY_LEADER, MAY_IDENTITY_WRITE },
    { "POST", "/admin/v1/keys/limited", admin_key_create, BY_LEADER, MAY_IDENTITY_WRITE },
    { "GET", "/admin/v1/keys/show", admin_key_show, BY_LEADER, MAY_IDENTITY_READ },
    { "POST", "/admin/v1/keys/change", admin_key_change, BY_LEADER, MAY_IDENTITY_WRITE },
    { "GET", "/admin/v1/roles", admin_roles, BY_LEADER, MAY_IDENTITY_READ },
    { "GET", "/admin/v1/roles/show", admin_role_show, BY_LEADER, MAY_IDENTITY_READ },
    { "POST", "/admin/v1/roles", admin_role_create, BY_LEADER, MAY_IDENTITY_WRITE },
    { "POST", "/admin/v1/roles/trust", admin_role_trust, BY_LEADER, MAY_IDENTITY_WRITE },
    { "POST", "/admin/v1/roles/delete", admin_role_delete, BY_LEADER, MAY_IDENTITY_WRITE },
    { "GET", "/admin/v1/accounts", admin_accounts, BY_LEADER, MAY_IDENTITY_READ },
    { "GET", "/admin/v1/accounts/show", admin_account_show, BY_LEADER, MAY_IDENTITY_READ },
    { "POST", "/admin/v1/accounts/state", admin_account_state, BY_LEADER, MAY_IDENTITY_WRITE },
    { "GET", "/admin/v1/accounts/limits", admin_account_limits, BY_LEADER, MAY_SETTING_READ },
    { "POST", "/admin/v1/accounts/limits", admin_account_limits_set, BY_LEADER, MAY_LIMIT_WRITE },
    { "GET", "/admin/v1/sessions/revoked", admin_sessions_revoked, BY_LEADER, MAY_IDENTITY_READ },
    { "POST", "/admin/v1/sessions/revoke", admin_session_revoke, BY_LEADER, MAY_SESSION_REVOKE },
    { "GET", "/admin/v1/access/bucket", admin_access_bucket, BY_LEADER, MAY_IDENTITY_READ },
    { "GET", "/admin/v1/access/unused", admin_access_unused, BY_LEADER, MAY_IDENTITY_READ },
    { "GET", "/admin/v1/access/broad", admin_access_broad, BY_LEADER, MAY_IDENTITY_READ },
    { "GET", "/admin/v1/idps", admin_idps, BY_LEADER, MAY_IDENTITY_READ },
    { "GET", "/admin/v1/idps/show", admin_idp_show, BY_LEADER, MAY_IDENTITY_READ },
    { "POST", "/admin/v1/idps", admin_idp_add, BY_LEADER, MAY_IDENTITY_WRITE },
    { "POST", "/admin/v1/idps/set", admin_idp_set, BY_LEADER, MAY_IDENTITY_WRITE },
    { "POST", "/admin/v1/idps/test", admin_idp_test, BY_EACH, MAY_IDENTITY_WRITE },
    { "POST", "/admin/v1/idps/remove", admin_idp_remove, BY_LEADER, MAY_IDENTITY_WRITE },
    { "POST", "/admin/v1/idps/attach", admin_idp_attach, BY_LEADER, MAY_IDENTITY_WRITE },
    { "POST", "/admin/v1/idps/detach", admin_idp_detach, BY_LEADER, MAY_IDENTITY_WRITE },
    { "GET", "/admin/v1/quotas", admin_quotas, BY_LEADER, MAY_SETTING_READ },
    { "GET", "/admin/v1/quotas/bucket", admin_quota_of_bucket, BY_LEADER, MAY_SETTING_READ },
    { "GET", "/admin/v1/quotas/account", admin_quota_of_account, BY_LEADER, MAY_SETTING_READ },
    { "GET", "/admin/v1/quotas/user", admin_quota_of_user, BY_LEADER, MAY_SETTING_READ },
    { "POST", "/admin/v1/quotas", admin_quota_set, BY_LEADER, MAY_LIMIT_WRITE },
    { "POST", "/admin/v1/quotas/remove", admin_quota_remove, BY_LEADER, MAY_LIMIT_WRITE },
    { "POST", "/admin/v1/quotas/assign", admin_quota_assign, BY_LEADER, MAY_LIMIT_WRITE },
    { "GET", "/admin/v1/rates", admin_rates, BY_LEADER, MAY_SETTING_READ },
    { "POST", "/admin/v1/rates", admin_rate_set, BY_LEADER, MAY_LIMIT_WRITE },
    { "POST", "/admin/v1/rates/remove", admin_rate_remove, BY_LEADER, MAY_LIMIT_WRITE },
    { "GET", "/admin/v1/journal", admin_journal, BY_LEADER, MAY_STATUS_READ },
    { "POST", "/admin/v1/journal/limits", admin_journal_limits, BY_LEADER, MAY_SETTING_WRITE },
    { "GET", "/admin/v1/changes", admin_changes, BY_LEADER, MAY_OBJECT_INSPECT },
    { "POST", "/admin/v1/changes", admin_changes_open, BY_LEADER, MAY_EVENT_WRITE },
    { "POST", "/admin/v1/changes/ack", admin_changes_ack, BY_LEADER, MAY_EVENT_WRITE },
    { "POST", "/admin/v1/changes/remove", admin_changes_remove, BY_LEADER, MAY_EVENT_WRITE },
    { "GET", "/admin/v1/transforms", admin_transforms, BY_LEADER, MAY_SETTING_READ },
    { "POST", "/admin/v1/transforms", admin_transform_add, BY_LEADER, MAY_EVENT_WRITE },
    { "POST", "/admin/v1/transforms/remove", admin_transform_remove, BY_LEADER, MAY_EVENT_WRITE },
    { "POST", "/admin/v1/transforms/bind", admin_transform_bind, BY_LEADER, MAY_EVENT_WRITE },
    { "POST", "/admin/v1/transforms/unbind", admin_transform_unbind, BY_LEADER, MAY_EVENT_WRITE },
    { "GET", "/admin/v1/targets", admin_targets, BY_LEADER, MAY_SETTING_READ },
    { "POST", "/admin/v1/targets", admin_target_add, BY_LEADER, MAY_EVENT_WRITE },
    { "POST", "/admin/v1/targets/test", admin_target_test, BY_LEADER, MAY_EVENT_WRITE },
    { "POST", "/admin/v1/targets/skip", admin_target_skip, BY_LEADER, MAY_EVENT_WRITE },
    { "POST", "/admin/v1/targets/remove", admin_target_remove, BY_LEADER, MAY_EVENT_WRITE },
    { "GET", "/admin/v1/remotes", admin_remotes, BY_LEADER, MAY_SETTING_READ },
    { "POST", "/admin/v1/remotes", admin_remote_add, BY_LEADER, MAY_SITE_WRITE },
    { "POST", "/admin/v1/remotes/test", admin_remote_test, BY_LEADER, MAY_SITE_WRITE },
    { "POST", "/admin/v1/remotes/remove", admin_remote_remove, BY_LEADER, MAY_SITE_WRITE },
    { "GET", "/admin/v1/remotes/share", admin_destination_show, BY_LEADER, MAY_SETTING_READ },
    { "POST", "/admin/v1/remotes/share", admin_destination_share, BY_LEADER, MAY_SITE_WRITE },
    { "GET", "/admin/v1/replication", admin_replication, BY_LEADER, MAY_STATUS_READ },
    { "POST", "/admin/v1/replication/resync", admin_replication_resync, BY_LEADER, MAY_SITE_WRITE },
    { "GET", "/admin/v1/site", admin_site, BY_LEADER, MAY_STATUS_READ },
    { "POST", "/admin/v1/site", admin_site_add, BY_LEADER, MAY_SITE_WRITE },
    { "POST", "/admin/v1/site/promote", admin_site_promote, BY_LEADER, MAY_SITE_WRITE },
    { "POST", "/admin/v1/site/remove", admin_site_remove, BY_LEADER, MAY_SITE_WRITE },
    { "GET", "/admin/v1/kms", admin_kms_status, BY_LEADER, MAY_KMS_READ },
    { "POST", "/admin/v1/kms/cluster-key/rotate", admin_kms_cluster_key_rotate, BY_LEADER, MAY_KMS_WRITE },
    { "GET", "/admin/v1/kms/keys", admin_kms_keys, BY_LEADER, MAY_KMS_READ },
    { "GET", "/admin/v1/kms/keys/show", admin_kms_key_show, BY_LEADER, MAY_KMS_READ },
    { "GET", "/admin/v1/kms/keys/locked", admin_kms_key_locked, BY_LEADER, MAY_KMS_READ },
    { "POST", "/admin/v1/kms/keys", admin_kms_key_create, BY_LEADER, MAY_KMS_WRITE },
    { "POST", "/admin/v1/kms/keys/change", admin_kms_key_change, BY_LEADER, MAY_KMS_WRITE },
    { "POST", "/admin/v1/kms/aliases", admin_kms_alias_set, BY_LEADER, MAY_KMS_WRITE },
    { "POST", "/admin/v1/kms/aliases/remove", admin_kms_alias_remove, BY_LEADER, MAY_KMS_WRITE },
    { "POST", "/admin/v1/kms/services", admin_kms_service_add, BY_LEADER, MAY_ROOT_ONLY },
    { "POST", "/admin/v1/kms/services/remove", admin_kms_service_remove, BY_LEADER, MAY_ROOT_ONLY },
    { "POST", "/admin/v1/kms/services/test", admin_kms_service_test, BY_LEADER, MAY_KMS_WRITE },
    { "GET", "/admin/v1/explain", admin_explain, BY_LEADER, MAY_OBJECT_INSPECT },
    { "POST", "/admin/v1/disks/replace", admin_disk_replace, BY_LEADER, MAY_DISK_REPLACE },
    { "POST", "/admin/v1/disks/add", admin_disk_add, BY_LEADER, MAY_DISK_REPLACE },
    { "POST", "/admin/v1/disks/state", admin_disk_state, BY_LEADER, MAY_DISK_DRAIN },
    { "POST", "/node/v1/disks", node_verb_disk_add, BY_NODE, MAY_ROOT_ONLY },
    { "POST", "/node/v1/disks/judge", node_verb_disk_judge, BY_NODE, MAY_ROOT_ONLY },
    { "POST", "/node/v1/logs", node_verb_logs, BY_NODE, MAY_ROOT_ONLY },
    { "GET", "/admin/v1/nodes", admin_nodes, BY_LEADER, MAY_STATUS_READ },
    { "POST", "/admin/v1/nodes/state", admin_node_state, BY_LEADER, MAY_NODE_DRAIN },
    { "POST", "/admin/v1/tokens", admin_token_create, BY_LEADER, MAY_TOKEN_CREATE },
    /* The storage key opens these too. */
    { "GET", "/admin/v1/storage/status", admin_storage_status, BY_LEADER, MAY_ROOT_ONLY },
    { "GET", "/admin/v1/storage/durability", admin_storage_durability, BY_LEADER, MAY_ROOT_ONLY },
    { "GET", "/admin/v1/storage/disks", admin_disks, BY_LEADER, MAY_ROOT_ONLY },
    { "GET", "/admin/v1/storage/nodes", admin_nodes, BY_LEADER, MAY_ROOT_ONLY },
    { "POST", "/admin/v1/storage/nodes/state", admin_storage_node_retire, BY_LEADER, MAY_ROOT_ONLY },
    { "POST", "/admin/v1/storage/tokens", admin_storage_token_create, BY_LEADER, MAY_ROOT_ONLY },

    { "GET", "/admin/v1/metadata", admin_metadata, BY_VOTER, MAY_STATUS_READ },
    { "GET", "/admin/v1/metadata/checkpoint", admin_checkpoint, BY_LEADER, MAY_METADATA_BACKUP },
    { "GET", "/admin/v1/metadata/checkpoint/piece", admin_checkpoint_piece, BY_LEADER, MAY_METADATA_BACKUP },
    { "POST", "/admin/v1/metadata/salvage", admin_salvage_begin, BY_LEADER, MAY_METADATA_WRITE },
    { "GET", "/admin/v1/metadata/salvage", admin_salvage_show, BY_LEADER, MAY_STATUS_READ },
    { "POST", "/admin/v1/metadata/promote", admin_metadata_promote, BY_LEADER, MAY_METADATA_WRITE },
    { "POST", "/admin/v1/metadata/remove", admin_metadata_remove, BY_LEADER, MAY_METADATA_WRITE },
};
#define ROUTE_COUNT (sizeof(routes) / sizeof(routes[0]))

const struct admin_route *admin_route_find(struct slice method, struct slice path)
{
    for (size_t i = 0; i < ROUTE_COUNT; i++) {
        if (slice_equal_str(path, routes[i].path) && slice_equal_str(method, routes[i].method)) {
            return &routes[i];
        }
    }
    return NULL;
}

bool admin_route_is_leaders(const struct admin_route *route)
{
    return route->place == BY_LEADER;
}

bool admin_route_is_nodes(const struct admin_route *route)
{
    return route->place == BY_NODE;
}

bool admin_route_is_served(const struct server *server, const struct admin_route *route)
{
    return route->place != BY_NODE && (server->voter != NULL || route->place == BY_EACH);
}

bool admin_path_is_served(const struct server *server, struct slice path)
{
    for (size_t i = 0; i < ROUTE_COUNT; i++) {
        if (slice_equal_str(path, routes[i].path) && admin_route_is_served(server, &routes[i])) {
            return true;
        }
    }
    return false;
}
