#include "tools/cli/admin_format.h"

#include "common/base/mem.h"
#include "common/base/wording.h"
#include "tools/cli/buckets/journal_verb.h"
#include "tools/cli/buckets/limit_format.h"
#include "tools/cli/buckets/site_verb.h"
#include "tools/cli/disk_format.h"
#include "tools/cli/security/kms_verb.h"
#include "tools/cli/terminal.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define AMOUNT_BYTES FORMAT_AMOUNT_BYTES
#define ASLEEP_SHOWN 10
#define CLOCKS_SHOWN 10

const char *format_text(const json_t *json, const char *name)
{
    const char *text = json_string_value(json_object_get(json, name));
    return text != NULL ? text : "-";
}

long long format_number(const json_t *json, const char *name)
{
    return (long long)json_integer_value(json_object_get(json, name));
}

bool format_flag(const json_t *json, const char *name)
{
    return json_is_true(json_object_get(json, name));
}

void format_eta(const json_t *json)
{
    if (format_number(json, "eta_seconds") > 0) {
        (void)printf(", about %s left", DURATION_OF(format_number(json, "eta_seconds")));
    }
}

const char *format_bytes(long long bytes, char text[AMOUNT_BYTES])
{
    return amount_text_size((uint64_t)bytes, text);
}

const char *format_duration(long long seconds, char text[AMOUNT_BYTES])
{
    (void)snprintf(text, AMOUNT_BYTES, "%.*s", AMOUNT_BYTES - 1, seconds < 0 ? "-" : DURATION_OF(seconds));
    return text;
}

const char *format_scheme(const json_t *json, char text[AMOUNT_BYTES])
{
    const char *medium = json_string_value(json_object_get(json, "medium"));
    (void)snprintf(text, AMOUNT_BYTES, "%.5s%s%.6s", format_text(json, "erasure"), medium != NULL ? " on " : "",
                   medium != NULL ? medium : "");
    return text;
}

/* Of the rows of two objects, by these members, the first that differs. */
static int by_members(const json_t *a, const json_t *b, const char *first, const char *second)
{
    int order = strcmp(format_text(a, first), format_text(b, first));
    return order != 0 ? order : strcmp(format_text(a, second), format_text(b, second));
}

static int by_role(const void *a, const void *b)
{
    return by_members(*(json_t *const *)a, *(json_t *const *)b, "role", "name");
}

json_t *format_sorted(const json_t *rows, int (*compare)(const void *a, const void *b))
{
    size_t count = json_array_size(rows);
    json_t **list = mem_alloc((count + 1) * sizeof(json_t *));
    json_t *result = json_array();
    for (size_t i = 0; i < count; i++) {
        list[i] = json_array_get(rows, i);
    }
    qsort(list, count, sizeof(json_t *), compare);
    for (size_t i = 0; i < count; i++) {
        (void)json_array_append(result, list[i]);
    }
    mem_free(list);
    return result;
}

long long format_degraded_stripes(const json_t *status)
{
    return format_number(status, "degraded_stripes") - format_number(status, "metadata_replicas_behind");
}

static void format_losses(const json_t *losses, bool has_zones)
{
    const long long disks = format_number(losses, "disks"), machines = format_number(losses, "machines");
    const long long zones = format_number(losses, "zones");
    (void)printf("%lld disk%s%s %lld machine%s", disks, disks == 1 ? "" : "s", has_zones ? "," : " or", machines, machines == 1 ? "" : "s");
    if (has_zones) {
        (void)printf(" or %lld zone%s", zones, zones == 1 ? "" : "s");
    }
}

static void format_tolerance(const json_t *json)
{
    const json_t *tolerance = json_object_get(json, "tolerance"), *basis = json_object_get(json, "tolerance_basis");
    if (tolerance == NULL) {
        return; /* an older server */
    }
    (void)printf("Can lose      ");
    if (json_is_null(json_object_get(basis, "stripes"))) {
        (void)printf("not known until the stripes have been counted\n");
        return;
    }
    format_losses(json_object_get(tolerance, "data"), format_flag(basis, "has_zones"));
    (void)printf(" without losing data; ");
    format_losses(json_object_get(tolerance, "service"), format_flag(basis, "has_zones"));
    (void)printf(" without losing service\n");
}

