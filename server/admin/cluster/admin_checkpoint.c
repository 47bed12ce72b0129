/*
 * Admin verbs that give a checkpoint of the metadata away, for `cairn metadata backup`: which files it has, and their bytes.
 *
 * They come from where another voter would take them (metadata/log/snapshot_message.h), and each request renews the checkpoint's
 * lease. Whoever asks without an index is told one; with it, until a checkpoint covers that much.
 */
#include "common/base/base64.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "metadata/log/checkpoint_files.h"
#include "metadata/log/snapshot_message.h"
#include "server/admin/admin_api.h"
#include "server/cluster/cluster.h"
#include "service/wait.h"

#include <stdlib.h>
#include <string.h>

#define CALL_NS UINT64_C(10000000000)
#define RAW_PIECES 4 /* in one response */

static unsigned status_of(enum errc rc)
{
    return rc == ERRC_NOT_FOUND ? 404 : rc == ERRC_CORRUPT ? 400 : 503;
}

static enum errc ask(struct server *server, const struct snapshot_request *request, struct enc *ret_reply, struct error *e)
{
    struct enc head = ENC_INIT;
    snapshot_request_encode(&head, request);
    struct rpc_call call = { .method = RPC_RAFT_SNAPSHOT_READ, .head = enc_slice(&head),
                             .deadline_ns = env_now_ns(server->env) + CALL_NS };
    enum errc rc = wait_call(voter_channel(server->voter), server->completions, &call);
    if (rc == ERRC_OK) {
        enc_raw(ret_reply, call.reply.data, call.reply.len);
    } else {
        (void)error_set(e, rc, "%s", call.error.code != ERRC_OK ? call.error.text : errc_text(rc));
    }
    rpc_call_release(&call);
    enc_free(&head);
    return rc;
}

static enum errc manifest_ask(struct server *server, uint64_t index, struct manifest *ret, struct error *e)
{
    struct enc bytes = ENC_INIT;
    size_t before;
    enum errc rc;
    do {
        const struct snapshot_request request = { SNAPSHOT_PIECE, index, slice_str(MANIFEST_NAME), bytes.len, SNAPSHOT_PIECE_BYTES };
        before = bytes.len;
        rc = ask(server, &request, &bytes, e);
    } while (rc == ERRC_OK && bytes.len - before == SNAPSHOT_PIECE_BYTES && bytes.len <= MANIFEST_BYTES_MAX);
    *ret = (struct manifest){ .count = 0 };
    if (rc == ERRC_OK && (!manifest_parse(enc_slice(&bytes), ret) || ret->info.index != index)) {
        rc = error_set(e, ERRC_UNAVAILABLE, "the checkpoint's manifest is damaged");
    }
    enc_free(&bytes);
    return rc;
}

static json_t *files_json(const struct manifest *manifest)
{
    json_t *files = json_array();
    for (size_t i = 0; i < manifest->count; i++) {
        const struct manifest_file *file = &manifest->files[i];
        (void)json_array_append_new(files, json_pack("{s:s,s:I,s:I}", "name", file->name, "size", (json_int_t)file->size, "crc32c",
                                                     (json_int_t)file->crc));
    }
    return files;
}

static unsigned refuse(const struct admin_query *query, struct error *e)
{
    return query->server->cluster == NULL
               ? server_fail(
                     e, 409,
                     "this server is not a cluster: its metadata is mirrored on its directories, and cannot be backed up with this command")
               : 0;
}

/* {"ready": false, "wanted": I}: ask again with index=I. */
static unsigned not_ready(uint64_t wanted, json_t **ret_json)
{
    *ret_json = json_pack("{s:b,s:I}", "ready", 0, "wanted", (json_int_t)wanted);
    return 200;
}

