/*
 * rule_rights - whether a bucket's rules may still send to their destination, and which versions their author may read.
 *
 * The rights are read at the start of each turn that has work, and a turn starts no key after five seconds. The site's mirror is the
 * operator's, and is not checked. Rules that an earlier release stored have no author, so only their account is checked.
 * Thread: opened and closed by the turn; its lanes only read them.
 */
#ifndef FEATURES_REPLICATION_BUCKET_RULE_RIGHTS_H
#define FEATURES_REPLICATION_BUCKET_RULE_RIGHTS_H

#include "features/replication/bucket/lane.h"
#include "gateway/access/author.h"
#include "gateway/access/bucket_access.h"

struct rule_rights {
    struct meta_call bucket;
    struct principal *owner;
    struct author author;
    struct bucket_access *documents; /* NULL: every version may be read */
    struct public_access_block account_block;
};

/* `rights` is zeroed or has been opened before. With any reason other than NONE the destination waits. */
enum reason rule_rights_open(struct rule_rights *rights, struct lane *lane, uint64_t edition);
void rule_rights_close(struct rule_rights *rights);
/* DENIED: the author may not read lane_version(). */
enum reason rule_rights_check_version(struct rule_rights *rights, struct lane *lane);

#endif
