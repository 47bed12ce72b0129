#include "metadata/log/checkpoint_fetch.h"

#include "common/base/crc32c.h"
#include "common/base/env_replace.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "metadata/log/checkpoint_stage.h"
#include "metadata/log/mirror_files.h"

#define CALL_NS         UINT64_C(10000000000) /* for each call that shares the link */
#define ROUNDS_MAX      8                     /* newer checkpoints that come while one is fetched */
#define LANES           4                     /* files that come at once */
#define ENTRY_BYTES_MAX (4u << 20)

struct lane;
/* Takes a reply, and may start the lane's next call. */
typedef enum errc lane_step(struct lane *lane, struct slice reply, struct error *e);

/* Has one call under way at a time. */
struct lane {
    struct fetch *fetch;
    struct rpc_call call;
    struct enc head;
    lane_step *next;
    size_t file;
    struct env_file *out;
    uint64_t offset;
    uint32_t crc; /* of the file up to `offset` */
};

struct fetch {
    struct checkpoint_fetch_config config;
    char *metadata_dir;
    struct enc described; /* bytes of `description` */
    struct snapshot_description description;
    struct enc manifest_bytes;
    struct checkpoint_stage stage;
    size_t next_file;
    struct lane lanes[LANES];
    unsigned calls; /* under way; the round ends with the last */
    unsigned rounds;
    enum errc rc; /* the round's first failure */
    struct error error;
};

static void on_reply(struct rpc_call *call);

static void ask(struct lane *lane, const struct snapshot_request *request, lane_step *next)
{
    struct fetch *fetch = lane->fetch;
    enc_reset(&lane->head);
    snapshot_request_encode(&lane->head, request);
    lane->next = next;
    fetch->calls++;
    lane->call = (struct rpc_call){ .method = RPC_RAFT_SNAPSHOT_READ,
                                    .head = enc_slice(&lane->head),
                                    .deadline_ns = env_now_ns(fetch->config.env) + fetch->calls * CALL_NS,
                                    .reply_to = fetch->config.executor,
                                    .done = on_reply };
    rpc_call_start(fetch->config.channel, &lane->call);
}

static void ask_piece(struct lane *lane, const char *name, uint64_t offset, uint32_t length, lane_step *next)
{
    const struct snapshot_request request = { SNAPSHOT_PIECE, lane->fetch->description.index, slice_str(name), offset, length };
    ask(lane, &request, next);
}

/* ---- files ---- */

static enum errc file_begin(struct lane *lane, struct error *e);

static void file_close(struct lane *lane)
{
    if (lane->out != NULL) {
        lane->fetch->config.env->vt->close(lane->fetch->config.env, lane->out);
        lane->out = NULL;
    }
}

/* A file counts once its sync went well: one that reads back whole after a failed sync may still not be on the disk. */
static enum errc file_end(struct lane *lane, struct error *e)
{
    struct checkpoint_stage *stage = &lane->fetch->stage;
    if (lane->crc != stage->manifest.files[lane->file].crc) {
        return error_set(e, ERRC_CORRUPT, "'%s' arrived damaged", stage->manifest.files[lane->file].name);
    }
    enum errc rc = stage->env->vt->fdatasync(stage->env, lane->out, e);
    file_close(lane);
    if (rc != ERRC_OK) {
        return rc;
    }
    char *part = checkpoint_stage_path(stage, lane->file, CHECKPOINT_PART_SUFFIX);
    rc = checkpoint_stage_accept(stage, lane->file, part, e);
    mem_free(part);
    return rc != ERRC_OK ? rc : file_begin(lane, e);
}

static enum errc on_piece(struct lane *lane, struct slice reply, struct error *e)
{
    const struct manifest_file *file = &lane->fetch->stage.manifest.files[lane->file];
    struct env *env = lane->fetch->config.env;
    const struct iovec part = { (void *)(uintptr_t)reply.data, reply.len };
    if ((reply.len == 0 && file->size > 0) || reply.len > file->size - lane->offset) {
        return error_set(e, ERRC_CORRUPT, "the received size of '%s' does not match its manifest", file->name);
    }
    const enum errc rc = reply.len > 0 ? env->vt->pwritev(env, lane->out, &part, 1, lane->offset, e) : ERRC_OK;
    if (rc != ERRC_OK) {
        return rc;
    }
    lane->crc = crc32c_update(lane->crc, reply.data, reply.len);
    lane->offset += reply.len;
    if (lane->offset == file->size) {
        return file_end(lane, e);
    }
    ask_piece(lane, file->name, lane->offset, SNAPSHOT_PIECE_BYTES, on_piece);
    return ERRC_OK;
}