static unsigned describe(struct server *server, uint64_t wanted, json_t **ret_json, struct error *e)
{
    const struct snapshot_request request = { .kind = SNAPSHOT_BACKUP, .index = wanted };
    struct snapshot_description description;
    struct enc reply = ENC_INIT;
    struct manifest manifest = { .count = 0 };
    char cluster[ID_HEX_BYTES];
    enum errc rc = ask(server, &request, &reply, e);
    if (rc == ERRC_UNAVAILABLE) {
        error_clear(e);
        enc_free(&reply);
        return not_ready(wanted, ret_json);
    }
    rc = rc == ERRC_OK ? snapshot_description_decode(enc_slice(&reply), &description) : rc;
    rc = rc == ERRC_OK ? manifest_ask(server, description.index, &manifest, e) : rc;
    if (rc == ERRC_OK) {
        id_hex(description.cluster.bytes, cluster);
        *ret_json = json_pack("{s:b,s:I,s:s,s:I,s:I,s:o}", "ready", 1, "wanted", (json_int_t)wanted, "cluster", cluster, "index",
                              (json_int_t)description.index, "term", (json_int_t)manifest.info.term, "files",
                              files_json(&manifest));
    }
    manifest_free(&manifest);
    enc_free(&reply);
    return rc == ERRC_OK ? 200 : status_of(rc);
}

/* Equal at all voters that follow the same leader. NULL: this one knows of none. */
static json_t *leadership_json(const struct voter_status *status)
{
    for (unsigned i = 0; i < status->member_count; i++) {
        if (status->members[i].leads) {
            return json_sprintf("%s/%llu", status->members[i].node, (unsigned long long)status->term);
        }
    }
    return NULL;
}

unsigned admin_checkpoint(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    unsigned refused = refuse(query, e);
    if (refused != 0) {
        return refused;
    }
    if (admin_param(query, "index") != NULL) {
        return describe(server, strtoull(admin_param(query, "index"), NULL, 10), ret_json, e);
    }
    struct voter_status *status = mem_zalloc(sizeof(*status));
    voter_status(server->voter, status);
    const unsigned answer = not_ready(status->applied_index, ret_json);
    (void)json_object_set_new(*ret_json, "leadership", leadership_json(status)); /* NULL is left out */
    mem_free(status);
    return answer;
}

unsigned admin_checkpoint_files(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    const unsigned status = admin_checkpoint(query, ret_json, e);
    if (status == 200) {
        (void)json_object_set_new(*ret_json, "leader", json_boolean(voter_leads(query->server->voter)));
    }
    return status;
}

/* Reads up to `count` pieces, and returns the HTTP status. */
static unsigned pieces_read(const struct admin_query *query, size_t count, struct enc *ret_bytes, struct error *e)
{
    unsigned refused = refuse(query, e);
    if (refused != 0) {
        return refused;
    }
    if (admin_param(query, "index") == NULL || admin_param(query, "name") == NULL || admin_param(query, "offset") == NULL) {
        return server_fail(e, 400, "specify the checkpoint's index, the file and the offset");
    }
    struct snapshot_request request = { SNAPSHOT_PIECE, strtoull(admin_param(query, "index"), NULL, 10),
                                        slice_str(admin_param(query, "name")), strtoull(admin_param(query, "offset"), NULL, 10),
                                        SNAPSHOT_PIECE_BYTES };
    for (size_t i = 0; i < count && ret_bytes->len == i * SNAPSHOT_PIECE_BYTES; i++) {
        const enum errc rc = ask(query->server, &request, ret_bytes, e);
        if (rc != ERRC_OK) {
            return status_of(rc);
        }
        request.offset += SNAPSHOT_PIECE_BYTES;
    }
    return 200;
}

unsigned admin_checkpoint_piece(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct enc bytes = ENC_INIT;
    const unsigned status = pieces_read(query, 1, &bytes, e);
    if (status == 200) {
        char *text = mem_alloc(base64_len(bytes.len) + 1);
        (void)base64_encode(bytes.data, bytes.len, text);
        *ret_json = json_pack("{s:s}", "bytes", text);
        mem_free(text);
    }
    enc_free(&bytes);
    return status;
}

unsigned admin_checkpoint_bytes(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct enc bytes = ENC_INIT;
    const unsigned status = pieces_read(query, RAW_PIECES, &bytes, e);
    if (status == 200) {
        *ret_json = json_stringn_nocheck(bytes.len > 0 ? (const char *)bytes.data : "", bytes.len);
    }
    enc_free(&bytes);
    return status;
}
