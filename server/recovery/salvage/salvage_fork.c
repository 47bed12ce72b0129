/*
 * After a rollback of the voters, reads those that kept the lost history. It recovers the small objects that exist only there, and names
 * every other version that is still missing. It runs after the objects with shards have been recovered.
 */
#include "common/base/for_each.h"
#include "common/base/list.h"
#include "common/rpc/rpc_schema.h"
#include "server/cluster/cluster.h"
#include "server/cluster/fork_watch.h"
#include "server/cluster/roles/server_background.h"
#include "server/recovery/salvage/salvage_parts.h"

#define KEEPER_TIMEOUT_MS 30000
#define CLOCK_MARGIN_MS   60000 /* by which the clocks of gateways may differ */

/* A voter with another history, which answers queries from its own state. */
struct keeper {
    struct salvage_walk *walk;
    struct rpc_channel channel;
    struct rpc_channel *voter;
    struct metadata_client client;
    struct service_context process;
    uint64_t forked_ms; /* later versions are unknown to the cluster. It has deleted the earlier ones that it lacks */
    struct error error; /* of a query to this voter */
};

static void on_query(struct rpc_channel *channel, struct rpc_call *call)
{
    call->method = RPC_RAFT_KEPT_QUERY;
    rpc_call_start(container_of(channel, struct keeper, channel)->voter, call);
}

/* ---- one version ---- */

static enum errc version_ask(struct salvage_walk *walk, struct meta_query query, uint64_t nonce, bool *ret_exists)
{
    META_CALL(call);
    query.type = META_QRY_OBJECT;
    query.has_version = true;
    const enum errc rc = meta_call_query(&walk->server->context, &call, &query, walk->e);
    *ret_exists = rc == ERRC_OK && call.op.object.outcome == META_OK && call.op.object.row.nonce == nonce;
    return rc;
}

static enum errc presence_find(struct salvage_walk *walk, uint64_t bucket, const struct meta_list_entry *entry, bool *ret_exists)
{
    const struct meta_row *row = &entry->row;
    struct meta_query query = { .bucket_id = bucket, .key = entry->key, .version = { meta_row_public_seq(row), row->nonce, false } };
    if (version_ask(walk, query, row->nonce, ret_exists) != ERRC_OK || *ret_exists) {
        return walk->e->code;
    }
    query.version = (struct meta_version_ref){ .null_version = true };
    if (version_ask(walk, query, row->nonce, ret_exists) != ERRC_OK || *ret_exists) {
        return walk->e->code;
    }
    return salvage_is_set_aside(walk, bucket, entry->key, row, ret_exists);
}

static void finding_report(struct salvage_walk *walk, const struct meta_bucket *bucket, struct slice key, const char *reason)
{
    char name[BUCKET_NAME_BYTES_MAX + 1];
    (void)snprintf(name, sizeof(name), "%.*s", (int)bucket->name.len, (const char *)bucket->name.data);
    salvage_report(walk, name, key, reason, NULL);
}

static void loss_report(struct salvage_walk *walk, const struct meta_bucket *bucket, struct slice key, const char *reason)
{
    atomic_fetch_add(&walk->salvage->counts.lost, 1);
    finding_report(walk, bucket, key, reason);
}

static enum errc inline_adopt(struct salvage_walk *walk, uint64_t bucket, struct slice key, const struct meta_object_reply *found)
{
    const struct meta_row *row = &found->row;
    struct meta_command command = {
        .type = META_CMD_OBJECT_PUT,
        .import = meta_row_import(row),
        .object_put = { .bucket_id = bucket,
                        .key = key,
                        .row = *row,
                        .attributes = found->attributes,
                        .body = { .headers = found->body.headers,
                                  .user_metadata = found->body.user_metadata,
                                  .checksum = found->body.checksum,
                                  .data_kind = META_DATA_INLINE,
                                  .inline_bytes = found->inline_bytes } },
    };
    return salvage_adopt(walk, &command, meta_row_public_seq(row));
}

