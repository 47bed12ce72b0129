/* kms_verb - `cairn kms`, and its lines of `cairn status`. */
#ifndef TOOLS_CLI_SECURITY_KMS_VERB_H
#define TOOLS_CLI_SECURITY_KMS_VERB_H

#include <jansson.h>

void format_kms_status(const json_t *status);

#endif
