/*
 * rpc_schema - every method once: its number, who may call it, whether it may be repeated.
 * Messages: metadata_messages.h, node_messages.h, cluster_messages.h, repair_messages.h.
 *
 * Roles are those of the caller's certificate; a server refuses the others (DENIED) and logs their address.
 * Retry class, when the connection is lost before an answer has come:
 *   SAFE  a read: repeated once by rpc_client
 *   SAME  repeating has the same effect as doing it once: repeated once by rpc_client
 *   ONCE  never repeated once bytes were sent: only the caller knows whether it may be
 * Lane: BULK calls carry shards one way or the other and travel on connections of their own.
 */
#ifndef COMMON_RPC_RPC_SCHEMA_H
#define COMMON_RPC_RPC_SCHEMA_H

#include "common/base/role.h"

#include <stdint.h>

#define ROLES_DATA (ROLE_BIT(ROLE_GATEWAY) | ROLE_BIT(ROLE_METADATA))
#define ROLES_META (ROLES_DATA | ROLE_BIT(ROLE_ADMIN))
#define ROLES_VOTER ROLE_BIT(ROLE_METADATA)
#define ROLES_MEMBER (ROLE_BIT(ROLE_STORAGE_NODE) | ROLE_BIT(ROLE_GATEWAY) | ROLE_BIT(ROLE_METADATA))
#define ROLES_KNOWN (ROLES_MEMBER | ROLE_BIT(ROLE_ADMIN))
#define ROLES_BEAT (ROLE_BIT(ROLE_STORAGE_NODE) | ROLE_BIT(ROLE_GATEWAY))
#define ROLES_NODE ROLE_BIT(ROLE_STORAGE_NODE)
#define ROLES_GATEWAY ROLE_BIT(ROLE_GATEWAY)
#define ROLES_STRANGER ROLE_BIT(ROLE_NONE)

/* The first byte of a method's number names its service; a port routes all of them to it. */
#define RPC_SERVICE_META 0x0100
#define RPC_SERVICE_NODE 0x0200
#define RPC_SERVICE_CLUSTER 0x0300
#define RPC_SERVICE_LAST(service) ((service) | 0xff)

