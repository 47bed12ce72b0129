#include "gateway/handlers/inventory_check.h"

#include "common/base/list.h"
#include "gateway/access/delivery.h"
#include "gateway/access/name_pin.h"
#include "gateway/keys/key_task.h"
#include "gateway/request/object/request_seal.h"
#include "gateway/s3/documents/s3_inventory.h"

#define FILE_KINDS 4

struct state {
    request_step *next;
    struct s3_inventory inventory;
    struct slice fields[INVENTORY_COLUMN_COUNT];
    struct access_document sent;
    const struct meta_documents_reply *target;
    unsigned file_at;
    struct access_check check;
    struct request *request;
    struct key_task task;
};

static void file_next(struct request *r);

/* The real ones have other times and UUIDs. */
static struct slice file_key(struct request *r, const struct state *state)
{
    const char *const names[FILE_KINDS] = {
        state->inventory.is_parquet ? INVENTORY_LONGEST_KEY : "data/00000000-0000-4000-8000-000000000000.csv.gz",
        "hive/dt=2000-01-01-00-00/symlink.txt", "2000-01-01T00-00Z/manifest.json", "2000-01-01T00-00Z/manifest.checksum",
    };
    struct slice folder = state->inventory.folder, name = slice_str(names[state->file_at]);
    uint8_t *key = request_zalloc(r, folder.len + name.len);
    memcpy(key, folder.data, folder.len);
    memcpy(key + folder.len, name.data, name.len);
    return slice_of(key, folder.len + name.len);
}

static void refuse(struct request *r, const char *why)
{
    request_fail_with(r, S3_ERROR_ACCESS_DENIED, arena_format(&r->scratch, "The inventory may not be written: %s.", why));
}

static void caller_decided(struct request *r)
{
    if (((struct state *)r->state)->check.allowed) {
        file_next(r);
    } else {
        access_refusal_note(r, &((struct state *)r->state)->check);
        refuse(r, "you are not allowed s3:PutObject for its files in the destination bucket");
    }
}

static void file_next(struct request *r)
{
    struct state *state = r->state;
    if (state->file_at == FILE_KINDS) {
        struct enc pins = ENC_INIT;
        name_pins_add(&pins, state->inventory.bucket, state->target->bucket.owner);
        enc_raw(&r->out, pins.data, pins.len); /* after the document that is to be stored */
        enc_free(&pins);
        state->next(r);
        return;
    }
    const struct meta_bucket *target = &state->target->bucket;
    const struct delivery delivery = { .service = DELIVERY_INVENTORY, .source = r->s3.bucket, .source_owner = r->bucket.owner,
                                       .target = state->inventory.bucket,
                                       .target_owner = target->owner, .target_policy = access_documents(state->target).policy,
                                       .target_account = state->inventory.account, .key = file_key(r, state), .wall_ms = r->wall_ms };
    const char *why = delivery_refusal(&delivery);
    state->file_at++;
    if (why != NULL) {
        refuse(r, why);
    } else if (!slice_equal(r->bucket.owner, target->owner)) {
        file_next(r); /* its owner has agreed */
    } else {
        state->check = (struct access_check){ .bucket = *target, .bucket_name = delivery.target, .key = delivery.key, .need_count = 1,
                                              .needs[0] = access_action_need("s3:PutObject", ACCESS_ON_OBJECT) };
        access_check_run(r, &state->check, caller_decided);
    }
}

static void target_asked(struct request *r)
{
    struct state *state = r->state;
    if (request_call_failed(r, r->calls)) {
        return;
    }
    state->target = &r->calls->op.documents;
    if (state->target->outcome == META_OK) {
        file_next(r);
    } else {
        request_fail_with(r, S3_ERROR_INVALID_S3_DESTINATION_BUCKET, "The destination bucket does not exist: create it first.");
    }
}

static void key_allowed(struct request *r)
{
    const struct state *state = r->state;
    const struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket = state->inventory.bucket, .from = META_DOC_BIT(META_DOC_POLICY),
                                      .limit = 1 };
    if (state->inventory.is_enabled) {
        (void)request_query(r, &query, target_asked); /* found again as r->calls */
    } else {
        state->next(r);
    }
}

static void key_tried(struct request *r)
{
    struct state *state = r->state;
    const enum key_status status = state->task.status;
    const char *message = status != KEY_OK ? arena_format(&r->scratch, "%s", state->task.message) : NULL;
    key_task_end(&state->task);
    if (status == KEY_OK) {
        key_allowed(r);
    } else {
        request_fail_with(r, request_seal_error(status), message);
    }
}

static void on_key_tried(struct key_task *task)
{
    struct request *r = container_of(task, struct state, task)->request;
    request_resume(r);
    key_tried(r);
}

/* The caller must be able to write a file so himself: a key is made as for that, and thrown away. */
static void fields_allowed(struct request *r)
{
    struct state *state = r->state;
    if (state->inventory.mode == SSE_NONE) {
        key_allowed(r);
        return;
    }
    const struct key_choice choice = { .mode = state->inventory.mode, .key_id = state->inventory.key_id, .owner = r->bucket.owner,
                                       .bucket = state->inventory.bucket, .key = file_key(r, state) };
    state->request = r;
    state->task = (struct key_task){ .service = request_store(r)->keys,
                                     .env = request_config(r)->env,
                                     .executor = r->executor,
                                     .asker = { .principal = r->auth.principal,
                                                .address = http_client_address(r->http),
                                                .is_tls = r->http->client_uses_tls },
                                     .done = on_key_tried };
    if (key_task_make(&state->task, &choice)) {
        key_tried(r);
    } else {
        request_hold(r);
    }
}

void inventory_check(struct request *r, const struct s3_xml_node *root, request_step *next)
{
    struct state *state = r->state = request_zalloc(r, sizeof(*state));
    if (s3_inventory_of(&r->scratch, root, r->s3.bucket, &state->inventory, &r->err) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    state->next = next;
    state->sent.fields.items = state->fields;
    for (unsigned column = INVENTORY_SIZE; column < INVENTORY_COLUMN_COUNT; column++) {
        if ((state->inventory.columns & INVENTORY_BIT(column)) != 0) {
            state->fields[state->sent.fields.count++] = slice_str(inventory_field(column));
        }
    }
    access_document(r, &state->sent, fields_allowed);
}
