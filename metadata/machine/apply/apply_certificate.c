/*
 * Records when the certificates of gateways expire, and deletes the gateways that have no valid one from the cluster map.
 *
 * A removed gateway's row is what revokes its certificates, and the operator needs the row of any other in order to remove it. Both
 * therefore stay until the last certificate has expired. A process that the map lacks gets no renewal.
 */
#include "common/base/role.h"
#include "metadata/machine/apply/apply_tier.h"

#define DAY_MS             UINT64_C(86400000)
#define LIFE_MAX_MS        (365 * DAY_MS) /* the limit of --certificate-life */
#define CLOCK_MARGIN_MS    (2 * DAY_MS)   /* the machines' clocks may differ by a day */
#define NODES_EXAMINED_MAX 256            /* for each token, which adds at most one */

static void expiry_put(struct apply *a, struct node_id node, uint64_t expires_ms)
{
    struct key key;
    struct enc *record = machine_record(a->m);
    key_table_raw(&key, TABLE_CERTIFICATE, node.bytes, ID_BYTES);
    record_u64_encode(record, expires_ms);
    apply_put(a, &key, record);
}

static enum errc expiry_decode(struct apply *a, struct slice value, uint64_t *ret_expires_ms)
{
    struct dec dec;
    const enum errc rc = record_walk(value, &dec);
    if (rc != ERRC_OK) {
        return record_error(a->e, rc, "a certificate");
    }
    *ret_expires_ms = dec_u64(&dec);
    return dec_done(&dec) ? ERRC_OK : record_error(a->e, ERRC_CORRUPT, "a certificate");
}

/* A gateway without a row may have any certificate that was issued up to latest_ms: before the upgrade, or after a restored backup. */
static enum errc expiry_settle(struct apply *a, struct node_id node, uint64_t latest_ms, uint64_t *ret_expires_ms)
{
    struct key key;
    struct enc *value = machine_record(a->m);
    key_table_raw(&key, TABLE_CERTIFICATE, node.bytes, ID_BYTES);
    const enum errc rc = apply_get(a, &key, value);
    if (rc == ERRC_NOT_FOUND) {
        *ret_expires_ms = latest_ms < META_CERTIFICATE_PERMANENT - LIFE_MAX_MS ? latest_ms + LIFE_MAX_MS : META_CERTIFICATE_PERMANENT;
        expiry_put(a, node, *ret_expires_ms);
        return ERRC_OK;
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    return expiry_decode(a, enc_slice(value), ret_expires_ms);
}

void apply_certificates_begin(struct apply *a, const struct meta_node *new_node, uint64_t now_ms)
{
    if (new_node->role == ROLE_GATEWAY && machine_level(a->m) >= META_PRUNE_LEVEL) {
        expiry_put(a, new_node->id, now_ms);
    }
}

static enum errc gateway_check(struct apply *a, struct node_id id)
{
    struct key key;
    struct meta_node node;
    struct enc *value = machine_scratch(a->m);
    key_table_raw(&key, TABLE_NODE, id.bytes, ID_BYTES);
    enum errc rc = apply_get(a, &key, value);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? apply_refuse(a, META_NODE_REMOVED) : rc;
    }
    rc = record_node_decode(enc_slice(value), &node);
    if (rc != ERRC_OK) {
        return record_error(a->e, rc, "a node");
    }
    return node.role == ROLE_GATEWAY && node.state != META_NODE_REMOVED_FOR_EVER ? ERRC_OK : apply_refuse(a, META_NODE_REMOVED);
}

enum errc apply_certificate_put(struct apply *a, const struct meta_certificate_put *cmd)
{
    enum errc rc = gateway_check(a, cmd->node);
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    uint64_t expires_ms = 0;
    rc = expiry_settle(a, cmd->node, cmd->expires_ms, &expires_ms);
    if (rc == ERRC_OK && cmd->expires_ms > expires_ms) {
        expiry_put(a, cmd->node, cmd->expires_ms);
    }
    return rc;
}

struct prune {
    uint64_t earliest_ms, latest_ms; /* the present is between these */
    struct slice end_key;            /* empty: the end of the table */
    unsigned examined_count;
};

static void gateway_delete(struct apply *a, struct node_id node)
{
    struct key key;
    key_table_raw(&key, TABLE_NODE, node.bytes, ID_BYTES);
    apply_delete(a, &key);
    key_table_raw(&key, TABLE_CERTIFICATE, node.bytes, ID_BYTES);
    apply_delete(a, &key);
    a->m->counters.revision++;
}

static enum errc node_examine(struct apply *a, struct slice key, struct slice value, void *data)
{
    struct prune *prune = data;
    if (prune->examined_count == NODES_EXAMINED_MAX || (prune->end_key.len > 0 && slice_compare(key, prune->end_key) >= 0)) {
        return APPLY_WALK_STOP;
    }
    prune->examined_count++;
    struct meta_node node;
    enum errc rc = record_node_decode(value, &node);
    if (rc != ERRC_OK) {
        return record_error(a->e, rc, "a node");
    }
    if (node.role != ROLE_GATEWAY) {
        return ERRC_OK;
    }
    uint64_t expires_ms = 0;
    rc = expiry_settle(a, node.id, prune->latest_ms, &expires_ms);
    if (rc == ERRC_OK && expires_ms < prune->earliest_ms && prune->earliest_ms - expires_ms > CLOCK_MARGIN_MS) {
        gateway_delete(a, node.id);
    }
    return rc;
}

/* Either clock may be ahead: the wall clock after a jump, and the lifecycle clock after a wrong day was confirmed. */
enum errc apply_gateways_prune(struct apply *a, const struct meta_token *token, uint64_t earliest_ms)
{
    if (token->role != ROLE_GATEWAY || machine_level(a->m) < META_PRUNE_LEVEL) {
        return ERRC_OK;
    }
    const uint64_t rule_ms = a->m->rule_clock_ms;
    struct prune prune = { .earliest_ms = earliest_ms < rule_ms ? earliest_ms : rule_ms,
                           .latest_ms = token->expires_ms > rule_ms ? token->expires_ms : rule_ms };
    struct key first;
    key_table_raw(&first, TABLE_NODE, token->id, sizeof(token->id));
    const enum errc rc = apply_walk(a, &first, 1, node_examine, &prune);
    if (rc != ERRC_OK) {
        return rc;
    }
    prune.end_key = key_slice(&first);
    return apply_table_walk(a, TABLE_NODE, node_examine, &prune);
}

/* The lost history may have renewed any certificate. One that was issued by a clock far ahead outlasts those, so its row stays. */
static enum errc expiry_distrust(struct apply *a, struct slice key, struct slice value, void *data)
{
    (void)data;
    uint64_t expires_ms = 0;
    const enum errc rc = expiry_decode(a, value, &expires_ms);
    const bool clock_is_set = a->leader_ms >= a->m->rule_clock_ms;
    const bool outlasts = expires_ms == META_CERTIFICATE_PERMANENT || (clock_is_set && expires_ms > a->leader_ms + LIFE_MAX_MS);
    if (rc == ERRC_OK && !outlasts) {
        struct key row = { .len = 0 };
        key_raw(&row, key.data, key.len);
        apply_delete(a, &row);
    }
    return rc;
}

enum errc apply_certificates_rebuilt(struct apply *a)
{
    return apply_table_walk(a, TABLE_CERTIFICATE, expiry_distrust, NULL);
}
