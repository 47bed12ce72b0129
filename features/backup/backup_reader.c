#include "features/backup/backup_reader.h"

#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "common/base/mem.h"
#include "metadata/voter/voter_tail.h"

#include <sys/param.h>

enum errc backup_catalog_read(struct piece_store *store, struct piece_name name, struct catalog *ret, struct error *e)
{
    struct enc text = ENC_INIT;
    *ret = (struct catalog){ .file_count = 0 };
    enum errc rc = piece_get(store, name, &text, e);
    if (rc == ERRC_OK) {
        rc = catalog_decode(enc_slice(&text), ret, e);
    }
    enc_free(&text);
    if (rc == ERRC_OK) {
        ret->name = name;
        catalog_log_extend(ret, &store->list);
    }
    return rc;
}

enum errc backup_catalog_find(struct piece_store *store, struct catalog *ret, unsigned *ret_skipped, struct error *e)
{
    const struct piece_list *list = &store->list;
    bool was_denied = false, was_decrypted = false;
    *ret_skipped = 0;
    for (size_t at = piece_list_seek(list, (struct piece_name){ .kind = PIECE_CATALOG + 1 }); at-- > 0; ++*ret_skipped) {
        struct error why = ERROR_INIT;
        const enum errc rc = backup_catalog_read(store, list->entries[at].name, ret, &why);
        if (rc == ERRC_OK && catalog_has_checkpoint(ret, list)) {
            return ERRC_OK;
        }
        catalog_free(ret);
        if (rc != ERRC_OK && rc != ERRC_DENIED && rc != ERRC_CORRUPT && rc != ERRC_NOT_FOUND) {
            return error_set(e, rc, "%s", why.text);
        }
        was_denied |= rc == ERRC_DENIED;
        was_decrypted |= rc == ERRC_OK;
    }
    if (was_denied && !was_decrypted) {
        return error_set(e, ERRC_DENIED, "the backup cannot be decrypted: the key is wrong, or the backup was changed");
    }
    return error_set(e, ERRC_NOT_FOUND, list->count == 0 ? "there is no metadata backup" : "parts of the metadata backup are missing");
}

/* ---- the checkpoint ---- */

static enum errc pieces_copy(struct piece_store *store, const struct catalog_file *source, struct env_file *target, struct enc *text,
                             struct error *e)
{
    struct env *env = store->env;
    uint64_t size = 0;
    uint32_t crc = 0;
    for (uint32_t i = 0; i < source->pieces.count; i++) {
        if (piece_get(store, (struct piece_name){ PIECE_FILE, source->pieces.run, source->pieces.first + i }, text, e) != ERRC_OK ||
            env->vt->pwritev(env, target, &(struct iovec){ text->data, text->len }, 1, size, e) != ERRC_OK) {
            return e->code;
        }
        crc = crc32c_update(crc, text->data, text->len);
        size += text->len;
    }
    if (size != source->file.size || crc != source->file.crc) {
        return error_set(e, ERRC_CORRUPT, "it does not match its checksum");
    }
    return env->vt->fdatasync(env, target, e);
}

static enum errc file_fetch(struct piece_store *store, const struct catalog_file *source, const char *folder, struct error *e)
{
    struct env *env = store->env;
    struct env_file *target = NULL;
    char *path = mem_format("%s/%s", folder, source->file.name);
    enum errc rc = env->vt->open(env, path, ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE, &target, e);
    mem_free(path);
    if (rc != ERRC_OK) {
        return rc;
    }
    struct enc text = ENC_INIT;
    rc = pieces_copy(store, source, target, &text, e);
    enc_free(&text);
    env->vt->close(env, target);
    return rc;
}

enum errc backup_checkpoint_fetch(struct piece_store *store, const struct catalog *catalog, const char *folder, struct error *e)
{
    for (size_t i = 0; i < catalog->file_count; i++) {
        const struct catalog_file *source = &catalog->files[i];
        if (checkpoint_file_check(store->env, folder, &source->file, NULL, NULL) != ERRC_OK &&
            file_fetch(store, source, folder, e) != ERRC_OK) {
            return error_wrap(e, "the backup's file '%s'", source->file.name);
        }
    }
    return store->env->vt->fsync_dir(store->env, folder, e);
}

/* ---- the log ---- */

enum errc backup_log_read(struct piece_store *store, const struct catalog *catalog, uint64_t n, struct enc *memory, struct log_piece *ret,
                          struct error *e)
{
    ASSERT(n < catalog_log_pieces(catalog));
    const struct piece_span *span = catalog->log;
    for (; n >= span->count; span++) {
        n -= span->count;
    }
    const enum errc rc = piece_get(store, (struct piece_name){ PIECE_LOG, span->run, span->first + (uint32_t)n }, memory, e);
    return rc == ERRC_OK ? log_piece_decode(enc_slice(memory), ret, e) : rc;
}

struct backup_point backup_catalog_end(struct piece_store *store, const struct catalog *catalog)
{
    struct enc memory = ENC_INIT;
    struct log_piece last = { .after_index = 0 };
    uint64_t count = catalog_log_pieces(catalog);
    while (count > 0 && backup_log_read(store, catalog, count - 1, &memory, &last, &(struct error)ERROR_INIT) != ERRC_OK) {
        count--;
    }
    enc_free(&memory);
    return count > 0 && last.end.index >= catalog->checkpoint.index ? last.end : catalog->checkpoint;
}

/* The first pieces may begin before the checkpoint. */
static enum errc piece_apply(const struct log_piece *piece, struct machine *machine, uint64_t until_index, struct log_replay *replay,
                             struct error *e)
{
    if (piece->after_index > replay->reached.index) {
        (void)error_set(&replay->obstacle, ERRC_CORRUPT, "the log has a gap after entry %llu", (unsigned long long)replay->reached.index);
        return ERRC_OK;
    }
    if (voter_tail_apply(machine, piece->entries, piece->after_index, until_index, e) != ERRC_OK) {
        return e->code;
    }
    replay->reached.index = MAX(replay->reached.index, MIN(piece->end.index, until_index));
    replay->reached.term = MAX(replay->reached.term, piece->end.term);
    if (piece->end.index <= until_index) {
        replay->reached.wall_ms = MAX(replay->reached.wall_ms, piece->end.wall_ms);
        replay->piece_count++;
    }
    return ERRC_OK;
}

enum errc backup_log_replay(struct piece_store *store, const struct catalog *catalog, struct machine *machine, uint64_t until_index,
                            struct log_replay *replay, struct error *e)
{
    const uint64_t count = catalog_log_pieces(catalog);
    struct enc memory = ENC_INIT;
    enum errc rc = ERRC_OK;
    if (replay->reached.index == 0) {
        replay->reached = catalog->checkpoint;
    }
    error_clear(&replay->obstacle);
    while (rc == ERRC_OK && replay->obstacle.code == ERRC_OK && replay->piece_count < count && replay->reached.index < until_index) {
        struct log_piece piece = { .after_index = 0 };
        if (backup_log_read(store, catalog, replay->piece_count, &memory, &piece, &replay->obstacle) == ERRC_OK) {
            rc = piece_apply(&piece, machine, until_index, replay, e);
        }
    }
    replay->pieces_left = count - replay->piece_count;
    enc_free(&memory);
    return rc;
}
