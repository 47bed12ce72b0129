/*
 * admin_options - what every admin verb understands: --admin, --profile, --json, --help; and where its keys
 * come from: CAIRN_ACCESS_KEY and CAIRN_SECRET_KEY, with CAIRN_SESSION_TOKEN or AWS_SESSION_TOKEN where they are temporary; else the
 * profile file (lines `access_key = ...`, `secret_key = ...`, `session_token = ...`, `admin = ADDR:PORT`; default ~/.config/cairn/profile).
 */
#ifndef TOOLS_CLI_ADMIN_OPTIONS_H
#define TOOLS_CLI_ADMIN_OPTIONS_H

#include "common/base/error.h"

#include <stdbool.h>

#define ADMIN_TEXT_BYTES 256
#define ADMIN_TOKEN_BYTES 12800
#define ADMIN_ARGUMENTS_MAX 20
#define ADMIN_ADDRESSES_MAX 16

struct admin_options {
    char admins[ADMIN_ADDRESSES_MAX][ADMIN_TEXT_BYTES]; /* URL bases without a path: http://127.0.0.1:9001 */
    unsigned admin_count;               /* they are asked in turn until one answers */
    char access_key[ADMIN_TEXT_BYTES];
    char secret_key[ADMIN_TEXT_BYTES];
    char session_token[ADMIN_TOKEN_BYTES]; /* empty: the keys are permanent */
    int argc;                              /* the command line, borrowed */
    char **argv;
    bool json;
    bool help;
    unsigned timeout_s;                 /* of each request, where a verb wants a short one; else 0 */
    bool dry_run;                       /* --dry-run, what moves data */
    const char *for_disk;               /* --for, `disk replace` only */
    const char *wait;                   /* --wait, `status` only */
    const char *version_id;             /* --version-id, `explain` only */
    const char *ca_file;                /* --ca, for https */
    const char *role;                   /* --role, `token create` only */
    const char *expires;                /* --expires, `token create`, `user create`, `key create` */
    const char *display_name, *email, *account, *policy; /* --display-name ..., `user create` only */
    const char *new_access_key, *secret_key_file; /* --access-key, --secret-key-file: `user create`, `key create` */
    const char *user, *group;           /* --user, --group, `policy` only */
    bool force;                         /* --force, `user delete` only */
    const char *bucket, *status;        /* --bucket, --status, `trace` only */
    const char *output;                 /* --output, `support bundle` only */
    bool partial, discard;              /* --partial, --discard, `metadata salvage` only */
    bool existing_only;                 /* --existing-only, likewise */
    const char *place, *endpoint;       /* --to or --from, --endpoint, `metadata backup` and `backups` only */
    const char *days;                   /* --days, `lifecycle` only */
    const char *keep;                   /* --keep, `metadata backup` only */
    const char *arguments[ADMIN_ARGUMENTS_MAX];
    unsigned argument_count;
};

MUST_CHECK enum errc admin_options_parse(int argc, char **argv, struct admin_options *ret_options, struct error *e);

/* An option that one verb alone has, and where it goes: its value, or that it was given. */
struct admin_own_option {
    const char *name; /* with its dashes; NULL: the end of the list */
    const char **value;
    bool *flag;
};
MUST_CHECK enum errc admin_options_parse_own(int argc, char **argv, const struct admin_own_option *own, struct admin_options *ret_options,
                                             struct error *e);

/* Prints the options of the command line that say where the server is and who asks, each after a space and quoted for a shell. */
void admin_options_print_connection(const struct admin_options *options);

#endif
