/*
 * Bytes of an inventory's file, so that `cairn batch` needs no address but the admin port's. Other objects are not given out: there
 * no bucket policy is asked.
 *
 *   pinned -> ASKED (the object, from the offset on) -> READING (as far as that answer goes) -> the verb is woken
 */
#include "common/base/base64.h"
#include "common/base/mem.h"
#include "gateway/data/object_reader.h"
#include "gateway/s3/s3_name.h"
#include "jobs/job_call.h"
#include "server/admin/admin_inventory.h"
#include "server/server.h"
#include "server/users/users_change.h"

#include <stdlib.h>

#define PIECE_BYTES (1u << 20)

struct piece { /* the verb's; while it waits, of server->completions */
    struct server *server;
    struct meta_query query;
    struct job_call call;
    struct session_read pin;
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

static void piece_answered(struct meta_op *op)
{
    struct piece *piece = op->data;
    struct data_store *store = &piece->server->store;
    const struct meta_object_reply *reply = &op->object;
    bool is_there = op->status == ERRC_OK && reply->outcome == META_OK;
    if (is_there && reply->extent_count > 0) {
        uint64_t first = piece->query.range_first, covered = reply->extents_until - first;
        piece->reader = object_reader_open(store, &(const struct object_reader_params){
            .executor = piece->server->completions, .first = first, .length = covered < PIECE_BYTES ? covered : PIECE_BYTES,
            .session = piece->pin.session, .index = reply->index, .extent_count = reply->extent_count, .extents = reply->extents,
            .extents_until = reply->extents_until, .on_ready = piece_read, .data = piece });
    } else if (is_there) {
        enc_raw(&piece->bytes, reply->inline_bytes.data, reply->inline_bytes.len);
    }
    session_read_end(store->session, &piece->pin);
    if (piece->reader != NULL) {
        piece_read(piece);
    } else {
        *piece->e = op->error;
        waiter_wake(&piece->waiter, op->status);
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
    piece.query = (struct meta_query){ .type = META_QRY_OBJECT, .bucket = slice_str(query->bucket != NULL ? query->bucket : ""),
                                       .key = slice_str(query->key != NULL ? query->key : ""), .want_body = true, .want_data = true,
                                       .range_first = query->offset != NULL ? strtoull(query->offset, NULL, 10) : 0,
                                       .range_length = PIECE_BYTES };
    if (!s3_bucket_name_valid(piece.query.bucket) || !s3_key_valid(piece.query.key) || !is_inventorys(piece.query.key)) {
        return server_fail(e, 400, "that is not the name of a bucket, and of a manifest or a .csv.gz in it");
    }
    waiter_init(&piece.waiter);
    wait_run(query->server->completions, piece_ask, &piece);
    unsigned status = waiter_wait(&piece.waiter) == ERRC_OK ? piece_answer(&piece, ret_json) : 503;
    job_call_end(&piece.call);
    enc_free(&piece.bytes);
    return status;
}