/*      name                number  roles           retry lane    what */
/* clang-format off */
#define RPC_METHODS(X)                                                                                                  \
    X(META_PROPOSE,         0x0101, ROLES_META,     ONCE, SMALL) /* head: one command; reply: its result */             \
    X(META_QUERY,           0x0102, ROLES_META,     SAFE, SMALL) /* head: one query; reply: its answer, linearizable */ \
    X(META_SESSION_RENEW,   0x0103, ROLES_META,     SAME, SMALL) /* leader memory: lease and oldest index needed */     \
    X(META_LEADER,          0x0104, ROLES_KNOWN,    SAFE, SMALL) /* who leads: node, address, term */                   \
    X(META_READ,            0x0105, ROLES_GATEWAY,  SAFE, SMALL) /* as QUERY, to any voter or stand-by */               \
    X(META_HISTORY_CHECK,   0x0106, ROLES_NODE,     SAME, SMALL) /* head: a storage node's marks; reply: the leader's verdict */ \
    X(RAFT_MESSAGE,         0x0110, ROLES_VOTER,    SAME, SMALL) /* between voters; raft bears repeats */               \
    X(RAFT_SNAPSHOT_READ,   0x0111, ROLES_VOTER,    SAFE, BULK)  /* a piece of a checkpoint's file */                   \
    X(RAFT_MEMBER,          0x0112, ROLES_VOTER,    SAME, SMALL) /* the leader changes who is a voter */                \
    X(RAFT_CHAIN,           0x0113, ROLES_VOTER,    SAFE, SMALL) /* head: u64 index; reply: the state's hash after that entry */ \
    X(RAFT_READ_INDEX,      0x0114, ROLES_VOTER,    SAFE, SMALL) /* reply: u64 index, u64 term of what the leader has applied */ \
    X(RAFT_KEPT_QUERY,      0x0115, ROLES_VOTER,    SAME, SMALL) /* as QUERY, to a voter that has another history */    \
    X(RAFT_LOG_READ,        0x0116, ROLES_VOTER,    SAFE, BULK)  /* a restore reads a voter that has no leader */       \
    X(NODE_SHARD_PUT,       0x0201, ROLES_DATA,     ONCE, BULK)  /* a whole small shard, durable when answered */       \
    X(NODE_SHARD_OPEN,      0x0202, ROLES_DATA,     ONCE, SMALL) /* reserve the range of a large shard */               \
    X(NODE_SHARD_WRITE,     0x0203, ROLES_DATA,     ONCE, BULK)  /* cells of an open shard, in order; not durable yet */\
    X(NODE_SHARD_COMMIT,    0x0204, ROLES_DATA,     ONCE, SMALL) /* footer, then durable when answered */               \
    X(NODE_SHARD_ABORT,     0x0205, ROLES_DATA,     SAME, SMALL) /* drop an open shard */                               \
    X(NODE_SHARD_READ,      0x0206, ROLES_DATA,     SAFE, BULK)  /* some cells with their checksums */                  \
    X(NODE_SHARD_STAT,      0x0207, ROLES_DATA,     SAFE, SMALL) /* header and footer */                                \
    X(NODE_SHARD_FREE,      0x0208, ROLES_DATA,     SAME, SMALL) /* forget shards; freeing of space follows */          \
    X(NODE_SHARD_LIST,      0x0209, ROLES_DATA,     SAFE, SMALL) /* ids of a disk in a range of extent ids */           \
    X(NODE_SHARD_VERIFY,    0x020a, ROLES_DATA,     SAFE, SMALL) /* read and check one shard (scrub) */                 \
    X(NODE_DISK_STATUS,     0x020b, ROLES_DATA,     SAFE, SMALL) /* state, space, counters of one disk or all */        \
    X(NODE_SHARD_OPENS,     0x020c, ROLES_DATA,     SAFE, SMALL) /* as LIST, of those begun and not committed */        \
    X(NODE_SHARD_LEND,      0x020d, ROLES_VOTER,    ONCE, SMALL) /* as OPEN, for the holder of a lease to fill */       \
    X(NODE_SHARD_FILL,      0x020e, ROLES_MEMBER,   ONCE, BULK)  /* as WRITE, under that lease */                       \
    X(NODE_SHARD_PERMIT,    0x020f, ROLES_VOTER,    SAME, SMALL) /* a storage node may fetch the shards of an extent */ \
    X(NODE_SHARD_FETCH,     0x0210, ROLES_MEMBER,   SAFE, BULK)  /* as READ, for a repair: beside the disk's readers */ \
    X(NODE_SHARD_PREFETCH,  0x0211, ROLES_GATEWAY,  SAFE, SMALL) /* head as READ: these cells will be read soon */      \
    X(NODE_ECHO,            0x0212, ROLES_MEMBER,   ONCE, BULK)  /* tests a link: the reply has the same payloads */    \
    X(CLUSTER_JOIN,         0x0301, ROLES_STRANGER, SAME, SMALL) /* a token and a request for a certificate */          \
    X(CLUSTER_RENEW,        0x0302, ROLES_KNOWN,    SAME, SMALL) /* a new certificate for the caller */                 \
    X(NODE_HEARTBEAT,       0x0303, ROLES_BEAT,     SAME, SMALL) /* leader memory; reply: revision of the map */        \
    X(NODE_DAMAGE,          0x0305, ROLES_NODE,     SAME, SMALL) /* shards that a node found damaged; the leader takes it */ \
    X(CLUSTER_CLOCK,        0x0306, ROLES_DATA,     SAFE, SMALL) /* head and reply: u64 wall clock in ms, of who speaks */   \
    X(REPAIR_ASK,           0x0307, ROLES_BEAT,     ONCE, SMALL) /* a worker has room; reply: an order, or none */      \
    X(REPAIR_REPORT,        0x0308, ROLES_BEAT,     SAME, SMALL) /* an order is under way, or has ended */              \
    X(CREDENTIALS_GET,      0x0309, ROLES_DATA,     SAFE, SMALL) /* reply: the credentials of a voter that has them open */ \
    X(SHARES_GET,           0x030a, ROLES_VOTER,    SAFE, SMALL) /* reply: a voter's file of shares */                  \
    X(SHARES_PUT,           0x030b, ROLES_VOTER,    ONCE, SMALL) /* head: the hash of that file, and a new one */       \
    X(SURVEY_ASK,           0x0318, ROLES_VOTER,    SAFE, SMALL) /* head: the leader's question; reply: a voter's answer */ \
    X(SURVEY_PULL,          0x0319, ROLES_GATEWAY,  ONCE, SMALL) /* head: a gateway's answer; reply: the next question */ \
    X(DISK_CHANGES,         0x031a, ROLES_GATEWAY,  SAFE, SMALL) /* states and free space of disks, after a cursor */   \
    X(CLUSTER_GREET,        0x030c, ROLES_MEMBER,   SAME, SMALL) /* addresses of voters, and the certificate authority */ \
    X(AUTHORITY_OFFER,      0x030d, ROLES_STRANGER, SAME, SMALL) /* head: CA certificates that a restored voter may lack */ \
    X(KEY_COPY_PUT,         0x030e, ROLES_DATA,     SAME, SMALL) /* a storage node keeps a KMS record on one disk */    \
    X(KEY_COPY_LIST,        0x030f, ROLES_VOTER,    SAFE, SMALL) /* a page of the KMS records of one disk */            \
    X(ADMIN_RELAY,          0x0310, ROLES_GATEWAY,  ONCE, SMALL) /* a user's signed admin request, for the leader to check */ \
    X(ADMIN_FORWARD,        0x031b, ROLES_GATEWAY,  ONCE, SMALL) /* an admin request that a machine's gateway has checked */ \
    X(GATEWAYS_LIST,        0x031f, ROLES_NODE,     SAFE, SMALL) /* reply: the ids of all gateways in the cluster map */ \
    X(RESTORE_SURVEY,       0x0320, ROLES_VOTER,    SAFE, SMALL) /* reply: a storage node's epoch, voters and CA certificates */ \
    X(RESTORE_FENCE,        0x0321, ROLES_VOTER,    SAME, SMALL) /* head: the new epoch and the restored voter */ \
    X(RESTORE_PROGRESS,     0x0322, ROLES_VOTER,    SAFE, SMALL) /* reply: the last change that its disks have heard of */ \
    X(ADMIN_REQUEST,        0x0304, ROLES_VOTER,    ONCE, SMALL) /* a verb for the leader, or from it for a node */
/* clang-format on */

enum rpc_method {
#define X(name, number, roles, retry, lane) RPC_##name = number,
    RPC_METHODS(X)
#undef X
};

enum rpc_retry { RPC_RETRY_SAFE, RPC_RETRY_SAME, RPC_RETRY_ONCE };
enum rpc_lane { RPC_LANE_SMALL, RPC_LANE_BULK, RPC_LANE_COUNT };

struct rpc_method_info {
    const char *name;
    uint16_t number;
    uint16_t roles; /* ROLE_BIT */
    uint8_t retry;  /* enum rpc_retry */
    uint8_t lane;   /* enum rpc_lane */
};

/* NULL for a number that is no method. */
const struct rpc_method_info *rpc_method_find(unsigned method);
const char *rpc_method_name(unsigned method); /* "UNKNOWN" */

#endif
