/* remote_store - keeps pieces as objects in a bucket of another S3 service. Thread: one that may block. */
#ifndef FEATURES_BACKUP_REMOTE_STORE_H
#define FEATURES_BACKUP_REMOTE_STORE_H

#include "features/backup/piece_store.h"
#include "features/remote/backup_list.h"

struct s3_call;

struct remote_store {
    struct piece_store pieces;
    const char *bucket;
    char folder[S3_TEXT_BYTES + ID_HEX_BYTES + sizeof(BACKUP_PIECES_FOLDER)];
    enum errc (*run)(void *connection, struct s3_call *call, struct error *e); /* fails unless the answer is a success */
    void *connection;
};

/* The caller sets `bucket`, `run` and `connection`, and ends it with piece_store_done(). The prefix is empty, or ends with a slash. */
void remote_store_init(struct remote_store *store, const char *prefix, const struct credentials *credentials);
#define REMOTE_STORE_KEY_BYTES (sizeof(((struct remote_store *)NULL)->folder) + (size_t)2 * PIECE_NAME_BYTES)
struct slice remote_store_key(const struct remote_store *store, struct piece_name name, char room[REMOTE_STORE_KEY_BYTES]);
MUST_CHECK enum errc remote_store_delete(struct remote_store *store, struct piece_name name, struct error *e);
/* The name under which operators see the backup with this catalog. */
struct backup_label remote_store_label(struct piece_name catalog);

#endif
