/* kms_verb - `cairn kms`, as admin.h has the others; and its lines of `cairn status`. */
#ifndef TOOLS_CLI_SECURITY_KMS_VERB_H
#define TOOLS_CLI_SECURITY_KMS_VERB_H

#include <jansson.h>

int admin_kms_run(int argc, char **argv);
void format_kms_status(const json_t *status);

#endif
