/* `cairn bucket` */
#include "common/base/mem.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_pages.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/buckets/limit_format.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

static const char *yes_of(const json_t *json, const char *name)
{
    const json_t *value = json_object_get(json, name);
    return value == NULL ? "-" : json_is_true(value) ? "yes" : "no";
}

/* ---- list ---- */

static bool has_marked_row;

static void footnote_print(const json_t *page)
{
    (void)page;
    if (has_marked_row) {
        (void)fflush(stdout);
        (void)fputs("* Object ACLs can still make single objects public.\n", stderr); /* scripts count the lines of the table */
    }
}

static void row_print(const json_t *bucket)
{
    const bool is_marked = !format_flag(bucket, "public") && format_flag(bucket, "acls_can_publish");
    has_marked_row = has_marked_row || is_marked;
    char amount[FORMAT_AMOUNT_BYTES];
    (void)printf("%-24s  %-6s  %12lld  %12s  %-10s  %-4s  %-6s  %-16s  %s\n", format_text(bucket, "created"),
                 format_text(bucket, "erasure"), format_number(bucket, "objects"), format_bytes(format_number(bucket, "bytes"), amount),
                 format_text(bucket, "versioning"), yes_of(bucket, "object_lock"), is_marked ? "no*" : yes_of(bucket, "public"),
                 format_text(bucket, "owner"), format_text(bucket, "name"));
}

int bucket_list_command(const struct command_call *call)
{
    char header[160];
    (void)snprintf(header, sizeof(header), "%-24s  %-6s  %12s  %12s  %-10s  %-4s  %-6s  %-16s  %s", "CREATED", "SCHEME", "OBJECTS", "SIZE",
                   "VERSIONING", "LOCK", "PUBLIC", "OWNER", "NAME");
    const struct admin_pages pages = { "/admin/v1/buckets?", "buckets", header, NULL, row_print, footnote_print };
    return admin_pages_print(call, &pages);
}

/* ---- show ---- */

/* Names of the members that are true; "-" for none. */
static void flags_print(const char *label, const json_t *json, const char *const *names, size_t count)
{
    const char *between = "";
    (void)printf("%-20s  ", label);
    for (size_t i = 0; i < count; i++) {
        if (json_is_true(json_object_get(json, names[i]))) {
            (void)printf("%s%s", between, names[i]);
            between = ", ";
        }
    }
    (void)printf("%s\n", *between == '\0' ? "-" : "");
}

static void pairs_print(const char *label, const json_t *pairs, const char *first, const char *between, const char *second)
{
    size_t index;
    json_t *pair;
    (void)printf("%-20s  ", label);
    json_array_foreach(pairs, index, pair) {
        (void)printf("%s%s%s%s", index > 0 ? ", " : "", format_text(pair, first), between, format_text(pair, second));
    }
    (void)printf("%s\n", json_array_size(pairs) == 0 ? "-" : "");
}

/* " for 3 days"; nothing where there is no period. */
static void period_print(const char *before, const json_t *period)
{
    bool in_years = format_number(period, "years") > 0;
    long long count = format_number(period, in_years ? "years" : "days");
    if (count > 0) {
        (void)printf("%s%lld %s", before, count, in_years ? "years" : "days");
    }
}

static void lock_print(const json_t *bucket)
{
    const json_t *retention = json_object_get(bucket, "default_retention");
    (void)printf("%-20s  %s", "object lock", yes_of(bucket, "object_lock"));
    if (json_is_object(retention)) {
        (void)printf(", new versions %s", format_text(retention, "mode"));
        period_print(" for ", retention);
        period_print(", with an event hold until its release and for ", json_object_get(bucket, "default_event_hold"));
    }
    (void)putchar('\n');
}

static void defaults_print(const json_t *bucket)
{
    const char *defaults = json_string_value(json_object_get(bucket, "bucket_defaults"));
    (void)printf("\nNew buckets: %s\n", defaults == NULL ? "set by --bucket-defaults on the gateway that creates them (default classic)."
                                        : strcmp(defaults, "aws") == 0 ? "aws (no ACLs, SSE-S3, all public access and SSE-C blocked)."
                                                                       : "classic (private, with ACLs that may be changed).");
}