static enum errc version_recover(struct keeper *keeper, const struct meta_bucket *bucket, const struct meta_list_entry *entry)
{
    struct salvage_walk *walk = keeper->walk;
    bool exists = false;
    if (presence_find(walk, bucket->id, entry, &exists) != ERRC_OK || exists) {
        return walk->e->code;
    }
    if (entry->row.mtime_ms <= keeper->forked_ms) {
        finding_report(walk, bucket, entry->key, "it is missing: it was either lost, or deleted or replaced since the rollback");
        return ERRC_OK;
    }
    if (entry->row.delete_marker) {
        loss_report(walk, bucket, entry->key, "its delete marker is lost: delete it again");
        return ERRC_OK;
    }
    const struct meta_query query = { .type = META_QRY_OBJECT,
                                      .bucket_id = bucket->id,
                                      .key = entry->key,
                                      .has_version = true,
                                      .version = { entry->row.seq, entry->row.nonce, entry->row.null_version },
                                      .want_body = true,
                                      .want_data = true,
                                      .range_length = INLINE_BYTES_MAX };
    META_CALL(call);
    if (meta_call_query(&keeper->process, &call, &query, &keeper->error) != ERRC_OK) {
        return keeper->error.code;
    }
    const struct meta_object_reply *found = &call.op.object;
    if (found->outcome == META_OK && (found->body.data_kind == META_DATA_INLINE || found->row.size == 0)) {
        return inline_adopt(walk, bucket->id, entry->key, found);
    }
    loss_report(walk, bucket, entry->key, "it is lost: it was a copy or a multipart upload, or too few of its shards are left");
    return ERRC_OK;
}

/* ---- one voter ---- */

static enum errc bucket_walk(struct keeper *keeper, const struct meta_bucket *bucket)
{
    struct meta_query query = { .type = META_QRY_LIST_VERSIONS, .bucket_id = bucket->id, .limit = LIST_ROWS_MAX };
    META_CALL(call);
    const struct meta_list_reply *page = &call.op.list;
    while (meta_call_query(&keeper->process, &call, &query, &keeper->error) == ERRC_OK) {
        FOR_EACH_OF (entry, page->entries, page->count) {
            const bool may_be_lost = meta_row_has_foreign_time(&entry->row) || entry->row.mtime_ms + CLOCK_MARGIN_MS > keeper->forked_ms;
            const enum errc rc = may_be_lost ? version_recover(keeper, bucket, entry) : ERRC_OK;
            if (rc != ERRC_OK) {
                return rc;
            }
            query.marker = entry->key;
            query.marker_seq = entry->row.seq;
        }
        if (!page->truncated || page->count == 0) {
            return ERRC_OK;
        }
        if (salvage_stopped(keeper->walk)) {
            return error_set(keeper->walk->e, ERRC_CANCELED, "the server is stopping");
        }
    }
    return keeper->error.code;
}

static enum errc keeper_walk(struct keeper *keeper)
{
    struct history theirs;
    if (fork_history_read(&keeper->process, &theirs, &keeper->error) != ERRC_OK) {
        return keeper->error.code;
    }
    const struct history_lead *first = history_fork_find(&keeper->walk->history, &theirs);
    if (first == NULL) {
        return error_set(&keeper->error, ERRC_NOT_FOUND, "the point at which its history began to differ is not recorded");
    }
    keeper->forked_ms = first->written_ms;
    META_PAGES(pages, .type = META_QRY_BUCKETS, .limit = LIST_ROWS_MAX);
    while (meta_pages_next(&keeper->process, &pages, &keeper->error)) {
        FOR_EACH_OF (bucket, pages.call.op.buckets.buckets, pages.call.op.buckets.count) {
            pages.status = pages.status == ERRC_OK ? bucket_walk(keeper, bucket) : pages.status;
        }
    }
    return pages.status;
}