static void format_strength(const json_t *json)
{
    json_t *strength = json_object_get(json, "stripes_by_strength");
    const char *name;
    json_t *value;
    (void)printf("Stripes       %lld, degraded %lld\n", format_number(json, "stripes"), format_degraded_stripes(json));
    json_object_foreach(strength, name, value) {
        (void)printf("  %-13s %lld\n", name, (long long)json_integer_value(value));
    }
}

/* Only what somebody should do something about. */
static void format_lifecycle(const json_t *json)
{
    char amount[AMOUNT_BYTES];
    const json_t *asleep = json_object_get(json, "lifecycle_asleep");
    size_t count = json_array_size(asleep);
    long long waits = format_number(json, "lifecycle_day_waits_seconds");
    if (json_is_integer(json_object_get(json, "bucket_report_age_seconds"))) {
        (void)printf("Bucket checks %s ago (lifecycle, quotas, limits, targets, replication, migrations)\n",
                     DURATION_OF(format_number(json, "bucket_report_age_seconds")));
    }
    if (count > 0) {
        (void)printf("Lifecycle     the rules of %s are inactive until you start them:", COUNT_OF(count, "bucket"));
        for (size_t i = 0; i < count && i < ASLEEP_SHOWN; i++) {
            (void)printf(" %s", json_string_value(json_array_get(asleep, i)));
        }
        (void)printf("%s. See 'cairn lifecycle --help'\n", count > ASLEEP_SHOWN ? " ..." : "");
    }
    if (waits > 0) {
        (void)printf("Lifecycle     the clock has jumped by %s. If it is correct, run 'cairn lifecycle confirm-day'\n",
                     format_duration(waits, amount));
    }
}

static void format_limit_warnings(const json_t *json)
{
    const json_t *warnings = json_object_get(json, "limit_warnings");
    const long long more = format_number(json, "limit_warning_count") - (long long)json_array_size(warnings);
    for (size_t i = 0; i < json_array_size(warnings); i++) {
        const json_t *row = json_array_get(warnings, i);
        (void)printf("%-12s  account %s has %lld of %lld %s: see 'cairn account limits'\n", i == 0 ? "Limits" : "",
                     format_text(row, "name"), format_number(row, "used"), format_number(row, "limit"), format_text(row, "description"));
    }
    if (more > 0) {
        (void)printf("              and %lld more\n", more);
    }
}

static void format_quota_warnings(const json_t *json)
{
    const json_t *warnings = json_object_get(json, "quota_warnings");
    long long more = format_number(json, "quota_warning_count") - (long long)json_array_size(warnings);
    if (json_array_size(warnings) > 0) {
        format_quota_lines("Quotas", 12, warnings);
    }
    if (more > 0) {
        (void)printf("              and %lld more: see 'cairn quota list'\n", more);
    }
}

static void format_links(const json_t *links)
{
    const json_t *older = json_object_get(links, "older");
    size_t index;
    json_t *name;
    if (!json_is_object(links)) {
        return;
    }
    (void)printf("Links         TLS 1.3 in %s, %s at the leader; reads by %s\n", format_text(links, "tls"), format_text(links, "cipher"),
                 format_flag(links, "follower_reads") ? "all voters" : "the leader alone");
    json_array_foreach(older, index, name) {
        (void)printf("%s%s", index == 0 ? "              using the slower protocol of an older release with " : ", ",
                     json_string_value(name));
    }
    (void)printf("%s", json_array_size(older) > 0 ? "\n" : "");
}

void format_key(const char *text, size_t len)
{
    char *shown = terminal_text(text, len);
    (void)fputs(shown, stdout);
    mem_free(shown);
}

