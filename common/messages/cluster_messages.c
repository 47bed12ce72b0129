#include "common/messages/cluster_messages.h"

#include "common/messages/fields.h"

#define TOKEN_ID_BYTES 8
#define TOKEN_SECRET_BYTES 16
#define DISKS_BYTES_MAX (1u << 20)

static bool has_node(const void *message)
{
    return !node_id_is_zero(((const struct cluster_join *)message)->node);
}

/* False has no byte, as in older programs. */
static void last_flag_encode(struct enc *enc, const void *in)
{
    if (*(const bool *)in) {
        enc_u8(enc, 1);
    }
}

static void last_flag_decode(struct dec *dec, void *ret)
{
    const bool is_set = dec_left(dec) > 0;
    if (is_set && dec_u8(dec) != 1) {
        dec->failed = true;
    }
    *(bool *)ret = is_set;
}

static const struct fields last_flag_fields = { .encode = last_flag_encode, .decode = last_flag_decode };

static FIELDS(cluster_join,
    U8(cluster_join, role, 0, UINT8_MAX),
    BYTES_IN(cluster_join, token_id, TOKEN_ID_BYTES, TOKEN_ID_BYTES),
    BYTES_IN(cluster_join, token_secret, TOKEN_SECRET_BYTES, TOKEN_SECRET_BYTES),
    RAW(cluster_join, node.bytes),
    BYTES(cluster_join, csr, CLUSTER_PEM_BYTES_MAX),
    BYTES(cluster_join, address, CLUSTER_ADDRESS_BYTES_MAX),
    BYTES(cluster_join, name, CLUSTER_NAME_BYTES_MAX),
    BYTES(cluster_join, zone, CLUSTER_NAME_BYTES_MAX),
    BYTES(cluster_join, rack, CLUSTER_NAME_BYTES_MAX),
    BYTES(cluster_join, version, CLUSTER_NAME_BYTES_MAX),
    { .kind = FIELD_PART, .at = FIELD_AT(cluster_join, has_derived_key, bool), .part = &last_flag_fields },
    CHECK(has_node));

static FIELDS(cluster_voter,
    RAW(cluster_voter, node.bytes),
    BYTES(cluster_voter, address, CLUSTER_ADDRESS_BYTES_MAX));
static FIELDS(cluster_join_reply,
    RAW(cluster_join_reply, cluster.bytes),
    BYTES(cluster_join_reply, certificate, CLUSTER_PEM_BYTES_MAX),
    BYTES(cluster_join_reply, ca, CLUSTER_PEM_BYTES_MAX),
    BYTES(cluster_join_reply, ca_key, CLUSTER_PEM_BYTES_MAX),
    BYTES(cluster_join_reply, credentials, CLUSTER_SECRETS_BYTES_MAX),
    LIST(cluster_join_reply, voter_count, voters, CLUSTER_VOTERS_MAX, cluster_voter));

static FIELDS(cluster_renew, BYTES(cluster_renew, csr, CLUSTER_PEM_BYTES_MAX));

static FIELDS(node_damaged,
    RAW(node_damaged, disk.bytes),
    RAW(node_damaged, extent.bytes),
    U8(node_damaged, index, 0, UINT8_MAX));
static FIELDS(node_damage, LIST(node_damage, count, shards, NODE_DAMAGE_MAX, node_damaged));

static FIELDS(node_heartbeat,
    BYTES(node_heartbeat, address, CLUSTER_ADDRESS_BYTES_MAX),
    U64(node_heartbeat, started_ms),
    BYTES(node_heartbeat, version, CLUSTER_NAME_BYTES_MAX),
    BYTES(node_heartbeat, disks, DISKS_BYTES_MAX));
static FIELDS(disk_id, RAW(disk_id, bytes));
static FIELDS(node_heartbeat_reply,
    U64(node_heartbeat_reply, map_revision),
    FLAGS, /* below level 11, any byte but 0 means `leads` */
    FLAG(node_heartbeat_reply, leads),
    FLAG(node_heartbeat_reply, has_questions),
    FLAG(node_heartbeat_reply, offers_changes),
    FLAG(node_heartbeat_reply, counts_only_disks),
    FLAG(node_heartbeat_reply, has_metadata_bytes),
    FLAG(node_heartbeat_reply, nodes_read_runs),
    FLAG(node_heartbeat_reply, nodes_read_parts),
    FLAG(node_heartbeat_reply, counts_zones),
    LIST(node_heartbeat_reply, voter_count, voters, CLUSTER_VOTERS_MAX, cluster_voter),
    LIST(node_heartbeat_reply, away_count, away, CLUSTER_AWAY_MAX, disk_id),
    WHEN(node_heartbeat_reply, has_metadata_bytes, 1, 1),
    UINT(node_heartbeat_reply, metadata_bytes));

static FIELDS(admin_request,
    BYTES(admin_request, method, ADMIN_FORWARD_PATH_BYTES_MAX),
    BYTES(admin_request, path, ADMIN_FORWARD_PATH_BYTES_MAX),
    BYTES(admin_request, query, ADMIN_FORWARD_QUERY_BYTES_MAX),
    BYTES(admin_request, body, ADMIN_FORWARD_BODY_BYTES_MAX));

static FIELDS(admin_relay,
    BYTES(admin_relay, method, ADMIN_FORWARD_PATH_BYTES_MAX),
    BYTES(admin_relay, target, ADMIN_RELAY_HEAD_BYTES_MAX),
    BYTES(admin_relay, body, ADMIN_FORWARD_BODY_BYTES_MAX),
    BYTES(admin_relay, headers, ADMIN_RELAY_HEAD_BYTES_MAX),
    BYTES(admin_relay, peer, ADMIN_FORWARD_PATH_BYTES_MAX),
    BYTES(admin_relay, client_address, ADMIN_FORWARD_PATH_BYTES_MAX),
    U8(admin_relay, client_uses_tls, 0, 1));

static bool status_is_http(const void *message)
{
    const struct admin_reply *reply = message;
    return reply->status >= 100 && reply->status <= 599;
}

static FIELDS(admin_reply,
    UINT(admin_reply, status),
    BYTES(admin_reply, text, ADMIN_FORWARD_PACKED_BYTES_MAX),
    CHECK(status_is_http));

CLUSTER_MESSAGES(FIELDS_MESSAGE)
