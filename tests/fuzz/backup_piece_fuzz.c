/* Catalogs and log pieces of a metadata backup: an accepted catalog names no file outside its folder, and can be written again. */
#include "common/base/assert.h"
#include "features/backup/catalog.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct log_piece piece;
    if (log_piece_decode(slice_of(data, size), &piece, NULL) == ERRC_OK) {
        ASSERT(piece.entries.len + LOG_PIECE_HEADER_BYTES == size);
    }
    struct catalog catalog, again;
    if (catalog_decode(slice_of(data, size), &catalog, NULL) != ERRC_OK) {
        return 0;
    }
    struct enc bytes = ENC_INIT;
    catalog_encode(&bytes, &catalog);
    const enum errc rc = catalog_decode(enc_slice(&bytes), &again, NULL);
    ASSERT(rc == ERRC_OK && catalog_log_pieces(&again) == catalog_log_pieces(&catalog));
    for (size_t i = 0; i < catalog.file_count; i++) {
        ASSERT(strchr(catalog.files[i].file.name, '/') == NULL && catalog_find_file(&again, &catalog.files[i].file) == &again.files[i]);
    }
    catalog_free(&catalog);
    catalog_free(&again);
    enc_free(&bytes);
    return 0;
}
