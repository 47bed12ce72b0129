#include "server/cluster/disks/disk_changes_pull.h"

#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"

#define CALL_TIMEOUT_NS UINT64_C(2000000000)

static void page_ask(struct disk_changes_pull *pull);

/* A page that names a disk of a newer map is fetched again later, because each change is sent only once. Returns whether more follow. */
static bool page_take(struct disk_changes_pull *pull, const struct disk_changes *page)
{
    const bool is_map_older = cluster_map_revision(pull->map) < page->map_revision;
    bool are_all_known = true;
    for (uint32_t i = 0; i < page->count; i++) {
        const struct disk_change *change = &page->changes[i];
        struct cluster_map_disk disk;
        if (cluster_map_disk_find(pull->map, change->disk, &disk)) {
            cluster_map_disk_state(pull->map, change->disk, change->state, change->total_bytes, change->free_bytes);
        } else {
            are_all_known = false;
        }
    }
    if (is_map_older && !are_all_known) {
        pull->is_overtaken |= page->cursor.epoch != pull->cursor.epoch;
        return false;
    }
    pull->cursor = page->cursor;
    return page->count == DISK_CHANGES_MAX;
}

static void on_page(struct rpc_call *call)
{
    struct disk_changes_pull *pull = call->data;
    struct disk_changes *page = mem_alloc(sizeof(*page));
    const bool has_more = call->status == ERRC_OK && disk_changes_decode(enc_slice(&call->reply), page) == ERRC_OK && page_take(pull, page);
    mem_free(page);
    rpc_call_release(call);
    enc_free(&pull->head);
    if (has_more) {
        page_ask(pull);
        return;
    }
    pull->leader = NULL;
    pull->done(pull->data);
}

static void page_ask(struct disk_changes_pull *pull)
{
    disk_changes_cursor_encode(&pull->head, &pull->cursor);
    pull->call = (struct rpc_call){ .method = RPC_DISK_CHANGES,
                                    .head = enc_slice(&pull->head),
                                    .deadline_ns = env_now_ns(pull->executor->env) + CALL_TIMEOUT_NS,
                                    .reply_to = pull->executor,
                                    .done = on_page,
                                    .data = pull };
    rpc_call_start(pull->leader, &pull->call);
}

bool disk_changes_pull_start(struct disk_changes_pull *pull, struct rpc_channel *leader)
{
    if (pull->leader != NULL) {
        return false;
    }
    if (pull->is_overtaken) {
        pull->cursor.number = 0;
        pull->is_overtaken = false;
    }
    pull->leader = leader;
    page_ask(pull);
    return true;
}

void disk_changes_pull_reset(struct disk_changes_pull *pull)
{
    pull->is_overtaken = true;
}
