/* apply_s3 - what `cairn apply` asks of the S3 port, in whichever region that is. */
#ifndef TOOLS_CLI_APPLY_APPLY_S3_H
#define TOOLS_CLI_APPLY_APPLY_S3_H

#include "tools/cli/apply/apply_plan.h"

/* With the root keys. `ret_text` (gives: mem_free) may be NULL. A refusal has the service's own words. */
MUST_CHECK enum errc apply_s3_ask(const struct apply *apply, const struct s3_question *question, char **ret_text, struct error *e);
/* Is it there, does it take the keys, and is it of the admin port's cluster? INVALID: of another one. */
MUST_CHECK enum errc apply_s3_check(const struct apply *apply, struct error *e);
/* Nobody can ask for a secret, but a signature with it is either right or wrong. The key must be one that is in use. */
MUST_CHECK enum errc apply_s3_secret_fits(const struct apply *apply, const char *access_key, const char *secret_key, bool *ret_fits,
                                          struct error *e);

#endif
