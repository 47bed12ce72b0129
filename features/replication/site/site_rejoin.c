#include "features/replication/site/site_rejoin.h"

#include "common/base/assert.h"
#include "common/base/bytes.h"
#include "common/base/digest.h"
#include "common/base/mem.h"
#include "features/identity/store/users_change.h"
#include "features/kms/kms_record.h"
#include "features/replication/site/site_kept.h"
#include "features/replication/site/site_revocation.h"
#include "gateway/s3/s3_time.h"

#include <sys/param.h>

#define NAME_BYTES_MAX 840 /* leaves room for the folders and the suffixes */

struct rejoin {
    struct site_link *link;
    bool applies_revocations;
    struct site_kept kept;
    char folder[S3_TIME_ISO_BYTES]; /* when it began */
};

/* Gives. */
static char *kept_key(const struct rejoin *rejoin, const struct site_difference *difference)
{
    const struct slice name = difference->name;
    size_t len = MIN(name.len, NAME_BYTES_MAX);
    struct enc key = ENC_INIT;
    while (len > 0 && len < name.len && (name.data[len] & 0xc0) == 0x80) { /* not within a UTF-8 sequence */
        len--;
    }
    if (difference->kind != DIFFERENCE_KEY) {
        enc_format(&key, "%s/", rejoin->folder);
    }
    enc_format(&key, "%s", difference_kind_word(difference->kind));
    if (difference->bucket != NULL) {
        enc_format(&key, "/%.*s", (int)difference->bucket->name.len, (const char *)difference->bucket->name.data);
    }
    if (len > 0) {
        enc_format(&key, "/%.*s", (int)len, (const char *)name.data);
    }
    if (difference->version_id != NULL) {
        uint8_t hash[SHA256_BYTES];
        hmac_sha256(name, slice_str(difference->version_id), hash);
        enc_format(&key, ".%016llx", (unsigned long long)load_le64(hash));
    }
    char *text = mem_strndup((const char *)key.data, key.len);
    enc_free(&key);
    return text;
}

/* Never a secret. The record of a KMS key or service has those after its JSON. */
static struct slice public_text(const struct site_difference *difference)
{
    if (difference->kind == DIFFERENCE_SETTING) {
        return difference->value;
    }
    struct dec record = dec_of(difference->value);
    return slice_starts(difference->name, slice_str(KMS_RECORDS)) && dec_u8(&record) == 1 ? dec_bytes(&record) : SLICE_EMPTY;
}

static unsigned description_keep(struct rejoin *rejoin, const char *key, const struct site_difference *difference, struct error *e)
{
    json_auto_t *json = site_difference_json(difference);
    char *description = json_dumps(json, JSON_INDENT(2)), *description_key = mem_format("%s.json", key);
    const unsigned status = site_kept_put_text(&rejoin->kept, description_key, slice_str(description), e);
    free(description);
    mem_free(description_key);
    return status;
}

/* They have a folder of their own, because the folder of kept keys may hold nothing but their names. */
static unsigned changes_keep(struct rejoin *rejoin, const struct site_difference *difference, struct error *e)
{
    const struct slice bucket = difference->place->bucket, name = difference->name;
    char *key = bucket.len > 0 ? mem_format("%s/changes/buckets/%.*s/%.*s", rejoin->folder, (int)bucket.len, (const char *)bucket.data,
                                            (int)name.len, (const char *)name.data)
                               : mem_format("%s/changes/%.*s", rejoin->folder, (int)name.len, (const char *)name.data);
    const unsigned status = description_keep(rejoin, key, difference, e);
    mem_free(key);
    return status;
}

/* The description has what a copy cannot: the whole key, the id, the owner, the ACL and the lock. */
static unsigned version_keep(struct rejoin *rejoin, const char *key, const struct site_difference *difference, struct error *e)
{
    const unsigned status = description_keep(rejoin, key, difference, e);
    if (status != 200 || difference->version == NULL || difference->version->row.delete_marker) {
        return status;
    }
    return site_kept_put_version(&rejoin->kept, key, difference->bucket->id, difference->version, e);
}

static unsigned difference_keep(struct rejoin *rejoin, const struct site_difference *difference, struct error *e)
{
    char *key = kept_key(rejoin, difference);
    const unsigned status = difference->version_id != NULL ? version_keep(rejoin, key, difference, e)
                                                           : site_kept_put_text(&rejoin->kept, key, public_text(difference), e);
    mem_free(key);
    return status == 200 && difference->place != NULL ? changes_keep(rejoin, difference, e) : status;
}

