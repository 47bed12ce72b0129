/* publication - `cairn bucket allow --public` and `cairn bucket deny --public`, checked with a request without keys. */
#ifndef TOOLS_CLI_OBJECTS_PUBLICATION_H
#define TOOLS_CLI_OBJECTS_PUBLICATION_H

#include "tools/cli/objects/grant_owner.h"
#include "tools/cli/objects/s3_session.h"

MUST_CHECK enum errc publication_run(const struct command_call *call, struct s3_session *session, const struct object_url *place,
                                     struct error *e);

/* "bucket" or "account" if that one's public access block has the setting; otherwise NULL. Only an operator can see the account's. */
enum public_block { PUBLIC_BLOCK_NEW_POLICIES, PUBLIC_BLOCK_ACCESS };
const char *publication_block_holder(struct s3_session *session, const struct grant_owner *owner, const char *bucket,
                                     enum public_block setting);

#endif
