#include "server/minio/minio_wording.h"

#include "server/minio/minio_verbs.h"

#include <stdio.h>

void minio_wording_not_found(struct slice method, const char *code, struct error *e)
{
    static const struct {
        const char *code, *method; /* NULL: any method */
        const char *sentence;
        bool stands_alone; /* Terraform compares the whole message */
    } rows[] = {
        { MINIO_NO_KEY, "DELETE", "The specified service account is not found", true },
        { MINIO_NO_KEY, NULL, "The specified service account is not found (Specified service account does not exist)", true },
        { MINIO_NO_USER, NULL, "The specified user does not exist. (Specified user does not exist)", false },
        { MINIO_NO_GROUP, NULL, "The specified group does not exist. (Specified group does not exist)", false },
        { MINIO_NO_POLICY, NULL, "The canned policy does not exist. (Specified canned policy does not exist)", false },
        { "NoSuchBucket", NULL, "The specified bucket does not exist", false },
    };
    const struct error own = *e;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (strcmp(code, rows[i].code) == 0 && (rows[i].method == NULL || slice_equal_str(method, rows[i].method))) {
            (void)snprintf(e->text, sizeof(e->text), "%s%s%.160s", rows[i].sentence, rows[i].stands_alone ? "" : ": ",
                           rows[i].stands_alone ? "" : own.text);
            return;
        }
    }
}

#define USE_REMOTES "not supported: add the destination with 'cairn remote add', and the rules with PutBucketReplication"
#define USE_OPTIONS "not supported: options are in cairn.ini ('cairn server --help'), and 'cairn recovery' backs up the stored settings"
#define USE_JOBS    "not supported: 'cairn batch' runs batch jobs, and 'cairn migrate' copies from another store"

const char *minio_wording_unsupported(struct slice call)
{
    static const struct {
        const char *start, *text;
    } rows[] = {
        { "help-config-kv", USE_OPTIONS },
        { "config", USE_OPTIONS },
        { "list-config-history", USE_OPTIONS },
        { "heal", "not supported: Cairn repairs automatically; 'cairn repair status' and 'cairn scrub status' show the progress" },
        { "background-heal", "not supported: Cairn repairs automatically; 'cairn repair status' shows the progress" },
        { "pools", "not supported: 'cairn node drain' and 'cairn disk drain' move data off nodes and disks" },
        { "key/", "not supported: 'cairn kms key' manages keys" },
        { "site-replication", "not supported: 'cairn site' manages a standby site" },
        { "import-iam", "not supported: 'cairn migrate users FILE' imports this archive" },
        { "rebalance", "not supported: use 'cairn rebalance'" },
        { "update", "not supported: upgrade by installing a new package or image" },
        { "set-remote-target", USE_REMOTES },
        { "list-remote-targets", USE_REMOTES },
        { "remove-remote-target", USE_REMOTES },
        { "replication", "not supported: 'cairn replication status' shows the backlog" },
        { "log", "not supported: the log is on standard error, and 'cairn support bundle' collects the recent warnings" },
        { "export-bucket-metadata",
          "not supported: 'cairn recovery' backs up the settings of all buckets, and 'cairn bucket show' prints them" },
        { "import-bucket-metadata", "not supported: 'cairn migrate' copies the settings of buckets, and 'cairn apply' sets them" },
        { "tier", "not supported: 'cairn class set NAME --remote' adds a tier, and 'cairn class list' shows them" },
        { "start-job", USE_JOBS },
        { "list-job", USE_JOBS },
        { "status-job", USE_JOBS },
        { "describe-job", USE_JOBS },
        { "cancel-job", USE_JOBS },
        { "generate-job", USE_JOBS },
        { "metrics", "not supported: Cairn has no scanner, and its counts are exact; see 'cairn status' and 'cairn scrub status'" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (slice_starts(call, slice_str(rows[i].start))) {
            return rows[i].text;
        }
    }
    return "Cairn does not support this call: 'cairn --help' lists its own commands";
}
