/* catalog - which pieces make up a backup, and the contents of a piece of the log (docs/formats/backup.md). Pure functions. */
#ifndef FEATURES_BACKUP_CATALOG_H
#define FEATURES_BACKUP_CATALOG_H

#include "features/backup/piece_store.h"
#include "metadata/log/checkpoint_files.h"

#define CATALOG_LOG_SPANS_MAX  64
#define LOG_PIECE_HEADER_BYTES 49
#define CATALOG_ID_BYTES       32

/* A place in the log. */
struct backup_point {
    uint64_t index, term;
    uint64_t wall_ms;                 /* everything that was acknowledged before this moment is included */
    uint64_t log_bytes, log_commands; /* running totals; only their differences mean anything */
};

struct catalog_file {
    struct manifest_file file;
    struct piece_span pieces;
};

struct catalog {
    struct piece_name name;
    struct backup_point checkpoint;
    struct catalog_file *files; /* sorted by name */
    size_t file_count;
    struct piece_span log[CATALOG_LOG_SPANS_MAX]; /* the last one goes on growing after the catalog is stored */
    unsigned log_count;
};

struct log_piece {
    uint64_t after_index;
    struct backup_point end;
    struct slice entries; /* metadata/voter/voter_tail.h */
};

/* The name by which operators know a backup on the data disks. Returns `text`. */
const char *catalog_id(struct piece_name name, char text[CATALOG_ID_BYTES]);
void catalog_free(struct catalog *catalog);
void catalog_encode(struct enc *out, const struct catalog *catalog);
/* CORRUPT, or FORMAT. After an error, there is nothing to free. */
MUST_CHECK enum errc catalog_decode(struct slice bytes, struct catalog *ret, struct error *e);

uint64_t catalog_file_pieces(uint64_t size);
uint64_t catalog_checkpoint_bytes(const struct catalog *catalog);
uint64_t catalog_log_pieces(const struct catalog *catalog);
/* NULL unless it has a file of this name, size and checksum. */
const struct catalog_file *catalog_find_file(const struct catalog *catalog, const struct manifest_file *file);
bool catalog_has_checkpoint(const struct catalog *catalog, const struct piece_list *list);
bool catalog_has_log(const struct catalog *catalog, const struct piece_list *list);
/* Extends the last span of the log to the last piece of its run that is listed, readable or not. */
void catalog_log_extend(struct catalog *catalog, const struct piece_list *list);
/* Sets is_needed[i] for the entries of the list that the backup consists of. */
void catalog_mark(const struct catalog *catalog, const struct piece_list *list, bool *is_needed);

void log_piece_header_store(const struct log_piece *piece, uint8_t ret_header[LOG_PIECE_HEADER_BYTES]);
/* Borrows the bytes. CORRUPT, or FORMAT. */
MUST_CHECK enum errc log_piece_decode(struct slice bytes, struct log_piece *ret, struct error *e);

#endif
