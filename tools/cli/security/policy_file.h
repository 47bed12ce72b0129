/* policy_file - a policy that a command line names, into the body of a request. */
#ifndef TOOLS_CLI_SECURITY_POLICY_FILE_H
#define TOOLS_CLI_SECURITY_POLICY_FILE_H

#include "common/base/error.h"

#include <jansson.h>

/* Adds the text of the file ("-": the standard input; NULL: nothing) as that member. After an error *body is NULL. */
MUST_CHECK enum errc policy_file_add(json_t **body, const char *member, const char *path, struct error *e);

#endif
