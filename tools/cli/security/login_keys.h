/*
 * login_keys - where `cairn login` puts keys. They are an object as AWS's credential_process has it: Version, AccessKeyId, SecretAccessKey,
 * SessionToken, Expiration. Files are their owner's alone, and are replaced in one step.
 */
#ifndef TOOLS_CLI_SECURITY_LOGIN_KEYS_H
#define TOOLS_CLI_SECURITY_LOGIN_KEYS_H

#include "common/base/error.h"

#include <jansson.h>

/* From an answer of STS; gives. NULL: it has none, or texts that a shell or a file of settings would take for more. */
json_t *login_keys_of(const char *xml);
void login_keys_export(const json_t *keys, const char *endpoint);
/* Into AWS's file of credentials; its other profiles stay. */
MUST_CHECK enum errc login_keys_profile_write(const json_t *keys, const char *profile, struct error *e);

/* Under ~/.cache/cairn, for this command line. NULL: there are none that last a while yet. */
json_t *login_keys_recall(const char *command);
void login_keys_remember(const json_t *keys, const char *command); /* where it fails, he logs in again */

#endif
