#include "server/admin/cluster/status_advice.h"

#include "common/base/mem.h"
#include "common/base/wording.h"
#include "server/admin/cluster/status_advice_parts.h"
#include "server/admin/cluster/status_scheme.h"
#include "server/cluster/cluster_clock.h"
#include "server/cluster/cluster_limits.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define LEADER_NOTICE_PERCENT 70
#define OBJECTS_SUPPORTED     10000000000LL /* docs/guides/plan.md */
#define CA_NOTICE_DAYS 365
#define ALIKE_MAX      12 /* pieces of advice of one kind; one more counts the rest */
#define SHELL_SAFE     "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-"

/* The path is quoted for a shell. The caller frees the result. */
static char *replace_command(const json_t *disk)
{
    const char *path = text_of(disk, "path");
    const char *quote = path[strspn(path, SHELL_SAFE)] != '\0' ? "'" : "";
    struct enc word = ENC_INIT;
    for (const char *at = path; *at != '\0'; at++) {
        const struct slice part = *at == '\'' ? slice_str("'\\''") : slice_of(at, 1);
        enc_raw(&word, part.data, part.len);
    }
    enc_u8(&word, 0);
    char *command = mem_format("cairn disk replace %s%s%s --for %s", quote, (const char *)word.data, quote, text_of(disk, "id"));
    enc_free(&word);
    return command;
}

static void offline_disk_advise(const struct advice *advice, json_t *list, const json_t *disk)
{
    const char *colon = advice->is_cluster ? ":" : "";
    if (flag_of(disk, "maintenance")) {
        advise(list, "disk_offline", "cairn node list", "The disk %s:%s is offline for maintenance. Start its node.", text_of(disk, "node"),
               text_of(disk, "path"));
        return;
    }
    if (json_is_integer(json_object_get(disk, "given_up_in_seconds")) && advice->is_cluster) {
        advise(list, "disk_offline", "cairn repair run",
               "The disk %s:%s has been offline for %s. Bring it back, or rebuild its data on other disks without waiting %s more.",
               text_of(disk, "node"), text_of(disk, "path"), DURATION_OF(MAX(1, number_of(disk, "away_seconds"))),
               DURATION_OF(number_of(disk, "given_up_in_seconds")));
        return;
    }
    char *command = replace_command(disk);
    advise(list, "disk_offline", command, "The disk %s%s%s is offline. Bring it back, or mount an empty disk there and rebuild it.",
           text_of(disk, "node"), colon, text_of(disk, "path"));
    mem_free(command);
}

static void offline_node_advise(json_t *list, const json_t *disks)
{
    const json_t *first = json_array_get(disks, 0);
    if (flag_of(first, "maintenance")) {
        advise(list, "disk_offline", "cairn node list", "%zu disks of %s are offline for maintenance. Start the node.",
               json_array_size(disks), text_of(first, "node"));
        return;
    }
    advise(list, "disk_offline", "cairn repair status", "%zu disks of %s are offline. Bring them back, or see when their data is rebuilt.",
           json_array_size(disks), text_of(first, "node"));
}

/* Many disks are summed up by node, and those nodes come first. */
static void offline_advise(const struct advice *advice, json_t *list, const json_t *offline)
{
    json_auto_t *by_node = json_object();
    json_t *disks;
    const char *node;
    const bool are_many = advice->is_cluster && json_array_size(offline) > ALIKE_MAX;
    for (size_t i = 0; are_many && i < json_array_size(offline); i++) {
        node = text_of(json_array_get(offline, i), "node");
        if (json_object_get(by_node, node) == NULL) {
            (void)json_object_set_new(by_node, node, json_array());
        }
        (void)json_array_append(json_object_get(by_node, node), json_array_get(offline, i));
    }
    json_object_foreach(by_node, node, disks)
    {
        if (json_array_size(disks) > 1 && !status_machine_is_down(advice, node)) {
            offline_node_advise(list, disks);
        }
    }
    for (size_t i = 0; i < json_array_size(offline); i++) {
        const json_t *disk = json_array_get(offline, i);
        if (json_array_size(json_object_get(by_node, text_of(disk, "node"))) <= 1 &&
            !status_machine_is_down(advice, text_of(disk, "node"))) {
            offline_disk_advise(advice, list, disk);
        }
    }
}

const char *status_salvage_command(const json_t *status)
{
    return flag_of(status, "salvage_is_automatic") ? "cairn metadata salvage --existing-only" : "cairn recovery finish";
}

