#include "tests/lib/identity_voter.h"

#include "common/base/assert.h"
#include "common/base/bytes.h"
#include "common/rpc/rpc_schema.h"
#include "gateway/access/identity_entry.h"
#include "gateway/access/identity_term.h"

static void voter_call(struct rpc_channel *channel, struct rpc_call *call)
{
    struct identity_voter *voter = (struct identity_voter *)(void *)channel;
    struct arena arena;
    struct meta_query query;
    arena_init(&arena, 1u << 16);
    ASSERT(call->method == RPC_META_QUERY);
    ASSERT(meta_query_decode(call->head, &arena, &query) == ERRC_OK);
    (void)pthread_mutex_lock(&voter->lock);
    enum errc rc = voter->fail == ERRC_OK && voter->age == VOTER_OLDER && query.type >= META_QRY_IDENTITY_FIND ? ERRC_FORMAT : voter->fail;
    rc = rc == ERRC_OK ? machine_query(voter->machine.machine, call->head, false, &call->reply, NULL) : rc;
    voter->finds_asked += query.type == META_QRY_IDENTITY_FIND ? 1 : 0;
    voter->pages_asked += query.type == META_QRY_IDENTITIES ? 1 : 0;
    (void)pthread_mutex_unlock(&voter->lock);
    if (voter->answered != NULL) {
        voter->answered((enum meta_query_type)query.type);
    }
    arena_done(&arena);
    rpc_call_finish(call, rc);
}

void identity_voter_open(struct identity_voter *voter, enum identity_voter_age age, const uint8_t key[SEALED_BOX_KEY_BYTES])
{
    static const struct rpc_channel_vt vt = { voter_call };
    *voter = (struct identity_voter){ .channel.vt = &vt, .age = age };
    memcpy(voter->key, key, sizeof(voter->key));
    (void)pthread_mutex_init(&voter->lock, NULL);
    fixture_open(&voter->machine);
    fixture_level(&voter->machine, META_IDENTITY_LEVEL - 1);
    if (age == VOTER_INDEXED) {
        identity_voter_index(voter);
    }
}

void identity_voter_close(struct identity_voter *voter)
{
    fixture_close(&voter->machine);
    (void)pthread_mutex_destroy(&voter->lock);
}

static void step_apply(struct identity_voter *voter, enum meta_identity_step step, struct slice name, struct slice record)
{
    struct identity_terms terms = { .count = 0 };
    if (record.len > 0) {
        struct identity_entry *entry = identity_entry_open(name, record, voter->key);
        identity_terms_of(entry->identity, &terms);
        identity_entry_unref(entry);
    }
    const struct meta_command cmd = {
        .type = META_CMD_IDENTITY_SET,
        .identity_set = { .step = (uint8_t)step, .name = name, .record = step == META_IDENTITY_PUT ? record : SLICE_EMPTY, .check = true,
                          .term_count = terms.count, .terms = slice_of(terms.all, terms.count * sizeof(terms.all[0])),
                          .revision = voter->revision },
    };
    ASSERT(fixture_apply(&voter->machine, &cmd).outcome == META_OK);
}

static void record_write(struct identity_voter *voter, enum identity_kind kind, struct slice name, struct slice record)
{
    char text[IDENTITY_RECORD_NAME_BYTES];
    identity_record_name(kind, name, text);
    const struct meta_command older = { .type = META_CMD_IDENTITY_PUT,
                                        .identity_put = { .access_key = slice_str(text), .record = record, .remove = record.len == 0 } };
    (void)pthread_mutex_lock(&voter->lock);
    if (voter->age == VOTER_INDEXED) {
        step_apply(voter, record.len > 0 ? META_IDENTITY_PUT : META_IDENTITY_REMOVE, slice_str(text), record);
    } else {
        ASSERT(fixture_apply(&voter->machine, &older).outcome == META_OK);
    }
    voter->revision++;
    (void)pthread_mutex_unlock(&voter->lock);
}

void identity_voter_put(struct identity_voter *voter, const struct identity *identity)
{
    uint8_t nonce[SEALED_BOX_NONCE_BYTES] = { 0 };
    struct enc record = ENC_INIT;
    store_le64(nonce, voter->revision);
    ASSERT(identity_record_seal(identity, voter->key, nonce, &record) == ERRC_OK);
    record_write(voter, identity->kind, identity->name, enc_slice(&record));
    enc_free(&record);
}

void identity_voter_remove(struct identity_voter *voter, enum identity_kind kind, struct slice name)
{
    record_write(voter, kind, name, SLICE_EMPTY);
}

void identity_voter_index(struct identity_voter *voter)
{
    struct fixture *f = &voter->machine;
    struct meta_identities_reply page = { .count = 1 };
    struct meta_query query = { .type = META_QRY_IDENTITIES };
    (void)pthread_mutex_lock(&voter->lock);
    if (machine_level(f->machine) < META_IDENTITY_LEVEL) {
        fixture_level(f, META_IDENTITY_LEVEL);
    }
    while (page.count > 0) {
        ASSERT(meta_identities_reply_decode(fixture_query(f, &query), &f->arena, &page) == ERRC_OK);
        for (uint32_t i = 0; i < page.count; i++) {
            query.name = page.identities[i].access_key;
            step_apply(voter, META_IDENTITY_INDEX, query.name, page.identities[i].record);
        }
    }
    step_apply(voter, META_IDENTITY_INDEXED, SLICE_EMPTY, SLICE_EMPTY);
    voter->age = VOTER_INDEXED;
    (void)pthread_mutex_unlock(&voter->lock);
}
