#include "tests/lib/tier_mock.h"

#include "common/base/mem.h"

#define HANG_CHECK_MS 100

struct mock_call {
    struct list node;
    struct tier_mock_port *port;
    struct tier_call *call;
    struct timer timer;
};

static uint64_t random_below(struct tier_mock *mock, uint64_t limit)
{
    mock->random = mock->random * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (mock->random >> 32) % limit;
}

static bool happens(struct tier_mock *mock, unsigned percent)
{
    return random_below(mock, 100) < percent;
}

/* ---- bundles ---- */

void tier_mock_init(struct tier_mock *mock, uint64_t seed)
{
    *mock = (struct tier_mock){ .random = seed };
    list_init(&mock->bundles);
}

static void bundle_remove(struct tier_mock *mock, struct mock_bundle *bundle)
{
    list_remove(&bundle->node);
    enc_free(&bundle->bytes);
    mem_free(bundle);
    mock->bundle_count--;
}

void tier_mock_done(struct tier_mock *mock)
{
    for (struct list *node; (node = list_pop(&mock->bundles)) != NULL;) {
        bundle_remove(mock, container_of(node, struct mock_bundle, node));
    }
}

struct mock_bundle *tier_mock_find(struct tier_mock *mock, uint64_t tier, struct extent_id id)
{
    list_for_each(node, &mock->bundles)
    {
        struct mock_bundle *bundle = container_of(node, struct mock_bundle, node);
        if (bundle->tier == tier && extent_id_equal(bundle->id, id)) {
            return bundle;
        }
    }
    return NULL;
}

static struct list *node_after(struct tier_mock *mock, struct extent_id id)
{
    struct list *node = mock->bundles.next;
    while (node != &mock->bundles && memcmp(container_of(node, struct mock_bundle, node)->id.bytes, id.bytes, ID_BYTES) <= 0) {
        node = node->next;
    }
    return node;
}

struct mock_bundle *tier_mock_store(struct tier_mock *mock, uint64_t tier, struct extent_id id, struct slice bytes)
{
    struct mock_bundle *bundle = tier_mock_find(mock, tier, id);
    if (bundle == NULL) {
        bundle = mem_alloc(sizeof(*bundle));
        *bundle = (struct mock_bundle){ .tier = tier, .id = id };
        list_append(node_after(mock, id), &bundle->node);
        mock->bundle_count++;
    }
    enc_reset(&bundle->bytes);
    enc_raw(&bundle->bytes, bytes.data, bytes.len);
    return bundle;
}

/* ---- calls ---- */

static enum errc put_serve(struct tier_mock *mock, struct tier_call *call)
{
    if (mock->faults.is_full) {
        return error_set(&call->error, ERRC_UNAVAILABLE, "the mock is full");
    }
    if (!happens(mock, mock->faults.wrong_write_percent)) {
        (void)tier_mock_store(mock, call->tier, call->bundle, call->bytes);
    } else if (happens(mock, 50)) {
        struct mock_bundle *bundle = tier_mock_store(mock, call->tier, call->bundle, call->bytes);
        bundle->bytes.data[random_below(mock, call->bytes.len)] ^= 1;
    }
    return ERRC_OK;
}

static enum errc read_serve(struct tier_mock *mock, struct tier_call *call)
{
    const struct mock_bundle *bundle = tier_mock_find(mock, call->tier, call->bundle);
    const bool is_wrong = happens(mock, mock->faults.wrong_read_percent);
    if (bundle == NULL) {
        return ERRC_NOT_FOUND;
    }
    if (call->verb == TIER_STAT) {
        call->size = bundle->bytes.len;
        return ERRC_OK;
    }
    if (call->verb == TIER_COMPARE) {
        return !is_wrong && slice_equal(call->bytes, enc_slice(&bundle->bytes)) ? ERRC_OK : ERRC_CORRUPT;
    }
    if (call->offset + call->length > bundle->bytes.len) {
        return ERRC_CORRUPT;
    }
    memcpy(call->target, bundle->bytes.data + call->offset, call->length);
    call->target[random_below(mock, call->length)] ^= is_wrong;
    return ERRC_OK;
}

static enum errc delete_serve(struct tier_mock *mock, const struct tier_call *call)
{
    struct mock_bundle *bundle = tier_mock_find(mock, call->tier, call->bundle);
    if (bundle != NULL && mock->on_delete != NULL) {
        mock->on_delete(mock->data, bundle);
    }
    if (bundle != NULL) {
        bundle_remove(mock, bundle);
    }
    return ERRC_OK;
}

static enum errc list_serve(struct tier_mock *mock, const struct tier_call *call)
{
    struct tier_page *page = call->page;
    page->count = 0;
    for (struct list *node = node_after(mock, call->bundle); node != &mock->bundles && page->count < TIER_LIST_ROWS_MAX;
         node = node->next) {
        const struct mock_bundle *bundle = container_of(node, struct mock_bundle, node);
        if (bundle->tier == call->tier) {
            page->rows[page->count++] = (struct tier_listed){ bundle->id, bundle->bytes.len };
        }
    }
    return ERRC_OK;
}

static enum errc call_serve(struct tier_mock *mock, struct tier_call *call)
{
    if (mock->faults.is_down || mock->faults.hanging_tier == call->tier || happens(mock, mock->faults.refusal_percent)) {
        return error_set(&call->error, ERRC_UNAVAILABLE, "the mock does not answer");
    }
    if (call->verb == TIER_PUT) {
        return put_serve(mock, call);
    }
    if (call->verb == TIER_DELETE) {
        return delete_serve(mock, call);
    }
    return call->verb == TIER_LIST ? list_serve(mock, call) : read_serve(mock, call);
}

static void on_due(struct task *task)
{
    struct mock_call *pending = container_of(task, struct mock_call, timer.task);
    struct tier_mock *mock = pending->port->mock;
    struct tier_call *call = pending->call;
    const bool is_canceled = atomic_load(&call->is_canceled);
    if (mock->faults.hanging_tier == call->tier && !is_canceled) {
        timer_start(call->executor, &pending->timer, HANG_CHECK_MS);
        return;
    }
    enum errc rc = call_serve(mock, call);
    if (happens(mock, mock->faults.lost_answer_percent)) {
        rc = ERRC_UNAVAILABLE;
    }
    tier_io_finish(&pending->port->io, call, is_canceled ? ERRC_CANCELED : rc);
    list_remove(&pending->node);
    mem_free(pending);
}

static void call_start(struct tier_io *io, struct tier_call *call)
{
    struct tier_mock_port *port = container_of(io, struct tier_mock_port, io);
    struct mock_call *pending = mem_alloc(sizeof(*pending));
    *pending = (struct mock_call){ .port = port, .call = call, .timer.task.run = on_due };
    list_append(&port->calls, &pending->node);
    timer_start(call->executor, &pending->timer, random_below(port->mock, port->mock->faults.delay_ms_max + UINT64_C(1)));
}

void tier_mock_port_init(struct tier_mock_port *port, struct tier_mock *mock, struct env *env)
{
    tier_io_init(&port->io, env, call_start);
    port->mock = mock;
    list_init(&port->calls);
}

void tier_mock_port_done(struct tier_mock_port *port)
{
    for (struct list *node; (node = list_pop(&port->calls)) != NULL;) {
        mem_free(container_of(node, struct mock_call, node));
    }
    tier_io_done(&port->io);
}
