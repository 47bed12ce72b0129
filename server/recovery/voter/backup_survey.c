#include "server/recovery/voter/backup_survey.h"

#include "common/base/mem.h"
#include "common/rpc/rpc.h"
#include "features/identity/store/users_read.h"
#include "features/kms/kms_record.h"
#include "features/service/json_setting.h"
#include "gateway/access/identity_record.h"
#include "metadata/machine/machine.h"

#define ARENA_BYTES (16u << 20)

struct reading {
    struct backup_survey *survey;
    struct machine *machine;
    struct error *e;
    struct enc answer; /* of the last query, like the arena */
    struct arena arena;
    uint8_t record_key[SEALED_BOX_KEY_BYTES];
};

/* The query may borrow from the previous answer. */
static enum errc ask(struct reading *reading, const struct meta_query *query)
{
    struct enc question = ENC_INIT;
    meta_query_encode(&question, query);
    enc_reset(&reading->answer);
    arena_done(&reading->arena);
    enum errc rc = machine_query(reading->machine, enc_slice(&question), false, &reading->answer, reading->e);
    enc_free(&question);
    return rc;
}

static void line_add(struct reading *reading, const char *kind, struct slice name, const char *remark)
{
    enc_format(&reading->survey->report, "  %-12s %.*s%s\n", kind, (int)name.len, (const char *)name.data, remark);
}

static enum errc processes_survey(struct reading *reading)
{
    struct meta_cluster_reply map = { .node_count = 0 };
    enum errc rc = ask(reading, &(struct meta_query){ .type = META_QRY_NODES });
    rc = rc == ERRC_OK ? meta_cluster_reply_decode(enc_slice(&reading->answer), &reading->arena, &map) : rc;
    for (uint32_t i = 0; rc == ERRC_OK && i < map.node_count; i++) {
        const struct meta_node *node = &map.nodes[i];
        if (node->state == META_NODE_REMOVED_FOR_EVER) {
            reading->survey->is_voter_removed |= node_id_equal(node->id, reading->survey->voter);
        } else if (node->role == ROLE_GATEWAY) {
            line_add(reading, "gateway", node->name, "");
        }
    }
    return rc;
}

static void kms_key_survey(struct reading *reading, const struct meta_identity *row)
{
    struct kms_record *key = kms_record_open(reading->record_key, row->access_key, row->record, false);
    char *remark = key == NULL ? mem_strdup("")
                               : mem_format(" (%s%s)", kms_text(key->json, "state"),
                                            kms_key_is(key->json, KEY_STATE_PENDING) ? "; it will not be destroyed" : "");
    line_add(reading, "KMS key", slice_skip(row->access_key, strlen(KMS_KEY_RECORDS)), remark);
    mem_free(remark);
    kms_record_unref(key);
}

static void identity_survey(struct reading *reading, const struct meta_identity *row)
{
    enum identity_kind kind;
    struct slice name;
    if (!identity_record_name_split(row->access_key, &kind, &name)) {
        return;
    }
    struct identity *identity = mem_zalloc(sizeof(*identity));
    struct enc text = ENC_INIT;
    bool opens = identity_record_open(row->access_key, row->record, reading->record_key, &text, identity) == ERRC_OK;
    line_add(reading, identity_kind_text(kind), name, opens && identity->disabled ? " (disabled)" : "");
    for (uint32_t i = 0; opens && i < identity->key_count; i++) {
        line_add(reading, "  access key", identity->keys[i].access_key, identity->keys[i].disabled ? " (disabled)" : "");
    }
    mem_wipe(text.data, text.len);
    enc_free(&text);
    mem_free(identity);
}

static enum errc identities_survey(struct reading *reading)
{
    struct meta_query query = { .type = META_QRY_IDENTITIES };
    for (;;) {
        struct meta_identities_reply page = { .count = 0 };
        enum errc rc = ask(reading, &query);
        rc = rc == ERRC_OK ? meta_identities_reply_decode(enc_slice(&reading->answer), &reading->arena, &page) : rc;
        if (rc != ERRC_OK || page.count == 0) {
            return rc;
        }
        for (uint32_t i = 0; i < page.count; i++) {
            query.name = page.identities[i].access_key;
            if (slice_starts(query.name, slice_str(KMS_KEY_RECORDS))) {
                kms_key_survey(reading, &page.identities[i]);
            } else {
                identity_survey(reading, &page.identities[i]);
            }
        }
    }
}

