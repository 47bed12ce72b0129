/*
 * main - the one binary: finds the command and hands over. Roles are composed in server/, admin verbs
 * stand in tools/.
 *
 * Exit status: 0 only when what was asked is done; 1 when it failed; 2 for a command line that cannot be right.
 */
#include "server/datadir/core_files.h"
#include "server/start/server_command.h"
#include "tools/bench/bench.h"
#include "tools/cli/admin.h"
#include "tools/cli/apply/apply_verb.h"
#include "tools/cli/buckets/inventory_verb.h"
#include "tools/cli/buckets/journal_verb.h"
#include "tools/cli/buckets/quota_verb.h"
#include "tools/cli/buckets/rate_verb.h"
#include "tools/cli/buckets/site_verb.h"
#include "tools/cli/buckets/transform_verb.h"
#include "tools/cli/buckets/usage_verb.h"
#include "tools/cli/cluster/cluster_verb.h"
#include "tools/cli/keys/key_verbs.h"
#include "tools/cli/security/identity_verbs.h"
#include "tools/cli/security/idp_verb.h"
#include "tools/cli/security/kms_verb.h"
#include "tools/cli/top/top_verb.h"

#include <malloc.h>
#include <stdio.h>
#include <stdbool.h>
#include <string.h>
#include <unistd.h>

struct command {
    const char *name;
    const char *summary;
    int (*run)(int argc, char **argv); /* argv[0] is the command's name */
};

static int help_run(int argc, char **argv);
static int version_run(int argc, char **argv);
static int cluster_command_run(int argc, char **argv);
static int metadata_command_run(int argc, char **argv);

static const struct command commands[] = {
    { "server", "store and serve objects on the given directories: the whole system in one process", server_run },
    { "cluster", "make a new cluster of several machines; let a scheduler form and resize one", cluster_command_run },
    { "metadata", "run a voter of a cluster's metadata service; list, promote, remove, back up, rebuild voters", metadata_command_run },
    { "storage-node", "keep a cluster's shards on this machine's disks", storage_node_run },
    { "gateway", "serve S3 from a cluster", gateway_run },
    { "apply", "make a cluster, its users and its buckets what one file says", apply_run },
    { "status", "show what a running server stores, and what is degraded", admin_status_run },
    { "top", "show health, requests, disks and jobs at a terminal, refreshed", admin_top_run },
    { "durability", "count the stripes at each strength, exactly", admin_durability_run },
    { "repair", "show, pause, resume or hasten the rebuilding of what is missing", admin_repair_run },
    { "scrub", "show how far the checking of every shard is, or begin it anew", admin_scrub_run },
    { "rebalance", "show, stop or start the moving of shards to where they should stand", admin_rebalance_run },
    { "fsck", "prove that counters, references and shards are what the metadata says", admin_fsck_run },
    { "trace", "show requests as they end", admin_trace_run },
    { "support", "write a file for somebody who is to help; dashboards and alerts", admin_support_run },
    { "disk", "list disks; replace a lost one; add, drain and remove those of a cluster", admin_disk_run },
    { "bucket", "list and show buckets; give one another code or opaque ETags; clone one, take a snapshot", admin_bucket_run },
    { "class", "list, make, remove storage classes with an erasure code of their own", admin_class_run },
    { "lifecycle", "show what lifecycle rules have done and will do; wake those that sleep", admin_lifecycle_run },
    { "batch", "delete, copy, tag, rename, verify, reencrypt or bring back many objects at once", admin_batch_run },
    { "inventory", "list the inventory configurations of buckets, and how their jobs went", admin_inventory_run },
    { "usage", "show what buckets, accounts and prefixes have stored over time, and what it costs", admin_usage_run },
    { "job", "list, show, pause, resume, cancel, wait for long work", admin_job_run },
    { "changes", "print what has changed in a bucket since a reader last looked", admin_changes_run },
    { "transform", "add, bind, list, remove the functions that a GET passes through", admin_transform_run },
    { "target", "add, list, test, remove the places that events of buckets go to", admin_target_run },
    { "remote", "add, list, test, remove the other S3 services that buckets replicate to", admin_remote_run },
    { "replication", "how far the copies of buckets are; resync", admin_replication_run },
    { "site", "mirror all of this store to a stand-by; see how far that is; promote it", admin_site_run },
    { "journal", "show what waits for the readers of changes; say how much is kept for them", admin_journal_run },
    { "audit", "say who did what to a key or a bucket, and which policy decided", admin_audit_run },
    { "user", "list, make, disable, delete those who use S3 with keys of their own", admin_user_run },
    { "key", "list, make, disable, delete access keys of users", admin_key_run },
    { "policy", "say what users may do", admin_policy_run },
    { "group", "give several users the same policies", admin_group_run },
    { "role", "say who gets temporary keys, and for what", admin_role_run },
    { "account", "make and show tenants", admin_account_run },
    { "session", "revoke temporary keys", admin_session_run },
    { "access", "report who can reach a bucket, idle keys and broad policies", admin_access_run },
    { "idp", "add, list, test, remove those who vouch for people: OpenID Connect, LDAP, certificates", admin_idp_run },
    { "login", "get temporary keys from an identity provider", login_run },
    { "kms", "make, rotate, disable, delete the keys that objects are encrypted under; add Vault or AWS KMS", admin_kms_run },
    { "recovery", "export or check the recovery file, which every restore needs", recovery_command_run },
    { "ca", "show or rotate the certificate authority of a cluster", ca_command_run },
    { "master-key", "show where the key rests that seals root keys and cluster secret; rotate it; make a key file", admin_master_key_run },
    { "credentials", "print the root keys that rest in directories; export a recovery file", credentials_run },
    { "quota", "say how much a bucket, an account or a user may store", admin_quota_run },
    { "rate", "say how many requests and bytes a second an account or an access key may have", admin_rate_run },
    { "node", "list the processes of a cluster; drain, keep, remove a storage node", admin_node_run },
    { "token", "make a one-time token with which a process joins a cluster", admin_token_run },
    { "explain", "show where an object's shards lie and whether they are whole", admin_explain_run },
    { "bench", "generate S3 load and report throughput and latencies", bench_main },
    { "version", "print the version", version_run },
    { "help", "print this text, or the help of a command", help_run },
};
#define COMMAND_COUNT (sizeof(commands) / sizeof(commands[0]))

