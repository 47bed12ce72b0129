/* admin_quota - admin verbs of quotas. Thread: an admin command's. */
#ifndef SERVER_ADMIN_BUCKETS_ADMIN_QUOTA_H
#define SERVER_ADMIN_BUCKETS_ADMIN_QUOTA_H

#include "gateway/access/identity_record.h"
#include "server/admin/admin_routes.h"

/* He has been deleted: his quota goes, and his account's with the account; whoever gets his name does not get his buckets. */
MUST_CHECK enum errc admin_quota_user_end(struct server *server, const struct identity *user, struct error *e);

#endif