static void redundancy_advise(const struct advice *advice)
{
    const json_t *status = advice->status;
    const json_t *offline = json_object_get(status, "disks_away");
    const long long unreadable = number_of(json_object_get(status, "stripes_by_strength"), "unreadable");
    const long long behind = number_of(status, "metadata_replicas_behind");
    const long long degraded = number_of(status, "degraded_stripes") - behind;
    if (flag_of(status, "needs_salvage") && (unreadable > 0 || degraded > 0)) {
        advise(advice->problems, "salvage_first", status_salvage_command(status),
               "%s shards, which may have moved. Bring offline disks back first, "
               "or add --partial if they are gone for good.",
               COUNT_WITH(degraded, "stripe lacks", "stripes lack"));
        return;
    }
    if (unreadable > 0) {
        advise(advice->problems, "data_unreadable", "cairn fsck",
               "%s cannot be read. Bring offline disks back, and replace none. A check lists the affected objects.",
               COUNT_OF(unreadable, "stripe"));
        return;
    }
    if (behind > 0 && !advice->is_cluster) {
        advise(advice->problems, "metadata_behind", "cairn disk list",
               "%s missing. Mirrors are made when a disk with free space is online.",
               COUNT_WITH(behind, "mirror of the metadata is", "mirrors of the metadata are"));
    }
    if (number_of(status, "disks_in_doubt") > 0) {
        advise(advice->problems, "disks_in_doubt", "cairn fsck", "Some disks may have lost recent writes, and have to be checked.");
    }
    if (flag_of(status, "repair_paused")) {
        const bool has_work = degraded > 0 || number_of(status, "crowded_stripes") > 0;
        advise(has_work ? advice->problems : advice->notices, "repair_paused", "cairn repair resume", "Repair is paused.");
    } else if (degraded > 0 && json_array_size(offline) == 0) {
        advise(advice->problems, "repair_running", "cairn repair status", "%s waiting to be rebuilt.",
               COUNT_WITH(degraded, "stripe is", "stripes are"));
    }
    const bool matters = degraded > 0 || json_array_size(advice->problems) > 0;
    offline_advise(advice, matters ? advice->problems : advice->notices, offline);
}

static void placement_advise(const struct advice *advice)
{
    const long long crowded = number_of(advice->status, "crowded_stripes"), narrow = number_of(advice->status, "narrow_stripes");
    if (crowded > 0) {
        advise(advice->problems, "stripes_crowded", "cairn disk list",
               "%s would be lost with one %s, which has too many of the shards. Repair moves them, or rewrites them in a "
               "narrower scheme on disks with 15%% free. If the number does not fall, bring offline machines back, and add disks to the "
               "fullest machines or delete objects.",
               COUNT_OF(crowded, "stripe"), strcmp(text_of(advice->status, "durability_rule"), "zone") == 0 ? "zone" : "machine");
    }
    if (narrow > 0) {
        advise(advice->notices, "stripes_narrow", "cairn disk list",
               "%s a narrower scheme, because too few machines have working disks with space. Such stripes have all their parity, "
               "but take more space. Add disks or a machine, and they are widened.",
               COUNT_WITH(narrow, "stripe uses", "stripes use"));
    }
}

static void shortage_advise(const struct advice *advice, const json_t *shortage)
{
    const long long full = number_of(shortage, "full");
    const bool is_of_zones = strcmp(text_of(shortage, "domain"), "zone") == 0;
    advise(advice->problems, flag_of(shortage, "is_default") ? "writes_refused" : "class_unwritable",
           full > 0 ? "cairn disk list" : "cairn node list",
           "Writes that use %s are refused, because they must survive the loss of a %s and only one can take them (%s%lld full, %lld "
           "offline or in maintenance). %s, or accept the risk with 'cairn durability rule %s'.",
           text_of(shortage, "erasure"), is_of_zones ? "zone" : "machine", is_of_zones ? "machines: " : "", full,
           number_of(shortage, "out_of_service"),
           full > 0 ? "Delete objects, add disks to a full machine, add a machine" : "Put a machine back in service, add one",
           is_of_zones ? "machine" : "disk");
}

