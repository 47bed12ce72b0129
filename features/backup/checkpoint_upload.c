#include "features/backup/checkpoint_upload.h"

#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "common/base/mem.h"
#include "features/backup/local_checkpoint.h"
#include "metadata/voter/voter.h"
#include "metadata/voter/voter_tail.h"

#include <sys/param.h>

enum errc checkpoint_upload_begin(struct checkpoint_upload *upload, struct backup_writer *writer, struct error *e)
{
    ASSERT(upload->state == UPLOAD_IDLE);
    struct voter_status *status = mem_alloc(sizeof(*status));
    voter_status(writer->voter, status);
    const bool has_room = status->room == VOTER_ROOM_ENOUGH;
    const uint64_t published_index = status->applied_index;
    mem_free(status);
    if (!has_room) {
        return error_set(e, ERRC_NO_SPACE, "the metadata's disk has no space for a checkpoint");
    }
    *upload = (struct checkpoint_upload){ .state = UPLOAD_AWAITS_CHECKPOINT };
    upload->catalog.checkpoint.wall_ms = env_wall_ms(writer->store->env);
    const uint64_t applied_index = voter_tail_applied(writer->voter);
    upload->catalog.checkpoint.index = MAX(applied_index, published_index);
    return ERRC_OK;
}

void checkpoint_upload_end(struct checkpoint_upload *upload)
{
    catalog_free(&upload->catalog);
    *upload = (struct checkpoint_upload){ .state = UPLOAD_IDLE };
}

static struct local_checkpoint source_of(const struct checkpoint_upload *upload, const struct backup_writer *writer)
{
    return (struct local_checkpoint){ voter_channel(writer->voter), writer->completions, upload->catalog.checkpoint.index };
}

static struct piece_span pieces_assign(struct backup_writer *writer, const struct catalog *previous, const struct manifest_file *file)
{
    const struct catalog_file *stored = catalog_find_file(previous, file);
    if (stored != NULL && piece_list_readable(&writer->store->list, PIECE_FILE, stored->pieces) == stored->pieces.count) {
        return stored->pieces;
    }
    const struct piece_span span = { writer->run, writer->file_number, (uint32_t)catalog_file_pieces(file->size) };
    writer->file_number += span.count;
    return span;
}

static enum errc files_plan(struct checkpoint_upload *upload, struct backup_writer *writer, const struct catalog *previous, struct error *e)
{
    struct catalog *catalog = &upload->catalog;
    struct manifest manifest;
    const enum errc rc = local_checkpoint_describe(source_of(upload, writer), &manifest, e);
    if (rc == ERRC_OK) {
        upload->state = UPLOAD_SENDS;
        upload->first_number = writer->file_number;
        catalog->checkpoint.index = manifest.info.index;
        catalog->checkpoint.term = manifest.info.term;
        catalog->files = mem_alloc((manifest.count + 1) * sizeof(*catalog->files));
        catalog->file_count = manifest.count;
        for (size_t i = 0; i < manifest.count; i++) {
            catalog->files[i] = (struct catalog_file){ manifest.files[i], pieces_assign(writer, previous, &manifest.files[i]) };
        }
    } else if (rc != ERRC_WOULD_BLOCK) {
        checkpoint_upload_end(upload);
    }
    manifest_free(&manifest);
    return rc;
}

/* NULL: everything is stored. */
static const struct catalog_file *next_file(struct checkpoint_upload *upload, uint64_t run)
{
    for (; upload->file_at < upload->catalog.file_count; upload->file_at++) {
        const struct catalog_file *file = &upload->catalog.files[upload->file_at];
        if (file->pieces.run == run && file->pieces.first >= upload->first_number && upload->piece_at < file->pieces.count) {
            return file;
        }
        upload->piece_at = upload->crc = 0;
    }
    return NULL;
}

static enum errc piece_send(struct checkpoint_upload *upload, struct backup_writer *writer, const struct catalog_file *source,
                            struct enc *text, struct error *e)
{
    const uint64_t offset = (uint64_t)upload->piece_at * PIECE_TEXT_BYTES_MAX;
    const size_t length = MIN(source->file.size - offset, PIECE_TEXT_BYTES_MAX);
    enum errc rc = local_checkpoint_read(source_of(upload, writer), source->file.name, offset, length, text, e);
    const uint32_t crc = crc32c_update(upload->crc, text->data, text->len);
    if (rc == ERRC_OK && (text->len != length || (offset + length == source->file.size && crc != source->file.crc))) {
        rc = error_set(e, ERRC_CORRUPT, "the file '%s' of the leader's checkpoint is damaged: replace that voter", source->file.name);
    }
    if (rc != ERRC_OK) {
        checkpoint_upload_end(upload);
        return rc;
    }
    rc = piece_put(writer->store, (struct piece_name){ PIECE_FILE, writer->run, source->pieces.first + upload->piece_at }, enc_slice(text),
                   e);
    if (rc == ERRC_OK) {
        upload->piece_at++;
        upload->crc = crc;
        upload->sent_bytes += length;
    }
    return rc;
}

enum errc checkpoint_upload_step(struct checkpoint_upload *upload, struct backup_writer *writer, const struct catalog *previous,
                                 struct error *e)
{
    if (upload->state == UPLOAD_AWAITS_CHECKPOINT) {
        return files_plan(upload, writer, previous, e);
    }
    ASSERT(upload->state == UPLOAD_SENDS);
    const struct catalog_file *source = next_file(upload, writer->run);
    if (source == NULL) {
        upload->state = UPLOAD_SENT;
        return ERRC_OK;
    }
    struct enc text = ENC_INIT;
    const enum errc rc = piece_send(upload, writer, source, &text, e);
    enc_free(&text);
    return rc;
}

enum errc backup_catalog_put(struct backup_writer *writer, struct catalog *catalog, struct error *e)
{
    struct enc text = ENC_INIT;
    catalog->name = (struct piece_name){ PIECE_CATALOG, writer->run, writer->catalog_number++ };
    catalog_encode(&text, catalog);
    const enum errc rc = text.len <= PIECE_TEXT_BYTES_MAX ? piece_put(writer->store, catalog->name, enc_slice(&text), e)
                                                          : error_set(e, ERRC_LIMIT, "the checkpoint has too many files for a backup");
    enc_free(&text);
    return rc;
}
