#include "features/backup/piece_store.h"

#include "common/base/assert.h"
#include "common/base/mem.h"

#include <sys/param.h>

#define RUN_RANDOM_BITS 22

void piece_name_encode(struct piece_name name, uint8_t ret_bytes[PIECE_NAME_BYTES])
{
    ASSERT(name.run <= PIECE_RUN_MAX);
    store_be64(ret_bytes, name.run);
    ret_bytes[0] = name.kind;
    store_be32(ret_bytes + 8, name.number);
}

struct piece_name piece_name_decode(const uint8_t bytes[PIECE_NAME_BYTES])
{
    return (struct piece_name){ bytes[0], load_be64(bytes) & PIECE_RUN_MAX, load_be32(bytes + 8) };
}

int piece_name_compare(struct piece_name a, struct piece_name b)
{
    uint8_t left[PIECE_NAME_BYTES], right[PIECE_NAME_BYTES];
    piece_name_encode(a, left);
    piece_name_encode(b, right);
    return memcmp(left, right, PIECE_NAME_BYTES);
}

void piece_store_init(struct piece_store *store, const struct piece_store_vt *vt, struct env *env, const struct credentials *credentials)
{
    *store = (struct piece_store){ .vt = vt, .env = env, .cluster = credentials->cluster };
    credentials_derive(credentials, "metadata backup", store->key, sizeof(store->key));
}

void piece_store_done(struct piece_store *store)
{
    mem_free(store->list.entries);
    mem_wipe(store, sizeof(*store));
}

enum errc piece_put(struct piece_store *store, struct piece_name name, struct slice text, struct error *e)
{
    uint8_t label[PIECE_NAME_BYTES], nonce[SEALED_BOX_NONCE_BYTES];
    struct enc box = ENC_INIT;
    ASSERT(text.len > 0 && text.len <= PIECE_TEXT_BYTES_MAX);
    piece_name_encode(name, label);
    env_random(store->env, nonce, sizeof(nonce));
    sealed_box_close(store->key, nonce, slice_of(label, sizeof(label)), text, &box);
    const enum errc rc = store->vt->put(store, name, enc_slice(&box), e);
    enc_free(&box);
    return rc;
}

enum errc piece_get(struct piece_store *store, struct piece_name name, struct enc *ret_text, struct error *e)
{
    uint8_t label[PIECE_NAME_BYTES];
    struct enc box = ENC_INIT;
    piece_name_encode(name, label);
    enc_reset(ret_text);
    enum errc rc = store->vt->get(store, name, &box, e);
    if (rc == ERRC_OK && sealed_box_open(store->key, slice_of(label, sizeof(label)), enc_slice(&box), ret_text) != ERRC_OK) {
        rc = error_set(e, ERRC_DENIED, "a piece of the backup cannot be decrypted: the key is wrong, or the piece was changed");
    }
    enc_free(&box);
    return rc;
}

/* The clock orders it after runs on offline disks too, and the random part keeps it apart from them if the clock is wrong. */
uint64_t piece_run_next(const struct piece_store *store)
{
    const uint64_t seconds_max = PIECE_RUN_MAX >> RUN_RANDOM_BITS;
    uint64_t seconds = env_wall_ms(store->env) / 1000;
    for (size_t i = 0; i < store->list.count; i++) {
        seconds = MAX(seconds, (store->list.entries[i].name.run >> RUN_RANDOM_BITS) + 1);
    }
    uint32_t random = 0;
    env_random(store->env, &random, sizeof(random));
    return MIN(seconds, seconds_max) << RUN_RANDOM_BITS | random >> (32 - RUN_RANDOM_BITS);
}

size_t piece_list_seek(const struct piece_list *list, struct piece_name name)
{
    size_t low = 0, high = list->count;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (piece_name_compare(list->entries[middle].name, name) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

uint32_t piece_list_readable(const struct piece_list *list, enum piece_kind kind, struct piece_span span)
{
    struct piece_name name = { (uint8_t)kind, span.run, span.first };
    for (size_t at = piece_list_seek(list, name); at < list->count && name.number - span.first < span.count; at++, name.number++) {
        if (!list->entries[at].is_readable || piece_name_compare(list->entries[at].name, name) != 0) {
            break;
        }
    }
    return name.number - span.first;
}