static void usage_print(FILE *out)
{
    (void)fprintf(out, "Usage: cairn COMMAND [OPTION]... [ARGUMENT]...\n"
                       "Cairn is an S3-compatible object store that keeps erasure-coded objects on your own disks.\n\n"
                       "Commands:\n");
    for (size_t i = 0; i < COMMAND_COUNT; i++) {
        (void)fprintf(out, "  %-12s %s\n", commands[i].name, commands[i].summary);
    }
    (void)fprintf(out, "\n'cairn COMMAND --help' explains a command.\n"
                       "First steps:  cairn server ./disk1 ./disk2 ./disk3 ./disk4 ./disk5 ./disk6\n"
                       "Manual:       man cairn\n");
}

static int version_run(int argc, char **argv)
{
    if (argc > 1 && strcmp(argv[1], "--help") == 0) {
        (void)printf("Usage: cairn version\nPrint the version.\n");
        return 0;
    }
    if (argc > 1) {
        (void)fprintf(stderr, "cairn version: unknown argument '%s'\nTry 'cairn version --help'.\n", argv[1]);
        return 2;
    }
    (void)printf("cairn %s\n", CAIRN_VERSION);
    return 0;
}

static const struct command *command_find(const char *name)
{
    if (strcmp(name, "--help") == 0 || strcmp(name, "-h") == 0) {
        name = "help";
    } else if (strcmp(name, "--version") == 0 || strcmp(name, "-V") == 0) {
        name = "version";
    }
    for (size_t i = 0; i < COMMAND_COUNT; i++) {
        if (strcmp(commands[i].name, name) == 0) {
            return &commands[i];
        }
    }
    return NULL;
}

static int unknown_command(const char *name)
{
    (void)fprintf(stderr, "cairn: unknown command '%s'\nTry 'cairn --help'.\n", name);
    return 2;
}

static int cluster_command_run(int argc, char **argv)
{
    const char *verb = argc > 1 ? argv[1] : "";
    return strcmp(verb, "enter") == 0    ? cluster_enter_run(argc, argv)
           : strcmp(verb, "attend") == 0 ? cluster_attend_run(argc, argv)
           : strcmp(verb, "resize") == 0 ? cluster_resize_run(argc, argv)
                                         : cluster_run(argc, argv);
}

/* 'cairn metadata --data DIR' is a process, 'cairn metadata list' a verb. */
static int metadata_command_run(int argc, char **argv)
{
    bool offline = argc > 1 && (strcmp(argv[1], "recover") == 0 || strcmp(argv[1], "rebuild") == 0);
    return argc > 1 && argv[1][0] != '-' && !offline ? admin_metadata_run(argc, argv) : metadata_run(argc, argv);
}

/* 'help COMMAND' is 'COMMAND --help'. */
static int help_run(int argc, char **argv)
{
    if (argc < 2 || strcmp(argv[1], "help") == 0 || argv[1][0] == '-') {
        usage_print(stdout);
        return 0;
    }
    const struct command *command = command_find(argv[1]);
    if (command == NULL) {
        return unknown_command(argv[1]);
    }
    static char help_option[] = "--help";
    char *arguments[] = { argv[1], help_option, NULL };
    return command->run(2, arguments);
}

/* Each heap of its own that glibc gives a thread keeps what it once held; a server has few threads that allocate much. */
#define HEAPS_MAX 2

int main(int argc, char **argv)
{
    (void)mallopt(M_ARENA_MAX, HEAPS_MAX); /* refused: more memory, no harm */
    core_files_forbid();
    if (argc < 2) {
        usage_print(stderr);
        return 2;
    }
    const struct command *command = command_find(argv[1]);
    if (command == NULL) {
        return unknown_command(argv[1]);
    }
    int status = command->run(argc - 1, argv + 1);
    if (status == SERVER_AGAIN) { /* the program that has this name now, which may be a newer one */
        (void)execvp(argv[0], argv);
        perror("cairn: cannot begin again");
        return 1;
    }
    if (fflush(stdout) != 0 && status == 0) {
        perror("cairn: standard output");
        status = 1;
    }
    return status;
}