static enum errc file_download(struct lane *lane, struct error *e)
{
    struct checkpoint_stage *stage = &lane->fetch->stage;
    char *part = checkpoint_stage_path(stage, lane->file, CHECKPOINT_PART_SUFFIX);
    const enum errc rc = stage->env->vt->open(stage->env, part, ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE, &lane->out, e);
    mem_free(part);
    lane->offset = 0;
    lane->crc = 0;
    if (rc == ERRC_OK) {
        ask_piece(lane, stage->manifest.files[lane->file].name, 0, SNAPSHOT_PIECE_BYTES, on_piece);
    }
    return rc;
}

static enum errc on_renewed(struct lane *lane, struct slice reply, struct error *e)
{
    (void)reply;
    return file_begin(lane, e);
}

/* Verifying the files of an older checkpoint may take longer than the lease, so a request for one byte follows each. */
static enum errc file_reuse(struct lane *lane, struct error *e)
{
    struct checkpoint_stage *stage = &lane->fetch->stage;
    char *path = checkpoint_stage_path(stage, lane->file, "");
    const enum errc rc = checkpoint_stage_accept(stage, lane->file, path, e);
    mem_free(path);
    if (rc == ERRC_OK) {
        ask_piece(lane, MANIFEST_NAME, 0, 1, on_renewed);
    }
    return rc;
}

/* Takes the next missing file, if there is one. */
static enum errc file_begin(struct lane *lane, struct error *e)
{
    struct fetch *fetch = lane->fetch;
    const struct checkpoint_stage *stage = &fetch->stage;
    while (fetch->next_file < stage->manifest.count && stage->is_verified[fetch->next_file]) {
        fetch->next_file++;
    }
    if (fetch->next_file == stage->manifest.count) {
        return ERRC_OK;
    }
    lane->file = fetch->next_file++;
    const bool is_here = checkpoint_file_check(stage->env, stage->folder, &stage->manifest.files[lane->file], NULL, NULL) == ERRC_OK;
    return is_here ? file_reuse(lane, e) : file_download(lane, e);
}

/* ---- description and manifest ---- */

static enum errc on_manifest(struct lane *lane, struct slice reply, struct error *e)
{
    struct fetch *fetch = lane->fetch;
    struct checkpoint_stage *stage = &fetch->stage;
    enc_raw(&fetch->manifest_bytes, reply.data, reply.len);
    if (reply.len == SNAPSHOT_PIECE_BYTES && fetch->manifest_bytes.len <= MANIFEST_BYTES_MAX) {
        ask_piece(lane, MANIFEST_NAME, fetch->manifest_bytes.len, SNAPSHOT_PIECE_BYTES, on_manifest);
        return ERRC_OK;
    }
    if (!manifest_parse(enc_slice(&fetch->manifest_bytes), &stage->manifest) || stage->manifest.info.index != fetch->description.index) {
        return error_set(e, ERRC_CORRUPT, "the manifest of checkpoint %llu arrived damaged", (unsigned long long)fetch->description.index);
    }
    enum errc rc = checkpoint_stage_open(stage, fetch->config.env, fetch->metadata_dir, e);
    if (rc == ERRC_OK) {
        checkpoint_files_reuse(stage->env, stage->dir, stage->folder, &stage->manifest, stage->is_verified);
    }
    for (unsigned i = 0; i < LANES && rc == ERRC_OK; i++) {
        rc = file_begin(&fetch->lanes[i], e);
    }
    return rc;
}