/* A keeper that is offline is forgotten, so that it is not replaced unread when it returns. */
static enum errc voter_skip(struct salvage_walk *walk, const struct meta_node *node, const char *reason)
{
    if (!walk->salvage->partial || walk->salvage->discard) {
        return error_set(walk->e, ERRC_UNAVAILABLE, "the voter %.*s may have lost changes, but cannot be read (%s): start it, or %s",
                         (int)node->name.len, (const char *)node->name.data, reason,
                         walk->salvage->discard ? "first run the salvage with --partial and without --discard" : "use --partial");
    }
    atomic_fetch_add(&walk->salvage->counts.voters_away, 1);
    const struct meta_command command = { .type = META_CMD_HISTORY_PUT, .history_put = { META_HISTORY_VOTER_UNREAD, .node = node->id } };
    uint8_t outcome = META_OK;
    return fork_watch_sees(walk->server, node->id, VOTER_FORKED) ? ERRC_OK
                                                                 : meta_call_outcome(&walk->server->context, &command, &outcome, walk->e);
}

static enum errc keeper_read(struct salvage_walk *walk, const struct meta_node *node)
{
    static const struct rpc_channel_vt vt = { on_query };
    char id[ID_HEX_BYTES];
    id_hex(node->id.bytes, id);
    struct keeper keeper = { .walk = walk, .channel.vt = &vt, .voter = cluster_voter_channel(walk->server, id) };
    metadata_client_init(&keeper.client, &keeper.channel, walk->server->env, KEEPER_TIMEOUT_MS);
    keeper.process = *META_VIA(&keeper.client, walk->server->completions);
    const enum errc rc = keeper.voter != NULL ? keeper_walk(&keeper) : error_set(&keeper.error, ERRC_UNAVAILABLE, "it has no address");
    metadata_client_done(&keeper.client);
    if (keeper.error.code == ERRC_OK) {
        atomic_fetch_add(&walk->salvage->counts.voters_read, 1);
        return rc;
    }
    return voter_skip(walk, node, keeper.error.text);
}

/* ---- the run ---- */

enum errc salvage_fork_begin(struct salvage_walk *walk)
{
    const struct salvage *salvage = walk->salvage;
    if (fork_history_read(&walk->server->context, &walk->history, walk->e) == ERRC_OK && walk->history.is_forked &&
        salvage->existing_only && !salvage->discard) {
        return error_set(walk->e, ERRC_CONFLICT, "after a rollback, --existing-only would leave the lost changes behind: run it without");
    }
    return walk->e->code;
}

enum errc salvage_fork_read(struct salvage_walk *walk)
{
    if (!walk->history.is_forked) {
        return ERRC_OK;
    }
    if (walk->open_session == 0) { /* no session is known to be forgotten until a later one exists */
        return error_set(walk->e, ERRC_UNAVAILABLE, "the rollback was noticed only a moment ago: run this again");
    }
    FOR_EACH_OF (node, walk->map.nodes, walk->salvage->existing_only ? 0 : walk->map.node_count) {
        enum errc rc = ERRC_OK;
        if (history_has_keeper(&walk->history, node->id) && node->state != META_NODE_REMOVED_FOR_EVER) {
            rc = keeper_read(walk, node);
        } else if (node->role == ROLE_METADATA && fork_watch_sees(walk->server, node->id, VOTER_OFFLINE)) {
            rc = voter_skip(walk, node, "it is offline");
        }
        if (rc != ERRC_OK) {
            return rc;
        }
    }
    return ERRC_OK;
}

enum errc salvage_fork_end(struct salvage_walk *walk)
{
    if (walk->salvage->discard) { /* the sessions that it has settled may be marked as swept from before the fork */
        background_sweep_again(atomic_load(&walk->server->background));
    }
    if (!walk->history.is_forked) {
        return ERRC_OK;
    }
    const struct meta_command command = { .type = META_CMD_HISTORY_PUT,
                                          .history_put = { .step = META_HISTORY_SALVAGED, .mark.era = walk->history.era } };
    uint8_t outcome = META_OK;
    if (meta_call_outcome(&walk->server->context, &command, &outcome, walk->e) == ERRC_OK && outcome != META_OK) {
        return error_set(walk->e, ERRC_CONFLICT, "more lost changes were found during the salvage: run it again");
    }
    return walk->e->code;
}
