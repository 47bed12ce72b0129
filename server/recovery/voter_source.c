#include "server/recovery/voter_source.h"

#include "common/base/mem.h"
#include "features/backup/local_checkpoint.h"
#include "metadata/log/snapshot_message.h"
#include "metadata/voter/voter_tail.h"

#include <unistd.h>

#define CHECKPOINT_POLL_US 100000
#define CHECKPOINT_POLLS   1200

static enum errc pieces_copy(struct local_checkpoint checkpoint, const struct manifest_file *source, struct env_file *target,
                             struct error *e)
{
    struct env *env = env_real();
    struct enc bytes = ENC_INIT;
    enum errc rc = ERRC_OK;
    for (uint64_t offset = 0; rc == ERRC_OK && offset < source->size; offset += SNAPSHOT_PIECE_BYTES) {
        enc_reset(&bytes);
        rc = local_checkpoint_read(checkpoint, source->name, offset, SNAPSHOT_PIECE_BYTES, &bytes, e);
        if (rc == ERRC_OK) {
            rc = env->vt->pwritev(env, target, &(struct iovec){ bytes.data, bytes.len }, 1, offset, e);
        }
    }
    enc_free(&bytes);
    return rc == ERRC_OK ? env->vt->fdatasync(env, target, e) : rc;
}

static enum errc file_fetch(struct local_checkpoint checkpoint, const struct manifest_file *source, const char *folder, struct error *e)
{
    struct env *env = env_real();
    struct env_file *target = NULL;
    char *path = mem_format("%s/%s", folder, source->name);
    enum errc rc = env->vt->open(env, path, ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE, &target, e);
    mem_free(path);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = pieces_copy(checkpoint, source, target, e);
    env->vt->close(env, target);
    return rc == ERRC_OK ? checkpoint_file_check(env, folder, source, NULL, e) : rc;
}

static enum errc checkpoint_await(struct local_checkpoint checkpoint, struct manifest *ret, struct error *e)
{
    for (unsigned poll = 0; local_checkpoint_describe(checkpoint, ret, e) == ERRC_WOULD_BLOCK && poll < CHECKPOINT_POLLS; poll++) {
        manifest_free(ret);
        error_clear(e);
        (void)usleep(CHECKPOINT_POLL_US);
    }
    return e->code;
}

enum errc voter_source_fetch(struct cluster_reach *reach, struct reached_process *voter, const char *folder, struct backup_point *ret_point,
                             struct error *e)
{
    struct local_checkpoint checkpoint = { rpc_client_channel(voter->client), reach->completions, 0 };
    struct manifest manifest;
    enum errc rc = checkpoint_await(checkpoint, &manifest, e);
    checkpoint.index = manifest.info.index;
    *ret_point = (struct backup_point){ .index = manifest.info.index, .term = manifest.info.term };
    for (size_t i = 0; rc == ERRC_OK && i < manifest.count; i++) {
        rc = file_fetch(checkpoint, &manifest.files[i], folder, e);
    }
    manifest_free(&manifest);
    return rc == ERRC_OK ? env_real()->vt->fsync_dir(env_real(), folder, e) : rc;
}

enum errc voter_source_replay(struct cluster_reach *reach, struct reached_process *voter, struct machine *machine,
                              struct backup_point *point, struct error *e)
{
    struct enc memory = ENC_INIT;
    struct voter_log_reply reply;
    while (cluster_reach_log_read(reach, voter, point->index, point->term, &memory, &reply, e) == ERRC_OK && reply.entries.len > 0 &&
           voter_tail_apply(machine, reply.entries, point->index, UINT64_MAX, e) == ERRC_OK) {
        *point = (struct backup_point){ .index = reply.index, .term = reply.term };
    }
    enc_free(&memory);
    return e->code;
}
