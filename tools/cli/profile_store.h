/*
 * profile_store - the profiles in ~/.config/cairn (docs/reference/quick-start.md).
 *
 *     profile           the profile named "default"
 *     profiles/NAME     any other profile
 *     current-profile   the name that `cairn profile use` has chosen
 */
#ifndef TOOLS_CLI_PROFILE_STORE_H
#define TOOLS_CLI_PROFILE_STORE_H

#include "common/io/option_file.h"
#include "tools/cli/connection.h"

#define PROFILE_NAME_BYTES 65
#define PROFILE_DEFAULT    "default"

enum profile_key {
    PROFILE_ENDPOINT,
    PROFILE_ADMIN,
    PROFILE_REGION,
    PROFILE_CA,
    PROFILE_ACCESS_KEY,
    PROFILE_SECRET_KEY,
    PROFILE_SESSION_TOKEN,
    PROFILE_KEY_COUNT
};

struct profile {
    char *path;
    char *ca_path; /* a relative `ca` is resolved against the profile's folder; NULL: none */
    struct option_file file;
    const struct option_entry *entries[PROFILE_KEY_COUNT]; /* NULL: not in the file */
};

/* NOT_FOUND; DENIED if others may read it; INVALID. Call profile_close() only after success. */
MUST_CHECK enum errc profile_open(const char *name, struct profile *ret, struct error *e);
MUST_CHECK enum errc profile_open_name_or_file(const char *text, struct profile *ret, struct error *e);
struct connection_settings profile_settings(const struct profile *profile); /* borrows from the profile */
void profile_close(struct profile *profile);

/* INVALID if no profile can have this name, or if there is no home directory. */
MUST_CHECK enum errc profile_name_check(const char *name, struct error *e);
bool profile_exists(const char *name);
/* Visits "default" first, then the others in alphabetical order. */
void profile_list(void (*visit)(void *data, const char *name), void *data);
/* Creates or replaces the profile atomically. */
MUST_CHECK enum errc profile_save(const char *name, const struct connection *connection, struct error *e);
MUST_CHECK enum errc profile_remove(const char *name, struct error *e);

/* The chosen profile, else "default" if it exists, else an empty text. */
MUST_CHECK enum errc profile_current(char ret_name[PROFILE_NAME_BYTES], struct error *e);
MUST_CHECK enum errc profile_use(const char *name, struct error *e);

#endif