static enum errc buckets_survey(struct reading *reading)
{
    struct meta_query query = { .type = META_QRY_BUCKETS, .limit = LIST_ROWS_MAX };
    for (;;) {
        struct meta_buckets_reply page = { .count = 0 };
        enum errc rc = ask(reading, &query);
        rc = rc == ERRC_OK ? meta_buckets_reply_decode(enc_slice(&reading->answer), &reading->arena, &page) : rc;
        if (rc != ERRC_OK || page.count == 0) {
            return rc;
        }
        for (uint32_t i = 0; i < page.count; i++) {
            query.marker = page.buckets[i].name;
            if ((page.buckets[i].documents & (META_DOC_BIT(META_DOC_POLICY) | META_DOC_BIT(META_DOC_ACL))) != 0) {
                line_add(reading, "bucket", query.marker, " (its policy or ACL)");
            }
        }
    }
}

static enum errc setting_read(struct reading *reading, const char *name, struct slice *ret_value)
{
    struct meta_setting_reply reply = { .outcome = META_OK };
    enum errc rc = ask(reading, &(struct meta_query){ .type = META_QRY_SETTING, .name = slice_str(name) });
    rc = rc == ERRC_OK ? meta_setting_reply_decode(enc_slice(&reading->answer), &reading->arena, &reply) : rc;
    *ret_value = rc == ERRC_OK && reply.outcome == META_OK ? reply.value : SLICE_EMPTY;
    return rc;
}

/* A backup that was made before the keys of an earlier restore were collected still lacks those. */
static enum errc restored_keys_begin(struct reading *reading)
{
    struct slice value;
    enum errc rc = setting_read(reading, META_SETTING_IDENTITIES, &value);
    struct dec dec = dec_of(value);
    uint64_t revision = dec_uint(&dec);
    rc = rc == ERRC_OK ? setting_read(reading, SETTING_RESTORED_KEYS, &value) : rc;
    json_t *earlier = value.len > 0 ? json_loadb((const char *)value.data, value.len, 0, NULL) : NULL;
    if (json_is_true(json_object_get(earlier, "pending"))) {
        revision = kms_number(earlier, "revision");
    }
    json_decref(earlier);
    reading->survey->restored_keys = mem_format("{\"pending\":true,\"revision\":%llu,\"keys\":{}}", (unsigned long long)revision);
    return rc;
}

static enum errc record_read(struct reading *reading)
{
    struct slice value;
    const enum errc rc = setting_read(reading, SETTING_RESTORE_RECORD, &value);
    json_auto_t *json = value.len > 0 ? json_loadb((const char *)value.data, value.len, 0, NULL) : NULL;
    reading->survey->record = restore_record_parse(json);
    return rc;
}

/* Shards may have moved since the backup. A repair or a move by the old records could free them where they are now. */
static enum errc upkeep_hold(struct reading *reading)
{
    struct meta_setting_reply stored = { .outcome = META_OK };
    const enum errc rc = setting_read(reading, UPKEEP_SETTING, &stored.value);
    struct upkeep_setting upkeep = upkeep_setting_of(&stored);
    upkeep.awaits_salvage = true;
    upkeep_setting_encode(upkeep, reading->survey->upkeep);
    return rc;
}

enum errc backup_survey_run(void *data, struct machine *machine, struct error *e)
{
    struct reading reading = { .survey = data, .machine = machine, .e = e };
    const struct credentials *credentials = reading.survey->credentials;
    arena_init(&reading.arena, ARENA_BYTES);
    if (credentials != NULL) {
        identity_record_key(credentials, reading.record_key);
        line_add(&reading, "root key", slice_str(credentials->access_key), " (as old as the saved credentials)");
    }
    enum errc rc = identities_survey(&reading);
    rc = rc == ERRC_OK ? buckets_survey(&reading) : rc;
    rc = rc == ERRC_OK ? processes_survey(&reading) : rc;
    rc = rc == ERRC_OK ? restored_keys_begin(&reading) : rc;
    if (rc == ERRC_OK) {
        rc = record_read(&reading);
    }
    if (rc == ERRC_OK) {
        rc = upkeep_hold(&reading);
    }
    mem_wipe(reading.record_key, sizeof(reading.record_key));
    arena_done(&reading.arena);
    enc_free(&reading.answer);
    return rc != ERRC_OK && e->code == ERRC_OK ? error_set(e, rc, "the backup cannot be read: %s", errc_text(rc)) : rc;
}

void backup_survey_free(struct backup_survey *survey)
{
    mem_free(survey->restored_keys);
    enc_free(&survey->report);
}