static void encryption_print(const json_t *bucket)
{
    const json_t *own = json_object_get(bucket, "default_encryption"), *server = json_object_get(bucket, "server_encrypts");
    const char *algorithm = format_text(own, "algorithm"), *key = json_string_value(json_object_get(own, "kms_key"));
    (void)printf("%-20s  ", "encryption");
    if (strncmp(algorithm, "aws:kms", strlen("aws:kms")) == 0) {
        (void)printf("%s with %s%s", algorithm, key != NULL ? key : "the account's default key",
                     format_flag(own, "bucket_key") ? ", through a bucket key" : "");
    } else if (strcmp(algorithm, "none") == 0) {
        (void)printf("%s", json_is_true(server)    ? "AES256, the server's default"
                           : json_is_false(server) ? "only for uploads that request it"
                                                   : "set by --encryption and --bucket-defaults on each gateway");
    } else {
        (void)printf("%s", algorithm);
    }
    (void)printf("%s\n", format_flag(own, "block_customer_keys") ? "; customers' keys (SSE-C) are blocked" : "");
}

static void compression_print(const json_t *bucket)
{
    if (json_object_get(bucket, "compression") == NULL) { /* an older server */
        return;
    }
    const bool compresses = format_flag(bucket, "compresses"), follows = strcmp(format_text(bucket, "compression"), "default") == 0;
    const bool encrypts = format_flag(bucket, "server_encrypts") ||
                          strcmp(format_text(json_object_get(bucket, "default_encryption"), "algorithm"), "none") != 0;
    (void)printf("%-20s  %s%s%s\n", "compression", compresses ? "on" : "off", follows ? ", the store's default" : "",
                 compresses && encrypts ? "; it has no effect, because encrypted objects are never compressed" : "");
    char saved[FORMAT_AMOUNT_BYTES], size[FORMAT_AMOUNT_BYTES];
    if (format_number(bucket, "saved_bytes") > 0) {
        (void)printf("%-20s  saves %s of %s, before parity\n", "", format_bytes(format_number(bucket, "saved_bytes"), saved),
                     format_bytes(format_number(bucket, "bytes"), size));
    }
}

static void rules_print(const json_t *lifecycle)
{
    size_t index;
    json_t *rule;
    char amount[FORMAT_AMOUNT_BYTES];
    if (!json_is_object(lifecycle)) {
        return;
    }
    if (strcmp(format_text(lifecycle, "state"), "unreadable") == 0) {
        (void)printf("%-20s  unreadable: they are not applied until you put them again\n", "lifecycle rules");
        return;
    }
    bool sleep = strcmp(format_text(lifecycle, "state"), "asleep") == 0;
    bool has_run = json_is_string(json_object_get(lifecycle, "pass_began"));
    const bool is_paused = format_flag(lifecycle, "paused");
    if (is_paused) {
        (void)printf("%-20s  paused while the account is suspended: 'cairn account resume' lets them run again\n", "lifecycle rules");
    }
    if (!is_paused || sleep) {
        (void)printf("%-20s  %s%s\n", "lifecycle rules",
                     sleep     ? "asleep: 'cairn lifecycle preview' shows what they would do, 'cairn lifecycle start' activates them"
                     : has_run ? "active, last pass began "
                               : "active, no pass yet",
                     sleep || !has_run ? "" : format_text(lifecycle, "pass_began"));
    }
    if (!sleep && format_flag(lifecycle, "transitions_asleep")) {
        (void)printf("%-20s  their transitions are inactive: 'cairn lifecycle start' activates them\n", "");
    }
    json_array_foreach(json_object_get(lifecycle, "rules"), index, rule) {
        (void)printf("  %-18s  removed %lld (%s)", format_text(rule, "id"), format_number(rule, "removed"),
                     format_bytes(format_number(rule, "removed_bytes"), amount));
        (void)printf(", moved %lld (%s), %lld locked", format_number(rule, "moved"), format_bytes(format_number(rule, "moved_bytes"), amount),
                     format_number(rule, "locked"));
        if (format_number(rule, "failed") > 0) {
            (void)printf(", %lld failed: 'cairn job show %lld' says why", format_number(rule, "failed"), format_number(lifecycle, "pass_job"));
        }
        (void)printf("\n");
    }
}

