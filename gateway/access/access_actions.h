/*
 * access_actions - the actions that one request needs, by its operation, versionId and headers (table of S3-SURFACE 4.17).
 * Pure. What stands in a body (tags of DeleteObjects' keys, a lock in XML) is asked for by the handler that reads it.
 */
#ifndef GATEWAY_ACCESS_ACCESS_ACTIONS_H
#define GATEWAY_ACCESS_ACCESS_ACTIONS_H

#include "gateway/access/access_decide.h"
#include "gateway/s3/s3_request.h"

#define ACCESS_NEEDS_MAX 8

/* How many were written; none for DeleteObjects, whose keys are authorised one by one, and for a preflight. */
size_t access_actions(const struct s3_request *request, struct access_need ret_needs[ACCESS_NEEDS_MAX]);

/* Of one key of DeleteObjects. */
size_t access_actions_delete(const struct s3_request *request, bool has_version, bool has_match,
                             struct access_need ret_needs[ACCESS_NEEDS_MAX]);
/* What a copy needs on its source. */
size_t access_actions_source(bool has_version, bool copies_tags, struct access_need ret_needs[ACCESS_NEEDS_MAX]);
/* GetPart, once it is known what the part is of: an upload that is under way, or the version that it has made. */
size_t access_actions_part(bool is_versioned, bool is_under_way, struct access_need ret_needs[ACCESS_NEEDS_MAX]);
/* One action by itself, with the grants of ACLs that stand in for it. Borrows the name. */
struct access_need access_action_need(const char *action, enum access_on on);
/* Whether a missing key may be told to be missing. */
struct access_need access_action_list(void);
/* On the source of a rename, beside what a copy needs there. */
struct access_need access_action_rename(void);
/* The same of a website, where who may read the page that is missing may know: AWS does not ask for s3:ListBucket there. */
struct access_need access_action_page(void);

/* Adds to the `count` needs of a write those for the ACL and the tags that it takes along from its source. Returns the new count. */
size_t access_actions_carry(bool has_grants, bool has_tags, struct access_need needs[ACCESS_NEEDS_MAX], size_t count);

#endif