static void medium_advise(const struct advice *advice, const json_t *row)
{
    const char *medium = text_of(row, "medium"), *code = text_of(row, "erasure"), *trouble = text_of(row, "trouble");
    char *command = mem_format("cairn disk list --medium %s", medium);
    if (strcmp(trouble, "full") == 0) {
        advise(
            advice->problems, "medium_full", command,
            "The %s disks are full, so writes that use %s on them are refused. Add disks, or delete objects or move them to another class.",
            medium, code);
    } else if (strcmp(trouble, "offline") == 0) {
        advise(advice->problems, "medium_offline", command,
               "Too few %s disks are in service, so writes that use %s on them are refused. Bring them back, or choose another medium with "
               "'cairn class set' or 'cairn bucket class'.",
               medium, code);
    } else {
        advise(advice->notices, "medium_short", command,
               "There are %lld %s disks, which is too few to place and repair %s on them. Add disks, or choose another medium for the "
               "class and run 'cairn batch change-class'.",
               number_of(row, "disks"), medium, code);
    }
    mem_free(command);
}

static void service_advise(const struct advice *advice)
{
    const json_t *status = advice->status;
    size_t index;
    json_t *row;
    if (json_is_object(json_object_get(status, "machine_shortage"))) {
        shortage_advise(advice, json_object_get(status, "machine_shortage"));
    } else if (text_of(status, "writes_refused")[0] != '\0') {
        advise(advice->problems, "writes_refused", "cairn disk list", "Writes are refused: %s.", text_of(status, "writes_refused"));
    } else if (text_of(status, "code_unwritable")[0] != '\0') {
        advise(advice->problems, "class_unwritable", "cairn disk list", "Too few disks accept writes for buckets and classes that use %s.",
               text_of(status, "code_unwritable"));
    }
    json_array_foreach(json_object_get(status, "media_troubled"), index, row)
    {
        medium_advise(advice, row);
    }
    if (json_array_size(json_object_get(status, "key_services_failing")) > 0) {
        advise(advice->problems, "key_service_failing", "cairn kms service list",
               "A key service is failing. Objects that are encrypted with its keys cannot be read or written.");
    }
    json_array_foreach(json_object_get(status, "clocks_off"), index, row)
    {
        const long long seconds = llabs(number_of(row, "seconds"));
        advise(seconds >= CLOCK_USELESS_S ? advice->problems : advice->notices, "clock_off", "timedatectl set-ntp true",
               "The clocks of %s and the leader differ by %s. Correct the one that is wrong, on its machine.", text_of(row, "node"),
               DURATION_OF(seconds));
    }
    if (advice->is_cluster && number_of(status, "gateways_running") == 0 && number_of(status, "failing_gateway_count") == 0) {
        advise(number_of(status, "versions") > 0 ? advice->problems : advice->notices, "no_gateway", "cairn node list",
               "No gateway is running, so no client is served. Start one.");
    }
}

static void duplicates_advise(const struct advice *advice)
{
    const json_t *disks = json_object_get(advice->status, "disks_duplicated");
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const json_t *disk = json_array_get(disks, i);
        advise(advice->problems, "disk_duplicated", "cairn disk list",
               "The disk %s:%s is refused, because %s:%s is in service with the same id. One is a copy of the other: unmount the copy.",
               text_of(disk, "node"), text_of(disk, "path"), text_of(disk, "owner"), text_of(disk, "owner_path"));
    }
}

static void slow_disks_advise(const struct advice *advice)
{
    const json_t *disks = json_object_get(advice->status, "disks_slow");
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const json_t *disk = json_array_get(disks, i);
        advise(advice->notices, "disk_slow", "cairn disk list --problems",
               "The disk %s%s%s is much slower than the others. Writes avoid it where they can. Check the kernel log and its other load. "
               "If it is failing, replace it.",
               text_of(disk, "node"), advice->is_cluster ? ":" : "", text_of(disk, "path"));
    }
}

static void limits_advise(const struct advice *advice)
{
    const json_t *status = advice->status;
    if (number_of(status, "disks_refused") > 0) {
        advise(advice->notices, "disk_limit", "cairn disk list", "%s not used: %s.",
               COUNT_WITH(number_of(status, "disks_refused"), "disk is", "disks are"), text_of(status, "disk_limit"));
    }
    if (text_of(status, "process_limit")[0] != '\0') {
        advise(advice->notices, "process_limit", "cairn node list", "Further processes are refused: %s.", text_of(status, "process_limit"));
    }
    if (number_of(status, "processes_joined") >= CLUSTER_JOINED_MAX / 2) {
        advise(advice->notices, "join_limit", "cairn node list",
               "The cluster map has %lld processes; from %d on, new gateways are refused. Stopped gateways leave it after their "
               "certificates have expired: shorten --certificate-life, or let gateways keep their --data.",
               number_of(status, "processes_joined"), CLUSTER_JOINED_MAX);
    }
    if (number_of(status, "scrubs_overdue") > 0) {
        advise(advice->notices, "scrub_overdue", "cairn scrub status", "The scrub of %s has not finished within --scrub-every.",
               COUNT_OF(number_of(status, "scrubs_overdue"), "disk"));
    }
}

