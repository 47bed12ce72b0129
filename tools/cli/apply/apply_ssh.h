/*
 * apply_ssh - a shell script, run as root on a machine of the file, by the user's own ssh.
 *
 * Script and values travel on the standard input: no command line, here or there, shows a token or a key. What the script writes to its
 * standard error is shown as it comes.
 */
#ifndef TOOLS_CLI_APPLY_APPLY_SSH_H
#define TOOLS_CLI_APPLY_APPLY_SSH_H

#include "tools/cli/apply/apply_file.h"

/*
 * values    texts by name, which become variables of the script; taken
 * ret_text  its standard output (gives: mem_free); may be NULL
 */
MUST_CHECK enum errc apply_ssh_run(const struct apply_file *file, const char *destination, const char *script, json_t *values,
                                   char **ret_text, struct error *e);

#endif
