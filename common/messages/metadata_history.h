/*
 * metadata_history - the leaders that a cluster's metadata has had, by which a rollback of its voters is proved. Pure.
 *
 * Raft assumes that no voter forgets. If a majority returns to an older state, it continues from there under the same terms and indexes.
 * Each leadership therefore records a random nonce, and a *mark* names a position by that nonce. Whoever holds a mark that the leader's
 * history does not contain has proof of a fork. Bytes: docs/formats/metadata.md, "History".
 */
#ifndef COMMON_MESSAGES_METADATA_HISTORY_H
#define COMMON_MESSAGES_METADATA_HISTORY_H

#include "common/base/codec.h"
#include "common/base/error.h"
#include "common/base/id.h"

#define META_SETTING_HISTORY "history" /* the machine's own */

#define HISTORY_LEADS_MAX   128
#define HISTORY_KEEPERS_MAX 9
#define HISTORY_MARKS_MAX   257 /* one for each disk of a storage node, and the one in its memory */
#define HISTORY_MARK_BYTES  32

struct history_lead {
    uint64_t nonce;       /* never 0 */
    uint64_t first_index; /* of the entry that recorded it */
    uint64_t written_ms;  /* the latest time of any version that was written before it */
};

/* Zeros: nothing is recorded, as in a single server and below level 13. */
struct history {
    uint64_t era; /* rises with each restore, recovery and fork. Marks of an earlier era are accounted for */
    uint32_t lead_count;
    struct history_lead leads[HISTORY_LEADS_MAX]; /* the newest ones, in their order */

    bool is_forked;         /* a fork was proved, and no salvage has run since */
    struct node_id witness; /* who proved it first */
    uint32_t keeper_count;
    struct node_id keepers[HISTORY_KEEPERS_MAX]; /* voters that were found with another history */
};

struct history_mark {
    uint64_t era;
    uint64_t nonce, first_index; /* of the last lead. A nonce of 0 is no mark */
    uint64_t index;              /* of a committed entry */
};

enum history_verdict {
    HISTORY_UNKNOWN, /* there is no mark, or it is older than all recorded leads */
    HISTORY_CONTAINS,
    HISTORY_IS_BEHIND, /* the mark is beyond the state, which is no fault of a follower */
    HISTORY_DIFFERS,
};

/* `index` is that of the last entry which the state has applied, wholly or in part. */
struct history_mark history_mark_at(const struct history *history, uint64_t index);
enum history_verdict history_judge(const struct history *history, uint64_t index, struct history_mark mark);
/* Whether the mark shows that a leader, which must have every committed entry, has lost some that no restore accounts for. */
bool history_is_disproved(const struct history *history, uint64_t index, struct history_mark mark);
/* The first lead that only one of them has. NULL: one continues the other, or they have too few leads in common to tell. */
const struct history_lead *history_fork_find(const struct history *one, const struct history *other);
bool history_has_keeper(const struct history *history, struct node_id voter);

/* Each drops the oldest if the list is full. */
void history_lead_add(struct history *history, struct history_lead lead);
void history_keeper_add(struct history *history, struct node_id voter);
void history_keeper_remove(struct history *history, struct node_id voter);

/* META_HISTORY_CHECK: a storage node shows the leader its marks. */
struct history_check {
    uint32_t count;
    struct history_mark marks[HISTORY_MARKS_MAX];
};

struct history_check_reply {
    bool is_accepted;         /* none of them proves a fork that is not recorded yet */
    bool keeps_shards;        /* nothing may be freed */
    struct history_mark mark; /* the leader's, if they are accepted */
};

void history_encode(struct enc *enc, const struct history *in);
/* An empty value is an empty history. */
MUST_CHECK enum errc history_decode(struct slice bytes, struct history *ret);
void history_mark_encode(struct enc *enc, const struct history_mark *in);
MUST_CHECK enum errc history_mark_decode(struct slice bytes, struct history_mark *ret);
void history_check_encode(struct enc *enc, const struct history_check *in);
MUST_CHECK enum errc history_check_decode(struct slice bytes, struct history_check *ret);
void history_check_reply_encode(struct enc *enc, const struct history_check_reply *in);
MUST_CHECK enum errc history_check_reply_decode(struct slice bytes, struct history_check_reply *ret);

struct fields;
extern const struct fields history_mark_fields;

#endif
