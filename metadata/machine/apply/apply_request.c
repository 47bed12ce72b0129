/*
 * Commands that carry the name of their request (client, number): done once, however often they come.
 *
 *   table CLIENT   client id -> a small number, and the index at which it was last noted
 *   table REQUEST  that number, request number modulo REQUESTS_KEPT -> request number, result
 *
 * A command that is decided OK leaves its result in its slot, in the batch of its effects, and takes the place of the
 * request that came REQUESTS_KEPT before it. The same name again is answered from there and changes nothing. A refused
 * command leaves nothing: it had no effect, and its answer was lost, so deciding it anew is as good; a client that has sent
 * it more than once takes no refusal for the last word (gateway/data/metadata_client.c). A name whose slot holds a later
 * request is too old to tell: STALE. The CLIENTS_KEPT clients noted last are remembered.
 *
 * Names grow, so a number above all that a client has had is new without a look at the map. What the machine remembers
 * for that (`highest`) is read from the slots at a client's first command after an open, and decides nothing.
 */
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "metadata/machine/machine_state.h"

#define NOTED_EVERY 4096 /* indices between two notes of a client that is at work */

static void client_key(struct key *key, const uint8_t id[META_CLIENT_BYTES])
{
    key_table_raw(key, TABLE_CLIENT, id, META_CLIENT_BYTES);
}

static void slot_key(struct key *key, uint32_t client, uint32_t slot)
{
    key_begin(key, TABLE_REQUEST);
    key_u32(key, client);
    key_u32(key, slot);
}

struct client_number {
    uint8_t id[META_CLIENT_BYTES];
    uint32_t number;
};

static struct client_slot *client_find(struct machine *m, const uint8_t id[META_CLIENT_BYTES])
{
    const struct client_number *found = id_table_find(&m->client_numbers, id);
    return found != NULL ? &m->clients[found->number] : NULL;
}

/* Gives the number to the client, and returns its slot, which is otherwise zero. */
static struct client_slot *client_place(struct machine *m, const uint8_t id[META_CLIENT_BYTES], uint32_t number)
{
    if (number >= m->client_count) {
        m->clients = mem_realloc(m->clients, (number + 1) * sizeof(*m->clients));
        memset(&m->clients[m->client_count], 0, (number + 1 - m->client_count) * sizeof(*m->clients));
        m->client_count = number + 1;
    }
    struct client_number *entry = id_table_put(&m->client_numbers, id, sizeof(*entry));
    entry->number = number;
    m->clients[number] = (struct client_slot){ .highest_known = false };
    memcpy(m->clients[number].id, id, META_CLIENT_BYTES);
    return &m->clients[number];
}

enum errc machine_clients_load(struct machine *m, struct error *e)
{
    struct kv *kv = m->kv;
    struct key first, end;
    key_begin(&first, TABLE_CLIENT);
    key_begin(&end, TABLE_CLIENT + 1);
    struct kv_iterator *it = kv->vt->iterate(kv, key_slice(&first), key_slice(&end));
    enum errc rc = ERRC_OK;
    for (kv->vt->iterator_seek(it, key_slice(&first)); rc == ERRC_OK && kv->vt->iterator_valid(it);
         kv->vt->iterator_next(it)) {
        struct slice key = kv->vt->iterator_key(it);
        struct client_record record;
        rc = record_client_decode(kv->vt->iterator_value(it), &record);
        if (rc != ERRC_OK || key.len != 1 + META_CLIENT_BYTES || record.number >= CLIENTS_KEPT) {
            rc = record_error(e, rc != ERRC_OK ? rc : ERRC_CORRUPT, "a client");
            break;
        }
        client_place(m, key.data + 1, record.number)->noted_index = record.noted_index;
    }
    rc = rc == ERRC_OK ? kv->vt->iterator_error(it, e) : rc;
    kv->vt->iterator_destroy(it);
    return rc;
}

