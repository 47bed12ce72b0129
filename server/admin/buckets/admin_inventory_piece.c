/*
 * Bytes of an inventory's file, so that `cairn batch` needs no address but the admin port's. Other objects are not given out: there
 * no bucket policy is asked, and route_denial.h looks only for a Deny of kms:Decrypt.
 *
 *   pinned -> ASKED (the object, from the offset on) -> (sealed: OPENED) -> READING (as far as that answer goes) -> the verb is woken
 */
#include "common/base/base64.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "features/identity/store/users_change.h"
#include "features/service/job_call.h"
#include "gateway/data/object_reader.h"
#include "gateway/keys/envelope.h"
#include "gateway/keys/key_task.h"
#include "gateway/s3/s3_name.h"
#include "server/admin/buckets/admin_inventory.h"
#include "server/server.h"

#include <stdlib.h>

#define PIECE_BYTES (1u << 20)

struct piece { /* the verb's; while it waits, of server->completions */
    struct server *server;
    struct meta_query query;
    struct meta_call call;
    struct session_read pin;
    struct key_task task;
    bool is_refused; /* for its key or class, as `e` says */
    struct object_reader *reader;
    struct enc bytes;
    struct waiter waiter;
    struct error *e;
};

static void piece_read(void *data)
{
    struct piece *piece = data;
    struct slice bytes;
    struct buffer *buffer;
    enum errc rc;
    while ((rc = object_reader_next(piece->reader, &bytes, &buffer)) == ERRC_OK && bytes.len > 0) {
        enc_raw(&piece->bytes, bytes.data, bytes.len);
        buffer_unref(buffer);
    }
    if (rc != ERRC_WOULD_BLOCK) {
        *piece->e = *object_reader_error(piece->reader);
        object_reader_close(piece->reader);
        waiter_wake(&piece->waiter, rc);
    }
}

static void piece_end(struct piece *piece, enum errc status)
{
    session_read_end(piece->server->store.session, &piece->pin);
    waiter_wake(&piece->waiter, status);
}

/* Of a small sealed object the answer has all bytes, whatever was asked for. */
static void piece_open(struct piece *piece, const struct object_seal *seal)
{
    struct data_store *store = &piece->server->store;
    const struct meta_object_reply *reply = &piece->call.op.object;
    const uint64_t first = piece->query.range_first, covered = reply->extents_until > first ? reply->extents_until - first : 0;
    if (reply->extent_count == 0 || covered == 0) {
        const struct slice bytes =
            slice_skip(reply->inline_bytes, covered < reply->inline_bytes.len ? reply->inline_bytes.len - covered : 0);
        enc_raw(&piece->bytes, bytes.data, bytes.len);
        piece_end(piece, ERRC_OK);
        return;
    }
    piece->reader = object_reader_open(store, &(const struct object_reader_params){
        .executor = piece->server->completions, .first = first, .length = covered < PIECE_BYTES ? covered : PIECE_BYTES,
        .session = piece->pin.session, .index = reply->index, .extent_count = reply->extent_count, .extents = reply->extents,
        .extents_until = reply->extents_until, .seal = seal, .on_ready = piece_read, .data = piece });
    session_read_end(store->session, &piece->pin);
    piece_read(piece);
}

static void piece_refuse(struct piece *piece, bool is_passing, const char *why)
{
    piece->is_refused = !is_passing;
    piece_end(piece, error_set(piece->e, ERRC_UNAVAILABLE, "that file cannot be decrypted: %s", why));
}

static void key_opened(struct key_task *task)
{
    struct piece *piece = container_of(task, struct piece, task);
    if (task->status != KEY_OK) {
        piece_refuse(piece, task->status == KEY_UNAVAILABLE, task->message);
    } else if (envelope_open(&task->seal, &piece->call.arena, &piece->call.op.object) != ERRC_OK) {
        piece_refuse(piece, false, "it is damaged");
    } else {
        piece_open(piece, &task->seal);
    }
}

