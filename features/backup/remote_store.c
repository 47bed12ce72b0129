#include "features/backup/remote_store.h"

#include "common/base/hex.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "features/remote/remote_answer.h"
#include "features/remote/remote_listing.h"
#include "features/remote/s3_link.h"

#include <stdlib.h>

#define NAME_DIGITS ((size_t)2 * PIECE_NAME_BYTES)

static void name_format(struct piece_name name, char ret_text[NAME_DIGITS + 1])
{
    uint8_t bytes[PIECE_NAME_BYTES];
    piece_name_encode(name, bytes);
    hex_encode(bytes, sizeof(bytes), ret_text);
}

struct backup_label remote_store_label(struct piece_name catalog)
{
    char text[NAME_DIGITS + 1];
    name_format(catalog, text);
    return backup_label_of_piece(text);
}

struct slice remote_store_key(const struct remote_store *store, struct piece_name name, char room[REMOTE_STORE_KEY_BYTES])
{
    name_format(name, stpcpy(room, store->folder));
    return slice_str(room);
}

static enum errc piece_request(struct piece_store *pieces, const char *method, struct piece_name name, struct slice body,
                               struct enc *ret_body, struct error *e)
{
    struct remote_store *store = container_of(pieces, struct remote_store, pieces);
    char key[REMOTE_STORE_KEY_BYTES];
    S3_CALL(call, method, slice_str(store->bucket), remote_store_key(store, name, key));
    call.body = body;
    call.result_header = body.len > 0 ? "etag" : NULL;
    const enum errc rc = store->run(store->connection, &call, e);
    if (rc == ERRC_OK && ret_body != NULL) {
        enc_raw(ret_body, call.answer.data, call.answer.len);
    }
    return rc;
}

static enum errc store_put(struct piece_store *pieces, struct piece_name name, struct slice box, struct error *e)
{
    return piece_request(pieces, "PUT", name, box, NULL, e);
}

/* A refusal must not pass for a damaged piece, which readers skip. */
static enum errc store_get(struct piece_store *pieces, struct piece_name name, struct enc *ret_box, struct error *e)
{
    struct error why = ERROR_INIT;
    const enum errc rc = piece_request(pieces, "GET", name, SLICE_EMPTY, ret_box, &why);
    return rc == ERRC_OK ? rc : error_set(e, rc == ERRC_NOT_FOUND ? rc : ERRC_UNAVAILABLE, "%s", why.text);
}

enum errc remote_store_delete(struct remote_store *store, struct piece_name name, struct error *e)
{
    return piece_request(&store->pieces, "DELETE", name, SLICE_EMPTY, NULL, e);
}

static void page_add(struct remote_store *store, const struct remote_page *page)
{
    struct piece_list *list = &store->pieces.list;
    const struct slice folder = slice_str(store->folder);
    list->entries = mem_realloc(list->entries, (list->count + page->count + 1) * sizeof(*list->entries));
    for (uint32_t i = 0; i < page->count; i++) {
        const struct slice key = page->entries[i].key;
        uint8_t name[PIECE_NAME_BYTES];
        if (key.len == folder.len + NAME_DIGITS && slice_starts(key, folder) &&
            hex_decode((const char *)key.data + folder.len, NAME_DIGITS, name) && (name[0] == PIECE_CATALOG || name[0] == PIECE_FILE)) {
            list->entries[list->count++] = (struct piece_entry){ piece_name_decode(name), .is_readable = true };
        }
    }
}

static int entry_order(const void *a, const void *b)
{
    return piece_name_compare(((const struct piece_entry *)a)->name, ((const struct piece_entry *)b)->name);
}

static enum errc store_list(struct piece_store *pieces, struct error *e)
{
    struct remote_store *store = container_of(pieces, struct remote_store, pieces);
    struct remote_listing listing = { .bucket = slice_str(store->bucket), .prefix = slice_str(store->folder), .uses_tokens = true };
    REMOTE_SCRATCH(markers);
    pieces->list.count = 0;
    for (bool has_more = true; has_more;) {
        REMOTE_SCRATCH(arena);
        S3_CALL(call, "GET", listing.bucket, SLICE_EMPTY);
        struct remote_page page;
        remote_listing_ask(&listing, &call);
        if (store->run(store->connection, &call, e) != ERRC_OK ||
            remote_listing_read(&listing, enc_slice(&call.answer), &arena, &page, e) != ERRC_OK) {
            return e->code;
        }
        page_add(store, &page);
        has_more = remote_listing_advance(&listing, &page, &markers);
    }
    qsort(pieces->list.entries, pieces->list.count, sizeof(*pieces->list.entries), entry_order);
    return ERRC_OK;
}

void remote_store_init(struct remote_store *store, const char *prefix, const struct credentials *credentials)
{
    static const struct piece_store_vt vt = { store_put, store_get, store_list };
    char cluster[ID_HEX_BYTES];
    piece_store_init(&store->pieces, &vt, env_real(), credentials);
    id_hex(credentials->cluster.bytes, cluster);
    (void)snprintf(store->folder, sizeof(store->folder), "%s%s" BACKUP_PIECES_FOLDER, prefix, cluster);
}
