/*
 * Admin verbs that give a checkpoint of the metadata away, for `cairn metadata backup`: which files it has, and their bytes.
 *
 * They come from where another voter would take them (metadata/log/snapshot_message.h), and each request renews the checkpoint's
 * lease. Whoever asks without an index is told one; with it, until a checkpoint covers that much.
 */
#include "common/base/base64.h"
#include "common/base/mem.h"
#include "features/backup/local_checkpoint.h"
#include "metadata/log/snapshot_message.h"
#include "server/admin/admin_api.h"
#include "server/cluster/cluster.h"

#include <stdlib.h>
#include <string.h>

#define RAW_PIECES 4 /* in one response */

static unsigned status_of(enum errc rc)
{
    return rc == ERRC_NOT_FOUND ? 404 : rc == ERRC_CORRUPT ? 400 : 503;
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
    struct manifest manifest;
    char cluster[ID_HEX_BYTES];
    const enum errc rc =
        local_checkpoint_describe((struct local_checkpoint){ voter_channel(server->voter), server->completions, wanted }, &manifest, e);
    if (rc == ERRC_WOULD_BLOCK) {
        error_clear(e);
        return not_ready(wanted, ret_json);
    }
    if (rc == ERRC_OK) {
        id_hex(server->dirs.cluster.bytes, cluster);
        *ret_json = json_pack("{s:b,s:I,s:s,s:I,s:I,s:o}", "ready", 1, "wanted", (json_int_t)wanted, "cluster", cluster, "index",
                              (json_int_t)manifest.info.index, "term", (json_int_t)manifest.info.term, "files", files_json(&manifest));
    }
    manifest_free(&manifest);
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
    const struct local_checkpoint checkpoint = { voter_channel(query->server->voter), query->server->completions,
                                                 strtoull(admin_param(query, "index"), NULL, 10) };
    const enum errc rc = local_checkpoint_read(checkpoint, admin_param(query, "name"), strtoull(admin_param(query, "offset"), NULL, 10),
                                               count * SNAPSHOT_PIECE_BYTES, ret_bytes, e);
    return rc == ERRC_OK ? 200 : status_of(rc);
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
