/*
 * piece_store - a place for the encrypted pieces of metadata backups. A name always stands for the same contents.
 *
 * Thread: one at a time; calls block.
 */
#ifndef FEATURES_BACKUP_PIECE_STORE_H
#define FEATURES_BACKUP_PIECE_STORE_H

#include "common/base/crypto/sealed_box.h"
#include "common/secrets/credentials.h"

#define PIECE_BYTES_MAX      (4u << 20) /* as stored */
#define PIECE_TEXT_BYTES_MAX (PIECE_BYTES_MAX - SEALED_BOX_NONCE_BYTES - SEALED_BOX_TAG_BYTES)
#define PIECE_NAME_BYTES     12
#define PIECE_RUN_MAX        ((UINT64_C(1) << 56) - 1)

enum piece_kind { PIECE_CATALOG = 1, PIECE_LOG, PIECE_FILE };

struct piece_name {
    uint8_t kind;
    uint64_t run; /* of one writer, such as one leader's term of office */
    uint32_t number;
};

/* Pieces with consecutive numbers. */
struct piece_span {
    uint64_t run;
    uint32_t first, count;
};

struct piece_entry {
    struct piece_name name;
    bool is_readable; /* false: too few of its shards were found */
};

struct piece_list {
    struct piece_entry *entries; /* sorted by name */
    size_t count;
    unsigned silent_disks; /* that may hold more */
};

struct piece_store;

struct piece_store_vt {
    /* The piece is durable if this succeeds, and may exist if it fails. */
    enum errc (*put)(struct piece_store *store, struct piece_name name, struct slice box, struct error *e);
    /* Appends a piece of the latest listing. CORRUPT or NOT_FOUND: another attempt will not help. */
    enum errc (*get)(struct piece_store *store, struct piece_name name, struct enc *ret_box, struct error *e);
    /* Replaces store->list. */
    enum errc (*list)(struct piece_store *store, struct error *e);
};

struct piece_store {
    const struct piece_store_vt *vt;
    struct env *env;
    struct cluster_id cluster;
    uint8_t key[SEALED_BOX_KEY_BYTES];
    struct piece_list list;
};

void piece_name_encode(struct piece_name name, uint8_t ret_bytes[PIECE_NAME_BYTES]); /* the bytes sort like the names */
struct piece_name piece_name_decode(const uint8_t bytes[PIECE_NAME_BYTES]);
int piece_name_compare(struct piece_name a, struct piece_name b);

void piece_store_init(struct piece_store *store, const struct piece_store_vt *vt, struct env *env, const struct credentials *credentials);
void piece_store_done(struct piece_store *store);
MUST_CHECK enum errc piece_put(struct piece_store *store, struct piece_name name, struct slice text, struct error *e);
/* Replaces the contents of `ret_text`. DENIED: the key is wrong, or the piece was changed. */
MUST_CHECK enum errc piece_get(struct piece_store *store, struct piece_name name, struct enc *ret_text, struct error *e);
/* A run that sorts after those of the latest listing. */
uint64_t piece_run_next(const struct piece_store *store);

/* The position of the first entry that is not before `name`. */
size_t piece_list_seek(const struct piece_list *list, struct piece_name name);
/* How many pieces at the start of the span can be read. */
uint32_t piece_list_readable(const struct piece_list *list, enum piece_kind kind, struct piece_span span);

#endif