/* A multipart object has an extent for each part, and a small object has none of its own. */
static void leader_advise(const struct advice *advice)
{
    const long long busy_percent = number_of(advice->status, "leader_busy_percent");
    const long long item_count = MAX(number_of(advice->status, "versions"), number_of(advice->status, "extents"));
    if (busy_percent >= LEADER_NOTICE_PERCENT) {
        advise(advice->notices, "leader_busy", "cairn top",
               "The metadata leader was busy for %lld%% of the last minute, and writes cannot get faster once it reaches 100%%. Give the "
               "voters faster processors or more memory, or move some buckets to a second cluster.",
               busy_percent);
    }
    if (item_count >= OBJECTS_SUPPORTED / 100 * LEADER_NOTICE_PERCENT) {
        advise(advice->notices, "object_limit", "cairn space",
               "The store has %lld%% of the %lld billion objects and parts that one cluster supports. Expire old versions, or plan a "
               "second cluster.",
               item_count / (OBJECTS_SUPPORTED / 100), OBJECTS_SUPPORTED / 1000000000);
    }
}

static void unknown_process_advise(const struct advice *advice, const json_t *process)
{
    const char *address = text_of(process, "address");
    char *command = mem_format("cairn token create --role %s", text_of(process, "role"));
    advise(
        advice->problems, "process_unknown", command,
        "The %s %s joined after the restored backup. Stop it, delete the file 'identity' in its --data, and start it with a new --token.",
        text_of(process, "role"), address[0] != '\0' ? address : text_of(process, "id"));
    mem_free(command);
}

static void public_acls_advise(const struct advice *advice)
{
    const json_t *buckets = json_object_get(advice->status, "public_acl_buckets");
    for (size_t i = 0; i < json_array_size(buckets); i++) {
        const char *name = json_string_value(json_array_get(buckets, i));
        char *command = mem_format("cairn compat set %s --acls ignore", name);
        advise(advice->notices, "public_acl", command,
               "A client has set a public ACL in the bucket %s. MinIO ignores ACLs, but this bucket obeys them. If that is intended, run "
               "the command with 'obey' instead.",
               name);
        mem_free(command);
    }
}

static void recovery_advise(const struct advice *advice)
{
    const json_t *status = advice->status;
    const json_t *authority = json_object_get(status, "ca");
    if (!flag_of(status, "recovery_file_exported")) {
        advise(advice->notices, "recovery_file", "cairn recovery export cairn-recovery.txt",
               "No recovery file has the current root keys. Export one, and keep it secret and on another machine.");
    }
    const json_t *unknown = json_object_get(status, "processes_unknown");
    for (size_t i = 0; i < json_array_size(unknown); i++) {
        unknown_process_advise(advice, json_array_get(unknown, i));
    }
    status_advice_restore(advice);
    if (flag_of(status, "kms_keys_pending")) {
        advise(advice->notices, "kms_keys_pending", "cairn node list",
               "KMS keys that are newer than the restored backup have not been read back yet. Start all storage nodes.");
    }
    if (json_array_size(json_object_get(authority, "waiting_for")) > 0) {
        advise(advice->notices, "ca_rotation", "cairn ca status",
               "The rotation of the certificate authority is waiting for some processes.");
    } else if (json_is_object(authority) && number_of(authority, "days_left") < CA_NOTICE_DAYS) {
        advise(advice->notices, "ca_expiry", "cairn ca rotate", "The certificate authority has %s left. Rotate it.",
               COUNT_OF(number_of(authority, "days_left"), "day"));
    }
}

static void restriction_advise(const struct advice *advice)
{
    const char *text = text_of(advice->status, "restriction_ignored");
    if (text[0] != '\0') {
        advise(advice->notices, "restriction_ignored", "cairn access report", "%s.", text);
    }
}

static void https_advise(const struct advice *advice)
{
    const json_t *expiring = json_object_get(advice->status, "https_expiring");
    for (size_t i = 0; i < json_array_size(expiring); i++) {
        const json_t *row = json_array_get(expiring, i);
        const long long left_s = number_of(row, "seconds_left"), days = left_s / 86400 + 1;
        char *when = left_s < 0 ? mem_strdup("has expired") : mem_format("expires within %lld day%s", days, days == 1 ? "" : "s");
        advise(advice->notices, "https_expiry", "cairn status", "The HTTPS certificate of %s %s. Renew it (docs/guides/secure.md).",
               text_of(row, "process"), when);
        mem_free(when);
    }
}