void format_master_key(const json_t *json)
{
    const char *kept = json_string_value(json_object_get(json, "kept"));
    const char *advice = json_string_value(json_object_get(json, "advice"));
    if (kept == NULL) {
        return; /* an older server */
    }
    if (strcmp(kept, "shares") == 0) {
        (void)printf("Master key    %s, in shares: any %lld of %lld %s can reconstruct it\n", format_text(json, "id"),
                     format_number(json, "threshold"), format_number(json, "holders"), format_text(json, "held_by"));
        if (strcmp(format_text(json, "held_by"), "machines") == 0) {
            (void)puts("              So can any two disks, even those of one machine.");
        }
    } else if (strcmp(kept, "file") == 0 || strcmp(kept, "service") == 0) {
        (void)printf("Master key    %s, %s %s\n", format_text(json, "id"),
                     kept[0] == 'f' ? "in the file" : "protected by the key service in", format_text(json, "file"));
    } else {
        (void)printf("Master key    %s\n", strcmp(kept, "clear") == 0 ? "none" : "stored on the voters");
    }
    if (advice != NULL) {
        (void)printf("              %s\n", advice);
    }
}

static void format_services_failing(const json_t *status)
{
    size_t index;
    json_t *row;
    json_array_foreach(json_object_get(status, "services_failing"), index, row)
    {
        (void)printf("Service       %s %s failed %s ago: %s\n", format_text(row, "kind"), format_text(row, "name"),
                     DURATION_OF(format_number(row, "seconds_ago")), format_text(row, "error"));
    }
}

static void format_tiers(const json_t *tiers)
{
    char amount[AMOUNT_BYTES];
    for (size_t i = 0; i < json_array_size(tiers); i++) {
        const json_t *tier = json_array_get(tiers, i);
        (void)printf("Tier          %s: %s at the remote %s, %s\n", format_text(tier, "name"),
                     format_bytes(format_number(tier, "stored_bytes"), amount), format_text(tier, "remote"), format_text(tier, "state"));
    }
}

void format_status(const json_t *json)
{
    char amount[AMOUNT_BYTES];
    const json_t *repair = json_object_get(json, "repair");
    const char *refused = json_string_value(json_object_get(json, "writes_refused"));
    (void)printf("State         %s%s%s\n", format_text(json, "state"), refused != NULL ? ", writes are refused: " : "",
                 refused != NULL ? refused : "");
    format_tolerance(json);
    (void)printf("Version       %s\n", format_text(json, "version"));
    (void)printf("Cluster       %s\n", format_text(json, "cluster_id"));
    (void)printf("Erasure       %s for new buckets\n", format_scheme(json, amount));
    if (json_object_get(json, "compat") != NULL) {
        (void)printf("Compatibility %s\n", format_text(json, "compat"));
    }
    (void)printf("Buckets       %lld\n", format_number(json, "buckets"));
    (void)printf("Objects       %lld (%s, %s in progress)\n", format_number(json, "objects"),
                 COUNT_OF(format_number(json, "versions"), "version"), COUNT_OF(format_number(json, "uploads"), "upload"));
    (void)printf("Data          %s\n", format_bytes(format_number(json, "bytes"), amount));
    format_tiers(json_object_get(json, "tiers"));
    format_strength(json);
    (void)printf("Repair        %s to rebuild, %s rebuilt", COUNT_OF(format_degraded_stripes(json), "stripe"),
                 format_bytes(format_number(repair, "rebuilt_bytes"), amount));
    format_eta(repair);
    (void)putchar('\n');
    const long long copies = format_number(json, "metadata_replicas");
    (void)printf("Metadata      %s, %lld behind\n",
                 json_is_object(json_object_get(json, "links")) ? COUNT_OF(copies, "voter") : COUNT_OF(copies, "mirror"),
                 format_number(json, "metadata_replicas_behind"));
    const json_t *backup = json_object_get(json, "metadata_backup"), *remote = json_object_get(json, "remote_backup");
    if (format_number(remote, "moment_ms") > 0) {
        (void)printf("Backup        metadata at the remote %s: %s old\n", format_text(remote, "remote"),
                     format_duration(format_number(remote, "age_seconds"), amount));
    } else if (json_is_object(remote)) {
        (void)printf("Backup        metadata at the remote %s: none completed since it was scheduled or restored\n",
                     format_text(remote, "remote"));
    }
    if (format_number(backup, "moment_ms") > 0) {
        (void)printf("Backup        metadata on the data disks: %s, %s old (it may lose disks: %lld, machines: %lld)\n",
                     format_text(backup, "state"), format_duration(format_number(backup, "age_seconds"), amount),
                     format_number(json_object_get(backup, "tolerates"), "disks"),
                     format_number(json_object_get(backup, "tolerates"), "machines"));
    } else if (json_is_object(backup)) {
        (void)printf("Backup        metadata on the data disks: %s\n", format_text(backup, "state"));
    }
    format_master_key(json_object_get(json, "master_key"));
    format_links(json_object_get(json, "links"));
    size_t index;
    json_t *clock;
    json_array_foreach(json_object_get(json, "clocks_off"), index, clock) {
        if (index == CLOCKS_SHOWN) { /* the advice counts the rest */
            break;
        }
        long long seconds = format_number(clock, "seconds");
        (void)printf("Clock         %s is %s %s the voters. Correct its clock: at 15 minutes it refuses every client\n",
                     format_text(clock, "node"), DURATION_OF(llabs(seconds)), seconds > 0 ? "ahead of" : "behind");
    }
    format_lifecycle(json);
    format_quota_warnings(json);
    format_limit_warnings(json);
    format_journal_status(json);
    format_kms_status(json);
    format_services_failing(json);
    format_replication_status(json);
    format_site_status(json);
    format_status_disks(json);
}

