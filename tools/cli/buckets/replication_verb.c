/* `cairn remote` and `cairn replication`: where versions are copied to, and how far that is. */
#include "common/base/mem.h"
#include "tools/cli/accounts_option.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/buckets/journal_verb.h"

#include <stdio.h>
#include <string.h>

static const char remote_help[] =
    "Usage: cairn remote add NAME URL access-key=KEY secret-key=@FILE [SETTING=VALUE]... [--accounts A,B] [--replace] [OPTION]...\n"
    "   or: cairn remote list [OPTION]...\n"
    "   or: cairn remote test|remove NAME [OPTION]...\n"
    "   or: cairn remote share NAME BUCKET [--accounts A,B] [OPTION]...\n"
    "Other S3 services that buckets replicate to: a Cairn, a MinIO, AWS. A rule names one in its destination (docs/features/replication.md).\n"
    "add     it need not be there yet. SETTING=@FILE takes a secret from a file; --replace gives one that there is other keys or settings\n"
    "test    has a gateway try its address and keys\n"
    "share   show or set the accounts that may replicate into its BUCKET. Otherwise that is the first account whose rule names it\n"
    "remove  once no bucket replicates to it. With --force, such buckets keep their rules, and wait for a remote of that name\n\n"
    "  region=NAME          that requests are signed for (us-east-1)\n"
    "  ca-file=FILE         of its certificate; read where the gateways run\n"
    "  session-token=@FILE  of temporary keys\n"
    "  proxy=URL            an HTTP proxy, as http://HOST:PORT (none)\n"
    "  addressing=STYLE     path, or virtual for BUCKET.HOST (path)\n"
    "  bandwidth=RATES      bytes a second: 50MiB, or by hours of UTC 8-18=10MiB,100MiB (no limit)\n"
    "  parallel=N           keys at a time (8)\n"
    "  timeout=SECONDS      without progress (30)\n\n"
    "  --default            with add: rules whose Role names no remote, as those written for AWS, go to this one\n"
    "  --no-default         with add --replace: it is no longer the default\n" ACCOUNTS_OPTION_HELP;

static const char replication_help[] =
    "Usage: cairn replication status [BUCKET] [OPTION]...\n"
    "   or: cairn replication resync BUCKET [--remote NAME] [--failed] [OPTION]...\n"
    "Copies of buckets elsewhere. Rules are put as in S3, by PutBucketReplication (docs/features/replication.md).\n"
    "status  of each destination: what waits in objects, bytes and seconds; failures by reason\n"
    "resync  offers it every version that the rules name, old ones too; what it has is not sent again\n\n"
    "  --remote NAME        only the destinations there\n"
    "  --failed             only what has failed; else that is tried again by itself, after 30 s and then less often\n";

/* ---- remote ---- */

struct add_flags {
    bool replaces, sets_default, clears_default;
};

static void format_added(const json_t *json)
{
    (void)printf("Rules name a bucket of the remote %s by %s\nTry it: cairn remote test %s\n", format_text(json, "name"), format_text(json, "arn"),
                 format_text(json, "name"));
}

