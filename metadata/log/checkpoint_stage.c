#include "metadata/log/checkpoint_stage.h"

#include "common/base/mem.h"

#include <stdio.h>
#include <string.h>

#define VERIFIED_FORMAT "%s.%08x"

char *checkpoint_stage_path(const struct checkpoint_stage *stage, size_t file, const char *suffix)
{
    return mem_format("%s/%s%s", stage->folder, stage->manifest.files[file].name, suffix);
}

static char *verified_path(const struct checkpoint_stage *stage, size_t file)
{
    return mem_format("%s/" VERIFIED_FORMAT, stage->folder, stage->manifest.files[file].name, stage->manifest.files[file].crc);
}

static void verified_note(struct checkpoint_stage *stage, size_t file)
{
    stage->is_verified[file] = true;
    stage->missing_bytes -= stage->manifest.files[file].size;
}

/* ---- what an earlier attempt left ---- */

struct leftovers {
    struct checkpoint_stage *stage;
    enum errc rc;
    struct error *e;
};

/* The manifest's file of which `name` is the verified copy, or NULL. */
static const struct manifest_file *verified_find(const struct checkpoint_stage *stage, const char *name, const char *path)
{
    char text[2 * FILE_NAME_BYTES];
    struct env_stat stat;
    const char *dot = strrchr(name, '.');
    (void)snprintf(text, sizeof(text), "%.*s", dot != NULL ? (int)(dot - name) : 0, name);
    const struct manifest_file *file = manifest_find(&stage->manifest, text);
    if (file == NULL || stage->env->vt->stat_path(stage->env, path, &stat, NULL) != ERRC_OK) {
        return NULL;
    }
    (void)snprintf(text, sizeof(text), VERIFIED_FORMAT, file->name, file->crc);
    return strcmp(text, name) == 0 && stat.size == file->size ? file : NULL;
}

static void leftover_visit(void *data, const char *name)
{
    struct leftovers *left = data;
    struct checkpoint_stage *stage = left->stage;
    char *path = mem_format("%s/%s", stage->folder, name);
    const struct manifest_file *file = verified_find(stage, name, path);
    if (file != NULL) {
        verified_note(stage, (size_t)(file - stage->manifest.files));
    } else if (manifest_find(&stage->manifest, name) == NULL && left->rc == ERRC_OK) {
        left->rc = stage->env->vt->unlink(stage->env, path, left->e);
    }
    mem_free(path);
}

enum errc checkpoint_stage_open(struct checkpoint_stage *stage, struct env *env, const char *dir, struct error *e)
{
    struct leftovers left = { stage, ERRC_OK, e };
    struct error why = ERROR_INIT;
    stage->env = env;
    stage->dir = dir;
    stage->folder = mem_format("%s/" CHECKPOINT_STAGE_NAME, dir);
    stage->is_verified = mem_zalloc((stage->manifest.count + 1) * sizeof(*stage->is_verified));
    for (size_t i = 0; i < stage->manifest.count; i++) {
        stage->missing_bytes += stage->manifest.files[i].size;
    }
    enum errc rc = env->vt->mkdir(env, stage->folder, &why);
    if (rc != ERRC_OK && rc != ERRC_EXISTS) {
        return error_set(e, rc, "%s", why.text);
    }
    rc = env->vt->list(env, stage->folder, leftover_visit, &left, e);
    return rc != ERRC_OK ? rc : left.rc;
}

void checkpoint_stage_close(struct checkpoint_stage *stage)
{
    manifest_free(&stage->manifest);
    mem_free(stage->is_verified);
    mem_free(stage->folder);
    *stage = (struct checkpoint_stage){ .env = NULL };
}

/* ---- filling ---- */

enum errc checkpoint_stage_accept(struct checkpoint_stage *stage, size_t file, const char *path, struct error *e)
{
    char *verified = verified_path(stage, file);
    const enum errc rc = stage->env->vt->rename(stage->env, path, verified, e);
    mem_free(verified);
    if (rc == ERRC_OK) {
        verified_note(stage, file);
    }
    return rc;
}

static enum errc names_restore(struct checkpoint_stage *stage, struct error *e)
{
    enum errc rc = ERRC_OK;
    for (size_t i = 0; i < stage->manifest.count && rc == ERRC_OK; i++) {
        char *verified = verified_path(stage, i);
        char *path = checkpoint_stage_path(stage, i, "");
        rc = stage->env->vt->rename(stage->env, verified, path, e);
        mem_free(path);
        mem_free(verified);
    }
    return rc;
}

enum errc checkpoint_stage_publish(struct checkpoint_stage *stage, struct error *e)
{
    char *folder = checkpoint_path(stage->dir, stage->manifest.info.index, "");
    enum errc rc = names_restore(stage, e);
    if (rc == ERRC_OK) {
        rc = manifest_write(stage->env, stage->folder, &stage->manifest, e);
    }
    if (rc == ERRC_OK) {
        rc = checkpoint_folder_remove(stage->env, folder, e); /* a copy of it that nobody uses */
    }
    if (rc == ERRC_OK) {
        rc = checkpoint_publish(stage->env, stage->folder, folder, stage->dir, e);
    }
    mem_free(folder);
    return rc;
}

/* ---- from another directory ---- */

static enum errc file_copy(struct checkpoint_stage *stage, size_t file, const char *source_folder, struct error *e)
{
    char *part = checkpoint_stage_path(stage, file, CHECKPOINT_PART_SUFFIX);
    enum errc rc = checkpoint_file_check(stage->env, source_folder, &stage->manifest.files[file], part, e);
    if (rc == ERRC_OK) {
        rc = checkpoint_stage_accept(stage, file, part, e);
    }
    mem_free(part);
    return rc;
}

static enum errc round_copy(struct checkpoint_stage *stage, const char *source_folder, struct checkpoint_round *round, struct error *e)
{
    const uint64_t before_bytes = round->missing_bytes < stage->missing_bytes ? round->missing_bytes : stage->missing_bytes;
    for (size_t i = 0; i < stage->manifest.count; i++) {
        if (stage->missing_bytes > 0 && stage->missing_bytes + round->step_bytes <= before_bytes) {
            round->missing_bytes = stage->missing_bytes;
            return ERRC_OK;
        }
        const enum errc rc = stage->is_verified[i] ? ERRC_OK : file_copy(stage, i, source_folder, e);
        if (rc != ERRC_OK) {
            return rc;
        }
    }
    round->missing_bytes = 0;
    return checkpoint_stage_publish(stage, e);
}

enum errc checkpoint_stage_copy(struct env *env, const char *source_dir, const char *target_dir, uint64_t index,
                                struct checkpoint_round *round, struct error *e)
{
    struct checkpoint_stage stage = { .env = NULL };
    char *source_folder = checkpoint_path(source_dir, index, "");
    enum errc rc = ERRC_CORRUPT;
    if (manifest_read(env, source_folder, index, &stage.manifest, e) == ERRC_OK) {
        rc = checkpoint_stage_open(&stage, env, target_dir, e);
    }
    if (rc == ERRC_OK) {
        rc = round_copy(&stage, source_folder, round, e);
    }
    checkpoint_stage_close(&stage);
    mem_free(source_folder);
    return rc;
}