/* All admin commands share one thread, which must not wait for a remote. */
static enum errc class_check(const struct meta_object_reply *reply, struct error *e)
{
    if (reply->row.is_archived && reply->row.restored_until_ms == 0) {
        return error_set(e, ERRC_CONFLICT, "that file is archived: restore it first");
    }
    for (uint32_t i = 0; i < reply->extent_count; i++) {
        if (extent_is_tiered(&reply->extents[i].extent)) {
            return error_set(e, ERRC_CONFLICT, "that file is at the remote of its class: bring it back with 'cairn batch change-class'");
        }
    }
    return ERRC_OK;
}

static void piece_answered(struct meta_op *op)
{
    struct piece *piece = op->data;
    struct server *server = piece->server;
    struct key_wrap wrap;
    piece->task =
        (struct key_task){ .service = server->store.keys, .env = server->env, .executor = server->completions, .done = key_opened };
    if (op->status != ERRC_OK || op->object.outcome != META_OK) {
        *piece->e = op->error;
        piece_end(piece, op->status);
    } else if (class_check(&op->object, piece->e) != ERRC_OK) {
        piece->is_refused = true;
        piece_end(piece, ERRC_CONFLICT);
    } else if (!key_wrap_find(op->object.body.user_metadata, &wrap) || wrap.mode == SSE_CUSTOMER) {
        piece_refuse(piece, false, wrap.mode == SSE_CUSTOMER ? "only its client has the key (SSE-C)" : "it is damaged");
    } else if (wrap.mode == SSE_NONE) {
        piece_open(piece, NULL);
    } else if (key_task_open(&piece->task, &wrap, NULL)) {
        key_opened(&piece->task);
    }
}

static void piece_ask(void *data)
{
    struct piece *piece = data;
    struct server *server = piece->server;
    const struct job_caller caller = { &server->meta, server->env, server->completions };
    session_read_begin(server->store.session, &piece->pin);
    job_call_query(&caller, &piece->call, &piece->query, piece_answered, piece);
}

static bool is_inventorys(struct slice key)
{
    static const char *const ends[] = { "/manifest.json", "/manifest.checksum", ".csv.gz" };
    for (size_t i = 0; i < sizeof(ends) / sizeof(ends[0]); i++) {
        if (key.len > strlen(ends[i]) && slice_equal_str(slice_skip(key, key.len - strlen(ends[i])), ends[i])) {
            return true;
        }
    }
    return false;
}

static unsigned piece_answer(const struct piece *piece, json_t **ret_json)
{
    const struct meta_object_reply *reply = &piece->call.op.object;
    if (reply->outcome != META_OK) {
        return server_fail(piece->e, 404, reply->outcome == META_NO_BUCKET ? "there is no such bucket" : "there is no such object");
    }
    char *text = mem_alloc(base64_len(piece->bytes.len) + 1);
    (void)base64_encode(piece->bytes.data, piece->bytes.len, text);
    *ret_json = json_pack("{s:I,s:s}", "size", (json_int_t)reply->row.size, "bytes", text);
    mem_free(text);
    return 200;
}

unsigned admin_inventory_piece(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct piece piece = { .server = query->server, .e = e };
    piece.query = (struct meta_query){ .type = META_QRY_OBJECT,
                                       .bucket = slice_str(admin_param_or(query, "bucket", "")),
                                       .key = slice_str(admin_param_or(query, "key", "")),
                                       .want_body = true,
                                       .want_data = true,
                                       .range_first = strtoull(admin_param_or(query, "offset", "0"), NULL, 10),
                                       .range_length = PIECE_BYTES };
    if (!s3_bucket_name_valid(piece.query.bucket) || !s3_key_valid(piece.query.key) || !is_inventorys(piece.query.key)) {
        return server_fail(e, 400, "specify a bucket and a manifest or .csv.gz file in it");
    }
    const unsigned checked = admin_param(query, "name") != NULL ? admin_inventory_source_check(query, e) : 200;
    if (checked != 200) {
        return checked;
    }
    waiter_init(&piece.waiter);
    wait_run(query->server->completions, piece_ask, &piece);
    unsigned status = waiter_wait(&piece.waiter) == ERRC_OK ? piece_answer(&piece, ret_json) : piece.is_refused ? 409 : 503;
    key_task_end(&piece.task);
    meta_call_end(&piece.call);
    enc_free(&piece.bytes);
    return status;
}