void format_forecast(const json_t *json)
{
    static const char *const levels[] = { "zone", "rack", "node" };
    const json_t *domains = json_object_get(json, "failure_domains");
    const json_t *eta = json_object_get(json, "eta_seconds");
    char amount[AMOUNT_BYTES];
    if (json_is_integer(eta) && json_integer_value(eta) > 0 && json_is_true(json_object_get(json, "dry_run"))) {
        (void)printf("At the rate of recent moves, this would take %s.\n", format_duration((long long)json_integer_value(eta), amount));
    }
    if (!json_is_object(domains)) {
        return;
    }
    const char *would = json_is_false(json_object_get(json, "dry_run")) ? "will" : "would";
    bool same = true;
    long long groups = format_number(domains, "groups");
    for (size_t i = 0; i < sizeof(levels) / sizeof(levels[0]); i++) {
        const json_t *level = json_object_get(domains, levels[i]);
        if (i == 1 && json_equal(level, json_object_get(domains, levels[0])) != 0) {
            continue; /* nobody has named racks: each zone is one */
        }
        long long exposed = format_number(level, "exposed_after");
        long long exposed_now = format_number(level, "exposed_before");
        long long worse = format_number(level, "groups_worse");
        long long better = format_number(level, "groups_better");
        if (exposed != exposed_now) {
            (void)printf("Of %lld placement groups, %lld %s not tolerate the loss of one %s (currently %lld).\n", groups, exposed, would,
                         levels[i], exposed_now);
        }
        if (worse > 0 || better > 0) {
            (void)printf("Of %lld placement groups, %lld %s have more shards of an extent in one %s, and %lld fewer. The maximum %s "
                         "be %lld (currently %lld).\n",
                         groups, worse, would, levels[i], better, would, format_number(level, "most_after"),
                         format_number(level, "most_before"));
        }
        same = same && exposed == exposed_now && worse == 0 && better == 0;
    }
    if (same) {
        (void)printf("Failure domains: the tolerance of failures does not change.\n");
    }
}

static void format_tiered_extent(const json_t *extent)
{
    const json_t *tier = json_object_get(extent, "tier");
    (void)printf("  extent %s: in the class %s, %lld B at object offset %lld\n", format_text(extent, "id"), format_text(tier, "class"),
                 format_number(extent, "length"), format_number(extent, "object_offset"));
    (void)printf("    remote    %s  %s/%s  offset %lld\n", format_text(tier, "remote"), format_text(tier, "bucket"),
                 format_text(tier, "key"), format_number(tier, "offset"));
}