static void format_bucket(const json_t *json)
{
    static const char *const blocks[] = { "block_public_acls", "ignore_public_acls", "block_public_policy", "restrict_public_buckets" };
    static const char *const documents[] = { "encryption", "lifecycle", "cors", "website" };
    static const char *const rows[][2] = { { "bucket", "name" },
                                           { "owner", "owner" },
                                           { "owner's canonical id", "owner_id" },
                                           { "created", "created" },
                                           { "erasure scheme", "erasure" },
                                           { "medium", "medium" },
                                           { "storage class", "default_storage_class" },
                                           { "ETags", "etag" },
                                           { "versioning", "versioning" } };
    char amount[FORMAT_AMOUNT_BYTES];
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        (void)printf("%-20s  %s\n", rows[i][0], format_text(json, rows[i][1]));
    }
    (void)printf("%-20s  %lld, %s\n", "objects", format_number(json, "objects"), format_bytes(format_number(json, "bytes"), amount));
    format_quota_lines("quotas", 20, json_object_get(json, "quotas"));
    (void)printf("%-20s  %s\n", "counts for the user", format_text(json, "quota_user"));
    lock_print(json);
    encryption_print(json);
    compression_print(json);
    (void)printf("%-20s  %s\n", "public", yes_of(json, "public"));
    if (json_object_get(json, "compat") != NULL) {
        const json_t *compat = json_object_get(json, "compat");
        (void)printf("%-20s  %s make single objects public\n", "object ACLs", format_flag(json, "acls_can_publish") ? "can" : "cannot");
        (void)printf("%-20s  acls=%s access=%s slashes=%s upload_expiry=%s\n", "compatibility", format_text(compat, "acls"),
                     format_text(compat, "access"), format_text(compat, "slashes"), format_text(compat, "upload_expiry"));
    }
    (void)printf("%-20s  %s\n", "policy", format_text(json, "policy"));
    (void)printf("%-20s  %s\n", "object ownership", format_text(json, "ownership"));
    pairs_print("grants", json_object_get(json, "grants"), "grantee", " ", "permission");
    flags_print("public access block", json_object_get(json, "public_access_block"), blocks, sizeof(blocks) / sizeof(blocks[0]));
    flags_print("  of the account", json_object_get(json, "account_public_access_block"), blocks, sizeof(blocks) / sizeof(blocks[0]));
    flags_print("configurations", json, documents, sizeof(documents) / sizeof(documents[0]));
    rules_print(json_object_get(json, "lifecycle_rules"));
    pairs_print("tags", json_object_get(json, "tags"), "key", "=", "value");
    defaults_print(json);
}

/* ---- class, etag ---- */

static void format_class(const json_t *json)
{
    char scheme[FORMAT_AMOUNT_BYTES];
    (void)printf("New objects in '%s' without a storage class will use the erasure scheme %s. Existing objects do not change.\n",
                 format_text(json, "bucket"), format_scheme(json, scheme));
}

static void format_etag(const json_t *json)
{
    bool is_md5 = strcmp(format_text(json, "etag"), "md5") == 0;
    (void)printf("Each new object in '%s' will have %s. Existing objects do not change.\n", format_text(json, "bucket"),
                 is_md5 ? "its MD5 as its ETag" : "an ETag that is not an MD5, unless it is uploaded with Content-MD5");
}

int bucket_show_command(const struct command_call *call)
{
    char *name = admin_escape(call->arguments[0]);
    char *target = mem_format("/admin/v1/buckets/show?name=%s&saving=true", name);
    const int status = admin_request_print(call, "GET", target, NULL, format_bucket);
    mem_free(target);
    mem_free(name);
    return status;
}

int bucket_class_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/buckets/class",
                            json_pack("{s:s,s:s}", "bucket", call->arguments[0], "class", call->arguments[1]), format_class);
}

int bucket_etag_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/buckets/etag",
                            json_pack("{s:s,s:s}", "bucket", call->arguments[0], "etag", call->arguments[1]), format_etag);
}
