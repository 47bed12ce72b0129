#include "gateway/request/read_events.h"

#include "common/base/mem.h"
#include "gateway/events/event_filter.h"
#include "gateway/events/notification.h"
#include "gateway/request/gateway_state.h"

#define DOCUMENT_ARENA_BYTES (16u << 20)
#define WAITING_MAX          8192 /* events of one loop; each takes less than 2 KiB */

struct read_event {
    struct list node;
    uint64_t bucket_id;
    struct meta_change change;
    uint8_t texts[]; /* of the change */
};

/* Exists while a batch is under way, and counts as an active request so that a stop waits for it. */
struct read_queue {
    struct gateway *gateway;
    struct executor *executor;
    unsigned loop_index;
    struct list waiting;
    uint32_t waiting_count, proposed_count;
    struct meta_op op;
};

void read_events_rules_take(struct bucket_access *access, const struct meta_documents_reply *reply)
{
    static const char family[] = "s3:ObjectAccessed:";
    for (uint32_t i = 0; i < reply->count; i++) {
        const struct slice text = reply->documents[i].value;
        if (reply->documents[i].kind != META_DOC_NOTIFICATION || memmem(text.data, text.len, family, strlen(family)) == NULL) {
            continue;
        }
        struct arena arena;
        struct s3_xml_node *root;
        arena_init(&arena, DOCUMENT_ARENA_BYTES);
        if (s3_document_read(&arena, text, text.len, &notification_document, &root, NULL) == S3_ERROR_NONE) {
            notification_read_filter(root, &access->read_filter);
        }
        arena_done(&arena);
    }
}

static void events_free(struct list *events)
{
    while (!list_empty(events)) {
        mem_free(container_of(list_pop(events), struct read_event, node));
    }
}

static void batch_propose(struct read_queue *queue);

static void batch_decided(struct meta_op *op)
{
    struct read_queue *queue = op->data;
    struct gateway *gateway = queue->gateway;
    if (op->status != ERRC_OK || op->result.outcome != META_OK) {
        atomic_fetch_add(&gateway->read_events_lost, queue->proposed_count);
    }
    const bool gives_up = op->status != ERRC_OK && atomic_load(&gateway->stops);
    meta_op_release(op);
    if (queue->waiting_count > 0 && !gives_up) {
        batch_propose(queue);
        return;
    }
    events_free(&queue->waiting);
    gateway->reads[queue->loop_index] = NULL;
    mem_free(queue);
    atomic_fetch_sub(&gateway->active, 1);
}

/* The oldest event, and later ones of its bucket. */
static void batch_propose(struct read_queue *queue)
{
    struct meta_change reads[META_READS_MAX];
    struct meta_journal_reads batch = { .bucket_id = container_of(queue->waiting.next, struct read_event, node)->bucket_id,
                                        .reads = reads };
    struct list taken;
    list_init(&taken);
    for (struct list *node = queue->waiting.next; node != &queue->waiting && batch.count < META_READS_MAX;) {
        struct read_event *event = container_of(node, struct read_event, node);
        node = node->next;
        if (event->bucket_id == batch.bucket_id) {
            reads[batch.count++] = event->change;
            list_remove(&event->node);
            list_append(&taken, &event->node);
        }
    }
    queue->waiting_count -= batch.count;
    queue->proposed_count = batch.count;
    meta_op_init(&queue->op, queue->executor, NULL, batch_decided, queue);
    meta_propose(queue->gateway->config.store->meta, &queue->op,
                 &(struct meta_command){ .type = META_CMD_JOURNAL_READS, .journal_reads = batch });
    events_free(&taken);
}

static struct read_event *event_create(const struct request *r, struct meta_change change)
{
    const struct meta_row *row = &r->access.row;
    change.versioned = r->bucket.versioning != META_VERSIONING_UNSET;
    change.null_version = row->null_version;
    change.version_seq = meta_row_public_seq(row);
    change.version_nonce = row->nonce;
    change.has_foreign_id = row->foreign_id.len > 0;
    change.foreign_id = row->foreign_id;
    change.size = row->size;
    change.etag = row->etag;
    change.principal = principal_short_text(r->auth.principal);
    change.address = http_client_address(r->http);
    change.request_id = slice_str(r->id);
    change.host_id = slice_str(r->host_id);

    struct slice *const texts[] = { &change.key,        &change.etag,    &change.principal, &change.address,
                                    &change.request_id, &change.host_id, &change.foreign_id };
    size_t bytes = 0;
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        bytes += texts[i]->len;
    }
    struct read_event *event = mem_zalloc(sizeof(*event) + bytes);
    uint8_t *at = event->texts;
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        if (texts[i]->len > 0) {
            texts[i]->data = memcpy(at, texts[i]->data, texts[i]->len);
            at += texts[i]->len;
        }
    }
    event->bucket_id = r->bucket.id;
    event->change = change;
    return event;
}

static void event_enqueue(const struct request *r, const struct meta_change *change)
{
    struct gateway *gateway = r->gateway;
    struct read_queue *queue = gateway->reads[r->http->loop_index];
    const bool is_idle = queue == NULL;
    if (is_idle) {
        queue = gateway->reads[r->http->loop_index] = mem_alloc(sizeof(*queue));
        *queue = (struct read_queue){ .gateway = gateway, .executor = r->executor, .loop_index = r->http->loop_index };
        list_init(&queue->waiting);
        atomic_fetch_add(&gateway->active, 1);
    }
    if (queue->waiting_count == WAITING_MAX) {
        atomic_fetch_add(&gateway->read_events_lost, 1);
        return;
    }
    list_append(&queue->waiting, &event_create(r, *change)->node);
    queue->waiting_count++;
    if (is_idle) {
        batch_propose(queue);
    }
}

void read_events_note(struct request *r)
{
    const struct bucket_access *documents = r->access.documents;
    if (documents == NULL || documents->read_filter.len == 0) {
        return;
    }
    const bool is_get = r->s3.operation == S3_OPERATION_GET_OBJECT;
    if ((!is_get && r->s3.operation != S3_OPERATION_HEAD_OBJECT) || r->status / 100 != 2 || !r->access.object.exists) {
        return;
    }
    const struct meta_change change = { .what = is_get ? META_CHANGE_GET : META_CHANGE_HEAD, .key = r->access.key };
    struct event_filter filter;
    struct arena arena; /* not the request's, which is being released */
    arena_init(&arena, DOCUMENT_ARENA_BYTES);
    if (event_filter_decode(enc_slice(&documents->read_filter), &arena, &filter) == ERRC_OK &&
        event_filter_match(&filter, &change) != NULL) {
        event_enqueue(r, &change);
    }
    arena_done(&arena);
}
