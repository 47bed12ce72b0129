/*
 *   FINDING the terms, and what has changed -> (they name more) FINDING -> done
 *      '- no index: (another revision) READING, page by page -> FINDING, for the revision -> done
 *                                        ^ changed meanwhile ----------'
 */
#include "features/identity/store/users_read.h"

#include "common/base/assert.h"
#include "common/base/digest.h"
#include "common/base/mem.h"
#include "common/io/log.h"

#define ATTEMPTS_MAX 8
#define PAGE_ARENA_BYTES (4u << 20)

_Static_assert(IDENTITY_TERM_BYTES == META_IDENTITY_TERM_BYTES && IDENTITY_TERMS_MAX <= META_IDENTITY_TERMS_MAX, "terms fit commands");

void identity_record_key(const struct credentials *credentials, uint8_t ret_key[SEALED_BOX_KEY_BYTES])
{
    credentials_derive(credentials, "identity records", ret_key, SEALED_BOX_KEY_BYTES);
}

struct identity_set *users_set_create(const struct credentials *credentials, struct principal *root, const struct identity_source *source)
{
    uint8_t key[SHA256_BYTES], mark[SHA256_BYTES];
    struct identity_set_config config = { .root = root, .source = source != NULL ? *source : (struct identity_source){ .fetch = NULL } };
    credentials_derive(credentials, "session tokens", config.token_key, sizeof(config.token_key));
    credentials_derive(credentials, "mark of root", key, sizeof(key));
    hmac_sha256(slice_of(key, sizeof(key)), slice_str(credentials->secret_key), mark);
    memcpy(config.root_mark, mark, sizeof(config.root_mark));
    config.root_key = identity_term_key(slice_str(credentials->access_key));
    struct identity_set *set = identity_set_create(&config);
    mem_wipe(key, sizeof(key));
    mem_wipe(&config, sizeof(config));
    return set;
}

static void set_lock(struct users_read *read)
{
    if (read->lock != NULL) {
        (void)pthread_mutex_lock(read->lock);
    }
}

static void set_unlock(struct users_read *read)
{
    if (read->lock != NULL) {
        (void)pthread_mutex_unlock(read->lock);
    }
}

static void ask(struct users_read *read, const struct meta_query *query, void (*done)(struct meta_op *op))
{
    arena_init(&read->arena, PAGE_ARENA_BYTES);
    meta_op_init(&read->op, read->executor, &read->arena, done, read);
    read->op.deadline_ns = read->deadline_ns;
    meta_query(read->meta, &read->op, query);
}

static void answer_end(struct users_read *read)
{
    meta_op_release(&read->op);
    arena_done(&read->arena);
}

/* ---- records ---- */

/* Outside the lock: policies take their time. */
static void entries_open(struct users_read *read, const struct meta_identities_reply *page)
{
    uint8_t key[SEALED_BOX_KEY_BYTES];
    identity_record_key(read->credentials, key);
    for (uint32_t i = 0; i < page->count; i++) {
        struct identity_entry *entry = identity_entry_open(page->identities[i].access_key, page->identities[i].record, key);
        if (entry != NULL && entry->is_unreadable && read->lock != NULL) { /* of who serves requests: verbs show it */
            LOG_ERROR(log_event("identity_unusable"), log_text("kind", identity_kind_text(entry->identity->kind)),
                      log_slice("name", entry->identity->name),
                      log_text("reason", entry->identity->damage != ERRC_OK ? errc_text(entry->identity->damage) : "a policy of its own"));
        }
        enc_raw(&read->entries, &entry, entry != NULL ? sizeof(entry) : 0);
    }
    mem_wipe(key, sizeof(key));
}

/* set NULL: they are dropped. */
static void entries_give(struct users_read *read, struct identity_set *set, struct enc *further)
{
    for (size_t at = 0; at < read->entries.len; at += sizeof(struct identity_entry *)) {
        struct identity_entry *entry;
        memcpy(&entry, read->entries.data + at, sizeof(entry));
        if (set != NULL) {
            identity_set_add(set, entry, further);
        }
        identity_entry_unref(entry);
    }
    enc_reset(&read->entries);
}

static void read_end(struct users_read *read, enum errc status)
{
    entries_give(read, NULL, NULL);
    enc_free(&read->entries);
    enc_free(&read->terms);
    if (status != ERRC_OK) {
        set_lock(read);
        identity_set_unwant(read->set);
        set_unlock(read);
    }
    read->status = status;
    read->done(read);
}

/* True: it has ended. */
static bool answer_failed(struct users_read *read)
{
    const enum errc status = read->op.status;
    if (status != ERRC_OK) {
        (void)error_set(&read->error, status, "reading identities: %s",
                        read->op.error.code != ERRC_OK ? read->op.error.text : errc_text(status));
        answer_end(read);
        read_end(read, status);
    }
    return status != ERRC_OK;
}