static void migrations_advise(const struct advice *advice)
{
    const json_t *migrations = json_object_get(advice->status, "migrations"), *troubled = json_object_get(migrations, "troubled");
    const json_t *import = json_object_get(migrations, "minio_drives");
    const long long count = number_of(migrations, "buckets") - number_of(import, "buckets");
    const json_t *import_notices = json_object_get(import, "notices");
    const bool comes_first = number_of(import, "buckets") > 0; /* the short status shows one notice, and nobody has asked for this import */
    for (size_t i = 0; i < json_array_size(import_notices); i++) {
        (void)json_array_insert(advice->notices, comes_first ? i : json_array_size(advice->notices), json_array_get(import_notices, i));
    }
    if (count > 0) {
        advise(advice->notices, "migrating", "cairn migrate status", "%lld %s migrating. Keep the source running until the finish.", count,
               count == 1 ? "bucket is" : "buckets are");
    }
    for (size_t i = 0; i < json_array_size(troubled); i++) {
        const json_t *row = json_array_get(troubled, i);
        advise(advice->notices, "migration_trouble", "cairn migrate status", "The migration of %s needs attention: %s.",
               text_of(row, "bucket"), text_of(row, "trouble"));
    }
}

static void paused_rules_advise(const struct advice *advice)
{
    const json_t *paused = json_object_get(advice->status, "replication_paused");
    if (json_is_null(paused)) {
        advise(advice->notices, "replication_claims_unknown", "cairn replication status",
               "It is unknown whether replication rules are paused, because the uses of the remotes could not be read.");
    }
    for (size_t i = 0; i < json_array_size(paused); i++) {
        const json_t *row = json_array_get(paused, i);
        advise(advice->notices, "replication_paused", "cairn replication status",
               "The replication of %s to %s/%s is paused, because %s. The bucket's owner or root can change or delete its rules.",
               text_of(row, "bucket"), text_of(row, "remote"), text_of(row, "remote_bucket"), text_of(row, "reason"));
    }
}

/* Takes the list. Advice of one kind is adjacent. */
static json_t *shortened(json_t *list)
{
    json_t *kept = json_array();
    size_t alike = 0;
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *id = text_of(json_array_get(list, i), "id");
        if (++alike <= ALIKE_MAX) {
            (void)json_array_append(kept, json_array_get(list, i));
        }
        if (strcmp(id, text_of(json_array_get(list, i + 1), "id")) == 0) {
            continue;
        }
        if (alike > ALIKE_MAX) {
            advise(kept, id, strcmp(id, "disk_offline") == 0 ? "cairn disk list --problems" : "cairn status --json",
                   "This list omits %zu more of the same kind.", alike - ALIKE_MAX);
        }
        alike = 0;
    }
    json_decref(list);
    return kept;
}

void status_advice_add(json_t *status)
{
    const struct advice advice = { status, json_array(), json_array(), json_is_object(json_object_get(status, "links")) };
    status_advice_fork(&advice);
    status_scheme_advise(status, advice.problems);
    status_advice_space(&advice);
    status_advice_parity(&advice);
    service_advise(&advice);
    status_advice_links(&advice);
    status_advice_machines(&advice);
    status_advice_voters(&advice);
    duplicates_advise(&advice);
    public_acls_advise(&advice);
    redundancy_advise(&advice);
    placement_advise(&advice);
    status_advice_tolerance(&advice);
    slow_disks_advise(&advice);
    limits_advise(&advice);
    leader_advise(&advice);
    status_advice_backup(&advice);
    status_advice_site(&advice);
    recovery_advise(&advice);
    restriction_advise(&advice);
    https_advise(&advice);
    migrations_advise(&advice);
    paused_rules_advise(&advice);
    if (status_advice_tiers(&advice)) {
        (void)json_object_set_new(status, "state", json_string("unreadable data"));
    }
    if (json_array_size(advice.problems) > 0 && strcmp(text_of(status, "state"), "ok") == 0) {
        (void)json_object_set_new(status, "state", json_string("degraded"));
    }
    (void)json_object_set_new(status, "problems", shortened(advice.problems));
    (void)json_object_set_new(status, "notices", shortened(advice.notices));
}