static void format_archive(const json_t *archive)
{
    if (json_is_string(json_object_get(archive, "restored_until"))) {
        (void)printf("Archived      restored until %s\n", format_text(archive, "restored_until"));
    } else if (archive != NULL) {
        (void)printf("Archived      %s\n", format_flag(archive, "restoring") ? "a restore is in progress" : "reads need RestoreObject");
    }
}

static void format_extent(const json_t *extent)
{
    size_t index;
    char scheme[AMOUNT_BYTES];
    json_t *shard;
    if (strcmp(format_text(extent, "kind"), "tiered") == 0) {
        format_tiered_extent(extent);
        return;
    }
    (void)printf("  extent %s: %s, cells of %lld B, %lld B at object offset %lld%s\n", format_text(extent, "id"),
                 format_scheme(extent, scheme), format_number(extent, "cell_bytes"), format_number(extent, "length"),
                 format_number(extent, "object_offset"), format_flag(extent, "temporary") ? " (a restored copy of remote data)" : "");
    if (json_object_get(extent, "compressed_bytes") != NULL) {
        (void)printf("    compressed to %lld B\n", format_number(extent, "compressed_bytes"));
    }
    json_array_foreach(json_object_get(extent, "shards"), index, shard) {
        const char *node = json_string_value(json_object_get(shard, "node"));
        (void)printf("    shard %2lld  %-7s  %-8s  disk %s  %s%s%s", format_number(shard, "index"), format_text(shard, "kind"),
                     format_text(shard, "state"), format_text(shard, "disk"), node != NULL ? node : "", node != NULL ? ":" : "",
                     format_text(shard, "path"));
        if (json_is_string(json_object_get(shard, "medium"))) {
            (void)printf("  %s", format_text(shard, "medium"));
        }
        if (json_object_get(shard, "segment") != NULL) {
            (void)printf("  segment %lld offset %lld", format_number(shard, "segment"), format_number(shard, "offset"));
        }
        (void)putchar('\n');
    }
}

static void format_encryption(const json_t *json)
{
    (void)printf("Encryption    %s", strcmp(format_text(json, "mode"), "NOT-SSE") == 0 ? "none" : format_text(json, "mode"));
    if (json_is_string(json_object_get(json, "key"))) {
        (void)printf(", key %s%s", format_text(json, "key"), format_flag(json, "bucket_key") ? ", with a bucket key" : "");
    }
    if (json_is_integer(json_object_get(json, "generation"))) {
        (void)printf(", cluster key of generation %lld", format_number(json, "generation"));
    }
    (void)printf("\n");
}

static void format_compression(const json_t *json)
{
    char stored[AMOUNT_BYTES], saved[AMOUNT_BYTES];
    const long long size = format_number(json, "size"), saved_bytes = format_number(json, "saved_bytes");
    if (saved_bytes > 0) {
        (void)printf("Compression   stored in %s before parity, which saves %s (%lld%%)\n", format_bytes(size - saved_bytes, stored),
                     format_bytes(saved_bytes, saved), 100 * saved_bytes / size);
    }
}

void format_explain(const json_t *json)
{
    size_t index;
    json_t *item;
    char amount[AMOUNT_BYTES];
    (void)printf("Object        %s/%s\n", format_text(json, "bucket"), format_text(json, "key"));
    (void)printf("Version       %s\n", format_text(json, "version_id"));
    (void)printf("Size          %s (%lld bytes)\n", format_bytes(format_number(json, "size"), amount), format_number(json, "size"));
    (void)printf("ETag          %s\n", format_text(json, "etag"));
    (void)printf("Modified      %s\n", format_text(json, "last_modified"));
    (void)printf("Class         %s\n", format_text(json, "storage_class"));
    format_archive(json_object_get(json, "archive"));
    (void)printf("Checksum      %s %s\n", format_text(json, "checksum_algorithm"),
                 json_is_null(json_object_get(json, "checksum")) ? "(encrypted)" : format_text(json, "checksum"));
    format_encryption(json_object_get(json, "encryption"));
    format_compression(json);
    (void)printf("Data          %s\n", format_text(json, "data"));
    json_array_foreach(json_object_get(json, "extents"), index, item) {
        format_extent(item);
    }
    json_array_foreach(json_object_get(json, "mirrors"), index, item) {
        (void)printf("    mirror    %-8s  %s\n", format_text(item, "state"), format_text(item, "path"));
    }
}