/* The highest number in the slots of a client that has not been heard of since the open. */
static enum errc highest_read(struct machine *m, struct client_slot *client, struct error *e)
{
    struct kv *kv = m->kv;
    struct key first, end;
    uint32_t number = (uint32_t)(client - m->clients);
    slot_key(&first, number, 0);
    slot_key(&end, number + 1, 0);
    struct kv_iterator *it = kv->vt->iterate(kv, key_slice(&first), key_slice(&end));
    enum errc rc = ERRC_OK;
    for (kv->vt->iterator_seek(it, key_slice(&first)); rc == ERRC_OK && kv->vt->iterator_valid(it);
         kv->vt->iterator_next(it)) {
        struct request_record record;
        rc = record_request_decode(kv->vt->iterator_value(it), &record);
        if (rc != ERRC_OK) {
            rc = record_error(e, rc, "a request");
            break;
        }
        client->highest = record.number > client->highest ? record.number : client->highest;
    }
    rc = rc == ERRC_OK ? kv->vt->iterator_error(it, e) : rc;
    kv->vt->iterator_destroy(it);
    client->highest_known = rc == ERRC_OK;
    return rc;
}

enum errc request_find(struct apply *a, const struct meta_request *request, struct slice *ret_result)
{
    struct machine *m = a->m;
    struct client_slot *client = client_find(m, request->client);
    *ret_result = slice_of(NULL, 0);
    if (client == NULL) {
        return ERRC_OK;
    }
    if (!client->highest_known) {
        enum errc rc = highest_read(m, client, a->e);
        if (rc != ERRC_OK) {
            return rc;
        }
    }
    if (request->number > client->highest) {
        return ERRC_OK;
    }
    struct key key;
    struct request_record record;
    struct enc *value = machine_scratch(m);
    slot_key(&key, (uint32_t)(client - m->clients), (uint32_t)(request->number % REQUESTS_KEPT));
    enum errc rc = apply_get(a, &key, value);
    if (rc == ERRC_NOT_FOUND) {
        return ERRC_OK;
    }
    rc = rc == ERRC_OK ? record_request_decode(enc_slice(value), &record) : rc;
    if (rc != ERRC_OK) {
        return a->e->code != ERRC_OK ? rc : record_error(a->e, rc, "a request");
    }
    if (record.number == request->number) {
        *ret_result = record.result;
    } else if (record.number > request->number) {
        apply_outcome(a, META_STALE);
    }
    return ERRC_OK;
}

static void client_put(struct apply *a, const struct client_slot *client)
{
    struct key key;
    struct enc *value = machine_record(a->m);
    const struct client_record record = { (uint32_t)(client - a->m->clients), client->noted_index };
    client_key(&key, client->id);
    record_client_encode(value, &record);
    apply_put(a, &key, value);
}

/* Forgets the client that was noted longest ago, and returns its number. */
static uint32_t client_evict(struct apply *a)
{
    struct machine *m = a->m;
    struct key first, end;
    uint32_t number = 0;
    for (uint32_t i = 1; i < m->client_count; i++) {
        number = m->clients[i].noted_index < m->clients[number].noted_index ? i : number;
    }
    id_table_remove(&m->client_numbers, m->clients[number].id);
    client_key(&first, m->clients[number].id);
    apply_delete(a, &first);
    slot_key(&first, number, 0);
    slot_key(&end, number + 1, 0);
    m->kv->vt->batch_delete_range(m->batch, key_slice(&first), key_slice(&end));
    return number;
}

static struct client_slot *client_add(struct apply *a, const uint8_t id[META_CLIENT_BYTES])
{
    struct machine *m = a->m;
    const unsigned kept = atomic_load(&m->level) >= LEVEL_LARGE ? CLIENTS_KEPT : SMALL_CLIENTS_KEPT;
    struct client_slot *client = client_place(m, id, m->client_count < kept ? m->client_count : client_evict(a));
    client->highest_known = true;
    return client;
}

void request_keep(struct apply *a, const struct meta_request *request)
{
    struct machine *m = a->m;
    ASSERT(apply_ok(a)); /* a refusal is no last word: the same request may be decided anew */
    struct client_slot *client = client_find(m, request->client);
    bool known = client != NULL;
    struct key key;
    client = known ? client : client_add(a, request->client);
    if (!known || a->index - client->noted_index >= NOTED_EVERY) {
        client->noted_index = a->index;
        client_put(a, client);
    }
    client->highest = request->number > client->highest ? request->number : client->highest;
    struct enc *result = machine_scratch(m);
    meta_result_encode(result, &a->result);
    const struct request_record record = { request->number, enc_slice(result) };
    struct enc *value = machine_record(m);
    record_request_encode(value, &record);
    slot_key(&key, (uint32_t)(client - m->clients), (uint32_t)(request->number % REQUESTS_KEPT));
    apply_put(a, &key, value);
}
