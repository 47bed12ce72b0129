/*
 * The list of keys of a job that is being prepared: it comes in several requests, the last of which lets the job run.
 *
 * Each says how many keys came before it, so that one which is sent again is not taken twice.
 */
#include "common/base/bytes.h"
#include "features/identity/store/users_change.h"
#include "gateway/s3/s3_name.h"
#include "gateway/s3/version_id.h"
#include "server/admin/buckets/admin_job.h"
#include "server/server.h"

#define LIST_RANGES 8
#define PIECES_MAX (META_JOB_CHANGES_MAX - 1 - LIST_RANGES) /* of one request; a body of 1 MiB has fewer bytes than they hold */
#define ENTRY_BYTES_MAX (KEY_BYTES_MAX + META_FOREIGN_ID_BYTES_MAX + 32)

struct rows {
    struct job_head head;
    uint32_t count;
    struct meta_job_change changes[META_JOB_CHANGES_MAX - 1];
    struct enc values[META_JOB_CHANGES_MAX - 1];
};

static struct enc *row_add(struct rows *rows, enum meta_job_kind kind, uint64_t id)
{
    rows->changes[rows->count] = (struct meta_job_change){ META_ROW_PUT, { .kind = (uint8_t)kind, .id = id }, 0 };
    return &rows->values[rows->count++];
}

/* Only a bucket with imports, or with replicas of them, has another store's ids. Its sequence numbers leave room for those. */
static bool version_read(struct server *server, const struct job_head *head, struct slice text, struct job_entry *entry)
{
    if (version_id_decode(server->admin.version_cipher, text, &entry->version) == ERRC_OK) {
        return true;
    }
    entry->foreign_id = text;
    return head->below_seq >= META_IMPORT_PLACE_END && voter_level(server->voter) >= META_MIGRATION_LEVEL &&
           version_id_find(server->admin.version_cipher, text, &entry->version) == ERRC_OK;
}

static unsigned entry_read(struct server *server, json_t *json, const struct job_head *head, struct job_entry *ret, struct error *e)
{
    const uint64_t number = head->total + 1;
    const char *key, *version = "";
    if (json_unpack(json, "{s:s,s?s!}", "key", &key, "version_id", &version) != 0) {
        return server_fail(e, 400,
                           "each item of \"keys\" must have the string \"key\", optionally the string \"version_id\", and nothing else");
    }
    *ret = (struct job_entry){ .key = slice_str(key), .has_version = version[0] != '\0' };
    if (!s3_key_valid(ret->key)) {
        return identity_fail(e, 400, "key number %llu of the list is empty, longer than 1024 bytes, or invalid",
                             (unsigned long long)number);
    }
    if (ret->has_version && !version_read(server, head, slice_str(version), ret)) {
        return identity_fail(e, 400,
                             "key number %llu of the list has an invalid version id: the third column must be empty or a version id of "
                             "this store, not '%.40s'",
                             (unsigned long long)number, version);
    }
    return 200;
}

static unsigned pieces_make(struct server *server, uint64_t job, const json_t *keys, struct rows *rows, struct error *e)
{
    struct enc *piece = NULL;
    uint64_t in_piece = 0;
    for (size_t i = 0; i < json_array_size(keys); i++, in_piece++) {
        struct job_entry entry;
        unsigned status = entry_read(server, json_array_get(keys, i), &rows->head, &entry, e);
        if (status != 200) {
            return status;
        }
        if (piece == NULL || in_piece == JOB_LIST_PIECE_KEYS_MAX || piece->len + ENTRY_BYTES_MAX > META_JOB_BYTES_MAX) {
            if (rows->count == PIECES_MAX || rows->head.pieces == JOB_LIST_PIECES_MAX) {
                return server_fail(e, 400, rows->count == PIECES_MAX ? "too many keys in one request"
                                   : "the list is too long for one job: split it");
            }
            piece = row_add(rows, META_JOB_LIST, job_piece_id(job, ++rows->head.pieces));
            in_piece = 0;
        }
        job_entry_append(piece, &entry);
        rows->head.total++;
    }
    return 200;
}

/* One alone where the order counts, or a rate. */
static void ranges_make(uint64_t job, struct rows *rows)
{
    uint64_t pieces = rows->head.pieces;
    bool in_order = rows->head.rate > 0 || rows->head.kind == JOB_COPY || rows->head.kind == JOB_RESTORE;
    uint64_t most = in_order ? 1 : LIST_RANGES;
    uint64_t count = pieces < most ? pieces : most;
    for (unsigned i = 0; i < count; i++) {
        uint8_t first[sizeof(uint64_t)], last[sizeof(uint64_t)];
        store_be64(first, pieces * i / count);
        store_be64(last, pieces * (i + 1) / count);
        const struct job_range range = { .key = slice_of(first, sizeof(first)), .last = slice_of(last, sizeof(last)) };
        job_range_encode(row_add(rows, META_JOB_RANGE, job_range_id(job, i + 1)), &range);
    }
    rows->head.state = JOB_RUNNING;
}

static unsigned keys_take(const struct admin_query *query, const struct job_rows *job, struct error *e)
{
    const json_t *keys = json_object_get(query->body, "keys");
    struct rows rows = { .head = job->head };
    if (job->head.state != JOB_PREPARING) {
        return server_fail(e, 409, "the job no longer accepts keys");
    }
    if (!json_is_array(keys) || (uint64_t)json_integer_value(json_object_get(query->body, "before")) != job->head.total) {
        return server_fail(e, 400, "\"keys\" must be an array, and \"before\" the number of keys that the job already has");
    }
    unsigned status = pieces_make(query->server, job->number, keys, &rows, e);
    if (status == 200 && json_is_true(json_object_get(query->body, "last"))) {
        ranges_make(job->number, &rows);
    }
    for (uint32_t i = 0; i < rows.count; i++) {
        rows.changes[i].job.value = enc_slice(&rows.values[i]);
    }
    status = status == 200 ? admin_job_put(query->server, job, &rows.head, rows.changes, rows.count, e) : status;
    for (uint32_t i = 0; i < rows.count; i++) {
        enc_free(&rows.values[i]);
    }
    return status;
}

unsigned admin_job_keys(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct admin_job_view *view;
    unsigned status = admin_job_get(query->server, admin_job_number(query), &view, e);
    status = status == 200 ? keys_take(query, &view->job, e) : status;
    admin_job_end(view);
    return status == 200 ? admin_job_answer(query->server, admin_job_number(query), ret_json, e) : status;
}