/* ---- without an index ---- */

static void find_ask(struct users_read *read);
static void page_ask(struct users_read *read);

static void on_page(struct meta_op *op)
{
    struct users_read *read = op->data;
    if (answer_failed(read)) {
        return;
    }
    const uint32_t count = op->identities.count;
    entries_open(read, &op->identities);
    if (count > 0) {
        struct slice last = op->identities.identities[count - 1].access_key;
        ASSERT(last.len <= sizeof(read->last));
        memcpy(read->last, last.data, last.len);
        read->last_len = last.len;
    }
    answer_end(read);
    (count > 0 ? page_ask : find_ask)(read); /* a page may be short: only an empty one is behind the last */
}

static void page_ask(struct users_read *read)
{
    ask(read, &(struct meta_query){ .type = META_QRY_IDENTITIES, .name = slice_of(read->last, read->last_len) }, on_page);
}

static void all_read(struct users_read *read, uint64_t revision)
{
    set_lock(read);
    if (read->reads_all && revision == read->revision) {
        identity_set_advance(read->set, revision, NULL);
        entries_give(read, read->set, NULL);
        identity_set_make_whole(read->set);
    }
    const bool is_known = identity_set_is_whole(read->set) && identity_set_revision(read->set) == revision;
    set_unlock(read);
    if (is_known || read->attempts++ == ATTEMPTS_MAX) {
        read_end(read,
                 is_known ? ERRC_OK : error_set(&read->error, ERRC_UNAVAILABLE, "identities are being changed concurrently: try again"));
        return;
    }
    entries_give(read, NULL, NULL);
    read->reads_all = true;
    read->revision = revision;
    read->last_len = 0;
    page_ask(read);
}

static void on_revision(struct meta_op *op)
{
    struct users_read *read = op->data;
    if (!answer_failed(read)) {
        struct dec dec = dec_of(op->setting.value);
        const uint64_t revision = op->setting.outcome == META_OK ? dec_uint(&dec) : 0;
        answer_end(read);
        all_read(read, revision);
    }
}

/* ---- by terms ---- */

static void found_take(struct users_read *read, const struct meta_identity_find_reply *reply)
{
    struct enc rest = ENC_INIT;
    const size_t said_bytes = (size_t)reply->answered * IDENTITY_TERM_BYTES;
    const struct slice answered = slice_of(read->terms.data, said_bytes < read->terms.len ? said_bytes : read->terms.len);
    const struct slice open = slice_skip(enc_slice(&read->terms), answered.len);
    enc_raw(&rest, open.data, open.len);
    entries_give(read, NULL, NULL); /* of pages, if the index has just become whole */
    read->reads_all = false;
    entries_open(read, &reply->found);
    set_lock(read);
    identity_set_advance(read->set, reply->revision, reply->all_changed ? NULL : &reply->changed);
    entries_give(read, read->set, &rest);
    identity_set_answered(read->set, answered);
    set_unlock(read);
    enc_free(&read->terms);
    read->terms = rest;
}

static void on_found(struct meta_op *op)
{
    struct users_read *read = op->data;
    if (op->status == ERRC_FORMAT) { /* a voter of before */
        answer_end(read);
        read->is_indexed = false;
        ask(read, &(struct meta_query){ .type = META_QRY_SETTING, .name = slice_str(META_SETTING_IDENTITIES) }, on_revision);
        return;
    }
    if (answer_failed(read)) {
        return;
    }
    const uint64_t revision = op->identity_find.revision;
    read->is_indexed = op->identity_find.is_indexed;
    if (read->is_indexed) {
        found_take(read, &op->identity_find);
    }
    answer_end(read);
    if (!read->is_indexed) {
        all_read(read, revision);
    } else if (read->terms.len > 0) {
        find_ask(read);
    } else {
        read_end(read, ERRC_OK);
    }
}

static void find_ask(struct users_read *read)
{
    const size_t most = (size_t)META_IDENTITY_FIND_MAX * IDENTITY_TERM_BYTES;
    const struct meta_query query = { .type = META_QRY_IDENTITY_FIND, .from = identity_set_revision(read->set), /* only we change that */
                                      .ids = slice_of(read->terms.data, read->terms.len < most ? read->terms.len : most) };
    ask(read, &query, on_found);
}

void users_read_start(struct users_read *read)
{
    read->error = (struct error)ERROR_INIT;
    read->terms = read->entries = (struct enc)ENC_INIT;
    read->reads_all = false;
    read->attempts = 0;
    set_lock(read);
    identity_set_wanted_take(read->set, &read->terms);
    set_unlock(read);
    find_ask(read);
}
