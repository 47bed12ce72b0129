/*
 * iam_archive - reads the archive of `mc admin cluster iam export`, which is untrusted. Pure.
 *
 * A malformed group or mapping could hide a Deny, so it makes the whole archive invalid. Messages never quote a secret.
 */
#ifndef FEATURES_MIGRATION_USERS_IAM_ARCHIVE_H
#define FEATURES_MIGRATION_USERS_IAM_ARCHIVE_H

#include "common/base/error.h"
#include "common/base/slice.h"

#include <jansson.h>

#define IAM_ARCHIVE_TEXT_BYTES_MAX (8u << 20) /* of all files, unpacked */
#define IAM_ARCHIVE_VALUES_MAX     400000u    /* a parsed value takes far more memory than its text */
#define IAM_ARCHIVE_NAME_BYTES_MAX 1024

enum iam_file {
    IAM_FILE_POLICIES,
    IAM_FILE_USERS,
    IAM_FILE_GROUPS,
    IAM_FILE_KEYS,
    IAM_FILE_USER_MAPPINGS,
    IAM_FILE_GROUP_MAPPINGS,
    IAM_FILE_EXTERNAL_MAPPINGS,
    IAM_FILE_COUNT
};

/* Every member is a JSON object by name. A set is an object whose values do not matter. */
struct iam_archive {
    json_t *files[IAM_FILE_COUNT];     /* of objects; a mapping has gained "policies", the set of the names in its "policy" */
    json_t *spellings[IAM_FILE_COUNT]; /* by name in lower case: the first name that is spelled so */
    json_t *groups_by_user;            /* of arrays of names */
    json_t *keys_by_parent;            /* of arrays of names */
    json_t *single_keys;               /* a set, instead of keys_by_parent: those of a parent such as root, if they do not fit one user */
    json_t *mapped_policies;           /* a set */
};

const char *iam_archive_file_name(enum iam_file file);
/* The archive needs iam_archive_close(), also after an error. */
MUST_CHECK enum errc iam_archive_open(struct iam_archive *archive, struct slice zip, struct error *e);
/* Instead, for a zeroed archive whose `files` the caller has set. */
MUST_CHECK enum errc iam_archive_index(struct iam_archive *archive, struct error *e);
void iam_archive_close(struct iam_archive *archive);

json_t *iam_archive_entry(const struct iam_archive *archive, enum iam_file file, const char *name); /* NULL: there is none */
const char *iam_archive_text(const json_t *entry, const char *member);                              /* "": there is none */
/* The file's first name that equals this one without regard to case, or NULL. */
const char *iam_archive_spelling(const struct iam_archive *archive, enum iam_file file, const char *name);

#endif