static enum errc on_description(struct lane *lane, struct slice reply, struct error *e)
{
    struct fetch *fetch = lane->fetch;
    enc_reset(&fetch->described);
    enc_raw(&fetch->described, reply.data, reply.len);
    if (snapshot_description_decode(enc_slice(&fetch->described), &fetch->description) != ERRC_OK ||
        !cluster_id_equal(fetch->description.cluster, fetch->config.cluster)) {
        return error_set(e, ERRC_CORRUPT, "the description of a checkpoint is malformed");
    }
    ask_piece(lane, MANIFEST_NAME, 0, SNAPSHOT_PIECE_BYTES, on_manifest);
    return ERRC_OK;
}

/* ---- rounds ---- */

static void round_begin(struct fetch *fetch)
{
    const struct snapshot_request request = { .kind = SNAPSHOT_DESCRIBE };
    fetch->rc = ERRC_OK;
    error_clear(&fetch->error);
    enc_reset(&fetch->manifest_bytes);
    fetch->next_file = 0;
    ask(&fetch->lanes[0], &request, on_description);
}

static enum errc publish(struct fetch *fetch, struct error *e)
{
    const enum errc rc = env_file_replace(fetch->config.env, fetch->stage.folder, CHECKPOINT_ENTRY_NAME, enc_slice(&fetch->described), e);
    return rc != ERRC_OK ? rc : checkpoint_stage_publish(&fetch->stage, e);
}

static void round_end(struct fetch *fetch)
{
    if (fetch->rc == ERRC_OK) {
        fetch->rc = publish(fetch, &fetch->error);
    }
    for (unsigned i = 0; i < LANES; i++) {
        file_close(&fetch->lanes[i]);
        enc_free(&fetch->lanes[i].head);
    }
    checkpoint_stage_close(&fetch->stage);
    if (fetch->rc == ERRC_NOT_FOUND && ++fetch->rounds < ROUNDS_MAX) { /* a newer one is there */
        round_begin(fetch);
        return;
    }
    fetch->config.done(fetch->config.data, fetch->rc, &fetch->description, &fetch->error);
    enc_free(&fetch->described);
    enc_free(&fetch->manifest_bytes);
    mem_free(fetch->metadata_dir);
    mem_free(fetch);
}

static enum errc reply_check(const struct fetch *fetch, const struct rpc_call *call, struct error *e)
{
    if (fetch->config.cancel != NULL && atomic_load(fetch->config.cancel)) {
        return error_set(e, ERRC_CANCELED, "this voter is stopping");
    }
    if (call->status != ERRC_OK) {
        return error_set(e, call->status, "%s", call->error.code != ERRC_OK ? call->error.text : errc_text(call->status));
    }
    return ERRC_OK;
}

static void on_reply(struct rpc_call *call)
{
    struct lane *lane = container_of(call, struct lane, call);
    struct fetch *fetch = lane->fetch;
    struct enc reply = call->reply; /* the next step uses the call again */
    call->reply = (struct enc)ENC_INIT;
    fetch->calls--;
    if (fetch->rc == ERRC_OK) {
        fetch->rc = reply_check(fetch, call, &fetch->error);
    }
    rpc_call_release(call);
    if (fetch->rc == ERRC_OK) {
        fetch->rc = lane->next(lane, enc_slice(&reply), &fetch->error);
    }
    enc_free(&reply);
    if (fetch->calls == 0) {
        round_end(fetch);
    }
}

void checkpoint_fetch_start(const struct checkpoint_fetch_config *config)
{
    struct fetch *fetch = mem_zalloc(sizeof(*fetch));
    fetch->config = *config;
    fetch->metadata_dir = mem_strdup(config->metadata_dir);
    for (unsigned i = 0; i < LANES; i++) {
        fetch->lanes[i].fetch = fetch;
    }
    round_begin(fetch);
}

enum errc checkpoint_entry_read(struct env *env, const char *metadata_dir, uint64_t index,
                                struct snapshot_description *ret, struct enc *ret_bytes, struct error *e)
{
    char *path = checkpoint_path(metadata_dir, index, "/" CHECKPOINT_ENTRY_NAME);
    enum errc rc = mirror_file_read(env, path, ENTRY_BYTES_MAX, ret_bytes, e);
    if (rc == ERRC_OK && (snapshot_description_decode(enc_slice(ret_bytes), ret) != ERRC_OK || ret->index != index)) {
        rc = error_set(e, ERRC_CORRUPT, "'%s' is damaged", path);
    }
    mem_free(path);
    return rc;
}
