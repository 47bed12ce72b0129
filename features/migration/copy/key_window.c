#include "features/migration/copy/key_window.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "features/migration/source/source_cursor.h"
#include "gateway/s3/s3_uri.h"

#define OPEN_BYTES_MAX   (12u << 20) /* about 2,500 keys */
#define REPORT_BYTES_MAX (8u << 20)

struct window_item *window_item_create(void)
{
    struct window_item *item = mem_zalloc(sizeof(*item));
    list_init(&item->node);
    arena_init(&item->arena, SOURCE_HISTORY_ARENA_BYTES);
    return item;
}

void window_item_destroy(struct window_item *item)
{
    list_remove(&item->node);
    job_findings_clear(&item->findings);
    enc_free(&item->position);
    arena_done(&item->arena);
    mem_free(item);
}

void key_window_init(struct key_window *window)
{
    *window = (struct key_window){ .open_bytes = 0 };
    list_init(&window->items);
    list_init(&window->queue);
}

void key_window_end(struct key_window *window)
{
    for (struct list *node; (node = list_pop(&window->items)) != NULL;) {
        window_item_destroy(container_of(node, struct window_item, node));
    }
}

bool key_window_is_full(const struct key_window *window)
{
    return window->open_bytes >= OPEN_BYTES_MAX || window->report_bytes >= REPORT_BYTES_MAX;
}

bool key_window_is_low(const struct key_window *window)
{
    return window->open_bytes < OPEN_BYTES_MAX / 4 * 3 && window->report_bytes < REPORT_BYTES_MAX;
}

void key_window_add(struct key_window *window, struct window_item *item)
{
    list_append(&window->items, &item->node);
    list_append(&window->queue, &item->queue_node);
    window->open_bytes += sizeof(*item) + item->arena.used_bytes;
}

struct window_item *key_window_take(struct key_window *window)
{
    struct list *node = list_pop(&window->queue);
    window->busy_count += node != NULL;
    return node != NULL ? container_of(node, struct window_item, queue_node) : NULL;
}

static struct window_item *finished_at(const struct key_window *window, struct list *node)
{
    struct window_item *item = node != &window->items ? container_of(node, struct window_item, node) : NULL;
    return item != NULL && item->is_finished ? item : NULL;
}

static void position_move(struct enc *to, const struct enc *from)
{
    if (from->len > 0) {
        enc_reset(to);
        enc_raw(to, from->data, from->len);
    }
}

static void items_merge(struct window_item *earlier, struct window_item *later)
{
    if (earlier != NULL && later != NULL) {
        job_findings_move(&earlier->findings, &later->findings);
        position_move(&earlier->position, &later->position);
        earlier->moved_bytes += later->moved_bytes;
        window_item_destroy(later);
    }
}

void key_window_finish(struct key_window *window, struct window_item *item)
{
    ASSERT(window->busy_count > 0);
    ASSERT(!item->is_finished);
    ASSERT(window->open_bytes >= sizeof(*item) + item->arena.used_bytes);
    window->busy_count--;
    window->open_bytes -= sizeof(*item) + item->arena.used_bytes;
    window->report_bytes += item->findings.failures.len + item->findings.notes.len;
    item->is_finished = true;
    if (item->key.len <= KEY_BYTES_MAX && s3_utf8_valid(item->key)) {
        enc_raw(&item->position, item->key.data, item->key.len);
    }
    arena_done(&item->arena);
    items_merge(item, finished_at(window, item->node.next));
    items_merge(finished_at(window, item->node.prev), item);
}

uint64_t key_window_collect(struct key_window *window, struct job_feed *feed)
{
    struct window_item *item = finished_at(window, window->items.next);
    if (item == NULL) {
        return 0;
    }
    const uint64_t moved_bytes = item->moved_bytes;
    window->report_bytes -= item->findings.failures.len + item->findings.notes.len;
    job_findings_move(&feed->findings, &item->findings);
    position_move(&feed->key, &item->position);
    window_item_destroy(item);
    return moved_bytes;
}
