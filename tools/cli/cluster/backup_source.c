#include "tools/cli/cluster/backup_source.h"

#include "common/base/base64.h"
#include "common/base/mem.h"

#include <string.h>
#include <time.h>

#define ROUTE            "/admin/v1/metadata/checkpoint"
#define POLL_NS          250000000
#define CHECKPOINT_POLLS 480
#define LAG_POLLS        20 /* for a follower to apply what the leader had applied */
#define PROBE_TIMEOUT_S  5
#define INVALID_TEXT     "the voter sent an invalid checkpoint response: check --admin, and try again"

static void poll_pause(void)
{
    const struct timespec pause = { .tv_nsec = POLL_NS };
    (void)nanosleep(&pause, NULL);
}

static uint64_t number_of(const json_t *json, const char *name)
{
    return (uint64_t)json_integer_value(json_object_get(json, name));
}

/* ---- which voter ---- */

enum candidate { CANDIDATE_UNUSABLE, CANDIDATE_LEADER, CANDIDATE_FOLLOWER };

/* The index alone proves nothing: a voter of another cluster, or one that a recovery left out, may have a higher one. */
static bool has_caught_up(const json_t *voter, const json_t *leader)
{
    return json_equal(json_object_get(voter, "leadership"), json_object_get(leader, "leadership")) &&
           number_of(voter, "wanted") >= number_of(leader, "wanted");
}

static enum candidate candidate_probe(const struct connection *all, unsigned address, const json_t *leader)
{
    struct connection one = connection_only(all, address);
    one.timeout_s = PROBE_TIMEOUT_S;
    for (unsigned i = 0; i < LAG_POLLS; i++) {
        struct error ignored = ERROR_INIT;
        json_t *json = NULL;
        if (admin_request(&one, "GET", ROUTE "/files", NULL, &json, &ignored) != ERRC_OK) {
            break;
        }
        const bool leads = json_is_true(json_object_get(json, "leader"));
        const bool is_current = has_caught_up(json, leader);
        json_decref(json);
        if (is_current) {
            return leads ? CANDIDATE_LEADER : CANDIDATE_FOLLOWER;
        }
        poll_pause();
    }
    return CANDIDATE_UNUSABLE;
}

/* The first follower, not any: each voter has files of its own, so only backups from the same voter are incremental. */
static void voter_choose(struct backup_source *source, const struct connection *all, const json_t *leader)
{
    enum candidate best = CANDIDATE_UNUSABLE;
    for (unsigned i = 0; i < all->admin_count && best != CANDIDATE_FOLLOWER; i++) {
        const enum candidate candidate = candidate_probe(all, i, leader);
        if (candidate > best) {
            best = candidate;
            source->connection = connection_only(all, i);
        }
    }
    source->is_direct = best != CANDIDATE_UNUSABLE;
}

/* ---- its checkpoint ---- */

static enum errc checkpoint_parse(json_t *json, struct backup *backup, struct error *e)
{
    const char *cluster = json_string_value(json_object_get(json, "cluster"));
    if (cluster == NULL || strlen(cluster) != BACKUP_CLUSTER_BYTES - 1 ||
        !backup_files_parse(json_object_get(json, "files"), false, backup)) {
        return error_set(e, ERRC_CORRUPT, INVALID_TEXT);
    }
    memcpy(backup->cluster, cluster, BACKUP_CLUSTER_BYTES);
    backup->index = number_of(json, "index");
    backup->term = number_of(json, "term");
    return ERRC_OK;
}

static enum errc checkpoint_await(const struct backup_source *source, const char *target, struct backup *backup, struct error *e)
{
    for (unsigned i = 0; i < CHECKPOINT_POLLS; i++) {
        json_t *json = NULL;
        enum errc rc = admin_request(&source->connection, "GET", target, NULL, &json, e);
        const bool is_ready = json_is_true(json_object_get(json, "ready"));
        if (is_ready) {
            rc = checkpoint_parse(json, backup, e);
        }
        json_decref(json);
        if (is_ready || rc != ERRC_OK) {
            return rc;
        }
        poll_pause();
    }
    return error_set(e, ERRC_TIMEOUT,
                     "the voters did not create a checkpoint within two minutes: check 'cairn metadata list', and try again");
}

enum errc backup_source_open(struct backup_source *source, const struct connection *connection, bool may_be_direct,
                             struct backup *ret_backup, struct error *e)
{
    json_t *json = NULL;
    *source = (struct backup_source){ .connection = *connection };
    enum errc rc = admin_request(connection, "GET", ROUTE, NULL, &json, e); /* only the leader knows what was acknowledged */
    if (rc != ERRC_OK) {
        return rc;
    }
    const uint64_t wanted = number_of(json, "wanted");
    if (may_be_direct && json_object_get(json, "leadership") != NULL) { /* an earlier release does not name it */
        voter_choose(source, connection, json);
    }
    json_decref(json);
    char *target = mem_format(ROUTE "%s?index=%llu", source->is_direct ? "/files" : "", (unsigned long long)wanted);
    rc = checkpoint_await(source, target, ret_backup, e);
    mem_free(target);
    source->index = ret_backup->index;
    return rc;
}

/* ---- its files ---- */

static enum errc base64_fetch(const struct backup_source *source, const char *target, struct enc *ret_bytes, struct error *e)
{
    json_t *json = NULL;
    const enum errc rc = admin_request(&source->connection, "GET", target, NULL, &json, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    const char *text = json_string_value(json_object_get(json, "bytes"));
    const size_t text_len = text != NULL ? strlen(text) : 0;
    uint8_t *bytes = enc_reserve(ret_bytes, base64_decoded_max(text_len) + 1);
    const bool is_valid = text != NULL && base64_decode(text, text_len, bytes, &ret_bytes->len);
    json_decref(json);
    return is_valid ? ERRC_OK : error_set(e, ERRC_CORRUPT, INVALID_TEXT);
}

enum errc backup_source_read(const struct backup_source *source, const char *name, uint64_t offset, struct enc *ret_bytes, struct error *e)
{
    char *escaped = admin_escape(name);
    char *target = mem_format(ROUTE "/%s?index=%llu&name=%s&offset=%llu", source->is_direct ? "bytes" : "piece",
                              (unsigned long long)source->index, escaped, (unsigned long long)offset);
    enc_reset(ret_bytes);
    const enum errc rc =
        source->is_direct ? admin_fetch(&source->connection, target, ret_bytes, e) : base64_fetch(source, target, ret_bytes, e);
    mem_free(target);
    mem_free(escaped);
    return rc;
}

void backup_source_renew(const struct backup_source *source, const struct backup_file *any_file)
{
    struct enc nothing = ENC_INIT;
    struct error e = ERROR_INIT;
    const enum errc ignored = backup_source_read(source, any_file->name, any_file->size, &nothing, &e);
    (void)ignored; /* the next read reports it, if it matters */
    enc_free(&nothing);
}