/* This follows the record, because an applied revocation is no longer a difference. */
static unsigned revocations_send(struct rejoin *rejoin, const struct site_difference *difference, struct error *e)
{
    unsigned status = 200;
    for (size_t i = 0; status == 200 && i < difference->change_count; i++) {
        if (difference->changes[i].is_revocation) {
            status = site_revocation_send(rejoin->link, difference->place, difference->item_name, &difference->changes[i], e);
        }
    }
    return status;
}

/* A version under compliance retention stays where it is, and so does its bucket. */
static unsigned change_make(struct rejoin *rejoin, struct meta_command command, struct error *e)
{
    struct service_context *process = rejoin->link->process;
    uint8_t outcome = META_OK;
    if (!process->hooks->leads(process)) {
        return server_fail(e, 503, "another voter is the leader");
    }
    if (site_propose(process, command, true, &outcome, e) != ERRC_OK) {
        return 503;
    }
    if (outcome == META_OK || outcome == META_NO_VERSION || outcome == META_LOCKED || outcome == META_BUCKET_NOT_EMPTY) {
        return 200;
    }
    return identity_fail(e, 503, "the metadata service has refused a change: outcome %u", outcome);
}

static unsigned version_give_up(struct rejoin *rejoin, const struct site_difference *difference, struct error *e)
{
    const struct meta_version_ref version = { .seq = difference->version->row.seq, .nonce = difference->version->row.nonce };
    const struct meta_command forget_stamps = {
        .type = META_CMD_VERSION_SET,
        .version_set = { .bucket_id = difference->bucket->id,
                         .key = difference->name,
                         .has_version = true,
                         .version = version,
                         .parts = META_SET_TAGS },
    };
    const struct meta_command remove = {
        .type = META_CMD_OBJECT_DELETE,
        .object_delete = { .bucket_id = difference->bucket->id,
                           .key = difference->name,
                           .has_version = true,
                           .version = version,
                           .bypass = true,
                           .lock_time = true },
    };
    if (difference->kind != DIFFERENCE_CHANGED) {
        return change_make(rejoin, remove, e);
    }
    /* A mirror sends a wrapped key again only if that has changed at its own site. */
    const unsigned status = difference->may_be_rewrapped ? change_make(rejoin, remove, e) : 200;
    return status == 200 ? change_make(rejoin, forget_stamps, e) : status;
}

static unsigned difference_settle(void *data, const struct site_difference *difference, struct error *e)
{
    struct rejoin *rejoin = data;
    if (difference->obstacle != NULL) {
        return identity_fail(e, 409, "an object prevents the rejoin, because %s: see 'cairn site rejoin --dry-run'", difference->obstacle);
    }
    unsigned status = difference_keep(rejoin, difference, e);
    if (status == 200 && rejoin->applies_revocations) {
        status = revocations_send(rejoin, difference, e);
    }
    if (status != 200) {
        return status;
    }
    if (difference->version != NULL) {
        return version_give_up(rejoin, difference, e);
    }
    if (difference->kind == DIFFERENCE_BUCKET) {
        const struct meta_bucket *bucket = difference->bucket;
        return change_make(rejoin, (struct meta_command){ .type = META_CMD_BUCKET_DELETE, .bucket_delete = { bucket->name, bucket->id } },
                           e);
    }
    /* The primary's record will replace this one, and kept objects may need material that only this one has. */
    if (difference->kind == DIFFERENCE_IDENTITY && slice_starts(difference->name, slice_str(KMS_KEY_RECORDS)) &&
        difference->value.len > 0) {
        return site_link_ask(rejoin->link,
                             (struct site_message){ .ask = SITE_KEY_MERGE, .name = difference->name, .value = difference->value }, e);
    }
    return 200;
}

unsigned site_rejoin_next(struct site_link *link, const struct site_state *state, uint64_t cursor_ms, struct site_position *position,
                          struct error *e)
{
    struct rejoin rejoin = { .link = link, .applies_revocations = state->applies_revocations, .kept = site_kept_of(link->process) };
    ASSERT(state->step == SITE_STEP_COMPARING);
    s3_time_iso(state->since_ms, rejoin.folder);
    return site_difference_next(&(struct site_comparison){ link, cursor_ms, site_has_only_followed(state), difference_settle, &rejoin },
                                position, e);
}