static int add_run(const struct admin_options *options, struct add_flags flags, const char *accounts)
{
    struct error e = ERROR_INIT;
    json_t *settings;
    if (target_settings_read(options, 2, &settings, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    json_t *body = admin_body_text(json_pack("{s:b,s:o}", "replace", flags.replaces, "settings", settings), "name", options->arguments[1]);
    if (flags.sets_default || flags.clears_default) {
        (void)json_object_set_new(body, "default", json_boolean(flags.sets_default));
    }
    return admin_post_print(options, "/admin/v1/remotes", accounts_option_add(body, accounts), format_added);
}

static void format_remotes(const json_t *json)
{
    size_t index, at;
    json_t *row, *bucket;
    json_array_foreach(json_object_get(json, "remotes"), index, row) {
        (void)printf("%s\n  URL        %s\n  ARN        %s\n  Buckets   ", format_text(row, "name"), format_text(row, "url"), format_text(row, "arn"));
        json_array_foreach(json_object_get(row, "buckets"), at, bucket) {
            (void)printf(" %s", json_string_value(bucket));
        }
        (void)printf("%s\n", at == 0 ? " none" : "");
        accounts_option_print("  Accounts   ", row);
        if (format_flag(row, "default")) {
            (void)printf("  Default    for rules whose Role names no remote\n");
        }
        if (json_is_string(json_object_get(row, "failing_since")) && at > 0) {
            (void)printf("  Fails      since %s: %s\n", format_text(row, "failing_since"), format_text(row, "error"));
        }
    }
    if (index == 0) {
        (void)printf("There are no remotes.\n");
    }
}

static void format_tested(const json_t *row)
{
    if (json_is_null(json_object_get(row, "test_error"))) {
        (void)printf("%s answers, and knows the keys.\n", format_text(row, "name"));
    }
}

static void format_removed(const json_t *json)
{
    (void)printf("The remote %s is removed.\n", format_text(json, "name"));
}

static void format_shared(const json_t *json)
{
    (void)printf("Accounts that may replicate into %s/%s", format_text(json, "name"), format_text(json, "bucket"));
    accounts_option_print(": ", json);
}

static int share_run(const struct admin_options *options, const char *accounts)
{
    if (accounts != NULL) {
        json_t *body = admin_body_text(admin_body_text(json_object(), "name", options->arguments[1]), "bucket", options->arguments[2]);
        return admin_post_print(options, "/admin/v1/remotes/share", accounts_option_add(body, accounts), format_shared);
    }
    char *name = admin_escape(options->arguments[1]), *bucket = admin_escape(options->arguments[2]);
    char *target = mem_format("/admin/v1/remotes/share?bucket=%s&name=%s", bucket, name);
    const int status = admin_request_print(options, "GET", target, NULL, format_shared);
    mem_free(target);
    mem_free(bucket);
    mem_free(name);
    return status;
}

static int remote_run(const struct admin_options *options, struct add_flags flags, const char *accounts)
{
    const char *verb = options->argument_count > 0 ? options->arguments[0] : "";
    const bool has_flags = flags.replaces || flags.sets_default || flags.clears_default;
    if (flags.sets_default && flags.clears_default) {
        return admin_usage_fail("give either --default or --no-default");
    }
    unsigned count = (has_flags || accounts != NULL) && strcmp(verb, "add") != 0 ? 0 : options->argument_count;
    if (strcmp(verb, "add") == 0 && count >= 3) {
        return add_run(options, flags, accounts);
    }
    if (strcmp(verb, "share") == 0 && options->argument_count == 3 && !has_flags) {
        return share_run(options, accounts);
    }
    if (strcmp(verb, "list") == 0 && count == 1) {
        return admin_request_print(options, "GET", "/admin/v1/remotes", NULL, format_remotes);
    }
    if (strcmp(verb, "test") == 0 && count == 2) {
        return target_test_run(options, "remotes", format_tested);
    }
    if (strcmp(verb, "remove") == 0 && count == 2) {
        return admin_post_print(options, "/admin/v1/remotes/remove",
                                admin_body_text(json_pack("{s:b}", "force", options->force), "name", options->arguments[1]),
                                format_removed);
    }
    return admin_usage_fail(
        "usage: cairn remote add NAME URL access-key=KEY secret-key=@FILE; list; test | remove NAME; share NAME BUCKET");
}

int admin_remote_run(int argc, char **argv)
{
    struct add_flags flags = { .replaces = false };
    const char *accounts = NULL;
    const struct admin_own_option own[] = { { "--accounts", &accounts, NULL },
                                            { "--replace", NULL, &flags.replaces },
                                            { "--default", NULL, &flags.sets_default },
                                            { "--no-default", NULL, &flags.clears_default },
                                            { NULL, NULL, NULL } };
    struct admin_options options;
    struct error e = ERROR_INIT;
    if (admin_options_parse_own(argc, argv, own, &options, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    if (options.help) {
        (void)printf("%s%s", remote_help, admin_common_help);
        return 0;
    }
    return remote_run(&options, flags, accounts);
}

/* ---- replication ---- */

static void format_failures(const json_t *row)
{
    const char *reason, *before = "  Failures   ";
    json_t *count;
    json_object_foreach(json_object_get(row, "failures"), reason, count) {
        if (json_integer_value(count) > 0) {
            (void)printf("%s%s %lld", before, reason, (long long)json_integer_value(count));
            before = ", ";
        }
    }
    if (before[0] == ',') {
        (void)printf("\n  The last   %s: %s\n", format_text(row, "reason"), format_text(row, "error"));
    }
    if (format_number(row, "deletes_refused") > 0) {
        (void)printf("  Deletes    %lld were refused: those versions stay there\n", format_number(row, "deletes_refused"));
    }
    if (format_number(row, "changes_dropped") > 0) {
        (void)printf("  Dropped    %lld changes, by the journal's limits: no version is missed, but deletes among them are\n",
                     format_number(row, "changes_dropped"));
    }
}

static void format_destination(const json_t *row)
{
    char bytes[FORMAT_AMOUNT_BYTES], age[FORMAT_AMOUNT_BYTES];
    const char *state = format_text(row, "state");
    (void)printf("%s -> %s/%s%s: %s", format_text(row, "bucket"), format_text(row, "remote"), format_text(row, "remote_bucket"),
                 format_flag(row, "mirror") ? " (site)" : "", state);
    if (strcmp(state, "waiting") == 0) {
        (void)printf(" since %s", format_text(row, "waiting_since"));
    } else if (strcmp(state, "walking") == 0) {
        (void)printf(", %lld versions looked at", format_number(row, "walked"));
    }
    (void)printf("\n  Lag        %lld objects, %s, %s\n", format_number(row, "pending"), format_bytes(format_number(row, "pending_bytes"), bytes),
                 format_duration(format_number(row, "lag_seconds"), age));
    if (format_number(row, "threshold_seconds") > 0) {
        (void)printf("  Threshold  %s: %s\n", format_duration(format_number(row, "threshold_seconds"), age),
                     format_flag(row, "late") ? "missed" : "met");
    }
    (void)printf("  Copied     %lld objects, %s", format_number(row, "copied"), format_bytes(format_number(row, "copied_bytes"), bytes));
    (void)printf(format_number(row, "copied") > 0 ? ", the last at %s\n" : "%.0s\n", format_text(row, "last_copied"));
    if (format_number(row, "failed") > 0) {
        (void)printf("  Failed     %lld objects; to try them now: cairn replication resync %s --failed\n", format_number(row, "failed"),
                     format_text(row, "bucket"));
    }
    format_failures(row);
}

static void format_destinations(const json_t *json)
{
    size_t index;
    json_t *row;
    json_array_foreach(json_object_get(json, "destinations"), index, row) {
        format_destination(row);
    }
    if (index == 0) {
        (void)printf("Nothing is replicated.\n");
    }
}

void format_replication_status(const json_t *status)
{
    size_t index;
    json_t *row;
    json_array_foreach(json_object_get(status, "replication_troubled"), index, row) {
        const char *error = json_string_value(json_object_get(row, "error"));
        (void)printf("Replication   %s -> %s/%s: %lld objects wait, %lld have failed%s%s%s\n", format_text(row, "bucket"),
                     format_text(row, "remote"), format_text(row, "remote_bucket"), format_number(row, "pending"),
                     format_number(row, "failed"), format_flag(row, "late") ? ", later than its rules allow" : "",
                     error != NULL ? ": " : "", error != NULL ? error : "");
    }
}

static void format_resync(const json_t *json)
{
    (void)printf("It has begun. See how far it is: cairn replication status %s\n", format_text(json, "bucket"));
}

int admin_replication_run(int argc, char **argv)
{
    const char *remote = NULL;
    bool failed = false;
    const struct admin_own_option own[] = { { "--remote", &remote, NULL }, { "--failed", NULL, &failed }, { NULL, NULL, NULL } };
    struct admin_options options;
    struct error e = ERROR_INIT;
    if (admin_options_parse_own(argc, argv, own, &options, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    if (options.help) {
        (void)printf("%s%s", replication_help, admin_common_help);
        return 0;
    }
    const char *verb = options.argument_count > 0 ? options.arguments[0] : "";
    if (strcmp(verb, "status") == 0 && options.argument_count <= 2 && remote == NULL && !failed) {
        return journal_list_print(&options, "/admin/v1/replication", format_destinations);
    }
    if (strcmp(verb, "resync") == 0 && options.argument_count == 2) {
        json_t *body = admin_body_text(json_pack("{s:b}", "failed", failed), "bucket", options.arguments[1]);
        return admin_post_print(&options, "/admin/v1/replication/resync", remote != NULL ? admin_body_text(body, "remote", remote) : body,
                                format_resync);
    }
    return admin_usage_fail("usage: cairn replication status [BUCKET]; resync BUCKET [--remote NAME] [--failed]");
}