void format_token(const json_t *json)
{
    (void)printf("%s\n", format_text(json, "token"));
}

/* "-": not heard of now. */
static const char *format_level(const json_t *process, char text[AMOUNT_BYTES])
{
    const json_t *level = json_object_get(process, "level");
    if (!json_is_integer(level)) {
        return "-";
    }
    (void)snprintf(text, AMOUNT_BYTES, "%lld", (long long)json_integer_value(level));
    return text;
}

void format_nodes(const json_t *json)
{
    json_t *nodes = format_sorted(json_object_get(json, "nodes"), by_role);
    size_t index;
    json_t *node;
    (void)printf("%-16s  %-12s  %-11s  %-21s  %-8s  %-8s  %-10s  %-8s  %5s  %-32s  %s\n", "NAME", "ROLE", "STATE", "ADDRESS", "ZONE",
                 "RACK", "LAST SEEN", "VERSION", "LEVEL", "NODE", "COMMIT");
    json_array_foreach(nodes, index, node) {
        char heard[AMOUNT_BYTES];
        char level[AMOUNT_BYTES];
        const json_t *age = json_object_get(node, "heartbeat_age_seconds");
        (void)printf("%-16s  %-12s  %-11s  %-21s  %-8s  %-8s  %-10s  %-8s  %5s  %-32s  %s\n", format_text(node, "name"),
                     format_text(node, "role"), format_text(node, "state"), format_text(node, "address"), format_text(node, "zone"),
                     format_text(node, "rack"), format_duration(json_is_integer(age) ? (long long)json_integer_value(age) : -1, heard),
                     format_text(node, "version"), format_level(node, level), format_text(node, "id"), format_text(node, "commit"));
    }
    json_decref(nodes);
}

void format_members(const json_t *json)
{
    const json_t *members = json_object_get(json, "members");
    size_t index;
    json_t *member;
    (void)printf("%-16s  %-9s  %-6s  %10s  %-21s  %-8s  %5s  %s\n", "NAME", "ROLE", "LEADS", "BEHIND", "ADDRESS", "VERSION", "LEVEL",
                 "NODE");
    json_array_foreach(members, index, member) {
        const json_t *behind = json_object_get(member, "entries_behind");
        char amount[AMOUNT_BYTES] = "-";
        char level[AMOUNT_BYTES];
        if (json_is_integer(behind)) {
            (void)snprintf(amount, sizeof(amount), "%lld", (long long)json_integer_value(behind));
        }
        (void)printf("%-16s  %-9s  %-6s  %10s  %-21s  %-8s  %5s  %s\n", format_text(member, "name"), format_text(member, "role"),
                     json_is_true(json_object_get(member, "leads")) ? "leads" : "", amount, format_text(member, "address"),
                     format_text(member, "version"), format_level(member, level), format_text(member, "node"));
    }
}

void format_node_state(const json_t *json)
{
    char amount[AMOUNT_BYTES];
    bool dry_run = json_is_true(json_object_get(json, "dry_run"));
    json_int_t moves = json_integer_value(json_object_get(json, "shards_to_move"));
    const char *state = format_text(json, "state");
    (void)printf("Node %s %s %s%s.\n", format_text(json, "name"), dry_run ? "would be" : "is", strcmp(state, "maintenance") == 0 ? "in " : "",
                 state);
    if (moves > 0) {
        (void)printf("%s, %s, %s other nodes. When none are left, run 'cairn node remove'.\n", COUNT_OF((long long)moves, "shard"),
                     format_bytes(format_number(json, "bytes_to_move"), amount), dry_run ? "would move to" : "will move to");
    }
    format_forecast(json);
}

void format_member(const json_t *json)
{
    (void)printf("Node %s is %s.\n", format_text(json, "name"),
                 strcmp(format_text(json, "role"), "voter") == 0 ? "now a voter" : "no longer part of the metadata service");
}
