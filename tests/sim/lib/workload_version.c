/*
 * Versions: older ones are deleted one by one, as a lifecycle rule does it, and in the end every other one that was acknowledged is
 * there and reads back.
 */
#include "common/base/assert.h"
#include "common/base/list.h"
#include "tests/sim/lib/workload_client.h"

#include <inttypes.h>
#include <stdio.h>

#define VERSIONS_LISTED 1000 /* of a key: more than its history holds */
#define LIST_ARENA_BYTES (8u << 20)

/* ---- deletes ---- */

static void on_pruned(struct meta_op *op)
{
    struct workload_client *c = op->data;
    enum errc status = op->status;
    meta_op_release(op);
    if (status == ERRC_OK) {
        c->workload->pruned++;
        client_ok(c);
    } else {
        client_unknown(c);
    }
}

/* The one behind `skip` older ones. False: there are fewer. */
static bool older_pick(const struct meta_list_reply *list, unsigned skip, struct meta_version_ref *ret_version)
{
    for (uint32_t i = 0; i < list->count; i++) {
        const struct meta_list_entry *entry = &list->entries[i];
        if (!entry->latest && skip-- == 0) {
            *ret_version = (struct meta_version_ref){ .seq = entry->row.seq, .nonce = entry->row.nonce };
            return true;
        }
    }
    return false;
}

static void on_versions(struct meta_op *op)
{
    struct workload_client *c = op->data;
    struct workload *w = c->workload;
    unsigned skip = (unsigned)(workload_chance(w) % 4);
    struct meta_command command = { .type = META_CMD_OBJECT_DELETE };
    command.object_delete = (struct meta_object_delete){ .bucket_id = w->cluster->bucket, .key = slice_str(c->name),
                                                         .has_version = true, .nonce = ++w->values.last, .mtime_ms = 1000 };
    bool found = op->status == ERRC_OK && w->gone_count < WORKLOAD_GONE_MAX &&
                 older_pick(&op->list, skip, &command.object_delete.version);
    meta_op_release(op);
    if (!found) {
        client_refused(c);
        return;
    }
    w->gone[w->gone_count++] = command.object_delete.version.nonce;
    meta_op_init(&c->op, c->gateway->process.home, &c->arena, on_pruned, c);
    meta_propose(&c->gateway->meta, &c->op, &command);
}

void client_prune(struct task *task)
{
    struct workload_client *c = container_of(task, struct workload_client, task);
    const struct meta_query query = { .type = META_QRY_LIST_VERSIONS, .bucket_id = c->workload->cluster->bucket,
                                      .prefix = slice_str(c->name), .limit = 100 };
    meta_op_init(&c->op, c->gateway->process.home, &c->arena, on_versions, c);
    meta_read(&c->gateway->meta, &c->op, &query);
}

/* ---- the check ---- */

static bool is_gone(const struct workload *w, uint64_t value)
{
    for (unsigned i = 0; i < w->gone_count; i++) {
        if (w->gone[i] == value) {
            return true;
        }
    }
    return false;
}

static bool is_listed(const struct meta_list_reply *list, uint64_t value)
{
    for (uint32_t i = 0; i < list->count; i++) {
        if (list->entries[i].row.nonce == value) {
            return true;
        }
    }
    return false;
}

/* Versions that were acknowledged, not deleted, and are not there. */
static unsigned lost_count(const struct workload *w, unsigned key, const struct meta_list_reply *list)
{
    unsigned lost = 0;
    for (unsigned i = 0; i < w->keys[key].count; i++) {
        const struct register_op *op = &w->keys[key].ops[i];
        bool written = (op->kind == REGISTER_WRITE || op->kind == REGISTER_CREATE) && op->value != 0 && op->ended != UINT64_MAX;
        if (written && !is_gone(w, op->value) && !is_listed(list, op->value)) {
            (void)fprintf(stderr, "seed %" PRIu64 ": key %u: version %" PRIu64 " is lost\n", w->cluster->seed, key, op->value);
            lost++;
        }
    }
    return lost;
}

static unsigned key_check(struct workload *w, unsigned key)
{
    char name[WORKLOAD_NAME_BYTES];
    struct meta_op op;
    struct arena arena;
    workload_key_name(key, name);
    const struct meta_query query = { .type = META_QRY_LIST_VERSIONS, .bucket_id = w->cluster->bucket, .prefix = slice_str(name),
                                      .limit = VERSIONS_LISTED };
    arena_init(&arena, LIST_ARENA_BYTES);
    enum errc rc = cluster_sim_query(w->cluster, &query, &arena, &op);
    ASSERT(rc == ERRC_OK && !op.list.truncated);
    for (uint32_t i = 0; i < op.list.count; i++) {
        const struct meta_row *row = &op.list.entries[i].row;
        if (!row->delete_marker) {
            workload_read_version(w, key, (struct meta_version_ref){ .seq = row->seq, .nonce = row->nonce });
        }
    }
    unsigned lost = lost_count(w, key, &op.list);
    meta_op_release(&op);
    arena_done(&arena);
    return lost;
}

unsigned workload_versions_check(struct workload *w)
{
    unsigned lost = 0;
    for (unsigned key = 0; key < WORKLOAD_KEYS && w->cluster->versioned; key++) {
        lost += key_check(w, key);
    }
    workload_wait(w);
    return lost;
}
