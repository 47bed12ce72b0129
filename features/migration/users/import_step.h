/*
 * import_step - the decision about one record: a policy, a group, or a user with all of its keys.
 *
 * A step compares the archive with the identities that exist, and writes nothing itself. It checks again every policy and group that its
 * record names, so it needs no memory of earlier steps, and a concurrent change cannot give the record other rights. Pure.
 */
#ifndef FEATURES_MIGRATION_USERS_IMPORT_STEP_H
#define FEATURES_MIGRATION_USERS_IMPORT_STEP_H

#include "features/migration/users/iam_archive.h"
#include "gateway/access/identity_set.h"

struct import_options {
    const struct iam_archive *archive;
    struct slice account;        /* the number of the account that the users join */
    const char *root_access_key; /* of this store */
    const char *source_root;     /* the name of MinIO's root user */
    bool is_dry_run;             /* assume that the earlier steps have created their records */
};

struct import_step {
    const struct import_options *options;
    struct identity_set *set;
    uint64_t now_ms;
    unsigned level; /* the format level in which policies are stored; 0 is that of any release */

    json_t *items; /* the report, as in server/admin/openapi/users.yaml */
    bool writes;
    struct identity record; /* borrows from the step, the set and the archive; a new one has no id yet */
    json_t *kept_texts;
};

typedef void import_decide(struct import_step *step, const char *name);

void import_step_init(struct import_step *step, const struct import_options *options, struct identity_set *set, uint64_t now_ms);
void import_step_done(struct import_step *step); /* a zeroed step is fine */
/* Copies UTF-8 text, which then lives as long as the step. */
struct slice import_step_keep(struct import_step *step, struct slice text);

/*
 * Reports an item, and returns its list of details.
 * outcome   OK: it is created. EXISTS: it is here already. CANCELED: it is not needed. Any other: it is skipped.
 * reason    becomes the first detail, if it is set
 */
json_t *import_step_report(struct import_step *step, const char *kind, const char *name, enum errc outcome, const struct error *reason);
/* Adds "LABEL: a, b" to the details, unless there are no names. */
void import_details_list(json_t *details, const char *label, const struct slice *names, uint32_t count);
/* Adds the policies, groups and status of a user or group. */
void import_details_rights(json_t *details, const struct identity *holder);

MUST_CHECK enum errc import_name_check(const struct import_step *step, enum iam_file file, enum identity_kind kind, const char *name,
                                       struct error *e);
MUST_CHECK enum errc import_status_read(const json_t *entry, bool *ret_disabled, struct error *e);

#endif
